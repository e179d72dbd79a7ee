//! The solution of a planning task: the changes, and what their proof needs.

use crate::mapping::change::RawChange;
use crate::proof::Numbers;
use crate::util::Id;

/// The solution of a flow.
#[derive(Debug)]
pub(crate) struct Solution {
    /// The changes, with IDs. Those of a base are adjacent and in order.
    pub(crate) changes: Vec<RawChange<Id>>,
    /// `None` if no moves are needed, or if there is no proof.
    pub(crate) whole: Option<Whole>,
}

/// The complete solution of a task, as far as a proof needs it. With limits on moves, the changes are
/// only a part of it.
#[derive(Debug)]
pub(crate) struct Whole {
    pub(crate) moves: usize,
    /// The load of each service, by place. Empty unless loads may have to be outside their bands.
    pub(super) loads: Vec<u64>,
    /// The numbers of the certificate.
    pub(crate) numbers: Numbers,
}

impl From<Vec<RawChange<Id>>> for Solution {
    /// A solution without a proof that it has the fewest moves.
    fn from(changes: Vec<RawChange<Id>>) -> Self {
        Self { changes, whole: None }
    }
}

/// The number of moves among these changes.
pub(crate) fn count_moves(changes: &[RawChange<Id>]) -> usize {
    changes.iter().filter(|change| change.to.is_some()).count()
}
