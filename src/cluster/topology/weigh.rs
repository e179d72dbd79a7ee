//! The edits of a topology that only rules files and reviews make.

use std::sync::Arc;

use itertools::Itertools;

use super::{Topology, service_label};
use crate::cluster::{Service, ServiceIndex, WeightOrigin};
use crate::util::Shown;

/// Sizes that differ by this factor are likely in different units.
const OTHER_UNIT: u128 = 100;

impl Topology {
    /// Says that two of the services which `counts` accepts seem to have sizes in different units, if
    /// so. Also returns them. Sizes that were written with their units are as they are meant.
    pub(crate) fn mixed_units(
        &self,
        counts: impl Fn(&Service) -> bool,
    ) -> Option<(String, [&Service; 2])> {
        let sized = self.services().iter().filter(|service| service.has_size() && counts(service));
        let (small, large) =
            sized.minmax_by_key(|service| service.unscaled_weight()).into_option()?;
        let [low, high] = [small, large].map(Service::unscaled_weight);
        let is_bare = |service: &Service| *service.weight_origin() == WeightOrigin::BareSize;
        if !high.is_times(OTHER_UNIT, low) || !(is_bare(small) || is_bare(large)) {
            return None;
        }
        let [first, second] = [small, large].map(|service| Shown(service_label(service.address())));
        let text = format!(
            "the sizes seem to have different units: {first} has {low}, and {second} has {high}"
        );
        Some((text, [small, large]))
    }

    /// Gives the weights of old services to their replacements, unless these have their own. If the
    /// old weights differ, the services are paired in the order of their locations.
    pub(crate) fn with_inherited_weights(
        mut self,
        old: &[ServiceIndex],
        new: &[ServiceIndex],
    ) -> Self {
        let old = self.sorted_by_location(old);
        let new = self.sorted_by_location(new);
        let old_services: Vec<_> = old.iter().map(|&service| self.at(service).clone()).collect();
        let are_weights_equal = old_services.array_windows().all(|[a, b]| a.weight() == b.weight());
        // Without pairs, it is unknown which weight belongs to which replacement.
        if !are_weights_equal && old.len() != new.len() {
            return self;
        }

        // Equal weights repeat, so they serve any number of replacements.
        for (replacement, old_service) in new.into_iter().zip(old_services.iter().cycle()) {
            let service = &mut Arc::make_mut(&mut self.services)[replacement.index()];
            if !service.has_own_weight() {
                *service = service.clone().with_weight_of(old_service);
            }
        }
        self
    }

    fn sorted_by_location(&self, services: &[ServiceIndex]) -> Vec<ServiceIndex> {
        let mut sorted = services.to_vec();
        sorted.sort_by_key(|&service| self.place(service));
        sorted
    }
}
