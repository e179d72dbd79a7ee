//! The reasons why a plan is not verified.

use std::num::NonZeroU16;

use thiserror::Error;

use super::ApplyError;
use crate::check::CheckReport;
use crate::cluster::Base;
use crate::proof::{CertificateError, WrongResult};
use crate::util::Shown;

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
    #[error("service {} is put-locked, but not held by the plan: make a new plan", Shown(service))]
    NotHeld {
        /// The service.
        service: String,
    },
    /// A service has another weight than in the plan.
    #[error("service {} has weight {found}: the plan is for weight {plan}", Shown(service))]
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
    #[error("loads are further outside their bands than necessary")]
    NotClosest,
    /// The certificate proves another lower bound than the plan claims.
    #[error("the plan claims a minimum of {claimed} moves, but its certificate proves {found}")]
    LowerBound {
        /// The lower bound that the plan claims.
        claimed: usize,
        /// The recomputed lower bound.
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
