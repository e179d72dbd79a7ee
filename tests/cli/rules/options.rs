//! Options that describe a cluster: every command accepts all of them, and each makes a difference
//! wherever it can.

use std::assert_matches;
use std::fs;

use meta0::{BootstrapOptions, PrefixMapping, Rules};
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::depth;
use crate::notation::{digits, short_json, topology};
use crate::program::{circle, folder_with, list, meta0, shorten};

/// Two sites, on which every rule makes a difference.
const CLUSTER: &str = "p=s1.r1.h1.v q=s1.r1.h1.w r=s1.r1.h2.v s=s1.r2.h3.v t=s2.r3.h4.v \
                       u=s2.r3.h5.v v=s2.r4.h6.v w=s2.r4.h6.w x=s2.r4.h7.v";

/// Options of rules, each with a value that matters there, and what may have to be said too.
const OPTIONS: [[&str; 2]; 11] = [
    ["--replicas 2", ""],
    ["--digits 2", ""],
    ["--min-dist 4", ""],
    ["--level site", ""],
    ["--degradation 1", "--level site"],
    ["--at-most site=1", ""],
    ["--max-load s1=4", ""],
    ["--tolerance 50%", ""],
    ["--drain q", ""],
    ["--hold v", NO_CAPS],
    ["--hold-base 0,1,2,3", ""],
];

/// What of a report says only how it was asked for.
const ASKED: [&str; 14] = [
    "stated_caps",
    "digits",
    "replicas",
    "min_dist",
    "level",
    "degradation",
    "at_most",
    "max_load",
    "tolerance",
    "kept",
    "drained",
    "held",
    "held_bases",
    "bases",
];

/// Removes the notes about options without effect from a report. Returns whether it had one.
fn take_note_of_no_effect(report: &mut Value) -> bool {
    let Some(notes) = report.get_mut("notes").and_then(Value::as_array_mut) else { return false };
    let had_one = notes.extract_if(.., |note| note["about"] == "no_effect").count() > 0;
    if notes.is_empty() {
        report.as_object_mut().unwrap().remove("notes");
    }
    had_one
}

#[test]
fn every_option_makes_a_difference_where_it_can() {
    let options = BootstrapOptions::new(Rules::default());
    let mapping = PrefixMapping::bootstrap(&topology(CLUSTER), digits(1), &options).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    let services = json!(topology(CLUSTER).services()).to_string();
    fs::write(path.with_file_name("s.json"), services).unwrap();
    let outcome = |command: &str, option: &str| {
        let digits = if option.starts_with("--digits") { "" } else { "--digits 1" };
        let arguments = format!("{command} --services s.json --format json {digits} {option}");
        let output = meta0(&arguments).current_dir(&folder).output().unwrap();
        assert!(output.status.code() < Some(3), "{arguments}: {output:?}");
        let mut report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        if let Some(report) = report.as_object_mut() {
            // Those that a base has are no answer to how many are wanted.
            report.retain(|key, value| !ASKED.contains(&&**key) || value[0].is_object());
        }
        (report, String::from_utf8(output.stderr).unwrap())
    };
    let mut wrong = Vec::new();
    // A quick run tries a quarter of the options with each command, and each option with two commands.
    let step = depth::pick(4, 1);
    let mut firsts = (0..step).cycle();
    for (command, unused) in [
        ("bootstrap", &["--tolerance", "--hold-base"][..]),
        ("check --mapping m.json", &["--hold", "--hold-base"]),
        ("rebalance --mapping m.json --drain p", &[]),
        ("decommission p --mapping m.json", &[]),
        ("replace p r --mapping m.json", &[]),
        ("lose p --mapping m.json", &[]),
        ("explain 3 --mapping m.json", &[]),
        ("grow s3.r.h{1..9}.v --mapping m.json", &[]),
    ] {
        for [option, others] in OPTIONS.into_iter().skip(firsts.next().unwrap()).step_by(step) {
            let (plain, errors) = outcome(command, others);
            assert!(plain["finding"].is_string(), "{command} {others}: {errors}");
            let is_unused = unused.contains(&option.split(' ').next().unwrap());
            let (mut report, errors) = outcome(command, &format!("{option} {others}"));
            let says_so = take_note_of_no_effect(&mut report);
            if (report == plain) != is_unused || says_so != is_unused {
                wrong.push(format!("{command} {option}: {errors}"));
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
}

/// A rule that a file or a report leaves out would seem to be in force.
#[test]
fn every_rule_is_in_its_file_and_in_reports() {
    let (folder, path) = folder_with("s.json", &json!(topology(CLUSTER).services()).to_string());
    let run = |command: &str, options: &str| {
        let digits = if options.contains("--digits") { "" } else { "--digits 1" };
        let arguments = format!("{command} {digits} {options}");
        let output = meta0(&arguments).current_dir(&folder).output().unwrap();
        assert!(output.status.code() < Some(2), "{arguments}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    run("bootstrap --services s.json --output m.json", "");
    // One option asks for two digits.
    shorten(&folder, "m.json", 2);
    let facts = |options: &str| {
        let rebalance = "rebalance --services s.json --mapping m.json --coarser split";
        let report = run(rebalance, options);
        let facts = report.lines().skip_while(|line| !line.starts_with("cluster "));
        facts.take_while(|line| !line.starts_with("survives ")).collect::<Vec<_>>().join("\n")
    };
    for [option, others] in OPTIONS {
        let all = format!("{option} {others}");
        let file = run("rules", &all);
        assert_ne!(file, run("rules", others), "{option}");
        fs::write(path.with_file_name("r.json"), &file).unwrap();
        let read = meta0("rules --rules r.json").current_dir(&folder).output().unwrap();
        assert_eq!(String::from_utf8(read.stdout).unwrap(), file);
        assert_ne!(facts(&all), facts(others), "{option}");
    }
    let help = meta0("rules --help").output().unwrap().stdout;
    let help = String::from_utf8(help).unwrap();
    let (options, _) = help.split_once("Print help").unwrap();
    let options = options.lines().filter(|line| line.starts_with("      --"));
    // The others are --rules, --services, --remove, --namespace, --proxy, --spread, --base-size and the two
    // for weights, which have tests of their own.
    assert_eq!(
        options.count(),
        OPTIONS.len() + 9,
        "an option is missing here, or in EVERYDAY: {help}"
    );
}

/// What a shell alias adds to every command.
const ALL: &str = "--services s.json --location-from-address --rules r.json --digits 1 --replicas 3 \
    --min-dist 1 --level host --degradation 0 --at-most host=3 --max-load 99 --tolerance 5% \
    --drain e:1 --hold d:1 --hold-base 1";

#[test]
fn every_command_accepts_a_whole_description() {
    let (folder, path) = folder_with("m.json", &short_json(&circle(1, "a b c d", 3)));
    let write = |name: &str, text: &str| fs::write(path.with_file_name(name), text).unwrap();
    write("s.json", &list("a b c d e z"));
    write("r.json", r#"{"replicas": 3}"#);
    write("story.json", r#"{"services": "s.json", "rules": {"digits": 1}, "rounds": [{}]}"#);
    let plan = "rebalance --services s.json --mapping m.json --digits 1 --plan p.json -o n.json";
    meta0(plan).current_dir(&folder).assert().code(0);
    for command in [
        "bootstrap",
        "check --mapping m.json",
        "rebalance --mapping m.json",
        "decommission a:1 --mapping m.json",
        "diff m.json n.json",
        "explain 0 --mapping m.json",
        "lose a:1 --mapping m.json",
        "lose a:1 --temporary --mapping m.json",
        "lose --any 1 --mapping m.json",
        "replace a:1 z:1 --mapping m.json",
        "compare --from-rules r.json --mapping m.json",
        "outlive 1 host --mapping m.json",
        "grow h9.d --mapping m.json",
        "scenario story.json",
        "rules",
        "plan show p.json",
        "plan verify p.json --mapping m.json",
        "plan status p.json --mapping m.json",
        "plan apply p.json --mapping m.json -o x.json",
        "plan rest p.json --mapping m.json",
        "plan undo p.json --mapping n.json",
    ] {
        let output = meta0(&format!("{command} {ALL}")).current_dir(&folder).output().unwrap();
        let errors = String::from_utf8(output.stderr).unwrap();
        assert_matches!(output.status.code(), Some(0 | 1), "{command}: {errors}");
        // `rules` says that the list has no sizes to store.
        assert_eq!(errors.is_empty(), command != "rules", "{command}: {errors}");
    }
}

#[test]
fn rules_names_each_option_that_it_does_not_store() {
    let output = meta0("rules --timeout 5s").assert().code(0).get_output().clone();
    assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap(), json!({}));
    assert!(String::from_utf8(output.stderr).unwrap().contains("--timeout"));
}
