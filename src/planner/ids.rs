//! The IDs of a plan: numbers for all services and unknown names.
//!
//! The ID of a service in the topology is its place in location order. Names that only the mapping
//! has follow.

use crate::cluster::{ServiceIndex, Topology};
use crate::util::{Id, LIMIT, Name, Place};

/// The IDs for a mapping and a topology.
#[derive(Debug)]
pub(crate) struct Ids {
    /// The ID of each name of the mapping.
    pub(crate) of_names: Vec<Id>,
    /// The number of services in the topology. They have the first IDs.
    services: usize,
    /// The names that only the mapping has, ascending. They have the IDs after the services.
    unknown: Vec<Name>,
}

impl Ids {
    /// Makes the IDs for names of a mapping with these places. Fails with the number of all names
    /// if there are more than a mapping can have.
    pub(crate) fn new(places: &[Place], services: usize) -> Result<Self, usize> {
        let mut ids =
            Self { of_names: Vec::with_capacity(places.len()), services, unknown: vec![] };
        for (name, &place) in Name::all(places.len()).zip(places) {
            if place.is_none() {
                if ids.len() >= LIMIT {
                    return Err(places.len() + services);
                }
                ids.unknown.push(name);
            }
            let is_known = place.is_some();
            ids.of_names.push(if is_known { place.into() } else { Id::new(ids.len() - 1) });
        }
        Ok(ids)
    }

    /// The number of IDs.
    pub(crate) const fn len(&self) -> usize {
        self.services + self.unknown.len()
    }

    /// The ID of a name of the mapping; none for an empty cell.
    #[inline]
    pub(crate) fn of_name(&self, name: Name) -> Id {
        self.of_names.get(name.index()).copied().unwrap_or(Id::NONE)
    }

    /// The name of an ID that only the mapping has; `None` for a service.
    pub(crate) fn unknown_name(&self, id: Id) -> Option<Name> {
        Some(self.unknown[id.index().checked_sub(self.services)?])
    }

    /// The place of a service; none for a name that only the mapping has.
    #[inline]
    pub(crate) fn place(&self, id: Id) -> Place {
        if id.index() < self.services { Place::new(id.index()) } else { Place::NONE }
    }

    /// All IDs: services by address, then unknown names. Each of these two runs ascends by name.
    pub(crate) fn by_name(&self, topology: &Topology) -> impl Iterator<Item = Id> {
        let services = (0..self.services).map(ServiceIndex::new);
        let places = services.map(|service| topology.place(service).into());
        places.chain((self.services..self.len()).map(Id::new))
    }
}
