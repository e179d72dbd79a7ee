//! The role of each replica and base in a plan, from the services and bases that the goal names.

use super::error::RebalanceError;
use super::names::{Selection, TaskIndices};
use crate::cluster::{Base, Digits, Service, Topology};
use crate::mapping::PrefixMapping;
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
fn places(ids: &TaskIndices, by_id: &[Role], role: Role) -> Vec<Place> {
    if !by_id.contains(&role) {
        return Vec::new();
    }
    let place =
        |&id: &TaskIndex| if by_id[id.index()] == role { ids.place(id) } else { Place::NONE };
    ids.by_name.iter().map(place).collect()
}

/// The services that the caller named.
#[derive(Debug)]
pub(super) struct NamedServices {
    /// They get no replicas and have no share.
    pub(super) drained: Selection,
    /// They keep their replicas and get no new ones. Put-locked services are among them.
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
        let (drain, services, hold) = match goal {
            Goal::Rebalance(options) => (&options.drain, &[][..], &options.hold),
            Goal::Decommission { services, options } => {
                (&options.drain, &services[..], &options.hold)
            }
        };
        let mut named =
            Self { drained: select(drain)?, leaving: select(services)?, held: select(hold)? };
        if let Goal::Decommission { options, .. } = goal {
            // A service that loses only some bases keeps its share.
            if options.bases.is_none() {
                named.drained.add_all(&named.leaving);
            }
            named.held.remove_all(&named.drained);
            named.held.remove_all(&named.leaving);
        }
        if let Some(service) = named.held.common_name(&named.drained, mapping, topology) {
            return Err(RebalanceError::HeldAndDrained { service: service.to_owned() });
        }
        // Holding an unavailable service without bases has no effect.
        named.held.services.retain(|&service| {
            let service = topology.at(service);
            service.is_available() || mapping.has_name(service.address())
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
        let drained = names(&self.drained);
        let held = names(&self.held);
        let bases = match &mut goal {
            Goal::Rebalance(options) => {
                (options.drain, options.hold) = (drained, held);
                Some(&mut options.hold_bases)
            }
            Goal::Decommission { services, options } => {
                (options.drain, options.hold, *services) = (drained, held, names(&self.leaving));
                options.bases.as_mut()
            }
        };
        if let Some(bases) = bases {
            bases.sort_unstable();
            bases.dedup();
        }
        goal
    }

    /// The role of each replica, and whether each place may receive replicas.
    pub(super) fn roles(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        ids: &TaskIndices,
        goal: &Goal,
    ) -> Result<(Roles, Vec<bool>), RebalanceError> {
        let digits = mapping.digits();
        let (if_available, otherwise, frozen) = match goal {
            Goal::Rebalance(options) => {
                (Role::Own, Role::Leaving, flags(digits, &options.hold_bases)?)
            }
            Goal::Decommission { options, .. } => {
                let mut frozen = Vec::new();
                if let Some(bases) = options.get_bases() {
                    let named = flags(digits, bases)?;
                    let is_named = |base| named.get(base) == Some(&true);
                    frozen = (0..mapping.num_bases()).map(|base| !is_named(base)).collect();
                }
                // A decommission moves only the named replicas, even if others are unavailable.
                (Role::Fixed, Role::Fixed, frozen)
            }
        };
        let role = |it: &Service| if it.is_available() { if_available } else { otherwise };
        let mut by_id: Vec<Role> = topology.by_place().map(role).collect();
        // Unknown services count as unavailable.
        by_id.resize(ids.len(), otherwise);
        let is_open = |it: &Service| it.is_available() && !it.is_put_locked();
        let mut open: Vec<bool> = topology.by_place().map(is_open).collect();
        for (selection, role) in [(&self.held, Role::Fixed), (&self.leaving, Role::Leaving)] {
            for at in selection.ids(topology, ids).into_iter().map(TaskIndex::index) {
                by_id[at] = role;
                open.get_mut(at).into_iter().for_each(|open| *open = false);
            }
        }
        let is_decommission = matches!(goal, Goal::Decommission { .. });
        let [own_place, fixed_place] = [Role::Own, Role::Fixed].map(|it| places(ids, &by_id, it));
        Ok((Roles { by_id, own_place, fixed_place, frozen, is_decommission }, open))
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
