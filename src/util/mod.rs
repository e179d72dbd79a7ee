//! Small tools that know nothing about clusters: typed indices, lists, and parts of messages and of
//! JSON.

mod byte_offset;
mod index;
mod lists;
mod objects;
mod padded;
mod plural;
mod shown;
mod words;

pub use words::WordError;

pub(crate) use byte_offset::byte_offset;
pub(crate) use index::{Id, LIMIT, Name, Node, Place, PlanName, Unit, renumbered};
pub(crate) use lists::{Lists, distinct_sorted};
pub(crate) use objects::{distinct, serialize_object};
pub(crate) use padded::padded;
pub(crate) use plural::{grouped, plural};
pub(crate) use shown::Shown;
pub(crate) use words::{Listed, first_few, read_word};
