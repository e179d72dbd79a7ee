//! Losses: what a rack's does, the worst ones of a level, and restarts.

use meta0::Level;
use meta0::questions::{LossOptions, WorstOptions};

use super::{Case, Run, SIZES, Size, run};
use crate::fixture;

/// One search is enough to time its steps.
const LARGE: &[Size] = &[Size::new(1000, 3)];

pub(super) const CASES: [Case; 6] = [
    Case::new("lose-any-1", SIZES, |size| worst(size, 1)),
    // Half a million pairs at 1,000 services.
    Case::new("lose-any-2", SIZES, |size| worst(size, 2)),
    Case::new("lose-any-3", LARGE, |size| worst(size, 3)),
    Case::new("lose-any-4-hosts", LARGE, |size| {
        let (topology, mapping) = (fixture::cluster(size.services), size.mapping());
        run(move || mapping.worst_losses(&topology, &WorstOptions::new(Level::Host, 4)))
    }),
    Case::new("lose-host", SIZES, |size| {
        let (topology, mapping) = (fixture::cluster(size.services), size.mapping());
        let services = topology.select("site0.rack0.host0");
        let options = LossOptions::new(size.rules()).tolerance("1".parse().unwrap());
        run(move || mapping.lose(&topology, &services, &options).unwrap())
    }),
    Case::new("lose-restart", SIZES, |size| {
        let (topology, mapping) = (fixture::cluster(size.services), size.mapping());
        run(move || mapping.rolling_restart(&topology, topology.by_location(), Level::Host))
    }),
];

/// The worst losses of so many volumes, which are as many as there are services.
fn worst(size: Size, count: usize) -> Run {
    let (topology, mapping) = (fixture::cluster(size.services), size.mapping());
    let options = WorstOptions::new(Level::Volume, count);
    run(move || mapping.worst_losses(&topology, &options))
}
