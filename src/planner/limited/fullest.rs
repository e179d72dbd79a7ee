//! The order in which a limited plan relieves services: those above their maximum load, then those
//! with the highest load for their weight.

use std::collections::binary_heap::{BinaryHeap, PeekMut};

use crate::planner::load_nodes::LoadNodes;
use crate::planner::task::Task;
use crate::util::Place;

/// A queue of services, the fullest first. All loads count only movable replicas.
#[derive(Debug)]
pub(super) struct Fullest {
    /// By place.
    sizes: Vec<Size>,
    queue: BinaryHeap<Entry>,
}

#[derive(Debug)]
struct Size {
    fixed: u64,
    max_load: i64,
    /// The inverse of the weight, with 32 bits after the point.
    inverse_weight: u64,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    is_above_max_load: bool,
    load_for_weight: u64,
    place: Place,
    load: i64,
}

impl Fullest {
    /// An empty queue.
    pub(super) fn new(task: &Task<'_>, load_nodes: &LoadNodes) -> Self {
        let mut sizes = Vec::with_capacity(task.topology.by_location().len());
        for (place, &service) in task.topology.by_location().iter().enumerate() {
            let weight = task.topology.at(service).weight().get();
            sizes.push(Size {
                fixed: load_nodes.fixed[place],
                max_load: load_nodes.nodes[place].limit,
                inverse_weight: (1 << 32) / u64::from(weight),
            });
        }
        Self { sizes, queue: BinaryHeap::new() }
    }

    pub(super) fn push(&mut self, place: Place, load: i64) {
        self.queue.push(self.sizes[place.index()].entry(place, load));
    }

    /// The fullest service, with the load that it has in the queue.
    pub(super) fn first(&self) -> Option<(Place, i64)> {
        self.queue.peek().map(|entry| (entry.place, entry.load))
    }

    /// Gives the fullest service another load. Without one, it leaves the queue.
    pub(super) fn update_first(&mut self, load: Option<i64>) {
        let Some(mut first) = self.queue.peek_mut() else { return };
        match load {
            Some(load) => *first = self.sizes[first.place.index()].entry(first.place, load),
            None => _ = PeekMut::pop(first),
        }
    }
}

impl Size {
    const fn entry(&self, place: Place, load: i64) -> Entry {
        let load_for_weight =
            (self.fixed + load.unsigned_abs()).saturating_mul(self.inverse_weight);
        Entry { is_above_max_load: load > self.max_load, load_for_weight, place, load }
    }
}
