//! What looks like a mistake is said by every command in the same words: those that write a plan are
//! refused, those that only report have it first.

use std::fs;

use meta0::PrefixMapping;
use serde_json::Value;
use tempfile::TempDir;

use crate::depth;
use crate::notation::short_json;
use crate::program::{answer, circle, complaint, folder_with, list, meta0, names_in};

/// A mistake: what its note is about, the services, the mapping, and the options that are given.
struct Mistake {
    about: &'static str,
    services: &'static str,
    mapping: PrefixMapping,
    options: &'static str,
    rules: &'static str,
}

/// Each of the mistakes, alone. `z` holds nothing.
fn mistakes() -> [Mistake; 5] {
    let mistake = |about, services, mapping, [options, rules]: [&'static str; 2]| Mistake {
        about,
        services,
        mapping,
        options,
        rules,
    };
    let digits = ["--digits 1", r#"{"digits": 1}"#];
    let both = ["--digits 1 --replicas 2", r#"{"digits": 1, "replicas": 2}"#];
    let whole = circle(1, "a b c d", 3);
    let truncated = PrefixMapping::from_rows(whole.digits(), whole.iter().take(9)).unwrap();
    [
        mistake("digits", "a b c d z", whole, ["--digits 2", r#"{"digits": 2}"#]),
        mistake("missing", "a b c d z", truncated, digits),
        mistake("replicas", "a b c d e f z", circle(1, "a b c d e f", 2), digits),
        mistake("unknown", "a b c d z", circle(1, "a b c d e f", 3), digits),
        mistake("dead", "a!down b!down c d e f z", circle(1, "a b c d e f", 2), both),
    ]
}

fn folder_of(mistake: &Mistake) -> TempDir {
    let dump = if mistake.about == "digits" { PrefixMapping::to_json } else { short_json };
    let (folder, path) = folder_with("m.json", &dump(&mistake.mapping));
    let write = |name: &str, text: &str| fs::write(path.with_file_name(name), text).unwrap();
    write("s.json", &list(mistake.services));
    write("r.json", "{}");
    let story = r#"{"services": "s.json", "mapping": "m.json", "rounds": [{}], "rules": "#;
    write("story.json", &format!("{story}{}}}", mistake.rules));
    folder
}

#[test]
fn every_command_asks_the_same_in_the_same_words() {
    for mistake in mistakes().into_iter().step_by(depth::pick(2, 1)) {
        let (about, folder) = (mistake.about, folder_of(&mistake));
        let given = format!("--services s.json --mapping m.json {}", mistake.options);
        let files = names_in(folder.path());
        let refused = |arguments: &str| {
            let text = complaint(meta0(arguments).current_dir(&folder), 2);
            assert_eq!(names_in(folder.path()), files, "{about}: {arguments}");
            text
        };
        let asked = refused(&format!("rebalance {given} -o new.json"));
        assert_eq!(asked.matches("error: ").count(), 1, "{about}: {asked}");
        for command in ["decommission a:1", "replace a:1 z:1"] {
            assert_eq!(refused(&format!("{command} {given} --plan p.json")), asked, "{command}");
        }
        assert_eq!(refused("scenario story.json --plans plans"), asked);

        for command in [
            "check",
            "lose c:1",
            "lose --any 1",
            "explain 0000",
            "grow h9.d",
            "compare --from-rules r.json",
            "outlive 1 host",
            "scenario",
        ] {
            let given = if command == "scenario" { "story.json" } else { &given };
            // Figures for other replicas than those of the mapping would be no answer. A check takes those.
            if about == "replicas" && command != "check" {
                assert_eq!(refused(&format!("{command} {given}")), asked, "{command}");
                continue;
            }
            let run = |format: &str| {
                let mut command = meta0(&format!("{command} {given} {format}"));
                let output = command.current_dir(&folder).output().unwrap();
                assert!(output.stderr.is_empty(), "{about}: {command:?} {output:?}");
                String::from_utf8(output.stdout).unwrap()
            };
            let report: Value = serde_json::from_str(&run("--format json")).unwrap();
            let note = &report["notes"][0];
            assert_eq!(note["about"], about, "{command}: {report}");
            let [text, hint] = ["text", "hint"].map(|key| note[key].as_str().unwrap());
            let hints = hint.replace('\n', "\n  hint: ");
            let asked_in_one_line = asked.replace("\n  cause:", ":");
            assert_eq!(format!("error: {text}\n  hint: {hints}\n"), asked_in_one_line, "{command}");
            let report = run("");
            let findings = &report[report.find("warning: ").unwrap()..];
            assert!(findings.starts_with(&asked.replace("error: ", "warning: ")), "{report}");
            assert!(report.lines().count() - findings.lines().count() <= 4, "{report}");
        }
    }
}

#[test]
fn pages_and_quiet_runs_name_the_mistake_too() {
    let [_, truncated, ..] = mistakes();
    let folder = folder_of(&truncated);
    let given = format!("--services s.json --mapping m.json {}", truncated.options);
    let asked = complaint(meta0(&format!("rebalance {given}")).current_dir(&folder), 2);
    let (text, hint) = asked.trim_start_matches("error: ").split_once("\n  hint: ").unwrap();
    for command in ["check", "lose c:1", "lose --any 1", "grow h9.d", "scenario"] {
        let given = if command == "scenario" { "story.json" } else { &given };
        let arguments = format!("{command} {given} --quiet --html page.html");
        let output = meta0(&arguments).current_dir(&folder).output().unwrap();
        let warning = String::from_utf8(output.stderr).unwrap();
        assert!(
            warning.starts_with(&format!("warning: {text}\n  hint: {hint}")),
            "{command}: {warning}"
        );
        assert!(output.stdout.is_empty(), "{command}");
        let page = fs::read_to_string(folder.path().join("page.html")).unwrap();
        assert!(page.contains(text) && !page.contains(hint.trim_end()), "{command}: {text}");
    }
}

#[test]
fn what_is_confirmed_is_in_no_report() {
    let answers = [
        "--coarser split",
        "--missing place",
        "--replicas 5",
        "--unknown evacuate",
        "--dead leave",
    ];
    for (mistake, answer) in mistakes().iter().zip(answers) {
        let folder = folder_of(mistake);
        let given = format!("--services s.json --mapping m.json {} {answer}", mistake.options);
        // Without --digits, each command plans 65,536 bases.
        let commands = if mistake.about == "digits" { depth::pick(1, 3) } else { 3 };
        for command in &["check", "lose c:1", "outlive 1 host"][..commands] {
            let mut command = meta0(&format!("{command} {given} --format json"));
            let output = command.current_dir(&folder).output().unwrap();
            let report: Value = serde_json::from_slice(&output.stdout).unwrap();
            let mut notes = report["notes"].as_array().into_iter().flatten();
            let is_asked = |note: &Value| {
                note["about"] == mistake.about
                    && note["severity"] == "warning"
                    && note["hint"].to_string().contains(answer)
            };
            assert!(report["error"].is_null() && !notes.any(is_asked), "{command:?}: {report}");
        }
    }
}

/// Two mappings of one digit, and their services, as files.
fn two_mappings() -> TempDir {
    let (folder, path) = folder_with("old.json", &circle(1, "a b c d", 3).to_json());
    let write = |name: &str, text: &str| fs::write(path.with_file_name(name), text).unwrap();
    let new = circle(1, "a b c d e", 3);
    write("new.json", &new.to_json());
    let truncated = PrefixMapping::from_rows(new.digits(), new.iter().take(9)).unwrap();
    write("truncated.json", &short_json(&truncated));
    write("s.json", &list("a!down b!down c!down d e"));
    folder
}

#[test]
fn a_diff_writes_no_plan_of_a_mistake() {
    let folder = two_mappings();
    let files = names_in(folder.path());
    for (arguments, flags) in [
        ("old.json new.json --digits 2", &["--coarser split"][..]),
        ("truncated.json new.json --digits 1", &["--missing place"]),
        ("old.json truncated.json --digits 1", &["--missing place"]),
        ("old.json new.json --digits 1 --services s.json", &["--dead leave", "--dead recreate"]),
    ] {
        let plan = format!("diff {arguments} --plan p.json");
        let text = complaint(meta0(&plan).current_dir(&folder), 2);
        assert_eq!(names_in(folder.path()), files);
        let report =
            answer(meta0(&format!("diff {arguments} -o part.json")).current_dir(&folder), 0);
        assert!(report.contains(&text.replace("error: ", "\n\nwarning: ")), "{report}");
        fs::remove_file(folder.path().join("part.json")).unwrap();
        for flag in flags {
            assert!(text.contains(flag), "{text}");

            answer(meta0(&format!("{plan} {flag}")).current_dir(&folder), 0);
            fs::remove_file(folder.path().join("p.json")).unwrap();
        }
    }
}

#[test]
fn a_diff_leaves_dead_bases_where_they_are() {
    let folder = two_mappings();
    let diff = "diff old.json new.json --digits 1 --services s.json --plan p.json --format json";
    let moved = |answer_flag: &str| {
        let mut command = meta0(&format!("{diff} --dead {answer_flag}"));
        let report = answer(command.current_dir(&folder), 0);
        serde_json::from_str::<Value>(&report).unwrap()["moved_bases"].as_u64().unwrap()
    };
    // Bases 0, 4, 8 and C are on a, b and c; the first of them stays there.
    assert_eq!(moved("recreate") - moved("leave"), 3);
}
