//! Compares the result of a limited plan with the best result that any plan with as many moves can
//! have.
//!
//! # Bases
//!
//! The number of moves that repair a base depends on this base alone. It is the number of replicas
//! that the base lacks beside those of its own that the rules let it keep. So a number of moves
//! repairs the most bases if those that need the fewest moves come first.
//!
//! Quorums come before repairs. They concern the bases that have no quorum but still have a replica
//! up, from which the others can be copied. Of `n` replicas, `n / 2 + 1` must be up, and a plan
//! leaves each base as many replicas as it had, up to the wanted number. So each quorum also needs
//! a known number of moves, and those that need the fewest come first. The moves that repair a base
//! also restore its quorum.
//!
//! So two limits hold for the number of repaired bases. A plan that restores the most quorums has
//! only the remaining moves for repairs. And no plan repairs more bases than one that ignores
//! quorums.
//!
//! These limits ignore that no load may get worse. If a plan doesn't reach them, the
//! [`relaxation`](super::relaxation) looks for limits that include the loads.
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
//! mapping of the plan.
//!
//! If some bases stay invalid, another limit holds: a move reduces the number of misplaced replicas
//! by at most 1. Both limits also hold for plans that make loads worse, so other plans may miss them.
//!
//! # Held services and bases
//!
//! A base whose fixed replicas break a rule or leave no room stays invalid in every plan. For misplaced
//! replicas, the certificate gives a limit only if no service is held and its bound has no penalties.
//! But the load of a held service can't rise, so what it lacks stays misplaced.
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

use super::census::{Census, Invalid, NEVER, RepairCost};
use super::relaxation::{Aim, Limits};
use super::terms::{Node, Terms};
use super::{Numbers, SERVICE_WEIGHT};
use crate::mapping::PrefixMapping;
use crate::placement::Band;
use crate::util::{grouped, plural};

/// The results of a plan with a maximum number of moves, and the best results that any plan with as
/// many moves can have.
///
/// The other plans are those that make no base worse, and take no load further from its band than it
/// is before or after this plan. Each minimum is a proven lower bound. It is not always reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct Budget {
    moves: usize,
    to_revive_before: usize,
    to_revive: usize,
    least_to_revive: usize,
    to_mend_before: usize,
    to_mend: usize,
    least_to_mend: usize,
    misplaced_before: usize,
    misplaced: usize,
    least_misplaced: usize,
    price: usize,
    /// Whether the minimums of bases hold only for plans that make no load worse.
    #[serde(skip)]
    depends_on_loads: bool,
}

/// Numbers of bases that a plan leaves without a quorum, and invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Left {
    to_revive: usize,
    to_mend: usize,
}

impl Left {
    fn of(bases: &Invalid) -> Self {
        let to_revive = bases.iter().filter(|(base, _)| base.quorum_moves.is_some());
        Self { to_revive: to_revive.map(|(_, count)| count).sum(), to_mend: bases.values().sum() }
    }
}

impl Terms<'_> {
    /// The results of a plan that can have this number of moves. It leads to `after`, and changes
    /// the bases with a flag in `changed`. `numbers` prove that the complete plan has at least
    /// `bound` moves. `None` if something is held and the number allows the complete plan.
    pub(crate) fn budget(
        &self,
        (after, changed): (&PrefixMapping, &[bool]),
        (numbers, bound): (&Numbers, usize),
        moves: usize,
    ) -> Option<Budget> {
        if self.may_miss_bands && moves >= bound {
            return None;
        }
        let mut nodes = Vec::new();
        self.for_each_node(numbers, |node| nodes.push(node));
        let [before, after] = self.censuses(after, changed);
        let [misplaced_before, misplaced] =
            [&before, &after].map(|it| self.misplaced(&nodes, &it.loads));
        let of_any = least_left(&before.invalid, moves);
        let least = self.least_within_loads(&nodes, [&before, &after], moves, of_any);
        let spread = if self.counts_only_moves(numbers, bound) { self.spread(numbers) } else { 0 };
        let unavoidable = if least.to_mend == 0 && spread > 0 {
            bound.saturating_sub(moves).div_ceil(spread)
        } else {
            self.lacking_on_held(&nodes, &before.loads)
        };
        let left = || after.invalid.keys();
        let next_repair = || left().map(|it| it.price).find(|price| (1..NEVER).contains(price));
        let next = left().filter_map(|it| it.quorum_moves).min().or_else(next_repair);
        let [before, after] = [&before.invalid, &after.invalid].map(Left::of);
        Some(Budget {
            moves,
            to_revive_before: before.to_revive,
            to_revive: after.to_revive,
            least_to_revive: least.to_revive,
            to_mend_before: before.to_mend,
            to_mend: after.to_mend,
            least_to_mend: least.to_mend,
            misplaced_before,
            misplaced,
            least_misplaced: misplaced_before.saturating_sub(moves).max(unavoidable),
            price: next.unwrap_or(spread),
            depends_on_loads: least != of_any,
        })
    }

    /// The minimums for plans that make no load worse. `of_any` has those for all plans. They are
    /// raised only if the plan misses them, since this takes a search.
    fn least_within_loads(
        &self,
        nodes: &[Node],
        censuses: [&Census; 2],
        moves: usize,
        of_any: Left,
    ) -> Left {
        let [before, after] = censuses.map(|it| Left::of(&it.invalid));
        if after.to_revive <= of_any.to_revive && after.to_mend <= of_any.to_mend {
            return of_any;
        }
        let loads = censuses.map(|it| self.without_unavailable(it.loads.clone()));
        let mut limits = Limits::new(nodes, [&loads[0], &loads[1]], moves);
        let raise = |least: usize, limits: &Limits, aim, [before, after]: [usize; 2]| {
            let most = || self.most_within(limits, aim, before.saturating_sub(after));
            let most = if after > least { most() } else { None };
            most.map_or(least, |most| least.max(before.saturating_sub(most)))
        };
        let to_revive =
            raise(of_any.to_revive, &limits, Aim::Quorums, [before.to_revive, after.to_revive]);
        // If the loads exclude some quorums, their moves are free for repairs.
        let to_mend = if to_revive > of_any.to_revive {
            before.to_mend - most_repairs(&censuses[0].invalid, moves)
        } else {
            of_any.to_mend
        };
        limits.require_quorums(before.to_revive.saturating_sub(after.to_revive));
        let to_mend = raise(to_mend, &limits, Aim::Repairs, [before.to_mend, after.to_mend]);
        Left { to_revive, to_mend }
    }

    /// Whether the numbers say something about single moves. With a hold, they may include penalties.
    fn counts_only_moves(&self, numbers: &Numbers, bound: usize) -> bool {
        let mut services = self.topology.by_place().zip(&self.roles.open);
        !self.may_miss_bands
            || services.all(|(service, &is_open)| is_open || !service.is_available())
                && self.bound_in_bands(numbers) == bound as i128
    }

    /// The number of replicas that stay misplaced because held services can't get any.
    fn lacking_on_held(&self, nodes: &[Node], loads: &[u64]) -> usize {
        if !self.may_miss_bands {
            return 0;
        }
        let highest = |(&load, &is_open): (&u64, &bool)| if is_open { u64::MAX } else { load };
        self.misplaced(nodes, &loads.iter().zip(&self.roles.open).map(highest).collect::<Vec<_>>())
    }

    /// The number of bases whose quorum comes first in a plan with a maximum number of moves, and
    /// the number of moves that restore these quorums. Both are 0 if loads may have to be outside
    /// their bands.
    pub(crate) fn to_revive(&self) -> (usize, usize) {
        if self.may_miss_bands || !self.names.up.contains(&false) {
            return (0, 0);
        }
        let needs = self.mapping.rows().filter_map(|row| self.quorum_moves(row, &self.names));
        needs.fold((0, 0), |(bases, moves), quorum_moves| (bases + 1, moves + quorum_moves))
    }

    /// The largest difference between the numbers of two services that can get replicas.
    fn spread(&self, numbers: &Numbers) -> usize {
        let services = numbers.services.iter().zip(&self.roles.open);
        let numbers = services.filter(|(_, is_open)| **is_open).map(|(number, _)| *number);
        let (least, most) = numbers.fold((i64::MAX, i64::MIN), |(a, b), n| (a.min(n), b.max(n)));
        if least > most { 0 } else { usize::try_from(most.abs_diff(least)).unwrap_or(usize::MAX) }
    }

    /// The number of misplaced replicas for these loads, which are by place.
    fn misplaced(&self, nodes: &[Node], loads: &[u64]) -> usize {
        // The parts that are in no domain yet, each at its first place.
        let mut parts = vec![LoadRange::default(); loads.len()];
        let mut misplaced = 0;
        for node in nodes.iter().rev() {
            let Band { floor, ceil } = node.band;
            let here = &mut parts[node.start..node.end];
            let LoadRange { least, most, now } = if node.weight == SERVICE_WEIGHT {
                LoadRange { least: floor, most: ceil, now: loads[node.start] }
            } else {
                let all = here.iter().copied().fold(LoadRange::default(), LoadRange::and);
                LoadRange { least: all.least.max(floor), most: all.most.min(ceil), ..all }
            };
            misplaced += least.saturating_sub(now);
            here.fill(LoadRange::default());
            here[0] = LoadRange { least, most, now: now.min(most).max(least) };
        }
        let now = parts.into_iter().fold(LoadRange::default(), LoadRange::and).now;
        let all = (self.mapping.num_bases() * self.replicas) as u64;
        usize::try_from(misplaced + all.saturating_sub(now)).unwrap_or(usize::MAX)
    }
}

/// The minimum number of bases whose quorum this many moves don't restore, and the minimum number
/// of bases that a plan with the most restored quorums does not repair.
fn least_left(bases: &Invalid, moves: usize) -> Left {
    let (restored, left) = afford(bases, |base| base.quorum_moves, moves);
    let is_repaired_by_quorum = |base: RepairCost| base.quorum_moves == Some(base.price);
    let rest = |base: RepairCost| base.price - base.quorum_moves.unwrap_or(0);
    let (repaired_by_quorum, _) = afford(bases, |base| is_repaired_by_quorum(base).then_some(0), 0);
    let (others, _) =
        afford(bases, |base| (!is_repaired_by_quorum(base)).then(|| rest(base)), left);
    let most = most_repairs(bases, moves);
    // The quorum of a base that stays invalid may be out of reach, and then takes no moves.
    let is_exact = bases.keys().all(|base| base.price != NEVER || base.quorum_moves.is_none());
    let after_quorums = repaired_by_quorum.min(restored) + others;
    let repaired = if is_exact { most.min(after_quorums) } else { most };
    let before = Left::of(bases);
    Left { to_revive: before.to_revive - restored, to_mend: before.to_mend - repaired }
}

/// The maximum number of bases that this many moves repair if they ignore quorums and loads.
fn most_repairs(bases: &Invalid, moves: usize) -> usize {
    afford(bases, |base| Some(base.price), moves).0
}

/// The number of bases that this many moves are enough for, the cheapest first, and the number of
/// moves that are left. Bases without a price don't count.
fn afford(
    bases: &Invalid,
    price: impl Fn(RepairCost) -> Option<usize>,
    moves: usize,
) -> (usize, usize) {
    let mut prices: Vec<_> =
        bases.iter().filter_map(|(&base, &count)| Some((price(base)?, count))).collect();
    prices.sort_unstable();
    prices.into_iter().fold((0, moves), |(paid, left), (price, count)| {
        let count = left.checked_div(price).map_or(count, |most| most.min(count));
        (paid + count, left - count * price)
    })
}

/// The minimum and maximum number of replicas that a service or domain can pass on, and the number
/// that it passes on.
#[derive(Debug, Clone, Copy, Default)]
struct LoadRange {
    least: u64,
    most: u64,
    now: u64,
}

impl LoadRange {
    const fn and(self, other: Self) -> Self {
        Self {
            least: self.least.saturating_add(other.least),
            most: self.most.saturating_add(other.most),
            now: self.now.saturating_add(other.now),
        }
    }
}

impl Budget {
    /// The maximum number of moves of the plan.
    #[must_use]
    pub const fn moves(&self) -> usize {
        self.moves
    }

    /// The number of bases whose quorum the plan should restore.
    ///
    /// They have no quorum before the plan, but a replica that is up, from which the others can be
    /// copied.
    #[must_use]
    pub const fn to_revive_before(&self) -> usize {
        self.to_revive_before
    }

    /// The number of these bases that still have no quorum after the plan.
    #[must_use]
    pub const fn to_revive(&self) -> usize {
        self.to_revive
    }

    /// A proven minimum of [`Budget::to_revive`], for all plans with as many moves that make no load
    /// worse.
    #[must_use]
    pub const fn least_to_revive(&self) -> usize {
        self.least_to_revive
    }

    /// The number of bases that break rules before the plan. This includes those that stay invalid
    /// because of held services or bases.
    #[must_use]
    pub const fn to_mend_before(&self) -> usize {
        self.to_mend_before
    }

    /// The number of bases that break rules after the plan.
    #[must_use]
    pub const fn to_mend(&self) -> usize {
        self.to_mend
    }

    /// A proven minimum of [`Budget::to_mend`], for all plans with as many moves that make no load
    /// worse and leave [`Budget::least_to_revive`] bases without a quorum.
    #[must_use]
    pub const fn least_to_mend(&self) -> usize {
        self.least_to_mend
    }

    /// The number of misplaced replicas before the plan. These have to change their service before
    /// all loads are in their bands.
    #[must_use]
    pub const fn misplaced_before(&self) -> usize {
        self.misplaced_before
    }

    /// The number of misplaced replicas after the plan.
    #[must_use]
    pub const fn misplaced(&self) -> usize {
        self.misplaced
    }

    /// A proven minimum of [`Budget::misplaced`], for all plans with as many moves that repair as many
    /// bases as possible. It also holds for plans that make loads worse.
    #[must_use]
    pub const fn least_misplaced(&self) -> usize {
        self.least_misplaced
    }

    /// The number of moves that the next improvement takes if loads may get worse.
    ///
    /// The next improvement restores a quorum. If there is none to restore, it repairs a base, or
    /// else moves a misplaced replica. The price of a misplaced replica is unknown if services are
    /// held, or if held bases keep loads outside their bands. The result is then 0.
    #[must_use]
    pub const fn price(&self) -> usize {
        self.price
    }

    /// Whether it is proven that no plan with as many moves leaves less undone, unless it makes a load
    /// worse.
    #[must_use]
    pub const fn is_best(&self) -> bool {
        self.repairs_most() && self.misplaced == self.least_misplaced
    }

    /// Whether no plan with as many moves restores more quorums, or else repairs more bases.
    const fn repairs_most(&self) -> bool {
        self.to_revive == self.least_to_revive && self.to_mend == self.least_to_mend
    }

    /// A sentence about the other plans, with the assumption of its bound.
    fn comparison(&self) -> String {
        let count = |count: usize, noun| plural(count as u64, noun);
        let unless = if self.depends_on_loads { " without making a load worse" } else { "" };
        let perhaps = "but perhaps only by making a load worse";
        if self.is_best() && self.price > 0 && !self.depends_on_loads {
            format!("no plan does more; the next improvement takes {}", count(self.price, "move"))
        } else if self.is_best() {
            format!("no plan does more{unless}")
        } else if self.to_mend > 0 && self.repairs_most() {
            format!("no plan repairs more{unless}")
        } else if self.to_revive > self.least_to_revive {
            let most = count(self.to_revive_before - self.least_to_revive, "base");
            format!("other plans may restore the quorum of {most}, {perhaps}")
        } else if self.to_mend > 0 {
            let most = count(self.to_mend_before - self.least_to_mend, "base");
            format!("other plans may repair {most}, {perhaps}")
        } else {
            format!("other plans may leave {}, {perhaps}", count(self.least_misplaced, "replica"))
        }
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |count: usize, noun| plural(count as u64, noun);
        let of =
            |some: usize, all, noun| format!("{} of {}", grouped(some as u64), count(all, noun));
        // A plan from a file may give extra replicas to a base that needed no repair.
        let repaired = self.to_mend_before.saturating_sub(self.to_mend);
        let restored = self.to_revive_before - self.to_revive;
        let restored = of(restored, self.to_revive_before, "base");
        // The new replicas of repaired bases can be misplaced, too.
        let misplaced = match self.misplaced_before {
            before if self.misplaced > before => count(self.misplaced, "replica"),
            before => of(self.misplaced, before, "replica"),
        };
        let s = if self.moves == 1 { "s" } else { "" };
        let results = [
            (self.to_revive_before, format!("restore{s} the quorum of {restored}")),
            (
                self.to_mend_before,
                format!("repair{s} {}", of(repaired, self.to_mend_before, "invalid base")),
            ),
            (self.misplaced_before.max(self.misplaced), format!("leave{s} {misplaced} misplaced")),
        ];
        let results = results.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text);
        let results = results.collect::<Vec<_>>().join(", ");
        write!(f, "{} {results}; ", count(self.moves, "move"))?;
        f.write_str(&self.comparison())
    }
}
