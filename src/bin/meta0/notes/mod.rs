//! The notes that reports have about the services and about a plan.

pub(crate) mod holds;
pub(crate) mod plan;
pub(crate) mod services;
pub(crate) mod sizes;
pub(crate) mod stored;
