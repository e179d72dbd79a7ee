//! The plans, verdicts and hints of the program, mostly on random clusters.
//!
//! The first group of modules has the tests, and the second group has their helpers.

mod agreement;
mod hard_hints;
mod hardware;
mod hints;
mod shape;
mod slips;
mod two_sites;
mod verdict;

mod clusters;
mod follow;
mod objections;
mod run;
