//! Properties of the planner. Start with the four operations, in the files of this folder.
//! `instance/` draws their random clusters, and `judges/` judges their results.

mod bootstrap;
mod check;
mod decommission;
mod defaults;
mod rebalance;

#[cfg(feature = "cli")]
mod cli;
mod cluster;
mod debug;
mod examples;
mod mapping;
mod odd_values;
mod ordinary;
mod placement;
mod plan;
mod questions;
mod restricted;
mod review;
mod verify;

#[path = "../../src/util/depth.rs"]
mod depth;
#[path = "../support/figures.rs"]
mod figures;
mod instance;
mod judges;
#[path = "../support/notation.rs"]
mod notation;
#[cfg(feature = "cli")]
#[path = "../support/program.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod program;

use self::judges::{bands, default_caps, domains, judge, oracle};
