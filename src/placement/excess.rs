//! The replicas that a mapping has above the default caps.

use super::in_force::RulesInForce;
use super::share::Shares;
use crate::cluster::{Level, Topology};
use crate::mapping::{PrefixMapping, distinct};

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
        let domains_of_names = |level| {
            let domain_of = |&place| Some(topology.domain_at(level, topology.index_at(place)?));
            places.iter().map(domain_of).collect::<Vec<_>>()
        };
        let levels: Vec<_> =
            rules.priced_caps().map(|(level, cap)| (level, cap, domains_of_names(level))).collect();

        let mut excess = Self::default();
        let mut domains = Vec::new();
        for row in mapping.rows() {
            let total_before = excess.total;
            for (level, cap, by_name) in &levels {
                domains.clear();
                for domain in distinct(row).filter_map(|name| by_name[name.index()]) {
                    domains.push(domain);
                    let count =
                        domains.iter().map(|&other| u16::from(other == domain)).sum::<u16>();
                    excess.total += u64::from(count.saturating_sub(*cap));
                    excess.most[level.index()] = excess.most[level.index()].max(count);
                }
            }
            excess.bases += u64::from(excess.total > total_before);
        }
        excess
    }
}

impl RulesInForce {
    /// Like [`RulesInForce::reaching`], for a mapping that spreads its bases as evenly as some shares allow.
    pub(crate) fn reaching_shares(self, shares: impl FnOnce() -> Option<Shares>) -> Self {
        let Some(shares) = self.has_prices().then(shares).flatten() else { return self };
        let most = |level| shares.even_caps(level, self.to_rules()).into_iter().max().unwrap_or(1);
        self.reaching(Level::ALL.map(most))
    }
}
