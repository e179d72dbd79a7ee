//! Random clusters of up to 12 services, each with a mapping of 16 bases that needs a rebalance.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{BootstrapOptions, Level, MinDist, PrefixMapping, Rules, Service, Tolerance, Topology};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::select;

use crate::bands;
use crate::notation::{self, digits};

#[derive(Debug, Clone)]
pub(super) struct Case {
    pub(super) topology: Topology,
    pub(super) mapping: PrefixMapping,
    pub(super) rules: Rules,
    pub(super) tolerance: Tolerance,
    pub(super) held: Vec<String>,
}

/// A base that gets other services after the bootstrap.
#[derive(Debug, Clone)]
struct ChangedRow {
    base: usize,
    services: BTreeSet<usize>,
}

/// The address of a service. An index that is too large wraps around.
fn address(services: &[Service], index: usize) -> String {
    services[index % services.len()].address().to_owned()
}

fn services() -> impl Strategy<Value = Vec<Service>> {
    let location = (0..3_u8, 0..2_u8, 0..3_u8, 0..3_u8)
        .prop_map(|(site, rack, host, volume)| format!("s{site}.r{rack}.h{host}.v{volume}"));
    let weight = select(&[1_u16, 1, 1, 2, 5][..]);
    let is_drained = prop::bool::weighted(0.12);

    vec((location, weight, is_drained), 3..13).prop_map(|drawn| {
        let mut services = Vec::new();
        for (index, (location, weight, is_drained)) in drawn.into_iter().enumerate() {
            let service = Service::new(format!("a{index}"), location.parse().unwrap());
            let service = service.with_weight(weight.try_into().unwrap());
            services.push(if is_drained { service.with_score(0) } else { service });
        }
        services
    })
}

fn rules() -> impl Strategy<Value = Rules> {
    let min_dist = select(&[MinDist::VOLUME, MinDist::HOST][..]);
    let level = prop::option::weighted(0.7, select(&Level::ALL[..]));
    let capped_level = select(&[Level::Site, Level::Rack, Level::Host][..]);
    let at_most = prop::option::weighted(0.25, (capped_level, 1..4_u16));

    (2..6_u16, min_dist, level, at_most).prop_map(|(replicas, min_dist, level, at_most)| {
        let rules = notation::rules(replicas, min_dist.get());
        let rules = match level {
            Some(level) => rules.level(level),
            None => rules.cluster_level(),
        };
        match at_most {
            Some((level, cap)) => rules.at_most(level, cap).unwrap(),
            None => rules,
        }
    })
}

fn changed_rows() -> impl Strategy<Value = Vec<ChangedRow>> {
    let row = (0..16_usize, btree_set(0..12_usize, 1..6))
        .prop_map(|(base, services)| ChangedRow { base, services });
    prop_oneof![Just(Vec::new()), vec(row, 0..12)]
}

/// A bootstrap without the last `new_count` services, and with some changed rows. `None` if the
/// other services can't satisfy the rules.
fn old_mapping(
    services: &[Service],
    rules: Rules,
    new_count: usize,
    changed_rows: &[ChangedRow],
) -> Option<PrefixMapping> {
    let old_services = &services[..services.len().saturating_sub(new_count)];
    // At the time of the bootstrap, no service is drained.
    let available = old_services.iter().map(|service| service.clone().with_score(50));
    let topology = Topology::new(available).ok()?;
    let options = BootstrapOptions::new(rules);
    let mut mapping = PrefixMapping::bootstrap(&topology, digits(1), &options).ok()?;

    for row in changed_rows {
        let names = row.services.iter().map(|&index| address(services, index));
        mapping.assign_services(digits(1).base(row.base)?, names.unique()).ok()?;
    }
    Some(mapping)
}

/// Cases whose rules can be satisfied, with up to `max_held` held services.
pub(super) fn cases(max_held: usize) -> impl Strategy<Value = Case> {
    let new_count = 0..5_usize;
    let tolerance = select(&["0", "0", "20%"][..]);
    let held = vec(0..12_usize, 0..=max_held);

    (services(), rules(), new_count, changed_rows(), tolerance, held).prop_filter_map(
        "unsatisfiable",
        |(services, rules, new_count, changed_rows, tolerance, held)| {
            let mapping = old_mapping(&services, rules, new_count, &changed_rows)?;
            if !bands::is_satisfiable(&services, rules) {
                return None;
            }
            let held = held.into_iter().map(|index| address(&services, index)).collect();
            let topology = Topology::new(services).ok()?;
            Some(Case { topology, mapping, rules, tolerance: tolerance.parse().ok()?, held })
        },
    )
}
