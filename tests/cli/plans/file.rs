//! `--plan`: the plan as JSON, and its waves.

use std::fs;

use meta0::Plan;
use serde_json::{Value, json};

use crate::program::{THREE, answer, complaint, folder_with, meta0, names_in};

/// Two bases of one digit; one is too close.
const MAPPING: &str = r#"{"0000": ["a:1", "c:1"], "1000": ["a:1", "b:1"]}"#;

const REBALANCE: &str = "rebalance --services - --mapping m.json --digits 1 --replicas 2 \
    --missing place --min-dist 2 --max-moves-per-base 1 --max-moves 1";

/// What standard output and standard error get of the one move that there is.
fn rebalance(options: &str) -> (String, String) {
    let (folder, _) = folder_with("m.json", MAPPING);
    let mut command = meta0(&format!("{REBALANCE} {options}"));
    let output = command.write_stdin(THREE).current_dir(&folder).output().unwrap();
    assert!(output.status.success());
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn a_plan_with_an_edited_change_is_not_applied() {
    let (folder, path) = folder_with("m.json", MAPPING);
    let command = format!("{REBALANCE} --plan p.json");
    let output = meta0(&command).write_stdin(THREE).current_dir(&folder).output().unwrap();
    assert!(output.status.success());
    let plan = fs::read_to_string(path.with_file_name("p.json")).unwrap();
    let (start, end) = plan.rsplit_once("\"to\":\"").unwrap();
    fs::write(path.with_file_name("p.json"), format!("{start}\"to\":\"x{end}")).unwrap();
    let error =
        complaint(meta0("plan apply p.json -o n.json --mapping m.json").current_dir(&folder), 2);
    assert!(error.contains("its changes don't lead to the mapping of `digest_after`"), "{error}");
    assert!(!path.with_file_name("n.json").exists());
}

#[test]
fn a_plan_on_standard_output_key_by_key() {
    let (plan, report) = rebalance("--plan -");
    assert!(report.starts_with("PARTLY: after 1 move of 1 base in 1 wave, "), "{report}");
    assert!(report.contains("\nplan written to standard output\n"), "{report}");
    let lines: Vec<_> = plan.lines().collect();
    let [head, "[", change, "]", "]}"] = lines[..] else { panic!("{plan}") };
    let start = "{\"format\":\"meta0-plan/1\",\"command\":\"rebalance\",\"digits\":1,";
    assert!(head.starts_with(start), "{head}");
    let counts =
        "\"moves\":1,\"removals\":0,\"lower_bound\":29,\"minimal\":false,\"certificate\":{";
    assert!(head.contains(counts) && head.ends_with("\"waves\":["), "{head}");
    let plan = Plan::from_json(&plan).unwrap();
    assert_eq!((plan.moves(), plan.lower_bound()), (1, Some(29)));
    assert!(change.starts_with("{\"base\":\"") && change.contains("000\",\"from\":"), "{change}");
}

#[test]
fn a_plan_names_its_namespace_if_it_is_given() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "c:1"]}"#);
    let run = |options: &str| {
        let command = "decommission c:1 --base 0 --services - --mapping m.json --digits 1";
        let mut command =
            meta0(&format!("{command} --missing place --replicas 2 --plan p.json {options}"));
        answer(command.write_stdin(THREE).current_dir(&folder), 0);
        let text = fs::read_to_string(folder.path().join("p.json")).unwrap();
        serde_json::from_str::<Value>(&text).unwrap()
    };
    let plan = run("");
    assert_eq!(plan["waves"], json!([[{"base": "0000", "from": "c:1", "to": "b:1"}]]));

    assert_eq!(plan.get("namespace"), None);
    assert_eq!(run("--namespace NS/2")["namespace"], "NS/2");
}

#[test]
fn a_diff_has_a_plan_too() {
    let (folder, _) = folder_with("old.json", MAPPING);
    let mut command = meta0("diff --digits 1 old.json - --plan p.json -o part.json");
    let new = r#"{"0000": ["a:1", "c:1"], "1000": ["a:1", "c:1"]}"#;
    answer(command.write_stdin(new).current_dir(&folder), 0);
    assert_eq!(names_in(folder.path()), ["old.json", "p.json", "part.json"]);
    let plan = fs::read_to_string(folder.path().join("p.json")).unwrap();
    let plan: Value = serde_json::from_str(&plan).unwrap();
    assert_eq!(plan["waves"], json!([[{"base": "1000", "from": "b:1", "to": "c:1"}]]));
    assert_eq!((&plan["lower_bound"], &plan["minimal"]), (&Value::Null, &json!(false)));
}

#[test]
fn bases_that_no_mapping_can_take_away_are_told_of() {
    let (folder, _) = folder_with("old.json", r#"{"0000": ["a:1"], "1000": ["a:1"]}"#);
    let run = |new: &'static str| {
        let mut command = meta0("diff --digits 1 old.json - -o part.json");
        let report = answer(command.current_dir(&folder).write_stdin(new), 0);
        assert_eq!(fs::read_to_string(folder.path().join("part.json")).unwrap(), "{}");
        report
    };
    assert!(run(r#"{"1000": ["a:1"]}"#).contains(" 1 base loses its last replica (0000)"));
    assert!(run("{}").contains(" 2 bases lose their last replica ("));
}

#[test]
fn the_mapping_and_the_plan_are_two_files() {
    for (output, plan) in [("-", "-"), ("x.json", "./x.json")] {
        let mut command = meta0(&format!("{REBALANCE} -o {output} --plan {plan}"));
        let text = complaint(&mut command, 2);
        assert!(text.starts_with("error: --output and --plan are the same file\n"), "{text}");
    }
}

#[test]
fn files_of_another_cluster_are_refused() {
    let (folder, _) = folder_with("old.json", MAPPING);
    let mut command = meta0("diff --digits 1 old.json - --plan p.json");
    let new = r#"{"0000": ["a:1", "c:1"], "1000": ["a:1", "c:1"]}"#;
    answer(command.write_stdin(new).current_dir(&folder), 0);
    fs::write(folder.path().join("other.json"), r#"{"0000": ["x:1"], "1000": ["y:1"]}"#).unwrap();
    for command in ["status", "undo", "rest"] {
        let mut command = meta0(&format!("plan {command} p.json --mapping other.json"));
        let text = complaint(command.current_dir(&folder), 2);
        assert!(text.contains("other.json has none of the services of the plan"), "{text}");
    }
    let services = "[{\"address\": \"x:1\", \"location\": \"h.v\"}]";
    let mut command = meta0("plan verify p.json --mapping old.json --services -");
    let text = complaint(command.write_stdin(services).current_dir(&folder), 2);
    assert!(text.contains("has none of the services of the plan"), "{text}");
}
