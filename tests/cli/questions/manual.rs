//! The questions in the README and in the manual: each command answers as they say.

use std::fs;
use std::path::Path;

use itertools::Itertools;

use tempfile::TempDir;

use crate::program::{answer, folder_with, meta0};

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
    --mapping @mapping-1000-too-close.digits3.json --rules @rules-1000.json";

/// A text with one blank where it has several, or a line's end.
fn joined(text: &str) -> String {
    text.split_whitespace().join(" ")
}

#[test]
fn each_question_of_the_manual_is_answered_as_it_says() {
    let folder = tempfile::tempdir().unwrap();
    let text = read("docs/usage.md");
    let (_, table) = text.split_once("| question | `meta0 …` | answer |\n|---|---|---|\n").unwrap();
    let rows: Vec<_> = table.lines().take_while(|line| line.starts_with('|')).collect();
    assert!(rows.len() > 10, "{rows:?}");
    for row in rows {
        let (_, _, command, wanted, _) = row.split('|').map(str::trim).collect_tuple().unwrap();
        let command = command.trim_matches('`').replace("fixtures/", "@");
        let mut command = meta0(&format!("{command} {CLUSTER}"));
        let output = command.current_dir(&folder).output().unwrap();
        let text = joined(&String::from_utf8(output.stdout).unwrap());
        assert!(text.contains(wanted), "{command:?}: {text}");
    }
}

fn read(page: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).unwrap()
}

/// The blocks of a language in a page.
fn blocks(page: &str, language: &str) -> Vec<String> {
    let text = read(page);
    let fence = format!("\n```{language}\n");
    text.split(&fence).skip(1).map(|rest| rest.split("```").next().unwrap().to_owned()).collect()
}

fn folder_with_services_of_the_readme() -> TempDir {
    folder_with("services.json", &blocks("README.md", "json")[0]).0
}

#[test]
fn the_five_questions_of_the_readme_have_answers() {
    let folder = folder_with_services_of_the_readme();
    let script = &blocks("README.md", "bash")[0];
    assert_eq!(script.lines().count(), 5);
    for line in script.lines() {
        let report = answer(meta0(line.strip_prefix("meta0 ").unwrap()).current_dir(&folder), 0);
        assert!(report.starts_with("OK"), "{line}: {report}");
    }
}

#[test]
fn the_first_steps_show_what_their_commands_print() {
    let folder = folder_with_services_of_the_readme();
    let two_sites = &blocks("docs/first-steps.md", "json")[0];
    fs::write(folder.path().join("sites.json"), two_sites).unwrap();
    let steps = blocks("docs/first-steps.md", "console");
    assert!(steps.len() > 5, "{steps:?}");
    for step in steps {
        let (command, shown) = step.strip_prefix("$ meta0 ").unwrap().split_once('\n').unwrap();
        let output = meta0(command).current_dir(&folder).output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(printed.starts_with(shown), "{command}:\n{printed}");
        let fails = shown.starts_with("error: ") || shown.starts_with("NOT OK");
        assert_eq!(output.status.success(), !fails, "{command}");
    }
}
