//! Help: it is there for every command, and its examples run.

use std::fs;
use std::path::Path;
use std::time::Duration;

use itertools::Itertools;
use tempfile::TempDir;
use walkdir::WalkDir;

use super::{answer, complaint, meta0, names_in};
use crate::depth;
use crate::fixtures::fixture;
use crate::namespace::{Namespace, Server, Settings};
use crate::notation::filled;

const COMMANDS: [&str; 33] = [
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
    "plan runner",
    "plan status",
    "plan apply",
    "plan rest",
    "plan undo",
    "plan waves",
    "audit",
    "dump",
    "meta2",
    "meta2 move",
    "meta2 rebuild",
    "meta2 index",
    "help",
];

/// The options that a help lists, in its order.
fn options(help: &str) -> Vec<&str> {
    // What an option says begins farther to the right.
    let lines = help.lines().filter(|line| line.find('-').is_some_and(|place| place < 8));
    let lines = lines.filter(|line| line.trim_start().starts_with('-'));
    lines.filter_map(|line| line.split_whitespace().find(|word| word.starts_with("--"))).collect()
}

#[test]
fn everyday_options_come_first_and_no_option_is_missing() {
    for command in &COMMANDS[1..14] {
        let [short, long] =
            ["-h", "--help"].map(|help| answer(&mut meta0(&format!("{command} {help}")), 0));
        let (short, long) = (options(&short), options(&long));
        // The short help has all options that the recipes of the manual use: 20 for `rebalance`.
        assert!(short.len() <= 20, "{command}: {short:?}");
        assert!(long.starts_with(&short), "{command}: {short:?} {long:?}");
    }
    let all = answer(&mut meta0("rebalance --help"), 0);
    for option in ["--degradation", "--hold-base", "--max-per-service", "--unknown", "--strict"] {
        assert!(options(&all).contains(&option), "{option}: {all}");
    }
}

/// The commands that a help lists, in its order.
fn commands(help: &str) -> Vec<&str> {
    let (list, _) = help.split_once("\nOptions:").unwrap();
    list.lines().filter_map(|line| line.strip_prefix("  ")?.split("  ").next()).collect()
}

#[test]
fn daily_work_comes_first_then_what_ifs_then_plan_files() {
    let help = answer(&mut meta0("-h"), 0);
    let words = ["Daily work:", "  check ", "  plan run ", "What if:", "  lose ", "Plan files:"];
    assert!(words.map(|word| help.find(word).unwrap()).is_sorted(), "{help}");
}

/// The manual pages come from the definitions, and the lists in the help are written by hand.
#[test]
fn the_long_help_lists_every_command_once() {
    let folder = tempfile::tempdir().unwrap();
    answer(meta0("man .").current_dir(&folder), 0);
    let pages = names_in(folder.path());
    let pages = pages.iter().filter_map(|page| page.strip_prefix("meta0-")?.strip_suffix(".1"));
    let all = pages.map(|page| page.replace('-', " ")).filter(|it| it != "plan" && it != "meta2");
    let all = all.sorted().collect_vec();
    let [program, plan] = ["--help", "plan --help"].map(|help| answer(&mut meta0(help), 0));
    assert_eq!(commands(&program).into_iter().sorted().collect_vec(), all);
    let of_plans = all.iter().filter_map(|it| it.strip_prefix("plan ")).collect_vec();
    assert_eq!(commands(&plan).into_iter().sorted().collect_vec(), of_plans);
}

#[test]
fn only_the_long_help_has_what_old_scripts_need() {
    for (command, words) in [
        ("", &["plan waves", "plan runner"][..]),
        ("plan", &["  waves ", "  runner "]),
        ("diff", &["--steps"]),
        ("plan undo", &["--steps", "--partial"]),
        ("plan apply", &["--partial"]),
        ("bootstrap", &["--balanced-level", "--acceptable-degradation"]),
    ] {
        let [short, long] =
            ["-h", "--help"].map(|help| answer(&mut meta0(&format!("{command} {help}")), 0));
        for word in words {
            assert!(long.contains(word) && !short.contains(word), "{command}: {word}");
        }
    }
}

#[test]
fn the_short_help_has_the_options_of_all_recipes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let pages = fs::read_dir(root.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let pages = pages.chain([root.join("README.md")]).map(|it| fs::read_to_string(it).unwrap());
    let text = pages.collect::<String>().replace("\\\n", " ");
    let recipes = text.lines().map(|line| line.trim_start_matches([' ', '$']));
    let mut missing = Vec::new();
    for command in &COMMANDS[1..32] {
        let [short, long] =
            ["-h", "--help"].map(|help| answer(&mut meta0(&format!("{command} {help}")), 0));
        let start = format!("meta0 {command} ");
        let used = recipes.clone().filter_map(|line| line.strip_prefix(&start));
        let used = used.flat_map(str::split_whitespace).chain(["--format"]).unique();
        let (short, long) = (options(&short), options(&long));
        let hidden = used.filter(|word| long.contains(word) && !short.contains(word));
        missing.extend(hidden.map(|option| format!("{command} {option}")));
    }
    assert_eq!(missing, [""; 0]);
    assert!(options(&answer(&mut meta0("check -h"), 0)).contains(&"--down"));
}

#[test]
fn options_without_an_effect_are_not_listed() {
    for (command, used, unused) in [
        ("diff", "--rules --digits --plan", "--replicas --min-dist --hold --weight"),
        ("check", "--rules --drain", "--hold --hold-base"),
        ("bootstrap", "--rules --hold", "--tolerance --hold-base"),
    ] {
        let help = answer(&mut meta0(&format!("{command} --help")), 0);
        let listed = options(&help);
        assert!(used.split(' ').all(|option| listed.contains(&option)), "{command}: {listed:?}");
        assert!(!unused.split(' ').any(|option| listed.contains(&option)), "{command}: {listed:?}");
    }
}

#[test]
fn help_takes_every_command_and_itself() {
    for command in COMMANDS {
        let help = answer(&mut meta0(&format!("help {command}")), 0);
        assert!(help.contains("Usage: meta0"), "{command}: {help}");
        assert_eq!(answer(&mut meta0(&format!("help {command} --help")), 0), help);
    }
    assert_eq!(answer(&mut meta0("plan help -h"), 0), answer(&mut meta0("plan help"), 0));
}

/// The cluster that the examples speak of.
fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    fs::write(file("small.json"), r#"{"digits": 2}"#).unwrap();
    fs::copy(fixture("services-1000-some-ids.conscience.json"), file("services.json")).unwrap();
    run(folder.path(), "bootstrap --services services.json --min-dist 2 -o mapping.json");
    run(
        folder.path(),
        "rebalance --services services.json --mapping mapping.json --min-dist 2 \
         --drain gra1.r03 --max-per-service 20 -o after.json --plan plan.json",
    );
    fs::create_dir_all(file("fixtures/scenarios")).unwrap();
    for name in ["services-96-with-ids.openio.json", "scenarios/the-night-a-rack-died.json"] {
        fs::copy(fixture(name), file("fixtures").join(name)).unwrap();
    }
    for copy in ["before.json", "mapping-now.json"] {
        fs::copy(file("mapping.json"), file(copy)).unwrap();
    }
    fs::copy(file("services.json"), file("services-now.json")).unwrap();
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
    assert!(
        matches!(output.status.code(), Some(0 | 1)) && errors.is_empty(),
        "{command}: {errors}"
    );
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

fn copy_of(folder: &Path) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    for entry in WalkDir::new(folder).min_depth(1) {
        let from = entry.unwrap().into_path();
        let to = copy.path().join(from.strip_prefix(folder).unwrap());
        if from.is_dir() {
            fs::create_dir(to).unwrap();
        } else {
            fs::copy(from, to).unwrap();
        }
    }
    copy
}

#[test]
fn every_example_runs() {
    let (files, mut count) = (folder(), 0);
    for command in &COMMANDS[..26] {
        let help = answer(&mut meta0(&format!("{command} --help")), 0).replace("\\\n", " ");
        let folder = copy_of(files.path());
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

#[test]
fn every_command_has_a_manual_page() {
    let folder = tempfile::tempdir().unwrap();
    answer(meta0("man man1").current_dir(&folder), 0);
    for command in &COMMANDS[..26] {
        let page = format!("man1/{}.1", format!("meta0 {command}").trim_end().replace(' ', "-"));
        let text = fs::read_to_string(folder.path().join(&page)).unwrap_or_default();
        assert!(text.contains(".SH SYNOPSIS"), "{page}");
    }
}

#[test]
fn each_command_that_asks_says_that_it_needs_a_terminal_for_that() {
    for command in ["plan run", "audit", "meta2 move", "meta2 rebuild", "meta2 index"] {
        let help = answer(&mut meta0(&format!("{command} -h")), 0);
        assert!(help.split_whitespace().join(" ").contains("Without a terminal"), "{help}");
    }
}
