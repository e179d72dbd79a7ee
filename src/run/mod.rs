//! Carries out a plan on a running namespace, without I/O.
//!
//! Needs the feature `run`.
//!
//! A [`Run`] says which requests to send, and takes their answers. The
//! guide (`guide::carrying_out`) has a complete program.

mod bases;
pub(crate) mod containers;
mod database;
mod engine;
mod job;
mod mark;
mod options;
mod report;
mod times;

pub use bases::{Next, Run};
pub use engine::Call;
pub use mark::RunMark;
pub use options::RunOptions;
pub use report::{
    Audit, Hindrance, NewerTable, OldCopies, Preview, Retention, Risk, RunError, RunProgress,
    RunReport, StuckBase,
};
pub use times::LINK_TIME;
