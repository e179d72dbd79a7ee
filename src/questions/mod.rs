//! Questions about a cluster: what a loss does, why a base is where it is, and what a change costs.
//!
//! Needs the feature `review`.
//!
//! | method of [`PrefixMapping`](crate::PrefixMapping) | answer |
//! |---|---|
//! | [`lose`](crate::PrefixMapping::lose), [`worst_losses`](crate::PrefixMapping::worst_losses) | the effects of a loss, and its repair; the worst losses |
//! | [`rolling_restart`](crate::PrefixMapping::rolling_restart) | rounds in which services can restart while every base keeps its quorum |
//! | [`ways_to_outlive`](crate::PrefixMapping::ways_to_outlive) | the smallest changes with which every base survives a loss |
//! | [`rebalance_curve`](crate::PrefixMapping::rebalance_curve) | the best result for each number of moves |
//! | [`explain_base`](crate::PrefixMapping::explain_base), [`explain_load`](crate::PrefixMapping::explain_load) | why a base is on its services; why a service or domain has its load |
//!
//! [`Setup::compare`](crate::files::Setup::compare) has the costs and benefits of other rules, and
//! a [`Scenario`] plays a series of events. The [guide](crate::guide::questions) has an example of
//! each question.

mod comparison;
mod curve;
mod explain;
mod loss;
mod outlive;

mod scenario;

pub use crate::impact::{DomainsLost, Harm, RollingRestart, WorstLosses, WorstOptions};
pub use comparison::{Comparison, Outlook};
pub use curve::{Curve, CurvePoint};
pub use explain::{
    Alternative, Cost, ExplainedBase, ExplainedLoad, Obstacle, Partner, Portion, Replica,
    ServiceState,
};
pub use loss::{Loss, LossOptions, WeakenedBase};
pub use outlive::Way;

pub use scenario::{
    ExpectedNumber, ExpectedOutcome, FilePart, Outcome, PreparedScenario, Round, RoundFile,
    RoundRebalance, Scenario, ScenarioError, ScenarioFile,
};
