//! Errors of rounds.

use thiserror::Error;

use crate::cluster::TopologyError;
use crate::operations::{DecommissionError, ReplaceError};
use crate::planner::RebalanceError;

/// The reason why a round fails.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ScenarioError {
    /// No service or location of the cluster has this name.
    #[error("no service or location is named {service:?}")]
    UnknownService {
        /// The name.
        service: String,
    },
    /// A service can't join.
    #[error(transparent)]
    Topology(#[from] TopologyError),
    /// A rebalance failed.
    #[error(transparent)]
    Rebalance(#[from] RebalanceError),
    /// A replacement failed.
    #[error(transparent)]
    Replace(#[from] ReplaceError),
    /// A decommission failed.
    #[error(transparent)]
    Decommission(#[from] DecommissionError),
}
