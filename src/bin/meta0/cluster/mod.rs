//! Queries on a list of services, and the mistakes in its locations.

pub(crate) mod added;
pub(crate) mod locations;
pub(crate) mod planned;
pub(crate) mod states;
pub(crate) mod topology;
pub(crate) mod warnings;
