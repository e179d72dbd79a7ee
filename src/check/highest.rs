//! The highest load for a weight: where it is, and how it compares with the other loads.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::CheckReport;
use crate::cluster::{DecimalWeight, Level, Ratio, Service, ServiceIndex, Topology, service_label};
use crate::util::{Brief, Shown, debug_struct, plural};

/// Loads count as equal if the lower one is at least this many percent of the higher one.
const EQUAL: u64 = 95;

/// The highest load for a weight. The services with this load fill up first, so only more space
/// next to them lowers it. [`CheckReport::highest_load`] finds it.
///
/// # Examples
///
/// ```
/// use meta0::reports::Ratio;
/// use meta0::{BootstrapOptions, CheckOptions, Level, PrefixMapping, Rules, Service, Topology};
///
/// let service = |name: &str| Service::new(name, format!("{}.r.{name}.d", &name[..1]).parse().unwrap());
/// let cluster = Topology::new(["a1", "a2", "a3", "a4", "b1"].map(service))?;
/// let rules = Rules::new(2)?.at_most(Level::Site, 1)?;
/// let mapping = PrefixMapping::bootstrap(&cluster, 2.try_into()?, &BootstrapOptions::new(rules))?;
///
/// let report = mapping.check(&cluster, &CheckOptions::new(rules));
/// let highest = report.highest_load(&cluster).unwrap();
/// assert_eq!((highest.bases, highest.ratio), (Ratio::whole(256), Ratio::whole(4)));
/// assert_eq!(highest.place.as_deref(), Some("site b"));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct HighestLoad {
    /// The service with this load. Of several, the first by location.
    pub service: ServiceIndex,
    /// The same for the lowest load above 0.
    pub lowest: ServiceIndex,
    /// The highest load, in bases for the weight `unit`.
    pub bases: Ratio,
    /// The power of ten that is next below the smallest weight, or 1. Planned services don't change
    /// it, so purchases can be compared.
    pub unit: u64,
    /// The highest load for a weight, divided by the lowest.
    pub ratio: Ratio,
    /// The services that are about as full as the fullest, ascending.
    pub services: Vec<ServiceIndex>,
    /// Their coarsest domains in words, such as `site paris`. `None` if all services are about as full.
    pub place: Option<String>,
    /// The domains in `place`, by level and location.
    pub(crate) domains: Vec<FullDomain>,
}

/// A domain whose services are about as full as the fullest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FullDomain {
    /// Such as `site paris`.
    pub(crate) name: String,
    pub(crate) level: Level,
    /// Its fullest service, and the load of this service for a weight.
    pub(crate) service: ServiceIndex,
    pub(crate) load: Ratio,
}

impl fmt::Debug for HighestLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => HighestLoad {
            service, lowest, bases, unit, ratio, services: Brief(services), place,
            domains: Brief(domains),
        }}
    }
}

impl CheckReport {
    /// The highest load for a weight. It depends only on the mapping and the weights. `topology` is that
    /// of the check. `None` if none of its services has a replica.
    #[must_use]
    pub fn highest_load(&self, topology: &Topology) -> Option<HighestLoad> {
        let known =
            self.loads().iter().filter_map(|load| Some((topology.find(&load.name)?, load.load)));
        HighestLoad::new(topology, known, 1)
    }
}

impl HighestLoad {
    /// Compares the loads of some services. They are below 2^40, and `rounding` is one replica if they
    /// are rounded, and 0 otherwise.
    pub(crate) fn new(
        topology: &Topology,
        loads: impl Iterator<Item = (ServiceIndex, u64)>,
        rounding: u64,
    ) -> Option<Self> {
        let weight = |service| u64::from(topology.at(service).weight().get());
        let per_weight = |&(service, load): &(ServiceIndex, u64)| Ratio::new(load, weight(service));
        let mut loads: Vec<_> = loads.filter(|&(_, load)| load > 0).collect();
        loads.sort_by_key(|&(service, _)| topology.place(service));

        // `max_by_key` takes the last of equals.
        let (service, load) = loads.iter().copied().rev().max_by_key(per_weight)?;
        let (lowest, lowest_load) = loads.iter().copied().min_by_key(per_weight)?;
        let least = Ratio::new(EQUAL * load, 100 * weight(service));
        let (fullest, others): (Vec<_>, Vec<(_, u64)>) = loads
            .iter()
            .partition(|&&(other, load)| per_weight(&(other, load + rounding)) >= least);

        let fullest: BTreeMap<_, _> = fullest
            .iter()
            .map(|&(service, load)| (service, per_weight(&(service, load))))
            .collect();
        let outside = others.iter().map(|&(service, _)| service).collect();
        let domains =
            if others.is_empty() { Vec::new() } else { full_domains(topology, &fullest, &outside) };

        let listed = topology.services().iter().filter(|service| !service.is_imagined());
        let unit = listed.map(Service::unscaled_weight).min().map_or(1, DecimalWeight::magnitude);
        Some(Self {
            service,
            lowest,
            bases: topology.at(service).own_part().share_of(load, unit),
            unit,
            ratio: Ratio::new(load * weight(lowest), lowest_load * weight(service)),
            services: fullest.into_keys().collect(),
            place: FullDomain::listed(&domains),
            domains,
        })
    }
}

/// The coarsest domains that have some of the `fullest` services, and none of those `outside`.
fn full_domains(
    topology: &Topology,
    fullest: &BTreeMap<ServiceIndex, Ratio>,
    outside: &BTreeSet<ServiceIndex>,
) -> Vec<FullDomain> {
    let mut left = fullest.clone();
    let mut domains = Vec::new();
    for level in Level::ALL {
        for domain in topology.domains(level).iter().filter(|domain| domain.name() != "-") {
            let members = topology.members(domain);
            if members.iter().any(|member| outside.contains(member)) {
                continue;
            }
            let loads = members.iter().filter_map(|member| left.remove_entry(member));
            if let Some((service, load)) = loads.max_by_key(|&(_, load)| load) {
                let name = format!("{level} {}", Shown(domain.name()));
                domains.push(FullDomain { name, level, service, load });
            }
        }
    }
    for (service, load) in left {
        let name = Shown(service_label(topology.at(service).address())).to_string();
        domains.push(FullDomain { name, level: Level::Volume, service, load });
    }
    domains
}

impl FullDomain {
    /// Some domains in words. Of many, only the first has its name. `None` if there is no domain.
    pub(crate) fn listed(domains: &[Self]) -> Option<String> {
        let names: Vec<_> = domains.iter().map(|domain| domain.name.as_str()).collect();
        Some(match names[..] {
            [] => return None,
            [name] => name.to_owned(),
            [first, second] => format!("{first} and {second}"),
            [first, second, third] => format!("{first}, {second} and {third}"),
            [first, ..] => format!("{first} and {}", plural(names.len() as u64 - 1, "other")),
        })
    }
}
