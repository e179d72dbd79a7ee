//! Other rules: what they cost and buy, and what it takes to outlive a loss.

use meta0::files::Setup;
use meta0::review::Wish;
use meta0::{Level, RebalanceOptions};

use super::{Case, Size, run};
use crate::fixture;

/// Clusters with room for more replicas.
const CLUSTERS: &[Size] = &[Size::new(96, 3), Size::new(1000, 3)];

pub(super) const CASES: [Case; 2] = [
    Case::new("compare-rules", CLUSTERS, |size| {
        let (topology, mapping) = (fixture::cluster(size.services), size.mapping());
        let more = size.rules().with_replicas(size.replicas + 2).unwrap();
        let setup =
            |rules| Setup::new(topology.clone(), mapping.clone(), RebalanceOptions::new(rules));
        let [from, to] = [size.rules(), more].map(setup);
        let new = to.review(&Wish::rebalance()).unwrap();
        run(move || from.compare(&new).unwrap())
    }),
    // Two replicas of a base may be on one site, where one is to be.
    Case::new("outlive-a-site", CLUSTERS, |size| {
        let (topology, mapping) = (fixture::cluster(size.services), size.mapping());
        let options = RebalanceOptions::new(size.rules());
        run(move || mapping.ways_to_outlive(&topology, Level::Site, 1, &options).unwrap())
    }),
];
