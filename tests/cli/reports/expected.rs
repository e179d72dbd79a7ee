//! Reports and errors word for word. Each file in `tests/reports/` has commands, and below each what
//! it prints. So a change of words is one review.

use std::path::Path;
use std::{env, fs};

use itertools::Itertools;

use crate::program::{folder_with_fixtures, not_found, program};

/// Set, it writes what the commands print in place of comparing it.
const UPDATE: &str = "UPDATE_REPORTS";

#[test]
fn reports_are_as_expected() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reports");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).sorted();
    let mut changed = Vec::new();
    for path in files {
        let expected = fs::read_to_string(&path).unwrap();
        let found = replay(&expected);
        if env::var_os(UPDATE).is_some() {
            fs::write(&path, found).unwrap();
        } else if let Some((old, new)) = expected.lines().zip(found.lines()).find(|(a, b)| a != b) {
            changed.push(format!("{}:\n- {old}\n+ {new}", path.display()));
        } else if expected != found {
            changed.push(format!("{}: another number of lines", path.display()));
        }
    }
    let changed = changed.join("\n");
    assert!(
        changed.is_empty(),
        "Reports have changed. Run this test with {UPDATE}=1, and review the difference.\n{changed}"
    );
}

/// Runs the commands of a file, one after the other in a folder, and returns them with what they
/// print. `$ echo TEXT > FILE` writes a file.
fn replay(session: &str) -> String {
    let folder = folder_with_fixtures();
    let mut text = String::new();
    for line in session.lines().filter(|line| line.starts_with("$ ")) {
        text.extend([line, "\n"]);
        if let Some(file) = line.strip_prefix("$ echo ") {
            let (content, name) = file.rsplit_once(" > ").unwrap();
            fs::write(folder.path().join(name), content).unwrap();
        } else {
            text += &run(folder.path(), line.strip_prefix("$ meta0 ").unwrap());
        }
    }
    text
}

/// What a command prints, and its status.
fn run(folder: &Path, arguments: &str) -> String {
    let output = program().current_dir(folder).args(arguments.split_whitespace()).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let text = text.replace(&not_found(), "No such file or directory (os error 2)");
    format!("{text}[status {}]\n\n", output.status.code().unwrap())
}
