//! The rules that name parts of a cluster: caps of single domains, and maximum loads of services.
//!
//! [`Rules`] are a small value without names, so these two belong to the topology.

use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU32};
use std::sync::Arc;

use super::{Domain, Topology, TopologyError};
use crate::cluster::location::Level;
use crate::cluster::rules::Rules;
use crate::cluster::{Service, ServiceIndex};
use crate::util::bisect;

/// The caps of single domains.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct NamedCaps {
    /// A name stays here while no domain has it, and applies to a domain that joins.
    by_name: BTreeMap<Box<str>, NonZeroU16>,
    /// By level and domain. Empty for a level without such caps.
    by_domain: [Vec<Option<NonZeroU16>>; 4],
}

impl Topology {
    /// The same topology with caps for single domains: the maximum number of replicas of a base in
    /// each. They replace those that it had.
    ///
    /// The names are those of [`Domain::name`]. If [`Rules`] have a cap for the same domain, the
    /// smaller one counts. Edits of the topology keep the caps, and so does serde.
    ///
    /// # Errors
    ///
    /// [`TopologyError::NotFound`] with all names that no domain has.
    ///
    /// # Examples
    ///
    /// Each base has its majority in the main site:
    ///
    /// ```
    /// use meta0::reports::Shares;
    /// use meta0::{Digits, Level, Rules, Service, Topology};
    ///
    /// let location = |n: usize| format!("{}.r.h{n}.d", ["main", "backup"][n % 2]).parse().unwrap();
    /// let topology = Topology::new((0..8).map(|n| Service::new(format!("s{n}"), location(n))))?;
    /// let topology = topology.with_at_most([("main", 2.try_into().unwrap()), ("backup", 1.try_into().unwrap())])?;
    /// assert!(topology.at_most().map(|(name, cap)| (name, cap.get())).eq([("backup", 1), ("main", 2)]));
    ///
    /// let shares = Shares::new(&topology, Digits::try_from(2)?, Rules::new(3)?)?;
    /// assert!(shares.domain_bands(Level::Site).map(|band| band.ceil).eq([256, 512]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_at_most(
        &self,
        caps: impl IntoIterator<Item = (impl AsRef<str>, NonZeroU16)>,
    ) -> Result<Self, TopologyError> {
        let caps = caps.into_iter().map(|(name, cap)| (name.as_ref().into(), cap));
        let capped = self.clone().with_named_caps(caps.collect());

        // `at_most` has only the caps whose domain exists.
        let mut unknown = capped.caps.by_name.clone();
        for (name, _) in capped.at_most() {
            unknown.remove(name);
        }
        if !unknown.is_empty() {
            let names = unknown.into_keys().map(String::from).collect();
            return Err(TopologyError::NotFound { names });
        }
        Ok(capped)
    }

    /// The caps of [`Topology::with_at_most`]. They ascend by level, then by location.
    pub fn at_most(&self) -> impl Iterator<Item = (&str, NonZeroU16)> + Clone {
        Level::ALL.into_iter().flat_map(move |level| {
            let domains = self.domains(level).iter().zip(&self.caps.by_domain[level.index()]);
            domains.filter_map(|(domain, cap)| cap.map(|cap| (domain.name(), cap)))
        })
    }

    /// Replaces the caps of single domains. Unknown names have no effect.
    pub(crate) fn with_named_caps(mut self, by_name: BTreeMap<Box<str>, NonZeroU16>) -> Self {
        // Without a change, the caps stay shared, which `has_places_of` looks at.
        if by_name.is_empty() && self.caps.by_name.is_empty() {
            return self;
        }
        let by_domain = Level::ALL.map(|level| {
            let cap_of = |domain: &Domain| by_name.get(domain.name()).copied();
            let caps: Vec<_> = self.domains(level).iter().map(cap_of).collect();
            if caps.iter().any(Option::is_some) { caps } else { Vec::new() }
        });
        self.caps = Arc::new(NamedCaps { by_name, by_domain });
        self
    }

    /// The caps of single domains, with those whose domain is absent.
    pub(crate) fn named_caps(&self) -> &BTreeMap<Box<str>, NonZeroU16> {
        &self.caps.by_name
    }

    /// Whether a domain of a level has a cap of its own.
    pub(crate) fn has_named_caps(&self, level: Level) -> bool {
        !self.caps.by_domain[level.index()].is_empty()
    }

    /// The cap of a single domain, if it has one. A cap of `replicas` or more is no rule, as in
    /// [`Rules::at_most`].
    #[inline]
    pub(crate) fn named_cap(&self, rules: Rules, level: Level, domain: usize) -> Option<u16> {
        let cap = self.caps.by_domain[level.index()].get(domain).copied().flatten();
        cap.map(NonZeroU16::get).filter(|&cap| cap < rules.replicas())
    }

    /// The cap of each domain of a level: its own or that of the rules, whichever is smaller.
    pub(crate) fn caps(&self, rules: Rules, level: Level) -> impl Fn(usize) -> u16 {
        let level_cap = rules.stated_cap(level);
        move |domain| match self.named_cap(rules, level, domain) {
            Some(named_cap) => named_cap.min(level_cap),
            None => level_cap,
        }
    }

    /// Whether a service has a [maximum load](crate::Service::with_max_load), or its disk limits it.
    pub(crate) fn has_max_loads(&self) -> bool {
        self.services.iter().any(|service| service.maximum().is_some())
    }

    /// Whether the disk of an available service is full below this load.
    pub(crate) fn has_disk_limit_below(&self, load: u64) -> bool {
        let available = self.services.iter().filter(|service| service.is_available());
        available.filter_map(Service::disk_limit).any(|limit| u64::from(limit.get()) < load)
    }

    /// Whether the load of a closed service limits its share.
    pub(crate) fn has_closed_loads(&self) -> bool {
        self.services.iter().any(|service| service.closed_at().is_some())
    }

    /// The [closed](Service::is_closed) services, ascending by address.
    pub(crate) fn closed(&self) -> impl Iterator<Item = ServiceIndex> + '_ {
        self.numbered().filter(|(_, service)| service.is_closed()).map(|(index, _)| index)
    }

    pub(crate) fn has_closed(&self) -> bool {
        self.closed().next().is_some()
    }

    pub(crate) fn without_max_loads(&self) -> Self {
        self.with_each(self.by_location(), |service| {
            service.with_common_max_load(None).with_disk_limit_raised(None)
        })
    }

    /// The same topology, in which all maximum loads below `least` rise to it, also the limits of the disks.
    pub(crate) fn with_max_loads_raised(&self, least: u64) -> Self {
        let raise = |service: Service| service.with_disk_limit_raised(Some(as_max_load(least)));
        self.with_stated_max_loads_raised(least).with_each(self.by_location(), raise)
    }

    /// The same for the stated maximum loads alone.
    pub(crate) fn with_stated_max_loads_raised(&self, least: u64) -> Self {
        let least = as_max_load(least);
        let raised = self.with_each(self.by_location(), |service| {
            let max_load = service.max_load().map(|max_load| max_load.max(least));
            service.with_common_max_load(max_load)
        });
        match &self.joining {
            Some(_) => raised.with_joining_rules(self.joining_rules().with_max_loads_raised(least)),
            None => raised,
        }
    }

    /// The smallest number to which all lower maximum loads have to rise, so that `fits` accepts
    /// the topology. `fits` must reject `self`, and accept a maximum of `bases`.
    pub(crate) fn smallest_max_load(&self, bases: usize, fits: impl Fn(&Self) -> bool) -> u64 {
        // No maximum load is below 1, so a rise to 1 leaves the rejected topology.
        bisect(1, bases as u64, |load| fits(&self.with_max_loads_raised(load)))
    }
}

fn as_max_load(load: u64) -> NonZeroU32 {
    NonZeroU32::new(load.try_into().unwrap_or(u32::MAX)).unwrap_or(NonZeroU32::MIN)
}
