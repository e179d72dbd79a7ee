//! The load side of a cluster: a node for each service, each domain and the root.
//!
//! Each node has a band for its load. A domain and its only part share a node if they have the same
//! band. If loads may have to be outside their bands, each has a node of its own, because the
//! distance of each domain counts.

use std::ops::Range;

use super::caps::Caps;
use super::flow::NodeSpec;
use crate::cluster::{Domain, Level, Topology};
use crate::placement::{Band, Shares};
use crate::proof::{DOMAIN_WEIGHT, Numbers, SERVICE_WEIGHT};
use crate::util::Node;

/// The nodes of the flow: the services by place, then the domains, then the root.
#[derive(Debug)]
pub(crate) struct LoadNodes {
    pub(crate) nodes: Vec<NodeSpec>,
    /// The node of each domain, by level; none if no service in it may receive replicas.
    domain_node: [Vec<Node>; 4],
    /// For each level, the number of nodes for services and finer domains.
    finer: [usize; 4],
    /// The fixed replicas of each service, by place.
    fixed: Vec<u64>,
}

impl LoadNodes {
    /// Makes the nodes for services that may receive replicas. `fixed` has their fixed replicas, by
    /// place. `may_miss_bands` tells whether loads may have to be outside their bands.
    pub(crate) fn new(
        topology: &Topology,
        shares: &Shares,
        caps: &Caps,
        fixed: Vec<u64>,
        may_miss_bands: bool,
    ) -> Self {
        let nodes = Vec::with_capacity(2 * caps.places() + 1);
        let domain_node = [const { Vec::new() }; 4];
        let mut load_nodes = Self { nodes, domain_node, finer: [0; 4], fixed: Vec::new() };
        // The topmost node above each place so far.
        let mut top: Vec<Node> = Vec::with_capacity(caps.places());
        let mut parts = Vec::new();
        let spec = |band: Band, places: Range<usize>, weight| {
            // The flow carries only movable replicas, so fixed replicas lower the band.
            let fixed = fixed[places].iter().sum();
            let [low, high] = [band.floor, band.ceil].map(|end| left_beside(end, fixed));
            NodeSpec { low, high, weight, ..NodeSpec::ROOT }
        };
        for (place, &service) in topology.by_location().iter().enumerate() {
            let band = shares.service_band(service);
            let limit = left_beside(topology.at(service).limit(u64::MAX), fixed[place]);
            let spec = NodeSpec { limit, ..spec(band, place..place + 1, SERVICE_WEIGHT) };
            top.push(load_nodes.add(spec, &[]));
        }
        for level in Level::ALL.into_iter().rev() {
            load_nodes.finer[level.index()] = load_nodes.nodes.len();
            for (domain, band) in topology.domains(level).iter().zip(shares.domain_bands(level)) {
                let spec = spec(band, domain.members(), DOMAIN_WEIGHT);
                find_children(&top, caps, domain.members(), &mut parts);
                let above = match parts[..] {
                    [] => Node::NONE,
                    [part]
                        if !may_miss_bands && load_nodes.nodes[part.index()].has_band_of(&spec) =>
                    {
                        part
                    }
                    _ => load_nodes.add(spec, &parts),
                };
                top[domain.members()].fill(above);
                load_nodes.domain_node[level.index()].push(above);
            }
        }
        find_children(&top, caps, 0..top.len(), &mut parts);
        load_nodes.add(NodeSpec::ROOT, &parts);
        Self { fixed, ..load_nodes }
    }

    /// Adds the fixed replicas to these loads of services.
    pub(crate) fn with_fixed(&self, movable: &[i64]) -> Vec<u64> {
        self.fixed.iter().zip(movable).map(|(fixed, it)| fixed + it.unsigned_abs()).collect()
    }

    fn add(&mut self, spec: NodeSpec, parts: &[Node]) -> Node {
        let node = Node::new(self.nodes.len());
        self.nodes.push(spec);
        for part in parts {
            self.nodes[part.index()].parent = node;
        }
        node
    }

    /// Turns the potentials of the nodes into the numbers of a certificate.
    ///
    /// The lower bound doesn't change if the same value is subtracted from all numbers. So the most
    /// frequent potential is subtracted, since numbers that are 0 aren't stored. Domains without a
    /// service that may receive replicas also get 0.
    ///
    /// A domain that shares the node of its only part gets the number of its parent. The domain and
    /// its part have the same load and band. So the sum of their terms is the same, whichever of
    /// them has the difference to the parent.
    pub(crate) fn numbers(&self, topology: &Topology, caps: &Caps, potentials: &[i64]) -> Numbers {
        let (services, rest) = potentials.split_at(caps.places());
        let open = services.iter().zip(&caps.open_flags).filter(|(_, is_open)| **is_open);
        let zero = most_frequent(open.map(|(number, _)| number).chain(rest).copied().collect());
        let root = potentials.last().map_or(0, |root| root - zero);
        let mut domains = [const { Vec::new() }; 4];
        let mut above: Vec<i64> = vec![root; topology.by_location().len()];
        for level in Level::ALL {
            let nodes = &self.domain_node[level.index()];
            let number = |(domain, node): (&Domain, &Node)| {
                if node.is_none() {
                    return 0;
                }
                // A node of a finer level means that the domain shares the node of its only part.
                let own = if node.index() < self.finer[level.index()] {
                    above[domain.members().start]
                } else {
                    potentials[node.index()] - zero
                };
                above[domain.members()].fill(own);
                own
            };
            domains[level.index()] =
                topology.domains(level).iter().zip(nodes).map(number).collect();
        }
        let service = |(number, is_open): (&i64, &bool)| if *is_open { number - zero } else { 0 };
        let services = services.iter().zip(&caps.open_flags).map(service).collect();
        Numbers { services, domains, root }
    }
}

fn most_frequent(mut numbers: Vec<i64>) -> i64 {
    numbers.sort_unstable();
    let runs = numbers.chunk_by(|a, b| a == b);
    runs.max_by_key(|run| run.len()).map_or(0, |run| run[0])
}

/// Finds the nodes above these places. Only services that may receive replicas count.
fn find_children(top: &[Node], caps: &Caps, places: Range<usize>, parts: &mut Vec<Node>) {
    parts.clear();
    for (node, is_open) in top[places.clone()].iter().zip(&caps.open_flags[places]) {
        // The places below one node are adjacent, so repeats are too.
        if *is_open && parts.last() != Some(node) {
            parts.push(*node);
        }
    }
}

/// The part of a load that is left for movable replicas beside the fixed ones.
fn left_beside(load: u64, fixed: u64) -> i64 {
    // With a tolerance, a band may end above any possible load.
    i64::try_from(load.saturating_sub(fixed)).unwrap_or(i64::MAX)
}
