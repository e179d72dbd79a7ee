//! Errors of rules that no base could satisfy.

use crate::cluster::location::Level;
use crate::util::{Limit, plural};

/// The reason why no base could satisfy the rules, on any topology.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RulesError {
    /// The number of replicas is 0.
    #[error("a base can't have 0 replicas: expected 1 or more")]
    NoReplicas,
    /// The number of replicas is above [`Limit::Replicas`].
    #[error("{}", Limit::Replicas)]
    TooManyReplicas,
    /// The rules ask to survive the loss of more domains than a base has replicas beyond its
    /// quorum.
    #[error(
        "a base with {} can't survive degradation {degradation}: expected {most}{}",
        plural(*.replicas, "replica"),
        if *.most == 0 { "" } else { " or less" }
    )]
    TooMuchDegradation {
        /// The number of lost domains to survive.
        degradation: u16,
        /// The number of replicas of a base.
        replicas: u16,
        /// The maximum: the number of replicas beyond the quorum.
        most: u16,
    },
    /// A cap is 0.
    #[error("a {level} can't be limited to 0 replicas: expected 1 or more")]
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
            Self::NoReplicas | Self::TooManyReplicas => "replicas",
            Self::TooMuchDegradation { .. } => "degradation",
            Self::NoReplicaAllowed { .. } => "at_most",
        }
    }
}
