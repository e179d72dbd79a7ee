//! Bounds for loads under a limit on moves, so that none ends further from its band than before.
//!
//! The bounds of a node in the load tree are its band, widened to include its load before the plan.
//! A load within its bounds is at most as far from the band as that load. The flow of the
//! [`load_tree`](super::load_tree) has the loads to reach, but these are the current loads.

use std::iter;
use std::ops::Range;

use super::{LoadTree, Node, NodeSpec};
use crate::util::Place;

/// The current loads, and their bounds.
#[derive(Debug, Clone)]
pub(crate) struct Bounds {
    /// The services by place, then the domains, then the root.
    nodes: Vec<NodeSpec>,
    load: Vec<i64>,
    /// The places below each node.
    places: Vec<Range<usize>>,
    /// The number of replicas by which loads are beyond their bounds, in all.
    pub(super) beyond: i64,
}

impl Bounds {
    /// Widens the bands of `nodes` into bounds. `held` has the load of each service before the
    /// plan, by place.
    pub(crate) fn new(mut nodes: Vec<NodeSpec>, held: &[i64]) -> Self {
        let load = widen(&mut nodes, held);
        let mut places: Vec<_> = (0..held.len()).map(|place| place..place + 1).collect();
        places.resize(nodes.len(), 0..0);
        for (at, node) in nodes.iter().enumerate().filter(|(_, node)| node.parent.is_some()) {
            let above = node.parent.index();
            places[above] = around(&places[above], &places[at]);
        }
        Self { nodes, load, places, beyond: 0 }
    }

    /// Removes all bounds.
    pub(crate) fn opened(mut self) -> Self {
        for node in &mut self.nodes {
            (node.low, node.high) = (0, i64::MAX);
        }
        self
    }

    /// Sets the loads of all services, by place.
    pub(super) fn set(&mut self, loads: &[i64]) {
        self.load = sums(&self.nodes, loads);
        let nodes = self.nodes.iter().zip(&self.load).filter(|(node, _)| node.parent.is_some());
        self.beyond =
            nodes.map(|(node, load)| (node.low - load).max(load - node.high).max(0)).sum();
    }

    /// Whether all loads are within their bounds.
    pub(super) const fn are_kept(&self) -> bool {
        self.beyond == 0
    }

    /// A flow that brings the current loads within their bounds. Its excess is what is beyond them.
    pub(super) fn tree(&self, services: usize) -> LoadTree {
        let loads = self.loads(services);
        LoadTree::new(self.nodes.clone(), loads, loads.iter().sum())
    }

    /// The loads of the services, by place.
    pub(super) fn loads(&self, services: usize) -> &[i64] {
        &self.load[..services]
    }

    /// Whether a replica may move from one service to another. This must not take loads further
    /// beyond their bounds, in all.
    #[inline]
    pub(super) fn lets(&self, from: Place, to: Place) -> bool {
        let (mut from, mut to, mut harm) = (self.node(from).index(), self.node(to).index(), 0);
        // Both ends climb to the node where they meet. Parents come after their children, so the
        // first of the two is not above the other.
        while from != to {
            if from < to {
                harm += harm_of(&self.nodes[from], self.load[from], -1);
                from = self.nodes[from].parent.index();
            } else {
                harm += harm_of(&self.nodes[to], self.load[to], 1);
                to = self.nodes[to].parent.index();
            }
        }
        harm <= 0
    }

    /// The same for a replica that is added.
    #[inline]
    pub(super) fn has_room(&self, place: Place) -> bool {
        let (mut node, mut harm) = (self.node(place).index(), 0);
        let loads = &self.load[..self.nodes.len()];
        while let Some(spec) = self.nodes.get(node).filter(|spec| spec.parent.is_some()) {
            harm += harm_of(spec, loads[node], 1);
            node = spec.parent.index();
        }
        harm <= 0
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
        let (mut node, mut harm) = (self.node(place).index(), 0);
        let loads = &mut self.load[..self.nodes.len()];
        while let Some(spec) = self.nodes.get(node).filter(|spec| spec.parent.is_some()) {
            harm += harm_of(spec, loads[node], by);
            loads[node] += by;
            node = spec.parent.index();
        }
        self.beyond += harm;
    }

    /// The places of each domain around a service, the finest domain first.
    pub(super) fn around(&self, place: Place) -> impl Iterator<Item = Range<usize>> + '_ {
        let above = |node: &Node| Some(self.nodes[node.index()].parent).filter(|it| it.is_some());
        iter::successors(above(&self.node(place)), above).map(|it| self.places[it.index()].clone())
    }

    /// The node of a place; the root if the place doesn't take part in the balance.
    #[inline]
    fn node(&self, place: Place) -> Node {
        let takes_part = self.nodes.get(place.index()).is_some_and(|node| node.parent.is_some());
        if takes_part { place.into() } else { Node::new(self.nodes.len() - 1) }
    }
}

/// The number of replicas by which a load gets further beyond its bounds if it changes by 1 or -1.
#[inline]
fn harm_of(&NodeSpec { low, high, .. }: &NodeSpec, load: i64, by: i64) -> i64 {
    let (away, back) = if by > 0 { (load >= high, load < low) } else { (load <= low, load > high) };
    i64::from(away) - i64::from(back)
}

/// Widens the bands of nodes to include these loads of services, by place. Returns the loads of all
/// nodes.
pub(crate) fn widen(nodes: &mut [NodeSpec], loads: &[i64]) -> Vec<i64> {
    let sums = sums(nodes, loads);
    for (node, &load) in nodes.iter_mut().zip(&sums) {
        (node.low, node.high) = (node.low.min(load), node.high.max(load));
    }
    sums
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

/// The smallest interval that contains the known places of a domain and another part.
fn around(known: &Range<usize>, part: &Range<usize>) -> Range<usize> {
    if known.is_empty() {
        return part.clone();
    }
    known.start.min(part.start)..known.end.max(part.end)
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
            weight: 1,
        };
        parents.into_iter().zip(bands).map(node).collect()
    }

    proptest! {
        #[test]
        fn bounds_let_what_takes_no_load_further_from_its_band(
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
            let (mut bounds, mut now) = (Bounds::new(nodes.clone(), &held), held.clone());
            for &(from, to) in &shifts {
                let mut next = now.clone();
                next.get_mut(from).into_iter().for_each(|load| *load -= 1);
                next.get_mut(to).into_iter().for_each(|load| *load += 1);
                prop_assert_eq!(bounds.has_room(place(to)), bounds.lets(Place::NONE, place(to)));
                if bounds.are_kept() && bounds.lets(place(from), place(to)) {
                    let mut worse = distances(&next).into_iter().zip(distances(&held));
                    prop_assert!(worse.all(|(now, before)| now <= before));
                }
                bounds.shift(place(from), place(to));
                now = next;
            }
            for (from, to) in shifts {
                bounds.shift(place(to), place(from));
            }
            prop_assert!(bounds.are_kept(), "all is as it was");
        }
    }
}
