//! Reads the JSON files of the command line: rules, lists of services, and mappings.
//!
//! Needs the feature `review`.
//!
//! [`RulesFile::setup`] turns rules, a cluster and a mapping into a [`Setup`], which is the input of a
//! plan. [`RulesFile::apply`] does so for JSON. Only the program splits CSV and tables into cells: give
//! these to [`ServiceList::from_rows`](crate::input::ServiceList::from_rows).

mod holds;
mod rules_file;
mod setup;
pub mod with_digits;

pub use rules_file::{Caps, Degradation, DegradationError, RulesFile};
pub use setup::Setup;

pub(crate) use rules_file::{
    add_names, level_named, names, read_by_name, texts, truth, unquoted, whole,
};
pub(crate) use setup::{SeenRun, read_dump};
