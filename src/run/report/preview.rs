//! What a run is about to do, and what an audit has found.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::brief::BriefMap;
use super::result::StuckBase;
use crate::cluster::{Base, Bytes};
use crate::run::mark::RunMark;
use crate::util::{Brief, debug_struct};

/// What a [`Run`](crate::run::Run) is about to do. Bases are ascending.
///
/// Prints as the number of changes, and a line for each [risk](Preview::has_risks). Serializes as an
/// object with its fields.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Preview {
    /// The number of changes to make.
    pub changes: usize,
    /// The number of changes of the plan that the mapping already shows.
    pub done_before: usize,
    /// The services of the plan that don't answer.
    pub down: Vec<String>,
    /// The silent services that hang, although the conscience doesn't list them as down. OpenIO
    /// then makes each write to their bases wait, also those of the run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hanging: Vec<String>,
    /// The services among [`down`](Self::down) that report errors of their disks, each with its message.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failing: BTreeMap<String, String>,
    /// The bases whose only file that is up has to be copied. If its copy finds damage, OpenIO renames the
    /// file, and the base is empty. They change only with [`RunOptions::restore`](crate::run::RunOptions::restore).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub only_file: Vec<Base>,
    /// The bases without a quorum. Only [`RunOptions::restore`](crate::run::RunOptions::restore) restores them,
    /// each from a replica that may lack the latest writes.
    pub restored: Vec<Base>,
    /// The dead bases that start empty.
    pub starting_empty: Vec<Base>,
    /// The bases that return to the data that they had before they started empty. They do so only
    /// with [`RunOptions::clients_stopped`](crate::run::RunOptions::clients_stopped).
    pub returning: Vec<Base>,
    /// The bases that can't change unless services return.
    pub blocked: Vec<Base>,
    /// The [foreign bases](crate::Plan::rest_on). They stay as they are.
    pub foreign: Vec<Base>,
    /// The services that get replicas, although they are drained, put-locked or have the score 0 in
    /// [`RunOptions::sites`](crate::run::RunOptions::sites).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub closed_receivers: Vec<String>,
    /// The receivers whose disks are nearly full now. The run leaves out the moves to them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub full_receivers: Vec<String>,
    /// Whether the conscience gives no statistics, so that the run can't see a full disk.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lacks_statistics: bool,
    /// The result of [`Run::measure_bases`](crate::run::Run::measure_bases).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base_size: Option<Bytes>,
    /// The bases with a single replica that OpenIO 4 can't move safely while clients write. They
    /// move only with [`RunOptions::clients_stopped`](crate::run::RunOptions::clients_stopped).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub single: Vec<Base>,
    /// The meta0 services that may serve an old mapping. The rest of the preview may then be out of
    /// date too. If you go on, the run first brings them up to date, or gives up.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stale_meta0: Vec<String>,
    /// The meta0 services that don't answer, or report errors of their disks. A run needs a majority.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub down_meta0: Vec<String>,
    /// The reason why the meta0 services could not be compared. If you go on, the run tries again,
    /// and changes nothing until it has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub meta0_failure: Option<String>,
    /// The mark of a run that is under way, or was interrupted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mark: Option<RunMark>,
    /// The result of [`Run::audit`](crate::run::Run::audit). The changes are then the bases to repair.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit: Option<Audit>,
}

impl fmt::Debug for Preview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Preview {
            changes, done_before, down, hanging, failing, only_file: Brief(only_file),
            restored: Brief(restored), starting_empty: Brief(starting_empty),
            returning: Brief(returning), blocked: Brief(blocked), foreign: Brief(foreign),
            single: Brief(single), stale_meta0, down_meta0, meta0_failure, mark,
            audit, closed_receivers, full_receivers, lacks_statistics, base_size,
        }}
    }
}

/// How the files on the services differ from the mapping. Bases are ascending.
///
/// Prints as one line.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Audit {
    /// The number of bases in the mapping.
    pub bases: usize,
    /// For each service, the bases whose file it lacks although another of their services has one.
    pub missing: BTreeMap<String, Vec<Base>>,
    /// For each service, the bases of which it has a file although the mapping doesn't name it.
    pub stray: BTreeMap<String, Vec<Base>>,
    /// For each service, the bases whose stray files a run has
    /// [kept after restarts](crate::run::RunReport::kept_after_restarts). Up to OpenIO 7, a base shows this
    /// only while its election is running, or in a repair.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub kept_after_restarts: BTreeMap<String, Vec<Base>>,
    /// The bases with missing files, whose file was not seen on a majority of their services.
    pub endangered: Vec<Base>,
    /// The bases that have only stray files. A repair leaves them alone.
    pub stranded: Vec<Base>,
    /// The bases without any file. A base gets its files with its first container.
    pub unused: Vec<Base>,
    /// The bases of which some service did not answer. Also the bases without a file, if it is
    /// unknown whether they are destroyed, because the other bases could not be read.
    pub unseen: Vec<Base>,
    /// The bases without any file, if the other bases have so many containers that the empty bases
    /// can't all be unused. [`Audit::unused`] is empty then.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub destroyed: Vec<Base>,
    /// The bases that a run has stopped because of damaged files, until
    /// [`RunOptions::repaired`](crate::run::RunOptions::repaired).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub damaged: Vec<StuckBase>,
}

impl fmt::Debug for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Audit {
            bases, missing: BriefMap(missing), stray: BriefMap(stray),
            kept_after_restarts: BriefMap(kept_after_restarts),
            endangered: Brief(endangered), stranded: Brief(stranded), unused: Brief(unused),
            unseen: Brief(unseen), destroyed: Brief(destroyed), damaged: Brief(damaged),
        }}
    }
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
