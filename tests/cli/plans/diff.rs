//! `meta0 diff`: what changes, and the part that makes it.

use std::fs;

use crate::program::{answer, assert_refused, complaint, folder_with, meta0};

const OLD: &str = r#"{"0000": ["a", "b"], "1000": ["a", "c"]}"#;
const NEW: &str = r#"{"0000": ["b", "d"], "1000": ["c"]}"#;

#[test]
fn the_text_and_the_part_that_changes() {
    let (folder, old) = folder_with("old.json", OLD);
    fs::write(folder.path().join("new.json"), NEW).unwrap();
    let run = |arguments: &str| {
        let mut command = meta0(&format!("diff --digits 1 {arguments}"));
        answer(command.current_dir(&folder), 0)
    };
    assert_eq!(
        run("old.json new.json -o part.json"),
        "\
1 move of 1 base, 1 removal in 1 wave
mapping written to part.json

service  before  after  added  removed
a             2      0      0        2
d             0      1      1        0
"
    );
    let part = fs::read_to_string(folder.path().join("part.json")).unwrap();
    assert!(part.starts_with(r#"{"0000":["b","d"],"#), "{part}");
    assert!(part.ends_with(r#""1FFF":["c"]}"#), "{part}");

    assert_eq!(
        run("old.json old.json -o part.json"),
        "the mappings are equal\nmapping written to part.json\n"
    );
    assert_eq!(fs::read_to_string(folder.path().join("part.json")).unwrap(), "{}");
    assert_eq!(fs::read_to_string(old).unwrap(), OLD);
}

#[test]
fn the_json() {
    let (folder, _) = folder_with("old.json", OLD);
    let mut command = meta0("diff --digits 1 old.json - --format json");
    assert_eq!(
        answer(command.current_dir(&folder).write_stdin(NEW), 0),
        "{\"command\":\"diff\",\"ok\":true,\"finding\":\"done\",\
         \"digits\":1,\"bases\":16,\"services\":[\
         {\"addr\":\"a\",\"before\":2,\"after\":0},{\"addr\":\"b\",\"before\":1,\"after\":1},\
         {\"addr\":\"c\",\"before\":1,\"after\":1},{\"addr\":\"d\",\"before\":0,\"after\":1}],\
         \"moves\":1,\"removals\":1,\"moved_bases\":1,\"multi_move_bases\":0,\"lower_bound\":null,\
         \"minimal\":false,\"waves\":1,\"notes\":[]}\n"
    );
}

/// Two services, one of them down; the other has an id.
const CLUSTER: &str = r#"[
  {"address": "a", "up": false},
  {"address": "b", "id": "id-b"},
  {"address": "d"}
]"#;

#[test]
fn an_id_is_its_service_where_the_services_are_given() {
    let (folder, _) = folder_with("old.json", r#"{"0000": ["a", "id-b"]}"#);
    fs::write(folder.path().join("s.json"), CLUSTER).unwrap();
    let run = |options: &str| {
        let mut command = meta0(&format!("diff --digits 0 old.json - {options}"));
        answer(command.current_dir(&folder).write_stdin(r#"{"0000": ["b", "d"]}"#), 0)
    };
    assert!(run("").starts_with("2 moves of 1 base in 2 waves\n"));
    assert!(run("--services s.json").starts_with("1 move of 1 base in 1 wave\n"));
}

#[test]
fn services_that_no_copy_comes_from_are_marked() {
    let (folder, _) = folder_with("old.json", r#"{"0000": ["a", "gone"]}"#);
    fs::write(folder.path().join("new.json"), r#"{"0000": ["b", "d"]}"#).unwrap();
    let meant = "--unknown evacuate --dead recreate";
    let mut command = meta0(&format!("diff old.json new.json --digits 0 --services - {meant}"));
    let report = answer(command.current_dir(&folder).write_stdin(CLUSTER), 0);
    for [service, state] in [["a", "down"], ["gone", "unknown"]] {
        let is_marked = |line: &str| line.starts_with(service) && line.ends_with(state);
        assert!(report.lines().any(is_marked), "{service}: {report}");
    }
}

#[test]
fn two_inputs_cant_share_standard_input() {
    for (arguments, two) in [
        ("diff - -", "OLD and NEW"),
        ("diff x - --services -", "NEW and --services"),
        ("diff - x --services -", "OLD and --services"),
    ] {
        let text = complaint(meta0(arguments).write_stdin(OLD), 2);
        let line = format!("error: {two} can't both be standard input\n");
        assert!(text.starts_with(&line), "{text}");
    }
}

/// With the IDs of one mapping, a plan would copy services to themselves.
#[test]
fn ids_of_one_mapping_need_the_services() {
    let (folder, path) = folder_with("id.json", r#"{"0000": ["meta1-a", "b:1"]}"#);
    fs::write(path.with_file_name("m.json"), r#"{"0000": ["a:1", "b:1"]}"#).unwrap();
    let services = r#"[{"address": "a:1", "id": "meta1-a", "location": "h1", "score": 9},
        {"address": "b:1", "location": "h2", "score": 9}]"#;
    fs::write(path.with_file_name("s.json"), services).unwrap();
    for files in ["id.json m.json", "m.json id.json"] {
        let diff = format!("diff {files} --digits 0");
        let text = answer(meta0(&diff).current_dir(&folder), 0);
        assert!(text.contains(" has service IDs, such as meta1-a: "), "{text}");
        assert_refused(
            meta0(&format!("{diff} --plan p.json")).current_dir(&folder),
            2,
            "has service IDs",
        );
        let known = format!("{diff} --services s.json --plan p.json");
        let text = answer(meta0(&known).current_dir(&folder), 0);
        assert!(text.starts_with("the mappings are equal"), "{text}");
    }
}
