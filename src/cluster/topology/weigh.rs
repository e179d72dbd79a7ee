//! The edits of a topology that only rules files and reviews make.

use std::sync::Arc;

use super::Topology;
use crate::cluster::{Service, ServiceIndex};

impl Topology {
    /// Whether the topology has the caps, the weights or the maximum loads of a rules file.
    pub(crate) fn has_rules(&self) -> bool {
        self.joining.is_some() || !self.named_caps().is_empty()
    }

    /// The topology with a value set in each service. `values` are in the order of the services.
    pub(crate) fn with_values<T>(
        mut self,
        values: &[T],
        set: impl Fn(Service, &T) -> Service,
    ) -> Self {
        let services = Arc::unwrap_or_clone(self.services).into_iter().zip(values);
        self.services = Arc::new(services.map(|(service, value)| set(service, value)).collect());
        self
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
        let are_weights_equal =
            old_services.windows(2).all(|pair| pair[0].weight() == pair[1].weight());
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
