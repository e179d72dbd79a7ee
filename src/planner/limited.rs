//! Rebalances with limits on moves: the input of a [`flow`](super::flow) that stops early.
//!
//! If services or bases are held, loads may have to be outside their bands. Then the bands are
//! widened to include the loads after the complete plan, so that they can be reached. And beside held
//! services, bases can stay invalid for good because no load may get worse. Then loads get some
//! [`Leeway`].

use super::flow::{Bases, Bounds, Limited, Milestone, MoveLimits, Solver, widen};
use super::load_nodes::Network;
use super::solution::{Solution, count_moves};
use super::task::Task;
use crate::proof::Certificate;
use crate::util::Place;

/// How far loads may get from their bands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Leeway {
    /// Not further than before.
    None,
    /// As far as the complete plan takes them.
    Complete,
    /// Any distance, if no plan could repair a base otherwise.
    Any,
}

impl Solution {
    /// Whether the solution keeps these limits.
    pub(crate) fn fits(&self, limits: MoveLimits) -> bool {
        let mut bases = self.changes.chunk_by(|a, b| a.base == b.base);
        count_moves(&self.changes) <= limits.all
            && (limits.per_base == usize::MAX
                || bases.all(|of_base| count_moves(of_base) <= limits.per_base))
    }
}

impl Task<'_> {
    /// Finds the best plan within `limits` that makes nothing worse. The search isn't exact. The
    /// complete plan must exceed the limits.
    pub(crate) fn solve_limited(&self, whole: &Solution, limits: MoveLimits) -> Solution {
        let all = count_moves(&whole.changes);
        let limits = MoveLimits { all: limits.all.min(all), ..limits };
        let (limited, is_whole) = self.stop_early(whole, limits);
        if is_whole || count_moves(&limited.changes) < all {
            return limited;
        }
        // A partial plan with as many moves as the complete one would count as minimal.
        self.stop_early(whole, MoveLimits { all: all - 1, ..limits }).0
    }

    /// Solves the flow within `limits`. Also returns whether the result is complete.
    fn stop_early(&self, whole: &Solution, limits: MoveLimits) -> (Solution, bool) {
        let run = |leeway| {
            let (solver, network, bounds) = self.start(|| whole.loads.clone(), leeway);
            Some((solver.run_limited(limits, bounds, self)?, network))
        };
        let broken = |found: &Option<(Limited<'_>, _)>| match found {
            Some((limited, _)) => limited.broken,
            None => [usize::MAX; 3],
        };
        let changes = |limited: &Limited<'_>| self.changes(&limited.bases);
        let mut found = run(Leeway::None);
        for leeway in [Leeway::Complete, Leeway::Any] {
            let is_stuck = || found.as_ref().is_none_or(|(limited, _)| changes(limited).is_empty());
            if self.is_soft && broken(&found) > [0; 3] && (leeway == Leeway::Complete || is_stuck())
            {
                let other = run(leeway);
                if broken(&other) < broken(&found) {
                    found = other;
                }
            }
        }
        let Some((limited, network)) = found else { return (Vec::new().into(), false) };
        let numbers = limited.potentials.as_ref().filter(|_| !self.is_soft);
        let numbers = numbers.map(|it| network.numbers(&self.topology, &self.caps, it));
        let part_of = Some(count_moves(&whole.changes));
        (Solution { numbers, part_of, ..changes(&limited).into() }, limited.is_whole)
    }

    /// A solver that can stop early, the load side of its flow, and the bounds that the loads must
    /// keep. `loads` returns the loads after the complete plan. It is called only if they may be
    /// outside their bands.
    fn start(
        &self,
        loads: impl FnOnce() -> Vec<i64>,
        leeway: Leeway,
    ) -> (Solver<'_>, Network, Bounds) {
        let mut survey = self.survey();
        let fixed_loads = std::mem::take(&mut survey.fixed_loads);
        let mut network = self.network(&fixed_loads);
        let bands = network.nodes.clone();
        if self.is_soft {
            // Fixed replicas don't count.
            widen(&mut network.nodes, &loads());
        }
        let bands = if leeway == Leeway::None { bands } else { network.nodes.clone() };
        let bounds = Bounds::new(bands, &self.movable_loads(&fixed_loads));
        let bounds = if leeway == Leeway::Any { bounds.opened() } else { bounds };
        (self.solver(survey, &network), network, bounds)
    }

    /// The number of replicas of each service that may move or leave, by place. Fixed ones don't
    /// count.
    fn movable_loads(&self, fixed: &[u64]) -> Vec<i64> {
        let mut loads = vec![0; self.caps.places()];
        let ids = &self.ids.of_names;
        let held = self.mapping.tally(ids.iter().map(|_| false)).loads;
        for (id, held) in ids.iter().zip(held) {
            if let Some(load) = loads.get_mut(id.index()) {
                *load += i64::from(held);
            }
        }
        for place in Place::all(loads.len()) {
            let fixed = i64::try_from(fixed[place.index()]).expect("at most all bases");
            let load = &mut loads[place.index()];
            *load = if self.caps.is_open(place) { *load - fixed } else { 0 };
        }
        loads
    }

    /// The number of movable replicas of each service, by place.
    pub(super) fn loads(&self, bases: &Bases<'_>) -> Vec<i64> {
        let mut loads = vec![0; self.caps.places()];
        bases.for_each_movable(|_, place| loads[place.index()] += 1);
        loads
    }

    /// The number of bases whose quorum a limited plan restores first, and the number of moves for
    /// that.
    pub(crate) fn to_revive(&self) -> (usize, usize) {
        self.terms().to_revive()
    }

    /// The milestones from no moves to all moves. Each has the certificate that proves the part
    /// after it, if there is one.
    pub(crate) fn milestones(&self) -> Vec<(Milestone, Option<Certificate>)> {
        let mut milestones = Vec::new();
        let (solver, network, bounds) =
            self.start(|| self.solve(self.survey()).loads, Leeway::None);
        solver.find_milestones(bounds, self, |milestone, potentials| {
            let is_proven = !self.is_soft && milestone.short == 0;
            let certificate = is_proven.then(|| {
                network.numbers(&self.topology, &self.caps, potentials).by_name(&self.topology)
            });
            milestones.push((milestone, certificate));
        });
        milestones
    }
}
