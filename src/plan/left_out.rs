//! The bases that the rest or the undo of a plan leaves as they are.

use std::fmt;
use std::ops::Deref;

use super::course::WithoutSteps;
use crate::cluster::Base;
use crate::util::{Brief, distinct_sorted};

/// The bases that [`Plan::rest_on`](crate::Plan::rest_on) or [`Plan::undo_on`](crate::Plan::undo_on)
/// leaves out: a slice of ascending bases, with their [reasons](LeftOut::reasons).
#[derive(Clone, Default, PartialEq, Eq)]
pub struct LeftOut {
    bases: Vec<Base>,
    reasons: Vec<(Base, Omission)>,
}

/// Why a base is [left out](LeftOut).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Omission {
    /// Somebody else has changed the mapping. The base is in none of the plan's states, or its changes
    /// could do harm:
    ///
    /// - A rebalance without limits and holds doesn't end with the number of replicas of its rules.
    /// - The base looks half changed, but the rules or other bases have as many replicas.
    /// - A change takes a replica away, or adds one beyond the rules. A plan without a goal may add
    ///   as many as other bases have.
    /// - A change breaks a cap of the plan or [of the cluster](crate::Topology::with_at_most), puts more
    ///   replicas on one host, or more in a rack or site than any base has there. Without a goal, or with
    ///   [`Rules::spread`](crate::Rules::spread), no domain may get a second replica.
    /// - A change [without a copy](crate::Plan::has_copies) leads to an address that is in use.
    Foreign,
    /// The base [started empty](crate::Plan::starting_empty). An undo would copy it over its old copies,
    /// which have the data.
    StartedEmpty,
    /// The base has died since the plan was made. Its new services would start empty.
    Dead,
    /// The current services don't allow its changes.
    Blocked(WithoutSteps),
}

impl LeftOut {
    /// Each base with its reason. A base that is both dead and blocked occurs twice.
    #[must_use]
    pub fn reasons(&self) -> &[(Base, Omission)] {
        &self.reasons
    }

    pub(super) fn add(&mut self, bases: Vec<Base>, reason: &Omission) {
        self.extend(bases.into_iter().map(|base| (base, reason.clone())));
    }

    pub(super) fn extend(&mut self, reasons: impl Iterator<Item = (Base, Omission)>) {
        self.reasons.extend(reasons);
        self.bases = distinct_sorted(self.reasons.iter().map(|&(base, _)| base));
    }
}

impl Deref for LeftOut {
    type Target = [Base];

    fn deref(&self) -> &[Base] {
        &self.bases
    }
}

impl<const N: usize> PartialEq<[Base; N]> for LeftOut {
    fn eq(&self, bases: &[Base; N]) -> bool {
        self.bases == bases
    }
}

impl fmt::Debug for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Brief(&self.reasons).fmt(f)
    }
}
