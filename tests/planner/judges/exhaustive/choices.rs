//! Lists every row that a base may have, and all loads that these rows can add up to.
//!
//! The loads of the open services are a *state*: one number with a digit for each service. There
//! are `(bases + 1) ^ services` states, so only tiny clusters are possible.

use itertools::Itertools;
use meta0::parts::ServiceIndex;
use meta0::{Base, Level, PrefixMapping, Service};

use crate::bands::{Bands, Distance};
use crate::domains;
use crate::judge::{self, Caps, Rule};

/// The maximum number of open services. A mapping with one base may have twice as many.
const MAX_OPEN: usize = 4;

/// The replicas that must stay, and the services that may take the others.
pub(super) struct Choices<'a> {
    before: &'a PrefixMapping,
    caps: &'a Caps<'a>,
    /// The services that may take replicas.
    open: Vec<ServiceIndex>,
    /// The replicas that must stay.
    pub(super) kept: PrefixMapping,
    kept_loads: Vec<u64>,
}

/// One way to complete a base.
pub(super) struct Choice {
    /// The services that join the kept replicas, as positions in the list of open services.
    pub(super) positions: Vec<usize>,
    /// The number of these services that are new to the base.
    pub(super) moves: u64,
}

/// Loads of all services, and the fewest moves that reach them.
pub(super) struct Reached {
    pub(super) loads: Vec<u64>,
    pub(super) moves: u64,
}

/// The quality of a result. The first field counts most, and less is better.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rating {
    /// The number of replicas above the maximum loads.
    pub(super) overload: u64,
    pub(super) distance: Distance,
    pub(super) moves: u64,
}

impl<'a> Choices<'a> {
    /// `None` if too many services are open. Unavailable services are never open.
    pub(super) fn new(
        before: &'a PrefixMapping,
        caps: &'a Caps<'a>,
        is_open: impl Fn(&Service) -> bool,
        keeps: impl Fn(Base, &str) -> bool,
    ) -> Option<Self> {
        let topology = caps.topology;
        let mut open = topology.by_location().to_vec();
        open.retain(|index| {
            let service = &topology.services()[index.index()];
            domains::is_available(service) && is_open(service)
        });
        let max_open = if before.num_bases() == 1 { 2 * MAX_OPEN } else { MAX_OPEN };
        if open.len() > max_open {
            return None;
        }

        let mut kept = PrefixMapping::new(before.digits());
        for (base, row) in before {
            let row = row.filter(|name| keeps(base, name)).unique();
            kept.assign_services(base, row).expect("names without repeats");
        }
        let kept_loads = judge::loads(&kept, topology);
        Some(Self { before, caps, open, kept, kept_loads })
    }

    /// Choices in which every replica may move, to any available service.
    pub(super) fn unrestricted(before: &'a PrefixMapping, caps: &'a Caps<'a>) -> Option<Self> {
        Self::new(before, caps, |_| true, |_, _| false)
    }

    /// All ways to add `wanted` replicas to a base. If so many don't fit, the ways to add the most.
    pub(super) fn of(&self, base: Base, wanted: usize) -> Vec<Choice> {
        let sets = (0..self.open.len()).powerset();
        let allowed = sets.filter(|set| set.len() <= wanted && self.fits(base, set));
        let is_new =
            |service: &&Service| !self.before.services_of(base).contains(service.address());
        let choice = |positions: Vec<usize>| {
            let moves = self.services(&positions).into_iter().filter(is_new).count() as u64;
            Choice { positions, moves }
        };
        allowed.max_set_by_key(Vec::len).into_iter().map(choice).collect()
    }

    /// Whether no added replica exceeds a cap. The kept replicas may exceed one between themselves.
    fn fits(&self, base: Base, positions: &[usize]) -> bool {
        let added = self.services(positions);
        let kept = self.kept.services_of(base);
        let mut all = kept.filter_map(|name| domains::find(self.caps.topology, name)).collect_vec();
        all.extend(&added);
        added.iter().cartesian_product(Level::ALL).all(|(service, level)| {
            let count = domains::count_near(&all, service, level);
            let mut caps =
                Rule::ALL.into_iter().filter_map(|rule| self.caps.by(rule, level, service));
            caps.all(|cap| count <= cap)
        })
    }

    fn services(&self, positions: &[usize]) -> Vec<&'a Service> {
        let services = self.caps.topology.services();
        positions.iter().map(|&position| &services[self.open[position].index()]).collect()
    }

    /// The best result, if each base takes one of its choices.
    pub(super) fn best(&self, bands: &Bands, choices_by_base: &[Vec<Choice>]) -> Rating {
        let rate = |reached: Reached| Rating {
            overload: judge::overload(&self.kept_loads, &reached.loads, self.caps.topology),
            distance: bands.distance(&reached.loads),
            moves: reached.moves,
        };
        let ratings = self.reached(choices_by_base).into_iter().map(rate);
        ratings.min().expect("every base has a choice, if only to add nothing")
    }

    /// All loads that can result if each base takes one of its choices.
    pub(super) fn reached(&self, choices_by_base: &[Vec<Choice>]) -> Vec<Reached> {
        // For each state, the fewest moves that reach it with the bases so far.
        let mut fewest_moves: Vec<Option<u64>> = vec![None; self.num_states()];
        fewest_moves[0] = Some(0);
        for choices in choices_by_base {
            let steps = choices.iter().map(|choice| self.step(choice)).collect_vec();
            let mut next: Vec<Option<u64>> = vec![None; fewest_moves.len()];
            for (state, moves_so_far) in fewest_moves.into_iter().enumerate() {
                let Some(moves_so_far) = moves_so_far else { continue };
                for (choice, step) in choices.iter().zip(&steps) {
                    let moves = moves_so_far + choice.moves;
                    if next[state + step].is_none_or(|fewest| moves < fewest) {
                        next[state + step] = Some(moves);
                    }
                }
            }
            fewest_moves = next;
        }

        let mut reached = Vec::new();
        for (state, moves) in fewest_moves.into_iter().enumerate() {
            if let Some(moves) = moves {
                reached.push(Reached { loads: self.loads(state), moves });
            }
        }
        reached
    }

    /// A service gets between none and all of the bases.
    fn radix(&self) -> usize {
        self.before.num_bases() + 1
    }

    /// The value of a 1 in this digit of a state.
    fn digit_value(&self, position: usize) -> usize {
        self.radix().pow(position.try_into().unwrap())
    }

    fn num_states(&self) -> usize {
        self.digit_value(self.open.len())
    }

    /// The number that a choice adds to a state.
    fn step(&self, choice: &Choice) -> usize {
        choice.positions.iter().map(|&position| self.digit_value(position)).sum()
    }

    /// The loads of all services in a state, with their kept replicas.
    fn loads(&self, mut state: usize) -> Vec<u64> {
        let radix = self.radix();
        let mut loads = self.kept_loads.clone();
        for service in &self.open {
            loads[service.index()] += (state % radix) as u64;
            state /= radix;
        }
        loads
    }
}
