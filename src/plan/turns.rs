//! Divides changes into waves, with a limit per service.
//!
//! Each change takes the first wave in which both of its services have room.

use std::collections::BTreeMap;

use crate::mapping::change::RawChange;
use crate::plan::senders::Senders;
use crate::util::{Lists, PlanName};

/// Divides changes into waves. A wave has at most one change per base, and the limits of `turns`.
/// Changes of a base stay in order. Each change takes the first wave with room for it.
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
    changes: Vec<RawChange<PlanName>>,
    urgent: usize,
    mut turns: AllTurns,
) -> (Vec<RawChange<PlanName>>, Vec<usize>) {
    if turns.most == usize::MAX && changes.is_sorted_by(|a, b| a.base < b.base) {
        let ends = if changes.is_empty() { Vec::new() } else { vec![changes.len()] };
        return (changes, ends);
    }
    let mut last: Option<(u16, usize)> = None;
    let mut waves_of_urgent = BTreeMap::new();
    let wave_of = |(at, change): (usize, &RawChange<PlanName>)| {
        let last_of_base = last.filter(|(base, _)| *base == change.base).map(|(_, wave)| wave);
        let last_of_base = last_of_base.or_else(|| waves_of_urgent.get(&change.base).copied());
        let wave = turns.take(at, change.to, last_of_base.map_or(0, |wave| wave + 1));
        last = Some((change.base, wave));
        if at < urgent {
            waves_of_urgent.insert(change.base, wave);
        }
        wave
    };
    let waves: Vec<usize> = changes.iter().enumerate().map(wave_of).collect();
    let count = waves.iter().max().map_or(0, |last| last + 1);
    let blank = RawChange { base: 0, from: PlanName::NONE, to: PlanName::NONE };
    let placed = waves.iter().copied().zip(changes.iter().copied());
    Lists::sorted(count, placed, blank).into_parts()
}

/// The room in each wave, for each service and direction.
pub(super) struct AllTurns {
    most: usize,
    senders: Senders,
    /// First those of the senders, then those of the receivers.
    turns: Vec<Turns>,
}

#[derive(Debug, Clone, Default)]
struct Turns {
    /// The first wave with room. All earlier waves are full.
    low: usize,
    /// A bit for each wave from `low` on, in words of 64: set if the wave is full.
    full: BTreeMap<usize, u64>,
    /// The number of changes in each wave that has some and is not full.
    begun: BTreeMap<usize, usize>,
}

impl AllTurns {
    /// No limit per service.
    pub(super) fn unlimited() -> Self {
        Self { most: usize::MAX, senders: Senders::default(), turns: Vec::new() }
    }

    pub(super) fn new(senders: Senders, receivers: usize, most: usize) -> Self {
        let turns = vec![Turns::default(); senders.names.len() + receivers];
        Self { most, senders, turns }
    }

    /// Returns the first wave from `earliest` on with room for the change at a place, which gives a
    /// replica to a service. Puts the change there.
    fn take(&mut self, at: usize, to: PlanName, earliest: usize) -> usize {
        if self.turns.is_empty() {
            return earliest;
        }
        let from = self.senders.of_changes[at].map(|sender| sender as usize);
        let to = to.is_some().then(|| self.senders.names.len() + to.index());
        let used: Vec<_> = from.into_iter().chain(to).collect();
        let start = used.iter().map(|&turn| self.turns[turn].low).fold(earliest, usize::max);
        let mut word = start / 64;
        let mut skip = (1 << (start % 64)) - 1;
        let wave = loop {
            let full = |turn: &usize| self.turns[*turn].full.get(&word).copied().unwrap_or(0);
            let taken = used.iter().map(full).fold(skip, |taken: u64, full| taken | full);
            if taken != u64::MAX {
                break word * 64 + taken.trailing_ones() as usize;
            }
            (word, skip) = (word + 1, 0);
        };
        for turn in used {
            self.turns[turn].count(wave, self.most);
        }
        wave
    }
}

impl Turns {
    fn count(&mut self, wave: usize, most: usize) {
        let count = self.begun.entry(wave).or_default();
        *count += 1;
        if *count < most {
            return;
        }
        self.begun.remove(&wave);
        *self.full.entry(wave / 64).or_default() |= 1 << (wave % 64);
        while self.full.get(&(self.low / 64)).is_some_and(|bits| bits >> (self.low % 64) & 1 == 1) {
            self.low += 1;
            if self.low.is_multiple_of(64) {
                self.full.remove(&(self.low / 64 - 1));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn change(base: u16, from: usize, to: usize) -> RawChange<PlanName> {
        let name = |name| if name == NOBODY { PlanName::NONE } else { PlanName::new(name) };
        RawChange { base, from: name(from), to: name(to) }
    }

    const NOBODY: usize = usize::MAX;

    fn limited(changes: &[RawChange<PlanName>], names: usize, most: usize) -> AllTurns {
        let from = changes.iter().map(|change| change.from);
        let from = from.map(|name| name.is_some().then(|| u32::try_from(name.index()).unwrap()));
        AllTurns::new(
            Senders { of_changes: from.collect(), names: vec![Box::default(); names] },
            names,
            most,
        )
    }

    /// A simple version of [`arrange`] that looks at every wave.
    fn first_fit(changes: &[RawChange<PlanName>], most: usize) -> Vec<Vec<RawChange<PlanName>>> {
        let mut waves: Vec<Vec<RawChange<PlanName>>> = Vec::new();
        for change in changes {
            let is_full = |wave: &Vec<RawChange<PlanName>>| {
                let out = wave.iter().filter(|other| other.from == change.from).count();
                let into = wave.iter().filter(|other| other.to == change.to).count();
                change.from.is_some() && out >= most || change.to.is_some() && into >= most
            };
            let has_base =
                |wave: &Vec<RawChange<PlanName>>| wave.iter().any(|o| o.base == change.base);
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
            let ids = [0, 1, 2, NOBODY];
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
            let turns = limited(&changes, 3, most);
            let (placed, ends) = arrange(changes, urgent, turns);
            let sizes = waves.iter().scan(0, |end, wave| { *end += wave.len(); Some(*end) });
            prop_assert_eq!(ends, sizes.collect::<Vec<_>>());
            prop_assert_eq!(placed, waves.concat());
        }
    }

    #[test]
    fn the_changes_of_a_base_follow_each_other() {
        let changes = [change(0, 1, 2), change(0, 3, 4), change(1, 1, 2), change(2, 1, 2)];
        let (placed, ends) = arrange(changes.to_vec(), 0, AllTurns::unlimited());
        assert_eq!(ends, [3, 4]);
        assert_eq!(placed[3], change(0, 3, 4));
    }

    #[test]
    fn no_wave_is_fuller_than_asked() {
        let changes: Vec<_> =
            (0..200_u16).map(|base| change(base, 0, 1 + usize::from(base % 2))).collect();
        let (_, ends) = arrange(changes.clone(), 0, limited(&changes, 3, 1));
        assert_eq!(ends.len(), 200);
        let turns = limited(&changes, 3, 50);
        let (_, ends) = arrange(changes, 0, turns);
        assert_eq!(ends, [50, 100, 150, 200]);
    }
}
