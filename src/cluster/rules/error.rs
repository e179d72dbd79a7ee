//! Errors of rules that no base could satisfy.

use std::error::Error;
use std::fmt;

use crate::cluster::location::Level;
use crate::util::plural;

/// The reason why no base could satisfy the rules, on any topology.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RulesError {
    /// The number of replicas is 0.
    NoReplicas,
    /// The rules ask to survive the loss of more domains than a base has replicas beyond its
    /// quorum.
    TooMuchDegradation {
        /// The number of lost domains to survive.
        degradation: u16,
        /// The number of replicas of a base.
        replicas: u16,
        /// The maximum: the number of replicas beyond the quorum.
        most: u16,
    },
    /// A cap is 0.
    NoReplicaAllowed {
        /// The level of the cap.
        level: Level,
    },
}

impl RulesError {
    /// The key of the rules that has the wrong value, such as `at_most`.
    #[must_use]
    pub const fn key(&self) -> &'static str {
        match self {
            Self::NoReplicas => "replicas",
            Self::TooMuchDegradation { .. } => "degradation",
            Self::NoReplicaAllowed { .. } => "at_most",
        }
    }
}

impl fmt::Display for RulesError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoReplicas => f.write_str("a base can't have 0 replicas: expected 1 or more"),
            Self::TooMuchDegradation { degradation, replicas, most } => {
                let replicas = plural((*replicas).into(), "replica");
                write!(f, "a base with {replicas} can't survive degradation {degradation}: ")?;
                match most {
                    0 => f.write_str("expected 0"),
                    most => write!(f, "expected {most} or less"),
                }
            }
            Self::NoReplicaAllowed { level } => {
                write!(f, "a {level} can't be limited to 0 replicas: expected 1 or more")
            }
        }
    }
}

impl Error for RulesError {}
