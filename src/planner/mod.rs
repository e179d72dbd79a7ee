//! The planner: surveys a mapping, solves a flow, and returns the changes of each base with a
//! proof.
//!
//! 1. A [`Task`] is the input of a rebalance or a decommission: a mapping and a topology with
//!    resolved names, the caps and bands, and the role of each service and base.
//!    [`fitting`] finds one whose replicas fit, or else [`repair`] one that only adds missing replicas.
//! 2. [`survey`] finds the state of each base.
//! 3. [`flow`] solves the problem. It uses only integers.
//! 4. [`solve`] turns the flow into changes and a proof. [`sequence`] puts the changes of each base
//!    in order.
//! 5. [`ordered`] cuts the changes at a limit on moves, and divides them into waves.
//!
//! [`strategy`] places the replicas of a decommission without a flow. The code that checks proofs, [`proof`](crate::proof), uses
//! none of these modules.
//!
//! # Terms
//!
//! | term | meaning |
//! |---|---|
//! | [place](crate::util::Place) | the position of a service in the order of locations |
//! | [potential](crate::proof::Potentials) | the dual value of a node in the flow: its number in a certificate |
//! | row, cell | the services of a base, and one of them |
//! | open service | may receive replicas |
//! | closed service | gets no base that it didn't hold, but may lose some |
//! | own service | held the base before the plan, and may keep or lose it |
//! | fixed, leaving replica | has to stay; has to be removed |
//! | short base | lacks replicas |
//! | frozen base | must not change |
//! | waiting base | keeps a replica that is down, so a run can't change it |
//! | site | for copies: a domain of the coarsest level that has several |
//! | tier | domains that cover all places, each with a cap |
//! | exclusive domain | the largest domain around a service that has the cap 1 |
//! | even cap, even floor | the share of a domain for one base, rounded up; rounded down |
//! | crowded base | exceeds an even cap |

mod caps;
mod data;
mod defaults;
mod error;
mod fitting;
mod flow;
mod load_nodes;
mod names;
mod ordered;
mod pairing;
mod repair;
mod roles;
mod room;
mod sequence;
mod solve;
mod strategy;
mod survey;
#[cfg(feature = "review")]
mod tally;
mod task;

pub use error::RebalanceError;
pub use strategy::{Candidate, Freed};

pub(crate) use crate::proof::Role;
pub(crate) use names::Selection;
#[cfg(feature = "review")]
pub(crate) use ordered::order;
pub(crate) use solve::{Solution, Solved, count_moves};
pub(crate) use strategy::Replacement;
pub(crate) use survey::{Broken, Survey};
#[cfg(feature = "review")]
pub(crate) use tally::Tally;
pub(crate) use task::{Presets, Task};

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    use super::caps::Caps;
    use crate::cluster::{Base, Digits, Level, Rules, Service, Topology};
    use crate::mapping::PrefixMapping;
    use crate::options::RebalanceOptions;
    use crate::placement::DomainCaps;

    /// 16 bases on a few services. Some services are unavailable.
    #[derive(Debug, Clone)]
    pub(crate) struct Instance {
        pub(crate) topology: Topology,
        pub(crate) mapping: PrefixMapping,
        pub(crate) rules: Rules,
        /// Held services, in a third of all instances.
        pub(crate) held: Vec<String>,
        /// Held bases, in a third of all instances.
        pub(crate) held_bases: Vec<Base>,
    }

    impl Instance {
        pub(crate) fn options(&self) -> RebalanceOptions {
            let options = RebalanceOptions::new(self.rules).hold(self.held.iter().cloned());
            options.hold_bases(self.held_bases.iter().copied())
        }
    }

    /// A random service.
    #[derive(Debug, Clone, Copy)]
    struct DrawnService {
        /// One bit each for its site, rack, host and volume.
        location: u8,
        is_unavailable: bool,
    }

    /// The services `a0`, `a1` and so on. The first has an ID.
    fn topology(drawn: &[DrawnService]) -> Topology {
        let mut services = Vec::new();
        for (number, drawn) in drawn.iter().enumerate() {
            let bit = |position: u8| drawn.location >> position & 1;
            let location = format!("s{}.r{}.h{}.v{}", bit(0), bit(1), bit(2), bit(3));
            let mut service = Service::new(format!("a{number}"), location.parse().unwrap());
            if number == 0 {
                service = service.with_id("id");
            }
            // Both reasons for being unavailable occur.
            if drawn.is_unavailable {
                service =
                    if number % 2 == 0 { service.with_up(false) } else { service.with_score(0) };
            }
            services.push(service);
        }
        Topology::new(services).unwrap()
    }

    /// A service at each location: `a00`, `a01` and so on.
    pub(crate) fn cluster(locations: impl IntoIterator<Item: AsRef<str>>) -> Topology {
        let services = locations.into_iter().enumerate().map(|(n, location)| {
            Service::new(format!("a{n:02}"), location.as_ref().parse().unwrap())
        });
        Topology::new(services).unwrap()
    }

    /// The caps of rules on a topology in which all services may receive replicas.
    pub(crate) fn caps_in(topology: &Topology, rules: Rules) -> Caps {
        let open = vec![true; topology.services().len()];
        Caps::new(topology, &DomainCaps::new(topology, rules, None), open)
    }

    /// Rules with caps for sites, racks and hosts.
    pub(crate) fn capped(replicas: u16, caps: [u16; 3]) -> Rules {
        let mut rules = Rules::new(replicas).unwrap();
        for (level, cap) in Level::ALL.into_iter().zip(caps) {
            rules = rules.at_most(level, cap).unwrap();
        }
        rules
    }

    prop_compose! {
        pub(super) fn rules()(
            replicas in 1..5_u16,
            min_dist in 1..4_u8,
            level in 0..4_usize,
            has_degradation in prop::bool::weighted(0.2),
            caps in prop::array::uniform3(prop::option::of(1..4_u16)),
        ) -> Rules {
            let mut rules = Rules::new(replicas).unwrap();
            rules = rules.min_dist(min_dist.try_into().unwrap()).level(Level::ALL[level]);
            // Too few replicas allow no degradation.
            rules = rules.degradation(has_degradation.into()).unwrap_or(rules);
            for (level, cap) in Level::ALL.into_iter().zip(caps) {
                if let Some(cap) = cap {
                    rules = rules.at_most(level, cap).unwrap();
                }
            }
            rules
        }
    }

    /// A mapping that names one service by its ID, and has two names that no service has.
    fn mapping(rows: Vec<BTreeSet<usize>>, num_services: usize) -> PrefixMapping {
        let name = |number: usize| match number {
            0 => "id".to_owned(),
            _ if number <= num_services => format!("a{}", number - 1),
            _ => format!("x{number}"),
        };
        let mut mapping = PrefixMapping::new(Digits::try_from(1).unwrap());
        for (index, row) in rows.into_iter().enumerate() {
            let base = mapping.digits().base(index).unwrap();
            let names: Vec<_> = row.into_iter().map(name).collect();
            mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
        }
        mapping
    }

    pub(crate) fn instance() -> impl Strategy<Value = Instance> {
        let service = (0..16_u8, prop::bool::weighted(0.15))
            .prop_map(|(location, is_unavailable)| DrawnService { location, is_unavailable });
        let parts = (vec(service, 2..9), rules(), 0..3_usize);
        parts.prop_flat_map(|(services, rules, extra_replicas)| {
            let num_services = services.len();
            let max_replicas = usize::from(rules.replicas()) + extra_replicas;
            let row = btree_set(0..num_services + 3, 0..max_replicas + 1);
            let held = prop_oneof![2 => Just(Vec::new()), 1 => vec(0..num_services, 1..3)];
            let held_bases = prop_oneof![2 => Just(Vec::new()), 1 => vec(0..16_usize, 1..4)];
            (vec(row, 16), held, held_bases).prop_map(move |(rows, held, held_bases)| {
                let mapping = mapping(rows, num_services);
                let base = |&index: &usize| mapping.digits().base(index).unwrap();
                Instance {
                    topology: topology(&services),
                    rules,
                    held: held.iter().map(|number| format!("a{number}")).collect(),
                    held_bases: held_bases.iter().map(base).collect(),
                    mapping,
                }
            })
        })
    }
}
