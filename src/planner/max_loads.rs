//! The task of a goal under maximum loads.
//!
//! The shares prove that all replicas fit only if all can move. Otherwise a flow decides. If it finds no
//! room, the task gives up, in this order:
//!
//! 1. the floors, and the bare caps of single domains. The shares still prefer the bare caps;
//! 2. if replicas are down, the default caps, as far as it has to;
//! 3. for a [repair](Task::repairing), all other work, and then the bases that still have no room.
//!
//! # The bases without room
//!
//! A run can't change a base that keeps a dead peer, so a base is repaired whole or stays as it is. One
//! flow serves the bases in turns, those with the fewest replicas up first. A later path may change the
//! services of an earlier base, but not their number, so each turn places as many replicas as any flow.
//! If a base without room has changed on the way, it is frozen and the flow is repeated.
//!
//! The room that a frozen base gives back may be useless to all bases that lack several replicas. Trying them in
//! turn would take a flow for each. So after each flow that repairs no further base, more of them are skipped.

use super::error::RebalanceError;
use super::task::{LackOfRoom, Task};
use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{RulesInForce, Unsatisfiable};
use crate::proof::{Goal, Role};
use crate::util::bisect;

impl<'a> Task<'a> {
    /// Resolves the names of a goal, and prepares its task.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: Goal,
    ) -> Result<Self, RebalanceError> {
        if !topology.has_max_loads() {
            return Self::under(mapping, topology, goal, None);
        }
        let mut proof = match Self::fitting(mapping, topology, &goal, None) {
            Err(RebalanceError::Unsatisfiable(proof)) if proof.max_load.is_some() => proof,
            result => return result,
        };
        let unlimited = topology.without_max_loads();
        let can_loosen = goal.rules().has_default_caps()
            && Task::whole_repair(mapping, &unlimited, &goal).is_some();
        let loosest = can_loosen.then(|| stated(&goal, topology));
        if can_loosen {
            match Self::fitting(mapping, topology, &goal, loosest) {
                Ok(task) => return task.tightened(mapping, topology, &goal),
                Err(RebalanceError::Unsatisfiable(looser)) => {
                    proof.max_load = looser.max_load.or(proof.max_load);
                }
                Err(error) => return Err(error),
            }
        }

        // The load in an error is a lower bound: the shares ignore fixed replicas, and a higher maximum can
        // tighten the default caps.
        while let Some(load) = proof.max_load.filter(|&load| load < mapping.num_bases() as u64)
            && let Err(RebalanceError::Unsatisfiable(next)) =
                Task::fitting(mapping, &topology.with_max_loads_raised(load), &goal, loosest)
        {
            proof.max_load = next.max_load.max(Some(load + 1));
        }
        // Exception: a higher maximum can loosen the even caps, so the bound may be too high.
        let fits = |load| {
            Task::fitting(mapping, &topology.with_max_loads_raised(load), &goal, loosest).is_ok()
        };
        if let Some(load @ 2..) = proof.max_load
            && goal.rules().is_spread()
            && fits(load - 1)
        {
            proof.max_load = Some(bisect(1, load - 1, fits));
        }
        Err(RebalanceError::Unsatisfiable(proof))
    }

    /// The task without default caps on an `unlimited` cluster, if it replaces replicas that are down.
    fn whole_repair(
        mapping: &'a PrefixMapping,
        unlimited: &'a Topology,
        goal: &Goal,
    ) -> Option<Self> {
        let task = Self::under(mapping, unlimited, goal.clone(), Some(stated(goal, unlimited)));
        task.ok().filter(Self::replaces_down)
    }

    /// The task under some rules or the default ones, with their floors if these fit.
    pub(crate) fn fitting(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: &Goal,
        rules: Option<RulesInForce>,
    ) -> Result<Self, RebalanceError> {
        let task = Self::under(mapping, topology, goal.clone(), rules)?;
        let rules = task.bounds.rules;
        match task.needed_max_load() {
            None => Ok(task),
            Some(_) if rules.has_floors() => {
                Self::fitting(mapping, topology, goal, Some(rules.without_floors()))
            }
            Some(load) => {
                let proof = Unsatisfiable::overloaded(&task.topology, rules.to_rules(), load);
                Err(RebalanceError::Unsatisfiable(proof))
            }
        }
    }

    /// The task with the tightest default caps under which as many replicas fit as in this one.
    fn tightened(
        &self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: &Goal,
    ) -> Result<Self, RebalanceError> {
        let replicas = self.survey().replicas_to_place();
        let fits = |rules: RulesInForce| {
            let task = Task::fitting(mapping, topology, goal, Some(rules.without_floors()));
            task.is_ok_and(|task| task.survey().replicas_to_place() == replicas)
        };
        let rules = self.default_rules(goal.rules()).loosened(goal.rules(), topology, fits);
        Self::fitting(mapping, topology, goal, Some(rules))
    }

    /// Like [`Task::new`]. If the maximum loads don't allow the whole goal, the task replaces as many
    /// replicas that are down as fit.
    pub(crate) fn repairing(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: Goal,
    ) -> Result<Self, RebalanceError> {
        match Self::new(mapping, topology, goal.clone()) {
            Err(RebalanceError::Unsatisfiable(proof)) if let Some(max_load) = proof.max_load => {
                let within_room = Self::within_room(mapping, topology, goal);
                let (mut task, bases) = within_room.ok_or(RebalanceError::Unsatisfiable(proof))?;
                task.lack_of_room = Some(LackOfRoom { bases, max_load });
                Ok(task)
            }
            result => result,
        }
    }

    /// The task of this repair, and the bases that it leaves out. `None` if no replica is down.
    pub(crate) fn within_room(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: Goal,
    ) -> Option<(Self, Vec<Base>)> {
        let unlimited = topology.without_max_loads();
        let rules = Some(stated(&goal, topology));
        let mut goal =
            Task::whole_repair(mapping, &unlimited, &goal)?.without_other_work(goal, topology);
        let mut left_out = Vec::new();
        let mut unrepaired_before = usize::MAX;
        let mut skips = 0;
        loop {
            let task = Task::under(mapping, &unlimited, goal.clone(), rules).ok()?;
            let (changed, unchanged) = task.bases_without_room(topology, skips);
            let unrepaired = left_out.len() + changed.len() + unchanged.len();
            if unrepaired >= unrepaired_before {
                skips = usize::saturating_mul(skips, 4).saturating_add(3);
            }
            if !unchanged.is_empty() {
                unrepaired_before = unrepaired;
            }
            let is_final = changed.is_empty();
            let bases = if is_final { unchanged } else { changed };
            goal = task.sparing(goal, &bases);
            left_out.extend(bases);
            if is_final {
                break;
            }
        }
        left_out.sort_unstable();
        let task = Self::fitting(mapping, topology, &goal, rules).ok()?;
        Some((task.tightened(mapping, topology, &goal).ok()?, left_out))
    }

    /// The goal in which the replicas that are up don't have to leave their services. `limited` has the
    /// maximum loads.
    fn without_other_work(&self, goal: Goal, limited: &Topology) -> Goal {
        let (Goal::Rebalance(mut options), Goal::Rebalance(resolved)) = (goal.clone(), &self.goal)
        else {
            return goal;
        };
        let has_to_shrink = |&(name, load): &(&str, usize)| {
            let Some(index) = limited.find(name) else { return false };
            let is_overloaded = load as u64 > limited.at(index).limit(u64::MAX);
            let service = self.topology.at(index);
            service.is_up() && load > 0 && (is_overloaded || !service.is_available())
        };
        let held = self.mapping.count_bases_by_service().filter(has_to_shrink);
        options.hold.extend(held.map(|(name, _)| name.to_owned()));
        options.drain.clone_from(&resolved.drain);
        options.drain.retain(|name| !options.hold.contains(name));
        Goal::Rebalance(options)
    }

    /// The goal in which some further bases stay as they are.
    fn sparing(&self, goal: Goal, bases: &[Base]) -> Goal {
        match goal {
            Goal::Rebalance(options) => Goal::Rebalance(options.hold_bases(bases.iter().copied())),
            Goal::Decommission { services, options } => {
                let is_freed =
                    |base: &Base| self.ids_with(base.index(), Role::Leaving).next().is_some();
                let freed = self.mapping.digits().bases().filter(is_freed);
                Goal::Decommission { services, options: options.sparing(bases, freed) }
            }
        }
    }
}

/// The rules of a goal without default caps.
fn stated(goal: &Goal, topology: &Topology) -> RulesInForce {
    RulesInForce::stated(goal.rules().with_following_caps(topology))
}
