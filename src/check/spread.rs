//! How evenly the replicas of each base are spread over the domains.
//!
//! In the order of their locations, the replicas of a base in one domain are neighbours. So one look
//! at each replica and the one before it counts them at all levels.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};

use super::shape::Path;
use crate::cluster::{Base, Digits, Level, Rules, Topology};
use crate::mapping::{PrefixMapping, with_rows};
use crate::placement::Shares;
use crate::util::{MappingIndex, Place, serialize_object};

/// The bases of a mapping whose replicas are closer together than those of a bootstrap.
///
/// - A base is *crowded* if it has more replicas in a domain than the [even cap](Rules::spread). The
///   loss of this domain can stop it, although it would stop no base of a bootstrap.
/// - A base is *confined* at a level if all its replicas that are up are in one domain. The loss of
///   this domain is more than an outage: it leaves no copy of the base.
///
/// Serializes as an object with the number `crowded`, and the numbers `confined` by level.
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
/// let (mapping, rules) = (PrefixMapping::from_rows(digits, rows)?, Rules::new(2)?);
/// let spread = mapping.spread(&sites, rules);
/// assert_eq!((spread.crowded().len(), spread.confined(Level::Site)), (16, 16));
///
/// // Only the rule `spread` spends moves on this.
/// assert!(mapping.rebalance(&sites, &RebalanceOptions::new(rules))?.is_empty());
/// let plan = mapping.rebalance(&sites, &RebalanceOptions::new(rules.spread(true)))?;
/// let after = mapping.apply(&plan)?;
/// assert_eq!((plan.moves(), after.spread(&sites, rules).confined(Level::Site)), (16, 0));
/// assert_eq!(mapping.bases_more_crowded_than(&after, &sites, rules).len(), 16);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spread {
    pub(super) crowded: Vec<Base>,
    confined: [u64; 4],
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

impl PrefixMapping {
    /// Finds the crowded bases, and counts those that the loss of one domain would destroy.
    #[must_use]
    pub fn spread(&self, topology: &Topology, rules: Rules) -> Spread {
        CappedServices::even(topology, self.digits(), rules).spread(self)
    }

    /// The bases that have more replicas in a domain than its even cap, and than they have in
    /// another mapping; ascending. With the mapping before a plan, these are the bases that the plan
    /// crowds.
    ///
    /// If the other mapping has other digits, all its bases count as missing.
    #[must_use]
    pub fn bases_more_crowded_than(
        &self,
        other: &Self,
        topology: &Topology,
        rules: Rules,
    ) -> Vec<Base> {
        let services = CappedServices::even(topology, self.digits(), rules);
        let mut crowded = services.spread(self).crowded;
        if other.digits() != self.digits() {
            return crowded;
        }
        let places = [self, other].map(|mapping| topology.locate(mapping.boxed_names()));
        let (mut is, mut was) = (Vec::new(), Vec::new());
        crowded.retain(|base| {
            locate(self.row(base.index()), &places[0], &mut is);
            locate(other.row(base.index()), &places[1], &mut was);
            is.iter().any(|&place| {
                let CappedService { path, caps, .. } = services.at(place);
                (0..caps.len()).any(|level| {
                    let is_near = |other: &&Place| services.at(**other).path.depth(path) > level;
                    let count = |places: &[Place]| places.iter().filter(is_near).count();
                    count(&is) > count(&was).max(caps[level].into())
                })
            })
        });
        crowded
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
    /// With the even caps. There are none if the rules can't be satisfied.
    fn even(topology: &'a Topology, digits: Digits, rules: Rules) -> Self {
        let shares = Shares::new(topology, digits, rules);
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

    pub(super) fn spread(&self, mapping: &PrefixMapping) -> Spread {
        let name_places = self.topology.locate(mapping.boxed_names());
        let (mut crowded, mut places) = (Vec::new(), Vec::new());
        // The bases by the number of levels at which they are confined.
        let mut by_depth = [0; 5];
        let apart = Apart::new(self, &name_places);
        let mut others = 0;
        let mut examine = |index: usize| {
            others += 1;
            locate(mapping.row(index), &name_places, &mut places);
            if self.is_crowded(&places) {
                crowded.extend(mapping.digits().base(index));
            }
            let mut up = places.iter().map(|&place| self.at(place)).filter(|it| it.is_up);
            if let Some(first) = up.next() {
                by_depth[up.next_back().unwrap_or(first).path.depth(first.path)] += 1;
            }
        };
        with_rows!(mapping, rows => apart.for_each_other(rows, &mut examine));
        by_depth[apart.depth] += mapping.num_bases() as u64 - others;
        let confined = Level::ALL.map(|level| by_depth[level.index() + 1..].iter().sum());
        Spread { crowded, confined }
    }

    /// Whether ascending places exceed a cap.
    fn is_crowded(&self, places: &[Place]) -> bool {
        // By level, the replicas before the current one in its domain.
        let mut before = [0; 4];
        places.windows(2).any(|pair| {
            let CappedService { path, caps, .. } = self.at(pair[1]);
            let depth = path.depth(self.at(pair[0]).path);
            before = std::array::from_fn(|level| if level < depth { before[level] + 1 } else { 0 });
            (0..depth).any(|level| before[level] >= caps[level])
        })
    }
}

/// A quick test for the usual base: its replicas are up, and in different domains of the coarsest
/// level that has several. No cap can crowd it.
struct Apart {
    /// The number of levels above this one.
    depth: usize,
    /// The most replicas that the caps of these levels allow.
    most: usize,
    /// For each name, a bit for its domain. 0 if it is unknown or down. Domains can share a bit.
    bits: Vec<u64>,
}

impl Apart {
    fn new(services: &CappedServices<'_>, name_places: &[Place]) -> Self {
        let topology = services.topology;
        let is_divided = |level: &Level| topology.domains(*level).len() > 1;
        let level = Level::ALL.into_iter().find(is_divided).unwrap_or(Level::Volume);
        let caps = services.services.iter().take(1).flat_map(|it| &it.caps[..level.index()]);
        let bit = |place: &Place| {
            let service = *topology.by_location().get(place.index())?;
            topology.at(service).is_up().then(|| 1 << (topology.domain_at(level, service) % 64))
        };
        Self {
            depth: level.index(),
            most: caps.min().map_or(usize::MAX, |&cap| cap.into()),
            bits: name_places.iter().map(|place| bit(place).unwrap_or(0)).collect(),
        }
    }

    /// Passes the index of each row that fails the test to `show`.
    fn for_each_other<'a>(
        &self,
        rows: impl Iterator<Item = &'a [MappingIndex]>,
        show: &mut dyn FnMut(usize),
    ) {
        rows.enumerate().filter(|(_, row)| !self.holds_for(row)).for_each(|(index, _)| show(index));
    }

    #[inline]
    fn holds_for(&self, row: &[MappingIndex]) -> bool {
        let mut taken = 0;
        let is_alone = |name: &MappingIndex| {
            let (bit, before) = (self.bits.get(name.index()).copied().unwrap_or(0), taken);
            taken |= bit;
            taken != before
        };
        (2..=self.most).contains(&row.len()) && row.iter().all(is_alone)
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
