//! The simpler forms of an instance. A failing test tries them to find its smallest case.

use itertools::Itertools;
use meta0::{PrefixMapping, Service, Tolerance};

use super::Instance;
use crate::notation;

impl Instance {
    /// The instances that are one step simpler, the largest steps first.
    pub(super) fn simpler(&self) -> Vec<Self> {
        let mut all = self.with_fewer_bases();
        all.extend(self.with_fewer_services());
        all.extend(self.mapping.names().map(|name| self.without_replicas_on(name)));
        all.push(self.with_plain_services());
        all.extend(self.with_fewer_max_loads());
        all.extend(self.with_fewer_named_caps());
        all.extend(self.picks.simpler().into_iter().map(|picks| Self { picks, ..self.clone() }));
        all.extend(self.with_simpler_rules());
        all.push(Self { tolerance: Tolerance::ZERO, ..self.clone() });
        all.retain(|simpler| simpler != self);
        all
    }

    /// Each sixteenth of the bases, as a mapping with one digit less.
    fn with_fewer_bases(&self) -> Vec<Self> {
        let Some(digits) = self.mapping.digits().get().checked_sub(1) else { return Vec::new() };
        let digits = notation::digits(digits);
        let count = digits.count();
        let part = |first: usize| {
            let rows = self.mapping.iter().skip(first).map(|(_, row)| row);
            let mapping = PrefixMapping::from_rows(digits, digits.bases().zip(rows)).unwrap();
            Self { mapping, picks: self.picks.clone().of_bases(first, count), ..self.clone() }
        };
        (0..self.mapping.num_bases()).step_by(count).map(part).collect()
    }

    fn with_fewer_services(&self) -> Vec<Self> {
        let services = self.topology.services();
        if services.len() <= 1 {
            return Vec::new();
        }
        let subsets = services.iter().cloned().combinations(services.len() - 1);
        subsets.map(|subset| self.with_services(subset)).collect()
    }

    fn without_replicas_on(&self, name: &str) -> Self {
        let rows = self.mapping.iter();
        let rows = rows.map(|(base, row)| (base, row.filter(|other| *other != name)));
        let mapping = PrefixMapping::from_rows(self.mapping.digits(), rows).unwrap();
        Self { mapping, ..self.clone() }
    }

    /// Services keep only their address and location, unless the mapping uses their ID.
    fn with_plain_services(&self) -> Self {
        let plain = |service: &Service| {
            if service.id().is_some_and(|id| self.mapping.names().contains(id)) {
                service.clone()
            } else {
                Service::new(service.address(), service.location().clone())
            }
        };
        self.with_services(self.topology.services().iter().map(plain).collect())
    }

    fn with_fewer_max_loads(&self) -> Vec<Self> {
        let services = self.topology.services();
        let without_max_load = |index: usize| {
            let mut services = services.to_vec();
            services[index] = services[index].clone().with_max_load(None);
            self.with_services(services)
        };
        let limited = services.iter().positions(|service| service.max_load().is_some());
        limited.map(without_max_load).collect()
    }

    fn with_fewer_named_caps(&self) -> Vec<Self> {
        let without_cap = |name: &str| {
            let others = self.topology.at_most().filter(|(other, _)| *other != name);
            Self { topology: self.topology.with_at_most(others).unwrap(), ..self.clone() }
        };
        self.topology.at_most().map(|(name, _)| without_cap(name)).collect()
    }

    fn with_simpler_rules(&self) -> Vec<Self> {
        let replicas = self.rules.replicas();
        let candidates = [
            Ok(notation::rules(replicas, 1)),
            Ok(self.rules.spread(false)),
            self.rules.with_replicas(replicas - 1),
        ];
        candidates.into_iter().flatten().map(|rules| Self { rules, ..self.clone() }).collect()
    }

    fn with_services(&self, services: Vec<Service>) -> Self {
        let topology = notation::with_services(&self.topology, services);
        let picks = self.picks.clone().within(&topology);
        Self { topology, picks, ..self.clone() }
    }
}
