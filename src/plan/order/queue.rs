//! Takes the changes stage by stage, each once its receiver has room.
//!
//! A stage makes these passes over the changes that it has left:
//!
//! 1. Take those that have room, so that no move is spent on room while others need none. The balance
//!    skips this pass, since the fullest service comes first.
//! 2. Let the fewest moves that make room come forward. Repeat this while it helps.
//! 3. Take each [ring](super::rings) of full services as a whole.
//!
//! The room for the rest depends on changes that can't come forward. It is tried again after each stage.

use std::collections::BTreeMap;

use super::item::{Item, Stage, Step};
use super::lanes::{Lanes, Search};
use super::rings::avoid_rings;
use super::room::Room;
use super::shuffle::{Shuffle, Unit};
use super::turn::Turn;

/// How the equally ranked changes of bases follow each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Grouping {
    /// Base by base, with at most so many moves of each. Changes that never find room are left out.
    ByBase { max_moves: usize },
    /// Layer by layer. All changes are taken, even if no order has room for them.
    ByLayer,
}

/// What a move does if its receiver is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum IfFull {
    Wait,
    MakeRoom,
    /// It overfills its receiver, if further moves then take a replica from there.
    CloseRing,
    /// The same, even if there are no such moves.
    Overfill,
}

/// The changes that are taken so far.
#[derive(Debug)]
pub(super) struct Queue<'a> {
    items: &'a [Item],
    grouping: Grouping,
    /// All items, by stage.
    sorted: Vec<u32>,
    room: Room,
    turns: Vec<Turn>,
    is_taken: Vec<bool>,
    /// The number of moves of each base so far, at its first item. Empty unless they are limited.
    moves: Vec<usize>,
    /// The number of the current stage.
    stage: u32,
    /// Built for the first move that needs room.
    lanes: Option<Lanes>,
}

impl<'a> Queue<'a> {
    pub(super) fn new(items: &'a [Item], room: Room, grouping: Grouping) -> Self {
        let is_limited =
            matches!(grouping, Grouping::ByBase { max_moves } if max_moves < usize::MAX);
        Self {
            items,
            grouping,
            sorted: Vec::with_capacity(items.len()),
            room,
            turns: Vec::with_capacity(items.len()),
            is_taken: vec![false; items.len()],
            moves: vec![0; if is_limited { items.len() } else { 0 }],
            stage: 0,
            lanes: None,
        }
    }

    /// The order of the changes. Unless they are `shuffled`, equally ranked ones ascend by base.
    pub(super) fn run(mut self, is_shuffled: bool) -> Vec<Turn> {
        let mut shuffle = is_shuffled.then(|| Shuffle::new(self.room.len()));
        let groups = self.groups();
        self.sorted.extend(groups.values().flatten().flat_map(Unit::clone));

        let mut waiting = Vec::new();
        let mut groups = groups.into_iter().peekable();
        while let Some((Group { stage, .. }, mut units)) = groups.next() {
            if let Some(shuffle) = &mut shuffle {
                units = shuffle.sort(&units, self.items, &self.room);
            }
            if self.items[units[0].start as usize].step != Step::Balance {
                units.retain(|unit| !self.take_unit(unit.clone(), IfFull::Wait));
            }
            self.take_with_room(&mut units);
            // A unit that has waited can make room for one of this stage.
            waiting.append(&mut units);
            self.take_with_room(&mut waiting);

            let next = groups.peek().map(|(group, _)| group.stage);
            let is_last = next.is_none_or(|next| next.old_wave() != stage.old_wave());
            if is_last && self.grouping == Grouping::ByLayer {
                for unit in waiting.drain(..) {
                    self.take_unit(unit, IfFull::Overfill);
                }
            }
            self.stage += u32::from(next != Some(stage));
        }
        avoid_rings(self.turns, self.items, self.room.len())
    }

    /// The units of each stage, or of each of its layers. Tied changes count to the layer of the first.
    fn groups(&self) -> BTreeMap<Group, Vec<Unit>> {
        let by_layer = self.grouping == Grouping::ByLayer;
        let is_joined = |item: &Item, next: &Item| {
            let is_one_step = !by_layer && item.step != Step::Balance;
            next.layer > 0 && item.stage == next.stage && (item.is_tied || is_one_step)
        };
        let mut groups = BTreeMap::<_, Vec<Unit>>::new();
        let mut start = 0;
        for changes in self.items.chunk_by(is_joined) {
            let Item { stage, layer, .. } = changes[0];
            let end = start + u32::try_from(changes.len()).expect("fewer than 2^32 changes");
            let group = Group { stage, layer: if by_layer { layer } else { 0 } };
            groups.entry(group).or_default().push(start..end);
            start = end;
        }
        groups
    }

    /// Makes the passes 2 and 3 at the top of this file, and leaves the units that still wait.
    fn take_with_room(&mut self, units: &mut Vec<Unit>) {
        let mut left_before = usize::MAX;
        while (1..left_before).contains(&units.len()) {
            left_before = units.len();
            self.lanes.iter_mut().for_each(Lanes::forget);
            units.retain(|unit| !self.take_unit(unit.clone(), IfFull::MakeRoom));
            if units.len() == left_before {
                units.retain(|unit| !self.take_unit(unit.clone(), IfFull::CloseRing));
            }
        }
    }

    /// Whether a ring may lead from the receiver of a move back to its base.
    fn may_close_ring(&self, index: usize) -> bool {
        let item = &self.items[index];
        let from_first = &self.items[index - item.position as usize..];
        let of_base = from_first.chunk_by(|a, b| a.base == b.base).next().unwrap_or_default();
        self.lanes.as_ref().is_none_or(|lanes| lanes.may_reach(item.to, of_base))
    }

    /// Takes the changes of a unit as far as its base has moves left. Returns false, and takes
    /// nothing, if one of them has to wait.
    #[inline]
    fn take_unit(&mut self, unit: Unit, if_full: IfFull) -> bool {
        let first = unit.start as usize;
        let is_open = || !self.is_taken[first] && self.is_ready(first) && self.is_affordable(first);
        if unit.len() == 1 && is_open() && self.room.left_for(&self.items[first]) > 0 {
            self.take(first, true);
            return true;
        }
        self.take_in_turn(unit, if_full)
    }

    /// [`Queue::take_unit`] for any unit.
    #[inline(never)]
    fn take_in_turn(&mut self, unit: Unit, if_full: IfFull) -> bool {
        let start = self.turns.len();
        let mut safe_end = start;
        for index in unit.map(|index| index as usize) {
            if !self.is_taken[index] {
                if !self.is_affordable(index) {
                    self.undo_to(safe_end);
                    return true;
                }
                if !self.is_ready(index) || !self.take_move(index, if_full) {
                    self.undo_to(start);
                    return false;
                }
            }
            if !self.items[index].is_tied || self.grouping == Grouping::ByLayer {
                if let Some(last) = self.turns[safe_end..].last_mut() {
                    last.may_be_last = true;
                }
                safe_end = self.turns.len();
            }
        }
        true
    }

    /// Takes a change, with the moves that make its room. The caller undoes them if it returns false.
    #[inline]
    fn take_move(&mut self, index: usize, if_full: IfFull) -> bool {
        let item = &self.items[index];
        let is_halfway =
            item.layer > 0 && self.items[index - 1].is_tied && self.grouping != Grouping::ByLayer;
        while let left @ ..=0 = self.room.left_for(item) {
            let has_made_room = match (if_full, left) {
                (IfFull::Wait, _) => return false,
                (IfFull::CloseRing, 0) if !self.may_close_ring(index) => return false,
                (IfFull::CloseRing, 0) | (IfFull::Overfill, _) => {
                    self.take(index, false);
                    self.lanes.iter_mut().for_each(Lanes::retry_all);
                    let is_closed = self.relieve(item, if_full, false);
                    if !is_closed && let Some(lanes) = &mut self.lanes {
                        lanes.note_dead_end(item.to);
                    }
                    return is_closed || if_full == IfFull::Overfill;
                }
                (IfFull::MakeRoom | IfFull::CloseRing, _) => {
                    self.relieve(item, IfFull::MakeRoom, !is_halfway)
                }
            };
            // The path may have spent the last move of this base.
            if !has_made_room || !self.is_affordable(index) {
                return false;
            }
        }
        self.take(index, false);
        true
    }

    /// Takes the fewest changes that take a replica from the receiver of a move. Returns whether there
    /// are any. `may_end` tells whether a plan may end after each of them.
    fn relieve(&mut self, item: &Item, if_full: IfFull, may_end: bool) -> bool {
        let mut lanes = self.lanes.take().unwrap_or_else(|| {
            let open = self.sorted.iter().copied().filter(|&index| !self.is_taken[index as usize]);
            Lanes::new(self.items, open, self.room.len())
        });
        // A tied change would need the room of its successor too.
        let can_take = |index: usize| {
            !self.is_taken[index]
                && !self.items[index].is_tied
                && self.is_ready(index)
                && self.is_affordable(index)
        };
        let is_one_wave = if_full == IfFull::CloseRing && self.grouping == Grouping::ByLayer;
        let search = Search {
            items: self.items,
            room: &self.room,
            stage: item.stage,
            shares_wave_with: is_one_wave.then_some(item.base),
            can_take,
        };
        let path = lanes.find(item.to, &search);
        self.lanes = Some(lanes);

        let start = self.turns.len();
        for &index in &path {
            if !self.is_affordable(index as usize) {
                self.undo_to(start);
                return false;
            }
            self.take(index as usize, may_end);
        }
        !path.is_empty()
    }

    /// Whether the changes are taken that have to precede one.
    #[inline]
    fn is_ready(&self, index: usize) -> bool {
        let Item { position, follows, .. } = self.items[index];
        follows == 0 || self.is_taken[index - (position - follows) as usize - 1]
    }

    /// Whether the base of a change has a move left for it.
    #[inline]
    fn is_affordable(&self, index: usize) -> bool {
        let Grouping::ByBase { max_moves } = self.grouping else { return true };
        let item = &self.items[index];
        let moves = self.moves.get(index - item.position as usize);
        item.to.is_none() || moves.is_none_or(|&moves| moves < max_moves)
    }

    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call costs as much as the work")]
    fn take(&mut self, index: usize, may_be_last: bool) {
        let item = &self.items[index];
        self.is_taken[index] = true;
        self.room.add(item, 1);
        if let Some(moves) = self.moves.get_mut(index - item.position as usize) {
            *moves += usize::from(item.to.is_some());
        }
        let number = u32::try_from(index).expect("fewer than 2^32 changes");
        self.turns.push(Turn { item: number, stage: self.stage, may_be_last });

        if item.unlocks {
            self.list_unlocked(number);
        }
    }

    /// Lets the changes come forward that have waited only for this one.
    fn list_unlocked(&mut self, taken: u32) {
        let Some(lanes) = &mut self.lanes else { return };
        let follows = self.items[taken as usize].position + 1;
        let later = (taken + 1..).zip(&self.items[taken as usize + 1..]);
        for (number, ready) in later.take_while(|(_, later)| later.follows == follows) {
            lanes.restore(number, ready);
        }
    }

    /// Takes the latest turns back, until so many are left.
    fn undo_to(&mut self, turns: usize) {
        for turn in self.turns.drain(turns..) {
            let item = &self.items[turn.item()];
            self.is_taken[turn.item()] = false;
            self.room.add(item, -1);
            if let Some(moves) = self.moves.get_mut(turn.item() - item.position as usize) {
                *moves -= usize::from(item.to.is_some());
            }
            if let Some(lanes) = &mut self.lanes {
                lanes.restore(turn.item, item);
            }
        }
    }
}

/// The changes that a pass goes over.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    stage: Stage,
    layer: u32,
}
