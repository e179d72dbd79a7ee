//! The commands and options of hints, as a shell reads them.

use std::process::Command;

use serde_json::{Value, json};

use crate::notation::filled;
use crate::program::{answer, cluster_files, complaint, folder_with, meta0};

/// The words that a shell makes of a text.
fn words(text: &str) -> Vec<String> {
    let output = Command::new("sh").arg("-c").arg(format!("printf '%s\\n' {text}")).output();
    String::from_utf8(output.unwrap().stdout).unwrap().lines().map(str::to_owned).collect()
}

/// The part of a report between two texts.
fn between<'a>(report: &'a str, start: &str, end: &str) -> &'a str {
    report.split_once(start).expect(report).1.split_once(end).expect(report).0
}

#[test]
fn names_and_files_in_hints_are_one_word_each() {
    let (folder, cluster) = cluster_files("a=h1.v", &filled(1, &["a", "b", "c"], ""));
    let (host, file) = ("Bob's $HOME", "plan *1.json");
    let service = |(name, host)| json!({"address": name, "location": format!("{host}.v")});
    let services = json!([("a", host), ("b", "h2"), ("c", "h3"), ("d", "h4")].map(service));
    std::fs::write(folder.path().join("s.json"), services.to_string()).unwrap();
    let mut command = meta0(&format!("decommission {cluster}"));
    let report = answer(command.args([host, "--plan", file]).current_dir(&folder), 0);
    assert_eq!(words(between(&report, "next: `meta0 plan run ", " --namespace")), [file]);
    assert_eq!(words(between(&report, "rules.json --drain ", " -o ")), [host]);
}

#[test]
fn a_check_names_the_dead_host_and_a_command_that_repairs_it() {
    let services = "a=r.h1.v b=r.h2.v c=r.h3.v d=r.h4.v e=r.h1.w";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let check = format!("check --fail-on rules {cluster} --down=h1 --all --min-dist 2");
    let report = answer(meta0(&check).current_dir(&folder), 1);
    assert!(report.starts_with("NOT OK: host r.h1 is down: "), "{report}");
    let repair = words(between(&report, "`meta0 ", "`")).join(" ");
    let report = answer(meta0(&repair).current_dir(&folder), 0);
    assert!(report.starts_with("OK: after 16 moves"), "{report}");
    assert!(folder.path().join("repair.json").exists());
}

/// Names that a list accepts, and that a shell or an option could misread.
const ODD_NAMES: [&str; 8] = ["a b", "Bob's \"$x\"", "a,b", "a=b", "-a", "{a,b}", "Zürich", "a "];

#[test]
fn options_take_every_name_of_a_list() {
    for name in ODD_NAMES {
        let service =
            |(address, site)| json!({"address": address, "location": format!("{site}.r.h.v")});
        let services = json!([("x:1", name), ("y:1", "s2"), ("z:1", "s3")].map(service));
        let (folder, _) = folder_with("s.json", &services.to_string());
        for option in [
            format!("--drain={name}"),
            format!("--weight={name}=2"),
            format!("--max-load={name}=16"),
            format!("--at-most=s2=1,{name}=1,host=1"),
        ] {
            let mut command = meta0("bootstrap --services s.json --digits 1 --replicas 2");
            answer(command.arg(option).current_dir(&folder), 0);
        }
    }
}

#[test]
fn the_command_of_a_hint_takes_all_obsolete_names_out() {
    let (folder, cluster) = cluster_files("x:1=h1.v", &filled(1, &["x:1"], ""));
    let path = folder.path().join("-our rules.json");
    std::fs::write(&path, json!({"replicas": 1, "drained": ODD_NAMES}).to_string()).unwrap();
    let mut check = meta0(&format!("check {cluster} --format json"));
    let report = answer(check.arg("--rules=-our rules.json").current_dir(&folder), 0);
    let report: Value = serde_json::from_str(&report).unwrap();
    let mut notes = report["notes"].as_array().unwrap().iter();
    let hint = notes.find(|note| note["about"] == "gone").unwrap()["hint"].as_str().unwrap();
    answer(meta0("").args(words(between(hint, "`meta0 ", "`"))).current_dir(&folder), 0);
    let rules: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    assert_eq!(rules, json!({"replicas": 1}));
}

#[test]
fn a_name_that_is_taken_for_an_option_gets_its_spelling() {
    let error = complaint(&mut meta0("rules --drain -rack"), 2);
    let (_, hint) = error.split_once("hint:").unwrap();
    let rules = answer(meta0("rules").args(words(between(hint, "`", "`"))), 0);
    assert_eq!(serde_json::from_str::<Value>(&rules).unwrap(), json!({"drained": ["-rack"]}));
}

#[test]
fn the_hint_to_decommission_takes_a_name_that_begins_with_a_dash() {
    let hosts = ["r0.h0", "r0.h1", "r1.h0", "r1.h1", "-a.h0", "-a.h0", "-a.h1"];
    let rows = hosts.iter().zip(0..).map(|(host, port)| format!("a:{port},{host}.d{port}\n"));
    let (folder, _) = folder_with("s", &format!("address,location\n{}", rows.collect::<String>()));
    answer(meta0("bootstrap --services s --digits 1 -o m").current_dir(&folder), 0);
    let input = "--services s --mapping m --down=-a.h0 --all";
    let blocked = format!("rebalance {input} --drain r1 --strict");
    let report = answer(meta0(&blocked).current_dir(&folder), 1);
    let names = words(between(&report, "`meta0 decommission ", "`"));

    let options = input.split(' ');
    let before =
        answer(meta0("decommission").args(&names).args(options.clone()).current_dir(&folder), 0);
    let after = answer(meta0("decommission").args(options).args(&names).current_dir(&folder), 0);
    assert!(names[0].contains("-a") && before.contains(" moves of "), "{names:?}: {before}");
    assert_eq!(before, after);
}
