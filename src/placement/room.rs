//! Room: the maximum number of replicas of one base in each domain.
//!
//! This is the cap of the domain, or the total room of its parts if that is less. An available
//! service has room for one replica. The total room of the sites is the maximum number of replicas
//! that a base can have.

use std::ops::Range;

use crate::cluster::{Domain, Level, Rules, Topology};

pub(crate) struct Room {
    /// By level and domain.
    domains: [Vec<u64>; 4],
    /// The available services before each place, and finally all of them.
    available: Vec<Together>,
}

/// Totals of some services.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Together {
    /// The number of services, below 2^16.
    pub(crate) count: u32,
    /// The sum of their weights: fewer than 2^16 numbers below 2^16, so it is below 2^32.
    pub(crate) weight: u32,
}

impl Together {
    pub(crate) const fn is_unweighted(self) -> bool {
        self.weight == self.count
    }
}

impl Room {
    pub(crate) fn new(topology: &Topology, rules: Rules) -> Self {
        let mut before = Together::default();
        let mut available = Vec::with_capacity(topology.services().len() + 1);
        available.push(before);
        for service in topology.by_location() {
            let service = &topology.services()[service.index()];
            if service.is_available() {
                before.count += 1;
                before.weight += u32::from(service.weight().get());
            }
            available.push(before);
        }
        let mut room = Self { domains: [const { Vec::new() }; 4], available };
        for level in Level::ALL.into_iter().rev() {
            let cap = u64::from(rules.cap(level));
            let here = topology.domains(level).iter();
            let here = here.map(|domain| cap.min(room.of_parts(topology, domain))).collect();
            room.domains[level.index()] = here;
        }
        room
    }

    pub(crate) fn of(&self, level: Level, domain: usize) -> u64 {
        self.domains[level.index()][domain]
    }

    /// The total room of the parts of a domain, which are its services if it is a volume.
    pub(crate) fn of_parts(&self, topology: &Topology, domain: &Domain) -> u64 {
        match domain.level().finer() {
            Some(finer) => self.domains[finer.index()][topology.parts(domain)].iter().sum(),
            None => self.available(domain.members()).count.into(),
        }
    }

    pub(crate) fn of_all(&self) -> u64 {
        self.domains[Level::Site.index()].iter().sum()
    }

    /// The available services in a range of places.
    pub(crate) fn available(&self, places: Range<usize>) -> Together {
        let (end, start) = (self.available[places.end], self.available[places.start]);
        Together { count: end.count - start.count, weight: end.weight - start.weight }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Service;

    #[test]
    fn a_domain_has_the_room_of_its_parts_up_to_its_cap() {
        let locations = ["s1.r1.h1.v1", "s1.r1.h1.v1", "s1.r1.h2.v1", "s1.r2.h1.v1", "s2.r1.h1.v1"];
        let service = |(n, location): (usize, &&str)| {
            Service::new(format!("a{n}"), location.parse().unwrap())
        };
        let services = locations.iter().enumerate().map(service);
        let topology = Topology::new(services).unwrap();
        let room = Room::new(&topology, Rules::new(5).unwrap().at_most(Level::Rack, 1).unwrap());
        let of = |level: Level| -> Vec<u64> {
            (0..topology.domains(level).len()).map(|domain| room.of(level, domain)).collect()
        };
        assert_eq!(Level::ALL.map(of), [vec![2, 1], vec![1; 3], vec![1; 4], vec![1; 4]]);
        let count = |places| room.available(places).count;
        assert_eq!((room.of_all(), count(0..5), count(1..3)), (3, 5, 2));
    }
}
