//! Options that a command has twice, as it does after a user appends a hint.

use serde_json::{Value, json};

use crate::program::{COMMANDS, answer, assert_refused, meta0};

fn rules(options: &str) -> Value {
    serde_json::from_str(&answer(&mut meta0(&format!("rules {options}")), 0)).unwrap()
}

#[test]
fn a_later_option_replaces_an_earlier_one() {
    for (earlier, later) in [
        ("--min-dist 3", "--min-dist 2"),
        ("--balanced-level site", "--level cluster"),
        ("--at-most site=1", "--at-most site=2,rack=1"),
        ("--spread", "--spread=false"),
        ("--max-load 5", "--max-load 9"),
        ("--weight a=2", "--weight a=3"),
        ("-o nowhere/rules.json", "-o -"),
    ] {
        assert_eq!(rules(&format!("{earlier} {later}")), rules(later), "{earlier} {later}");
    }
}

#[test]
fn names_of_repeated_options_accumulate() {
    let file = rules("--drain a --drain b --hold c --hold d --weight e=2 --weight f=3");
    assert_eq!(
        file,
        json!({"drained": ["a", "b"], "held": ["c", "d"], "weight": {"e": 2, "f": 3}})
    );
}

#[test]
fn every_command_takes_a_flag_twice() {
    // The parser stops at the first wrong argument, so it reaches --help only after both flags.
    for command in COMMANDS.into_iter().filter(|command| *command != "help") {
        answer(&mut meta0(&format!("{command} -q -q --help")), 0);
    }
}

#[test]
fn an_error_has_the_last_format() {
    assert_refused(&mut meta0("check --format nagios --format text --unheard"), 2, "'--unheard'");
    assert_refused(&mut meta0("check --format=json --format text --unheard"), 2, "'--unheard'");
    let monitored = meta0("check --format text --format nagios --unheard").assert().code(3);
    let line = String::from_utf8_lossy(&monitored.get_output().stdout);
    assert!(line.starts_with("META0 UNKNOWN - ") && line.contains("'--unheard'"), "{line}");
}
