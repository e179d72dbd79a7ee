//! The common input of a rebalance and a decommission: resolved names, bounds, and the role of
//! each service and base.

use std::borrow::Cow;
use std::mem;

use super::caps::{Caps, EvenFloors};
use super::error::RebalanceError;
use super::names::TaskIndices;
use super::roles::{NamedServices, Roles, sparing_dead_bases};
use super::survey::Survey;
use crate::cluster::{Base, Level, Rules, ServiceIndex, Topology};
use crate::mapping::{Alias, PrefixMapping, RawChange, distinct};
use crate::options::{DeadBases, MissingBases};
use crate::placement::{Bounds, DomainCaps, RulesInForce};
use crate::proof::{Counts, Goal, Role, Terms};
use crate::util::{Place, PlanIndex, TaskIndex};

/// The input of the planners, with all names resolved.
#[derive(Debug)]
pub(crate) struct Task<'a> {
    /// The mapping. It names known services by their addresses.
    pub(crate) mapping: Cow<'a, PrefixMapping>,
    /// The place of each name of the mapping.
    places: Vec<Place>,
    /// Service IDs that the mapping had in place of addresses, or still has in its file.
    pub(super) aliases: Vec<Alias>,
    /// The topology, with drained services unavailable.
    pub(crate) topology: Cow<'a, Topology>,
    /// The goal. Each name in it is an address, or a name that only the mapping has. Names and
    /// bases ascend, without repeats.
    pub(crate) goal: Goal,
    pub(crate) bounds: Bounds,
    /// What the caller has decided. The goal doesn't say it, but holds the dead bases that are left.
    pub(super) dead: DeadBases,
    pub(super) missing: MissingBases,
    pub(crate) ids: TaskIndices,
    pub(crate) roles: Roles,
    /// The caps and the floors of the bounds, by place.
    pub(crate) caps: Caps,
    /// The caps of the bare cluster, within those of the rules. `None` unless a limit has loosened them.
    pub(super) bare: Option<Caps>,
    /// The even caps, which plans prefer to keep; in a decommission, at most the bare caps. `None` if the rules already say the same.
    pub(super) even: Option<Caps>,
    pub(super) floors: Vec<EvenFloors>,
    /// The number of the host of each place. Empty if there are no floors.
    pub(super) hosts: Vec<u16>,
    /// Whether each base keeps a replica that is down. Empty if none does, and in a decommission,
    /// which has no choice of bases.
    pub(super) waiting: Vec<bool>,
    pub(crate) replicas: u16,
    /// Whether loads may have to be outside their bands.
    pub(crate) may_miss_bands: bool,
    /// `None` unless the goal is only the part of a repair that fits under the maximum loads.
    pub(crate) lack_of_room: Option<LackOfRoom>,
}

/// What maximum loads keep a repair from doing.
#[derive(Debug)]
pub(crate) struct LackOfRoom {
    /// The bases that stay as they are, ascending.
    pub(crate) bases: Vec<Base>,
    /// The smallest maximum load that allows the whole goal.
    pub(crate) max_load: u64,
}

impl<'a> Task<'a> {
    /// The task under some rules, or else under the default ones of its goal. Fixed replicas may leave
    /// the others no room under the maximum loads.
    pub(super) fn under(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        mut goal: Goal,
        rules: Option<RulesInForce>,
    ) -> Result<Self, RebalanceError> {
        let (mapping, places) = mapping.located(topology);
        let (dead, missing) = match &mut goal {
            Goal::Rebalance(options) => {
                (mem::take(&mut options.dead), mem::take(&mut options.missing))
            }
            Goal::Decommission { options, .. } => {
                (mem::take(&mut options.dead), MissingBases::Refuse)
            }
        };
        if dead == DeadBases::Leave {
            goal = sparing_dead_bases(goal, &mapping, topology)?;
        }
        let aliases = mapping.replaced_in(topology);
        let mut named = NamedServices::new(&mapping, topology, &goal)?;
        let topology = named.drained.drained(topology);
        if let Goal::Rebalance(_) = goal {
            named.held.add_services(topology.put_locked());
        }
        let goal = named.resolve(goal, &mapping, &topology);
        let rules = rules.unwrap_or_else(|| goal.rules_in_force((&mapping, &places), &topology));
        let goal = goal.with_rules(rules.for_goal());
        let bounds = goal.bounds(&mapping, &topology, rules, None);
        let bounds = bounds.map_err(RebalanceError::Unsatisfiable)?;

        let digits = mapping.digits();
        let replicas = goal.rules().replicas();
        let ids = TaskIndices::new(&places, topology.services().len())
            .map_err(|count| RebalanceError::TooManyNames { count })?;
        let by_role = named.roles(&mapping, &topology, &ids, &goal)?;

        let open_flags = named.open_flags(&topology);
        let by_place = |caps: &DomainCaps| Caps::new(&topology, caps, open_flags.clone());
        let caps = by_place(&bounds.caps);
        // A decommission can miss the bands, so that the loads don't decide on its excess.
        let preferred =
            rules.bare().filter(|_| by_role.is_decommission).unwrap_or(rules.to_rules());
        let spread_caps = by_place(&bounds.caps.even(&topology, preferred, &bounds.shares));
        let even = if spread_caps.tiers == caps.tiers { None } else { Some(spread_caps) };
        let bare = rules
            .bare()
            .map(|bare| by_place(&DomainCaps::new(&topology, bare, Some(&bounds.shares))));
        let floors = EvenFloors::all(&topology, &bounds, digits.count());
        Ok(Self {
            may_miss_bands: goal.may_miss_bands(),
            hosts: if floors.is_empty() { Vec::new() } else { host_numbers(&topology) },
            waiting: waiting_bases(&mapping, &ids, &by_role, &caps),
            lack_of_room: None,
            floors,
            goal,
            bounds,
            dead,
            missing,
            mapping,
            places,
            aliases,
            topology,
            ids,
            roles: by_role,
            caps,
            bare,
            even,
            replicas,
        })
    }

    /// The rules that would be in force for the goal, if it were given these.
    pub(super) fn default_rules(&self, given: Rules) -> RulesInForce {
        self.goal
            .clone()
            .with_rules(given)
            .rules_in_force((&self.mapping, &self.places), &self.topology)
    }

    /// Whether replicas have to leave a service that is down or unknown.
    pub(super) fn replaces_down(&self) -> bool {
        let is_lost = |id: TaskIndex| !self.caps.is_up(id) && !self.roles.stays(id);
        // A mapping can have a name that no base has.
        self.ids.by_name.iter().copied().any(is_lost)
            && self.mapping.rows().flatten().any(|&name| is_lost(self.ids.id(name)))
    }

    /// The state of each base before the plan.
    pub(crate) fn survey(&self) -> Survey<'_> {
        let Self { mapping, ids, roles, caps, replicas, .. } = self;

        let mut survey = Survey::new(mapping, ids, roles, caps, *replicas);
        // Fixed replicas on unavailable services don't count as loads.
        for (load, service) in survey.fixed_loads.iter_mut().zip(self.topology.by_place()) {
            if !service.is_available() {
                *load = 0;
            }
        }
        survey
    }

    /// The requirements of the goal, for the proof.
    pub(crate) fn terms(&self) -> Terms<'_> {
        let located = (&*self.mapping, self.places.clone());
        let terms = Terms::new(located, &self.topology, &self.bounds, &self.goal);
        terms.expect("the goal's names are resolved")
    }

    /// Whether a service of the topology may receive replicas.
    pub(crate) fn may_get(&self, service: ServiceIndex) -> bool {
        self.caps.is_open(self.topology.place(service))
    }

    /// The services of a base before the plan, without repeats.
    pub(super) fn ids_of(&self, base: usize) -> impl Iterator<Item = TaskIndex> {
        distinct(self.mapping.row(base)).map(|name| self.ids.id(name))
    }

    /// The services of a base that have a role, without repeats.
    pub(super) fn ids_with(&self, base: usize, role: Role) -> impl Iterator<Item = TaskIndex> {
        self.ids_of(base).filter(move |&id| self.roles.role(id) == role)
    }

    /// Counts the replicas of a base before the plan.
    pub(super) fn counts(&self, base: usize) -> Counts {
        let mut counts = Counts::default();
        for id in self.ids_of(base) {
            counts.add(self.roles.role(id), self.caps.is_up(id));
        }
        counts
    }

    /// The task index of a name; none if neither the topology nor the mapping has the name.
    pub(crate) fn id(&self, name: &str) -> TaskIndex {
        if let Some(service) = self.topology.find(name) {
            return self.topology.place(service).into();
        }
        self.mapping.index_of(name).map_or(TaskIndex::NONE, |unknown| self.ids.id(unknown))
    }

    /// The address of a known service, or the name of an unknown service in the mapping.
    pub(crate) fn name(&self, id: TaskIndex) -> &str {
        if let Some(name) = self.ids.unknown_name(id) {
            return self.mapping.name(name);
        }
        let service = self.topology.by_location()[id.index()];
        self.topology.at(service).address()
    }

    /// The names of a base's services with this role, ascending, without repeats.
    pub(crate) fn names_of(&self, base: usize, role: Role) -> Vec<&str> {
        let mut names: Vec<_> = self.ids_with(base, role).map(|id| self.name(id)).collect();
        names.sort_unstable();
        names
    }

    /// Turns task indices into plan indices. Returns the names that the changes use, ascending.
    pub(super) fn number_names(
        &self,
        changes: Vec<RawChange<TaskIndex>>,
    ) -> (Vec<Box<str>>, Vec<RawChange<PlanIndex>>) {
        // `TaskIndex::NONE` counts as the index after all others, which saves a branch.
        let none_slot = self.ids.len();
        let slot = |id: TaskIndex| id.index().min(none_slot);
        let mut is_used = vec![false; none_slot + 1];
        for change in &changes {
            is_used[slot(change.from)] = true;
            is_used[slot(change.to)] = true;
        }

        let mut used_ids: Vec<TaskIndex> =
            self.ids.in_name_order(&self.topology).filter(|id| is_used[id.index()]).collect();
        // Known services ascend by name, and so do unknown ones. So the sort only merges two runs.
        used_ids.sort_by_key(|&id| self.name(id));
        let names = used_ids.iter().map(|&id| self.name(id).into()).collect();

        let mut plan_indices = vec![PlanIndex::NONE; is_used.len()];
        for (index, id) in used_ids.iter().enumerate() {
            plan_indices[id.index()] = PlanIndex::new(index);
        }
        let renumber = |change: RawChange<TaskIndex>| change.map(|id| plan_indices[slot(id)]);
        (names, changes.into_iter().map(renumber).collect())
    }
}

/// Computes [`Task::waiting`].
fn waiting_bases(
    mapping: &PrefixMapping,
    ids: &TaskIndices,
    roles: &Roles,
    caps: &Caps,
) -> Vec<bool> {
    let stays_down = |&id: &TaskIndex| roles.role(id) == Role::Fixed && !caps.is_up(id);
    if roles.is_decommission || roles.fixed_place.is_empty() || !ids.by_name.iter().any(stays_down)
    {
        return Vec::new();
    }
    let mut waiting = vec![false; mapping.num_bases()];
    for base in mapping.name_loads(ids.by_name.iter().map(stays_down)).marked {
        waiting[base] = true;
    }
    waiting
}

/// The number of the host of each place.
fn host_numbers(topology: &Topology) -> Vec<u16> {
    let mut numbers = Vec::with_capacity(topology.services().len());
    for (number, host) in (0..=u16::MAX).zip(topology.domains(Level::Host)) {
        numbers.resize(host.members().end, number);
    }
    numbers
}
