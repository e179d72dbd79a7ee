//! Rebalance: the plan with the fewest moves to a valid and balanced mapping.

use crate::check::CheckOptions;
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::plan::{Plan, Shortfall};
use crate::planner::{CompletePlan, MoveLimits, RebalanceError, Task};
use crate::proof::{Goal, RebalanceOptions};

impl PrefixMapping {
    /// Plans the fewest moves to a valid and balanced mapping.
    ///
    /// The plan repairs every [kind of breach](crate::BreachKind). Among all possible results it
    /// chooses, in this order, the one with:
    ///
    /// 1. the fewest broken rules;
    /// 2. the loads of services nearest to their bands;
    /// 3. the loads of domains nearest to their bands;
    /// 4. the fewest moves.
    ///
    /// Each criterion is exact. Without restrictions, no rule is broken and all loads are in their
    /// bands. [`Plan::certificate`] proves that the number of moves is minimal, and
    /// [`Plan::verify`] checks the proof.
    ///
    /// If a minimal plan makes no base more [crowded](crate::Spread), the result is such a plan.
    /// Otherwise few crowded bases are preferred. Other ties are broken as if at random, and the
    /// same way for the same input. After each wave, no base breaks a rule that it kept before the
    /// plan.
    ///
    /// A plan with [limited moves](RebalanceOptions::max_moves) is found by heuristics instead. It
    /// may share few changes with the complete plan, and a larger limit doesn't always give a
    /// better plan.
    ///
    /// If the mapping names services by ID, the plan and the new mapping name them by address
    /// ([`PrefixMapping::resolve`]).
    ///
    /// If services join, leave or are drained, this takes a few passes over the table:
    /// `O(bases * replicas + services * log(services))`. If replicas have to move along chains of
    /// services, there is one more pass for each length of these chains. Such a pass takes
    /// `O(bases * replicas^2)` if one level has a cap.
    ///
    /// Beside the plan, this allocates at most 11 bytes for each replica, 24 for each change, 800
    /// for each service, and 4 KiB. With a limit on moves, it is at most 72 bytes for each replica
    /// and 1000 for each service.
    ///
    /// **A site that is down** can leave the others too little room for the rules. Hold it: the
    /// available services then share only the replicas that don't stay there.
    ///
    /// **Dead bases** get new services too, and start empty there. If their old services may
    /// return, hold these bases: `options.hold_bases(mapping.dead_bases(&topology))`.
    ///
    /// # Errors
    ///
    /// [`RebalanceError`] if the topology can't satisfy the rules or its maximum loads, if an option
    /// names an unknown service or has an ambiguous name, or if a service is both held and drained.
    pub fn rebalance(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Plan, RebalanceError> {
        let task = Task::new(self, topology, Goal::Rebalance(options.clone()))?;
        Ok(task.rebalance())
    }
}

impl Task<'_> {
    /// Plans a rebalance within the limits on moves, with its proof.
    pub(crate) fn rebalance(&self) -> Plan {
        let Goal::Rebalance(options) = &self.goal else { unreachable!("the task is a rebalance") };
        let limits = MoveLimits {
            all: options.get_max_moves().unwrap_or(usize::MAX),
            per_base: options.get_max_moves_per_base().unwrap_or(usize::MAX),
        };
        let solution = self.solve_within(self.survey(), limits);
        let proof = self.prove(&solution);
        let plan = self.plan(solution.changes, Some(proof));
        let shortfall = solution.complete.and_then(|whole| self.shortfall(&plan, &whole, options));
        shortfall.into_iter().fold(plan, Plan::with_shortfall)
    }

    /// The problems that a plan leaves; `None` if there are none.
    fn shortfall(
        &self,
        plan: &Plan,
        whole: &CompletePlan,
        options: &RebalanceOptions,
    ) -> Option<Shortfall> {
        let moves = whole.moves - plan.moves();
        // Without holds, a complete plan leaves no problems.
        if moves == 0 && !self.may_miss_bands {
            return None;
        }
        let after = self.mapping.apply(plan).expect("the plan is for this mapping");
        let judged = CheckOptions::new(options.rules).tolerance(options.tolerance);
        let report = after.check(&self.topology, &judged);
        if report.is_clean() {
            return None;
        }
        let budget = options.get_max_moves().and_then(|most| {
            let proof = (&whole.numbers, plan.lower_bound()?);
            self.terms().budget((&after, &plan.changed_flags()), proof, most)
        });
        let (held, held_bases) = (options.hold.clone(), options.hold_bases.clone());
        Some(Shortfall { report, held, held_bases, moves, budget })
    }
}
