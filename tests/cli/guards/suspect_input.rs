//! A dump, a list of services or an option looks like a mistake. The program plans nothing without a
//! confirmation.

use std::fs;

use itertools::Itertools;
use meta0::parts::ServicesOf;
use meta0::{Base, Digits, PrefixMapping};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::depth;
use crate::notation::short_json;
use crate::program::{circle, complaint, folder_with, list, meta0, names_in};

/// A folder with a cluster whose services are on a host each, and its dump.
fn cluster(services: &str, dump: &PrefixMapping) -> TempDir {
    let (folder, _) = folder_with("m.json", &short_json(dump));
    fs::write(folder.path().join("s.json"), list(services)).unwrap();
    folder
}

/// The same with all 65,536 prefixes in the dump, which can then be read with any digits.
fn cluster_with_all_prefixes(services: &str, dump: &PrefixMapping) -> TempDir {
    let folder = cluster(services, dump);
    fs::write(folder.path().join("m.json"), dump.to_json()).unwrap();
    folder
}

/// Asks for a plan, which is refused, and writes nothing. The error and its hint have these numbers
/// and options.
#[track_caller]
fn refused(folder: &TempDir, command: &str, error: &str, hint: &str) {
    let arguments =
        format!("{command} --services s.json --mapping m.json -o new.json --plan p.json");
    let text = complaint(meta0(&arguments).current_dir(folder), 2);
    let (problem, advice) = text.split_once("\n  hint: ").expect(&text);
    assert!(problem.starts_with("error: ") && problem.contains(error), "{command}: {text}");
    assert!(advice.contains(hint) && !advice.contains("error: "), "{command}: {text}");
    assert_eq!(names_in(folder.path()), ["m.json", "s.json"]);
}

/// Asks for a plan, and has the mapping that it leads to.
#[track_caller]
fn planned(folder: &TempDir, command: &str, digits: u8) -> PrefixMapping {
    let arguments = format!("{command} --services s.json --mapping m.json -o -");
    let output = meta0(&arguments).current_dir(folder).assert().code(0).get_output().clone();
    PrefixMapping::from_json(output.stdout, Digits::new(digits).unwrap()).unwrap()
}

#[test]
fn the_dump_broke_off() {
    let (digits, option, error) =
        depth::pick((3, "--digits 3", "3,096 of 4,096 bases "), (4, "", "64,536 of 65,536 bases "));
    let whole = circle(digits, "a b c d", 3);
    let start = whole.iter().take(1_000);
    let folder = cluster("a b c d", &PrefixMapping::from_rows(whole.digits(), start).unwrap());
    for command in ["rebalance", "decommission a:1"] {
        refused(&folder, &format!("{command} {option}"), error, "--missing place");
    }
    let after = planned(&folder, &format!("rebalance --missing place {option}"), digits);
    assert_eq!(after.missing_bases().count(), 0);
    let after = planned(&folder, &format!("decommission a:1 --missing place {option}"), digits);
    assert_eq!(after.missing_bases().count(), whole.digits().count() - 1_000);
}

/// Each base was asked for by its first prefix.
#[test]
fn the_dump_has_one_prefix_a_base() {
    let whole = circle(1, "a b c d", 3);
    let folder = cluster("a b c d", &whole);
    let first = |(base, row): (Base, ServicesOf<'_>)| {
        (base.first_prefix().to_string(), row.collect::<Value>())
    };
    let dump: Value = whole.iter().map(first).collect();
    fs::write(folder.path().join("m.json"), dump.to_string()).unwrap();
    refused(&folder, "rebalance --digits 4", "65,520 of 65,536 bases ", "--digits 1 ");
    assert_eq!(planned(&folder, "rebalance", 1), whole);
}

/// Nobody wants to be asked one thing after another at night.
#[test]
fn everything_is_forgotten_at_once() {
    let folder =
        cluster_with_all_prefixes("a!down b!down c d e", &circle(1, "a b c d e f g h i", 2));
    let run = |answers: &str| {
        let arguments = format!("rebalance --services s.json --mapping m.json {answers}");
        complaint(meta0(&arguments).current_dir(&folder), 2)
    };
    let flags = ["--replicas 2", "--unknown evacuate", "--dead leave"];
    let asked = run("");
    assert_eq!(asked.matches("error: ").count(), flags.len(), "{asked}");
    assert!(flags.iter().all(|flag| asked.contains(flag)), "{asked}");
    // Who answers all but one is asked that one.
    for open in flags {
        let answers = flags.iter().filter(|flag| **flag != open).join(" ");
        let asked = run(&answers);
        assert!(asked.matches("error: ").count() == 1 && asked.contains(open), "{asked}");
    }
}

#[test]
fn the_digits_come_from_the_mapping_and_more_need_a_confirmation() {
    let folder = cluster_with_all_prefixes("a b c d", &circle(1, "a b c d", 3));
    for command in ["rebalance", "decommission a:1"] {
        for digits in [2, 4] {
            let error = format!("1 digit, not {digits}");
            refused(&folder, &format!("{command} --digits {digits}"), &error, "--coarser split");
        }
        let stated = planned(&folder, &format!("{command} --digits 1"), 1);
        assert_eq!(planned(&folder, command, 1), stated);
    }
    _ = planned(&folder, "rebalance --digits 2 --coarser split", 2);
}

#[test]
fn the_digits_are_forgotten_where_three_services_hold_all() {
    let folder = cluster_with_all_prefixes("a b c d", &circle(0, "a b c", 3));
    refused(&folder, "rebalance", "the digits ", "--digits N");
    _ = planned(&folder, "rebalance --digits 4", 4);
    _ = planned(&folder, "rebalance --digits 0", 0);
}

#[test]
fn more_than_three_replicas_come_from_the_mapping_and_fewer_need_a_confirmation() {
    let replicas = |mapping: PrefixMapping| mapping.iter().map(|(_, row)| row.len()).sum::<usize>();
    let five = cluster("a b c d e f", &circle(1, "a b c d e f", 5));
    let two = cluster("a b c d e f", &circle(1, "a b c d e f", 2));
    for command in ["rebalance", "decommission a:1"] {
        assert_eq!(replicas(planned(&five, command, 1)), 16 * 5);
        refused(&two, command, "16 of 16 bases have 2 replicas", "--replicas 2 ");
    }
    assert_eq!(replicas(planned(&five, "rebalance --replicas 3", 1)), 16 * 3);
}

#[test]
fn the_list_of_services_was_cut() {
    let all = "a b c d e f g h i j k";
    let folder = cluster("a b c d e f g h i", &circle(2, all, 3));
    for command in ["rebalance --digits 2", "decommission a:1 --digits 2"] {
        refused(&folder, command, "138 of 768 replicas ", "--unknown evacuate");
    }
    let after = planned(&folder, "rebalance --digits 2 --unknown evacuate", 2);
    assert_eq!(after.managed_bases("k:1").count(), 0);
    // Who is drained by name is meant, and one of eleven may well have died.
    _ = planned(&folder, "rebalance --digits 2 --drain j:1 --drain k:1", 2);
    fs::write(folder.path().join("s.json"), list("a b c d e f g h i j")).unwrap();
    _ = planned(&folder, "rebalance --digits 2", 2);
}

#[test]
fn all_services_of_a_base_are_down() {
    let folder = cluster("a!down b!down c d e f", &circle(1, "a b c d e f", 2));
    let rules = "--digits 1 --replicas 2";
    let dead =
        |mapping: &PrefixMapping| mapping.services_of(mapping.digits().base(0).unwrap()).join(" ");
    // A decommission of `a` alone would leave the bases on `b`, where the data may still be.
    for (command, kept) in [("rebalance", 0), ("decommission a:1", 3)] {
        refused(
            &folder,
            &format!("{command} {rules}"),
            "3 bases are dead (0000, 6000, C000)",
            "--dead leave",
        );
        let after = planned(&folder, &format!("{command} {rules} --dead leave"), 1);
        assert_eq!(dead(&after), "a:1 b:1");
        assert_eq!(after.managed_bases("a:1").count(), 3);
        let after = planned(&folder, &format!("{command} {rules} --dead recreate"), 1);
        assert_eq!(after.managed_bases("a:1").count(), kept);
    }
    // What loses nothing is nobody's question.
    _ = planned(&folder, &format!("decommission d:1 {rules}"), 1);
}

/// No loss is survived while bases are dead, whatever the rules say.
#[test]
fn dead_bases_count_in_forecasts_until_they_start_empty() {
    let folder = cluster("a!down b!down c d e f", &circle(1, "a b c d e f", 2));
    fs::write(folder.path().join("old.json"), r#"{"replicas": 2}"#).unwrap();
    let run = |command: &str| {
        let files = "--services s.json --mapping m.json --digits 1";
        let output = meta0(&format!("{command} {files}")).current_dir(&folder).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let text = run("compare --from-rules old.json --replicas 3 --dead leave");
    assert!(text.contains("survives  no further failure: some bases have no quorum"), "{text}");
    let dead = |answer| run(&format!("grow h9.d --replicas 2 --dead {answer}")).contains(" dead ");
    assert_eq!((dead("leave"), dead("recreate")), (true, false));
}

#[test]
fn a_service_takes_no_new_bases() {
    let folder = cluster("a b c d", &circle(1, "a b c d", 3));
    let services = |put: u8| {
        let service = |name: &str| {
            let put = if name == "a" { put } else { 80 };
            json!({"addr": format!("{name}:1"), "score": put, "tags": {"tag.loc": format!("h{name}.d")},
                   "scores": {"score.put": put, "score.get": 80}})
        };
        Value::from(["a", "b", "c", "d", "e"].map(service).to_vec()).to_string()
    };
    fs::write(folder.path().join("s.json"), services(0)).unwrap();
    let after = planned(&folder, "rebalance --digits 1", 1);
    assert_eq!(after.managed_bases("a:1").count(), 9, "it gives three of its bases away");
    let after = planned(&folder, "rebalance --digits 1 --drain a:1", 1);
    assert_eq!(after.managed_bases("a:1").count(), 0);
}

#[test]
fn locations_are_names_of_volumes() {
    let services = r#"[{"Addr": "a:1", "Location": "node1", "Score": 80},
        {"Addr": "b:1", "Location": "node2", "Score": 80}]"#;
    let text = complaint(
        meta0("bootstrap --services - --digits 1 --replicas 2 --min-dist 2").write_stdin(services),
        1,
    );
    assert!(text.contains("site.rack.host.volume"), "{text}");
}

/// The list is that of other services, or was printed with some columns only.
#[test]
fn the_list_has_no_meta1_or_no_scores() {
    let rawx =
        json!([{"addr": "a:1", "score": 9, "tags": {"tag.loc": "h1.d", "tag.slots": "rawx"}}]);
    let columns = json!([{"Addr": "a:1", "Location": "h1.d"}, {"Addr": "b:1", "Location": "h2.d"}]);
    for (list, wanted) in [
        (rawx, "error: s.json has no meta1 services, only others: 1 rawx\n"),
        (columns, "error: s.json: no service in the list has a score: "),
    ] {
        let (folder, _) = folder_with("s.json", &list.to_string());
        let mut command = meta0("bootstrap --services s.json -o new.json");
        let text = complaint(command.current_dir(&folder), 2);
        assert!(text.starts_with(wanted), "{text}");
        assert_eq!(names_in(folder.path()), ["s.json"]);
    }
}

/// Machines that were cloned with their location, and a cluster that is locked after a restart.
#[test]
fn a_refusal_names_the_likely_cause() {
    let refusal = |location: &dyn Fn(u8) -> String, score: u8| {
        let service = |host: u8| {
            json!({"Addr": format!("10.0.0.{host}:6001"), "Location": location(host), "Score": score,
                   "Up": true})
        };
        let list = json!([1, 2, 3].map(service)).to_string();
        complaint(meta0("bootstrap --services - --digits 1").write_stdin(list), 1)
    };
    let cloned = refusal(&|_| "ubuntu.0".to_owned(), 9);
    assert!(cloned.contains("\n    3 machines ") && cloned.contains(" ubuntu.0:"), "{cloned}");
    let locked = refusal(&|host| format!("h{host}.0"), 0);
    assert!(locked.contains("`openio cluster unlock meta1 10.0.0.1:6001 "), "{locked}");
}
