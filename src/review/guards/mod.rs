//! Guards for the operations, which compute whatever they are asked: input that looks like a
//! mistake, and plans that make a cluster less safe.

mod decline;
mod exposure;
mod harmless;
mod mistakes;
mod safety;

pub use decline::{Confined, ToleranceDrop, WorstLoss};
pub use mistakes::Mistake;
pub use safety::Safety;

pub(crate) use decline::{Baseline, Decline, SEARCH_STEPS, State, is_within};
pub(crate) use exposure::Exposure;
pub(crate) use mistakes::without_size;
