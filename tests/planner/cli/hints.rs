//! Hints keep their promises.
//!
//! The tests run a command on a random cluster, follow each of its hints word for word, and compare
//! the second report with the first one.

use std::fs;
use std::path::Path;

use meta0::{Level, PrefixMapping};
use serde_json::{Value, json};

use super::clusters::{grown, new_fatal_levels, nth_service};
use super::follow::{command_hints, first_line, follow};
use super::run::{notes, report, rules_file, text, write_cluster};
use crate::figures;
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::filled;
use crate::program::cluster_files;

/// The options with which the program accepts a damaged mapping.
const CONFIRMATIONS: &str = "--missing place --unknown evacuate --coarser split --dead recreate";

#[test]
fn a_followed_hint_keeps_its_promise() {
    follow_all_hints(&[]);
}

#[test]
fn a_followed_hint_keeps_its_promise_with_decimal_weights() {
    follow_all_hints(&[1.82, 3.64, 7.28, 0.5]);
}

#[test]
fn the_first_hint_of_a_refusal_leads_to_a_plan() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v";
    let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    for (command, hinted_option) in [
        ("decommission a --max-load 16 --max-load h4=10", "--max-load h4=16"),
        ("replace a d --only --max-load h4=10", "--max-load h4=16"),
        ("rebalance --drain a --at-most site=1 --max-load 9", "--max-load 16"),
        ("rebalance --drain a --down z --at-most site=1", "--hold z"),
    ] {
        let command = format!("{command} {input}");
        let error = &report(folder.path(), &command)["error"];
        assert_eq!(error["kind"], "impossible", "{command}");

        let next = &follow(&command, error["hint"].as_str().unwrap())[0];
        assert!(next.ends_with(hinted_option), "{next}");
        // All 16 bases leave `a`.
        let plan = report(folder.path(), next);
        assert_eq!(plan["moves"], 16, "{next}");
        assert_eq!(plan["minimal"], true, "{next}");
    }
}

/// Follows the hints on random clusters, whose services get these `weights` in turn.
fn follow_all_hints(weights: &[f64]) {
    let folder = tempfile::tempdir().unwrap();
    let mut followed = 0;
    let mut test = |instance: Instance, seed| {
        write_rules(folder.path(), &instance, seed, weights);
        write_cluster(folder.path(), &instance);
        let first = Run::new(folder.path(), &instance, choose_command(&instance, seed));

        for hint in hints_of_refusal(&first.report) {
            first.follow(&hint);
            followed += 1;
        }
        for hint in hints_with_moves(&first.report) {
            assert_hint_keeps_its_promise(&first, &hint);
            followed += 1;
        }
        for note in removable_notes(&first.report) {
            assert_hint_removes_its_note(&first, note);
            followed += 1;
        }
    };

    for_all(300, instances(Size::SMALL), &mut test);
    for_all(700, satisfiable(Size::SMALL), &mut test);
    for_all(400, satisfiable(Size::TINY), |_, seed| test(grown(seed), seed));
    figures::coverage("followed", followed);
}

/// The names that the rules and the command of a case mention.
struct Names<'a> {
    old: &'a str,
    new: &'a str,
    /// `None` if the chosen service has no site.
    site: Option<&'a str>,
}

impl<'a> Names<'a> {
    fn choose(instance: &'a Instance, seed: u64) -> Self {
        let cluster = &instance.topology;
        Self {
            old: nth_service(cluster, seed / 3).address(),
            new: nth_service(cluster, seed / 11).address(),
            site: nth_service(cluster, seed / 13).location().token(Level::Site),
        }
    }
}

/// Writes the rules to `r.json`. A third of the cases get maximum loads.
fn write_rules(folder: &Path, instance: &Instance, seed: u64, weights: &[f64]) {
    let mut file = rules_file(instance);
    if seed.is_multiple_of(3) {
        let Names { new, site, .. } = Names::choose(instance, seed);
        let limited = site.unwrap_or(new);
        file["max_load"] = json!({"*": 4 + seed % 13, limited: 1 + seed % 11});
    }
    for (service, weight) in instance.topology.services().iter().zip(weights.iter().cycle()) {
        file["weight"][service.address()] = json!(weight);
    }
    fs::write(folder.join("r.json"), file.to_string()).unwrap();
}

/// A command that is likely to have hints.
fn choose_command(instance: &Instance, seed: u64) -> String {
    let Names { old, new, site } = Names::choose(instance, seed);
    let input = format!("--services s.json --rules r.json --digits {}", instance.mapping.digits());
    let command = match seed % 7 {
        0 => return format!("bootstrap --hold {old} {input}"),
        1 => format!("decommission {old}"),
        2 => format!("replace {old} {new} --only"),
        3 => format!("rebalance --drain {old} --min-dist 2"),
        4 => format!("rebalance --down {}", site.unwrap_or(old)),
        5 => "rebalance --max-moves 1".to_owned(),
        _ => format!("rebalance --drain {old} --max-load {new}=3"),
    };
    let replicas = instance.rules.replicas();
    format!("{command} {input} --mapping m.json {CONFIRMATIONS} --replicas {replicas}")
}

/// A command that has run, with its results.
struct Run<'a> {
    folder: &'a Path,
    instance: &'a Instance,
    command: String,
    report: Value,
    /// The levels at which the loss of one domain stops bases only after the plan.
    new_fatal_levels: Vec<Level>,
}

impl<'a> Run<'a> {
    fn new(folder: &'a Path, instance: &'a Instance, command: String) -> Self {
        let Instance { mapping, topology, .. } = instance;
        let report = report(folder, &format!("{command} -o new.json"));
        let mut levels = Vec::new();
        // Without a plan, `new.json` is that of an earlier command.
        if report["moves"].is_u64()
            && let Ok(json) = fs::read(folder.join("new.json"))
        {
            let after = PrefixMapping::from_json(json, mapping.digits()).unwrap();
            levels = new_fatal_levels(mapping, &after, topology).unwrap_or_default();
        }
        Self { folder, instance, command, report, new_fatal_levels: levels }
    }

    /// Runs the command again as a hint proposes, and returns the report. Asserts the rules for all
    /// hints: the command succeeds, and its plan is as safe unless the hint has the words "less
    /// safe".
    #[track_caller]
    fn follow(&self, hint: &str) -> Value {
        let second = Self::new(self.folder, self.instance, self.command_after(hint));
        assert!(second.report["error"].is_null(), "the command fails: {}", self.describe(hint));
        if !hint.contains("less safe") {
            for level in &second.new_fatal_levels {
                let was_fatal = self.new_fatal_levels.contains(level);
                assert!(was_fatal, "the loss of a {level} stops bases: {}", self.describe(hint));
            }
        }
        second.report
    }

    fn command_after(&self, hint: &str) -> String {
        // Later hints need the rules as they are, so the changed rules go to another file.
        if let Some(store) = hint.strip_prefix("`meta0 rules ") {
            let (options, _) = store.split_once(" -o r.json`").unwrap();
            text(self.folder, &format!("rules {options} -o stored.json"));
            return self.command.replace("--rules r.json", "--rules stored.json");
        }
        follow(&self.command, hint).remove(0)
    }

    /// The command, a hint, the changed command and its text, for the message of a failure.
    fn describe(&self, hint: &str) -> String {
        let next = self.command_after(hint);
        format!("{}\n{hint}\n{next}\n{}", self.command, text(self.folder, &next))
    }
}

/// The hints of a command whose rules can't be satisfied. They only promise a plan.
fn hints_of_refusal(report: &Value) -> Vec<String> {
    let error = &report["error"];
    match error["hint"].as_str() {
        Some(hints) if error["kind"] == "impossible" => command_hints(hints),
        _ => Vec::new(),
    }
}

/// The hints that state the moves of their plan, as in `--spread ..., with 12 moves`.
fn hints_with_moves(report: &Value) -> Vec<String> {
    let hints = notes(report).iter().filter_map(|note| note["hint"].as_str());
    hints.flat_map(command_hints).filter(|hint| hint.contains(", with ")).collect()
}

/// The notes that have to disappear if the operator follows their hint.
fn removable_notes(report: &Value) -> Vec<&Value> {
    let subjects = ["limit", "drain", "vital_site"];
    let is_removable = |note: &&Value| subjects.contains(&note["about"].as_str().unwrap());
    notes(report).iter().filter(is_removable).collect()
}

fn assert_hint_removes_its_note(first: &Run<'_>, note: &Value) {
    let hint = note["hint"].as_str().unwrap();
    let second = first.follow(hint);
    assert!(!notes(&second).contains(note), "the note stays: {}", first.describe(hint));
}

/// The plan after a hint has the stated number of moves, and the stated effect.
fn assert_hint_keeps_its_promise(first: &Run<'_>, hint: &str) {
    let second = first.follow(hint);
    let promise = first_line(hint);
    assert!(has_promised_moves(promise, &second), "other moves: {}", first.describe(hint));
    for Effect { words, has_occurred } in effects(&first.report, &second) {
        if promise.contains(words) {
            assert!(has_occurred, "{words:?} is false: {}", first.describe(hint));
        }
    }
}

/// Whether a report has the number that follows `, with` in a hint. A number of moves "in all" is
/// the lower bound, and any other number is that of the plan.
fn has_promised_moves(hint: &str, report: &Value) -> bool {
    let price = hint.split(", with ").nth(1).unwrap().trim_start_matches("the same ");
    let moves: u64 = price.split(' ').next().unwrap().parse().unwrap();
    let first_clause = price.split([',', ';']).next().unwrap();
    let key = if first_clause.contains(" in all") { "lower_bound" } else { "moves" };
    report[key] == moves
}

/// An effect that a hint can promise.
struct Effect {
    /// The words with which a hint promises it.
    words: &'static str,
    has_occurred: bool,
}

/// Compares the reports before and after a hint, for each effect that a hint can promise.
fn effects(first: &Value, second: &Value) -> Vec<Effect> {
    let old_check = &first["after"];
    let new_check = &second["after"];
    let without_quorum = |check: &Value| check["breaches"]["without_quorum"].as_u64();

    let is_drawback_gone =
        drawback_texts(first).iter().any(|text| !drawback_texts(second).contains(text));
    let has_more_quorums = without_quorum(new_check) < without_quorum(old_check);
    let is_balanced = new_check["outside_band"] == 0;
    let has_fewer_problems = Problems::of(new_check) < Problems::of(old_check);
    vec![
        Effect { words: "lets every base survive", has_occurred: is_drawback_gone },
        Effect { words: "from destroying data", has_occurred: is_drawback_gone },
        Effect { words: "restores", has_occurred: has_more_quorums },
        Effect { words: "allows the first", has_occurred: second["waves"] != 0 },
        Effect {
            words: "on different hosts",
            has_occurred: second["min_dist"] == 2 && is_balanced,
        },
        Effect { words: "same load", has_occurred: is_balanced },
        Effect { words: "repairs more", has_occurred: has_fewer_problems },
    ]
}

fn drawback_texts(report: &Value) -> Vec<&Value> {
    let drawbacks = report["drawbacks"].as_array().unwrap();
    drawbacks.iter().map(|drawback| &drawback["text"]).collect()
}

/// The numbers of problems in the JSON of a check. The first field counts most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Problems {
    breaches: u64,
    outside_band: u64,
    domains_outside_band: u64,
}

impl Problems {
    /// A distance from the bands that the check lacks counts as the worst one.
    fn of(check: &Value) -> Self {
        let breaches = check["breaches"].as_object().unwrap();
        Self {
            breaches: breaches.values().filter_map(Value::as_u64).sum(),
            outside_band: check["outside_band"].as_u64().unwrap_or(u64::MAX),
            domains_outside_band: check["domains_outside_band"].as_u64().unwrap_or(u64::MAX),
        }
    }
}
