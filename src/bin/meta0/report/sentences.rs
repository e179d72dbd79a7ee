//! Sentences about rules, checks, plans and risks, for the head and the facts of reports.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use meta0::questions::{DomainsLost, Harm, WorstOptions};
use meta0::reports::{Band, BreachKind, ServiceLoad, Spread};
use meta0::{CheckReport, Level, Plan, Rules, Service, Tolerance, Topology};
use serde::Serialize;

use crate::args::RuleArgs;
use crate::cluster::topology::{is_up, named_levels};
use crate::input::Placement;
use crate::system::terminal::BAD;
use crate::text::words::{agree, escaped, grouped, if_any, plural};
use meta0::MinDist;

/// The maximum number of named domains whose caps the rules list.
const MAX_NAMED_CAPS: usize = 6;

/// The number of characters of a fact after which a list continues on the next line.
const MAX_FACT_LENGTH: usize = 110;

/// The rules in force in words, with those that a cluster has. Many rules take several lines.
pub(crate) fn rules_lines(rules: Rules, cluster: &Topology, given: &RuleArgs) -> Vec<String> {
    let level = rules.get_level();
    let tolerance = given.tolerance();
    let mut replicas = plural(rules.replicas(), "replica");
    if given.merged.replicas.is_none() && rules.replicas() != Rules::default().replicas() {
        replicas += " (as in the mapping)";
    }
    let caps = cap_phrases(rules, cluster, given);
    if rules.replicas() > 1 && (caps.is_empty() || rules.get_min_dist() > MinDist::VOLUME) {
        replicas = format!("{replicas} on different {}s", rules.get_min_dist().level());
    }
    let loads = if rules.is_cluster_level() {
        "loads by weight".to_owned()
    } else {
        format!("equal loads on all {level}s")
    };

    let mut phrases = [vec![replicas], caps, vec![loads]].concat();
    if rules.get_degradation() > 0 {
        let lost = plural(rules.get_degradation(), level);
        phrases.push(format!("every base survives the loss of {lost}"));
    }
    if let Some(max_load) = max_load_text(cluster) {
        phrases.push(format!("a maximum load of {max_load}"));
    }
    if rules.is_spread() {
        phrases.push("no crowded bases".to_owned());
    }
    if tolerance != Tolerance::ZERO {
        phrases.push(format!("loads up to {} outside the fair share", percentage(tolerance)));
    }
    join_into_lines(phrases)
}

/// A phrase for each stated cap, and for each default cap that the other caps don't imply.
fn cap_phrases(rules: Rules, cluster: &Topology, given: &RuleArgs) -> Vec<String> {
    let stated = given.capped_levels();
    let mut caps = Vec::new();
    let mut outer_cap = rules.replicas();
    for level in Level::ALL {
        let Some(cap) = rules.get_at_most(level) else { continue };
        if stated.contains(&level) {
            caps.push((format!("a {level} (stated)"), cap));
        } else if cap < outer_cap.min(rules.default_cap(level).stated_cap(level)) {
            caps.push((format!("a {level} (default)"), cap));
        }
        outer_cap = outer_cap.min(rules.stated_cap(level));
    }
    for (name, cap) in cluster.at_most().take(MAX_NAMED_CAPS) {
        caps.push((escaped(name), cap.get()));
    }

    let mut phrases = Vec::new();
    for (domain, cap) in caps {
        if phrases.is_empty() {
            phrases.push(format!("at most {cap} in {domain}"));
        } else {
            phrases.push(format!("{cap} in {domain}"));
        }
    }
    let omitted = cluster.at_most().count().saturating_sub(MAX_NAMED_CAPS);
    if omitted > 0 {
        phrases.push(format!("caps in {}", plural(omitted, "more domain")));
    }
    phrases
}

/// Joins phrases with commas. A phrase that doesn't fit begins a new line.
fn join_into_lines(phrases: Vec<String>) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for phrase in phrases {
        match lines.last_mut() {
            Some(line) if line.len() + phrase.len() < MAX_FACT_LENGTH => {
                *line = format!("{line}, {phrase}");
            }
            _ => lines.push(phrase),
        }
    }
    lines
}

/// The levels whose losses are worth a word. Each base is in the only site of a cluster anyway.
pub(super) fn divided_levels(topology: &Topology) -> impl Iterator<Item = Level> {
    named_levels(topology)
        .filter(|&level| level == Level::Volume || topology.domains(level).len() > 1)
}

/// The maximum loads, if there are any: `140 bases`, or `100 to 140 bases on 3 services`.
pub(crate) fn max_load_text(cluster: &Topology) -> Option<String> {
    let max_loads = cluster.services().iter().filter_map(|service| Some(service.max_load()?.get()));
    let smallest = max_loads.clone().min()?;
    let largest = max_loads.clone().max()?;
    let mut text = plural(largest, "base");
    if smallest < largest {
        text = format!("{} to {text}", grouped(smallest));
    }

    let limited_services = max_loads.count();
    if limited_services < cluster.services().len() {
        text = format!("{text} on {}", plural(limited_services, "service"));
    }
    Some(text)
}

/// The smallest and the largest weight, if they differ, and the column or tag that has them.
pub(crate) fn weights_text(topology: &Topology, source: Option<&str>) -> Option<String> {
    let weights = topology.services().iter().map(Service::unscaled_weight);
    let smallest = weights.clone().min()?;
    let largest = weights.max()?;
    if !topology.has_weights() {
        return None;
    }
    match source {
        Some(tag) => Some(format!("{smallest} to {largest}, from {}", escaped(tag))),
        None => Some(format!("{smallest} to {largest}")),
    }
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
        [name] => name.clone(),
        [others @ .., last] => format!("{} or {last}", others.join(", ")),
    }
}

/// The losses that a cluster survives, at the levels that its locations have.
pub(crate) fn survived_losses(state: &CheckReport, topology: &Topology) -> String {
    let mut survived = Vec::new();
    let mut fatal = Vec::new();
    for level in divided_levels(topology) {
        match state.tolerated(level) {
            None => {
                return format!(
                    "{BAD}no further failure{BAD:#}: {}",
                    why_nothing_is_survived(state)
                );
            }
            Some(0) => fatal.push(level.to_string()),
            Some(lost) => survived.push(plural(lost, level)),
        }
    }

    match (&survived[..], &fatal[..]) {
        ([], [.., finest]) => {
            format!("{BAD}no failure{BAD:#}: the loss of one {finest} can stop bases")
        }
        (survived, []) => format!("loss of any {}", either(survived)),
        (survived, fatal) => {
            format!("loss of any {}, but not of a {}", either(survived), either(fatal))
        }
    }
}

/// The bases that have stopped without any loss: those without a quorum, or else the missing ones.
fn why_nothing_is_survived(state: &CheckReport) -> String {
    match state.without_quorum() {
        0 => agree(state.count(BreachKind::Missing), "base is missing", "bases are missing"),
        bases => agree(bases, "base has no quorum", "bases have no quorum"),
    }
}

pub(super) fn has_replicas_down(state: &CheckReport) -> bool {
    state.loads().iter().any(|load| !load.up && load.load > 0)
}

/// The number of further bases that the worst loss of one domain harms, with the services that are down.
pub(crate) fn worst_harm((mapping, cluster): Placement<'_>, level: Level, harm: Harm) -> u32 {
    let options = WorstOptions::new(level, 1).harm(harm).examples(1);
    mapping.worst_losses(cluster, &options).worst().first().map_or(0, DomainsLost::hurt)
}

/// How many bases losses can destroy, and which losses leave every base a replica: a line for each.
pub(crate) fn kept_data(spread: &Spread, state: &CheckReport, topology: &Topology) -> Vec<String> {
    let replicas = if has_replicas_down(state) { "all running replicas" } else { "all replicas" };

    let mut safe_levels = Vec::new();
    let mut confined_phrases = Vec::new();
    for level in divided_levels(topology) {
        let confined = spread.confined(level);
        if confined == 0 {
            safe_levels.push(level.to_string());
        } else if confined_phrases.is_empty() {
            confined_phrases.push(format!("{} {replicas} in one {level}", bases_have(confined)));
        } else {
            confined_phrases.push(format!("{} in one {level}", grouped(confined)));
        }
    }

    let mut lines = Vec::new();
    if !confined_phrases.is_empty() {
        lines.push(confined_phrases.join(", "));
    }
    if !safe_levels.is_empty() {
        let has_lost_bases = state.dead() + state.count(BreachKind::Missing) > 0;
        let bases = if has_lost_bases { "every base that isn't dead" } else { "every base" };
        lines.push(format!("{bases} keeps a replica after the loss of a {}", either(&safe_levels)));
    }
    lines
}

/// The numbers of bases without a quorum.
pub(crate) fn stopped_phrases(state: &CheckReport) -> Vec<String> {
    let mut phrases = Vec::new();
    let dead = state.dead();
    if dead > 0 {
        phrases.push(bases_have(dead) + " no replica up");
    }
    // The check counts dead bases among those without a quorum.
    let without_quorum = state.without_quorum() - dead;
    if without_quorum > 0 {
        phrases.push(bases_have(without_quorum) + " no quorum");
    }
    let missing = state.count(BreachKind::Missing);
    if missing > 0 {
        phrases.push(agree(missing, "base is missing", "bases are missing"));
    }
    phrases
}

/// `1 base has`, `2 bases have`.
pub(crate) fn bases_have(bases: u64) -> String {
    agree(bases, "base has", "bases have")
}

/// The number of services outside their bands, or else the number of domains.
pub(crate) fn uneven_loads(state: &CheckReport) -> Option<String> {
    let outside = outside_bands(state)?;
    let overloaded = state.loads().iter().filter(|load| is_above_max_load(load)).count();
    let above = if_any(overloaded, |count| format!(", {} above the maximum load", grouped(count)));
    Some(format!("loads are uneven: {outside}{above}"))
}

/// Counts the available services outside their bands. If there are none, counts the domains of the
/// coarsest level that has some.
fn outside_bands(state: &CheckReport) -> Option<String> {
    let available = state.loads().iter().filter(|load| load.is_available());
    let services = available.filter(|load| is_outside(load.load, load.band)).count();
    if services > 0 {
        return Some(outside_phrase(services, "service"));
    }
    for level in Level::ALL {
        let loads = state.domain_loads(level).iter();
        let domains = loads.filter(|load| is_outside(load.load, load.band)).count();
        if domains > 0 {
            return Some(outside_phrase(domains, level));
        }
    }
    None
}

fn outside_phrase(count: usize, noun: impl fmt::Display) -> String {
    let predicate = if count == 1 { "is outside its band" } else { "are outside their bands" };
    format!("{} {predicate}", plural(count, noun))
}

fn is_outside(load: u64, band: Option<Band>) -> bool {
    band.is_some_and(|band| band.distance(load) > 0)
}

fn is_above_max_load(load: &ServiceLoad) -> bool {
    load.max_load.is_some_and(|max_load| load.load > u64::from(max_load.get()))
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
    let bound = bound?;
    if plan.is_empty() && bound == 0 {
        return None;
    }
    Some(format!("proven: {}", bound_text(plan, bound)))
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
        // The check often shows that no base is reduced, which saves the pass over all bases.
        if check.breaches() == 0 {
            return Self { wanted, reduced };
        }
        let down: BTreeSet<_> = mapping.names().filter(|name| !is_up(cluster, name)).collect();
        if down.is_empty() && check.count(BreachKind::Short) == 0 {
            return Self { wanted, reduced };
        }

        for (_, services) in mapping {
            let replicas = services.len();
            let up = services.filter(|name| !down.contains(name)).count();
            let has_quorum = 2 * up > replicas;
            if has_quorum && up < wanted.into() {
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

/// The worst loss of some domains. Prints as `losing one site stops 50% of the containers`.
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
        let options = WorstOptions::new(level, count).examples(1);
        let worst = mapping.worst_losses(cluster, &options);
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
        if self.stopped == 0 {
            let text =
                if self.without_quorum > 0 { "no further container" } else { "no container" };
            return text.to_owned();
        }
        match self.percent() {
            0 => "less than 1% of the containers".to_owned(),
            100 if u64::from(self.stopped) < self.bases as u64 => {
                "more than 99% of the containers".to_owned()
            }
            percent => format!("{percent}% of the containers"),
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
