//! The public surface, from outside: one file for each operation, and what
//! judges them.
#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

/// Asserts how often a kind of case has occurred. A quick run has too few cases for that.
macro_rules! assert_if_deep {
    ($($assertion:tt)+) => {
        if crate::depth::is_deep() {
            assert!($($assertion)+);
        }
    };
}

mod architecture;
mod attacks;
mod bands;
mod bootstrap;
mod budget;
mod carried_out;
mod certificate;
mod check;
#[cfg(feature = "cli")]
mod cli;
mod clients;
mod comparison;
mod curve;
mod decommission;
#[path = "../../src/util/depth.rs"]
mod depth;
mod exhaustive;
mod explain;
mod fewest_broken;
mod files;
mod fixtures;
mod flow;
mod guards;
mod impact;
mod instance;
mod json;
mod judge;
mod limited;
mod mapping;
mod max_load;
mod namespace;
mod notation;
mod openio_names;
mod options;
mod oracle;
mod outlive;
#[cfg(feature = "cli")]
mod page;
mod partial;
mod pattern;
mod plan;
mod plan_file;
mod prepared;
mod progress;
mod public_api;
mod put_locked;
mod readme;
mod rebalance;
mod remedy;
mod replace;
mod restricted;
mod rules;
mod scale;
mod scenario;
mod senders;
mod services;
mod share;
mod spread;
mod steps;
mod up;
mod vectors;
mod verify;
mod weights;
