//! The bases that break rules, and the state of their repair.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

use super::bases::Bases;
use super::unreached::SortedServices;
use crate::planner::waiver::Waiver;
use crate::util::{Lists, Place};

/// Facts that the flow doesn't have: the replicas of bases on services that may not receive any.
pub(crate) trait Replicas {
    /// Describes a base that breaks rules, and lacks this number of replicas.
    fn repair(&self, bases: &Bases<'_>, base: usize, lacking: u16) -> Repair;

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
#[derive(Debug, Clone, Copy)]
pub(crate) struct Repair {
    pub(crate) base: u16,
    /// The number of newcomers that complete the base.
    pub(crate) lacking: u16,
    /// Whether the base is then valid. Beside held services, it can still break rules.
    pub(crate) can_be_valid: bool,
    /// The number of its replicas before the plan, and of those that are up.
    pub(crate) all: u16,
    pub(crate) up: u16,
    /// The number of newcomers that restore its quorum; `None` if it isn't to be restored.
    pub(crate) quorum: Option<u16>,
    /// The current number of newcomers; `None` while the base is as before the plan.
    pub(crate) newcomers: Option<u16>,
}

impl Repair {
    pub(super) const fn base(&self) -> usize {
        self.base as usize
    }
}

/// Sorts repairs by the number of newcomers that they need. Among these, bases that can become valid
/// come first, then those with few replicas up. Equal ones keep their order.
pub(super) fn in_order(list: Vec<Repair>) -> Vec<Repair> {
    /// Bases with at least this many replicas up have the same rank.
    const PLENTY: usize = 15;
    let rank = |it: &Repair| {
        let group = 2 * usize::from(it.lacking) + usize::from(!it.can_be_valid);
        group * (PLENTY + 1) + usize::from(it.up).min(PLENTY)
    };
    if list.is_sorted_by_key(rank) {
        return list;
    }
    let ranks = list.iter().map(rank).max().unwrap_or(0) + 1;
    Lists::sorted(ranks, list.iter().map(|it| (rank(it), *it)), list[0]).into_items()
}

/// A repair, by its index in the list, with the wanted number of newcomers.
pub(super) type Wanted = (u16, u16);

/// The bases that break rules, and the state of their repair.
pub(super) struct Repairs<'r> {
    pub(super) replicas: &'r dyn Replicas,
    /// The bases, [in order](in_order).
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
    #[inline]
    pub(super) fn get(&self, at: u16) -> &Repair {
        &self.list[usize::from(at)]
    }

    /// The number of bases whose quorum is not restored, of those that could still become valid,
    /// and of all that are not complete.
    pub(super) fn broken(&self) -> [usize; 3] {
        self.list.iter().fold([0; 3], |[stopped, invalid, incomplete], it| {
            let is_incomplete = it.newcomers != Some(it.lacking);
            [
                stopped + usize::from(it.newcomers < it.quorum),
                invalid + usize::from(it.can_be_valid && is_incomplete),
                incomplete + usize::from(is_incomplete),
            ]
        })
    }

    /// The number of additional moves for this repair.
    pub(super) fn price(&self, (at, newcomers): Wanted) -> usize {
        newcomers.saturating_sub(self.get(at).newcomers.unwrap_or(0)).into()
    }

    pub(super) fn can_afford_any(&self, wanted: &[Wanted]) -> bool {
        wanted.iter().any(|&wanted| self.price(wanted) <= self.moves_left)
    }

    /// Whether a base has fewer newcomers than wanted, or is as before the plan.
    pub(super) fn is_open(&self, (at, newcomers): Wanted) -> bool {
        self.get(at).newcomers < Some(newcomers)
    }

    /// Adds the earlier repairs that were refused, and those without a newcomer. Together, they may
    /// keep loads within their bounds: some bases give up a replica of a service, and others get
    /// one.
    pub(super) fn with_earlier(&mut self, wanted: Vec<Wanted>) -> Vec<Wanted> {
        let mut is_listed = vec![false; self.list.len()];
        for &(at, _) in &wanted {
            is_listed[usize::from(at)] = true;
        }
        let mut all = Vec::new();
        for (at, newcomers) in std::mem::take(&mut self.refused) {
            if self.price((at, newcomers)) > self.moves_left {
                self.refused.push_back((at, newcomers));
            } else if !std::mem::replace(&mut is_listed[usize::from(at)], true)
                && self.is_open((at, newcomers))
            {
                all.push((at, newcomers));
            }
        }
        if !wanted.is_empty() {
            all.extend(wanted);
            let free = self.wanted(0..=0, |_| Some(0));
            all.extend(free.into_iter().filter(|&(at, _)| !is_listed[usize::from(at)]));
        }
        all
    }

    /// Lists the repairs for which `newcomers` returns more newcomers than the base has. Only bases
    /// that lack a number of replicas in the range count.
    pub(super) fn wanted(
        &self,
        lacking: RangeInclusive<u16>,
        newcomers: impl Fn(&Repair) -> Option<u16>,
    ) -> Vec<Wanted> {
        let start = self.list.partition_point(|it| it.lacking < *lacking.start());
        let end = self.list.partition_point(|it| it.lacking <= *lacking.end());
        let wanted = (start..end)
            .filter_map(|at| Some((u16::try_from(at).ok()?, newcomers(&self.list[at])?)));
        wanted.filter(|&wanted| self.is_open(wanted)).collect()
    }
}
