//! Spends the moves that are left after the repairs on the loads.
//!
//! Each path moves one misplaced replica, and its cost is its number of moves. So the cheapest
//! paths come first, as in the [`curve`](super::curve).
//!
//! A path starts at a service with too many replicas, ends at one with too few, and leaves the
//! loads of all others as they are. But it can make the load of a domain worse. Suppose that two
//! domains are in their bands. Each has a service with one replica too many and a service with one
//! too few, and the rules allow no move within a domain. So a replica has to move from each domain
//! to the other. After the first of these moves, both domains are outside their bands. So such
//! paths are allowed, but are undone unless later paths correct the loads.

use super::draft::Draft;
use super::loads::Loads;
use crate::planner::flow::{CapKind, Swap};

/// The plan stops looking for paths that make no load worse after a search that finds at most one
/// in this many of the remaining paths.
const HARMLESS_YIELD: usize = 1024;

/// Moves misplaced replicas as long as there are moves.
pub(super) fn balance(draft: &mut Draft<'_>) {
    let mut balancer = Balancer { draft, tentative: Tentative::default() };
    balancer.take_cheapest_paths();
    if !balancer.draft.loads.are_within_bounds() {
        balancer.undo_tentative();
    }
}

#[derive(Debug)]
struct Balancer<'d, 'a> {
    draft: &'d mut Draft<'a>,
    tentative: Tentative,
}

/// The changes since all loads were last within their bounds.
#[derive(Debug, Default)]
struct Tentative {
    swaps: Vec<Swap>,
}

impl Tentative {
    /// Adds changes. The loads must already include them.
    #[inline]
    fn add(&mut self, swaps: impl IntoIterator<Item = Swap>, loads: &Loads) {
        if loads.are_within_bounds() {
            self.swaps.clear();
        } else {
            self.swaps.extend(swaps);
        }
    }
}

/// What the paths of a search have to keep.
#[derive(Debug, Clone, Copy)]
struct Stage {
    cap_kind: CapKind,
    /// Whether a path may take loads further beyond their bounds. Other paths are *harmless*.
    may_overload: bool,
}

impl Stage {
    /// Harmless paths come first, and among them those that keep the floors and the even caps.
    const ALL: [Self; 5] = [
        Self { cap_kind: CapKind::Floors, may_overload: false },
        Self { cap_kind: CapKind::Even, may_overload: false },
        Self { cap_kind: CapKind::Rules, may_overload: false },
        Self { cap_kind: CapKind::Even, may_overload: true },
        Self { cap_kind: CapKind::Rules, may_overload: true },
    ];
}

impl Balancer<'_, '_> {
    /// Takes paths at ascending cost, until the next one would exceed the limit.
    fn take_cheapest_paths(&mut self) {
        self.draft.aim_at_bands();
        // Paths of cost 0 exchange the new services of repaired bases.
        let mut price = 0;
        loop {
            let can_raise = self.take_tight_paths(price);
            if !can_raise || price > self.draft.moves_left {
                return;
            }

            let solver = &mut self.draft.solver;
            let raise = if price == 0 { Some(1) } else { solver.lowest_raise() };
            // If some bases may not move, there may be no further path.
            let Some(raise) = raise else { return };
            solver.raise_by(raise);
            price += usize::try_from(raise).expect("potentials never fall");
        }
    }

    /// Takes the tight paths, each of which has `price` moves.
    ///
    /// Returns whether the potentials can be raised: sources and moves are left, but no tight path.
    /// A search can also find a path that can't be taken, because it would move a base too often.
    fn take_tight_paths(&mut self, price: usize) -> bool {
        for stage in Stage::ALL {
            if self.skips(stage, price) {
                continue;
            }
            self.draft.solver.cap_kind = stage.cap_kind;
            while self.draft.solver.has_source() && price <= self.draft.moves_left {
                if !self.draft.solver.find_layers() {
                    // If the rules allow no path, no later stage has one.
                    if stage.cap_kind == CapKind::Rules {
                        return true;
                    }
                    break;
                }
                let is_worth_another_search = self.take_found_paths(stage, price);
                if !is_worth_another_search {
                    break;
                }
            }
        }
        false
    }

    /// Whether a stage needs no search for paths of this price.
    fn skips(&self, stage: Stage, price: usize) -> bool {
        let solver = &self.draft.solver;
        if !solver.differs(stage.cap_kind) {
            return true;
        }
        // A few harmless paths among many aren't worth crowded bases.
        let may_crowd = stage.cap_kind == CapKind::Rules && solver.even.is_some();
        let is_harmless = !stage.may_overload;
        is_harmless && may_crowd && price == 0 && solver.tree.total_excess() > HARMLESS_YIELD
    }

    /// Takes paths along the layers of the last search, as far as there are moves. Returns whether
    /// they were enough to search again in this stage.
    fn take_found_paths(&mut self, stage: Stage, price: usize) -> bool {
        let Draft { solver, loads, moves_left, .. } = &mut *self.draft;
        let max_paths = moves_left.checked_div(price).unwrap_or(usize::MAX);
        let paths = solver.take_paths(max_paths, |path| {
            let overload_before = loads.overload();
            path.swaps().for_each(|swap| loads.shift(swap.from, swap.to));
            let is_accepted = stage.may_overload || loads.overload() <= overload_before;
            if is_accepted {
                self.tentative.add(path.swaps(), loads);
            } else {
                path.swaps().for_each(|swap| loads.shift(swap.to, swap.from));
            }
            is_accepted
        });
        *moves_left -= paths * price;

        if stage.may_overload {
            return paths > 0;
        }
        let remaining = solver.tree.total_excess().min(max_paths);
        paths > remaining / HARMLESS_YIELD
    }

    /// Undoes all changes since the loads were last within their bounds, and frees their moves.
    fn undo_tentative(&mut self) {
        let draft = &mut *self.draft;
        for Swap { base, from, to } in self.tentative.swaps.drain(..).rev() {
            draft.solver.bases.replace(base, to, from);
            draft.loads.shift(to, from);
        }
        draft.moves_left = draft.max_moves - draft.solver.bases.total_moves();
        draft.aim_at_bands();
    }
}
