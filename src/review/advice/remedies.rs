//! The settings that may end an error. None of them is planned yet.

use std::collections::{BTreeMap, BTreeSet};

use super::refusal::ReviewError;
use crate::cluster::{Level, MinDist, Rules, Service, Topology};
use crate::impact::Harm;
use crate::operations::{BootstrapError, DecommissionError, ReplaceError};
use crate::placement::{Addition, Remedy, Unsatisfiable};
use crate::planner::RebalanceError;
use crate::review::Setting;
use crate::review::case::Case;

/// The maximum number of domains that advice holds.
const MAX_HOLDS: usize = 4;

/// For maximum loads, advice adds at most as many services as a cluster has, or this many to a
/// smaller one.
const FEW_SERVICES: usize = 64;

impl Case<'_> {
    /// The alternatives that may end an error. Those that keep the rules come first.
    pub(super) fn remedies(&self, error: &ReviewError) -> Vec<Vec<Setting>> {
        match error {
            ReviewError::Operation(error) => self.operation_remedies(error),
            ReviewError::NotReady(BootstrapError::NotReady { services, .. }) => {
                let drain = Setting::Drain(self.whole_domains(services));
                singles(self.unlockings().into_iter().chain([drain]))
            }
            ReviewError::NotReady(_) | ReviewError::Input(_) => Vec::new(),
        }
    }

    fn operation_remedies(&self, error: &ReplaceError) -> Vec<Vec<Setting>> {
        match error {
            ReplaceError::Rebalance(RebalanceError::Unsatisfiable(proof))
            | ReplaceError::Decommission(DecommissionError::Unsatisfiable(proof)) => {
                self.to_satisfy_rules(proof)
            }
            ReplaceError::Decommission(DecommissionError::NowhereToGo { .. }) => {
                singles(self.more_room())
            }
            ReplaceError::Decommission(DecommissionError::Stranded { .. }) => {
                singles([Setting::Optimal])
            }
            ReplaceError::Closed { .. } => singles(self.unlockings()),
            _ => Vec::new(),
        }
    }

    fn to_satisfy_rules(&self, proof: &Unsatisfiable) -> Vec<Vec<Setting>> {
        let mut remedies = singles(self.unlockings());
        if self.wish.is_bootstrap() && !self.options.hold.is_empty() {
            remedies.push(vec![Setting::NoHold]);
        }
        remedies.extend(singles(self.holds()));
        if let Some(load) = proof.max_load.filter(|_| self.has_stated_max_loads()) {
            remedies.push(vec![Setting::MaxLoad(load)]);
        }
        remedies.extend(singles(self.grown_caps()));
        remedies.extend(looser_rules(&self.usable_topology(), self.options.rules));
        remedies.extend(singles(self.additions()));
        remedies
    }

    /// The topology whose available services can hold replicas. A closed one gets none in a bootstrap.
    fn usable_topology(&self) -> Topology {
        let open = self.open_topology();
        if self.wish.is_bootstrap() { open.drained(&Vec::from_iter(open.closed())) } else { open }
    }

    /// The named caps in their proportions, if the rules have more replicas than the mapping.
    fn grown_caps(&self) -> Option<Setting> {
        let rules = self.options.rules;
        let old_replicas = self.mapping.width().try_into().ok()?;
        let grown = self.usable_topology().with_grown_caps(old_replicas, rules.replicas())?;
        if grown.can_keep(rules) { Setting::named_caps(&self.topology, &grown) } else { None }
    }

    /// The services to unlock: the new ones of a replacement, all with the score 0, or the
    /// put-locked ones. OpenIO registers a new service as locked, so this is the most likely
    /// remedy.
    fn unlockings(&self) -> Vec<Setting> {
        let topology = &*self.topology;
        // These services get no replicas, even if they are unlocked.
        let closed = BTreeSet::from_iter(self.select(&self.leaving_or_held()));
        let joining = self.select(self.wish.joining());

        let mut unlockings = Vec::new();
        for services in [joining.as_slice(), topology.by_location()] {
            let open = services.iter().filter(|service| !closed.contains(service));
            let names = locked_addresses(open.map(|&service| topology.at(service)));
            if !names.is_empty() {
                unlockings.push(Setting::UnlockScore(names));
            }
        }
        if topology.put_locked().any(|service| !closed.contains(&service)) {
            unlockings.push(Setting::Unlock);
        }
        // The new services may be the only locked services.
        unlockings.dedup();
        unlockings
    }

    /// Holds of more and more domains that are down, and then of the unlisted services too.
    fn holds(&self) -> Vec<Setting> {
        // These operations leave the replicas of such services alone anyway.
        if self.wish.moves_nothing_else() || self.wish.is_bootstrap() {
            return Vec::new();
        }
        let named = self.leaving_or_held();
        let mut unlisted: Vec<_> = self.mapping.names().map(str::to_owned).collect();
        unlisted.retain(|name| self.topology.find(name).is_none() && !named.contains(name));

        let down = self.down_domains(Level::Volume);
        let max_domains = down.len().min(MAX_HOLDS);
        let mut holds: Vec<_> = (1..=max_domains).map(|count| down[..count].to_vec()).collect();
        if !unlisted.is_empty() {
            holds.extend((0..=max_domains).map(|count| [&down[..count], &unlisted].concat()));
        }
        holds.into_iter().map(Setting::Hold).collect()
    }

    /// New services. Those that keep the cluster as safe as it is come first, and then those that
    /// give each replica its own host. Those that only satisfy the rules come last.
    fn additions(&self) -> Vec<Setting> {
        let size = self.topology.services().len().max(FEW_SERVICES);
        let mut alternatives = Vec::new();
        for case in self.cases_for_additions() {
            let topology = case.usable_topology();
            let rules = case.options.rules;
            // Under caps, each lacking replica can need a domain as large as the cluster.
            let lacking = Addition::total(&topology.additions(rules));
            if lacking > size {
                continue;
            }
            let max_services = size * (1 + lacking);
            for additions in topology.placements(rules, self.mapping.digits()) {
                let has_fitting_size = (1..=max_services).contains(&Addition::total(&additions));
                let setting = Setting::Add(additions);
                if has_fitting_size && !alternatives.contains(&setting) {
                    alternatives.push(setting);
                }
            }
        }
        alternatives
    }

    /// The cases whose rules new services could satisfy, the safest first.
    fn cases_for_additions(&self) -> Vec<Self> {
        let has_hosts = self.topology.has_level(Level::Host);
        let mut cases = Vec::new();
        if let Some(mut tolerant) = self.as_tolerant_as_now() {
            if has_hosts {
                tolerant.keep_hosts_apart();
            }
            cases.push(tolerant);
        }
        if has_hosts {
            let mut apart = self.clone();
            apart.keep_hosts_apart();
            cases.push(apart);
        }
        cases.push(self.clone());
        cases
    }

    /// The same case with caps that keep all harmless losses harmless. `None` if the rules have too
    /// few replicas for this.
    fn as_tolerant_as_now(&self) -> Option<Self> {
        let mut rules = self.in_force(self.options.rules).to_rules();
        let mut topology = (*self.topology).clone();
        for harm in Harm::ALL {
            for level in Level::ALL {
                (rules, topology) =
                    self.exposure().keeping_harmless(&topology, rules, level, harm).ok()?;
            }
        }
        let options = self.options.clone().rules(rules);
        Some(Self { options, topology: topology.into(), ..self.clone() })
    }

    fn keep_hosts_apart(&mut self) {
        let rules = &mut self.options.rules;
        *rules = rules.with_cap(Level::Host, 1);
    }

    /// What may give a freed replica a place. Each rule is loosened by one step.
    fn more_room(&self) -> Vec<Setting> {
        let mut settings = self.unlockings();
        // Moves of other replicas can make room.
        if !self.wish.is_decommission() {
            settings.push(Setting::Only(false));
        } else if let Some(rebalance) = self.as_rebalance() {
            settings.push(rebalance);
        }

        let rules = self.options.rules;
        if rules.is_spread() {
            settings.push(Setting::Spread(false));
        }
        if let Some(caps) = self.caps_plus_one() {
            settings.push(caps);
        }
        if let Some(min_dist) = MinDist::new(rules.get_min_dist().get() - 1) {
            settings.push(Setting::MinDist(min_dist));
        }
        if let Some(degradation) = rules.get_degradation().checked_sub(1) {
            settings.push(Setting::Degradation(degradation));
        }

        if let Some(hosts) = self.successors() {
            settings.push(hosts);
        }
        settings
    }

    /// All stated caps that limit a base, each raised by 1. `None` if there are none.
    fn caps_plus_one(&self) -> Option<Setting> {
        let rules = self.options.rules;
        let raised = |cap: u16| (cap < rules.replicas()).then(|| cap + 1);
        let of_level = |level| Some((level, Some(raised(rules.get_at_most(level)?)?)));
        let levels: BTreeMap<_, _> =
            Rules::CAPPED_LEVELS.into_iter().filter_map(of_level).collect();
        let named = self.topology.at_most();
        let domains: BTreeMap<_, _> =
            named.filter_map(|(name, cap)| Some((name.to_owned(), raised(cap.get())?))).collect();
        (!levels.is_empty() || !domains.is_empty()).then_some(Setting::AtMost(levels, domains))
    }

    /// New hosts in the racks of the leaving services. A replica that kept the rules on its old
    /// host keeps them there too.
    fn successors(&self) -> Option<Setting> {
        let leaving = self.select(self.wish.leaving());
        let additions = self.topology.successors(&leaving, self.options.rules);
        (!additions.is_empty()).then_some(Setting::Add(additions))
    }
}

/// The addresses of the services that are up, but have the score 0.
fn locked_addresses<'a>(services: impl Iterator<Item = &'a Service>) -> Vec<String> {
    let locked = services.filter(|service| service.is_up() && !service.is_available());
    locked.map(|service| service.address().to_owned()).collect()
}

/// Each setting as an alternative of its own.
fn singles(settings: impl IntoIterator<Item = Setting>) -> Vec<Vec<Setting>> {
    settings.into_iter().map(|setting| vec![setting]).collect()
}

/// The caps that are just loose enough for a cluster. Fewer replicas are left out, since a plan
/// would then delete copies.
fn looser_rules(topology: &Topology, rules: Rules) -> Vec<Vec<Setting>> {
    let mut alternatives = Vec::new();
    if topology.can_keep(rules) {
        return alternatives;
    }
    for remedy in topology.higher_caps(rules) {
        let setting = match remedy {
            Remedy::AtMost { level, cap } => Setting::level_caps([(level, Some(cap))]),
            Remedy::AtMostIn { domain, cap } => {
                Setting::AtMost(BTreeMap::new(), [(domain, cap)].into())
            }
            Remedy::MinDist(min_dist) => Setting::MinDist(min_dist),
            Remedy::Degradation(lost) => Setting::Degradation(lost),
            Remedy::Replicas(_) | Remedy::Services(_) => continue,
        };
        alternatives.push(vec![setting]);
    }
    alternatives
}
