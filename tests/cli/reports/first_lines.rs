//! The first line of a report is true when it is read alone.

use std::fs;

use crate::notation::filled;
use crate::program::{answer, cluster_files, meta0};

#[test]
fn a_first_line_names_what_was_asked_and_what_is_most_wrong() {
    let (folder, input) = cluster_files("a=h1.v b=h2.v c=h3.v", &filled(1, &["a", "b", "c"], ""));
    fs::write(folder.path().join("r.json"), r#"{"drained": ["h01"]}"#).unwrap();
    for (command, fact) in [
        ("lose h1 --temporary", "h1 can restart"),
        ("lose h2", "h2"),
        ("lose --any 1 --down h1 --down h2", "16 bases"),
        ("lose --temporary --down h1 --down h2", "16 bases"),
        ("rebalance --rules r.json", "h01 matches no service"),
        ("check --rules r.json", "h01 matches no service"),
        ("grow h4.v", "12 moves"),
    ] {
        let report = answer(meta0(&format!("{command} {input}")).current_dir(&folder), 0);
        assert!(report.lines().next().unwrap().contains(fact), "{command}: {report}");
    }
}

#[test]
fn a_check_says_that_one_host_can_destroy_bases() {
    let mapping = filled(
        1,
        &["a", "b"],
        "0: c d | 1: c d | 2: c d | 3: c d | 4: c d | 5: c d | 6: c d | 7: c d",
    );
    let (folder, input) = cluster_files("a=h1.v b=h1.w c=h2.v d=h2.w", &mapping);
    let check = format!("check {input} --replicas 2");
    let report = answer(meta0(&check).current_dir(&folder), 1);
    assert!(
        report.starts_with("NOT OK: ") && report.contains("host h1 would destroy 8 bases\n"),
        "{report}"
    );

    let report = answer(meta0(&format!("{check} --at-most host=2")).current_dir(&folder), 0);
    assert!(report.starts_with("OK, BUT the loss of host h1 would destroy 8 bases"), "{report}");
    assert!(report.contains("\n  hint: `meta0 rebalance --at-most host=auto` "), "{report}");
}

#[test]
fn the_title_of_a_page_says_what_joins() {
    let services = "a=r1.h.v b=r2.h.v c=r3.h.v d=r4.h1.v e=r4.h2.v";
    let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    answer(meta0(&format!("rebalance {input} --html p.html")).current_dir(&folder), 0);
    assert!(
        fs::read_to_string(folder.path().join("p.html"))
            .unwrap()
            .contains("<h1>Rack r4 joins</h1>")
    );
}
