//! Hints, followed word for word on random clusters.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use meta0::{Level, Service};
use serde_json::{Value, json};

use super::meta0;
use super::nights::night;
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::filled;

/// The options that can be given several times. Any other replaces its former value.
const REPEATED: [&str; 3] = ["--max-load", "--hold", "--drain"];

/// The JSON report of a command.
pub(super) fn report(folder: &Path, command: &str) -> Value {
    let output = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {output:?}"))
}

/// A command for each alternative that a hint names.
pub(super) fn follow(command: &str, hint: &str) -> Vec<String> {
    if let Some((_, rest)) = hint.split_once("leave out ") {
        let option = rest.split(':').next().unwrap();
        return vec![command.split(" --").filter(|it| !it.starts_with(&option[2..])).join(" --")];
    }
    let with = |command: String, (option, value): (&str, &str)| {
        let mut words = command.split_whitespace().collect_vec();
        match words.iter().position(|word| *word == option && !REPEATED.contains(word)) {
            Some(at) => words[at + 1] = value,
            None if option == "--location-from-address" => words.push(option),
            None => words.extend([option, value]),
        }
        words.join(" ").replace('\'', "")
    };
    let alternative = |text: &str| {
        let options = text
            .split([' ', '`'])
            .tuple_windows()
            .filter(|it: &(&str, &str)| it.0.starts_with("--"));
        let start = if text.contains("`meta0 rebalance") {
            format!("rebalance --services{}", command.split_once("--services").unwrap().1)
        } else {
            command.to_owned()
        };
        options.fold(start, with)
    };
    hint.split(", ").filter(|text| text.contains("--")).map(alternative).collect()
}

/// Writes the files of an instance, and returns a command that is likely to be refused.
fn command(instance: &Instance, seed: u64, folder: &Path) -> String {
    let Instance { topology, mapping, rules, .. } = instance;
    let mut file = json!(rules);
    // A rules file has no name for the domain of services without a level.
    topology
        .at_most()
        .filter(|(name, _)| *name != "-")
        .for_each(|(name, cap)| file["at_most"][name] = json!(cap));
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
    fs::write(folder.join("m.json"), mapping.to_json()).unwrap();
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
        "{command} {input} --mapping m.json --missing place --unknown evacuate --dead recreate --replicas {}",
        rules.replicas()
    )
}

#[test]
fn a_hint_that_is_followed_ends_its_refusal() {
    let (folder, mut followed) = (tempfile::tempdir().unwrap(), 0);
    let mut test = |instance: Instance, seed| {
        let command = command(&instance, seed, folder.path());
        let first = report(folder.path(), &command);
        let mut after = |hint: Option<&str>, is_ended: &dyn Fn(&Value) -> bool| {
            for next in follow(&command, hint.unwrap_or_default()) {
                let second = report(folder.path(), &next);
                assert!(is_ended(&second), "{command}\n{hint:?}\n{next}\n{}", second["error"]);
                followed += 1;
            }
        };
        let error = &first["error"];
        if error["kind"] == "impossible" {
            after(error["hint"].as_str(), &|it| {
                it["error"] != *error && it["error"]["kind"] != "usage"
            });
        }
        for note in first["notes"].as_array().into_iter().flatten() {
            if ["limit", "drain", "vital_site"].contains(&note["about"].as_str().unwrap()) {
                after(note["hint"].as_str(), &|it| {
                    it["error"].is_null()
                        && it["notes"].as_array().is_none_or(|it| !it.contains(note))
                });
            }
        }
        let caps =
            first["losses"]["kept_by"]["at_most"].as_str().map(|it| format!("--at-most {it}"));
        after(caps.as_deref(), &|it| it["error"].is_null() && it["losses"] != first["losses"]);
    };
    for_all(300, instances(Size::SMALL), &mut test);
    for_all(700, satisfiable(Size::SMALL), test);
    assert_if_deep!(followed > 200, "{followed}");
}

#[test]
fn the_first_hint_of_a_refusal_leads_to_a_plan() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v";
    let (folder, input) = night(services, &filled(1, &["a", "b", "c"], ""));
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
