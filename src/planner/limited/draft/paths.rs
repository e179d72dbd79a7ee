//! Corrects the loads of a draft along the cheapest paths.
//!
//! A path starts at a service with too many replicas, ends at one with too few, and leaves the
//! loads of all other services as they are. Its *price* is its number of moves. A path of price 0
//! exchanges new replicas for other new ones.

use super::{Draft, cap_kinds};
use crate::planner::flow::CapKind;
use crate::planner::limited::fullest::Fullest;
use crate::planner::limited::invalid::InvalidBase;
use crate::util::Place;

/// A search is not repeated if the bounds have allowed at most one in this many of the wanted paths.
const MIN_YIELD: usize = 1024;

/// The same for the loads beside invalid bases. The next plan changes these loads again.
const MIN_YIELD_BESIDE_INVALID: usize = 64;

/// Where paths should bring the loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    /// Back within their bounds, after repairs.
    Bounds,
    /// Into their bands. A path is rejected if it takes a domain beyond its bounds.
    Bands,
}

/// Whether paths may spend moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExtraMoves {
    Allowed,
    Forbidden,
}

/// Why no further path is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    AtTarget,
    /// No path has an acceptable price. The layers show what the last search has reached.
    NoPath,
    /// The limits on moves or the bounds forbid the cheapest paths.
    Blocked,
}

impl Draft<'_> {
    /// Takes paths at ascending prices, as far as there are moves.
    pub(crate) fn take_cheapest_paths(&mut self, target: Target, extra_moves: ExtraMoves) -> End {
        self.solver.set_tree(match target {
            Target::Bounds => self.loads.tree_to_bounds(),
            Target::Bands => self.loads.tree_to_bands(),
        });
        self.take_paths_by_price(target, extra_moves)
    }

    /// If the moves aren't enough for all services above their bands, spends them on the fullest.
    pub(crate) fn relieve(&mut self, mut fullest: Fullest) {
        let mut tree = self.loads.tree_to_bands();
        if self.moves_left == 0 || tree.total_excess() <= self.moves_left {
            return;
        }
        // Each service gets its excess back one by one, as long as it is the fullest.
        let mut withheld = vec![0; self.loads.services().len()];
        for (place, &load) in Place::all(withheld.len()).zip(self.loads.services()) {
            let excess = &mut tree.excess[place.index()];
            if *excess > 0 {
                withheld[place.index()] = std::mem::take(excess);
                fullest.push(place, load);
            }
        }
        for _ in 0..self.moves_left {
            let Some((place, load)) = fullest.first() else { break };
            tree.excess[place.index()] += 1;
            let has_more = tree.excess[place.index()] < withheld[place.index()];
            fullest.update_first(has_more.then_some(load - 1));
        }
        self.solver.set_tree(tree);
        self.take_paths_by_price(Target::Bands, ExtraMoves::Allowed);
    }

    /// Takes paths from the sources of the current load tree.
    fn take_paths_by_price(&mut self, target: Target, extra_moves: ExtraMoves) -> End {
        let mut price = 0;
        loop {
            let end = self.take_tight_paths(target, price);
            if end != End::NoPath || extra_moves == ExtraMoves::Forbidden {
                return end;
            }
            let Some(higher_price) = self.raise_price(price) else { return end };
            price = higher_price;
        }
    }

    /// Takes the paths of one price, first those that keep the bases spread and that a run can make.
    fn take_tight_paths(&mut self, target: Target, price: usize) -> End {
        let keeps_floors = target == Target::Bands && self.solver.differs(CapKind::Floors);
        let floors = keeps_floors.then_some(&CapKind::Floors);
        for &kind in floors.into_iter().chain(cap_kinds(&self.solver)) {
            self.solver.cap_kind = kind;
            let mut is_blocked = false;
            for &spares_waiting in self.solver.sparing_turns() {
                self.solver.spares_waiting = spares_waiting;
                is_blocked = false;
                while !is_blocked && !self.is_at(target) && self.solver.find_layers() {
                    is_blocked = !self.take_found_paths(target, price);
                }
            }
            if is_blocked && kind == CapKind::Rules {
                return End::Blocked;
            }
        }
        if self.is_at(target) { End::AtTarget } else { End::NoPath }
    }

    fn is_at(&self, target: Target) -> bool {
        match target {
            Target::Bounds => self.loads.are_within_bounds(),
            Target::Bands => !self.solver.has_source(),
        }
    }

    /// Takes paths along the layers of the last search. Returns whether another search is useful.
    fn take_found_paths(&mut self, target: Target, price: usize) -> bool {
        let Self { solver, loads, moves_left, invalid, .. } = self;
        let max_paths = moves_left.checked_div(price).unwrap_or(usize::MAX);
        let mut has_rejected = false;
        let paths = solver.take_paths(max_paths, |path| {
            path.swaps().for_each(|swap| loads.shift(swap.from, swap.to));
            let is_harmful = target == Target::Bands && !loads.are_within_bounds();
            if is_harmful {
                path.swaps().for_each(|swap| loads.shift(swap.to, swap.from));
                has_rejected = true;
            }
            !is_harmful
        });
        *moves_left -= paths * price;

        let wanted = solver.tree.total_excess().min(max_paths);
        // Otherwise the search has to end by itself: only then can the price rise, and only then are
        // loads that have risen for repairs as low as possible.
        let may_stop = has_rejected || solver.cap_kind != CapKind::Rules;
        let is_invalid = |base: &InvalidBase| !base.has_moves(base.needed);
        if may_stop && target == Target::Bands && invalid.iter().any(is_invalid) {
            return paths > wanted / MIN_YIELD_BESIDE_INVALID;
        }
        let too_few = if has_rejected { wanted / MIN_YIELD } else { 0 };
        paths > too_few
    }

    /// Raises the potentials until a further arc is tight, and returns the new price of a path.
    /// `None` if there is no further arc, or if such a path takes more moves than are left.
    fn raise_price(&mut self, price: usize) -> Option<usize> {
        if price >= self.moves_left {
            return None;
        }
        let raise = self.solver.lowest_raise()?;
        let step = usize::try_from(raise).ok()?;
        if step > self.moves_left - price {
            return None;
        }
        self.solver.raise_by(raise);
        Some(price + step)
    }
}
