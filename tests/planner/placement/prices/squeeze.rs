//! Random changes under several kinds of limit at once.

use std::num::NonZeroU32;

use itertools::Itertools;
use meta0::operations::ReplaceOptions;
use meta0::{
    BootstrapOptions, DeadBases, DecommissionOptions, Level, Plan, PrefixMapping, RebalanceOptions,
    Rules, Service, Topology,
};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, index};
use rand::{RngExt, SeedableRng};

use crate::notation::{digits, topology};

/// The service that joins for a replacement.
const NEW: &str = "new";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Rebalance,
    Decommission,
    Replace,
    ReplaceOnly,
}

/// A change of a cluster that has little room.
#[derive(Debug)]
pub(super) struct Squeeze {
    pub(super) mapping: PrefixMapping,
    pub(super) topology: Topology,
    pub(super) options: RebalanceOptions,
    pub(super) operation: Operation,
    /// The service of a decommission or a replacement. It can be down.
    pub(super) leaver: String,
}

impl Squeeze {
    pub(super) fn draw(seed: u64) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let mut rules = Rules::new(*[3, 3, 4, 5].choose(rng).unwrap()).unwrap();
        if rng.random_ratio(1, 5) {
            rules = rules.at_most(Level::Host, 1).unwrap();
        }
        let mut services = draw_services(rng);
        let mapping = draw_mapping(&services, rules, rng);
        let operations = [
            Operation::Rebalance,
            Operation::Decommission,
            Operation::Replace,
            Operation::ReplaceOnly,
        ];
        let operation =
            if rng.random() { Operation::Rebalance } else { *operations.choose(rng).unwrap() };

        let mut options = RebalanceOptions::new(rules).dead(DeadBases::Recreate);
        if rng.random_ratio(1, 5) {
            options = options.tolerance("10%".parse().unwrap());
        }
        let order = index::sample(rng, services.len(), services.len()).into_vec();
        let leaver = services[order[0]].address().to_owned();
        let down = rng.random_range(0..=2);
        if down == 0 && operation == Operation::Rebalance && rng.random() {
            options = options.drain([&leaver]);
        }

        // The chance of each kind of limit, in per cent.
        let [held, locked, full] = [(); 3].map(|()| *[0, 0, 10, 30].choose(rng).unwrap());
        let limited = *[0, 30, 100, 100].choose(rng).unwrap();
        let slack = rng.random_range(1..=6);
        for (rank, &index) in order.iter().enumerate() {
            let mut service = services[index].clone().with_up(rank >= down);
            let load = mapping.managed_bases(service.address()).count();
            if rng.random_ratio(limited, 100) {
                let max_load = load + rng.random_range(0..=slack)
                    - usize::from(load > 1 && rng.random_ratio(1, 20));
                service = service.with_max_load(NonZeroU32::new(max_load.try_into().unwrap()));
            }
            if rank >= down.max(1) && rng.random_ratio(held, 100) {
                options = options.hold([service.address()]);
            }
            service = service.with_put_locked(rng.random_ratio(locked, 100));
            services[index] =
                service.with_free_space(if rng.random_ratio(full, 100) { 3 } else { 50 });
        }
        if matches!(operation, Operation::Replace | Operation::ReplaceOnly)
            || rng.random_ratio(1, 4)
        {
            let rack = services.choose(rng).unwrap().location().tokens().take(2).join(".");
            let new = Service::new(NEW, format!("{rack}.new.v").parse().unwrap());
            services.push(new.with_max_load(NonZeroU32::new(rng.random_range(0..8))));
        }
        Self { mapping, topology: Topology::new(services).unwrap(), options, operation, leaver }
    }

    /// `None` if the operation refuses.
    pub(super) fn plan(&self) -> Option<Plan> {
        let Self { mapping, topology, options, leaver, .. } = self;
        let replace = |only| {
            let options = ReplaceOptions::new(options.clone()).only(only);
            mapping.replace(topology, [(leaver, NEW)], &options).ok()
        };
        match self.operation {
            Operation::Rebalance => mapping.rebalance(topology, options).ok(),
            Operation::Decommission => {
                mapping.decommission(topology, [leaver], &self.decommission_options()).ok()
            }
            Operation::Replace => replace(false),
            Operation::ReplaceOnly => replace(true),
        }
    }

    pub(super) fn decommission_options(&self) -> DecommissionOptions {
        let options = DecommissionOptions::new(self.options.get_rules())
            .tolerance(self.options.get_tolerance());
        options.hold(self.options.get_hold()).dead(DeadBases::Recreate)
    }
}

/// Two to four sites or racks of different sizes. Some hosts have two services.
fn draw_services(rng: &mut StdRng) -> Vec<Service> {
    let has_sites = rng.random_bool(0.4);
    let weights: &[u16] = if rng.random_ratio(1, 3) { &[1, 2, 4] } else { &[1] };
    let disks = if rng.random_ratio(1, 4) { 2 } else { 1 };
    let mut text = Vec::new();
    for domain in 0..rng.random_range(2..=4) {
        let size = if domain < 2 { rng.random_range(3..=5) } else { rng.random_range(1..=3) };
        for service in 0..size {
            let host = service / disks;
            let rack =
                if has_sites { format!("s{domain}.r{}", host % 2) } else { format!("s.r{domain}") };
            let weight = weights.choose(rng).unwrap();
            text.push(format!("a{domain}{service}={rack}.h{host}.v{service}*{weight}"));
        }
    }
    topology(&text.join(" ")).services().to_vec()
}

/// A bootstrap, or a poor mapping that keeps only the stated caps. Some bases may lack a replica.
fn draw_mapping(services: &[Service], rules: Rules, rng: &mut StdRng) -> PrefixMapping {
    let cluster = Topology::new(services.to_vec()).unwrap();
    let bootstrap = PrefixMapping::bootstrap(
        &cluster,
        digits(1),
        &BootstrapOptions::new(rules).seed(rng.random()),
    );
    let is_poor = rng.random() || bootstrap.is_err();
    let short = *[0, 0, 0, 40].choose(rng).unwrap();

    let mut mapping = bootstrap.unwrap_or_else(|_| PrefixMapping::new(digits(1)));
    for base in digits(1).bases() {
        let mut row = mapping.services_of(base).map(str::to_owned).collect_vec();
        if is_poor {
            let shuffled = index::sample(rng, services.len(), services.len())
                .into_iter()
                .map(|at| &services[at]);
            let apart = |service: &&Service| match rules.get_at_most(Level::Host) {
                Some(_) => service.location().tokens().take(3).join("."),
                None => service.address().to_owned(),
            };
            let chosen = shuffled.unique_by(apart).take(rules.replicas().into());
            row = chosen.map(|service| service.address().to_owned()).collect();
        }
        if base.index() > 0 && rng.random_ratio(short, 100) {
            row.swap_remove(rng.random_range(0..row.len()));
        }
        mapping.assign_services(base, &row).unwrap();
    }
    mapping
}
