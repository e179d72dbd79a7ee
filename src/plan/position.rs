//! Tells which changes of a plan are done, from the plan and the current mapping.
//!
//! # The problem
//!
//! While a plan is carried out, a base passes through several states: its row before the plan, and
//! its row after each of its changes. The plan has the changes, but not the other replicas of the
//! base. So it can't recognise a state by the whole row. But in each state, the row has certain
//! names of the changes, and lacks the others.
//!
//! # How
//!
//! 1. Suppose that a base names each service once. Then the row before the plan had exactly those
//!    names of the changes that are removed before they are added. So the names in each state are
//!    known. Two states with the same names have the same row; the later one is used.
//! 2. The digest of the mapping before the plan checks everything else. It is a sum over bases, and
//!    the term of a base depends on the sum of the hashes of its names. So completed changes can be
//!    subtracted. If the result isn't the digest in the plan, something else has changed.
//! 3. [`resolve`](PrefixMapping::resolve) can give a base the same service twice. Then its row may
//!    match several states, each for another row before the plan. Such a base is assumed to be in a
//!    state after a whole number of waves. Each number is tried until the digest matches.
//! 4. A move gives a base its new service before the old one leaves. So a row with both names is
//!    between two states: the change is [`Stage::Joined`].

use std::ops::Range;

use crate::mapping::change::RawChange;
use crate::mapping::{PrefixMapping, digest_of_base, hash_of_name};
use crate::plan::Plan;
use crate::util::{Name, PlanName, renumbered};

/// The progress of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Open,
    /// The new service holds the base, and the old one does too.
    Joined,
    Done,
}

/// The progress of each base of a plan.
pub(super) struct Position {
    /// The progress of each change of the plan; `None` if its base is foreign.
    pub(super) stages: Vec<Option<Stage>>,
    /// The bases that are in none of their states; ascending.
    pub(super) foreign: Vec<u16>,
    /// Whether anything has changed that the plan doesn't change. `None` if a base is foreign,
    /// since the digest can't tell then.
    pub(super) is_elsewhere_changed: Option<bool>,
}

impl Position {
    /// Finds the progress from the mapping `now`, which has the digits and names of the plan.
    pub(super) fn new(plan: &Plan, now: &PrefixMapping) -> Self {
        let mut cluster = Cluster::new(plan, now);
        let is_elsewhere_changed = cluster.settle();
        let mut position = Self {
            stages: vec![None; plan.changes.len()],
            foreign: Vec::new(),
            is_elsewhere_changed,
        };
        for track in &cluster.tracks {
            let Some(done) = track.done else {
                position.foreign.push(track.base);
                continue;
            };
            for (number, &change) in cluster.order[track.changes.clone()].iter().enumerate() {
                position.stages[change] = Some(match number {
                    _ if number < done => Stage::Done,
                    _ if number == done && track.has_joined => Stage::Joined,
                    _ => Stage::Open,
                });
            }
        }
        position
    }

    /// The result for a mapping with other digits: all bases of the plan are foreign.
    pub(super) fn of_other_mapping(plan: &Plan) -> Self {
        let foreign = plan.changed_numbers();
        let is_elsewhere_changed = foreign.is_empty().then_some(true);
        Self { stages: vec![None; plan.changes.len()], foreign, is_elsewhere_changed }
    }

    /// The part of a change that is done, and the part that is left. Both are `None` if its base is
    /// foreign.
    pub(super) fn split(&self, number: usize, change: RawChange<PlanName>) -> [Part; 2] {
        match self.stages[number] {
            None => [None, None],
            Some(Stage::Open) => [None, Some(change)],
            Some(Stage::Joined) => [
                Some(RawChange { from: PlanName::NONE, ..change }),
                Some(RawChange { to: PlanName::NONE, ..change }),
            ],
            Some(Stage::Done) => [Some(change), None],
        }
    }
}

/// A part of a change, if there is any.
type Part = Option<RawChange<PlanName>>;

/// A base that a plan changes.
struct Track {
    base: u16,
    /// Its changes in order: a range of [`Cluster::order`].
    changes: Range<usize>,
    /// The number of completed changes, if known.
    done: Option<usize>,
    /// Whether the next change is [`Stage::Joined`].
    has_joined: bool,
    /// Whether other states are possible, if the base named a service twice.
    is_unclear: bool,
}

/// The current mapping, as seen from a plan.
struct Cluster<'a> {
    plan: &'a Plan,
    /// The changes of the plan by base, and in order for each base.
    order: Vec<usize>,
    /// The changed bases, ascending.
    tracks: Vec<Track>,
    /// The sum of the hashes of the names, for each base.
    sums: Vec<u64>,
    /// The hash of each name of the plan.
    hashes: Vec<u64>,
    digest: u64,
}

impl<'a> Cluster<'a> {
    fn new(plan: &'a Plan, now: &PrefixMapping) -> Self {
        let mut order: Vec<_> = (0..plan.changes.len()).collect();
        order.sort_by_key(|&change| plan.changes[change].base);
        let names = plan.names.iter();
        let places: Vec<_> =
            names.clone().map(|name| now.name_of(name).unwrap_or(Name::NONE)).collect();
        let (mut tally, mut tracks, mut start) = (Tally::default(), Vec::new(), 0);
        for same in order.chunk_by(|&a, &b| plan.changes[a].base == plan.changes[b].base) {
            let changes = same.iter().map(|&change| plan.changes[change]);
            let base = plan.changes[same[0]].base;
            let (done, has_joined, is_unclear) =
                tally.place(changes, now.row(base.into()), &places);
            let end = start + same.len();
            tracks.push(Track { base, changes: start..end, done, has_joined, is_unclear });
            start = end;
        }
        let hashes = names.map(|name| hash_of_name(name)).collect();
        Self { plan, order, tracks, sums: now.sums(), hashes, digest: now.digest() }
    }

    /// Decides what the names leave open. Returns whether anything has changed that the plan
    /// doesn't change; `None` if a base is foreign.
    fn settle(&mut self) -> Option<bool> {
        let is_foreign = |track: &Track| track.done.is_none();
        if !self.tracks.iter().any(is_foreign) && self.digest_before() == self.plan.before {
            return Some(false);
        }
        if self.settle_by_waves() {
            return Some(false);
        }
        (!self.tracks.iter().any(is_foreign)).then_some(true)
    }

    /// The digest of this mapping without the completed changes.
    fn digest_before(&self) -> u64 {
        let terms = self.tracks.iter().map(|track| self.term(track));
        terms.fold(self.digest, u64::wrapping_add)
    }

    /// The difference in the digest if the completed changes of a base are undone.
    fn term(&self, track: &Track) -> u64 {
        let (done, next) = self.order[track.changes.clone()].split_at(track.done.unwrap_or(0));
        let sum = self.sums[usize::from(track.base)];
        let mut before = done.iter().fold(sum, |sum, &change| sum.wrapping_sub(self.gain(change)));
        if let (true, Some(&joined)) = (track.has_joined, next.first()) {
            before = before.wrapping_sub(self.hash(self.plan.changes[joined].to));
        }
        difference(track.base, sum, before)
    }

    /// The difference that a change makes to the sum of its base.
    fn gain(&self, change: usize) -> u64 {
        let RawChange { from, to, .. } = self.plan.changes[change];
        self.hash(to).wrapping_sub(self.hash(from))
    }

    fn hash(&self, name: PlanName) -> u64 {
        renumbered(name.index(), &self.hashes, 0)
    }

    /// Looks for a number of waves that explains the digest, if the unclear bases are after these
    /// waves. Marks their changes as done if it finds one.
    fn settle_by_waves(&mut self) -> bool {
        let is_hopeless = |track: &Track| track.done.is_none() && !track.is_unclear;
        if self.tracks.iter().any(is_hopeless) || !self.tracks.iter().any(|it| it.is_unclear) {
            return false;
        }
        let clear = self.tracks.iter().filter(|track| !track.is_unclear);
        let terms = clear.map(|track| self.term(track));
        let mut digest = terms.fold(self.digest, u64::wrapping_add);
        let mut sums = self.sums.clone();
        let waves = self.plan.ends.len();
        for done in 0..=waves {
            if digest == self.plan.before {
                self.take_waves(done);
                return true;
            }
            for change in self.plan.end_of(done)..self.plan.end_of(done + 1) {
                let base = self.plan.changes[change].base;
                let track = self.tracks.partition_point(|track| track.base < base);
                if self.tracks[track].is_unclear {
                    let old = sums[usize::from(base)];
                    let new = old.wrapping_sub(self.gain(change));
                    digest = digest.wrapping_add(difference(base, old, new));
                    sums[usize::from(base)] = new;
                }
            }
        }
        false
    }

    /// Marks the changes of the unclear bases in the first `waves` waves as done.
    fn take_waves(&mut self, waves: usize) {
        let end = self.plan.end_of(waves);
        for track in self.tracks.iter_mut().filter(|track| track.is_unclear) {
            let changes = &self.order[track.changes.clone()];
            track.done = Some(changes.partition_point(|&change| change < end));
            track.has_joined = false;
        }
    }
}

/// The difference in the digest if the sum of a base changes from `old` to `new`.
fn difference(base: u16, old: u64, new: u64) -> u64 {
    digest_of_base(base.into(), new).wrapping_sub(digest_of_base(base.into(), old))
}

/// The number of names with an excess above 0, and of those with an excess below 0.
#[derive(Debug, Default, PartialEq, Eq)]
struct Off {
    above: i64,
    below: i64,
}

impl Off {
    fn count(&mut self, excess: i64, by: i64) {
        self.above += if excess > 0 { by } else { 0 };
        self.below += if excess < 0 { by } else { 0 };
    }
}

/// The names in the changes of one base.
#[derive(Debug, Default)]
struct Tally {
    names: Vec<Counted>,
}

#[derive(Debug, Clone, Copy)]
struct Counted {
    name: PlanName,
    /// How often the changes add it, minus how often they remove it.
    net: i64,
    /// The minimum of `net` after each change.
    least: i64,
    /// How often the base had the name before the plan, beyond what the changes require. It is 0 if
    /// the base names each service once.
    excess: i64,
}

impl Tally {
    /// The values of a [`Track`] for a base with this row: the number of completed changes, whether
    /// the next one has joined, and whether other states are possible.
    fn place(
        &mut self,
        changes: impl DoubleEndedIterator<Item = RawChange<PlanName>> + ExactSizeIterator + Clone,
        row: &[Name],
        places: &[Name],
    ) -> (Option<usize>, bool, bool) {
        self.count(changes.clone());
        for counted in &mut self.names {
            let place = places[counted.name.index()];
            let end = row.partition_point(|&name| name <= place);
            let has = end - row.partition_point(|&name| name < place);
            let has = i64::try_from(has).expect("a row is no longer than a table");
            counted.excess = has - counted.net + counted.least;
        }
        let (mut done, mut joined, mut possible) = (None, None, 0);
        let mut off = Off::default();
        self.names.iter().for_each(|counted| off.count(counted.excess, 1));
        let mut last = changes.len();
        let mut back = changes.rev();
        loop {
            possible += usize::from(off.below == 0);
            if off == Off::default() && done.is_none() {
                done = Some(last);
            }
            let Some(change) = back.next() else { break };
            last -= 1;
            let is_both = off == Off { above: 1, below: 0 };
            if is_both && change.to.is_some() && self.excess(change.from) == 1 {
                joined = Some(last);
            }
            for (name, more) in [(change.to, 1), (change.from, -1)] {
                self.with(name, |counted| {
                    off.count(counted.excess, -1);
                    counted.excess += more;
                    off.count(counted.excess, 1);
                });
            }
        }
        let is_unclear = possible > usize::from(done.is_some());
        (done.or(joined), done.is_none() && joined.is_some(), is_unclear)
    }

    /// Counts how often the changes add and remove each name.
    fn count(&mut self, changes: impl Iterator<Item = RawChange<PlanName>> + Clone) {
        self.names.clear();
        let names = changes.clone().flat_map(|change| [change.from, change.to]);
        let counted = |name| Counted { name, net: 0, least: 0, excess: 0 };
        self.names.extend(names.filter(|name| name.is_some()).map(counted));
        self.names.sort_unstable_by_key(|counted| counted.name);
        self.names.dedup_by_key(|counted| counted.name);
        for change in changes {
            self.with(change.from, |from| {
                from.net -= 1;
                from.least = from.least.min(from.net);
            });
            self.with(change.to, |to| to.net += 1);
        }
    }

    fn excess(&self, name: PlanName) -> i64 {
        let at = self.names.binary_search_by_key(&name, |counted| counted.name);
        at.map_or(0, |at| self.names[at].excess)
    }

    fn with(&mut self, name: PlanName, change: impl FnOnce(&mut Counted)) {
        if name.is_some()
            && let Ok(at) = self.names.binary_search_by_key(&name, |counted| counted.name)
        {
            change(&mut self.names[at]);
        }
    }
}
