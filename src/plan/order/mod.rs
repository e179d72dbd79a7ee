//! The one order of the changes of a plan. Waves, limits on moves and the curve all follow it.
//!
//! 1. Each change is an [`item`] with a [`rank`]: what it does for its base.
//! 2. The [`queue`] takes the changes rank by rank. A move waits until its receiver has [`room`], and
//!    the moves that make this room come forward along [`lanes`].
//! 3. A limit on moves cuts the result, and [`waves`] divide it.
//!
//! A limit takes the equally ranked changes of a base one after the other, so that it repairs whole
//! bases. A wave has only one change of a base, so waves take them in *layers*: the first change of
//! each base, then the second.

mod cluster;
mod item;
mod lanes;
mod of_plan;
mod queue;
mod rank;
mod rings;
mod room;
mod shuffle;
mod turn;
mod waves;

pub(crate) use cluster::{Cluster, Known};

use self::item::{Item, Stage, Step, number_batches};
use self::queue::{Grouping, Queue};
use self::rank::Ranker;
use self::room::{Room, has_relays};
use self::turn::{Turn, portions};
use super::schedule::Capacity;
use crate::mapping::RawChange;
use crate::options::RebalanceOptions;
use crate::util::Holder;

/// The maximum number of moves, in total and for each base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MoveLimits {
    pub(crate) all: usize,
    pub(crate) per_base: usize,
}

impl MoveLimits {
    pub(crate) const NONE: Self = Self { all: usize::MAX, per_base: usize::MAX };

    pub(crate) fn of(options: &RebalanceOptions) -> Self {
        Self {
            all: options.max_moves.unwrap_or(usize::MAX),
            per_base: options.max_moves_per_base.unwrap_or(usize::MAX),
        }
    }

    /// Whether they allow a plan whose bases have so many moves.
    pub(crate) fn allow(self, mut moves_by_base: impl Iterator<Item = usize>) -> bool {
        let mut total = 0;
        moves_by_base.all(|moves| {
            total += moves;
            moves <= self.per_base && total <= self.all
        })
    }
}

/// The changes of a plan with their ranks.
#[derive(Debug)]
pub(crate) struct Order<'a> {
    cluster: &'a Cluster<'a>,
    /// By base. Those of a base are in their best order.
    items: Vec<Item>,
    has_ties: bool,
}

impl<'a> Order<'a> {
    /// Ranks changes that ascend by base. Those of a base must be in a safe order. All results of the
    /// order name them by their positions in `changes`.
    pub(crate) fn new(
        cluster: &'a Cluster<'a>,
        changes: impl Iterator<Item = RawChange<Holder>>,
    ) -> Self {
        Self::ranked(cluster, changes, Ranker::new(cluster))
    }

    fn ranked(
        cluster: &'a Cluster<'a>,
        changes: impl Iterator<Item = RawChange<Holder>>,
        mut ranker: Ranker<'_>,
    ) -> Self {
        let mut items: Vec<_> =
            (0..).zip(changes).map(|(source, change)| Item::new(source, change)).collect();
        for of_base in items.chunk_by_mut(|a, b| a.base == b.base) {
            ranker.rank(of_base);
        }
        Self { cluster, items, has_ties: ranker.has_ties }
    }

    /// The changes of the first part within the limits, ascending by base. Those of a base are in order.
    pub(crate) fn cut(&self, limits: MoveLimits) -> Vec<usize> {
        let mut is_taken = vec![false; self.items.len()];
        let mut moves = 0;
        for portion in portions(&self.by_base(limits.per_base)) {
            moves += portion.iter().filter(|turn| self.items[turn.item()].to.is_some()).count();
            if moves > limits.all {
                break;
            }
            for turn in portion {
                is_taken[turn.item()] = true;
            }
        }
        let taken = self.items.iter().zip(is_taken).filter(|(_, is_taken)| *is_taken);
        taken.map(|(item, _)| item.source()).collect()
    }

    /// Passes the changes to `visit` in their order, in the portions that a limit doesn't divide.
    #[cfg(feature = "review")]
    pub(crate) fn for_each_portion(&self, mut visit: impl FnMut(&mut dyn Iterator<Item = usize>)) {
        let mut is_left = vec![true; self.items.len()];
        for portion in portions(&self.by_base(usize::MAX)) {
            for turn in portion {
                is_left[turn.item()] = false;
            }
            visit(&mut portion.iter().map(|turn| self.items[turn.item()].source()));
        }
        // Only the complete plan has the changes that have found no room.
        let left = self.items.iter().zip(is_left).filter(|(_, is_left)| *is_left);
        visit(&mut left.map(|(item, _)| item.source()));
    }

    fn by_base(&self, max_moves: usize) -> Vec<Turn> {
        let room = Room::new(self.cluster, &self.items);
        Queue::new(&self.items, room, Grouping::ByBase { max_moves }).run(true)
    }

    /// The wave of each change. Each rank has its own waves.
    pub(super) fn waves(mut self, capacity: Capacity) -> Vec<usize> {
        // A limit takes the removals that restore a quorum first, since they are free. No copy waits for them.
        let removals = Stage::new(Step::Quorum, false, 0);
        for item in self.items.iter_mut().filter(|item| item.stage == removals) {
            item.stage = Stage::new(Step::Quorum, false, 1);
        }
        if self.has_ties {
            number_batches(&mut self.items, self.cluster.mapping.num_bases());
        }
        if !capacity.is_limited() && !has_relays(&self.items, self.cluster.holders()) {
            let waves = waves::of_layers(&self.items);
            debug_assert_eq!(waves, self.schedule(capacity));
            return waves;
        }
        self.schedule(capacity)
    }

    fn schedule(&self, capacity: Capacity) -> Vec<usize> {
        let room = Room::new(self.cluster, &self.items);
        // Otherwise the changes of a layer share a wave, so that their order has no effect.
        let is_shuffled = capacity.is_limited() || room.can_overload();
        let turns = Queue::new(&self.items, room.clone(), Grouping::ByLayer).run(is_shuffled);
        waves::schedule(&self.items, &turns, &room, capacity)
    }

    /// The wave of each change, in waves of any size.
    pub(crate) fn fewest_waves(self) -> Vec<usize> {
        self.waves(Capacity::unlimited())
    }

    /// The new wave of each change, if the old `waves` are divided into parts of at most `most` changes.
    pub(super) fn divide(
        cluster: &'a Cluster<'a>,
        changes: impl Iterator<Item = RawChange<Holder>>,
        waves: impl Iterator<Item = usize>,
        most: usize,
    ) -> Vec<usize> {
        let Self { mut items, .. } =
            Self::ranked(cluster, changes, Ranker::new(cluster).keeping_order());
        for (item, wave) in items.iter_mut().zip(waves) {
            // The old waves already keep the changes of each base in order.
            let stage = item.stage.in_old_wave(wave);
            (item.stage, item.follows, item.is_tied, item.unlocks) = (stage, 0, false, false);
        }
        let room = Room::new(cluster, &items);
        let turns = Queue::new(&items, room, Grouping::ByLayer).run(true);
        waves::divide(&items, &turns, most)
    }
}
