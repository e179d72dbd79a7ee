//! A guide for programs that use this library. Its examples are tests. All chapters but the first can use
//! the default feature `review`.
//!
//! - [`in_memory`]: build a mapping and a topology from your own tables.
//! - [`guards`]: write a planning service that has the answers of the command line.
//! - [`controller`]: keep a cluster repaired and balanced without a person, in small steps.
//! - [`questions`]: answer the questions of an operator before a change, with one call each.
//! - [`what_if`]: make 1,000 plans for one mapping, and compare their costs and benefits.
//! - [`strategy`]: choose the new service of each freed replica yourself.
//! - [`keeping`]: store a plan in a file, verify it elsewhere, continue after an interruption, or
//!   go back.
//! - `carrying_out`: carry out a plan with any HTTP client, and go back. Needs the feature `run`.
//! - `containers`: move all containers off a meta2 service. Needs the feature `run`.
//! - [`dashboard`]: show all results as JSON.
//! - [`proof`]: check the proof of a plan yourself.
//! - [`costs`]: look up the time and memory of each method.
//! - [`openio_names`]: find the names of the Python package `oio.directory` in this library.
//!
//! This module has only text. It is compiled for the documentation and its tests, and not for
//! programs that use the library.

#[doc = include_str!("in_memory.md")]
pub mod in_memory {}

#[doc = include_str!("guards.md")]
pub mod guards {}

#[doc = include_str!("controller.md")]
#[doc = concat!("```\n", include_str!("controller.rs"), "```")]
pub mod controller {}

#[doc = include_str!("questions.md")]
pub mod questions {}

#[doc = include_str!("what_if.md")]
pub mod what_if {}

#[doc = include_str!("strategy.md")]
pub mod strategy {}

#[doc = include_str!("keeping.md")]
pub mod keeping {}

#[cfg(feature = "run")]
#[doc = include_str!("carrying_out.md")]
pub mod carrying_out {}

#[cfg(feature = "run")]
#[doc = include_str!("containers.md")]
pub mod containers {}

#[doc = include_str!("dashboard.md")]
pub mod dashboard {}

#[doc = include_str!("proof.md")]
pub mod proof {}

#[doc = include_str!("costs.md")]
pub mod costs {}

#[doc = include_str!("openio_names.md")]
pub mod openio_names {}
