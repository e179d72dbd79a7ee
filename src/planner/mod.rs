//! The planner: surveys a mapping, solves a flow, and returns the changes of each base with a
//! proof.
//!
//! 1. A [`Task`] is the input of a rebalance or a decommission: a mapping and a topology with resolved
//!    names, the fair shares, and the role of each service and base.
//! 2. [`survey`] finds the state of each base.
//! 3. [`flow`] solves the problem. It uses only integers.
//! 4. [`solve`] turns the flow into changes and a proof. [`sequence`] puts the changes of each base in
//!    order.
//!
//! If moves are limited, [`limited`] makes a plan with heuristics. [`strategy`] places the replicas of
//! a decommission without a flow. The code that checks proofs, [`proof`](crate::proof), uses none of
//! these modules.
//!
//! # Terms
//!
//! | term | meaning |
//! |---|---|
//! | [place](crate::util::Place) | the position of a service in the order of locations |
//! | row, cell | the services of a base, and one of them |
//! | open service | may receive replicas |
//! | own service | held the base before the plan, and may keep or lose it |
//! | fixed, leaving replica | has to stay; has to be removed |
//! | short base | lacks replicas |
//! | frozen base | must not change |
//! | tier | domains that cover all places, each with a cap |
//! | exclusive domain | the largest domain around a service that has the cap 1 |
//! | even cap, floor | the share of a domain for one base, rounded up; rounded down |
//! | crowded base | exceeds an even cap |

mod caps;
mod error;
mod flow;
mod limited;
mod load_nodes;
mod names;
mod roles;
mod room;
mod sequence;
mod solve;
mod strategy;
mod survey;
mod task;

pub use error::RebalanceError;
pub use strategy::{Candidate, Freed};

pub(crate) use crate::proof::Role;
pub(crate) use limited::{Milestone, MoveLimits};
pub(crate) use names::Selection;
pub(crate) use solve::{CompletePlan, Solution, count_moves};
pub(crate) use strategy::Replacement;
pub(crate) use survey::{Broken, Survey};
pub(crate) use task::{Baseline, Task};

#[cfg(test)]
pub(crate) mod tests {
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

    fn topology(places: &[(u8, bool)]) -> Topology {
        let service = |(at, &(place, is_down)): (usize, &(u8, bool))| {
            let [site, rack, host, volume] = [0, 1, 2, 3].map(|bit| place >> bit & 1);
            let location = format!("s{site}.r{rack}.h{host}.v{volume}");
            let service = Service::new(format!("a{at}"), location.parse().unwrap());
            let service = if at == 0 { service.with_id("id") } else { service };
            match (is_down, at % 2) {
                (false, _) => service,
                (true, 0) => service.with_up(false),
                (true, _) => service.with_score(0),
            }
        };
        Topology::new(places.iter().enumerate().map(service)).unwrap()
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
        let caps = Level::ALL.into_iter().zip(caps);
        caps.fold(Rules::new(replicas).unwrap(), |rules, (level, cap)| {
            rules.at_most(level, cap).unwrap()
        })
    }

    pub(super) fn rules() -> impl Strategy<Value = Rules> {
        let cap = || prop::option::of(1..4_u16);
        (1..5_u16, 1..4_u8, 0..4_usize, prop::bool::weighted(0.2), [cap(), cap(), cap()]).prop_map(
            |(replicas, min_dist, level, degradation, caps)| {
                let rules = Rules::new(replicas).unwrap().min_dist(min_dist.try_into().unwrap());
                let rules = rules.level(Level::ALL[level]);
                let rules = rules.degradation(degradation.into()).unwrap_or(rules);
                Level::ALL.into_iter().zip(caps).fold(rules, |rules, (level, cap)| match cap {
                    Some(cap) => rules.at_most(level, cap).unwrap(),
                    None => rules,
                })
            },
        )
    }

    /// A mapping that names one service by its ID, and has two names that no service has.
    fn mapping(rows: Vec<std::collections::BTreeSet<usize>>, services: usize) -> PrefixMapping {
        let mut mapping = PrefixMapping::new(Digits::try_from(1).unwrap());
        for (base, row) in rows.into_iter().enumerate() {
            let name = |name: usize| match name {
                0 => "id".to_owned(),
                name if name <= services => format!("a{}", name - 1),
                name => format!("x{name}"),
            };
            let names: Vec<_> = row.into_iter().map(name).collect();
            let base = mapping.digits().base(u16::try_from(base).unwrap().into()).unwrap();
            mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
        }
        mapping
    }

    pub(crate) fn instance() -> impl Strategy<Value = Instance> {
        let places = vec((0..16_u8, prop::bool::weighted(0.15)), 2..9);
        (places, rules(), 0..3_usize).prop_flat_map(|(places, rules, beyond)| {
            let (count, most) = (places.len(), usize::from(rules.replicas()) + beyond);
            let row = btree_set(0..count + 3, 0..most + 1);
            let held = prop_oneof![2 => Just(Vec::new()), 1 => vec(0..count, 1..3)];
            let held_bases = prop_oneof![2 => Just(Vec::new()), 1 => vec(0..16_usize, 1..4)];
            (vec(row, 16), held, held_bases).prop_map(move |(rows, held, bases)| {
                let mapping = mapping(rows, count);
                let held_bases = bases.iter().map(|&at| mapping.digits().base(at).unwrap());
                Instance {
                    topology: topology(&places),
                    rules,
                    held: held.iter().map(|at| format!("a{at}")).collect(),
                    held_bases: held_bases.collect(),
                    mapping,
                }
            })
        })
    }
}
