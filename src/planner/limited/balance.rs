//! Spends the moves that are left after the repairs on the loads.
//!
//! Each path moves one misplaced replica, and its cost is its number of moves. So the cheapest paths
//! come first, as in the [`curve`](super::curve).
//!
//! A path starts at a service with too many replicas, ends at one with too few, and leaves the loads of
//! all others as they are. But it can make the load of a domain worse. Suppose that two domains are in
//! their bands. Each has a service with one replica too many and a service with one too few, and the
//! rules allow no move within a domain. So a replica has to move from each domain to the other. After
//! the first of these moves, both domains are outside their bands. So such paths are allowed, but are
//! undone unless later paths correct the loads.

use std::ops::Range;

use super::draft::Draft;
use super::loads::Loads;
use crate::planner::caps::{CappedDomain, Floors};
use crate::planner::flow::{CapKind, Swap, most_overloaded};
use crate::util::Place;

/// The maximum number of services that a nearby move tries in each domain around a replica. The limit
/// keeps a pass linear in the number of bases. A search finds the moves that it misses.
const NEARBY_TRIES: usize = 4;

/// Nearby moves end after a pass that makes fewer than one in this many of the remaining moves. Few bases
/// can then move, and a search finds them faster than another pass.
const NEARBY_YIELD: usize = 8;

/// The plan stops looking for paths that make no load worse after a search that finds at most one in
/// this many of the remaining paths.
const HARMLESS_YIELD: usize = 1024;

/// Moves misplaced replicas as long as there are moves. Returns the potentials of the last paths.
pub(super) fn balance(draft: &mut Draft<'_>) -> Vec<i64> {
    let mut balancer = Balancer { draft, tentative: Tentative::default() };
    balancer.take_cheapest_paths();
    let potentials = balancer.draft.solver.tree.potential.clone();
    if !balancer.draft.loads.are_within_bounds() {
        balancer.undo_tentative();
        balancer.move_nearby();
    }
    potentials
}

#[derive(Debug)]
struct Balancer<'d, 'a> {
    draft: &'d mut Draft<'a>,
    tentative: Tentative,
}

/// The changes since all loads were last within their bounds.
#[derive(Debug, Default)]
struct Tentative(Vec<Swap>);

impl Tentative {
    /// Adds changes. The loads must already include them.
    #[inline]
    fn add(&mut self, swaps: impl IntoIterator<Item = Swap>, loads: &Loads) {
        if loads.are_within_bounds() {
            self.0.clear();
        } else {
            self.0.extend(swaps);
        }
    }
}

impl Balancer<'_, '_> {
    /// Takes paths at ascending cost, until the next one would exceed the limit.
    fn take_cheapest_paths(&mut self) {
        self.draft.aim_at_bands();
        // Paths of cost 0 exchange the new services of repaired bases.
        let mut price = 0;
        while self.take_paths(price) && price <= self.draft.moves_left {
            let solver = &mut self.draft.solver;
            let raise = if price == 0 { Some(1) } else { solver.lowest_raise() };
            // If some bases may not move, there may be no further path.
            let Some(raise) = raise else { return };
            solver.raise_by(raise);
            price += usize::try_from(raise).expect("potentials never fall");
            if price == 1 {
                self.move_nearby();
            }
        }
    }

    /// Takes the tight paths, each of which has `price` moves. Those that make no load worse come
    /// first, and among them those that keep the floors and the even caps.
    ///
    /// Returns whether the potentials can be raised: sources and moves are left, but no tight path. A
    /// search can also find a path that can't be taken, because it would move a base too often.
    fn take_paths(&mut self, price: usize) -> bool {
        let Draft { solver, loads, moves_left, .. } = &mut *self.draft;
        let harmless = [CapKind::Floors, CapKind::Even, CapKind::Rules].map(|kind| (kind, false));
        for (kind, may_overload) in
            harmless.into_iter().chain([(CapKind::Even, true), (CapKind::Rules, true)])
        {
            // A few harmless paths among many aren't worth crowded bases.
            let may_crowd =
                (kind, may_overload) == (CapKind::Rules, false) && solver.even.is_some();
            let are_many = price == 0 && solver.tree.total_excess() > HARMLESS_YIELD;
            if !solver.differs(kind) || may_crowd && are_many {
                continue;
            }
            solver.cap_kind = kind;
            while solver.has_source() && price <= *moves_left {
                if !solver.find_layers() {
                    if kind == CapKind::Rules {
                        return true;
                    }
                    break;
                }
                let max = moves_left.checked_div(price).unwrap_or(usize::MAX);
                let taken = solver.take_paths(max, |path| {
                    let overload = loads.overload();
                    path.swaps().for_each(|swap| loads.shift(swap.from, swap.to));
                    let is_accepted = may_overload || loads.overload() <= overload;
                    if is_accepted {
                        self.tentative.add(path.swaps(), loads);
                    } else {
                        path.swaps().for_each(|swap| loads.shift(swap.to, swap.from));
                    }
                    is_accepted
                });
                *moves_left -= taken * price;
                let remaining = if may_overload { 0 } else { solver.tree.total_excess().min(max) };
                if taken <= remaining / HARMLESS_YIELD {
                    break;
                }
            }
        }
        false
    }

    /// Undoes all changes since the loads were last within their bounds, and frees their moves.
    fn undo_tentative(&mut self) {
        let draft = &mut *self.draft;
        for Swap { base, from, to } in self.tentative.0.drain(..).rev() {
            draft.solver.bases.replace(base, to, from);
            draft.loads.shift(to, from);
        }
        draft.moves_left = draft.max_moves - draft.solver.bases.total_moves();
        draft.aim_at_bands();
    }

    /// Makes single moves that keep the spread and make no load worse. Bases that are crowded or below
    /// a floor come first.
    ///
    /// A move within a domain changes neither the load of this domain nor that of any coarser one. So
    /// each replica goes to the nearest service that lacks one.
    fn move_nearby(&mut self) {
        let Draft { solver, loads, .. } = &mut *self.draft;
        // Beside a hold, a service can lack replicas that its bounds don't allow. Each base would try it.
        let with_room = solver.lacking_services().filter(|&place| !loads.is_full(place));
        let mut lacking = Lacking::new(with_room.collect(), solver.caps.places());
        solver.outdate_index();
        if lacking.places.is_empty() || solver.tree.total_excess() == 0 {
            return;
        }
        self.spread_bases(&mut lacking);
        for pass in 0.. {
            let (before, solver) = (self.draft.moves_left, &mut self.draft.solver);
            for base in solver.random.order(solver.bases.changed.len()) {
                if self.draft.moves_left == 0 || lacking.places.is_empty() {
                    return;
                }
                let (bases, excess) = (&self.draft.solver.bases, &self.draft.solver.tree.excess);
                // The first pass skips bases that already have a move.
                if (pass > 0 || !bases.is_changed(base))
                    && let Some(cell) = most_overloaded(bases.row(base), excess, |_| true)
                {
                    self.move_replica(base, cell, None, &mut lacking);
                }
            }
            let remaining = self.draft.solver.tree.total_excess().min(self.draft.moves_left);
            if pass > 0 && before - self.draft.moves_left <= remaining / NEARBY_YIELD {
                return;
            }
        }
    }

    /// Moves replicas out of crowded domains, and then into those where a base is below the floor.
    fn spread_bases(&mut self, lacking: &mut Lacking) {
        for is_crowded in [true, false] {
            let solver = &mut self.draft.solver;
            for base in
                if is_crowded { solver.crowded_bases() } else { solver.bases_below_floors() }
            {
                if self.draft.moves_left == 0 || lacking.places.is_empty() {
                    return;
                }
                let (base, solver) = (base as usize, &self.draft.solver);
                let row = solver.bases.row(base);
                let goal = Floors::lacking(solver.floors, row).filter(|_| !is_crowded);
                let choose =
                    |test: &dyn Fn(Place) -> bool| most_overloaded(row, &solver.tree.excess, test);
                let cell = match goal {
                    Some(goal) => Floors::cell_for(solver.floors, row, goal, choose),
                    None => choose(&|from| solver.even_caps().is_crowded(row, from)),
                };
                if let Some(cell) = cell {
                    self.move_replica(base, cell, goal, lacking);
                }
            }
        }
    }

    /// Moves the replica in a cell to a service that lacks replicas, if there is one: in the domain
    /// `goal`, or else nearby.
    #[inline]
    fn move_replica(
        &mut self,
        base: usize,
        cell: usize,
        goal: Option<CappedDomain>,
        lacking: &mut Lacking,
    ) {
        let Draft { solver, loads, moves_left, .. } = &mut *self.draft;
        let from = solver.bases.row(base)[cell];
        let is_new = solver.bases.is_changed(base) && solver.bases.before.is_new(base, cell, from);
        if is_new || !solver.may_move(base, from) {
            return;
        }
        let start = solver.random.below(1 << 16);
        let fits = |&to: &Place| loads.allows(from, to) && solver.keeps_spread(base, from, to);
        // A replica in a crowded domain may go anywhere, since it has to leave this domain.
        let is_crowded = !solver.keeps_even_caps(base, from, from);
        let finer = if is_crowded { loads.domains(from).count().saturating_sub(1) } else { 0 };
        let find = |places| {
            let near = lacking.within(places);
            let (last, first) = near.split_at(start.checked_rem(near.len())?);
            first.iter().chain(last).copied().take(NEARBY_TRIES).find(fits)
        };
        let found = match goal.map(CappedDomain::interval) {
            Some((first, end)) => find(first.index()..end.into()),
            None => loads.domains(from).skip(finer).find_map(find),
        };
        let Some(to) = found else { return };
        loads.shift(from, to);
        self.tentative.add([Swap { base, from, to }], loads);
        *moves_left -= 1;
        solver.bases.set(base, cell, to);
        solver.tree.excess[from.index()] -= 1;
        solver.tree.excess[to.index()] += 1;
        if solver.tree.excess[to.index()] == 0 || loads.is_full(to) {
            lacking.remove(to);
        }
    }
}

/// The services that lack replicas.
#[derive(Debug)]
struct Lacking {
    /// Ascending.
    places: Vec<Place>,
    /// For each place and for the end, the number of these services before it.
    before: Vec<u16>,
}

impl Lacking {
    fn new(places: Vec<Place>, all: usize) -> Self {
        let mut before = Vec::with_capacity(all + 1);
        for (count, end) in (0..=u16::MAX).zip(places.iter().map(|it| it.index()).chain([all])) {
            before.resize(end + 1, count);
        }
        Self { places, before }
    }

    #[inline]
    fn within(&self, places: Range<usize>) -> &[Place] {
        &self.places[self.before[places.start].into()..self.before[places.end].into()]
    }

    fn remove(&mut self, place: Place) {
        self.places.remove(self.before[place.index()].into());
        // No count is 0 here. A check for overflow would keep the loop from being vectorized.
        self.before[place.index() + 1..].iter_mut().for_each(|it| *it = it.wrapping_sub(1));
    }
}
