//! Direct moves: most of the moves for a cluster that grew or lost services.
//!
//! After the first raise, services with too many replicas and those with too few are often one
//! change of a base apart. So are bases that lack a replica and services with too few. This file
//! makes such changes in passes over the table, and doesn't need the bases by service. The number
//! of passes is about the average number of moves per base. The search does the rest.
//! A limited plan also uses these moves, to [repair](super::repair) many bases at once.
//!
//! # Why it is exact
//!
//! Each change is a path of one tight arc. It starts at a service with excess, or at a base that
//! lacks a replica. These are sources, at potential 0. It ends at a service with potential 1. So it
//! is tight if it costs 1. This is the case if the service that leaves was the base's own before
//! the plan, and the new one wasn't:
//!
//! - *The service that leaves:* If a base got a service that wasn't its own, the potential of this
//!   service is at least 1, so it isn't a source. For suppose that `t` replaced `r` along a tight
//!   arc. Then `p(t) - new(t)` equals `p(r) - new(r)`, which isn't negative if `r` is an own
//!   service. It stays so, since potentials never fall. The same holds for a service that a base
//!   got because it lacked a replica.
//! - *The new service:* If it were an own service, the base could take it back at cost 0 or less.
//!   This arc would have a negative reduced cost, and there is no such arc.
//!
//! A base that waives rules can still make each change that all rules allow. Only such changes are
//! made here.
//!
//! Fixed replicas never leave. A service that has fixed replicas in bases that take part has no
//! movable ones. So it has no excess.

use super::changed::Changed;
use super::solve::Solver;
use crate::mapping::by_width;
use crate::planner::caps::Tier;
use crate::util::Place;

/// The maximum number of services that are tried for one replica. The search does the rest.
const RING_TRIES: usize = 16;

/// Services with too few replicas, in an order that mixes domains.
#[derive(Debug)]
struct Ring {
    places: Vec<Place>,
    at: usize,
    /// The maximum number of services to try for one replica.
    tries: usize,
}

impl Ring {
    /// Returns the next service for which `lets` is true. `at` is then its index.
    #[inline]
    fn next(&mut self, lets: impl Fn(Place) -> bool) -> Option<Place> {
        for _ in 0..self.tries.min(self.places.len()) {
            self.at = if self.at + 1 < self.places.len() { self.at + 1 } else { 0 };
            let place = self.places[self.at];
            if lets(place) {
                return Some(place);
            }
        }
        None
    }

    /// Counts a replica that the service at `at` receives.
    #[inline]
    fn count(&mut self, excess: &mut i64) {
        *excess += 1;
        if *excess == 0 {
            self.places.swap_remove(self.at);
        }
    }
}

impl Solver<'_> {
    pub(super) fn move_directly(&mut self) {
        let lacking = self.lacking_services().filter(|&place| self.potential(place) == 1);
        let ring = self.ring(lacking.collect(), 0);
        self.move_to(ring, true);
    }

    /// Gives bases the replicas that they lack, and moves no others. Potentials are ignored, since each of
    /// these replicas costs one move anywhere. `start` selects the first service.
    pub(super) fn fill_directly(&mut self, start: usize) {
        let ring = self.ring(self.lacking_services().collect(), start);
        self.move_to(ring, false);
    }

    fn ring(&self, mut places: Vec<Place>, start: usize) -> Ring {
        let mixed = |index: usize| (index as u64).wrapping_mul(0x9E37_79B1) & u64::from(u32::MAX);
        places.sort_by_key(|place| mixed(place.index()));
        // A base can have any service of an exclusive domain, or none of them. So one try is enough
        // if all services are in the same one.
        let domain = |place: &Place| self.caps.exclusive().domain(*place);
        let is_one_domain = places.iter().all(|place| domain(place) == domain(&places[0]));
        let tries = if is_one_domain { 1 } else { RING_TRIES };
        Ring { at: start.checked_rem(places.len()).unwrap_or(0), places, tries }
    }

    fn move_to(&mut self, mut ring: Ring, moves_excess: bool) {
        self.outdate_holders();
        let width = self.bases.width;
        by_width!(width, WIDTH => self.move_in_rows::<WIDTH>(&mut ring, moves_excess), else {
            self.move_in_rows::<0>(&mut ring, moves_excess);
        });
        self.short.retain(|&(_, lacking)| lacking > 0);
    }

    /// The services that lack replicas, ascending.
    pub(super) fn lacking_services(&self) -> impl Iterator<Item = Place> {
        self.caps.open().filter(|place| self.tree.excess[place.index()] < 0)
    }

    /// Makes all direct moves in rows of a constant width. 0 stands for any other width.
    #[inline(never)]
    fn move_in_rows<const WIDTH: usize>(&mut self, ring: &mut Ring, moves_excess: bool) {
        let width = if WIDTH == 0 { self.bases.width } else { WIDTH };
        let (exclusive, wider) = (self.caps.exclusive(), self.caps.wider());
        let has_wider = !wider.is_empty();
        let fits = |row: &[Place], cell: usize, to: Place| {
            is_apart(row, cell, to, exclusive) && (!has_wider || keeps_caps(row, cell, to, wider))
        };
        let excess = &mut self.tree.excess[..];
        let mut left: i64 = excess[..self.caps.places()].iter().map(|&excess| excess.max(0)).sum();
        let (rows, changed) = self.bases.rows_and_changes();
        for (base, lacking) in &mut self.short {
            let base = *base as usize;
            let row = &mut rows[base * width..][..width];
            for cell in 0..width {
                if *lacking > 0
                    && row[cell].is_none()
                    && let Some(to) = ring.next(|to| fits(row, cell, to))
                {
                    row[cell] = to;
                    changed[base].add(cell);
                    ring.count(&mut excess[to.index()]);
                    *lacking -= 1;
                }
            }
        }
        if !moves_excess {
            return;
        }
        for pass in 0.. {
            let before = left;
            for (row, changed) in rows.chunks_exact_mut(width).zip(&mut *changed) {
                if left == 0 || ring.places.is_empty() {
                    return;
                }
                if (pass > 0 || *changed == Changed::Nowhere)
                    && let Some(cell) = fullest(row, excess)
                    && let Some(to) = ring.next(|to| fits(row, cell, to))
                {
                    excess[row[cell].index()] -= 1;
                    left -= 1;
                    row[cell] = to;
                    changed.add(cell);
                    ring.count(&mut excess[to.index()]);
                }
            }
            if !is_more(before, left, changed.len()) {
                return;
            }
        }
    }
}

/// Whether another pass is useful. A pass moves at most one replica of each base, so that few bases
/// move twice. If most bases moved in the last pass, or if the replicas that are left are about as
/// many as the bases, most bases have to move again.
fn is_more(before: i64, left: i64, bases: usize) -> bool {
    let is_most = |moves: i64| usize::try_from(moves).is_ok_and(|moves| moves >= bases - bases / 8);
    left < before && (is_most(before - left) || is_most(left))
}

/// Whether a service is in another exclusive domain than all services of a row, except for one
/// cell.
#[inline]
fn is_apart(row: &[Place], cell: usize, to: Place, exclusive: &Tier) -> bool {
    let domain = exclusive.domain(to);
    // The answer is usually yes, so there is no branch per cell.
    row.iter()
        .enumerate()
        .filter(|&(at, _)| at != cell)
        .fold(true, |is_apart, (_, held)| is_apart & (exclusive.domain(*held) != domain))
}

/// Whether a service keeps the wider caps beside all services of a row, except for one cell.
#[inline]
fn keeps_caps(row: &[Place], cell: usize, to: Place, wider: &[Tier]) -> bool {
    let others = || row.iter().enumerate().filter(|&(at, _)| at != cell).map(|(_, held)| *held);
    wider.iter().all(|tier| tier.count(others(), to) < tier.cap)
}

/// The cell of a row whose service has the most excess; `None` if none has any.
#[inline]
pub(super) fn fullest(row: &[Place], excess: &[i64]) -> Option<usize> {
    let (mut found, mut most) = (None, 0);
    for (cell, place) in row.iter().enumerate() {
        let here = excess.get(place.index()).copied().unwrap_or(0);
        if here > most {
            (found, most) = (Some(cell), here);
        }
    }
    found
}
