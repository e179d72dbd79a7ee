//! Keeps bases spread: among the flows of minimum cost, finds one with few crowded bases.
//!
//! A base is *crowded* if it has more replicas in a domain than the even cap. Its *former caps* are
//! the even caps, or what it had in a domain before the plan if that is more.
//!
//! # How
//!
//! While the flow is solved, [direct moves](super::direct) keep the even caps and the [`Floors`].
//! They first move bases that are crowded or below a floor. Paths keep both too, until no such path
//! is left. Usually all bases are well spread after this. Otherwise:
//!
//! 1. Each of the others makes changes that have a reduced cost of 0, and lead out of a crowded domain
//!    or up to a floor. Loads are ignored, so services get an excess or a deficit.
//! 2. Paths of tight arcs restore the loads: first those that keep the floors too, then those that
//!    keep the even caps, then the former caps, then any. The flow before step 1 shows that this
//!    succeeds.
//!
//! Only tight arcs are used, so the cost stays the minimum, and the potentials still prove it.
//!
//! # Why bases keep their former caps whenever this is free
//!
//! Let `y` be a flow of minimum cost in which all bases keep them. The potentials are optimal, so `y`
//! differs from our flow only in tight arcs (complementary slackness).
//!
//! Take a base that exceeds a former cap, and the coarsest domain `D` where it does. `y` has fewer
//! replicas in `D`. So the difference has a way through the base from a service in `D` to one
//! outside. This way enters only domains where `y` has more replicas, which have room. It is a change
//! for step 1. So after step 1, all bases keep their former caps.
//!
//! Step 2 then finds a maximum flow in the network of tight arcs with the former caps. The
//! difference to `y` is a flow in this network that leaves no excess. So the maximum flow leaves none
//! either, and no other path is needed.
//!
//! By the same argument, no base is crowded at the end if some flow of minimum cost has none.
//!
//! # Bases with several moves
//!
//! A last pass spreads moves over more bases. Suppose that a base moves from `s` to `t` and has another
//! move. Then a base that holds `s` and has no move can make this move instead. Loads and cost stay
//! the same, so the flow stays optimal. The pass doesn't guarantee the fewest bases with several
//! moves, since that isn't a flow problem.

use super::bases::Changed;
use super::solver::{CapKind, Crowding, Mixing, Solver};
use super::sorted_services::Layer;
use crate::mapping::{by_width, map_row};
use crate::planner::caps::{CappedDomain, Caps, Floors, Tier};
use crate::util::Place;

/// The maximum number of givers that are tried for one replica. A *giver* is a base with several
/// moves, which can transfer one to a base without a move.
const GIVERS_TRIED: usize = 16;

impl<'a> Solver<'a> {
    /// The even caps.
    pub(crate) fn even_caps(&self) -> &'a Caps {
        self.even.unwrap_or(self.caps)
    }

    /// Finds the domains that are full for a base after it has lost the service `leaving`, and stores
    /// them in `full_domains`.
    #[inline]
    pub(crate) fn find_full_domains(&mut self, base: usize, leaving: Place, cap_kind: CapKind) {
        let Self { bases, full_domains, caps, .. } = self;
        let held = || bases.without(base, leaving).chain(bases.stays(base).iter().copied());
        match (self.even, cap_kind) {
            (Some(even), CapKind::Floors | CapKind::Even) => full_domains.fill(held(), even, None),
            _ => bases.find_full_domains(base, leaving, caps, full_domains),
        }
        match (self.even, cap_kind) {
            (_, CapKind::Floors) => {
                full_domains.confine(Floors::confining(self.floors, bases.row(base), leaving));
            }
            (Some(even), CapKind::Former) => {
                full_domains.add_former_caps(held(), &bases.before.places(base), even);
            }
            _ => {}
        }
    }

    /// Whether a base keeps the even caps and the floors if one service replaces another.
    #[inline]
    pub(crate) fn keeps_spread(&self, base: usize, from: Place, to: Place) -> bool {
        self.keeps_even_caps(base, from, to)
            && (self.floors.is_empty()
                || Floors::confining(self.floors, self.bases.row(base), from).has(to))
    }

    /// Whether a base keeps the even caps around a service that replaces another.
    #[inline]
    pub(crate) fn keeps_even_caps(&self, base: usize, from: Place, to: Place) -> bool {
        match self.even {
            None => self.bases.allows(base, from, to, self.caps),
            Some(even) if self.bases.stays(base).is_empty() => {
                even.allows_replacing(self.bases.row(base), from, to)
            }
            Some(even) => {
                let stays = self.bases.stays(base).iter().copied();
                even.allows(&self.bases.without(base, from).chain(stays), to)
            }
        }
    }

    /// The crowded bases, in a random order.
    pub(crate) fn crowded_bases(&mut self) -> Vec<u32> {
        let Some(even) = self.even else { return Vec::new() };
        let (rows, width) = (&self.bases.rows[..], self.bases.width);
        let mut is_crowded = vec![false; self.bases.changed.len()];
        let is_marked = by_width!(width, WIDTH => mark_crowded(rows.as_chunks::<WIDTH>().0, even, &mut is_crowded), else false);
        if !is_marked {
            for (row, mark) in rows.chunks_exact(width).zip(&mut is_crowded) {
                *mark = row.iter().any(|&place| even.is_crowded(row, place));
            }
        }
        self.marked(&is_crowded)
    }

    /// The bases that have all their replicas, but too few in a domain, in a random order.
    pub(crate) fn bases_below_floors(&mut self) -> Vec<u32> {
        if self.floors.is_empty() {
            return Vec::new();
        }
        let (rows, width) = (&self.bases.rows[..], self.bases.width);
        let mut is_below = vec![false; self.bases.changed.len()];
        let large: Vec<_> = self.floors.iter().flat_map(|level| &level.large).copied().collect();
        by_width!(width, WIDTH => for some in large.chunks(8) {
            mark_below(rows.as_chunks::<WIDTH>().0, some, self.caps.places(), &mut is_below);
        }, else for (row, mark) in rows.chunks_exact(width).zip(&mut is_below) {
            *mark = Floors::lacking(self.floors, row).is_some();
        });
        self.short.iter().for_each(|&(base, _)| is_below[base as usize] = false);
        self.marked(&is_below)
    }

    /// The bases with a mark, in a random order.
    fn marked(&mut self, marks: &[bool]) -> Vec<u32> {
        // Usually no base is marked. Unlike `any`, a fold can be vectorized.
        if !marks.iter().fold(false, |any, mark| any | mark) {
            return Vec::new();
        }
        let bases: Vec<_> =
            (0..).zip(marks).filter(|(_, mark)| **mark).map(|(base, _)| base).collect();
        self.random
            .order(bases.len().next_power_of_two())
            .filter_map(|at| bases.get(at).copied())
            .collect()
    }

    /// Reduces crowding at no cost, by steps 1 and 2 at the top of this file.
    pub(super) fn uncrowd(&mut self, mixing: Mixing) {
        let Crowding { at_first, below_floors, may_have_grown } = self.crowding;
        // If all services have the same potential, only replicas that have already moved can move
        // at no cost.
        let mut potentials = self.caps.open().map(|place| self.potential(place));
        let are_equal = potentials.next().is_none_or(|first| potentials.all(|it| it == first));
        let may_improve = may_have_grown || !are_equal && at_first != Some(0);
        let crowded = if may_improve { self.crowded_bases() } else { Vec::new() };
        let may_rise = mixing == Mixing::Free && !are_equal && below_floors > 0;
        let below = if may_rise { self.bases_below_floors() } else { Vec::new() };
        if crowded.is_empty() && below.is_empty() {
            return;
        }
        // Each improved base needs a move, and the number of moves is fixed. So `spare` is the
        // number of moves minus the bases that have improved already. Step 2 would undo any further
        // changes.
        let moves = if mixing == Mixing::Free { self.bases.total_moves() } else { 0 };
        let spare =
            |first: usize, now: &[u32]| moves.saturating_sub(first.saturating_sub(now.len()));
        self.outdate_index();
        // Step 1 ignores loads, so every open service is a candidate.
        self.layer.fill(Layer::NONE);
        let potentials = &self.tree.potential;
        self.candidates.fill(self.caps, |place| Some((Layer::NONE, potentials[place.index()])));
        for (at, &base) in crowded.iter().enumerate() {
            let is_spare = at < spare(at_first.unwrap_or(0), &crowded);
            while is_spare && self.leave_crowded_domain(base, CapKind::Even) {}
            // The former caps are a guarantee, so `spare` doesn't limit these changes.
            while self.bases.moves(base as usize) > 0
                && self.leave_crowded_domain(base, CapKind::Former)
            {}
        }
        for &base in below.iter().take(spare(below_floors, &below)) {
            while self.rise_to_floor(base) {}
        }
        // Step 2 restores the loads.
        self.take_all_paths(&[CapKind::Floors, CapKind::Even, CapKind::Former, CapKind::Rules]);
    }

    /// Moves a replica out of a domain in which a base exceeds some caps, at a reduced cost of 0.
    /// Returns whether there is such a change.
    fn leave_crowded_domain(&mut self, number: u32, cap_kind: CapKind) -> bool {
        let base = number as usize;
        self.change_for_free(number, |solver, from| {
            solver.even_caps().is_crowded(solver.bases.row(base), from) && {
                solver.find_full_domains(base, from, cap_kind);
                // A domain that is full without this replica is over its cap with it.
                !solver.full_domains.allows(from)
            }
        })
    }

    /// Moves a replica into a domain in which a base is below the floor, at a reduced cost of 0.
    /// Returns whether there is such a change.
    fn rise_to_floor(&mut self, number: u32) -> bool {
        let base = number as usize;
        let Some(goal) = Floors::lacking(self.floors, self.bases.row(base)) else { return false };
        self.change_for_free(number, |solver, from| {
            solver.find_full_domains(base, from, CapKind::Floors);
            solver.full_domains.confine(goal);
            !goal.has(from)
        })
    }

    /// Replaces one replica of a base at a reduced cost of 0, if possible. `prepare` tells whether a
    /// replica should move, and finds the full domains for this.
    fn change_for_free(&mut self, number: u32, prepare: impl Fn(&mut Self, Place) -> bool) -> bool {
        let base = number as usize;
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            if from.is_none()
                || self.bases.before.is_fixed(base, cell, from)
                || !prepare(self, from)
            {
                continue;
            }
            let (vacancy, start) = (self.vacancy(number, from), self.random.below(1 << 16));
            if let Some(to) = self.next_offer(vacancy, Layer::NONE, start) {
                self.bases.set(base, cell, to);
                self.tree.excess[from.index()] -= 1;
                self.tree.excess[to.index()] += 1;
                return true;
            }
        }
        false
    }

    /// Transfers second moves to bases that have no move.
    pub(crate) fn spread_second_moves(&mut self) {
        if !self.bases.is_any_changed {
            return;
        }
        let bases = 0..self.bases.changed.len();
        let Some(first) = bases.clone().find(|&base| self.is_without_move(base)) else { return };
        let mut givers = self.givers();
        if givers.is_empty() {
            return;
        }
        for base in bases.skip(first) {
            if self.is_without_move(base) {
                self.take_over_any(base, &mut givers);
            }
        }
    }

    #[inline]
    fn is_without_move(&self, base: usize) -> bool {
        match self.bases.changed[base] {
            Changed::Nowhere => true,
            Changed::Cell(_) => false,
            Changed::Anywhere => self.bases.moves(base) == 0,
        }
    }

    /// For each service, the bases with several moves that left it. Empty if there are none.
    fn givers(&self) -> Vec<Vec<u32>> {
        let mut givers = Vec::new();
        if self.bases.are_all_fixed() {
            return givers;
        }
        for (base, &changed) in (0_u32..).zip(&self.bases.changed) {
            let index = base as usize;
            if changed == Changed::Anywhere && self.has_several_moves(index) {
                for from in self.bases.own(index).filter(|&own| !self.bases.holds(index, own)) {
                    givers.resize(self.caps.places(), Vec::new());
                    givers[from.index()].push(base);
                }
            }
        }
        givers
    }

    fn has_several_moves(&self, base: usize) -> bool {
        self.bases.moves(base) > 1
    }

    /// Transfers one move of any giver to `base`, if possible.
    fn take_over_any(&mut self, base: usize, givers: &mut [Vec<u32>]) {
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            let Some(givers) = givers.get_mut(from.index()) else { continue };
            for at in (givers.len().saturating_sub(GIVERS_TRIED)..givers.len()).rev() {
                let giver = givers[at] as usize;
                // A giver is in several lists, so an earlier transfer may have outdated this entry.
                if !self.has_several_moves(giver) || self.bases.holds(giver, from) {
                    givers.swap_remove(at);
                } else if self.take_over(base, giver, from) {
                    givers.swap_remove(at);
                    return;
                }
            }
        }
    }

    /// Transfers a move that leaves `from` from `giver` to `base`, if both bases keep their spread.
    ///
    /// The target is new to `base` too. Otherwise the transfer would save a move, but the flow
    /// already has the minimum cost.
    fn take_over(&mut self, base: usize, giver: usize, from: Place) -> bool {
        for cell in 0..self.bases.width {
            let to = self.bases.row(giver)[cell];
            if self.bases.before.is_new(giver, cell, to)
                && self.can_take_over(base, giver, from, to)
            {
                self.bases.set(giver, cell, from);
                self.bases.replace(base, from, to);
                return true;
            }
        }
        false
    }

    /// Whether both bases keep their spread if `base` makes the move and `giver` undoes it.
    pub(super) fn can_take_over(&self, base: usize, giver: usize, from: Place, to: Place) -> bool {
        self.keeps_spread(base, from, to) && self.keeps_spread(giver, to, from)
    }
}

/// Marks the rows with fewer replicas than the floor in one of up to 8 domains.
///
/// One integer holds a counter of 8 bits for each domain. Its highest bit is set at the floor.
#[inline(never)]
fn mark_below<const WIDTH: usize>(
    rows: &[[Place; WIDTH]],
    domains: &[CappedDomain],
    places: usize,
    marks: &mut [bool],
) {
    const REACHED: u64 = 0x8080_8080_8080_8080;
    let pack = |count: &dyn Fn(&CappedDomain) -> u64| {
        domains.iter().fold(0, |all, it| all << 8 | count(it))
    };
    // Each counter starts at 128 minus its floor.
    let start = REACHED - pack(&|domain| domain.cap.into());
    let codes: Vec<_> = Place::all(places).map(|place| pack(&|it| it.has(place).into())).collect();
    for (row, mark) in rows.iter().zip(marks) {
        let add = |sum, place: &Place| sum + codes.get(place.index()).copied().unwrap_or(0);
        *mark |= row.iter().fold(start, add) & REACHED != REACHED;
    }
}

/// Marks the rows that exceed the even caps. Returns false if the rows are too wide, or if too many
/// domains have a cap above 1.
///
/// Few domains have such a cap, since each has a share of more than one replica per base. So one
/// integer holds a counter of 4 bits for each of them. The highest bit of a counter is set if the
/// cap is exceeded. The lowest 16 bits of the integer identify the exclusive domain.
#[inline(never)]
#[expect(clippy::needless_bitwise_bool, reason = "a loop without branches is faster")]
fn mark_crowded<const WIDTH: usize>(
    rows: &[[Place; WIDTH]],
    even: &Caps,
    marks: &mut [bool],
) -> bool {
    const FULL: u64 = 0x8888_8888_8888_0000;
    let wider = even.wider().iter().flat_map(Tier::all).filter(|it| usize::from(it.cap) < WIDTH);
    let wider: Vec<_> = wider.zip((16..).step_by(4)).collect();
    if wider.len() > 12 || WIDTH > 8 {
        return false;
    }
    // Each counter starts at 7 minus its cap, so it reaches 8 with one replica too many.
    let slack: u64 = wider.iter().map(|(domain, shift)| (7 - u64::from(domain.cap)) << shift).sum();
    let code = |place| {
        let ones = wider.iter().map(|(domain, shift)| u64::from(domain.has(place)) << shift);
        ones.sum::<u64>() | u64::from(even.exclusive().interval(place).0.bits())
    };
    let codes: Vec<u64> = Place::all(even.places()).map(code).collect();
    for (row, mark) in rows.iter().zip(marks) {
        let codes = map_row(row, 0, |place| codes.get(place.index()).copied().unwrap_or(0xFFFF));
        let mut counters = slack;
        for (at, code) in codes.iter().enumerate() {
            counters += code & !0xFFFF;
            // Two empty cells also compare equal, so the next statement checks a marked row again.
            *mark |= codes[..at].iter().fold(false, |is_near, other| is_near | (other == code));
        }
        *mark = counters & FULL != 0 || *mark && row.iter().any(|&it| even.is_crowded(row, it));
    }
    true
}

#[cfg(test)]
mod tests {
    use super::super::{Bases, Before, LoadTree, NodeSpec, Random, TieBreakers};
    use super::*;
    use crate::cluster::Rules;
    use crate::planner::tests::{caps_in, cluster};
    use crate::util::MappingIndex;

    /// The services of each base after the pass. Each base has two services before the plan, and
    /// two after the flow. Services are on the given hosts, which ascend.
    fn spread(hosts: &[&str], bases: &[([usize; 2], [usize; 2])]) -> Vec<[usize; 2]> {
        let topology = cluster(hosts.iter().enumerate().map(|(n, host)| format!("{host}.v{n}")));
        let rules = Rules::new(2).unwrap().min_dist("2".parse().unwrap());
        let caps = caps_in(&topology, rules);
        let table: Vec<_> =
            bases.iter().flat_map(|(before, _)| before.map(MappingIndex::new)).collect();
        let own: Vec<_> = Place::all(hosts.len()).collect();
        let ids: Vec<_> = own.iter().map(|&place| place.into()).collect();
        let before = Before { table: &table, width: 2, ids: &ids, own: &own, fixed: &[] };
        let mut held = Bases::new(2, before, bases.len());
        for (base, (before, now)) in bases.iter().enumerate() {
            held.row_mut(base).copy_from_slice(&before.map(Place::new));
            for cell in (0..2).filter(|&cell| before[cell] != now[cell]) {
                held.set(base, cell, Place::new(now[cell]));
            }
        }
        let tree = LoadTree::new(vec![NodeSpec::ROOT; hosts.len() + 1], &vec![0; hosts.len()], 0);
        let mut solver = Solver::new(
            &caps,
            TieBreakers {
                even: None,
                floors: &[],
                hosts: &[],
                fair: vec![],
                random: Random::new(0..0),
            },
            held,
            tree,
            Vec::new(),
        );
        solver.spread_second_moves();
        let row = |base| <[Place; 2]>::try_from(solver.bases.row(base)).unwrap();
        (0..bases.len()).map(|base| row(base).map(Place::index)).collect()
    }

    const APART: [&str; 6] = ["h0", "h1", "h2", "h3", "h4", "h5"];

    #[test]
    fn a_base_without_a_move_takes_one_over() {
        let bases = [([0, 1], [2, 3]), ([0, 4], [0, 4])];
        assert_eq!(spread(&APART, &bases), [[0, 3], [2, 4]]);
        let bases = [([0, 1], [2, 3]), ([4, 1], [4, 1]), ([0, 5], [0, 5])];
        assert_eq!(spread(&APART, &bases), [[1, 3], [4, 2], [0, 5]], "the giver keeps one");
    }

    #[test]
    fn no_move_is_taken_over_against_the_rules() {
        // 3 is on the same host as 2. So the base can get 4, but not 2.
        let bases = [([0, 1], [2, 4]), ([0, 3], [0, 3])];
        assert_eq!(spread(&["h0", "h1", "h2", "h2", "h3"], &bases), [[2, 0], [4, 3]]);
        // If the giver gets 0 back, it can't keep 1 on the same host.
        let bases = [([2, 0], [3, 1]), ([0, 4], [0, 4])];
        assert_eq!(spread(&["h0", "h0", "h1", "h2", "h3"], &bases), [[3, 0], [1, 4]]);
        // A base can't get a service that it already has.
        let bases = [([0, 1], [2, 3]), ([0, 2], [0, 2]), ([1, 3], [1, 3])];
        assert_eq!(spread(&APART, &bases), [[2, 0], [3, 2], [1, 3]]);
    }

    #[test]
    fn only_a_base_with_several_moves_gives_and_only_one_without_takes() {
        let bases = [([0, 1], [2, 1]), ([0, 4], [0, 4])];
        assert_eq!(spread(&APART, &bases), [[2, 1], [0, 4]]);
        let bases = [([0, 1], [2, 3]), ([0, 4], [0, 5])];
        assert_eq!(spread(&APART, &bases), [[2, 3], [0, 5]]);
    }
}
