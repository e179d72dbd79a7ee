//! The repair that is left if a goal doesn't fit: it adds as many missing replicas as there is room for.
//!
//! A replica is *missing* if it is down, unknown or absent. All other work waits: drained and overloaded
//! services are held, and a number of replicas that no base has yet stays a wish.
//!
//! One flow decides how many replicas each base gets. It serves the bases in turns, one replica at a time, and
//! those with the fewest replicas up first. A later path may change the services of an earlier base, but not
//! their number. The possible numbers form a polymatroid, so each turn places as many replicas as any flow. The
//! plan is then that of a task with these [short bases](ShortBases).

use std::collections::BTreeMap;

use itertools::Itertools;

use super::error::RebalanceError;
use super::flow::{Short, Solver};
use super::roles::only_repairs;
use super::survey::Broken;
use super::task::{LackOfRoom, Presets, Task};
use crate::cluster::{Base, Level, Topology};
use crate::mapping::{PrefixMapping, distinct};
use crate::placement::room::Room;
use crate::placement::{ShortBases, Unsatisfiable};
use crate::proof::{Goal, Role};

impl<'a> Task<'a> {
    /// Like [`Task::new`]. If the goal doesn't fit, but replicas are missing, it is the task of their repair.
    pub(crate) fn repairing(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: &Goal,
    ) -> Result<Self, RebalanceError> {
        match Self::new(mapping, topology, goal) {
            Err(RebalanceError::Unsatisfiable(proof)) => {
                Self::repair(mapping, topology, goal, Some(&proof))
                    .ok_or(RebalanceError::Unsatisfiable(proof))
            }
            Ok(task) if task.is_closed_to_a_missing_replica() => {
                Ok(Self::repair(mapping, topology, goal, None).unwrap_or(task))
            }
            result => result,
        }
    }

    /// Whether closed services leave some base of a rebalance no room for a replica that it is missing.
    fn is_closed_to_a_missing_replica(&self) -> bool {
        let lacks_one = |broken: &Broken| {
            broken.stuck > 0 && self.counts(broken.base as usize).up < self.replicas.into()
        };
        !self.caps.closed.is_empty()
            && self.has_base_without_room()
            && self.survey().broken.iter().any(lacks_one)
    }

    /// The task of the repair. `None` if no replica is missing. If the caps are the obstacle, some replica has to have
    /// room once the wishes wait. Unless they are the cause, it also has to be down.
    pub(crate) fn repair(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        goal: &Goal,
        proof: Option<&Unsatisfiable>,
    ) -> Option<Self> {
        let lacks_domains = proof.is_some_and(|proof| proof.max_load.is_none());
        let (whole, mut goal) =
            only_repairs(goal.clone(), &mapping.located(topology).0, topology).ok()?;
        let lengths = mapping.rows().map(|row| distinct(row).count()).filter(|&length| length > 0);
        let (shortest, longest) = lengths.minmax().into_option()?;
        let longest = u16::try_from(longest).ok()?;
        // Without a proof, the wanted number fits, and only single bases lack room.
        let is_a_wish = lacks_domains || (proof.is_some() && usize::from(longest) == shortest);
        if longest < goal.rules().replicas() && is_a_wish {
            goal = goal.clone().with_rules(goal.rules().with_replicas(longest).ok()?);
        }

        let rules = goal.rules();
        let capacity = Room::new(topology, rules).total();
        if lacks_domains && has_all_that_fit(mapping, topology, &goal, capacity) {
            return None;
        }
        // If the caps of sites or racks don't fit even without the wishes, whole domains are away. They may return.
        let has_wide_caps =
            rules.most_in(Level::Rack) < rules.replicas() || !topology.named_caps().is_empty();
        if lacks_domains && has_wide_caps {
            Task::fitting(mapping, &topology.without_max_loads(), &goal, Presets::NONE).ok()?;
        }

        let mut probe = Self::probe(mapping, topology, &goal)?;
        if lacks_domains && capacity < rules.replicas().into() && !probe.replaces_down() {
            return None;
        }
        let mut filled = probe.fill_in_turns();
        if filled.is_none() {
            // Without these bases, each replica that is up has room where it is.
            goal = probe.sparing(goal, &probe.bases_that_break_caps());
            probe = Self::probe(mapping, topology, &goal)?;
            filled = probe.fill_in_turns();
        }
        let Filled { short, added, idle } = filled?;
        if added == 0 && lacks_domains {
            return None;
        }

        let goal = probe.sparing(goal, &idle);
        let presets = Presets { short: &short, ..Presets::NONE };
        let mut task = Self::fitting(mapping, topology, &goal, presets).ok()?;
        task.lack_of_room = Some(LackOfRoom { goal: whole, proof: proof.cloned() });
        Some(task)
    }

    /// The task in which every base may stay short. `None` if no replica is missing.
    fn probe(mapping: &'a PrefixMapping, topology: &'a Topology, goal: &Goal) -> Option<Self> {
        let replicas = goal.rules().replicas();
        let most = |row| match goal {
            Goal::Rebalance(_) => replicas,
            Goal::Decommission { .. } => {
                distinct(row).count().try_into().unwrap_or(replicas).min(replicas)
            }
        };
        let short = ShortBases((0..=u16::MAX).zip(mapping.rows().map(most)).collect());
        let presets = Presets { has_prices: true, short: &short, ..Presets::NONE };
        let task = Self::under(mapping, topology, goal.clone(), presets).ok()?;

        let is_missing_one = |base| {
            let counts = task.counts(base);
            let is_short =
                !task.roles.is_decommission && (1..replicas.into()).contains(&counts.all);
            !task.roles.is_frozen(base) && (counts.leaving > 0 || is_short)
        };
        (0..mapping.num_bases()).any(is_missing_one).then_some(task)
    }

    /// Runs the flow. `None` if a base would lose a replica that is up.
    fn fill_in_turns(&self) -> Option<Filled> {
        let survey = self.survey();
        let mut gaps: BTreeMap<_, _> = BTreeMap::new();
        for broken in &survey.broken {
            let counts = self.counts(broken.base as usize);
            let need = usize::from(broken.need);
            let kept = counts.up.saturating_sub(counts.fixed_up).min(need);
            let gap = Gap {
                up: counts.fixed_up + kept,
                replicas: counts.fixed + kept,
                open: need - kept,
                is_stuck: broken.stuck > 0,
            };
            gaps.insert(broken.base, gap);
        }

        let (mut solver, mut dropped) = self.solver_of_rooms(survey);
        for short in &mut dropped {
            short.lacking -= u16::try_from(gaps[&short.base].open).ok()?;
        }
        dropped.retain(|short| short.lacking > 0);
        if !solver.fill_turn(dropped).is_empty() {
            return None;
        }

        // A base without a replica up has no data to save.
        let (living, dead): (Vec<_>, Vec<_>) = gaps.iter_mut().partition(|(_, gap)| gap.up > 0);
        let (dead, missing): (Vec<_>, Vec<_>) =
            dead.into_iter().partition(|(base, _)| self.counts(**base as usize).all > 0);
        let added = fill_gaps(&mut solver, living) + fill_gaps(&mut solver, dead);
        // To place a base that the mapping lacks is no repair.
        fill_gaps(&mut solver, missing);

        let mut filled = Filled { short: ShortBases::NONE, added, idle: Vec::new() };
        for (base, gap) in gaps {
            let base = self.mapping.digits().base(base as usize)?;
            let is_short = gap.is_stuck || gap.open > 0;
            if is_short {
                filled.short.0.insert(base.number(), gap.replicas.try_into().ok()?);
            }
            let counts = self.counts(base.index());
            let is_changed = solver.bases.moves(base.index()) > 0
                || solver.bases.lost(base.index()).next().is_some();
            let stays_stopped = counts.up == 0 || (is_short && 2 * counts.up <= counts.all);
            if counts.all > 0 && stays_stopped && !is_changed {
                filled.idle.push(base);
            }
        }
        Some(filled)
    }

    fn bases_that_break_caps(&self) -> Vec<Base> {
        let breaks_caps = |base: &Base| {
            let staying = self.ids_of(base.index()).filter(|&id| self.roles.stays(id));
            let row: Vec<_> = staying.map(|id| self.ids.place(id)).collect();
            row.iter().any(|&place| self.caps.is_crowded(&row, place))
        };
        self.mapping.digits().bases().filter(breaks_caps).collect()
    }

    /// The goal in which some further bases stay as they are.
    fn sparing(&self, goal: Goal, bases: &[Base]) -> Goal {
        match goal {
            Goal::Rebalance(options) => Goal::Rebalance(options.hold_bases(bases.iter().copied())),
            Goal::Decommission { services, mut options } => {
                let is_freed =
                    |base: &Base| self.ids_with(base.index(), Role::Leaving).next().is_some();
                let freed = self.mapping.digits().bases().filter(is_freed);
                // The services keep these bases, but still lose their shares.
                if options.bases.is_none() {
                    options.drain.extend_from_slice(&services);
                }
                Goal::Decommission { services, options: options.sparing(bases, freed) }
            }
        }
    }
}

/// Whether each base of a rebalance has as many replicas on available services as the caps allow. That saves the
/// flow, as after the loss of one of three hosts. Held replicas can exceed the caps, so they leave it open.
fn has_all_that_fit(
    mapping: &PrefixMapping,
    topology: &Topology,
    goal: &Goal,
    capacity: u64,
) -> bool {
    if !matches!(goal, Goal::Rebalance(options) if options.hold.is_empty()) {
        return false;
    }
    let (mapping, places) = mapping.located(topology);
    let is_available =
        |&place| topology.index_at(place).is_some_and(|at| topology.at(at).is_available());
    let available: Vec<_> = places.iter().map(is_available).collect();
    mapping
        .rows()
        .all(|row| distinct(row).filter(|name| available[name.index()]).count() as u64 >= capacity)
}

/// The replicas of a base during the flow.
struct Gap {
    up: usize,
    /// Its fixed replicas that are down count too.
    replicas: usize,
    /// The number that it lacks, and that the caps allow.
    open: usize,
    /// Whether it lacks further ones.
    is_stuck: bool,
}

/// The result of the flow.
struct Filled {
    short: ShortBases,
    /// The number of missing replicas that have room.
    added: usize,
    /// The bases without a quorum that get nothing, and make no room for others. Any change would restore them from a
    /// replica that may be old, so they are held.
    idle: Vec<Base>,
}

/// Gives some bases one replica in each turn, and returns the number of these replicas.
fn fill_gaps(solver: &mut Solver<'_>, mut gaps: Vec<(&u32, &mut Gap)>) -> usize {
    let mut added = 0;
    gaps.retain(|(_, gap)| gap.open > 0);
    while let Some(fewest) = gaps.iter().map(|(_, gap)| gap.up).min() {
        let turn = gaps.iter().filter(|(_, gap)| gap.up == fewest);
        let left = solver.fill_turn(turn.map(|&(&base, _)| Short { base, lacking: 1 }).collect());
        gaps.retain_mut(|(base, gap)| {
            // A base that finds no room finds none in a later turn either.
            if left.binary_search_by_key(base, |short| &short.base).is_ok() {
                return false;
            }
            if gap.up == fewest {
                **gap =
                    Gap { up: gap.up + 1, replicas: gap.replicas + 1, open: gap.open - 1, ..**gap };
                added += 1;
            }
            gap.open > 0
        });
    }
    added
}
