//! The highest loads while a plan runs.

use std::collections::BTreeMap;

use super::Plan;
use crate::mapping::PrefixMapping;

impl Plan {
    /// The highest load of each service that gets fuller than before, if it gets all copies of a wave
    /// before it gives any replica away. The mapping must name the services as the plan does.
    pub(crate) fn peak_loads(&self, mapping: &PrefixMapping) -> Vec<(&str, usize)> {
        let before: BTreeMap<_, _> = mapping.count_bases_by_service().collect();
        let names = self.names.iter().map(|name| &**name);
        let mut loads: Vec<_> =
            names.clone().map(|name| before.get(name).copied().unwrap_or(0)).collect();
        let mut peaks = vec![0; loads.len()];

        for wave in 0..self.ends.len() {
            let changes = &self.changes[self.wave_range(wave)];
            for receiver in changes.iter().map(|change| change.to.index()) {
                if let Some(load) = loads.get_mut(receiver) {
                    *load += 1;
                    peaks[receiver] = peaks[receiver].max(*load);
                }
            }
            for change in changes {
                if let Some(load) = loads.get_mut(change.from.index()) {
                    *load = load.saturating_sub(1);
                }
            }
        }
        let has_risen =
            |(name, peak): &(&str, usize)| *peak > before.get(name).copied().unwrap_or(0);
        names.zip(peaks).filter(has_risen).collect()
    }
}
