//! Among the flows of minimum cost, finds one with loads near their shares. A tolerance leaves many
//! loads free, and paths would fill one service after another to the end of its band.
//!
//! The band of each free service shrinks to its share, and then grows in steps until paths of tight
//! arcs have removed all excess. So the loads rise and fall together, as in water filling. The cost
//! stays the minimum, and the potentials still prove it.

use super::solver::{CapKind, Mixing, Solver};

/// Each step widens a band by 1 replica plus `1 / GROWTH` of its widening so far. So a wide band
/// takes a logarithmic number of steps.
const GROWTH: i64 = 16;

impl Solver<'_> {
    /// Brings the loads of a complete flow near their shares, without crowding a base.
    pub(super) fn level_loads(&mut self) {
        let (fair, tree) = (std::mem::take(&mut self.fair), &self.tree);
        let services = fair.into_iter().zip(tree.nodes.iter().copied()).enumerate();
        // A service is *free* if it has the potential of its parent: its load can change within its
        // band at no cost. Other services have the same load in all optimal flows, or are outside
        // their bands.
        let free = services.filter(|(at, (_, band))| {
            band.parent.is_some() && tree.potential[*at] == tree.potential[band.parent.index()]
        });
        let free: Vec<_> = free.collect();
        let kinds = [CapKind::Floors, CapKind::Even, CapKind::Rules];
        let strictest = kinds.into_iter().find(|&kind| self.differs(kind));
        let (mut slack, mut is_narrow) = (0, !free.is_empty());
        while is_narrow {
            is_narrow = false;
            for (at, (share, band)) in &free {
                let ends = [share.start() - slack, share.end() + slack];
                let [low, high] = ends.map(|end| end.clamp(band.low, band.high));
                is_narrow |= (low, high) != (band.low, band.high);
                self.tree.set_band(*at, low, high);
            }
            self.outdate_index();
            self.take_all_paths(strictest.as_slice());
            // Without a source, all loads fit into the narrow bands.
            is_narrow &= self.has_source();
            slack += 1 + slack / GROWTH;
        }
        for (at, (_, band)) in free {
            self.tree.set_band(at, band.low, band.high);
        }
        // The strictest caps can forbid the way back to the loads before this pass. Looser caps
        // allow it, but may crowd bases again.
        if self.has_source() {
            self.take_all_paths(&kinds);
            self.uncrowd(Mixing::Free);
        }
    }
}
