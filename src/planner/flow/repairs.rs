//! The bases that break rules, and the state of their repair.

use std::collections::{BTreeMap, VecDeque};

use super::unreached::SortedServices;
use crate::planner::roles::Counts;
use crate::planner::waiver::Waiver;
use crate::util::Place;

/// Facts that the flow doesn't have: the replicas of bases on services that may not receive any.
pub(crate) trait Replicas {
    /// The replicas of a base before the plan.
    fn counts(&self, base: usize) -> Counts;

    /// The number of newcomers that restore the quorum of a base with these replicas. `None` if it
    /// has a quorum, or no replica that is up.
    fn to_quorum(&self, counts: Counts) -> Option<usize>;

    /// Whether a base is valid once it has `placed` replicas beside its fixed ones. These can break
    /// rules themselves.
    fn can_be_valid(&self, base: usize, placed: usize) -> bool;

    /// The places of all replicas of a base before the plan.
    fn had(&self, base: usize) -> Vec<Place>;

    /// The places of leaving replicas that stay, if a limited plan places only `placed` replicas of
    /// the base. Those that are up come first. Among the others, `skipped` come last.
    fn staying(&self, base: usize, placed: usize, skipped: usize) -> Vec<Place>;
}

/// Services from which newcomers are chosen: first those that lack replicas, then all.
#[derive(Debug, Default)]
pub(super) struct Choices {
    /// Without services that turned out to have no room.
    pub(super) roomy: [SortedServices; 2],
    pub(super) any: [SortedServices; 2],
    /// The number of positions at which a search has started.
    pub(super) picks: usize,
}

/// A base that breaks rules.
#[derive(Debug)]
pub(super) struct Repair {
    pub(super) base: u16,
    /// The number of newcomers that complete the base.
    pub(super) lacking: u16,
    /// Whether the base is then valid. Beside held services, it can still break rules.
    pub(super) can_be_valid: bool,
    /// The number of its replicas before the plan, and of those that are up.
    pub(super) all: u16,
    pub(super) up: u16,
    /// The number of newcomers that restore its quorum; `None` if it isn't to be restored.
    pub(super) quorum: Option<u16>,
    /// The current number of newcomers; `None` while the base is as before the plan.
    pub(super) newcomers: Option<u16>,
}

impl Repair {
    pub(super) const fn base(&self) -> usize {
        self.base as usize
    }
}

/// A repair, by its index in the list, with the wanted number of newcomers.
pub(super) type Wanted = (usize, u16);

/// The bases that break rules, and the state of their repair.
pub(super) struct Repairs<'r> {
    pub(super) replicas: &'r dyn Replicas,
    /// The bases, ascending by the number of newcomers that they need. Among these, bases with few
    /// replicas up come first.
    pub(super) list: Vec<Repair>,
    /// The services that each base keeps within the rules, as a table of all bases.
    pub(super) kept: Vec<Place>,
    /// The rules that bases waive from the start.
    pub(super) waivers: BTreeMap<usize, Waiver>,
    /// The repairs for which there was no room.
    pub(super) refused: VecDeque<Wanted>,
    /// Whether other bases moved to make room.
    pub(super) has_moved_others: bool,
    pub(super) moves_left: usize,
    /// The services from which newcomers are chosen.
    pub(super) choices: Choices,
}

impl Repairs<'_> {
    /// The number of bases whose quorum is not restored, of those that could still become valid,
    /// and of all that are not complete.
    pub(super) fn broken(&self) -> [usize; 3] {
        let count = |fits: &dyn Fn(&&Repair) -> bool| self.list.iter().filter(fits).count();
        let is_incomplete = |it: &&Repair| it.newcomers != Some(it.lacking);
        [
            count(&|it| it.quorum.is_some() && it.newcomers < it.quorum),
            count(&|it| it.can_be_valid && is_incomplete(it)),
            count(&is_incomplete),
        ]
    }

    /// The number of additional moves for this repair.
    pub(super) fn price(&self, (at, newcomers): Wanted) -> usize {
        newcomers.saturating_sub(self.list[at].newcomers.unwrap_or(0)).into()
    }

    /// Adds the earlier repairs that were refused, and those without a newcomer. Together, they may
    /// keep loads within their bounds: some bases give up a replica of a service, and others get
    /// one.
    pub(super) fn with_earlier(&mut self, wanted: Vec<Wanted>) -> Vec<Wanted> {
        let mut is_listed = vec![false; self.list.len()];
        for &(at, _) in &wanted {
            is_listed[at] = true;
        }
        let mut all = Vec::new();
        for (at, newcomers) in std::mem::take(&mut self.refused) {
            if self.price((at, newcomers)) > self.moves_left {
                self.refused.push_back((at, newcomers));
            } else if !std::mem::replace(&mut is_listed[at], true)
                && self.list[at].newcomers.is_none_or(|has| has < newcomers)
            {
                all.push((at, newcomers));
            }
        }
        if !wanted.is_empty() {
            all.extend(wanted);
            let free = self.wanted(|it| (it.lacking == 0).then_some(0));
            all.extend(free.into_iter().filter(|&(at, _)| !is_listed[at]));
        }
        all
    }

    /// Lists the repairs for which `newcomers` returns more newcomers than the base has.
    pub(super) fn wanted(&self, newcomers: impl Fn(&Repair) -> Option<u16>) -> Vec<Wanted> {
        let more = |(at, repair): (usize, &Repair)| {
            let newcomers = newcomers(repair)?;
            repair.newcomers.is_none_or(|has| has < newcomers).then_some((at, newcomers))
        };
        self.list.iter().enumerate().filter_map(more).collect()
    }
}
