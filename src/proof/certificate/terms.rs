//! The terms of a goal: the role of each replica, the caps of each base, and the band of each load.
//!
//! They are computed from the mapping, the topology and the goal alone.

use std::collections::BTreeMap;
use std::ops::Range;

use super::greedy::Caps;
use super::{CertificateError, DOMAIN_WEIGHT, Potentials, SERVICE_WEIGHT};
use crate::cluster::{Base, Level, Service, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, distinct, least_up};
use crate::options::{DecommissionOptions, RebalanceOptions};
use crate::placement::{Band, Bounds, RuleCaps, Shares, ShortBases};
use crate::proof::goal::Goal;
use crate::util::{MappingIndex, Place};

/// The requirements that a goal sets for a mapping.
#[derive(Debug)]
pub(crate) struct Terms<'a> {
    pub(super) mapping: &'a PrefixMapping,
    pub(super) topology: &'a Topology,
    shares: &'a Shares,
    pub(super) roles: Roles,
    pub(super) names: NameRoles,
    pub(super) caps: Caps,
    /// The caps of each rule on its own, for bases that waive some rules.
    pub(super) by_rule: &'a [RuleCaps],
    /// The default caps that a base may exceed at a price.
    pub(super) priced_caps: Vec<(Level, u16)>,
    /// The number of replicas that the rules want for each base.
    pub(super) replicas: usize,
    short: &'a ShortBases,
    /// Whether loads may have to be outside their bands.
    pub(crate) may_miss_bands: bool,
    bands: CountedBands,
}

impl<'a> Terms<'a> {
    /// Computes the terms. The mapping must name known services by address, and `places` has the
    /// place of each name. Drained services must be unavailable in the topology and the shares.
    pub(crate) fn new(
        (mapping, places): (&'a PrefixMapping, Vec<Place>),
        topology: &'a Topology,
        bounds: &'a Bounds,
        goal: &Goal,
    ) -> Result<Self, CertificateError> {
        let roles = Roles::new(mapping, topology, &places, goal)?;
        let Bounds { rules, shares, caps, short, .. } = bounds;
        Ok(Self {
            names: NameRoles::new(mapping, topology, places, &roles),
            caps: Caps::new(topology, caps),
            by_rule: &caps.by_rule,
            replicas: goal.rules().replicas().into(),
            may_miss_bands: goal.may_miss_bands_of(bounds, topology),
            priced_caps: rules.priced_caps().collect(),
            short,
            bands: CountedBands::All,
            mapping,
            topology,
            shares,
            roles,
        })
    }

    /// The same terms, in which only these bands count.
    pub(crate) fn counting(self, bands: CountedBands) -> Self {
        Self { bands, ..self }
    }

    /// The roles of the names of another mapping, for the same goal.
    pub(super) fn name_roles(&self, mapping: &PrefixMapping) -> NameRoles {
        let places = self.topology.locate(mapping.boxed_names());
        NameRoles::new(mapping, self.topology, places, &self.roles)
    }

    /// The number of replicas of all bases in a valid mapping.
    pub(super) fn total_replicas(&self) -> usize {
        self.mapping.num_bases() * self.replicas
    }

    /// Groups the replicas of a base by role. All replicas of a frozen base are fixed. A short base counts
    /// as if its leaving replicas were gone.
    pub(super) fn split(&self, base: usize, replicas: &mut Replicas) {
        let is_frozen = self.roles.is_frozen(base);
        replicas.clear();
        replicas.wanted = self.replicas;
        let short = self.short.replicas(base).filter(|_| !is_frozen);
        for name in distinct(self.mapping.row(base)).map(MappingIndex::index) {
            let role = if is_frozen { Role::Fixed } else { self.names.role[name] };
            let is_up = self.names.up[name];
            if short.is_none() || role != Role::Leaving || is_up {
                replicas.add(role, self.names.place[name], is_up);
            }
        }

        let counts = replicas.counts;
        replicas.to_place = if is_frozen {
            0
        } else if let Some(short) = short {
            // No claim lets a base give up a replica that it needs.
            replicas.wanted = short.max(counts.up).min(self.replicas);
            counts.lacking(replicas.wanted)
        } else if self.roles.is_decommission {
            counts.to_replace(self.replicas)
        } else {
            counts.lacking(self.replicas)
        };
    }

    /// Whether a base may keep the peers that are down, since it doesn't get all its replicas.
    pub(super) fn is_short(&self, base: usize) -> bool {
        self.short.replicas(base).is_some()
    }

    /// Whether all bases place their replicas alike, on open services and without prices.
    pub(super) fn is_plain(&self) -> bool {
        self.short.is_empty()
            && self.priced_caps.is_empty()
            && self.roles.open == self.roles.takes_part
    }

    /// Turns loads by name into loads by place. The loads of unknown names are dropped.
    pub(super) fn by_place(&self, names: &NameRoles, loads: Vec<u32>) -> Vec<u64> {
        let mut by_place = vec![0; self.roles.open.len()];
        for (place, load) in names.place.iter().zip(loads) {
            if let Some(sum) = by_place.get_mut(place.index()) {
                *sum += u64::from(load);
            }
        }
        by_place
    }

    /// Sets the loads of unavailable services to 0. The loads are by place.
    pub(super) fn without_unavailable(&self, mut loads: Vec<u64>) -> Vec<u64> {
        for (load, service) in loads.iter_mut().zip(self.topology.by_place()) {
            if !service.is_available() {
                *load = 0;
            }
        }
        loads
    }

    /// Passes every domain and every available service to `visit`. A domain comes before its parts.
    pub(super) fn for_each_node(&self, potentials: &Potentials, mut visit: impl FnMut(Node)) {
        let weight = match self.bands {
            CountedBands::All => DOMAIN_WEIGHT,
            CountedBands::OfServices => 0,
        };
        // For each place, the number of the domain around it at the previous level.
        let mut parent_potentials =
            vec![potentials.wide(|numbers| numbers.root); potentials.services.len()];
        for level in Level::ALL {
            let bands = self.shares.domain_bands(level);
            for ((index, domain), band) in
                self.topology.domains(level).iter().enumerate().zip(bands)
            {
                let number = potentials.wide(|numbers| numbers.domains[level.index()][index]);
                let Range { start, end } = domain.members();
                let slope = number - parent_potentials[start];
                parent_potentials[start..end].fill(number);
                visit(Node { start, end, band, max_load: u64::MAX, slope, weight });
            }
        }

        for (place, &index) in self.topology.by_location().iter().enumerate() {
            let service = self.topology.at(index);
            if service.is_available() {
                visit(Node {
                    start: place,
                    end: place + 1,
                    band: self.shares.service_band(index),
                    max_load: service.limit(u64::MAX),
                    slope: potentials.wide(|numbers| numbers.services[place])
                        - parent_potentials[place],
                    weight: SERVICE_WEIGHT,
                });
            }
        }
    }

    pub(super) fn is_up(&self, place: Place) -> bool {
        self.topology.index_at(place).is_some_and(|service| self.topology.at(service).is_up())
    }

    /// Whether all replicas of a base stay.
    pub(crate) fn is_frozen(&self, base: usize) -> bool {
        self.roles.is_frozen(base)
    }

    /// Whether the plan decides on the load of a service of the topology.
    pub(crate) fn takes_part(&self, service: ServiceIndex) -> bool {
        self.roles.takes_part[self.topology.place(service).index()]
    }

    /// Whether a service of the topology can get replicas.
    pub(crate) fn is_open(&self, service: ServiceIndex) -> bool {
        self.roles.open[self.topology.place(service).index()]
    }
}

/// The bands outside which a replica has a cost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum CountedBands {
    #[default]
    All,
    /// Only in a decommission, where the bands of domains would overfill a service.
    OfServices,
}

/// A service or a domain. Its places are `start..end`.
pub(super) struct Node {
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) band: Band,
    /// Only fixed replicas can exceed this load.
    pub(super) max_load: u64,
    /// Its number minus the number of its parent.
    pub(super) slope: i128,
    /// The cost of a replica outside its band.
    pub(super) weight: i64,
}

/// The role of a replica in a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// It may stay or move.
    Own,
    /// It has to stay.
    Fixed,
    /// It has to leave.
    Leaving,
}

/// The roles that a goal gives to services and bases.
#[derive(Debug)]
pub(super) struct Roles {
    /// The role of each service.
    by_place: Vec<Role>,
    /// The roles of names that no service has. Names that are absent here are [`Role::Leaving`].
    by_unknown_name: BTreeMap<Box<str>, Role>,
    /// For each service by place, whether it can get replicas.
    pub(super) open: Vec<bool>,
    /// For each service by place, whether it is open or can keep replicas that aren't fixed.
    pub(super) takes_part: Vec<bool>,
    /// For each base, whether it is *frozen*: the plan must not change it. Empty if no base is
    /// frozen.
    frozen: Vec<bool>,
    /// In a decommission, each base gets at most as many replicas as leave it.
    pub(super) is_decommission: bool,
}

/// What the names of a goal stand for.
#[derive(Debug, Default)]
pub(super) struct Resolved {
    pub(super) services: Vec<ServiceIndex>,
    /// The names that only the mapping has.
    unknown: Vec<Box<str>>,
}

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
            resolved.unknown.push(name.as_str().into());
            continue;
        }
        let found = topology.select(name);
        if found.is_empty() {
            return Err(CertificateError::UnknownService { service: name.clone() });
        }
        resolved.services.extend(found);
    }
    Ok(resolved)
}

impl Roles {
    /// Finds the roles. The services that the goal drains must be unavailable in the topology.
    /// `places` has the place of each name of the mapping.
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        places: &[Place],
        goal: &Goal,
    ) -> Result<Self, CertificateError> {
        match goal {
            Goal::Rebalance(options) => Self::for_rebalance(mapping, topology, options),
            Goal::Decommission { services, options } => {
                Self::for_decommission(mapping, topology, places, services, options)
            }
        }
    }

    /// Replicas may move unless they are held, and have to leave unavailable services.
    fn for_rebalance(
        mapping: &PrefixMapping,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Self, CertificateError> {
        let frozen = match options.get_hold_bases() {
            [] => Vec::new(),
            held_bases => frozen_flags(mapping, held_bases, Freeze::Listed)?,
        };
        let available: Vec<bool> = topology.by_place().map(Service::is_available).collect();
        let role = |&is_available| if is_available { Role::Own } else { Role::Leaving };
        let mut roles = Self {
            by_place: available.iter().map(role).collect(),
            by_unknown_name: BTreeMap::new(),
            takes_part: available.clone(),
            open: available,
            frozen,
            is_decommission: false,
        };

        for closed in topology.closed() {
            roles.open[topology.place(closed).index()] = false;
        }
        roles.close(topology, resolve(mapping, topology, options.get_hold())?, Role::Fixed);
        Ok(roles)
    }

    /// All replicas are fixed, except those on `services`.
    fn for_decommission(
        mapping: &PrefixMapping,
        topology: &Topology,
        places: &[Place],
        services: &[String],
        options: &DecommissionOptions,
    ) -> Result<Self, CertificateError> {
        let frozen = match options.get_bases() {
            None => Vec::new(),
            Some(moving_bases) => frozen_flags(mapping, moving_bases, Freeze::Others)?,
        };
        let names = mapping.boxed_names().iter().zip(places);
        let unknown = names.filter(|(_, place)| place.is_none());
        let is_open = |service: &Service| service.is_available() && !service.is_closed();
        let open: Vec<_> = topology.by_place().map(is_open).collect();
        let mut roles = Self {
            by_place: vec![Role::Fixed; topology.services().len()],
            by_unknown_name: unknown.map(|(name, _)| (name.clone(), Role::Fixed)).collect(),
            takes_part: open.clone(),
            open,
            frozen,
            is_decommission: true,
        };

        let held = resolve(mapping, topology, options.get_hold())?;
        roles.close(topology, held, Role::Fixed);
        // This comes last, so a service that is both held and decommissioned loses its replicas.
        let leaving = resolve(mapping, topology, services)?;
        roles.close(topology, leaving, Role::Leaving);
        Ok(roles)
    }

    /// Closes some services for new replicas, and sets their role and that of some unknown names.
    fn close(&mut self, topology: &Topology, names: Resolved, role: Role) {
        for service in names.services {
            let place = topology.place(service).index();
            self.by_place[place] = role;
            self.open[place] = false;
            self.takes_part[place] = false;
        }
        for name in names.unknown {
            self.by_unknown_name.insert(name, role);
        }
    }

    /// Whether all replicas of a base stay.
    pub(super) fn is_frozen(&self, base: usize) -> bool {
        self.frozen.get(base).copied().unwrap_or(false)
    }
}

/// The replicas that a plan leaves on unavailable or unknown services, where they need no room.
#[derive(Default)]
pub(super) struct Absent {
    /// Those whose role is [`Role::Fixed`]. Those on drained services don't count, since they will need room
    /// on the others.
    pub(super) fixed: u64,
    /// The others, in frozen bases, and the fixed replicas above the maximum loads of available services.
    pub(super) further: u64,
}

pub(super) fn absent_replicas(
    mapping: &PrefixMapping,
    topology: &Topology,
    goal: &Goal,
) -> Result<Absent, CertificateError> {
    let places = topology.locate(mapping.boxed_names());
    let mut roles = Roles::new(mapping, topology, &places, goal)?;
    let drained = resolve(mapping, topology, goal.drained_names())?;
    roles.close(topology, drained, Role::Leaving);

    let names = NameRoles::new(mapping, topology, places, &roles);
    let all = mapping.name_loads(names.place.iter().map(|_| false)).loads;
    let mut frozen = vec![0; all.len()];
    for base in (0..mapping.num_bases()).filter(|&base| roles.is_frozen(base)) {
        distinct(mapping.row(base)).for_each(|name| frozen[name.index()] += 1);
    }

    let mut absent = Absent::default();
    for (name, (&place, &role)) in names.place.iter().zip(&names.role).enumerate() {
        let service = topology.index_at(place).map(|service| topology.at(service));
        let load = u64::from(all[name]);
        match (service.filter(|service| service.is_available()), role) {
            (None, Role::Fixed) => absent.fixed += load,
            (None, _) => absent.further += frozen[name],
            (Some(service), Role::Fixed) => absent.further += load - service.limit(load),
            (Some(_), _) => {}
        }
    }
    Ok(absent)
}

/// Which bases a list freezes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Freeze {
    Listed,
    Others,
}

/// For each base of the mapping, whether it is frozen.
fn frozen_flags(
    mapping: &PrefixMapping,
    listed: &[Base],
    freeze: Freeze,
) -> Result<Vec<bool>, CertificateError> {
    let mut flags = vec![freeze == Freeze::Others; mapping.num_bases()];
    for &base in listed {
        if base.digits() != mapping.digits() {
            return Err(CertificateError::OtherDigits { base, digits: mapping.digits() });
        }
        flags[base.index()] = freeze == Freeze::Listed;
    }
    Ok(flags)
}

/// The place, role and state of each name of a mapping.
#[derive(Debug)]
pub(super) struct NameRoles {
    pub(super) place: Vec<Place>,
    pub(super) role: Vec<Role>,
    /// For each name, whether its service is up.
    pub(super) up: Vec<bool>,
}

impl NameRoles {
    /// `place` has the place of each name.
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        place: Vec<Place>,
        roles: &Roles,
    ) -> Self {
        let role_of = |(name, place): (&str, &Place)| match roles.by_place.get(place.index()) {
            Some(role) => *role,
            None => roles.by_unknown_name.get(name).copied().unwrap_or(Role::Leaving),
        };
        let role = mapping.names().zip(&place).map(role_of).collect();
        Self { role, up: topology.are_up(&place), place }
    }
}

/// The places of the replicas of one base, by role. Replicas on unknown services are only counted.
#[derive(Debug, Default)]
pub(super) struct Replicas {
    pub(super) own: Vec<Place>,
    pub(super) fixed: Vec<Place>,
    pub(super) leaving: Vec<Place>,
    pub(super) counts: Counts,
    /// The number of replicas that the base should have.
    pub(super) wanted: usize,
    /// The number that it places if the rules allow it.
    pub(super) to_place: usize,
}

impl Replicas {
    pub(super) fn clear(&mut self) {
        self.own.clear();
        self.fixed.clear();
        self.leaving.clear();
        self.counts = Counts::default();
    }

    #[inline]
    pub(super) fn add(&mut self, role: Role, place: Place, is_up: bool) {
        self.counts.add(role, is_up);
        let places = match role {
            Role::Own => &mut self.own,
            Role::Fixed => &mut self.fixed,
            Role::Leaving => &mut self.leaving,
        };
        if place.is_some() {
            places.push(place);
        }
    }

    /// The places of all replicas: the fixed ones, the own ones, then the leaving ones.
    pub(super) fn all_places(&self) -> Vec<Place> {
        [&self.fixed[..], &self.own, &self.leaving].concat()
    }
}

/// The numbers of replicas of one base. A repeated name counts once.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counts {
    pub(crate) all: usize,
    pub(crate) up: usize,
    pub(crate) fixed: usize,
    /// The fixed replicas that are up.
    pub(crate) fixed_up: usize,
    pub(crate) leaving: usize,
}

impl Counts {
    #[inline]
    pub(crate) fn add(&mut self, role: Role, is_up: bool) {
        // This runs for each replica, so it has no branch.
        let is_fixed = role == Role::Fixed;
        self.fixed += usize::from(is_fixed);
        self.leaving += usize::from(role == Role::Leaving);
        self.all += 1;
        self.up += usize::from(is_up);
        self.fixed_up += usize::from(is_fixed && is_up);
    }

    /// The minimum number of replicas on services that are up after a plan.
    pub(crate) fn least_up(self, replicas: usize) -> usize {
        least_up(self.all, self.up, self.fixed - self.fixed_up, replicas)
    }

    /// The number of replicas that the base lacks, counting its fixed ones. If fixed ones are down, it
    /// may need more, so that enough replicas are up.
    pub(crate) fn lacking(self, replicas: usize) -> usize {
        let lacking_up = self.least_up(replicas).saturating_sub(self.fixed_up);
        replicas.saturating_sub(self.fixed).max(lacking_up)
    }

    /// The number of replicas that the base gets in a decommission: as many as leave it, but at
    /// most as many as it then lacks.
    pub(crate) fn to_replace(self, replicas: usize) -> usize {
        self.lacking(replicas).min(self.leaving)
    }
}
