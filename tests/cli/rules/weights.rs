//! Weights of services, from options, from a file of rules and from the list of services.

use std::fs;

use meta0::files::RulesFile;
use meta0::{MissingLocation, PrefixMapping, Topology, read_services};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::notation::{digits, filled};
use crate::program::{answer, cluster_files, complaint, meta0, services, shorten};

/// Four hosts of one rack; two have a capacity, in bytes.
const FOUR: &str = r#"[
  {"addr": "a:1", "score": 9, "tags": {"tag.loc": "r1.h1.d", "tag.bytes": 4000000000000}},
  {"addr": "b:1", "score": 9, "tags": {"tag.loc": "r1.h2.d", "tag.bytes": "8000000000000"}},
  {"addr": "c:1", "score": 9, "tags": {"tag.loc": "r1.h3.d", "tag.disks": 3}},
  {"addr": "d:1", "score": 9, "tags": {"tag.loc": "r1.h4.d", "tag.disks": 1}}
]"#;

const GIVEN: &str = "--services s.json --digits 2 --level site";

fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s.json"), FOUR).unwrap();
    folder
}

/// The loads of a new mapping by some options.
fn loads(folder: &TempDir, options: &str) -> Vec<u64> {
    let command = format!("bootstrap {GIVEN} --replicas 1 --format json {options}");
    let text = answer(meta0(&command).current_dir(folder), 0);
    let report: Value = serde_json::from_str(&text).unwrap();
    let services = services(&report["after"]);
    services.values().map(|service| service["load"].as_u64().unwrap()).collect()
}

#[test]
fn the_volumes_of_a_new_host_get_the_weights_of_the_old_ones() {
    let (folder, cluster) = cluster_files(
        "a=h1.v1 b=h1.v2*3 c=h2.v1 d=h2.v2*3 e=h3.v1 f=h3.v2*3",
        &PrefixMapping::new(digits(1)),
    );
    let run = |command: &str| {
        answer(meta0(&format!("{command} {cluster} --min-dist 2")).current_dir(&folder), 0)
    };
    run("rebalance --missing place -o new.json");
    fs::rename(folder.path().join("new.json"), folder.path().join("m.json")).unwrap();
    let report = run("replace h1 h4 --add h4.v{1,2} --format json");
    let report: Value = serde_json::from_str(&report).unwrap();
    let loads = ["imagined:h4.v1", "imagined:h4.v2"]
        .map(|name| services(&report["after"])[name]["load"].as_u64().unwrap());
    assert_eq!(loads, [4, 12]);
    let note = report["notes"].to_string();
    assert!(note.contains("--weight h4.v2=3 keeps"), "{note}");
}

#[test]
fn the_name_for_the_fewest_services_counts() {
    let folder = folder();
    assert_eq!(loads(&folder, ""), [64; 4]);
    assert_eq!(loads(&folder, "--weight a:1=5"), [160, 32, 32, 32]);
    assert_eq!(loads(&folder, "--weight r1.h1=1 --weight r1=5 --weight b:1=5"), [16, 80, 80, 80]);
    assert_eq!(loads(&folder, "--weight a:1=9 --weight a:1=5"), [160, 32, 32, 32]);
}

#[test]
fn rules_for_a_location_apply_to_its_new_services_too() {
    let folder = folder();
    let moves = |command: &str| {
        let command = format!("{command} {GIVEN} --mapping m.json --format json");
        let text = answer(meta0(&command).current_dir(&folder), 0);
        let report: Value = serde_json::from_str(&text).unwrap();
        let last = report["rounds"].as_array().and_then(|rounds| rounds.last()).cloned();
        last.unwrap_or(report)["moves"].as_u64().unwrap()
    };
    let bootstrap = format!("bootstrap {GIVEN} -o m.json");
    answer(meta0(&bootstrap).current_dir(&folder), 0);
    shorten(&folder, "m.json", 2);
    let mut found = Vec::new();
    for options in ["", "--weight r1.h5=2", "--weight r1=3", "--drain r1.h5", "--hold r1.h5"] {
        let grown = moves(&format!("grow r1.h5.d {options}"));
        assert_eq!(grown, moves(&format!("rebalance --add r1.h5.d {options}")), "{options}");
        found.push(grown);
    }
    assert!(found[1] > found[0] && found[3] == 0, "{found:?}");
}

#[test]
fn a_file_of_rules_keeps_weights() {
    let folder = folder();
    let rules = "rules --weight a:1=9 --weight r1=3 --weight a:1=5 --weight-from tag.x";
    let text = answer(&mut meta0(rules), 0);
    let kept: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(kept, json!({"weight": {"a:1": 5, "r1": 3}, "weight_from": "tag.x"}));
    fs::write(folder.path().join("r.json"), r#"{"weight": {"a:1": 5}}"#).unwrap();
    assert_eq!(loads(&folder, "--rules r.json"), [160, 32, 32, 32]);
    assert_eq!(loads(&folder, "--rules r.json --weight a:1=1"), [64; 4]);
    for (wrong, wanted) in [
        (r#"{"weight": {"a:1": 0}}"#, "a:1 has weight 0: expected a number above 0"),
        (r#"{"weight": 5}"#, "expected an object"),
    ] {
        fs::write(folder.path().join("r.json"), wrong).unwrap();
        let error = complaint(meta0("rules --rules r.json").current_dir(&folder), 2);
        assert!(error.contains(wanted), "{error}");
    }
}

#[test]
fn a_list_has_weights_in_any_unit() {
    let folder = folder();
    let rest = "--weight c:1=4000000000000 --weight d:1=16000000000000";
    let bytes = loads(&folder, &format!("--weight-from tag.bytes {rest}"));
    assert_eq!(bytes, [32, 64, 32, 128]);
    let odd = "--weight c:1=4000000000001 --weight d:1=15999999999999";
    assert_eq!(loads(&folder, &format!("--weight-from tag.bytes {odd}")), bytes);
    let disks = "--weight-from tag.disks --weight a:1=3 --weight b:1=1";
    assert_eq!(loads(&folder, disks), [96, 32, 96, 32]);
}

#[test]
fn what_is_no_weight_is_refused() {
    let folder = folder();
    for (options, wanted) in [
        ("--weight a:1=0", "above 0"),
        ("--weight a:1", "above 0"),
        ("--weight a:1=65536", "1 to 65535"),
        ("--weight x=2", "--weight: no service or location is named \"x\""),
        ("--weight-from tag.bytes", "no size for 2 services (c:1, d:1)"),
        (
            "--weight-from tag.bytes --weight c:1=4 --weight d:1=4",
            "--weight: c:1=4 is less than a thousandth of every value in the list",
        ),
        ("--weight-from bytes", "hint: the list has these numbers: tag.bytes"),
        ("--weight-from tag.loc", "service a:1 has \"r1.h1.d\" under"),
    ] {
        let command = format!("bootstrap {GIVEN} {options}");
        let error = complaint(meta0(&command).current_dir(&folder), 2);
        assert!(error.contains(wanted), "{options}: {error}");
    }
}

#[test]
fn a_plan_is_verified_by_its_own_weights() {
    let folder = folder();
    let run = |command: &str| answer(meta0(command).current_dir(&folder), 0);
    run(&format!("bootstrap {GIVEN} --replicas 1 -o m.json"));
    shorten(&folder, "m.json", 2);
    let weighted = format!("{GIVEN} --replicas 1 --mapping m.json --weight a:1=5");
    run(&format!("rebalance {weighted} --plan p.json -o n.json"));
    let verify = "plan verify p.json --mapping m.json --services";
    assert!(run(&format!("{verify} s.json")).contains("proven: no plan has fewer moves"));
    let other = FOUR.replacen("\"score\"", "\"weight\": 4, \"score\"", 1);
    fs::write(folder.path().join("other.json"), other).unwrap();
    let error = complaint(meta0(&format!("{verify} other.json")).current_dir(&folder), 1);
    assert!(error.contains("service a:1 has the relative weight 4, but 5 in the plan"), "{error}");

    let check = format!("check {GIVEN} --replicas 1 --mapping n.json");
    assert!(run(&format!("{check} --weight a:1=5")).contains("by weight"));
    let without = answer(meta0(&check).current_dir(&folder), 1);
    assert!(!without.contains("weight"), "{without}");
}

#[test]
fn new_services_weigh_as_those_that_they_are_like() {
    let folder = folder();
    let run = |command: &str| -> Value {
        let command = format!("{command} {GIVEN} --replicas 1 --mapping m.json --format json");
        serde_json::from_str(&answer(meta0(&command).current_dir(&folder), 0)).unwrap()
    };
    let weights = "--weight a:1=5 --weight r1=2";
    answer(
        meta0(&format!("bootstrap {GIVEN} --replicas 1 {weights} -o m.json")).current_dir(&folder),
        0,
    );
    shorten(&folder, "m.json", 2);
    let weight = |report: &Value, name: &str| services(&report["after"])[name]["weight"].clone();
    let grown = run(&format!("rebalance --add r2.h5.d {weights}"));
    assert_eq!(weight(&grown, "imagined:r2.h5.d"), 2);
    let named = run(&format!("rebalance --add r2.h5.d {weights} --weight r2=3"));
    assert_eq!(weight(&named, "imagined:r2.h5.d"), 3);
    let replaced = run(&format!("replace a:1 r2.h5.d --add r2.h5.d {weights}"));
    assert_eq!(weight(&replaced, "imagined:r2.h5.d"), 5);
}

#[test]
fn a_program_reads_the_same_weights_from_a_rules_file() {
    let folder = folder();
    let rules = r#"{"digits": 2, "level": "site", "weight": {"a:1": 5, "r1": 2, "r1.h2": 3}}"#;
    fs::write(folder.path().join("r.json"), rules).unwrap();
    let command = "bootstrap --services s.json --rules r.json --replicas 1 --format json";
    let text = answer(meta0(command).current_dir(&folder), 0);
    let report: Value = serde_json::from_str(&text).unwrap();
    let services = services(&report["after"]);
    let file: RulesFile = serde_json::from_str(rules).unwrap();
    let topology = Topology::new(read_services(FOUR, MissingLocation::Refuse).unwrap()).unwrap();
    let weighed = crate::notation::weighed(&file, &topology).unwrap();
    let weights = weighed.services().iter().map(|it| (it.address(), it.weight().get()));
    assert!(weights.clone().map(|(_, weight)| weight).eq([5, 3, 2, 2]));
    assert!(weights.into_iter().all(|(name, weight)| services[name]["weight"] == weight));
}

#[test]
fn a_plan_is_verified_with_the_weights_that_it_was_made_with() {
    let folder = folder();
    let service = |name: &str, weight: u8| json!({"address": format!("{name}:1"), "location": format!("{name}.d"), "weight": weight});
    let list = json!([service("a", 1), service("b", 2), service("c", 1)]);
    fs::write(folder.path().join("s.json"), list.to_string()).unwrap();
    fs::write(folder.path().join("r.json"), r#"{"weight": {"a:1": 3}}"#).unwrap();
    let run = |command: &str, status| {
        let command = format!("{command} --services s.json --digits 1 --replicas 2 --level site");
        if status == 0 {
            answer(meta0(&command).current_dir(&folder), status)
        } else {
            complaint(meta0(&command).current_dir(&folder), status)
        }
    };
    run("bootstrap --output m.json", 0);
    shorten(&folder, "m.json", 1);
    run("rebalance --mapping m.json --weight a:1=3 --plan p.json", 0);
    run("plan verify p.json --mapping m.json --weight a:1=3", 0);
    run("plan verify p.json --mapping m.json --rules r.json", 0);
    let refused = run("plan verify p.json --mapping m.json", 1);
    assert!(
        refused.contains("a:1 has the relative weight 1") && refused.contains("--weight"),
        "{refused}"
    );
}

/// The hosts have the weights 1.82, 1.82, 3.64 and 3.64. The host `h5` has no weight.
const DECIMALS: &str = "--replicas 1 --level cluster --weight h1=1.82 --weight h2=1.82 \
                        --weight h3=3.64 --weight h4=3.64";

#[test]
fn the_hinted_weight_of_a_replacement_needs_no_further_move() {
    let services = "a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v";
    let (folder, files) = cluster_files(services, &PrefixMapping::new(digits(1)));
    let run = |command: &str| {
        answer(meta0(&format!("{command} {files} {DECIMALS}")).current_dir(&folder), 0)
    };
    let keep_result = || fs::rename(folder.path().join("new.json"), folder.path().join("m.json"));
    run("rebalance --missing place --drain h5 -o new.json");
    keep_result().unwrap();

    let text = run("replace h1 h5 -o new.json");
    keep_result().unwrap();
    assert!(text.contains("hint: --weight e=1.82 keeps"), "{text}");
    assert!(run("rebalance --drain h1 --weight e=1.82").contains("no change is needed"));
}

#[test]
fn reports_have_weights_in_the_unit_of_the_user() {
    let mapping = filled(1, &["a"], "0: b");
    let (folder, files) = cluster_files("a=h1.v b=h2.v c=h3.v d=h4.v", &mapping);
    for command in ["rebalance --all", "rebalance --add h9.v --all", "explain h3"] {
        let text = answer(meta0(&format!("{command} {files} {DECIMALS}")).current_dir(&folder), 0);
        assert!(text.contains(" 3.64"), "{text}");
    }
}
