//! Plans which meta1 services of an OpenIO SDS namespace hold each base, with the fewest moves. A
//! base is a meta1 database, which records where containers are.
//!
//! # Where to begin
//!
//! Nearly every program needs these types, in this order:
//!
//! | type | what it is |
//! |---|---|
//! | [`Service`], [`Location`] | a server, and where it is |
//! | [`Topology`] | all services, with their hosts, racks and sites |
//! | [`Digits`], [`Base`] | the number of digits that name a base; one base |
//! | [`PrefixMapping`] | the services of each base; most operations are its methods |
//! | [`Rules`], [`MinDist`] | the number of replicas of a base, and the distance between them |
//! | [`CheckOptions`], [`CheckReport`] | the problems of a mapping |
//! | [`RebalanceOptions`], [`Plan`] | the moves that correct them |
//!
//! The others are for special tasks:
//!
//! | task | types |
//! |---|---|
//! | create a mapping, empty a service | [`BootstrapOptions`], [`DecommissionOptions`] |
//! | carry out a plan | [`Run`], [`RunOptions`], [`Request`], [`Progress`] |
//! | send other requests to a proxy | [`AdminRequest`], [`DirectoryRequest`], [`Meta0Request`], [`Answer`] |
//! | see the effects of a loss or a change | [`LossOptions`], [`WorstOptions`], [`Scenario`], [`Comparison`] |
//! | see the reasons for a placement or a load | [`ExplainedBase`], [`ExplainedLoad`], [`Shares`] |
//! | share files with the command line | [`RulesFile`], [`ScenarioFile`] |
//! | check the proof of a plan yourself | [`Goal`], [`Certificate`], [`Verified`] |
//!
//! # The problem
//!
//! A namespace has up to 65,536 *bases*. Each base has several *replicas*, on different services. A
//! *mapping* lists the services of each base. Each type defines its own terms, and `docs/usage.md`
//! lists them all.
//!
//! A mapping must keep rules: the distance between the replicas of a base, their maximum number in
//! a host, rack or site, and the number of domains that can fail. It should also give every service
//! and every domain its fair share.
//!
//! When services join, leave or fail, the mapping has to change. Each *move* copies a database
//! between machines, so a plan should have as few moves as possible. The minimum is a min-cost flow
//! over millions of arcs. This library finds it exactly.
//!
//! You don't have to trust the planner. The plans of [`rebalance`](PrefixMapping::rebalance), and
//! of [`decommission`](PrefixMapping::decommission) with the default strategy, carry a certificate.
//! From it, anyone can compute that no plan with the same goal has fewer moves. [`Plan::verify`]
//! does this without any code of the planner. A diff, an inverse and the other strategies don't
//! look for a minimum, and have no certificate.
//!
//! All operations are functions of their arguments. They use no clock and no hidden randomness, and
//! they do I/O only through readers and writers that you pass. The same input in any order gives
//! the same bytes on any machine.
//!
//! The [`guide`] has a short program for each task: a mapping in memory, a thousand what-if
//! questions, your own strategy, a stored plan, a plan that is carried out, a dashboard, and a
//! proof checked by hand.
//!
//! # The operations
//!
//! | method of [`PrefixMapping`] | result |
//! |---|---|
//! | [`bootstrap`](PrefixMapping::bootstrap) | a new mapping: valid, balanced and mixed |
//! | [`check`](PrefixMapping::check) | every broken rule, every load outside its band, and the losses that the cluster survives |
//! | [`spread`](PrefixMapping::spread) | the crowded bases, and those that one loss would destroy |
//! | [`rebalance`](PrefixMapping::rebalance) | the plan with the fewest moves to a valid and balanced mapping |
//! | [`rebalance_curve`](PrefixMapping::rebalance_curve) | the best result for each number of moves |
//! | [`decommission`](PrefixMapping::decommission) | the plan that takes bases off services and moves nothing else |
//! | [`replace`](PrefixMapping::replace), [`replace_pairs`](PrefixMapping::replace_pairs) | the plan that gives the replicas of old services to new ones |
//! | [`lose`](PrefixMapping::lose), [`worst_losses`](PrefixMapping::worst_losses) | the effects of a loss, and the plan that repairs the mapping; the worst losses |
//! | [`rolling_restart`](PrefixMapping::rolling_restart) | rounds in which services can restart while every base keeps its quorum |
//! | [`compare_rules`](PrefixMapping::compare_rules), [`ways_to_outlive`](PrefixMapping::ways_to_outlive) | the costs and benefits of other rules; the smallest changes with which every base survives a loss |
//! | [`explain_base`](PrefixMapping::explain_base), [`explain_load`](PrefixMapping::explain_load) | why a base is on its services and not on others; why a service or domain has its load |
//! | [`diff`](PrefixMapping::diff), [`apply`](PrefixMapping::apply), [`apply_waves`](PrefixMapping::apply_waves) | the plan between two mappings; the mapping after a plan, or after its first waves |
//! | [`from_json`](PrefixMapping::from_json), [`to_json`](PrefixMapping::to_json) | the JSON format of OpenIO's meta0 |
//! | [`read_json`](PrefixMapping::read_json), [`write_json`](PrefixMapping::write_json) | the same format as a stream, never whole in memory |
//!
//! [`Plan`] lists its own methods.
//!
//! Each method documents its time, its memory and its errors. Each operation has its own error
//! type, whose fields hold the names and numbers of the message. For a program that uses many
//! operations, [`AnyError`] can hold all of them.
//!
//! # Example
//!
//! How many moves does it take to drain the rack `gra1.r03`?
//!
//! ```
//! use meta0::{Digits, MinDist, MissingLocation, PrefixMapping, RebalanceOptions, Rules, Topology};
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let services = std::fs::read("fixtures/services-1000-some-ids.conscience.json")?;
//!     let topology = Topology::new(meta0::read_services(services, MissingLocation::Refuse)?)?;
//!     let json = std::fs::read("fixtures/mapping-1000-too-close.digits3.json")?;
//!     let mapping = PrefixMapping::from_json(json, Digits::try_from(3)?)?;
//!     let options = RebalanceOptions::new(Rules::new(3)?.min_dist(MinDist::SITE)).drain(["gra1.r03"]);
//!     let plan = mapping.rebalance(&topology, &options)?;
//!     assert_eq!((plan.moves(), plan.is_minimal()), (860, true));
//!     Ok(())
//! }
//! ```
//!
//! # Features
//!
//! `cli`: the program `meta0`. It is off by default, so that users of the library don't build the
//! program's dependencies. It adds nothing to the library.
//!
//! `serde` is always on: the file formats of services, rules, reports, mappings and plans are part
//! of the library.

mod any_error;
mod check;
mod cluster;
// The guide is text, for the documentation and its tests only.
#[cfg(any(doc, doctest))]
pub mod guide;
mod mapping;
mod operations;
mod placement;
mod plan;
mod planner;
mod proof;
mod proxy;
mod questions;
mod run;
mod util;

pub use any_error::AnyError;
pub use check::{
    Breach, BreachKind, BrokenRule, CheckOptions, CheckReport, CheckSummary, DomainLoad, OverCap,
    ServiceLoad, Spread,
};
pub use cluster::{
    Base, DecimalWeight, DecimalWeightError, Digits, Domain, InputError, Level, Location,
    LocationError, MinDist, MissingLocation, PREFIXES, Prefix, PrefixError, Ratio, RatioError,
    Rules, RulesError, Service, ServiceIndex, ServiceList, ServiceListError, Tolerance,
    ToleranceError, Topology, TopologyError, count_prefixes, generate_prefixes,
    generate_short_prefixes, prefix_siblings, prefix_to_base, read_services,
};
pub use mapping::{
    AssignError, JsonError, PrefixMapping, Rows, ServicesOf, SyntaxError, with_digits,
};
pub use operations::{
    BootstrapError, BootstrapOptions, DecommissionError, Degradation, Naming, Prepared,
    ReaddressError, ReplaceError, ReplaceOptions, RulesFile, RulesFileError, Setup, Stuck,
};
pub use placement::{Addition, Band, FullDomain, Remedy, Shares, Unsatisfiable};
pub use plan::{
    ApplyError, Change, DiffError, Partial, Plan, PlanFileError, Progress, RestError, Shortfall,
    Verified, VerifyError, Wave, WavePartial, WithoutSteps,
};
pub use planner::{Candidate, Freed, RebalanceError};
pub use proof::{
    Budget, Certificate, CertificateError, DecommissionOptions, Goal, RebalanceOptions, Strategy,
};
pub use proxy::{
    AdminRequest, Answer, CacheStatus, Database, DirectoryRequest, LinkedService, Meta0Request,
    Otherwise, PeerAnswer, Reference, Request, Step, StepKind,
};
pub use questions::{
    Alternative, Comparison, Cost, Curve, CurvePoint, DomainsLost, ExpectedNumber, ExpectedOutcome,
    ExplainedBase, ExplainedLoad, FilePart, Harm, Loss, LossOptions, Obstacle, Outcome, Outlook,
    Partner, Portion, Replica, RollingRestart, Round, RoundFile, RoundRebalance, Scenario,
    ScenarioError, ScenarioFile, ServiceState, Way, WeakenedBase, WorstLosses, WorstOptions,
};
pub use run::{
    Audit, Call, Hindrance, Next, OldCopies, Preview, Retention, Run, RunError, RunMark,
    RunOptions, RunProgress, RunReport, StuckBase,
};
pub use util::WordError;

/// Runs the examples of the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
