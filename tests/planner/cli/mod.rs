//! The plans, verdicts and hints of the program, mostly on random clusters.

mod agreement;
mod hard_hints;
mod hints;
mod safer_plans;
mod shape;
mod two_sites;
mod verdict;
