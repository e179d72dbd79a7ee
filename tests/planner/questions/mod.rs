//! Questions about a cluster, whose answers are compared with plans and recounts.

mod comparison;
mod curve;
mod explain_base;
mod explain_load;
mod impact;
mod outlive;
mod scenario;
