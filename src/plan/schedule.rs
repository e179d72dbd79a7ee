//! Chooses the wave of each change.
//!
//! Each change takes the first wave in which both its sender and its receiver have room.

use std::collections::BTreeMap;

use super::senders::Senders;
use crate::mapping::RawChange;
use crate::util::{Lists, PlanIndex};

/// Divides changes into waves. A wave has at most one change per base, and the limits of
/// `capacity`. Changes of a base stay in order. Each change takes the first wave with room for it.
///
/// The changes of a base must be adjacent, except for the `urgent` ones at the start, which are of
/// different bases. Returns the changes, wave by wave, and the end of each wave. Within a wave,
/// changes keep their given order.
///
/// # Complexity
///
/// Linear without a limit. With one, each change searches the waves of its two services, 64 at a
/// time, from the first wave that has room in both. The heap holds a few words per change.
pub(super) fn arrange(
    changes: Vec<RawChange<PlanIndex>>,
    urgent: usize,
    mut capacity: Capacity,
) -> (Vec<RawChange<PlanIndex>>, Vec<usize>) {
    if capacity.most == usize::MAX && changes.is_sorted_by(|a, b| a.base < b.base) {
        let ends = if changes.is_empty() { Vec::new() } else { vec![changes.len()] };
        return (changes, ends);
    }
    let mut last: Option<(u16, usize)> = None;
    let mut waves_of_urgent = BTreeMap::new();
    let wave_of = |(at, change): (usize, &RawChange<PlanIndex>)| {
        let last_of_base = last.filter(|(base, _)| *base == change.base).map(|(_, wave)| wave);
        let last_of_base = last_of_base.or_else(|| waves_of_urgent.get(&change.base).copied());
        let wave = capacity.take(at, change.to, last_of_base.map_or(0, |wave| wave + 1));
        last = Some((change.base, wave));
        if at < urgent {
            waves_of_urgent.insert(change.base, wave);
        }
        wave
    };
    let waves: Vec<usize> = changes.iter().enumerate().map(wave_of).collect();
    let count = waves.iter().max().map_or(0, |last| last + 1);
    let blank = RawChange { base: 0, from: PlanIndex::NONE, to: PlanIndex::NONE };
    let placed = waves.iter().copied().zip(changes.iter().copied());
    Lists::sorted(count, placed, blank).into_parts()
}

/// The free capacity of each service in each wave. Sending and receiving count separately.
pub(super) struct Capacity {
    /// The maximum number of changes that a service sends or receives in one wave.
    most: usize,
    senders: Senders,
    /// One for each sender, and then one for each receiver.
    services: Vec<ServiceCapacity>,
}

#[derive(Debug, Clone, Default)]
struct ServiceCapacity {
    /// The first wave with room. All earlier waves are full.
    first_open: usize,
    /// A bit for each wave from `first_open` on, in words of 64: set if the wave is full.
    full: BTreeMap<usize, u64>,
    /// The number of changes in each wave that has some and is not full.
    partly_filled: BTreeMap<usize, usize>,
}

impl Capacity {
    /// No limit per service.
    pub(super) fn unlimited() -> Self {
        Self { most: usize::MAX, senders: Senders::default(), services: Vec::new() }
    }

    pub(super) fn new(senders: Senders, receivers: usize, most: usize) -> Self {
        let services = vec![ServiceCapacity::default(); senders.names.len() + receivers];
        Self { most, senders, services }
    }

    /// Puts the change with the index `at` into the first wave from `earliest` on in which its
    /// sender and its receiver `to` have room. Returns that wave.
    fn take(&mut self, at: usize, to: PlanIndex, earliest: usize) -> usize {
        if self.services.is_empty() {
            return earliest;
        }
        let from = self.senders.by_change[at].map(|sender| sender as usize);
        let to = to.is_some().then(|| self.senders.names.len() + to.index());
        let used: Vec<_> = from.into_iter().chain(to).collect();
        let first_open = used.iter().map(|&service| self.services[service].first_open);
        let start = first_open.fold(earliest, usize::max);
        let mut word = start / 64;
        let mut skip = (1_u64 << (start % 64)) - 1;
        let wave = loop {
            let taken = used.iter().fold(skip, |taken, &it| taken | self.services[it].full(word));
            if taken != u64::MAX {
                break word * 64 + taken.trailing_ones() as usize;
            }
            (word, skip) = (word + 1, 0);
        };
        for service in used {
            self.services[service].add(wave, self.most);
        }
        wave
    }
}

impl ServiceCapacity {
    /// The bits of the 64 waves from `64 * word` on.
    fn full(&self, word: usize) -> u64 {
        self.full.get(&word).copied().unwrap_or(0)
    }

    fn add(&mut self, wave: usize, most: usize) {
        let count = self.partly_filled.entry(wave).or_default();
        *count += 1;
        if *count < most {
            return;
        }
        self.partly_filled.remove(&wave);
        *self.full.entry(wave / 64).or_default() |= 1 << (wave % 64);
        while self.full(self.first_open / 64) >> (self.first_open % 64) & 1 == 1 {
            self.first_open += 1;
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

    fn change(base: u16, from: usize, to: usize) -> RawChange<PlanIndex> {
        let name = |name| if name == NO_SERVICE { PlanIndex::NONE } else { PlanIndex::new(name) };
        RawChange { base, from: name(from), to: name(to) }
    }

    const NO_SERVICE: usize = usize::MAX;

    fn limited(changes: &[RawChange<PlanIndex>], names: usize, most: usize) -> Capacity {
        let from = changes.iter().map(|change| change.from);
        let from = from.map(|name| name.is_some().then(|| u32::try_from(name.index()).unwrap()));
        Capacity::new(
            Senders { by_change: from.collect(), names: vec![Box::default(); names] },
            names,
            most,
        )
    }

    /// A simple version of [`arrange`] that looks at every wave.
    fn first_fit(changes: &[RawChange<PlanIndex>], most: usize) -> Vec<Vec<RawChange<PlanIndex>>> {
        let mut waves: Vec<Vec<RawChange<PlanIndex>>> = Vec::new();
        for change in changes {
            let is_full = |wave: &Vec<RawChange<PlanIndex>>| {
                let out = wave.iter().filter(|other| other.from == change.from).count();
                let into = wave.iter().filter(|other| other.to == change.to).count();
                change.from.is_some() && out >= most || change.to.is_some() && into >= most
            };
            let has_base =
                |wave: &Vec<RawChange<PlanIndex>>| wave.iter().any(|o| o.base == change.base);
            let after = waves.iter().rposition(has_base).map_or(0, |wave| wave + 1);
            let open = waves[after..].iter().position(|wave| !is_full(wave));
            let wave = open.map_or(waves.len(), |open| after + open);
            waves.resize(waves.len().max(wave + 1), Vec::new());
            waves[wave].push(*change);
        }
        waves
    }

    proptest! {
        #[test]
        fn each_change_takes_the_first_wave_that_is_open(
            steps in prop::collection::vec((0..9_u8, 0..4_usize, 0..4_usize), 0..500),
            most in 1..4_usize,
            are_some_urgent in any::<bool>(),
        ) {
            let ids = [0, 1, 2, NO_SERVICE];
            let mut base = 0;
            let changes: Vec<_> = steps.into_iter().map(|(gap, from, to)| {
                base += u16::from(gap == 0);
                change(base, ids[from], ids[to])
            }).collect();
            let (mut seen, mut urgent) = (BTreeSet::new(), 0);
            let changes = if are_some_urgent {
                let is_urgent = |change: &RawChange<_>| seen.insert(change.base) && change.base % 2 == 0;
                let (first, others): (Vec<_>, Vec<_>) = changes.into_iter().partition(is_urgent);
                urgent = first.len();
                [first, others].concat()
            } else {
                changes
            };
            let waves = first_fit(&changes, most);
            let capacity = limited(&changes, 3, most);
            let (placed, ends) = arrange(changes, urgent, capacity);
            let sizes = waves.iter().scan(0, |end, wave| { *end += wave.len(); Some(*end) });
            prop_assert_eq!(ends, sizes.collect::<Vec<_>>());
            prop_assert_eq!(placed, waves.concat());
        }
    }

    #[test]
    fn the_changes_of_a_base_follow_each_other() {
        let changes = [change(0, 1, 2), change(0, 3, 4), change(1, 1, 2), change(2, 1, 2)];
        let (placed, ends) = arrange(changes.to_vec(), 0, Capacity::unlimited());
        assert_eq!(ends, [3, 4]);
        assert_eq!(placed[3], change(0, 3, 4));
    }

    #[test]
    fn no_wave_exceeds_the_limit() {
        let changes: Vec<_> =
            (0..200_u16).map(|base| change(base, 0, 1 + usize::from(base % 2))).collect();
        let (_, ends) = arrange(changes.clone(), 0, limited(&changes, 3, 1));
        assert_eq!(ends.len(), 200);
        let capacity = limited(&changes, 3, 50);
        let (_, ends) = arrange(changes, 0, capacity);
        assert_eq!(ends, [50, 100, 150, 200]);
    }
}
