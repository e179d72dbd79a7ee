//! A random command with its input files, and the calls of the library that answer it.

use std::hint::black_box;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::parts::ServicesOf;
use meta0::questions::{LossOptions, Round, Scenario};
use meta0::review::Wish;
use meta0::{
    Base, BootstrapOptions, DeadBases, Digits, Level, MissingLocation, PrefixMapping, Topology,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::cluster::{Cluster, Host};

/// Hosts change more often than racks, and racks more often than sites.
const LEVELS: [Level; 6] =
    [Level::Host, Level::Host, Level::Host, Level::Rack, Level::Rack, Level::Site];

#[derive(Debug, Clone)]
enum Question {
    Rebalance {
        max_moves: Option<usize>,
        max_moves_per_base: Option<usize>,
    },
    Outlive {
        losses: u16,
        level: Level,
    },
    Lose {
        domain: String,
    },
    /// One step that adds a host.
    Grow {
        host: Host,
    },
    Check,
    /// The rules of the file are the old ones.
    Compare {
        replicas: u16,
    },
}

const PLAIN: Question = Question::Rebalance { max_moves: None, max_moves_per_base: None };

/// A command of the program, with the JSON of its input files.
#[derive(Debug, Clone)]
pub(crate) struct Command {
    pub(crate) services: String,
    pub(crate) mapping: String,
    pub(crate) rules: Value,
    question: Question,
}

/// How the mapping of a case was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Start {
    Bootstrap,
    /// Each base has random services.
    Random,
    /// Each base has neighbours in the sorted list of services.
    Neighbours,
}

impl Start {
    /// Changes a bootstrap to a mapping of this kind with the same services.
    fn change(self, first: &PrefixMapping, random: &mut StdRng) -> PrefixMapping {
        let names = first.names().collect_vec();
        let row = |(base, services): (Base, ServicesOf<'_>)| {
            let row = match self {
                Self::Bootstrap => services.map(str::to_owned).collect_vec(),
                Self::Random => {
                    names.sample(random, services.len()).map(|&name| name.to_owned()).collect()
                }
                Self::Neighbours => {
                    let places = (base.index()..).take(services.len());
                    places.map(|place| names[place % names.len()].to_owned()).collect()
                }
            };
            (base, row)
        };
        PrefixMapping::from_rows(Digits::MAX, first.iter().map(row)).unwrap()
    }
}

/// A command, and the plain rebalance that it is compared with.
#[derive(Debug)]
pub(crate) struct Case {
    pub(crate) services: usize,
    pub(crate) start: Start,
    pub(crate) command: Command,
    /// One host joins the same cluster with its bootstrap.
    pub(crate) plain: Command,
}

impl Case {
    pub(crate) fn draw(seed: u64) -> Self {
        let random = &mut StdRng::seed_from_u64(seed);
        loop {
            let cluster = Cluster::draw(random);
            let rules = draw_rules(random);
            if let Some(mapping) = bootstrap(&cluster, &rules) {
                return Self::draw_for(cluster, &mapping, rules, random);
            }
        }
    }

    fn draw_for(
        mut cluster: Cluster,
        first: &PrefixMapping,
        rules: Value,
        random: &mut StdRng,
    ) -> Self {
        let mut larger = cluster.clone();
        larger.add_host(random);
        let plain = Command {
            services: larger.to_json(),
            mapping: first.to_json(),
            rules,
            question: PLAIN,
        };

        let mut rules = plain.rules.clone();
        change_cluster(&mut cluster, random);
        change_rules(&mut rules, &cluster, random);
        let question = draw_question(&cluster, random);
        let start = *[Start::Bootstrap, Start::Random, Start::Neighbours].choose(random).unwrap();
        let mapping = start.change(first, random).to_json();
        let command = Command { services: cluster.to_json(), mapping, rules, question };
        Self { services: cluster.services(), start, command, plain }
    }
}

/// The rules that the mapping keeps.
fn draw_rules(random: &mut StdRng) -> Value {
    json!({
        "replicas": ([2, 3, 3, 3, 3, 5].choose(random)),
        "min_dist": ([1, 2, 2, 3].choose(random)),
        "level": (["cluster", "cluster", "site", "site", "rack", "host"].choose(random)),
        "weight_from": "tag.size",
    })
}

/// A first mapping. `None` if the cluster can't satisfy the rules.
fn bootstrap(cluster: &Cluster, rules: &Value) -> Option<PrefixMapping> {
    let file: RulesFile = serde_json::from_value(rules.clone()).unwrap();
    let services = cluster.to_json();
    let listed = Topology::new(meta0::read_services(&services, MissingLocation::Refuse).unwrap());
    let first = listed.unwrap().services()[0].address().to_owned();
    // Only a setup reads the weights from the list, and it needs some mapping.
    let setup = file.apply(&services, &json!({"0000": [first]}).to_string()).unwrap();
    let options = BootstrapOptions::new(setup.options.get_rules());
    PrefixMapping::bootstrap(&setup.topology, Digits::MAX, &options).ok()
}

fn change_cluster(cluster: &mut Cluster, random: &mut StdRng) {
    if random.random_bool(0.5) {
        for _ in 0..random.random_range(1..=cluster.hosts.len().div_ceil(4)) {
            cluster.add_host(random);
        }
    }
    if random.random_bool(0.2) {
        let host = random.random_range(0..cluster.hosts.len());
        cluster.hosts[host].is_up = false;
    }
}

fn change_rules(rules: &mut Value, cluster: &Cluster, random: &mut StdRng) {
    for (key, chance) in [("drained", 0.4), ("held", 0.25)] {
        if random.random_bool(chance) {
            let level = *LEVELS.choose(random).unwrap();
            rules[key] = json!([cluster.any(level, random)]);
        }
    }
    if random.random_bool(0.4) {
        rules["tolerance"] = Value::from(*["1%", "5%", "10%", "30%"].choose(random).unwrap());
    }
    if random.random_bool(0.2) {
        let level = *["site", "rack"].choose(random).unwrap();
        rules["at_most"] = json!({level: random.random_range(1..=2)});
    }
    if random.random_bool(0.15) {
        rules["spread"] = json!(true);
    }
    if random.random_bool(0.3) {
        let replicas = usize::try_from(rules["replicas"].as_u64().unwrap()).unwrap();
        let mean_load = (Digits::MAX.count() * replicas).div_ceil(cluster.services());
        let percent = [100, 101, 103, 110, 130].choose(random).unwrap();
        rules["max_load"] = json!({"*": mean_load * percent / 100});
    }
}

fn draw_question(cluster: &Cluster, random: &mut StdRng) -> Question {
    let level = *LEVELS.choose(random).unwrap();
    match random.random_range(0..12) {
        0..3 => PLAIN,
        3..6 => {
            let max_moves = [100, 1_000, 4_000, 8_000, 15_000, 40_000].choose(random).copied();
            Question::Rebalance { max_moves, max_moves_per_base: None }
        }
        6 => Question::Rebalance { max_moves: None, max_moves_per_base: Some(1) },
        7 => Question::Outlive { losses: random.random_range(1..=2), level },
        8 => Question::Lose { domain: cluster.any(level, random) },
        9 => Question::Grow { host: cluster.clone().add_host(random) },
        10 => Question::Check,
        _ => Question::Compare { replicas: random.random_range(3..=5) },
    }
}

impl Command {
    /// Reads the input and answers the question, as the program does. A refusal is an answer too.
    pub(crate) fn run(&self) {
        let file: RulesFile = serde_json::from_value(self.rules.clone()).unwrap();
        let Ok(mut setup) = file.apply(&self.services, &self.mapping) else { return };
        match &self.question {
            Question::Rebalance { max_moves, max_moves_per_base } => {
                if let Some(moves) = *max_moves {
                    setup.options = setup.options.max_moves(moves);
                }
                if let Some(moves) = *max_moves_per_base {
                    setup.options = setup.options.max_moves_per_base(moves);
                }
                drop(black_box(setup.review(&Wish::rebalance())));
            }
            Question::Outlive { losses, level } => {
                let Setup { topology, mapping, options, .. } = &setup;
                drop(black_box(mapping.ways_to_outlive(topology, *level, *losses, options)));
            }
            Question::Lose { domain } => lose(setup, domain),
            Question::Grow { host } => grow(setup, host),
            Question::Check => drop(black_box(setup.review(&Wish::check()))),
            Question::Compare { replicas } => compare(&setup, *replicas),
        }
    }

    /// The row of the table that counts this command.
    pub(crate) fn kind(&self) -> &'static str {
        match self.question {
            Question::Rebalance { max_moves: None, max_moves_per_base: None } => {
                if self.rules.get("tolerance").is_some() { "tolerance" } else { "rebalance" }
            }
            Question::Rebalance { .. } => "limited",
            Question::Outlive { .. } => "outlive",
            Question::Lose { .. } => "lose",
            Question::Grow { .. } => "grow",
            Question::Check => "check",
            Question::Compare { .. } => "compare",
        }
    }

    /// The arguments of the program, without its input files.
    pub(crate) fn arguments(&self) -> String {
        match &self.question {
            Question::Rebalance { max_moves, max_moves_per_base } => {
                let total = max_moves.map(|moves| format!("--max-moves {moves}"));
                let each = max_moves_per_base.map(|moves| format!("--max-moves-per-base {moves}"));
                [Some("rebalance".to_owned()), total, each].into_iter().flatten().join(" ")
            }
            Question::Outlive { losses, level } => format!("outlive {losses} {level}"),
            Question::Lose { domain } => format!("lose {domain}"),
            Question::Grow { host } => {
                format!("grow '{}.d{{0..{}}}'", host.name(Level::Host), host.volumes - 1)
            }
            Question::Check => "check".to_owned(),
            Question::Compare { replicas } => format!("compare --replicas {replicas}"),
        }
    }
}

fn lose(setup: Setup, domain: &str) {
    let Setup { topology, mapping, options, .. } = setup;
    let failed = topology.select(domain);
    let loss = LossOptions::new(options.get_rules()).tolerance(options.get_tolerance());
    drop(black_box(mapping.lose(&topology, &failed, &loss.temporary())));
    let options = options.dead(DeadBases::Recreate);
    let repair = Setup::new(topology.with_down(&failed), mapping, options);
    drop(black_box(repair.review(&Wish::rebalance().without_advice())));
}

fn compare(old: &Setup, replicas: u16) {
    let mut new = old.clone();
    new.options = new.options.rules(old.options.get_rules().with_replicas(replicas).unwrap());
    if let Ok(review) = new.review(&Wish::rebalance()) {
        drop(black_box(old.compare(&review)));
    }
}

fn grow(setup: Setup, host: &Host) {
    let Setup { topology, mapping, options, .. } = setup;
    let mut scenario = Scenario::new(topology, mapping, options.get_rules())
        .tolerance(options.get_tolerance())
        .hold(options.get_hold());
    let locations = host.locations().map(|location| location.parse().unwrap());
    let round = Round::new().drain(options.get_drain()).imagine(locations).rebalance();
    drop(black_box(scenario.play(&round)));
}
