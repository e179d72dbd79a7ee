//! The repository agrees with its documents: modules, public names, fixtures and the README.

mod architecture;
mod fixtures;
mod links;
mod openio_names;
mod public_api;
mod readme;

#[cfg(feature = "cli")]
#[path = "../../src/util/depth.rs"]
#[expect(dead_code, reason = "there are no random cases here")]
mod depth;
#[cfg(feature = "cli")]
#[path = "../support/notation.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod notation;
#[cfg(feature = "cli")]
#[path = "../support/program.rs"]
#[expect(dead_code, reason = "other test programs use the rest")]
mod program;
