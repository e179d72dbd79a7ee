//! The first lines of a report: the verdict, the problems, and what is proven.

use std::collections::{BTreeMap, BTreeSet};

use meta0::{Band, BreachKind, CheckReport, Level, Plan, Service, ServiceLoad};

use crate::input::Placement;
use crate::notes::{LAST_COPIES, Note, REMOVALS};
use crate::report::Report;
use crate::report::outage::Outage;
use crate::safety::{Crowding, Losses};
use crate::words::{agree, plural};

impl Report<'_> {
    /// The first lines of the report.
    pub(crate) fn head(&self) -> Vec<String> {
        let Self { verdict, plan, .. } = *self;
        let state = self.checks.state;
        let mut lines = if state.is_clean() {
            vec!["every base is valid, every load is in its band".to_owned()]
        } else {
            self.problems()
        };
        let prefix = match plan {
            None => String::new(),
            Some(plan) if !plan.is_empty() => format!("after {plan}, "),
            Some(plan)
                if !state.is_clean()
                    && (plan.shortfall().is_some() || !self.held_bases.is_empty()) =>
            {
                "no change is possible: ".to_owned()
            }
            Some(_) => "no change is needed: ".to_owned(),
        };
        lines[0].insert_str(0, &prefix);
        let drawbacks = self.drawbacks();
        let are_first = state.is_clean() && !drawbacks.is_empty();
        let place = if are_first { 0 } else { lines.len() };
        lines.splice(place..place, drawbacks);
        lines.splice(0..0, self.removals().map(|note| note.text.clone()));
        lines[0].insert_str(0, &format!("{verdict}{} ", if are_first { "" } else { ":" }));
        lines.extend(self.notes.iter().filter(|note| note.about == LAST_COPIES).map(|note| {
            let hint = note.hint.iter().map(|hint| format!(": {hint}"));
            note.text.clone() + &hint.collect::<String>()
        }));
        lines.extend(plan.into_iter().flat_map(proof));
        lines
    }

    /// The note about the replicas that the plan removes.
    pub(crate) fn removals(&self) -> Option<&Note> {
        self.notes.iter().find(|note| note.about == REMOVALS)
    }

    /// A line for each way in which the cluster is less safe after the plan.
    pub(crate) fn drawbacks(&self) -> Vec<String> {
        let losses = self.losses.into_iter().flat_map(Losses::lines);
        losses.chain(self.crowding.into_iter().flat_map(Crowding::lines)).collect()
    }

    /// Commands and options that would help. A web page doesn't show them.
    pub(crate) fn hints(&self) -> Vec<String> {
        let mut hints = Vec::from_iter(self.removals().and_then(|note| note.hint.clone()));
        hints.extend(self.outage().map(|outage| outage.hint(self.checks.state, self.warnings)));
        hints.extend(self.losses.into_iter().flat_map(Losses::hints));
        hints.extend(self.crowding.map(|crowding| crowding.hint().to_owned()));
        hints.extend(self.repair.iter().map(|command| format!("`{command}` repairs more")));
        hints
    }

    /// The problems of a mapping, at least one line: bases without a quorum or with too few
    /// replicas, other invalid bases, and loads.
    pub(crate) fn problems(&self) -> Vec<String> {
        let state = self.checks.state;
        let stopped = stopped(state);
        let has_quorum = stopped.is_empty();
        let running: Vec<_> = stopped.into_iter().chain(self.running.phrases()).collect();
        let loads = state.unsatisfiable().map_or_else(
            || uneven(state),
            |proof| Some(format!("the rules can't be satisfied: {proof}")),
        );
        let groups = [running, self.invalid(state), loads.into_iter().collect()];
        let lines = groups.iter().filter(|group| !group.is_empty()).map(|group| group.join(", "));
        let mut lines: Vec<_> = lines.collect();
        if lines.is_empty() {
            lines.push(plural(state.breaches(), "problem"));
        }
        if has_quorum {
            let rest = if state.is_valid() { "is valid" } else { "has a quorum" };
            lines[0] += &["; every base ", rest].concat();
        }
        if let Some(outage) = self.outage() {
            lines[0].insert_str(0, &format!("{outage}: "));
        }
        lines
    }

    /// The services that a check finds down or unlisted. Other reports are about a new mapping.
    fn outage(&self) -> Option<Outage> {
        (self.command == "check").then(|| Outage::new(self.checks)).flatten()
    }

    /// The problems of bases that have enough replicas.
    fn invalid(&self, state: &CheckReport) -> Vec<String> {
        let (level, lost) = (self.rules.get_level(), self.rules.get_degradation());
        let lost = plural(lost, level);
        let kinds = [
            (BreachKind::Excess, "too many replicas".to_owned()),
            (BreachKind::Duplicate, "a service twice".to_owned()),
            (BreachKind::TooClose, "replicas too close together".to_owned()),
            (BreachKind::Crowded, "too many replicas in one domain".to_owned()),
            (BreachKind::Degradation, format!("no quorum after some loss of {lost}")),
        ];
        let kinds = kinds.into_iter().filter(|(kind, _)| state.count(*kind) > 0);
        let mut phrases: Vec<_> =
            kinds.map(|(kind, what)| format!("{} {what}", have(state.count(kind)))).collect();
        // Replicas on services that are down are counted as missing.
        let is_emptied = |load: &&ServiceLoad| load.is_up() && !load.is_available();
        let emptied: u64 = state.loads().iter().filter(is_emptied).map(ServiceLoad::load).sum();
        if emptied > 0 {
            let are = agree(emptied, "replica is", "replicas are");
            phrases.push(are + " on services that are up, but unavailable");
        }
        phrases
    }
}

/// The numbers of bases without a quorum.
fn stopped(state: &CheckReport) -> Vec<String> {
    let (dead, missing) = (state.dead(), state.count(BreachKind::Missing));
    let without_quorum = state.without_quorum() - dead;
    let kinds = [
        (dead, have(dead) + " no replica up"),
        (without_quorum, have(without_quorum) + " no quorum"),
        (missing, agree(missing, "base is missing", "bases are missing")),
    ];
    kinds.into_iter().filter(|(bases, _)| *bases > 0).map(|(_, text)| text).collect()
}

fn have(bases: u64) -> String {
    agree(bases, "base has", "bases have")
}

/// The number of services outside their bands, or else the number of domains.
fn uneven(state: &CheckReport) -> Option<String> {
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
    Some(format!("loads are uneven: {} {outside}", plural(count, &noun)))
}

/// The number of bases or replicas with a kind of breach.
pub(crate) fn counted(state: &CheckReport, kind: BreachKind) -> String {
    plural(state.count(kind), if kind.is_per_replica() { "replica" } else { "base" })
}

/// The minimum number of moves, as far as a plan has a proof of it.
pub(crate) fn minimum(plan: &Plan) -> Option<String> {
    let bound = plan.lower_bound()?;
    Some(if plan.is_minimal() {
        "no plan has fewer moves".to_owned()
    } else {
        format!("a complete plan has at least {}", plural(bound, "move"))
    })
}

/// What is proven about a plan, and which problems it leaves.
fn proof(plan: &Plan) -> Vec<String> {
    let minimum = minimum(plan).filter(|_| !plan.is_empty());
    let mut lines: Vec<_> = minimum.iter().map(|minimum| format!("proven: {minimum}")).collect();
    if let Some(left) = plan.shortfall() {
        lines.extend(left.budget().map(|budget| format!("proven: {budget}")));
        lines.push(left.to_string());
    }
    lines
}

/// The bases with a quorum, but too few replicas on services that are up.
#[derive(Debug, Default)]
pub(crate) struct ReducedBases {
    wanted: u16,
    /// The number of bases by their number of replicas that are up.
    reduced: BTreeMap<usize, u64>,
}

impl ReducedBases {
    /// `check` is a check of the mapping with the rules that want this number of replicas.
    pub(crate) fn new((mapping, cluster): Placement<'_>, wanted: u16, check: &CheckReport) -> Self {
        let mut reduced = BTreeMap::new();
        if check.breaches() == 0 {
            return Self { wanted, reduced };
        }
        let service = |name: &str| cluster.service(cluster.find(name)?);
        let is_down = |name: &&str| !service(name).is_some_and(Service::is_up);
        let down: BTreeSet<_> = mapping.names().filter(is_down).collect();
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
