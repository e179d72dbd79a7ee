//! All commands agree with the library on plan and verdict.
//!
//! The main test writes a random cluster to files, and gives these files to the library and to the
//! program. Each command has a function `assert_<command>_agrees`, which compares the two answers.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::review::{Review, Verdict, Wish};
use meta0::{DeadBases, MissingBases};

use serde_json::{Value, json};

use super::clusters::{grown, new_fatal_levels, nth_service};
use super::run::{report, rules_file, text, write_cluster};
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{filled, topology};

/// The options with which the program accepts a damaged mapping.
const CONFIRMATIONS: &str = "--missing place --unknown evacuate --coarser split --dead leave";

#[test]
fn all_commands_and_the_library_agree() {
    let folder = tempfile::tempdir().unwrap();
    let mut test = |instance: Instance, seed: u64| {
        let files = Files::write(folder.path(), &instance);
        let Some(setup) = files.setup() else {
            assert!(files.report("rebalance")["error"].is_object());
            return;
        };

        let review = setup.review(&Wish::rebalance()).ok();
        assert_rebalance_agrees(&files, review.as_ref());
        if let Some(review) = review {
            assert_compare_agrees(&files, &review);
            assert_grow_agrees(&files, &review);
            assert_explain_agrees(&files, &review);
            assert_outlive_agrees(&files, &setup);
            let plain_plan = setup.mapping.rebalance(&setup.topology, &setup.options).unwrap();
            // A review leaves out the bases that OpenIO can't change.
            let can_change_all = setup.mapping.bases_without_quorum(&setup.topology).is_empty()
                && setup.mapping.missing_bases().count() == 0;
            assert!(!can_change_all || plain_plan.changes().eq(review.plan.changes()));
        }

        let old = nth_service(&instance.topology, seed / 3).address();
        let new = nth_service(&instance.topology, seed / 11).address();
        if seed.is_multiple_of(2) {
            assert_decommission_agrees(&files, &setup, old);
        } else {
            assert_replace_agrees(&files, &setup, old, new);
        }
        assert_lose_agrees(&files, old);
    };

    for_all(150, instances(Size::SMALL), &mut test);
    for_all(150, satisfiable(Size::TINY), |_, seed| test(grown(seed), seed));
}

/// The input files of an instance: `s.json`, `m.json` and `r.json`.
struct Files<'a> {
    folder: &'a Path,
    instance: &'a Instance,
}

impl<'a> Files<'a> {
    fn write(folder: &'a Path, instance: &'a Instance) -> Self {
        let mut rules = rules_file(instance);
        rules["digits"] = json!(instance.mapping.digits());
        rules["tolerance"] = json!(instance.tolerance);
        fs::write(folder.join("r.json"), rules.to_string()).unwrap();
        write_cluster(folder, instance);
        Self { folder, instance }
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.join(name)).unwrap()
    }

    /// The files as the library reads them. `None` if it rejects them.
    fn setup(&self) -> Option<Setup> {
        let rules: RulesFile = serde_json::from_str(&self.read("r.json")).unwrap();
        let mut setup = rules.apply(&self.read("s.json"), &self.read("m.json")).ok()?;
        setup.options = setup.options.dead(DeadBases::Leave).missing(MissingBases::Place);
        Some(setup)
    }

    /// The JSON report of a command on these files.
    fn report(&self, command: &str) -> Value {
        report(self.folder, &with_input(command))
    }

    /// The text report of a command on these files.
    fn text(&self, command: &str) -> String {
        text(self.folder, &with_input(command))
    }
}

fn with_input(command: &str) -> String {
    format!("{command} --services s.json --mapping m.json --rules r.json {CONFIRMATIONS}")
}

/// `rebalance` has the plan of the library.
fn assert_rebalance_agrees(files: &Files<'_>, review: Option<&Review>) {
    let round = json!({"rebalance": true});
    assert_operation_agrees(files, "rebalance", &round, review);
}

/// `decommission` has the plan of the library.
fn assert_decommission_agrees(files: &Files<'_>, setup: &Setup, service: &str) {
    let review = setup.review(&Wish::decommission([service])).ok();
    let round = json!({"decommission": [service]});
    assert_operation_agrees(files, &format!("decommission {service}"), &round, review.as_ref());
}

/// `replace` has the plan of the library.
fn assert_replace_agrees(files: &Files<'_>, setup: &Setup, old: &str, new: &str) {
    let review = setup.review(&Wish::replace([[old, new]], false)).ok();
    let round = json!({"replace": [[old, new]]});
    assert_operation_agrees(files, &format!("replace {old} {new}"), &round, review.as_ref());
}

/// A command, and the `round` of a scenario that does the same, have the plan and the verdict of
/// the review. If the library refuses, and so has no review, the command fails too.
fn assert_operation_agrees(
    files: &Files<'_>,
    command: &str,
    round: &Value,
    review: Option<&Review>,
) {
    let answer = files.report(&format!("{command} --plan p.json"));
    let Some(review) = review else {
        assert!(answer["error"].is_object(), "{command}");
        return;
    };
    assert_eq!(answer["finding"], first_word(&json!(review.verdict), &answer), "{command}");
    let passes = files.report(&format!("{command} --strict"))["ok"] == true;
    if review.mistakes.is_empty() {
        assert_eq!(passes, review.approved_plan().is_ok(), "{command}");
    }
    assert_eq!(answer["drawbacks"], json!(review.drawbacks), "{command}");
    assert_eq!(files.read("p.json").trim_end(), review.plan.to_json().trim_end(), "{command}");

    assert_scenario_agrees(files, round, review);
    assert_text_has_the_warnings(files, command, review);
}

/// `scenario` with one round has the plan and the verdict of the review.
fn assert_scenario_agrees(files: &Files<'_>, round: &Value, review: &Review) {
    let story =
        json!({"services": "s.json", "mapping": "m.json", "rules": "r.json", "rounds": [round]});
    fs::write(files.folder.join("story.json"), story.to_string()).unwrap();
    // The folder `d` may have the plans of an earlier scenario.
    _ = fs::remove_dir_all(files.folder.join("d"));

    let answer = report(files.folder, &format!("scenario story.json --plans d {CONFIRMATIONS}"));
    let verdict = &answer["rounds"][0]["verdict"];
    assert_eq!(*verdict, json!(review.verdict), "{round}: {}", answer["error"]);
    let plan = files.read("d/round-01-1.json");
    assert_eq!(plan.trim_end(), review.plan.to_json().trim_end(), "{round}");
}

/// The text of a command is no plain `OK` if the review has a warning. It warns of a loss that
/// stops bases only after the plan, and of bases that have to wait.
fn assert_text_has_the_warnings(files: &Files<'_>, command: &str, review: &Review) {
    let Instance { mapping, topology, .. } = files.instance;
    let printed = files.text(command);
    if review.drawbacks.iter().any(|drawback| drawback.is_warning) {
        assert!(!printed.starts_with("OK: "), "{printed}");
    }

    let warnings = printed.lines().filter(|line| line.starts_with("warning: ")).join("\n");
    let fatal_levels = new_fatal_levels(mapping, &review.after, topology).unwrap_or_default();
    if !fatal_levels.is_empty() {
        let blames_outage = crate::judge::has_down(mapping, topology, |_| true)
            && warnings.contains("until the failed services are back");
        assert!(warnings.contains("none before") || blames_outage, "{command}: {printed}");
    }

    let waiting = review.plan.bases_without_steps(mapping, topology).unwrap();
    assert_eq!(warnings.contains("have to wait"), !waiting.is_empty(), "{command}: {waiting:?}");
}

/// `compare` of the rules with themselves has the result of the rebalance in both columns.
fn assert_compare_agrees(files: &Files<'_>, rebalance: &Review) {
    let answer = files.report("compare --from-rules r.json");
    assert_same_result(&answer["from"], rebalance);
    assert_same_result(&answer["to"], rebalance);
    let is_ok = rebalance.verdict == Verdict::Ok;
    assert_eq!(answer["finding"] == "ok", is_ok, "{}", answer["notes"]);
}

/// The first round of `grow` has the result and the verdict of the rebalance.
fn assert_grow_agrees(files: &Files<'_>, rebalance: &Review) {
    let answer = files.report("grow x.x.x.x");
    let first_round = &answer["rounds"][0];
    assert_same_result(first_round, rebalance);
    assert_eq!(first_round["verdict"], json!(rebalance.verdict));
}

/// `explain` of a base lists the changes that the rebalance makes to this base.
fn assert_explain_agrees(files: &Files<'_>, rebalance: &Review) {
    let Some(base) = rebalance.plan.changed_bases().next() else { return };
    let changes = rebalance.plan.changes().filter(|change| change.base == base).collect_vec();
    let answer = files.report(&format!("explain {}", base.first_prefix()));
    assert_eq!(answer["changes"], json!(changes));
}

/// Each way of `outlive` that needs no new services has the result of a rebalance with its rules.
fn assert_outlive_agrees(files: &Files<'_>, setup: &Setup) {
    let answer = files.report("outlive 1 host");
    let Some(ways) = answer["ways"].as_array() else { return };
    for way in ways.iter().filter(|way| way["additions"] == json!([])) {
        let rules = serde_json::from_value(way["rules"].clone()).unwrap();
        let mut setup = setup.clone();
        setup.options = setup.options.rules(rules);
        assert_same_result(way, &setup.review(&Wish::rebalance()).unwrap());
    }
}

/// `lose` of a service has the result of `rebalance --down` of this service.
fn assert_lose_agrees(files: &Files<'_>, service: &str) {
    let lose = files.report(&format!("lose {service}"));
    let rebalance = files.report(&format!("rebalance --down {service}"));
    assert_eq!(rebalance["finding"], first_word(&lose["repair"], &rebalance), "{service}");
    for key in ["/moves", "/drawbacks", "/advice", "/after/tolerated"] {
        assert_eq!(lose.pointer(key), rebalance.pointer(key), "{service}: {key}");
    }
}

/// A part of an answer has the moves, the loads and the tolerated losses of a review.
#[track_caller]
fn assert_same_result(result: &Value, review: &Review) {
    assert_eq!(result["moves"], review.plan.moves());
    let expected = json!(review.safety.check_after);
    assert_eq!(loads(&result["report"]), loads(&expected));
    assert_eq!(result["report"]["tolerated"], expected["tolerated"]);
}

/// The load of each service in the JSON of a check.
fn loads(check: &Value) -> Vec<u64> {
    let services = check["services"].as_array().unwrap();
    services.iter().map(|service| service["load"].as_u64().unwrap()).collect()
}

#[test]
fn a_setup_has_the_mistakes_of_the_program() {
    // Each base has 2 replicas, and base 0 is dead.
    let services = json!(topology("a=h1.v b=h2.v c=h3.v!down d=h4.v!down").services()).to_string();
    let mapping = filled(1, &["a", "b"], "0: c d").to_json();
    for (rules, expected_kinds) in [
        (json!({"digits": 1}), "other_replicas dead_bases"),
        (json!({"digits": 1, "replicas": 1}), "dead_bases"),
        (json!({"digits": 1, "replicas": 2, "held_bases": ["0"]}), ""),
    ] {
        let rules: RulesFile = serde_json::from_value(rules).unwrap();
        let setup = rules.apply(&services, &mapping).unwrap();
        let mistakes = match setup.review(&Wish::rebalance()) {
            Ok(review) => json!(review.mistakes),
            Err(refusal) => json!(refusal.mistakes),
        };
        let mistakes = mistakes.as_array().unwrap();
        let kinds = mistakes.iter().filter_map(|mistake| mistake["kind"].as_str()).join(" ");
        assert_eq!(kinds, expected_kinds);
    }
}

/// The first word of a report for the verdict of its review. A stated cap that costs safety adds a `BUT`
/// if it is the main drawback.
fn first_word(verdict: &Value, report: &Value) -> Value {
    let is_main_cap =
        |drawback: &Value| drawback["concern"] == "loose_cap" && drawback["relevance"] == "main";
    let has_but = report["drawbacks"].as_array().is_some_and(|all| all.iter().any(is_main_cap));
    match verdict.as_str() {
        Some("done") => json!("planned"),
        Some("ok") if has_but => json!("ok_but"),
        _ => verdict.clone(),
    }
}
