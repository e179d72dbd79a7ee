//! Small tools that know nothing about clusters: typed indices, lists, and parts of messages and of
//! JSON.

mod debug;
#[cfg(test)]
pub(crate) mod depth;
mod example;
mod excerpt;
mod index;
mod json;
mod lists;
mod lookup;
mod text;
mod uncompared;

pub use text::WordError;

pub(crate) use debug::{Brief, BriefMap, BriefText, debug_struct, each_brief};
pub(crate) use example::example;
pub(crate) use excerpt::{Excerpt, Scalar, USUAL_ROOM, excerpt};
pub(crate) use index::{LIMIT, MappingIndex, Node, Place, PlanIndex, TaskIndex, Unit, renumbered};
pub(crate) use json::{byte_offset, distinct, serialize_object};
pub(crate) use lists::{Lists, distinct_sorted};
pub(crate) use lookup::Lookup;
pub(crate) use text::{
    Listed, Shown, Written, first_few, grouped, padded, plural, read_whole, read_word,
};
pub(crate) use uncompared::Uncompared;
