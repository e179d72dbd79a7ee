//! Chooses the wave of each change.
//!
//! Each change takes the first wave in which both its sender and its receiver have room.

use std::collections::BTreeMap;

use super::senders::Senders;
use crate::mapping::RawChange;
use crate::util::{Lists, PlanIndex};

/// Changes that are divided into waves.
pub(super) struct Schedule {
    /// The changes, wave by wave.
    pub(super) changes: Vec<RawChange<PlanIndex>>,
    /// The end of each wave in `changes`.
    pub(super) ends: Vec<usize>,
}

/// Divides changes into waves. A wave has at most one change per base, and the limits of
/// `capacity`. Changes of a base stay in order. Each change takes the first wave with room for it.
///
/// The changes of a base must be adjacent, except for the `urgent` ones at the start. Within a wave,
/// changes keep their given order.
///
/// # Complexity
///
/// Linear without a limit. With one, each change searches the waves of its two services, 64 at a
/// time, from the first wave that has room in both. The heap holds a few words per change.
pub(super) fn arrange(
    changes: Vec<RawChange<PlanIndex>>,
    urgent: usize,
    capacity: Capacity,
) -> Schedule {
    // Without a limit, and with one change for each base, all changes fit into one wave.
    if capacity.limit == usize::MAX && changes.is_sorted_by(|a, b| a.base < b.base) {
        let ends = if changes.is_empty() { Vec::new() } else { vec![changes.len()] };
        return Schedule { changes, ends };
    }

    let waves = choose_waves(&changes, urgent, capacity);
    let wave_count = waves.iter().max().map_or(0, |last| last + 1);
    let blank = RawChange { base: 0, from: PlanIndex::NONE, to: PlanIndex::NONE };
    let placed = waves.iter().copied().zip(changes.iter().copied());
    let (changes, ends) = Lists::sorted(wave_count, placed, blank).into_parts();
    Schedule { changes, ends }
}

/// A change that has got its wave.
#[derive(Clone, Copy)]
struct Placed {
    base: u16,
    wave: usize,
}

/// The wave of each change. [`arrange`] describes the arguments.
fn choose_waves(
    changes: &[RawChange<PlanIndex>],
    urgent: usize,
    mut capacity: Capacity,
) -> Vec<usize> {
    let mut previous: Option<Placed> = None;
    let mut waves_of_urgent = BTreeMap::new();
    let mut waves = vec![0; changes.len()];
    for (index, change) in changes.iter().enumerate() {
        // The last change of the same base is either directly before this one, or urgent.
        let last_wave_of_base = match previous {
            Some(placed) if placed.base == change.base => Some(placed.wave),
            _ => waves_of_urgent.get(&change.base).copied(),
        };
        let earliest = last_wave_of_base.map_or(0, |wave| wave + 1);
        let wave = capacity.take(index, change.to, earliest);

        previous = Some(Placed { base: change.base, wave });
        if index < urgent {
            waves_of_urgent.insert(change.base, wave);
        }
        waves[index] = wave;
    }
    waves
}

/// The free capacity of each service in each wave. Sending and receiving count separately.
pub(super) struct Capacity {
    /// The maximum number of changes that a service sends or receives in one wave.
    limit: usize,
    senders: Senders,
    /// One for each sender, and then one for each receiver.
    services: Vec<ServiceCapacity>,
}

#[derive(Debug, Clone, Default)]
struct ServiceCapacity {
    /// The first wave with room. All earlier waves are full.
    first_open: usize,
    /// A bit for each wave, set if the wave is full. Word `n` has the 64 waves from `64 * n` on.
    /// The words before that of `first_open` are dropped.
    full: BTreeMap<usize, u64>,
    /// The number of changes in each wave that has some and is not full.
    partly_filled: BTreeMap<usize, usize>,
}

impl Capacity {
    /// No limit per service.
    pub(super) fn unlimited() -> Self {
        Self { limit: usize::MAX, senders: Senders::default(), services: Vec::new() }
    }

    pub(super) fn new(senders: Senders, receivers: usize, limit: usize) -> Self {
        let services = vec![ServiceCapacity::default(); senders.names.len() + receivers];
        Self { limit, senders, services }
    }

    /// Puts the change with this index into the first wave from `earliest` on in which its sender
    /// and its receiver `to` have room. Returns that wave.
    fn take(&mut self, change: usize, to: PlanIndex, earliest: usize) -> usize {
        let is_unlimited = self.services.is_empty();
        if is_unlimited {
            return earliest;
        }
        let sender = self.senders.by_change[change].map(|sender| sender as usize);
        let receiver = to.is_some().then(|| self.senders.names.len() + to.index());
        let involved: Vec<_> = sender.into_iter().chain(receiver).collect();

        let wave = self.first_wave_with_room(&involved, earliest);
        for service in involved {
            self.services[service].add(wave, self.limit);
        }
        wave
    }

    /// The first wave from `earliest` on in which all `involved` services have room.
    fn first_wave_with_room(&self, involved: &[usize], earliest: usize) -> usize {
        let first_open = involved.iter().map(|&service| self.services[service].first_open);
        let start = first_open.fold(earliest, usize::max);

        let mut word = start / 64;
        // In the first word, the waves before `start` count as full.
        let mut full = (1_u64 << (start % 64)) - 1;
        loop {
            for &service in involved {
                full |= self.services[service].full_waves(word);
            }
            if full != u64::MAX {
                return word * 64 + full.trailing_ones() as usize;
            }
            word += 1;
            full = 0;
        }
    }
}

impl ServiceCapacity {
    /// The bits of the 64 waves from `64 * word` on.
    fn full_waves(&self, word: usize) -> u64 {
        self.full.get(&word).copied().unwrap_or(0)
    }

    fn is_full(&self, wave: usize) -> bool {
        (self.full_waves(wave / 64) >> (wave % 64)) & 1 == 1
    }

    /// Adds a change to a wave that has room. The wave is full with `limit` changes.
    fn add(&mut self, wave: usize, limit: usize) {
        let count = self.partly_filled.entry(wave).or_default();
        *count += 1;
        if *count < limit {
            return;
        }

        self.partly_filled.remove(&wave);
        *self.full.entry(wave / 64).or_default() |= 1 << (wave % 64);
        while self.is_full(self.first_open) {
            self.first_open += 1;
            // No search starts before `first_open`, so a word that it has passed is not read again.
            if self.first_open.is_multiple_of(64) {
                self.full.remove(&(self.first_open / 64 - 1));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    type Changes = Vec<RawChange<PlanIndex>>;

    const NO_SERVICE: usize = usize::MAX;

    fn change(base: u16, from: usize, to: usize) -> RawChange<PlanIndex> {
        let name = |name| if name == NO_SERVICE { PlanIndex::NONE } else { PlanIndex::new(name) };
        RawChange { base, from: name(from), to: name(to) }
    }

    /// The capacity of `names` services, where the service that leaves sends each change.
    fn limited(changes: &[RawChange<PlanIndex>], names: usize, limit: usize) -> Capacity {
        let sender = |change: &RawChange<PlanIndex>| {
            change.from.is_some().then(|| u32::try_from(change.from.index()).unwrap())
        };
        let by_change = changes.iter().map(sender).collect();
        let senders = Senders { by_change, names: vec![Box::default(); names] };
        Capacity::new(senders, names, limit)
    }

    /// A simple version of [`arrange`] that looks at every wave.
    fn first_fit(changes: &[RawChange<PlanIndex>], limit: usize) -> Vec<Changes> {
        let mut waves: Vec<Changes> = Vec::new();
        for change in changes {
            let is_full = |wave: &Changes| {
                let sent = wave.iter().filter(|other| other.from == change.from).count();
                let received = wave.iter().filter(|other| other.to == change.to).count();
                (change.from.is_some() && sent >= limit)
                    || (change.to.is_some() && received >= limit)
            };
            let has_base = |wave: &Changes| wave.iter().any(|other| other.base == change.base);
            let earliest = waves.iter().rposition(has_base).map_or(0, |wave| wave + 1);
            match waves[earliest..].iter_mut().find(|wave| !is_full(wave)) {
                Some(wave) => wave.push(*change),
                None => waves.push(vec![*change]),
            }
        }
        waves
    }

    /// Moves the first change of each even base to the front. Returns the number of these changes.
    fn make_some_urgent(changes: &mut Changes) -> usize {
        let mut seen = BTreeSet::new();
        let is_urgent = |change: &RawChange<_>| seen.insert(change.base) && change.base % 2 == 0;
        let (urgent, others): (Changes, Changes) = changes.iter().copied().partition(is_urgent);
        let count = urgent.len();
        *changes = [urgent, others].concat();
        count
    }

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn each_change_takes_the_first_wave_that_is_open(
            steps in prop::collection::vec((0..9_u8, 0..4_usize, 0..4_usize), 0..500),
            limit in 1..4_usize,
            are_some_urgent in any::<bool>(),
        ) {
            let services = [0, 1, 2, NO_SERVICE];
            let mut base = 0;
            let mut changes = Vec::new();
            for (gap, from, to) in steps {
                if gap == 0 {
                    base += 1;
                }
                changes.push(change(base, services[from], services[to]));
            }
            let urgent = if are_some_urgent { make_some_urgent(&mut changes) } else { 0 };

            let waves = first_fit(&changes, limit);
            let mut ends = Vec::new();
            let mut end = 0;
            for wave in &waves {
                end += wave.len();
                ends.push(end);
            }

            let capacity = limited(&changes, 3, limit);
            let schedule = arrange(changes, urgent, capacity);
            prop_assert_eq!(schedule.ends, ends);
            prop_assert_eq!(schedule.changes, waves.concat());
        }
    }

    #[test]
    fn the_changes_of_a_base_follow_each_other() {
        let changes = [change(0, 1, 2), change(0, 3, 4), change(1, 1, 2), change(2, 1, 2)];
        let schedule = arrange(changes.to_vec(), 0, Capacity::unlimited());
        assert_eq!(schedule.ends, [3, 4]);
        assert_eq!(schedule.changes[3], change(0, 3, 4));
    }

    #[test]
    fn no_wave_exceeds_the_limit() {
        let changes: Vec<_> =
            (0..200_u16).map(|base| change(base, 0, 1 + usize::from(base % 2))).collect();
        let ends = |limit| arrange(changes.clone(), 0, limited(&changes, 3, limit)).ends;
        assert_eq!(ends(1).len(), 200);
        assert_eq!(ends(50), [50, 100, 150, 200]);
    }
}
