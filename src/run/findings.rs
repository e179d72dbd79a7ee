//! The result of an audit.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::cluster::Base;

/// How the files on the services differ from the mapping. Bases are ascending.
///
/// [`Run::audit`](crate::Run::audit) has an example.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Audit {
    /// The number of bases in the mapping.
    pub bases: usize,
    /// For each service, the bases whose file it lacks although another of their services has one.
    pub missing: BTreeMap<String, Vec<Base>>,
    /// For each service, the bases of which it has a file although the mapping doesn't name it.
    pub stray: BTreeMap<String, Vec<Base>>,
    /// The bases with missing files, of which no majority of the services was seen with one.
    pub endangered: Vec<Base>,
    /// The bases that have only stray files. A repair leaves them alone.
    pub stranded: Vec<Base>,
    /// The bases without any file. A base gets its files with its first container.
    pub unused: Vec<Base>,
    /// The bases of which some service did not answer.
    pub unseen: Vec<Base>,
}

impl Audit {
    /// The bases with a missing or a stray file, ascending.
    #[must_use]
    pub fn differing(&self) -> Vec<Base> {
        let mut bases: Vec<_> =
            self.missing.values().chain(self.stray.values()).flatten().copied().collect();
        bases.sort_unstable();
        bases.dedup();
        bases
    }
}
