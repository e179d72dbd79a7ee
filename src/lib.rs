//! Plans which meta1 services of an OpenIO SDS namespace hold each base, with the fewest moves. A
//! base is a meta1 database, which records where containers are.
//!
#![cfg_attr(feature = "review", doc = include_str!("guide/front_page.md"))]
//!
//! # The four operations
//!
//! They need no feature, and plan for any valid input, without the guards of a review.
//!
//! ```
//! use std::error::Error;
//!
//! use meta0::{
//!     BootstrapOptions, CheckOptions, DecommissionOptions, Digits, PrefixMapping,
//!     RebalanceOptions, Rules, Service, Topology, generate_prefixes,
//! };
//!
//! fn main() -> Result<(), Box<dyn Error>> {
//!     // Four hex digits name 65,536 bases, from 0000 to FFFF.
//!     let digits = Digits::MAX;
//!     assert_eq!(generate_prefixes(digits).len(), 65_536);
//!
//!     // Each base gets 3 replicas, in different racks.
//!     let rules = Rules::new(3)?;
//!     let options = BootstrapOptions::new(rules);
//!     let mapping = PrefixMapping::bootstrap(&racks(3)?, digits, &options)?;
//!
//!     // The JSON that `meta0_force` takes. It copies no data, so upload only this first mapping.
//!     assert!(mapping.to_json().starts_with(r#"{"0000":["10.0."#));
//!
//!     // A fourth rack joins, and gets a quarter of the replicas.
//!     let cluster = racks(4)?;
//!     let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules))?;
//!     assert_eq!((plan.moves(), plan.is_minimal()), (49_152, true));
//!     let mapping = mapping.apply(&plan)?;
//!     assert!(mapping.check(&cluster, &CheckOptions::new(rules)).is_clean());
//!
//!     // One service leaves, and nothing else moves.
//!     let options = DecommissionOptions::new(rules);
//!     let plan = mapping.decommission(&cluster, ["10.0.1.1:6110"], &options)?;
//!     assert_eq!(plan.moves(), 12_288);
//!
//!     // The plan file for `meta0 plan run`, which copies the data.
//!     assert!(plan.to_json().contains("meta0-plan/1"));
//!     Ok(())
//! }
//!
//! /// A cluster with four hosts in each rack.
//! fn racks(count: u8) -> Result<Topology, Box<dyn Error>> {
//!     let mut services = Vec::new();
//!     for rack in 1..=count {
//!         for host in 1..=4 {
//!             let location = format!("rack{rack}.host{host}.disk").parse()?;
//!             services.push(Service::new(format!("10.0.{rack}.{host}:6110"), location));
//!         }
//!     }
//!     Ok(Topology::new(services)?)
//! }
//! ```
//!
//! A dump doesn't state its digits. Read it with the `ns.meta1_digits` of its namespace, or with [`Digits::MAX`] and then
//! [`with_fewest_digits`](PrefixMapping::with_fewest_digits).
//!
//! # What you can rely on
//!
//! Each *move* copies a database between machines. The fewest moves are a min-cost flow over
//! millions of arcs, and this library finds it exactly. You don't have to trust the planner: a plan
//! carries a [`proof`], which [`Plan::verify`] checks without any code of the planner.
//!
//! All operations are functions of their arguments. They use no clock and no hidden randomness, and
//! they do I/O only through readers and writers that you pass. The same input in any order gives
//! the same bytes on any machine.
//!
//! Each operation has its own error type, whose fields hold the names and numbers of the message.
//! [`AnyError`] can hold all of them, and `Box<dyn Error>` also those of other crates.
//! `Debug` shortens long lists, as in mappings and plans.
//!
//! # Features
//!
//! | feature | adds |
//! |---|---|
//! | none | [`PrefixMapping`] with its four operations, plans and proofs |
//! | `review`, on by default | the modules `files`, `review`, `questions` and `guide`, and their methods of mappings and plans |
//! | `run` | the modules `proxy`, `run` and `meta2`, which carry plans out, and `Plan::steps` |
//! | `cli` | both, and the program `meta0` |
//! | `tls` | `https://` for the program |
//!
//! `serde` is always on, since the file formats are part of the library.

#![cfg_attr(docsrs, feature(doc_cfg))]

// The order of the modules is that of the methods on the page of `PrefixMapping`. Blank lines keep
// rustfmt from sorting them.
pub mod operations;

mod check;
mod mapping;
mod plan;

mod any_error;
mod cluster;
#[cfg(feature = "review")]
pub mod files;
// The guide is text, for the documentation and its tests only.
#[cfg(all(any(doc, doctest), feature = "review"))]
pub mod guide;
#[cfg(feature = "review")]
mod impact;

mod options;
mod placement;
mod planner;
pub mod proof;
#[cfg(feature = "run")]
pub mod proxy;
#[cfg(feature = "review")]
pub mod questions;
#[cfg(feature = "review")]
pub mod review;
#[cfg(feature = "run")]
pub mod run;

mod util;

pub use any_error::AnyError;
pub use check::{CheckOptions, CheckReport};
pub use cluster::{
    Base, Digits, Domain, Level, Location, MinDist, MissingLocation, Prefix, Rules, Service,
    Tolerance, Topology, generate_prefixes, read_services,
};
pub use mapping::PrefixMapping;
pub use operations::bootstrap::{BootstrapError, BootstrapOptions};
pub use operations::decommission::DecommissionError;
pub use options::{DeadBases, DecommissionOptions, MissingBases, RebalanceOptions, Strategy};
pub use placement::RulesInForce;
pub use plan::{Change, Plan};
pub use planner::RebalanceError;

#[cfg(feature = "run")]
pub mod meta2 {
    //! Moves, rebuilds and indexes containers, without I/O. A container is a database of meta2 services.
    //!
    //! Needs the feature `run`.
    //!
    //! A container is replicated as a base is, so a [`Maintenance`] uses the decisions and the guarded requests
    //! of [`run`](crate::run). Only the directory differs: it is the base of the container, and not the
    //! mapping.

    pub use crate::run::containers::{
        Container, ContainerError, ContainerOutcome, Event, Handled, IndexFault, Maintenance,
        Operation, Workload,
    };
}

pub mod input {
    //! What users write: lists of services, sizes, names, the limits on them, and their errors.
    //!
    //! Begin with [`read_services`](crate::read_services).

    pub use crate::cluster::{
        Bytes, DecimalWeight, DecimalWeightError, InputError, ListOptions, Placeholder, RuleKey,
        ServiceList, ServiceListError, Size, Unit,
    };
    pub use crate::mapping::Naming;
    pub use crate::util::{Limit, WordError};
}

pub mod parts {
    //! What the methods of mappings, topologies and their parts return: indices, iterators and errors.

    pub use crate::cluster::{LocationError, PrefixError, ServiceIndex, TopologyError};
    pub use crate::mapping::{AssignError, JsonError, Rows, ServicesOf, SyntaxError};
}

pub mod prefixes {
    //! The functions of OpenIO for prefixes, other than [`generate_prefixes`](crate::generate_prefixes).

    pub use crate::cluster::{
        PREFIXES, count_prefixes, generate_short_prefixes, prefix_siblings, prefix_to_base,
    };
}

pub mod rules {
    //! More about [`Rules`](crate::Rules) and their [`Tolerance`](crate::Tolerance): the level of equal loads,
    //! and the errors.

    pub use crate::cluster::{LoadLevel, RulesError, ToleranceError};
}

pub mod plans {
    //! More about a [`Plan`](crate::Plan): its waves, its progress, its file and its verification.

    pub use crate::plan::{
        ApplyError, DiffError, LeftOut, Omission, Partial, PlanFileError, Progress, RestError,
        Shortfall, Verified, VerifyError, Wave, WithoutSteps,
    };
    #[cfg(feature = "review")]
    pub use crate::plan::{DiskUse, Fill, Transfer};
}

pub mod reports {
    //! The details of a [`CheckReport`](crate::CheckReport), fair shares, and the reasons why
    //! rules can't be satisfied.

    pub use crate::check::{
        Breach, BreachKind, BrokenRule, CheckSummary, DomainLoad, HighestLoad, OverCap,
        ServiceLoad, Spread, UsableSpace,
    };
    pub use crate::cluster::{Ratio, RatioError, service_label};
    pub use crate::placement::{Addition, Band, FullDomain, Remedy, Shares, Unsatisfiable};
}

/// Runs the examples of the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
