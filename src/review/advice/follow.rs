//! Stores advice in a rules file.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use super::Advice;
use crate::cluster::Topology;
use crate::files::{Degradation, RulesFile};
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
                    add_names(&mut self.drained, drained);
                    others.push(setting.clone());
                }
                Setting::Hold(names) => add_names(&mut self.held, names),
                Setting::NoHold => self.held.clear(),
                Setting::Drain(names) => add_names(&mut self.drained, names),
                Setting::AtMost(levels, domains) => {
                    let caps = self.at_most.get_or_insert_default();
                    caps.extend(levels);
                    caps.retain(|_, cap| cap.is_some());
                    // The file can have a domain under another name, whose cap would still count.
                    if !domains.is_empty() {
                        let named = advice.review.topology.at_most();
                        self.at_most_in = named.map(|(name, cap)| (name.to_owned(), cap)).collect();
                    }
                }
                Setting::Spread(spread) => self.spread = Some(*spread),
                Setting::MinDist(min_dist) => self.min_dist = Some(*min_dist),
                Setting::ClusterLevel => {
                    self.level = None;
                    self.cluster_level = true;
                }
                Setting::Degradation(lost) => self.degradation = Some(Degradation::Domains(*lost)),
                Setting::Replicas(replicas) => self.replicas = Some(*replicas),
                Setting::MaxLoad(load) => self.raise_max_loads(*load, &advice.review.topology),
                Setting::MaxMoves(_)
                | Setting::MaxMovesPerBase(_)
                | Setting::NoLimit
                | Setting::Only(_)
                | Setting::Optimal
                | Setting::DropTolerance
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

fn add_names(names: &mut Vec<String>, more: &[String]) {
    for name in more {
        if !names.contains(name) {
            names.push(name.clone());
        }
    }
}
