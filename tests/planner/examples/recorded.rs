//! The same input gives the same bytes, also after a change of the code.
//!
//! The properties accept any good plan, so they don't notice if a heuristic gets a little worse, or
//! if a tie is broken in another way. These tests do: `recorded.txt` has a digest of the results of
//! each operation on fixed random clusters. If a change of the results is intended, set
//! `UPDATE_REPORTS=1` and run the tests in both depths.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::path::Path;
use std::{env, fs};

use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Plan, PrefixMapping, RebalanceOptions,
    Strategy,
};

use crate::depth;
use crate::instance::{Instance, Size};

#[test]
fn the_results_of_the_operations_are_as_recorded() {
    let mut digests: BTreeMap<&str, Digest> = BTreeMap::new();
    for seed in 0..depth::pick(300, 6_000) {
        let size = match seed % 600 {
            599 => Size::LARGE,
            _ if seed % 13 == 0 => Size::MIDDLE,
            _ => Size::SMALL,
        };
        for (operation, result) in results(&Instance::any(seed, size), seed) {
            digests.entry(operation).or_insert(Digest::EMPTY).add(&result);
        }
    }

    let mut listing = String::new();
    for (operation, digest) in digests {
        writeln!(listing, "{:016x} {operation}", digest.0).unwrap();
    }
    let file = depth::pick("recorded.txt", "recorded-deep.txt");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/planner/examples").join(file);
    if env::var_os("UPDATE_REPORTS").is_some() {
        fs::write(&path, &listing).unwrap();
    }
    assert_eq!(listing, fs::read_to_string(&path).unwrap());
}

/// The result of each operation as text, with the name of the operation.
fn results(instance: &Instance, seed: u64) -> Vec<(&'static str, String)> {
    let Instance { topology, mapping, rules, tolerance, picks } = instance;
    let bootstrap = BootstrapOptions::new(*rules).seed(seed);
    let first_mapping = PrefixMapping::bootstrap(topology, mapping.digits(), &bootstrap);
    let report = mapping.check(topology, &CheckOptions::new(*rules).tolerance(*tolerance));
    let mut results = vec![
        ("bootstrap", first_mapping.map_or_else(|error| error.to_string(), |new| new.to_json())),
        ("check", serde_json::to_string(&report).unwrap()),
    ];

    let plain = RebalanceOptions::new(*rules).tolerance(*tolerance);
    let held = plain.clone().hold(instance.some_services()).hold_bases(instance.some_bases());
    let cramped = plain.clone().hold(instance.far_services());
    let max_moves = picks.max_moves * mapping.num_bases().div_ceil(32);
    let rebalances = [
        ("rebalance", plain.clone()),
        ("rebalance: drained", plain.clone().drain(instance.other_services())),
        ("rebalance: held", held.clone()),
        ("rebalance: limited", plain.clone().max_moves(max_moves)),
        ("rebalance: limited per base", plain.max_moves_per_base(picks.max_moves_per_base)),
        ("rebalance: limited and held", held.max_moves(max_moves)),
        ("rebalance: limited with little room", cramped.max_moves(max_moves)),
    ];
    for (name, options) in rebalances {
        results.push((name, text_of(mapping.rebalance(topology, &options))));
    }

    for &strategy in Strategy::ALL {
        let options = DecommissionOptions::new(*rules).tolerance(*tolerance).strategy(strategy);
        let result = mapping.decommission(topology, instance.some_services(), &options);
        results.push(("decommission", text_of(result)));
    }
    results
}

fn text_of(plan: Result<Plan, impl Display>) -> String {
    plan.map_or_else(|error| error.to_string(), |plan| plan.to_json())
}

/// The FNV-1a hash. Unlike the hasher of the standard library, it is the same in every release.
struct Digest(u64);

impl Digest {
    const EMPTY: Self = Self(0xcbf2_9ce4_8422_2325);

    fn add(&mut self, text: &str) {
        for byte in text.bytes() {
            self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }
}
