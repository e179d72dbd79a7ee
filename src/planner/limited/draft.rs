//! A limited plan under construction, and the changes of one invalid base in it.
//!
//! A base that gets fewer moves than it needs is *partly repaired*. It then keeps as many of its
//! other replicas as it has room for, even if they are too close together. This is enough to
//! restore a quorum.
//!
//! Until its repair starts, an invalid base has an empty row. So no path passes through it.

use std::collections::BTreeMap;

use super::MoveLimits;
use super::invalid::InvalidBase;
use super::loads::Loads;
use crate::cluster::RuleSet;

use crate::planner::flow::{Bases, CapKind, Changed, Key, Layer, Solver, SortedServices};
use crate::planner::room::Waiver;
use crate::planner::task::Task;
use crate::proof::Role;
use crate::util::{Place, TaskIndex};

/// The sort key of all candidates, so that any of them can be picked.
const ANY: Key = (Layer::NONE, 0);

/// A limited plan under construction.
#[derive(Debug)]
pub(super) struct Draft<'a> {
    task: &'a Task<'a>,
    pub(super) solver: Solver<'a>,
    pub(super) loads: Loads,
    pub(super) max_moves: usize,
    pub(super) moves_left: usize,
    /// The bases that break rules before the plan, ascending by the moves that they need.
    pub(super) invalid: Vec<InvalidBase>,
    /// The services that each base keeps within the rules, as a table of all bases.
    kept: Vec<Place>,
    /// The rules that bases waive even in the complete plan.
    pub(super) waivers: BTreeMap<usize, Waiver>,
    /// Whether bases have moved only to make room.
    pub(super) has_moved_others: bool,
    candidates: Candidates,
}

/// A repair: an invalid base, by its index in [`Draft::invalid`], and the number of moves that it
/// should have afterwards.
#[derive(Debug, Clone, Copy)]
pub(super) struct Repair {
    pub(super) index: u16,
    pub(super) moves: u16,
}

/// The repairs that a plan leaves undone, the most important first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unrepaired {
    /// The number of bases whose quorum is not restored.
    pub(super) without_quorum: usize,
    /// The number of invalid bases that the complete plan makes valid.
    pub(super) invalid: usize,
    /// The number of bases that are not completely repaired.
    pub(super) incomplete: usize,
    /// The number of moves that these bases still need.
    moves: usize,
}

/// The state of a whole draft, to which it can return.
#[derive(Debug)]
pub(super) struct Snapshot {
    rows: Vec<Place>,
    waivers: BTreeMap<usize, Waiver>,
    loads: Loads,
    moves: Vec<Option<u16>>,
    moves_left: usize,
    has_moved_others: bool,
}

/// The state of one invalid base. The default is its state before the plan.
#[derive(Debug, Default)]
pub(super) struct BaseState {
    moves: Option<u16>,
    row: Vec<Place>,
    waiver: Option<Waiver>,
}

/// The services that can get new replicas. Each pair has those that lack replicas, and then all.
#[derive(Debug, Default)]
struct Candidates {
    /// A service is removed from these when its load turns out to have no room.
    with_room: [SortedServices; 2],
    any: [SortedServices; 2],
    /// Selects the next service to try.
    seed: usize,
}

impl<'a> Draft<'a> {
    /// Finds the invalid bases. None of them is repaired yet.
    pub(super) fn new(
        task: &'a Task<'a>,
        mut solver: Solver<'a>,
        loads: Loads,
        limits: MoveLimits,
    ) -> Self {
        solver.max_moves_per_base = limits.per_base;
        let max_moves = limits.total(task.mapping.num_bases());
        let invalid = InvalidBase::list(task, &mut solver);
        let bases = &mut solver.bases;
        let kept = if invalid.is_empty() { Vec::new() } else { bases.rows.clone() };
        for it in &invalid {
            bases.row_mut(it.base.into()).fill(Place::NONE);
        }
        let (waivers, candidates) = (bases.waivers.clone(), Candidates::default());
        let moves_left = max_moves;
        Self {
            task,
            solver,
            loads,
            max_moves,
            moves_left,
            invalid,
            kept,
            waivers,
            has_moved_others: false,
            candidates,
        }
    }

    /// The bases of the plan. Those whose repair has not started count as unchanged.
    pub(super) fn into_bases(mut self) -> Bases<'a> {
        for it in self.invalid.iter().filter(|it| it.moves.is_none()) {
            self.solver.bases.changed[usize::from(it.base)] = Changed::Nowhere;
        }
        self.solver.bases
    }

    pub(super) fn unrepaired(&self) -> Unrepaired {
        let mut left = Unrepaired::default();
        for it in self.invalid.iter().filter(|it| it.moves != Some(it.needed)) {
            left.without_quorum += usize::from(it.moves < it.for_quorum);
            left.invalid += usize::from(it.can_be_valid);
            left.incomplete += 1;
            left.moves += usize::from(it.needed - it.moves.unwrap_or(0));
        }
        left
    }

    /// Makes the solver look for paths that bring the loads into their bands.
    pub(super) fn aim_at_bands(&mut self) {
        self.solver.set_tree(self.loads.tree_to_bands());
    }

    /// Takes at most `max` paths along the layers, whatever they do to the loads. Returns their number.
    pub(super) fn take_paths(&mut self, max: usize) -> usize {
        self.solver.take_paths(max, |path| {
            path.swaps().for_each(|swap| self.loads.shift(swap.from, swap.to));
            true
        })
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        Snapshot {
            rows: self.solver.bases.rows.clone(),
            waivers: self.solver.bases.waivers.clone(),
            loads: self.loads.clone(),
            moves: self.invalid.iter().map(|it| it.moves).collect(),
            moves_left: self.moves_left,
            has_moved_others: self.has_moved_others,
        }
    }

    pub(super) fn restore(&mut self, snapshot: Snapshot) {
        let Snapshot { rows, waivers, loads, moves, moves_left, has_moved_others } = snapshot;
        (self.solver.bases.rows, self.solver.bases.waivers) = (rows, waivers);
        (self.loads, self.moves_left, self.has_moved_others) =
            (loads, moves_left, has_moved_others);
        self.invalid.iter_mut().zip(moves).for_each(|(it, moves)| it.moves = moves);
    }

    #[inline]
    pub(super) fn base_of(&self, repair: Repair) -> InvalidBase {
        self.invalid[usize::from(repair.index)]
    }

    /// The number of additional moves that a repair takes.
    pub(super) fn price(&self, repair: Repair) -> usize {
        repair.moves.saturating_sub(self.base_of(repair).moves.unwrap_or(0)).into()
    }

    pub(super) fn can_afford(&self, repair: Repair) -> bool {
        self.price(repair) <= self.moves_left
    }

    /// The number of repairs at the start of a list for which there are moves.
    pub(super) fn count_affordable(&self, repairs: &[Repair]) -> usize {
        let spend = |left: &mut usize, &it| left.checked_sub(self.price(it)).map(|it| *left = it);
        repairs.iter().scan(self.moves_left, spend).count()
    }

    /// The services that a base keeps within the rules.
    pub(super) fn kept(&self, base: usize) -> &[Place] {
        &self.kept[base * self.solver.bases.width..][..self.solver.bases.width]
    }

    /// The pending repairs that the limits allow, the cheapest first. `moves` returns the number of
    /// moves that a base should have.
    pub(super) fn pending(&self, moves: impl Fn(&InvalidBase) -> Option<u16>) -> Vec<Repair> {
        let all = (0..=u16::MAX).zip(&self.invalid);
        let all = all.filter_map(|(index, it)| Some(Repair { index, moves: moves(it)? }));
        let all = all.filter(|it| usize::from(it.moves) <= self.solver.max_moves_per_base);
        let mut all: Vec<_> =
            all.filter(|&it| self.is_pending(it) && self.can_afford(it)).collect();
        all.sort_by_key(|&it| self.price(it));
        all
    }

    /// The caps that repairs and their paths try in turn.
    pub(super) fn cap_kinds(&self) -> impl Iterator<Item = CapKind> + use<> {
        self.solver.even.map(|_| CapKind::Even).into_iter().chain([CapKind::Rules])
    }

    /// Makes pending repairs as far as there are moves, even if loads get worse. Returns these repairs.
    pub(super) fn repair_many(&mut self, repairs: &[Repair]) -> Vec<Repair> {
        self.repair_directly(&repairs[..self.count_affordable(repairs)]);
        self.find_candidates();
        for kind in self.cap_kinds() {
            self.solver.cap_kind = kind;
            for &repair in repairs {
                if self.is_pending(repair) {
                    self.repair(repair);
                }
            }
        }
        repairs.iter().copied().filter(|&it| !self.is_pending(it)).collect()
    }

    /// Whether the base of a repair has too few replicas on services where they may stay.
    pub(super) fn lacks_replicas(&self, repair: Repair) -> bool {
        let counts = self.task.counts(self.base_of(repair).base.into());
        counts.all - counts.leaving < self.task.replicas.into()
    }

    /// Whether a repair is still to be done.
    pub(super) fn is_pending(&self, repair: Repair) -> bool {
        self.base_of(repair).moves < Some(repair.moves)
    }

    /// Makes affordable repairs by [direct moves](Solver::fill_directly). Skips partial repairs, bases
    /// that are already partly repaired, and bases for which direct moves find no services.
    fn repair_directly(&mut self, repairs: &[Repair]) {
        let mut loads = self.loads.services().to_vec();
        let width = self.solver.bases.width;
        for &repair in repairs {
            let it = &mut self.invalid[usize::from(repair.index)];
            if it.moves.is_none() && it.needed == repair.moves {
                let (base, bases) = (usize::from(it.base), &mut self.solver.bases);
                bases.row_mut(base).copy_from_slice(&self.kept[base * width..][..width]);
                bases.lost(base).for_each(|place| loads[place.index()] -= 1);
                self.solver.short.push((it.base.into(), repair.moves));
                it.moves = Some(repair.moves);
                self.moves_left -= usize::from(repair.moves);
            }
        }
        self.loads.set(&loads);
        self.aim_at_bands();
        let before = self.solver.tree.excess.clone();
        self.solver.fill_directly();
        for ((load, before), now) in loads.iter_mut().zip(before).zip(&self.solver.tree.excess) {
            *load += now - before;
        }
        self.loads.set(&loads);
        // Undo the bases that still lack replicas. They are in the order of `repairs`.
        let mut repairs = repairs.iter().copied();
        for (base, lacking) in std::mem::take(&mut self.solver.short) {
            let repair = repairs.find(|&it| u32::from(self.base_of(it).base) == base);
            self.moves_left += usize::from(lacking);
            let waiver = self.waivers.get(&(base as usize)).cloned();
            let state = BaseState { waiver, ..BaseState::default() };
            self.swap_state(repair.expect("only repairs make bases short"), state);
        }
    }

    /// Lists the services that can get replicas. Call this before a series of [`Draft::repair`].
    pub(super) fn find_candidates(&mut self) {
        self.aim_at_bands();
        let sorted = |all: bool| {
            let fits = |place: Place| all || self.solver.tree.excess[place.index()] < 0;
            let mut services = SortedServices::default();
            services.fill(self.solver.caps, |place| fits(place).then_some(ANY));
            services
        };
        // The seed grows with each added replica, so the next plan continues where this one ends.
        let seed = usize::try_from(self.loads.services().iter().sum::<i64>()).unwrap_or_default();
        let [with_room, any] = [[false, true]; 2].map(|pair| pair.map(sorted));
        self.candidates = Candidates { with_room, any, seed };
    }

    /// Makes a repair if there are moves and room for it, even if a load gets worse. Returns the former
    /// state of the base.
    ///
    /// A partly repaired base keeps some leaving replicas. If the first choice of these leaves no room
    /// for the new ones, others are tried.
    pub(super) fn repair(&mut self, repair: Repair) -> Option<BaseState> {
        if !self.can_afford(repair) {
            return None;
        }
        let (it, overload) = (self.base_of(repair), self.loads.overload());
        let last = usize::from(it.needed - repair.moves);
        for choice in 0..=last {
            let before = self.apply(repair, choice);
            if self.solver.bases.moves(it.base.into()) == usize::from(repair.moves)
                && (choice == last || self.loads.overload() <= overload)
            {
                return Some(before);
            }
            self.swap_state(repair, before);
        }
        None
    }

    /// Makes a repair with one move: the base keeps the services of `row`, and gets the service `to`.
    pub(super) fn repair_with(&mut self, repair: Repair, mut row: Vec<Place>, to: Place) {
        let cell = row.iter_mut().find(|cell| cell.is_none());
        *cell.expect("the base lacks a replica") = to;
        // The row may keep other services than the start of the flow did.
        self.solver.bases.change(self.base_of(repair).base.into(), Changed::Anywhere);
        self.swap_state(repair, BaseState { moves: Some(repair.moves), row, waiver: None });
    }

    /// Returns a base to its state in a snapshot, if there are moves for that state. Returns the state
    /// that the base had.
    pub(super) fn undo(&mut self, repair: Repair, to: &Snapshot) -> Option<BaseState> {
        let (base, bases) = (usize::from(self.base_of(repair).base), &self.solver.bases);
        let row = to.rows[base * bases.width..][..bases.width].to_vec();
        let new = row.iter().filter(|&&it| it.is_some() && bases.cost(base, it) == 1).count();
        let (moves, waiver) = (to.moves[usize::from(repair.index)], to.waivers.get(&base).cloned());
        (new <= self.moves_left + bases.moves(base))
            .then(|| self.swap_state(repair, BaseState { moves, row, waiver }))
    }

    /// Gives a base the new services of a repair, as far as it has room. Returns its former state.
    /// `choice` selects the leaving replicas that a partly repaired base keeps.
    fn apply(&mut self, repair: Repair, choice: usize) -> BaseState {
        let (it, width) = (self.base_of(repair), self.solver.bases.width);
        let (base, missing) = (usize::from(it.base), usize::from(it.needed - repair.moves));
        let before = self.take_state(repair);
        self.invalid[usize::from(repair.index)].moves = Some(repair.moves);
        let bases = &mut self.solver.bases;
        bases.row_mut(base).copy_from_slice(&self.kept[base * width..][..width]);
        let waiver = self.waivers.get(&base);
        bases.waivers.extend(waiver.map(|waiver| (base, waiver.clone())));
        // A base that keeps all its replicas within the rules has nothing to waive.
        let keeps_invalid =
            missing > 0 && (waiver.is_some() || bases.movable(base).count() != usize::from(it.all));
        self.count_changes(base, 1);
        if keeps_invalid {
            self.keep_invalid_replicas(base, repair.moves.into(), missing, choice);
        }
        for _ in 0..repair.moves {
            let mut place = self.find_service(base);
            if place.is_none() && keeps_invalid && choice == missing {
                place = self.find_service_in_former_domains(base);
            }
            let Some(place) = place else { break };
            // A partly repaired base can get an own service back, which isn't a move.
            self.moves_left -=
                usize::from(missing == 0 || self.solver.bases.cost(base, place) == 1);
            self.add_replica(base, place);
            if self.solver.tree.excess[place.index()] == 0 {
                self.candidates.with_room[0].remove(place);
                self.candidates.any[0].remove(place);
            }
        }
        before
    }

    /// Lets a partly repaired base keep replicas that break rules, in place of the `missing` new ones.
    /// It will get `moves` new replicas.
    fn keep_invalid_replicas(&mut self, base: usize, moves: usize, missing: usize, choice: usize) {
        for place in self.solver.bases.lost(base).take(missing).collect::<Vec<_>>() {
            self.add_replica(base, place);
        }
        let bases = &mut self.solver.bases;
        let stays = leaving_to_keep(self.task, base, bases.movable(base).count() + moves, choice);
        let had = bases.without(base, Place::NONE).chain(stays.iter().copied()).collect();
        bases.waivers.insert(base, Waiver { rules: RuleSet::EVERY, had, stays });
        bases.change(base, Changed::Anywhere);
    }

    /// Finds a new service for a base. Services whose load has room come first, and among them those
    /// that lack replicas. Among equal ones, those that keep the even caps come first. Others count
    /// only if the solver keeps just the rules at the moment.
    fn find_service(&mut self, base: usize) -> Option<Place> {
        let Self { solver, loads, candidates: Candidates { with_room, any, seed }, .. } = self;
        let with_room = with_room.iter_mut().map(|services| (services, true));
        for (services, needs_room) in with_room.chain(any.iter_mut().map(|it| (it, false))) {
            // Preferring the floors here would use up the room that later repairs need.
            let rules = (solver.cap_kind == CapKind::Rules).then_some(CapKind::Rules);
            for kind in solver.even.map(|_| CapKind::Even).into_iter().chain(rules) {
                solver.find_full_domains(base, Place::NONE, kind);
                while let Some(place) = services.pick_evenly(ANY, &solver.full_domains, seed) {
                    if !needs_room || loads.has_room(place) {
                        return Some(place);
                    }
                    services.remove(place);
                }
            }
        }
        None
    }

    /// The last resort for a partly repaired base. Each domain may have as many of its replicas as
    /// before the plan. If there is still no room, the base also gives up its leaving replicas.
    fn find_service_in_former_domains(&mut self, base: usize) -> Option<Place> {
        self.solver.bases.waivers.get_mut(&base)?.had = places(self.task, self.task.ids_of(base));
        self.find_service(base).or_else(|| {
            self.solver.bases.waivers.get_mut(&base)?.stays.clear();
            self.find_service(base)
        })
    }

    fn add_replica(&mut self, base: usize, place: Place) {
        self.solver.bases.replace(base, Place::NONE, place);
        self.loads.add(place, 1);
        self.solver.tree.excess[place.index()] += 1;
    }

    /// Returns a base to its state before the plan, without a waiver. Returns the state that it had.
    fn take_state(&mut self, repair: Repair) -> BaseState {
        let it = &mut self.invalid[usize::from(repair.index)];
        let (base, moves) = (usize::from(it.base), it.moves.take());
        let mut row = Vec::new();
        if moves.is_some() {
            row.extend(self.solver.bases.row(base));
            self.moves_left += self.count_changes(base, -1);
            self.solver.bases.row_mut(base).fill(Place::NONE);
        }
        BaseState { moves, row, waiver: self.solver.bases.waivers.remove(&base) }
    }

    /// Sets the state of a base, and returns the state that it had.
    pub(super) fn swap_state(&mut self, repair: Repair, state: BaseState) -> BaseState {
        let (before, BaseState { moves, row, waiver }) = (self.take_state(repair), state);
        let base = usize::from(self.base_of(repair).base);
        self.invalid[usize::from(repair.index)].moves = moves;
        self.solver.bases.waivers.extend(waiver.map(|waiver| (base, waiver)));
        if moves.is_some() {
            self.solver.bases.row_mut(base).copy_from_slice(&row);
            self.moves_left -= self.count_changes(base, 1);
        }
        before
    }

    /// Adds the changes of a base to the loads, or subtracts them if `sign` is -1. Returns the number of
    /// its moves.
    fn count_changes(&mut self, base: usize, sign: i64) -> usize {
        let Self { solver: Solver { bases, tree, .. }, loads, .. } = self;
        if !bases.is_changed(base) {
            return 0;
        }
        let mut add = |place: Place, by| {
            loads.add(place, by);
            tree.excess[place.index()] += by;
        };
        bases.lost(base).for_each(|place| add(place, -sign));
        let cells = bases.row(base).iter().enumerate();
        let new = cells.filter(|&(cell, &place)| bases.before.is_new(base, cell, place));
        new.map(|(_, &place)| add(place, sign)).count()
    }
}

/// The leaving replicas that a base keeps if it places only `placed` replicas. Those that are up come
/// first. `choice` rotates the order of the others.
fn leaving_to_keep(task: &Task<'_>, base: usize, placed: usize, choice: usize) -> Vec<Place> {
    let (counts, replicas) = (task.counts(base), usize::from(task.replicas));
    let fixed_down = counts.fixed - counts.fixed_up;
    // If possible, the base gets a quorum, even if it had none.
    let for_quorum = if 2 * fixed_down < replicas { fixed_down + 1 } else { 0 };
    let least_up = counts.least_up(replicas).max(for_quorum);
    let lacking = counts.all.min(replicas).saturating_sub(counts.fixed + placed);
    let lacking_up = least_up.saturating_sub(counts.fixed_up + placed);
    let mut leaving: Vec<_> = task.ids_with(base, Role::Leaving).collect();
    leaving.sort_by_key(|&id| (!task.caps.is_up(id), id));
    let up = leaving.partition_point(|&id| task.caps.is_up(id));
    let down = &mut leaving[up..];
    down.rotate_left(choice % down.len().max(1));
    places(task, leaving.into_iter().take(lacking.max(lacking_up)))
}

/// The places of some IDs. Unknown names have none.
fn places(task: &Task<'_>, ids: impl Iterator<Item = TaskIndex>) -> Vec<Place> {
    ids.map(|id| task.ids.place(id)).filter(|place| place.is_some()).collect()
}
