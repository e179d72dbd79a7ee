//! The terms of a goal: the role of each replica, the caps of each base, and the band of each load.
//!
//! They are computed from the mapping, the topology and the goal alone.

use std::ops::Range;

use super::greedy::Caps;
use super::roles::{NameRoles, Role, Roles};
use super::{CertificateError, DOMAIN_WEIGHT, Potentials, SERVICE_WEIGHT};
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, distinct, least_up};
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
