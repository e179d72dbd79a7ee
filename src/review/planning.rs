//! The plan of a case: its plain operation, without the bases that OpenIO can't change.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::case::{Case, PlanInput};
use super::setting::Setting;
use super::wish::Operation;
use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::operations::{
    BootstrapError, BootstrapOptions, ReplaceError, ReplaceOptions, same_restrictions,
};
use crate::options::RebalanceOptions;
use crate::plan::{Plan, WithoutSteps};
use crate::planner::RebalanceError;
use crate::util::Uncompared;

/// The maximum number of plans that are tried before all bases without a quorum are left out.
const TRIES: usize = 4;

/// A plan, and the bases that it leaves out since they would get no master.
pub(super) struct Feasible {
    pub(super) plan: Plan,
    pub(super) immovable: Vec<Base>,
    /// The bases of the plan that a run can't change now, with the reasons.
    pub(super) blocked: Vec<(Base, WithoutSteps)>,
}

impl Case<'_> {
    /// Plans until each changed base has a way to elect a master.
    pub(super) fn feasible_plan(&self) -> Result<Feasible, ReplaceError> {
        let mut stopped = self.mapping.bases_without_quorum(&self.topology);
        let mut feasible = self.with_obstacles(self.plan(&[])?, Vec::new());
        for tries in 1..=TRIES {
            let blocked = self.without_master(&feasible, &stopped);
            if blocked.is_empty() {
                break;
            }
            let is_last = tries == TRIES;
            let mut immovable = feasible.immovable;
            immovable.extend(stopped.extract_if(.., |base| is_last || blocked.contains(base)));
            feasible = self.with_obstacles(self.plan(&immovable)?, immovable);
        }
        Ok(feasible)
    }

    /// The bases that have to be left out of a plan. Empty if all `stopped` bases that it changes
    /// get a master.
    fn without_master(&self, feasible: &Feasible, stopped: &[Base]) -> BTreeSet<Base> {
        let Feasible { plan, blocked, .. } = feasible;
        let blocked = blocked.iter();
        let blocked = blocked.filter(|(_, reason)| *reason == WithoutSteps::NoElection);
        let mut blocked: BTreeSet<_> = blocked.map(|(base, _)| *base).collect();
        if !stopped.iter().any(|base| blocked.contains(base)) {
            return BTreeSet::new();
        }
        // Otherwise the next base that gets no quorum would take over the moves.
        if !self.wish.moves_nothing_else() && !self.is_limited() {
            blocked.extend(self.apply(plan).bases_without_quorum(&self.topology));
        }
        blocked
    }

    /// The plain operation with other settings, in which further bases stay.
    pub(super) fn plan_with(&self, settings: &[Setting], immovable: &[Base]) -> Option<Plan> {
        self.with(settings)?.plan(immovable).ok()
    }

    /// The plain operation, in which further bases stay. Each input is planned only once.
    pub(super) fn plan(&self, immovable: &[Base]) -> Result<Plan, ReplaceError> {
        let input = PlanInput {
            // The goal of a plan doesn't say why it holds a base.
            options: RebalanceOptions {
                immovable: Uncompared::default(),
                ..self.holding(immovable)
            },
            wish: self.wish.clone().keep_tolerance(false),
            topology: Rc::clone(&self.topology),
        };
        let mut plans = self.shared.plans.borrow_mut();
        if let Some((_, known)) = plans.iter().find(|(other, _)| *other == input) {
            return known.clone();
        }
        let result = self.operate(&input.options);
        plans.push((input, result.clone()));
        result
    }

    fn operate(&self, options: &RebalanceOptions) -> Result<Plan, ReplaceError> {
        let Self { mapping, topology, .. } = self;
        match &self.wish.operation {
            Operation::Bootstrap { seed } => Ok(self.bootstrap(*seed)?),
            Operation::Check => {
                Ok(mapping.diff(mapping).expect("one mapping has one set of names"))
            }
            Operation::Rebalance => Ok(mapping.rebalance(topology, options)?),
            Operation::Decommission { services } => self.decommission(services, options),
            Operation::Replace { old, new, only } => {
                let options = ReplaceOptions::new(options.clone()).only(*only);
                mapping.replace_pairs(topology, old.iter().zip(new), &options)
            }
        }
    }

    /// The plan from the empty mapping to a first one.
    fn bootstrap(&self, seed: u64) -> Result<Plan, RebalanceError> {
        self.reject_held_and_leaving()?;
        let options = BootstrapOptions::new(self.options.rules).seed(seed);
        let first =
            PrefixMapping::bootstrap(&self.open_topology(), self.mapping.digits(), &options);
        let first = first.map_err(|error| match error {
            BootstrapError::Unsatisfiable(proof) => RebalanceError::Unsatisfiable(proof),
            BootstrapError::TooManyReplicas { replicas, digits } => {
                RebalanceError::TooManyReplicas { replicas, digits }
            }
        })?;
        let empty = PrefixMapping::new(self.mapping.digits());
        Ok(empty.diff(&first).expect("the digits are equal, and only one mapping has names"))
    }

    fn decommission(
        &self,
        services: &[String],
        options: &RebalanceOptions,
    ) -> Result<Plan, ReplaceError> {
        self.reject_held_and_leaving()?;
        let mut own = same_restrictions(options).drain(self.wish.emptied());
        own.strategy = self.wish.strategy;
        own.bases.clone_from(&self.wish.bases);
        // A decommission can't hold bases, so it names the others.
        if !options.hold_bases.is_empty() {
            let all = || self.mapping.digits().bases().filter(self.may_change()).collect();
            let is_free = |base: &Base| options.hold_bases.binary_search(base).is_err();
            own.bases.get_or_insert_with(all).retain(is_free);
        }
        Ok(self.mapping.decommission(&self.topology, services, &own)?)
    }

    fn reject_held_and_leaving(&self) -> Result<(), RebalanceError> {
        let held = BTreeSet::from_iter(self.select(&self.options.hold));
        match self.select(&self.leaving()).into_iter().find(|service| held.contains(service)) {
            Some(both) => {
                let service = self.topology.at(both).address().to_owned();
                Err(RebalanceError::HeldAndDrained { service })
            }
            None => Ok(()),
        }
    }

    /// The options with further held bases. They ascend, and lack those that wouldn't move anyway.
    pub(super) fn holding(&self, immovable: &[Base]) -> RebalanceOptions {
        let all = self.options.immovable.0.iter().chain(immovable).copied();
        let mut options = self.options.with_immovable(all);
        options.retain_holds(self.may_change());
        options
    }

    pub(super) fn apply(&self, plan: &Plan) -> PrefixMapping {
        self.mapping.apply(plan).expect("the plan is for this mapping")
    }

    /// Finds the bases of a plan that a run can't change now.
    pub(super) fn with_obstacles(&self, plan: Plan, immovable: Vec<Base>) -> Feasible {
        let blocked = plan.bases_without_steps(self.mapping, &self.topology);
        Feasible { blocked: blocked.expect("the plan is for this mapping"), plan, immovable }
    }
}
