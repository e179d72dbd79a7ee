//! Rules that a file keeps.

use std::fs;

use serde_json::{Value, json};

use crate::program::{THREE, answer, complaint, fixture, folder_with, meta0, shorten};

const SAID: &str = "--digits 1 --replicas 2 --min-dist 3 --level rack --degradation auto \
    --at-most site=2 --tolerance 5% --drain b:1 --hold c:1 --hold-base 3,F";

#[test]
fn what_is_said_is_printed_and_read_again() {
    let text = answer(&mut meta0(&format!("rules {SAID}")), 0);
    let kept: Value = serde_json::from_str(&text).unwrap();
    let wanted = json!({
        "digits": 1, "replicas": 2, "min_dist": 3, "level": "rack", "degradation": "auto",
        "at_most": {"site": 2}, "tolerance": "1/20", "drained": ["b:1"], "held": ["c:1"],
        "held_bases": ["3", "F"],
    });
    assert_eq!(kept, wanted);
    let (folder, _) = folder_with("rules.json", &text);
    assert_eq!(answer(meta0("rules --rules rules.json").current_dir(&folder), 0), text);
    assert_eq!(answer(&mut meta0("rules"), 0), "{}\n");
    let fixture = fs::read_to_string(fixture("rules-1000.json")).unwrap();
    assert_eq!(answer(&mut meta0("rules --digits 3 --replicas 3 --min-dist 4"), 0), fixture);
}

#[test]
fn every_command_goes_by_the_file_but_for_what_is_said() {
    let kept = r#"{"digits": 1, "replicas": 2, "min_dist": 3, "tolerance": 0.05}"#;
    let (folder, _) = folder_with("rules.json", kept);
    fs::write(folder.path().join("s.json"), THREE).unwrap();
    let run = |arguments: &str| {
        let arguments = format!("{arguments} --services s.json --rules rules.json");
        answer(meta0(&arguments).current_dir(&folder), 0)
    };
    run("bootstrap -o m.json");
    shorten(&folder, "m.json", 1);
    for command in ["check", "rebalance", "decommission b:1"] {
        let command = format!("{command} --mapping m.json");
        let text = run(&command);
        assert!(text.contains(", 16 bases (1 digit)\n"), "{text}");
        assert!(text.contains("\nrules     2 replicas on different racks, "), "{text}");
        assert!(text.contains(" 5% "), "{text}");
        let text = run(&format!("{command} --min-dist 1 --tolerance 1 --replicas 2"));
        let kept = "\nfile      rules.json (overridden: min_dist, tolerance)\n";
        assert!(text.contains(kept), "{text}");
        let json: Value = serde_json::from_str(&run(&format!("{command} --format json"))).unwrap();
        assert_eq!(json["tolerance"], "1/20");
        assert_eq!(json["kept"], json!({"file": "rules.json", "overridden": []}));
    }
}

#[test]
fn a_diff_has_the_digits_of_the_file() {
    let (folder, _) = folder_with("rules.json", r#"{"digits": 1, "drained": ["a"]}"#);
    let run = |digits: &str| {
        fs::write(folder.path().join("m.json"), r#"{"0000": ["a"], "1000": ["b"]}"#).unwrap();
        let mut command =
            meta0(&format!("diff m.json - --rules rules.json --format json {digits}"));
        let text = answer(command.write_stdin("{}").current_dir(&folder), 0);
        serde_json::from_str::<Value>(&text).unwrap()["digits"].clone()
    };
    assert_eq!((run(""), run("--digits 2")), (json!(1), json!(2)));
}

#[test]
fn a_file_that_says_something_else_is_refused_where_it_does() {
    let (folder, path) = folder_with("r.json", "");
    for (text, wanted) in [
        ("{\n  \"replica\": 3\n}", "unknown field `replica`, expected one of `at_most`, "),
        ("{\n  \"replica\": 3\n}", " at line 2 column 11\n"),
        (r#"{"at_most": {"room": 0}}"#, "expected a whole number, 1 to 65535"),
        (r#"{"digits": 1, "digits": 2}"#, "duplicate field `digits` at line 1 column 22"),
        (r#"{"tolerance": 5}"#, "5%"),
        (r#"{"degradation": "some"}"#, "expected a whole number, 0 to 65535, or auto at line 1"),
        (r#"{"replicas": 0}"#, "0 replicas"),
        (r#"{"held_bases": ["XY"]}"#, "\"XY\" is not a base of 4 digits"),
        ("", "r.json is empty: "),
    ] {
        fs::write(&path, text).unwrap();
        let error = complaint(meta0("rules --rules r.json").current_dir(&folder), 2);
        assert!(error.contains(wanted), "{text}: {error}");
    }
}

#[test]
fn what_is_held_gets_nothing_and_loses_nothing() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1"], "8000": ["b:1"]}"#);
    let run = |command: &str| {
        let rules = "--services - --digits 1 --replicas 1 --missing place --mapping m.json";
        let mut command = meta0(&format!("{command} {rules}"));
        command.write_stdin(THREE).current_dir(&folder);
        command
    };
    let plan = answer(&mut run("decommission a:1 --hold b:1 -o n.json"), 0);
    assert!(plan.contains("after 1 move "), "{plan}");
    assert!(
        fs::read_to_string(folder.path().join("n.json")).unwrap().contains("\"0000\":[\"c:1\"]")
    );
    answer(&mut run("decommission a:1 --hold-base 8"), 0);
    let text = complaint(&mut run("decommission a:1 --hold-base 0,8"), 2);
    assert!(text.starts_with("error: base 0000 is held"), "{text}");
}

#[test]
fn values_that_an_option_drops_from_the_file_are_named() {
    let old =
        r#"{"namespace": "NS", "proxies": ["a:1"], "at_most": {"site": 2}, "drained": ["h1"]}"#;
    for (arguments, wanted) in [
        ("--rules r.json --proxy b:1", &["a:1"][..]),
        ("--rules r.json --namespace OTHER", &["a:1"]),
        ("--rules r.json --at-most host=1", &[]),
        ("--proxy a:1", &["site", "h1"]),
        ("--rules r.json --proxy b:1,http://a:1 --at-most site=1 --remove h1", &[]),
    ] {
        let (folder, _) = folder_with("r.json", old);
        let note =
            complaint(meta0(&format!("rules {arguments} -o r.json")).current_dir(&folder), 0);
        assert!(["a:1", "site", "h1"].iter().filter(|it| note.contains(**it)).eq(wanted), "{note}");
        assert_eq!(note.is_empty(), wanted.is_empty(), "{note}");
    }
}
