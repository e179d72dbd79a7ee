//! The common input of a rebalance and a decommission: resolved names, fair shares, and the role of
//! each service and base.

use std::borrow::Cow;

use super::caps::Caps;
use super::error::RebalanceError;
use super::floors::Floors;
use super::ids::Ids;
use super::roles::{Role, Roles};
use super::select::Selection;
use super::survey::Intact;
use crate::cluster::{Base, Digits, Rules, Service, Topology};
use crate::mapping::change::RawChange;
use crate::mapping::{Alias, PrefixMapping, TABLE_LIMIT};
use crate::placement::{DomainCaps, Shares};
use crate::plan::{Origin, Plan, Proof, Weights};
use crate::proof::Goal;
use crate::util::{Id, Place, PlanName};

/// Results that all plans for a mapping, a topology and rules can share.
#[derive(Debug)]
pub(crate) struct Baseline {
    pub(super) topology: Topology,
    pub(super) rules: Rules,
    pub(super) intact: Intact,
    /// The sum of the hashes of the names, for each base.
    pub(super) sums: Vec<u64>,
}

/// The input of the planners, with all names resolved.
#[derive(Debug)]
pub(crate) struct Task<'a> {
    /// The mapping. It names known services by their addresses.
    pub(crate) mapping: Cow<'a, PrefixMapping>,
    /// The place of each name of the mapping.
    pub(super) places: Vec<Place>,
    /// Service IDs that the mapping had in place of addresses, or still has in its file.
    aliases: Vec<Alias>,
    /// The topology, with drained services unavailable.
    pub(crate) topology: Cow<'a, Topology>,
    /// The goal. Each name in it is an address, or a name that only the mapping has. Names and
    /// bases ascend, without repeats.
    pub(crate) goal: Goal,
    pub(crate) shares: Shares,
    pub(crate) ids: Ids,
    pub(crate) roles: Roles,
    pub(crate) caps: Caps,
    /// The even caps, which plans prefer to keep. `None` if the rules already say the same.
    pub(super) even: Option<Caps>,
    pub(super) floors: Vec<Floors>,
    pub(crate) replicas: u16,
    /// Whether loads may have to be outside their bands.
    pub(crate) is_soft: bool,
    /// Known results for the mapping, if they apply to this task.
    pub(crate) baseline: Option<&'a Baseline>,
}

impl<'a> Task<'a> {
    /// Resolves the names of a goal, and prepares its task.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: Goal,
    ) -> Result<Self, RebalanceError> {
        let (mapping, places) = mapping.located(topology);
        let aliases = mapping.replaced_in(topology);
        let mut named = Named::new(&mapping, topology, &goal)?;
        let topology = named.drained.drained(topology);
        if let Goal::Rebalance(_) = goal {
            named.held.add_services(topology.put_locked());
        }
        let (digits, replicas) = (mapping.digits(), goal.rules().replicas());
        let shares = Shares::new(&topology, digits, goal.rules())
            .map_err(RebalanceError::Unsatisfiable)?
            .tolerance(goal.tolerance());
        if usize::from(replicas) > TABLE_LIMIT / digits.count() {
            return Err(RebalanceError::TooManyReplicas { replicas: replicas.into(), digits });
        }
        let ids = Ids::new(&places, topology.services().len());
        let ids = ids.map_err(|count| RebalanceError::TooManyNames { count })?;
        let (roles, open) = named.roles(&mapping, &topology, &ids, &goal)?;
        let caps_of = |rules| {
            Caps::new(&topology, &DomainCaps::new(&topology, rules, Some(&shares)), open.clone())
        };
        let caps = caps_of(goal.rules());
        let even = Some(caps_of(goal.rules().spread(true))).filter(|even| even.tiers != caps.tiers);
        // Put-locked services are among the held ones now.
        let goal = named.resolve(goal, &mapping, &topology);
        Ok(Self {
            is_soft: goal.may_miss_bands(),
            floors: Floors::all(&topology, &shares, digits.count(), replicas),
            goal,
            mapping,
            places,
            aliases,
            topology,
            shares,
            ids,
            roles,
            caps,
            even,
            replicas,
            baseline: None,
        })
    }

    /// Adds known results for the mapping, if they apply to this task. The scores of services may
    /// differ.
    pub(crate) fn with_baseline(mut self, baseline: &'a Baseline) -> Self {
        let is_renamed = matches!(self.mapping, Cow::Owned(_));
        let is_of_use = !is_renamed
            && baseline.rules == self.goal.rules()
            // Even caps depend on which services are available.
            && !baseline.rules.is_spread()
            && baseline.topology.has_places_of(&self.topology);
        self.baseline = is_of_use.then_some(baseline);
        self
    }

    /// The even caps.
    pub(super) fn even(&self) -> &Caps {
        self.even.as_ref().unwrap_or(&self.caps)
    }

    /// The ID of a service, or of a name that only the mapping has. `Id::NONE` for any other name.
    pub(crate) fn id(&self, name: &str) -> Id {
        match self.topology.find(name) {
            Some(service) => self.topology.place(service).into(),
            None => self.mapping.name_of(name).map_or(Id::NONE, |name| self.ids.of_name(name)),
        }
    }

    /// The name of an ID. For a service, this is its address.
    pub(crate) fn name(&self, id: Id) -> &str {
        if let Some(name) = self.ids.unknown_name(id) {
            return self.mapping.name(name);
        }
        self.topology.at(self.topology.by_location()[id.index()]).address()
    }

    /// The names of a base's services with this role, ascending, without repeats.
    pub(crate) fn names_of(&self, base: usize, role: Role) -> Vec<&str> {
        let ids = self.mapping.row(base).iter().map(|&name| self.ids.of_name(name));
        let has_role = |id: &Id| id.is_some() && self.roles.of(*id) == role;
        let mut names: Vec<_> = ids.filter(has_role).map(|id| self.name(id)).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Makes the plan of these changes. Those of a base are adjacent and in order.
    pub(crate) fn plan(&self, changes: Vec<RawChange<Id>>, proof: Option<Proof>) -> Plan {
        let origin = Origin::Goal(Box::new(self.goal.clone()));
        let weights = Weights::of(&self.topology);
        self.plan_from(origin, changes, proof).with_weights(weights)
    }

    /// Like `plan`, for any origin.
    pub(crate) fn plan_from(
        &self,
        origin: Origin,
        changes: Vec<RawChange<Id>>,
        proof: Option<Proof>,
    ) -> Plan {
        let (names, changes) = self.over_names(changes);
        let plan = match self.baseline {
            Some(baseline) => {
                let digests = self.mapping.digests_by_sums(&baseline.sums, &names, &changes);
                Plan::between(digests, self.mapping.digits(), names, changes, origin)
            }
            None => Plan::new(&self.mapping, names, changes, origin),
        };
        let plan = proof.into_iter().fold(plan, Plan::with_proof);
        plan.with_aliases(self.aliases.clone()).starting_on(&self.mapping, &self.topology)
    }

    /// Turns IDs into indices of names. Returns the names that the changes use, ascending.
    pub(super) fn over_names(
        &self,
        changes: Vec<RawChange<Id>>,
    ) -> (Vec<Box<str>>, Vec<RawChange<PlanName>>) {
        // `Id::NONE` counts as the ID after all others, which saves a branch.
        let nobody = self.ids.len();
        let at = |id: Id| id.index().min(nobody);
        let mut used = vec![false; nobody + 1];
        for change in &changes {
            used[at(change.from)] = true;
            used[at(change.to)] = true;
        }
        let mut order: Vec<Id> =
            self.ids.by_name(&self.topology).filter(|id| used[id.index()]).collect();
        // The IDs of services ascend by name, and so do those of unknown names. So the sort merges
        // two runs.
        order.sort_by_key(|&id| self.name(id));
        let mut place = vec![PlanName::NONE; used.len()];
        for (at, id) in order.iter().enumerate() {
            place[id.index()] = PlanName::new(at);
        }
        let name = |id: Id| place[at(id)];
        let over =
            |RawChange { base, from, to }| RawChange { base, from: name(from), to: name(to) };
        let names = order.iter().map(|&id| self.name(id).into()).collect();
        (names, changes.into_iter().map(over).collect())
    }
}

/// The services that the caller named.
#[derive(Debug)]
struct Named {
    /// They get no replicas and have no share.
    drained: Selection,
    /// They keep their replicas and get no new ones. Put-locked services are among them.
    held: Selection,
    /// They lose their replicas of some bases, or of all.
    leaving: Selection,
}

impl Named {
    fn new(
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
            if options.bases.is_none() {
                named.drained.add_all(&named.leaving);
            }
            named.held.remove_all(&named.drained);
            named.held.remove_all(&named.leaving);
        }
        if let Some(service) = named.held.common_name(&named.drained, mapping, topology) {
            return Err(RebalanceError::HeldAndDrained { service: service.to_owned() });
        }
        // A held service without bases that can't get any makes no difference.
        named.held.services.retain(|&service| {
            let service = topology.at(service);
            service.is_available() || mapping.has_name(service.address())
        });
        Ok(named)
    }

    /// Puts the resolved names into the goal. Sorts its bases, and removes repeats.
    fn resolve(&self, mut goal: Goal, mapping: &PrefixMapping, topology: &Topology) -> Goal {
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
    fn roles(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        ids: &Ids,
        goal: &Goal,
    ) -> Result<(Roles, Vec<bool>), RebalanceError> {
        let digits = mapping.digits();
        let (of_available, of_others, still) = match goal {
            Goal::Rebalance(options) => {
                (Role::Own, Role::Leaving, flags(digits, &options.hold_bases)?)
            }
            Goal::Decommission { options, .. } => {
                let mut still = Vec::new();
                if let Some(bases) = options.get_bases() {
                    let named = flags(digits, bases)?;
                    let is_named = |base| named.get(base) == Some(&true);
                    still = (0..mapping.num_bases()).map(|base| !is_named(base)).collect();
                }
                (Role::Fixed, Role::Fixed, still)
            }
        };
        let role = |it: &Service| if it.is_available() { of_available } else { of_others };
        let mut of_id: Vec<Role> = topology.by_place().map(role).collect();
        of_id.resize(ids.len(), of_others);
        let is_open = |it: &Service| it.is_available() && !it.is_put_locked();
        let mut open: Vec<bool> = topology.by_place().map(is_open).collect();
        for (selection, role) in [(&self.held, Role::Fixed), (&self.leaving, Role::Leaving)] {
            for at in selection.ids(topology, ids).into_iter().map(Id::index) {
                of_id[at] = role;
                open.get_mut(at).into_iter().for_each(|open| *open = false);
            }
        }
        let refills_only = matches!(goal, Goal::Decommission { .. });
        Ok((Roles::new(ids, of_id, still, refills_only), open))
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
