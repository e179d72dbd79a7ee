//! Limited plans with weights, named caps and holds, each with its complete plan.

use std::num::NonZeroU16;

use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};

use super::{Case, Run, Size, run};

const NINE: &[Size] = &[Size::new(500, 9)];
const FIVE: &[Size] = &[Size::new(500, 5)];
const THREE: &[Size] = &[Size::new(50, 3)];

pub(super) const CASES: [Case; 10] = [
    Case::new("rebalance-limited-default-complete", NINE, |size| {
        with_default_caps(size, usize::MAX)
    }),
    Case::new("rebalance-limited-default", NINE, |size| with_default_caps(size, 1)),
    Case::new("rebalance-limited-thirds-complete", NINE, |size| {
        capped(size, [3, 3, 3], free(size))
    }),
    Case::new("rebalance-limited-thirds", NINE, |size| {
        capped(size, [3, 3, 3], free(size).max_moves_per_base(1))
    }),
    Case::new("rebalance-limited-named-caps-complete", FIVE, |size| {
        capped(size, [2, 2, 1], free(size))
    }),
    Case::new("rebalance-limited-named-caps", FIVE, |size| {
        capped(size, [2, 2, 1], free(size).max_moves(40_000))
    }),
    Case::new("rebalance-limited-held-complete", THREE, |size| capped(size, [2, 1, 3], held(size))),
    Case::new("rebalance-limited-held", THREE, |size| {
        capped(size, [2, 1, 3], held(size).max_moves(30_000))
    }),
    Case::new("rebalance-limited-loosely-complete", THREE, |size| {
        plan(size, sites(size), held(size))
    }),
    Case::new("rebalance-limited-loosely", THREE, |size| {
        plan(size, sites(size), held(size).max_moves(30_000))
    }),
];

/// Three sites of 5, 3 and 2 racks. Each host has 5 volumes.
fn sites(size: Size) -> Topology {
    let service = |index: usize| {
        let (rack, host) = (10 * index / size.services, index / 5);
        let part = usize::from(rack >= 5) + usize::from(rack >= 8);
        let location = format!("site{part}.rack{rack}.host{host}.disk{index}");
        Service::new(format!("host{host}:{index}"), location.parse().unwrap())
    };
    Topology::new((0..size.services).map(service)).unwrap()
}

fn free(size: Size) -> RebalanceOptions {
    RebalanceOptions::new(size.rules().cluster_level())
}

fn held(size: Size) -> RebalanceOptions {
    free(size).hold(["site2.rack8"]).drain(["site0.rack1"])
}

/// The sites, with weights from 1 to 20 for their services.
fn weighted(size: Size) -> Topology {
    let weights = (0..20).map(|step| NonZeroU16::new(1 + step * 7 % 20).unwrap()).cycle();
    let even = sites(size);
    let with_weight = |(service, weight): (&Service, _)| service.clone().with_weight(weight);
    Topology::new(even.services().iter().zip(weights).map(with_weight)).unwrap()
}

/// The sites get caps, and the services weights.
fn capped(size: Size, caps: [u16; 3], options: RebalanceOptions) -> Run {
    let caps = caps.map(|cap| NonZeroU16::new(cap).unwrap());
    let caps = ["site0", "site1", "site2"].into_iter().zip(caps);
    plan(size, weighted(size).with_at_most(caps).unwrap(), options)
}

/// The services get weights. All bases are valid, so only the loads need moves.
fn with_default_caps(size: Size, max_moves_per_base: usize) -> Run {
    let rules = Rules::new(size.replicas).unwrap();
    let first = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&sites(size), Digits::MAX, &first).unwrap();
    let topology = weighted(size);
    let options = RebalanceOptions::new(rules).max_moves_per_base(max_moves_per_base);
    run(move || mapping.rebalance(&topology, &options).unwrap())
}

fn plan(size: Size, topology: Topology, options: RebalanceOptions) -> Run {
    let mapping =
        PrefixMapping::bootstrap(&sites(size), Digits::MAX, &BootstrapOptions::new(size.rules()))
            .unwrap();
    run(move || mapping.rebalance(&topology, &options).unwrap())
}
