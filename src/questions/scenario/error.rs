//! Errors of rounds.

use std::error::Error;
use std::fmt;

use crate::cluster::TopologyError;
use crate::operations::{DecommissionError, ReplaceError};
use crate::planner::RebalanceError;

/// The reason why a round fails.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ScenarioError {
    /// No service or location of the cluster has this name.
    UnknownService {
        /// The name.
        service: String,
    },
    /// A service can't join.
    Topology(TopologyError),
    /// A rebalance failed.
    Rebalance(RebalanceError),
    /// A replacement failed.
    Replace(ReplaceError),
    /// A decommission failed.
    Decommission(DecommissionError),
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownService { service } => {
                write!(f, "no service or location is named {service:?}")
            }
            Self::Topology(error) => error.fmt(f),
            Self::Rebalance(error) => error.fmt(f),
            Self::Replace(error) => error.fmt(f),
            Self::Decommission(error) => error.fmt(f),
        }
    }
}

impl Error for ScenarioError {}

macro_rules! from_error {
    ($($error:ident => $variant:ident),*) => {$(
        impl From<$error> for ScenarioError {
            fn from(error: $error) -> Self {
                Self::$variant(error)
            }
        }
    )*};
}

from_error! {
    TopologyError => Topology,
    RebalanceError => Rebalance,
    ReplaceError => Replace,
    DecommissionError => Decommission
}
