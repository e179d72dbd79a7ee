//! Questions about a cluster: what a loss does, why a base is where it is, and what a change costs.

mod comparison;
mod curve;
mod explain;
mod imagine;
mod impact;
mod outlive;
mod scenario;
mod scenario_file;
mod script;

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
pub use scenario::{Outcome, Round, Scenario, ScenarioError};
pub use scenario_file::{
    ExpectedNumber, ExpectedOutcome, FilePart, RoundFile, RoundRebalance, ScenarioFile,
};
