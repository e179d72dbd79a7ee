//! The bases that hold each service.

use super::bases::Bases;
use crate::util::Place;

/// The bases by service.
#[derive(Debug, Default)]
pub(super) struct Holders {
    /// The bases of `s` at that time are `list[start[s]..start[s + 1]]`. Those that have left are
    /// skipped.
    pub(super) start: Vec<u32>,
    pub(super) list: Vec<u32>,
    /// The changed bases that hold each service. Some may have left.
    pub(super) changed: Vec<Vec<u32>>,
}

impl Holders {
    /// Finds the bases by service. `services` is the number of services.
    pub(super) fn new(bases: &Bases<'_>, services: usize) -> Self {
        let (start, list) = bases.by_service(services);
        Self { start, list, changed: vec![Vec::new(); services] }.updated(bases)
    }

    /// Finds the changed bases again. All others still have their services.
    pub(super) fn updated(mut self, bases: &Bases<'_>) -> Self {
        self.changed.iter_mut().for_each(Vec::clear);
        for (base, _) in bases.all_changed() {
            for place in bases.movable(base) {
                self.add(place, u32::try_from(base).expect("at most 65,536 bases"));
            }
        }
        self
    }

    /// Adds a changed base to the bases of a service.
    pub(super) fn add(&mut self, place: Place, base: u32) {
        self.changed[place.index()].push(base);
    }

    /// All bases that may hold a service. Some may be repeated.
    pub(super) fn of(&self, place: Place) -> impl Iterator<Item = u32> {
        let [start, end] = [0, 1].map(|next| self.start[place.index() + next] as usize);
        self.list[start..end].iter().chain(&self.changed[place.index()]).copied()
    }
}
