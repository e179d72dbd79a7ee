//! Bases whose data a plan gives up, or takes from a doubtful copy.

use crate::review::case::Case;
use crate::review::{Concern, Drawback, Review};

impl Case<'_> {
    pub(super) fn new_bases(&self, review: &Review) -> Option<Drawback> {
        let missing = self.mapping.missing_bases();
        let placed = missing.filter(|&base| review.after.services_of(base).len() > 0);
        Drawback::about_bases(Concern::NewBases, placed, "that the mapping lacks will start empty")
    }

    pub(super) fn last_copies(&self, review: &Review) -> Option<Drawback> {
        let mut restored = self.mapping.bases_to_revive(&self.topology);
        restored.retain(|&base| self.mapping.services_of(base).ne(review.after.services_of(base)));
        let predicate = "will be restored from replicas that may lack the latest writes";
        Drawback::about_bases(Concern::LastCopies, restored, predicate)
    }
}

pub(super) fn empty_start(review: &Review) -> Option<Drawback> {
    let predicate = "will start empty on new services, and only old copies have the data";
    Drawback::about_bases(Concern::EmptyStart, review.plan.starting_empty(), predicate)
}

pub(super) fn missing(review: &Review) -> Option<Drawback> {
    if review.plan.is_empty() {
        return None;
    }
    let predicate = "will still be missing, so OpenIO rejects all changes";
    Drawback::about_bases(Concern::Missing, review.after.missing_bases(), predicate)
}
