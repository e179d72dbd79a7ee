//! The shape of ordinary reports, and the plan files that come with them.

use std::fs;
use std::path::Path;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::hints::{report, text};
use crate::depth;

const FIRST_LINE: usize = 115;
const OTHER_LINES: usize = 145;
const LINES: usize = 45;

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
        let rules = format!("--services s.json --digits 2 {}", rules.choose(rng).unwrap());
        let first = report(folder, &format!("bootstrap {rules} -o m.json"));
        first["error"].is_null().then(|| Self { hosts, input: rules + " --mapping m.json" })
    }

    /// The commands that write plans.
    fn changes(&self, rng: &mut StdRng) -> [String; 7] {
        let [one, other] = self.hosts.sample_array(rng).unwrap();
        [
            format!("rebalance --drain {one}"),
            format!("rebalance --down {one} --drain {other}"),
            format!("rebalance --drain {one} --hold {other} --max-moves 40"),
            "rebalance --replicas 5".to_owned(),
            format!("decommission {one}"),
            format!("replace {} {}", self.hosts[0], self.hosts[1]),
            format!("replace {one} {other} --only"),
        ]
    }

    fn questions(&self, rng: &mut StdRng) -> [String; 5] {
        let host = self.hosts.choose(rng).unwrap();
        let (rack, _) = host.rsplit_once('.').unwrap();
        [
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
    for seed in 0..depth::pick(5, 80) {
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
    let text: String = line.split('`').step_by(2).collect();
    text.split_inclusive(' ').filter(|word| word.matches('=').count() < 2).collect()
}

#[track_caller]
fn assert_readable(command: &str, printed: &str) {
    let lines: Vec<_> = printed.lines().collect();
    assert!(lines.len() <= LINES, "{command}\n{printed}");
    assert!(lines[0].chars().count() <= FIRST_LINE, "{command}\n{printed}");
    for line in lines {
        let is_short = without_commands(line).chars().count() <= OTHER_LINES;
        assert!(is_short && !has_nested_brackets(line), "{line}\nin {command}\n{printed}");
    }
}

/// The text of `--all` has one verdict, which is that of the JSON, and both have the same findings
/// and hints.
#[track_caller]
fn assert_agree(command: &str, printed: &str, json: &Value) {
    let verdicts = ["OK:", "OK, BUT ", "NOT OK:", "AT RISK:", "DONE:", "PARTLY:"];
    let verdict_of = |line: &str| verdicts.into_iter().find(|word| line.starts_with(word));
    let found: Vec<_> = printed.lines().filter_map(verdict_of).collect();
    let name = found[0].trim_end_matches([':', ' ']).replace([',', ' '], "_").replace("__", "_");
    assert_eq!(
        (found.len(), json!(name.to_lowercase())),
        (1, json["verdict"].clone()),
        "{command}"
    );

    let mut wanted = Vec::new();
    for note in json["notes"].as_array().into_iter().flatten() {
        let [severity, text] = ["severity", "text"].map(|key| note[key].as_str().unwrap());
        wanted.push(format!("{severity}: {text}"));
        for line in note["hint"].as_str().unwrap_or_default().lines() {
            let label = if line.starts_with(' ') { "  " } else { "  hint: " };
            wanted.push(format!("{label}{line}"));
        }
    }
    let printed = printed.replace("\n  cause:", ":");
    let labels = ["problem: ", "warning: ", "note: ", "  hint: ", "    less safe: "];
    for line in printed.lines().filter(|line| labels.iter().any(|label| line.starts_with(label))) {
        assert!(wanted.iter().any(|other| other == line), "{command}: the JSON lacks {line}");
    }
    for line in wanted {
        assert!(printed.lines().any(|other| other == line), "{command}: the text lacks {line}");
    }
}

/// A short text has the verdict of the whole text, and only lines of its findings. It says so if it
/// leaves any out.
#[track_caller]
fn assert_shortens(command: &str, short: &str, whole: &str) {
    assert_eq!(short.lines().next(), whole.lines().next(), "{command}");
    let (shown, all) = (finding_lines(short), finding_lines(whole));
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
fn an_ordinary_report_is_short_and_its_json_has_all_findings() {
    for_some_clusters(|folder, cluster, rng| {
        for command in cluster.changes(rng).into_iter().chain(cluster.questions(rng)) {
            let command = format!("{command} {} --dead leave", cluster.input);
            let printed = text(folder, &command);
            let json = report(folder, &command);
            if json["error"].is_null() {
                assert_readable(&command, &printed);
                // `--any` has no option for more.
                let all = if command.contains("--any") { "" } else { "--all" };
                let whole = text(folder, &format!("{command} {all}"));
                assert_shortens(&command, &printed, &whole);
                assert_agree(&command, &whole, &json);
            }
        }
    });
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
            let down = change.split(" --").find(|option| option.starts_with("down "));
            let down = down.map(|option| format!("--{option}")).unwrap_or_default();
            let verdict = report(folder, &format!("plan verify p.json {} {down}", cluster.input));
            assert_eq!(verdict["ok"], true, "{command}: {verdict}");
            verified += 1;
        }
    });
    assert!(verified > 10, "{verified}");
}
