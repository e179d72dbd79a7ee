//! The planner: surveys a mapping, solves a flow, and returns the changes of each base with a
//! proof.
//!
//! A [`Task`] is the common input of a rebalance and a decommission: a mapping and a topology with
//! resolved names, the fair shares, and the role of each service and base. [`survey`] finds the
//! state of each base. [`flow`] solves the problem and uses only integers. [`sequence`] puts the
//! changes of each base in order. The code for the proof, [`certificate`](crate::proof), uses
//! none of these.
//!
//! If moves are limited, the flow stops early ([`limited`]). [`one_by_one`] places freed replicas
//! by a strategy.

mod blocked;
mod caps;
mod error;
mod floors;
mod flow;
mod ids;
mod leftover;
mod limited;
mod load_nodes;
mod one_by_one;
mod roles;
mod select;
mod sequence;
mod solution;
mod start;
mod survey;
mod task;
mod waiver;

pub use error::RebalanceError;
pub use one_by_one::{Candidate, Freed};

pub(crate) use flow::{Milestone, MoveLimits};
pub(crate) use one_by_one::Replacement;
pub(crate) use roles::Role;
pub(crate) use select::Selection;
pub(crate) use solution::{Solution, Whole, count_moves};
pub(crate) use survey::{Broken, Survey};
pub(crate) use task::{Baseline, Task};

use flow::{Bases, Changed, Mixing};
use load_nodes::Network;
use sequence::Sequencer;
use survey::Intact;

use crate::cluster::{Rules, ServiceIndex};
use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::plan::Proof;
use crate::proof::{Certificate, Terms};
use crate::util::{Id, Name};

impl Task<'_> {
    /// The state of each base before the plan.
    pub(crate) fn survey(&self) -> Survey<'_> {
        let Self { mapping, ids, roles, caps, replicas, baseline, .. } = self;
        let known = baseline.map(|baseline| &baseline.intact);
        let mut survey = Survey::new(mapping, ids, roles, caps, *replicas, known);
        // Fixed replicas on unavailable services don't count as loads.
        for (load, service) in survey.fixed_loads.iter_mut().zip(self.topology.by_place()) {
            if !service.is_available() {
                *load = 0;
            }
        }
        survey
    }

    /// Results that other plans for this mapping can reuse. This task must not drain or hold
    /// anything.
    pub(crate) fn baseline(&self, rules: Rules) -> Baseline {
        let Self { mapping, roles, caps, .. } = self;
        Baseline {
            topology: self.topology.clone().into_owned(),
            rules,
            intact: Intact::new(self.survey(), mapping, &roles.own_place, caps),
            sums: mapping.sums(),
        }
    }

    /// Solves the flow.
    pub(crate) fn solve(&self, survey: Survey<'_>) -> Solution {
        let (start, network) = self.start(survey);
        let (bases, potentials) = start.solver(&network.nodes).run(Mixing::Free);
        self.solution(&bases, &potentials, &network)
    }

    /// The changes and the proof of a complete flow.
    fn solution(&self, bases: &Bases<'_>, potentials: &[i64], network: &Network) -> Solution {
        let changes = if bases.is_any_changed { self.changes(bases) } else { Vec::new() };
        let moves = count_moves(&changes);
        if !self.is_soft && moves == 0 {
            return changes.into();
        }
        let numbers = network.numbers(&self.topology, &self.caps, potentials);
        let loads = network.with_fixed(&self.soft_loads(bases));
        Solution { changes, whole: Some(Whole { moves, loads, numbers }) }
    }

    /// The number of movable replicas of each service, by place. Empty unless loads may have to be
    /// outside their bands.
    fn soft_loads(&self, bases: &Bases<'_>) -> Vec<i64> {
        if self.is_soft { bases.movable_loads(self.caps.places()) } else { Vec::new() }
    }

    /// Proves the number of moves of a solution. The lower bound is recomputed from the input by
    /// code that is independent of the solver.
    pub(crate) fn prove(&self, solution: &Solution) -> Proof {
        let Some(Whole { moves, loads, numbers }) = &solution.whole else {
            return Proof { certificate: Certificate::default(), lower_bound: 0 };
        };
        let (terms, moves) = (self.terms(), *moves as i128);
        let misses = if loads.is_empty() { 0 } else { terms.misses(loads) };
        // No bound is above the cost of the complete solution.
        let bound = terms.bound(numbers, Some(moves + misses)) - misses;
        let lower_bound = usize::try_from(bound.max(0)).unwrap_or(usize::MAX);
        let certificate = numbers.by_name(&self.topology);
        Proof { certificate, lower_bound }
    }

    /// The requirements of the goal, for the proof.
    pub(crate) fn terms(&self) -> Terms<'_> {
        let located = (&*self.mapping, self.places.clone());
        let terms = Terms::new(located, &self.topology, &self.shares, &self.goal);
        terms.expect("the goal's names are resolved")
    }

    /// The changes that lead to the mapping `after`, which names services by address. They are in
    /// an order that breaks no rule that a base keeps.
    pub(crate) fn changes_to(&self, after: &PrefixMapping) -> Vec<RawChange<Id>> {
        let after_ids: Vec<Id> = after.names().map(|name| self.id(name)).collect();
        let mut sequencer = Sequencer::new(&self.caps, self.even(), self.replicas.into());
        let (mut has, mut wants, mut changes) = (Vec::new(), Vec::new(), Vec::new());
        for (base, (row, row_after)) in (0..=u16::MAX).zip(self.mapping.rows().zip(after.rows())) {
            has.clear();
            has.extend(row.iter().map(|&name| self.ids.of_name(name)));
            wants.clear();
            wants.extend(row_after.iter().map(|name| after_ids[name.index()]));
            if has.len() != wants.len() || wants.iter().any(|id| !has.contains(id)) {
                sequencer.add(base, &has, &wants, |id| self.roles.stays(id), &mut changes);
            }
        }
        changes
    }

    /// Whether a service of the topology may receive replicas.
    pub(crate) fn may_get(&self, service: ServiceIndex) -> bool {
        self.caps.is_open(self.topology.place(service))
    }

    /// The changes of all bases, in an order that breaks no rule that a base keeps.
    pub(crate) fn changes(&self, bases: &Bases<'_>) -> Vec<RawChange<Id>> {
        let ids = &self.ids;
        let mut changes = Vec::new();
        let mut sequencer = Sequencer::new(&self.caps, self.even(), self.replicas.into());
        // If nothing is held, every base has room for all its replicas.
        let may_lack_room = !self.roles.fixed_place.is_empty() && !self.roles.refills_only;
        let (mut has, mut wants) = (Vec::new(), Vec::new());
        for (index, changed) in bases.all_changed() {
            let base = u16::try_from(index).expect("at most 65,536 bases");
            match changed {
                Changed::Nowhere => {}
                Changed::Cell(cell) => {
                    let cell = usize::from(cell);
                    let name = self.mapping.cells(index).get(cell).copied().unwrap_or(Name::NONE);
                    let (from, to) = (ids.of_name(name), bases.row(index)[cell].into());
                    if from != to {
                        changes.push(RawChange { base, from, to });
                    }
                }
                Changed::Anywhere => {
                    has.clear();
                    has.extend(self.mapping.row(index).iter().map(|&name| ids.of_name(name)));
                    wants.clear();
                    let placed = bases.row(index).iter().filter(|place| place.is_some());
                    wants.extend(placed.map(|&place| Id::from(place)));
                    wants.extend(has.iter().filter(|&&id| self.roles.of(id) == Role::Fixed));
                    if may_lack_room || bases.waivers.contains_key(&index) {
                        self.keep_leftover(bases, index, &mut wants);
                    }
                    let stays = |id| self.roles.stays(id);
                    sequencer.add(base, &has, &wants, stays, &mut changes);
                }
            }
        }
        changes
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    use super::caps::Caps;
    use crate::cluster::{Base, Digits, Level, Rules, Service, Topology};
    use crate::mapping::PrefixMapping;
    use crate::placement::DomainCaps;
    use crate::proof::RebalanceOptions;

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
