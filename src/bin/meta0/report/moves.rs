//! The moves of a plan between the domains of a level, and its counts.

use std::cmp::Reverse;

use meta0::{Budget, Level, Plan, Shortfall, Topology};
use serde::Serialize;

use crate::report::table::{Cell, Table};
use crate::words::{natural, plural};

/// The maximum number of pairs of domains in a report, without --all.
const PAIRS: usize = 4;

/// The number of replicas that go from the first domain to the second.
pub(crate) type Moved<'a> = ((&'a str, &'a str), usize);

/// The pairs of domains that replicas move between, those with most replicas first.
pub(crate) fn pairs<'a>(plan: &Plan, topology: &'a Topology, level: Level) -> Vec<Moved<'a>> {
    let domain_of = |service: &str| topology.domain_of(level, topology.find(service)?);
    let name = |domain: Option<Option<usize>>, without_service| match domain {
        None => without_service,
        Some(None) => "(unknown)",
        Some(Some(domain)) => topology.domains(level)[domain].name(),
    };
    let mut pairs: Vec<_> = plan
        .count_changes_between(domain_of)
        .into_iter()
        .map(|(from, to, count)| ((name(from, "(added)"), name(to, "(removed)")), count))
        .collect();
    pairs.sort_by_cached_key(|&((from, to), count)| (Reverse(count), natural(from), natural(to)));
    pairs
}

/// A table with a row for each pair.
pub(crate) fn table(pairs: &[Moved<'_>], level: Level) -> Table {
    let mut table = Table::new([&*format!("from {level}"), "to", ">replicas"]);
    for ((from, to), count) in pairs {
        table.push(vec![Cell::new(from), Cell::new(to), Cell::new(count)]);
    }
    table
}

/// The table as text, with the first pairs or all.
pub(crate) fn text(pairs: &[Moved<'_>], level: Level, all: bool) -> String {
    let (shown, rest) = pairs.split_at(if all { pairs.len() } else { PAIRS.min(pairs.len()) });
    let table = table(shown, level);
    if rest.is_empty() {
        return table.to_string();
    }
    let replicas: usize = rest.iter().map(|(_, count)| count).sum();
    let replicas = plural(replicas, "replica");
    let rest = plural(rest.len(), "more pair");
    format!("{table}and {replicas} between {rest} (--all shows them)\n")
}

/// The keys of a report about a plan.
#[derive(Debug, Serialize)]
pub(crate) struct PlanCounts {
    moves: usize,
    removals: usize,
    moved_bases: usize,
    multi_move_bases: usize,
    lower_bound: Option<usize>,
    minimal: bool,
    waves: usize,
    /// For plans that a maximum number of moves makes incomplete.
    #[serde(skip_serializing_if = "Option::is_none")]
    budget: Option<Budget>,
}

impl PlanCounts {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self {
            moves: plan.moves(),
            removals: plan.removals(),
            moved_bases: plan.moved_bases(),
            multi_move_bases: plan.multi_move_bases(),
            lower_bound: plan.lower_bound(),
            minimal: plan.is_minimal(),
            waves: plan.waves().len(),
            budget: plan.shortfall().and_then(Shortfall::budget).copied(),
        }
    }
}
