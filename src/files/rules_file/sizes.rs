//! The key `size` of a rules file. The list of a namespace has no sizes, so the file keeps those of
//! another list.

use std::collections::BTreeSet;

use itertools::{Itertools, izip};

use super::RulesFile;
use super::locations::stored;
use crate::cluster::{InputError, RuleKey, Service, Topology, Unit, WeightOrigin, scale_weights};
use crate::mapping::Naming;

impl RulesFile {
    /// Replaces the stored sizes by [those of a cluster](Topology::sizes), if it has any. A service that
    /// needs no size, and has none, keeps the stored one. So does one with a blank weight.
    ///
    /// A size that is new or has changed ends the `weight` of its service, which would hide it.
    ///
    /// # Errors
    ///
    /// [`InputError`] if a service that can get replicas lacks a size, if sizes seem to have different
    /// units, or if the list lacks the key `weight_from`. The file then stays as it is.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::files::RulesFile;
    /// use meta0::{Digits, PrefixMapping, Topology, read_services};
    ///
    /// let list = r#"[{"address": "a", "location": "h1.d1", "size_tb": 1},
    ///     {"address": "b", "location": "h2.d1", "size_tb": 4}]"#;
    /// let mut rules = RulesFile::default();
    /// let sheet = Topology::new(read_services(list, rules.list_options())?)?;
    /// rules.store_sizes(&sheet)?;
    /// assert_eq!(serde_json::to_string(&rules)?, r#"{"size":{"a":"1 TB","b":"4 TB"}}"#);
    ///
    /// let setup = rules.setup(&sheet.without_sizes(), PrefixMapping::new(Digits::MAX))?;
    /// assert_eq!(setup.topology.sizes(), sheet.sizes());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn store_sizes(&mut self, cluster: &Topology) -> Result<(), InputError> {
        self.require_listed_sizes(cluster)?;
        let filled =
            has_blank_weights(cluster).then(|| self.with_stored_sizes(cluster)).transpose()?;
        let cluster = filled.as_ref().unwrap_or(cluster);
        // A list of sizes need not have the locations that the rules name, so no name is an error here.
        let naming = Naming { cluster, mapping: None };
        let names = self.drained.iter().chain(&self.held).chain(self.weight.keys());
        let names = names.flat_map(|name| naming.expand(name));
        let exempt: BTreeSet<_> =
            names.flat_map(|name| naming.services_named(&name).unwrap_or_default()).collect();
        let others = cluster.numbered().filter(|(index, _)| !exempt.contains(index));
        if let Some(error) = others.map(|(_, service)| service).find_map(Service::size_error) {
            return Err(error.about_size());
        }
        // Stored sizes count as written with their unit, so no later review would warn.
        if let Some((reason, _)) = cluster.mixed_units(|_| true) {
            return Err(InputError::new(reason).with_hint("write each size with its unit"));
        }

        let mut sizes = cluster.sizes();
        for service in cluster.services().iter().filter(|service| service.lacks_size()) {
            let stored = self.size.get(service.address());
            if let Some(&size) = stored.filter(|size| size.unit == service.weight_unit()) {
                sizes.insert(service.address().to_owned(), size);
            }
        }
        if !sizes.is_empty() {
            let is_changed = |service: &Service| {
                let Some(new) = sizes.get(service.address()) else { return false };
                stored(&self.size, service).and_then(|old| old.in_unit(new.unit))
                    != Some(new.number)
            };
            let changed = cluster.services().iter().map(is_changed).collect_vec();
            self.end_weights(naming, &changed);
            self.size = sizes;
        }
        Ok(())
    }

    /// Takes the weights of some services back. Others with the same entry get one for their address.
    fn end_weights(&mut self, naming: Naming<'_>, is_ended: &[bool]) {
        let weights = |file: &Self| {
            let mut weights = file.expanded(naming).weight;
            weights.retain(|name, _| naming.services_named(name).is_ok());
            (naming.by_service(&weights).unwrap_or_default(), weights)
        };
        let (before, names) = weights(self);
        let has_ended = |name: &String| {
            naming
                .services_named(name)
                .unwrap_or_default()
                .iter()
                .any(|service| is_ended[service.index()])
        };
        if !names.keys().any(has_ended) {
            return;
        }
        self.weight = self.expanded(naming).weight;
        self.weight.retain(|name, _| !(names.contains_key(name) && has_ended(name)));

        let (after, _) = weights(self);
        for (service, old, new, is_ended) in
            izip!(naming.cluster.services(), before, after, is_ended)
        {
            if let Some(old) = old.filter(|_| old != new && !is_ended) {
                self.weight.insert(service.address().to_owned(), old);
            }
        }
    }

    /// The cluster with the stored sizes, unless it has weights that are no sizes, and no blank one. Its own sizes are
    /// newer, so they stay. If there are any sizes, a service without one is marked.
    pub(super) fn with_stored_sizes(&self, cluster: &Topology) -> Result<Topology, InputError> {
        if self.size.is_empty() {
            self.require_listed_sizes(cluster)?;
        }
        let has_sizes = cluster.services().iter().any(Service::has_size);
        let needs_size = |service: &Service| {
            let has_bad_cell = match service.weight_origin() {
                WeightOrigin::Absent => {
                    self.size.is_empty() && self.weight_units().next().is_none()
                }
                origin => matches!(origin, WeightOrigin::BadCell(_)),
            };
            !(service.has_own_weight() || service.is_imagined() || (has_sizes && has_bad_cell))
        };
        let knows_sizes = !self.size.is_empty() || self.weight_units().next().is_some();
        let takes_sizes =
            has_sizes || (knows_sizes && (!has_own_weights(cluster) || has_blank_weights(cluster)));
        if !takes_sizes || !cluster.services().iter().any(needs_size) {
            return Ok(cluster.clone());
        }

        let unit = if has_sizes { cluster.weight_unit() } else { self.stored_unit() };
        Ok(cluster.clone().with_edited(|services| {
            for service in services.iter_mut().filter(|service| needs_size(service) || !has_sizes) {
                match stored(&self.size, service)
                    .and_then(|&size| Some((size.in_unit(unit)?, size)))
                {
                    _ if service.is_imagined() => continue,
                    _ if service.has_own_weight() => {
                        service.set_number(service.unscaled_weight(), WeightOrigin::BareSize);
                    }
                    Some((number, size)) => service.set_number(number, WeightOrigin::of(size)),
                    None => service.unset_number(WeightOrigin::NoSize),
                }
                service.set_weight_unit(unit);
            }
            scale_weights(services);
        }))
    }

    /// The unit that all stored sizes have, or else that of a column with their units.
    fn stored_unit(&self) -> Option<Unit> {
        if self.size.is_empty() {
            return Some(Unit::common(self.weight_units()));
        }
        let units = self.size.values().map(|size| size.unit);
        units.clone().all_equal_value().unwrap_or_else(|_| Some(Unit::common(units.flatten())))
    }

    /// The units of the weights that have one, and so are sizes.
    fn weight_units(&self) -> impl Iterator<Item = Unit> {
        self.weight.values().filter_map(|weight| weight.unit)
    }

    /// Fails if the file names a key with the weights, and no service has one.
    fn require_listed_sizes(&self, cluster: &Topology) -> Result<(), InputError> {
        let are_all_planned = cluster.services().iter().all(Service::is_imagined);
        if self.weight_from.is_none() || has_own_weights(cluster) || are_all_planned {
            return Ok(());
        }
        let error = cluster.services().iter().find_map(Service::reason_for_no_size);
        let error = error.as_ref().map(InputError::about_size);
        let error = error.unwrap_or_else(|| {
            InputError::new("no service has a weight")
                .with_hint("read the list with `RulesFile::list_options`")
        });
        Err(error.about(RuleKey::WeightFrom))
    }
}

fn has_blank_weights(cluster: &Topology) -> bool {
    cluster.services().iter().any(|service| *service.weight_origin() == WeightOrigin::Blank)
}

fn has_own_weights(cluster: &Topology) -> bool {
    cluster.services().iter().any(Service::has_own_weight)
}
