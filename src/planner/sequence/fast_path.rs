//! The order of changes for a base that only exchanges services that are up, and all for the same
//! reason.
//!
//! Each new service replaces a removed one that makes room under the even caps. So these bases
//! aren't crowded between two waves either. Exchanges within a site come first.
//!
//! Most bases with several changes take this path. So it allocates nothing, and has its sets of
//! cells as bits.

use super::as_place;
use crate::planner::caps::{CappedDomain, Caps};
use crate::util::{Place, TaskIndex};

/// The maximum number of replicas of a base on the fast path.
const SHORT_ROW: usize = 24;

/// Passes the changes from the services `has` to the services `wants` to `push`. Returns false if
/// the base needs the general steps. The changes so far must then be discarded.
#[inline]
pub(super) fn exchange_all(
    caps: &Caps,
    even: &Caps,
    has: &[TaskIndex],
    wants: &[TaskIndex],
    may_stay: impl Fn(TaskIndex) -> bool,
    mut push: impl FnMut(TaskIndex, TaskIndex),
) -> bool {
    let has_repeats = || has.windows(2).any(|pair| pair[0] == pair[1]);
    if has.len() != wants.len() || has.len() > SHORT_ROW || has_repeats() {
        return false;
    }
    let mut buffer = [Place::NONE; SHORT_ROW];
    let Some(mut row) = Row::new(caps, has, wants, may_stay, &mut buffer) else { return false };

    // A bit for each cell of `wants` whose service replaces one in another site.
    let mut crossing = 0_u32;
    for (cell, &new) in wants.iter().enumerate() {
        if is_listed(has, new, cell) {
            continue;
        }
        let Some(site) = caps.sites.around(as_place(new)) else { return false };
        match row.replace(new, cell, site, even) {
            Outcome::Replaced { cell: old_cell } => push(has[old_cell], new),
            Outcome::NoneLeaves => crossing |= 1 << cell,
            Outcome::NoRoom => return false,
        }
    }

    while crossing != 0 {
        let cell = crossing.trailing_zeros() as usize;
        let new = wants[cell];
        match row.replace(new, cell, CappedDomain::ALL, even) {
            Outcome::Replaced { cell: old_cell } => push(has[old_cell], new),
            Outcome::NoneLeaves | Outcome::NoRoom => return false,
        }
        // This clears the lowest bit.
        crossing &= crossing - 1;
    }
    row.leaving == 0
}

/// Whether a row has a service. Most services keep their cells, so `usual_cell` is tried first.
#[inline]
#[expect(clippy::manual_contains, reason = "`contains` is slower for short rows")]
fn is_listed(row: &[TaskIndex], id: TaskIndex, usual_cell: usize) -> bool {
    row[usual_cell] == id || row.iter().any(|&other| other == id)
}

/// The services of a base after the exchanges so far.
#[derive(Debug)]
struct Row<'b> {
    places: &'b mut [Place],
    /// A bit for each cell whose service is still to be removed.
    leaving: u32,
}

/// The result of looking for the service that a new one replaces in a domain.
#[derive(Debug, Clone, Copy)]
enum Outcome {
    /// The new service is now in this cell.
    Replaced { cell: usize },
    /// The domain has no service to remove.
    NoneLeaves,
    /// The domain has services to remove, but none of them makes room.
    NoRoom,
}

impl<'b> Row<'b> {
    /// The row before the first exchange. `None` if the order of the removals matters.
    #[inline]
    fn new(
        caps: &Caps,
        has: &[TaskIndex],
        wants: &[TaskIndex],
        may_stay: impl Fn(TaskIndex) -> bool,
        buffer: &'b mut [Place; SHORT_ROW],
    ) -> Option<Self> {
        let mut row = Self { places: &mut buffer[..has.len()], leaving: 0 };
        let mut any_may_stay = false;
        let mut any_must_leave = false;
        for (cell, &id) in has.iter().enumerate() {
            row.places[cell] = as_place(id);
            if is_listed(wants, id, cell) {
                continue;
            }
            row.leaving |= 1 << cell;
            if may_stay(id) {
                any_may_stay = true;
            } else {
                any_must_leave = true;
            }
            // Services that are down or may not stay have to leave before others. Only the general
            // steps keep this order.
            if !caps.is_up(id) || (any_may_stay && any_must_leave) {
                return None;
            }
        }
        Some(row)
    }

    /// Lets a new service replace a removed one in a domain, if this keeps the `even` caps. The
    /// search starts at `first_cell`, and wraps around.
    #[inline]
    fn replace(
        &mut self,
        new: TaskIndex,
        first_cell: usize,
        domain: CappedDomain,
        even: &Caps,
    ) -> Outcome {
        let to = as_place(new);
        let mut outcome = Outcome::NoneLeaves;
        for cell in (first_cell..self.places.len()).chain(0..first_cell) {
            let is_leaving = self.leaving & (1 << cell) != 0;
            if !is_leaving || !domain.has(self.places[cell]) {
                continue;
            }
            if even.allows_replacing(self.places, self.places[cell], to) {
                self.places[cell] = to;
                self.leaving &= !(1 << cell);
                return Outcome::Replaced { cell };
            }
            outcome = Outcome::NoRoom;
        }
        outcome
    }
}
