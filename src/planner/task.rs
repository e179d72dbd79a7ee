//! The common input of a rebalance and a decommission: resolved names, bounds, and the role of
//! each service and base.

use std::borrow::Cow;
use std::mem;

use itertools::Itertools;

use super::caps::{Caps, EvenFloors};
use super::error::RebalanceError;
use super::names::TaskIndices;
use super::roles::{NamedServices, Roles, sparing_dead_bases};
use super::survey::Survey;
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::{Alias, PrefixMapping, RawChange, distinct};
use crate::options::{DeadBases, MissingBases};
use crate::placement::{Bounds, DomainCaps, RulesInForce, ShortBases, Unsatisfiable};
use crate::proof::{Counts, Goal, Role, Terms};
use crate::util::{Place, PlanIndex, TaskIndex};

/// The input of the planners, with all names resolved.
#[derive(Debug)]
pub(crate) struct Task<'a> {
    /// The mapping and the topology, as the caller has them.
    pub(super) input: (&'a PrefixMapping, &'a Topology),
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
    /// The caps of the bounds by place, with their prices.
    pub(crate) caps: Caps,
    /// The caps that a base keeps if it pays no price. `None` without prices.
    bare: Option<Caps>,
    /// The even caps, which plans prefer to keep. `None` if the rules already say the same.
    pub(super) even: Option<Caps>,
    pub(super) floors: Vec<EvenFloors>,
    /// The number of the host of each place. Empty if there are no floors.
    pub(super) hosts: Vec<u16>,
    /// Whether each base keeps a replica that is down, at least until it changes. Empty if none does, and in a decommission,
    /// which has no choice of bases.
    pub(super) waiting: Vec<bool>,
    pub(crate) replicas: u16,
    /// Whether loads may have to be outside their bands.
    pub(crate) may_miss_bands: bool,
    /// `None` unless the goal is only the part of a repair that fits.
    pub(crate) lack_of_room: Option<LackOfRoom>,
}

/// What the room keeps a repair from doing.
#[derive(Debug, Clone)]
pub(crate) struct LackOfRoom {
    /// The whole goal, with resolved names.
    #[cfg_attr(
        not(feature = "review"),
        expect(dead_code, reason = "only an explanation needs it")
    )]
    pub(crate) goal: Goal,
    /// Why it doesn't fit. `None` if only the replicas that stay in some bases leave no room.
    pub(crate) proof: Option<Unsatisfiable>,
}

/// What a task would otherwise derive from its input.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Presets<'b> {
    pub(crate) rules: Option<RulesInForce>,
    /// Whether the default caps have prices, even if the shares need none.
    pub(crate) has_prices: bool,
    pub(crate) short: &'b ShortBases,
    /// The load of each service, for the shares of the closed ones.
    pub(crate) loads: Option<&'b [u32]>,
}

impl Presets<'_> {
    pub(crate) const NONE: Self =
        Self { rules: None, has_prices: false, short: &ShortBases::NONE, loads: None };
}

impl<'a> Task<'a> {
    /// The task of a goal. Fixed replicas may leave the others no room under the maximum loads.
    pub(super) fn under(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        mut goal: Goal,
        presets: Presets<'_>,
    ) -> Result<Self, RebalanceError> {
        let input = (mapping, topology);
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
        let named = NamedServices::new(&mapping, topology, &goal)?;
        let topology = named.drained.drained(topology);
        let goal = named.resolve(goal, &mapping, &topology);
        let (topology, bounds) = presets.bounds(&goal, (&mapping, &places), topology)?;
        let rules = bounds.rules;
        let goal = goal.with_rules(rules.for_goal());

        let digits = mapping.digits();
        let replicas = goal.rules().replicas();
        let ids = TaskIndices::new(&places, topology.services().len())
            .map_err(|count| RebalanceError::TooManyNames { count })?;
        let by_role = named.roles(&mapping, &topology, &ids, &goal)?;

        let open_flags = named.open_flags(&topology);
        let by_place = |caps: &DomainCaps| Caps::new(&topology, caps, open_flags.clone());
        let mut caps = by_place(&bounds.caps).with_prices(&topology, rules);
        caps.closed = topology.closed().map(|service| topology.place(service)).sorted().collect();
        caps.closed.retain(|&place| by_role.role(place.into()) == Role::Own);
        let spread =
            by_place(&DomainCaps::new(&topology, rules.hard().spread(true), Some(&bounds.shares)));
        let even = (spread.tiers != caps.tiers).then(|| spread.with_prices(&topology, rules));
        let bare = bounds.bare.as_ref().map(by_place);
        let floors = EvenFloors::all(&topology, &bounds, digits.count());
        Ok(Self {
            input,
            may_miss_bands: goal.may_miss_bands_of(&bounds, &topology),
            hosts: if floors.is_empty() { Vec::new() } else { host_numbers(&topology) },
            waiting: waiting_bases(&mapping, &ids, &by_role, &caps, &bounds.short),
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

    /// The caps that a base keeps if it pays no price.
    pub(crate) fn free_caps(&self) -> &Caps {
        self.bare.as_ref().unwrap_or(&self.caps)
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
        let mut survey = self.survey_under(&self.caps);
        // Fixed replicas on unavailable services don't count as loads.
        for (load, service) in survey.fixed_loads.iter_mut().zip(self.topology.by_place()) {
            if !service.is_available() {
                *load = 0;
            }
        }
        survey
    }

    /// The same under other caps, and with the loads of unavailable services.
    pub(super) fn survey_under(&self, caps: &Caps) -> Survey<'_> {
        Survey::new(
            &self.mapping,
            &self.ids,
            &self.roles,
            caps,
            (self.replicas, &self.bounds.short),
        )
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

impl Presets<'_> {
    /// The bounds of a goal with resolved names, and the topology with the loads of closed services.
    fn bounds<'a>(
        self,
        goal: &Goal,
        (mapping, places): (&PrefixMapping, &[Place]),
        topology: Cow<'a, Topology>,
    ) -> Result<(Cow<'a, Topology>, Bounds), RebalanceError> {
        let bounds_on = |topology: &Topology| {
            let mut rules =
                self.rules.unwrap_or_else(|| goal.rules_in_force((mapping, places), topology));
            if self.has_prices {
                rules = rules.with_prices(goal.rules(), topology);
            }
            goal.bounds(mapping, topology, (rules, self.short), None)
        };
        let topology = match self.loads {
            Some(loads) => Cow::Owned(
                topology.closed_at(loads, |topology| Some(bounds_on(topology).ok()?.shares)),
            ),
            None => goal.closing(mapping, topology, bounds_on),
        };
        let bounds = bounds_on(&topology).map_err(RebalanceError::Unsatisfiable)?;
        Ok((topology, bounds))
    }
}

/// Computes [`Task::waiting`].
fn waiting_bases(
    mapping: &PrefixMapping,
    ids: &TaskIndices,
    roles: &Roles,
    caps: &Caps,
    short: &ShortBases,
) -> Vec<bool> {
    let stays_down = |&id: &TaskIndex| roles.role(id) == Role::Fixed && !caps.is_up(id);
    let has_held_down = !roles.fixed_place.is_empty() && ids.by_name.iter().any(stays_down);
    if roles.is_decommission || (!has_held_down && short.is_empty()) {
        return Vec::new();
    }
    let mut waiting = vec![false; mapping.num_bases()];
    for base in mapping.name_loads(ids.by_name.iter().map(stays_down)).marked {
        waiting[base] = true;
    }
    for base in short.0.keys().map(|&base| usize::from(base)) {
        waiting[base] |= mapping.row(base).iter().any(|&name| !caps.is_up(ids.id(name)));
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
