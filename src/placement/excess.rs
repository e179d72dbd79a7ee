//! The replicas that a mapping has above the default caps.

use super::in_force::RulesInForce;
use super::share::Shares;
use crate::cluster::{Level, Topology};
use crate::mapping::{PrefixMapping, distinct, with_rows};
use crate::util::MappingIndex;

/// How far the bases of a mapping exceed the [priced caps](RulesInForce::priced_caps).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Excess {
    /// The k-th replica above the cap of a domain counts k times.
    pub(crate) total: u64,
    /// The number of bases above a cap.
    pub(crate) bases: u64,
    /// By level: the most replicas that a base has in a domain.
    pub(crate) most: [u16; 4],
}

impl Excess {
    /// Counts the replicas on all known services.
    pub(crate) fn new(mapping: &PrefixMapping, topology: &Topology, rules: RulesInForce) -> Self {
        let (mapping, places) = mapping.located(topology);
        let mut excess = Self::default();
        let mut is_above = vec![false; mapping.num_bases()];
        for (level, cap) in rules.priced_caps() {
            let domain_of = |&place| Some(topology.domain_at(level, topology.index_at(place)?));
            let domains: Vec<_> = places.iter().map(domain_of).collect();
            let (total, most) =
                with_rows!(mapping, rows => count(rows, &domains, cap, &mut is_above));
            excess.total += total;
            excess.most[level.index()] = most;
        }
        excess.bases = is_above.into_iter().map(u64::from).sum();
        excess
    }
}

/// The excess above one cap, and the most replicas that a row has in a domain. `domains` is by name.
fn count<'a>(
    rows: impl Iterator<Item = &'a [MappingIndex]>,
    domains: &[Option<usize>],
    cap: u16,
    is_above: &mut [bool],
) -> (u64, u16) {
    let (mut total, mut most) = (0, 0);
    let mut counts = vec![0_u16; domains.iter().flatten().max().map_or(0, |last| last + 1)];
    let domain_of = |name: MappingIndex| domains.get(name.index()).copied().flatten();
    for (row, is_above) in rows.zip(is_above) {
        for domain in distinct(row).filter_map(domain_of) {
            counts[domain] += 1;
            total += u64::from(counts[domain].saturating_sub(cap));
            most = most.max(counts[domain]);
            *is_above |= counts[domain] > cap;
        }
        for domain in row.iter().copied().filter_map(domain_of) {
            counts[domain] = 0;
        }
    }
    (total, most)
}

impl RulesInForce {
    /// Like [`RulesInForce::reaching`], for a mapping that spreads its bases as evenly as some shares allow.
    pub(crate) fn reaching_shares(self, shares: impl FnOnce() -> Option<Shares>) -> Self {
        let Some(shares) = self.has_prices().then(shares).flatten() else { return self };
        let most = |level| shares.even_caps(level, self.to_rules()).into_iter().max().unwrap_or(1);
        self.reaching(Level::ALL.map(most))
    }
}
