//! Whether a plan makes a cluster less safe.
//!
//! A mapping can be safer than its rules require, and a minimal plan keeps only what they require.

use std::fmt;

use serde::Serialize;

use super::decline::{Confined, Decline, State, ToleranceDrop, WorstLoss};
use super::exposure::Exposure;
use crate::check::{BreachKind, CheckOptions, CheckReport, Checker, Spread};
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::placement::{Excess, RulesInForce};
use crate::plan::{ApplyError, Plan};
use crate::proof::Goal;

/// The number of examples of each kind of breach in the checks.
const EXAMPLES: usize = 3;

/// The ways in which a plan makes a cluster less safe. [`Plan::safety`] finds them.
///
/// Prints as a line for each, or as `as safe as before`. Serializes as an object with its fields.
/// The checks before and after the plan are left out.
///
/// # Examples
///
/// A host joins the backup site, which then has the majority of some bases, unless it has a cap:
///
/// ```
/// use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// let site = |n: u8| if n < 6 { "main" } else { "backup" };
/// let service = |n: u8| Service::new(format!("s{n}"), format!("{}.r.h{n}.d", site(n)).parse().unwrap());
/// let rules = Rules::new(3)?;
/// let digits = Digits::try_from(2)?;
/// let mapping = PrefixMapping::bootstrap(&Topology::new((0..9).map(service))?, digits, &BootstrapOptions::new(rules))?;
///
/// let grown = Topology::new((0..10).map(service))?;
/// let options = RebalanceOptions::new(rules);
/// let safety = mapping.rebalance(&grown, &options)?.safety(&mapping, &grown, &options)?;
/// assert_eq!(safety.losses[0].domains, ["backup"]);
///
/// let capped = grown.with_at_most([("backup", 1.try_into().unwrap())])?;
/// assert!(mapping.rebalance(&capped, &options)?.safety(&mapping, &capped, &options)?.is_kept());
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Safety {
    /// The losses that stop bases after the plan, and none before. The coarsest level comes first.
    pub losses: Vec<ToleranceDrop>,
    /// The losses that destroy bases after the plan, and none before, in the same order.
    pub confined: Vec<Confined>,
    /// The losses that harm bases before the plan too, and more bases after it. Those that destroy
    /// bases come first, and then the coarsest level.
    pub grown: Vec<WorstLoss>,
    /// The worst loss that harms bases before the plan, and is harmless after it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prevented: Option<WorstLoss>,
    /// The spread before the plan.
    pub spread_before: Spread,
    /// The spread after the plan.
    pub spread_after: Spread,
    /// The check before the plan, with three examples of each kind of breach. Held services count
    /// with their loads, like put-locked ones. Serde leaves it out.
    #[serde(skip)]
    pub check_before: CheckReport,
    /// The same after the plan, when drained services are unavailable.
    #[serde(skip)]
    pub check_after: CheckReport,
}

impl Plan {
    /// Finds out whether the plan makes the cluster less safe. A plan can do this and keep all
    /// rules.
    ///
    /// `mapping` and `topology` are those before the plan. Of the options, the rules, the tolerance,
    /// and the drained and held services count. Services that are down count as up, since people
    /// rebalance when something is down. Takes a few passes over the table.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] if the plan was made for another mapping.
    pub fn safety(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Safety, ApplyError> {
        let after = mapping.apply(self)?;
        let drained: Vec<_> = options.drain.iter().flat_map(|name| topology.select(name)).collect();
        let target = self.target(topology).drained(&drained);
        let before = State { mapping, topology, exposure: &Exposure::new(mapping, topology) };
        let exposure = Exposure::new(&after, &target);
        let result = State { mapping: &after, topology: &target, exposure: &exposure };
        let rules = mapping.rules_of_most_bases(options.rules);
        Ok(Safety::new(
            before,
            result,
            self,
            &options.clone().rules(rules).with_drains_first(topology),
        ))
    }
}

impl Safety {
    pub(crate) fn new(
        before: State<'_>,
        after: State<'_>,
        plan: &Plan,
        options: &RebalanceOptions,
    ) -> Self {
        let is_complete = matches!(plan.goal(), Some(Goal::Rebalance(_))) && plan.is_minimal();
        let has_least_excess = is_complete && plan.rules().is_some_and(RulesInForce::has_prices);
        let (spread_after, check_after) = after.examine(options, has_least_excess, true);

        // An unchanged state needs no further passes over the table.
        let is_same = before.mapping == after.mapping && before.topology == after.topology;
        let (spread_before, check_before) = if is_same {
            (spread_after.clone(), check_after.clone())
        } else {
            before.examine(options, has_least_excess && plan.is_empty(), plan.is_empty())
        };
        let Decline { losses, confined, grown } = Decline::new(before.exposure, after);
        Self {
            losses,
            confined,
            grown,
            prevented: before.exposure.prevented_in(after.exposure),
            spread_before,
            spread_after,
            check_before,
            check_after,
        }
    }

    /// Whether the cluster is as safe after the plan as before.
    #[must_use]
    pub const fn is_kept(&self) -> bool {
        self.losses.is_empty() && self.confined.is_empty() && self.grown.is_empty()
    }

    /// The losses that harm more bases after the plan.
    pub(crate) fn decline(&self) -> Decline {
        Decline {
            losses: self.losses.clone(),
            confined: self.confined.clone(),
            grown: self.grown.clone(),
        }
    }
}

impl State<'_> {
    /// Checks the state. With closed services, the shares can't show which excess and which loads are within
    /// reach. A rebalance then decides, but on the loads only if they are the `result`.
    fn examine(
        self,
        options: &RebalanceOptions,
        has_least_excess: bool,
        is_result: bool,
    ) -> (Spread, CheckReport) {
        let Self { mapping, topology, .. } = self;
        let check =
            CheckOptions::new(options.rules).tolerance(options.tolerance).examples(EXAMPLES);
        let mut checker = Checker::new(mapping, topology, &check, &options.hold);
        if has_least_excess {
            checker = checker.with_least_excess();
        }
        let spread = checker.spread();
        if !topology.has_closed() || !options.hold.is_empty() {
            return (spread, checker.check());
        }

        let report = checker.clone().check();
        let is_uneven = is_result && report.breaches() == 0 && !report.is_clean();
        let is_crowded = report.count(BreachKind::Crowded) > 0 && !has_least_excess;
        if !is_uneven && !is_crowded {
            return (spread, report);
        }
        let unlimited = RebalanceOptions::new(options.rules).tolerance(options.tolerance);
        let Ok(plan) = mapping.rebalance(topology, &unlimited) else {
            return (spread, report);
        };
        if let Some(rules) = plan.rules().filter(|rules| rules.has_prices())
            && let Ok(after) = mapping.apply(&plan)
            && Excess::new(&after, topology, rules).total
                >= Excess::new(mapping, topology, rules).total
        {
            checker = checker.with_least_excess();
        }
        if plan.is_empty() {
            checker = checker.with_loads_of(&report);
        }
        (checker.spread(), checker.check())
    }
}

impl fmt::Display for Safety {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_kept() {
            return f.write_str("as safe as before");
        }
        let mut lines: Vec<_> = self.confined.iter().map(ToString::to_string).collect();
        lines.extend(self.losses.iter().map(ToString::to_string));
        lines.extend(self.grown.iter().map(ToString::to_string));
        f.write_str(&lines.join("\n"))
    }
}
