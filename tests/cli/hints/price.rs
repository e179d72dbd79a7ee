//! Answers and hints say what they do to the loads.

use std::fs;

use meta0::reports::Ratio;
use meta0::{BootstrapOptions, PrefixMapping};
use serde_json::Value;

use crate::NO_CAPS;
use crate::notation::{digits, filled, rules, topology};
use crate::program::{answer, cluster_files, meta0};

#[test]
fn a_way_to_outlive_a_loss_has_its_loads_in_the_text_and_on_the_page() {
    let services =
        "a=r1.h1.v b=r1.h2.v c=r1.h3.v d=r1.h4.v e=r2.h5.v f=r2.h6.v g=r2.h7.v h=r3.h8.v i=r3.h9.v";
    let options = BootstrapOptions::new(rules(3, 1));
    let mapping = PrefixMapping::bootstrap(&topology(services), digits(1), &options).unwrap();
    let (folder, files) = cluster_files(services, &mapping);
    let command = format!("outlive 1 rack {files} {NO_CAPS} --html o.html --svg o.svg");
    let text = answer(meta0(&command).current_dir(&folder), 0);
    let [page, picture] =
        ["o.html", "o.svg"].map(|it| fs::read_to_string(folder.path().join(it)).unwrap());
    // Each rack holds 16 replicas: r3 on two services.
    for report in [&text, &page] {
        let price = "to 8 bases, which leaves room for 2 disks of data (before: 2.67) if all disks are equal";
        assert!(report.contains(price), "{report}");
    }
    assert!(picture.contains("the default cap for racks</text>"), "{picture}");
}

/// Only `d` has room for the replicas of `x`, but it shares a rack with `c`.
#[test]
fn a_hint_after_a_decommission_says_that_loads_become_uneven() {
    let services = "x=r1.h0.v a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r2.h4.v";
    let rows = (0..8).map(|base| format!("{base}: a b")).collect::<Vec<_>>().join("|");
    let (folder, files) = cluster_files(services, &filled(1, &["x", "c"], &rows));
    let run = |more: &str| {
        let command = format!("decommission x {files} --replicas 2 --min-dist 2 {NO_CAPS} {more}");
        answer(meta0(&command).current_dir(&folder), 0)
    };
    let outside = |more: &str| {
        let report: Value = serde_json::from_str(&run(&format!("--format json {more}"))).unwrap();
        report["after"]["outside_band"].as_u64().unwrap()
    };
    assert_eq!((outside(""), outside("--at-most r2=1")), (0, 16));
    let text = run("--all");
    let (_, hint) = text.split_once("hint: --at-most r2=1 ").expect(&text);
    assert!(
        hint.contains("\n    but loads miss their bands by 16 replicas instead of 0\n"),
        "{text}"
    );
}

#[test]
fn a_drain_and_a_decommission_both_name_the_room_that_a_cap_costs() {
    let services = "a=r1.h1.v*7 b=r1.h2.v*2 c=r2.h3.v*7 d=r2.h4.v*2 e=r3.h5.v*7 f=r3.h6.v*2";
    let options = BootstrapOptions::new(rules(3, 1));
    let mapping = PrefixMapping::bootstrap(&topology(services), digits(1), &options).unwrap();
    let (folder, files) = cluster_files(services, &mapping);
    for command in ["rebalance --drain a", "decommission a"] {
        let run = |more: &str| {
            let command = format!("{command} {files} {NO_CAPS} {more}");
            answer(meta0(&command).current_dir(&folder), 0)
        };
        let room = |more: &str| {
            let report: Value =
                serde_json::from_str(&run(&format!("--format json {more}"))).unwrap();
            // Small disks fill up first, and each has the weight 2. There are 16 bases.
            let load = |at: usize| report["after"]["services"][at]["load"].as_u64().unwrap();
            Ratio::new(2 * 16, load(1).max(load(3)).max(load(5))).to_decimal(2)
        };
        let price = format!(
            "but this leaves room for {} weight units of data instead of {}",
            room("--at-most rack=1"),
            room("")
        );
        assert!(run("").contains(&price), "{price}\n{}", run(""));
    }
}
