//! Guards for the operations, which compute whatever they are asked: input that looks like a
//! mistake, and plans that make a cluster less safe.

mod mistakes;
mod safety;
mod undamaged;

pub use mistakes::Mistake;
pub use safety::{Confined, Safety, ToleranceDrop};

pub(crate) use safety::SEARCH_STEPS;
