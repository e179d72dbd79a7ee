//! The load side of a cluster: a node for each service, each domain and the root.
//!
//! Each node has a band for its load. A domain and its only part share a node if they have the same
//! band. If loads may have to be outside their bands, each has a node of its own, because the
//! distance of each domain counts.

use std::ops::Range;

use itertools::Itertools;

use super::caps::Caps;
use super::flow::{Cost, NodeSpec, split};
use crate::cluster::{Level, Topology};
use crate::placement::{Band, Shares};
use crate::proof::{CountedBands, DOMAIN_WEIGHT, Potentials, SERVICE_WEIGHT};
use crate::util::Node;

/// The nodes of the flow: the services by place, then the domains, then the root.
#[derive(Debug)]
pub(crate) struct LoadNodes {
    pub(crate) nodes: Vec<NodeSpec>,
    /// The node of each domain, by level; none if no service in it takes part.
    domain_node: [Vec<Node>; 4],
    /// For each level, the number of nodes for services and finer domains.
    finer_nodes: [usize; 4],
    /// The fixed replicas of each service, by place.
    pub(super) fixed: Vec<u64>,
    pub(super) bands: CountedBands,
}

impl LoadNodes {
    /// Makes the nodes for services that take part. `fixed` has their fixed replicas, by
    /// place. `may_miss_bands` tells whether loads may have to be outside their bands.
    pub(crate) fn new(
        topology: &Topology,
        shares: &Shares,
        caps: &Caps,
        fixed: Vec<u64>,
        may_miss_bands: bool,
    ) -> Self {
        let mut load_nodes = Self {
            nodes: Vec::with_capacity(2 * caps.places() + 1),
            domain_node: [const { Vec::new() }; 4],
            finer_nodes: [0; 4],
            fixed,
            bands: CountedBands::All,
        };
        // The topmost node above each place so far.
        let mut top = load_nodes.add_services(topology, shares);
        let takes_part = caps.taking_part();
        let mut children = Vec::new();

        // The finest level comes first, since the flow needs children before their parents.
        for level in Level::ALL.into_iter().rev() {
            load_nodes.finer_nodes[level.index()] = load_nodes.nodes.len();
            for (domain, band) in topology.domains(level).iter().zip(shares.domain_bands(level)) {
                let spec = load_nodes.spec(band, domain.members(), DOMAIN_WEIGHT);
                let can_share = |child: Node| {
                    !may_miss_bands && load_nodes.nodes[child.index()].has_band_of(&spec)
                };
                find_children(&top, &takes_part, domain.members(), &mut children);
                let node = match children[..] {
                    [] => Node::NONE,
                    [child] if can_share(child) => child,
                    _ => load_nodes.add(spec, &children),
                };
                top[domain.members()].fill(node);
                load_nodes.domain_node[level.index()].push(node);
            }
        }

        find_children(&top, &takes_part, 0..top.len(), &mut children);
        load_nodes.add(NodeSpec::ROOT, &children);
        load_nodes
    }

    /// The same nodes, but each domain can have any load at no cost.
    pub(super) fn without_domain_bands(mut self) -> Self {
        let root = self.nodes.len() - 1;
        for domain in &mut self.nodes[self.fixed.len()..root] {
            (domain.low, domain.high) = (0, i64::MAX);
        }
        Self { bands: CountedBands::OfServices, ..self }
    }

    /// Adds a node for each service, and returns these nodes.
    fn add_services(&mut self, topology: &Topology, shares: &Shares) -> Vec<Node> {
        let mut nodes = Vec::with_capacity(topology.by_location().len());
        for (place, &service) in topology.by_location().iter().enumerate() {
            let spec = self.spec(shares.service_band(service), place..place + 1, SERVICE_WEIGHT);
            let max_load = topology.at(service).limit(u64::MAX);
            let limit = left_after(max_load, self.fixed[place]);
            nodes.push(self.add(NodeSpec { limit, ..spec }, &[]));
        }
        nodes
    }

    /// A node for the services at these places, without a parent or a limit.
    #[inline]
    fn spec(&self, band: Band, places: Range<usize>, weight: i64) -> NodeSpec {
        // The flow carries only movable replicas, so fixed replicas lower the band.
        let fixed = self.fixed[places].iter().sum();
        let low = left_after(band.floor, fixed);
        let high = left_after(band.ceil, fixed);
        NodeSpec { low, high, weight, ..NodeSpec::ROOT }
    }

    fn add(&mut self, spec: NodeSpec, children: &[Node]) -> Node {
        let node = Node::new(self.nodes.len());
        self.nodes.push(spec);
        for child in children {
            self.nodes[child.index()].parent = node;
        }
        node
    }

    /// Adds the fixed replicas to these loads of services.
    pub(crate) fn with_fixed(&self, movable: &[i64]) -> Vec<u64> {
        let loads = self.fixed.iter().zip(movable);
        loads.map(|(fixed, movable)| fixed + movable.unsigned_abs()).collect()
    }

    /// Turns the potentials of the nodes into those of a certificate.
    ///
    /// The lower bound doesn't change if the same value is subtracted from all of them. So the most
    /// frequent potential is subtracted, since zeros aren't stored. Domains without a
    /// service that takes part also get 0.
    pub(crate) fn potentials(
        &self,
        topology: &Topology,
        caps: &Caps,
        potentials: &[Cost],
    ) -> Potentials {
        if caps.prices.is_empty() {
            let narrow = |&potential| i64::try_from(potential).expect("only prices are wider");
            return self.numbers(topology, caps, &potentials.iter().map(narrow).collect_vec());
        }
        let (upper, lower): (Vec<_>, Vec<_>) = potentials.iter().copied().map(split).unzip();
        let excess =
            (!upper.iter().all_equal()).then(|| Box::new(self.numbers(topology, caps, &upper)));
        Potentials { excess, ..self.numbers(topology, caps, &lower) }
    }

    /// The same for one part of the potentials.
    fn numbers(&self, topology: &Topology, caps: &Caps, potentials: &[i64]) -> Potentials {
        let zero = most_frequent_potential(caps, potentials);
        let root = potentials.last().map_or(0, |potential| potential - zero);
        let domains = self.domain_numbers(topology, potentials, zero, root);

        let services = potentials.iter().zip(caps.taking_part());
        let services =
            services.map(|(potential, takes_part)| if takes_part { potential - zero } else { 0 });
        Potentials { services: services.collect(), domains, root, excess: None }
    }

    /// The number of each domain, by level. The potential `zero` becomes 0, and `root` is the
    /// number of the root.
    ///
    /// A domain that shares the node of its only part gets the number of its parent. The domain and
    /// its part have the same load and band. So the sum of their terms is the same, whichever of
    /// them has the difference to the parent.
    fn domain_numbers(
        &self,
        topology: &Topology,
        potentials: &[i64],
        zero: i64,
        root: i64,
    ) -> [Vec<i64>; 4] {
        let mut by_level = [const { Vec::new() }; 4];
        // The number of the finest domain around each place so far.
        let mut parent_numbers = vec![root; topology.by_location().len()];
        for level in Level::ALL {
            let domains = topology.domains(level);
            let nodes = &self.domain_node[level.index()];
            let mut numbers = vec![0; nodes.len()];
            for ((domain, node), number) in domains.iter().zip(nodes).zip(&mut numbers) {
                if node.is_none() {
                    continue;
                }
                let shares_finer_node = node.index() < self.finer_nodes[level.index()];
                *number = if shares_finer_node {
                    parent_numbers[domain.members().start]
                } else {
                    potentials[node.index()] - zero
                };
                parent_numbers[domain.members()].fill(*number);
            }
            by_level[level.index()] = numbers;
        }
        by_level
    }
}

/// The most frequent potential; the highest of several. Services that may not receive replicas
/// don't count.
fn most_frequent_potential(caps: &Caps, potentials: &[i64]) -> i64 {
    let (of_services, of_domains) = potentials.split_at(caps.places());
    let open = of_services.iter().zip(&caps.open_flags).filter(|(_, is_open)| **is_open);
    let of_open = open.map(|(potential, _)| potential);
    let mut sorted: Vec<i64> = of_open.chain(of_domains).copied().collect();
    sorted.sort_unstable();

    let runs = sorted.chunk_by(|a, b| a == b);
    runs.max_by_key(|run| run.len()).map_or(0, |run| run[0])
}

/// Sets `children` to the topmost nodes above these places. Only services that take part count.
fn find_children(
    top: &[Node],
    takes_part: &[bool],
    places: Range<usize>,
    children: &mut Vec<Node>,
) {
    children.clear();
    for (node, takes_part) in top[places.clone()].iter().zip(&takes_part[places]) {
        // The places below one node are adjacent, so repeats are too.
        if *takes_part && children.last() != Some(node) {
            children.push(*node);
        }
    }
}

/// The part of a load that is left for movable replicas after the fixed ones.
fn left_after(load: u64, fixed: u64) -> i64 {
    // With a tolerance, a band may end above any possible load.
    i64::try_from(load.saturating_sub(fixed)).unwrap_or(i64::MAX)
}
