//! The services of each base before the plan, read from the table of the mapping.
//!
//! The *own* services of a base held it before and may lose it. Returning it to an own service
//! isn't a move. *Fixed* services held it before and have to keep it.

use crate::mapping::distinct;
use crate::util::{Id, Name, Place};

/// The services of all bases before the plan: a table of names, with a row for each base. Repeated
/// names are adjacent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Before<'a> {
    pub(crate) table: &'a [Name],
    pub(crate) width: usize,
    /// The ID of each name.
    pub(crate) ids: &'a [Id],
    /// The place of each name whose replicas may stay or move; none for other names. Empty if there
    /// are no such names.
    pub(crate) own: &'a [Place],
    /// The place of each name whose replicas have to stay, in the same form.
    pub(crate) fixed: &'a [Place],
}

impl Before<'_> {
    #[inline]
    pub(super) fn names(&self, base: usize) -> &[Name] {
        &self.table[base * self.width..][..self.width]
    }

    /// The cell of an own service in the row of a base.
    pub(super) fn cell(&self, base: usize, service: Place) -> Option<usize> {
        let is = |&name: &Name| self.own.get(name.index()) == Some(&service);
        self.names(base).iter().position(is)
    }

    /// The own services of a base. Repeated ones are repeated.
    pub(super) fn own(&self, base: usize) -> impl Iterator<Item = Place> + Clone {
        let names = if self.own.is_empty() { &[] } else { self.names(base) };
        let place = |&name: &Name| self.own.get(name.index()).copied().unwrap_or(Place::NONE);
        names.iter().map(place).filter(|place| place.is_some())
    }

    /// The places of all services of a base, without repeats. Those of unknown names are in no domain.
    pub(super) fn places(&self, base: usize) -> impl Iterator<Item = Place> + Clone {
        let ids = distinct(self.names(base)).filter_map(|name| self.ids.get(name.index()));
        ids.map(|id| Place::new(id.index()))
    }

    /// Whether a name stands for the service at a place.
    #[inline]
    pub(super) fn is_named(&self, place: Place, name: Name) -> bool {
        self.ids.get(name.index()) == Some(&place.into())
    }

    /// Whether a base held a service.
    #[inline]
    pub(super) fn held(&self, base: usize, place: Place) -> bool {
        self.names(base).iter().any(|&name| self.is_named(place, name))
    }

    /// Whether a cell has another service than before.
    #[inline]
    pub(super) fn differs(&self, base: usize, cell: usize, place: Place) -> bool {
        let is_same = |&name: &Name| self.is_named(place, name);
        place.is_some() && !self.names(base).get(cell).is_some_and(is_same)
    }

    /// Whether a cell has a service that the base did not hold. Most services are still in their cells.
    #[inline]
    pub(super) fn is_new(&self, base: usize, cell: usize, place: Place) -> bool {
        self.differs(base, cell, place) && !self.held(base, place)
    }

    /// Whether a cell still has its fixed service.
    #[inline]
    pub(super) fn is_fixed(&self, base: usize, cell: usize, place: Place) -> bool {
        let is = |name: &Name| self.fixed.get(name.index()) == Some(&place);
        !self.fixed.is_empty() && self.names(base).get(cell).is_some_and(is)
    }
}
