//! What a run tells its caller: before the first change, on the way, and at the end.

mod error;
mod hindrance;
mod preview;
mod result;
mod text;

pub use error::RunError;
pub use hindrance::Hindrance;
pub use preview::{Audit, Preview};
pub use result::{OldCopies, Retention, RunProgress, RunReport, StuckBase};
