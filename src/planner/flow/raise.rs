//! Raises potentials when no tight arc leads further.

use super::Node;
use super::layer::Layer;
use super::offers::Asked;
use super::solve::Solver;
use crate::util::Place;

impl Solver<'_> {
    /// Raises the potentials of all unreached nodes.
    pub(super) fn raise_by(&mut self, step: i64) {
        for (potential, layer) in self.tree.potential.iter_mut().zip(&self.layer) {
            if *layer == Layer::NONE {
                *potential += step;
            }
        }
    }

    /// The lowest reduced cost of an arc from a reached to an unreached node. It is at least 1,
    /// since all tight arcs were followed. So the search ends at the first 1.
    pub(super) fn least_step(&mut self) -> Option<i64> {
        let mut step = i64::MAX;
        for index in 0..self.short.len() {
            if step > 1 {
                let base = self.short[index].0 as usize;
                self.least_from_base(Asked { base, leaving: Place::NONE, price: 1 }, &mut step);
            }
        }
        for index in 0..self.queue.len() {
            if step > 1 {
                self.least_from_node(self.queue[index], &mut step);
            }
        }
        (step != i64::MAX).then_some(step)
    }

    fn least_from_node(&mut self, node: Node, step: &mut i64) {
        let parent = self.tree.parent(node);
        if parent.is_some() && self.layer[parent.index()] == Layer::NONE {
            *step = self.tree.up(node).min(*step);
        }
        for &child in self.tree.children(node) {
            if self.layer[child.index()] == Layer::NONE {
                *step = self.tree.down(child).min(*step);
            }
        }
        let Some(place) = self.as_place(node) else { return };
        let here = self.potential(place);
        // A change of a base costs at least -1. This limits the reduced costs of all arcs from here.
        let low = (here - 1).saturating_sub(*step);
        let Some(nearest) = self.unreached.highest_between(Layer::NONE, low, here + 1) else {
            return;
        };
        let least = (here - 1 - nearest).max(1);
        self.find_holders();
        let holders = self.holders.take().expect("found above");
        for base in holders.of(place, &self.bases) {
            if *step > least && self.bases.holds(base as usize, place) {
                self.least_from_base(self.asked_to_replace(base, place), step);
            }
        }
        self.holders = Some(holders);
    }

    fn least_from_base(&mut self, asked: Asked, step: &mut i64) {
        let Asked { base, leaving, price } = asked;
        self.bases.find_full_domains(base, leaving, self.caps, &mut self.blocked);
        let cost = |own: Place| price - 1 - self.potential(own);
        let is_new = |own: Place| self.layer[own.index()] == Layer::NONE;
        while let Some(own) =
            self.find_returnable(base, |own| is_new(own) && (1..*step).contains(&cost(own)))
        {
            *step = cost(own);
        }
        if !self.may_move(base, leaving) {
            return;
        }
        // Own services are among these, at a cost that is too high by 1. Their real cost was
        // considered above.
        let mut below = price;
        while let Some(potential) =
            self.unreached.highest_between(Layer::NONE, price - *step, below)
        {
            if self.unreached.pick((Layer::NONE, potential), &self.blocked, 0).is_some() {
                *step = price - potential;
            }
            below = potential;
        }
    }
}
