//! Input past a limit of the manual is refused, and input at the limit is not.

use std::fs::{self, File};

use itertools::Itertools;
use meta0::input::Limit;
use serde_json::json;

use super::encodings::{COMMANDS, folder};
use crate::program::{complaint, meta0};

const MANUAL: &str = include_str!("../../../docs/formats.md");

/// The first number in the row of the table of limits that begins with these words.
fn documented(subject: &str) -> usize {
    let (_, table) = MANUAL.split_once("## Limits").unwrap();
    let (_, row) = table.split_once(&format!("\n| {subject}")).unwrap();
    let (_, value) = row.split_once("| ").unwrap();
    value.split(' ').next().unwrap().replace(',', "").parse().unwrap()
}

/// Asserts that a command reaches a limit exactly if the file `f` is made for one more than the manual
/// allows. It may fail for another reason.
#[track_caller]
fn assert_limit(limit: Limit, subject: &str, command: &str, file: impl Fn(usize) -> String) {
    let folder = folder();
    let most = documented(subject);
    for count in [most, most + 1] {
        fs::write(folder.path().join("f"), file(count)).unwrap();
        let output = meta0(command).current_dir(&folder).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(error.contains(&limit.to_string()), count > most, "{count}: {error:.300}");
        assert!(count == most || output.status.code() == Some(2), "{error:.300}");
    }
}

#[test]
fn a_file_has_a_maximum_size() {
    let folder = folder();
    for (kind, command) in COMMANDS {
        let megabytes = documented(&format!("{kind} file"));
        // A sparse file has a size, and takes no room.
        File::create(folder.path().join("f"))
            .unwrap()
            .set_len(megabytes as u64 * 1_000_000 + 1)
            .unwrap();
        let error = complaint(meta0(command).current_dir(&folder), 2);
        assert!(error.contains(&format!("limit of {megabytes} MB")), "{kind}: {error}");
    }
}

#[test]
fn a_pipe_has_the_maximum_size_of_a_file() {
    let spaces = " ".repeat(documented("scenario file") * 1_000_000);
    let error = complaint(meta0("scenario -").write_stdin(spaces + "{}"), 2);
    assert!(error.contains("standard input is larger than the limit"), "{error}");
}

#[test]
fn replicas_are_limited() {
    let subject = "replicas";
    assert_limit(Limit::Replicas, subject, "rules --rules f", |count| {
        json!({"replicas": count}).to_string()
    });
    assert_limit(Limit::Replicas, subject, "diff f f", |count| {
        json!({"0000": (0..count).map(|port| format!("a:{port}")).collect_vec()}).to_string()
    });
}

#[test]
fn rounds_are_limited() {
    // The missing list ends the command before it plays a round.
    assert_limit(Limit::Rounds, "rounds", "scenario f", |count| {
        json!({"services": "none", "rounds": vec![json!({}); count]}).to_string()
    });
}

#[test]
fn names_are_limited_in_length() {
    let assert = |command, form: &str| {
        assert_limit(Limit::Name, "bytes of a name", command, |count| {
            form.replace('%', &"x".repeat(count))
        });
    };
    assert("bootstrap --services f --digits 0", r#"[{"address": "%", "location": "h"}]"#);
    assert("bootstrap --services f --digits 0", "address,location\na:1,%");
    assert("diff f f", r#"{"0000": ["%"]}"#);
    assert("rules --rules f", r#"{"drained": ["%"]}"#);
    assert("plan show f", r#"{"leaving": ["%"]}"#);
}

#[test]
fn patterns_are_limited_in_length() {
    let pattern = |count: usize| format!("h{{1{}}}", ",".repeat(count - 4));
    assert_limit(Limit::Pattern, "bytes of a pattern", "rules --rules f", |count| {
        json!({"held": pattern(count)}).to_string()
    });
}

#[test]
fn the_names_of_all_patterns_in_a_file_count_together() {
    assert_limit(Limit::Names, "names in", "rules --rules f", |count| {
        let last = format!("d{{1..{}}}", count - 150_000);
        json!({"drained": ["a{1..50000}", "b{1..50000}"], "held": "c{1..50000}", "weight": {last: 2}}).to_string()
    });
}

#[test]
fn services_are_limited() {
    // In each file, the last entry is another error.
    let command = "bootstrap --services f";
    assert_limit(Limit::Services, "services", command, |count| {
        format!("address\n{}\"\n?", "a\n".repeat(count))
    });
    assert_limit(Limit::Services, "services", command, |count| {
        format!("[{}0]", r#"{"address":"a","location":"a"},"#.repeat(count))
    });
}

#[test]
fn the_limits_of_a_list_are_named() {
    let error = |list: String| {
        complaint(meta0("bootstrap --services - --digits 0 --replicas 9").write_stdin(list), 2)
    };
    let header = "\naddress,location";
    let title = "x".repeat(documented("bytes up to the end of the header") - header.len());
    assert!(error(format!("{title}{header}\n?,h")).contains("line 3 "));
    assert!(error(format!("x{title}{header}\n?,h")).contains("limit of 65,536 bytes"));
    let gap = "\n".repeat(documented("lines of a list"));
    assert!(error(format!("address{gap}a:1")).contains("limit of 2,000,000 lines"));
}

#[test]
fn too_many_planned_services_are_not_blamed_on_an_option_that_nobody_gave() {
    let folder = folder();
    let mut grow = meta0("grow a{1..40000} b{1..40000} --services s.json --mapping m.json");
    let error = complaint(grow.current_dir(&folder), 2);
    assert!(error.contains(&Limit::Services.to_string()) && !error.contains("--add"), "{error}");
}
