//! Small clusters with unequal racks. Few bases can make a given move there, so searches are long.

use meta0::{
    BootstrapOptions, Digits, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
};

use super::{Case, Run, Size, run};

const NINE: &[Size] = &[Size::new(9, 5)];
const EIGHT: &[Size] = &[Size::new(8, 3)];

const SIX_RACKS: &str = "a.r0.h0 a.r1.h0 a.r1.h1 a.r2.h0 b.r0.h0 b.r0.h1 b.r1.h0 b.r1.h1 b.r2.h0";
const FIVE_RACKS: &str = "a.r0.h0 a.r0.h1 a.r1.h0 b.r0.h0 b.r1.h0 b.r1.h1 c.r0.h0 c.r0.h1";

pub(super) const CASES: [Case; 6] = [
    Case::new("rebalance-unequal-exact", NINE, |size| more_replicas(size, "0")),
    Case::new("rebalance-unequal-tolerance", NINE, |size| more_replicas(size, "10%")),
    Case::new("rebalance-limited-series-end-complete", EIGHT, |size| series_end(size, None)),
    Case::new("rebalance-limited-series-end", EIGHT, |size| series_end(size, Some(8_000))),
    Case::new("rebalance-limited-no-room", EIGHT, |size| {
        let topology = hosts(FIVE_RACKS);
        let mapping = bootstrap(&topology, size.rules());
        let rules = size.rules().at_most(Level::Site, 1).unwrap();
        let options = RebalanceOptions::new(rules).hold(["c"]).max_moves_per_base(1);
        run(move || mapping.rebalance(&topology, &options).unwrap())
    }),
    Case::new("lose-rack-steps", EIGHT, |size| {
        let topology = hosts(FIVE_RACKS);
        let mapping = bootstrap(&topology, size.rules());
        let topology = topology.with_down_named(["a.r0"]).unwrap();
        let plan = mapping.rebalance(&topology, &RebalanceOptions::new(size.rules())).unwrap();
        run(move || plan.bases_without_steps(&mapping, &topology).unwrap())
    }),
];

/// A service on each of these hosts.
fn hosts(names: &str) -> Topology {
    let service = |name| Service::new(name, format!("{name}.d0").parse().unwrap());
    Topology::new(names.split(' ').map(service)).unwrap()
}

fn bootstrap(topology: &Topology, rules: Rules) -> PrefixMapping {
    PrefixMapping::bootstrap(topology, Digits::MAX, &BootstrapOptions::new(rules)).unwrap()
}

/// Bases with three replicas get more, each in a rack of its own.
fn more_replicas(size: Size, tolerance: &str) -> Run {
    let topology = hosts(SIX_RACKS);
    let mapping = bootstrap(&topology, size.rules().with_replicas(3).unwrap());
    let rules = size.rules().at_most(Level::Rack, 1).unwrap();
    let options = RebalanceOptions::new(rules).tolerance(tolerance.parse().unwrap());
    run(move || mapping.rebalance(&topology, &options).unwrap())
}

/// The plan after a series of limited plans that drain one host while another is held.
fn series_end(size: Size, max_moves: Option<usize>) -> Run {
    let topology = hosts(FIVE_RACKS);
    let rules = size.rules().at_most(Level::Rack, 1).unwrap().cluster_level();
    let mut mapping = bootstrap(&topology, rules);
    let mut options = RebalanceOptions::new(rules).drain(["b.r1.h0"]).hold(["c.r0.h0"]);
    for _ in 0..5 {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(8_000)).unwrap();
        mapping = mapping.apply(&plan).unwrap();
    }
    if let Some(moves) = max_moves {
        options = options.max_moves(moves);
    }
    run(move || mapping.rebalance(&topology, &options).unwrap())
}
