//! Errors of topologies.

use std::error::Error;
use std::fmt;

use crate::cluster::service::ServiceIndex;
use crate::util::Shown;

/// Why services can't form a topology, or why a topology can't be edited.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum TopologyError {
    /// There are more services than a topology can have.
    TooManyServices {
        /// The number of services.
        count: usize,
    },
    /// A service has an empty address.
    EmptyAddress {
        /// The location of the service.
        location: String,
    },
    /// Two services have the same address.
    RepeatedAddress {
        /// The address.
        address: String,
    },
    /// Two services have the same service ID, or the ID of one is the address of the other.
    RepeatedId {
        /// The ID.
        id: String,
        /// The addresses of both services.
        addresses: [String; 2],
    },
    /// No service has this address or ID.
    UnknownService {
        /// The name.
        name: String,
    },
    /// No service or location has these names.
    NotFound {
        /// The names, as they were given. There is at least one.
        names: Vec<String>,
    },
}

impl fmt::Display for TopologyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooManyServices { count } => {
                write!(f, "the list has {count} services: expected at most {}", ServiceIndex::LIMIT)
            }
            Self::EmptyAddress { location } => {
                write!(f, "the service at location {} has no address", Shown(location))
            }
            Self::RepeatedAddress { address } => {
                write!(f, "two services have the address {address:?}: list each once")
            }
            Self::RepeatedId { id, addresses: [a, b] } => {
                let [a, b] = [a, b].map(|address| Shown(address));
                write!(
                    f,
                    "services {a} and {b} both have the service ID {id:?}: expected one service for each ID"
                )
            }
            Self::UnknownService { name } => {
                write!(f, "no service has the address or ID {name:?}")
            }
            Self::NotFound { names } => {
                let names: Vec<_> = names.iter().map(|name| format!("{name:?}")).collect();
                write!(f, "no service or location is named {}", names.join(" or "))
            }
        }
    }
}

impl Error for TopologyError {}
