//! Rolling restarts: divides domains into rounds that can be down together without hurting a base.
//!
//! # The problem
//!
//! If each base can spare one replica, no two units of a round can hold the same base. This is the
//! colouring of a graph with few colours, which is hard. If a base can spare more, it is the
//! colouring of a hypergraph.
//!
//! # The method
//!
//! 1. A unit that hurts a base alone is in no round.
//! 2. Each round is filled before the next one begins, as in *recursive largest first* (F. T.
//!    Leighton, 1979). The first unit of a round is the one with the most *rivals*: units that hold
//!    one of its bases. Each further unit is the one with the most rivals among the units that this
//!    round has excluded, and among equals the one with the fewest rivals that can still join. So
//!    the units that are left for later rounds have few rivals among themselves.
//! 3. A unit is excluded when some base can't spare its replicas in this unit any more. This is
//!    looked up in the bases, so it is exact for any number of replicas that they can spare.
//!
//! # The lower bound
//!
//! If any two of some units hurt a base together, each of these units needs its own round. Such a
//! *clique* is grown from each of the units with the most conflicts, by adding the unit with the
//! most conflicts among those that fit. Also, a base that can spare `s` replicas and has `n` in the
//! units needs `n / s` rounds.

use std::cmp::Reverse;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::exposure::{Exposure, Units};
use super::{DomainsLost, Harm};
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::util::{Lists, Shown, Unit};

/// The rounds in which services can restart while every base keeps its quorum.
///
/// Made by [`PrefixMapping::rolling_restart`]. Prints a line for each round. Serializes as an
/// object with `level`, `rounds` (names of domains), `at_least` and `never`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollingRestart {
    level: Level,
    rounds: Vec<Vec<Arc<str>>>,
    at_least: usize,
    never: Vec<DomainsLost>,
}

impl RollingRestart {
    /// The level of the domains that restart together.
    #[must_use]
    pub const fn level(&self) -> Level {
        self.level
    }

    /// The domains of each round, ascending by location.
    ///
    /// The services of a round can be down together, after those of the previous round are back.
    #[must_use]
    pub fn rounds(
        &self,
    ) -> impl ExactSizeIterator<Item = impl ExactSizeIterator<Item = &str> + Clone> + Clone {
        self.rounds.iter().map(|round| round.iter().map(AsRef::as_ref))
    }

    /// A proven lower bound on the number of rounds. There may be no schedule with so few.
    #[must_use]
    pub const fn at_least(&self) -> usize {
        self.at_least
    }

    /// The domains that are in no round, since each takes the quorum of some bases alone, with the
    /// number of these bases.
    ///
    /// The bases must move first, or they lose their quorum during the restart.
    #[must_use]
    pub fn never(&self) -> &[DomainsLost] {
        &self.never
    }
}

impl fmt::Display for RollingRestart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rounds, minimum {}", self.rounds.len(), self.at_least)?;
        for (place, round) in self.rounds.iter().enumerate() {
            write!(f, "\n{}: {}", place + 1, Shown(&round.join(" ")))?;
        }
        for lost in &self.never {
            write!(f, "\nnever: {lost}")?;
        }
        Ok(())
    }
}

impl PrefixMapping {
    /// Finds rounds in which some services can restart while every base keeps its quorum.
    ///
    /// The services of a domain restart together. If machines reboot, `level` is [`Level::Host`].
    /// The number of rounds is small, but not always the minimum. [`RollingRestart::at_least`]
    /// gives a lower bound. Bases that have no quorum already are ignored.
    ///
    /// Indices of another topology are ignored if they are out of range here.
    #[must_use]
    pub fn rolling_restart(
        &self,
        topology: &Topology,
        services: &[ServiceIndex],
        level: Level,
    ) -> RollingRestart {
        let domains = topology.domains(level);
        let mut unit_of = vec![Unit::NONE; topology.services().len()];
        let mut restarts = vec![false; domains.len()];
        for &service in services {
            if let Some(domain) = topology.domain_of(level, service) {
                unit_of[service.index()] = Unit::new(domain);
                restarts[domain] = true;
            }
        }
        let units = Units { count: domains.len(), of: &|service| unit_of[service.index()] };
        let exposure = Exposure::new(self, topology, Harm::WithoutQuorum, units);
        let name = |unit: Unit| domains[unit.index()].shared_name();
        let schedule = Schedule::new(&exposure, |unit| restarts[unit.index()]);
        let rounds = schedule.rounds.into_iter();
        let never = schedule.harmful.into_iter();
        RollingRestart {
            level,
            rounds: rounds.map(|round| round.into_iter().map(name).collect()).collect(),
            at_least: schedule.at_least,
            never: never.map(|(unit, hurt)| DomainsLost::new([name(unit)], hurt)).collect(),
        }
    }
}

/// The number of units from which cliques are grown.
const SEEDS: usize = 100;

/// Rounds of units that can be lost together.
struct Schedule {
    rounds: Vec<Vec<Unit>>,
    /// The units that hurt bases alone, each with the number of these bases.
    harmful: Vec<(Unit, u32)>,
    /// The other units need at least this number of rounds.
    at_least: usize,
}

impl Schedule {
    /// Schedules the units for which `takes_part` is true.
    fn new(exposure: &Exposure, takes_part: impl Fn(Unit) -> bool) -> Self {
        let units = Unit::all(exposure.units).zip(exposure.hurt_alone());
        let (harmless, harmful): (Vec<_>, Vec<_>) =
            units.filter(|&(unit, _)| takes_part(unit)).partition(|&(_, hurt)| hurt == 0);
        let mut waiting: Vec<_> = harmless.into_iter().map(|(unit, _)| unit).collect();
        let at_least = lower_bound(exposure, &waiting);
        let rivals = neighbours(exposure, |_, _| true);
        let mut rounds = Vec::new();
        while !waiting.is_empty() {
            let round = Round::new(exposure, &rivals, &waiting).fill();
            waiting.retain(|unit| round.binary_search(unit).is_err());
            rounds.push(round);
        }
        Self { rounds, harmful, at_least }
    }
}

/// For each unit, the units that share a base with it for which `test` is true, ascending. `test`
/// gets the number of the base, and the number of its replicas in each of the two units.
fn neighbours(exposure: &Exposure, test: impl Fn(usize, [u32; 2]) -> bool) -> Lists<Unit> {
    let mut neighbours = Lists::default();
    for unit in Unit::all(exposure.units) {
        let shared = exposure.shared(unit, |base, replicas| u32::from(test(base, replicas)));
        let others = Unit::all(exposure.units).zip(shared).filter(|&(_, bases)| bases > 0);
        neighbours.push(others.map(|(other, _)| other));
    }
    neighbours
}

/// The state of a unit while a round is filled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// It is in this round, in an earlier one, or not scheduled.
    Done,
    Open,
    Excluded,
}

/// A round that is being filled.
struct Round<'a> {
    exposure: &'a Exposure,
    rivals: &'a Lists<Unit>,
    states: Vec<State>,
    /// For each unit, the number of its rivals that are open, and of those that are excluded.
    open_rivals: Vec<u32>,
    excluded_rivals: Vec<u32>,
    /// The number of replicas that each base loses in this round.
    lost: Vec<u16>,
}

impl<'a> Round<'a> {
    fn new(exposure: &'a Exposure, rivals: &'a Lists<Unit>, waiting: &[Unit]) -> Self {
        let mut round = Self {
            exposure,
            rivals,
            states: vec![State::Done; exposure.units],
            open_rivals: vec![0; exposure.units],
            excluded_rivals: vec![0; exposure.units],
            lost: vec![0; exposure.bases()],
        };
        for &unit in waiting {
            round.states[unit.index()] = State::Open;
            for rival in rivals.get(unit.index()) {
                round.open_rivals[rival.index()] += 1;
            }
        }
        round
    }

    /// Fills the round, and returns its units, ascending.
    fn fill(mut self) -> Vec<Unit> {
        let mut units = Vec::new();
        let mut open: Vec<_> = Unit::all(self.states.len()).collect();
        loop {
            open.retain(|unit| self.states[unit.index()] == State::Open);
            let rank = |unit: &&Unit| {
                let open_rivals = self.open_rivals[unit.index()];
                let rivals = if units.is_empty() {
                    (open_rivals, Reverse(0))
                } else {
                    (self.excluded_rivals[unit.index()], Reverse(open_rivals))
                };
                (rivals, Reverse(**unit))
            };
            let Some(&next) = open.iter().max_by_key(rank) else { break };
            self.add(next);
            units.push(next);
        }
        units.sort_unstable();
        units
    }

    fn add(&mut self, unit: Unit) {
        self.close(unit, State::Done);
        let exposure = self.exposure;
        for held in exposure.bases_of(unit) {
            let lost = &mut self.lost[held.base()];
            *lost += held.replicas;
            let left = exposure.spare(held.base()) - *lost;
            for holding in
                exposure.units_of(held.base()).iter().filter(|holding| holding.replicas > left)
            {
                if self.states[holding.unit.index()] == State::Open {
                    self.close(holding.unit, State::Excluded);
                }
            }
        }
    }

    /// Removes a unit from the open ones.
    fn close(&mut self, unit: Unit, state: State) {
        self.states[unit.index()] = state;
        for rival in self.rivals.get(unit.index()) {
            self.open_rivals[rival.index()] -= 1;
            self.excluded_rivals[rival.index()] += u32::from(state == State::Excluded);
        }
    }
}

/// A lower bound on the number of rounds for these units. None of them hurts a base alone.
fn lower_bound(exposure: &Exposure, units: &[Unit]) -> usize {
    let mut replicas = vec![0_usize; exposure.bases()];
    for held in units.iter().flat_map(|&unit| exposure.bases_of(unit)) {
        replicas[held.base()] += usize::from(held.replicas);
    }
    // A base that can spare nothing has no replicas in these units.
    let rounds =
        |(base, replicas): (usize, &usize)| replicas.div_ceil(exposure.spare(base).max(1).into());
    let for_one_base = replicas.iter().enumerate().map(rounds).max().unwrap_or(0);
    for_one_base.max(clique(exposure, units))
}

/// The size of the largest clique that was found: units of which any two hurt a base together.
fn clique(exposure: &Exposure, units: &[Unit]) -> usize {
    let conflicts = neighbours(exposure, |base, [one, other]| {
        let spare = u32::from(exposure.spare(base));
        one <= spare && other <= spare && one + other > spare
    });
    let conflicts = |unit: Unit| conflicts.get(unit.index());
    let rank = |unit: &Unit| (Reverse(conflicts(*unit).len()), *unit);
    let mut seeds = units.to_vec();
    seeds.sort_unstable_by_key(rank);
    let sizes = seeds.into_iter().take(SEEDS).map(|seed| {
        let (mut size, mut others) = (1, conflicts(seed).to_vec());
        others.retain(|other| units.binary_search(other).is_ok());
        while let Some(next) = others.iter().copied().min_by_key(rank) {
            size += 1;
            others.retain(|other| conflicts(next).binary_search(other).is_ok());
        }
        size
    });
    sizes.max().unwrap_or(0)
}
