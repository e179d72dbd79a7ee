//! Notes and hints. `tests/planner/cli/` follows hints on random clusters.

mod guesses;
mod guidance;
mod price;
#[cfg(unix)]
mod quoting;
mod remedies;
mod safety;
