//! The course of a base through a plan: its services before and after each of its changes.
//!
//! The services that are up decide how the base can follow its course: by ordinary moves, by a
//! restore, or not at all. If none is up, there is nothing to copy, and the base starts empty.

use std::collections::{BTreeSet, HashMap};
use std::fmt;

use serde::Serialize;

use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::position::Position;
use crate::plan::senders::{Candidates, Senders};
use crate::plan::{ApplyError, Origin, Plan};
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
    plan: Plan,
    /// The mapping before the plan.
    before: PrefixMapping,
    /// [`Plan::order_by_base`].
    order: Vec<usize>,
    /// The sender of each change in `order`. Empty until [`Courses::with_senders`] is called.
    senders: Senders,
}

impl Courses {
    /// Reconstructs the mapping before the plan from the current one, which must have the digits of
    /// the plan. The courses of foreign bases are meaningless.
    pub(crate) fn new(plan: Plan, now: &PrefixMapping) -> Self {
        let now = now.renamed(&plan.aliases);
        let position = Position::new(&plan, &now);
        let undo = plan.subset(|at| position.done(at), (0, 0), Origin::Part).inverse();
        let before = now.edit(&undo.names, &undo.changes).unwrap_or_else(|| now.into_owned());
        Self::starting_at(plan, before)
    }

    /// `before` is the mapping that the plan is for, with the names of the plan.
    pub(crate) fn starting_at(plan: Plan, before: PrefixMapping) -> Self {
        Self { order: plan.order_by_base(), plan, before, senders: Senders::default() }
    }

    /// Chooses the sender of each copy, among the services that are not in `down`. `sites` has
    /// their locations, if these are known.
    pub(crate) fn with_senders(mut self, down: &Peers, sites: Option<&Topology>) -> Self {
        let changes: Vec<_> = self.order.iter().map(|&at| self.plan.changes[at]).collect();
        let is_up = |name: &str| !down.contains(name);
        let candidates = Candidates::new(&self.plan, &changes, &self.before, is_up, sites);
        self.senders = Senders::balanced(candidates);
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
            let sender = (*self.senders.by_change.get(first + at)?)?;
            Some(self.senders.names[sender as usize].to_string())
        };
        let senders = (0..waves.len()).map(sender).collect();
        Course { rows, waves, senders, has_copies: self.plan.has_copies }
    }
}

/// Finds out why bases have no steps.
///
/// The *shape* of a course is its services and changes, with a [`Part`] in place of each name. Courses
/// of the same shape have the same [`Method`], and a plan has few shapes. So only the first base of each
/// shape needs a [`Course`], which is slow to build.
#[derive(Debug)]
struct Obstacles<'a> {
    courses: &'a Courses,
    /// The service of each name of the mapping.
    in_mapping: Vec<Peer<'a>>,
    /// The service of each name of the plan.
    in_plan: Vec<Peer<'a>>,
    by_shape: HashMap<Vec<Part>, Example<'a>>,
}

/// A service of a mapping or a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Peer<'a> {
    /// Equal names have the same number.
    Up(usize),
    Down(&'a str),
}

/// A part of a shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Part {
    /// The number of services before the plan. These follow, and then the two sides of each change.
    Replicas(usize),
    NoService,
    /// A service that is up, by its first position in the course.
    Up(usize),
    /// A service that is down, by the rank of its name. A reason names the first of several services.
    Down(usize),
}

/// The first base of a shape.
#[derive(Debug)]
struct Example<'a> {
    /// The services of its course that are down, ascending.
    down: Vec<&'a str>,
    reason: Option<WithoutSteps>,
}

impl<'a> Obstacles<'a> {
    fn new(courses: &'a Courses, down: &Peers) -> Self {
        let mut numbers = HashMap::new();
        let mut peer = |name: &'a str| {
            if down.contains(name) {
                return Peer::Down(name);
            }
            let next = numbers.len();
            Peer::Up(*numbers.entry(name).or_insert(next))
        };
        let in_mapping = courses.before.boxed_names().iter().map(|name| peer(name)).collect();
        let in_plan = courses.plan.names.iter().map(|name| peer(name)).collect();
        Self { courses, in_mapping, in_plan, by_shape: HashMap::new() }
    }

    /// The reason why a base has no steps, if there is one. Its changes have these numbers.
    fn of(&mut self, base: Base, numbers: &[usize]) -> Option<WithoutSteps> {
        let courses = self.courses;
        let row = courses.before.row(base.index());
        let changes = numbers.iter().map(|&number| courses.plan.changes[number]);
        let sides = changes.flat_map(|change| [change.from, change.to]);
        let before = row.iter().map(|name| self.in_mapping.get(name.index()).copied());
        let peers = before.chain(sides.map(|name| self.in_plan.get(name.index()).copied()));
        // Nothing blocks a base that gets a replica, and whose services are all up.
        let gets_replica = numbers.iter().any(|&number| courses.plan.changes[number].to.is_some());
        if gets_replica && !peers.clone().any(|peer| matches!(peer, Some(Peer::Down(_)))) {
            return None;
        }
        let peers: Vec<_> = peers.collect();
        let (shape, down) = shape(row.len(), &peers);

        let example = self.by_shape.entry(shape).or_insert_with(|| {
            let course = courses.get(base);
            let reason = course.method(&course.rows[0], 0, |name| !down.contains(&name)).err();
            Example { down: down.clone(), reason }
        });
        let mut reason = example.reason.clone()?;
        if let WithoutSteps::Down { service } | WithoutSteps::PeerDown { service } = &mut reason {
            let rank = example.down.partition_point(|&name| name < service.as_str());
            down[rank].clone_into(service);
        }
        Some(reason)
    }
}

/// The shape of a course, and its services that are down, ascending. `peers` has the `replicas`
/// services before the plan, and then the two sides of each change.
fn shape<'a>(replicas: usize, peers: &[Option<Peer<'a>>]) -> (Vec<Part>, Vec<&'a str>) {
    let mut down = Vec::new();
    for peer in peers {
        if let Some(Peer::Down(name)) = *peer {
            down.push(name);
        }
    }
    down.sort_unstable();
    down.dedup();
    let part = |peer: &Option<Peer<'_>>| match *peer {
        None => Part::NoService,
        Some(Peer::Up(_)) => Part::Up(peers.iter().take_while(|&other| other != peer).count()),
        Some(Peer::Down(name)) => Part::Down(down.partition_point(|&other| other < name)),
    };
    let shape = [Part::Replicas(replicas)].into_iter().chain(peers.iter().map(part)).collect();
    (shape, down)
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
    /// The course of a base that keeps its services.
    pub(crate) fn staying(row: Peers) -> Self {
        Self { rows: vec![row], waves: Vec::new(), senders: Vec::new(), has_copies: true }
    }

    pub(crate) fn last(&self) -> &Peers {
        &self.rows[self.waves.len()]
    }

    /// All services that hold the base at some point.
    pub(crate) fn services(&self) -> Peers {
        self.rows.iter().flatten().cloned().collect()
    }

    /// The point at which the base has exactly these services. `None` if there is no such point.
    pub(crate) fn point(&self, row: &Peers) -> Option<CoursePoint> {
        let is_between = |rows: &[Peers]| rows[0].union(&rows[1]).eq(row);
        match self.rows.iter().rposition(|other| other == row) {
            Some(done) => Some(CoursePoint { done, is_joined: false }),
            None => Some(CoursePoint {
                done: self.rows.windows(2).rposition(is_between)?,
                is_joined: true,
            }),
        }
    }

    /// Chooses the method for a base that has the services `row` after `done` changes. Fails if the
    /// base can't reach its last row, so that it isn't left half changed.
    pub(crate) fn method(
        &self,
        row: &Peers,
        done: usize,
        is_up: impl Fn(&str) -> bool,
    ) -> Result<Method, WithoutSteps> {
        let can_elect = |row: &Peers| has_quorum(row, &is_up);
        let only_if = |method, is_possible: bool| {
            is_possible.then_some(method).ok_or(WithoutSteps::NoElection)
        };
        if self.last().is_empty() {
            return Err(WithoutSteps::LastReplica);
        }
        if row.is_empty() || !self.has_copies {
            return only_if(Method::Link, row.is_empty() || can_elect(self.last()));
        }
        let mut receivers = self.rows[done..].windows(2).flat_map(|it| it[1].difference(&it[0]));
        if let Some(service) = receivers.find(|service| !is_up(service)) {
            return Err(WithoutSteps::Down { service: service.clone() });
        }
        let up = row.iter().filter(|service| is_up(service)).count();
        if up == 0 {
            // If a replica stays, it may still have the data. Then the base must wait for it.
            return only_if(Method::StartEmpty, row.is_disjoint(self.last()));
        }
        if can_elect(row) {
            only_if(Method::Move, self.rows[done + 1..].iter().all(can_elect))?;
            // A peer that misses a whole change can elect a second master with the dropped service.
            let after = self.rows.get(done + 1).filter(|_| *row == self.rows[done]);
            let absent = after.and_then(|after| {
                let drops_live = row.difference(after).any(|service| is_up(service));
                let is_needed = |service: &String| drops_live || self.last().contains(service);
                row.intersection(after).find(|service| !is_up(service) && is_needed(service))
            });
            return absent
                .cloned()
                .map_or(Ok(Method::Move), |service| Err(WithoutSteps::PeerDown { service }));
        }
        // A restore needs a new service, since the old ones don't read their peers from meta0 and
        // so can't be elected. A survivor must also stay in the row. Otherwise it could elect a
        // second master together with a peer that returns.
        let has_survivor = |later: &Peers| later.intersection(row).any(|service| is_up(service));
        let restores =
            |later: &Peers| can_elect(later) && !later.is_subset(row) && has_survivor(later);
        let later = (done + 1..self.rows.len()).find(|&later| restores(&self.rows[later]));
        let later = later.ok_or(WithoutSteps::NoElection)?;
        only_if(
            Method::Restore(later),
            up >= row.len() / 2 && self.rows[later..].iter().all(can_elect),
        )
    }
}

impl Plan {
    /// Returns the bases of the plan that the present services can't change, with the reason;
    /// ascending.
    ///
    /// Make a new plan for these bases when their services are up again, or without these services.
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
        let mut obstacles = Obstacles::new(&courses, &down);
        let base_of = |number: &usize| self.base(self.changes[*number].base);
        let reason = |numbers: &[usize]| {
            let base = base_of(&numbers[0]);
            Some((base, obstacles.of(base, numbers)?))
        };
        Ok(courses.order.chunk_by(|a, b| base_of(a) == base_of(b)).filter_map(reason).collect())
    }

    /// The services of the plan and of the mapping that are down, or not in the topology.
    pub(crate) fn down_in(&self, mapping: &PrefixMapping, topology: &Topology) -> Peers {
        let is_up = |name: &str| topology.find(name).is_some_and(|it| topology.at(it).is_up());
        let names = mapping.names().chain(self.names.iter().map(|name| &**name));
        names.filter(|name| !is_up(name)).map(str::to_owned).collect()
    }

    /// Dead bases of the plan, which start empty on their new services; ascending.
    ///
    /// Their old copies are kept, and have the data. So [`Plan::undo_on`] leaves these bases out.
    /// To use the old copies again when their services are back, take the plan back with
    /// [`RunOptions::back`](crate::run::RunOptions::back).
    ///
    /// A rebalance, a decommission and [`Plan::rest_on`] find these bases. For other plans,
    /// [`Plan::starting_on`] does. If their services are back before the plan begins, use
    /// `rest_on`: the bases are copied then, and no old copy is kept.
    #[must_use]
    pub fn starting_empty(&self) -> impl ExactSizeIterator<Item = Base> + Clone {
        self.starting_empty.iter().map(|&base| self.base(base))
    }

    pub(super) fn starts_empty(&self, base: u16) -> bool {
        self.starting_empty.binary_search(&base).is_ok()
    }

    /// Finds the bases that start empty if the plan begins while the services are as in `topology`.
    /// [`Plan::starting_empty`] then returns these.
    ///
    /// They are [dead bases](PrefixMapping::dead_bases) that change all their services. `mapping`
    /// is the one that the plan is for. If it has other digits, none is found. Takes as long as a
    /// pass over the changes.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c"].map(service))?;
    /// let digits = Digits::try_from(0)?;
    /// let mapping = |text: &str| PrefixMapping::from_json(text, digits);
    /// let (old, new) = (mapping(r#"{"0000": ["a"]}"#)?, mapping(r#"{"0000": ["b"]}"#)?);
    ///
    /// // While `a` is down, nothing can be copied.
    /// let plan = old.diff(&new)?.starting_on(&old, &cluster.with_up("a", false)?);
    /// assert_eq!(plan.starting_empty().len(), 1);
    ///
    /// // `a` is up again. An undo would copy the new database over the old one.
    /// let (undo, left_out) = plan.undo_on(&new, &cluster)?;
    /// assert!(undo.is_empty() && plan.starting_empty().eq(left_out));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn starting_on(mut self, mapping: &PrefixMapping, topology: &Topology) -> Self {
        self.starting_empty.clear();
        let is_up = topology.are_up(&topology.locate(&self.names));
        if !self.has_copies || self.digits != mapping.digits() || !is_up.contains(&false) {
            return self;
        }
        let mapping = mapping.renamed(&self.aliases);
        // For each replica that leaves a service that is down: its base, and whether the change is
        // a move.
        let lost =
            self.changes.iter().filter(|change| is_up.get(change.from.index()) == Some(&false));
        let mut lost: Vec<_> = lost.map(|change| (change.base, change.to.is_some())).collect();
        lost.sort_unstable();
        let by_base = lost.chunk_by(|a, b| a.0 == b.0);
        let starts = by_base.filter(|lost| {
            let replicas = mapping.row(usize::from(lost[0].0)).len();
            lost.len() == replicas && lost.iter().any(|&(_, is_move)| is_move)
        });
        self.starting_empty.extend(starts.map(|lost| lost[0].0));
        self
    }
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
