//! Repairs invalid bases within the limits on moves, such that no load gets worse.
//!
//! For a given set of repairs, the fewest moves that keep the loads within their bounds are a flow. So
//! the hard part is the choice of the set. The cheapest repairs are the best set if they need no
//! other moves. Otherwise, prices [`select`] a set.
//!
//! Repairs are made in *batches*. If the flow fails for a batch, it shows which services are too
//! full, and the repairs that fill them are undone. After each batch, all loads are within their bounds.

use super::draft::{Draft, Repair, Snapshot};
use super::invalid::InvalidBase;
use super::select::{Selection, select};
use crate::planner::flow::CapKind;
use crate::util::Place;

/// The maximum number of batches for a list of repairs, and of flows for a batch. The limit keeps the
/// time linear in the number of bases.
const MAX_ROUNDS: usize = 24;

/// One repair in this many is not worth a further search.
const PRECISION: usize = 256;

/// The same for partial repairs, which make no base valid.
const PARTIAL_PRECISION: usize = 16;

/// The repairs that serve a purpose: the number of moves that each base should have for it.
type Aim<'f> = &'f dyn Fn(&InvalidBase) -> Option<u16>;

/// Repairs bases as far as there are moves and room. Without `allows_partial`, a base is partly
/// repaired only for its quorum. Returns whether the loads prevented a quorum or a complete repair.
pub(super) fn repair(draft: &mut Draft<'_>, allows_partial: bool) -> bool {
    // Beside held services, some bases stay invalid after a complete repair. They come last.
    let aims: [Aim<'_>; 3] =
        [&|it| it.for_quorum, &|it| it.can_be_valid.then_some(it.needed), &|it| {
            (!it.can_be_valid).then_some(it.needed)
        }];
    let lacks_room = aims.map(|aim| repair_most(draft, aim)).contains(&false);
    let most_needed = draft.invalid.last().map_or(0, |it| it.needed);
    for moves in (1..most_needed).rev().filter(|_| allows_partial) {
        // A dead base is left out, since it has to start on all its services at once.
        let aim = |it: &InvalidBase| (it.needed > moves && !it.is_dead()).then_some(moves);
        let all = draft.pending(aim).len();
        repair_singly(draft, &aim);
        let mut batch = draft.pending(aim);
        if batch.len() > all / PARTIAL_PRECISION || batch.iter().any(|&it| draft.lacks_replicas(it))
        {
            batch.extend(draft.pending(|it| (it.needed == 0).then_some(0)));
            repair_batch(draft, &batch, true);
        }
    }
    // Later repairs may have made room for earlier ones.
    for aim in aims {
        repair_singly(draft, aim);
    }
    lacks_room
}

/// Repairs all bases, and restores the loads with the fewest further moves. Returns false if the
/// moves or the bounds aren't enough: the draft is then unusable.
pub(super) fn repair_all(draft: &mut Draft<'_>) -> bool {
    let all = draft.pending(|it| Some(it.needed));
    draft.repair_many(&all).len() == draft.invalid.len() && make_room(draft, true).is_ok()
}

/// Makes as many repairs of an aim as possible. Returns whether the cheapest ones had room.
fn repair_most(draft: &mut Draft<'_>, aim: Aim<'_>) -> bool {
    let wanted = draft.pending(aim);
    let count = draft.count_affordable(&wanted);
    let Some(&last) = wanted[..count].last() else { return true };
    let cheapest = &wanted[..wanted.partition_point(|&it| draft.price(it) <= draft.price(last))];
    let done = |draft: &Draft<'_>| wanted.iter().filter(|&&it| !draft.is_pending(it)).count();

    let spare = draft.moves_left - wanted[..count].iter().map(|&it| draft.price(it)).sum::<usize>();
    let start = draft.snapshot();
    repair_in_order(draft, cheapest, count, false);
    repair_singly(draft, aim);
    let plain = (done(draft), draft.moves_left);
    if plain.0 >= count {
        return plain.1 == spare;
    }
    let without_prices = draft.snapshot();
    let Selection { repairs, count } = if count - plain.0 > count / PRECISION {
        draft.restore(start);
        select(draft, &wanted)
    } else {
        Selection { repairs: draft.pending(aim), count: count - plain.0 }
    };
    repair_in_order(draft, &repairs, count, true);
    repair_singly(draft, aim);
    if (done(draft), draft.moves_left) <= plain {
        draft.restore(without_prices);
    }
    false
}

/// Makes repairs in batches. `expected` of them should have room.
fn repair_in_order(
    draft: &mut Draft<'_>,
    mut repairs: &[Repair],
    expected: usize,
    may_move_others: bool,
) {
    let (mut done, mut least) = (0, 1);
    for _ in 0..MAX_ROUNDS {
        let Some(first) = repairs.iter().position(|&it| draft.can_afford(it)) else { return };
        let missing = expected.saturating_sub(done).max(least);
        let batch;
        (batch, repairs) = repairs[first..].split_at(missing.min(repairs.len() - first));
        let made = repair_batch(draft, batch, may_move_others);
        done += made;
        least = if made == missing { 2 * least } else { 1 };
        if made == 0 && missing <= done / PRECISION {
            return;
        }
    }
}

/// Makes the repairs that have room without any other change.
fn repair_singly(draft: &mut Draft<'_>, aim: Aim<'_>) {
    let repairs = draft.pending(aim);
    if !repairs.is_empty() {
        draft.find_candidates();
        draft.solver.cap_kind = CapKind::Rules;
    }
    for repair in repairs {
        if let Some(before) = draft.repair(repair)
            && !draft.loads.are_within_bounds()
        {
            draft.swap_state(repair, before);
        }
    }
}

/// Makes the repairs of a batch for which a flow finds room, and returns their number.
fn repair_batch(draft: &mut Draft<'_>, batch: &[Repair], may_move_others: bool) -> usize {
    let before = draft.snapshot();
    let mut made = draft.repair_many(batch);
    for _ in 0..MAX_ROUNDS {
        if made.is_empty() {
            break;
        }
        let Err(room) = make_room(draft, may_move_others) else { return made.len() };
        // If moves are lacking, each undone repair also frees a move that makes room for another.
        let lacks_moves = may_move_others && draft.moves_left == 0;
        let excess = draft.solver.tree.total_excess().div_ceil(1 + usize::from(lacks_moves));
        undo_excess(draft, &mut made, &before, &room, excess);
    }
    draft.restore(before);
    0
}

/// Undoes enough repairs to remove the excess of a failed flow, the last ones first.
fn undo_excess(
    draft: &mut Draft<'_>,
    made: &mut Vec<Repair>,
    before: &Snapshot,
    room: &[i64],
    mut excess: usize,
) {
    let fullness = |draft: &Draft<'_>, repair| {
        let (it, bases) = (draft.base_of(repair), &draft.solver.bases);
        let of = |place: Place| room[room.len() - 1] - room[place.index()];
        match it.moves {
            Some(_) => bases.movable(it.base.into()).map(of).sum::<i64>(),
            None => bases.distinct_own(it.base.into()).map(of).sum(),
        }
    };
    // The best repairs to undo fill a full service, and take a load beyond its bounds.
    let count = made.len();
    for reasons in [2, 1, 0] {
        for &repair in made.iter().rev() {
            if excess == 0 {
                break;
            }
            let (full, overload) = (fullness(draft, repair), draft.loads.overload());
            let Some(repaired) = draft.undo(repair, before) else { continue };
            let relief = usize::try_from(full - fullness(draft, repair)).unwrap_or(0);
            if [relief > 0, draft.loads.overload() < overload][..reasons].contains(&false) {
                draft.swap_state(repair, repaired);
            } else {
                excess = excess.saturating_sub(relief.max(1));
            }
        }
        made.retain(|&it| !draft.is_pending(it));
        if count - made.len() >= excess {
            return;
        }
    }
}

/// Brings the loads within their bounds along shortest paths. Paths that only exchange one new replica
/// for another take no move.
///
/// If this fails, returns a number for each node: the lower it is, the less room the node has.
fn make_room(draft: &mut Draft<'_>, may_move_others: bool) -> Result<(), Vec<i64>> {
    draft.solver.set_tree(draft.loads.tree_to_bounds());
    let mut price = 0;
    loop {
        for kind in draft.cap_kinds() {
            draft.solver.cap_kind = kind;
            while !draft.loads.are_within_bounds() && draft.solver.find_layers() {
                let taken =
                    draft.take_paths(draft.moves_left.checked_div(price).unwrap_or(usize::MAX));
                draft.moves_left -= taken * price;
                draft.has_moved_others |= taken * price > 0;
                match (taken, kind) {
                    (0, CapKind::Rules) => return Err(draft.solver.tree.potential.clone()),
                    (0, _) => break,
                    _ => {}
                }
            }
        }
        if draft.loads.are_within_bounds() {
            return Ok(());
        }
        let solver = &mut draft.solver;
        if may_move_others
            && price < draft.moves_left
            && let Some(raise) = solver.lowest_raise()
            && let Some(step) =
                usize::try_from(raise).ok().filter(|&it| it <= draft.moves_left - price)
        {
            price += step;
            solver.raise_by(raise);
        } else {
            // The nodes that the last search reached are full.
            solver.tree.potential.fill(0);
            solver.raise_by(1);
            return Err(solver.tree.potential.clone());
        }
    }
}
