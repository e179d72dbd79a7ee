//! Pairs each old service of a replacement with its new service.

use std::collections::BTreeSet;

use super::ReplaceError;
use crate::cluster::{ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::planner::{Selection, Task};

/// An old and a new name as the caller gave them. Each can stand for several services.
#[derive(Clone, Copy)]
pub(super) struct NamePair<'a> {
    pub(super) old: &'a str,
    pub(super) new: &'a str,
}

/// The old services and their replacements: `new[i]` replaces `old[i]`.
#[derive(Default)]
pub(super) struct Pairs<'a> {
    /// The names of the old services in the mapping. The topology may lack them.
    pub(super) old: Vec<&'a str>,
    pub(super) new: Vec<ServiceIndex>,
}

impl<'a> Pairs<'a> {
    /// Resolves pairs of names. Fails unless each old service has a new one of its own, which can
    /// receive replicas.
    pub(super) fn resolve(
        task: &'a Task<'_>,
        topology: &'a Topology,
        names: &[NamePair<'_>],
    ) -> Result<Self, ReplaceError> {
        let mut pairs = Self::default();
        for &pair in names {
            pairs.add(&task.mapping, topology, pair)?;
        }
        if let Some(service) = pairs.first_repeated(topology) {
            return Err(ReplaceError::Repeated { service: service.to_owned() });
        }
        if let Some(&closed) = pairs.new.iter().find(|&&service| !task.may_get(service)) {
            return Err(ReplaceError::Closed { service: topology.at(closed).address().to_owned() });
        }
        Ok(pairs)
    }

    /// Pairs the services of two names in the order of their locations.
    fn add(
        &mut self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        names: NamePair<'_>,
    ) -> Result<(), ReplaceError> {
        let old = Selection::new(mapping, topology, &[names.old.to_owned()])?;
        let new = Selection::new(mapping, topology, &[names.new.to_owned()])?;

        if let Some(&unknown) = new.unknown.first() {
            return Err(ReplaceError::Closed { service: mapping.name(unknown).to_owned() });
        }
        if let Some(&service) = new.services.iter().find(|&&service| is_selected(&old, service)) {
            return Err(ReplaceError::Same { service: topology.at(service).address().to_owned() });
        }
        let num_old = old.services.len() + old.unknown.len();
        let num_new = new.services.len();
        if num_old != num_new {
            return Err(ReplaceError::Unpaired { old: num_old, new: num_new });
        }

        self.old.extend(by_location(&old, topology).map(|service| topology.at(service).address()));
        self.old.extend(old.unknown.iter().map(|&name| mapping.name(name)));
        self.new.extend(by_location(&new, topology));
        Ok(())
    }

    /// The first service that is in two pairs.
    fn first_repeated(&self, topology: &'a Topology) -> Option<&'a str> {
        let new_addresses = self.new.iter().map(|&service| topology.at(service).address());
        let mut names = self.old.iter().copied().chain(new_addresses);
        let mut seen = BTreeSet::new();
        names.find(|name| !seen.insert(*name))
    }
}

fn is_selected(selection: &Selection, service: ServiceIndex) -> bool {
    selection.services.binary_search(&service).is_ok()
}

/// The selected services that the topology has, in the order of their locations.
fn by_location(selection: &Selection, topology: &Topology) -> impl Iterator<Item = ServiceIndex> {
    topology.by_location().iter().copied().filter(|&service| is_selected(selection, service))
}
