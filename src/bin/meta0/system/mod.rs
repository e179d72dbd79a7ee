//! The terminal, the signals and the threads of the process.

pub(crate) mod parallel;
pub(crate) mod signals;
pub(crate) mod terminal;
