//! How plans are carried out. `namespace` simulates OpenIO, and `carried_out` plays faults against it.

mod carried_out;
#[cfg(feature = "cli")]
mod cli;
mod first_mapping;
mod requests;
mod steps;

#[path = "../../src/util/depth.rs"]
#[expect(dead_code, reason = "the properties of the core are elsewhere")]
mod depth;
#[path = "../support/figures.rs"]
mod figures;
mod namespace;
#[path = "../support/notation.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod notation;
#[cfg(feature = "cli")]
#[path = "../support/program.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod program;
#[cfg(all(feature = "cli", unix))]
#[path = "../support/terminal.rs"]
mod terminal;
