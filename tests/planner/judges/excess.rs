//! The fewest replicas that have to exceed the caps of the bare cluster. It knows no shares.
//!
//! Each replica flows from its base through a site, a rack, a host and a volume to a service. In a domain,
//! it is free up to the bare cap. With three replicas, each one above the cap 1 exposes one base.

use itertools::Itertools;
use meta0::{Base, Level, PrefixMapping, Rules, Service, Topology};

use super::flow::Network;
use crate::domains;

/// The replicas above the bare caps of sites, racks and hosts.
pub(crate) type Excess = [usize; 3];

/// The cost of the first replica above a bare cap, by level. Each further one costs more.
const COSTS: [i64; 4] = [1 << 36, 1 << 20, 1, 0];

/// The excess of a mapping on known services.
pub(crate) fn of_mapping(mapping: &PrefixMapping, topology: &Topology, bare: Rules) -> Excess {
    let row = |names: meta0::parts::ServicesOf<'_>| {
        names.map(|name| domains::find(topology, name).unwrap()).collect_vec()
    };
    of_rows(&mapping.iter().map(|(_, names)| row(names)).collect_vec(), bare)
}

fn of_rows(rows: &[Vec<&Service>], bare: Rules) -> Excess {
    [Level::Site, Level::Rack, Level::Host].map(|level| {
        let groups = rows.iter().flat_map(|row| domains::group(row, level));
        groups.map(|members| members.len().saturating_sub(domains::cap(bare, level))).sum()
    })
}

/// What a plan may do.
pub(crate) struct Freedom<'a> {
    /// The caps that no base may exceed.
    pub(crate) in_force: Rules,
    pub(crate) bare: Rules,
    /// The services that may get replicas.
    pub(crate) open: Vec<&'a Service>,
    /// Whether a replica has to stay on its service.
    pub(crate) stays: &'a dyn Fn(Base, &str) -> bool,
}

/// The least excess after any plan. `None` if the replicas don't fit.
pub(crate) fn least(
    mapping: &PrefixMapping,
    topology: &Topology,
    freedom: &Freedom<'_>,
) -> Option<Excess> {
    let (rows, unplaced) = place(mapping, topology, freedom);
    (unplaced == 0).then(|| of_rows(&rows, freedom.bare))
}

/// The fewest replicas that any plan leaves without a place.
pub(crate) fn unplaced(
    mapping: &PrefixMapping,
    topology: &Topology,
    freedom: &Freedom<'_>,
) -> usize {
    place(mapping, topology, freedom).1
}

/// The rows with as many replicas as fit, at the least excess, and the number of the other replicas.
fn place<'a>(
    mapping: &PrefixMapping,
    topology: &'a Topology,
    freedom: &Freedom<'a>,
) -> (Vec<Vec<&'a Service>>, usize) {
    let staying = |(base, names): (Base, meta0::parts::ServicesOf<'_>)| {
        let names = names.filter(|name| (freedom.stays)(base, name));
        names.map(|name| domains::find(topology, name).unwrap()).collect_vec()
    };
    let mut rows = mapping.iter().map(staying).collect_vec();

    let mut graph =
        Graph { network: Network::default(), freedom, services: Vec::new(), arcs: Vec::new() };
    let [source, sink] = [(); 2].map(|()| graph.network.vertex());
    for service in &freedom.open {
        let load = rows.iter().filter(|row| row.contains(service)).count() as u64;
        let max_load = service.max_load().map_or(u32::MAX, std::num::NonZeroU32::get);
        let vertex = graph.network.vertex();
        graph.network.arc(vertex, sink, u64::from(max_load).saturating_sub(load), 0);
        graph.services.push(vertex);
    }
    let mut wanted = 0;
    for (base, row) in rows.iter().enumerate() {
        let lacking = u64::from(freedom.in_force.replicas()) - row.len() as u64;
        let vertex = graph.network.vertex();
        graph.network.arc(source, vertex, lacking, 0);
        graph.add_domains(vertex, &freedom.open, &Level::ALL, (base, row));
        wanted += lacking;
    }

    let unplaced = wanted - graph.network.send(source, sink);
    for (arc, base, service) in graph.arcs {
        if graph.network.flow(arc) > 0 {
            rows[base].push(freedom.open[service]);
        }
    }
    (rows, unplaced.try_into().unwrap())
}

struct Graph<'a> {
    network: Network,
    freedom: &'a Freedom<'a>,
    /// The vertex of each open service.
    services: Vec<usize>,
    /// The arcs that place a replica, each with the indices of its base and its service.
    arcs: Vec<(usize, usize, usize)>,
}

impl Graph<'_> {
    /// Adds the ways of one base from a vertex to some services. `row` has its replicas that stay.
    fn add_domains(
        &mut self,
        from: usize,
        services: &[&Service],
        levels: &[Level],
        (base, row): (usize, &[&Service]),
    ) {
        let Some((&level, finer)) = levels.split_first() else {
            for index in self.freedom.open.iter().positions(|open| services.contains(open)) {
                let arc = self.network.arc(from, self.services[index], 1, 0);
                self.arcs.push((arc, base, index));
            }
            return;
        };
        for members in domains::group(services, level) {
            let vertex = self.network.vertex();
            let staying = domains::count_near(row, members[0], level);
            for replicas in staying + 1..=domains::cap(self.freedom.in_force, level) {
                let above = replicas.saturating_sub(domains::cap(self.freedom.bare, level));
                self.network.arc(
                    from,
                    vertex,
                    1,
                    COSTS[level.index()] * i64::try_from(above).unwrap(),
                );
            }
            self.add_domains(vertex, &members, finer, (base, row));
        }
    }
}
