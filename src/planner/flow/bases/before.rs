//! The services of the bases before the plan, read from the table of the mapping.

use crate::mapping::distinct;
use crate::util::{MappingIndex, Place, TaskIndex};

/// The services of all bases before the plan: a table of names, with a row for each base. Repeated
/// names are adjacent.
///
/// An empty cell has a name beyond the end of every list, so a lookup with `get` finds nothing.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Before<'a> {
    pub(crate) table: &'a [MappingIndex],
    pub(crate) width: usize,
    /// The task index of each name.
    pub(crate) ids: &'a [TaskIndex],
    /// The place of each name whose replicas may stay or move; none for other names. Empty if there
    /// are no such names.
    pub(crate) own: &'a [Place],
    /// The place of each name whose replicas have to stay, in the same form.
    pub(crate) fixed: &'a [Place],
}

impl Before<'_> {
    /// The row of a base, with its empty cells.
    #[inline]
    pub(crate) fn names(&self, base: usize) -> &[MappingIndex] {
        &self.table[base * self.width..][..self.width]
    }

    /// The cell of an own service in the row of a base.
    pub(super) fn cell(&self, base: usize, service: Place) -> Option<usize> {
        self.names(base).iter().position(|name| self.own.get(name.index()) == Some(&service))
    }

    /// The own services of a base. A service that the row lists twice appears twice.
    pub(crate) fn own(&self, base: usize) -> impl Iterator<Item = Place> + Clone {
        let names = if self.own.is_empty() { &[] } else { self.names(base) };
        let own_place =
            |name: &MappingIndex| self.own.get(name.index()).copied().unwrap_or(Place::NONE);
        names.iter().map(own_place).filter(|place| place.is_some())
    }

    /// The places of all services of a base, without repeats. An unknown service gets a number
    /// after the last place, so it is in no domain.
    pub(crate) fn places(&self, base: usize) -> impl Iterator<Item = Place> + Clone {
        let ids = distinct(self.names(base)).filter_map(|name| self.ids.get(name.index()));
        ids.map(|id| Place::new(id.index()))
    }

    /// The place of the service in a cell, as in [`Before::places`]. None for an empty cell.
    #[inline]
    pub(crate) fn place(&self, base: usize, cell: usize) -> Place {
        let id = self.names(base).get(cell).and_then(|name| self.ids.get(name.index()));
        id.map_or(Place::NONE, |id| Place::new(id.index()))
    }

    /// Whether a name stands for the service at a place.
    #[inline]
    pub(super) fn is_named(&self, place: Place, name: MappingIndex) -> bool {
        self.ids.get(name.index()) == Some(&place.into())
    }

    /// Whether a service held a base before the plan.
    #[inline]
    pub(super) fn held(&self, base: usize, place: Place) -> bool {
        self.names(base).iter().any(|&name| self.is_named(place, name))
    }

    /// Whether `place` is a service, and another one than the cell had before the plan.
    #[inline]
    pub(crate) fn differs(&self, base: usize, cell: usize, place: Place) -> bool {
        let is_same = |&name: &MappingIndex| self.is_named(place, name);
        place.is_some() && !self.names(base).get(cell).is_some_and(is_same)
    }

    /// Whether a cell has a service that the base did not hold.
    #[inline]
    pub(crate) fn is_new(&self, base: usize, cell: usize, place: Place) -> bool {
        // Most services are still in their cells, so the first test saves a scan of the row.
        self.differs(base, cell, place) && !self.held(base, place)
    }

    /// Whether a cell still has its fixed service.
    #[inline]
    pub(crate) fn is_fixed(&self, base: usize, cell: usize, place: Place) -> bool {
        let is_fixed_at_place = |name: &MappingIndex| self.fixed.get(name.index()) == Some(&place);
        !self.fixed.is_empty() && self.names(base).get(cell).is_some_and(is_fixed_at_place)
    }
}
