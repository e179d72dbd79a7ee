//! A textbook min-cost flow, by successive shortest paths with potentials.
//!
//! 1. Bellman–Ford finds the first potentials. Arcs may have negative costs, but cycles may not.
//! 2. Dijkstra finds the cheapest paths, and among them the shortest. Their arcs form layers.
//! 3. Paths through the layers are filled until none is left.
//!
//! Steps 2 and 3 repeat until the sink is unreachable. Each filled path is a cheapest one, so the
//! flow always has the lowest cost for its value.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// A directed graph whose arcs have room and cost.
#[derive(Debug, Default)]
pub(crate) struct Network {
    /// Arc `i ^ 1` is the reverse of arc `i`.
    arcs: Vec<Arc>,
    /// The numbers of the arcs that leave each vertex.
    out: Vec<Vec<usize>>,
}

#[derive(Debug)]
struct Arc {
    to: usize,
    room: u64,
    cost: i128,
}

/// The length of a path. Its cost counts first.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Length {
    cost: i128,
    arcs: u32,
}

impl Network {
    /// Adds a vertex, and returns its number.
    pub(crate) fn vertex(&mut self) -> usize {
        self.out.push(Vec::new());
        self.out.len() - 1
    }

    /// Adds an arc, and returns its number.
    pub(crate) fn arc(
        &mut self,
        from: usize,
        to: usize,
        room: u64,
        cost: impl Into<i128>,
    ) -> usize {
        let cost = cost.into();
        let number = self.arcs.len();
        self.out[from].push(number);
        self.out[to].push(number + 1);
        self.arcs.push(Arc { to, room, cost });
        self.arcs.push(Arc { to: from, room: 0, cost: -cost });
        number
    }

    pub(crate) fn flow(&self, arc: usize) -> u64 {
        self.arcs[arc ^ 1].room
    }

    /// Sends as much as fits, at the lowest cost. Returns the amount.
    pub(crate) fn send(&mut self, source: usize, sink: usize) -> u64 {
        let mut potentials = self.bellman_ford(source);
        let mut sent = 0;
        loop {
            let lengths = self.dijkstra(source, &potentials);
            if lengths[sink].is_none() {
                return sent;
            }
            for (potential, length) in potentials.iter_mut().zip(&lengths) {
                *potential += length.map_or(0, |length| length.cost);
            }
            let mut layers = Layers {
                potentials: &potentials,
                lengths: &lengths,
                next: vec![0; self.out.len()],
            };
            while let Some(more) = self.fill(source, sink, u64::MAX, &mut layers) {
                sent += more;
            }
        }
    }

    fn bellman_ford(&self, source: usize) -> Vec<i128> {
        let mut costs = vec![None; self.out.len()];
        costs[source] = Some(0);
        let mut queue = VecDeque::from([source]);
        while let Some(from) = queue.pop_front() {
            let cost = costs[from].expect("queued with a cost");
            for arc in self.out[from].iter().map(|&arc| &self.arcs[arc]) {
                if arc.room > 0 && costs[arc.to].is_none_or(|old| cost + arc.cost < old) {
                    costs[arc.to] = Some(cost + arc.cost);
                    queue.push_back(arc.to);
                }
            }
        }
        // No path ever enters an unreachable vertex, so its potential doesn't matter.
        costs.into_iter().map(Option::unwrap_or_default).collect()
    }

    fn dijkstra(&self, source: usize, potentials: &[i128]) -> Vec<Option<Length>> {
        let mut lengths: Vec<Option<Length>> = vec![None; self.out.len()];
        lengths[source] = Some(Length::default());
        let mut heap = BinaryHeap::from([Reverse((Length::default(), source))]);
        while let Some(Reverse((length, from))) = heap.pop() {
            if lengths[from] != Some(length) {
                continue;
            }
            for arc in self.out[from].iter().map(|&arc| &self.arcs[arc]) {
                let cost = arc.cost + potentials[from] - potentials[arc.to];
                let longer = Length { cost: length.cost + cost, arcs: length.arcs + 1 };
                if arc.room > 0 && lengths[arc.to].is_none_or(|old| longer < old) {
                    lengths[arc.to] = Some(longer);
                    heap.push(Reverse((longer, arc.to)));
                }
            }
        }
        lengths
    }

    /// Sends at most `limit` along one path through the layers. Returns the amount.
    fn fill(&mut self, from: usize, sink: usize, limit: u64, layers: &mut Layers) -> Option<u64> {
        if from == sink {
            return Some(limit);
        }
        while let Some(&number) = self.out[from].get(layers.next[from]) {
            let Arc { to, room, cost } = self.arcs[number];
            if room > 0
                && layers.connect(from, to, cost)
                && let Some(filled) = self.fill(to, sink, limit.min(room), layers)
            {
                self.arcs[number].room -= filled;
                self.arcs[number ^ 1].room += filled;
                return Some(filled);
            }
            layers.next[from] += 1;
        }
        None
    }
}

/// The arcs of the cheapest paths.
struct Layers<'a> {
    potentials: &'a [i128],
    lengths: &'a [Option<Length>],
    /// For each vertex, the first of its arcs that may still lead to the sink.
    next: Vec<usize>,
}

impl Layers<'_> {
    /// Whether an arc leads to the next layer, on a cheapest path.
    fn connect(&self, from: usize, to: usize, cost: i128) -> bool {
        let Some(near) = self.lengths[from] else { return false };
        let Some(far) = self.lengths[to] else { return false };
        far.arcs == near.arcs + 1 && cost + self.potentials[from] == self.potentials[to]
    }
}

#[test]
fn the_second_path_can_undo_a_part_of_the_first() {
    // The cheapest path is s-a-b-t alone; two units need s-a-t and s-b-t.
    let mut network = Network::default();
    let [s, a, b, t] = std::array::from_fn(|_| network.vertex());
    let arcs = [(s, a, 1), (s, b, 4), (a, b, -2), (a, t, 5), (b, t, 1)]
        .map(|(from, to, cost)| network.arc(from, to, 1, cost));
    assert_eq!(network.send(s, t), 2);
    assert_eq!(arcs.map(|arc| network.flow(arc)), [1, 1, 0, 1, 1]);
}
