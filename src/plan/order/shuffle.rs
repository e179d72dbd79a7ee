//! The order of equally ranked changes, if a limit or small waves divide them.

use std::cmp::Reverse;
use std::ops::Range;

use super::item::{Item, Step};
use super::room::Room;

/// Changes of one base that are taken together: a range of items.
pub(super) type Unit = Range<u32>;

/// Sorts units, so that each service gets its copies at an even pace.
#[derive(Debug)]
pub(super) struct Shuffle {
    /// For each service, the part of its copies that have a place in the order, with 32 bits after the point.
    progress: Vec<u64>,
    /// For each service, the replicas that it gives away earlier in the units that are being sorted.
    given: Vec<i64>,
}

/// How urgently a service has to give a replica away. The greatest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Fullness {
    relieves_full_disk: bool,
    is_above_max_load: bool,
    /// Otherwise it only passes replicas on, which takes two moves for one.
    ends_emptier: bool,
    /// With 32 bits after the point.
    load_for_weight: i64,
}

impl Shuffle {
    pub(super) fn new(holders: usize) -> Self {
        Self { progress: vec![0; holders], given: vec![0; holders] }
    }

    /// Sorts the units of one stage.
    pub(super) fn sort(&mut self, units: &[Unit], items: &[Item], room: &Room) -> Vec<Unit> {
        let mut keys = Vec::with_capacity(units.len());
        for number in scattered(units.len()) {
            let Range { start, end } = units[number];
            let changes = &items[start as usize..end as usize];
            let turn = self.next_turn(changes, room);
            // Both parts have fewer than 32 bits, so one number sorts by all three.
            keys.push(
                u128::from(preference(changes, room)) << 96
                    | u128::from(turn) << 32
                    | number as u128,
            );
        }
        keys.sort_unstable();
        let number = |key: u128| (key & u128::from(u32::MAX)) as usize;
        let sorted: Vec<_> = keys.into_iter().map(|key| units[number(key)].clone()).collect();
        if items[units[0].start as usize].step == Step::Balance {
            return self.fullest_first(&sorted, items, room);
        }
        sorted
    }

    /// The progress of the receivers at which these changes are due.
    fn next_turn(&mut self, changes: &[Item], room: &Room) -> u64 {
        let receivers = changes.iter().map(|item| item.to).filter(|to| to.is_some());
        let turn = receivers.clone().map(|to| self.progress[to.index()]).max().unwrap_or(0);
        for to in receivers {
            self.progress[to.index()] += (1 << 32) / u64::from(room.of(to).copies);
        }
        turn
    }

    /// Sorts moves that balance the loads, so that each comes from the service which is then the
    /// fullest. Those of one service keep their order.
    fn fullest_first(&mut self, units: &[Unit], items: &[Item], room: &Room) -> Vec<Unit> {
        let sender = |unit: &Unit| items[unit.start as usize].from;
        let mut keys = Vec::with_capacity(units.len());
        for (number, unit) in (0_u32..).zip(units) {
            let load = room.of(sender(unit));
            let given = &mut self.given[sender(unit).index()];
            let then = load.now - *given;
            *given += 1;
            let fullness = Fullness {
                relieves_full_disk: load.is_nearly_full && then > load.end,
                is_above_max_load: then > load.maximum,
                ends_emptier: then > load.end,
                load_for_weight: (then << 32) / i64::from(load.weight),
            };
            keys.push((Reverse(fullness), number));
        }
        for unit in units {
            self.given[sender(unit).index()] = 0;
        }
        keys.sort_unstable();
        keys.into_iter().map(|(_, number)| units[number as usize].clone()).collect()
    }
}

/// What makes one of several equally ranked units come first. The lowest is the best.
fn preference(changes: &[Item], room: &Room) -> u32 {
    let first = &changes[0];
    if first.step == Step::Balance {
        // A receiver that passes replicas on takes a second move. A second layer takes a second wave.
        let needs_second_move = room.of(first.to).is_relay();
        return u32::from(needs_second_move) << 16 | first.layer.min(0xFFFF);
    }
    (!changes.iter().fold(0, |gain, item| gain | item.gain)).into()
}

/// The numbers below `count`, far apart. If a part of a plan changed adjacent bases alike, the mapping
/// could look like one with fewer digits.
fn scattered(count: usize) -> impl Iterator<Item = usize> {
    // Steps by the golden ratio spread most evenly. An odd step reaches all numbers below a power of two.
    let size = count.next_power_of_two();
    let step = (size * 618 / 1000) | 1;
    (0..size)
        .map(move |number| number.wrapping_mul(step) & (size - 1))
        .filter(move |&number| number < count)
}
