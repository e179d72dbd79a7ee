//! What a plan does with bases whose data it can't copy.

use serde::{Deserialize, Serialize};

/// What to do with [dead bases](crate::PrefixMapping::dead_bases). None of their services is up, so
/// nothing can be copied. Serializes in lower case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum DeadBases {
    /// A plan that would give one of them another service is an error.
    #[default]
    Refuse,
    /// They keep their services, which may return.
    Leave,
    /// They start empty on other services, unless they are held. Their data is lost.
    Recreate,
}

/// What to do with the [bases that a mapping lacks](crate::PrefixMapping::missing_bases), as a
/// truncated dump does. Serializes in lower case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum MissingBases {
    /// A plan that would place one of them is an error, unless the mapping has no base at all.
    #[default]
    Refuse,
    /// They start empty on the services that the plan chooses.
    Place,
}

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
