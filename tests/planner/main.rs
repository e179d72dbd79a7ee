//! Properties of the planner. Start with the four operations, in the files beside this one.
//! `instance/` draws their random clusters, and `judges/` judges their results.
#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

/// Asserts a rate over all random cases. A quick run has too few cases for that.
macro_rules! assert_if_deep {
    ($($assertion:tt)+) => {
        if crate::depth::is_deep() {
            assert!($($assertion)+);
        }
    };
}

/// Asserts that the random cases include enough of some kind. This checks the test and not the
/// library, so it is only for the default sample.
macro_rules! assert_coverage {
    ($($assertion:tt)+) => {
        if crate::instance::chance::first_seed() == 0 {
            assert_if_deep!($($assertion)+);
        }
    };
}

mod bootstrap;
mod check;
mod decommission;
mod rebalance;

#[cfg(feature = "cli")]
mod cli;
mod cluster;
mod debug;
mod examples;
mod mapping;
mod placement;
mod plan;
mod questions;
mod restricted;
mod review;
mod verify;

#[path = "../../src/util/depth.rs"]
mod depth;
mod instance;
mod judges;
#[path = "../support/notation.rs"]
mod notation;
#[cfg(feature = "cli")]
#[path = "../support/program.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod program;

use self::judges::{bands, domains, exhaustive, judge, oracle};
