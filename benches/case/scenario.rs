//! A story of 50 rounds: services are lost and come back, one after another.

use meta0::Service;
use meta0::questions::{Round, Scenario};

use super::{Case, Size, run};
use crate::fixture;

/// Clusters that keep their rules without one of their services.
const CLUSTERS: &[Size] = &[Size::new(96, 3), Size::new(1000, 3)];

pub(super) const CASES: [Case; 1] = [Case::new("scenario-50-rounds", CLUSTERS, |size| {
    let topology = fixture::cluster(size.services);
    let addresses = topology.services().iter().map(Service::address).step_by(3);
    let rounds: Vec<_> = addresses
        .flat_map(|it| [Round::new().lose([it]), Round::new().bring_back([it])])
        .map(Round::rebalance)
        .take(50)
        .collect();
    let start = Scenario::new(topology, size.mapping(), size.rules());
    run(move || {
        let mut story = start.clone();
        for round in &rounds {
            assert!(story.play(round).unwrap().is_minimal());
        }
        story
    })
})];
