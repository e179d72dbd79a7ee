//! The costs and benefits of other rules.
//!
//! # The problem
//!
//! Before operators change the rules of a cluster, say from three to five replicas or from
//! different hosts to different racks, they ask how much has to be copied, and which losses the
//! cluster survives then.
//!
//! # Algorithm
//!
//! The current mapping is rebalanced twice with [`PrefixMapping::rebalance`]: with its old rules,
//! which shows the moves that are needed in any case, and with the new rules. A new mapping with
//! the new rules is added, for operators who consider starting again.
//!
//! A mapping can survive more than its rules require, until the next plan. So the rules are
//! compared by the losses that they [guarantee](Rules::tolerated) to survive, and the reports show
//! the losses that each mapping survives.

use std::fmt;

use serde::{Serialize, Serializer};

use crate::check::{CheckOptions, CheckReport};
use crate::cluster::{Level, Rules, Topology};
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::operations::ReplaceError;
use crate::operations::bootstrap::BootstrapOptions;
use crate::options::RebalanceOptions;
use crate::placement::RulesInForce;
use crate::plan::Plan;
use crate::planner::RebalanceError;
use crate::review::{Concern, Drawback, Review, ReviewError, Wish};
use crate::util::serialize_object;

/// A comparison of two sets of rules for one cluster, with a plan for each.
///
/// Prints as one line with the costs and the benefits of the new rules. Serializes as an object
/// with the keys `now`, a report, and `from`, `to` and `anew`, each an [`Outlook`] or null.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The check of the current mapping with the old rules. If the cluster can't satisfy them, the
    /// report has the proof.
    pub now: CheckReport,
    /// The plan to a mapping that keeps the old rules: the moves that are needed in any case.
    /// `None` if the cluster can't satisfy them.
    pub from: Option<Outlook>,
    /// The plan to a mapping that keeps the new rules.
    pub to: Outlook,
    /// The plan to a new mapping with the new rules, made without regard to the current one. It has
    /// more moves and no proof. `None` if no new mapping is possible, or if both mappings together
    /// have too many names.
    pub anew: Option<Outlook>,
}

/// A cluster under some rules: the plan that leads there, and a check of the mapping after it.
///
/// Prints as the plan and the rules. Serializes as an object with the keys `rules`, `moves`,
/// `removals`, `lower_bound`, `report` and `warnings`. The changes of the plan are left out.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outlook {
    /// The rules as they are stated. The [report](CheckReport::rules) has those in force.
    pub rules: Rules,
    /// The plan from the current mapping to one that keeps the rules.
    pub plan: Plan,
    /// The check of the mapping after the plan, with the rules. Drained services count as
    /// unavailable.
    pub report: CheckReport,
    /// The ways in which the plan is less safe than the current mapping, the worst first. Empty
    /// for the repair of a [loss](PrefixMapping::lose), which has no review.
    pub warnings: Vec<Drawback>,
    /// Whether the loss of some domain stops bases only after the plan. This may be no warning.
    pub(super) has_new_loss: bool,
}

/// The check with the bands of a rebalance.
fn check(mapping: &PrefixMapping, topology: &Topology, options: &RebalanceOptions) -> CheckReport {
    let check = CheckOptions::new(options.rules).tolerance(options.tolerance);
    mapping.check_with_holds(topology, &check, &options.hold)
}

impl Setup {
    /// Compares the costs and benefits of two sets of rules. This setup has the old rules, and `new`
    /// is the review of a rebalance of the same mapping with the new ones. Each has its own
    /// [weights](crate::Service::with_weight).
    ///
    /// # Errors
    ///
    /// The errors of a rebalance. It is no error if the cluster can't satisfy the old rules: a lost
    /// site may be the reason to change them.
    ///
    /// # Examples
    ///
    /// The present rules need no move. A fourth replica costs one for each base:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let three = files::Setup::new(cluster.clone(), mapping.clone(), RebalanceOptions::new(rules));
    /// let four = files::Setup::new(cluster, mapping, RebalanceOptions::new(Rules::new(4)?));
    /// let comparison = three.compare(&four.review(&review::Wish::rebalance())?)?;
    /// assert_eq!(comparison.from.map(|outlook| outlook.plan.moves()), Some(0));
    /// assert_eq!(comparison.to.plan.moves(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn compare(&self, new: &Review) -> Result<Comparison, ReviewError> {
        let setup = &self.clone().applied()?;
        let from = Outlook::of_setup(setup).map_err(ReplaceError::Rebalance)?;
        let to = Outlook::reviewed(new);
        Ok(Comparison {
            now: check(&setup.mapping, &setup.topology, &setup.options),
            anew: to.after_bootstrap(&setup.mapping, &new.topology),
            from,
            to,
        })
    }
}

impl Comparison {
    /// The old rules and the new ones, as they are in force. [`RulesInForce::tolerated`] returns the
    /// losses that they guarantee to survive.
    #[must_use]
    pub fn rules(&self) -> [RulesInForce; 2] {
        [self.from.as_ref().map_or(&self.now, |outlook| &outlook.report), &self.to.report]
            .map(CheckReport::rules)
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.to.plan)?;
        for level in Level::ALL {
            let [before, after] = self.rules().map(|rules| rules.tolerated(level));
            if before != after {
                let plural = if after == 1 { "" } else { "s" };
                write!(f, "; survives the loss of {after} {level}{plural} instead of {before}")?;
            }
        }
        Ok(())
    }
}

impl Outlook {
    /// The outlook of a rebalance. `None` if the cluster can't satisfy the rules.
    pub(super) fn of_setup(setup: &Setup) -> Result<Option<Self>, RebalanceError> {
        match setup.settle(&Wish::rebalance()) {
            Ok(review) => Ok(Some(Self::reviewed(&review))),
            Err(ReplaceError::Rebalance(RebalanceError::Unsatisfiable(_))) => Ok(None),
            Err(ReplaceError::Rebalance(error)) => Err(error),
            Err(_) => unreachable!("a rebalance has only its own errors"),
        }
    }

    /// The outlook of a reviewed plan, with its warnings.
    pub(super) fn reviewed(review: &Review) -> Self {
        let Review { plan, after, topology, options, .. } = review;
        let warnings = review.warnings().cloned().map(Drawback::without_proposals).collect();
        let has_new_loss = review.find(Concern::QuorumLoss).is_some();
        Self { warnings, has_new_loss, ..Self::new(plan.clone(), after, topology, options) }
    }

    /// The outlook of a plan that leads to the mapping `after`.
    pub(super) fn new(
        plan: Plan,
        after: &PrefixMapping,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Self {
        let report = check(after, &plan.target(topology), options);
        Self { rules: options.rules, plan, report, warnings: Vec::new(), has_new_loss: false }
    }

    /// The outlook of a new mapping in place of `current`, with the rules and the target of this
    /// outlook.
    fn after_bootstrap(&self, current: &PrefixMapping, topology: &Topology) -> Option<Self> {
        let rules = self.rules;
        let target = self.plan.target(topology);
        let options = BootstrapOptions::new(rules);
        let new_mapping = PrefixMapping::on_available(&target, current.digits(), &options).ok()?;
        let plan = current.resolved(&target).diff(&new_mapping, None).ok()?;
        let report = new_mapping.check(&target, &CheckOptions::new(rules));
        Some(Self { rules, plan, report, warnings: Vec::new(), has_new_loss: false })
    }
}

impl fmt::Display for Outlook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} for {}", self.plan, self.rules)
    }
}

impl Serialize for Outlook {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            rules: self.rules,
            moves: self.plan.moves(),
            removals: self.plan.removals(),
            lower_bound: self.plan.lower_bound(),
            report: self.report,
            warnings: self.warnings,
        })
    }
}
