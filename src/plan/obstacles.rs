//! Finds the bases that a plan can't change with the services that are up, and the reasons.
//!
//! The *shape* of a course is its services and changes, with a [`Part`] in place of each name.
//! Courses of the same shape have the same [`Method`](super::Method), and a plan has few shapes. So
//! only the first base of each shape needs a [`Course`](super::Course), which is slow to build.

use std::collections::HashMap;
use std::iter;

use super::course::{Courses, Peers, WithoutSteps};
use super::senders::is_up_in;
use super::{ApplyError, Plan};
use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;

/// # Safety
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
        let mut blocked = Vec::new();
        let base_of = |index: usize| self.changes[index].base;
        for indices in courses.order.chunk_by(|&a, &b| base_of(a) == base_of(b)) {
            let base = self.base(base_of(indices[0]));
            if let Some(reason) = obstacles.reason(base, indices) {
                blocked.push((base, reason));
            }
        }
        Ok(blocked)
    }

    /// The services of the plan and of the mapping that are down, or not in the topology.
    pub(crate) fn down_in(&self, mapping: &PrefixMapping, topology: &Topology) -> Peers {
        let names = mapping.names().chain(self.names.iter().map(|name| &**name));
        names.filter(|name| !is_up_in(topology, name)).map(str::to_owned).collect()
    }
}

/// Finds out why bases have no steps, and remembers the result for each shape.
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

impl<'a> Peer<'a> {
    /// `numbers` has the number of each service that is up, and gets the next one for a new name.
    fn new(name: &'a str, down: &Peers, numbers: &mut HashMap<&'a str, usize>) -> Self {
        if down.contains(name) {
            return Self::Down(name);
        }
        let next_number = numbers.len();
        Self::Up(*numbers.entry(name).or_insert(next_number))
    }
}

/// A part of a shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Part {
    /// The number of services before the plan. These follow, and then the two sides of each change.
    Replicas(usize),
    NoService,
    /// A service that is up, by its first position in the course.
    Up(usize),
    /// A service that is down, by the rank of its name among those that are down. The rank matters,
    /// since a reason names the first of several services.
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
        let mut peer = |name: &'a str| Peer::new(name, down, &mut numbers);
        let in_mapping = courses.before.boxed_names().iter().map(|name| peer(name)).collect();
        let in_plan = courses.plan.names.iter().map(|name| peer(name)).collect();
        Self { courses, in_mapping, in_plan, by_shape: HashMap::new() }
    }

    /// The reason why a base has no steps, if there is one. Its changes have these `indices`.
    fn reason(&mut self, base: Base, indices: &[usize]) -> Option<WithoutSteps> {
        let courses = self.courses;
        let row = courses.before.row(base.index());
        let changes = indices.iter().map(|&index| courses.plan.changes[index]);
        let gets_replica = changes.clone().any(|change| change.to.is_some());

        let peers_of_row = row.iter().map(|name| self.in_mapping.get(name.index()).copied());
        let sides = changes.flat_map(|change| [change.from, change.to]);
        let peers_of_changes = sides.map(|name| self.in_plan.get(name.index()).copied());
        let peers = peers_of_row.chain(peers_of_changes);
        // Nothing blocks a base that gets a replica, and whose services are all up.
        if gets_replica && !peers.clone().any(|peer| matches!(peer, Some(Peer::Down(_)))) {
            return None;
        }

        let peers: Vec<_> = peers.collect();
        let down = down_names(&peers);
        let example = self.by_shape.entry(shape(row.len(), &peers, &down)).or_insert_with(|| {
            let course = courses.get(base);
            let method = course.method(&course.rows[0], 0, |name| !down.contains(&name));
            Example { down: down.clone(), reason: method.err() }
        });
        example.reason_for(&down)
    }
}

impl Example<'_> {
    /// The reason for a base of the same shape, in whose course the services `down` are down.
    fn reason_for(&self, down: &[&str]) -> Option<WithoutSteps> {
        let mut reason = self.reason.clone()?;
        if let WithoutSteps::Down { service } | WithoutSteps::PeerDown { service } = &mut reason {
            // In equal shapes, services of the same rank play the same part.
            let rank = self.down.partition_point(|&name| name < service.as_str());
            down[rank].clone_into(service);
        }
        Some(reason)
    }
}

/// The distinct names of the peers that are down, ascending.
fn down_names<'a>(peers: &[Option<Peer<'a>>]) -> Vec<&'a str> {
    let mut down = Vec::new();
    for peer in peers {
        if let Some(Peer::Down(name)) = *peer {
            down.push(name);
        }
    }
    down.sort_unstable();
    down.dedup();
    down
}

/// The shape of a course. `peers` has the `replicas` services before the plan, and then the two
/// sides of each change. `down` has their [`down_names`].
fn shape(replicas: usize, peers: &[Option<Peer<'_>>], down: &[&str]) -> Vec<Part> {
    let part = |peer: &Option<Peer<'_>>| match *peer {
        None => Part::NoService,
        Some(Peer::Up(_)) => Part::Up(peers.iter().take_while(|&other| other != peer).count()),
        Some(Peer::Down(name)) => Part::Down(down.partition_point(|&other| other < name)),
    };
    iter::once(Part::Replicas(replicas)).chain(peers.iter().map(part)).collect()
}
