//! Where a database is to go, and what the operator allows on the way.

use super::facts::only;
use crate::plan::course::{Course, Peers};

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "each is a permission of its own")]
pub(in crate::run) struct Goal<'a> {
    /// The rows that the database may have, in the direction of the run.
    pub(in crate::run) course: &'a Course,
    pub(in crate::run) kind: Kind,
    /// The row to reach next.
    pub(in crate::run) target: Peers,
    /// The number of services below which no live peer is dropped.
    pub(in crate::run) needed: usize,
    /// The services before the plan. A run that goes back ends with them.
    pub(in crate::run) original: &'a Peers,
    /// The services whose files are to be removed at the target.
    pub(in crate::run) former: Peers,
    /// Whether a fetch can ask for the full check of a file, as from OpenIO 5.9 and 7.2 on.
    pub(in crate::run) has_check_types: bool,
    /// Whether a copy can be read without an election, as after OpenIO 7.
    pub(in crate::run) has_local_reads: bool,
    /// Whether the job still follows the course, and so waits for services. If not, it only ends
    /// what has begun.
    pub(in crate::run) is_advancing: bool,
    /// Whether the operator was told that the database continues without its dead services.
    pub(in crate::run) may_abandon: bool,
    /// Whether the database gets its files only with its first use. If not, a database without a
    /// file is lost.
    pub(in crate::run) is_lazy: bool,
    /// Whether a removal can crash a service that has a resolver cache, as it does in meta1.
    pub(in crate::run) fears_caches: bool,
    pub(in crate::run) restore: bool,
    pub(in crate::run) remove_kept: bool,
    pub(in crate::run) clients_stopped: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Kind {
    /// The data goes to other services.
    Move,
    /// The services keep their files, and have new addresses.
    Readdress,
    /// The database is dead, and starts empty on other services.
    StartEmpty,
    /// The database has started empty, and returns to its old services.
    Return,
    /// The row stays. Missing files are fetched, stray ones are removed, and copies that lack a peer get it.
    Repair,
}

impl Goal<'_> {
    /// Whether the old and the new services have different data, which must never meet.
    pub(in crate::run) const fn has_two_histories(&self) -> bool {
        matches!(self.kind, Kind::StartEmpty | Kind::Return)
    }

    /// Whether the operator has given up the kept copy of a service. That never holds for the copies
    /// to which a database has yet to return.
    pub(super) fn gives_up_kept(&self, service: &str) -> bool {
        self.remove_kept && !(self.kind == Kind::Return && self.course.last().contains(service))
    }

    /// Whether a move passes through these peers.
    pub(super) fn passes(&self, peers: &Peers) -> bool {
        self.kind == Kind::Move && self.course.point(peers).is_some()
    }

    /// Whether the plan passes this row without its receiver too. If a change only adds the
    /// receiver, no old copy shows whether the change has ended.
    pub(super) fn adds(&self, row: &Peers, receiver: &str) -> bool {
        row.contains(receiver) && self.course.rows.contains(&(row - &only(receiver)))
    }

    /// The service that leaves this row next, if no receiver replaces it.
    pub(super) fn surplus<'a>(&self, row: &'a Peers) -> Option<&'a String> {
        let is_reduction = self.has_change(row, &self.target) && self.target.is_subset(row);
        if !is_reduction {
            return None;
        }
        row.iter().find(|service| !self.target.contains(*service))
    }

    /// Whether one change of the plan leads from the row `before` to the row `after`.
    pub(super) fn has_change(&self, before: &Peers, after: &Peers) -> bool {
        self.course.rows.array_windows().any(|[from, to]| from == before && to == after)
    }

    /// The number of changes for which a service stays in this row.
    pub(super) fn changes_until_gone(&self, row: &Peers, service: &String) -> usize {
        let done = self.course.point(row).unwrap_or_default().done;
        self.course.rows[done + 1..].iter().take_while(|later| later.contains(service)).count()
    }

    /// The service that should send the next copy of a database with this row.
    pub(super) fn sender(&self, row: &Peers) -> Option<&String> {
        self.course.senders.get(self.course.point(row)?.done)?.as_ref()
    }
}

impl Course {
    /// The course of a base that keeps its services.
    pub(crate) fn staying(row: Peers) -> Self {
        Self { rows: vec![row], waves: Vec::new(), senders: Vec::new(), has_copies: true }
    }

    /// The number of services in its shortest row.
    pub(crate) fn fewest_services(&self) -> usize {
        self.rows.iter().map(Peers::len).min().unwrap_or(0)
    }

    /// All services that hold the base at some point.
    pub(crate) fn services(&self) -> Peers {
        self.rows.iter().flatten().cloned().collect()
    }
}
