//! The plan of a case: its plain operation, without the bases that OpenIO can't change.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::case::{CachedPlan, Case, PlanInput};
use super::setting::Setting;
use super::wish::Operation;
use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::operations::bootstrap::BootstrapOptions;
use crate::operations::replace::same_restrictions;
use crate::operations::{ReplaceError, ReplaceOptions};
use crate::options::{DecommissionOptions, RebalanceOptions};
use crate::plan::{Plan, WithoutSteps};
use crate::planner::RebalanceError;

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
        // A complete rebalance would change each stuck base, so the plan with them isn't worth its time.
        let changes_all = self.wish.is_rebalance() && !self.is_limited() && !self.has_holds();
        let stuck = if changes_all && !stopped.is_empty() {
            self.mapping.stuck_bases(&self.topology)
        } else {
            Vec::new()
        };
        stopped.retain(|base| stuck.binary_search(base).is_err());
        let mut feasible = self.with_obstacles(self.plan(&stuck)?, stuck);
        for attempt in 1..=TRIES {
            let without_master = self.without_master(&feasible, &stopped);
            if without_master.is_empty() {
                break;
            }
            // The last attempt leaves out all stopped bases, so none of them can block its plan.
            let is_last = attempt == TRIES;
            let left_out = stopped.extract_if(.., |base| is_last || without_master.contains(base));
            let mut immovable = feasible.immovable;
            immovable.extend(left_out);
            let plan = self.plan(&immovable)?;
            feasible = self.with_obstacles(plan, immovable);
        }
        Ok(feasible)
    }

    /// The bases that have to be left out of a plan. Empty if all `stopped` bases that it changes
    /// get a master.
    fn without_master(&self, feasible: &Feasible, stopped: &[Base]) -> BTreeSet<Base> {
        let mut bases = BTreeSet::new();
        for (base, reason) in &feasible.blocked {
            if *reason == WithoutSteps::NoElection {
                bases.insert(*base);
            }
        }
        if !stopped.iter().any(|base| bases.contains(base)) {
            return BTreeSet::new();
        }
        // Leave out all bases that stay without a quorum. Otherwise the next plan would give the
        // same moves to another of these bases.
        if !self.wish.moves_nothing_else() && !self.is_limited() {
            let after = self.apply(&feasible.plan);
            bases.extend(after.bases_without_quorum(&self.topology));
        }
        bases
    }

    /// The plain operation with other settings, in which further bases stay.
    pub(super) fn plan_with(&self, settings: &[Setting], immovable: &[Base]) -> Option<Plan> {
        self.with(settings)?.plan(immovable).ok()
    }

    /// The plain operation, in which further bases stay. Each input is planned only once.
    pub(super) fn plan(&self, immovable: &[Base]) -> Result<Plan, ReplaceError> {
        let input = PlanInput {
            // A plain operation ignores why a base is held.
            options: RebalanceOptions { immovable_bases: Vec::new(), ..self.holding(immovable) },
            wish: self.wish.clone(),
            topology: Rc::clone(&self.topology),
        };
        let mut plans = self.shared.plans.borrow_mut();
        if let Some(cached) = plans.iter().find(|cached| cached.input == input) {
            return cached.result.clone();
        }
        let result = self.run_operation(&input.options);
        plans.push(CachedPlan { input, result: result.clone() });
        result
    }

    fn run_operation(&self, options: &RebalanceOptions) -> Result<Plan, ReplaceError> {
        let Self { mapping, topology, .. } = self;
        match &self.wish.operation {
            Operation::Bootstrap { seed } => Ok(self.bootstrap(*seed)?),
            Operation::Check => {
                Ok(mapping.diff(mapping, None).expect("one mapping has one set of names"))
            }
            Operation::Rebalance => Ok(mapping.rebalance(topology, options)?),
            Operation::Decommission { services } => self.decommission(services, options),
            Operation::Replace { old, new, only } => {
                let options = ReplaceOptions::new(options.clone()).only(*only);
                mapping.replace(topology, old.iter().zip(new), &options)
            }
        }
    }

    /// The plan from the empty mapping to a first one.
    fn bootstrap(&self, seed: u64) -> Result<Plan, RebalanceError> {
        self.reject_held_and_leaving()?;
        let options = BootstrapOptions::new(self.options.rules).seed(seed);
        let result =
            PrefixMapping::on_available(&self.open_topology(), self.mapping.digits(), &options);
        let first = result.map_err(RebalanceError::Unsatisfiable)?;
        let empty = PrefixMapping::new(self.mapping.digits());
        Ok(empty.diff(&first, None).expect("the digits are equal, and only one mapping has names"))
    }

    fn decommission(
        &self,
        services: &[String],
        options: &RebalanceOptions,
    ) -> Result<Plan, ReplaceError> {
        self.reject_held_and_leaving()?;
        Ok(self.mapping.decommission(
            &self.topology,
            services,
            &self.decommission_options(options),
        )?)
    }

    pub(super) fn decommission_options(&self, options: &RebalanceOptions) -> DecommissionOptions {
        let mut decommission = same_restrictions(options).drain(self.wish.emptied());
        decommission.strategy = self.wish.strategy;
        decommission.bases.clone_from(&self.wish.bases);
        let freed = self.mapping.digits().bases().filter(self.may_change());
        decommission.sparing(&options.hold_bases, freed)
    }

    fn reject_held_and_leaving(&self) -> Result<(), RebalanceError> {
        let held = BTreeSet::from_iter(self.select(&self.options.hold));
        for service in self.select(&self.leaving()) {
            if held.contains(&service) {
                let service = self.topology.at(service).address().to_owned();
                return Err(RebalanceError::HeldAndDrained { service });
            }
        }
        Ok(())
    }

    /// The options that also hold the bases `immovable`. The held bases ascend, and include only
    /// bases that the wish may change. The rules state their replicas.
    pub(super) fn holding(&self, immovable: &[Base]) -> RebalanceOptions {
        let all_immovable = self.options.immovable_bases.iter().chain(immovable).copied();
        let mut options = self.options.with_immovable(all_immovable);
        options.retain_holds(self.may_change());
        options.rules(self.options.rules.pinned())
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
