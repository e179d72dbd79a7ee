//! Questions about a cluster: what a loss does, why a base is where it is, and what a change costs.

mod comparison;
mod curve;
mod explain;
mod impact;
mod outlive;
mod planned_services;
mod scenario;

pub use comparison::{Comparison, Outlook};
pub use curve::{Curve, CurvePoint};
pub use explain::{
    Alternative, Cost, ExplainedBase, ExplainedLoad, Obstacle, Partner, Portion, Replica,
    ServiceState,
};
pub use impact::{
    DomainsLost, Harm, Loss, LossOptions, RollingRestart, WeakenedBase, WorstLosses, WorstOptions,
};
pub use outlive::Way;
pub use scenario::{
    ExpectedNumber, ExpectedOutcome, FilePart, Outcome, Round, RoundFile, RoundRebalance, Scenario,
    ScenarioError, ScenarioFile,
};
