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
    load: Vec<i64>,
    bounds: Vec<NodeSpec>,
    bands: Vec<NodeSpec>,
    /// The places below each node.
    places: Vec<Range<usize>>,
    services: usize,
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
        let mut places: Vec<_> = (0..before.len()).map(|place| place..place + 1).collect();
        places.resize(bounds.len(), 0..0);
        for (at, node) in bounds.iter().enumerate().filter(|(_, node)| node.parent.is_some()) {
            let (child, parent) = (places[at].clone(), &mut places[node.parent.index()]);
            let start =
                if Range::is_empty(parent) { child.start } else { parent.start.min(child.start) };
            *parent = start..parent.end.max(child.end);
        }
        let (load, services) = (sums(&bounds, before), before.len());
        Self { load, bounds, bands, places, services, total, overload: 0 }
    }

    /// The loads of the services, by place.
    pub(super) fn services(&self) -> &[i64] {
        &self.load[..self.services]
    }

    /// The load of a node.
    pub(super) fn of(&self, node: Node) -> i64 {
        self.load[node.index()]
    }

    /// Whether a service is at the upper end of its bounds, or above it.
    pub(super) fn is_full(&self, place: Place) -> bool {
        self.load[place.index()] >= self.bounds[place.index()].high
    }

    /// The places below a node.
    pub(super) fn places(&self, node: Node) -> Range<usize> {
        self.places[node.index()].clone()
    }

    /// The load and the bounds of each node.
    pub(super) fn with_bounds(&self) -> impl Iterator<Item = (i64, &NodeSpec)> {
        self.load.iter().copied().zip(&self.bounds)
    }

    /// Sets the loads of all services, by place.
    pub(super) fn set(&mut self, loads: &[i64]) {
        self.load = sums(&self.bounds, loads);
        self.overload = distances(&self.bounds, &self.load).sum();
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
        LoadTree::new(self.bounds.clone(), self.services(), self.services().iter().sum())
    }

    /// Whether the bounds have room for the replicas after all repairs, if these could go anywhere.
    pub(super) fn can_hold_all(&self) -> bool {
        let tree = LoadTree::new(self.bounds.clone(), self.services(), self.total);
        tree.excess[self.services..].iter().all(|&excess| excess == 0)
    }

    /// Whether a replica can move from one service to another without increasing the overload.
    #[inline]
    pub(super) fn allows(&self, from: Place, to: Place) -> bool {
        let (mut from, mut to, mut change) = (self.node(from).index(), self.node(to).index(), 0);
        // Both ends climb to the node where they meet. Parents come after their children, so the
        // node with the lower index has to climb.
        while from != to {
            if from < to {
                change += overload_change(&self.bounds[from], self.load[from], -1);
                from = self.bounds[from].parent.index();
            } else {
                change += overload_change(&self.bounds[to], self.load[to], 1);
                to = self.bounds[to].parent.index();
            }
        }
        change <= 0
    }

    /// Whether a service can get another replica without increasing the overload.
    #[inline]
    pub(super) fn has_room(&self, place: Place) -> bool {
        let (mut node, mut change) = (self.node(place).index(), 0);
        let loads = &self.load[..self.bounds.len()];
        while let Some(spec) = self.bounds.get(node).filter(|spec| spec.parent.is_some()) {
            change += overload_change(spec, loads[node], 1);
            node = spec.parent.index();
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

    /// Changes the load of a service, and of the domains around it, by 1 or -1.
    #[inline]
    pub(super) fn add(&mut self, place: Place, by: i64) {
        let (mut node, mut change) = (self.node(place).index(), 0);
        let loads = &mut self.load[..self.bounds.len()];
        while let Some(spec) = self.bounds.get(node).filter(|spec| spec.parent.is_some()) {
            change += overload_change(spec, loads[node], by);
            loads[node] += by;
            node = spec.parent.index();
        }
        self.overload += change;
    }

    /// The places of each domain around a service, the finest domain first.
    pub(super) fn domains(&self, place: Place) -> impl Iterator<Item = Range<usize>> + '_ {
        let above = |node: &Node| Some(self.bounds[node.index()].parent).filter(|it| it.is_some());
        iter::successors(above(&self.node(place)), above).map(|it| self.places[it.index()].clone())
    }

    /// The node of a place; the root if the place doesn't take part in the balance.
    #[inline]
    pub(super) fn node(&self, place: Place) -> Node {
        let takes_part = self.bounds.get(place.index()).is_some_and(|node| node.parent.is_some());
        if takes_part { place.into() } else { Node::new(self.bounds.len() - 1) }
    }
}

/// The change of the overload if the load of a node changes by 1 or -1.
#[inline]
fn overload_change(&NodeSpec { low, high, .. }: &NodeSpec, load: i64, by: i64) -> i64 {
    let (away, back) = if by > 0 { (load >= high, load < low) } else { (load <= low, load > high) };
    i64::from(away) - i64::from(back)
}

/// Widens bands to include these loads of services, by place. If there are no loads, the bands stay.
pub(super) fn widened(bands: &[NodeSpec], loads: &[i64]) -> Vec<NodeSpec> {
    if loads.is_empty() {
        return bands.to_vec();
    }
    let widen = |(&node, load): (&NodeSpec, i64)| NodeSpec {
        low: node.low.min(load),
        high: node.high.max(load),
        limit: node.limit.max(load),
        ..node
    };
    bands.iter().zip(sums(bands, loads)).map(widen).collect()
}

/// Whether a service or domain is further from its band with the loads `after` than with those
/// `before`. The loads are those of the services, by place.
pub(super) fn is_any_worse(bands: &[NodeSpec], before: &[i64], after: &[i64]) -> bool {
    let [before, after] = [before, after].map(|loads| sums(bands, loads));
    distances(bands, &before).zip(distances(bands, &after)).any(|(before, after)| after > before)
}

/// The distance of each load from its band, for the nodes that take part in the balance.
fn distances(bands: &[NodeSpec], loads: &[i64]) -> impl Iterator<Item = i64> {
    let nodes = bands.iter().zip(loads).filter(|(node, _)| node.parent.is_some());
    nodes.map(|(node, load)| (node.low - load).max(load - node.high).max(0))
}

/// The loads of all nodes, from those of the services.
fn sums(nodes: &[NodeSpec], loads: &[i64]) -> Vec<i64> {
    let mut sums = loads.to_vec();
    sums.resize(nodes.len(), 0);
    for (at, node) in nodes.iter().enumerate().filter(|(_, node)| node.parent.is_some()) {
        sums[node.parent.index()] += sums[at];
    }
    sums
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Services 0 and 1 are in domain 4, and 2 and 3 in domain 5. The root is 6. Service 3 takes no
    /// part.
    fn nodes(bands: &[(i64, i64)]) -> Vec<NodeSpec> {
        let parents = [4, 4, 5, usize::MAX, 6, 6, usize::MAX];
        let parent = |at: usize| if at < 7 { Node::new(at) } else { Node::NONE };
        let node = |(at, &(low, width)): (usize, &(i64, i64))| NodeSpec {
            parent: parent(at),
            low,
            high: low + width,
            ..NodeSpec::ROOT
        };
        parents.into_iter().zip(bands).map(node).collect()
    }

    proptest! {
        #[test]
        fn an_allowed_move_takes_no_load_further_from_its_band(
            bands in prop::collection::vec((0..6_i64, 0..3_i64), 7),
            held in prop::collection::vec(0..6_i64, 4),
            shifts in prop::collection::vec((0..5_usize, 0..5_usize), 0..12),
        ) {
            // The loads of the services, the domains and the root, which has no band.
            let loads = |held: &[i64]| [held[0], held[1], held[2], held[0] + held[1], held[2]];
            let nodes = nodes(&bands);
            let distances = |held: &[i64]| {
                let bands = [0, 1, 2, 4, 5].map(|at| (nodes[at].low, nodes[at].high));
                let pairs = bands.into_iter().zip(loads(held));
                pairs.map(|((low, high), load)| (low - load).max(load - high).max(0)).collect::<Vec<_>>()
            };
            let place = |at: usize| if at < 4 { Place::new(at) } else { Place::NONE };
            let (mut bounds, mut now) =
                (Loads::new(&held, widened(&nodes, &held), nodes.clone(), 0), held.clone());
            for &(from, to) in &shifts {
                let mut next = now.clone();
                next.get_mut(from).into_iter().for_each(|load| *load -= 1);
                next.get_mut(to).into_iter().for_each(|load| *load += 1);
                prop_assert_eq!(bounds.has_room(place(to)), bounds.allows(Place::NONE, place(to)));
                if bounds.are_within_bounds() && bounds.allows(place(from), place(to)) {
                    let mut worse = distances(&next).into_iter().zip(distances(&held));
                    prop_assert!(worse.all(|(now, before)| now <= before));
                }
                bounds.shift(place(from), place(to));
                now = next;
            }
            for (from, to) in shifts {
                bounds.shift(place(to), place(from));
            }
            prop_assert!(bounds.are_within_bounds(), "all moves are undone");
        }
    }
}
