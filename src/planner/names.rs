//! Turns the names of services into numbers.
//!
//! A caller names services by address, by service ID, by the start of a location, or by a name that
//! only the mapping has, such as that of a dead service. Each name is resolved once, here. All
//! other code uses indices of services and of names in the mapping.
//!
//! A name can have two meanings: a site may have the name of a former service. Each meaning leads
//! to another plan, so such a name is rejected, and the error has both meanings.

use std::borrow::Cow;

use super::error::RebalanceError;
use crate::cluster::{ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::util::{LIMIT, MappingIndex, Place, TaskIndex};

/// The [`TaskIndex`] of each service, known or unknown.
#[derive(Debug)]
pub(crate) struct TaskIndices {
    /// The task index of each name of the mapping.
    pub(crate) by_name: Vec<TaskIndex>,
    /// The number of services in the topology. They have the first task indices.
    services: usize,
    /// The names that only the mapping has, ascending. Their task indices follow those of the
    /// services.
    unknown: Vec<MappingIndex>,
}

impl TaskIndices {
    /// `places` has the place of each name of the mapping. If there are too many services and
    /// names, the error is their number.
    pub(crate) fn new(places: &[Place], services: usize) -> Result<Self, usize> {
        let mut ids = Self { by_name: Vec::with_capacity(places.len()), services, unknown: vec![] };
        for (name, &place) in MappingIndex::all(places.len()).zip(places) {
            if place.is_some() {
                ids.by_name.push(place.into());
                continue;
            }
            if ids.len() >= LIMIT {
                return Err(places.len() + services);
            }
            ids.by_name.push(TaskIndex::new(ids.len()));
            ids.unknown.push(name);
        }
        Ok(ids)
    }

    /// The number of task indices.
    pub(crate) const fn len(&self) -> usize {
        self.services + self.unknown.len()
    }

    /// The task index of a name of the mapping; none for an empty cell.
    #[inline]
    pub(crate) fn id(&self, name: MappingIndex) -> TaskIndex {
        self.by_name.get(name.index()).copied().unwrap_or(TaskIndex::NONE)
    }

    /// The mapping index of an unknown service; `None` for a known service.
    pub(crate) fn unknown_name(&self, id: TaskIndex) -> Option<MappingIndex> {
        let index = id.index().checked_sub(self.services)?;
        Some(self.unknown[index])
    }

    /// The place of a service; none for a name that only the mapping has.
    #[inline]
    pub(crate) fn place(&self, id: TaskIndex) -> Place {
        if id.index() < self.services { Place::new(id.index()) } else { Place::NONE }
    }

    /// All task indices: services by address, then unknown names. Each of these two runs ascends by
    /// name.
    pub(crate) fn in_name_order(&self, topology: &Topology) -> impl Iterator<Item = TaskIndex> {
        let services = (0..self.services).map(ServiceIndex::new);
        let places = services.map(|service| topology.place(service).into());
        let unknown = (self.services..self.len()).map(TaskIndex::new);
        places.chain(unknown)
    }
}

/// The services that some names stand for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Selection {
    /// Services of the topology; ascending, without repeats.
    pub(crate) services: Vec<ServiceIndex>,
    /// Names of the mapping that no service has; ascending, without repeats.
    pub(crate) unknown: Vec<MappingIndex>,
}

impl Selection {
    /// Resolves names. The mapping has to name known services by their addresses.
    ///
    /// # Errors
    ///
    /// For the first name that has no meaning, or two.
    pub(crate) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        names: &[String],
    ) -> Result<Self, RebalanceError> {
        let mut selection = Self::default();
        let uses = mapping.uses();
        for name in names {
            selection.add(topology, name, || mapping.index_of(name).filter(|_| uses(name)))?;
        }
        selection.sort();
        Ok(selection)
    }

    fn add(
        &mut self,
        topology: &Topology,
        name: &str,
        in_mapping: impl FnOnce() -> Option<MappingIndex>,
    ) -> Result<(), RebalanceError> {
        let service = topology.find(name);
        let unknown = if service.is_some() { None } else { in_mapping() };
        let located = topology.in_location(name);
        let is_service = service.is_some() || unknown.is_some();

        // A name may be both a service and its location, as long as no other service is there.
        let locates_others = located.iter().any(|&other| service != Some(other));
        if is_service && locates_others {
            return Err(RebalanceError::AmbiguousService {
                service: name.to_owned(),
                address: service.map(|service| topology.at(service).address().into()),
                located: located.len(),
            });
        }
        if !is_service && located.is_empty() {
            return Err(RebalanceError::UnknownService { service: name.to_owned() });
        }

        if let Some(service) = service {
            self.services.push(service);
        }
        if let Some(unknown) = unknown {
            self.unknown.push(unknown);
        }
        self.services.extend(located);
        Ok(())
    }

    /// Adds another selection.
    pub(crate) fn add_all(&mut self, others: &Self) {
        self.services.extend(&others.services);
        self.unknown.extend(&others.unknown);
        self.sort();
    }

    /// Removes another selection.
    pub(crate) fn remove_all(&mut self, others: &Self) {
        self.services.retain(|service| others.services.binary_search(service).is_err());
        self.unknown.retain(|name| others.unknown.binary_search(name).is_err());
    }

    fn sort(&mut self) {
        self.services.sort_unstable();
        self.services.dedup();
        self.unknown.sort_unstable();
        self.unknown.dedup();
    }

    /// The task indices of the selected services and names.
    pub(crate) fn ids(&self, topology: &Topology, ids: &TaskIndices) -> Vec<TaskIndex> {
        let services = self.services.iter().map(|&service| topology.place(service).into());
        let unknown = self.unknown.iter().map(|name| ids.by_name[name.index()]);
        services.chain(unknown).collect()
    }

    /// The first name, in ascending order, that is in both selections.
    pub(crate) fn common_name<'a>(
        &self,
        others: &Self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
    ) -> Option<&'a str> {
        let other_names = others.names(mapping, topology);
        let names = self.names(mapping, topology);
        names.into_iter().find(|name| other_names.binary_search(name).is_ok())
    }

    /// The topology with these services drained; borrowed if there are none.
    pub(crate) fn drained<'a>(&self, topology: &'a Topology) -> Cow<'a, Topology> {
        match &*self.services {
            [] => Cow::Borrowed(topology),
            services => Cow::Owned(topology.drained(services)),
        }
    }

    /// The names of the selection in the mapping: addresses, and names that only the mapping has;
    /// ascending.
    pub(crate) fn names<'a>(
        &self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
    ) -> Vec<&'a str> {
        let addresses = self.services.iter().map(|&service| topology.at(service).address());
        let unknown = self.unknown.iter().map(|&name| mapping.name(name));
        let mut names: Vec<_> = addresses.chain(unknown).collect();
        names.sort_unstable();
        names
    }
}
