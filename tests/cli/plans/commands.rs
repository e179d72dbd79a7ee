//! `meta0 plan`: what is asked of a plan that was kept in a file.

use std::fs;
use std::path::Path;

use assert_cmd::Command;
use meta0::{Plan, PrefixMapping};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::notation::digits;
use crate::program::{
    THREE, answer, assert_refused, complaint, folder_with, meta0, names_in, shorten,
};

/// A diff of three bases, which goes in two waves.
const OLD: &str = r#"{"0000": ["a:1", "b:1"], "1000": ["a:1", "b:1"], "2000": ["d:1"]}"#;
const NEW: &str = r#"{"0000": ["a:1", "c:1"], "1000": ["a:1", "c:1"], "2000": ["a:1"]}"#;

/// What somebody else made of it.
const FOREIGN: &str = r#"{"0000": ["a:1", "x:1"], "1000": ["a:1", "b:1"], "2000": ["d:1"]}"#;

/// A run of `meta0 plan` in a folder.
fn plan(folder: &TempDir, arguments: &str) -> Command {
    let mut command = meta0(&format!("plan {arguments}"));
    command.current_dir(folder);
    command
}

/// A folder with the diff as `plan.json`, and what it is between.
fn folder_with_diff() -> TempDir {
    let (folder, _) = folder_with("old.json", OLD);
    write(&folder, "new.json", NEW);
    write(&folder, "foreign.json", FOREIGN);
    let diff = "diff --digits 1 old.json new.json --max-per-service 1 --plan plan.json";
    answer(meta0(diff).current_dir(&folder), 0);
    folder
}

/// A folder with a rebalance from three services to four as `plan.json`.
fn folder_with_rebalance() -> TempDir {
    let (folder, _) = folder_with("three.json", THREE);
    let d = r#"{"address": "d:1", "location": "r2.h1.d2", "score": 9}"#;
    write(&folder, "services.json", &THREE.replace("\n]", &format!(", {d}\n]")));
    let bootstrap = "bootstrap --services three.json --digits 1 --replicas 2 -o mapping.json";
    answer(meta0(bootstrap).current_dir(&folder), 0);
    shorten(&folder, "mapping.json", 1);
    let rebalance = "rebalance --services services.json --mapping mapping.json --digits 1 \
        --replicas 2 --max-per-service 4 --plan plan.json";
    answer(meta0(rebalance).current_dir(&folder), 0);
    folder
}

fn write(folder: &TempDir, name: &str, text: &str) {
    fs::write(folder.path().join(name), text).unwrap();
}

fn read(folder: &TempDir, name: impl AsRef<Path>) -> String {
    fs::read_to_string(folder.path().join(name)).unwrap()
}

#[test]
fn a_plan_is_shown() {
    let folder = folder_with_rebalance();
    let text = answer(&mut plan(&folder, "show plan.json"), 0);
    let plan = Plan::from_json(read(&folder, "plan.json")).unwrap();
    let (before, after) = (plan.digest(), plan.digest_afterwards());
    let (facts, services) = text.rsplit_once("\n\n").unwrap();
    assert!(services.starts_with("service  gives  gets\n"), "{text}");
    assert_eq!(
        facts,
        format!(
            "8 moves of 8 bases in 2 waves\n\
             claim: no plan has fewer moves\n\
             \n\
             from       mapping {before:016x}\n\
             to         mapping {after:016x}\n\
             digits     1\n\
             goal       rebalance\n\
             rules      2 replicas, min_dist 1, level cluster, at_most site=2,rack=1,host=1\n\
             tolerance  0\n\
             wave 1     4 changes\n\
             wave 2     4 changes"
        )
    );
}

#[test]
fn a_plan_is_shown_with_what_restricts_it() {
    let folder = folder_with_rebalance();
    let run = |command: &str| {
        let cluster = "--services services.json --mapping mapping.json --digits 1 --replicas 2";
        answer(meta0(&format!("{command} {cluster} --plan p.json")).current_dir(&folder), 0);
        answer(&mut plan(&folder, "show p.json"), 0)
    };
    let text = run("rebalance --hold a:1 --drain b:1 --hold-base 3,F --max-moves 1");
    assert!(text.starts_with("1 move of 1 base in 1 wave\n"), "{text}");
    let lines = [
        "\ndrained    b:1\n",
        "\nheld       a:1\n",
        "\nheld bases 3000, F000\n",
        "\nat most    1 move\n",
        "\nwave 1     1 change\n",
    ];
    for line in lines {
        assert!(text.contains(line), "{line:?}: {text}");
    }
    let text = run("decommission a:1 --strategy fewest-bases");
    for line in ["\ngoal       decommission\n", "\nleaving    a:1\n", "\nstrategy   fewest bases\n"]
    {
        assert!(text.contains(line), "{line:?}: {text}");
    }
}

#[test]
fn a_plan_is_verified() {
    let folder = folder_with_rebalance();
    let verify = |name: &str, services: &str| {
        plan(&folder, &format!("verify {name} --services {services} --mapping mapping.json"))
    };
    assert_eq!(
        answer(&mut verify("plan.json", "services.json"), 0),
        "plan: 8 moves of 8 bases in 2 waves\n\
         result: every base is valid, every load is in its band\n\
         proven: no plan has fewer moves\n"
    );
    assert_refused(
        verify("plan.json", "services.json").args(["--add", "r3.h.d"]),
        2,
        "with real services only",
    );
    let text = complaint(&mut verify("plan.json", "three.json"), 1);
    assert!(
        text.starts_with("error: not verified: base ") && text.contains(" moves to d:1, "),
        "{text}"
    );
    write(&folder, "other.json", "{}");
    let other = "verify plan.json --services services.json --mapping other.json";
    assert_refused(&mut plan(&folder, other), 1, "is for another mapping");
    let honest: Value = serde_json::from_str(&read(&folder, "plan.json")).unwrap();
    let lie = |key: &str, value: Value| {
        let mut plan = honest.clone();
        plan[key] = value;
        write(&folder, "lie.json", &plan.to_string());
        verify("lie.json", "services.json")
    };
    let mut certificate = honest["certificate"].clone();
    certificate["service"].as_object_mut().unwrap().clear();
    let text = complaint(&mut lie("certificate", certificate), 1);
    assert!(
        text.starts_with("error: not verified: the plan claims a minimum of 8 moves"),
        "{text}"
    );
    let text = complaint(&mut lie("digest_after", json!("0123456789abcdef")), 1);
    assert!(text.contains("0123456789abcdef"), "{text}");
    let text = complaint(&mut lie("moves", json!(9)), 2);
    assert!(text.starts_with("error: lie.json: moves: expected "), "{text}");
    write(&folder, "lie.json", "{");
    let text = complaint(&mut verify("lie.json", "services.json"), 2);
    assert!(text.ends_with("`meta0 rebalance --plan FILE` writes such a plan\n"), "{text}");
}

#[test]
fn a_stored_plan_with_steps_verifies() {
    let folder = folder_with_rebalance();
    let mut file: Value = serde_json::from_str(&read(&folder, "plan.json")).unwrap();
    let link = "{\n\"0000\":[\"a:1\"]\n}\n";
    file["steps"] = json!([
        {"wave": 0, "base": "0000", "kind": "has base", "body": null},
        {"wave": 0, "base": "0000", "kind": "link", "body": link},
    ]);
    write(&folder, "plan.json", &file.to_string());
    let verify = "verify plan.json --services services.json --mapping mapping.json";
    assert!(answer(&mut plan(&folder, verify), 0).contains("proven: "));
}

#[test]
fn the_status_says_how_far_the_cluster_is() {
    let folder = folder_with_diff();
    answer(&mut plan(&folder, "apply plan.json --mapping old.json --waves 1 -o now.json"), 0);
    for (mapping, status, wanted) in [
        ("new.json", 0, "DONE: 3 of 3 changes done\n"),
        ("old.json", 1, "OPEN: 0 of 3 changes done: "),
        ("now.json", 1, "OPEN: 2 of 3 changes done: "),
        ("foreign.json", 2, "FOREIGN: 0 of 3 changes done; "),
    ] {
        let run = |options: &str| {
            plan(&folder, &format!("status plan.json --mapping {mapping} {options}"))
        };
        let text = answer(&mut run(""), status);
        assert!(text.starts_with(wanted), "{text}");
        let report: Value =
            serde_json::from_str(&answer(&mut run("--format json"), status)).unwrap();
        assert_eq!(report["waves"], 2, "{report}");
        assert_eq!(report["foreign"] == json!(["0000"]), status == 2, "{report}");
        assert_eq!(report["done"] == 3, status == 0, "{report}");
    }
    let text = complaint(&mut plan(&folder, "status plan.json --mapping nowhere.json"), 2);
    assert!(text.starts_with("error: can't read nowhere.json: "), "{text}");
}

#[test]
fn a_plan_is_applied_in_full_or_in_part() {
    let folder = folder_with_diff();
    let apply = |options: &str| {
        let text = answer(
            &mut plan(
                &folder,
                &format!("apply plan.json --mapping old.json -o out.json {options}"),
            ),
            0,
        );
        let mapping: Value = serde_json::from_str(&read(&folder, "out.json")).unwrap();
        (text, mapping)
    };
    let (text, whole) = apply("");
    assert_eq!(
        text,
        "applied 2 of 2 waves: 3 moves of 3 bases in 2 waves\nmapping written to out.json\n"
    );
    assert_eq!(whole.as_object().unwrap().len(), 3 << 12);
    assert_eq!(whole["1FFF"], json!(["a:1", "c:1"]));
    let (text, first) = apply("--waves 1 --partial");
    assert_eq!(
        text,
        "applied 1 of 2 waves: 2 moves of 2 bases in 1 wave\nmapping written to out.json\n"
    );
    assert_eq!(first.as_object().unwrap().len(), 2 << 12);
    assert!(first["1000"].is_null() && first["2000"] == json!(["a:1"]));
    let (text, none) = apply("--waves 0 --partial");
    assert!(text.starts_with("applied 0 of 2 waves: no changes\n"), "{text}");
    assert_eq!(none, json!({}));
    let text = complaint(
        &mut plan(&folder, "apply plan.json --mapping old.json -o out.json --waves 3"),
        2,
    );
    assert!(text.starts_with("error: --waves 3: "), "{text}");
    let text = complaint(&mut plan(&folder, "apply plan.json --mapping new.json -o out.json"), 1);
    assert!(text.starts_with("error: the plan does not fit the mapping: "), "{text}");
    assert_eq!(read(&folder, "out.json"), "{}");
}

/// Half a wave is done: the rest has the other half, and is proven like the whole.
#[test]
fn what_is_left_of_a_plan_is_a_plan() {
    let folder = folder_with_rebalance();
    answer(&mut plan(&folder, "apply plan.json --mapping mapping.json -o after.json"), 0);
    shorten(&folder, "after.json", 1);
    let whole = Plan::from_json(read(&folder, "plan.json")).unwrap();
    let first = whole.changes().next().unwrap().base.first_prefix().to_string();
    let mut now: Value = serde_json::from_str(&read(&folder, "mapping.json")).unwrap();
    let after: Value = serde_json::from_str(&read(&folder, "after.json")).unwrap();
    for (prefix, row) in now.as_object_mut().unwrap() {
        if prefix[..1] == first[..1] {
            *row = after[prefix].clone();
        }
    }
    write(&folder, "now.json", &now.to_string());
    let rest = "rest plan.json --mapping now.json --plan rest.json -o end.json";
    assert_eq!(
        answer(&mut plan(&folder, rest), 0),
        "remaining: 7 moves of 7 bases in 2 waves\n\
         mapping written to end.json\n\
         plan written to rest.json\n\
         next: `meta0 plan run rest.json --namespace NS --proxy http://PROXY:6006`, with a --proxy \
         for each proxy\n"
    );
    shorten(&folder, "end.json", 1);
    assert_eq!(read(&folder, "end.json"), read(&folder, "after.json"));
    let verify = "verify rest.json --services services.json --mapping now.json";
    let text = answer(&mut plan(&folder, verify), 0);
    assert!(text.ends_with("\nproven: no plan has fewer moves\n"), "{text}");

    let undo = "undo plan.json --mapping now.json --plan undo.json -o start.json";
    let text = answer(&mut plan(&folder, undo), 0);
    assert!(text.starts_with("rollback: 1 move of 1 base in 1 wave\n"), "{text}");
    shorten(&folder, "start.json", 1);
    assert_eq!(read(&folder, "start.json"), read(&folder, "mapping.json"));
    let text = answer(&mut plan(&folder, "status undo.json --mapping mapping.json"), 0);
    assert_eq!(text, "DONE: 1 of 1 change done\n");
}

/// What somebody else has changed stays as it is, and is named.
#[test]
fn the_way_leads_around_what_others_changed() {
    let folder = folder_with_diff();
    for (way, moves) in [("rest", 2), ("undo", 0)] {
        let command = format!("{way} plan.json --mapping foreign.json --plan p.json -o o.json");
        let text = answer(&mut plan(&folder, &command), 0);
        assert!(text.contains("1 base stays as it is (0000): somebody else"), "{text}");
        assert!(text.contains("`meta0 diff OLD foreign.json --digits 1 --plan -`"), "{text}");
        let report = answer(&mut plan(&folder, &format!("{command} --format json")), 0);
        let report: Value = serde_json::from_str(&report).unwrap();
        assert_eq!((&report["moves"], &report["foreign"]), (&json!(moves), &json!(["0000"])));
        let now: Value = serde_json::from_str(&read(&folder, "foreign.json")).unwrap();
        let after: Value = serde_json::from_str(&read(&folder, "o.json")).unwrap();
        assert_eq!(after["0000"], now["0000"]);
    }
}

#[test]
fn without_a_file_nothing_is_written() {
    let folder = folder_with_diff();
    let files = names_in(folder.path());
    for (way, wanted) in
        [("rest", "remaining: 3 moves of 3 bases in 2 waves\n"), ("undo", "rollback: no changes\n")]
    {
        let text = answer(&mut plan(&folder, &format!("{way} plan.json --mapping old.json")), 0);
        assert!(text.starts_with(wanted), "{text}");
        assert_eq!(names_in(folder.path()), files);
    }
}

/// Whoever names a file finds it there, also when there is nothing to do.
#[test]
fn an_empty_plan_writes_its_files() {
    let folder = folder_with_diff();
    let rest = "rest plan.json --mapping new.json --plan rest.json -o part.json --partial";
    let text = answer(&mut plan(&folder, rest), 0);
    assert!(text.starts_with("remaining: no changes\nmapping written to part.json\n"), "{text}");
    assert_eq!(read(&folder, "part.json"), "{}");
    assert!(Plan::from_json(read(&folder, "rest.json")).unwrap().is_empty());
    answer(&mut plan(&folder, "status rest.json --mapping new.json"), 0);
}

/// A base that was missing can't be made missing again.
#[test]
fn what_no_mapping_can_say_is_told() {
    let (folder, _) = folder_with("old.json", r#"{"0000": ["a:1"]}"#);
    write(&folder, "new.json", r#"{"0000": ["a:1"], "1000": ["a:1"]}"#);
    let diff = "diff --digits 1 old.json new.json --plan plan.json";
    answer(meta0(diff).current_dir(&folder), 0);
    let note = "1 base loses its last replica (1000): ";
    let undo = "undo plan.json --mapping new.json -o undo.json --partial";
    let text = answer(&mut plan(&folder, undo), 0);
    assert!(text.contains(&format!("\nnote: {note}")), "{text}");
    assert_eq!(read(&folder, "undo.json"), "{}");
}

#[test]
fn one_file_has_one_use() {
    let folder = folder_with_diff();
    for (arguments, wanted) in [
        ("rest plan.json --mapping old.json -o x --plan ./x", "--output and --plan are the same"),
        ("undo plan.json --mapping old.json -o - --plan -", "--output and --plan are the same"),
        ("status - --mapping -", "PLAN and --mapping can't both be standard input"),
        ("verify - --services - --mapping m", "PLAN and --services can't both be standard input"),
        ("verify p --services - --mapping -", "--services and --mapping can't both be standard"),
        ("rest plan.json --mapping old.json --partial", "--output <FILE>"),
    ] {
        let text = complaint(&mut plan(&folder, arguments), 2);
        assert!(text.contains(wanted), "{arguments}: {text}");
    }
    assert_eq!(names_in(folder.path()), ["foreign.json", "new.json", "old.json", "plan.json"]);
}

/// What a program wants of each command, apart from the files that it writes.
#[test]
fn programs_are_told_what_was_made() {
    let folder = folder_with_rebalance();
    let run = |arguments: &str| {
        let text = answer(&mut plan(&folder, &format!("{arguments} --format json")), 0);
        let report: Value = serde_json::from_str(&text).unwrap();
        let command = arguments.split(' ').next().unwrap();
        assert_eq!(
            (&report["command"], &report["ok"]),
            (&json!(format!("plan {command}")), &json!(true))
        );
        report
    };
    let show = run("show plan.json");
    let file: Value = serde_json::from_str(&read(&folder, "plan.json")).unwrap();
    for (key, value) in show["plan"].as_object().unwrap() {
        if key == "waves" {
            assert_eq!(value, &json!([4, 4]));
        } else {
            assert_eq!(value, &file[key], "{key}");
        }
    }
    let verify = run("verify plan.json --services services.json --mapping mapping.json");
    assert_eq!([&verify["moves"], &verify["lower_bound"]], [&json!(8), &json!(8)]);
    assert_eq!(verify["report"]["outside_band"], 0);

    let made = |report: &Value| (report["moves"].clone(), report["files"].clone());
    let file = |kind: &str, path: &str| json!({"kind": kind, "path": path, "unsaid": []});
    let apply = run("apply plan.json --mapping mapping.json --waves 1 -o part.json --partial");
    assert_eq!(made(&apply), (json!(4), json!([file("mapping", "part.json")])));
    let rest = run("rest plan.json --mapping mapping.json --plan rest.json -o end.json");
    let files = json!([file("mapping", "end.json"), file("plan", "rest.json")]);
    assert_eq!(made(&rest), (json!(8), files));
    assert_eq!(made(&run("undo plan.json --mapping end.json")), (json!(8), json!([])));
}

/// A plan may come by a pipe, and go on by one: the report is then apart.
#[test]
fn a_plan_comes_and_goes_by_pipes() {
    let folder = folder_with_diff();
    let mut undo = plan(&folder, "undo - --mapping new.json --plan -");
    let output = undo.write_stdin(read(&folder, "plan.json")).output().unwrap();
    let way = Plan::from_json(&output.stdout).unwrap();
    assert_eq!((way.moves(), output.status.code()), (3, Some(0)));
    let report = String::from_utf8(output.stderr).unwrap();
    assert!(report.starts_with("rollback: 3 moves of 3 bases in 2 waves\n"), "{report}");
}

/// The plan removes the fourth replica of a base. Somebody else has removed another one since, and
/// the mapping doesn't show which one it was.
#[test]
fn the_rest_of_a_plan_removes_no_replica_that_a_base_needs() {
    let (folder, path) = folder_with("old.json", r#"{"0000": ["a:1", "b:1", "c:1", "d:1"]}"#);
    let service = |name| json!({"address": format!("{name}:1"), "location": format!("{name}.d")});
    let services = Value::from_iter(["a", "b", "c", "d"].map(service)).to_string();
    fs::write(path.with_file_name("s.json"), services).unwrap();
    let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
    run("rebalance --digits 0 --services s.json --mapping old.json --replicas 3 --plan plan.json");
    let plan: Value = serde_json::from_str(&read(&folder, "plan.json")).unwrap();
    let removed = plan["waves"][0].to_string();
    let other = ["a:1", "b:1"].into_iter().find(|name| !removed.contains(name)).unwrap();
    let now = ["a:1", "b:1", "c:1", "d:1"].into_iter().filter(|name| *name != other);
    let now = json!({"0000": now.collect::<Vec<_>>()}).to_string();
    fs::write(path.with_file_name("now.json"), &now).unwrap();
    let text = run("plan rest plan.json --mapping now.json --services s.json --output new.json");
    assert!(text.contains("1 base stays as it is"), "{text}");
    let mapping = |text: &str| PrefixMapping::from_json(text, digits(0)).unwrap();
    assert_eq!(mapping(&read(&folder, "new.json")), mapping(&now));
}

#[test]
fn a_name_that_cannot_be_written_changes_no_other_file() {
    let folder = folder_with_rebalance();
    write(&folder, "after.json", "old");
    for name in ["plans/", "plans/.", "mapping.json/plan.json", &"p".repeat(300)] {
        let mut command = meta0("rebalance --services services.json --mapping mapping.json");
        command.args(["--replicas", "2", "-o", "after.json", "--plan", name]).current_dir(&folder);
        let output = command.output().unwrap();
        assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0), "{name}");
        assert!(String::from_utf8(output.stderr).unwrap().contains("can't write"), "{name}");
        assert_eq!(read(&folder, "after.json"), "old", "{name}");
    }
}
