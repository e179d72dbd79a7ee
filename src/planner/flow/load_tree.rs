//! The load tree: services, the domains above them, and the root.

use std::ops::RangeInclusive;

use super::{BLOCKED, Cost};
use crate::util::{Lists, Node};

/// A node: its parent, its band, and the cost of each replica outside the band.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NodeSpec {
    /// None for the root, and for services that take no part.
    pub(crate) parent: Node,
    /// The lowest load in the band.
    pub(crate) low: i64,
    /// The highest load in the band.
    pub(crate) high: i64,
    /// The cost of each replica outside the band.
    pub(crate) weight: i64,
    /// The load that the node can't exceed at any cost. It is at least `high`.
    pub(crate) limit: i64,
}

impl NodeSpec {
    pub(crate) const ROOT: Self =
        Self { parent: Node::NONE, low: 0, high: 0, weight: 0, limit: i64::MAX };

    pub(crate) const fn has_band_of(&self, other: &Self) -> bool {
        self.low == other.low && self.high == other.high
    }
}

/// The loads with which a node and all nodes below it keep their bands.
#[derive(Clone, Copy)]
struct LoadRange {
    min: i64,
    max: i64,
}

/// The flow on the load side.
///
/// The first nodes are the services, in location order. The last one is the root, and parents come
/// after their children. `flow` is the load on the arc from each node to its parent. `excess` is
/// the number of replicas that a node receives beyond this load.
#[derive(Debug, Default)]
pub(crate) struct LoadTree {
    pub(super) nodes: Vec<NodeSpec>,
    pub(super) flow: Vec<i64>,
    pub(crate) excess: Vec<i64>,
    pub(crate) potential: Vec<Cost>,
    children: Lists<Node>,
}

impl LoadTree {
    /// Creates the flow that carries the loads of the services as far as the bands allow. The root
    /// wants `total` replicas.
    ///
    /// First, from the bottom up, each node passes on the load that it receives, limited to its
    /// *range*: the loads that its own band and those below it allow together. Then, from the top
    /// down, each domain with too much or too little passes the difference to its parts, within
    /// their ranges. If all bands can be kept, only services have an excess or deficit after this.
    ///
    /// The total excess is the minimum, since as many replicas as possible stay where they are. To
    /// see this, suppose that a node passes on `x`, within its range, and that it passed on `k` in
    /// the first pass. Then the number of replicas below it that stay is at most `min(x, k)`, plus
    /// a number that doesn't depend on `x`:
    ///
    /// - This holds for a service, whose `k` is its load, limited to its range.
    /// - It holds for a domain if it holds for its parts. The sum of `min(x, k)` over the parts is
    ///   at most the `min` of their sums. Both are equal if all parts pass on at most their `k`, or
    ///   all at least. In the second pass, all parts change in the same direction.
    pub(crate) fn new(nodes: Vec<NodeSpec>, loads: &[i64], total: i64) -> Self {
        debug_assert!(
            nodes.iter().enumerate().all(|(node, spec)| node < spec.parent.index()),
            "a parent comes before its child"
        );
        let count = nodes.len();
        let mut tree = Self {
            children: children_of(&nodes),
            flow: vec![0; count],
            excess: vec![0; count],
            potential: vec![0; count],
            nodes,
        };
        tree.excess[..loads.len()].copy_from_slice(loads);

        let ranges = tree.ranges();
        tree.pass_loads_up(&ranges);
        if let Some(root_excess) = tree.excess.last_mut() {
            *root_excess -= total;
        }
        tree.pass_excess_down(&ranges, loads.len());
        tree
    }

    /// A tree without bands, in which the services have these excesses. A negative one is a deficit.
    pub(crate) fn without_arcs(excess: impl Iterator<Item = i64>) -> Self {
        let excess: Vec<_> = excess.collect();
        Self::new(vec![NodeSpec::ROOT; excess.len() + 1], &excess, 0)
    }

    /// The range of each node. If no load keeps its band and all bands below, the range is its
    /// band.
    fn ranges(&self) -> Vec<LoadRange> {
        let bands = self.nodes.iter().map(|spec| LoadRange { min: spec.low, max: spec.high });
        let mut ranges: Vec<_> = bands.collect();
        // Children come first, so their ranges are final when their parent needs them.
        for node in 0..ranges.len() {
            let children = self.children(Node::new(node));
            if children.is_empty() {
                continue;
            }
            let mut sum = LoadRange { min: 0, max: 0 };
            for child in children {
                let part = ranges[child.index()];
                sum.min = sum.min.saturating_add(part.min);
                sum.max = sum.max.saturating_add(part.max);
            }
            let band = ranges[node];
            let common = LoadRange { min: sum.min.max(band.min), max: sum.max.min(band.max) };
            if common.min <= common.max {
                ranges[node] = common;
            }
        }
        ranges
    }

    /// Lets each node pass on the load that it receives, limited to its range.
    fn pass_loads_up(&mut self, ranges: &[LoadRange]) {
        // Children come first, so each node has received all its load.
        for (node, range) in ranges.iter().enumerate() {
            let parent = self.nodes[node].parent;
            if parent.is_some() {
                let carried = self.excess[node].clamp(range.min, range.max);
                self.flow[node] = carried;
                self.excess[node] -= carried;
                self.excess[parent.index()] += carried;
            }
        }
    }

    /// Lets each domain pass its excess or deficit to its parts, within their ranges. It has to end
    /// at the services, since only they can trade replicas.
    fn pass_excess_down(&mut self, ranges: &[LoadRange], services: usize) {
        for domain in (services..self.nodes.len()).rev() {
            for child in self.children.get(domain) {
                let child = child.index();
                let range = ranges[child];
                let old_flow = self.flow[child];
                // With this flow from the child, the domain would have no excess.
                let balancing_flow = old_flow - self.excess[domain];
                let shift = balancing_flow.clamp(range.min, range.max) - old_flow;
                self.flow[child] += shift;
                self.excess[child] -= shift;
                self.excess[domain] += shift;
            }
        }
    }

    /// The *free range* of a node: the loads that it reaches along tight arcs, and so at no cost.
    pub(super) fn free_range(&self, node: Node) -> RangeInclusive<i64> {
        let spec = &self.nodes[node.index()];
        let flow = self.flow[node.index()];
        if spec.parent.is_none() {
            return flow..=flow;
        }
        // An arc is tight where its cost equals the rise of the potential. The cost is 0 within the
        // band, `weight` above it, and `-weight` below it.
        match self.potential[spec.parent.index()] - self.potential[node.index()] {
            0 => spec.low..=spec.high,
            rise if rise == spec.weight.into() => spec.high..=spec.limit,
            rise if rise == (-spec.weight).into() => 0..=spec.low,
            _ => flow..=flow,
        }
    }

    /// Lets each node pass on its excess or deficit to its parent, as far as its free range allows.
    pub(super) fn carry_excess(&mut self) {
        for node in 0..self.nodes.len() {
            let parent = self.nodes[node].parent;
            if parent.is_some() {
                let range = self.free_range(Node::new(node));
                let load = self.flow[node] + self.excess[node];
                let shift = load.clamp(*range.start(), *range.end()) - self.flow[node];
                self.flow[node] += shift;
                self.excess[node] -= shift;
                self.excess[parent.index()] += shift;
            }
        }
    }

    /// The sum of the deficits, as a positive number.
    pub(crate) fn total_deficit(&self) -> usize {
        absolute_sum(self.excess.iter().filter(|&&excess| excess < 0))
    }

    /// The sum of the deficits of these nodes.
    pub(super) fn deficit_of(&self, nodes: &[Node]) -> usize {
        let excesses = nodes.iter().map(|node| &self.excess[node.index()]);
        absolute_sum(excesses.filter(|&&excess| excess < 0))
    }

    pub(super) fn parent(&self, node: Node) -> Node {
        self.nodes[node.index()].parent
    }

    pub(super) fn children(&self, node: Node) -> &[Node] {
        self.children.get(node.index())
    }

    /// The reduced cost if a node passes one more replica to its parent. [`BLOCKED`] at its limit.
    pub(super) fn cost_up(&self, node: Node) -> Cost {
        let spec = &self.nodes[node.index()];
        let flow = self.flow[node.index()];
        // Below the band, one more replica removes a penalty. Above the band, it adds one.
        let cost = if flow < spec.low {
            -spec.weight
        } else if flow < spec.high {
            0
        } else if flow < spec.limit {
            spec.weight
        } else {
            return BLOCKED;
        };
        Cost::from(cost) + self.potential[node.index()] - self.potential[spec.parent.index()]
    }

    /// The reduced cost if a node passes one replica fewer on to its parent. This is the residual
    /// arc from the parent to the node.
    ///
    /// If a node passes nothing on, this arc doesn't exist, but the method still returns a cost.
    /// This is harmless. Such a node has no load below it unless it is a source, so a path finds no
    /// deficit and no base there.
    pub(super) fn cost_down(&self, node: Node) -> Cost {
        let spec = &self.nodes[node.index()];
        let flow = self.flow[node.index()];
        // Above the band, one replica fewer removes a penalty. Below the band, it adds one.
        let cost = if flow > spec.high {
            -spec.weight
        } else if flow > spec.low {
            0
        } else {
            spec.weight
        };
        Cost::from(cost) + self.potential[spec.parent.index()] - self.potential[node.index()]
    }
}

/// The children of each node, ascending.
fn children_of(nodes: &[NodeSpec]) -> Lists<Node> {
    let with_parent = nodes.iter().enumerate().filter(|(_, spec)| spec.parent.is_some());
    let by_parent = with_parent.map(|(node, spec)| (spec.parent.index(), Node::new(node)));
    Lists::sorted(nodes.len(), by_parent, Node::NONE)
}

/// The absolute value of the sum of some excesses.
fn absolute_sum<'a>(excesses: impl Iterator<Item = &'a i64>) -> usize {
    let sum = excesses.sum::<i64>().unsigned_abs();
    usize::try_from(sum).expect("at most all replicas of a table")
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use proptest::prelude::*;

    use super::*;

    /// Services 0 to 3, of which some take no part, domains 4 and 5, and the root 6. Domain 4 may
    /// be in 5.
    fn specs(parents: [usize; 5], bands: &[(i64, i64)]) -> Vec<NodeSpec> {
        let parents =
            parents.map(|parent| if parent == 0 { Node::NONE } else { Node::new(parent) });
        let parents = parents.into_iter().chain([Node::new(6), Node::NONE]);
        let spec = |(parent, &(low, width)): (Node, &(i64, i64))| NodeSpec {
            parent,
            low,
            high: low + width,
            weight: 9,
            limit: i64::MAX,
        };
        parents.zip(bands).map(spec).collect()
    }

    /// The number of replicas that each node receives beyond those that it passes on.
    fn excess(specs: &[NodeSpec], loads: &[i64], total: i64, flow: &[i64]) -> Vec<i64> {
        let mut excess = loads.to_vec();
        excess.resize(specs.len(), 0);
        excess[specs.len() - 1] -= total;
        for (node, spec) in specs.iter().enumerate().filter(|(_, spec)| spec.parent.is_some()) {
            excess[node] -= flow[node];
            excess[spec.parent.index()] += flow[node];
        }
        excess
    }

    fn imbalance(excess: &[i64]) -> i64 {
        excess.iter().map(|excess| excess.abs()).sum()
    }

    /// Each domain has a service.
    fn parents() -> impl Strategy<Value = [usize; 5]> {
        let parent = || prop::sample::select(vec![0, 4, 5, 6]);
        (parent(), parent(), 5..7_usize)
            .prop_map(|(third, fourth, above)| [4, 5, third, fourth, above])
    }

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn the_start_keeps_the_bands_and_leaves_the_least_excess(
            parents in parents(),
            bands in prop::collection::vec((0..3_i64, 0..3_i64), 7),
            mut loads in prop::collection::vec(0..5_i64, 4),
            total in 0..10_i64,
        ) {
            let specs = specs(parents, &bands);
            let takes_part = |node: usize| specs[node].parent.is_some();
            for (service, load) in loads.iter_mut().enumerate() {
                if !takes_part(service) {
                    *load = 0;
                }
            }
            let tree = LoadTree::new(specs.clone(), &loads, total);
            let excess_of = |flow: &[i64]| excess(&specs, &loads, total, flow);
            prop_assert_eq!(&tree.excess, &excess_of(&tree.flow));

            let band = |node| {
                if takes_part(node) { specs[node].low..=specs[node].high } else { 0..=0 }
            };
            prop_assert!((0..6).all(|node| band(node).contains(&tree.flow[node])));

            let flows_in_bands = (0..6).map(band).multi_cartesian_product();
            let excesses: Vec<_> = flows_in_bands.map(|flow| excess_of(&flow)).collect();
            let is_at_services = |excess: &[i64]| excess[4..].iter().all(|&excess| excess == 0);
            if excesses.iter().any(|excess| is_at_services(excess)) {
                prop_assert!(is_at_services(&tree.excess));
            }
            let min_imbalance = excesses.iter().map(|excess| imbalance(excess)).min();
            prop_assert_eq!(Some(imbalance(&tree.excess)), min_imbalance);
        }

        #[test]
        fn a_reduced_cost_is_the_cost_of_one_replica_more_or_less(
            (low, width) in (0..4_i64, 0..3_i64),
            flow in 0..8_i64,
            potential in [0..9_i128, 0..9_i128],
        ) {
            let root = NodeSpec::ROOT;
            let high = low + width;
            let service = NodeSpec { parent: Node::new(1), low, high, weight: 9, ..root };
            let mut tree = LoadTree::new(vec![service, root], &[0], 0);
            tree.flow[0] = flow;
            tree.potential = potential.to_vec();

            let cost = |flow: i64| Cost::from(9 * ((low - flow).max(0) + (flow - high).max(0)));
            let gain = potential[0] - potential[1];
            prop_assert_eq!(tree.cost_up(Node::new(0)), cost(flow + 1) - cost(flow) + gain);
            prop_assert_eq!(tree.cost_down(Node::new(0)), cost(flow - 1) - cost(flow) - gain);
        }
    }
}
