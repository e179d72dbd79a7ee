//! The commands that answer a question about a mapping.

pub(super) mod compare;
pub(super) mod explain;
pub(super) mod lose;
pub(super) mod outlive;
