//! The names that earlier releases had at the root of the crate.
//!
//! Programs that use these paths keep working, but the documentation doesn't show them. This list
//! is complete: a new name belongs only in its module. Rustdoc needs the attribute on each `use`.

#[doc(hidden)]
pub use crate::files::{
    DecimalWeight, DecimalWeightError, Degradation, RulesFile, RulesFileError, Setup, with_digits,
};
#[doc(hidden)]
pub use crate::operations::{
    Candidate, Freed, ReaddressError, ReplaceError, ReplaceOptions, Stuck,
};
#[doc(hidden)]
pub use crate::parts::{
    AssignError, InputError, JsonError, LocationError, Naming, PREFIXES, PrefixError, Ratio,
    RatioError, Rows, RulesError, ServiceIndex, ServiceList, ServiceListError, ServicesOf,
    SyntaxError, ToleranceError, TopologyError, WordError, count_prefixes, generate_short_prefixes,
    prefix_siblings, prefix_to_base,
};
#[doc(hidden)]
pub use crate::plans::{
    ApplyError, DiffError, Partial, PlanFileError, Progress, RestError, Shortfall, Verified,
    VerifyError, Wave, WavePartial, WithoutSteps,
};
#[doc(hidden)]
pub use crate::proof::{Budget, Certificate, CertificateError, Goal};
#[doc(hidden)]
pub use crate::proxy::{
    AdminRequest, Answer, AnswerError, CacheStatus, Database, DirectoryRequest, LinkedService,
    Meta0Request, Meta2Request, Otherwise, PeerAnswer, Reference, Request, Step, StepKind,
};
#[doc(hidden)]
pub use crate::questions::{
    Alternative, Comparison, Cost, Curve, CurvePoint, DomainsLost, ExpectedNumber, ExpectedOutcome,
    ExplainedBase, ExplainedLoad, FilePart, Harm, Loss, LossOptions, Obstacle, Outcome, Outlook,
    Partner, Portion, Prepared, Replica, RollingRestart, Round, RoundFile, RoundRebalance,
    Scenario, ScenarioError, ScenarioFile, ServiceState, Way, WeakenedBase, WorstLosses,
    WorstOptions,
};
#[doc(hidden)]
pub use crate::reports::{
    Addition, Band, Breach, BreachKind, BrokenRule, CheckSummary, DomainLoad, FullDomain, OverCap,
    Remedy, ServiceLoad, Shares, Spread, Unsatisfiable,
};
#[doc(hidden)]
pub use crate::review::{Confined, Mistake, Safety, ToleranceDrop, WorstLoss};
#[doc(hidden)]
pub use crate::run::{
    Audit, Call, Hindrance, Next, OldCopies, Preview, Retention, Run, RunError, RunMark,
    RunOptions, RunProgress, RunReport, StuckBase,
};
