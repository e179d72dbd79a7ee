//! Spends the moves that are left after the repairs on the loads.
//!
//! Each path moves one misplaced replica, and its cost is its number of moves. So the cheapest
//! paths come first, as in the [`curve`](super::curve).
//!
//! A path starts at a service with too many replicas, ends at one with too few, and leaves the
//! loads of all others as they are. But it can make the load of a domain worse. Suppose that two
//! domains are in their bands. Each has a service with one replica too many and a service with one
//! too few, and the rules allow no move within a domain. So a replica has to move from each domain
//! to the other. After the first of these moves, both domains are outside their bands. So such
//! paths are allowed, but are undone unless later paths correct the loads.

use std::ops::Range;

use super::draft::Draft;
use super::loads::Loads;
use crate::planner::caps::{CappedDomain, Floors};
use crate::planner::flow::{CapKind, Swap, most_overloaded};
use crate::util::Place;

/// The maximum number of services that a nearby move tries in each domain around a replica. The
/// limit keeps a pass linear in the number of bases. A search finds the moves that it misses.
const NEARBY_TRIES: usize = 4;

/// Nearby moves end after a pass that makes fewer than one in this many of the remaining moves. Few
/// bases can then move, and a search finds them faster than another pass.
const NEARBY_YIELD: usize = 8;

/// The plan stops looking for paths that make no load worse after a search that finds at most one
/// in this many of the remaining paths.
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
struct Tentative {
    swaps: Vec<Swap>,
}

impl Tentative {
    /// Adds changes. The loads must already include them.
    #[inline]
    fn add(&mut self, swaps: impl IntoIterator<Item = Swap>, loads: &Loads) {
        if loads.are_within_bounds() {
            self.swaps.clear();
        } else {
            self.swaps.extend(swaps);
        }
    }
}

/// What the paths of a search have to keep.
#[derive(Debug, Clone, Copy)]
struct Stage {
    cap_kind: CapKind,
    /// Whether a path may take loads further beyond their bounds. Other paths are *harmless*.
    may_overload: bool,
}

impl Stage {
    /// Harmless paths come first, and among them those that keep the floors and the even caps.
    const ALL: [Self; 5] = [
        Self { cap_kind: CapKind::Floors, may_overload: false },
        Self { cap_kind: CapKind::Even, may_overload: false },
        Self { cap_kind: CapKind::Rules, may_overload: false },
        Self { cap_kind: CapKind::Even, may_overload: true },
        Self { cap_kind: CapKind::Rules, may_overload: true },
    ];
}

impl Balancer<'_, '_> {
    /// Takes paths at ascending cost, until the next one would exceed the limit.
    fn take_cheapest_paths(&mut self) {
        self.draft.aim_at_bands();
        // Paths of cost 0 exchange the new services of repaired bases.
        let mut price = 0;
        loop {
            let can_raise = self.take_tight_paths(price);
            if !can_raise || price > self.draft.moves_left {
                return;
            }

            let solver = &mut self.draft.solver;
            let raise = if price == 0 { Some(1) } else { solver.lowest_raise() };
            // If some bases may not move, there may be no further path.
            let Some(raise) = raise else { return };
            solver.raise_by(raise);
            price += usize::try_from(raise).expect("potentials never fall");

            // Most paths of cost 1 are single moves, which need no search.
            if price == 1 {
                self.move_nearby();
            }
        }
    }

    /// Takes the tight paths, each of which has `price` moves.
    ///
    /// Returns whether the potentials can be raised: sources and moves are left, but no tight path.
    /// A search can also find a path that can't be taken, because it would move a base too often.
    fn take_tight_paths(&mut self, price: usize) -> bool {
        for stage in Stage::ALL {
            if self.skips(stage, price) {
                continue;
            }
            self.draft.solver.cap_kind = stage.cap_kind;
            while self.draft.solver.has_source() && price <= self.draft.moves_left {
                if !self.draft.solver.find_layers() {
                    // If the rules allow no path, no later stage has one.
                    if stage.cap_kind == CapKind::Rules {
                        return true;
                    }
                    break;
                }
                let is_worth_another_search = self.take_found_paths(stage, price);
                if !is_worth_another_search {
                    break;
                }
            }
        }
        false
    }

    /// Whether a stage needs no search for paths of this price.
    fn skips(&self, stage: Stage, price: usize) -> bool {
        let solver = &self.draft.solver;
        if !solver.differs(stage.cap_kind) {
            return true;
        }
        // A few harmless paths among many aren't worth crowded bases.
        let may_crowd = stage.cap_kind == CapKind::Rules && solver.even.is_some();
        let is_harmless = !stage.may_overload;
        is_harmless && may_crowd && price == 0 && solver.tree.total_excess() > HARMLESS_YIELD
    }

    /// Takes paths along the layers of the last search, as far as there are moves. Returns whether
    /// they were enough to search again in this stage.
    fn take_found_paths(&mut self, stage: Stage, price: usize) -> bool {
        let Draft { solver, loads, moves_left, .. } = &mut *self.draft;
        let max_paths = moves_left.checked_div(price).unwrap_or(usize::MAX);
        let paths = solver.take_paths(max_paths, |path| {
            let overload_before = loads.overload();
            path.swaps().for_each(|swap| loads.shift(swap.from, swap.to));
            let is_accepted = stage.may_overload || loads.overload() <= overload_before;
            if is_accepted {
                self.tentative.add(path.swaps(), loads);
            } else {
                path.swaps().for_each(|swap| loads.shift(swap.to, swap.from));
            }
            is_accepted
        });
        *moves_left -= paths * price;

        if stage.may_overload {
            return paths > 0;
        }
        let remaining = solver.tree.total_excess().min(max_paths);
        paths > remaining / HARMLESS_YIELD
    }

    /// Undoes all changes since the loads were last within their bounds, and frees their moves.
    fn undo_tentative(&mut self) {
        let draft = &mut *self.draft;
        for Swap { base, from, to } in self.tentative.swaps.drain(..).rev() {
            draft.solver.bases.replace(base, to, from);
            draft.loads.shift(to, from);
        }
        draft.moves_left = draft.max_moves - draft.solver.bases.total_moves();
        draft.aim_at_bands();
    }

    /// Makes single moves that keep the spread and make no load worse. Bases that are crowded or
    /// below a floor come first.
    ///
    /// A move within a domain changes neither the load of this domain nor that of any coarser one.
    /// So each replica goes to the nearest service that lacks one.
    fn move_nearby(&mut self) {
        let Draft { solver, loads, .. } = &mut *self.draft;
        // Beside a hold, a service can lack replicas that its bounds don't allow. Each base would
        // try this service in vain.
        let with_room = solver.lacking_services().filter(|&place| !loads.is_full(place));
        let mut receivers = Receivers::new(with_room.collect(), solver.caps.places());
        solver.outdate_index();
        if receivers.places.is_empty() || solver.tree.total_excess() == 0 {
            return;
        }
        self.spread_bases(&mut receivers);
        self.move_random_bases(&mut receivers);
    }

    /// Whether a move and a service to receive it are left.
    #[inline]
    const fn can_move(&self, receivers: &Receivers) -> bool {
        self.draft.moves_left > 0 && !receivers.places.is_empty()
    }

    /// Moves replicas out of crowded domains, and then into those where a base is below the floor.
    fn spread_bases(&mut self, receivers: &mut Receivers) {
        for base in self.draft.solver.crowded_bases() {
            if !self.can_move(receivers) {
                return;
            }
            self.spread_base(base as usize, None, receivers);
        }
        for base in self.draft.solver.bases_below_floors() {
            if !self.can_move(receivers) {
                return;
            }
            let solver = &self.draft.solver;
            let goal = Floors::lacking(solver.floors, solver.bases.row(base as usize));
            self.spread_base(base as usize, goal, receivers);
        }
    }

    /// Moves a replica of a base into the domain `goal`. Without a goal, moves a replica out of a
    /// crowded domain.
    #[inline]
    fn spread_base(&mut self, base: usize, goal: Option<CappedDomain>, receivers: &mut Receivers) {
        let solver = &self.draft.solver;
        let row = solver.bases.row(base);
        let excess = &solver.tree.excess;
        let cell = match goal {
            Some(goal) => Floors::cell_for(solver.floors, row, goal, |may_leave| {
                most_overloaded(row, excess, may_leave)
            }),
            None => most_overloaded(row, excess, |from| solver.even_caps().is_crowded(row, from)),
        };
        if let Some(cell) = cell {
            self.move_replica(base, cell, goal, receivers);
        }
    }

    /// Passes over all bases in a random order, and moves the replica with the most excess of each.
    fn move_random_bases(&mut self, receivers: &mut Receivers) {
        let num_bases = self.draft.solver.bases.changed.len();
        let mut is_first_pass = true;
        loop {
            let moves_left_before = self.draft.moves_left;
            for base in self.draft.solver.random.order(num_bases) {
                if !self.can_move(receivers) {
                    return;
                }
                let solver = &self.draft.solver;
                // The first pass skips bases that already have a move.
                if is_first_pass && solver.bases.is_changed(base) {
                    continue;
                }
                let row = solver.bases.row(base);
                if let Some(cell) = most_overloaded(row, &solver.tree.excess, |_| true) {
                    self.move_replica(base, cell, None, receivers);
                }
            }

            let moved = moves_left_before - self.draft.moves_left;
            let remaining = self.draft.solver.tree.total_excess().min(self.draft.moves_left);
            if !is_first_pass && moved <= remaining / NEARBY_YIELD {
                return;
            }
            is_first_pass = false;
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
        receivers: &mut Receivers,
    ) {
        let solver = &self.draft.solver;
        let from = solver.bases.row(base)[cell];
        let is_new = solver.bases.is_changed(base) && solver.bases.before.is_new(base, cell, from);
        if is_new || !solver.may_move(base, from) {
            return;
        }
        let Some(to) = self.find_receiver(base, from, goal, receivers) else { return };

        let Draft { solver, loads, moves_left, .. } = &mut *self.draft;
        loads.shift(from, to);
        self.tentative.add([Swap { base, from, to }], loads);
        *moves_left -= 1;
        solver.bases.set(base, cell, to);
        solver.tree.excess[from.index()] -= 1;
        solver.tree.excess[to.index()] += 1;
        if solver.tree.excess[to.index()] == 0 || loads.is_full(to) {
            receivers.remove(to);
        }
    }

    /// A service that can take the replica of a base at `from`: in the domain `goal`, or else in
    /// the finest domain around the replica that has such a service.
    #[inline]
    fn find_receiver(
        &mut self,
        base: usize,
        from: Place,
        goal: Option<CappedDomain>,
        receivers: &Receivers,
    ) -> Option<Place> {
        let seed = self.draft.solver.random.below(1 << 16);
        let Draft { solver, loads, .. } = &*self.draft;
        let fits = |to: Place| loads.allows(from, to) && solver.keeps_spread(base, from, to);
        if let Some(goal) = goal {
            let (first, end) = goal.interval();
            return receivers.find(first.index()..end.into(), seed, fits);
        }

        // A replica in a crowded domain has to leave this domain. So it skips all domains but the
        // last, which is the whole cluster.
        let is_crowded = !solver.keeps_even_caps(base, from, from);
        let skipped = if is_crowded { loads.domains(from).count().saturating_sub(1) } else { 0 };
        loads.domains(from).skip(skipped).find_map(|domain| receivers.find(domain, seed, fits))
    }
}

/// The services that lack replicas and have room for them.
#[derive(Debug)]
struct Receivers {
    /// Ascending.
    places: Vec<Place>,
    /// For each place and for the end, the number of receivers before it.
    count_before: Vec<u16>,
}

impl Receivers {
    /// The cluster has `num_places` services, and `places` are the receivers among them.
    fn new(places: Vec<Place>, num_places: usize) -> Self {
        let mut count_before = Vec::with_capacity(num_places + 1);
        // All places after one receiver have the same count, up to and including the next.
        let ends = places.iter().map(|place| place.index()).chain([num_places]);
        for (count, end) in (0..=u16::MAX).zip(ends) {
            count_before.resize(end + 1, count);
        }
        Self { places, count_before }
    }

    /// Tries a few receivers in a domain, and returns the first that fits. `seed` selects the first
    /// receiver to try.
    #[inline]
    fn find(
        &self,
        domain: Range<usize>,
        seed: usize,
        fits: impl Fn(Place) -> bool,
    ) -> Option<Place> {
        let start = usize::from(self.count_before[domain.start]);
        let end = usize::from(self.count_before[domain.end]);
        let in_domain = &self.places[start..end];
        if in_domain.is_empty() {
            return None;
        }
        let (earlier, later) = in_domain.split_at(seed % in_domain.len());
        let rotated = later.iter().chain(earlier).copied();
        rotated.take(NEARBY_TRIES).find(|&place| fits(place))
    }

    fn remove(&mut self, place: Place) {
        self.places.remove(self.count_before[place.index()].into());
        // No count is 0 here. A check for overflow would keep the loop from being vectorized.
        for count in &mut self.count_before[place.index() + 1..] {
            *count = count.wrapping_sub(1);
        }
    }
}
