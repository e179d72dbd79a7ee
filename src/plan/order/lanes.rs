//! Finds the fewest moves that take one replica from a full service to one with room.
//!
//! Such a path usually exists. The remaining moves of a plan are paths to services that end fuller, and
//! rings. So a move to a full service is the beginning of such a path, or a part of a ring.

use super::item::{Item, Stage};
use super::room::Room;
use crate::util::Holder;

/// The changes from one service to another, or its removals. The first in the order is last.
#[derive(Debug, Clone)]
struct Lane {
    to: Holder,
    items: Vec<u32>,
}

/// The changes that can come forward.
#[derive(Debug)]
pub(super) struct Lanes {
    /// Changes that can't be taken are dropped as they are found.
    by_sender: Vec<Vec<Lane>>,
    /// For each service, the latest search that has reached it.
    visits: Vec<Visit>,
    search: u32,
    /// For each service, whether a search has found no room from there.
    is_stuck: Vec<bool>,
    /// For each service, those that a search for a ring has reached from there in vain. Empty if none has failed.
    dead_ends: Vec<Vec<Holder>>,
    queue: Vec<Holder>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Visit {
    search: u32,
    /// The move that leads to the service.
    by: u32,
}

/// What a search may use.
pub(super) struct Search<'a, F> {
    pub(super) items: &'a [Item],
    pub(super) room: &'a Room,
    /// That of the move which needs room.
    pub(super) stage: Stage,
    /// The base of this move, if the path has to share its wave. A wave has only one change of a base.
    pub(super) shares_wave_with: Option<u16>,
    pub(super) can_take: F,
}

impl Lanes {
    /// `order` has all changes, the first in the order first.
    pub(super) fn new(
        items: &[Item],
        order: impl DoubleEndedIterator<Item = u32>,
        holders: usize,
    ) -> Self {
        let mut by_sender = vec![Vec::new(); holders];
        for index in order.rev() {
            if let Some(sent) = by_sender.get_mut(items[index as usize].from.index()) {
                sent.push(index);
            }
        }
        let lanes_of = |mut sent: Vec<u32>| {
            let receiver = |index: &u32| items[*index as usize].to;
            sent.sort_by_key(receiver);
            let lanes = sent.chunk_by(|a, b| receiver(a) == receiver(b));
            lanes.map(|lane| Lane { to: receiver(&lane[0]), items: lane.to_vec() }).collect()
        };
        Self {
            by_sender: by_sender.into_iter().map(lanes_of).collect(),
            visits: vec![Visit::default(); holders],
            search: 0,
            is_stuck: vec![false; holders],
            dead_ends: vec![Vec::new(); holders],
            queue: Vec::new(),
        }
    }

    /// Lists a change again, which a search may have dropped.
    pub(super) fn restore(&mut self, index: u32, item: &Item) {
        let Some(lanes) = self.by_sender.get_mut(item.from.index()) else { return };
        match lanes.iter_mut().find(|lane| lane.to == item.to) {
            Some(lane) => lane.items.push(index),
            None => lanes.push(Lane { to: item.to, items: vec![index] }),
        }
    }

    /// Lets searches try the services again from which they have found no room.
    pub(super) fn retry_all(&mut self) {
        self.is_stuck.fill(false);
    }

    /// Notes what the last search has reached. It must have failed, and have followed [`Lanes::retry_all`].
    pub(super) fn note_dead_end(&mut self, full: Holder) {
        self.dead_ends[full.index()].clone_from(&self.queue);
    }

    /// Forgets the dead ends too.
    pub(super) fn forget(&mut self) {
        self.retry_all();
        self.dead_ends.iter_mut().for_each(Vec::clear);
    }

    /// False if a failed search from a full service has reached no sender of these changes. They then make no
    /// room for a ring through it.
    pub(super) fn may_reach(&self, full: Holder, changes: &[Item]) -> bool {
        let reached = &self.dead_ends[full.index()];
        reached.is_empty() || changes.iter().any(|change| reached.contains(&change.from))
    }

    /// The shortest path from a service to room, in the order in which its changes can be made: the
    /// last one first. Empty if there is none.
    pub(super) fn find(
        &mut self,
        full: Holder,
        search: &Search<'_, impl Fn(usize) -> bool>,
    ) -> Vec<u32> {
        if self.is_stuck[full.index()] {
            return Vec::new();
        }
        self.search += 1;
        self.visits[full.index()].search = self.search;
        self.queue.clear();
        self.queue.push(full);
        let mut reached = 0;
        while let Some(&sender) = self.queue.get(reached) {
            reached += 1;
            if let Some(last) = self.leave(sender, search) {
                return path_to(last, full, &self.visits, search.items).collect();
            }
        }
        for stuck in &self.queue {
            self.is_stuck[stuck.index()] = true;
        }
        Vec::new()
    }

    /// The change of the earliest stage that takes a replica from a service to room. Queues the
    /// receivers that have room once they give one replica away.
    fn leave(
        &mut self,
        sender: Holder,
        search: &Search<'_, impl Fn(usize) -> bool>,
    ) -> Option<u32> {
        let lanes = &mut self.by_sender[sender.index()];
        let mut best: Option<(Stage, u32)> = None;
        // Backwards, so that an empty lane can make way for one that is done.
        for number in (0..lanes.len()).rev() {
            let lane = &mut lanes[number];
            // Most lanes end here, before their changes are read.
            if self.visits.get(lane.to.index()).is_some_and(|visit| visit.search == self.search) {
                continue;
            }
            while lane.items.pop_if(|index| !(search.can_take)(*index as usize)).is_some() {}
            let Some(&index) = lane.items.last() else {
                lanes.swap_remove(number);
                continue;
            };
            let item = &search.items[index as usize];
            if item.stage.old_wave() > search.stage.old_wave() {
                continue;
            }
            if let Some(first) = search.shares_wave_with {
                let earlier = path_to(index, self.queue[0], &self.visits, search.items).skip(1);
                let mut bases =
                    earlier.map(|index| search.items[index as usize].base).chain([first]);
                if bases.any(|base| base == item.base) {
                    continue;
                }
            }
            let left = search.room.left_for(item);
            if left > 0 {
                if item.stage <= search.stage {
                    return Some(index);
                }
                best = Some(best.map_or((item.stage, index), |best| best.min((item.stage, index))));
            } else if left == 0 && !self.is_stuck[item.to.index()] {
                self.visits[item.to.index()] = Visit { search: self.search, by: index };
                self.queue.push(item.to);
            }
        }
        best.map(|(_, index)| index)
    }
}

/// The changes that lead from a full service to a `last` one, backwards.
fn path_to(last: u32, full: Holder, visits: &[Visit], items: &[Item]) -> impl Iterator<Item = u32> {
    std::iter::successors(Some(last), move |&index| {
        let sender = items[index as usize].from;
        (sender != full).then(|| visits[sender.index()].by)
    })
}
