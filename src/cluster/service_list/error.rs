//! Errors of reading a list of services.

use std::error::Error;
use std::fmt;
use std::str::Utf8Error;

use crate::cluster::location::LocationError;
use crate::util::Shown;

/// Why a list of services can't be read.
#[derive(Debug)]
#[non_exhaustive]
pub enum ServiceListError {
    /// The text is not UTF-8.
    NotUtf8 {
        /// The offset of the first invalid byte.
        offset: usize,
        /// The error of the decoder.
        source: Utf8Error,
    },
    /// The text is not JSON.
    Syntax {
        /// The offset of the error, in bytes from the start of the text.
        offset: usize,
        /// The error of the JSON reader.
        source: serde_json::Error,
    },
    /// The text is JSON, but not an array.
    NotAnArray,
    /// An entry is not an object.
    NotAnObject {
        /// The place of the entry in the list, from 0.
        place: usize,
    },
    /// An entry has no address.
    NoAddress {
        /// The place of the entry in the list, from 0.
        place: usize,
    },
    /// A service has no location.
    NoLocation {
        /// The address of the service.
        address: String,
    },
    /// The location of a service is invalid.
    Location {
        /// The address of the service.
        address: String,
        /// The error of the location.
        source: LocationError,
    },
    /// The score of a service is not a whole number.
    Score {
        /// The address of the service.
        address: String,
        /// The score in the list.
        text: String,
    },
    /// No service in the list has a score.
    NoScores,
    /// The value of `up` is neither true nor false.
    Up {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
    /// The value of `put_locked` is neither true nor false.
    PutLocked {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
    /// The weight of a service is not a whole number from 1 to 65,535.
    Weight {
        /// The address of the service.
        address: String,
        /// The weight in the list.
        text: String,
    },
}

impl fmt::Display for ServiceListError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotUtf8 { offset, .. } => {
                write!(f, "the list of services is not UTF-8 at byte {offset}")
            }
            Self::Syntax { offset, .. } => {
                write!(f, "the list of services is not JSON at byte {offset}")
            }
            Self::NotAnArray => f.write_str(
                "the list of services is not an array: expected the output of the conscience",
            ),
            Self::NotAnObject { place } => write!(f, "entry {place} of the list is not an object"),
            Self::NoAddress { place } => write!(
                f,
                "entry {place} of the list has no address: expected \"addr\", \"Addr\", \"Id\" \
                 or \"address\""
            ),
            Self::NoLocation { address } => write!(f, "service {} has no location", Shown(address)),
            Self::Location { address, .. } => {
                write!(f, "service {} has an invalid location", Shown(address))
            }
            Self::Score { address, text } => {
                let [address, text] = [address, text].map(|text| Shown(text));
                write!(f, "service {address} has the score {text}: expected a whole number")
            }
            Self::NoScores => f.write_str(
                "no service in the list has a score: expected \"score\", \"Score\" or \"Scores\"",
            ),
            Self::Up { address, text } => {
                let [address, text] = [address, text].map(|text| Shown(text));
                write!(f, "the state \"up\" of service {address} is {text}: expected true or false")
            }
            Self::PutLocked { address, text } => {
                let [address, text] = [address, text].map(|text| Shown(text));
                write!(f, "\"put_locked\" of service {address} is {text}: expected true or false")
            }
            Self::Weight { address, text } => {
                let [address, text] = [address, text].map(|text| Shown(text));
                let most = u16::MAX;
                write!(
                    f,
                    "service {address} has the weight {text}: expected a whole number, 1 to {most}"
                )
            }
        }
    }
}

impl Error for ServiceListError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::NotUtf8 { source, .. } => Some(source),
            Self::Syntax { source, .. } => Some(source),
            Self::Location { source, .. } => Some(source),
            _ => None,
        }
    }
}
