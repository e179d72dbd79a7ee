//! Errors of reading a mapping, with their positions.

use std::io;

use crate::cluster::{Base, Prefix};
use crate::util::{Limit, Shown};

/// Why a text can't be read as a mapping.
///
/// This is the first error in the text. Offsets are in bytes from the start of the text, including
/// the byte order mark.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JsonError {
    /// The input can't be read. Only [`PrefixMapping::read_json`](crate::PrefixMapping::read_json)
    /// returns this.
    #[error("the mapping can't be read")]
    Io {
        /// The error of the input.
        #[from]
        source: io::Error,
    },
    /// The text is not UTF-8.
    #[error("the mapping is not UTF-8 at byte {offset}")]
    Encoding {
        /// The offset of the first invalid byte.
        offset: usize,
    },
    /// The text is not JSON.
    #[error("the mapping is not JSON at byte {offset}, {}", position(.key.as_deref()))]
    Syntax {
        /// The offset of the error.
        offset: usize,
        /// The last key before it, if there is one.
        key: Option<String>,
        /// The error of the JSON reader.
        source: SyntaxError,
    },
    /// The text is JSON, but not an object.
    #[error("the mapping is not a JSON object at byte {offset}")]
    NotAnObject {
        /// The offset of the value.
        offset: usize,
    },
    /// A key is not 4 hex digits.
    #[error("key {key:?} at byte {offset} is not a prefix: expected 4 hex digits")]
    Key {
        /// The offset of the key.
        offset: usize,
        /// The key.
        key: String,
    },
    /// Two keys are for one prefix.
    #[error(
        "key {key:?} at byte {offset} repeats key {first:?} at byte {first_offset}: expected \
         each prefix once"
    )]
    RepeatedKey {
        /// The offset of the second key.
        offset: usize,
        /// The second key.
        key: String,
        /// The offset of the first key.
        first_offset: usize,
        /// The first key.
        first: String,
    },
    /// The value of a key is not an array.
    #[error("key {key:?} has {found} at byte {offset}: expected an array of addresses")]
    NotAnArray {
        /// The offset of the value.
        offset: usize,
        /// The key.
        key: String,
        /// The kind of the value, such as `a number`.
        found: &'static str,
    },
    /// An array has an element that is not a string.
    #[error("the array of key {key:?} has {found} at byte {offset}: expected only addresses")]
    NotAnAddress {
        /// The offset of the element.
        offset: usize,
        /// The key of the array.
        key: String,
        /// The kind of the element, such as `a number`.
        found: &'static str,
    },
    /// An array has an empty string.
    #[error("the array of key {key:?} has an empty address at byte {offset}")]
    EmptyAddress {
        /// The offset of the string.
        offset: usize,
        /// The key of the array.
        key: String,
    },
    /// An array has an address twice.
    #[error(
        "the array of key {key:?} repeats {address:?} at byte {offset}: a service has at most \
         one replica of a base"
    )]
    RepeatedAddress {
        /// The offset of the second one.
        offset: usize,
        /// The key of the array.
        key: String,
        /// The address.
        address: String,
    },
    /// There is more text after the object.
    #[error("the mapping has text after its object at byte {offset}")]
    Trailing {
        /// The offset of this text.
        offset: usize,
    },
    /// An address is too long, or one too many for its base or for the mapping.
    #[error("key {key:?} at byte {offset}: {limit}")]
    Limit {
        /// The offset of the address.
        offset: usize,
        /// The key of its array.
        key: String,
        /// The limit.
        limit: Limit,
    },
    /// Prefixes of one base have different services.
    #[error(
        "prefixes {first} and {second} of base \"{base}\" have different services: expected the \
         same for all prefixes of a base, or more digits than {}",
        .base.digits()
    )]
    Siblings {
        /// The base.
        base: Base,
        /// The first of its prefixes that has services.
        first: Prefix,
        /// The first prefix after it that has other services.
        second: Prefix,
    },
}

impl JsonError {
    /// The position of the error, in bytes from the start of the text.
    ///
    /// `None` if there is no single position: the input fails, or prefixes disagree.
    #[must_use]
    pub const fn offset(&self) -> Option<usize> {
        match self {
            Self::Encoding { offset }
            | Self::Syntax { offset, .. }
            | Self::NotAnObject { offset }
            | Self::Key { offset, .. }
            | Self::RepeatedKey { offset, .. }
            | Self::NotAnArray { offset, .. }
            | Self::NotAnAddress { offset, .. }
            | Self::EmptyAddress { offset, .. }
            | Self::RepeatedAddress { offset, .. }
            | Self::Trailing { offset }
            | Self::Limit { offset, .. } => Some(*offset),
            Self::Io { .. } | Self::Siblings { .. } => None,
        }
    }

    /// The key of the error, as it is written in the text.
    ///
    /// This is the wrong key, the key of the wrong array, or the last key before invalid JSON.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        match self {
            Self::Syntax { key, .. } => key.as_deref(),
            Self::Key { key, .. }
            | Self::RepeatedKey { key, .. }
            | Self::NotAnArray { key, .. }
            | Self::NotAnAddress { key, .. }
            | Self::EmptyAddress { key, .. }
            | Self::RepeatedAddress { key, .. }
            | Self::Limit { key, .. } => Some(key),
            _ => None,
        }
    }
}

fn position(last_key: Option<&str>) -> String {
    match last_key {
        Some(key) => format!("after key {key:?}"),
        None => "before the first key".to_owned(),
    }
}

/// The reason why a text is not JSON, as the JSON reader describes it. [`JsonError::Syntax`] has
/// the position.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", Shown(.message))]
pub struct SyntaxError {
    message: Box<str>,
}

impl SyntaxError {
    /// The error without its line and column, which refer to a part of the text.
    pub(super) fn new(error: &serde_json::Error) -> Self {
        let text = error.to_string();
        let message = match text.rsplit_once(" at line ") {
            Some((message, _position)) => message,
            None => &text,
        };
        Self { message: message.into() }
    }
}
