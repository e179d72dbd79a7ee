//! Help with the command line: lists of commands, hints, manual pages and completions.

pub(super) mod completions;
pub(super) mod help;
pub(crate) mod hints;
pub(super) mod man;
