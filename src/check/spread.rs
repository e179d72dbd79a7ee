//! How evenly the replicas of each base are spread over the domains.
//!
//! In the order of their locations, the replicas of a base in one domain are neighbours. So a
//! comparison of each replica with the previous one counts them at all levels.

use std::array;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Serialize, Serializer};

use super::shape::Path;
use crate::cluster::{Base, Level, Rules, Topology};
use crate::mapping::{PrefixMapping, with_rows};
use crate::placement::Shares;
use crate::util::{Brief, MappingIndex, Place, debug_struct, serialize_object};

/// The bases of a mapping whose replicas are closer together than those of a bootstrap.
///
/// - A base is *crowded* if it has more replicas in a domain than the [even cap](Rules::spread).
///   The loss of this domain can stop it, although it would stop no base of a bootstrap.
/// - A base is *confined* at a level if all its replicas that are up are in one domain. The loss of
///   this domain is more than an outage: it leaves no copy of the base.
///
/// Serializes as an object with the number `crowded`, and the numbers `confined` by level. The list
/// of the crowded bases is left out.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// let service = |name: &str| Service::new(name, format!("{}.r.{name}.d", &name[..1]).parse().unwrap());
/// let sites = Topology::new(["a1", "a2", "b1", "b2"].map(service))?;
/// // The loads are even, but each base is in one site.
/// let digits = Digits::try_from(1)?;
/// let rows = digits.bases().zip([["a1", "a2"], ["b1", "b2"]].into_iter().cycle());
/// let mapping = PrefixMapping::from_rows(digits, rows)?;
/// let rules = Rules::new(2)?;
/// let spread = mapping.spread(&sites, rules);
/// assert_eq!((spread.crowded().len(), spread.confined(Level::Site)), (16, 16));
///
/// // A rebalance gives each base one replica in each site.
/// let plan = mapping.rebalance(&sites, &RebalanceOptions::new(rules))?;
/// let after = mapping.apply(&plan)?;
/// assert_eq!((plan.moves(), after.spread(&sites, rules).confined(Level::Site)), (16, 0));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Spread {
    pub(super) crowded: Vec<Base>,
    confined: [u64; 4],
}

impl fmt::Debug for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Spread { crowded: Brief(crowded), confined } }
    }
}

impl Spread {
    /// The crowded bases, ascending. There are none if the topology can't satisfy the rules, since
    /// there are no even caps then.
    #[must_use]
    pub fn crowded(&self) -> &[Base] {
        &self.crowded
    }

    /// The number of bases that are confined to one domain of a level. If it is 0, the loss of any
    /// such domain leaves a replica to every base that has one up.
    #[must_use]
    pub const fn confined(&self, level: Level) -> u64 {
        self.confined[level.index()]
    }
}

impl Serialize for Spread {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let confined = Level::ALL.map(|level| (level, self.confined(level)));
        serialize_object!(serializer, {
            crowded: self.crowded.len(),
            confined: BTreeMap::from(confined),
        })
    }
}

/// A service with the caps of its domains.
#[derive(Debug, Clone, Copy)]
struct CappedService {
    path: Path,
    /// By level.
    caps: [u16; 4],
    is_up: bool,
}

/// The services of a topology, by place.
pub(super) struct CappedServices<'a> {
    topology: &'a Topology,
    services: Vec<CappedService>,
}

impl<'a> CappedServices<'a> {
    /// With the even caps. `shares` is `None` if the rules can't be satisfied.
    pub(super) fn even(topology: &'a Topology, rules: Rules, shares: Option<&Shares>) -> Self {
        let caps = shares.map(|shares| Level::ALL.map(|level| shares.even_caps(level, rules)));
        Self::new(topology, &caps.unwrap_or_default())
    }

    /// `caps` are by level and domain. They are empty for a level without any.
    pub(super) fn new(topology: &'a Topology, caps: &[Vec<u16>; 4]) -> Self {
        let capped = |&service| CappedService {
            path: Path::of(topology, service),
            caps: Level::ALL.map(|level| {
                let domain = topology.domain_at(level, service);
                caps[level.index()].get(domain).copied().unwrap_or(u16::MAX)
            }),
            is_up: topology.at(service).is_up(),
        };
        Self { topology, services: topology.by_location().iter().map(capped).collect() }
    }

    fn at(&self, place: Place) -> CappedService {
        self.services[place.index()]
    }

    /// Finds the bases that exceed these caps, and counts the confined bases.
    pub(super) fn spread(&self, mapping: &PrefixMapping) -> Spread {
        let name_places = self.topology.locate(mapping.boxed_names());
        let quick_test = QuickTest::new(self, &name_places);

        let mut crowded = Vec::new();
        // The number of bases by the number of levels at which they are confined.
        let mut by_depth = [0; 5];
        let mut examined = 0;
        let mut places = Vec::new();
        let mut examine = |index: usize| {
            examined += 1;
            locate(mapping.row(index), &name_places, &mut places);
            if self.is_crowded(&places)
                && let Some(base) = mapping.digits().base(index)
            {
                crowded.push(base);
            }
            if let Some(depth) = self.confined_levels(&places) {
                by_depth[depth] += 1;
            }
        };
        with_rows!(mapping, rows => quick_test.for_each_failing(rows, &mut examine));
        by_depth[quick_test.depth] += mapping.num_bases() as u64 - examined;

        // A base that is confined at a level is also confined at all coarser levels.
        let confined = Level::ALL.map(|level| by_depth[level.index() + 1..].iter().sum());
        Spread { crowded, confined }
    }

    /// The number of levels at which the services that are up are all in one domain. `None` if no
    /// service is up. The places are ascending.
    #[inline]
    fn confined_levels(&self, places: &[Place]) -> Option<usize> {
        let services = places.iter().map(|&place| self.at(place));
        let mut up = services.filter(|service| service.is_up);
        // A domain that has the first and the last service has all services between them.
        let first = up.next()?;
        let last = up.next_back().unwrap_or(first);
        Some(last.path.depth(first.path))
    }

    /// Whether ascending places exceed a cap.
    fn is_crowded(&self, places: &[Place]) -> bool {
        // By level, the number of replicas before the current one in its domain.
        let mut earlier = [0; 4];
        places.array_windows().any(|pair| {
            let [previous, current] = pair.map(|place| self.at(place));
            let depth = current.path.depth(previous.path);
            // At the levels that the two don't share, the current replica begins a new domain.
            earlier = array::from_fn(|level| if level < depth { earlier[level] + 1 } else { 0 });
            (0..depth).any(|level| earlier[level] >= current.caps[level])
        })
    }
}

/// A quick test for the usual base: its replicas are up, and in different domains of the coarsest
/// level that has several. No cap can crowd such a base.
struct QuickTest {
    /// The number of coarser levels. Each has only one domain, in which the base is confined.
    depth: usize,
    /// The maximum number of replicas that the caps of these coarser levels allow.
    max_replicas: usize,
    /// For each name, a bit for its domain. 0 if it is unknown or down. Domains can share a bit,
    /// which only makes more bases fail the test.
    bits: Vec<u64>,
}

impl QuickTest {
    fn new(capped: &CappedServices<'_>, name_places: &[Place]) -> Self {
        let topology = capped.topology;
        let is_divided = |level: &Level| topology.domains(*level).len() > 1;
        let level = Level::ALL.into_iter().find(is_divided).unwrap_or(Level::Volume);
        let depth = level.index();

        // All services are in the same domains of the coarser levels, so any service has the caps.
        let any_service = capped.services.first();
        let lowest_cap = any_service.and_then(|service| service.caps[..depth].iter().min());
        let max_replicas = lowest_cap.map_or(usize::MAX, |&cap| cap.into());

        let domain_bit = |place: &Place| match topology.by_location().get(place.index()) {
            Some(&service) if topology.at(service).is_up() => {
                1 << (topology.domain_at(level, service) % 64)
            }
            _ => 0,
        };
        Self { depth, max_replicas, bits: name_places.iter().map(domain_bit).collect() }
    }

    /// Passes the index of each row that fails the test to `examine`.
    fn for_each_failing<'a>(
        &self,
        rows: impl Iterator<Item = &'a [MappingIndex]>,
        examine: &mut dyn FnMut(usize),
    ) {
        let failing = rows.enumerate().filter(|(_, row)| !self.passes(row));
        failing.for_each(|(index, _)| examine(index));
    }

    #[inline]
    fn passes(&self, row: &[MappingIndex]) -> bool {
        let mut seen_bits = 0;
        // An empty cell, or a name that is unknown or down, adds no bit and so fails the test.
        let adds_bit = |name: &MappingIndex| {
            let earlier_bits = seen_bits;
            seen_bits |= self.bits.get(name.index()).copied().unwrap_or(0);
            seen_bits != earlier_bits
        };
        // A single replica is confined at all levels, not only at the coarser ones.
        (2..=self.max_replicas).contains(&row.len()) && row.iter().all(adds_bit)
    }
}

/// Stores the places of the known services of a row, ascending and without repeats.
#[inline]
fn locate(row: &[MappingIndex], name_places: &[Place], places: &mut Vec<Place>) {
    places.clear();
    places.extend(row.iter().map(|name| name_places[name.index()]).filter(|place| place.is_some()));
    if !places.is_sorted_by(|a, b| a < b) {
        places.sort_unstable();
        places.dedup();
    }
}
