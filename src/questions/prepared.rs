//! Many plans for one mapping, which share the survey of its bases.

use std::fmt;

use crate::cluster::{Rules, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::plan::Plan;
use crate::planner::{Baseline, RebalanceError, Task};
use crate::proof::Goal;

/// A mapping prepared for many plans, such as one for each service that could be drained or down.
///
/// What all plans have in common is computed once. The plans are the same as those of
/// [`PrefixMapping::rebalance`], in less than half the time.
///
/// # Examples
///
/// Which service needs the most moves to drain?
///
/// ```
/// use meta0::{
///     BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
/// };
///
/// let service = |n: u8| Service::new(format!("s{n}"), format!("host{}.d{n}", n / 2).parse().unwrap());
/// let topology = Topology::new((0..7).map(service))?;
/// let rules = Rules::new(3)?;
/// let digits = Digits::try_from(2)?;
/// let mapping = PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules))?;
///
/// let prepared = mapping.prepare(&topology, rules);
/// let mut moves = Vec::new();
/// for service in topology.services() {
///     let options = RebalanceOptions::new(rules).drain([service.address()]);
///     let plan = prepared.rebalance(&topology, &options)?;
///     assert_eq!(plan, mapping.rebalance(&topology, &options)?);
///     moves.push((plan.moves(), service.address()));
/// }
/// assert_eq!(moves.iter().max(), Some(&(152, "s5")));
/// # Ok::<(), meta0::AnyError>(())
/// ```
pub struct Prepared<'a> {
    mapping: &'a PrefixMapping,
    /// `None` if the rules can't be satisfied, or if services are put-locked.
    baseline: Option<Baseline>,
}

impl fmt::Debug for Prepared<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Prepared").field("mapping", self.mapping).finish_non_exhaustive()
    }
}

impl PrefixMapping {
    /// Prepares the mapping for many plans with these rules.
    ///
    /// The plans can be for this topology, or for the same one with other services unavailable,
    /// down or drained.
    ///
    /// # Examples
    ///
    /// One preparation serves the drain of each host:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let prepared = mapping.prepare(&cluster, rules);
    /// for name in ["host1", "host2", "host3", "host4"] {
    ///     let plan = prepared.rebalance(&cluster, &RebalanceOptions::new(rules).drain([name]))?;
    ///     assert_eq!(plan.moves(), 12);
    /// }
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn prepare(&self, topology: &Topology, rules: Rules) -> Prepared<'_> {
        let goal = Goal::Rebalance(RebalanceOptions::new(rules));
        let baseline = match Task::new(self, topology, goal) {
            // A baseline judges each base on its own. This isn't possible with held services, and
            // put-locked ones are held.
            Ok(task) if task.roles.fixed_place.is_empty() => Some(task.baseline()),
            _ => None,
        };
        Prepared { mapping: self, baseline }
    }
}

impl Prepared<'_> {
    /// Returns the same plan as [`PrefixMapping::rebalance`], in less time.
    ///
    /// It takes less time if all of these are true:
    ///
    /// - the rules [in force](Rules::in_force) are those of [`PrefixMapping::prepare`];
    /// - the topology is the same, or was made from it by [`Topology::drained`] or
    ///   [`Topology::with_down`];
    /// - the rules are without [`Rules::spread`], and no service or base is held;
    /// - the mapping names services by address.
    ///
    /// Otherwise it takes as long as `rebalance`.
    ///
    /// # Errors
    ///
    /// Those of `PrefixMapping::rebalance`.
    pub fn rebalance(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Plan, RebalanceError> {
        let task = Task::new(self.mapping, topology, Goal::Rebalance(options.clone()))?;
        let task = match &self.baseline {
            Some(baseline) => task.with_baseline(baseline),
            None => task,
        };
        task.keeping_data(task.rebalance())
    }
}
