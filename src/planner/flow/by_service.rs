//! The bases of each service. A search needs them to find the arcs that leave a service.

use std::cell::OnceCell;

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
}

impl BasesByService {
    /// Creates the index. `services` is the number of services.
    pub(super) fn new(bases: &Bases<'_>, services: usize, random: Random) -> Self {
        let empty = Self { all: OnceCell::new(), random, changed: vec![Vec::new(); services] };
        empty.updated(bases)
    }

    /// Rebuilds the lists of changed bases. The lists of unchanged bases are still valid.
    pub(super) fn updated(mut self, bases: &Bases<'_>) -> Self {
        for list in &mut self.changed {
            list.clear();
        }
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
}
