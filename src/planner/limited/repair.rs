//! Repairs invalid bases within the limits on moves, such that no load gets worse.
//!
//! For a given set of repairs, the fewest moves that keep the loads within their bounds are a flow.
//! So the hard part is the choice of the set. The cheapest repairs are the best set if they need no
//! other moves. Otherwise, further moves make room. If bases stay in danger, prices
//! [`select`] a set.
//!
//! Repairs are made in *batches*. If the flow fails for a batch, it shows which services are too
//! full, and the repairs that fill them are undone. After each batch, all loads are within their
//! bounds.

use std::collections::BTreeSet;

use super::draft::{Draft, End, ExtraMoves, Repair, Snapshot, Target};
use super::invalid::InvalidBase;
use super::select::{Selection, select};
use crate::cluster::Level;
use crate::planner::flow::{Bases, CapKind};
use crate::util::Place;

/// The maximum number of batches for a list of repairs, and of flows for a batch. The limit keeps
/// the time linear in the number of bases.
const MAX_ROUNDS: usize = 24;

/// One repair in this many is not worth a further search.
const PRECISION: usize = 256;

/// The same for partial repairs, which make no base valid.
const PARTIAL_PRECISION: usize = 16;

/// Whether a base may get fewer moves than it needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PartialRepairs {
    Allowed,
    OnlyAgainstDanger,
}

/// The purpose of a kind of repairs.
#[derive(Debug, Clone, Copy)]
enum Aim {
    /// Restore quorums.
    Quorum,
    /// Replace replicas that are down, in the bases with fewer than this many up.
    Up { replicas: u16 },
    /// Give a second domain to the bases that have all replicas in one domain of this level.
    SecondDomain(Level),
    /// Make bases valid.
    Validity,
    /// Repair the bases that stay invalid beside held services, as the complete plan does.
    FewerBrokenRules,
    /// Give this many moves to the bases that need more.
    Partial { moves: u16 },
}

impl Aim {
    /// The aims that every limited plan has, the most important first.
    fn main(draft: &Draft<'_>) -> Vec<Self> {
        let mut aims = Self::against_danger(draft);
        aims.extend([Self::Validity, Self::FewerBrokenRules]);
        aims
    }

    /// The first aims, in the order of [`Danger`](crate::mapping::Danger).
    fn against_danger(draft: &Draft<'_>) -> Vec<Self> {
        let mut aims = Vec::new();
        let short = draft.endangered().filter(|base| base.confinement.is_none());
        if let Some(fewest) = short.clone().map(|base| base.up).min() {
            let most = short.map(|base| base.up + base.down).max().unwrap_or(0);
            aims.push(Self::Quorum);
            aims.extend((fewest..most).map(|up| Self::Up { replicas: up + 1 }));
        }
        let levels: BTreeSet<_> = draft.endangered().filter_map(|base| base.confinement).collect();
        aims.extend(levels.into_iter().rev().map(Self::SecondDomain));
        aims
    }

    const fn is_against_danger(self) -> bool {
        matches!(self, Self::Quorum | Self::Up { .. } | Self::SecondDomain(_))
    }

    /// The number of moves that a base should have; `None` if the aim is not about this base.
    #[inline]
    fn wanted_moves(self, draft: &Draft<'_>, base: &InvalidBase) -> Option<u16> {
        match self {
            Self::Quorum => base.for_quorum,
            Self::Up { replicas } if base.up < replicas && replicas <= base.up + base.down => {
                Some(if draft.replaces_together(base) { base.down } else { replicas - base.up })
            }
            Self::SecondDomain(level) if base.confinement == Some(level) => {
                Some(base.for_second_domain)
            }
            Self::Validity if base.can_be_valid => Some(base.needed),
            Self::FewerBrokenRules if !base.can_be_valid => Some(base.needed),
            // A dead base is left out, since it has to start on all its services at once.
            Self::Partial { moves } if base.needed > moves && !base.is_dead() => {
                (!draft.comes_later(base, moves)).then_some(moves)
            }
            _ => None,
        }
    }

    /// The pending repairs of this aim that the limits allow, the cheapest first.
    fn pending(self, draft: &Draft<'_>) -> Vec<Repair> {
        draft.pending(|base| self.wanted_moves(draft, base))
    }
}

/// How well a draft has reached an aim. More is better, and the repairs outweigh the moves.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Progress {
    /// The number of wanted repairs that are done.
    repairs: usize,
    moves_left: usize,
}

impl Progress {
    fn of(draft: &Draft<'_>, wanted: &[Repair]) -> Self {
        let repairs = wanted.iter().filter(|&&repair| !draft.is_pending(repair)).count();
        Self { repairs, moves_left: draft.moves_left }
    }
}

/// Repairs bases as far as there are moves and room. Returns whether the loads prevented a quorum
/// or a complete repair.
pub(super) fn repair(draft: &mut Draft<'_>, partial_repairs: PartialRepairs) -> bool {
    let mut lacks_room = false;
    let aims = Aim::main(draft);
    for &aim in &aims {
        let had_room = repair_most(draft, aim);
        lacks_room |= !had_room;
    }

    if partial_repairs == PartialRepairs::Allowed {
        for moves in partial_moves(draft) {
            repair_partly(draft, moves);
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
    let repairs = draft.pending(|base| Some(base.needed));
    let repaired = draft.repair_many(&repairs).len();
    repaired == draft.invalid.len() && make_room(draft, ExtraMoves::Allowed).is_ok()
}

/// Makes as many repairs of an aim as possible. Returns whether the cheapest ones had room.
fn repair_most(draft: &mut Draft<'_>, aim: Aim) -> bool {
    let wanted = aim.pending(draft);
    // No plan can make more repairs than these.
    let affordable = &wanted[..draft.count_affordable(&wanted)];
    let Some(&last_affordable) = affordable.last() else { return true };
    let total_price: usize = affordable.iter().map(|&repair| draft.price(repair)).sum();
    let spare_moves = draft.moves_left - total_price;

    // First try the cheapest repairs. Those with the price of the last one are equally good.
    let max_price = draft.price(last_affordable);
    let cheapest = &wanted[..wanted.partition_point(|&repair| draft.price(repair) <= max_price)];
    let start = draft.snapshot();
    repair_in_order(draft, cheapest, affordable.len(), ExtraMoves::Forbidden);
    repair_singly(draft, aim);
    let progress = Progress::of(draft, &wanted);
    if progress.repairs >= affordable.len() {
        // If fewer moves are left, more expensive repairs have replaced cheap ones without room.
        return progress.moves_left == spare_moves;
    }

    // Then spend moves on room.
    keep_if_better(draft, &wanted, |draft| {
        let missing = affordable.len() - progress.repairs;
        repair_in_order(draft, &aim.pending(draft), missing, ExtraMoves::Allowed);
        repair_singly(draft, aim);
    });

    // If many bases stay in danger, start again with a selection, in which other repairs make room. For
    // validity, this would gain under 1 %, and take a third of the time.
    let missing = affordable.len().saturating_sub(Progress::of(draft, &wanted).repairs);
    if aim.is_against_danger() && missing > affordable.len() / PRECISION {
        keep_if_better(draft, &wanted, |draft| {
            draft.restore(start);
            let Selection { repairs, count } = select(draft, &wanted);
            repair_in_order(draft, &repairs, count, ExtraMoves::Allowed);
            repair_singly(draft, aim);
        });
    }
    false
}

/// Changes a draft, unless this brings no progress with the `wanted` repairs.
fn keep_if_better(draft: &mut Draft<'_>, wanted: &[Repair], change: impl FnOnce(&mut Draft<'_>)) {
    let progress = Progress::of(draft, wanted);
    let before = draft.snapshot();
    change(draft);
    if Progress::of(draft, wanted) <= progress {
        draft.restore(before);
    }
}

/// Gives `moves` moves to the bases that need more, as far as there are moves and room.
fn repair_partly(draft: &mut Draft<'_>, moves: u16) {
    let aim = Aim::Partial { moves };
    let wanted = aim.pending(draft).len();
    repair_singly(draft, aim);

    let mut batch = aim.pending(draft);
    let are_many_left = batch.len() > wanted / PARTIAL_PRECISION;
    if are_many_left || batch.iter().any(|&repair| draft.lacks_replicas(repair)) {
        // Repairs without a move only drop replicas, which can make room for the batch.
        let drops = draft.pending(|base| (base.needed == 0).then_some(0));
        batch.extend(drops);
        repair_batch(draft, &batch, ExtraMoves::Allowed);
    }
}

/// Replaces the replicas that are down, by services of the `complete` flow if these have room. The
/// remaining moves make bases valid.
pub(super) fn end_danger_towards(draft: &mut Draft<'_>, complete: &Bases<'_>) {
    for aim in Aim::against_danger(draft) {
        repair_towards(draft, aim, complete);
        repair_most(draft, aim);
    }
    repair_towards(draft, Aim::Validity, complete);
}

/// Gives the bases that are still invalid some of their services of the `complete` flow.
pub(super) fn repair_partly_towards(draft: &mut Draft<'_>, complete: &Bases<'_>) {
    for moves in partial_moves(draft) {
        repair_towards(draft, Aim::Partial { moves }, complete);
    }
}

/// Like [`repair_singly`], with the services of the `complete` flow.
fn repair_towards(draft: &mut Draft<'_>, aim: Aim, complete: &Bases<'_>) {
    draft.find_candidates();
    for repair in aim.pending(draft) {
        let goal = complete.row(draft.base_of(repair).base.into());
        if let Some(former) = draft.repair_towards(repair, Some(goal))
            && !draft.loads.are_within_bounds()
        {
            draft.swap_state(repair, former);
        }
    }
}

/// The numbers of moves that a partial repair can have, descending.
fn partial_moves(draft: &Draft<'_>) -> impl Iterator<Item = u16> + use<> {
    let max_needed = draft.invalid.last().map_or(0, |base| base.needed);
    (1..max_needed).rev()
}

/// Makes repairs in batches. `expected` of them should have room.
fn repair_in_order(
    draft: &mut Draft<'_>,
    mut repairs: &[Repair],
    expected: usize,
    extra_moves: ExtraMoves,
) {
    let mut total_made = 0;
    let mut min_size = 1;
    for _ in 0..MAX_ROUNDS {
        let Some(first) = repairs.iter().position(|&repair| draft.can_afford(repair)) else {
            return;
        };
        repairs = &repairs[first..];
        let size = expected.saturating_sub(total_made).max(min_size);
        let (batch, rest) = repairs.split_at(size.min(repairs.len()));
        repairs = rest;

        let made = repair_batch(draft, batch, extra_moves);
        total_made += made;
        // There may be room for more repairs than expected, so batches grow while they succeed.
        min_size = if made == size { 2 * min_size } else { 1 };
        if made == 0 && size <= total_made / PRECISION {
            return;
        }
    }
}

/// Makes the repairs that have room without any other change.
fn repair_singly(draft: &mut Draft<'_>, aim: Aim) {
    let repairs = aim.pending(draft);
    if repairs.is_empty() {
        return;
    }
    draft.find_candidates();
    draft.solver.cap_kind = CapKind::Rules;
    for repair in repairs {
        if let Some(former) = draft.repair(repair)
            && !draft.loads.are_within_bounds()
        {
            draft.swap_state(repair, former);
        }
    }
}

/// Makes the repairs of a batch for which a flow finds room, and returns their number.
fn repair_batch(draft: &mut Draft<'_>, batch: &[Repair], extra_moves: ExtraMoves) -> usize {
    let start = draft.snapshot();
    let mut made = draft.repair_many(batch);
    for _ in 0..MAX_ROUNDS {
        if made.is_empty() {
            break;
        }
        let Err(no_room) = make_room(draft, extra_moves) else { return made.len() };

        let mut excess = draft.solver.tree.total_excess();
        // If moves are lacking, each undone repair also frees a move that makes room for another.
        if extra_moves == ExtraMoves::Allowed && draft.moves_left == 0 {
            excess = excess.div_ceil(2);
        }
        undo_excess(draft, &mut made, &start, &no_room, excess);
    }
    draft.restore(start);
    0
}

/// The repairs that a pass of [`undo_excess`] undoes.
#[derive(Debug, Clone, Copy)]
enum UndoPass {
    /// Those that fill a full service, and take a load beyond its bounds.
    Overloading,
    /// Those that fill a full service.
    Filling,
    Any,
}

/// Undoes repairs to remove the excess of a failed flow, the last ones first. `start` is the state
/// before the repairs in `made`.
fn undo_excess(
    draft: &mut Draft<'_>,
    made: &mut Vec<Repair>,
    start: &Snapshot,
    no_room: &NoRoom,
    mut excess: usize,
) {
    let made_at_first = made.len();
    for pass in [UndoPass::Overloading, UndoPass::Filling, UndoPass::Any] {
        for &repair in made.iter().rev() {
            if excess == 0 {
                break;
            }
            if let Some(relief) = try_undo(draft, repair, start, no_room, pass) {
                // An undone repair counts even without relief, or the last pass would undo all.
                excess = excess.saturating_sub(relief.max(1));
            }
        }
        made.retain(|&repair| !draft.is_pending(repair));

        // If this is at least as much as is left, the flow runs again before a less exact pass.
        let undone = made_at_first - made.len();
        if undone >= excess {
            return;
        }
    }
}

/// Undoes a repair if it is of the kind that a pass looks for. Returns by how much this relieves
/// full services; `None` if the repair stays.
#[inline]
fn try_undo(
    draft: &mut Draft<'_>,
    repair: Repair,
    start: &Snapshot,
    no_room: &NoRoom,
    pass: UndoPass,
) -> Option<usize> {
    let fullness_before = no_room.fullness(draft, repair);
    let overload_before = draft.loads.overload();
    let repaired = draft.undo(repair, start)?;

    let relief = usize::try_from(fullness_before - no_room.fullness(draft, repair)).unwrap_or(0);
    let helps = match pass {
        UndoPass::Overloading => relief > 0 && draft.loads.overload() < overload_before,
        UndoPass::Filling => relief > 0,
        UndoPass::Any => true,
    };
    if !helps {
        draft.swap_state(repair, repaired);
        return None;
    }
    Some(relief)
}

/// The result of a flow that has not brought the loads within their bounds.
#[derive(Debug)]
struct NoRoom {
    /// A number for each node, the root last. The lower it is, the less room the node has.
    potentials: Vec<i64>,
}

impl NoRoom {
    fn of(draft: &Draft<'_>) -> Self {
        Self { potentials: draft.solver.tree.potential.clone() }
    }

    /// How full the services are on which the base of a repair has its load at the moment.
    fn fullness(&self, draft: &Draft<'_>, repair: Repair) -> i64 {
        let root = self.potentials[self.potentials.len() - 1];
        let of_service = |place: Place| root - self.potentials[place.index()];
        let invalid = draft.base_of(repair);
        let bases = &draft.solver.bases;
        // Until its repair starts, a base has an empty row, but its own services have its load.
        match invalid.moves {
            Some(_) => bases.movable(invalid.base.into()).map(of_service).sum(),
            None => bases.distinct_own(invalid.base.into()).map(of_service).sum(),
        }
    }
}

/// Brings the loads within their bounds along shortest paths.
fn make_room(draft: &mut Draft<'_>, extra_moves: ExtraMoves) -> Result<(), NoRoom> {
    match draft.take_cheapest_paths(Target::Bounds, extra_moves) {
        End::AtTarget => Ok(()),
        End::Blocked => Err(NoRoom::of(draft)),
        End::NoPath => {
            // The nodes that the last search reached are full. They get 0, and all others get 1.
            draft.solver.tree.potential.fill(0);
            draft.solver.raise_by(1);
            Err(NoRoom::of(draft))
        }
    }
}
