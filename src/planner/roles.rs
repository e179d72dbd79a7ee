//! The role of each replica and base in a plan, from the services and bases that the goal names.

use std::collections::BTreeSet;

use super::error::RebalanceError;
use super::names::{Selection, TaskIndices};
use crate::cluster::{Base, Digits, Service, Topology};
use crate::mapping::PrefixMapping;
use crate::options::Strategy;
use crate::proof::{Goal, Role};
use crate::util::{Place, TaskIndex};

/// The roles of replicas and bases.
#[derive(Debug)]
pub(crate) struct Roles {
    /// The role of the replicas of each service, by task index.
    by_id: Vec<Role>,
    /// The place of each name whose replicas may stay or move; none for other names. Empty if there
    /// are no such names.
    pub(crate) own_place: Vec<Place>,
    /// The place of each name whose replicas have to stay, in the same form.
    pub(crate) fixed_place: Vec<Place>,
    /// Whether each base is *frozen*: the plan must not change it. Empty if no base is.
    frozen: Vec<bool>,
    /// In a decommission, a base gets at most as many replicas as leave it, and no role is
    /// [`Role::Own`].
    pub(crate) is_decommission: bool,
}

impl Roles {
    /// The role of a service, in bases that are not frozen.
    pub(crate) fn role(&self, id: TaskIndex) -> Role {
        self.by_id[id.index()]
    }

    /// Whether a service may have a replica after the plan.
    pub(crate) fn stays(&self, id: TaskIndex) -> bool {
        self.role(id) != Role::Leaving
    }

    /// Whether the plan must not change a base.
    pub(crate) fn is_frozen(&self, base: usize) -> bool {
        self.frozen.get(base).copied().unwrap_or(false)
    }

    /// The frozen bases, ascending.
    pub(crate) fn frozen(&self) -> impl Iterator<Item = usize> + '_ {
        let frozen = self.frozen.iter().enumerate();
        frozen.filter(|(_, is_frozen)| **is_frozen).map(|(base, _)| base)
    }
}

/// The place of each name with this role; none for other names. Empty if no service has the role.
fn places_with_role(ids: &TaskIndices, roles_by_id: &[Role], role: Role) -> Vec<Place> {
    if !roles_by_id.contains(&role) {
        return Vec::new();
    }
    let place =
        |&id: &TaskIndex| if roles_by_id[id.index()] == role { ids.place(id) } else { Place::NONE };
    ids.by_name.iter().map(place).collect()
}

/// The services that the caller named.
#[derive(Debug)]
pub(super) struct NamedServices {
    /// They get no replicas and have no share.
    pub(super) drained: Selection,
    /// They keep their replicas and get no new ones.
    pub(super) held: Selection,
    /// They lose their replicas of some bases, or of all.
    leaving: Selection,
}

impl NamedServices {
    /// Resolves the names of a goal.
    pub(super) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        goal: &Goal,
    ) -> Result<Self, RebalanceError> {
        let select = |names: &[String]| Selection::new(mapping, topology, names);
        let mut named = match goal {
            Goal::Rebalance(options) => Self {
                drained: select(&options.drain)?,
                leaving: Selection::default(),
                held: select(&options.hold)?,
            },
            Goal::Decommission { services, options } => {
                let mut drained = select(&options.drain)?;
                let leaving = select(services)?;
                let mut held = select(&options.hold)?;
                // A service that loses only some bases keeps its share.
                if options.bases.is_none() {
                    drained.add_all(&leaving);
                }
                held.remove_all(&drained);
                held.remove_all(&leaving);
                Self { drained, held, leaving }
            }
        };
        if let Some(service) = named.held.common_name(&named.drained, mapping, topology) {
            return Err(RebalanceError::HeldAndDrained { service: service.to_owned() });
        }
        // Holding an unavailable service without bases has no effect.
        let uses = mapping.uses();
        named.held.services.retain(|&service| {
            let service = topology.at(service);
            service.is_available() || uses(service.address())
        });
        Ok(named)
    }

    /// Puts the resolved names into the goal. Sorts its bases, and removes repeats.
    pub(super) fn resolve(
        &self,
        mut goal: Goal,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Goal {
        let names = |selection: &Selection| {
            selection.names(mapping, topology).into_iter().map(str::to_owned).collect()
        };
        match &mut goal {
            Goal::Rebalance(options) => {
                options.drain = names(&self.drained);
                options.hold = names(&self.held);
                sort_distinct(&mut options.hold_bases);
                // The goal of a plan doesn't say why it holds a base.
                options.immovable_bases.clear();
            }
            Goal::Decommission { services, options } => {
                options.drain = names(&self.drained);
                options.hold = names(&self.held);
                *services = names(&self.leaving);
                if let Some(bases) = &mut options.bases {
                    sort_distinct(bases);
                }
            }
        }
        goal
    }

    /// The role of each replica and base.
    pub(super) fn roles(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        ids: &TaskIndices,
        goal: &Goal,
    ) -> Result<Roles, RebalanceError> {
        let frozen = frozen_flags(mapping, goal)?;

        // A decommission moves only the named replicas, even if others are unavailable.
        let is_decommission = matches!(goal, Goal::Decommission { .. });
        let if_available = if is_decommission { Role::Fixed } else { Role::Own };
        let if_unavailable = if is_decommission { Role::Fixed } else { Role::Leaving };
        let default_role =
            |service: &Service| if service.is_available() { if_available } else { if_unavailable };
        let mut by_id: Vec<Role> = topology.by_place().map(default_role).collect();
        // Unknown services count as unavailable.
        by_id.resize(ids.len(), if_unavailable);

        for id in self.held.ids(topology, ids) {
            by_id[id.index()] = Role::Fixed;
        }
        for id in self.leaving.ids(topology, ids) {
            by_id[id.index()] = Role::Leaving;
        }
        Ok(Roles {
            own_place: places_with_role(ids, &by_id, Role::Own),
            fixed_place: places_with_role(ids, &by_id, Role::Fixed),
            by_id,
            frozen,
            is_decommission,
        })
    }

    /// Whether each place may receive replicas. Drained services must be unavailable in `topology`.
    pub(super) fn open_flags(&self, topology: &Topology) -> Vec<bool> {
        let is_open = |service: &Service| service.is_available() && !service.is_closed();
        let mut flags: Vec<bool> = topology.by_place().map(is_open).collect();
        for &service in self.held.services.iter().chain(&self.leaving.services) {
            flags[topology.place(service).index()] = false;
        }
        flags
    }
}

/// The goal with resolved names, and the same goal if no replica that is up has to leave its service.
pub(super) fn only_repairs(
    goal: Goal,
    mapping: &PrefixMapping,
    topology: &Topology,
) -> Result<(Goal, Goal), RebalanceError> {
    let named = NamedServices::new(mapping, topology, &goal)?;
    let topology = named.drained.drained(topology);
    let has_to_shrink = |&(name, load): &(&str, usize)| {
        let Some(index) = topology.find(name) else { return false };
        let service = topology.at(index);
        let is_emptied = !service.is_available() || named.leaving.services.contains(&index);
        service.is_up() && load > 0 && (is_emptied || load as u64 > service.limit(u64::MAX))
    };
    let shrinking: BTreeSet<_> =
        mapping.count_bases_by_service().filter(has_to_shrink).map(|(name, _)| name).collect();

    let whole = named.resolve(goal, mapping, &topology);
    let mut repair = whole.clone();
    let (drain, hold) = match &mut repair {
        Goal::Rebalance(options) => (&mut options.drain, &mut options.hold),
        Goal::Decommission { services, options } => {
            // Only the flow knows which bases get the room.
            options.strategy = Strategy::Optimal;
            services.retain(|name| !shrinking.contains(name.as_str()));
            (&mut options.drain, &mut options.hold)
        }
    };
    drain.retain(|name| !shrinking.contains(name.as_str()));
    hold.extend(shrinking.into_iter().map(str::to_owned));
    Ok((whole, repair))
}

/// The goal that leaves dead bases as they are.
pub(super) fn sparing_dead_bases(
    goal: Goal,
    mapping: &PrefixMapping,
    topology: &Topology,
) -> Result<Goal, RebalanceError> {
    let mut dead = mapping.dead_bases(topology);
    match goal {
        Goal::Rebalance(options) => Ok(Goal::Rebalance(options.hold_bases(dead))),
        Goal::Decommission { services, mut options } => {
            let leaving = Selection::new(mapping, topology, &services)?;
            let names = BTreeSet::from_iter(leaving.names(mapping, topology));
            let is_freed =
                |base: &Base| mapping.services_of(*base).any(|name| names.contains(name));
            dead.retain(is_freed);
            // The services keep the dead bases, but still lose their shares.
            if options.bases.is_none() && !dead.is_empty() {
                options.drain.extend_from_slice(&services);
            }
            let options = options.sparing(&dead, mapping.digits().bases().filter(is_freed));
            Ok(Goal::Decommission { services, options })
        }
    }
}

fn sort_distinct(bases: &mut Vec<Base>) {
    bases.sort_unstable();
    bases.dedup();
}

/// Whether each base is frozen. Empty if the goal doesn't restrict the bases.
fn frozen_flags(mapping: &PrefixMapping, goal: &Goal) -> Result<Vec<bool>, RebalanceError> {
    match goal {
        Goal::Rebalance(options) => flags(mapping.digits(), &options.hold_bases),
        Goal::Decommission { options, .. } => {
            let Some(bases) = options.get_bases() else { return Ok(Vec::new()) };
            // A decommission names the bases that may change, so all others are frozen.
            let named = flags(mapping.digits(), bases)?;
            let is_named = |base: usize| named.get(base) == Some(&true);
            Ok((0..mapping.num_bases()).map(|base| !is_named(base)).collect())
        }
    }
}

/// A flag for each base, set for the given ones. Empty if none is given.
fn flags(digits: Digits, bases: &[Base]) -> Result<Vec<bool>, RebalanceError> {
    let mut flags = Vec::new();
    for &base in bases {
        if base.digits() != digits {
            return Err(RebalanceError::OtherDigits { base, digits });
        }
        flags.resize(digits.count(), false);
        flags[base.index()] = true;
    }
    Ok(flags)
}
