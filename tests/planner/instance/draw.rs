//! Draws the topology and the rules of an instance, and puts the instance together.
//!
//! Some tests name seeds, and `examples/recorded*.txt` holds the results of many more. Any change
//! in the order of the random numbers gives these seeds other instances.

use std::num::{NonZeroU16, NonZeroU32};

use meta0::{Digits, Level, Location, MinDist, Rules, Service, Tolerance, Topology};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use super::random::{self, Widths, pick};
use super::rows::{self, Start};
use super::{Instance, Picks, Size};
use crate::bands;
use crate::notation::{self, with_services};

/// Draws one instance from a seed.
pub(super) struct Draw {
    rng: StdRng,
    /// Weights have their own generator, so that they change nothing else in an instance.
    weights_rng: StdRng,
    /// The generator of the [`FurtherRules`], for the same reason.
    further_rng: StdRng,
    /// Whether the instance gets maximum loads, whatever its seed.
    pub(super) has_max_loads: bool,
    seed: u64,
    size: Size,
}

/// Whether the rules of an instance have to fit its topology.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fit {
    Satisfiable,
    Any,
}

/// The rules that only some instances have.
#[derive(Default)]
struct FurtherRules {
    spread: bool,
    named_caps: bool,
    max_loads: bool,
}

impl Draw {
    pub(super) fn new(seed: u64, size: Size) -> Self {
        Self {
            rng: StdRng::seed_from_u64(seed),
            weights_rng: StdRng::seed_from_u64(!seed),
            further_rng: StdRng::seed_from_u64(seed ^ (1 << 63)),
            has_max_loads: false,
            seed,
            size,
        }
    }

    pub(super) fn instance(mut self, fit: Fit) -> Instance {
        let (plain_topology, plain_rules) = self.cluster(fit);
        let digits = self.digits();
        let start = Start::draw(&mut self.rng);

        let further = self.further_rules();
        let rules = plain_rules.spread(further.spread);
        let mut topology = plain_topology.clone();
        if further.named_caps {
            topology = self.with_named_caps(topology, plain_rules, fit);
        }
        if further.max_loads {
            topology = self.with_max_loads(&topology, plain_rules, digits);
            while fit == Fit::Satisfiable
                && !bands::has_room(&topology, plain_rules, digits.count())
            {
                topology = with_larger_max_loads(&topology);
            }
        }

        // Half of the mappings are older than the further rules.
        let mut rows = if self.further_rng.random_bool(0.5) {
            start.rows(&mut self.rng, &plain_topology, plain_rules, digits)
        } else {
            start.rows(&mut self.rng, &topology, rules, digits)
        };
        for _ in 0..self.rng.random_range(0..4) {
            rows::damage(&mut self.rng, &mut rows, &topology, rules);
        }

        let mapping = rows::to_mapping(digits, &rows);
        let tolerance = self.tolerance();
        let picks = Picks::new(self.seed, &topology, digits);
        Instance { topology, mapping, rules, tolerance, picks }
    }

    /// Whether the instance gets several domains and loose rules.
    ///
    /// Most other instances leave a base so little choice that no further cap binds. Roomy ones take
    /// twice as long to plan, so they are few.
    fn is_roomy(&self) -> bool {
        self.seed.is_multiple_of(23)
    }

    /// A topology and its rules, both without further rules.
    fn cluster(&mut self, fit: Fit) -> (Topology, Rules) {
        loop {
            let topology = self.topology();
            let Some(rules) = self.rules() else { continue };
            if fit == Fit::Any {
                return (topology, rules);
            }
            if !bands::is_satisfiable(topology.services(), rules) {
                continue;
            }
            if !self.is_roomy() && self.rng.random_bool(0.2) {
                return (self.squeezed(&topology, rules), rules);
            }
            return (topology, rules);
        }
    }

    fn topology(&mut self) -> Topology {
        let mut count = self.rng.random_range(1..=self.size.services);
        let mut widths = Widths::draw(&mut self.rng);
        let mut depth = self.rng.random_range(1..=4);
        let has_mixed_depths = self.rng.random_bool(0.2);
        if self.is_roomy() {
            count = count.max(self.size.services.min(8) - 1);
            widths = Widths { sites: 2, hosts: 2, volumes: 4, ..widths };
            depth = depth.max(2);
        }
        let unavailable_rate = pick(&mut self.rng, &[0.0, 0.0, 0.2]);
        let id_rate = pick(&mut self.rng, &[0.0, 0.0, 0.5, 1.0]);
        let is_weighted = self.weights_rng.random_bool(0.4);

        let mut services = Vec::new();
        for number in 0..count {
            let depth = if has_mixed_depths { self.rng.random_range(1..=4) } else { depth };
            let location = random::location(&mut self.rng, widths, depth);
            let mut service = self.service(number, location, unavailable_rate);
            if is_weighted {
                let weight = pick(&mut self.weights_rng, &[1, 1, 2, 2, 3, 7, 500]);
                service = service.with_weight(NonZeroU16::new(weight).unwrap());
            }
            if self.rng.random_bool(id_rate) {
                // The IDs descend, so that they sort differently from the addresses.
                service = service.with_id(format!("meta1-{}", 99 - number));
            }
            services.push(service);
        }
        Topology::new(services).expect("distinct addresses and IDs")
    }

    /// An unavailable service has score 0 or is down.
    fn service(&mut self, number: usize, location: Location, unavailable_rate: f64) -> Service {
        let service = Service::new(format!("10.0.0.{number}:6001"), location);
        if !self.rng.random_bool(unavailable_rate) {
            service.with_score(80)
        } else if number.is_multiple_of(2) {
            service.with_score(0)
        } else {
            service.with_up(false)
        }
    }

    /// `None` if the degradation is too high for the number of replicas.
    fn rules(&mut self) -> Option<Rules> {
        let is_roomy = self.is_roomy();
        let rng = &mut self.rng;
        if is_roomy {
            let min_dist = pick(rng, &[MinDist::VOLUME, MinDist::VOLUME, MinDist::HOST]);
            let replicas = pick(rng, &[2, 2, 3, 3, 4]);
            let level = pick(rng, &Level::ALL);
            return Some(notation::rules(replicas, min_dist.get()).level(level));
        }
        let min_dist = pick(rng, &[1, 1, 1, 2, 2, 3, 4]);
        let replicas = rng.random_range(1..=self.size.replicas);
        let mut rules = notation::rules(replicas, min_dist).level(pick(rng, &Level::ALL));
        let degradation = pick(rng, &[0, 0, 1, 1, 2]);
        // Half of the satisfiable rules should have caps, and rules with caps fail more often.
        if rng.random_bool(0.75) {
            rules = self.with_level_caps(rules);
        }
        rules.degradation(degradation).ok()
    }

    /// Caps one to three levels. The other rules may imply these caps.
    fn with_level_caps(&mut self, mut rules: Rules) -> Rules {
        let count = pick(&mut self.rng, &[1, 1, 2, 3]);
        let levels: Vec<_> = Level::ALL.sample(&mut self.rng, count).copied().collect();
        // A cap that admits all replicas would be no rule.
        let largest = (rules.replicas() - 1).max(1);
        for level in levels {
            rules = rules.at_most(level, self.rng.random_range(1..=largest)).unwrap();
        }
        rules
    }

    /// Removes most of the services that the rules don't need.
    fn squeezed(&mut self, topology: &Topology, rules: Rules) -> Topology {
        let mut services = topology.services().to_vec();
        services.shuffle(&mut self.rng);
        for index in (0..services.len()).rev() {
            let mut fewer = services.clone();
            fewer.remove(index);
            if self.rng.random_bool(0.8) && bands::is_satisfiable(&fewer, rules) {
                services = fewer;
            }
        }
        Topology::new(services).expect("distinct addresses and IDs")
    }

    fn digits(&mut self) -> Digits {
        notation::digits(match self.rng.random_range(0..8) {
            0 => 0,
            1 => 1,
            _ => self.size.max_digits,
        })
    }

    fn tolerance(&mut self) -> Tolerance {
        pick(&mut self.rng, &["0", "0", "0", "1/20", "1/5", "1"]).parse().unwrap()
    }

    /// About a third of the seeds get at least one further rule.
    fn further_rules(&mut self) -> FurtherRules {
        // No test selects its cases by the remainders of 11 or 23.
        let has_some = self.seed % 11 < 3 || self.is_roomy() || self.has_max_loads;
        if !has_some {
            return FurtherRules::default();
        }
        loop {
            let spread = self.further_rng.random();
            let named_caps = self.further_rng.random();
            let max_loads: bool = self.further_rng.random();
            // A roomy instance exists to test caps, so maximum loads alone aren't enough.
            if spread || named_caps || (max_loads && !self.is_roomy()) {
                let max_loads = max_loads || self.has_max_loads;
                return FurtherRules { spread, named_caps, max_loads };
            }
        }
    }

    /// Caps up to four single domains.
    fn with_named_caps(&mut self, mut topology: Topology, rules: Rules, fit: Fit) -> Topology {
        use Level::{Host, Rack, Site, Volume};

        let rng = &mut self.further_rng;
        for _ in 0..rng.random_range(1..=4) {
            let level = pick(rng, &[Site, Site, Rack, Rack, Host, Host, Volume]);
            let domain = topology.domains(level).choose(rng).unwrap();
            // The smaller of two numbers is seldom too large to bind.
            let first = rng.random_range(1..=rules.replicas());
            let second = rng.random_range(1..=rules.replicas());
            let cap = NonZeroU16::new(first.min(second)).unwrap();
            let caps = topology.at_most().chain([(domain.name(), cap)]);
            let capped = topology.with_at_most(caps).unwrap();
            if fit == Fit::Any || bands::has_room(&capped, rules, 1) {
                topology = capped;
            }
        }
        topology
    }

    /// Gives all services one maximum load near their shares, or some services their own.
    fn with_max_loads(&mut self, topology: &Topology, rules: Rules, digits: Digits) -> Topology {
        let shares = bands::shares(topology, digits, rules).unwrap_or_default();
        let share_of =
            |service: &Service| shares.get(service.address()).map_or(1, |share| share.ceil());
        let rng = &mut self.further_rng;
        let typical = share_of(topology.services().choose(rng).unwrap());
        let mut common = None;
        if rng.random_bool(0.5) {
            common = Some(rng.random_range(typical * 3 / 4..=typical * 3 / 2 + 1).max(1));
        }

        let mut services = Vec::new();
        for service in topology.services() {
            let mut max_load = common;
            if max_load.is_none() && rng.random_bool(0.4) {
                max_load = Some(rng.random_range(1..=share_of(service) + 2));
            }
            let max_load = max_load.and_then(|load| NonZeroU32::new(load.try_into().unwrap()));
            services.push(service.clone().with_max_load(max_load));
        }
        with_services(topology, services)
    }
}

/// Raises each maximum load by a small step, so that the loads can end barely large enough.
fn with_larger_max_loads(topology: &Topology) -> Topology {
    let raise = |max_load: NonZeroU32| max_load.saturating_add(1 + max_load.get() / 32);
    let raised = |service: &Service| service.clone().with_max_load(service.max_load().map(raise));
    with_services(topology, topology.services().iter().map(raised))
}
