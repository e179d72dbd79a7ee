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

use super::exposure::{Exposure, SharedBase, Units};
use super::{DomainsLost, Harm};
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::util::index::Unit;
use crate::util::{Lists, Shown};

/// The rounds in which services can restart while every base keeps its quorum.
///
/// Made by [`PrefixMapping::rolling_restart`]. Prints a line for each round. Serializes as an
/// object with `level`, `rounds` (names of domains), `at_least` and `never`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RollingRestart {
    /// The level of the domains that restart together.
    pub level: Level,
    rounds: Vec<Vec<Arc<str>>>,
    /// A proven lower bound on the number of rounds. There may be no schedule with so few.
    pub at_least: usize,
    /// The domains that are in no round, since each takes the quorum of some bases alone, with the
    /// number of these bases.
    ///
    /// The bases must move first, or they lose their quorum during the restart.
    pub never: Vec<DomainsLost>,
}

impl RollingRestart {
    /// The domains of each round, ascending by location.
    ///
    /// The services of a round can be down together, after those of the previous round are back.
    pub fn rounds(
        &self,
    ) -> impl ExactSizeIterator<Item = impl ExactSizeIterator<Item = &str> + Clone> + Clone {
        self.rounds.iter().map(|round| round.iter().map(AsRef::as_ref))
    }
}

impl fmt::Display for RollingRestart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rounds, minimum {}", self.rounds.len(), self.at_least)?;
        for (index, round) in self.rounds.iter().enumerate() {
            write!(f, "\n{}: {}", index + 1, Shown(&round.join(" ")))?;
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
    ///
    /// # Examples
    ///
    /// With one replica in each rack, the six hosts can restart in three rounds:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let options = BootstrapOptions::new(Rules::new(3)?.min_dist(MinDist::RACK));
    /// let mapping = PrefixMapping::bootstrap(&cluster, Digits::try_from(1)?, &options)?;
    /// let restart = mapping.rolling_restart(&cluster, cluster.by_location(), Level::Host);
    /// let rounds: Vec<Vec<_>> = restart.rounds().map(Iterator::collect).collect();
    /// assert_eq!(rounds.len(), 3);
    /// assert!(rounds.contains(&vec!["rack1.host1", "rack1.host2"]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn rolling_restart(
        &self,
        topology: &Topology,
        services: &[ServiceIndex],
        level: Level,
    ) -> RollingRestart {
        let domains = topology.domains(level);
        // The other services of a domain stay up, so they are in no unit.
        let mut unit_of = vec![Unit::NONE; topology.services().len()];
        let mut restarts = vec![false; domains.len()];
        for &service in services {
            if let Some(domain) = topology.domain_of(level, service) {
                unit_of[service.index()] = Unit::new(domain);
                restarts[domain] = true;
            }
        }

        let units = Units { count: domains.len(), unit_of: &|service| unit_of[service.index()] };
        let exposure = Exposure::new(self, topology, Harm::WithoutQuorum, units);
        let schedule = Schedule::new(&exposure, &restarts);

        let name_of = |unit: Unit| domains[unit.index()].shared_name();
        let named_round = |round: Vec<Unit>| round.into_iter().map(name_of).collect();
        let lost_domain = |HarmfulUnit { unit, hurt }| DomainsLost::new([name_of(unit)], hurt);
        RollingRestart {
            level,
            rounds: schedule.rounds.into_iter().map(named_round).collect(),
            at_least: schedule.at_least,
            never: schedule.harmful.into_iter().map(lost_domain).collect(),
        }
    }
}

/// The number of units from which cliques are grown.
const SEEDS: usize = 100;

/// Rounds of units that can be lost together.
struct Schedule {
    rounds: Vec<Vec<Unit>>,
    /// The units that are in no round.
    harmful: Vec<HarmfulUnit>,
    /// The other units need at least this number of rounds.
    at_least: usize,
}

/// A unit whose loss alone hurts bases.
struct HarmfulUnit {
    unit: Unit,
    /// The number of these bases.
    hurt: u32,
}

impl Schedule {
    /// Schedules the units for which `restarts` is true.
    fn new(exposure: &Exposure, restarts: &[bool]) -> Self {
        let mut waiting = Vec::new();
        let mut harmful = Vec::new();
        for (unit, hurt) in Unit::all(exposure.units).zip(exposure.hurt_alone()) {
            if !restarts[unit.index()] {
                continue;
            }
            if hurt == 0 {
                waiting.push(unit);
            } else {
                harmful.push(HarmfulUnit { unit, hurt });
            }
        }
        let at_least = lower_bound(exposure, &waiting);

        let rivals = neighbours(exposure, |_| true);
        let mut rounds = Vec::new();
        // A round excludes no unit before it has its first one, so this loop ends.
        while !waiting.is_empty() {
            let round = Round::new(exposure, &rivals, &waiting).fill();
            waiting.retain(|unit| round.binary_search(unit).is_err());
            rounds.push(round);
        }
        Self { rounds, harmful, at_least }
    }
}

/// For each unit, the units that share a base with it for which `counts` is true, ascending.
fn neighbours(exposure: &Exposure, counts: impl Fn(SharedBase) -> bool) -> Lists<Unit> {
    let mut neighbours = Lists::default();
    for unit in Unit::all(exposure.units) {
        let shared_bases = exposure.sum_over_shared(unit, |shared| u32::from(counts(shared)));
        let others = Unit::all(exposure.units).zip(shared_bases).filter(|&(_, bases)| bases > 0);
        neighbours.push(others.map(|(other, _)| other));
    }
    neighbours
}

/// The state of a unit while a round is filled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// It is in this round, in an earlier one, or not scheduled.
    Done,
    /// It can still join this round.
    Open,
    /// It would hurt a base together with the units of this round.
    Excluded,
}

/// What speaks for an open unit as the next one of a round that has units. The highest wins, and an
/// earlier field outweighs all later fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    /// These rivals wait for later rounds, which are easier to fill without the unit.
    excluded_rivals: u32,
    /// The unit may exclude these rivals from this round.
    open_rivals: Reverse<u32>,
    /// Among equal units, the lowest wins.
    unit: Reverse<Unit>,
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
        let mut open: Vec<_> = Unit::all(self.states.len()).collect();
        open.retain(|&unit| self.is_open(unit));

        let mut units = Vec::new();
        let mut next = self.first_unit(&open);
        while let Some(chosen) = next {
            self.add(chosen);
            units.push(chosen);
            open.retain(|&unit| self.is_open(unit));
            next = self.further_unit(&open);
        }
        units.sort_unstable();
        units
    }

    fn is_open(&self, unit: Unit) -> bool {
        self.states[unit.index()] == State::Open
    }

    /// The unit that begins the round: the lowest of those with the most rivals.
    fn first_unit(&self, open: &[Unit]) -> Option<Unit> {
        open.iter().copied().min_by_key(|unit| Reverse(self.open_rivals[unit.index()]))
    }

    /// The next unit of a round that has begun.
    fn further_unit(&self, open: &[Unit]) -> Option<Unit> {
        open.iter().copied().max_by_key(|&unit| Priority {
            excluded_rivals: self.excluded_rivals[unit.index()],
            open_rivals: Reverse(self.open_rivals[unit.index()]),
            unit: Reverse(unit),
        })
    }

    /// Adds an open unit to the round, and excludes the units that no longer fit.
    fn add(&mut self, unit: Unit) {
        self.close(unit, State::Done);
        let exposure = self.exposure;
        for held in exposure.bases_of(unit) {
            let base = held.base();
            self.lost[base] += held.replicas;
            // The unit was open, so the base can spare its replicas.
            let spare_left = exposure.spare(base) - self.lost[base];
            for holding in exposure.units_of(base) {
                if holding.replicas > spare_left && self.is_open(holding.unit) {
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
            if state == State::Excluded {
                self.excluded_rivals[rival.index()] += 1;
            }
        }
    }
}

/// A lower bound on the number of rounds for these ascending units. None of them hurts a base
/// alone.
fn lower_bound(exposure: &Exposure, units: &[Unit]) -> usize {
    rounds_for_one_base(exposure, units).max(largest_clique(exposure, units))
}

/// The highest number of rounds that a single base needs for its replicas in these units.
fn rounds_for_one_base(exposure: &Exposure, units: &[Unit]) -> usize {
    let mut restarting = vec![0_usize; exposure.bases()];
    for &unit in units {
        for held in exposure.bases_of(unit) {
            restarting[held.base()] += usize::from(held.replicas);
        }
    }

    let mut rounds = 0;
    for (base, replicas) in restarting.iter().enumerate() {
        // A base that can spare nothing has no replicas in these units, so any divisor gives 0.
        let per_round = usize::from(exposure.spare(base).max(1));
        rounds = rounds.max(replicas.div_ceil(per_round));
    }
    rounds
}

/// The size of the largest clique that was found: units of which any two hurt a base together.
fn largest_clique(exposure: &Exposure, units: &[Unit]) -> usize {
    let conflicts = neighbours(exposure, |SharedBase { base, ours, theirs }| {
        let spare = u32::from(exposure.spare(base));
        ours <= spare && theirs <= spare && ours + theirs > spare
    });
    let mut seeds = units.to_vec();
    seeds.sort_by_key(|&unit| CliqueRank::of(&conflicts, unit));
    seeds.truncate(SEEDS);
    seeds.into_iter().map(|seed| grow_clique(&conflicts, units, seed)).max().unwrap_or(0)
}

/// Grows a clique of these ascending units from `seed`, and returns its size.
fn grow_clique(conflicts: &Lists<Unit>, units: &[Unit], seed: Unit) -> usize {
    // The candidates are the units that conflict with all members.
    let mut candidates = conflicts.get(seed.index()).to_vec();
    candidates.retain(|candidate| units.binary_search(candidate).is_ok());

    let rank = |&unit: &Unit| CliqueRank::of(conflicts, unit);
    let mut size = 1;
    while let Some(member) = candidates.iter().copied().min_by_key(rank) {
        size += 1;
        // No unit conflicts with itself, so this also removes the new member.
        let member_conflicts = conflicts.get(member.index());
        candidates.retain(|candidate| member_conflicts.binary_search(candidate).is_ok());
    }
    size
}

/// The order in which units begin or join a clique. The lowest rank comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CliqueRank {
    /// A unit with many conflicts tends to leave many candidates.
    conflicts: Reverse<usize>,
    unit: Unit,
}

impl CliqueRank {
    fn of(conflicts: &Lists<Unit>, unit: Unit) -> Self {
        Self { conflicts: Reverse(conflicts.get(unit.index()).len()), unit }
    }
}
