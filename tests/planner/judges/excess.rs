//! The replicas above the default caps.

use itertools::Itertools;
use meta0::{PrefixMapping, Topology};

use crate::bands::BareCaps;
use crate::domains;

/// The k-th replica of a base above the cap of a domain counts k times. Unknown services are in no domain.
pub(crate) fn of_mapping(mapping: &PrefixMapping, topology: &Topology, bare: &BareCaps) -> usize {
    let mut excess = 0;
    for (_, names) in mapping {
        let row = names.filter_map(|name| domains::find(topology, name));
        let row = row.unique_by(|service| service.address()).collect_vec();
        for (&level, &cap) in bare {
            for members in domains::group(&row, level) {
                excess += (1..=members.len().saturating_sub(cap)).sum::<usize>();
            }
        }
    }
    excess
}
