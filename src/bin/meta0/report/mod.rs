//! Reports, as text and as JSON.

mod answer;
mod facts;
mod head;
mod loads;
pub(crate) mod moves;
mod outage;
mod risk;
mod table;
mod text;
mod verdict;

use std::iter;

use meta0::{Base, BreachKind, CheckReport, Level, Plan, Rules, Topology};

pub(crate) use self::answer::{Answer, Format, to_line};
pub(crate) use self::facts::{Fact, RULES_FILE, rules_text, survived_losses, weights_text};
pub(crate) use self::head::{ReducedBases, counted, minimum};
pub(crate) use self::loads::Loads;
pub(crate) use self::moves::{Moved, PlanCounts};
pub(crate) use self::risk::Risk;
pub(crate) use self::table::{Cell, Table};
pub(crate) use self::text::Object;
pub(crate) use self::verdict::Verdict;
use crate::args::RuleArgs;
use crate::notes::Note;
use crate::safety::{Crowding, Losses, Spreads};

/// The number of services above which a report shortens its tables.
pub(crate) const WIDE: usize = 32;

/// The report of a command that checks or makes a mapping.
#[derive(Debug)]
pub(crate) struct Report<'a> {
    pub(crate) command: &'static str,
    pub(crate) verdict: Verdict,
    pub(crate) checks: Checks<'a>,
    /// The rules as the user gave them.
    pub(crate) rule_args: &'a RuleArgs,
    /// The rules of the result, which --keep-tolerance can make stricter.
    pub(crate) rules: Rules,
    /// The held bases, in ascending order.
    pub(crate) held_bases: &'a [Base],
    /// The bases with too few replicas after the plan, or now without a plan.
    pub(crate) running: ReducedBases,
    /// The plan from the current mapping to the new one.
    pub(crate) plan: Option<&'a Plan>,
    /// The losses that the cluster survives before the plan, but not after it.
    pub(crate) losses: Option<&'a Losses>,
    /// How the plan makes the spread of bases worse.
    pub(crate) crowding: Option<&'a Crowding>,
    pub(crate) spreads: Option<&'a Spreads>,
    /// The command that repairs some of the problems that the plan leaves.
    pub(crate) repair: Option<String>,
    /// What looks like a mistake in the input.
    pub(crate) warnings: &'a [Note],
    pub(crate) notes: Vec<Note>,
    /// The lines about written files, or an empty text.
    pub(crate) outcome: String,
}

/// A check of a cluster. After a change, also the check before it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Checks<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) before: Option<&'a CheckReport>,
    pub(crate) state: &'a CheckReport,
}

impl<'a> Checks<'a> {
    /// The kinds of breaches, and the check with their examples. Some are only before the change.
    pub(crate) fn breaches(self) -> impl Iterator<Item = (BreachKind, &'a CheckReport)> {
        BreachKind::ALL.into_iter().filter_map(move |kind| {
            let mut checks = iter::once(self.state).chain(self.before);
            Some((kind, checks.find(|check| check.count(kind) > 0)?))
        })
    }
}

impl<'a> Report<'a> {
    /// A report without a plan or notes.
    pub(crate) fn new(
        command: &'static str,
        verdict: Verdict,
        checks: Checks<'a>,
        rule_args: &'a RuleArgs,
        rules: Rules,
    ) -> Self {
        Self {
            command,
            verdict,
            checks,
            rule_args,
            rules,
            held_bases: &[],
            running: ReducedBases::default(),
            plan: None,
            losses: None,
            crowding: None,
            spreads: None,
            repair: None,
            warnings: &[],
            notes: Vec::new(),
            outcome: String::new(),
        }
    }

    /// The levels that have a table of loads.
    pub(crate) fn levels(&self) -> impl Iterator<Item = Level> {
        distinct_levels(self.checks.state).filter(|&level| level <= self.rules.get_level())
    }
}

/// The levels that divide a cluster in a way of their own: their domains are not the whole cluster,
/// the domains of a coarser level, or single services.
pub(crate) fn distinct_levels(state: &CheckReport) -> impl Iterator<Item = Level> {
    let services = state.loads().iter().filter(|load| load.location().is_some()).count();
    let mut last = 1;
    Level::ALL.into_iter().filter(move |&level| {
        let count = state.domain_loads(level).len();
        let is_distinct = count > last && count < services;
        last = last.max(count);
        is_distinct
    })
}

/// The levels that the locations of a cluster have.
pub(crate) fn named_levels(topology: &Topology) -> impl Iterator<Item = Level> {
    let has = |&level: &Level| {
        topology.services().iter().any(|service| service.location().token(level).is_some())
    };
    Level::ALL.into_iter().filter(has)
}
