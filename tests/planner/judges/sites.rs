//! The fewest copies between sites, by a textbook flow.
//!
//! The flow looks for another result of a plan. Each service has the same load in it, and no base
//! is spread worse. It has the fewest moves, and among those the fewest copies between sites:
//!
//! ```text
//! source -> base -> base in site -> base in rack -> base in host -> base in volume
//!        -> service -> sink
//! ```

use std::collections::BTreeMap;

use meta0::{Base, Level, PrefixMapping, Rules, Service, Topology};

use super::flow::Network;
use crate::bands::{self, Exact};
use crate::domains::{self, count_near};
use crate::judge;

/// It outweighs any number of copies between sites.
const MOVE_COST: i64 = 1 << 20;
/// The reward for a replica that a domain must have. It outweighs any number of moves.
const FLOOR_REWARD: i64 = 1 << 40;

/// The copies between sites that lead from `before` to a mapping as good as `after`. The
/// services that the plan empties have to be unavailable in `topology`.
///
/// The result is the exact count of a real mapping. If peers send copies, a better one may exist.
pub(crate) fn fewest_copies(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) -> u64 {
    let mut network = Network::default();
    let source = network.vertex();
    let sink = network.vertex();
    let mut vertices = BTreeMap::new();
    for (service, load) in topology.services().iter().zip(judge::loads(after, topology)) {
        let vertex = network.vertex();
        network.arc(vertex, sink, load, 0);
        vertices.insert(service.address(), vertex);
    }

    let shares = bands::shares(topology, before.digits(), rules).expect("satisfiable rules");
    let mut builder = Builder { network, vertices, shares, bases: before.num_bases() };
    let available = domains::available(topology.services());
    let mut bases = Vec::new();
    for base in before.digits().bases() {
        let rows = Rows::new(base, before, after, topology);
        let vertex = builder.network.vertex();
        builder.network.arc(source, vertex, rows.after.len() as u64, 0);
        let placements = builder.add_domains(vertex, &available, &Level::ALL, &rows);
        bases.push((rows, placements));
    }

    let mut network = builder.network;
    let replicas: usize = after.iter().map(|(_, services)| services.len()).sum();
    assert_eq!(network.send(source, sink), replicas as u64, "`after` is such a flow");
    let mut copies = 0;
    for (rows, placements) in bases {
        let taken = placements.iter().filter(|placement| network.flow(placement.arc) > 0);
        let services: Vec<_> = taken.map(|placement| placement.service).collect();
        copies += rows.copies_to(&services) as u64;
    }
    copies
}

/// The services of a base before and after the plan.
struct Rows<'a> {
    /// Only those that are up, since only they can send a copy.
    before: Vec<&'a Service>,
    after: Vec<&'a Service>,
}

impl<'a> Rows<'a> {
    fn new(
        base: Base,
        before: &PrefixMapping,
        after: &PrefixMapping,
        topology: &'a Topology,
    ) -> Self {
        let known = |name| domains::find(topology, name);
        let holders = before.services_of(base).filter_map(known);
        Self {
            before: holders.filter(|service| service.is_up()).collect(),
            after: after.services_of(base).filter_map(known).collect(),
        }
    }

    /// The number of new replicas for which no service that is up leaves. A peer sends these.
    fn sent_by_peers(&self) -> usize {
        self.after.len().saturating_sub(self.before.len())
    }

    /// The cost of the nth replica in the site of a service. It estimates [`Self::copies_to`], which
    /// is no sum over replicas, so a flow can't minimize it directly.
    fn cost(&self, replica: usize, member: &Service) -> i64 {
        let had = count_near(&self.before, member, Level::Site);
        let is_gain = replica > had;
        let has_no_peer = had == 0 && self.sent_by_peers() > 0;
        i64::from(is_gain) + i64::from(has_no_peer)
    }

    /// The fewest copies between sites that give the base these services.
    fn copies_to(&self, services: &[&Service]) -> usize {
        let mut gains = 0;
        let mut near_a_peer = 0;
        for members in domains::group(services, Level::Site) {
            let had = count_near(&self.before, members[0], Level::Site);
            let gained = members.len().saturating_sub(had);
            gains += gained;
            // The first replica of a site is a peer for the others.
            near_a_peer += if had == 0 { gained - 1 } else { gained };
        }
        gains - near_a_peer.min(self.sent_by_peers())
    }
}

/// The arc that puts a replica of some base on a service.
struct Placement<'a> {
    service: &'a Service,
    arc: usize,
}

struct Builder<'a> {
    network: Network,
    /// The vertex of each service, by address.
    vertices: BTreeMap<&'a str, usize>,
    shares: BTreeMap<&'a str, Exact>,
    bases: usize,
}

impl Builder<'_> {
    /// Connects a vertex of a base to these services, through their domains of these levels.
    /// Returns the arc to each service.
    fn add_domains<'s>(
        &mut self,
        above: usize,
        services: &[&'s Service],
        levels: &[Level],
        rows: &Rows,
    ) -> Vec<Placement<'s>> {
        let mut placements = Vec::new();
        let Some((&level, finer)) = levels.split_first() else {
            for &service in services {
                let cost = if rows.before.contains(&service) { 0 } else { MOVE_COST };
                let arc = self.network.arc(above, self.vertices[service.address()], 1, cost);
                placements.push(Placement { service, arc });
            }
            return placements;
        };

        for members in domains::group(services, level) {
            // A bootstrap gives each base the share of the domain, rounded down or up. The range
            // widens only as far as the plan itself is outside it.
            let shares = members.iter().map(|member| self.shares[member.address()]);
            let share = shares.sum::<Exact>().over(self.bases);
            let planned = count_near(&rows.after, members[0], level);
            let least = planned.min(share.floor().try_into().unwrap());
            let most = planned.max(share.ceil().try_into().unwrap());

            let vertex = self.network.vertex();
            for replica in 1..=most {
                let reward = if replica <= least { FLOOR_REWARD } else { 0 };
                let cost = if level == Level::Site { rows.cost(replica, members[0]) } else { 0 };
                self.network.arc(above, vertex, 1, cost - reward);
            }
            placements.extend(self.add_domains(vertex, &members, finer, rows));
        }
        placements
    }
}
