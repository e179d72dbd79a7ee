//! Places replicas by a min-cost flow, on a graph with a vertex for each base in each domain:
//!
//! ```text
//! source -> base -> base in site -> base in rack -> base in host -> base in volume
//!        -> service -> volume -> host -> rack -> site -> sink
//! ```
//!
//! Each unit of flow is a replica. The arcs of the first line enforce the caps, and the arc into a
//! service costs a move if the service is new to the base. The arcs of the second line carry loads,
//! and cost their distance from the bands.
//!
//! Each replica above a default cap has an arc of its own, which costs its price.

use std::collections::{BTreeMap, BTreeSet};

use meta0::parts::ServiceIndex;
use meta0::reports::Band;
use meta0::{Base, Level, PrefixMapping, Service, Topology};

use crate::bands::{Bands, BareCaps};
use crate::domains;
use crate::judge::{self, Caps, Rule};
use crate::judges::flow::Network;

/// The cost of each replica above a maximum load. It outweighs all [`Costs`].
const OVERLOAD_COST: i128 = 1 << 90;
/// The cost of one unit of excess. It outweighs all [`Costs`].
const EXCESS_COST: i128 = 1 << 64;
/// The room of an arc without a limit.
const UNLIMITED: u64 = u32::MAX as u64;

/// What the flow pays for one replica.
#[derive(Clone, Copy)]
pub(super) struct Costs {
    /// For a replica by which a service is outside its band.
    pub(super) service_distance: i64,
    /// For a replica by which a domain is outside its band.
    pub(super) domain_distance: i64,
    /// For a replica on a service that is new to its base.
    pub(super) moves: i64,
}

/// A further cap for a base in a domain. The arguments are the level, the index of the domain, and
/// the number of replicas that the base had there.
pub(crate) type FurtherCap<'a> = &'a dyn Fn(Level, usize, usize) -> usize;

pub(super) const NO_FURTHER_CAP: FurtherCap<'static> = &|_, _, _| usize::MAX;

/// The replicas to place, and the services that may take them.
pub(super) struct Task<'a> {
    mapping: &'a PrefixMapping,
    topology: &'a Topology,
    caps: &'a Caps<'a>,
    pub(super) further_cap: FurtherCap<'a>,
    /// The default caps, which a base may exceed at a price.
    pub(super) bare: BareCaps,
    /// The loads that closed services may not exceed, by address.
    pub(super) closed_at: BTreeMap<String, usize>,
    /// The services that may take replicas. A closed one takes only those that it had.
    pub(super) open: Vec<ServiceIndex>,
    pub(super) bases: Vec<BaseTask<'a>>,
}

#[derive(Clone)]
pub(super) struct BaseTask<'a> {
    pub(super) base: Base,
    /// The names of the replicas that must stay.
    pub(super) kept: BTreeSet<&'a str>,
    /// The known services that have the base before the plan.
    holders: Vec<ServiceIndex>,
    /// The number of replicas to place, in addition to the kept ones.
    pub(super) wanted: usize,
    /// The rules that the base may go on breaking: a domain may keep as many replicas as it had.
    pub(super) waived: BTreeSet<Rule>,
}

pub(super) struct Solution {
    pub(super) mapping: PrefixMapping,
    /// The number of replicas that found a place.
    pub(super) placed: u64,
    /// Whether the placed replicas take a service above its maximum load.
    pub(super) overloads: bool,
}

/// The arc that puts a replica of some base on a service.
struct Placement {
    service: ServiceIndex,
    arc: usize,
}

impl<'a> Task<'a> {
    /// A task in which all available services are open, and no base wants a replica yet. `keeps`
    /// says which replicas must stay.
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        caps: &'a Caps<'a>,
        keeps: impl Fn(Base, &str) -> bool,
    ) -> Self {
        let topology = caps.topology;
        let base_task = |base| BaseTask {
            base,
            kept: mapping.services_of(base).filter(|name| keeps(base, name)).collect(),
            holders: indices(topology, mapping.services_of(base)),
            wanted: 0,
            waived: BTreeSet::new(),
        };
        let bases = mapping.digits().bases().map(base_task).collect();
        let mut open = topology.by_location().to_vec();
        open.retain(|index| domains::is_available(&topology.services()[index.index()]));
        Self {
            mapping,
            topology,
            caps,
            further_cap: NO_FURTHER_CAP,
            bare: BareCaps::new(),
            closed_at: BTreeMap::new(),
            open,
            bases,
        }
    }

    /// Places as many of the wanted replicas as fit, at the lowest cost.
    pub(super) fn solve(&self, bands: &Bands, costs: Costs) -> Solution {
        let mut network = Network::default();
        let source = network.vertex();
        let sink = network.vertex();
        let service_vertices = self.add_loads(&mut network, sink, bands, costs);
        let mut placements = Vec::new();
        for base in &self.bases {
            let vertex = network.vertex();
            network.arc(source, vertex, base.wanted as u64, 0);
            placements.push(self.add_base(&mut network, vertex, &service_vertices, base, costs));
        }

        let placed = network.send(source, sink);

        let mut mapping = PrefixMapping::new(self.mapping.digits());
        for (task, placements) in self.bases.iter().zip(placements) {
            let taken = placements.iter().filter(|placement| network.flow(placement.arc) > 0);
            let mut row = task.kept.clone();
            row.extend(taken.map(|placement| self.service(placement.service).address()));
            mapping.assign_services(task.base, row).expect("names without repeats");
        }
        let overloads = self.overloads(&mapping);
        Solution { mapping, placed, overloads }
    }

    /// The replicas that must stay.
    pub(super) fn kept(&self) -> PrefixMapping {
        let rows = self.bases.iter().map(|base| (base.base, base.kept.clone()));
        PrefixMapping::from_rows(self.mapping.digits(), rows).unwrap()
    }

    /// The number of replicas that each base gets within the maximum loads, if each costs its `turn`: an argument is
    /// the number that the base has got before.
    pub(super) fn most_replicas(&self, turn: impl Fn(Base, usize) -> i64) -> Vec<usize> {
        let mut network = Network::default();
        let [source, sink] = [(); 2].map(|()| network.vertex());
        let mut service_vertices = Vec::new();
        for (service, kept) in self.topology.services().iter().zip(self.kept_loads()) {
            let vertex = network.vertex();
            let max_load = service.max_load().map_or(UNLIMITED, |max_load| max_load.get().into());
            network.arc(vertex, sink, max_load.saturating_sub(kept), 0);
            service_vertices.push(vertex);
        }

        let free = Costs { service_distance: 0, domain_distance: 0, moves: 0 };
        let mut arcs = Vec::new();
        for base in &self.bases {
            let vertex = network.vertex();
            let arc = |got| network.arc(source, vertex, 1, turn(base.base, got));
            arcs.push((0..base.wanted).map(arc).collect::<Vec<_>>());
            self.add_base(&mut network, vertex, &service_vertices, base, free);
        }
        network.send(source, sink);
        arcs.iter().map(|arcs| arcs.iter().filter(|&&arc| network.flow(arc) > 0).count()).collect()
    }

    /// Connects each service to the sink through its domains. Returns the vertex of each service.
    fn add_loads(
        &self,
        network: &mut Network,
        sink: usize,
        bands: &Bands,
        costs: Costs,
    ) -> Vec<usize> {
        let kept_loads = self.kept_loads();
        // For each service, the vertex of its smallest domain so far.
        let mut parents = vec![sink; kept_loads.len()];
        for level in Level::ALL {
            for (domain, &band) in self.topology.domains(level).iter().zip(bands.domains(level)) {
                let members = self.topology.members(domain);
                let kept = members.iter().map(|member| kept_loads[member.index()]).sum();
                let load = Load { band, kept, maximum: None, cost: costs.domain_distance };
                let vertex = load.add_below(network, parents[members[0].index()]);
                for member in members {
                    parents[member.index()] = vertex;
                }
            }
        }

        let mut vertices = Vec::new();
        for (index, service) in self.topology.services().iter().enumerate() {
            let max_load = service.max_load().map(|max_load| max_load.get().into());
            let closed_at = self.closed_at.get(service.address()).map(|&load| load as u64);
            let load = Load {
                band: bands.services[index],
                kept: kept_loads[index],
                maximum: max_load.into_iter().chain(closed_at).min(),
                cost: costs.service_distance,
            };
            vertices.push(load.add_below(network, parents[index]));
        }
        vertices
    }

    /// Connects the vertex of a base to each open service, through its vertices in the domains.
    fn add_base(
        &self,
        network: &mut Network,
        base_vertex: usize,
        service_vertices: &[usize],
        base: &BaseTask<'_>,
        costs: Costs,
    ) -> Vec<Placement> {
        let kept = indices(self.topology, base.kept.iter().copied());
        let mut domain_vertices = BTreeMap::new();
        let mut placements = Vec::new();
        for &service in self.open.iter().filter(|_| base.wanted > 0) {
            let is_own = base.holders.contains(&service);
            if !is_own && domains::is_closed(self.service(service)) {
                continue;
            }
            let mut parent = base_vertex;
            for level in Level::ALL {
                let domain = self.domain(level, service);
                parent = *domain_vertices.entry((level, domain)).or_insert_with(|| {
                    let vertex = network.vertex();
                    let first = self.count_in(&kept, level, domain) + 1;
                    for replica in first..=self.cap(base, level, service).min(first + base.wanted) {
                        let price =
                            self.bare.get(&level).map_or(0, |&cap| replica.saturating_sub(cap));
                        network.arc(parent, vertex, 1, EXCESS_COST * price as i128);
                    }
                    vertex
                });
            }
            let cost = if is_own { 0 } else { costs.moves };
            let arc = network.arc(parent, service_vertices[service.index()], 1, cost);
            placements.push(Placement { service, arc });
        }
        placements
    }

    /// The maximum number of replicas of a base in the domain that contains `member` at a level.
    fn cap(&self, base: &BaseTask<'_>, level: Level, member: ServiceIndex) -> usize {
        let domain = self.domain(level, member);
        let had = self.count_in(&base.holders, level, domain);
        let mut smallest = (self.further_cap)(level, domain, had);
        for rule in Rule::ALL {
            let Some(cap) = self.caps.by(rule, level, self.service(member)) else { continue };
            let cap = if base.waived.contains(&rule) { cap.max(had) } else { cap };
            smallest = smallest.min(cap);
        }
        smallest
    }

    /// Whether an open service is above its maximum load, and above the load that it must keep.
    fn overloads(&self, after: &PrefixMapping) -> bool {
        let loads = judge::loads(after, self.topology);
        let mut open_loads = vec![0; loads.len()];
        for service in &self.open {
            open_loads[service.index()] = loads[service.index()];
        }
        judge::overload(&self.kept_loads(), &open_loads, self.topology) > 0
    }

    /// The number of replicas that each available service must keep.
    fn kept_loads(&self) -> Vec<u64> {
        let mut loads = vec![0; self.topology.services().len()];
        let names = self.bases.iter().flat_map(|base| &base.kept);
        for index in names.filter_map(|name| self.topology.find(name)) {
            if domains::is_available(self.service(index)) {
                loads[index.index()] += 1;
            }
        }
        loads
    }

    fn count_in(&self, services: &[ServiceIndex], level: Level, domain: usize) -> usize {
        services.iter().filter(|&&service| self.domain(level, service) == domain).count()
    }

    fn domain(&self, level: Level, service: ServiceIndex) -> usize {
        self.topology.domain_of(level, service).expect("a service of the topology")
    }

    fn service(&self, index: ServiceIndex) -> &'a Service {
        &self.topology.services()[index.index()]
    }
}

/// The known services among these names, each once.
fn indices<'n>(topology: &Topology, names: impl Iterator<Item = &'n str>) -> Vec<ServiceIndex> {
    let indices: BTreeSet<_> = names.filter_map(|name| topology.find(name)).collect();
    indices.into_iter().collect()
}

/// The load of a service or a domain.
struct Load {
    band: Band,
    /// The replicas that it has in any case. They are not part of the flow.
    kept: u64,
    maximum: Option<u64>,
    /// The cost of each replica by which it is outside its band.
    cost: i64,
}

impl Load {
    /// Adds a vertex for the load, and returns it. Parallel arcs of rising cost lead to `parent`.
    fn add_below(&self, network: &mut Network, parent: usize) -> usize {
        let Self { band, kept, maximum, cost } = *self;
        let cost = i128::from(cost);
        let vertex = network.vertex();
        let mut add_arc = |room: u64, cost: i128| {
            if room > 0 {
                network.arc(vertex, parent, room, cost);
            }
        };
        // Each replica up to the floor reduces the distance, and each one above the band adds to it.
        add_arc(band.floor.saturating_sub(kept), -cost);
        add_arc(band.ceil.saturating_sub(band.floor.max(kept)), 0);
        match maximum {
            None => add_arc(UNLIMITED, cost),
            Some(maximum) => {
                add_arc(maximum.saturating_sub(band.ceil.max(kept)), cost);
                add_arc(UNLIMITED, OVERLOAD_COST);
            }
        }
        vertex
    }
}
