//! Hints, followed word for word on random clusters.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use meta0::{Level, PrefixMapping, Service};
use serde_json::{Value, json};

use super::agreement::{fatal_levels, grown};
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{filled, short_json};
use crate::program::{cluster_files, meta0};

/// The JSON report of a command.
pub(super) fn report(folder: &Path, command: &str) -> Value {
    let output = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {output:?}"))
}

/// The text report of a command, or its error.
pub(super) fn text(folder: &Path, command: &str) -> String {
    let output = meta0(command).current_dir(folder).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// The options without a value that a hint can name.
const FLAGS: [&str; 4] = ["--only", "--spread", "--spread=false", "--location-from-address"];

/// The hints of a note or an error that only change the command, each with the lines below it.
fn alternatives(hints: &str) -> Vec<String> {
    let hints = hints.replace("\n  ", "; ");
    let changes_command = |hint: &&str| {
        let is_about_options = ["--", "`meta0 rebalance", "leave out --", "not advised: --"]
            .iter()
            .any(|start| hint.starts_with(start));
        is_about_options && !hint.contains("unlock") && !hint.contains("to try it first")
    };
    hints.lines().filter(changes_command).map(str::to_owned).collect()
}

/// A command for each alternative of some hints. It appends their options, and removes only those
/// that a hint says to leave out.
pub(super) fn follow(command: &str, hints: &str) -> Vec<String> {
    let alternative = |hint: String| {
        let mut parts = command.split(" --").map(str::to_owned).collect_vec();
        if hint.contains("`meta0 rebalance") {
            "rebalance".clone_into(&mut parts[0]);
            parts.retain(|part| part != "only");
        }
        let mut is_left_out = false;
        let first_line = hint.split("; ").next().unwrap();
        let words = first_line.split([' ', '`']).map(|word| word.trim_end_matches([',', '.']));
        for (word, value) in words.chain([""]).tuple_windows() {
            match word.strip_prefix("--") {
                None if word == "out" || word == "add" => is_left_out = word == "out",
                None => {}
                Some(option) if is_left_out => {
                    parts.retain(|part| part.split(' ').next() != Some(option));
                }
                Some(option) if FLAGS.contains(&word) => parts.push(option.to_owned()),
                Some(option) => parts.push(format!("{option} {value}")),
            }
        }
        parts.join(" --").replace('\'', "")
    };
    alternatives(hints).into_iter().map(alternative).collect()
}

pub(super) fn rules_file(Instance { topology, rules, .. }: &Instance) -> Value {
    let mut file = json!(rules);
    // A rules file has no name for the domain of services without a level.
    let named = topology.at_most().filter(|(name, _)| *name != "-");
    named.for_each(|(name, cap)| file["at_most"][name] = json!(cap));
    file
}

/// Writes the files of an instance, and returns a command that is likely to have hints. The
/// services get these `weights` in turn.
fn command(instance: &Instance, seed: u64, weights: &[f64], folder: &Path) -> String {
    let (Instance { topology, mapping, rules, .. }, mut file) = (instance, rules_file(instance));
    let some = |step: u64| -> &Service {
        &topology.services()[usize::try_from(seed / step).unwrap() % topology.services().len()]
    };
    let (old, new, site) =
        (some(3).address(), some(11).address(), some(13).location().token(Level::Site));
    if seed.is_multiple_of(3) {
        file["max_load"] = json!({"*": 4 + seed % 13, site.unwrap_or(new): 1 + seed % 11});
    }
    for (service, weight) in topology.services().iter().zip(weights.iter().cycle()) {
        file["weight"][service.address()] = json!(weight);
    }
    fs::write(folder.join("r.json"), file.to_string()).unwrap();
    fs::write(folder.join("s.json"), json!(topology.services()).to_string()).unwrap();
    fs::write(folder.join("m.json"), short_json(mapping)).unwrap();
    let input = format!("--services s.json --rules r.json --digits {}", mapping.digits());
    let command = match seed % 7 {
        0 => return format!("bootstrap --hold {old} {input}"),
        1 => format!("decommission {old}"),
        2 => format!("replace {old} {new} --only"),
        3 => format!("rebalance --drain {old} --keep-tolerance"),
        4 => format!("rebalance --down {}", site.unwrap_or(old)),
        5 => "rebalance --max-moves 1".to_owned(),
        _ => format!("rebalance --drain {old} --max-load {new}=3"),
    };
    format!(
        "{command} {input} --mapping m.json --missing place --unknown evacuate --coarser split --dead recreate --replicas {}",
        rules.replicas()
    )
}

/// The report of a command, and the levels at which a loss stops bases only after its plan.
fn outcome(folder: &Path, command: &str, instance: &Instance) -> (Value, Vec<Level>) {
    let Instance { mapping, topology, .. } = instance;
    let said = report(folder, &format!("{command} -o new.json"));
    let fatal = || {
        let json = fs::read(folder.join("new.json")).ok().filter(|_| said["moves"].is_u64())?;
        let mut fatal =
            fatal_levels(&PrefixMapping::from_json(json, mapping.digits()).unwrap(), topology)?;
        let before = fatal_levels(mapping, topology)?;
        fatal.retain(|level| !before.contains(level));
        Some(fatal)
    };
    let fatal = fatal().unwrap_or_default();
    (said, fatal)
}

/// Whether the report after a hint shows what the hint has promised.
fn is_kept(hint: &str, first: &Value, second: &Value) -> bool {
    let hint = hint.split("; ").next().unwrap();
    let price = hint.split(", with ").nth(1).unwrap().trim_start_matches("the same ");
    let moves: u64 = price.split(' ').next().unwrap().parse().unwrap();
    let is_bound = price.split([',', ';']).next().unwrap().contains(" in all");
    let [was, is] = [first, second].map(|it| &it["after"]);
    let is_less = |key: &str| is["breaches"][key].as_u64() < was["breaches"][key].as_u64();
    let drawbacks = |it: &Value| {
        it["drawbacks"].as_array().unwrap().iter().map(|it| it["text"].clone()).collect_vec()
    };
    let problems = |it: &Value| {
        let kinds = it["breaches"].as_object().unwrap();
        (
            kinds.values().filter_map(Value::as_u64).sum::<u64>(),
            it["outside_band"].as_u64().unwrap_or(u64::MAX),
            it["domains_outside_band"].as_u64().unwrap_or(u64::MAX),
        )
    };
    let promises = [
        ("harmless", drawbacks(first).iter().any(|text| !drawbacks(second).contains(text))),
        ("prevents the crowding", second["crowding"]["bases"].as_u64().unwrap_or(0) == 0),
        (
            "from destroying data",
            drawbacks(first).iter().any(|text| !drawbacks(second).contains(text)),
        ),
        ("restores", is_less("without_quorum")),
        ("allows the first", second["waves"] != 0),
        ("on different hosts", second["min_dist"] == 2 && is["outside_band"] == 0),
        ("same load", is["outside_band"] == 0),
        ("repairs more", problems(is) < problems(was)),
    ];
    second[if is_bound { "lower_bound" } else { "moves" }] == moves
        && promises.iter().all(|(words, is_kept)| *is_kept || !hint.contains(words))
}

#[test]
fn a_hint_that_is_followed_does_what_it_says() {
    follow_all_hints(&[]);
}

#[test]
fn a_hint_does_what_it_says_with_decimal_weights() {
    follow_all_hints(&[1.82, 3.64, 7.28, 0.5]);
}

fn follow_all_hints(weights: &[f64]) {
    let (folder, mut followed) = (tempfile::tempdir().unwrap(), 0);
    let mut test = |instance: Instance, seed| {
        let (folder, command) = (folder.path(), command(&instance, seed, weights, folder.path()));
        let (first, fatal) = outcome(folder, &command, &instance);
        let mut after = |hint: &str, is_kept: &dyn Fn(&Value) -> bool| {
            let next = &follow(&command, hint)[0];
            let (second, now) = outcome(folder, next, &instance);
            let story = || format!("{command}\n{hint}\n{next}\n{}", text(folder, next));
            assert!(is_kept(&second), "{}", story());
            assert!(
                hint.contains("less safe") || now.iter().all(|it| fatal.contains(it)),
                "{}",
                story()
            );
            followed += 1;
        };
        let error = &first["error"];
        for way in error["hint"]
            .as_str()
            .filter(|_| error["kind"] == "impossible")
            .into_iter()
            .flat_map(alternatives)
        {
            after(&way, &|second| second["error"].is_null());
        }
        let notes = first["notes"].as_array().into_iter().flatten();
        let hints = notes.clone().filter_map(|note| note["hint"].as_str()).flat_map(alternatives);
        for hint in hints.filter(|hint| hint.contains(", with ")) {
            after(&hint, &|second| second["error"].is_null() && is_kept(&hint, &first, second));
        }
        for note in notes
            .filter(|it| ["limit", "drain", "vital_site"].contains(&it["about"].as_str().unwrap()))
        {
            let is_gone = |it: &Value| {
                it["error"].is_null() && it["notes"].as_array().is_none_or(|it| !it.contains(note))
            };
            after(note["hint"].as_str().unwrap(), &is_gone);
        }
    };
    for_all(300, instances(Size::SMALL), &mut test);
    for_all(700, satisfiable(Size::SMALL), &mut test);
    for_all(400, satisfiable(Size::TINY), |_, seed| test(grown(seed), seed));
    assert_if_deep!(followed > 500, "{followed}");
}

#[test]
fn the_first_hint_of_a_refusal_leads_to_a_plan() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v";
    let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    for (command, option) in [
        ("decommission a --max-load 16 --max-load h4=10", "--max-load h4=16"),
        ("replace a d --only --max-load h4=10", "--max-load h4=16"),
        ("rebalance --drain a --keep-tolerance --max-load 9", "--max-load 16"),
        ("rebalance --drain a --down z --at-most site=1", "--hold z"),
    ] {
        let command = format!("{command} {input}");
        let error = &report(folder.path(), &command)["error"];
        assert_eq!(error["kind"], "impossible", "{command}");
        let next = &follow(&command, error["hint"].as_str().unwrap())[0];
        let plan = report(folder.path(), next);
        assert!(next.ends_with(option) && plan["moves"] == 16 && plan["minimal"] == true, "{next}");
    }
}
