//! What services are called: each name is resolved once, for plan and report.

use serde_json::{Value, json};

use crate::depth;
use crate::program::{answer, complaint, folder_with, meta0, services, shorten};

/// A service in each of four sites; two have a service id.
const SITES: &str = r#"[
  {"address": "a", "id": "id-a", "location": "s1.r1.h1.v1", "score": 9},
  {"address": "b", "id": "id-b", "location": "s2.r2.h2.v1", "score": 9},
  {"address": "c", "location": "s3.r3.h3.v1", "score": 9},
  {"address": "d", "location": "s4.r4.h4.v1", "score": 9}
]"#;

const RULES: &str = "--services - --mapping m.json --digits 0 --replicas 2 --min-dist 4";

#[test]
fn a_name_that_is_two_things_is_refused_with_both() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["s1", "b"]}"#);
    for (command, option) in [
        ("rebalance --drain s1", "--drain: "),
        ("rebalance --hold s1", "--hold: "),
        ("decommission s1", ""),
    ] {
        let mut command = meta0(&format!("{command} {RULES}"));
        let text = complaint(command.current_dir(&folder).write_stdin(SITES), 2);
        let two = format!("error: {option}\"s1\" is both a service and a location of 1 service\n");
        assert!(text.starts_with(&two), "{text}");
    }
}

#[test]
fn the_report_drains_what_the_plan_drains() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["dead", "id-b"]}"#);
    for command in ["rebalance --drain dead --drain s3", "decommission dead s3"] {
        let mut command = meta0(&format!("{command} {RULES} --format json"));
        let report = answer(command.current_dir(&folder).write_stdin(SITES), 0);
        let report: Value = serde_json::from_str(&report).unwrap();
        let (before, after) = (services(&report["before"]), services(&report["after"]));
        assert_eq!(["a", "b", "c", "d"].map(|name| &after[name]["ceil"]), [1, 1, 0, 1]);
        assert_eq!((&before["dead"]["load"], &before["dead"]["ceil"]), (&json!(1), &json!(0)));
        assert!(!after.contains_key("dead"), "{report}");
        assert_eq!(report["moves"], 1);
    }
}

#[test]
fn siblings_that_name_one_service_by_id_and_by_address_agree() {
    let mapping = r#"{"0000": ["id-a", "b"], "8000": ["id-b", "a"], "FFFF": ["a", "b"]}"#;
    let (folder, _) = folder_with("m.json", mapping);
    let run = |command: &str, rules: &str| {
        let mut command = meta0(&format!("{command} {rules} --format json"));
        let report = answer(command.current_dir(&folder).write_stdin(SITES), 0);
        serde_json::from_str::<Value>(&report).unwrap()
    };
    let piped = "--services s.json --mapping - --digits 0 --replicas 2 --min-dist 4";
    assert_eq!(run("check", RULES)["before"]["breaches"]["unknown"], 0);
    assert_eq!(run("rebalance", RULES)["moves"], 0);
    assert_eq!(run("decommission id-a", RULES)["moves"], 1);
    assert_eq!(run("rebalance --drain id-a", RULES)["moves"], 1);
    // By a pipe as well; without a topology nobody knows who is who.
    std::fs::write(folder.path().join("s.json"), SITES).unwrap();
    let mut check = meta0(&format!("check {piped}"));
    answer(check.current_dir(&folder).write_stdin(mapping), 0);
    let mut diff = meta0("diff m.json m.json --digits 0");
    let text = complaint(diff.current_dir(&folder), 2);
    assert!(text.starts_with("error: m.json: prefixes 0000 and 8000 of "), "{text}");
}

/// Two hosts in racks of one name, and others elsewhere; each has two volumes.
fn machines() -> String {
    let hosts =
        ["par1.r01.h1", "rbx2.r01.h2", "gra1.r03.h3", "sbg3.r04.h4", "lil4.r05.h5", "lyo5.r06.h6"];
    let service = |(host, volume): (usize, usize)| {
        let address = format!("10.0.0.{}:600{volume}", host + 1);
        json!({"address": address, "location": format!("{}.d{volume}", hosts[host]), "score": 9})
    };
    let all = (0..hosts.len()).flat_map(|host| [(host, 1), (host, 2)]);
    Value::from(all.map(service).collect::<Vec<_>>()).to_string()
}

#[test]
fn services_are_named_as_an_alarm_names_them() {
    let (folder, _) = folder_with("s.json", &machines());
    let cluster = "--services s.json --digits 1 --min-dist 2";
    answer(meta0(&format!("bootstrap {cluster} -o m.json")).current_dir(&folder), 0);
    shorten(&folder, "m.json", 1);
    let run = |command: &str, name: &str| {
        let command = command.replace('@', name);
        let mut command = meta0(&format!("{command} {cluster} --mapping m.json --format json"));
        let output = command.current_dir(&folder).output().unwrap();
        let mut report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        if let Some(report) = report.as_object_mut() {
            report.retain(|key, _| !["drained", "held", "notes"].contains(&key.as_str()));
            // Like its note, this drawback repeats the name.
            if let Some(Value::Array(drawbacks)) = report.get_mut("drawbacks") {
                drawbacks.retain(|it| it["concern"] != "drain");
            }
        }
        (report, String::from_utf8(output.stderr).unwrap())
    };
    let commands = [
        "rebalance --drain @",
        "rebalance --drain h5 --hold @",
        "check --down @",
        "check --drain @",
        "lose @",
        "explain @",
        "decommission @",
        "replace @ h9 --add par1.r09.h9.d{1,2}",
        "grow par1.r09.h9.d{1,2} --drain @",
        "outlive 1 host --down @",
    ];
    for command in commands.into_iter().step_by(depth::pick(4, 1)) {
        let (report, errors) = run(command, "gra1.r03.h3");
        assert!(report.is_object(), "{command}: {errors}");
        for name in ["10.0.0.3", "h3", "r03.h3"] {
            assert_eq!(run(command, name), (report.clone(), String::new()), "{command}: {name}");
        }
        let (_, errors) = run(command, "r01");
        assert!(errors.contains(": par1.r01, rbx2.r01\n"), "{command}: {errors}");
    }
}

/// A machine died and left the list; the mapping still has its services.
#[test]
fn an_address_stands_for_services_that_only_the_mapping_has() {
    let (folder, _) = folder_with("s.json", &machines());
    let mapping = json!({"0000": ["10.0.0.1:6001", "10.0.9.9:6001"], "8000": ["10.0.0.2:6001", "10.0.9.9:6002"]});
    std::fs::write(folder.path().join("m.json"), mapping.to_string()).unwrap();
    let arguments =
        "decommission 10.0.9.9 --services s.json --mapping m.json --digits 1 --replicas 2";
    let mut command = meta0(&format!("{arguments} --missing place --format json"));
    let report: Value = serde_json::from_str(&answer(command.current_dir(&folder), 0)).unwrap();
    assert_eq!(report["moves"], 2);
}

#[test]
fn an_unknown_name_gets_the_hint_that_fits() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a", "b"]}"#);
    for (command, wanted) in [
        ("rebalance --drain s1.r1.hh1", "hint: did you mean s1.r1.h1?"),
        ("rebalance --drain S1.R1.h1", "hint: did you mean s1.r1.h1?"),
        ("rebalance --drain s1.r1.h2", "hint: the list of services has"),
        ("decommission a 0000", "hint: to name a base, use --base 0000"),
    ] {
        let mut command = meta0(&format!("{command} {RULES}"));
        let text = complaint(command.current_dir(&folder).write_stdin(SITES), 2);
        assert!(text.contains(wanted), "{text}");
    }
}

#[test]
fn a_replacement_that_is_not_listed_can_be_added() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a", "b"]}"#);
    let replace = |more: &str| {
        let mut command = meta0(&format!("replace b s5.r5.h5.v1 {RULES} {more}"));
        command.current_dir(&folder).write_stdin(SITES);
        command
    };
    assert!(complaint(&mut replace(""), 2).contains("--add"));
    answer(&mut replace("--add s5.r5.h5.v1"), 0);
}

#[test]
fn a_report_has_room_for_the_longest_name() {
    let long = "x".repeat(255);
    let (folder, _) = folder_with("m.json", &format!(r#"{{"0000": ["{long}", "b"]}}"#));
    let mut command = meta0(&format!("check --all {RULES}"));
    let report = answer(command.current_dir(&folder).write_stdin(SITES), 1);
    assert!(report.contains(&long));
}
