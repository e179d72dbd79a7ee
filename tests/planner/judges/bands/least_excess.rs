//! The loads of domains with which the fewest replicas exceed the bare caps.
//!
//! A replica costs the more, the further it takes its site, its rack and its host above their bare caps.
//! Domains are nested and the costs only rise, so it is best to place the cheapest replica again
//! and again. A domain gets the most if it wins each tie, and the least if it loses each.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use itertools::{Itertools, iproduct};
use meta0::{Level, Service};

use super::kept::BareCaps;
use super::room::Room;
use crate::domains;

/// By level, and by the address of each member of a domain.
pub(super) type Bounds = BTreeMap<(Level, String), RangeInclusive<usize>>;

/// The bounds for `total` replicas on some services, the held ones included.
pub(super) fn bounds(
    services: &[&Service],
    room: &Room<'_>,
    bare: &BareCaps,
    total: usize,
) -> Bounds {
    let mut bounds = Bounds::new();
    if bare.is_empty() {
        return bounds;
    }
    let greed = Greed::new(services, room, bare, total);
    for (index, domain) in greed.domains.iter().enumerate() {
        // The loads of finer domains don't change the excess. A least load would lift their even caps.
        if bare.keys().all(|&level| level < domain.level) {
            continue;
        }
        let inside = |service: &usize| greed.paths[*service].contains(&index);
        let mut order = (0..services.len()).sorted_by_key(inside).collect_vec();
        let least = greed.loads(&order)[index];
        order.reverse();
        let most = greed.loads(&order)[index];
        for service in order.into_iter().filter(inside) {
            bounds.insert((domain.level, services[service].address().to_owned()), least..=most);
        }
    }
    bounds
}

struct Domain {
    level: Level,
    held: usize,
    room: usize,
}

struct Greed {
    domains: Vec<Domain>,
    /// The indices of the domains around each service.
    paths: Vec<Vec<usize>>,
    /// The replicas that each service can get.
    free: Vec<usize>,
    to_place: usize,
    /// The loads up to which sites, racks, hosts and volumes are filled, each with its price.
    stages: Vec<([usize; 4], usize)>,
}

impl Greed {
    fn new(services: &[&Service], room: &Room<'_>, bare: &BareCaps, total: usize) -> Self {
        let mut all = Vec::new();
        let mut paths = vec![Vec::new(); services.len()];
        for level in Level::ALL {
            for members in domains::group(services, level) {
                for index in services.iter().positions(|service| members.contains(service)) {
                    paths[index].push(all.len());
                }
                all.push(Domain {
                    level,
                    held: room.held(&members),
                    room: room.of_domain(&members, level),
                });
            }
        }
        let replicas = usize::from(room.rules.replicas());
        let [sites, racks, hosts, _] =
            Level::ALL.map(|level| *bare.get(&level).unwrap_or(&replicas)..=replicas);
        let free = sites.start() + racks.start() + hosts.start();
        let stage = |(site, rack, host)| {
            ([site, rack, host, 1].map(|cap| cap * room.bases), site + rack + host - free)
        };
        Self {
            domains: all,
            paths,
            free: services
                .iter()
                .map(|service| room.of_service(service) - room.held(&[service]))
                .collect(),
            to_place: total - room.held(services),
            stages: iproduct!(sites, racks, hosts).map(stage).collect(),
        }
    }

    /// The load of each domain, if equally cheap replicas go to the services in this order.
    fn loads(&self, order: &[usize]) -> Vec<usize> {
        let mut loads = self.domains.iter().map(|domain| domain.held).collect_vec();
        let mut free = self.free.clone();
        let mut left = self.to_place;
        let prices = self.stages.iter().map(|(_, price)| price).sorted().dedup().collect_vec();
        for (price, &service, (stage, of_stage)) in iproduct!(prices, order, &self.stages) {
            if of_stage > price {
                continue;
            }
            let path = &self.paths[service];
            let rooms = path.iter().zip(stage).map(|(&domain, &most)| {
                most.min(self.domains[domain].room).saturating_sub(loads[domain])
            });
            let placed = rooms.fold(left.min(free[service]), usize::min);
            left -= placed;
            free[service] -= placed;
            for &domain in path {
                loads[domain] += placed;
            }
        }
        assert_eq!(left, 0);
        loads
    }
}
