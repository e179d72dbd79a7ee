//! Starts the program, writes its input and reads its answers.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{self, Stdio};

use assert_cmd::Command;
use meta0::{Base, Digits, PrefixMapping};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::depth;
use crate::notation::{short_json, topology};

/// All commands. The empty name stands for the program itself.
pub(crate) const COMMANDS: [&str; 31] = [
    "",
    "bootstrap",
    "check",
    "rebalance",
    "decommission",
    "diff",
    "explain",
    "lose",
    "replace",
    "compare",
    "outlive",
    "grow",
    "scenario",
    "rules",
    "completions",
    "man",
    "plan",
    "plan show",
    "plan verify",
    "plan run",
    "plan status",
    "plan apply",
    "plan rest",
    "plan undo",
    "audit",
    "dump",
    "meta2",
    "meta2 move",
    "meta2 rebuild",
    "meta2 index",
    "help",
];

/// Three services: two volumes of one host in one rack, and another rack.
pub(crate) const THREE: &str = r#"[
  {"address": "a:1", "location": "r1.h1.d1", "score": 9},
  {"address": "b:1", "location": "r1.h1.d2", "score": 9},
  {"address": "c:1", "location": "r2.h1.d1", "score": 9}
]"#;

/// A command that inherits neither standard input nor the variables that change what `meta0` does.
/// `meta0` reads no `sds.conf` of the machine, even if a shell starts it.
pub(crate) fn isolated(name: &str) -> process::Command {
    let mut command = process::Command::new(name);
    for variable in ["META0_RULES", "NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE", "COLUMNS", "LINES"] {
        command.env_remove(variable);
    }
    for variable in ["HOME", "USERPROFILE", "META0_TEST_ETC_OIO"] {
        command.env(variable, env!("CARGO_TARGET_TMPDIR"));
    }
    command.env("TERM", "xterm").stdin(Stdio::null());
    command
}

/// `meta0` without arguments.
pub(crate) fn program() -> process::Command {
    isolated(env!("CARGO_BIN_EXE_meta0"))
}

/// The path of a file in `fixtures/`.
pub(crate) fn fixture(name: &str) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "fixtures", name].iter().collect()
}

/// `meta0` with arguments separated by blanks; `@name` is a fixture.
pub(crate) fn meta0(arguments: &str) -> Command {
    let mut command = Command::from_std(program());
    for argument in arguments.split_whitespace() {
        match argument.strip_prefix('@') {
            Some(name) => command.arg(fixture(name)),
            None => command.arg(argument.trim_matches(if argument.starts_with('"') {
                '"'
            } else {
                '\''
            })),
        };
    }
    command
}

/// Runs a command, and returns its standard error. Its standard output has to be empty, or the error
/// as JSON.
#[must_use = "many faults have the same status: check the cause"]
#[track_caller]
pub(crate) fn complaint(command: &mut Command, status: i32) -> String {
    let output = command.assert().code(status).get_output().clone();
    let printed = String::from_utf8_lossy(&output.stdout);
    if !printed.is_empty() {
        assert!(command.get_args().any(|word| word == "json"), "{printed}");
        let json: Value = serde_json::from_str(&printed).unwrap();
        assert!(json["error"].is_object(), "{printed}");
    }
    String::from_utf8(output.stderr).unwrap()
}

/// Runs a command that fails, and asserts that its error names the `cause`.
#[track_caller]
pub(crate) fn assert_refused(command: &mut Command, status: i32, cause: &str) {
    let error = complaint(command, status);
    assert!(error.contains(cause), "{error}");
}

/// Runs a command, and returns its standard output. Its standard error has to be empty.
#[track_caller]
pub(crate) fn answer(command: &mut Command, status: i32) -> String {
    let output = command.assert().code(status).stderr("").get_output().clone();
    String::from_utf8(output.stdout).unwrap()
}

/// A folder with one file in it.
pub(crate) fn folder_with(name: &str, text: &str) -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(name);
    fs::write(&path, text).unwrap();
    (folder, path)
}

/// A folder with a copy of `fixtures/`. Reports that are made in it don't depend on the path of the
/// checkout.
pub(crate) fn folder_with_fixtures() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    copy_folder(&fixture(""), &folder.path().join("fixtures"));
    folder
}

/// Keeps only the first prefix of each base in a mapping that the program has written. Reading all
/// 65,536 prefixes takes longer than the rest of most commands. A deep run checks the dropped ones.
pub(crate) fn shorten(folder: impl AsRef<Path>, name: &str, digits: u8) {
    let path = folder.as_ref().join(name);
    let text = fs::read_to_string(&path).unwrap();
    let siblings = Digits::new(digits).unwrap().siblings();
    let mut entries = Vec::new();
    let mut rest = &text[1..];
    while let Some(end) = rest.find("\"]") {
        let entry = &rest[..end + 2];
        entries.push(entry);
        // The entries of a base are equally long, and a comma or the final brace follows each.
        let step = entry.len() + 1;
        if depth::is_deep() {
            let services = &entry[r#""0000""#.len()..];
            for sibling in 1..siblings {
                assert!(
                    rest[sibling * step..][..entry.len()].ends_with(services),
                    "{name}: {entry}"
                );
            }
        }
        rest = &rest[step * siblings..];
    }
    fs::write(path, format!("{{{}}}", entries.join(","))).unwrap();
}

/// Copies all that a folder contains into another one.
pub(crate) fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for name in names_in(from) {
        let source = from.join(&name);
        if source.is_dir() {
            copy_folder(&source, &to.join(name));
        } else {
            fs::copy(source, to.join(name)).unwrap();
        }
    }
}

/// The message of this operating system for a missing file.
pub(crate) fn not_found() -> String {
    fs::read(fixture("missing")).unwrap_err().to_string()
}

/// The entries of `services` in a JSON report, by address.
pub(crate) fn services(state: &Value) -> BTreeMap<&str, &Value> {
    let services = state["services"].as_array().unwrap();
    services.iter().map(|service| (service["addr"].as_str().unwrap(), service)).collect()
}

/// The text of a plan file with steps, as stored plans can have them.
pub(crate) fn with_steps(plan: &str, steps: &Value) -> String {
    let open = plan.trim_end().strip_suffix('}').unwrap();
    format!("{open},\"steps\":{steps}}}\n")
}

/// The names of the files in a folder, sorted.
pub(crate) fn names_in(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap();
    let mut names: Vec<_> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

/// Writes services and a mapping of one digit into a new folder. Also returns the arguments that
/// name these files.
pub(crate) fn cluster_files(services: &str, mapping: &PrefixMapping) -> (TempDir, &'static str) {
    let folder = tempfile::tempdir().unwrap();
    let services = json!(topology(services).services());
    fs::write(folder.path().join("s.json"), services.to_string()).unwrap();
    fs::write(folder.path().join("m.json"), short_json(mapping)).unwrap();
    (folder, "--services s.json --mapping m.json --digits 1")
}

/// Writes services such as `a b!down` as the command line of OpenIO lists them. Each has its own host.
pub(crate) fn list(services: &str) -> String {
    let service = |text: &str| {
        let (name, state) = text.split_once('!').unwrap_or((text, "up"));
        json!({"Type": "meta1", "Addr": format!("{name}:1"), "Location": format!("h{name}.d"),
               "Score": 80, "Up": state == "up"})
    };
    Value::from(services.split(' ').map(service).collect::<Vec<_>>()).to_string()
}

/// Puts the first base on the first `replicas` services. Each further base starts one service later,
/// and wraps around.
pub(crate) fn circle(digits: u8, services: &str, replicas: usize) -> PrefixMapping {
    let digits = Digits::new(digits).unwrap();
    let names: Vec<_> = services.split(' ').map(|name| format!("{name}:1")).collect();
    let row = |base: Base| names.iter().cycle().skip(base.index() % names.len()).take(replicas);
    PrefixMapping::from_rows(digits, digits.bases().map(|base| (base, row(base)))).unwrap()
}
