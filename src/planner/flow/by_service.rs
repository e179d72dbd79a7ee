//! The bases of each service. A search needs them to find the arcs that leave a service.

use std::cell::OnceCell;

use itertools::Itertools;

use super::bases::Bases;
use super::random::Random;
use crate::util::{Lists, Place};

/// An index from each service to the bases of its movable replicas.
///
/// A change of a base only adds entries. So the caller has to check that a listed base still holds
/// the service.
#[derive(Debug)]
pub(super) struct BasesByService {
    /// The bases of each service, in a random order. They are found on demand, since the paths of a
    /// drain rarely need them. Only the entries of unchanged bases are up to date.
    all: OnceCell<Lists<u32>>,
    /// The source of the order in `all`. It is not that of the solver, so it doesn't matter when
    /// the order is drawn.
    random: Random,
    /// The changed bases of each service. Some may have left it since.
    changed: Vec<Vec<u32>>,
    /// By base: whether a path has changed it since the last update, even if this is undone.
    is_touched: Vec<bool>,
    /// By base, for those that no path has touched. Empty until a search is long.
    single_changes: Vec<Option<SingleChange>>,
}

/// The change of a base that has gained at most one service, and lost at most one own service.
///
/// A long search asks this of each changed base in each round, and finding it in the rows takes most of
/// the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SingleChange {
    pub(super) gained: Place,
    pub(super) lost: Place,
}

impl SingleChange {
    fn of(bases: &Bases<'_>, base: usize) -> Option<Self> {
        let cells = bases.row(base).iter().enumerate();
        let new = cells.filter(|&(cell, &place)| bases.before.is_new(base, cell, place));
        let gained = new.at_most_one().ok()?.map_or(Place::NONE, |(_, &place)| place);
        let lost = bases.lost(base).at_most_one().ok()?.unwrap_or(Place::NONE);
        Some(Self { gained, lost })
    }
}

impl BasesByService {
    /// Creates the index. `services` is the number of services.
    pub(super) fn new(bases: &Bases<'_>, services: usize, random: Random) -> Self {
        let empty = Self {
            all: OnceCell::new(),
            random,
            changed: vec![Vec::new(); services],
            is_touched: vec![false; bases.changed.len()],
            single_changes: Vec::new(),
        };
        empty.updated(bases)
    }

    /// Rebuilds the lists of changed bases. The lists of unchanged bases are still valid.
    pub(super) fn updated(mut self, bases: &Bases<'_>) -> Self {
        for list in &mut self.changed {
            list.clear();
        }
        self.single_changes.clear();
        self.is_touched.fill(false);
        for (base, _) in bases.all_changed() {
            for place in bases.movable(base) {
                self.add(place, u32::try_from(base).expect("at most 65,536 bases"));
            }
        }
        self
    }

    /// Finds the single changes, unless they are known. This takes a pass over the changed bases.
    pub(super) fn find_single_changes(&mut self, bases: &Bases<'_>) {
        if !self.single_changes.is_empty() {
            return;
        }
        self.single_changes.resize(bases.changed.len(), None);
        // The lists can have a touched base under a service that it has left.
        for (base, _) in bases.all_changed().filter(|&(base, _)| !self.is_touched[base]) {
            self.single_changes[base] = SingleChange::of(bases, base);
        }
    }

    /// The change of a base, if it is known to be a single one.
    #[inline]
    pub(super) fn single_change(&self, base: usize, bases: &Bases<'_>) -> Option<SingleChange> {
        let change = (*self.single_changes.get(base)?)?;
        debug_assert_eq!(Some(change), SingleChange::of(bases, base), "the index is outdated");
        Some(change)
    }

    /// Call this before a path changes a base.
    pub(super) fn forget_change(&mut self, base: usize) {
        self.is_touched[base] = true;
        if let Some(change) = self.single_changes.get_mut(base) {
            *change = None;
        }
    }

    /// Adds a changed base to the bases of a service.
    pub(super) fn add(&mut self, place: Place, base: u32) {
        self.changed[place.index()].push(base);
    }

    /// The unchanged bases that hold a service, and some changed ones.
    #[inline]
    pub(super) fn unchanged(&self, place: Place, bases: &Bases<'_>) -> &[u32] {
        let all = self.all.get_or_init(|| {
            let order = self.random.clone().order(bases.changed.len());
            let services = self.changed.len();
            bases.by_service(services, order)
        });
        all.get(place.index())
    }

    /// The changed bases that may hold a service.
    #[inline]
    pub(super) fn changed(&self, place: Place) -> &[u32] {
        &self.changed[place.index()]
    }

    /// All bases that may hold a service.
    pub(super) fn all_of(&self, place: Place, bases: &Bases<'_>) -> Vec<u32> {
        let listed = self.unchanged(place, bases).iter();
        let unchanged = listed.filter(|&&base| !bases.is_changed(base as usize));
        unchanged.chain(self.changed(place)).copied().collect()
    }
}
