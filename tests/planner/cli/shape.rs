//! The shape of ordinary reports, and the plan files that come with them. The tests run
//! everyday commands on random clusters with realistic names.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::run::{deserves_ok, notes, report, text};
use crate::instance::seeds;
use crate::program::shorten;
use crate::{depth, figures};

/// The aim for the characters in the first line of a report.
const MAX_FIRST_LINE: usize = 115;
/// The aim for the characters in any line, without its commands.
const MAX_LINE: usize = 145;
/// The aim for the lines of a report.
const MAX_LINES: usize = 45;

/// A bootstrapped cluster with unequal sites, racks and hosts, in the files of a folder.
struct Cluster {
    hosts: Vec<String>,
    /// The options for its files and its rules.
    input: String,
}

impl Cluster {
    /// `None` if the drawn rules don't fit the cluster.
    fn draw(rng: &mut StdRng, folder: &Path) -> Option<Self> {
        let sites = rng.random_range(1..=3);
        let mut hosts = Vec::new();
        let mut services = Vec::new();
        for number in 1..=rng.random_range(4..=9) {
            let site = ["par1", "gra2", "rbx3"][rng.random_range(0..sites)];
            let host = format!("{site}.r0{}.h0{number}", rng.random_range(1..=3));
            for disk in 1..=rng.random_range(1..=2) {
                let address = format!("10.0.0.{number}:611{disk}");
                services.push(json!({"address": address, "location": format!("{host}.d{disk}")}));
            }
            hosts.push(host);
        }
        fs::write(folder.join("s.json"), json!(services).to_string()).unwrap();

        let weight = format!("--level cluster --weight {}=3", hosts[0]);
        let rules = ["", "--min-dist 2", "--min-dist 3", "--at-most site=2", "--spread", &weight];
        let input = format!("--services s.json --digits 2 {}", rules.choose(rng).unwrap());
        let bootstrap = report(folder, &format!("bootstrap {input} -o m.json"));
        if !bootstrap["error"].is_null() {
            return None;
        }
        shorten(folder, "m.json", 2);
        Some(Self { hosts, input: format!("{input} --mapping m.json") })
    }

    /// The commands that write plans.
    fn changes(&self, rng: &mut StdRng) -> Vec<String> {
        let [one, other] = self.hosts.sample_array(rng).unwrap();
        vec![
            format!("rebalance --drain {one}"),
            format!("rebalance --down {one} --drain {other}"),
            format!("rebalance --drain {one} --hold {other} --max-moves 40"),
            "rebalance --replicas 5".to_owned(),
            format!("decommission {one}"),
            format!("replace {} {}", self.hosts[0], self.hosts[1]),
            format!("replace {one} {other} --only"),
        ]
    }

    /// The commands that only answer a question.
    fn questions(&self, rng: &mut StdRng) -> Vec<String> {
        let host = self.hosts.choose(rng).unwrap();
        let (rack, _) = host.rsplit_once('.').unwrap();
        vec![
            "check".to_owned(),
            format!("check --down {host}"),
            format!("lose {rack}"),
            format!("rebalance --add {rack}.h99.d1"),
            "lose --any 2".to_owned(),
        ]
    }
}

fn for_some_clusters(mut test: impl FnMut(&Path, &Cluster, &mut StdRng)) {
    let folder = tempfile::tempdir().unwrap();
    for seed in seeds(depth::pick(1, 80)) {
        let mut rng = StdRng::seed_from_u64(seed);
        if let Some(cluster) = Cluster::draw(&mut rng, folder.path()) {
            test(folder.path(), &cluster, &mut rng);
        }
    }
}

fn has_nested_brackets(line: &str) -> bool {
    line.split(')').any(|part| part.matches('(').count() > 1)
}

/// A line without its command and its caps, which have to stay in one piece.
fn without_commands(line: &str) -> String {
    // A command is between backticks, and a list of caps is a word such as `site=2,rack=1`.
    let text: String = line.split('`').step_by(2).collect();
    text.split_inclusive(' ').filter(|word| word.matches('=').count() < 2).collect()
}

/// The aims for the length of a report that this one misses.
fn missed_aims(printed: &str) -> impl Iterator<Item = &'static str> {
    let lines: Vec<_> = printed.lines().collect();
    let is_long = |line: &&str| without_commands(line).chars().count() > MAX_LINE;
    let aims = [
        ("too many lines", lines.len() > MAX_LINES),
        ("a long first line", lines[0].chars().count() > MAX_FIRST_LINE),
        ("a long line", lines.iter().any(is_long)),
    ];
    aims.into_iter().filter_map(|(aim, is_missed)| is_missed.then_some(aim))
}

/// The verdict with which a line of text begins, by its name in the JSON.
fn verdict_of(line: &str) -> Option<&'static str> {
    for (words, name) in [
        ("OK:", "ok"),
        ("OK, BUT", "ok_but"),
        ("NOT OK:", "not_ok"),
        ("AT RISK:", "at_risk"),
        ("PLANNED:", "planned"),
        ("PARTLY:", "partly"),
    ] {
        if line.starts_with(words) {
            return Some(name);
        }
    }
    None
}

/// The text has exactly one verdict, which is that of the JSON.
#[track_caller]
fn assert_same_verdict(command: &str, printed: &str, json: &Value) {
    let verdicts: Vec<_> = printed.lines().filter_map(verdict_of).collect();
    assert_eq!(verdicts.len(), 1, "{command}: {verdicts:?}");
    assert_eq!(json["finding"], verdicts[0], "{command}");
    if verdicts[0] == "ok" {
        assert!(deserves_ok(json), "{command}\n{printed}");
    }
}

/// A short text has each drawback that the library doesn't call minor, however many there are.
#[track_caller]
fn assert_has_relevant_drawbacks(command: &str, short: &str, json: &Value) {
    let short = short.replace("\n  cause:", ":");
    for drawback in json["drawbacks"].as_array().into_iter().flatten() {
        // A report words the problems of a mapping itself, and a lost domain is absent by definition.
        let is_reworded = drawback["concern"] == "unfinished"
            || (drawback["concern"] == "absent" && command.starts_with("lose"));
        if drawback["relevance"] != "minor" && !is_reworded {
            assert!(short.contains(drawback["text"].as_str().unwrap()), "{command}: {drawback}");
        }
    }
}

/// The lines that the text has to have for the notes of a JSON report, and for their hints.
fn lines_for_notes(json: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    for note in notes(json) {
        let severity = note["severity"].as_str().unwrap();
        let text = note["text"].as_str().unwrap();
        lines.push(format!("{severity}: {text}"));
        for line in note["hint"].as_str().unwrap_or_default().lines() {
            let label = if line.starts_with(' ') { "  " } else { "  hint: " };
            lines.push(format!("{label}{line}"));
        }
    }
    lines
}

/// The text of `--all` and the JSON have the same findings and hints.
#[track_caller]
fn assert_same_findings(command: &str, printed: &str, json: &Value) {
    let expected = lines_for_notes(json);
    // The JSON has a cause in the text of its note, after a colon.
    let printed = printed.replace("\n  cause:", ":");

    let labels = ["problem: ", "warning: ", "note: ", "  hint: ", "    less safe: "];
    for line in printed.lines() {
        if labels.iter().any(|label| line.starts_with(label)) {
            assert!(expected.iter().any(|other| other == line), "{command}: the JSON lacks {line}");
        }
    }
    for line in expected {
        assert!(printed.lines().any(|other| other == line), "{command}: the text lacks {line}");
    }
}

/// A short text has the verdict of the whole text, and only lines of its findings. It points to
/// `--all` if it leaves any out.
#[track_caller]
fn assert_shortens(command: &str, short: &str, whole: &str) {
    assert_eq!(short.lines().next(), whole.lines().next(), "{command}");

    let shown = finding_lines(short);
    let all = finding_lines(whole);
    for line in shown.iter().filter(|line| !line.starts_with("more: ")) {
        assert!(all.contains(line), "{command}: --all lacks {line}");
    }
    let has_all = all.iter().all(|line| shown.contains(line));
    assert!(has_all || short.contains("\nmore: --all "), "{command}\n{short}");
}

/// The lines of a report with its findings and their hints.
pub(super) fn finding_lines(printed: &str) -> Vec<&str> {
    let labels = ["error: ", "problem: ", "warning: ", "note: ", "more: "];
    let mut lines = Vec::new();
    let mut is_in_finding = false;
    for line in printed.lines() {
        let has_label = labels.iter().any(|label| line.starts_with(label));
        is_in_finding = has_label || (is_in_finding && line.starts_with("  "));
        if is_in_finding {
            lines.push(line);
        }
    }
    lines
}

#[test]
fn the_text_and_the_json_of_a_report_have_the_same_findings() {
    let mut missed = BTreeMap::<_, usize>::new();
    for_some_clusters(|folder, cluster, rng| {
        for command in cluster.changes(rng).into_iter().chain(cluster.questions(rng)) {
            let command = format!("{command} {} --dead leave", cluster.input);
            let printed = text(folder, &command);
            let json = report(folder, &command);
            if !json["error"].is_null() {
                continue;
            }
            assert!(!printed.lines().any(has_nested_brackets), "{command}\n{printed}");
            for aim in missed_aims(&printed) {
                *missed.entry(aim).or_default() += 1;
            }

            // `lose --any` has no option that shows more.
            let all = if command.contains("--any") { "" } else { "--all" };
            let whole = text(folder, &format!("{command} {all}"));
            assert_has_relevant_drawbacks(&command, &printed, &json);
            assert_shortens(&command, &printed, &whole);
            assert_same_verdict(&command, &whole, &json);
            assert_same_findings(&command, &whole, &json);
        }
    });
    figures::quality("reports that are too long", missed);
}

#[test]
fn every_plan_verifies_with_the_input_that_made_it() {
    let mut verified = 0;
    for_some_clusters(|folder, cluster, rng| {
        for change in cluster.changes(rng) {
            let command = format!("{change} {} --dead leave --plan p.json", cluster.input);
            if !report(folder, &command)["error"].is_null() {
                continue;
            }

            // `--down` is a part of the input, so the verification needs it too.
            let down = change.split(" --").find(|option| option.starts_with("down "));
            let down = down.map_or_default(|option| format!("--{option}"));
            let verdict = report(folder, &format!("plan verify p.json {} {down}", cluster.input));
            assert_eq!(verdict["ok"], true, "{command}: {verdict}");
            verified += 1;
        }
    });
    figures::coverage("verified", verified);
}
