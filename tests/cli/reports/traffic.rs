//! The copies that cross sites, in each report of a plan.

use std::fs;

use serde_json::Value;

use crate::notation::{filled, short_json};
use crate::program::{answer, cluster_files, meta0};

#[test]
fn reports_count_the_copies_that_cross_sites() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v n=x.r.h4.v";
    let (folder, files) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let run = |command: &str| answer(meta0(command).current_dir(&folder), 0);
    let count = |command: &str| {
        let report: Value =
            serde_json::from_str(&run(&format!("{command} --format json"))).unwrap();
        report["cross_site_copies"].as_u64()
    };
    let files = format!("{files} --min-dist 4");
    assert_eq!(count(&format!("rebalance --drain a -o n.json {files}")), Some(0));
    assert_eq!(count("diff m.json n.json --digits 1 --services s.json"), Some(0));
    for command in
        ["rebalance --down a", "decommission a --down a", "replace a n --down a", "lose a"]
    {
        assert_eq!(count(&format!("{command} {files}")), Some(16), "{command}");
    }
    let text = run(&format!("rebalance --down a --html p.html {files}"));
    let page = fs::read_to_string(folder.path().join("p.html")).unwrap();
    assert!([text, page].iter().all(|report| report.contains("16 of 16 copies")));
}

#[test]
fn a_reduction_transfers_a_base_for_each_removal_that_leaves_several_replicas() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v";
    let (folder, _) = cluster_files(services, &filled(1, &["a", "b", "c", "d"], ""));
    for (row, removals) in [(&["a", "b", "c"][..], 16), (&["a", "b"], 32), (&["a"], 32)] {
        std::fs::write(folder.path().join("n.json"), short_json(&filled(1, row, ""))).unwrap();
        let mut diff = meta0("diff m.json n.json --digits 1 --services s.json");
        let text = answer(diff.current_dir(&folder), 0);
        assert!(text.contains(&format!("{removals} removals each take")), "{text}");
    }
}

#[test]
fn a_cluster_with_one_site_counts_the_copies_that_cross_racks() {
    let services = "a=x.h1.v b=y.h2.v c=z.h3.v n=x.h4.v";
    let (folder, files) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let run = |options: &str| {
        answer(meta0(&format!("rebalance {files} --min-dist 3 {options}")).current_dir(&folder), 0)
    };
    assert!(run("--drain a").contains(" 0 of 16 copies cross racks"));
    assert!(run("--down a").contains(" 16 of 16 copies cross racks"));
    let report: Value = serde_json::from_str(&run("--down a --format json")).unwrap();
    assert_eq!(report.get("cross_site_copies"), None);
}
