//! Direct moves: most of the moves for a cluster that grew or lost services.
//!
//! After the first raise, most paths are a single change of one base. They lead from a service with
//! too many replicas, or from a base that lacks one, to a service with too few. This file makes
//! such changes in passes over the table, without the bases by service. The search does the rest. A
//! [limited plan](crate::planner::limited) uses the same passes to repair many bases at once.
//!
//! All these changes keep the even caps and the [`Floors`]. Bases that are crowded or below a floor
//! move first. Other bases and all new services are drawn at random.
//!
//! # The number of passes
//!
//! A pass moves at most one replica of each base. One pass makes one wave, but mixes badly: new
//! services have no bases in common, so each has too many in common with each old service. If a part
//! `f` of all replicas moves in `k` independent passes, such a pair has
//!
//! ```text
//! (1 - f * R * (k - 1) / (k * (R - 1))) / (1 - f)
//! ```
//!
//! times the common bases of a random placement, for `R` replicas. We take the fewest passes for
//! which this is at most 8/7. That is one pass if up to an eighth of the replicas move.
//!
//! # Why it is exact
//!
//! Each change is a path of one tight arc. It starts at a service with excess, or at a base that
//! lacks a replica. These are sources, at potential 0. It ends at a service with potential 1. So it
//! is tight if it costs 1. This is the case if the service that leaves was the base's own before
//! the plan, and the new one wasn't:
//!
//! - *The service that leaves is an own one.* A service that a base got in the flow has a potential
//!   of at least 1, so it isn't a source. To see this, suppose that `t` replaced `r` along a tight
//!   arc. Then `p(t) - new(t)` equals `p(r) - new(r)`, which isn't negative if `r` is an own
//!   service. Potentials never fall, so this stays true. The same holds for a service that a base
//!   got because it lacked a replica.
//! - *The new service isn't an own one.* Otherwise the base could take it back at cost 0 or less.
//!   This arc would have a negative reduced cost, and there is no such arc.
//!
//! The even caps are at least as strict as all rules. So these changes are also allowed for a base
//! that waives some rules.
//!
//! Fixed replicas never leave. A service that has fixed replicas in bases that take part has no
//! movable ones. So it has no excess.

use std::ops::Range;

use super::bases::Changed;
use super::random::Random;
use super::solver::{Mixing, Solver};
use crate::mapping::by_width;
use crate::planner::caps::{CappedDomain, Caps, Floors};
use crate::util::Place;

/// The maximum number of services that are tried for a replica that a base lacks.
const TRIES_TO_FILL: usize = 24;

/// The maximum number of services that are tried for an [optional move](OptionalMoves).
const TRIES_TO_MOVE: usize = 4;

/// The services with too few replicas, each once for each replica that it lacks.
#[derive(Debug)]
struct Receivers {
    places: Vec<Place>,
    /// Whether all receivers are in one exclusive domain. A base can then have any of them or none,
    /// so one draw is enough.
    is_one_domain: bool,
    random: Random,
}

impl Receivers {
    /// Draws up to `tries` services. Removes the first accepted service from the list, and returns
    /// it with the result of `accept`.
    #[inline]
    fn draw<T>(&mut self, tries: usize, accept: impl Fn(Place) -> Option<T>) -> Option<(Place, T)> {
        for _ in 0..if self.is_one_domain { 1 } else { tries } {
            let at = self.random.below(self.places.len());
            if let Some(found) = accept(*self.places.get(at)?) {
                return Some((self.places.swap_remove(at), found));
            }
        }
        None
    }
}

/// Makes direct moves. `WIDTH` is the width of the rows, or 0 if it is known only at run time.
struct Mover<'s, const WIDTH: usize> {
    rows: &'s mut [Place],
    width: usize,
    changed: &'s mut [Changed],
    excess: &'s mut [i64],
    even: &'s Caps,
    floors: &'s [Floors],
    /// The excess of the domains, for each level with floors.
    levels: Vec<DomainExcess<'s>>,
    /// Whether a base may move again while others have not moved.
    is_mixing: bool,
    receivers: Receivers,
    /// The total excess that is still to be moved.
    left: usize,
}

impl Solver<'_> {
    /// Makes direct moves. Returns the number of passes that are needed to mix the services.
    pub(crate) fn move_directly(&mut self, mixing: Mixing) -> usize {
        // A move from a source costs 1, so only arcs to potential 1 are tight.
        let receivers = self.receivers(usize::MAX, |solver, place| solver.potential(place) == 1);
        let excess = self.tree.excess[..self.caps.places()].iter();
        let left = usize::try_from(excess.map(|&excess| excess.max(0)).sum::<i64>()).unwrap_or(0);
        let crowded = (left > 0).then(|| self.crowded_bases());
        self.crowding.at_first = crowded.as_ref().map(Vec::len);
        let below = if left > 0 { self.bases_below_floors() } else { Vec::new() };
        self.crowding.below_floors = below.len();
        let passes = match mixing {
            Mixing::Free => passes(left, self.bases.width, self.bases.changed.len()),
            Mixing::FewMovesPerBase | Mixing::None => 1,
        };
        let optional =
            OptionalMoves { left, crowded: crowded.unwrap_or_default(), below, mixing, passes };
        self.move_to(receivers, optional);
        passes
    }

    /// Gives bases the replicas that they lack, and moves no others. Potentials are ignored, since
    /// each of these replicas costs one move anywhere.
    pub(crate) fn fill_directly(&mut self) {
        let needed = self.short.iter().map(|&(_, lacking)| usize::from(lacking)).sum();
        let receivers = self.receivers(needed, |_, _| true);
        self.move_to(
            receivers,
            OptionalMoves {
                left: 0,
                crowded: Vec::new(),
                below: Vec::new(),
                mixing: Mixing::Free,
                passes: 0,
            },
        );
    }

    /// The services that lack replicas, ascending.
    pub(crate) fn lacking_services(&self) -> impl Iterator<Item = Place> {
        self.caps.open().filter(|place| self.tree.excess[place.index()] < 0)
    }

    /// The services that may receive replicas. If they lack more than `needed` in total, each is
    /// listed for its part of `needed`.
    fn receivers(
        &mut self,
        needed: usize,
        may_receive: impl Fn(&Self, Place) -> bool,
    ) -> Receivers {
        let all = self.tree.total_deficit();
        let mut places = Vec::with_capacity(all);
        for place in self.lacking_services().filter(|&place| may_receive(self, place)) {
            let lacking = usize::try_from(-self.tree.excess[place.index()]).unwrap_or_default();
            let part = (lacking as u64 * needed.min(all) as u64).div_ceil(all as u64);
            places.resize(places.len() + usize::try_from(part).unwrap_or(lacking), place);
        }
        let domain = |place: Option<&Place>| self.even_caps().exclusive().domain(*place?);
        // The places ascend and domains are intervals, so the two ends decide.
        let is_one_domain = domain(places.first()) == domain(places.last());
        Receivers { places, is_one_domain, random: self.random.split() }
    }

    fn move_to(&mut self, receivers: Receivers, optional: OptionalMoves) {
        self.outdate_index();
        by_width!(self.bases.width, WIDTH => self.move_in_rows::<WIDTH>(receivers, optional), else {
            self.move_in_rows::<0>(receivers, optional);
        });
        self.short.retain(|&(_, lacking)| lacking > 0);
    }

    #[inline(never)]
    fn move_in_rows<const WIDTH: usize>(&mut self, receivers: Receivers, optional: OptionalMoves) {
        let OptionalMoves { left, mut crowded, mut below, mixing, passes } = optional;
        let (even, width) = (self.even_caps(), self.bases.width);
        self.bases.is_any_changed = true;
        let (rows, changed) = (&mut self.bases.rows[..], &mut self.bases.changed[..]);
        let excess = &mut self.tree.excess[..];
        let (floors, is_mixing) = (self.floors, passes > 1);
        let levels =
            floors.iter().map(|it| DomainExcess::new(it, &excess[..even.places()])).collect();
        let mut mover = Mover::<WIDTH> {
            rows,
            width,
            changed,
            excess,
            even,
            floors,
            levels,
            is_mixing,
            receivers,
            left,
        };
        // Bases with the least choice come first, while most receivers are left.
        mover.fill_all(&mut self.short);
        let is_free = mixing == Mixing::Free;
        // A base stays listed as long as it improves and may have another move.
        while !crowded.is_empty() {
            crowded.retain(|&base| mover.left > 0 && mover.move_crowded(base as usize) && is_free);
        }
        below.retain(|&base| is_free || mover.changed[base as usize] == Changed::Nowhere);
        while !below.is_empty() {
            below.retain(|&base| mover.left > 0 && mover.move_to_floor(base as usize) && is_free);
        }
        for level in (0..floors.len()).filter(|_| left > 0) {
            for &domain in &floors[level].large {
                mover.move_beyond_floor(level, domain, self.random.order(mover.changed.len()));
            }
        }
        mover.move_in_passes(passes, &mut self.random);
    }
}

/// Moves that only balance the loads. If one base can't make such a move, another base can.
struct OptionalMoves {
    /// The maximum number of moves: the total excess of the services.
    left: usize,
    /// The crowded bases, which move first.
    crowded: Vec<u32>,
    /// The bases below a floor, which move next.
    below: Vec<u32>,
    mixing: Mixing,
    passes: usize,
}

impl<const WIDTH: usize> Mover<'_, WIDTH> {
    #[inline]
    const fn cells(&self, base: usize) -> Range<usize> {
        let width = if WIDTH == 0 { self.width } else { WIDTH };
        base * width..base * width + width
    }

    /// Gives a base a replica that it lacks, in a domain. Returns whether it could.
    #[inline]
    fn fill(&mut self, base: usize, domain: CappedDomain) -> bool {
        let row = &self.rows[self.cells(base)];
        let Some(cell) = row.iter().position(|place| place.is_none()) else { return false };
        let fits = |to| {
            (domain.has(to) && self.even.allows_replacing(row, Place::NONE, to)).then_some(cell)
        };
        self.receivers
            .draw(TRIES_TO_FILL, fits)
            .map(|(to, cell)| self.set(base, cell, to))
            .is_some()
    }

    /// Gives bases the replicas that they lack: first those that they need for the floors.
    fn fill_all(&mut self, short: &mut [(u32, u16)]) {
        let has_floors = !self.floors.is_empty();
        for (base, lacking) in short.iter_mut().take_while(|_| has_floors) {
            while *lacking > 0
                && let Some(domain) =
                    Floors::lacking(self.floors, &self.rows[self.cells(*base as usize)])
                && self.fill(*base as usize, domain)
            {
                *lacking -= 1;
            }
        }
        for (base, lacking) in short {
            while *lacking > 0 && self.fill(*base as usize, CappedDomain::ALL) {
                *lacking -= 1;
            }
        }
    }

    /// Divides the remaining moves equally among `passes` passes, and adds passes while they help.
    fn move_in_passes(&mut self, passes: usize, random: &mut Random) {
        let count = self.changed.len();
        for pass in 0.. {
            let before = self.left;
            // The last planned pass, and each further pass, aims at no excess.
            let goal = before - before / passes.saturating_sub(pass).max(1);
            let takes_changed = self.is_mixing || pass > 0;
            for base in random.order(count) {
                if self.left == goal || self.receivers.places.is_empty() {
                    break;
                }
                if takes_changed || self.changed[base] == Changed::Nowhere {
                    self.move_any(base);
                }
            }
            let is_useful = if self.is_mixing {
                self.left < before
            } else {
                needs_another_pass(before, self.left, count)
            };
            if pass + 1 >= passes && !is_useful {
                return;
            }
        }
    }

    /// Moves a replica out of a crowded domain. Returns whether it could.
    fn move_crowded(&mut self, base: usize) -> bool {
        let row = &self.rows[self.cells(base)];
        let is_crowded = |place| self.even.is_crowded(row, place);
        let Some(cell) = most_overloaded(row, self.excess, is_crowded) else { return false };
        let goal = Floors::lacking(self.floors, row);
        goal.is_some_and(|goal| self.move_into(base, cell, goal))
            || self.move_into(base, cell, CappedDomain::ALL)
    }

    /// Moves a replica into a domain in which the base is below the floor. Returns whether it could.
    fn move_to_floor(&mut self, base: usize) -> bool {
        let row = &self.rows[self.cells(base)];
        let Some(goal) = Floors::lacking(self.floors, row) else { return false };
        let cell = Floors::cell_for(self.floors, row, goal, |test| {
            most_overloaded(row, self.excess, test)
        });
        cell.is_some_and(|cell| self.move_into(base, cell, goal))
    }

    /// Moves the replica in a cell to a service in a domain. Returns whether it could.
    fn move_into(&mut self, base: usize, cell: usize, goal: CappedDomain) -> bool {
        let row = &self.rows[self.cells(base)];
        let kept = Floors::confining(self.floors, row, row[cell]);
        let fits =
            |to| goal.has(to) && kept.has(to) && self.even.allows_replacing(row, row[cell], to);
        // A base that stays below a floor needs a slow search later. So a domain with a deficit
        // gets more draws.
        let has_room = goal != CappedDomain::ALL
            && self.levels.iter().any(|it| it.excess[goal.first.index()] < 0);
        let tries = if has_room { 2 * TRIES_TO_FILL } else { TRIES_TO_FILL / 2 };
        let found = self.receivers.draw(tries, |to| fits(to).then_some(()));
        found.map(|(to, ())| self.set(base, cell, to)).is_some()
    }

    /// Moves replicas out of an overloaded domain, from bases that have more than the floor there.
    /// `level` is the index of its [`DomainExcess`].
    fn move_beyond_floor(
        &mut self,
        level: usize,
        domain: CappedDomain,
        bases: impl Iterator<Item = usize>,
    ) {
        for base in bases {
            if self.levels[level].excess[domain.first.index()] <= 0 {
                return;
            }
            let row = &self.rows[self.cells(base)];
            if domain.count_in(row) <= domain.cap.into()
                || !self.is_mixing && self.changed[base] != Changed::Nowhere
            {
                continue;
            }
            let Some(cell) = most_overloaded(row, self.excess, |place| domain.has(place)) else {
                continue;
            };
            let (from, goal) = (row[cell], Floors::confining(self.floors, row, row[cell]));
            let fits = |to| {
                let fits =
                    goal.has(to) && !domain.has(to) && self.even.allows_replacing(row, from, to);
                (fits && self.levels.iter().all(|level| level.allows(from, to))).then_some(())
            };
            if let Some((to, ())) = self.receivers.draw(TRIES_TO_FILL / 2, fits) {
                self.set(base, cell, to);
            }
        }
    }

    /// Draws a new service for a base, and moves a replica there. If several replicas can make
    /// room, the one on the service with the most excess moves.
    #[inline]
    fn move_any(&mut self, base: usize) {
        let row = &self.rows[self.cells(base)];
        if !row.iter().any(|place| self.excess.get(place.index()).is_some_and(|&it| it > 0)) {
            return;
        }
        let leaving = |to| {
            let domain = self.even.to_leave(row, to)?;
            if self.levels.is_empty() {
                return most_overloaded(row, self.excess, |from| domain.has(from));
            }
            let may_leave = |from| {
                domain.has(from) && self.levels.iter().all(|level| level.keeps(row, from, to))
            };
            most_overloaded(row, self.excess, may_leave)
        };
        if let Some((to, cell)) = self.receivers.draw(TRIES_TO_MOVE, leaving) {
            self.set(base, cell, to);
        }
    }

    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call costs as much as the work")]
    fn set(&mut self, base: usize, cell: usize, to: Place) {
        let at = self.cells(base).start + cell;
        let from = std::mem::replace(&mut self.rows[at], to);
        self.changed[base].add(cell);
        self.excess[to.index()] += 1;
        if from.is_some() {
            self.excess[from.index()] -= 1;
            self.left -= 1;
        }
        for level in &mut self.levels {
            level.add(from, -1);
            level.add(to, 1);
        }
    }
}

/// The domains of a level with floors, and the total excess of each.
struct DomainExcess<'s> {
    floors: &'s Floors,
    /// By the first place of the domain.
    excess: Vec<i64>,
}

impl<'s> DomainExcess<'s> {
    fn new(floors: &'s Floors, excess: &[i64]) -> Self {
        let mut level = Self { floors, excess: vec![0; excess.len()] };
        Place::all(excess.len()).zip(excess).for_each(|(place, &excess)| level.add(place, excess));
        level
    }

    #[inline]
    fn add(&mut self, place: Place, replicas: i64) {
        if let Some(domain) = self.floors.domains.domain(place) {
            self.excess[domain.index()] += replicas;
        }
    }

    /// Whether a move stays in its domain, or goes from an overloaded domain to an underloaded one.
    /// Any other move would take a base below its floor, and few bases could make the opposite
    /// move.
    #[inline]
    fn allows(&self, from: Place, to: Place) -> bool {
        let [old, new] = [from, to].map(|place| self.floors.domains.interval(place).0.index());
        old == new || self.excess[old] > 0 && self.excess[new] < 0
    }

    /// Like [`Self::allows`], but the base must also keep the floor of the domain that it leaves.
    #[inline]
    fn keeps(&self, row: &[Place], from: Place, to: Place) -> bool {
        let old = self.floors.domains.around(from).unwrap_or(CappedDomain::ALL);
        old.has(to) || self.allows(from, to) && old.count_in(row) > old.cap.into()
    }
}

/// The fewest passes that mix the services well enough.
fn passes(moves: usize, replicas: usize, bases: usize) -> usize {
    let [moves, width, bases] = [moves, replicas, bases].map(|number| number as u128);
    let (all, partners) = (width * bases, width.saturating_sub(1));
    let is_enough = |&passes: &usize| {
        let passes = passes as u128;
        // The bound of 8/7 from the top of this file, multiplied by its denominators.
        8 * passes * partners * moves <= passes * partners * all + 7 * moves * width * (passes - 1)
    };
    (1..replicas).find(is_enough).unwrap_or(replicas)
}

/// Whether another pass is worth its time in a plan with few moves per base. It is if most bases
/// moved in the last pass, or if about as many moves are left as there are bases.
fn needs_another_pass(before: usize, left: usize, bases: usize) -> bool {
    let is_most = |moves: usize| moves >= bases - bases / 8;
    left < before && (is_most(before - left) || is_most(left))
}

/// The cell whose service has the most excess, among the services that pass a test. `None` if none
/// has any excess.
#[inline]
pub(crate) fn most_overloaded(
    row: &[Place],
    excess: &[i64],
    test: impl Fn(Place) -> bool,
) -> Option<usize> {
    let (mut found, mut most) = (None, 0);
    for (cell, &place) in row.iter().enumerate() {
        let here = excess.get(place.index()).copied().unwrap_or(0);
        if here > most && test(place) {
            (found, most) = (Some(cell), here);
        }
    }
    found
}
