//! Small tools that know nothing about clusters: typed indices, lists, and parts of messages and of
//! JSON.

mod debug;
#[cfg(test)]
pub(crate) mod depth;
mod example;
pub(crate) mod excerpt;
pub(crate) mod index;
mod json;
mod lists;
mod lookup;
mod text;
mod uncompared;

pub use text::{WordError, grouped, plural};

pub(crate) use debug::{Brief, BriefText, debug_struct, each_brief};
pub(crate) use example::example;
pub(crate) use excerpt::{Excerpt, Scalar, USUAL_ROOM};
pub(crate) use index::{LIMIT, MappingIndex, Node, Place, PlanIndex, TaskIndex, renumbered};
pub use json::byte_offset;
pub(crate) use json::{distinct, serialize_object};
pub(crate) use lists::{Lists, distinct_sorted};
pub(crate) use lookup::Lookup;
pub(crate) use text::{
    Listed, Shown, Written, first_few, lower_case, padded, read_whole, read_word,
};
pub(crate) use uncompared::Uncompared;
