//! The reasons why a plan is not verified.

use std::error::Error;
use std::fmt;
use std::num::NonZeroU16;

use super::ApplyError;
use crate::check::CheckReport;
use crate::cluster::Base;
use crate::proof::{CertificateError, WrongResult};
use crate::util::Shown;

/// The first claim of a plan that isn't true.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum VerifyError {
    /// The plan is for another mapping, or its changes don't fit the mapping.
    Apply(ApplyError),
    /// The plan leads to another mapping than it claims.
    DigestAfter {
        /// The digest that the plan claims.
        claimed: u64,
        /// The digest of the mapping that it leads to.
        found: u64,
    },
    /// The mapping names a service by its ID. Plans name only addresses.
    NotResolved,
    /// The plan uses a name as the ID of a service that has another ID.
    Renamed {
        /// The name.
        name: String,
        /// The address that the plan has for the name.
        address: String,
    },
    /// The certificate or the goal doesn't fit the topology or the mapping.
    Certificate(CertificateError),
    /// A service receives a base, but may not: it is unavailable, drained, held, decommissioned or
    /// unknown.
    Closed {
        /// The base.
        base: Base,
        /// The service.
        service: String,
    },
    /// A service is put-locked, but the plan doesn't hold it.
    NotHeld {
        /// The service.
        service: String,
    },
    /// A service has another weight than in the plan.
    Weight {
        /// The service.
        service: String,
        /// The weight in the plan.
        plan: NonZeroU16,
        /// The weight in the topology.
        found: NonZeroU16,
    },
    /// A replica that should stay is gone, or a base changed that the goal doesn't change.
    Changed {
        /// The base.
        base: Base,
    },
    /// A base gets too many replicas, or replicas that the rules keep apart.
    Crowded {
        /// The base.
        base: Base,
    },
    /// A replica that the goal moves away is still there.
    Remains {
        /// The base.
        base: Base,
    },
    /// A base could have more replicas than the plan gives it.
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
    Unsafe {
        /// The base.
        base: Base,
    },
    /// The plan has more moves than its limits allow, in all or for a base.
    TooManyMoves {
        /// The number of moves.
        moves: usize,
        /// The maximum number of moves.
        most: usize,
    },
    /// The mapping after the plan isn't valid and balanced.
    NotReached {
        /// The check of that mapping.
        report: Box<CheckReport>,
    },
    /// Loads are further outside their bands than the certificate proves to be necessary.
    NotClosest,
    /// The certificate proves another lower bound than the plan claims.
    LowerBound {
        /// The lower bound that the plan claims.
        claimed: usize,
        /// The recomputed lower bound.
        found: usize,
    },
    /// The certificate doesn't prove that the plan has the fewest moves.
    NotMinimal {
        /// The number of moves.
        moves: usize,
        /// The number of moves that is proven to be necessary.
        lower_bound: usize,
    },
}

impl From<ApplyError> for VerifyError {
    fn from(error: ApplyError) -> Self {
        Self::Apply(error)
    }
}

impl From<CertificateError> for VerifyError {
    fn from(error: CertificateError) -> Self {
        Self::Certificate(error)
    }
}

impl From<WrongResult> for VerifyError {
    fn from(astray: WrongResult) -> Self {
        match astray {
            WrongResult::Changed { base } => Self::Changed { base },
            WrongResult::Remains { base } => Self::Remains { base },
            WrongResult::Crowded { base } => Self::Crowded { base },
            WrongResult::Lacking { base, lacking } => Self::Lacking { base, lacking },
        }
    }
}

impl fmt::Display for VerifyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Apply(error) => error.fmt(f),
            Self::DigestAfter { claimed, found } => write!(
                f,
                "the plan claims to lead to mapping {claimed:016x}, but leads to {found:016x}"
            ),
            Self::NotResolved => {
                f.write_str("the mapping names a service by its ID: a plan names only addresses")
            }
            Self::Renamed { name, address } => {
                let address = Shown(address);
                write!(f, "the plan uses {name:?} as ID of service {address}, which has another")
            }
            Self::Certificate(error) => error.fmt(f),
            Self::Weight { service, plan, found } => {
                let service = Shown(service);
                write!(f, "service {service} has weight {found}: the plan is for weight {plan}")
            }
            Self::Closed { base, service } => {
                let (base, service) = (base.first_prefix(), Shown(service));
                write!(f, "base {base} moves to {service}, which may not receive replicas")
            }
            Self::NotHeld { service } => {
                let service = Shown(service);
                write!(
                    f,
                    "service {service} is put-locked, but not held by the plan: make a new plan"
                )
            }
            Self::Changed { base } => write!(
                f,
                "base {} loses or gets a replica that the goal does not change",
                base.first_prefix()
            ),
            Self::Crowded { base } => write!(
                f,
                "base {} gets too many replicas, or replicas too close together",
                base.first_prefix()
            ),
            Self::Remains { base } => {
                write!(f, "base {} keeps a replica that the goal moves away", base.first_prefix())
            }
            Self::Lacking { base, lacking } => write!(
                f,
                "base {} gets {lacking} fewer replicas than possible",
                base.first_prefix()
            ),
            Self::Unsafe { base } => write!(
                f,
                "base {} is worse after a wave than before and after the plan",
                base.first_prefix()
            ),
            Self::TooManyMoves { moves, most } => {
                write!(f, "the plan has {moves} moves: its limit is {most}")
            }
            Self::NotReached { report } => write!(f, "the plan leaves {}", report.faults()),
            Self::NotClosest => f.write_str("loads are further outside their bands than necessary"),
            Self::LowerBound { claimed, found } => write!(
                f,
                "the plan claims a minimum of {claimed} moves, but its certificate proves {found}"
            ),
            Self::NotMinimal { moves, lower_bound } => write!(
                f,
                "the plan has {moves} moves, but its certificate proves only a minimum of {lower_bound}"
            ),
        }
    }
}

impl Error for VerifyError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            // The message contains their messages already.
            Self::Apply(error) => error.source(),
            Self::Certificate(error) => error.source(),
            _ => None,
        }
    }
}
