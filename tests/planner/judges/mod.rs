//! Slow and simple code that judges the results. It shares nothing with the planner.

pub(crate) mod bands;
pub(crate) mod exhaustive;
pub(crate) mod flow;
pub(crate) mod judge;
pub(crate) mod oracle;
pub(crate) mod sites;
