//! The notes that reports have about the services and about a plan.

mod pairs;
pub(crate) mod plan;
pub(crate) mod services;
