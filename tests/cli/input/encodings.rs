//! Files as people save them: what is read gives what a clean file gives, and what is not read is
//! called what it is.

use std::fs::{self};

use tempfile::TempDir;

use crate::depth;
use crate::program::{THREE, answer, complaint, folder_with, meta0};

const MAPPING: &str = r#"{"0000": ["a:1", "c:1"], "8000": ["b:1", "c:1"]}"#;

/// How each kind of file is read, as the file `f` in a folder with `s.json` and `m.json`.
pub(super) const COMMANDS: [(&str, &str); 5] = [
    ("services", "check --services f --mapping m.json --digits 1 --replicas 2"),
    ("mapping", "diff m.json f --digits 1"),
    ("rules", "rules --rules f"),
    ("scenario", "scenario f"),
    ("plan", "plan show f"),
];

/// A folder with a clean file of each kind, by its name.
pub(super) fn folder() -> TempDir {
    let (folder, _) = folder_with("s.json", THREE);
    fs::write(folder.path().join("m.json"), MAPPING).unwrap();
    let rebalance = "rebalance --services s.json --mapping m.json --digits 1 --replicas 2 \
                     --missing place --plan plan";
    answer(meta0(rebalance).current_dir(&folder), 0);
    let scenario = r#"{"services": "s.json", "rules": {"digits": 1, "replicas": 2},
        "rounds": [{"name": "née", "lose": ["a:1"], "rebalance": true}]}"#;
    let rules = "{\"digits\": 1, \"drained\": [\"é\u{1F600}\"]}";
    for (name, text) in
        [("services", THREE), ("mapping", MAPPING), ("rules", rules), ("scenario", scenario)]
    {
        fs::write(folder.path().join(name), text).unwrap();
    }
    folder
}

/// The status and what is printed, with `f` in the place of a file.
fn run(folder: &TempDir, command: &str, content: &[u8]) -> (Option<i32>, String) {
    fs::write(folder.path().join("f"), content).unwrap();
    let output = meta0(command).current_dir(folder).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code(), text)
}

#[test]
fn every_encoding_and_line_end_gives_the_same_result() {
    let folder = folder();
    for (kind, command) in COMMANDS {
        let text = fs::read_to_string(folder.path().join(kind)).unwrap();
        let clean = run(&folder, command, text.as_bytes());
        assert!(matches!(clean.0, Some(0 | 1)) && !clean.1.contains("error"), "{clean:?}");
        for end in depth::pick(vec!["\r\n"], vec!["\n", "\r\n", "\r"]) {
            let lines = text.replace(", ", ",\n").replace('\n', end);
            let units = |to_bytes: fn(u16) -> [u8; 2]| {
                lines.encode_utf16().flat_map(to_bytes).collect::<Vec<_>>()
            };
            let (little, big) = (units(u16::to_le_bytes), units(u16::to_be_bytes));
            for (mark, bytes) in [
                (&b"\xEF\xBB\xBF"[..], lines.as_bytes()),
                (b"\xFF\xFE", &little),
                (b"\xFE\xFF", &big),
            ] {
                assert_eq!(run(&folder, command, &[mark, bytes].concat()), clean, "{kind} {end:?}");
            }
        }
    }
}

#[test]
fn swapped_files_are_called_what_they_are() {
    let folder = folder();
    for (kind, command) in COMMANDS {
        for (other, _) in COMMANDS.iter().filter(|(other, _)| *other != kind) {
            let text = fs::read(folder.path().join(other)).unwrap();
            let (status, text) = run(&folder, command, &text);
            let (error, hint) = text.split_once("\n  hint: ").unwrap();
            assert_eq!(status, Some(2), "{text}");
            assert!(error.split(':').nth(1).unwrap().contains(other), "{kind}: {text}");
            assert!(hint.starts_with("use it with "), "{text}");
        }
    }
}

#[test]
fn a_foreign_file_is_named_with_its_first_line_and_the_right_command() {
    let folder = folder();
    let page = b"<html>\n<body>\n";
    for ((_, command), source) in COMMANDS.into_iter().zip([
        "openio cluster",
        "openio directory",
        "rules`",
        "scenario",
        "--plan",
    ]) {
        let (status, text) = run(&folder, command, page);
        assert_eq!(status, Some(2), "{text}");
        assert!(text.starts_with("error: f") && text.contains("<html>)"), "{text}");
        assert!(text.split_once("hint: ").unwrap().1.contains(source), "{text}");
        let (_, text) = run(&folder, command, b"");
        assert!(text.starts_with("error: f is empty: "), "{text}");
        let mut of_folder = meta0(&command.replace(" f", " ."));
        let text = complaint(of_folder.current_dir(&folder), 2);
        assert!(text.starts_with("error: can't read .: is a directory"), "{text}");
    }
}

#[test]
fn a_damaged_name_is_refused_with_its_line() {
    let folder = folder();
    for (_, command) in &COMMANDS[1..] {
        let (status, text) = run(&folder, command, b"{\n\"0000\": [\"h\xE9:1\"]}");
        assert_eq!(status, Some(2), "{text}");
        assert!(text.starts_with("error: f is not UTF-8 in line 2"), "{text}");
    }
}

/// `a:1` is not `a:1 `, and no service is dead for that.
#[test]
fn white_space_around_a_name_makes_no_difference() {
    let folder = folder();
    let padded = |text: &str| text.replace(":1\"", ":1 \"").replace("\"a:", "\" a:");
    for (kind, command) in &COMMANDS[..2] {
        let text = fs::read_to_string(folder.path().join(kind)).unwrap();
        let clean = run(&folder, command, text.as_bytes());
        assert_eq!(run(&folder, command, padded(&text).as_bytes()), clean, "{kind}");
    }
    let drain = |name: &str| {
        let rules = "--digits 1 --replicas 1 --missing place --services s.json --mapping m.json";
        let mut command = meta0(&format!("rebalance {rules} --format json --drain"));
        let output = command.arg(name).current_dir(&folder).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(drain("a:1").contains("\"drained\":[\"a:1\"]"));
    assert_eq!(drain(" a:1\n"), drain("a:1"));
}
