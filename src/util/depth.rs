//! The depth of the tests. Every test runs in both depths: by default with few random cases and
//! small inputs, and with many and large ones if `META0_DEEP` is set. `META0_SEED` selects the cases.
//!
//! The tests of the library, those of the program and those in `tests/` share this file.

use std::cell::Cell;
use std::{env, thread};

use proptest::test_runner::{Config, RngSeed};

/// Whether the tests take all their random cases.
pub(crate) fn is_deep() -> bool {
    env::var_os("META0_DEEP").is_some_and(|value| !value.is_empty() && value != "0")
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
    Config { cases: cases(deep), ..seeded() }
}

/// The same for a property of prefixes, JSON or one of the four operations. Each run has at least
/// the 256 cases that are usual for proptest.
pub(crate) fn core_config(deep: u32) -> Config {
    Config { cases: cases(deep).max(256), ..seeded() }
}

/// The settings of `proptest!` for a test that is cheap enough to have the same cases in both depths.
pub(crate) fn seeded() -> Config {
    Config {
        rng_seed: RngSeed::Fixed(seed().into()),
        failure_persistence: None,
        // A rejected case doesn't count. Only a test that rejects nearly all cases reaches this limit.
        max_global_rejects: 1_000_000,
        ..Config::default()
    }
}

/// The seed of all random tests. Prints the command that repeats the calling test, which the test
/// harness shows if the test fails.
#[expect(clippy::print_stderr, reason = "the test harness captures only this macro")]
pub(crate) fn seed() -> u32 {
    thread_local!(static IS_PRINTED: Cell<bool> = const { Cell::new(false) });

    let seed =
        env::var("META0_SEED").map_or(0, |text| text.parse().expect("META0_SEED is a number"));
    if !IS_PRINTED.replace(true)
        && let Some(test) = thread::current().name()
    {
        let cargo = pick("cargo test", "META0_DEEP=1 cargo test --profile deep");
        eprintln!(
            "to repeat: META0_SEED={seed} {cargo} --features cli --tests -- --include-ignored --exact {test}"
        );
    }
    seed
}
