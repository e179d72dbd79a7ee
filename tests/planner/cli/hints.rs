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

/// The options that can be given several times. Any other replaces its former value.
const REPEATED: [&str; 3] = ["--max-load", "--hold", "--drain"];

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

/// The parts of a hint that name options, and need no other list of services.
fn alternatives(hint: &str) -> impl Iterator<Item = &str> {
    let parts = hint.split(", ").flat_map(|it| it.split(". O"));
    parts.filter(|text| text.contains("--") && !text.contains("unlock"))
}

/// A command for each alternative that a hint names.
pub(super) fn follow(command: &str, hint: &str) -> Vec<String> {
    let alternative = |text: &str| {
        let mut parts = command.split(" --").map(str::to_owned).collect_vec();
        if text.contains("`meta0 rebalance") {
            "rebalance".clone_into(&mut parts[0]);
            parts.retain(|it| it != "only");
        }
        let words = [""].into_iter().chain(text.split([' ', '`'])).chain([""]);
        for (before, word, value) in words.tuple_windows() {
            let Some(option) = word.strip_prefix("--") else { continue };
            if before == "out" || !REPEATED.contains(&word) {
                parts.retain(|it| it.split([' ', '=']).next() != option.split('=').next());
            }
            let is_flag =
                ["only", "spread", "spread=false", "location-from-address"].contains(&option);
            let part = if is_flag { option.to_owned() } else { format!("{option} {value}") };
            parts.extend((before != "out").then_some(part));
        }
        parts.join(" --").replace('\'', "")
    };
    alternatives(hint).map(alternative).collect()
}

pub(super) fn rules_file(Instance { topology, rules, .. }: &Instance) -> Value {
    let mut file = json!(rules);
    // A rules file has no name for the domain of services without a level.
    let named = topology.at_most().filter(|(name, _)| *name != "-");
    named.for_each(|(name, cap)| file["at_most"][name] = json!(cap));
    file
}

/// Writes the files of an instance, and returns a command that is likely to have hints.
fn command(instance: &Instance, seed: u64, folder: &Path) -> String {
    let (Instance { topology, mapping, rules, .. }, mut file) = (instance, rules_file(instance));
    let some = |step: u64| -> &Service {
        &topology.services()[usize::try_from(seed / step).unwrap() % topology.services().len()]
    };
    let (old, new, site) =
        (some(3).address(), some(11).address(), some(13).location().token(Level::Site));
    if seed.is_multiple_of(3) {
        file["max_load"] = json!({"*": 4 + seed % 13, site.unwrap_or(new): 1 + seed % 11});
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
        )
    };
    let promises = [
        ("prevents this,", drawbacks(first).iter().any(|it| !drawbacks(second).contains(it))),
        ("prevents this for", first["losses"]["levels"] != second["losses"]["levels"]),
        ("loss of data", second["crowding"]["confined"].is_null()),
        ("restores", is_less("without_quorum")),
        ("allows the first", second["waves"] != 0),
        ("requires different hosts", second["min_dist"] == 2 && is["outside_band"] == 0),
        ("same load", is["outside_band"] == 0),
        ("repairs more", problems(is) < problems(was)),
    ];
    second[if is_bound { "lower_bound" } else { "moves" }] == moves
        && promises.iter().all(|(words, is_kept)| *is_kept || !hint.contains(words))
}

#[test]
fn a_hint_that_is_followed_does_what_it_says() {
    let (folder, mut followed) = (tempfile::tempdir().unwrap(), 0);
    let mut test = |instance: Instance, seed| {
        let (folder, command) = (folder.path(), command(&instance, seed, folder.path()));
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
            after(way, &|it| it["error"].is_null());
        }
        let (text, notes) =
            (text(folder, &command), first["notes"].as_array().into_iter().flatten());
        let hints = text.lines().filter_map(|line| line.strip_prefix("hint: "));
        let hints = hints.chain(notes.clone().filter_map(|it| it["hint"].as_str())).unique();
        for hint in hints.filter(|it| it.starts_with(['-', '`']) && it.contains(", with ")) {
            after(hint, &|it| it["error"].is_null() && is_kept(hint, &first, it));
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
