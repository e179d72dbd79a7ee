//! All commands and the library agree on plan and verdict.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::review::{Review, Wish};
use meta0::{BootstrapOptions, Level, MinDist, PrefixMapping, Rules, Topology};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::hints::{report, rules_file, text};
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{digits, filled, short_json, topology};

const CONFIRM: &str = "--missing place --unknown evacuate --coarser split --dead leave";

/// A bootstrapped cluster of two or three sites, in which hosts have joined or are down.
pub(super) fn grown(seed: u64) -> Instance {
    let mut rng = StdRng::seed_from_u64(seed);
    let sites = rng.random_range(2..=3);
    let (old, new) = (rng.random_range(6..=10), rng.random_range(0..=2));
    let host = |at: u32| {
        let site = if at < 6 { at % sites } else { rng.random_range(0..sites) };
        format!("n{at}=s{site}.r{}.h{}.v{at}", rng.random_range(0..2), at % 6)
    };
    let hosts = (0..).map(host).take(old + new).collect_vec();
    let rules = Rules::new([3, 3, 5][rng.random_range(0..3)]).unwrap();
    let rules = if rng.random() { rules.min_dist(MinDist::HOST) } else { rules };
    let options = BootstrapOptions::new(rules).seed(seed);
    let mapping = PrefixMapping::bootstrap(&topology(&hosts[..old].join(" ")), digits(1), &options);
    let down = ["s1", "n0"].get(rng.random_range(0..6));
    Instance::new(
        topology(&hosts.join(" ")).with_down_named(down).unwrap(),
        mapping.unwrap(),
        rules,
    )
}

/// The levels at which the loss of one domain stops a base. All services count as up. `None` if a
/// base has unlisted services, or none.
pub(super) fn fatal_levels(mapping: &PrefixMapping, cluster: &Topology) -> Option<Vec<Level>> {
    let mut fatal = Vec::new();
    for ((_, row), level) in mapping.iter().cartesian_product(Level::ALL) {
        let services: Vec<_> =
            row.map(|name| cluster.find(name)).unique().collect::<Option<_>>()?;
        let counts = services.iter().map(|&it| cluster.domain_of(level, it)).counts();
        fatal.extend((2 * counts.into_values().max()? >= services.len()).then_some(level));
    }
    Some(fatal)
}

/// The files of an instance.
struct Files<'a> {
    folder: &'a Path,
    rules: Value,
    instance: &'a Instance,
}

impl<'a> Files<'a> {
    fn new(folder: &'a Path, instance: &'a Instance) -> Self {
        let mut rules = rules_file(instance);
        rules["digits"] = json!(instance.mapping.digits());
        rules["tolerance"] = json!(instance.tolerance);
        fs::write(folder.join("r.json"), rules.to_string()).unwrap();
        fs::write(folder.join("s.json"), json!(instance.topology.services()).to_string()).unwrap();
        fs::write(folder.join("m.json"), short_json(&instance.mapping)).unwrap();
        Self { folder, rules, instance }
    }

    fn setup(&self) -> Option<Setup> {
        let read = |name| fs::read_to_string(self.folder.join(name)).unwrap();
        let file: RulesFile = serde_json::from_value(self.rules.clone()).unwrap();
        file.apply(&read("s.json"), &read("m.json")).ok()
    }

    fn line(command: &str) -> String {
        format!("{command} --services s.json --mapping m.json --rules r.json {CONFIRM}")
    }

    fn report(&self, command: &str) -> Value {
        report(self.folder, &Self::line(command))
    }

    /// A command and a round of a scenario write the plan of the library, and have its verdict.
    fn assert_plans(&self, command: &str, round: &Value, review: Option<&Review>) {
        let said = self.report(&format!("{command} --plan p.json"));
        let Some(review) = review else { return assert!(said["error"].is_object(), "{command}") };
        let story = json!({"services": "s.json", "mapping": "m.json", "rules": "r.json", "rounds": [round]});
        fs::write(self.folder.join("story.json"), story.to_string()).unwrap();
        _ = fs::remove_dir_all(self.folder.join("d"));
        let played = report(self.folder, &format!("scenario story.json --plans d {CONFIRM}"));
        for (said, file) in [(&said, "p.json"), (&played["rounds"][0], "d/round-01-1.json")] {
            assert_eq!(
                said["verdict"],
                json!(review.verdict),
                "{command}: {file}: {}",
                played["error"]
            );
            let plan = fs::read_to_string(self.folder.join(file)).unwrap();
            assert_eq!(plan.trim_end(), review.plan.to_json().trim_end(), "{command}: {file}");
        }
        assert_eq!(said["drawbacks"], json!(review.drawbacks), "{command}");
        let Instance { mapping, topology, .. } = self.instance;
        let printed = text(self.folder, &Self::line(command));
        let warnings = printed.lines().filter(|line| line.starts_with("warning: ")).join("\n");
        assert!(
            review.drawbacks.iter().all(|drawback| !drawback.is_warning)
                || !printed.starts_with("OK: "),
            "{printed}"
        );
        if let [Some(was), Some(is)] = [mapping, &review.after].map(|it| fatal_levels(it, topology))
        {
            let is_worse = is.iter().any(|level| !was.contains(level));
            assert!(!is_worse || warnings.contains("(none before)"), "{command}: {printed}");
        }
        let blocked = review.plan.bases_without_steps(mapping, topology).unwrap();
        assert_eq!(
            warnings.contains("have to wait"),
            !blocked.is_empty(),
            "{command}: {blocked:?}"
        );
    }

    /// The questions answer with the plan of a rebalance.
    fn assert_questions(&self, setup: &Setup, review: &Review) {
        assert_eq!(setup.rebalance().unwrap(), review.plan);
        let compared = self.report("compare --from-rules r.json");
        let grown = &self.report("grow x.x.x.x")["rounds"][0];
        for said in [&compared["from"], &compared["to"], grown] {
            assert_result(&said["moves"], &said["report"], review);
        }
        assert_eq!(grown["verdict"], json!(review.verdict));
        assert_eq!(compared["finding"] == "ok", grown["verdict"] == "ok");
        if let Some(base) = review.plan.changed_bases().next() {
            let changes = review.plan.changes().filter(|it| it.base == base).collect_vec();
            assert_eq!(
                self.report(&format!("explain {}", base.first_prefix()))["changes"],
                json!(changes)
            );
        }
        let ways = self.report("outlive 1 host")["ways"].take();
        for way in ways.as_array().into_iter().flatten().filter(|it| it["additions"] == json!([])) {
            let mut other = setup.clone();
            other.options =
                other.options.rules(serde_json::from_value(way["rules"].clone()).unwrap());
            assert_result(
                &way["moves"],
                &way["report"],
                &other.review(&Wish::rebalance()).unwrap(),
            );
        }
    }
}

#[track_caller]
fn assert_result(moves: &Value, check: &Value, review: &Review) {
    let facts = |it: &Value| {
        let loads =
            it["services"].as_array().unwrap().iter().map(|it| it["load"].as_u64().unwrap());
        (loads.collect_vec(), it["tolerated"].clone())
    };
    assert_eq!(*moves, review.plan.moves());
    assert_eq!(facts(check), facts(&json!(review.safety.check_after)));
}

#[test]
fn all_commands_and_the_library_agree() {
    let (folder, mut improved) = (tempfile::tempdir().unwrap(), 0);
    let mut test = |instance: Instance, seed: u64| {
        let files = Files::new(folder.path(), &instance);
        let Some(setup) = files.setup() else {
            return assert!(files.report("rebalance")["error"].is_object());
        };
        let all = instance.topology.services();
        let [old, new] =
            [3, 11].map(|it| all[usize::try_from(seed / it).unwrap() % all.len()].address());
        let review = setup.review(&Wish::rebalance()).ok();
        files.assert_plans("rebalance", &json!({"rebalance": true}), review.as_ref());
        if let Some(review) = review {
            files.assert_questions(&setup, &review);
            let plain = setup.mapping.rebalance(&setup.topology, &setup.options).unwrap();
            improved += usize::from(plain != review.plan);
        }
        let (command, round, wish) = if seed.is_multiple_of(2) {
            (
                format!("decommission {old}"),
                json!({"decommission": [old]}),
                Wish::decommission([old]),
            )
        } else {
            (
                format!("replace {old} {new}"),
                json!({"replace": [[old, new]]}),
                Wish::replace([[old, new]], false),
            )
        };
        files.assert_plans(&command, &round, setup.review(&wish).ok().as_ref());
        let [lost, down] =
            ["lose", "rebalance --down"].map(|it| files.report(&format!("{it} {old}")));
        assert_eq!(lost["repair"], down["verdict"], "{old}");
        for key in ["/moves", "/drawbacks", "/advice", "/after/tolerated"] {
            assert_eq!(lost.pointer(key), down.pointer(key), "{old}: {key}");
        }
    };
    for_all(150, instances(Size::SMALL), &mut test);
    for_all(150, satisfiable(Size::TINY), |_, seed| test(grown(seed), seed));
    // A low maximum in one site raises the share of the other a little above one replica of each base.
    let hosts =
        (0..9).map(|at| format!("{0}{at}={0}.r.h{at}.v", if at < 6 { 'm' } else { 'b' })).join(" ");
    let (cluster, rules) = (topology(&hosts.replace("h0.v", "h0.v<3")), Rules::default());
    let harmed = (0..200).filter_map(|seed| {
        let options = BootstrapOptions::new(rules).seed(seed);
        let mapping = PrefixMapping::bootstrap(&topology(&hosts), digits(1), &options).unwrap();
        let options = meta0::RebalanceOptions::new(rules);
        let safety =
            mapping.rebalance(&cluster, &options).unwrap().safety(&mapping, &cluster, &options);
        (!safety.unwrap().is_kept()).then(|| (Instance::new(cluster.clone(), mapping, rules), seed))
    });
    harmed.take(crate::depth::pick(1, 10)).for_each(|(instance, seed)| test(instance, seed));
    assert!(improved > 0);
}

#[test]
fn a_setup_has_the_mistakes_of_the_program() {
    let services = json!(topology("a=h1.v b=h2.v c=h3.v!down d=h4.v!down").services()).to_string();
    let mapping = filled(1, &["a", "b"], "0: c d").to_json();
    for (rules, kinds) in [
        (json!({"digits": 1}), "other_replicas dead_bases"),
        (json!({"digits": 1, "replicas": 1}), "dead_bases"),
        (json!({"digits": 1, "replicas": 2, "held_bases": ["0"]}), ""),
    ] {
        let setup = serde_json::from_value::<RulesFile>(rules).unwrap().apply(&services, &mapping);
        let review = setup.unwrap().review(&Wish::rebalance());
        let mistakes = json!(review.map_or_else(|it| it.mistakes, |it| it.mistakes));
        assert_eq!(
            mistakes.as_array().unwrap().iter().filter_map(|it| it["kind"].as_str()).join(" "),
            kinds
        );
    }
}
