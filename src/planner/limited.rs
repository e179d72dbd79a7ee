//! Rebalances with limits on moves: the input of a [`flow`](super::flow) that stops early.
//!
//! If services or bases are held, loads may have to be outside their bands. Then the bands are
//! widened to include the loads after the complete plan, so that they can be reached. And beside held
//! services, bases can stay invalid for good because no load may get worse. Then loads get some
//! [`Leeway`].

use super::flow::{Bounds, Limited, Milestone, Mixing, MoveLimits, NodeSpec, widen};
use super::solution::{Solution, Whole};
use super::start::Start;
use super::survey::Survey;
use super::task::Task;
use crate::proof::Certificate;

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

/// The loads and bands of a flow that stops early.
#[derive(Debug)]
struct Loads<'n> {
    /// The movable replicas of each service before the plan, by place.
    before: Vec<i64>,
    bands: &'n [NodeSpec],
    /// The bands, widened to include the loads after the complete plan.
    reachable: Vec<NodeSpec>,
}

impl<'n> Loads<'n> {
    /// `after` has the loads after the complete plan. It is empty if they are in their bands.
    fn new(before: Vec<i64>, bands: &'n [NodeSpec], after: &[i64]) -> Self {
        let mut reachable = bands.to_vec();
        if !after.is_empty() {
            widen(&mut reachable, after);
        }
        Self { before, bands, reachable }
    }

    fn bounds(&self, leeway: Leeway) -> Bounds {
        let around = |bands: &[NodeSpec]| Bounds::new(bands.to_vec(), &self.before);
        match leeway {
            Leeway::None => around(self.bands),
            Leeway::Complete => around(&self.reachable),
            Leeway::Any => around(&self.reachable).opened(),
        }
    }
}

impl Task<'_> {
    /// Solves the flow. If the solution exceeds `limits`, finds the best plan within them that makes
    /// nothing worse. This search isn't exact.
    pub(crate) fn solve_within(&self, survey: Survey<'_>, limits: MoveLimits) -> Solution {
        if limits == MoveLimits::NONE {
            return self.solve(survey);
        }
        let before = survey.movable_loads();
        let (start, network) = self.start(survey);
        let solve = |mixing| start.clone().solver(&network.nodes).run(mixing);
        let (whole, potentials) = solve(Mixing::None);
        let (needed, after) = (whole.needed(), self.soft_loads(&whole));
        drop(whole);
        if needed.all <= limits.of(self.mapping.num_bases()) {
            for mixing in [Mixing::Free, Mixing::FewMovesPerBase] {
                let (whole, potentials) = solve(mixing);
                if whole.needed().per_base <= limits.per_base {
                    return self.solution(&whole, &potentials, &network);
                }
            }
            if needed.per_base <= limits.per_base {
                return self.solution(&solve(Mixing::None).0, &potentials, &network);
            }
        }
        let loads = Loads::new(before, &network.nodes, &after);
        let within = |all: usize| {
            self.stop_early(&start, &loads, MoveLimits { all: all.min(limits.all), ..limits })
        };
        let mut part = within(needed.all);
        // A partial plan with as many moves as the complete one would count as minimal.
        if part.as_ref().is_some_and(|part| !part.is_whole && part.moves >= needed.all) {
            part = within(needed.all - 1);
        }
        let changes = part.as_ref().map_or_else(Vec::new, |part| self.changes(&part.bases));
        let own = part.and_then(|part| part.potentials).filter(|_| !self.is_soft);
        let numbers = network.numbers(&self.topology, &self.caps, &own.unwrap_or(potentials));
        let whole = Whole { moves: needed.all, loads: network.with_fixed(&after), numbers };
        Solution { changes, whole: Some(whole) }
    }

    /// Solves the flow within `limits`, with the least leeway that helps.
    fn stop_early<'s>(
        &self,
        start: &Start<'s>,
        loads: &Loads<'_>,
        limits: MoveLimits,
    ) -> Option<Limited<'s>> {
        let run = |leeway| {
            start.clone().solver(&loads.reachable).run_limited(limits, loads.bounds(leeway), self)
        };
        let broken =
            |found: &Option<Limited<'_>>| found.as_ref().map_or([usize::MAX; 3], |it| it.broken);
        let mut found = run(Leeway::None);
        for leeway in [Leeway::Complete, Leeway::Any] {
            let is_stuck = || {
                found.as_ref().is_none_or(|it| it.moves == 0 && self.changes(&it.bases).is_empty())
            };
            if self.is_soft && broken(&found) > [0; 3] && (leeway == Leeway::Complete || is_stuck())
            {
                let other = run(leeway);
                if broken(&other) < broken(&found) {
                    found = other;
                }
            }
        }
        found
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
        let survey = self.survey();
        let before = survey.movable_loads();
        let (start, network) = self.start(survey);
        let whole = self.is_soft.then(|| start.clone().solver(&network.nodes).run(Mixing::None).0);
        let after = whole.map_or_else(Vec::new, |whole| self.soft_loads(&whole));
        let loads = Loads::new(before, &network.nodes, &after);
        let solver = start.solver(&loads.reachable);
        solver.find_milestones(loads.bounds(Leeway::Any), self, |milestone, potentials| {
            let is_proven = !self.is_soft && milestone.short == 0;
            let certificate = is_proven.then(|| {
                network.numbers(&self.topology, &self.caps, potentials).by_name(&self.topology)
            });
            milestones.push((milestone, certificate));
        });
        milestones
    }
}
