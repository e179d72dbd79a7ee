//! The roles that a goal gives to services and bases: which replicas may move, have to stay, or have to leave.

use std::collections::BTreeMap;

use super::CertificateError;
use crate::cluster::{Base, Service, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, distinct};
use crate::options::{DecommissionOptions, RebalanceOptions};
use crate::proof::goal::Goal;
use crate::util::Place;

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
