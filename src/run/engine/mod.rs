//! What every run needs, on bases as on containers: tasks that send requests and wait, the services
//! that don't answer, and the requests that may still take effect.

mod change;
pub(super) mod checks;
mod deadline;
mod diagnosis;
mod exchange;
pub(super) mod flush;
pub(super) mod hanging;
mod late;
mod machine;
mod state;

pub(super) use deadline::{Retry, persist};
pub(super) use diagnosis::diagnose;
pub use exchange::Call;
pub(super) use exchange::{MAIN, Task};
pub(super) use machine::{Ending, Machine};
pub(super) use state::{Handle, State, WaitFor};
