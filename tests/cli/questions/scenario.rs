//! `scenario`, `grow` and `replace`, and what is imagined of a cluster.

use std::fs;

use serde_json::{Value, json};

use crate::notation::{short_json, topology};
use crate::program::{answer, circle, complaint, fixture, folder_with, meta0};

const TWELVE: &str = "--services @services-12.conscience.json --mapping \
                      @mapping-12-slices.digits2.json --digits 2 --min-dist 2";

#[test]
fn every_story_of_the_fixtures_ends_as_it_says() {
    let mut count = 0;
    for story in fs::read_dir(fixture("scenarios")).unwrap() {
        let path = story.unwrap().path();
        let report = answer(meta0("scenario --format json").arg(&path), 0);
        let report: Value = serde_json::from_str(&report).unwrap();
        assert_eq!(report["ok"], true);
        assert!(report["rounds"].as_array().unwrap().len() > 2);
        count += 1;
    }
    assert!(count > 2, "{count}");
}

/// What a run says of a story that is written here.
fn told(story: &str, status: i32) -> String {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("story.json");
    fs::write(&path, story).unwrap();
    let output = meta0("scenario").arg(&path).output().unwrap();
    assert_eq!(output.status.code(), Some(status), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

const THREE: &str = r#""services": [{"addr": "a", "score": 9, "tags": {"tag.loc": "h1.d"}},
    {"addr": "b", "score": 9, "tags": {"tag.loc": "h2.d"}},
    {"addr": "c", "score": 9, "tags": {"tag.loc": "h3.d"}}], "rules": {"digits": 1}"#;

#[test]
fn a_round_that_ends_otherwise_is_told() {
    let expect =
        r#""expect": {"moves": {"at_most": 3}, "tolerated": {"host": 9}, "dead": {"at_least": 1}}"#;
    let more = format!(r#"{{"name": "growth", "add": ["h4.d"], "rebalance": true, {expect}}}"#);
    let report = told(&format!(r#"{{{THREE}, "rounds": [{more}]}}"#), 1);
    for missed in [
        "\"growth\", moves is 12, expected 3 or fewer",
        "\"growth\", dead is 0, expected 1 or more",
        "\"growth\", tolerated is 1 for host, expected 9 or more",
    ] {
        assert!(report.contains(missed), "{missed}: {report}");
    }
}

#[test]
fn a_story_that_cannot_be_read_is_refused_with_its_place() {
    let refused = told(&format!("{{{THREE},\n \"rounds\": [{{\"loose\": []}}]}}"), 2);
    assert!(refused.contains("unknown field `loose`") && refused.contains("line 4"), "{refused}");
    let refused =
        told(&format!(r#"{{{THREE}, "rounds": [{{"name": "night", "lose": ["x"]}}]}}"#), 2);
    assert!(refused.contains("night: lose: no service or location is named \"x\""), "{refused}");
}

/// A rack that is drained in the rules is not filled by the next round, nor one that is held.
#[test]
fn a_story_heeds_who_is_drained_and_held() {
    let four =
        THREE.replace("}}],", r#"}}, {"addr": "d", "score": 9, "tags": {"tag.loc": "h4.d"}}],"#);
    let rounds = r#"[{"rebalance": true, "expect": {"moves": {"at_most": 0}}},
        {"return": ["d"], "rebalance": true, "expect": {"moves": {"at_least": 12}}}]"#;
    for (rules, status) in [("drained", 0), ("held", 1)] {
        let rules = format!(r#""digits": 1, "{rules}": ["h4"]"#);
        let story = four.replace(r#""digits": 1"#, &rules);
        let report = told(&format!(r#"{{{story}, "rounds": {rounds}}}"#), status);
        // Who is held stays so, whether it is up or not.
        let is_held = report.contains("in round 2, moves is 0, expected 12 or more");
        assert_eq!(is_held, status == 1, "{report}");
    }
}

/// Rules for a rack also apply to the services that a round adds to it.
#[test]
fn a_round_adds_services_with_the_rules_of_their_rack() {
    let moves = |rules: &str| {
        let story = THREE.replace(r#""digits": 1"#, &format!(r#""digits": 1, {rules}"#));
        let round = r#"{"add": ["h4.d", "h5.d"], "rebalance": true, "expect": {"moves": 99}}"#;
        let report = told(&format!(r#"{{{story}, "rounds": [{round}]}}"#), 1);
        let (_, moves) = report.split_once("moves is ").unwrap();
        moves.split_once(", expected 99").unwrap().0.parse::<u32>().unwrap()
    };
    // 48 replicas: 5 services hold 9 or 10 each.
    assert_eq!(moves(r#""weight": {"h1": 1}"#), 18);
    assert_eq!(moves(r#""drained": ["h5"]"#), 12);
    assert_eq!(moves(r#""held": ["h4", "h5"]"#), 0);
    assert_eq!(moves(r#""level": "site", "weight": {"h5": 2}"#), 24);
}

#[test]
fn the_plans_of_a_story_are_written_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let plans = folder.path().join("plans");
    let mut run = meta0("scenario @scenarios/the-night-a-rack-died.json --plans");
    answer(run.arg(&plans), 0);
    let names: std::collections::BTreeSet<_> =
        fs::read_dir(&plans).unwrap().map(|file| file.unwrap().file_name()).collect();
    assert!(names.iter().eq(["round-03-1.json", "round-04-1.json"]), "{names:?}");
    let shown = answer(meta0("plan show").arg(plans.join("round-03-1.json")), 0);
    assert!(shown.contains("1,536 moves"), "{shown}");
}

#[test]
fn a_scenario_keeps_its_files_and_its_own_rules() {
    let (folder, path) =
        folder_with("s.json", r#"[{"addr": "a", "score": 9, "tags": {"tag.loc": "h.d"}}]"#);
    let story = r#"{"services": "s.json", "rules": {"digits": 1, "replicas": 1}, "rounds": [{}]}"#;
    fs::write(path.with_file_name("story.json"), story).unwrap();
    let services = fs::read(&path).unwrap();
    for output in ["s.json", "story.json"] {
        let command = format!("scenario story.json --html {output}");
        let error = complaint(meta0(&command).current_dir(&folder), 2);
        assert!(error.contains(&format!("--html {output} is the same file as ")), "{error}");
    }
    assert_eq!(fs::read(&path).unwrap(), services);
    let note = "story.json has its own services and rules: options for them have no effect";
    for (options, is_noted) in [("", false), ("--replicas 2", true), ("--services x.json", true)] {
        let report =
            answer(meta0(&format!("scenario story.json {options}")).current_dir(&folder), 0);
        assert_eq!(report.contains(note), is_noted, "{options}: {report}");
    }
}

#[test]
fn growth_has_a_row_for_each_step() {
    let report =
        answer(&mut meta0(&format!("grow 'par1.r04.h{{1,2}}.d1' 'par1.r05.h1.d1' {TWELVE}")), 0);
    let rows: Vec<_> = report.lines().filter(|line| line.ends_with("OK")).collect();
    assert_eq!(rows.len(), 3, "{report}");
    assert!(rows[1].starts_with("+ par1.r04.h{1,2}.d1  "), "{report}");
}

#[test]
fn a_host_takes_the_place_of_another() {
    let add = "--add 'par1.r01.h09.d{1,2}'";
    let sound = tempfile::tempdir().unwrap();
    let (services, mapping) = ("--services @services-12.conscience.json", sound.path().join("m"));
    let rules = "--digits 2 --min-dist 2";
    answer(meta0(&format!("bootstrap {services} {rules} -o")).arg(&mapping), 0);
    let mut run =
        meta0(&format!("replace par1.r01.h01 par1.r01.h09 {add} {services} {rules} --mapping"));
    let report = answer(run.arg(&mapping), 0);
    assert!(report.starts_with("OK: after 128 moves of 128 bases in 1 wave"), "{report}");
    assert!(report.contains("proven: no plan has fewer moves"), "{report}");
}

#[test]
fn what_is_imagined_is_not_written() {
    for output in ["-o new.json", "--plan new.json"] {
        let mut run = meta0(&format!("rebalance --add par1.r04.h01.d1 {output} {TWELVE}"));
        let output = run.output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert!(String::from_utf8_lossy(&output.stderr).contains("--add"));
    }
    let down = answer(&mut meta0(&format!("check --down par1.r01 {TWELVE} --all")), 1);
    assert!(down.contains("unavailable: 256 replicas"), "{down}");
}

/// Three replicas on different sites become four, which are on different sites still.
#[test]
fn a_round_changes_the_rules_that_it_names() {
    let service =
        |n: u8| format!(r#"{{"address": "s{n}", "location": "s{}.r.h{n}.d", "score": 9}}"#, n % 4);
    let services = (0..8).map(service).collect::<Vec<_>>().join(", ");
    let rules = r#"{"digits": 1, "min_dist": 4, "at_most": {"rack": 1}}"#;
    let rounds = r#"[{"rules": {"replicas": 4}, "rebalance": true,
                      "expect": {"clean": true, "tolerated": {"site": 1}}},
                     {"rules": {"at_most": {"host": 1}}, "rebalance": true,
                      "expect": {"clean": true, "moves": {"at_most": 0}}}]"#;
    told(&format!(r#"{{"services": [{services}], "rules": {rules}, "rounds": {rounds}}}"#), 0);
    let refused = r#"[{"rules": {"digits": 2}}]"#;
    let refused = format!(r#"{{"services": [{services}], "rules": {rules}, "rounds": {refused}}}"#);
    assert!(told(&refused, 2).contains("unknown field `digits`"));
}

#[test]
fn a_round_can_remove_all_caps() {
    let service = |n: u8| format!(r#"{{"address": "s{n}", "location": "s{}.h{n}.d"}}"#, n % 2);
    let services = (0..4).map(service).collect::<Vec<_>>().join(", ");
    let round = |caps: &str| {
        let rules = format!(r#"{{"replicas": 4{caps}}}"#);
        let rounds = format!(
            r#"[{{"rules": null}}, {{"rules": {rules}, "rebalance": true, "expect": {{"clean": true}}}}]"#
        );
        let start = r#"{"digits": 1, "replicas": 2, "at_most": {"rack": 1}}"#;
        format!(r#"{{"services": [{services}], "rules": {start}, "rounds": {rounds}}}"#)
    };
    told(&round(r#", "at_most": {}"#), 0);
    assert!(told(&round(""), 1).contains("at most 2 replicas"));
}

/// After servers were renumbered, every base counts as dead, and its data is still there.
#[test]
fn new_addresses_take_over_without_a_copy() {
    let (folder, _) =
        folder_with("m.json", r#"{"0000": ["10.0.0.1:1", "10.0.0.1:2", "10.0.0.2:1"]}"#);
    let services = r#"[
        {"address": "10.9.0.1:1", "location": "h1.d1"}, {"address": "10.9.0.1:2", "location": "h1.d2"},
        {"address": "10.9.0.2:1", "location": "h2.d1"}
    ]"#;
    let command = "replace 10.0.0.1 10.9.0.1 10.0.0.2:1 10.9.0.2:1 --no-copy --digits 0 \
        --services - --mapping m.json -o new.json --plan plan.json --format json";
    let mut command = meta0(command);
    let report = answer(command.current_dir(&folder).write_stdin(services), 0);
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(report["moves"], 3);
    let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
    let mapping: Value = serde_json::from_str(&read("new.json")).unwrap();
    assert_eq!(mapping["0000"], json!(["10.9.0.1:1", "10.9.0.1:2", "10.9.0.2:1"]));
    let plan: Value = serde_json::from_str(&read("plan.json")).unwrap();
    assert_eq!(plan["copies"], false);

    let wrong = "replace 10.0.0.2:1 10.9.0.3:1 --no-copy --digits 0 --services - --mapping m.json -o new.json";
    let error = complaint(meta0(wrong).current_dir(&folder).write_stdin(services), 2);
    assert!(
        error.contains("10.9.0.3:1, the new address of 10.0.0.2:1, is not in the list"),
        "{error}"
    );

    // Another server is new, and the old one still runs.
    let old = r#"{"address": "10.0.0.2:1", "location": "h4.d1"},"#;
    let services =
        services.replace("10.9.0.2:1", "10.9.0.3:1").replacen('{', &format!("{old} {{"), 1);
    let command =
        "replace 10.0.0.2:1 10.9.0.3:1 --no-copy --digits 0 --services - --mapping m.json";
    let report = answer(meta0(command).current_dir(&folder).write_stdin(services), 0);
    assert!(report.contains("service 10.0.0.2:1 is still up"), "{report}");
}

/// A held service keeps more than its share, which a put-locked one doesn't have.
#[test]
fn growth_with_a_held_service_is_partly_done() {
    let (folder, path) = folder_with("m.json", &short_json(&circle(1, "a b", 1)));
    let cluster = topology("a:1=h1.v!locked b:1=h2.v");
    fs::write(path.with_file_name("s.json"), json!(cluster.services()).to_string()).unwrap();
    let grow = "grow h{3..6}.v --services s.json --mapping m.json --digits 1 --replicas 1";
    assert!(!answer(meta0(grow).current_dir(&folder), 0).contains("PARTLY"));
    let report = answer(meta0(&format!("{grow} --hold b:1")).current_dir(&folder), 0);
    assert!(report.contains("  PARTLY\n"), "{report}");
    assert!(report.contains("\nnote: in the round \"+ h{3..6}.v\", left: "), "{report}");
}

#[test]
fn a_page_that_fails_leaves_no_plans() {
    let (folder, path) = crate::program::folder_with("s", &crate::program::list("a b c d"));
    let story = r#"{"services": "s", "rules": {"digits": 1}, "rounds": [{"drain": ["a:1"], "rebalance": true}]}"#;
    fs::write(path.with_file_name("story"), story).unwrap();
    let play = |page: &str, status| {
        meta0(&format!("scenario story --plans plans --html {page}"))
            .current_dir(&folder)
            .assert()
            .code(status);
    };
    let names = |dir: &str| crate::program::names_in(&folder.path().join(dir));

    play("absent/page.html", 2);
    assert_eq!(names(""), ["s", "story"]);
    fs::create_dir(path.with_file_name("plans")).unwrap();
    play("absent/page.html", 2);
    assert_eq!(names("plans"), [""; 0]);
    fs::remove_dir(path.with_file_name("plans")).unwrap();
    play("plans/page.html", 0);
    assert_eq!(names("plans"), ["page.html", "round-01-1.json"]);
}
