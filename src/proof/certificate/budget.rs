//! Compares the result of a limited plan with the best result that any plan with as many moves can
//! have.
//!
//! The limits for quorums and for invalid bases come from [`repairs`](super::repairs). Those for
//! loads are derived here.
//!
//! # Replicas
//!
//! A replica is *misplaced* if it still has to change its service before all loads are in their
//! bands, assuming that each replica could go anywhere. Take the terms of the
//! [`certificate`](super), and a valid mapping with loads `l`. In the number of moves that lead to
//! this mapping, the numbers `p` of services and domains contribute the sum of `l(s) * p(s)`.
//! Suppose that moving `misplaced` replicas turns these loads into loads `y` that are in their
//! bands. Each of these replicas raises the sum by no more than the *spread*, the largest
//! difference between the numbers of two services. So, for any numbers,
//!
//! ```text
//! moves + spread * misplaced >= bound
//! ```
//!
//! With the potentials of the flow at the price where the moves end, both sides are equal for the
//! mapping of that flow.
//!
//! If some bases stay invalid, another limit holds: a move reduces the number of misplaced replicas
//! by at most 1. Both limits also hold for plans that make loads worse, so other plans may miss
//! them.
//!
//! # Held services and bases
//!
//! A base whose fixed replicas break a rule or leave no room stays invalid in every plan. For
//! misplaced replicas, the certificate gives a limit only if no service is held and its bound has
//! no penalties. But the load of a held service can't rise, so what it lacks stays misplaced.
//!
//! # How many replicas are misplaced
//!
//! From the bottom up, each service and domain passes its load on to its parent, limited to the
//! range that its band allows. If it passes on more replicas than it has, the difference is
//! misplaced. No other replicas are.
//!
//! This follows from a claim: if a node can pass on `k` replicas without more misplaced ones, it
//! needs `max(0, x - k)` more to pass on `x`. The claim is true for a service. It is true for a
//! domain if it is true for its parts, since either all parts pass on more replicas, or all pass on
//! fewer.

use std::fmt;

use super::Potentials;
use super::census::Censuses;
use super::repairs::{Backlog, count_down, max_repairs_beside_replacements, next_price};
use super::terms::{Node, Terms};
use crate::mapping::PrefixMapping;
use crate::util::{grouped, plural};

/// The results of a plan with a maximum number of moves, and the best results that any plan with as
/// many moves can have.
///
/// The other plans are those that make no base worse. Unlike a limited plan, they may make loads worse.
/// Each minimum is a proven lower bound. It is not always reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct Budget {
    /// The maximum number of moves of the plan.
    pub moves: usize,
    /// The number of bases whose quorum the plan should restore.
    ///
    /// They have no quorum before the plan, but a replica that is up, from which the others can be
    /// copied.
    pub to_revive_before: usize,
    /// The number of these bases that still have no quorum after the plan.
    pub to_revive: usize,
    /// A proven minimum of [`Budget::to_revive`], for all plans with as many moves.
    pub least_to_revive: usize,
    down_before: usize,
    /// The number of replicas on services that are down or unknown after the plan, and that a copy
    /// could replace.
    pub down: usize,
    /// The number of bases that break rules before the plan. This includes those that stay invalid
    /// because of held services or bases.
    pub to_mend_before: usize,
    /// The number of bases that break rules after the plan.
    pub to_mend: usize,
    /// A proven minimum of [`Budget::to_mend`], for all plans with as many moves that
    /// leave [`Budget::least_to_revive`] bases without a quorum. A plan can miss it because
    /// it first replaces the replicas that are [down](Budget::down), and spreads the bases that one loss
    /// would destroy.
    pub least_to_mend: usize,
    /// The number of misplaced replicas before the plan. These have to change their service before
    /// all loads are in their bands.
    pub misplaced_before: usize,
    /// The number of misplaced replicas after the plan.
    pub misplaced: usize,
    /// A proven minimum of [`Budget::misplaced`], for all plans with as many moves that repair as
    /// many bases as possible.
    pub least_misplaced: usize,
    /// The number of moves that the next improvement takes if loads may get worse.
    ///
    /// The next improvement restores a quorum. If there is none to restore, it replaces a replica that
    /// is down, repairs a base, or else moves a misplaced replica.
    /// The price of a misplaced replica is unknown if services are
    /// held, or if held bases keep loads outside their bands. The result is then 0.
    pub price: usize,
    /// Like `least_to_mend`, for the plans that replace as many replicas that are down.
    #[serde(skip)]
    least_to_mend_as_safely: usize,
}

impl Terms<'_> {
    /// The results of a plan that can have this number of moves. It leads to `after`, and changes
    /// the bases with a flag in `changed`. `numbers` prove that the complete plan has at least
    /// `bound` moves. `None` if something is held and the number allows the complete plan.
    pub(crate) fn budget(
        &self,
        (after, changed): (&PrefixMapping, &[bool]),
        (potentials, bound): (&Potentials, usize),
        moves: usize,
    ) -> Option<Budget> {
        if self.may_miss_bands && moves >= bound {
            return None;
        }
        let mut nodes = Vec::new();
        self.for_each_node(potentials, |node| nodes.push(node));
        let censuses = self.censuses(after, changed);
        let Censuses { before, after } = &censuses;

        let backlog_before = Backlog::of(&before.invalid);
        let backlog = Backlog::of(&after.invalid);
        let min_backlog = Backlog::min_after(&before.invalid, moves);

        let misplaced_before = self.misplaced(&nodes, &before.loads);
        let spread =
            if self.counts_only_moves(potentials, bound) { self.spread(potentials) } else { 0 };
        // `moves + spread * misplaced >= bound` holds only for a valid mapping.
        let unavoidable = if min_backlog.repairs == 0 && spread > 0 {
            bound.saturating_sub(moves).div_ceil(spread)
        } else {
            self.lacking_on_held(&nodes, &before.loads)
        };
        // A move reduces the number of misplaced replicas by at most 1.
        let least_misplaced = misplaced_before.saturating_sub(moves).max(unavoidable);

        let down_before = count_down(&before.invalid);
        let down = count_down(&after.invalid);
        let other_moves = moves.saturating_sub(down_before.saturating_sub(down));
        let unrepaired =
            backlog_before.repairs - max_repairs_beside_replacements(&before.invalid, other_moves);

        Some(Budget {
            moves,
            down_before,
            down,
            least_to_mend_as_safely: unrepaired.max(min_backlog.repairs),
            to_revive_before: backlog_before.quorums,
            to_revive: backlog.quorums,
            least_to_revive: min_backlog.quorums,
            to_mend_before: backlog_before.repairs,
            to_mend: backlog.repairs,
            least_to_mend: min_backlog.repairs,
            misplaced_before,
            misplaced: self.misplaced(&nodes, &after.loads),
            least_misplaced,
            price: next_price(&after.invalid).unwrap_or(spread),
        })
    }

    /// Whether the numbers say something about single moves. With a hold, they may include
    /// penalties.
    fn counts_only_moves(&self, potentials: &Potentials, bound: usize) -> bool {
        if !self.may_miss_bands {
            return true;
        }
        let mut services = self.topology.by_place().zip(&self.roles.open);
        let is_any_held = services.any(|(service, &is_open)| service.is_available() && !is_open);
        !is_any_held && self.bound_in_bands(potentials) == bound as i128
    }

    /// The number of replicas that stay misplaced because held services can't get any.
    fn lacking_on_held(&self, nodes: &[Node], loads: &[u64]) -> usize {
        if !self.may_miss_bands {
            return 0;
        }
        // With an unlimited load, an open service lacks nothing.
        let highest_load = |(&load, &is_open): (&u64, &bool)| if is_open { u64::MAX } else { load };
        let highest_loads: Vec<_> = loads.iter().zip(&self.roles.open).map(highest_load).collect();
        self.misplaced(nodes, &highest_loads)
    }

    /// The number of bases whose quorum comes first in a plan with a maximum number of moves, and
    /// the number of moves that restore these quorums. Both are 0 if loads may have to be outside
    /// their bands.
    #[cfg(feature = "review")]
    pub(crate) fn to_revive(&self) -> (usize, usize) {
        if self.may_miss_bands || !self.names.up.contains(&false) {
            return (0, 0);
        }
        let mut bases = 0;
        let mut moves = 0;
        for row in self.mapping.rows() {
            if let Some(quorum_moves) = self.quorum_moves(row, &self.names) {
                bases += 1;
                moves += quorum_moves;
            }
        }
        (bases, moves)
    }

    /// The largest difference between the numbers of two services that can get replicas.
    fn spread(&self, potentials: &Potentials) -> usize {
        let services = potentials.services.iter().zip(&self.roles.open);
        let open_potentials = services.filter(|(_, is_open)| **is_open).map(|(number, _)| *number);
        let Some(lowest) = open_potentials.clone().min() else { return 0 };
        let highest = open_potentials.fold(lowest, i64::max);
        usize::try_from(highest.abs_diff(lowest)).unwrap_or(usize::MAX)
    }

    /// The number of misplaced replicas for these loads, which are by place.
    fn misplaced(&self, nodes: &[Node], loads: &[u64]) -> usize {
        // What each node passes on, at its first place, until its parent takes it.
        let mut passed_on = vec![LoadRange::default(); loads.len()];
        let mut misplaced = 0;
        // In reverse, the parts of a domain come before the domain.
        for node in nodes.iter().rev() {
            let parts = &mut passed_on[node.start..node.end];
            let mut range = if node.is_service() {
                LoadRange { min: 0, max: u64::MAX, load: loads[node.start] }
            } else {
                LoadRange::sum(parts)
            };
            range.min = range.min.max(node.band.floor);
            range.max = range.max.min(node.band.ceil);

            misplaced += range.min.saturating_sub(range.load);
            // Unlike `clamp`, this can't panic if the range is empty.
            range.load = range.load.min(range.max).max(range.min);
            parts.fill(LoadRange::default());
            parts[0] = range;
        }

        // The root has to get all replicas.
        let root_load = LoadRange::sum(&passed_on).load;
        misplaced += (self.total_replicas() as u64).saturating_sub(root_load);
        usize::try_from(misplaced).unwrap_or(usize::MAX)
    }
}

/// The minimum and maximum number of replicas that a service or domain can pass on, and the number
/// that it passes on.
#[derive(Debug, Clone, Copy, Default)]
struct LoadRange {
    min: u64,
    max: u64,
    load: u64,
}

impl LoadRange {
    fn sum(parts: &[Self]) -> Self {
        let mut sum = Self::default();
        for part in parts {
            sum.min = sum.min.saturating_add(part.min);
            sum.max = sum.max.saturating_add(part.max);
            sum.load = sum.load.saturating_add(part.load);
        }
        sum
    }
}

impl Budget {
    /// The minimum of [`Budget::down`] with as many moves, if loads may get worse. A
    /// [decommission](PrefixMapping::decommission) replaces the replicas that the loads hold back.
    #[must_use]
    pub const fn least_down(&self) -> usize {
        self.down_before.saturating_sub(self.moves)
    }

    /// Whether it is proven that no plan with as many moves leaves less undone.
    #[must_use]
    pub const fn is_best(&self) -> bool {
        self.repairs_most() && self.misplaced == self.least_misplaced
    }

    /// Whether no plan with as many moves restores more quorums, replicas or valid bases.
    const fn repairs_most(&self) -> bool {
        self.to_revive == self.least_to_revive
            && self.down == self.least_down()
            && self.to_mend == self.least_to_mend
    }

    /// What the plan does, such as `repair 2 of 5 invalid bases`. It leaves out each kind of work
    /// that there is none of.
    fn results(&self) -> Vec<String> {
        // The subject of the verbs is the number of moves.
        let ending = if self.moves == 1 { "s" } else { "" };
        let mut results = Vec::new();
        if self.to_revive_before > 0 {
            let restored = self.to_revive_before - self.to_revive;
            let bases = part_of(restored, self.to_revive_before, "base");
            results.push(format!("restore{ending} the quorum of {bases}"));
        }
        // If only one host is dead, its replicas and the invalid bases are the same numbers.
        if self.down_before > 0
            && (self.down_before, self.down) != (self.to_mend_before, self.to_mend)
        {
            let replaced = self.down_before.saturating_sub(self.down);
            results.push(format!(
                "replace{ending} {}",
                part_of(replaced, self.down_before, "lost replica")
            ));
        }
        if self.to_mend_before > 0 {
            // A plan from a file may give extra replicas to a base that needed no repair.
            let repaired = self.to_mend_before.saturating_sub(self.to_mend);
            let bases = part_of(repaired, self.to_mend_before, "invalid base");
            results.push(format!("repair{ending} {bases}"));
        }
        if self.misplaced_before > 0 || self.misplaced > 0 {
            // The new replicas of repaired bases can be misplaced, too.
            let replicas = if self.misplaced > self.misplaced_before {
                counted(self.misplaced, "replica")
            } else {
                part_of(self.misplaced, self.misplaced_before, "replica")
            };
            results.push(format!("leave{ending} {replicas} misplaced"));
        }
        results
    }

    /// A sentence about the other plans.
    fn comparison(&self) -> String {
        let caveat = "but perhaps only by making a load worse";
        if self.is_best() && self.price > 0 {
            let moves = counted(self.price, "move");
            format!("no plan does more; the next improvement takes {moves}")
        } else if self.is_best() {
            "no plan does more".to_owned()
        } else if self.to_mend > 0 && self.repairs_most() {
            "no plan repairs more".to_owned()
        } else if self.to_revive > self.least_to_revive {
            let bases = counted(self.to_revive_before - self.least_to_revive, "base");
            format!("other plans may restore the quorum of {bases}, {caveat}")
        } else if self.down > self.least_down() {
            let replicas = counted(self.down_before - self.least_down(), "lost replica");
            format!("other plans may replace {replicas}, {caveat}")
        } else if self.down > 0 {
            "no plan replaces more".to_owned()
        } else if self.to_mend > 0 && self.to_mend <= self.least_to_mend_as_safely {
            "no plan that replaces as many repairs more".to_owned()
        } else if self.to_mend > 0 {
            let bases = counted(self.to_mend_before - self.least_to_mend_as_safely, "base");
            format!("other plans may repair {bases}, {caveat} or leaving data at risk")
        } else {
            let replicas = counted(self.least_misplaced, "replica");
            format!("other plans may leave {replicas}, {caveat}")
        }
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let moves = counted(self.moves, "move");
        let results = self.results().join(", ");
        write!(f, "{moves} {results}; {}", self.comparison())
    }
}

/// A number with its noun: `5 bases`.
fn counted(count: usize, noun: &str) -> String {
    plural(count, noun)
}

/// A part of a total: `2 of 5 bases`.
fn part_of(part: usize, total: usize, noun: &str) -> String {
    format!("{} of {}", grouped(part), counted(total, noun))
}
