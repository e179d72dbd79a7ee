//! Divides the order into waves.

use std::collections::BTreeMap;

use super::item::Item;
use super::room::Room;
use super::turn::{Turn, portions};
use crate::plan::schedule::Capacity;

/// The result of [`schedule`] if no move waits for room or for capacity: each layer of a stage is a wave.
pub(super) fn of_layers(items: &[Item]) -> Vec<usize> {
    let runs = items.chunk_by(|a, b| a.stage == b.stage);
    let mut stages = BTreeMap::new();
    for run in runs.clone() {
        let layers = run.iter().fold(0, |most, item| most.max(item.layer as usize + 1));
        let most: &mut usize = stages.entry(run[0].stage).or_default();
        *most = layers.max(*most);
    }
    // The number of layers of each stage becomes its first wave.
    let mut end = 0;
    for layers in stages.values_mut() {
        end += std::mem::replace(layers, end);
    }

    let mut waves = vec![0; items.len()];
    if end > 1 {
        for run in runs {
            let first = stages[&run[0].stage];
            for item in run {
                waves[item.source()] = first + item.layer as usize;
            }
        }
    }
    waves
}

/// The wave of each change, by its source. A change takes the first wave with capacity that follows the
/// earlier stages, the earlier changes of its base, and the moves that make its room. `room` is that before
/// the plan.
pub(super) fn schedule(
    items: &[Item],
    turns: &[Turn],
    room: &Room,
    mut capacity: Capacity,
) -> Vec<usize> {
    let mut relays = Relays::new(room);
    let mut waves = vec![0; items.len()];
    // The first wave in which each base has no change yet, at its first item.
    let mut base_waves = vec![0; items.len()];
    let mut stage = 0;
    let mut first_wave = 0;
    let mut end = 0;
    for portion in portions(turns) {
        if portion[0].stage != stage {
            (stage, first_wave) = (portion[0].stage, end);
        }
        // The moves of a ring share a wave, after which no service is too full.
        let mut common = first_wave;
        for turn in portion {
            let item = &items[turn.item()];
            common = common
                .max(base_waves[turn.item() - item.position as usize])
                .max(relays.receive(item));
        }
        if capacity.is_limited() && portion.len() > 1 {
            common =
                capacity.first_wave(portion.iter().map(|turn| items[turn.item()].source()), common);
        }

        for turn in portion {
            let item = &items[turn.item()];
            let base_wave = &mut base_waves[turn.item() - item.position as usize];
            let mut wave = common.max(*base_wave);
            if capacity.is_limited() {
                wave = capacity.take(item.source(), wave);
            }
            *base_wave = wave + 1;
            end = end.max(wave + 1);
            relays.give(item, wave);
            waves[item.source()] = wave;
        }
    }
    waves
}

/// The waves in which services have made room.
struct Relays<'a> {
    room: &'a Room,
    /// By holder.
    services: Vec<Relay>,
}

#[derive(Clone, Default)]
struct Relay {
    received: i64,
    /// Those of them that were urgent.
    urgent: i64,
    /// For each replica that it has given away, the latest wave of this one and the earlier ones.
    given: Vec<usize>,
}

impl<'a> Relays<'a> {
    fn new(room: &'a Room) -> Self {
        Self { room, services: vec![Relay::default(); room.len()] }
    }

    /// Counts a move to a service. Returns the first wave in which the service has room for it.
    #[inline]
    fn receive(&mut self, item: &Item) -> usize {
        let Some(relay) = self.services.get_mut(item.to.index()) else { return 0 };
        relay.received += 1;
        relay.urgent += i64::from(item.step.is_urgent());
        let load = self.room.of(item.to);
        let usual_limit = load.usual_limit(load.urgent - relay.urgent);
        if load.now + relay.received <= usual_limit {
            return 0;
        }
        // The wave by which it has given enough replicas away to stay within a limit.
        let relief = |limit: i64| {
            let excess = usize::try_from((load.now + relay.received).saturating_sub(limit)).ok()?;
            relay.given[..excess.min(relay.given.len())].last()
        };
        // The changes of a wave can run in any order. So room under a maximum is made in an earlier wave.
        let for_maximum = relief(load.hard_limit).map_or(0, |wave| wave + 1);
        if item.step.is_urgent() {
            return for_maximum;
        }
        relief(usual_limit).map_or(0, |&wave| wave).max(for_maximum)
    }

    #[inline]
    fn give(&mut self, item: &Item, wave: usize) {
        if let Some(Relay { given, .. }) = self.services.get_mut(item.from.index()) {
            given.push(given.last().map_or(wave, |&latest| latest.max(wave)));
        }
    }
}

/// The wave of each change, by its source, if old waves are divided into parts of at most `most` changes.
/// A ring is divided only if it is longer.
pub(super) fn divide(items: &[Item], turns: &[Turn], most: usize) -> Vec<usize> {
    let mut waves = vec![0; items.len()];
    let mut count = 0;
    let mut free = 0;
    let mut old_wave = 0;
    for portion in portions(turns) {
        let of_portion = items[portion[0].item()].stage.old_wave();
        if of_portion != old_wave || portion.len() > free {
            (old_wave, free) = (of_portion, 0);
        }
        for turn in portion {
            if free == 0 {
                (count, free) = (count + 1, most);
            }
            free -= 1;
            waves[items[turn.item()].source()] = count - 1;
        }
    }
    waves
}
