//! The course of a base through a plan: its services before and after each of its changes.
//!
//! The services that are up decide how the base can follow its course: by ordinary moves, by a
//! restore, or not at all. If none is up, there is nothing to copy, and the base starts empty.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use serde::Serialize;

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::position::Position;
use crate::plan::senders::Senders;
use crate::plan::{Digests, Origin, Plan};
use crate::util::Shown;

/// The addresses of some services of a base.
pub(crate) type Peers = BTreeSet<String>;

/// Whether more than half of the peers are up.
pub(crate) fn has_quorum(peers: &Peers, is_up: impl Fn(&str) -> bool) -> bool {
    peers.iter().filter(|peer| is_up(peer)).count() > peers.len() / 2
}

/// The courses of all bases of a plan. Each is computed on demand.
#[derive(Debug, Clone)]
pub(crate) struct Courses {
    pub(crate) plan: Plan,
    /// The mapping before the plan.
    pub(super) before: PrefixMapping,
    /// The indices of the changes of the plan, [sorted by base](Plan::order_by_base).
    pub(super) order: Vec<usize>,
    /// The sender of each change in `order`. Empty until [`Courses::with_senders`] is called.
    senders: Senders,
}

impl Courses {
    /// Reconstructs the mapping before the plan from the current one, which must have the digits of
    /// the plan. The courses of foreign bases are meaningless.
    pub(crate) fn new(plan: Plan, current: &PrefixMapping) -> Self {
        let current = current.renamed(&plan.aliases);
        let position = Position::by_names(&plan, &current);
        let done = plan.subset(|index| position.done(index), Digests::UNKNOWN, Origin::Part);
        let undo = done.inverse();
        let before =
            current.edit(&undo.names, &undo.changes).unwrap_or_else(|| current.into_owned());
        Self::starting_at(plan, before)
    }

    /// `before` is the mapping that the plan is for, with the names of the plan.
    pub(crate) fn starting_at(plan: Plan, before: PrefixMapping) -> Self {
        Self { order: plan.order_by_base(), plan, before, senders: Senders::default() }
    }

    /// Chooses the sender of each copy, among the services that are not in `down`. `sites` has
    /// their locations, if these are known.
    #[cfg(feature = "run")]
    pub(crate) fn with_senders(
        mut self,
        down: &Peers,
        sites: Option<&crate::cluster::Topology>,
    ) -> Self {
        let changes: Vec<_> = self.order.iter().map(|&index| self.plan.changes[index]).collect();
        let is_up = |name: &str| !down.contains(name);
        let candidates =
            super::senders::Candidates::new(&self.plan, &changes, &self.before, is_up, sites);
        self.senders = Senders::balanced(candidates);
        self
    }

    /// The course of a base. It has a single row if the plan doesn't change the base.
    pub(crate) fn get(&self, base: Base) -> Course {
        // A mapping with service IDs can name a service twice, and lose one of the two names. So
        // the changes are applied to a list, and not to a set.
        let mut row: Vec<_> = self.before.services_of(base).collect();
        let mut rows = vec![to_peers(&row)];
        let mut waves = Vec::new();
        let positions = self.positions_of(base);
        for &index in &self.order[positions.clone()] {
            let change = self.plan.named(self.plan.changes[index]);
            if let Some(cell) = row.iter().position(|&name| Some(name) == change.from) {
                row.swap_remove(cell);
            }
            if let Some(receiver) = change.to {
                row.push(receiver);
            }
            rows.push(to_peers(&row));
            waves.push(self.plan.ends.partition_point(|&end| end <= index));
        }

        let senders = positions.map(|position| self.senders.name(position).map(str::to_owned));
        Course { rows, waves, senders: senders.collect(), has_copies: self.plan.has_copies }
    }

    /// The part of `order` that has the changes of a base.
    fn positions_of(&self, base: Base) -> Range<usize> {
        let base_of = |index: usize| self.plan.changes[index].base;
        let start = self.order.partition_point(|&index| base_of(index) < base.number());
        let is_of_base = |&&index: &&usize| base_of(index) == base.number();
        let count = self.order[start..].iter().take_while(is_of_base).count();
        start..start + count
    }
}

fn to_peers(row: &[&str]) -> Peers {
    row.iter().map(|&name| name.to_owned()).collect()
}

/// The course of one base.
#[derive(Debug, Clone)]
pub(crate) struct Course {
    /// The services before the plan, and after each change.
    pub(crate) rows: Vec<Peers>,
    /// The wave of each change.
    pub(crate) waves: Vec<usize>,
    /// The service that should send the copy of each change.
    #[cfg_attr(not(feature = "run"), expect(dead_code, reason = "only a run sends copies"))]
    pub(crate) senders: Vec<Option<String>>,
    /// See [`Plan::has_copies`].
    pub(crate) has_copies: bool,
}

/// A point in a course.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct CoursePoint {
    /// The number of completed changes.
    pub(crate) done: usize,
    /// Whether the base has both the old and the new service of the next change.
    pub(crate) is_joined: bool,
}

/// The method by which a base reaches its next row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Method {
    /// The base has a quorum: its master adds and drops one peer at a time.
    Move,
    /// The base has no quorum. It is copied from a survivor, and linked with this row.
    Restore(usize),
    /// No replica is up. The base is linked with its last row, and starts empty.
    StartEmpty,
    /// There is nothing to copy: the base is missing, or its services get new addresses. It is
    /// linked with its last row.
    Link,
}

impl Course {
    /// The services after the plan.
    pub(crate) fn last(&self) -> &Peers {
        &self.rows[self.waves.len()]
    }

    /// The point at which the base has exactly these services. `None` if there is no such point.
    pub(crate) fn point(&self, row: &Peers) -> Option<CoursePoint> {
        // A course can pass through the same row twice. Then the later point counts.
        if let Some(done) = self.rows.iter().rposition(|other| other == row) {
            return Some(CoursePoint { done, is_joined: false });
        }
        // In the middle of a change, the base has the services of the rows before and after it.
        let is_between = |pair: &[Peers]| pair[0].union(&pair[1]).eq(row);
        let done = self.rows.windows(2).rposition(is_between)?;
        Some(CoursePoint { done, is_joined: true })
    }

    /// Chooses the method for a base that has the services `row` after `done` changes. Fails if the
    /// base can't reach its last row, so that it isn't left half changed.
    pub(crate) fn method(
        &self,
        row: &Peers,
        done: usize,
        is_up: impl Fn(&str) -> bool,
    ) -> Result<Method, WithoutSteps> {
        if self.last().is_empty() {
            return Err(WithoutSteps::LastReplica);
        }
        if row.is_empty() {
            return Ok(Method::Link);
        }
        if !self.has_copies {
            // The services only get new addresses, so only the last row needs a quorum.
            if !has_quorum(self.last(), &is_up) {
                return Err(WithoutSteps::NoElection);
            }
            return Ok(Method::Link);
        }
        if let Some(service) = self.receivers_after(done).find(|service| !is_up(service)) {
            return Err(WithoutSteps::Down { service: service.clone() });
        }

        let is_dead = !row.iter().any(|service| is_up(service));
        if is_dead {
            // If a replica stays, it may still have the data. Then the base must wait for it.
            if !row.is_disjoint(self.last()) {
                return Err(WithoutSteps::NoElection);
            }
            return Ok(Method::StartEmpty);
        }
        if has_quorum(row, &is_up) {
            self.check_move(row, done, &is_up)?;
            return Ok(Method::Move);
        }
        let target = self.restore_target(row, done, &is_up).ok_or(WithoutSteps::NoElection)?;
        Ok(Method::Restore(target))
    }

    /// The services that the base gets after its first `done` changes, in order.
    fn receivers_after(&self, done: usize) -> impl Iterator<Item = &String> {
        self.rows[done..].array_windows().flat_map(|[before, after]| after.difference(before))
    }

    /// Whether each row from the index `first` on has a quorum.
    fn has_quorums_from(&self, first: usize, is_up: &impl Fn(&str) -> bool) -> bool {
        self.rows[first..].iter().all(|row| has_quorum(row, is_up))
    }

    /// Checks that a base with a quorum in `row` can go on by ordinary moves after `done` changes.
    fn check_move(
        &self,
        row: &Peers,
        done: usize,
        is_up: &impl Fn(&str) -> bool,
    ) -> Result<(), WithoutSteps> {
        if !self.has_quorums_from(done + 1, is_up) {
            return Err(WithoutSteps::NoElection);
        }

        // The remaining check applies only to a change that has not begun.
        let Some(next_row) = self.rows.get(done + 1) else { return Ok(()) };
        if *row != self.rows[done] {
            return Ok(());
        }

        // A peer that misses a whole change can elect a second master with the dropped service.
        // So a peer may be down only if it leaves later, and this change drops no live service.
        let drops_live_service = row.difference(next_row).any(|service| is_up(service));
        for peer in row.intersection(next_row) {
            if !is_up(peer) && (drops_live_service || self.last().contains(peer)) {
                return Err(WithoutSteps::PeerDown { service: peer.clone() });
            }
        }
        Ok(())
    }

    /// The index of the row with which a base without a quorum in `row` is restored after `done`
    /// changes. `None` if a restore is impossible.
    fn restore_target(
        &self,
        row: &Peers,
        done: usize,
        is_up: &impl Fn(&str) -> bool,
    ) -> Option<usize> {
        let target = (done + 1..self.rows.len())
            .find(|&index| can_restore_with(row, &self.rows[index], is_up))?;

        let survivors = row.iter().filter(|service| is_up(service)).count();
        let is_one_short_of_quorum = survivors >= row.len() / 2;
        if !is_one_short_of_quorum || !self.has_quorums_from(target, is_up) {
            return None;
        }
        Some(target)
    }
}

/// Whether a base without a quorum in `row` can be restored with the services of `later_row`.
fn can_restore_with(row: &Peers, later_row: &Peers, is_up: &impl Fn(&str) -> bool) -> bool {
    // A restore needs a new service, since the old ones don't read their peers from meta0 and so
    // can't be elected.
    let has_new_service = !later_row.is_subset(row);
    // A survivor must stay in the row. Otherwise it could elect a second master together with a
    // peer that returns.
    let keeps_survivor = later_row.intersection(row).any(|service| is_up(service));
    has_quorum(later_row, is_up) && has_new_service && keeps_survivor
}

/// The reason why a base of a plan has no steps. Prints as a sentence without its subject, the
/// base. Serializes as `no_election`, `last_replica`, or an object like
/// `{"down": {"service": "a"}}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WithoutSteps {
    /// A new service of the base is down, or not in the topology.
    Down {
        /// The service.
        service: String,
    },
    /// Too few replicas are up to elect a master, even with one more.
    NoElection,
    /// The base would lose its last replica. No request can remove a base from meta0.
    LastReplica,
    /// A service that keeps the base is down, or not in the topology. It would return with peers
    /// that are out of date.
    PeerDown {
        /// The service.
        service: String,
    },
}

impl fmt::Display for WithoutSteps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down { service } => {
                write!(f, "would go to {}, which is down", Shown(service))
            }
            Self::PeerDown { service } => {
                write!(f, "stays on {}, which is down", Shown(service))
            }
            Self::NoElection => f.write_str("has too few replicas up to elect a master"),
            Self::LastReplica => f.write_str("would lose its last replica"),
        }
    }
}
