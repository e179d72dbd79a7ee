//! Reads the JSON files of the command line: rules, lists of services, and mappings.
//!
//! Needs the feature `review`.
//!
//! [`RulesFile::apply`] turns rules, a list of services and a mapping into a [`Setup`], which is the
//! input of a plan. Only the program reads services from CSV or from a table. For such a list,
//! create each [`Service`](crate::Service), and write the list with serde.

mod holds;
mod rules_file;
mod setup;
pub mod with_digits;

pub use rules_file::{Caps, Degradation, DegradationError, RulesFile, Sizes};
pub use setup::Setup;

pub(crate) use rules_file::{
    add_names, level_named, names, read_by_name, texts, truth, unquoted, whole,
};
pub(crate) use setup::SeenRun;
