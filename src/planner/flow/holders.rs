//! The bases that hold each service.

use std::cell::OnceCell;

use super::bases::Bases;
use super::random::Random;
use crate::util::{Lists, Place};

/// The bases by service.
#[derive(Debug)]
pub(super) struct Holders {
    /// All bases, in a random order, as they were when this was first needed. The paths of a drain
    /// rarely need it.
    all: OnceCell<Lists<u32>>,
    random: Random,
    /// The changed bases that hold each service. Some may have left.
    pub(super) changed: Vec<Vec<u32>>,
}

impl Holders {
    /// Finds the bases by service. `services` is the number of services.
    pub(super) fn new(bases: &Bases<'_>, services: usize, random: Random) -> Self {
        Self { all: OnceCell::new(), random, changed: vec![Vec::new(); services] }.updated(bases)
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

    /// The unchanged bases that hold a service, and some changed ones.
    #[inline]
    pub(super) fn unchanged(&self, place: Place, bases: &Bases<'_>) -> &[u32] {
        let order = || self.random.clone().order(bases.changed.len());
        self.all.get_or_init(|| bases.by_service(self.changed.len(), order())).get(place.index())
    }

    /// All bases that may hold a service. Some may be repeated.
    pub(super) fn of<'h>(
        &'h self,
        place: Place,
        bases: &Bases<'_>,
    ) -> impl Iterator<Item = u32> + use<'h> {
        self.unchanged(place, bases).iter().chain(&self.changed[place.index()]).copied()
    }
}
