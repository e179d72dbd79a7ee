//! Small tools that know nothing about clusters: typed indices, lists, and parts of messages and of
//! JSON.

mod bisect;
mod counts;
mod debug;
#[cfg(test)]
#[expect(dead_code, reason = "the properties of the core are in `tests/`")]
pub(crate) mod depth;
mod example;
pub(crate) mod index;
mod json;
mod limit;
mod lists;
mod lookup;
mod scalar;
mod text;

pub use limit::Limit;
pub use text::WordError;

pub(crate) use bisect::bisect;
pub(crate) use counts::{grouped, plural};
pub(crate) use debug::{Brief, BriefText, debug_struct, each_brief};
pub(crate) use example::example;
pub(crate) use index::{
    Holder, LIMIT, MappingIndex, Node, Place, PlanIndex, TaskIndex, renumbered,
};
pub(crate) use json::{byte_offset, distinct, serialize_object};
pub(crate) use lists::{Lists, distinct_sorted};
pub(crate) use lookup::Lookup;
pub(crate) use scalar::Scalar;
#[cfg(feature = "review")]
pub(crate) use scalar::flat;
pub(crate) use text::{Listed, Shown, first_few, lower_case, padded, read_whole, read_word};
