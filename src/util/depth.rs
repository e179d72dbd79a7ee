//! The depth of the tests. Every test runs in both depths: by default with few random cases and
//! small inputs, and with many and large ones if `META0_DEEP` is set.
//!
//! The tests of the library, those of the program and those in `tests/` share this file.

use proptest::test_runner::Config;

/// Only a deep run has enough cases to assert how often a kind of case occurs.
pub(crate) fn is_deep() -> bool {
    std::env::var_os("META0_DEEP").is_some_and(|value| !value.is_empty() && value != "0")
}

/// The value for the depth of this run.
pub(crate) fn pick<T>(quick: T, deep: T) -> T {
    if is_deep() { deep } else { quick }
}

/// The number of random cases, given that of a deep run. A quick run has 1 % of them, and at least
/// 4.
pub(crate) fn cases(deep: u32) -> u32 {
    pick((deep / 100).max(4).min(deep), deep)
}

/// The settings of `proptest!` for this number of cases in a deep run.
pub(crate) fn config(deep: u32) -> Config {
    Config { cases: cases(deep), failure_persistence: None, ..Config::default() }
}
