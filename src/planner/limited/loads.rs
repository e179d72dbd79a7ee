//! The loads during a limited plan, and the bounds that keep them from getting worse.
//!
//! The *bounds* of a service or domain are its band, widened to include its load before the plan. A
//! load within its bounds is no further from the band than before.

use std::iter;
use std::ops::Range;

use crate::planner::flow::{LoadTree, NodeSpec};
use crate::util::{Node, Place};

/// The current loads of all nodes: the services by place, then the domains, then the root.
#[derive(Debug, Clone)]
pub(super) struct Loads {
    by_node: Vec<i64>,
    bounds: Vec<NodeSpec>,
    bands: Vec<NodeSpec>,
    /// The places below each node.
    places: Vec<Range<usize>>,
    num_services: usize,
    /// The number of movable replicas after all repairs.
    total: i64,
    overload: i64,
}

impl Loads {
    /// `before` has the load of each service before the plan. The bounds must include these loads.
    pub(super) fn new(
        before: &[i64],
        bounds: Vec<NodeSpec>,
        bands: Vec<NodeSpec>,
        total: i64,
    ) -> Self {
        Self {
            by_node: loads_by_node(&bounds, before),
            places: places_by_node(&bounds, before.len()),
            bounds,
            bands,
            num_services: before.len(),
            total,
            overload: 0,
        }
    }

    /// The loads of the services, by place.
    pub(super) fn services(&self) -> &[i64] {
        &self.by_node[..self.num_services]
    }

    /// The load of a node.
    pub(super) fn of(&self, node: Node) -> i64 {
        self.by_node[node.index()]
    }

    /// The places below a node.
    pub(super) fn places(&self, node: Node) -> Range<usize> {
        self.places[node.index()].clone()
    }

    /// The load and the bounds of each node.
    pub(super) fn with_bounds(&self) -> impl Iterator<Item = (i64, &NodeSpec)> {
        self.by_node.iter().copied().zip(&self.bounds)
    }

    /// Sets the loads of all services, by place.
    pub(super) fn set(&mut self, loads: &[i64]) {
        self.by_node = loads_by_node(&self.bounds, loads);
        self.overload = distances(&self.bounds, &self.by_node).sum();
    }

    /// The total number of replicas by which loads are above or below their bounds.
    pub(super) const fn overload(&self) -> i64 {
        self.overload
    }

    pub(super) const fn are_within_bounds(&self) -> bool {
        self.overload == 0
    }

    /// The load side of a flow that brings the loads into their bands.
    pub(super) fn tree_to_bands(&self) -> LoadTree {
        LoadTree::new(self.bands.clone(), self.services(), self.total)
    }

    /// The load side of a flow that brings the loads within their bounds.
    pub(super) fn tree_to_bounds(&self) -> LoadTree {
        let current_total = self.services().iter().sum();
        LoadTree::new(self.bounds.clone(), self.services(), current_total)
    }

    /// Whether the bounds have room for the replicas after all repairs, if these could go anywhere.
    pub(super) fn can_hold_all(&self) -> bool {
        let tree = LoadTree::new(self.bounds.clone(), self.services(), self.total);
        // If all bounds can be kept, a new tree leaves an excess or a deficit only at services.
        tree.excess[self.num_services..].iter().all(|&excess| excess == 0)
    }

    /// Whether a service can get another replica without increasing the overload.
    #[inline]
    pub(super) fn has_room(&self, place: Place) -> bool {
        let mut node = self.node(place).index();
        let mut change = 0;
        // With the same length, one check of the index serves both slices.
        let loads = &self.by_node[..self.bounds.len()];
        while let Some(bounds) = self.bounds.get(node)
            && bounds.parent.is_some()
        {
            change += overload_change(bounds, loads[node], 1);
            node = bounds.parent.index();
        }
        change <= 0
    }

    /// Counts a replica that moves from one service to another. [`Place::NONE`] stands for no
    /// service.
    #[inline]
    pub(super) fn shift(&mut self, from: Place, to: Place) {
        self.add(from, -1);
        self.add(to, 1);
    }

    /// Changes the load of a service, and of the domains around it, by a `step` of 1 or -1.
    #[inline]
    pub(super) fn add(&mut self, place: Place, step: i64) {
        let mut node = self.node(place).index();
        let mut change = 0;
        let loads = &mut self.by_node[..self.bounds.len()];
        while let Some(bounds) = self.bounds.get(node)
            && bounds.parent.is_some()
        {
            change += overload_change(bounds, loads[node], step);
            loads[node] += step;
            node = bounds.parent.index();
        }
        self.overload += change;
    }

    /// The finest node around a place whose load is beyond its bounds. Also returns the number of
    /// replicas that the node has too many, which is negative if it has too few.
    pub(super) fn beyond_bounds(&self, place: Place) -> Option<(Node, i64)> {
        self.nodes_apart(place, Place::NONE).find_map(|node| {
            let NodeSpec { low, high, .. } = self.bounds[node.index()];
            let excess = self.of(node) - self.of(node).clamp(low, high);
            (excess != 0).then_some((node, excess))
        })
    }

    /// The nodes below the root that have one place and lack the `other`, the finest first.
    pub(super) fn nodes_apart(&self, place: Place, other: Place) -> impl Iterator<Item = Node> {
        let around = iter::successors(Some(self.node(place)), |&node| self.parent(node));
        around.take_while(move |&node| {
            self.parent(node).is_some() && !self.places[node.index()].contains(&other.index())
        })
    }

    #[inline]
    fn parent(&self, node: Node) -> Option<Node> {
        let parent = self.bounds[node.index()].parent;
        parent.is_some().then_some(parent)
    }

    /// The node of a place; the root if the place doesn't take part in the balance.
    #[inline]
    pub(super) fn node(&self, place: Place) -> Node {
        let takes_part = self.bounds.get(place.index()).is_some_and(|node| node.parent.is_some());
        if takes_part { place.into() } else { Node::new(self.bounds.len() - 1) }
    }
}

/// The change of the overload if the load of a node changes by a `step` of 1 or -1.
#[inline]
fn overload_change(bounds: &NodeSpec, load: i64, step: i64) -> i64 {
    let gets_worse = if step > 0 { load >= bounds.high } else { load <= bounds.low };
    let gets_better = if step > 0 { load < bounds.low } else { load > bounds.high };
    // This runs for each node of each move, so it has no branch on the load.
    i64::from(gets_worse) - i64::from(gets_better)
}

/// Widens bands to include these loads of services, by place. If there are no loads, the bands
/// stay.
pub(super) fn widened(bands: &[NodeSpec], loads: &[i64]) -> Vec<NodeSpec> {
    if loads.is_empty() {
        return bands.to_vec();
    }
    let loads = loads_by_node(bands, loads);
    bands.iter().zip(loads).map(|(&band, load)| widened_to(band, load)).collect()
}

fn widened_to(band: NodeSpec, load: i64) -> NodeSpec {
    NodeSpec {
        low: band.low.min(load),
        high: band.high.max(load),
        limit: band.limit.max(load),
        ..band
    }
}

/// Whether a service or domain is further from its band with the loads `after` than with those
/// `before`. The loads are those of the services, by place.
pub(super) fn is_any_worse(bands: &[NodeSpec], before: &[i64], after: &[i64]) -> bool {
    let nodes_before = loads_by_node(bands, before);
    let nodes_after = loads_by_node(bands, after);
    let mut pairs = distances(bands, &nodes_before).zip(distances(bands, &nodes_after));
    pairs.any(|(old_distance, new_distance)| new_distance > old_distance)
}

/// The distance of each load from its band, for the nodes that take part in the balance.
fn distances(bands: &[NodeSpec], loads: &[i64]) -> impl Iterator<Item = i64> {
    let taking_part = bands.iter().zip(loads).filter(|(band, _)| band.parent.is_some());
    taking_part.map(|(band, load)| (band.low - load).max(load - band.high).max(0))
}

/// The loads of all nodes, from those of the services.
fn loads_by_node(nodes: &[NodeSpec], service_loads: &[i64]) -> Vec<i64> {
    let mut loads = service_loads.to_vec();
    loads.resize(nodes.len(), 0);
    // Children come before their parents, so each sum is complete when its turn comes.
    for (child, node) in nodes.iter().enumerate() {
        if node.parent.is_some() {
            loads[node.parent.index()] += loads[child];
        }
    }
    loads
}

/// For each node, the smallest range of places that has all services below it.
fn places_by_node(nodes: &[NodeSpec], num_services: usize) -> Vec<Range<usize>> {
    let mut places: Vec<_> = (0..num_services).map(|place| place..place + 1).collect();
    places.resize(nodes.len(), 0..0);
    for (child, node) in nodes.iter().enumerate() {
        if node.parent.is_none() {
            continue;
        }
        let Range { start, end } = places[child];
        let of_parent = &mut places[node.parent.index()];
        let is_first_child = Range::is_empty(of_parent);
        of_parent.start = if is_first_child { start } else { of_parent.start.min(start) };
        of_parent.end = of_parent.end.max(end);
    }
    places
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SERVICES: usize = 4;

    /// Services 0 and 1 are in domain 4, and 2 and 3 in domain 5. The root is 6. Service 3 takes no
    /// part. Each band is given by its lower end and its width.
    fn nodes(bands: &[(i64, i64)]) -> Vec<NodeSpec> {
        let parents = [Some(4), Some(4), Some(5), None, Some(6), Some(6), None];
        let node = |(parent, &(low, width)): (Option<usize>, &(i64, i64))| NodeSpec {
            parent: parent.map_or(Node::NONE, Node::new),
            low,
            high: low + width,
            ..NodeSpec::ROOT
        };
        parents.into_iter().zip(bands).map(node).collect()
    }

    /// The distance from its band of each service and domain that takes part.
    fn naive_distances(nodes: &[NodeSpec], loads: &[i64]) -> [i64; 5] {
        let distance =
            |node: usize, load: i64| (nodes[node].low - load).max(load - nodes[node].high).max(0);
        [
            distance(0, loads[0]),
            distance(1, loads[1]),
            distance(2, loads[2]),
            distance(4, loads[0] + loads[1]),
            distance(5, loads[2]),
        ]
    }

    /// The number after the last service stands for no service.
    fn place(service: usize) -> Place {
        if service < SERVICES { Place::new(service) } else { Place::NONE }
    }

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn a_load_within_its_bounds_is_no_further_from_its_band(
            bands in prop::collection::vec((0..6_i64, 0..3_i64), 7),
            before in prop::collection::vec(0..6_i64, SERVICES),
            shifts in prop::collection::vec((0..=SERVICES, 0..=SERVICES), 0..12),
        ) {
            let nodes = nodes(&bands);
            let distances_before = naive_distances(&nodes, &before);
            let mut loads = Loads::new(&before, widened(&nodes, &before), nodes.clone(), 0);
            let mut naive_loads = before.clone();
            for &(from, to) in &shifts {
                if from < SERVICES {
                    naive_loads[from] -= 1;
                }
                if to < SERVICES {
                    naive_loads[to] += 1;
                }
                let mut with_replica = loads.clone();
                with_replica.add(place(to), 1);
                let has_room = with_replica.overload() <= loads.overload();
                prop_assert_eq!(loads.has_room(place(to)), has_room);

                loads.shift(place(from), place(to));
                if loads.are_within_bounds() {
                    let distances = naive_distances(&nodes, &naive_loads);
                    let mut pairs = distances.into_iter().zip(distances_before);
                    prop_assert!(pairs.all(|(new, old)| new <= old));
                }
            }

            for (from, to) in shifts {
                loads.shift(place(to), place(from));
            }
            prop_assert!(loads.are_within_bounds(), "all moves are undone");
        }
    }
}
