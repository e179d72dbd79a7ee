//! Rebalance: the plan with the fewest moves to a valid and balanced mapping.
//!
//! 1. [`Task::repairing`] computes the bounds, and decides which replicas may move.
//! 2. [`Task::survey`] counts the loads, and finds the bases that break a rule.
//! 3. [`Task::solve`] finds the moves by a minimum-cost flow, and puts those of each base in order.
//! 4. [`Task::prove`] computes the lower bound that shows them to be the fewest.
//! 5. [`Task::limited_plan`] puts the moves in order, cuts them at a limit, and makes the waves.

use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::plan::order::MoveLimits;
use crate::plan::{Plan, Shortfall};
use crate::planner::{RebalanceError, Solved, Task};
use crate::proof::Goal;

impl PrefixMapping {
    /// Plans the fewest moves to a valid and balanced mapping, with a [proof](Plan::certificate).
    ///
    /// With holds, maximum loads or closed services, the plan minimizes exactly, in this order: missing replicas,
    /// [broken rules](crate::reports::BreachKind), the [excess](crate::RulesInForce), the distance of services from their bands, that
    /// of domains, and moves. A [limit on moves](RebalanceOptions::max_moves) gives the first part of
    /// this plan.
    ///
    /// If a minimal plan makes no base more [crowded](crate::reports::Spread), the result is such a
    /// plan. Otherwise few crowded bases are preferred. Further preferences are bases that a run
    /// can change, loads near their shares, few copies between sites and racks, and hosts that share
    /// few bases. The same input gives the same plan.
    ///
    /// No wave makes a base break a rule that it kept. The plan names services
    /// [by address](Self::resolve).
    ///
    /// The replicas of a site or rack that is down move to the others, and the
    /// [default caps](crate::Rules::in_force) loosen if they have to. If it will return,
    /// [hold](RebalanceOptions::hold) it.
    ///
    /// A replica that is down, unknown or absent is replaced if any service has room for it within the stated caps.
    /// If the whole plan doesn't fit then, it only repairs: one replica at a time, for the bases with the fewest up.
    /// A base that [stays short](Shortfall::without_room) loses all its dead peers if it changes. The goal holds the
    /// services that are up and drained or overloaded.
    ///
    /// # Errors
    ///
    /// [`RebalanceError`] if the topology can't satisfy the rules, or its maximum loads while no replica is missing, if an
    /// option names an unknown service or has an ambiguous name, or if a service is both held and
    /// drained. Also if the plan would start [dead](RebalanceOptions::dead) or
    /// [missing](RebalanceOptions::missing) bases empty, until an option says what to do.
    ///
    /// # Examples
    ///
    /// Two hosts join. Each gets a sixth of the 48 replicas, and nothing else moves:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let plan = mapping.rebalance(&six_hosts, &RebalanceOptions::new(rules))?;
    /// assert_eq!(plan.moves(), 16);
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s6").count(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn rebalance(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Plan, RebalanceError> {
        let goal = Goal::Rebalance(self.options_of_plan(topology, options)?);
        Task::repairing(self, topology, &goal)?.rebalance(MoveLimits::of(options))
    }
}

impl Task<'_> {
    /// Plans a rebalance within the limits on moves, with its proof.
    pub(crate) fn rebalance(self, limits: MoveLimits) -> Result<Plan, RebalanceError> {
        let Solved { task, solution, keeps_caps } = self.solved(limits.per_base);
        let proof = task.prove(&solution);
        let plan = task.limited_plan(solution.changes, proof, limits, keeps_caps);
        let omitted_moves = solution.complete.map_or(0, |complete| complete.moves - plan.moves());
        task.keeping_data(task.with_shortfall(plan, omitted_moves))
    }

    /// Adds the problems that a plan leaves, if there are any. Without limits on moves, it would have
    /// `omitted_moves` more.
    pub(super) fn with_shortfall(&self, plan: Plan, omitted_moves: usize) -> Plan {
        // Without restrictions, a complete plan leaves no problems.
        if omitted_moves == 0 && !self.may_miss_bands && self.lack_of_room.is_none() {
            return plan;
        }
        let after = self.mapping.apply(&plan).expect("the plan is for this mapping");
        let rules = plan.rules().unwrap_or(self.bounds.rules);
        let report =
            after.check_under(&self.topology, rules, self.goal.tolerance(), omitted_moves == 0);
        if report.is_clean() && self.lack_of_room.is_none() {
            return plan;
        }

        let short =
            self.bounds.short.0.keys().filter_map(|&base| self.mapping.digits().base(base.into()));
        let without_room: Vec<_> = short.collect();
        let mut held_bases = match &self.goal {
            Goal::Rebalance(options) => options.hold_bases.clone(),
            Goal::Decommission { .. } => Vec::new(),
        };
        held_bases.retain(|base| without_room.binary_search(base).is_err());
        let unsatisfiable = self.lack_of_room.as_ref().and_then(|lack| lack.proof.clone());
        let held = plan.held().map(str::to_owned).collect();
        plan.with_shortfall(Shortfall {
            report,
            held,
            held_bases,
            without_room,
            max_load: unsatisfiable.as_ref().and_then(|proof| proof.max_load),
            unsatisfiable,
            moves: omitted_moves,
        })
    }
}
