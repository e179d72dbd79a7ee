//! The invariants of a complete flow, which builds with debug assertions check.
//!
//! 1. *Flow is conserved.* Each node receives its flow plus its excess. The excesses and the
//!    replicas that bases lack add up to 0.
//! 2. *No arc is above its capacity.* No node exceeds its limit. Each movable replica is on an open
//!    or own service, and keeps the caps of its base.
//! 3. *No residual arc has a negative reduced cost*, in the load tree or through a base.
//! 4. *Changes are recorded.* [`Changed`] covers each cell that has a new service.
//! 5. *Breaking ties is free.* It keeps the number of moves, and leaves no source.
//!
//! The load tree is checked at the start, after each raise and at the end. The table is checked at
//! the end. A check of all arcs through bases would take longer than the plan, so only a sample is
//! checked. The [certificate](crate::proof) covers all bases.

use super::bases::{Bases, Changed, Short};
use super::load_tree::LoadTree;
use crate::planner::caps::Caps;
use crate::util::{Node, Place};

/// The number of bases in the sample.
const SAMPLE: usize = 8;
/// The maximum number of bases for which moves are counted, which takes two passes.
const MAX_COUNTED: usize = 4096;

/// Checks invariants 1 to 3 on the load tree. `short` has the bases that lack replicas.
pub(super) fn debug_check_tree(tree: &LoadTree, short: &[Short]) {
    if !cfg!(debug_assertions) {
        return;
    }
    let lacking: i64 = short.iter().map(|short| i64::from(short.lacking)).sum();
    debug_assert_eq!(tree.excess.iter().sum::<i64>(), -lacking, "sources and deficits differ");
    debug_check_arcs(tree);
}

/// The same without the sum, for flows that need not fill all deficits.
pub(super) fn debug_check_arcs(tree: &LoadTree) {
    if !cfg!(debug_assertions) {
        return;
    }
    for (index, spec) in tree.nodes.iter().enumerate() {
        if spec.parent.is_none() {
            continue;
        }
        let node = Node::new(index);
        let flow = tree.flow[index];
        let children = tree.children(node);
        let received: i64 = children.iter().map(|child| tree.flow[child.index()]).sum();
        // A service receives its replicas from the table, so `debug_check_bases` checks its flow.
        debug_assert!(
            children.is_empty() || received == flow + tree.excess[index],
            "flow is not conserved at domain {index}"
        );
        debug_assert!(flow <= spec.limit, "node {index} exceeds its limit");
        // Without flow, there is no residual arc down to the node.
        debug_assert!(
            tree.cost_up(node) >= 0 && (flow == 0 || tree.cost_down(node) >= 0),
            "negative reduced cost between node {index} and its parent"
        );
    }
}

/// Checks invariants 1 to 4 on the table.
pub(super) fn debug_check_bases(bases: &Bases<'_>, tree: &LoadTree, caps: &Caps) {
    if !cfg!(debug_assertions) || !bases.is_any_changed {
        return;
    }
    let count = bases.changed.len();
    let sample = (0..count).step_by(count.div_ceil(SAMPLE));
    for (turn, base) in sample.enumerate() {
        debug_assert!(are_changes_recorded(bases, base), "base {base} has an unrecorded change");
        let is_allowed = |place| {
            (caps.is_open(place) || bases.cost(base, place) == 0)
                && bases.allows(base, place, place, caps)
        };
        debug_assert!(
            bases.movable(base).all(is_allowed),
            "base {base} exceeds a cap, or is on a service that is not open"
        );

        // Each replica has an arc to each service, so only one replica of a base is checked.
        if let Some(from) = bases.movable(base).nth(turn % bases.width) {
            let cost = |place: Place| bases.cost(base, place) - tree.potential[place.index()];
            let current_cost = cost(from);
            let is_cheaper = |to| cost(to) < current_cost && bases.allows(base, from, to, caps);
            debug_assert!(
                !caps.open().any(is_cheaper),
                "negative reduced cost from place {from:?} through base {base}"
            );
        }
    }

    for (place, load) in bases.movable_loads(caps.places()).into_iter().enumerate() {
        let expected = tree.flow[place] + tree.excess[place];
        debug_assert_eq!(load, expected, "flow is not conserved at place {place}");
    }
}

/// The number of moves, for invariant 5. `None` without debug assertions, and for a large table.
pub(super) fn debug_count_moves(bases: &Bases<'_>) -> Option<usize> {
    let is_counted = cfg!(debug_assertions) && bases.changed.len() <= MAX_COUNTED;
    is_counted.then(|| bases.total_moves())
}

/// Whether a base keeps invariant 4.
fn are_changes_recorded(bases: &Bases<'_>, base: usize) -> bool {
    let is_recorded = |cell: usize| match bases.changed[base] {
        Changed::Nowhere => false,
        Changed::Cell(recorded) => cell == usize::from(recorded),
        Changed::Anywhere => true,
    };
    let mut cells = bases.row(base).iter().enumerate();
    cells.all(|(cell, &place)| is_recorded(cell) || !bases.before.differs(base, cell, place))
}
