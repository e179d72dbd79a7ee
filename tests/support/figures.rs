//! The quality of heuristics and the mix of random cases, as figures of one fixed sample.
//!
//! A guarantee holds for each case, so a test asserts it. A rate varies with the seed, so a test only
//! records it: `tests/figures/` has the figures of the deep run with the seed 0. That run fails if
//! one differs, or writes it if `UPDATE_REPORTS` is set.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Mutex;
use std::{env, fs, thread};

use itertools::Itertools;

use crate::depth;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/figures");

/// Records a figure of the calling test that can get better or worse.
#[track_caller]
pub(crate) fn quality(name: &str, value: impl Debug) {
    record("quality.txt", name, value);
}

/// Records how many cases of the calling test are of one kind. The fixed sample must have some, and so
/// must a quick run, whose first cases don't depend on the seed.
#[track_caller]
pub(crate) fn coverage<N: Debug + Default + PartialEq>(kind: &str, cases: N) {
    let has_fixed_cases = !depth::is_deep() || is_fixed_sample();
    assert!(!has_fixed_cases || cases != N::default(), "no case counts for {kind}");
    record("coverage.txt", kind, cases);
}

#[track_caller]
fn record(file: &str, name: &str, value: impl Debug) {
    if !is_fixed_sample() {
        return;
    }
    let key = format!("{}: {name}", thread::current().name().unwrap());
    let value = format!("{value:?}");
    let recorded = recorded(&format!("{FOLDER}/{file}"), &key, &value);
    assert_eq!(Some(value), recorded, "{key}: if this is intended, set UPDATE_REPORTS=1");
}

fn is_fixed_sample() -> bool {
    depth::is_deep() && depth::seed() == 0 && env::var_os("META0_SCHEDULES").is_none()
}

/// The value of a figure in a file. An update first replaces it by the `new` one.
fn recorded(file: &str, key: &str, new: &str) -> Option<String> {
    static ACCESS: Mutex<()> = Mutex::new(());

    let _access = ACCESS.lock().unwrap();
    let text = fs::read_to_string(file).unwrap();
    let mut figures: BTreeMap<_, _> =
        text.lines().map(|line| line.split_once(" = ").unwrap()).collect();
    if env::var_os("UPDATE_REPORTS").is_some() {
        figures.insert(key, new);
        fs::write(file, figures.iter().map(|(key, value)| format!("{key} = {value}\n")).join(""))
            .unwrap();
    }
    figures.get(key).map(|&value| value.to_owned())
}
