//! Each objection of `--strict` has a hint that ends it, or says that no option does.

use std::collections::BTreeSet;
use std::path::Path;

use itertools::Itertools;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use super::follow::follow;
use super::run::{notes, report, write_cluster};
use crate::instance::{Instance, seeds};
use crate::notation::{digits, topology};
use crate::{depth, figures};

/// Three racks or sites of unequal sizes, and a command that is likely to have an objection.
fn draw(seed: u64) -> (Instance, String) {
    let rng = &mut StdRng::seed_from_u64(seed);
    let sizes = [rng.random_range(3..=6), rng.random_range(2..=4), rng.random_range(1..=2)];
    let has_sites = rng.random_bool(0.3);
    let hosts = sizes
        .iter()
        .enumerate()
        .flat_map(|(domain, &size)| (0..size).map(move |host| (domain, host)));
    let service = |(domain, host)| {
        let rack =
            if has_sites { format!("d{domain}.r{}", host % 2) } else { format!("d{domain}") };
        format!("a{domain}{host}={rack}.h{domain}{host}.v")
    };
    let cluster = topology(&hosts.map(service).join(" "));
    let options = meta0::BootstrapOptions::default();
    let mapping = meta0::PrefixMapping::bootstrap(&cluster, digits(1), &options).unwrap();

    let level = if has_sites { "site" } else { "rack" };
    let commands = [
        "rebalance --down a20",
        "rebalance --down a00 --drain d2",
        "rebalance --down d1",
        "rebalance --drain a20",
        "decommission a20",
        "decommission a10 --down a00",
    ];
    let loose = format!(" --at-most {level}=2");
    let limits = ["", "", &loose, " --max-load 13", " --hold a11", " --level host"];
    let command = format!("{}{}", commands.choose(rng).unwrap(), limits.choose(rng).unwrap());
    let instance = Instance::new(cluster, mapping, meta0::Rules::default());
    (instance, format!("{command} --services s.json --mapping m.json --digits 1 --strict"))
}

/// The hints below the objections of a report, and below its note about `--strict`.
fn hints_of(answer: &Value) -> Vec<&str> {
    let is_objection = |note: &&Value| note["severity"] != "note" || note["about"] == "strict";
    notes(answer).iter().filter(is_objection).filter_map(|note| note["hint"].as_str()).collect()
}

#[derive(Default)]
struct Walk {
    /// The commands that have led to the present one.
    path: Vec<String>,
    done: BTreeSet<String>,
    repairs: u32,
    ended_by_options: u32,
}

impl Walk {
    /// Follows each hint of a command, and of the commands that these lead to.
    fn visit(&mut self, folder: &Path, command: &str) {
        if !self.done.insert(command.to_owned()) {
            return;
        }
        let answer = report(folder, command);
        if answer["ok"] == true {
            self.ended_by_options +=
                u32::from(command.contains("--strict") && !self.path.is_empty());
            return;
        }
        // Only a first command may have no plan. A hint has been planned.
        if answer["error"].is_object() {
            return assert!(self.path.is_empty(), "{:?}: {command}", self.path);
        }
        for warning in notes(&answer).iter().filter(|note| note["severity"] == "warning") {
            assert!(warning["hint"].is_string(), "{command}: {warning}");
        }

        let plan = format!("{} {} {}", answer["command"], answer["at_most"], answer["stated_caps"]);
        let state = format!("{plan} {} {} {}", answer["held"], answer["drained"], answer["after"]);
        assert!(!self.path.contains(&state), "{command} returns to an earlier command");
        self.path.push(state);
        let next =
            hints_of(&answer).into_iter().flat_map(|hints| follow(command, hints)).collect_vec();
        assert!(!next.is_empty(), "{command}: {answer}");
        for next in next {
            if next.starts_with("decommission") && command.starts_with("rebalance") {
                assert_eq!(report(folder, &next)["ok"], true, "{next}");
                self.repairs += 1;
            }
            self.visit(folder, &next);
        }
        self.path.pop();
    }
}

#[test]
fn following_the_hints_reaches_status_0_and_never_returns() {
    let folder = tempfile::tempdir().unwrap();
    let mut walk = Walk::default();
    for seed in seeds(depth::pick(25, 600)) {
        let (instance, command) = draw(seed);
        write_cluster(folder.path(), &instance);
        walk.done.clear();
        walk.visit(folder.path(), &command);
    }
    figures::coverage("repairs", walk.repairs);
    figures::coverage("ended by options", walk.ended_by_options);
}
