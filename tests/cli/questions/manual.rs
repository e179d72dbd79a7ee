//! The table of questions and commands in the manual: each command answers as it says.

use std::fs;
use std::path::Path;

use itertools::Itertools;

use crate::program::meta0;

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
    --mapping @mapping-1000-too-close.digits3.json --rules @rules-1000.json";

/// A text with one blank where it has several, or a line's end.
fn joined(text: &str) -> String {
    text.split_whitespace().join(" ")
}

#[test]
fn each_question_of_the_manual_is_answered_as_it_says() {
    let folder = tempfile::tempdir().unwrap();
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/usage.md");
    let text = fs::read_to_string(page).unwrap();
    let (_, table) = text.split_once("| question | `meta0 …` | answer |\n|---|---|---|\n").unwrap();
    let rows: Vec<_> = table.lines().take_while(|line| line.starts_with('|')).collect();
    assert!(rows.len() > 10, "{rows:?}");
    for row in rows {
        let (_, _, command, answer, _) = row.split('|').map(str::trim).collect_tuple().unwrap();
        let command = command.trim_matches('`').replace("fixtures/", "@");
        let mut command = meta0(&format!("{command} {CLUSTER}"));
        let output = command.current_dir(&folder).output().unwrap();
        let text = joined(&String::from_utf8(output.stdout).unwrap());
        assert!(text.contains(answer), "{command:?}: {text}");
    }
}
