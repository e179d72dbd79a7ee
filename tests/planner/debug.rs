//! `Debug` prints a summary of a large value, and all of a small one.

use std::error::Error;
use std::fmt::Debug;

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::questions::LossOptions;
use meta0::reports::Shares;
use meta0::{
    AnyError, BootstrapOptions, CheckOptions, DecommissionOptions, PrefixMapping, RebalanceOptions,
    Topology,
};

use crate::notation::{digits, filled, rules, topology};

/// A site with four racks, and one service on each host.
fn cluster(hosts: usize) -> Topology {
    topology(&(0..hosts).map(|host| format!("s{host}=a.r{}.h{host}.d", host % 4)).join(" "))
}

#[track_caller]
fn assert_shorter(value: &impl Debug, max_bytes: usize) {
    let text = format!("{value:?}");
    assert!(text.len() < max_bytes, "{} bytes: {text:.2000}", text.len());
}

#[test]
fn a_refusal_prints_no_plans_of_its_advice() {
    let file: RulesFile = serde_json::from_str(r#"{"digits": 2, "min_dist": 4}"#).unwrap();
    let refusal = file.bootstrap(&serde_json::to_string(&cluster(12)).unwrap()).unwrap_err();
    assert_shorter(&refusal.advice[0].review, 1_000);
    assert_shorter(&refusal, 8_000);
}

/// This is what a `main` prints that returns the error.
#[test]
fn any_error_prints_its_message_and_its_causes_on_one_line() {
    let error = PrefixMapping::from_json("{,", digits(1)).unwrap_err();
    let expected = format!("{error}: {}", error.source().unwrap());
    assert_eq!(format!("{:?}", AnyError::from(error)), expected);
}

#[test]
fn large_results_print_a_summary() {
    let rules = rules(3, 2);
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&cluster(100), digits(3), &options).unwrap();
    let grown = cluster(200);
    let plan = mapping.rebalance(&grown, &RebalanceOptions::new(rules)).unwrap();

    assert_shorter(&mapping, 300);
    assert_shorter(&grown, 2_000);
    assert_shorter(&plan, 2_000);
    assert_shorter(&plan.partial(&mapping).unwrap(), 1_000);
    assert_shorter(&Shares::new(&grown, digits(3), rules), 2_000);
    assert_shorter(&mapping.check(&grown, &CheckOptions::new(rules)), 4_000);
    assert_shorter(&mapping.lose(&grown, &grown.select("a.r0"), &LossOptions::new(rules)), 16_000);
}

#[test]
fn errors_about_many_bases_print_a_summary() {
    let rules = rules(3, 2);
    let empty = PrefixMapping::new(digits(3));
    assert_shorter(&empty.mistakes(&cluster(4), &RebalanceOptions::new(rules)), 500);

    let mapping = filled(3, &["s0", "s1", "s2"], "");
    let options = DecommissionOptions::new(rules).hold(["s3"]);
    assert_shorter(&mapping.decommission(&cluster(4), ["s0"], &options).unwrap_err(), 500);

    let plan = mapping.diff(&filled(3, &["s0", "s1", "s3"], ""), None).unwrap();
    assert_shorter(&plan.rest_on(&empty, None).unwrap().1, 500);
}

#[test]
fn small_values_show_their_last_service() {
    let mapping = filled(1, &["a", "b", "c"], "F: a b last");
    let plan = PrefixMapping::new(digits(1)).diff(&mapping, None).unwrap();
    let topology = topology("a=h1 b=h2 c=h3 d=h4 last=h5");
    for text in [format!("{mapping:?}"), format!("{plan:?}"), format!("{topology:?}")] {
        assert!(text.contains("last"), "{text}");
    }
}

#[test]
fn large_mappings_that_differ_print_differently() {
    let [one, other] = ["80: a", "81: a"].map(|row| filled(2, &["a", "b"], row));
    assert_ne!(format!("{one:?}"), format!("{other:?}"));
}

#[test]
#[cfg(feature = "run")]
fn the_values_of_a_run_print_a_summary() {
    use meta0::run::{Audit, Preview, RunError, RunReport};

    let bases = || digits(3).bases().collect_vec();
    assert_shorter(&RunError::OtherMapping { foreign: bases() }, 500);

    let mut preview = Preview::default();
    preview.restored = bases();
    preview.audit.insert(Audit::default()).stray.insert("a".to_owned(), bases());
    assert_shorter(&preview, 1_000);

    let mut report = RunReport::default();
    report.under_replicated = bases();
    assert_shorter(&report, 1_000);
}
