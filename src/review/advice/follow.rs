//! Stores advice in a rules file.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use super::Advice;
use crate::cluster::LoadLevel;
use crate::cluster::Topology;
use crate::files::{Caps, Degradation, RulesFile, add_names};
use crate::mapping::Naming;
use crate::review::Setting;

impl RulesFile {
    /// Stores the settings of advice in these rules, so that later plans keep them. The
    /// [module](crate::review) has an example.
    ///
    /// Returns the settings that no rules file can have: another operation, limits on moves, and
    /// changes of the cluster. If there are none, the same wish gives the plan of the advice with
    /// the new rules. Otherwise, the review of the advice has its
    /// [wish](crate::review::Review::wish) and its limits.
    #[must_use = "the other settings are part of the advice too"]
    pub fn follow(&mut self, advice: &Advice) -> Vec<Setting> {
        let mut others = Vec::new();
        for setting in &advice.proposal.settings {
            match setting {
                Setting::Rebalance(drained) => {
                    add_names(&mut self.drained, drained.clone());
                    others.push(setting.clone());
                }
                Setting::Hold(names) => add_names(&mut self.held, names.clone()),
                Setting::NoHold => self.held.clear(),
                Setting::Drain(names) => add_names(&mut self.drained, names.clone()),
                Setting::AtMost(levels, domains) => {
                    let mut caps = self.at_most.take().unwrap_or_default();
                    // The file can have a domain under another name, whose cap would still count.
                    if !domains.is_empty() {
                        let named = advice.review.topology.at_most();
                        caps.domains =
                            named.map(|(name, cap)| (name.to_owned(), Some(cap))).collect();
                    }
                    caps.levels.extend(levels);
                    self.at_most = Caps::default().followed_by(caps);
                }
                Setting::Spread(spread) => self.spread = Some(*spread),
                Setting::MinDist(min_dist) => self.min_dist = Some(*min_dist),
                Setting::ClusterLevel => self.level = Some(LoadLevel::Cluster),
                Setting::Degradation(lost) => self.degradation = Some(Degradation::Domains(*lost)),
                Setting::Replicas(replicas) => self.replicas = Some(*replicas),
                Setting::MaxLoad(load) => self.raise_max_loads(*load, &advice.review.topology),
                Setting::Open(loads) => self.max_load.extend(loads.clone()),
                Setting::MaxMoves(_)
                | Setting::MaxMovesPerBase(_)
                | Setting::NoLimit
                | Setting::Only(_)
                | Setting::Optimal
                | Setting::Unlock
                | Setting::UnlockScore(_)
                | Setting::Add(_) => others.push(setting.clone()),
            }
        }
        others
    }

    /// Raises all lower maximum loads to `load`. `raised` is the topology that has them already.
    fn raise_max_loads(&mut self, load: u64, raised: &Topology) {
        let Some(load) = NonZeroU32::new(load.try_into().unwrap_or(u32::MAX)) else { return };
        for max_load in self.max_load.values_mut() {
            *max_load = load.max(*max_load);
        }
        if self.max_load.contains_key("*") {
            return;
        }

        // The other maximums are in the list of services, so the rules have to override them.
        let naming = Naming { cluster: raised, mapping: None };
        let mut named = BTreeSet::new();
        for name in self.max_load.keys() {
            if let Ok(services) = naming.services_named(name) {
                named.extend(services);
            }
        }
        for index in raised.by_location().iter().filter(|index| !named.contains(*index)) {
            let service = raised.at(*index);
            if service.max_load() == Some(load) && !service.is_imagined() {
                self.max_load.insert(service.address().to_owned(), load);
            }
        }
    }
}
