//! Moves each ring of full services to an earlier time at which one of them has room.
//!
//! A *ring* is a series of moves in which each goes to the sender of the one before, and the last comes
//! from the receiver of the first. It changes no load, so it fits anywhere in the order. If the first
//! receiver has room, no service gets too full. And a service has room just before a move to it. This is
//! how Hierholzer (1873) joins cycles into one tour.

use std::collections::BTreeMap;

use super::item::Item;
use super::turn::{Turn, portions};

/// The same turns, in which rings overfill a service only if none of theirs has had room. A ring passes
/// no urgent change of an earlier stage.
pub(super) fn avoid_rings(turns: Vec<Turn>, items: &[Item], holders: usize) -> Vec<Turn> {
    if turns.iter().all(|turn| turn.may_be_last) {
        return turns;
    }
    // The latest move to each service before which a ring can stand.
    let mut latest: Vec<Option<Turn>> = vec![None; holders];
    // The rings that stand before an item.
    let mut rings: BTreeMap<u32, Vec<Turn>> = BTreeMap::new();
    let mut stage_of_danger = 0;
    let mut others = Vec::with_capacity(turns.len());
    for portion in portions(&turns) {
        let receiver = |turn: &Turn| items[turn.item()].to.index();
        let mut placed = portion.to_vec();
        let old_wave = |turn: &Turn| items[turn.item()].stage.old_wave();
        let is_open = |host: &Turn| {
            (host.stage == portion[0].stage || host.stage >= stage_of_danger)
                && old_wave(host) == old_wave(&portion[0])
        };
        let hosts = portion.iter().map(|turn| latest.get(receiver(turn)).copied().flatten());
        if is_ring(portion, items)
            && let Some((first, host)) =
                hosts.enumerate().find_map(|(first, host)| Some((first, host.filter(is_open)?)))
        {
            placed.rotate_left(first);
            for turn in &mut placed {
                (turn.stage, turn.may_be_last) = (host.stage, true);
            }
            rings.entry(host.item).or_default().extend(&placed);
        } else {
            others.extend(portion);
            if items[portion[0].item()].step.is_urgent() {
                stage_of_danger = portion[0].stage + 1;
            }
        }
        if placed[0].may_be_last {
            for turn in placed {
                if let Some(latest) = latest.get_mut(receiver(&turn)) {
                    *latest = Some(turn);
                }
            }
        }
    }
    insert(others, rings)
}

/// Whether turns are a ring of changes that wait for no others.
fn is_ring(portion: &[Turn], items: &[Item]) -> bool {
    let changes = portion.iter().map(|turn| &items[turn.item()]);
    let mut pairs = changes.clone().zip(changes.cycle().skip(1));
    portion.len() > 1
        && pairs.all(|(item, next)| next.to == item.from && item.follows == 0 && !item.is_tied)
}

/// Inserts rings before their items, which can be in other rings.
fn insert(mut stack: Vec<Turn>, mut rings: BTreeMap<u32, Vec<Turn>>) -> Vec<Turn> {
    let mut turns = Vec::with_capacity(stack.capacity());
    stack.reverse();
    while let Some(&next) = stack.last() {
        match rings.remove(&next.item) {
            Some(ring) => stack.extend(ring.into_iter().rev()),
            None => turns.extend(stack.pop()),
        }
    }
    turns
}
