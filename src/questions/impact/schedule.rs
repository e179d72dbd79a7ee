//! Divides units into rounds. The units of a round can be lost together without hurting a base.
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

use super::exposure::Exposure;
use crate::util::{Lists, Unit};

/// The number of units from which cliques are grown.
const SEEDS: usize = 100;

/// Rounds of units that can be lost together.
pub(super) struct Schedule {
    pub(super) rounds: Vec<Vec<Unit>>,
    /// The units that hurt bases alone, each with the number of these bases.
    pub(super) harmful: Vec<(Unit, u32)>,
    /// The other units need at least this number of rounds.
    pub(super) at_least: usize,
}

impl Schedule {
    /// Schedules the units for which `takes_part` is true.
    pub(super) fn new(exposure: &Exposure, takes_part: impl Fn(Unit) -> bool) -> Self {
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
    Gone,
    Open,
    ShutOut,
}

/// A round that is being filled.
struct Round<'a> {
    exposure: &'a Exposure,
    rivals: &'a Lists<Unit>,
    states: Vec<State>,
    /// For each unit, the number of its rivals that are open, and of those that are shut out.
    open_rivals: Vec<u32>,
    shut_out_rivals: Vec<u32>,
    /// The number of replicas that each base loses in this round.
    lost: Vec<u16>,
}

impl<'a> Round<'a> {
    fn new(exposure: &'a Exposure, rivals: &'a Lists<Unit>, waiting: &[Unit]) -> Self {
        let mut round = Self {
            exposure,
            rivals,
            states: vec![State::Gone; exposure.units],
            open_rivals: vec![0; exposure.units],
            shut_out_rivals: vec![0; exposure.units],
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
                    (self.shut_out_rivals[unit.index()], Reverse(open_rivals))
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
        self.close(unit, State::Gone);
        let exposure = self.exposure;
        for held in exposure.held(unit) {
            let lost = &mut self.lost[held.base()];
            *lost += held.replicas;
            let left = exposure.spare(held.base()) - *lost;
            for part in exposure.parts(held.base()).iter().filter(|part| part.replicas > left) {
                if self.states[part.unit.index()] == State::Open {
                    self.close(part.unit, State::ShutOut);
                }
            }
        }
    }

    /// Removes a unit from the open ones.
    fn close(&mut self, unit: Unit, state: State) {
        self.states[unit.index()] = state;
        for rival in self.rivals.get(unit.index()) {
            self.open_rivals[rival.index()] -= 1;
            self.shut_out_rivals[rival.index()] += u32::from(state == State::ShutOut);
        }
    }
}

/// A lower bound on the number of rounds for these units. None of them hurts a base alone.
fn lower_bound(exposure: &Exposure, units: &[Unit]) -> usize {
    let mut replicas = vec![0_usize; exposure.bases()];
    for held in units.iter().flat_map(|&unit| exposure.held(unit)) {
        replicas[held.base()] += usize::from(held.replicas);
    }
    // A base that can spare nothing has no replicas in these units.
    let rounds =
        |(base, replicas): (usize, &usize)| replicas.div_ceil(exposure.spare(base).max(1).into());
    let of_a_base = replicas.iter().enumerate().map(rounds).max().unwrap_or(0);
    of_a_base.max(clique(exposure, units))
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
    let grown = seeds.into_iter().take(SEEDS).map(|seed| {
        let (mut size, mut others) = (1, conflicts(seed).to_vec());
        others.retain(|other| units.binary_search(other).is_ok());
        while let Some(next) = others.iter().copied().min_by_key(rank) {
            size += 1;
            others.retain(|other| conflicts(next).binary_search(other).is_ok());
        }
        size
    });
    grown.max().unwrap_or(0)
}
