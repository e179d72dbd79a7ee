//! Changes in waves, and the capacity that services have in each wave.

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

impl Schedule {
    /// The changes ascend by base, and `waves` has the wave of each. No wave before the last is empty.
    pub(super) fn new(changes: &[RawChange<PlanIndex>], waves: &[usize]) -> Self {
        let count = waves.iter().max().map_or(0, |last| last + 1);
        if count == 1 {
            return Self { changes: changes.to_vec(), ends: vec![changes.len()] };
        }
        let blank = RawChange { base: 0, from: PlanIndex::NONE, to: PlanIndex::NONE };
        let placed = waves.iter().copied().zip(changes.iter().copied());
        let (changes, ends) = Lists::sorted(count, placed, blank).into_parts();
        Self { changes, ends }
    }
}

/// For changes that ascend by base, the number of earlier changes of the same base.
pub(super) fn layers(changes: &[RawChange<PlanIndex>]) -> Vec<usize> {
    changes.chunk_by(|a, b| a.base == b.base).flat_map(|of_base| 0..of_base.len()).collect()
}

/// The free capacity of each service in each wave. Sending and receiving count separately.
pub(super) struct Capacity {
    /// The maximum number of changes that a service sends or receives in one wave.
    limit: usize,
    senders: Senders,
    /// The receiver of each change.
    receivers: Vec<PlanIndex>,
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
        let (receivers, services) = (Vec::new(), Vec::new());
        Self { limit: usize::MAX, senders: Senders::default(), receivers, services }
    }

    /// The capacity for some changes of a plan that has so many `names`.
    pub(super) fn new(
        changes: &[RawChange<PlanIndex>],
        senders: Senders,
        names: usize,
        limit: usize,
    ) -> Self {
        let receivers = changes.iter().map(|change| change.to).collect();
        let services = vec![ServiceCapacity::default(); senders.names.len() + names];
        Self { limit, senders, receivers, services }
    }

    #[inline]
    pub(super) const fn is_limited(&self) -> bool {
        !self.services.is_empty()
    }

    /// Puts the change with this index into the first wave from `earliest` on in which its sender
    /// and its receiver have room. Returns that wave.
    pub(super) fn take(&mut self, change: usize, earliest: usize) -> usize {
        let wave = self.first_wave([change].into_iter(), earliest);
        for service in self.involved(change) {
            self.services[service].add(wave, self.limit);
        }
        wave
    }

    /// The positions of the sender and the receiver of a change in `services`.
    fn involved(&self, change: usize) -> impl Iterator<Item = usize> + Clone + use<> {
        let sender = self.senders.by_change[change].map(|sender| sender as usize);
        let to = self.receivers[change];
        sender.into_iter().chain(to.is_some().then(|| self.senders.names.len() + to.index()))
    }

    /// The first wave from `earliest` on that has room for each of these changes. It searches 64 waves at a
    /// time.
    pub(super) fn first_wave(
        &self,
        changes: impl Iterator<Item = usize> + Clone,
        earliest: usize,
    ) -> usize {
        let involved = changes.flat_map(|change| self.involved(change));
        let first_open = involved.clone().map(|service| self.services[service].first_open);
        let start = first_open.fold(earliest, usize::max);

        let mut word = start / 64;
        // In the first word, the waves before `start` count as full.
        let mut full = (1_u64 << (start % 64)) - 1;
        loop {
            for service in involved.clone() {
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
    use proptest::prelude::*;

    use super::*;

    /// A service that stands for none.
    const NONE: usize = 3;

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn each_change_takes_the_first_wave_that_is_open(
            steps in prop::collection::vec((0..=NONE, 0..=NONE, 0..200_usize), 0..500),
            limit in 1..4_usize,
        ) {
            let name = |name| if name == NONE { PlanIndex::NONE } else { PlanIndex::new(name) };
            let change = |&(from, to, _)| RawChange { base: 0, from: name(from), to: name(to) };
            let changes: Vec<_> = steps.iter().map(change).collect();
            let sender = |&(from, ..): &(usize, _, _)| u32::try_from(from).ok().filter(|_| from != NONE);
            let by_change = steps.iter().map(sender).collect();
            let senders = Senders { by_change, names: vec![Box::default(); NONE] };
            let mut capacity = Capacity::new(&changes, senders, NONE, limit);

            let mut sent = vec![[0; NONE + 1]; 700];
            let mut received = sent.clone();
            for (index, &(from, to, earliest)) in steps.iter().enumerate() {
                let has_room = |counts: &[usize], service: usize| service == NONE || counts[service] < limit;
                let is_open = |&wave: &usize| has_room(&sent[wave], from) && has_room(&received[wave], to);
                let wave = (earliest..sent.len()).find(is_open).unwrap();
                prop_assert_eq!(capacity.take(index, earliest), wave);
                sent[wave][from] += 1;
                received[wave][to] += 1;
            }
        }
    }
}
