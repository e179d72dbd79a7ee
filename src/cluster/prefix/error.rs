//! Errors of prefixes, bases and numbers of digits.

use std::error::Error;
use std::fmt;

use super::Digits;
use crate::util::plural;

/// The reason why a prefix, a base or a number of digits can't be read.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum PrefixError {
    /// The text is not four hex digits.
    NotAPrefix {
        /// The text that was read.
        text: String,
    },
    /// The text is neither the short name of a base nor its file name.
    NotABase {
        /// The text that was read.
        text: String,
        /// The expected number of digits of the base.
        digits: Digits,
    },
    /// The text is not a number of digits.
    NotDigits {
        /// The text that was read.
        text: String,
    },
    /// The number of digits is above 4.
    DigitsOutOfRange {
        /// The number of digits.
        digits: u8,
    },
}

impl fmt::Display for PrefixError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAPrefix { text } => {
                write!(f, "{text:?} is not a prefix: expected 4 hex digits")
            }
            Self::NotABase { text, digits: Digits(4) } => {
                write!(f, "{text:?} is not a base of 4 digits: expected 4 hex digits")
            }
            Self::NotABase { text, digits } => write!(
                f,
                "{text:?} is not a base of {of}: expected {of} in hex, or 4 that end with zeros",
                of = plural(digits.get().into(), "digit")
            ),
            Self::NotDigits { text } => {
                write!(f, "{text:?} is not a number of digits: expected 0 to 4")
            }
            Self::DigitsOutOfRange { digits } => {
                write!(f, "{digits} is not a number of digits: expected 0 to 4")
            }
        }
    }
}

impl Error for PrefixError {}
