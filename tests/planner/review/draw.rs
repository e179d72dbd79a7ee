//! Random unequal clusters, each with its rules, its mapping and a wish.
//!
//! The mapping is the first one of an earlier cluster. Since then, services have joined, failed or
//! been locked, and the rules may have changed.

use std::num::{NonZeroU16, NonZeroU32};

use itertools::Itertools;
use meta0::files::{Caps, Degradation, RulesFile};
use meta0::review::Wish;
use meta0::rules::LoadLevel;
use meta0::{BootstrapOptions, Level, MinDist, PrefixMapping, Service, Strategy, Topology};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::scene::{Operation, Scene};
use crate::notation;

const MAX_SERVICES: usize = 14;

/// The scene with this seed.
pub(super) fn scene(seed: u64) -> Scene {
    let rng = &mut StdRng::seed_from_u64(seed);
    let operation = if rng.random_bool(0.25) {
        Operation::Rebalance
    } else {
        *Operation::ALL.choose(rng).unwrap()
    };
    let replicas = *[2, 3, 3, 3, 3, 4, 5, 5].choose(rng).unwrap();
    let services = draw_services(rng, usize::from(replicas) + 1);
    let mut rules = draw_rules(rng, replicas);
    let mapping = match operation {
        Operation::Bootstrap => PrefixMapping::new(rules.digits()),
        _ => draw_mapping(rng, &services, &rules),
    };
    let topology = Topology::new(draw_states(rng, services)).unwrap();
    add_exceptions(rng, &mut rules, &topology, &mapping);

    let has_limits = operation == Operation::Rebalance && rng.random_bool(0.3);
    let max_moves = rng.random_range(0..=mapping.num_bases());
    Scene {
        seed,
        wish: draw_wish(rng, operation, &topology, &mapping),
        max_moves: (has_limits && rng.random_bool(0.8)).then_some(max_moves),
        max_moves_per_base: (has_limits && rng.random_bool(0.3)).then_some(1),
        recreates_dead_bases: rng.random_bool(0.5),
        topology,
        mapping,
        rules,
        operation,
    }
}

/// Services in sites, racks and hosts of unequal sizes. No two domains have the same token.
fn draw_services(rng: &mut StdRng, at_least: usize) -> Vec<Service> {
    let count = rng.random_range(at_least..=MAX_SERVICES);
    let chance_of_new_site = *[0.0, 0.15, 0.3, 0.4].choose(rng).unwrap();
    let has_weights = rng.random_bool(0.4);

    let mut site = 0;
    let mut rack = 0;
    let mut host = 0;
    let mut services = Vec::new();
    for number in 0..count {
        let location = format!("dc{site}.r{rack}.h{host}.v{number}").parse().unwrap();
        let weight = if has_weights { rng.random_range(1..=4) } else { 1 };
        let service = Service::new(format!("s{number}"), location);
        services.push(service.with_weight(NonZeroU16::new(weight).unwrap()));

        let leaves_site = rng.random_bool(chance_of_new_site);
        let leaves_rack = leaves_site || rng.random_bool(0.3);
        let leaves_host = leaves_rack || rng.random_bool(0.6);
        site += usize::from(leaves_site);
        rack += usize::from(leaves_rack);
        host += usize::from(leaves_host);
    }
    services
}

fn draw_rules(rng: &mut StdRng, replicas: u16) -> RulesFile {
    let mut rules = RulesFile::default();
    rules.digits = Some(notation::digits(if rng.random_bool(0.1) { 2 } else { 1 }));
    rules.replicas = Some(replicas);
    rules.min_dist = MinDist::new(*[1, 1, 1, 1, 2, 2, 2, 3].choose(rng).unwrap());
    rules.spread = Some(rng.random_bool(0.15));
    if rng.random_bool(0.3) {
        rules.level = Level::ALL.choose(rng).copied().map(LoadLevel::Domains);
    }
    if rng.random_bool(0.4) {
        let count = rng.random_range(1..=3);
        let levels =
            [Level::Site, Level::Rack, Level::Host].sample(rng, count).copied().collect_vec();
        let caps = levels.into_iter().map(|level| (level, Some(rng.random_range(1..=replicas))));
        rules.at_most = Some(Caps { levels: caps.collect(), ..Caps::default() });
    }
    if replicas > 2 && rng.random_bool(0.08) {
        rules.degradation = Some(Degradation::Domains(1));
    }
    rules
}

/// The first mapping of most of the services, for these rules or for others.
fn draw_mapping(rng: &mut StdRng, services: &[Service], file: &RulesFile) -> PrefixMapping {
    let rules = file.rules().unwrap();
    // The loop repeats until the drawn services can satisfy the drawn rules.
    loop {
        let replicas =
            if rng.random_bool(0.08) { rng.random_range(2..=5) } else { rules.replicas() };
        let plain = notation::rules(replicas, 1);
        let earlier_rules = match rng.random_range(0..4) {
            0 => plain,
            1 => plain.level(*Level::ALL.choose(rng).unwrap()),
            _ => rules,
        };
        let earlier = services.iter().filter(|_| rng.random_bool(0.85)).cloned();
        let Ok(topology) = Topology::new(earlier) else { continue };
        let options = BootstrapOptions::new(earlier_rules);
        if let Ok(mapping) = PrefixMapping::bootstrap(&topology, file.digits(), &options) {
            return mapping;
        }
    }
}

/// The same services, of which some may be down, locked with the score 0, or put-locked.
fn draw_states(rng: &mut StdRng, services: Vec<Service>) -> Vec<Service> {
    let chance_of_down = *[0.0, 0.0, 0.1, 0.35].choose(rng).unwrap();
    let chance_of_lock = *[0.0, 0.0, 0.1].choose(rng).unwrap();
    let with_state = |service: Service| {
        if rng.random_bool(chance_of_down) {
            service.with_up(false)
        } else if rng.random_bool(chance_of_lock) {
            service.with_score(0)
        } else {
            service.with_put_locked(rng.random_bool(chance_of_lock / 2.0))
        }
    };
    services.into_iter().map(with_state).collect()
}

/// Adds the rules that name services, domains or bases.
fn add_exceptions(
    rng: &mut StdRng,
    rules: &mut RulesFile,
    topology: &Topology,
    mapping: &PrefixMapping,
) {
    let chosen = topology.services().sample(rng, 3).collect_vec();
    let [drained, held, capped] = chosen[..] else { panic!("a cluster has at least 3 services") };
    if rng.random_bool(0.25) {
        rules.drained.push(draw_name(rng, drained));
    }
    if rng.random_bool(0.15) {
        rules.held.push(held.address().to_owned());
    }
    if rng.random_bool(0.08) {
        let site = capped.location().token(Level::Site).unwrap();
        let cap = NonZeroU16::new(rng.random_range(1..=3)).unwrap();
        rules.at_most.get_or_insert_default().domains.insert(site.to_owned(), Some(cap));
    }
    if rng.random_bool(0.08) {
        let bases = u32::try_from(mapping.num_bases()).unwrap();
        let max_load = NonZeroU32::new(rng.random_range(bases / 4..bases)).unwrap();
        rules.max_load.insert("*".to_owned(), max_load);
    }
    if rng.random_bool(0.05) {
        rules.held_bases.push(mapping.digits().bases().next().unwrap().to_string());
    }
}

/// The name of a service, or that of its host.
fn draw_name(rng: &mut StdRng, service: &Service) -> String {
    if rng.random_bool(0.6) {
        return service.address().to_owned();
    }
    service.location().tokens().take(3).join(".")
}

fn draw_wish(
    rng: &mut StdRng,
    operation: Operation,
    topology: &Topology,
    mapping: &PrefixMapping,
) -> Wish {
    let is_used = |service: &&Service| mapping.names().contains(service.address());
    let (used, unused): (Vec<_>, Vec<_>) = topology.services().iter().partition(is_used);
    let strategy = if rng.random_bool(0.1) { Strategy::FewestBases } else { Strategy::Optimal };
    match operation {
        Operation::Bootstrap => Wish::bootstrap(0),
        Operation::Check => Wish::check(),
        Operation::Rebalance => Wish::rebalance(),
        Operation::Decommission => {
            let leaver = used.choose(rng).unwrap();
            Wish::decommission([draw_name(rng, leaver)]).strategy(strategy)
        }
        Operation::Replace => {
            let pair = used.sample(rng, 2).collect_vec();
            let old = pair[0];
            // The new service is an empty one, if the cluster has any.
            let new = unused.choose(rng).unwrap_or(pair[1]);
            let only = rng.random_bool(0.5);
            Wish::replace([[old.address(), new.address()]], only)
        }
    }
}
