//! Bounds the quorums that a number of moves restores, and the bases that it repairs.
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
//! These limits ignore that no load may get worse. So the best plan may miss them.

use super::census::{Invalid, NEVER, RepairCost};

/// The numbers of bases that still need work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Backlog {
    /// The bases whose quorum is to be restored.
    pub(super) quorums: usize,
    /// The invalid bases.
    pub(super) repairs: usize,
}

impl Backlog {
    pub(super) fn of(bases: &Invalid) -> Self {
        let quorums = count_where(bases, |cost| cost.quorum_moves.is_some());
        Self { quorums, repairs: bases.values().sum() }
    }

    /// The minimum number of quorums that this many moves don't restore, and the minimum number of
    /// bases that a plan with the most restored quorums does not repair. Loads are ignored.
    pub(super) fn min_after(bases: &Invalid, moves: usize) -> Self {
        let quorums = spend(bases, moves, |cost| cost.quorum_moves);

        // Some bases are valid as soon as they have their quorum. The others need further moves.
        let is_repaired_by_quorum = |cost: RepairCost| cost.quorum_moves == Some(cost.price);
        let repaired_by_quorum = count_where(bases, is_repaired_by_quorum).min(quorums.bases);
        let further_repairs = spend(bases, quorums.moves_left, |cost| {
            if is_repaired_by_quorum(cost) {
                return None;
            }
            Some(cost.price - cost.quorum_moves.unwrap_or(0))
        });

        let mut repaired = max_repairs(bases, moves);
        // The quorum of a base that stays invalid may be out of reach, and then takes no moves. So
        // more moves may be left for repairs than were counted.
        let is_in_doubt = |cost: &RepairCost| cost.price == NEVER && cost.quorum_moves.is_some();
        if !bases.keys().any(is_in_doubt) {
            repaired = repaired.min(repaired_by_quorum + further_repairs.bases);
        }

        let before = Self::of(bases);
        Self { quorums: before.quorums - quorums.bases, repairs: before.repairs - repaired }
    }
}

/// The number of moves that restore the cheapest quorum. If there is none to restore, the number
/// that the next replacement or the cheapest repair with moves takes.
pub(super) fn next_price(bases: &Invalid) -> Option<usize> {
    let cheapest_quorum = bases.keys().filter_map(|cost| cost.quorum_moves).min();
    // The keys ascend by price, so the first match is the cheapest.
    let mut prices = bases.keys().map(|cost| cost.price);
    let replacement = (count_down(bases) > 0).then_some(1);
    cheapest_quorum.or(replacement).or_else(|| prices.find(|price| (1..NEVER).contains(price)))
}

/// The number of replicas that are down, and that moves can replace.
pub(super) fn count_down(bases: &Invalid) -> usize {
    bases.iter().map(|(cost, count)| cost.down * count).sum()
}

/// The maximum number of bases that a plan repairs if only `other_moves` of its moves replace no
/// replica that is down.
pub(super) fn max_repairs_beside_replacements(bases: &Invalid, other_moves: usize) -> usize {
    spend(bases, other_moves, |cost| Some(cost.price - cost.down)).bases
}

/// The number of bases whose cost matches.
fn count_where(bases: &Invalid, matches: impl Fn(RepairCost) -> bool) -> usize {
    bases.iter().filter(|&(&cost, _)| matches(cost)).map(|(_, count)| count).sum()
}

/// The maximum number of bases that this many moves repair if they ignore quorums and loads.
fn max_repairs(bases: &Invalid, moves: usize) -> usize {
    spend(bases, moves, |cost| Some(cost.price)).bases
}

/// The result of spending moves on bases.
struct Spending {
    /// The number of bases that the moves are enough for.
    bases: usize,
    moves_left: usize,
}

/// Spends moves on bases, the cheapest first. Bases without a price don't count.
fn spend(
    bases: &Invalid,
    moves: usize,
    price_of: impl Fn(RepairCost) -> Option<usize>,
) -> Spending {
    let priced = bases.iter().filter_map(|(&cost, &count)| Some((price_of(cost)?, count)));
    let mut by_price: Vec<_> = priced.collect();
    by_price.sort_unstable();

    let mut spending = Spending { bases: 0, moves_left: moves };
    for (price, count) in by_price {
        // At a price of 0, the moves are enough for all.
        let affordable = spending.moves_left.checked_div(price).unwrap_or(count).min(count);
        spending.bases += affordable;
        spending.moves_left -= affordable * price;
    }
    spending
}
