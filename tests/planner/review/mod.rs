//! Reviews on random unequal clusters: who takes `Ok` or any advice at its word is never worse off
//! without having been told. `recount` judges them, and shares nothing with the library.

mod advice;
mod counterexamples;
mod embedders;
mod plans;
mod relevance;
mod verdict;

mod claim;
mod draw;
mod recount;
mod sample;
mod scene;
