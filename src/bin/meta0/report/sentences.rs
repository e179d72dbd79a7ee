//! Sentences about rules, checks, plans and risks, for the head and the facts of reports.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use meta0::questions::{DomainsLost, WorstOptions};
use meta0::reports::{Band, BreachKind, ServiceLoad, Spread};
use meta0::{CheckReport, Level, Plan, Rules, Service, Tolerance, Topology};
use serde::Serialize;

use crate::args::RuleArgs;
use crate::cluster::topology::{is_up, named_levels};
use crate::input::Placement;
use crate::system::terminal::BAD;
use crate::text::words::{agree, escaped, grouped, if_any, plural};

/// The maximum number of named domains whose caps the rules list.
const NAMED_CAPS: usize = 6;

/// The number of characters of a fact after which a list continues on the next line.
const FACT: usize = 110;

/// The rules in words, with those that a cluster has. Many rules take several lines.
pub(crate) fn rules_lines(rules: Rules, cluster: &Topology, tolerance: Tolerance) -> Vec<String> {
    let (apart, level) = (rules.get_min_dist().level(), rules.get_level());
    let replicas = match rules.replicas() {
        1 => "1 replica".to_owned(),
        replicas => format!("{replicas} replicas on different {apart}s"),
    };
    let loads = if rules.is_cluster_level() {
        "loads by weight in the whole cluster".to_owned()
    } else {
        format!("equal loads on all {level}s")
    };
    let mut phrases = vec![replicas, loads];
    match rules.get_degradation() {
        0 => {}
        lost => {
            let lost = plural(lost, level);
            phrases.push(format!("every base survives the loss of {lost}"));
        }
    }
    let caps = Level::ALL.into_iter();
    let caps = caps.filter_map(|level| Some((format!("a {level}"), rules.get_at_most(level)?)));
    let named = cluster.at_most().map(|(name, cap)| (escaped(name), cap.get()));
    let more = named.clone().count().saturating_sub(NAMED_CAPS);
    let caps = caps.chain(named.take(NAMED_CAPS));
    phrases.extend(caps.enumerate().map(|(place, (domain, cap))| match place {
        0 => format!("at most {} of a base in {domain}", plural(cap, "replica")),
        _ => format!("{cap} in {domain}"),
    }));
    phrases.extend((more > 0).then(|| format!("caps in {}", plural(more, "more domain"))));
    phrases.extend(max_load_text(cluster).map(|text| format!("a maximum load of {text}")));
    phrases.extend(rules.is_spread().then(|| "no crowded bases".to_owned()));
    if tolerance != Tolerance::ZERO {
        phrases.push(format!("loads up to {} outside the fair share", percentage(tolerance)));
    }
    let mut lines: Vec<String> = Vec::new();
    for phrase in phrases {
        match lines.last_mut() {
            Some(line) if line.len() + phrase.len() < FACT => *line = format!("{line}, {phrase}"),
            _ => lines.push(phrase),
        }
    }
    lines
}

/// The levels whose losses are worth a word. Each base is in the only site of a cluster anyway.
fn divided_levels(topology: &Topology) -> impl Iterator<Item = Level> {
    named_levels(topology)
        .filter(|&level| level == Level::Volume || topology.domains(level).len() > 1)
}

/// The maximum loads, if there are any: `140 bases`, or `100 to 140 bases on 3 services`.
pub(crate) fn max_load_text(cluster: &Topology) -> Option<String> {
    let limits = cluster.services().iter().filter_map(|it| Some(it.max_load()?.get()));
    let (least, largest, count) = (limits.clone().min()?, limits.clone().max()?, limits.count());
    let from = if least < largest { grouped(least) + " to " } else { String::new() };
    let is_all = count == cluster.services().len();
    let some = if is_all { String::new() } else { format!(" on {}", plural(count, "service")) };
    Some(format!("{from}{}{some}", plural(largest, "base")))
}

/// The smallest and the largest weight, if they differ.
pub(crate) fn weights_text(topology: &Topology, rule_args: &RuleArgs) -> Option<String> {
    let weights = || topology.services().iter().map(Service::weight);
    let (least, largest) = (weights().min()?, weights().max()?);
    let from = match &rule_args.weight_from {
        Some(tag) => format!(", from {}", escaped(tag)),
        None => String::new(),
    };
    (least < largest).then(|| format!("{least} to {largest}{from}"))
}

/// The tolerance like `5%`, or as a fraction if that isn't a whole number.
fn percentage(tolerance: Tolerance) -> String {
    let (part, whole) = tolerance.get().parts();
    if 100 * part % whole == 0 { format!("{}%", 100 * part / whole) } else { tolerance.to_string() }
}

/// `a, b or c`.
fn either(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [all @ .., last] => format!("{} or {last}", all.join(", ")),
    }
}

/// The losses that a cluster survives, at the levels that its locations have.
pub(crate) fn survived_losses(state: &CheckReport, topology: &Topology) -> String {
    let (mut survived, mut fatal) = (Vec::new(), Vec::new());
    for level in divided_levels(topology) {
        match state.tolerated(level) {
            None => {
                let missing = state.count(BreachKind::Missing);
                let why = match state.without_quorum() {
                    0 => agree(missing, "base is missing", "bases are missing"),
                    bases => agree(bases, "base has no quorum", "bases have no quorum"),
                };
                return format!("{BAD}nothing{BAD:#}: {why}");
            }
            Some(0) => fatal.push(level.to_string()),
            Some(lost) => survived.push(plural(lost, level)),
        }
    }
    match (&survived[..], &fatal[..]) {
        ([], [.., finest]) => {
            format!("{BAD}nothing{BAD:#}: the loss of even one {finest} can stop bases")
        }
        (survived, []) => format!("loss of any {}", either(survived)),
        (survived, fatal) => {
            format!("loss of any {}, but not of a {}", either(survived), either(fatal))
        }
    }
}

/// How many bases losses can destroy, and which losses leave every base a replica: a line for each.
pub(crate) fn kept_data(spread: &Spread, state: &CheckReport, topology: &Topology) -> Vec<String> {
    let (safe, fatal): (Vec<_>, Vec<_>) =
        divided_levels(topology).partition(|&it| spread.confined(it) == 0);
    let running =
        if state.loads().iter().all(|it| it.is_up() || it.load() == 0) { "" } else { " running" };
    let fatal =
        fatal.iter().enumerate().map(|(place, &level)| match (place, spread.confined(level)) {
            (0, bases) => format!(
                "{} all{running} replicas in one {level}",
                agree(bases, "base has", "bases have")
            ),
            (_, bases) => format!("{} in one {level}", grouped(bases)),
        });
    let which = match state.dead() + state.count(BreachKind::Missing) {
        0 => "every base keeps a replica",
        _ => "every base that isn't dead keeps a replica",
    };
    let safe: Vec<_> = safe.iter().map(Level::to_string).collect();
    let safe = (!safe.is_empty()).then(|| format!("{which} after the loss of a {}", either(&safe)));
    let fatal = Some(fatal.collect::<Vec<_>>().join(", ")).filter(|text| !text.is_empty());
    fatal.into_iter().chain(safe).collect()
}

/// The numbers of bases without a quorum.
pub(crate) fn stopped_phrases(state: &CheckReport) -> Vec<String> {
    let (dead, missing) = (state.dead(), state.count(BreachKind::Missing));
    let without_quorum = state.without_quorum() - dead;
    let kinds = [
        (dead, have(dead) + " no replica up"),
        (without_quorum, have(without_quorum) + " no quorum"),
        (missing, agree(missing, "base is missing", "bases are missing")),
    ];
    kinds.into_iter().filter(|(bases, _)| *bases > 0).map(|(_, text)| text).collect()
}

pub(crate) fn have(bases: u64) -> String {
    agree(bases, "base has", "bases have")
}

/// The number of services outside their bands, or else the number of domains.
pub(crate) fn uneven_loads(state: &CheckReport) -> Option<String> {
    let is_off = |load: u64, band: Option<Band>| band.is_some_and(|band| band.distance(load) > 0);
    let services = state.loads().iter().filter(|load| load.is_available());
    let off = services.filter(|load| is_off(load.load(), load.band())).count();
    let domains = |level: &Level| {
        let loads = state.domain_loads(*level).iter();
        (*level, loads.filter(|load| is_off(load.load(), load.band())).count())
    };
    let (noun, count) = match off {
        0 => {
            let (level, count) = Level::ALL.iter().map(domains).find(|(_, count)| *count > 0)?;
            (level.to_string(), count)
        }
        _ => ("service".to_owned(), off),
    };
    let outside = if count == 1 { "is outside its band" } else { "are outside their bands" };
    let is_above =
        |it: &&ServiceLoad| it.max_load().is_some_and(|most| it.load() > most.get().into());
    let above = if_any(state.loads().iter().filter(is_above).count(), |count| {
        format!(", {} above the maximum load", grouped(count))
    });
    Some(format!("loads are uneven: {} {outside}{above}", plural(count, &noun)))
}

/// The number of bases or replicas with a kind of breach.
pub(crate) fn counted(state: &CheckReport, kind: BreachKind) -> String {
    plural(state.count(kind), if kind.is_per_replica() { "replica" } else { "base" })
}

/// What the proof of a plan says about the minimum number of moves. `None` without a proof.
pub(crate) fn minimum(plan: &Plan) -> Option<String> {
    plan.lower_bound().map(|bound| bound_text(plan, bound))
}

fn bound_text(plan: &Plan, bound: usize) -> String {
    if bound == plan.moves() {
        "no plan has fewer moves".to_owned()
    } else {
        format!("a complete plan has at least {}", plural(bound, "move"))
    }
}

/// What is proven about the moves of a plan. `None` without a proof, or if there is no move.
pub(crate) fn proof_text(plan: &Plan, bound: Option<usize>) -> Option<String> {
    let is_needless = plan.is_empty() && bound == Some(0);
    bound.filter(|_| !is_needless).map(|bound| format!("proven: {}", bound_text(plan, bound)))
}

/// The bases with a quorum, but too few replicas on services that are up.
#[derive(Debug, Default)]
pub(crate) struct ReducedBases {
    wanted: u16,
    /// The number of bases by their number of replicas that are up.
    reduced: BTreeMap<usize, u64>,
}

impl ReducedBases {
    /// `wanted` is the number of replicas in the rules, and `check` is the check of the mapping.
    pub(crate) fn new((mapping, cluster): Placement<'_>, wanted: u16, check: &CheckReport) -> Self {
        let mut reduced = BTreeMap::new();
        if check.breaches() == 0 {
            return Self { wanted, reduced };
        }
        let down: BTreeSet<_> = mapping.names().filter(|name| !is_up(cluster, name)).collect();
        if down.is_empty() && check.count(BreachKind::Short) == 0 {
            return Self { wanted, reduced };
        }
        for (_, services) in mapping {
            let all = services.len();
            let up = services.filter(|name| !down.contains(name)).count();
            if 2 * up > all && up < wanted.into() {
                *reduced.entry(up).or_default() += 1;
            }
        }
        Self { wanted, reduced }
    }

    /// A phrase for each number of replicas: `10,923 bases run on 2 of 3 replicas`.
    pub(crate) fn phrases(&self) -> impl Iterator<Item = String> {
        self.reduced.iter().rev().map(|(up, &bases)| {
            let run = agree(bases, "base runs", "bases run");
            format!("{run} on {up} of {} replicas", self.wanted)
        })
    }
}

/// The worst loss of some domains. Prints as `losing one site stops 50 % of the containers`.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Risk {
    pub(crate) level: Level,
    /// The number of domains that fail.
    pub(crate) losses: u16,
    /// The number of bases that the loss stops.
    #[serde(rename = "at_risk")]
    pub(crate) stopped: u32,
    /// The number of further bases, which have no quorum already.
    pub(crate) without_quorum: u32,
    /// The number of all bases.
    bases: usize,
}

impl Risk {
    pub(crate) fn new((mapping, cluster): Placement<'_>, level: Level, losses: u16) -> Self {
        let count = cluster.domains(level).len().min(losses.into());
        let worst = mapping.worst_losses(cluster, &WorstOptions::new(level, count).examples(1));
        Self {
            level,
            losses,
            stopped: worst.worst().first().map_or(0, DomainsLost::hurt),
            without_quorum: worst.hurt_already(),
            bases: mapping.digits().count(),
        }
    }

    /// The containers at risk, in percent, rounded.
    pub(crate) fn percent(&self) -> u64 {
        let bases = self.bases.max(1) as u64;
        (200 * u64::from(self.stopped) + bases) / (2 * bases)
    }

    /// The containers at risk in words. They are never rounded to none or to all.
    pub(crate) fn share(&self) -> String {
        match self.percent() {
            _ if self.stopped == 0 && self.without_quorum > 0 => "no further container".to_owned(),
            _ if self.stopped == 0 => "no container".to_owned(),
            0 => "less than 1 % of the containers".to_owned(),
            100 if u64::from(self.stopped) < self.bases as u64 => {
                "more than 99 % of the containers".to_owned()
            }
            percent => format!("{percent} % of the containers"),
        }
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lost = match self.losses {
            1 => format!("one {}", self.level),
            losses => plural(losses, self.level),
        };
        write!(f, "losing {lost} stops {}", self.share())
    }
}
