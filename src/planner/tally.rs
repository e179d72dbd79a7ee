//! Counts the problems that are left while the changes of a plan are made one by one.

use super::task::Task;
use crate::cluster::{Level, ServiceIndex};
use crate::mapping::RawChange;
use crate::placement::Band;
use crate::util::{Place, TaskIndex};

/// The state after some changes.
#[derive(Debug)]
pub(crate) struct Tally<'a> {
    task: &'a Task<'a>,
    rows: Vec<Vec<TaskIndex>>,
    services: Loads,
    /// By level.
    domains: [Loads; 4],
    pub(crate) moves: usize,
    /// The number of invalid bases.
    pub(crate) invalid: usize,
}

/// Loads, and the replicas by which they miss their bands. Only available services count.
#[derive(Debug)]
struct Loads {
    counts: Vec<u64>,
    bands: Vec<Band>,
    above: u64,
    below: u64,
}

impl<'a> Tally<'a> {
    /// The state before the plan.
    pub(crate) fn new(task: &'a Task<'a>) -> Self {
        let mut tally = Self {
            task,
            rows: Vec::with_capacity(task.mapping.num_bases()),
            services: Loads::new(task.bounds.shares.service_bands()),
            domains: Level::ALL.map(|level| Loads::new(task.bounds.shares.domain_bands(level))),
            moves: 0,
            invalid: 0,
        };
        for (base, names) in task.mapping.rows().enumerate() {
            task.ids_of(base).for_each(|id| tally.count(id, 1));
            let row: Vec<_> = names.iter().map(|&name| task.ids.id(name)).collect();
            tally.invalid += usize::from(!tally.is_valid(&row));
            tally.rows.push(row);
        }
        tally
    }

    /// Makes a change.
    pub(crate) fn add(&mut self, RawChange { base, from, to }: RawChange<TaskIndex>) {
        let mut row = std::mem::take(&mut self.rows[usize::from(base)]);
        self.invalid -= usize::from(!self.is_valid(&row));
        if let Some(cell) = row.iter().position(|&id| id == from) {
            row.swap_remove(cell);
            // The base may have named the service twice.
            if !row.contains(&from) {
                self.count(from, -1);
            }
        }
        if to.is_some() {
            row.push(to);
            self.count(to, 1);
            self.moves += 1;
        }
        self.invalid += usize::from(!self.is_valid(&row));
        self.rows[usize::from(base)] = row;
    }

    /// The most replicas that services, or the domains of a level, have too many or too few.
    pub(crate) fn misplaced(&self) -> usize {
        let all = self.domains.iter().chain([&self.services]);
        let most = all.map(|loads| loads.above.max(loads.below)).max();
        most.and_then(|most| most.try_into().ok()).unwrap_or_default()
    }

    fn count(&mut self, id: TaskIndex, replicas: i64) {
        let Some(service) = self.available(id) else { return };
        self.services.add(service.index(), replicas);
        for (level, loads) in Level::ALL.into_iter().zip(&mut self.domains) {
            loads.add(self.task.topology.domain_at(level, service), replicas);
        }
    }

    fn available(&self, id: TaskIndex) -> Option<ServiceIndex> {
        let topology = &self.task.topology;
        let service = topology.index_at(self.task.ids.place(id))?;
        topology.at(service).is_available().then_some(service)
    }

    /// A service that a row names twice exceeds the cap of its volume.
    fn is_valid(&self, row: &[TaskIndex]) -> bool {
        let Task { ids, replicas, .. } = self.task;
        let caps = self.task.free_caps();
        let places: Vec<Place> = row.iter().map(|&id| ids.place(id)).collect();
        row.len() == usize::from(*replicas)
            && row.iter().all(|&id| self.available(id).is_some())
            && places.iter().all(|&place| !caps.is_crowded(&places, place))
    }
}

impl Loads {
    /// No replicas.
    fn new(bands: impl Iterator<Item = Band>) -> Self {
        let bands: Vec<_> = bands.collect();
        let below = bands.iter().map(|band| band.floor).sum();
        Self { counts: vec![0; bands.len()], bands, above: 0, below }
    }

    fn add(&mut self, index: usize, replicas: i64) {
        let Band { floor, ceil } = self.bands[index];
        let old = self.counts[index];
        let new = old.saturating_add_signed(replicas);
        self.counts[index] = new;
        self.above = self.above + new.saturating_sub(ceil) - old.saturating_sub(ceil);
        self.below = self.below + floor.saturating_sub(new) - floor.saturating_sub(old);
    }
}
