//! Explains why a service or domain has its load.

use std::cmp::Reverse;
use std::fmt;

use serde::Serialize;

use super::share::{Portion, decimal};
use super::{Context, ServiceState};
use crate::cluster::{Base, Domain, Level, Ratio, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, distinct};
use crate::options::RebalanceOptions;
use crate::placement::Band;
use crate::planner::{RebalanceError, Selection};
use crate::util::{Brief, Shown, debug_struct, padded, plural};

/// The maximum number of partners that are printed.
const SHOWN_PARTNERS: usize = 8;

/// Why a service, or all services at a location, have their load.
///
/// Made by [`PrefixMapping::explain_load`]. Prints as a few lines. Serializes as an object with
/// `name`, `level`, `state`, `load`, `unavailable`, `share`, `band`, `portions`, `bases` and
/// `partners`.
///
/// # Examples
///
/// ```
/// use meta0::{
///     BootstrapOptions, Digits, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
/// };
///
/// let places = ["r1.h1.d1", "r1.h1.d2", "r2.h1.d1", "r2.h2.d1", "r3.h1.d1"];
/// let service = |(n, place): (usize, &&str)| Service::new(format!("s{n}"), place.parse().unwrap());
/// let topology = Topology::new(places.iter().enumerate().map(service))?;
/// // Racks get equal loads, but a service can't hold a base twice.
/// let rules = Rules::new(4)?.at_most(Level::Host, 2)?.level(Level::Rack);
/// let digits = Digits::try_from(1)?;
/// let mapping = PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules))?;
///
/// let load = mapping.explain_load(&topology, "s4", &RebalanceOptions::new(rules))?;
/// assert_eq!((load.load, load.band.map(|band| band.ceil)), (16, Some(16)));
/// assert_eq!(
///     load.portions[0].to_string(),
///     "3 racks share 64 replicas: 21.3 each. Here the share is 16, since rack r3 already has every base"
/// );
/// // Every base is on s4, so all bases of each other service are also on s4.
/// assert!(load.partners.iter().all(|partner| partner.bases == 12));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ExplainedLoad {
    /// The address of the service, or the location.
    pub name: String,
    /// The level of the location, if it is a domain.
    ///
    /// `None` for a service, and for a name with which locations of different lengths begin.
    pub level: Option<Level>,
    /// The state of the service. `None` for a location.
    pub state: Option<ServiceState>,
    /// The number of replicas on the service or at the location.
    pub load: u64,
    /// The number of these replicas that don't count for the band of a domain, since their services
    /// are unavailable. 0 for a service, and for a location that is not a domain.
    pub unavailable: u64,
    /// The fair share. For a location, it is the sum of the shares of its services.
    pub share: Ratio,
    /// The band. `None` for a location that is not a domain.
    pub band: Option<Band>,
    /// The steps in which the share was computed.
    ///
    /// For a service, these are the share of its domain of the rules' [level](crate::Rules::level),
    /// and the part of the service in it, if the domain has other services. For a location, these
    /// are the shares of the domains of this level that are in it or around it, each different
    /// share once. There are none without a share.
    pub portions: Vec<Portion>,
    /// The bases with replicas on the service or at the location, ascending.
    pub bases: Vec<Base>,
    /// The other services that hold some of these bases, starting with those that hold the most.
    pub partners: Vec<Partner>,
}

impl fmt::Debug for ExplainedLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => ExplainedLoad {
            name, level, state, load, unavailable, share, band, portions, bases: Brief(bases),
            partners: Brief(partners),
        }}
    }
}

/// Another service that holds some of the same bases.
///
/// Prints as `10.0.0.2:6001 (12)`. Serializes as an object with `addr` and `bases`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Partner {
    /// The address of the service, or its name in the mapping if the topology lacks it.
    #[serde(rename = "addr")]
    pub name: String,
    /// The number of the bases that it also holds.
    pub bases: usize,
}

impl PrefixMapping {
    /// Explains why a service or location has its load.
    ///
    /// `name` is an address, an ID, a location such as `paris.rack1`, or a name that only the
    /// mapping has. The options are those of the [rebalance](PrefixMapping::rebalance) in question.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance. It is also [`RebalanceError::UnknownService`] if nothing has the
    /// name, and [`RebalanceError::AmbiguousService`] if the name has two meanings.
    ///
    /// # Examples
    ///
    /// After two hosts have joined, an old host has 12 replicas, and a fair share of 8:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let explained = mapping.explain_load(&six_hosts, "host1", &RebalanceOptions::new(rules))?;
    /// assert_eq!(explained.load, 12);
    /// assert_eq!(explained.share.floor(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn explain_load(
        &self,
        topology: &Topology,
        name: &str,
        options: &RebalanceOptions,
    ) -> Result<ExplainedLoad, RebalanceError> {
        let context = Context::new(self, topology, options)?;
        let selected = Selection::new(&context.mapping, topology, &[name.to_owned()])?;
        let addresses = selected.names(&context.mapping, topology);
        let Holdings { load, bases, partners } = Holdings::of(&context.mapping, &addresses);
        let shares = selected.services.iter().map(|&service| context.share(service));
        let mut explained = ExplainedLoad {
            name: name.to_owned(),
            level: None,
            state: None,
            load,
            unavailable: 0,
            share: shares.fold(Ratio::ZERO, Ratio::plus),
            band: None,
            portions: Vec::new(),
            bases,
            partners,
        };

        if !selected.unknown.is_empty() {
            explained.state = Some(ServiceState::Unknown);
            explained.band = Some(Band::default());
        } else if let Some(service) = topology.find(name) {
            // The name may be an ID.
            topology.at(service).address().clone_into(&mut explained.name);
            explained.state = Some(context.state(service));
            explained.band = Some(context.band(service));
            explained.portions = Portion::for_service(&context, service);
        } else if let Some(domain) = domain_named(topology, name, &selected.services) {
            let domain_load = context.domain_load(domain.level(), selected.services[0]);
            explained.level = Some(domain.level());
            explained.band = domain_load.band;
            explained.unavailable = domain_load.unavailable;
            explained.portions = Portion::for_domain(&context, domain);
        }
        Ok(explained)
    }
}

/// The coarsest domain with this name and exactly these services. `None` without services.
fn domain_named<'a>(
    topology: &'a Topology,
    name: &str,
    services: &[ServiceIndex],
) -> Option<&'a Domain> {
    let &first = services.first()?;
    let domain_at = |level| &topology.domains(level)[topology.domain_at(level, first)];
    let mut domains = Level::ALL.into_iter().map(domain_at);
    domains.find(|domain| domain.name() == name && domain.members().len() == services.len())
}

/// What some services hold together.
struct Holdings {
    /// The number of their replicas.
    load: u64,
    bases: Vec<Base>,
    partners: Vec<Partner>,
}

impl Holdings {
    /// The holdings of the services with these ascending names.
    fn of(mapping: &PrefixMapping, names: &[&str]) -> Self {
        let is_selected: Vec<bool> =
            mapping.names().map(|name| names.binary_search(&name).is_ok()).collect();

        let mut load = 0;
        let mut bases = Vec::new();
        let mut shared_bases = vec![0; is_selected.len()];
        for (base, row) in mapping.digits().bases().zip(mapping.rows()) {
            let replicas = distinct(row).filter(|name| is_selected[name.index()]).count();
            if replicas == 0 {
                continue;
            }
            load += replicas as u64;
            bases.push(base);
            for name in distinct(row) {
                if !is_selected[name.index()] {
                    shared_bases[name.index()] += 1;
                }
            }
        }
        Self { load, bases, partners: partners(mapping, &shared_bases) }
    }
}

/// The services that share bases, those with the most first, and equal ones by name.
/// `shared_bases` has the number for each name of the mapping.
fn partners(mapping: &PrefixMapping, shared_bases: &[usize]) -> Vec<Partner> {
    let mut partners = Vec::new();
    for (name, &bases) in mapping.names().zip(shared_bases) {
        if bases > 0 {
            partners.push(Partner { name: name.to_owned(), bases });
        }
    }
    partners.sort_by_key(|partner| Reverse(partner.bases));
    partners
}

impl fmt::Display for Partner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, format_args!("{} ({})", Shown(&self.name), self.bases))
    }
}

impl fmt::Display for ExplainedLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", Shown(&self.name), plural(self.load, "replica"))?;
        if let Some(band) = self.band {
            write!(f, ", band {band}")?;
        }
        if self.unavailable > 0 {
            write!(f, ", {} of them on unavailable services", self.unavailable)?;
        }
        writeln!(f, ", share {}", decimal(self.share))?;

        for portion in &self.portions {
            writeln!(f, "{portion}")?;
        }

        if self.partners.is_empty() {
            return Ok(());
        }
        let count = self.partners.len();
        let shown: Vec<_> =
            self.partners.iter().take(SHOWN_PARTNERS).map(ToString::to_string).collect();
        let ellipsis = if count > SHOWN_PARTNERS { ", …" } else { "" };
        writeln!(f, "{count} partners: {}{ellipsis}", shown.join(", "))
    }
}
