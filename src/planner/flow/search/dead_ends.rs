//! Remembers the vacancies that lead nowhere.
//!
//! Prices are paid where few domains are left, and no domain is [sealed](super::sealed) then. So each raise follows
//! searches through most replicas. But such clusters have few different rows, and equal rows have equal arcs.
//! Candidates only become fewer until the next search, round or raise starts. So one base answers for all
//! that are like it.
//!
//! The memory is a hash table in which a new key replaces the one in its slot. A key has all that decides on the arcs
//! of a vacancy: the state of its base, the service that leaves, the row, and the row before the plan.

use std::mem;

use crate::planner::flow::solver::Solver;
use crate::planner::flow::vacancy::Vacancy;

/// The maximum number of vacancies that are remembered.
const SLOTS: usize = 1 << 12;

impl Solver<'_> {
    /// Follows the arcs of a vacancy, unless `follow` has returned `None` for an equal one.
    #[inline]
    pub(super) fn unless_dead_end<T>(
        &mut self,
        vacancy: Vacancy,
        follow: impl FnOnce(&mut Self) -> Option<T>,
    ) -> Option<T> {
        if !self.dead_ends.is_empty() && self.is_dead_end(vacancy) {
            return None;
        }
        let found = follow(self);
        if found.is_none() && !self.caps.prices.is_empty() {
            self.add_dead_end(vacancy);
        }
        found
    }

    fn is_dead_end(&self, vacancy: Vacancy) -> bool {
        let mut index = self.slot_of(vacancy);
        let mut is_equal = true;
        self.for_each_in_key(vacancy, |part| {
            is_equal &= self.dead_ends[index] == part;
            index += 1;
        });
        // A waiver gives a base caps of its own.
        is_equal && self.bases.waivers.get(vacancy.base).is_none()
    }

    fn add_dead_end(&mut self, vacancy: Vacancy) {
        if self.bases.waivers.get(vacancy.base).is_some() {
            return;
        }
        let mut keys = mem::take(&mut self.dead_ends);
        // No state is as large as that of an empty slot.
        keys.resize(self.slots() * self.key_length(), u16::MAX);
        let mut index = self.slot_of(vacancy);
        self.for_each_in_key(vacancy, |part| {
            keys[index] = part;
            index += 1;
        });
        self.dead_ends = keys;
    }

    /// A power of 2, as the number of bases is.
    fn slots(&self) -> usize {
        SLOTS.min(self.bases.changed.len())
    }

    const fn key_length(&self) -> usize {
        2 + self.bases.width + self.bases.before.width
    }

    /// The index at which the slot of a vacancy begins.
    #[inline]
    fn slot_of(&self, vacancy: Vacancy) -> usize {
        let mut sum = 0_u64;
        self.for_each_in_key(vacancy, |part| sum = sum.rotate_left(5) ^ u64::from(part));
        let hash = sum.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 48;
        (hash as usize & (self.slots() - 1)) * self.key_length()
    }

    #[inline]
    fn for_each_in_key(&self, Vacancy { base, leaving, .. }: Vacancy, mut visit: impl FnMut(u16)) {
        visit(u16::from(self.is_waiting(base)) + 2 * u16::from(self.bases.is_changed(base)));
        visit(leaving.bits());
        for place in self.bases.row(base) {
            visit(place.bits());
        }
        for name in self.bases.before.names(base) {
            visit(name.bits());
        }
    }
}
