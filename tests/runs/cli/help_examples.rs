//! The examples of the help run.

use std::fs;
use std::path::Path;
use std::time::Duration;

use itertools::Itertools;
use tempfile::TempDir;

use crate::depth;
use crate::namespace::{Namespace, Server, Settings};
use crate::notation::filled;
use crate::program::{COMMANDS, answer, complaint, copy_folder, fixture, meta0, shorten};

/// The cluster that the examples speak of.
fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    fs::write(file("small.json"), r#"{"digits": 2}"#).unwrap();
    fs::copy(fixture("services-1000-some-ids.conscience.json"), file("services.json")).unwrap();
    run(folder.path(), "bootstrap --services services.json --min-dist 2 -o mapping.json");
    let digits = depth::pick(2, 4);
    shorten(&folder, "mapping.json", digits);
    run(
        folder.path(),
        "rebalance --services services.json --mapping mapping.json --min-dist 2 \
         --drain gra1.r03 --max-per-service 20 -o after.json --plan plan.json",
    );
    shorten(&folder, "after.json", digits);
    fs::create_dir_all(file("fixtures/scenarios")).unwrap();
    for name in ["services-96-with-ids.openio.json", "scenarios/the-night-a-rack-died.json"] {
        fs::copy(fixture(name), file("fixtures").join(name)).unwrap();
    }
    for copy in ["before.json", "mapping-now.json"] {
        fs::copy(file("mapping.json"), file(copy)).unwrap();
    }
    fs::copy(file("services.json"), file("services-now.json")).unwrap();
    fs::copy(fixture("services-12.csv"), file("services.csv")).unwrap();
    folder
}

/// Runs a command as a shell would, and refuses one that is refused.
fn run(folder: &Path, command: &str) {
    let (command, file) = command.split_once(" > ").unwrap_or((command, "~"));
    // A quick run has 256 bases in place of 65,536.
    let mut program =
        meta0(&command.replace("--digits 4", depth::pick("--digits 2", "--digits 4")));
    program.env("META0_RULES", depth::pick("small.json", ""));
    let output = program.current_dir(folder).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    // Storing a list says what it changes.
    let is_quiet = errors.is_empty()
        || (command.starts_with("rules") && errors.lines().all(|line| line.starts_with("note: ")));
    assert!(matches!(output.status.code(), Some(0 | 1)) && is_quiet, "{command}: {errors}");
    if !file.starts_with('~') {
        fs::write(folder.join(file), output.stdout).unwrap();
    }
}

/// The proxies of an example must not be contacted. One of our own stands for them, and the run gets
/// as far as its digits.
fn run_with_own_proxy(folder: &Path, command: &str) {
    let namespace = Namespace::new(["a"], &filled(0, &["a"], ""), Settings::default());
    let server = Server::start(namespace, Duration::ZERO);
    let proxy = server.address(0);
    let pairs = [""].into_iter().chain(command.split_whitespace()).tuple_windows();
    let mut words = pairs.map(|(before, word)| if before == "--proxy" { &proxy } else { word });
    let text = complaint(meta0(&words.join(" ")).current_dir(folder), 2);
    assert!(text.contains("ns.meta1_digits is 0"), "{command}: {text}");
}

#[test]
fn every_example_runs() {
    let (files, mut count) = (folder(), 0);
    for command in &COMMANDS[..26] {
        let help = answer(&mut meta0(&format!("{command} --help")), 0).replace("\\\n", " ");
        let folder = tempfile::tempdir().unwrap();
        copy_folder(files.path(), folder.path());
        for example in help.lines().filter_map(|line| line.strip_prefix("  meta0 ")) {
            if example.contains("--no-copy") {
                let (file, new) = (folder.path().join("services.json"), "\"10.9.1.");
                let services = fs::read_to_string(&file).unwrap().replace("\"10.0.1.", new);
                fs::write(file, services).unwrap();
            }
            if example.contains("--proxy") {
                run_with_own_proxy(folder.path(), example);
            } else {
                run(folder.path(), example);
            }
            count += 1;
        }
    }
    assert!(count > 25, "{count}");
}
