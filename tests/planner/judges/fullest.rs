//! How low the highest load for a weight can be. This judge knows nothing of shares or bands.

use itertools::Itertools;
use meta0::{Level, PrefixMapping, Service};

use super::flow::Network;
use crate::domains;
use crate::judge::Caps;

/// What a plan may do. Replicas on all other services have to leave.
pub(crate) struct Freedom<'a> {
    pub(crate) mapping: &'a PrefixMapping,
    pub(crate) caps: &'a Caps<'a>,
    /// The services that can get replicas. Only their loads count.
    pub(crate) open: Vec<&'a Service>,
    /// The services whose replicas stay. They can be open too.
    pub(crate) fixed: Vec<&'a Service>,
    pub(crate) max_moves: u64,
}

impl Freedom<'_> {
    /// Whether the highest load for a weight can be over `percent` % and one replica lower than it is
    /// with these loads, which are in the order of the topology.
    pub(crate) fn can_be_lower(&self, loads: &[u64], percent: u64) -> bool {
        let services = self.caps.topology.services().iter().zip(loads);
        let open = services.filter(|(service, _)| self.open.contains(service));
        let per_weight =
            open.map(|(service, load)| 1000 * load.saturating_sub(1) / weight(service));
        // Strictly below, so a load that is exactly at the limit passes.
        let limit = per_weight.max().unwrap() * 100 / (100 + percent) - 1;
        self.fewest_moves(limit).is_some_and(|moves| moves <= self.max_moves)
    }

    /// The fewest moves after which no open service has more than `per_weight` thousandths of a
    /// replica for each unit of its weight. `None` if there is no such mapping.
    fn fewest_moves(&self, per_weight: u64) -> Option<u64> {
        let mut network = Network::default();
        let source = network.vertex();
        let sink = network.vertex();
        let mut receivers = Vec::new();
        for service in &self.open {
            let mut room = per_weight * weight(service) / 1000;
            if self.fixed.contains(service) {
                let load = self.mapping.managed_bases(service.address()).count();
                room = room.checked_sub(load as u64)?;
            }
            let vertex = network.vertex();
            network.arc(vertex, sink, room, 0);
            receivers.push(vertex);
        }

        let mut wanted = 0;
        let mut moves = Vec::new();
        for (_, row) in self.mapping {
            let row = row.collect_vec();
            let mut staying = self.fixed.clone();
            staying.retain(|service| row.contains(&service.address()));
            let movable = (row.len() - staying.len()) as u64;
            if movable == 0 {
                continue;
            }
            wanted += movable;
            let base = network.vertex();
            network.arc(source, base, movable, 0);
            let volumes = self.add_domains(&mut network, base, &staying);
            for ((service, volume), &receiver) in self.open.iter().zip(volumes).zip(&receivers) {
                let is_move = !row.contains(&service.address());
                let arc = network.arc(volume, receiver, 1, is_move);
                moves.extend(is_move.then_some(arc));
            }
        }
        let has_room = network.send(source, sink) == wanted;
        has_room.then(|| moves.iter().map(|&arc| network.flow(arc)).sum())
    }

    /// Adds the domains of a base, with their room. Returns the volume of each open service.
    fn add_domains(&self, network: &mut Network, base: usize, staying: &[&Service]) -> Vec<usize> {
        let mut vertices = vec![base; self.open.len()];
        for level in Level::ALL {
            for (index, service) in self.open.iter().enumerate() {
                let is_near = |other: &&Service| other.location().shares(service.location(), level);
                if let Some(earlier) = self.open[..index].iter().position(is_near) {
                    vertices[index] = vertices[earlier];
                    continue;
                }
                let taken = domains::count_near(staying, service, level);
                let room = self.caps.of(level, service).saturating_sub(taken);
                let domain = network.vertex();
                network.arc(vertices[index], domain, room as u64, 0);
                vertices[index] = domain;
            }
        }
        vertices
    }
}

fn weight(service: &Service) -> u64 {
    service.weight().get().into()
}
