//! The solution of a planning task: the changes, and what their proof needs.

use crate::mapping::change::RawChange;
use crate::proof::Numbers;
use crate::util::Id;

/// The solution of a flow.
#[derive(Debug)]
pub(crate) struct Solution {
    /// The changes, with IDs. Those of a base are adjacent and in order.
    pub(crate) changes: Vec<RawChange<Id>>,
    /// The numbers of the certificate; `None` if there are no moves, or no proof.
    pub(crate) numbers: Option<Numbers>,
    /// The number of moves of the complete solution, if this is only a part of it.
    pub(super) part_of: Option<usize>,
    /// The numbers of movable and of fixed replicas of each service, by place. Empty unless loads
    /// may have to be outside their bands.
    pub(super) loads: Vec<i64>,
    pub(super) fixed_loads: Vec<u64>,
}

impl From<Vec<RawChange<Id>>> for Solution {
    /// A solution without a proof that it has the fewest moves.
    fn from(changes: Vec<RawChange<Id>>) -> Self {
        Self { changes, numbers: None, part_of: None, loads: Vec::new(), fixed_loads: Vec::new() }
    }
}

/// The number of moves among these changes.
pub(crate) fn count_moves(changes: &[RawChange<Id>]) -> usize {
    changes.iter().filter(|change| change.to.is_some()).count()
}
