//! `meta0 replace` with several pairs, and with `--only`.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{answer, assert_refused, circle, cluster_files, complaint, meta0, services};

/// Four old hosts with 12 bases each, and four empty ones.
fn cluster() -> (TempDir, String) {
    let hosts = "abcdwxyz".chars().map(|name| format!("{name}:1=h{name}.v "));
    let (folder, files) = cluster_files(&hosts.collect::<String>(), &circle(1, "a b c d", 3));
    (folder, format!("{files} --min-dist 2"))
}

fn report(folder: &TempDir, command: &str) -> Value {
    let text = answer(meta0(&format!("{command} --format json")).current_dir(folder), 0);
    serde_json::from_str(&text).unwrap()
}

fn balance_note(report: &Value) -> Option<&Value> {
    report["notes"].as_array()?.iter().find(|note| note["about"] == "balance")
}

#[test]
fn the_moves_for_balance_are_counted_and_only_leaves_them_out() {
    let (folder, files) = cluster();
    let all = report(&folder, &format!("replace ha hw {files}"));
    let (moves, note) = (all["moves"].as_u64().unwrap(), balance_note(&all).unwrap());
    assert!(note["text"].as_str().unwrap().starts_with(&format!("{} of {moves} ", moves - 12)));
    assert!(note["hint"].as_str().unwrap().starts_with("--only "));

    let only = report(&folder, &format!("replace ha hw --only {files} --plan p.json"));
    assert_eq!((&only["moves"], balance_note(&only)), (&json!(12), None));
    let verified = report(&folder, "plan verify p.json --services s.json --mapping m.json");
    assert_eq!(verified["lower_bound"], 12);
}

#[test]
fn a_replacement_that_needs_no_balance_has_no_note() {
    let (folder, files) = cluster();
    let all = report(&folder, &format!("replace ha hw hb hx hc hy hd hz {files}"));
    assert_eq!((&all["moves"], balance_note(&all)), (&json!(48), None));
}

#[test]
fn each_pair_hands_over_its_replicas_and_its_weight() {
    let (folder, files) = cluster();
    let weights = "--weight ha=2 --weight hb=3 --level cluster";
    let plan = report(&folder, &format!("replace ha hw hb hx --only {weights} {files}"));
    let after = services(&plan["after"]);
    let of = |key: &str| ["w:1", "x:1", "y:1"].map(|name| after[name][key].as_u64().unwrap());
    assert_eq!((of("load"), of("weight")), ([12, 12, 0], [2, 3, 1]));
}

#[test]
fn wrong_pairs_and_impossible_plans_are_rejected() {
    let (folder, files) = cluster();
    for (arguments, cause) in [
        ("ha hw hb", "are not pairs"),
        ("ha hw hb hw", "is in two pairs"),
        ("a:1 w:1 --only --no-copy", "cannot be used with"),
    ] {
        assert_refused(
            meta0(&format!("replace {arguments} {files}")).current_dir(&folder),
            2,
            cause,
        );
    }
    let (folder, files) =
        cluster_files("a:1=h1.v b:1=h2.v n:1=h2.w c:1=h3.v", &circle(1, "a b", 2));
    let command = format!("replace a:1 n:1 --only --hold c:1 --replicas 2 --min-dist 2 {files}");
    // Without --only, the old service would keep its replicas too.
    let text = complaint(meta0(&command).current_dir(&folder), 1);
    assert!(!text.contains("--only") && text.contains("--min-dist 1"), "{text}");
}
