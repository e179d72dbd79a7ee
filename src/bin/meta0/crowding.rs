//! Finds the bases that a plan moves closer together, and the rule that prevents this.

use meta0::{Level, Plan, PrefixMapping, Rules, Spread, Topology};
use serde::Serialize;

use crate::losses::{Planning, spread_undamaged};
use crate::words::{agree, grouped, plural};

/// The spread of a mapping. After a change, also the one before it.
#[derive(Debug)]
pub(crate) struct Spreads {
    pub(crate) before: Option<Spread>,
    pub(crate) now: Spread,
}

impl Spreads {
    pub(crate) fn of_mapping(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> Self {
        Self { before: None, now: mapping.spread(topology, rules) }
    }
}

/// What a plan does to the spread of bases, if it makes it worse.
#[derive(Debug, Serialize)]
pub(crate) struct Crowding {
    /// The number of bases with more replicas in a domain than its even cap, and than before.
    bases: usize,
    /// The finest level at which some bases have all replicas in one domain, and none had before.
    confined: Option<Confined>,
    /// The number of moves with a rule that prevents this: `spread`, or a cap if no base is crowded.
    /// `None` if there is no such plan.
    moves_without: Option<usize>,
    #[serde(skip)]
    hint: String,
}

#[derive(Debug, Clone, Copy, Serialize)]
struct Confined {
    level: Level,
    bases: u64,
}

impl Crowding {
    /// Compares the bases before and after a plan. `None` if they are spread as well as before.
    pub(crate) fn of(planning: &Planning<'_>, spreads: &Spreads) -> Option<Self> {
        let Planning { rules, plan, before, after, .. } = *planning;
        let bases = if spreads.now.crowded().is_empty() || plan.is_empty() {
            0
        } else {
            after.0.bases_more_crowded_than(before.0, after.1, rules).len()
        };
        let was = spread_undamaged(before, rules, spreads.before.as_ref());
        let is = spread_undamaged(after, rules, Some(&spreads.now));
        let is_new = |level: &Level| was.confined(*level) == 0 && is.confined(*level) > 0;
        let levels = || Level::ALL.into_iter().filter(is_new);
        let confined =
            levels().next_back().map(|level| Confined { level, bases: is.confined(level) });
        let (option, stricter) = match levels().next() {
            _ if bases > 0 => ("--spread".to_owned(), Ok(rules.spread(true))),
            Some(level) => {
                let cap = rules.replicas() - 1;
                (format!("--at-most {level}={cap}"), rules.at_most(level, cap))
            }
            None => return None,
        };
        let other = stricter.map(planning.replan);
        let hint = match &other {
            Ok(Ok(other)) => format!("{option} prevents this, with {}", price(plan, other)),
            Ok(Err(obstacle)) => format!("{option} can't prevent this: {obstacle}"),
            Err(_) => "a base needs 2 replicas to outlast the loss of one".to_owned(),
        };
        let moves_without = other.ok().and_then(Result::ok).as_ref().map(all_moves);
        Some(Self { bases, confined, moves_without, hint })
    }

    /// A sentence for lost data, and one for crowded bases.
    pub(crate) fn lines(&self) -> Vec<String> {
        let confined = self.confined.map(|Confined { level, bases }| {
            let have = agree(bases, "base has", "bases have");
            format!("{have} all replicas in one {level} after this plan, and none before: its loss destroys data")
        });
        let crowded = (self.bases > 0).then(|| {
            let bases = plural(self.bases, "base");
            format!("this plan crowds {bases}: more replicas share a domain than after a bootstrap")
        });
        confined.into_iter().chain(crowded).collect()
    }

    /// The option that prevents this and its price, or why there is none.
    pub(crate) fn hint(&self) -> &str {
        &self.hint
    }
}

/// The moves of a plan. If they are limited, those of the complete plan.
fn all_moves(plan: &Plan) -> usize {
    plan.lower_bound().unwrap_or(0).max(plan.moves())
}

fn price(plan: &Plan, other: &Plan) -> String {
    let moves = plural(all_moves(other), "move");
    let in_all = if all_moves(other) > other.moves() { " in all" } else { "" };
    match all_moves(plan) {
        same if same == all_moves(other) => format!("the same {moves}{in_all}"),
        fewer => format!("{moves}{in_all} instead of {}", grouped(fewer)),
    }
}
