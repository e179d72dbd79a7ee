//! The services, bases and limits that a test restricts its plans with. They shrink with their
//! instance.

use meta0::{Digits, Level, Service, Topology};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// Services are named by address, and bases by index. Each list may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Picks {
    pub(super) services: Vec<String>,
    pub(super) others: Vec<String>,
    pub(super) put_locked: Vec<String>,
    /// The services outside one domain.
    pub(super) far: Vec<String>,
    /// At most one service inside this domain.
    pub(super) near: Vec<String>,
    pub(super) bases: Vec<usize>,
    pub(crate) max_moves: usize,
    pub(crate) max_moves_per_base: usize,
}

impl Picks {
    pub(super) fn new(seed: u64, topology: &Topology, digits: Digits) -> Self {
        let stream = |offset: u64| StdRng::seed_from_u64(seed + offset);
        let all = topology.services();
        let address = |service: &Service| service.address().to_owned();
        let some = |mut rng: StdRng| {
            let count = rng.random_range(0..=all.len().min(3));
            all.sample(&mut rng, count).map(address).collect()
        };

        let mut rng = stream(3);
        let one = all.choose(&mut rng).expect("a topology has services");
        let level = *Level::ALL.choose(&mut rng).expect("there are four");
        let (near, far): (Vec<_>, Vec<_>) =
            all.iter().partition(|it| it.location().shares(one.location(), level));
        let near = near.into_iter().nth(usize::from(seed.is_multiple_of(3)));

        let mut rng = stream(2);
        let rate = [0.1, 0.5][usize::from(rng.random_bool(0.5))];
        let bases = (0..digits.count()).filter(|_| rng.random_bool(rate)).collect();
        // Consecutive seeds try all pairs of limits.
        let turn = usize::try_from(seed % 160).expect("a small number");
        Self {
            services: some(stream(0)),
            others: some(stream(1_000_000)),
            put_locked: some(stream(3)),
            far: far.into_iter().map(address).collect(),
            near: near.into_iter().map(address).collect(),
            bases,
            max_moves: turn % 20 + turn / 80 * 20,
            max_moves_per_base: turn / 20 % 4,
        }
    }

    fn lists(&mut self) -> [&mut Vec<String>; 5] {
        let Self { services, others, put_locked, far, near, .. } = self;
        [services, others, put_locked, far, near]
    }

    /// The same without the services that a topology lacks.
    pub(super) fn within(mut self, topology: &Topology) -> Self {
        for list in self.lists() {
            list.retain(|name| topology.find(name).is_some());
        }
        self
    }

    /// The same for a mapping of the `count` bases from `first` on.
    pub(super) fn of_bases(mut self, first: usize, count: usize) -> Self {
        let indices = self.bases.iter().filter_map(|base| base.checked_sub(first));
        self.bases = indices.filter(|base| *base < count).collect();
        self
    }

    /// The picks that are one step simpler, the largest steps first.
    pub(super) fn simpler(&self) -> Vec<Self> {
        let edited = |edit: &dyn Fn(&mut Self)| {
            let mut picks = self.clone();
            edit(&mut picks);
            picks
        };
        let mut all = vec![Self::default(), edited(&|it| it.bases.clear())];
        for (list, count) in self.clone().lists().map(|it| it.len()).into_iter().enumerate() {
            all.push(edited(&|it| it.lists()[list].clear()));
            all.extend((0..count).map(|at| edited(&|it| drop(it.lists()[list].remove(at)))));
        }
        for part in self.bases.chunks(self.bases.len().div_ceil(16).max(1)) {
            all.push(edited(&|it| it.bases.retain(|base| !part.contains(base))));
        }
        all.push(edited(&|it| it.max_moves /= 2));
        all.push(edited(&|it| it.max_moves = it.max_moves.saturating_sub(1)));
        all.push(edited(&|it| it.max_moves_per_base = it.max_moves_per_base.saturating_sub(1)));
        all
    }
}
