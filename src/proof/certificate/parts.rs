//! What a goal allows for each replica, computed from the mapping, the topology and the goal alone.

use std::collections::BTreeMap;

use super::CertificateError;
use crate::cluster::{Base, Service, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, distinct, least_up};
use crate::proof::goal::Goal;
use crate::util::{Name, Place};

/// What happens to the replicas on a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    /// They can stay or move.
    Own,
    /// They stay.
    Fixed,
    /// They leave.
    Leaving,
}

/// The parts of services and bases in a plan to a goal.
#[derive(Debug)]
pub(super) struct Parts {
    /// The part of each service, by place.
    of_service: Vec<Part>,
    /// The parts of names that no service has. Names that are absent here are [`Part::Leaving`].
    of_unknown: BTreeMap<Box<str>, Part>,
    /// For each service by place, whether it can get replicas.
    pub(super) open: Vec<bool>,
    /// For each base, whether it is *still*: all its replicas stay. Empty if no base is still.
    still: Vec<bool>,
    /// Whether each base gets at most as many replicas as leave it.
    pub(super) refills_only: bool,
}

/// Services, and names that no service has.
type Resolved = (Vec<ServiceIndex>, Vec<Box<str>>);

/// Resolves names from a plan or from a caller: an address, an ID, a name that only the mapping
/// has, or a location.
pub(super) fn resolve<'a>(
    mapping: &PrefixMapping,
    topology: &Topology,
    names: impl IntoIterator<Item = &'a String>,
) -> Result<Resolved, CertificateError> {
    let mut resolved = Resolved::default();
    for name in names {
        if topology.find(name).is_none() && mapping.has_name(name) {
            resolved.1.push(name.as_str().into());
            continue;
        }
        let found = topology.select(name);
        if found.is_empty() {
            return Err(CertificateError::UnknownService { service: name.clone() });
        }
        resolved.0.extend(found);
    }
    Ok(resolved)
}

impl Parts {
    /// The parts for a goal. In the topology, the services that the goal drains must be
    /// unavailable. `places` has the place of each name of the mapping.
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        places: &[Place],
        goal: &Goal,
    ) -> Result<Self, CertificateError> {
        let located = topology.by_place();
        match goal {
            Goal::Rebalance(options) => {
                let available: Vec<bool> = located.map(Service::is_available).collect();
                let part = |&is_available| if is_available { Part::Own } else { Part::Leaving };
                let parts = Self {
                    of_service: available.iter().map(part).collect(),
                    of_unknown: BTreeMap::new(),
                    open: available,
                    still: flags(mapping, options.get_hold_bases(), false)?,
                    refills_only: false,
                };
                let mut held = resolve(mapping, topology, options.get_hold())?;
                held.0.extend(topology.put_locked());
                Ok(parts.with(topology, held, Part::Fixed))
            }
            Goal::Decommission { services, options } => {
                let still = options.get_bases().map(|bases| flags(mapping, bases, true));
                let names = mapping.boxed_names().iter().zip(places);
                let unknown = names.filter(|(_, place)| place.is_none());
                let parts = Self {
                    of_service: vec![Part::Fixed; topology.services().len()],
                    of_unknown: unknown.map(|(name, _)| (name.clone(), Part::Fixed)).collect(),
                    open: located.map(|it| it.is_available() && !it.is_put_locked()).collect(),
                    still: still.transpose()?.unwrap_or_default(),
                    refills_only: true,
                };
                let held = resolve(mapping, topology, options.get_hold())?;
                let leaving = resolve(mapping, topology, services)?;
                Ok(parts.with(topology, held, Part::Fixed).with(topology, leaving, Part::Leaving))
            }
        }
    }

    /// Sets the part of some services and of some other names. These services get no replicas.
    fn with(mut self, topology: &Topology, (services, unknown): Resolved, part: Part) -> Self {
        for place in services.into_iter().map(|service| topology.place(service).index()) {
            self.of_service[place] = part;
            self.open[place] = false;
        }
        self.of_unknown.extend(unknown.into_iter().map(|name| (name, part)));
        self
    }

    /// Whether all replicas of a base stay.
    pub(super) fn is_still(&self, base: usize) -> bool {
        self.still.get(base).copied().unwrap_or(false)
    }
}

/// A flag for each base: `!rest` for these bases, and `rest` for the others.
fn flags(
    mapping: &PrefixMapping,
    bases: &[Base],
    rest: bool,
) -> Result<Vec<bool>, CertificateError> {
    if bases.is_empty() && !rest {
        return Ok(Vec::new());
    }
    let mut flags = vec![rest; mapping.num_bases()];
    for &base in bases {
        if base.digits() != mapping.digits() {
            return Err(CertificateError::OtherDigits { base, digits: mapping.digits() });
        }
        flags[base.index()] = !rest;
    }
    Ok(flags)
}

/// The names of a mapping, each with its place and its part.
#[derive(Debug)]
pub(super) struct NameParts {
    pub(super) place: Vec<Place>,
    pub(super) part: Vec<Part>,
    /// For each name, whether its service is up.
    pub(super) up: Vec<bool>,
}

impl NameParts {
    /// The parts of the names of a mapping, which have these places.
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        place: Vec<Place>,
        parts: &Parts,
    ) -> Self {
        let part = |(name, place): (&str, &Place)| match parts.of_service.get(place.index()) {
            Some(part) => *part,
            None => parts.of_unknown.get(name).copied().unwrap_or(Part::Leaving),
        };
        let part = mapping.names().zip(&place).map(part).collect();
        Self { part, up: topology.are_up(&place), place }
    }

    /// Divides the replicas of a base by their parts.
    pub(super) fn split(&self, row: &[Name], is_still: bool, split: &mut Split) {
        split.clear();
        for name in distinct(row) {
            let part = if is_still { Part::Fixed } else { self.part[name.index()] };
            split.add(part, self.place[name.index()], self.up[name.index()]);
        }
    }
}

/// The replicas of one base, by their parts. Places on unknown services are left out.
#[derive(Debug, Default)]
pub(super) struct Split {
    pub(super) own: Vec<Place>,
    /// The places of those that stay.
    pub(super) fixed: Vec<Place>,
    /// The places of those that leave.
    pub(super) gone: Vec<Place>,
    pub(super) counts: Counts,
}

impl Split {
    pub(super) fn clear(&mut self) {
        self.own.clear();
        self.fixed.clear();
        self.gone.clear();
        self.counts = Counts::default();
    }

    #[inline]
    pub(super) fn add(&mut self, part: Part, place: Place, is_up: bool) {
        self.counts.add(part, is_up);
        let places = match part {
            Part::Own => &mut self.own,
            Part::Fixed => &mut self.fixed,
            Part::Leaving => &mut self.gone,
        };
        places.extend(place.is_some().then_some(place));
    }
}

/// Numbers of replicas of one base.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counts {
    /// Those that stay.
    pub(super) kept: usize,
    /// Those that leave.
    pub(super) leaving: usize,
    /// All of them.
    pub(super) all: usize,
    /// Those that are up.
    pub(super) up: usize,
    /// Those that are up and stay.
    pub(super) kept_up: usize,
}

impl Counts {
    #[inline]
    pub(super) fn add(&mut self, part: Part, is_up: bool) {
        let is_kept = part == Part::Fixed;
        self.kept += usize::from(is_kept);
        self.leaving += usize::from(part == Part::Leaving);
        self.all += 1;
        self.up += usize::from(is_up);
        self.kept_up += usize::from(is_kept && is_up);
    }

    /// The minimum number of replicas on services that are up after a plan.
    pub(super) fn least_up(self, replicas: usize) -> usize {
        least_up(self.all, self.up, self.kept - self.kept_up, replicas)
    }

    /// The number of replicas that the base should place, as far as the rules allow. This is the
    /// number that it lacks, or more if it needs more that are up.
    pub(super) fn wanted(self, replicas: usize, is_still: bool, refills_only: bool) -> usize {
        if is_still {
            return 0;
        }
        let lacking_up = self.least_up(replicas).saturating_sub(self.kept_up);
        let lacking = replicas.saturating_sub(self.kept).max(lacking_up);
        if refills_only { lacking.min(self.leaving) } else { lacking }
    }
}
