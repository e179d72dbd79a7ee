//! The course of a base through a plan: its services before and after each of its changes, and
//! whether the services that are up allow these changes.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::senders::Senders;
use crate::plan::{ApplyError, Origin, Plan};
use crate::util::Shown;

/// The addresses of some services of a base.
pub(crate) type Peers = BTreeSet<String>;

/// Whether more than half of the peers are up.
pub(crate) fn has_quorum(peers: &Peers, is_up: impl Fn(&str) -> bool) -> bool {
    peers.iter().filter(|peer| is_up(peer)).count() > peers.len() / 2
}

/// The courses of all bases of a plan. Each is made on demand.
#[derive(Debug, Clone)]
pub(crate) struct Courses {
    plan: Plan,
    /// The mapping before the plan.
    before: PrefixMapping,
    /// The changes of the plan by base, and in order for each base.
    order: Vec<usize>,
    /// In the same order. Empty until they are chosen.
    senders: Senders,
}

impl Courses {
    /// Finds the mapping before a plan from the present one, which has the digits of the plan.
    /// Foreign bases get no meaningful course.
    pub(crate) fn new(plan: Plan, now: &PrefixMapping) -> Self {
        let now = now.renamed(&plan.aliases);
        let position = plan.position(&now);
        let done = |number, change| position.split(number, change)[0];
        let back = plan.part(done, (0, 0), Origin::Part).inverse();
        let before = now.edit(&back.names, &back.changes).unwrap_or_else(|| now.into_owned());
        Self::starting_at(plan, before)
    }

    /// `before` is the mapping that the plan is for, with the names of the plan.
    pub(crate) fn starting_at(plan: Plan, before: PrefixMapping) -> Self {
        let mut order: Vec<_> = (0..plan.changes.len()).collect();
        order.sort_by_key(|&change| plan.changes[change].base);
        Self { plan, before, order, senders: Senders::default() }
    }

    /// Chooses the services that send the copies while these are down.
    pub(crate) fn with_senders(mut self, down: &Peers) -> Self {
        let changes: Vec<_> = self.order.iter().map(|&at| self.plan.changes[at]).collect();
        self.senders = Senders::live(&self.plan, &changes, &self.before, |it| !down.contains(it));
        self
    }

    pub(crate) const fn plan(&self) -> &Plan {
        &self.plan
    }

    pub(crate) fn get(&self, base: Base) -> Course {
        let changes = &self.plan.changes;
        let first = self.order.partition_point(|&it| changes[it].base < base.number());
        let own = self.order[first..].iter().take_while(|&&it| changes[it].base == base.number());
        // A mapping with service IDs can name a service twice, and lose one of the two names.
        let mut row: Vec<_> = self.before.services_of(base).collect();
        let peers = |row: &[&str]| row.iter().map(|&name| name.to_owned()).collect();
        let (mut rows, mut waves) = (vec![peers(&row)], Vec::new());
        for &number in own {
            let change = self.plan.named(changes[number]);
            if let Some(at) = row.iter().position(|&name| Some(name) == change.from) {
                row.swap_remove(at);
            }
            row.extend(change.to);
            rows.push(peers(&row));
            waves.push(self.plan.ends.partition_point(|&end| end <= number));
        }
        let sender = |at: usize| {
            let sender = (*self.senders.of_changes.get(first + at)?)?;
            Some(self.senders.names[sender as usize].to_string())
        };
        let senders = (0..waves.len()).map(sender).collect();
        Course { rows, waves, senders, has_copies: self.plan.has_copies }
    }
}

/// The course of one base.
#[derive(Debug, Clone)]
pub(crate) struct Course {
    /// The services before the plan, and after each change.
    pub(crate) rows: Vec<Peers>,
    /// The wave of each change.
    pub(crate) waves: Vec<usize>,
    /// The service that should send the copy of each change.
    pub(crate) senders: Vec<Option<String>>,
    pub(crate) has_copies: bool,
}

/// A point in a course.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Station {
    /// The number of completed changes.
    pub(crate) done: usize,
    /// Whether the base has both the old and the new service of the next change.
    pub(crate) is_joined: bool,
}

/// How a base gets to its next row.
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
    pub(crate) fn last(&self) -> &Peers {
        &self.rows[self.waves.len()]
    }

    /// All services that hold the base at some point.
    pub(crate) fn services(&self) -> Peers {
        self.rows.iter().flatten().cloned().collect()
    }

    /// The point at which the base has these services. `None` if it never has.
    pub(crate) fn station(&self, row: &Peers) -> Option<Station> {
        let is_between = |rows: &[Peers]| rows[0].union(&rows[1]).eq(row);
        match self.rows.iter().rposition(|other| other == row) {
            Some(done) => Some(Station { done, is_joined: false }),
            None => {
                Some(Station { done: self.rows.windows(2).rposition(is_between)?, is_joined: true })
            }
        }
    }

    /// How the base gets on from `row`, after `done` changes. A base that can't reach its last row
    /// doesn't begin to change.
    pub(crate) fn method(
        &self,
        row: &Peers,
        done: usize,
        is_up: impl Fn(&str) -> bool,
    ) -> Result<Method, WithoutSteps> {
        let is_electable = |row: &Peers| has_quorum(row, &is_up);
        let unless = |method, is_possible: bool| {
            is_possible.then_some(method).ok_or(WithoutSteps::NoElection)
        };
        if self.last().is_empty() {
            return Err(WithoutSteps::LastReplica);
        }
        if row.is_empty() || !self.has_copies {
            return unless(Method::Link, row.is_empty() || is_electable(self.last()));
        }
        let mut receivers = self.rows[done..].windows(2).flat_map(|it| it[1].difference(&it[0]));
        if let Some(service) = receivers.find(|service| !is_up(service)) {
            return Err(WithoutSteps::Down { service: service.clone() });
        }
        let up = row.iter().filter(|service| is_up(service)).count();
        if up == 0 {
            // Replicas that stay may have the data, so the base waits for them.
            return unless(Method::StartEmpty, row.is_disjoint(self.last()));
        }
        if is_electable(row) {
            return unless(Method::Move, self.rows[done + 1..].iter().all(is_electable));
        }
        // Only a service that the survivors don't know reads its peers from meta0, and can be elected.
        // A survivor has to stay: outside the row, it could elect a master with a peer that returns.
        let has_survivor = |later: &Peers| later.intersection(row).any(|service| is_up(service));
        let restores =
            |later: &Peers| is_electable(later) && !later.is_subset(row) && has_survivor(later);
        let later = (done + 1..self.rows.len()).find(|&later| restores(&self.rows[later]));
        let later = later.ok_or(WithoutSteps::NoElection)?;
        unless(
            Method::Restore(later),
            up >= row.len() / 2 && self.rows[later..].iter().all(is_electable),
        )
    }
}

impl Plan {
    /// Returns the bases of the plan that the present services can't change, with the reason;
    /// ascending.
    ///
    /// Make a new plan for these bases when their services are up again, or without these services.
    /// [`Plan::steps`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn bases_without_steps(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Vec<(Base, WithoutSteps)>, ApplyError> {
        let mapping = self.accept(mapping)?;
        let down = self.down_in(&mapping, topology);
        if down.is_empty() && self.removals() == 0 {
            return Ok(Vec::new());
        }
        let courses = Courses::starting_at(self.clone(), mapping.into_owned());
        let reason = |base| {
            let course = courses.get(base);
            Some((base, course.method(&course.rows[0], 0, |name| !down.contains(name)).err()?))
        };
        Ok(self.changed_bases().filter_map(reason).collect())
    }

    /// The services of the plan and of a mapping that a topology lacks or lists as down.
    pub(crate) fn down_in(&self, mapping: &PrefixMapping, topology: &Topology) -> Peers {
        let is_up = |name: &str| topology.find(name).is_some_and(|it| topology.at(it).is_up());
        let names = mapping.names().chain(self.names.iter().map(|name| &**name));
        names.filter(|name| !is_up(name)).map(str::to_owned).collect()
    }
}

/// The reason why a base of a plan has no steps. Prints as a sentence without its subject, the
/// base. Serializes as `no_election`, `last_replica`, or an object like `{"down": {"service": "a"}}`.
/// [`Plan::steps`] has an example.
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
}

impl fmt::Display for WithoutSteps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down { service } => {
                write!(f, "would go to {}, which is down", Shown(service))
            }
            Self::NoElection => f.write_str("has too few replicas up to elect a master"),
            Self::LastReplica => f.write_str("would lose its last replica"),
        }
    }
}
