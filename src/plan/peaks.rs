//! The loads while a plan runs.

use super::Plan;
use crate::cluster::{ServiceIndex, Topology};
use crate::util::PlanIndex;

/// The loads of a service or a disk during a plan.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Loads {
    pub(crate) before: u64,
    /// The highest one before the plan or after any wave.
    pub(crate) worst: u64,
    /// The highest one if it gets all copies of a wave before it gives any replica away.
    pub(crate) peak: u64,
    pub(crate) after: u64,
}

impl Plan {
    /// The loads of each service. `before` has them before the plan.
    pub(crate) fn service_loads(&self, topology: &Topology, before: &[u32]) -> Vec<Loads> {
        self.group_loads(topology, before.iter().map(|&load| load.into()), |index| {
            Some(index.index())
        })
    }

    /// The loads of some groups of services. `before` has them before the plan.
    pub(super) fn group_loads(
        &self,
        topology: &Topology,
        before: impl Iterator<Item = u64>,
        group_of: impl Fn(ServiceIndex) -> Option<usize>,
    ) -> Vec<Loads> {
        let start = |load| Loads { before: load, worst: load, peak: load, after: load };
        let mut all: Vec<_> = before.map(start).collect();
        let groups: Vec<_> = self.names.iter().map(|name| group_of(topology.find(name)?)).collect();
        let group = |name: PlanIndex| groups.get(name.index()).copied().flatten();

        for wave in 0..self.ends.len() {
            let changes = &self.changes[self.wave_range(wave)];
            let receivers = changes.iter().filter_map(|change| group(change.to));
            for receiver in receivers.clone() {
                let loads = &mut all[receiver];
                loads.after += 1;
                loads.peak = loads.peak.max(loads.after);
            }
            for sender in changes.iter().filter_map(|change| group(change.from)) {
                all[sender].after = all[sender].after.saturating_sub(1);
            }
            for receiver in receivers {
                let loads = &mut all[receiver];
                loads.worst = loads.worst.max(loads.after);
            }
        }
        all
    }
}
