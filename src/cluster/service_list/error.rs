//! Errors of lists of services.

use std::str::Utf8Error;

use crate::cluster::input_error::InputError;
use crate::cluster::location::LocationError;
use crate::util::{Limit, Shown};

/// Why a list of services can't be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServiceListError {
    /// The text is not UTF-8.
    #[error("the list of services is not UTF-8 at byte {offset}")]
    NotUtf8 {
        /// The offset of the first invalid byte.
        offset: usize,
        /// The error of the decoder.
        source: Utf8Error,
    },
    /// The text is not JSON.
    #[error("the list of services is not JSON at byte {offset}{}", csv_remark(.source))]
    Syntax {
        /// The offset of the error, in bytes from the start of the text.
        offset: usize,
        /// The error of the JSON reader.
        source: serde_json::Error,
    },
    /// The text is JSON, but not an array.
    #[error("the list of services is not an array: expected the output of the conscience")]
    NotAnArray,
    /// The list has too many meta1 services, or a name that is too long.
    #[error(transparent)]
    Limit(#[from] Limit),
    /// An entry is not an object.
    #[error("entry {place} of the list is not an object")]
    NotAnObject {
        /// The place of the entry in the list, from 0.
        place: usize,
    },
    /// An entry has no address.
    #[error(
        "entry {place} of the list has no address: expected \"addr\", \"Addr\", \"Id\" or \
         \"address\""
    )]
    NoAddress {
        /// The place of the entry in the list, from 0.
        place: usize,
    },
    /// A service has no location.
    #[error("service {} has no location", Shown(.address))]
    NoLocation {
        /// The address of the service.
        address: String,
    },
    /// The location of a service is invalid.
    #[error("service {} has an invalid location", Shown(.address))]
    Location {
        /// The address of the service.
        address: String,
        /// The error of the location.
        source: LocationError,
    },
    /// The score of a service is not a whole number.
    #[error("service {} has the score {}: expected a whole number", Shown(.address), Shown(.text))]
    Score {
        /// The address of the service.
        address: String,
        /// The score in the list.
        text: String,
    },
    /// No service in the list has a score.
    #[error("no service in the list has a score: expected \"score\", \"Score\" or \"Scores\"")]
    NoScores,
    /// The value of `up` is neither true nor false.
    #[error(
        "the state \"up\" of service {} is {}: expected true or false",
        Shown(.address),
        Shown(.text)
    )]
    Up {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
    /// The value of `put_locked` is neither true nor false.
    #[error(
        "\"put_locked\" of service {} is {}: expected true or false",
        Shown(.address),
        Shown(.text)
    )]
    PutLocked {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
    /// The weight of a service is not a whole number from 1 to 65,535.
    #[error(
        "service {} has the weight {}: expected a whole number, 1 to 65535",
        Shown(.address),
        Shown(.text)
    )]
    Weight {
        /// The address of the service.
        address: String,
        /// The weight in the list.
        text: String,
    },
    /// A number has two readings, or a service that can get replicas has no size, unlike others.
    #[error(transparent)]
    Number(InputError),
    /// A [row](super::ServiceList::from_rows) is invalid.
    #[error("line {line} is invalid")]
    Row {
        /// The number of its line.
        line: usize,
        /// What is wrong with it.
        source: Box<ServiceListError>,
    },
    /// The maximum load of a service is not a whole number above 0.
    #[error(
        "service {} has the max_load {}: expected a number of bases, 1 or more",
        Shown(.address),
        Shown(.text)
    )]
    MaxLoad {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
}

/// The end of the message for a text that doesn't even begin like JSON. Its error is about the
/// data, and not about the syntax.
fn csv_remark(error: &serde_json::Error) -> &'static str {
    if error.is_data() { " (only the program meta0 reads CSV and tables)" } else { "" }
}
