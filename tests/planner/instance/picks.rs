//! The services, bases and limits that a test restricts its plans with. They shrink with their
//! instance.

use meta0::{Digits, Level, Service, Topology};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::random::pick;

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
        // Each pick starts a new generator, so that it doesn't depend on the draws before it. The
        // offsets are arbitrary, and two picks may share one.
        let generator = |offset: u64| StdRng::seed_from_u64(seed + offset);
        let services = topology.services();

        let mut rng = generator(3);
        let member = services.choose(&mut rng).expect("a topology has services");
        let level = pick(&mut rng, &Level::ALL);
        let is_near = |service: &&Service| service.location().shares(member.location(), level);
        let (near, far): (Vec<_>, Vec<_>) = services.iter().partition(is_near);
        let near_index = usize::from(seed.is_multiple_of(3));

        let mut rng = generator(2);
        let rate = if rng.random_bool(0.5) { 0.5 } else { 0.1 };
        let bases = (0..digits.count()).filter(|_| rng.random_bool(rate)).collect();

        // Any 160 consecutive seeds have each pair of 0 to 39 moves and 0 to 3 moves per base.
        let turn = usize::try_from(seed % 160).unwrap();
        Self {
            services: up_to_three(services, generator(0)),
            others: up_to_three(services, generator(1_000_000)),
            put_locked: up_to_three(services, generator(3)),
            far: addresses(far),
            near: addresses(near.get(near_index).copied()),
            bases,
            max_moves: turn % 20 + turn / 80 * 20,
            max_moves_per_base: turn / 20 % 4,
        }
    }

    fn lists(&mut self) -> [&mut Vec<String>; 5] {
        let Self { services, others, put_locked, far, near, .. } = self;
        [services, others, put_locked, far, near]
    }

    /// Drops the services that a topology lacks.
    pub(super) fn within(mut self, topology: &Topology) -> Self {
        for list in self.lists() {
            list.retain(|name| topology.find(name).is_some());
        }
        self
    }

    /// Renumbers the bases for a mapping that has only the `count` bases from `first` on.
    pub(super) fn of_bases(mut self, first: usize, count: usize) -> Self {
        let indices = self.bases.iter().filter_map(|base| base.checked_sub(first));
        self.bases = indices.filter(|base| *base < count).collect();
        self
    }

    /// The picks that are one step simpler, the largest steps first.
    pub(super) fn simpler(&self) -> Vec<Self> {
        let mut all = vec![Self::default()];
        let mut add = |edit: &dyn Fn(&mut Self)| {
            let mut picks = self.clone();
            edit(&mut picks);
            all.push(picks);
        };
        add(&|picks| picks.bases.clear());
        for (list, names) in self.clone().lists().into_iter().enumerate() {
            add(&|picks| picks.lists()[list].clear());
            for name in &*names {
                add(&|picks| picks.lists()[list].retain(|other| other != name));
            }
        }
        let sixteenth = self.bases.len().div_ceil(16).max(1);
        for part in self.bases.chunks(sixteenth) {
            add(&|picks| picks.bases.retain(|base| !part.contains(base)));
        }
        add(&|picks| picks.max_moves /= 2);
        add(&|picks| picks.max_moves = picks.max_moves.saturating_sub(1));
        add(&|picks| picks.max_moves_per_base = picks.max_moves_per_base.saturating_sub(1));
        all
    }
}

fn up_to_three(services: &[Service], mut rng: StdRng) -> Vec<String> {
    let count = rng.random_range(0..=services.len().min(3));
    addresses(services.sample(&mut rng, count))
}

fn addresses<'a>(services: impl IntoIterator<Item = &'a Service>) -> Vec<String> {
    services.into_iter().map(|service| service.address().to_owned()).collect()
}
