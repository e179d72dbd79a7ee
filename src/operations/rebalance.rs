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
use crate::planner::{RebalanceError, Task};
use crate::proof::Goal;

impl PrefixMapping {
    /// Plans the fewest moves to a valid and balanced mapping, with a [proof](Plan::certificate).
    ///
    /// With held services or bases, the plan minimizes exactly, in this order:
    /// [broken rules](crate::reports::BreachKind), the distance of services from their bands, that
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
    /// A replica that is down is replaced if any service has room for it within the stated caps. If the
    /// maximum loads don't allow the whole plan then, it repairs as many bases as fit, those with the fewest
    /// replicas up first. Its goal holds the [other bases](Shortfall::without_room), and the services that are up
    /// and drained or overloaded.
    ///
    /// # Errors
    ///
    /// [`RebalanceError`] if the topology can't satisfy the rules, or its maximum loads while no replica is down, if an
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
        let topology = &*self.limiting(topology);
        let goal = Goal::Rebalance(self.options_of_plan(topology, options)?);
        let task = Task::repairing(self, topology, goal)?;
        task.keeping_data(task.rebalance())
    }
}

impl Task<'_> {
    /// Plans a rebalance within the limits on moves, with its proof.
    pub(crate) fn rebalance(&self) -> Plan {
        let Goal::Rebalance(options) = &self.goal else { unreachable!("the task is a rebalance") };
        let survey = self.survey();
        let keeps_caps = survey.broken.is_empty();
        let limits = MoveLimits::of(options);
        let solution = self.solve_per_base(survey, limits.per_base);
        let proof = self.prove(&solution);
        let plan = self.limited_plan(solution.changes, proof, limits, keeps_caps);

        let omitted_moves = solution.complete.map_or(0, |complete| complete.moves - plan.moves());
        match self.shortfall(&plan, omitted_moves, options) {
            Some(shortfall) => plan.with_shortfall(shortfall),
            None => plan,
        }
    }

    /// The problems that a plan leaves; `None` if there are none. Without limits on moves, it would have
    /// `omitted_moves` more.
    fn shortfall(
        &self,
        plan: &Plan,
        omitted_moves: usize,
        options: &RebalanceOptions,
    ) -> Option<Shortfall> {
        // Without holds, a complete plan leaves no problems.
        if omitted_moves == 0 && !self.may_miss_bands {
            return None;
        }

        let after = self.mapping.apply(plan).expect("the plan is for this mapping");
        let report = after.check_under(&self.topology, self.bounds.rules, options.tolerance);
        if report.is_clean() && self.lack_of_room.is_none() {
            return None;
        }

        let without_room = self.lack_of_room.as_ref().map_or_default(|lack| lack.bases.clone());
        let mut held_bases = options.hold_bases.clone();
        held_bases.retain(|base| without_room.binary_search(base).is_err());
        Some(Shortfall {
            report,
            held: options.hold.clone(),
            held_bases,
            without_room,
            max_load: self.lack_of_room.as_ref().map(|lack| lack.max_load),
            moves: omitted_moves,
        })
    }
}
