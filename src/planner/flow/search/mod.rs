//! The search for shortest paths, in three parts:
//!
//! - [`layers`] is a breadth-first search from the sources along tight arcs.
//! - [`round`] is a depth-first search along these layers, which takes paths to deficits.
//! - [`raise`] raises potentials if no deficit was reached.
//!
//! All three skip the bases of a service if [`sealed`] domains keep them from leading anywhere. With
//! prices, they skip [`dead_ends`] too.

mod dead_ends;
mod layers;
mod raise;
mod round;
mod sealed;

use super::solver::Solver;
use super::sorted_services::Layer;
use crate::util::{Node, Place};

impl Solver<'_> {
    /// Whether a node has no layer.
    #[inline]
    fn is_unreached(&self, node: Node) -> bool {
        self.layers[node.index()] == Layer::NONE
    }

    /// Whether a tight arc through some base could lead from a service to a layer.
    fn may_lead_to(&mut self, place: Place, layer: Layer) -> bool {
        let potential = self.potential(place);
        self.offsets(self.max_surcharge).any(|offset| {
            // The moves of a change cost -1, 0 or 1, so no tight arc leads further.
            let key = potential + offset;
            self.candidates.has_near(layer, key)
                && !self.is_cut_off(place, layer, key - 1..=key + 1)
        })
    }
}
