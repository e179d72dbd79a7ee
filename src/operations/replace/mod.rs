//! Replaces services by others, and keeps their replicas together.
//!
//! # The problem
//!
//! When a disk or host is exchanged, its replicas should go to the new one, so that one machine is
//! copied to another and the rest of the cluster stays. A rebalance that drains the old one has the
//! fewest moves, but may spread its replicas over the cluster.
//!
//! # Algorithm
//!
//! 1. Each replica on an old service goes to the new service of the same rank. There are four
//!    exceptions: the base has enough replicas without it, it already has one there, a domain
//!    would be over its cap, or the new service is at its maximum load.
//! 2. This mapping is rebalanced with the old services drained. So replicas without a new place get
//!    one, and all other problems are corrected, with the fewest moves from there.
//! 3. The changes of both steps together are put in an order that breaks no rule.
//!
//! A rebalance that drains the old services is planned too. If the replacement doesn't have more
//! moves, the proof of this rebalance is valid for both.
//!
//! With [`ReplaceOptions::only`], step 2 is a decommission of the old services. The plan then is a
//! decommission with a strategy of its own, and is verified as one. If step 1 leaves the other
//! replicas no room under the maximum loads, it is repeated with room reserved for them.

mod exchange;
mod pairs;

use thiserror::Error;

use self::exchange::Exchange;
use self::pairs::{NamePair, Pairs};
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::operations::DecommissionError;
use crate::options::{DeadBases, DecommissionOptions, RebalanceOptions};
use crate::plan::Plan;
use crate::plan::order::MoveLimits;
use crate::planner::{Presets, RebalanceError, Solution, Solved, Survey, Task, count_moves};
use crate::proof::Goal;
use crate::util::plural;

/// Options of [`PrefixMapping::replace`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplaceOptions {
    rebalance: RebalanceOptions,
    only: bool,
}

impl ReplaceOptions {
    /// Creates options with the rules and the restrictions of a rebalance.
    #[must_use]
    pub const fn new(rebalance: RebalanceOptions) -> Self {
        Self { rebalance, only: false }
    }

    /// Sets whether only the replicas of the old services move. Defaults to false.
    ///
    /// Those that the rules don't allow on their new service are placed as by a
    /// [decommission](PrefixMapping::decommission). So are those beyond the maximum load of their
    /// new service. Nothing else is repaired or balanced. The plan has the goal of a decommission
    /// and no certificate; [`Plan::verify`] proves that no plan has fewer moves.
    #[must_use]
    pub const fn only(mut self, only: bool) -> Self {
        self.only = only;
        self
    }
}

/// # Replace services
impl PrefixMapping {
    /// Plans to replace services by others. Each pair has an old and a new name.
    ///
    /// The replicas of an old service go to its new one where the rules allow it. The fewest
    /// further moves make the mapping valid and balanced.
    ///
    /// Names count as in [`RebalanceOptions::drain`]: one service, or a location for all its
    /// services. These are paired in the order of their locations. The old services can be unknown
    /// to the topology. They lose all replicas, except those for which the other services have no
    /// room.
    ///
    /// If no plan that drains the old services has fewer moves, the plan has the
    /// [certificate](Plan::certificate) of this rebalance. Otherwise it has no goal and no proof,
    /// like a [diff](PrefixMapping::diff).
    ///
    /// # Errors
    ///
    /// [`ReplaceError`] if the numbers of old and new services differ, if a new service can't get
    /// replicas, if the options limit moves, or if the rebalance fails. Also if a service is in two
    /// pairs, or if only the old services are to lose replicas and one of these has no place.
    ///
    /// # Examples
    ///
    /// Two new hosts take over from two old ones:
    ///
    /// ```
    /// use meta0::operations::ReplaceOptions;
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let options = ReplaceOptions::new(RebalanceOptions::new(rules));
    /// let plan = mapping.replace(&six_hosts, [("s1", "s5"), ("s2", "s6")], &options)?;
    /// assert_eq!(plan.moves(), 2 * 12);
    /// assert!(mapping.apply(&plan)?.managed_bases("s6").eq(mapping.managed_bases("s2")));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn replace<O: AsRef<str>, N: AsRef<str>>(
        &self,
        topology: &Topology,
        pairs: impl IntoIterator<Item = (O, N)>,
        options: &ReplaceOptions,
    ) -> Result<Plan, ReplaceError> {
        let pairs: Vec<_> = pairs.into_iter().collect();
        let names: Vec<_> = pairs
            .iter()
            .map(|(old, new)| NamePair { old: old.as_ref(), new: new.as_ref() })
            .collect();
        let mut rebalance = self
            .options_of_plan(topology, &options.rebalance)?
            .drain(names.iter().map(|pair| pair.old));
        // After the exchange, a dead base would look alive.
        if rebalance.dead == DeadBases::Leave {
            rebalance = rebalance.hold_bases(self.dead_bases(topology)).dead(DeadBases::Refuse);
        }
        let goal = Goal::Rebalance(rebalance.clone());
        if goal.limits_moves() {
            return Err(ReplaceError::Limited);
        }
        if options.only {
            return self.replace_only(topology, &names, &rebalance);
        }

        let task = Task::repairing(self, topology, &goal)?;
        if task.lack_of_room.is_some() {
            Pairs::resolve(&task, topology, &names)?;
            return Ok(task.rebalance(MoveLimits::NONE)?);
        }
        let Solved { task, solution, .. } = task.solved(usize::MAX);
        let pairs = Pairs::resolve(&task, topology, &names)?;
        let planner = ReplacePlanner { pairs, topology, options: &rebalance };
        Ok(task.keeping_data(planner.plan_with_rebalance(self, &task, &solution)?)?)
    }

    /// Plans a replacement in which only the replicas of the old services move. `options` drain
    /// these services.
    fn replace_only(
        &self,
        topology: &Topology,
        names: &[NamePair<'_>],
        options: &RebalanceOptions,
    ) -> Result<Plan, ReplaceError> {
        // This task only resolves the names, so its replicas don't have to fit.
        let unlimited = topology.without_max_loads();
        let task = match Task::new(self, &unlimited, &Goal::Rebalance(options.clone())) {
            // A decommission can still work: replicas on services that are down stay there, and
            // need no room.
            Err(RebalanceError::Unsatisfiable(_)) => {
                let services = names.iter().map(|pair| pair.old.to_owned()).collect();
                let goal = Goal::Decommission { services, options: same_restrictions(options) };
                Task::repairing(self, &unlimited, &goal)?
            }
            result => result?,
        };

        let pairs = Pairs::resolve(&task, topology, names)?;
        let planner = ReplacePlanner { pairs, topology, options };
        Ok(planner.plan_with_decommission(self)?)
    }
}

/// The options of a decommission with the rules, drains and held services of a rebalance.
pub(crate) fn same_restrictions(options: &RebalanceOptions) -> DecommissionOptions {
    DecommissionOptions::new(options.get_rules())
        .tolerance(options.get_tolerance())
        .drain(options.get_drain())
        .hold(options.get_hold())
        .dead(options.dead)
}

/// The input of a replacement, with resolved names.
struct ReplacePlanner<'a> {
    pairs: Pairs<'a>,
    /// The topology as the caller gave it. That of a task has its services drained.
    topology: &'a Topology,
    /// The caller's options, which also drain the old services.
    options: &'a RebalanceOptions,
}

impl ReplacePlanner<'_> {
    /// Plans the exchange and a rebalance. `task` is that of the rebalance alone.
    fn plan_with_rebalance(
        &self,
        mapping: &PrefixMapping,
        task: &Task<'_>,
        rebalance_alone: &Solution,
    ) -> Result<Plan, RebalanceError> {
        let exchanged = self.exchange(task, &task.mapping).mapping;
        let mut options = self.options.clone();
        options.drain.retain(exchanged.knows(self.topology));
        let rest = exchanged.rebalance(self.topology, &options)?;
        let after = exchanged.apply(&rest).expect("the plan is for this mapping");

        // With restrictions, the exchange can break other rules than a rebalance would, or leave more excess. Then
        // the changes of the rebalance are used.
        let is_like_rebalance = !task.may_miss_bands
            || (task.terms().penalty_after(&after).is_ok()
                && task.excess(&after) <= task.excess(&task.result(&rebalance_alone.changes)));
        let changes = if is_like_rebalance {
            task.changes_to(&after)
        } else {
            rebalance_alone.changes.clone()
        };

        // The proof of the rebalance holds only for a plan that has no more moves.
        if count_moves(&changes) > count_moves(&rebalance_alone.changes) {
            return Ok(task.plan_without_goal(changes));
        }
        let proof = Some(task.prove(rebalance_alone));
        let is_plain = !task.topology.has_closed() && !task.bounds.rules.has_prices();
        if is_plain && rest.share_kind() == task.bounds.shares.kind() {
            return Ok(task.plan(changes, proof));
        }
        // The rest has aimed at other shares, so its loads may miss the bands of the proof.
        let plan = task.plan(changes.clone(), proof);
        let is_proven = plan.verify(mapping, self.topology).is_ok();
        Ok(if is_proven { plan } else { task.plan_without_goal(changes) })
    }

    /// Plans the exchange, and a decommission of the replicas that it leaves on the old services.
    fn plan_with_decommission(&self, mapping: &PrefixMapping) -> Result<Plan, DecommissionError> {
        let options = self.decommission_options(&mapping.resolve(self.topology));
        let solve = |task: &Task<'_>, _: Survey<'_>| {
            let after = self.exchange_and_decommission(task)?;
            Ok(Solution::from(task.changes_to(&after)))
        };
        mapping.plan_decommission(self.topology, &self.pairs.old, &options, solve)
    }

    /// The mapping after the exchange and the decommission.
    fn exchange_and_decommission(
        &self,
        task: &Task<'_>,
    ) -> Result<PrefixMapping, DecommissionError> {
        let result = self.decommission_old(task, &self.exchange(task, &task.mapping).mapping);
        match result {
            // The exchange has filled a new service that other replicas need.
            Err(DecommissionError::Unsatisfiable(_)) => self.exchange_with_reserved_room(task),
            Ok(after) if task.excess(&after) > 0 => self.exchange_with_reserved_room(task),
            _ => result,
        }
    }

    /// Like [`Self::exchange_and_decommission`], but reserves room on the new services for the
    /// replicas that need it.
    fn exchange_with_reserved_room(
        &self,
        task: &Task<'_>,
    ) -> Result<PrefixMapping, DecommissionError> {
        // A decommission without any exchange shows which replicas need the new services.
        let mut after = self.decommission_old(task, &task.mapping)?;
        let mut exchanged_replicas = 0;
        // An exchange that spares these replicas can free more room. So it is repeated as long as it
        // moves more replicas than before.
        loop {
            let exchange = self.exchange(task, &after);
            if exchange.moves <= exchanged_replicas {
                return Ok(after);
            }
            let next = self.decommission_old(task, &exchange.mapping)?;
            if task.excess(&next) > task.excess(&after) {
                return Ok(after);
            }
            after = next;
            exchanged_replicas = exchange.moves;
        }
    }

    /// Step 1. The bases that a new service has in `reserved` keep their room on it.
    fn exchange(&self, task: &Task<'_>, reserved: &PrefixMapping) -> Exchange {
        Exchange::new(task, &self.pairs, self.options.get_hold_bases(), reserved)
    }

    /// The mapping after a decommission of the old services.
    fn decommission_old(
        &self,
        task: &Task<'_>,
        mapping: &PrefixMapping,
    ) -> Result<PrefixMapping, DecommissionError> {
        let exists = &mapping.knows(self.topology);
        let services = self.pairs.old.iter().map(|&name| name.to_owned()).filter(exists).collect();
        let mut options = self.decommission_options(mapping);
        options.drain.retain(exists);
        let goal = Goal::Decommission { services, options };
        // Fewer freed replicas could get other default caps than the whole plan has.
        let rules = task.bounds.rules;
        // The whole plan has prices exactly if it needs them.
        let goal = goal.with_rules(rules.for_goal());
        let rest = Task::fitting(
            mapping,
            self.topology,
            &goal,
            Presets { rules: Some(rules), ..Presets::NONE },
        );
        let rest = rest.map_err(DecommissionError::from_rebalance)?;
        let plan = rest.plan_without_goal(rest.solve_decommission(rest.survey()).changes);
        Ok(mapping.apply(&plan).expect("the plan is for this mapping"))
    }

    /// The options of a decommission of the old services with the same restrictions.
    fn decommission_options(&self, mapping: &PrefixMapping) -> DecommissionOptions {
        let is_old = |name: &str| self.pairs.old.contains(&name);
        let freed = mapping.digits().bases().filter(|&base| mapping.services_of(base).any(is_old));
        same_restrictions(self.options).sparing(self.options.get_hold_bases(), freed)
    }
}

/// The reason why services can't be replaced.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ReplaceError {
    /// The rebalance failed.
    #[error(transparent)]
    Rebalance(#[from] RebalanceError),
    /// There are more old services than new ones, or fewer.
    #[error(
        "{} can't replace {old}: name as many new services as old ones",
        plural(*new, "new service")
    )]
    Unpaired {
        /// The number of old services.
        old: usize,
        /// The number of new services.
        new: usize,
    },
    /// A service is both old and new.
    #[error("service {service} can't replace itself: name another one")]
    Same {
        /// The address of the service.
        service: String,
    },
    /// A new service can't get replicas: it is unavailable, drained, held, put-locked or unknown.
    #[error(
        "service {service} can't receive replicas: it is unavailable, drained, held, put-locked or \
         unknown"
    )]
    Closed {
        /// The address of the service.
        service: String,
    },
    /// The options limit moves.
    #[error(
        "the moves of a replacement can't be limited: it moves all replicas of the old services"
    )]
    Limited,
    /// A service is in two pairs.
    #[error("service {service} is in two pairs: name each service once")]
    Repeated {
        /// The address of the service.
        service: String,
    },
    /// [Only](ReplaceOptions::only) the replicas of the old services may move, and that is not
    /// possible.
    #[error(transparent)]
    Decommission(#[from] DecommissionError),
}
