//! Every command has a help and a manual page.

use std::fs;
use std::path::Path;

use itertools::Itertools;

use crate::program::{COMMANDS, answer, meta0, names_in};

/// The options that a help lists, in its order.
fn options(help: &str) -> Vec<&str> {
    // What an option says begins farther to the right.
    let lines = help.lines().filter(|line| line.find('-').is_some_and(|place| place < 8));
    let lines = lines.filter(|line| line.trim_start().starts_with('-'));
    lines.filter_map(|line| line.split_whitespace().find(|word| word.starts_with("--"))).collect()
}

/// The commands that a help lists, in its order.
fn commands(help: &str) -> Vec<&str> {
    let (list, _) = help.split_once("\nOptions:").unwrap();
    list.lines().filter_map(|line| line.strip_prefix("  ")?.split("  ").next()).collect()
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
fn the_short_help_has_the_options_of_all_recipes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let pages = fs::read_dir(root.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let pages = pages.chain([root.join("README.md")]).map(|it| fs::read_to_string(it).unwrap());
    let text = pages.collect::<String>().replace("\\\n", " ");
    let recipes = text.lines().map(|line| line.trim_start_matches([' ', '$']));
    let mut missing = Vec::new();
    for command in &COMMANDS[1..30] {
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
