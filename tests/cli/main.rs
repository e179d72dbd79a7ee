//! The program, with files as its input. `tests/runs/cli/` has the commands that contact a namespace.

mod guards;
mod hints;
mod input;
mod operations;
mod plans;
mod questions;
mod reports;
mod rules;
mod usage;

#[path = "../../src/util/depth.rs"]
#[expect(dead_code, reason = "the properties of the core are elsewhere")]
mod depth;
#[path = "../support/figures.rs"]
mod figures;
#[path = "../support/notation.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod notation;
#[path = "../support/program.rs"]
mod program;
#[cfg(unix)]
#[path = "../support/terminal.rs"]
mod terminal;

/// States that sites, racks and hosts have no cap. Only then can loads come before safety.
const NO_CAPS: &str = "--at-most site=3,rack=3,host=3";
