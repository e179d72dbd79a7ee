//! The highest loads while a plan runs.

use std::collections::BTreeMap;

use super::Plan;
use super::urgency::most_urgent_first;
use crate::cluster::Topology;
use crate::mapping::{PrefixMapping, RawChange};

impl Plan {
    /// The highest load of each service that gets fuller than before, if the urgent changes of each
    /// wave come first. The mapping must name the services as the plan does.
    pub(crate) fn peak_loads(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Vec<(&str, usize)> {
        let before: BTreeMap<_, _> = mapping.count_bases_by_service().collect();
        let names = self.names.iter().map(|name| &**name);
        let mut loads: Vec<_> =
            names.clone().map(|name| before.get(name).copied().unwrap_or(0)).collect();
        let mut peaks = vec![0; loads.len()];

        let urgencies = self.urgencies_of_outage(&self.changes, mapping, topology);
        for wave in 0..self.ends.len() {
            let range = self.wave_range(wave);
            for index in most_urgent_first(&urgencies[range.clone()]) {
                let RawChange { from, to, .. } = self.changes[range.start + index];
                if let Some(load) = loads.get_mut(from.index()) {
                    *load = load.saturating_sub(1);
                }
                if let Some(load) = loads.get_mut(to.index()) {
                    *load += 1;
                    peaks[to.index()] = peaks[to.index()].max(*load);
                }
            }
        }
        let has_risen =
            |(name, peak): &(&str, usize)| *peak > before.get(name).copied().unwrap_or(0);
        names.zip(peaks).filter(has_risen).collect()
    }
}
