//! Plans don't get worse unnoticed.
//!
//! The properties accept any good plan, so they don't notice if a heuristic gets a little worse.
//! This test does: `recorded.txt` has a line for each of some fixed random clusters, with the sums
//! of the figures of its plans. `recorded-deep.txt` has further clusters. If a change of the
//! figures is intended, set `UPDATE_REPORTS=1` and run the test with `META0_DEEP=1`.

use std::fmt::Write;
use std::path::Path;
use std::{env, fs};

use meta0::{BootstrapOptions, CheckOptions, Level, Plan, PrefixMapping, Rules, Strategy};

use crate::depth;
use crate::instance::{Instance, Size};
use crate::notation::{self, decommissioning, rebalancing};

const HEADER: &str = "seed moves problems crowded between-sites bootstrap-and-check plans";

/// Clusters of the deep run that reach rare steps. Each notices a wrong operator in the library that
/// the first 300 clusters miss. If a change alters only lines of `recorded-deep.txt`, add one of their
/// seeds here.
const RARE: [u64; 32] = [
    322, 533, 553, 713, 819, 1066, 1106, 1209, 1300, 1313, 1325, 1443, 1493, 1586, 1635, 1768,
    2064, 2613, 2821, 2968, 2992, 2999, 3261, 3293, 3861, 4026, 4238, 4363, 4659, 5299, 5586, 5797,
];

#[test]
fn the_results_of_the_operations_are_as_recorded() {
    assert_recorded("recorded.txt", (0..300).chain(RARE));
    if depth::is_deep() {
        assert_recorded("recorded-deep.txt", 300..6_000);
    }
}

/// Compares the figures of the clusters with these seeds with the lines of a file.
fn assert_recorded(file: &str, seeds: impl Iterator<Item = u64>) {
    let lines: Vec<_> = seeds.map(line_of).collect();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/planner/examples").join(file);
    if env::var_os("UPDATE_REPORTS").is_some() {
        fs::write(&path, format!("{HEADER}\n{}\n", lines.join("\n"))).unwrap();
    }

    let recorded = fs::read_to_string(&path).unwrap();
    let recorded: Vec<_> = recorded.lines().skip(1).collect();
    assert_eq!(recorded.len(), lines.len(), "{file}");
    let mut differences = String::new();
    for (old, new) in recorded.iter().zip(&lines).filter(|(old, new)| old != new) {
        writeln!(differences, "recorded: {old}\nnow:      {new}").unwrap();
    }
    assert!(differences.is_empty(), "{file}\n          {HEADER}\n{differences}");
}

/// The figures of the cluster with this seed, in the order of [`HEADER`]. Lower is better.
fn line_of(seed: u64) -> String {
    let size = match seed % 600 {
        599 => Size::LARGE,
        _ if seed.is_multiple_of(13) => Size::MIDDLE,
        _ => Size::SMALL,
    };
    let mut instance = Instance::any(seed, size);
    let mut exact = without_idle_caps(&bootstrap_and_check(&instance, seed), instance.rules);
    let mut plans = plans_of(&instance);
    // A refusal has no figures, so an ordinary cluster takes its place.
    if plans.is_empty() {
        instance = Instance::ordinary(seed);
        exact += &bootstrap_and_check(&instance, seed);
        plans = plans_of(&instance);
    }
    let Instance { topology, mapping, rules, tolerance, .. } = &instance;
    let check = CheckOptions::new(*rules).tolerance(*tolerance);

    let mut moves = 0;
    let mut problems = 0;
    let mut crowded = 0;
    let mut between_sites = 0;
    // The figures miss a change of a proof, or of the choice among equally good moves.
    let mut files = String::new();
    for plan in plans {
        let after = mapping.apply(&plan).unwrap();
        let target = plan.target(topology);
        let report = after.check(&target, &check);
        moves += plan.moves();
        problems += report.breaches() + report.outside_band().unwrap_or(0);
        crowded += after.spread(&target, *rules).crowded().len();
        if topology.traffic_level() == Level::Site {
            between_sites += plan.crossing_copies(mapping, topology);
        }
        files += &plan.to_json();
    }

    let [exact, files] = [exact, files].map(|text| digest(&without_idle_caps(&text, *rules)));
    format!("{seed} {moves} {problems} {crowded} {between_sites} {exact:04x} {files:04x}")
}

/// Both have only one right result, so a digest of this text shows any change.
fn bootstrap_and_check(instance: &Instance, seed: u64) -> String {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let bootstrap = BootstrapOptions::new(*rules).seed(seed);
    let first = PrefixMapping::bootstrap(topology, mapping.digits(), &bootstrap);
    let first = first.map_or_else(|error| error.to_string(), |new| new.digest().to_string());
    let report = mapping.check(topology, &CheckOptions::new(*rules).tolerance(*tolerance));
    first + &serde_json::to_string(&report).unwrap()
}

/// The plans of all operations that have one.
fn plans_of(instance: &Instance) -> Vec<Plan> {
    let Instance { topology, mapping, rules, tolerance, picks } = instance;
    let plain = rebalancing(*rules).tolerance(*tolerance);
    let held = plain.clone().hold(instance.some_services()).hold_bases(instance.some_bases());
    let cramped = plain.clone().hold(instance.far_services());
    let max_moves = picks.max_moves * mapping.num_bases().div_ceil(32);
    let rebalances = [
        plain.clone(),
        plain.clone().drain(instance.other_services()),
        held.clone(),
        plain.clone().max_moves(max_moves),
        plain.max_moves_per_base(picks.max_moves_per_base),
        held.max_moves(max_moves),
        cramped.max_moves(max_moves),
    ];

    let mut plans = Vec::new();
    for options in rebalances {
        plans.extend(mapping.rebalance(topology, &options));
    }
    for &strategy in Strategy::ALL {
        let options = decommissioning(*rules).tolerance(*tolerance).strategy(strategy);
        plans.extend(mapping.decommission(topology, instance.some_services(), &options));
    }
    plans
}

/// A text in which the key `at_most` has only the caps that limit a base. The others change no result.
fn without_idle_caps(text: &str, rules: Rules) -> String {
    let is_idle = |level: &Level| notation::limiting_cap(rules, *level).is_none();
    let limiting = Level::ALL.into_iter().filter(is_idle).fold(rules, Rules::default_cap);
    let [all, limiting] = [rules, limiting].map(|rules| {
        let json = serde_json::to_string(&rules).unwrap();
        json.split_once("at_most\":").unwrap().1.split_inclusive('}').next().unwrap().to_owned()
    });
    text.replace(&all, &limiting)
}

/// The highest 16 bits of the FNV-1a hash. Unlike the hasher of the standard library, it is the
/// same in every release.
fn digest(text: &str) -> u64 {
    const OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0100_0000_01b3;

    let mut hash = OFFSET_BASIS;
    for byte in text.bytes() {
        hash = (hash ^ u64::from(byte)).wrapping_mul(PRIME);
    }
    hash >> 48
}
