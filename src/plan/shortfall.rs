//! What a plan with restrictions leaves undone, and why.

use std::fmt;

use serde::Serialize;

use crate::check::CheckReport;
use crate::cluster::Base;
use crate::placement::Unsatisfiable;
use crate::util::{Brief, Shown, debug_struct, first_few, plural};

/// The maximum number of held services that the text names.
const MAX_NAMED_SERVICES: usize = 3;

/// The problems that a plan leaves because of its restrictions.
///
/// Prints as one line, with the reasons. Serializes as an object with the keys `report`, `held`,
/// `held_bases` and `moves`, and with `without_room`, `unsatisfiable` and `max_load` unless they are empty.
#[derive(Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Shortfall {
    /// The check of the mapping after the plan: broken rules, and loads outside their bands. These
    /// are the bands without the hold, so they show what is left when it ends.
    pub report: CheckReport,
    /// The held services, by address, or as in the mapping if the topology doesn't have them;
    /// ascending.
    pub held: Vec<String>,
    /// The held bases; ascending.
    pub held_bases: Vec<Base>,
    /// The bases that stay short of replicas, since the cluster has no room for them; ascending.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_room: Vec<Base>,
    /// Why the plan only repairs, if the rest doesn't fit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsatisfiable: Option<Unsatisfiable>,
    /// If the maximum loads allow only a repair: the smallest maximum with which the plan does everything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_load: Option<u64>,
    /// The number of moves of the complete plan, minus those of this plan. It is 0 without limits
    /// on moves.
    pub moves: usize,
}

impl fmt::Debug for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Shortfall {
            report, held: Brief(held), held_bases: Brief(held_bases),
            without_room: Brief(without_room), unsatisfiable, max_load, moves,
        }}
    }
}

impl Shortfall {
    /// The restrictions that keep the plan from doing more, each as a clause.
    fn reasons(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        if !self.held.is_empty() {
            let services_are = count_with_verb(self.held.len(), "service");
            let names = first_few(self.held.iter().map(|name| Shown(name)), MAX_NAMED_SERVICES);
            reasons.push(format!("{services_are} held ({names})"));
        }
        if !self.held_bases.is_empty() {
            reasons.push(format!("{} held", count_with_verb(self.held_bases.len(), "base")));
        }
        let lacks_space = self.unsatisfiable.as_ref().is_some_and(|proof| proof.lacks_space);
        if let Some(needed) = self.max_load.filter(|_| !lacks_space) {
            reasons.push(format!("the smallest maximum load that repairs all is {needed}"));
        } else if let Some(proof) = &self.unsatisfiable {
            reasons.push(proof.to_string());
        }
        if self.moves > 0 {
            reasons.push(format!("at least {} needed", count_with_verb(self.moves, "more move")));
        }
        reasons
    }
}

/// The start of a clause, such as `1 base is` or `2 bases are`.
fn count_with_verb(count: usize, noun: &str) -> String {
    let verb = if count == 1 { "is" } else { "are" };
    format!("{} {verb}", plural(count, noun))
}

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "left: {}", self.report.faults())?;
        for reason in self.reasons() {
            write!(f, "; {reason}")?;
        }
        Ok(())
    }
}
