//! Reviews on random clusters of unequal domains. An operator who trusts the verdict `Ok`, or
//! follows advice, is never less safe without being told.
//!
//! The first group of modules has the tests, and the second group has their helpers. `recount`
//! judges the reviews, and shares nothing with the library.

mod advice;
mod counterexamples;
mod embedders;
mod entrances;
mod plans;
mod relevance;
mod verdict;

mod claim;
mod draw;
mod recount;
mod sample;
mod scene;
