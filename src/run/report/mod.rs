//! What a run tells its caller: before the first change, on the way, and at the end.

mod brief;
mod damage;
mod error;
mod hindrance;
mod preview;
mod result;
mod risk;
mod text;

pub(super) use damage::Damage;
pub use error::RunError;
pub use hindrance::Hindrance;
pub use preview::{Audit, Preview};
pub use result::{NewerTable, OldCopies, Retention, RunProgress, RunReport, StuckBase};
pub use risk::Risk;
pub(super) use text::failing_disks;
