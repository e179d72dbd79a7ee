//! Errors of topologies.

use crate::util::{Limit, Shown};

/// Why services can't form a topology, or why a topology can't be edited.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TopologyError {
    /// There are more services than a topology can have.
    #[error("{}: the list has {count}", Limit::Services)]
    TooManyServices {
        /// The number of services.
        count: usize,
    },
    /// A service has an empty address.
    #[error("the service at location {} has no address", Shown(.location))]
    EmptyAddress {
        /// The location of the service.
        location: String,
    },
    /// Two services have the same address.
    #[error("two services have the address {address:?}: list each once")]
    RepeatedAddress {
        /// The address.
        address: String,
    },
    /// Two services have the same service ID, or the ID of one is the address of the other.
    #[error(
        "services {} and {} both have the service ID {id:?}: expected one service for each ID",
        Shown(&.addresses[0]),
        Shown(&.addresses[1])
    )]
    RepeatedId {
        /// The ID.
        id: String,
        /// The addresses of both services.
        addresses: [String; 2],
    },
    /// No service has this address or ID.
    #[error("no service has the address or ID {name:?}")]
    UnknownService {
        /// The name.
        name: String,
    },
    /// No service or location has these names.
    #[error("{}", unknown_names(.names))]
    NotFound {
        /// The names, as they were given. There is at least one.
        names: Vec<String>,
    },
}

/// The message for exact names that stand for nothing. The usual cause is a bare host name.
pub(crate) fn unknown_names(names: &[impl AsRef<str>]) -> String {
    let quoted: Vec<_> = names.iter().map(|name| format!("{:?}", name.as_ref())).collect();
    let message = format!("no service or location is named {}", quoted.join(" or "));
    let are_addresses = names.iter().all(|name| name.as_ref().contains(':'));
    if are_addresses {
        return message;
    }
    message + ": name a location from its start, as in site.rack.host"
}
