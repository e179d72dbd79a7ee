//! Verifies plans without the planner.
//!
//! The digests are computed again, the changes are applied to the mapping, the check judges the
//! result, the moves are counted, and the lower bound is computed again from the certificate and
//! the input. So the result relies on this module, the check, the certificate code and the fair
//! shares, but not on the planner.

mod goal;
mod waves;

use std::fmt;
use std::num::NonZeroU16;

use goal::GoalCheck;
use serde::Serialize;
use thiserror::Error;

use super::{ApplyError, Plan};
use crate::check::CheckReport;
use crate::cluster::{Base, Level, Topology};
use crate::mapping::PrefixMapping;
use crate::proof::{CertificateError, WrongResult};
use crate::util::Shown;

/// The verified facts about a plan. [`Plan::verify`] returns them.
///
/// Prints as three lines: the plan, its result, and what is proven. Serializes as an object with
/// the keys `moves`, `lower_bound` and `report`. The line about the plan is left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Verified {
    #[serde(skip)]
    plan: String,
    moves: usize,
    lower_bound: Option<usize>,
    report: Option<CheckReport>,
}

impl Verified {
    /// The number of moves of the plan.
    #[must_use]
    pub const fn moves(&self) -> usize {
        self.moves
    }

    /// The lower bound on the moves, recomputed.
    ///
    /// A decommission with a strategy other than the optimal one has no certificate. Its bound is
    /// the number of replicas that have to move in any case, whatever the loads are. `None` for a
    /// plan without a goal.
    #[must_use]
    pub const fn lower_bound(&self) -> Option<usize> {
        self.lower_bound
    }

    /// Whether no plan with the same goal has fewer moves.
    #[must_use]
    pub fn is_minimal(&self) -> bool {
        self.lower_bound == Some(self.moves)
    }

    /// The check of the mapping after the plan, by the rules of the plan and with its drained
    /// services unavailable. `None` for a plan without rules, such as a diff.
    #[must_use]
    pub const fn report(&self) -> Option<&CheckReport> {
        self.report.as_ref()
    }
}

impl fmt::Display for Verified {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "plan: {}", self.plan)?;
        match &self.report {
            Some(report) if report.is_clean() => {
                writeln!(f, "result: every base is valid, every load is in its band")?;
            }
            Some(report) => {
                writeln!(f, "result: {} left", report.faults())?;
            }
            None => writeln!(f, "result: as claimed; the plan has no rules")?,
        }
        match self.lower_bound {
            Some(_) if self.is_minimal() => write!(f, "proven: no plan has fewer moves"),
            Some(bound) => write!(f, "proven: a complete plan has at least {bound} moves"),
            None => f.write_str("proven: nothing, since the plan has no certificate"),
        }
    }
}

impl Plan {
    /// Verifies that the plan is what it claims to be.
    ///
    /// Everything is recomputed from the arguments, without the planner. `topology` has all
    /// services, including those that the plan drains. If it has no weights, those of the plan are
    /// used ([`Plan::weigh`]).
    ///
    /// Every plan claims that it leads from one mapping to another. Plans with a goal claim more:
    ///
    /// - **Rebalance** without held services or bases, and without limits on moves: the mapping
    ///   after the plan is valid and balanced, and no plan that achieves this has fewer moves.
    /// - **Rebalance with held services or bases, and decommission:** fixed replicas stay, and each
    ///   base gets as many replicas as the rules allow. No plan that achieves this has a lower
    ///   cost, which counts replicas outside their bands first, then moves. Decommissions with a
    ///   strategy other than the optimal one don't claim the lowest cost.
    /// - **Rebalance with limits on moves:** the limits are kept, and no base is worse off. The
    ///   complete plan has at least as many moves as the lower bound.
    ///
    /// Drained and leaving services that neither the mapping nor the topology has count as empty.
    /// So the rest of a plan can still be verified after they left the cluster.
    ///
    /// Takes as long as one [`PrefixMapping::apply`], one [`PrefixMapping::check`], and the lower
    /// bound, `O(bases * replicas^2 + services * log(services))`. If bases change more than once,
    /// each change takes `O(replicas)` more.
    ///
    /// # Errors
    ///
    /// [`VerifyError`] for the first claim that isn't true.
    ///
    /// # Examples
    ///
    /// A plan for five hosts is proven for these, and rejected once a sixth has joined:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let five_hosts = cluster.with(host(5))?;
    /// let plan = mapping.rebalance(&five_hosts, &RebalanceOptions::new(rules))?;
    /// assert_eq!(plan.verify(&mapping, &five_hosts)?.lower_bound(), Some(9));
    /// assert!(plan.verify(&mapping, &five_hosts.with(host(6))?).is_err());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn verify(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Verified, VerifyError> {
        let topology = &*self.weigh(topology);
        self.check_aliases(topology)?;
        let before = self.accept(mapping)?;
        let after = before.apply(self)?;
        if after.digest() != self.after {
            return Err(VerifyError::DigestAfter { claimed: self.after, found: after.digest() });
        }

        let plan = self.to_string();
        let moves = self.moves();
        let mut verified = Verified { plan, moves, lower_bound: None, report: None };
        if let Some(goal) = self.goal() {
            self.check_weights(topology)?;
            let check = GoalCheck { plan: self, moves, before: &before, after: &after, goal };
            check.verify(topology, &mut verified)?;
        }
        Ok(verified)
    }

    /// Rejects a topology with other weights, since the fair shares depend on them.
    fn check_weights(&self, topology: &Topology) -> Result<(), VerifyError> {
        if self.settings.weights.is_empty() && !topology.has_weights() {
            return Ok(());
        }
        for service in topology.services() {
            let planned = self.settings.weight(service);
            if service.weight() != planned {
                return Err(VerifyError::Weight {
                    service: service.address().to_owned(),
                    plan: planned,
                    found: service.weight(),
                });
            }
        }
        Ok(())
    }

    /// Verifies that all replaced names are IDs of services with the given addresses.
    fn check_aliases(&self, topology: &Topology) -> Result<(), VerifyError> {
        for (name, address) in self.replaced_names() {
            let found = topology.find(name).map(|service| topology.at(service).address());
            if found != Some(address) {
                return Err(VerifyError::Renamed { name: name.into(), address: address.into() });
            }
        }
        Ok(())
    }
}

/// The first claim of a plan that isn't true.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum VerifyError {
    /// The plan is for another mapping, or its changes don't fit the mapping.
    #[error(transparent)]
    Apply(#[from] ApplyError),
    /// The plan leads to another mapping than it claims.
    #[error("the plan claims to lead to mapping {claimed:016x}, but leads to {found:016x}")]
    DigestAfter {
        /// The digest that the plan claims.
        claimed: u64,
        /// The digest of the mapping that it leads to.
        found: u64,
    },
    /// The mapping names a service by its ID. Plans name only addresses.
    #[error("the mapping names a service by its ID: a plan names only addresses")]
    NotResolved,
    /// The plan uses a name as the ID of a service that has another ID.
    #[error("the plan uses {name:?} as ID of service {}, which has another", Shown(address))]
    Renamed {
        /// The name.
        name: String,
        /// The address that the plan has for the name.
        address: String,
    },
    /// The certificate or the goal doesn't fit the topology or the mapping.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// A service receives a base, but may not: it is unavailable, drained, held, decommissioned or
    /// unknown.
    #[error(
        "base {} moves to {}, which may not receive replicas", base.first_prefix(), Shown(service)
    )]
    Closed {
        /// The base.
        base: Base,
        /// The service.
        service: String,
    },
    /// A service is put-locked, but the plan doesn't hold it.
    #[error("service {} is put-locked, but open in the plan: make a new plan", Shown(service))]
    NotHeld {
        /// The service.
        service: String,
    },
    /// A service has another weight than in the plan.
    #[error("service {} has the relative weight {found}, but {plan} in the plan", Shown(service))]
    Weight {
        /// The service.
        service: String,
        /// The weight in the plan.
        plan: NonZeroU16,
        /// The weight in the topology.
        found: NonZeroU16,
    },
    /// A replica that should stay is gone, or a base changed that the goal doesn't change.
    #[error("base {} loses or gets a replica that the goal does not change", base.first_prefix())]
    Changed {
        /// The base.
        base: Base,
    },
    /// A base gets too many replicas, or replicas that the rules keep apart.
    #[error("base {} gets too many replicas, or replicas too close together", base.first_prefix())]
    Crowded {
        /// The base.
        base: Base,
    },
    /// A replica that the goal moves away is still there.
    #[error("base {} keeps a replica that the goal moves away", base.first_prefix())]
    Remains {
        /// The base.
        base: Base,
    },
    /// A base could have more replicas than the plan gives it.
    #[error("base {} gets {lacking} fewer replicas than possible", base.first_prefix())]
    Lacking {
        /// The base.
        base: Base,
        /// The number of additional replicas.
        lacking: usize,
    },
    /// A base is worse between two waves than before and after the plan.
    ///
    /// It has fewer replicas, fewer of them on services that are up, or more in a domain than the
    /// cap. If moves are limited, the same is an error for the mapping after the plan.
    #[error("base {} is worse after a wave than before and after the plan", base.first_prefix())]
    Unsafe {
        /// The base.
        base: Base,
    },
    /// The plan has more moves than its limits allow, in all or for a base.
    #[error("the plan has {moves} moves: its limit is {most}")]
    TooManyMoves {
        /// The number of moves.
        moves: usize,
        /// The maximum number of moves.
        most: usize,
    },
    /// The mapping after the plan isn't valid and balanced.
    #[error("the plan leaves {}", report.faults())]
    NotReached {
        /// The check of that mapping.
        report: Box<CheckReport>,
    },
    /// Loads are further outside their bands than the certificate proves to be necessary.
    #[error("the excess is higher, or loads are further outside their bands, than necessary")]
    NotClosest,
    /// The certificate proves another lower bound than the plan claims.
    #[error(
        "the plan claims a minimum of {claimed} moves, but its certificate {}",
        if *found == 0 { "doesn't prove this".to_owned() } else { format!("proves {found}") }
    )]
    LowerBound {
        /// The lower bound that the plan claims.
        claimed: usize,
        /// The recomputed lower bound, or 0 if the certificate gives none.
        found: usize,
    },
    /// The certificate doesn't prove that the plan has the fewest moves.
    #[error(
        "the plan has {moves} moves, but its certificate proves only a minimum of {lower_bound}"
    )]
    NotMinimal {
        /// The number of moves.
        moves: usize,
        /// The number of moves that is proven to be necessary.
        lower_bound: usize,
    },
    /// A service ends above its maximum load, and the goal doesn't allow this.
    #[error("the plan leaves service {} above its maximum load", Shown(service))]
    Overloaded {
        /// The service.
        service: String,
    },
    /// The result exceeds a default cap further than the [rules](Plan::rules) of the plan say.
    #[error("a base gets more replicas in a {level} than the plan claims")]
    CapExceeded {
        /// The level of the cap.
        level: Level,
    },
}

impl From<WrongResult> for VerifyError {
    fn from(wrong: WrongResult) -> Self {
        match wrong {
            WrongResult::Changed { base } => Self::Changed { base },
            WrongResult::Remains { base } => Self::Remains { base },
            WrongResult::Crowded { base } => Self::Crowded { base },
            WrongResult::Lacking { base, lacking } => Self::Lacking { base, lacking },
        }
    }
}
