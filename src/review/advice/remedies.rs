//! The settings that may end an error. None of them is planned yet.

use std::collections::{BTreeMap, BTreeSet};

use super::refusal::ReviewError;
use crate::cluster::{Level, MinDist, Rules, ServiceIndex, Topology};
use crate::operations::{DecommissionError, ReplaceError};
use crate::placement::{Addition, Remedy, Room, Unsatisfiable};
use crate::planner::RebalanceError;
use crate::review::Setting;
use crate::review::case::Case;
use crate::review::findings::has_level;

/// The maximum number of domains that advice holds.
const MAX_HOLDS: usize = 4;

/// Advice adds at most as many services as a cluster has, or this many to a smaller one.
const FEW_SERVICES: usize = 64;

impl Case<'_> {
    /// The alternatives that may end an error. Those that keep the rules come first.
    pub(super) fn remedies(&self, error: &ReviewError) -> Vec<Vec<Setting>> {
        let mut remedies = Vec::new();
        if let ReviewError::Operation(error) = error {
            remedies = match error {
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
            };
        }
        if self.wish.keeps_tolerance {
            remedies.push(vec![Setting::DropTolerance]);
        }
        remedies
    }

    fn to_satisfy_rules(&self, proof: &Unsatisfiable) -> Vec<Vec<Setting>> {
        let mut remedies = singles(self.unlockings());
        if self.wish.is_bootstrap() && !self.options.hold.is_empty() {
            remedies.push(vec![Setting::NoHold]);
        }
        remedies.extend(singles(self.holds()));
        remedies.extend(singles(proof.max_load.map(Setting::MaxLoad)));
        remedies.extend(looser_rules(&self.open_topology(), self.options.rules));
        remedies.extend(singles(self.additions(proof)));
        remedies
    }

    /// The services to unlock: the new ones of a replacement, all with the score 0, or the put-locked
    /// ones. OpenIO registers a new service as locked, so this is the most likely remedy.
    fn unlockings(&self) -> Vec<Setting> {
        let topology = &*self.topology;
        let excepted = [self.leaving(), self.options.hold.clone()].concat();
        let closed = BTreeSet::from_iter(self.select(&excepted));
        let locked_among = |services: &[ServiceIndex]| {
            let open = services.iter().filter(|service| !closed.contains(service));
            let open = open.map(|&service| topology.at(service));
            let locked = open.filter(|service| service.is_up() && !service.is_available());
            let names: Vec<_> = locked.map(|service| service.address().to_owned()).collect();
            (!names.is_empty()).then_some(Setting::UnlockScore(names))
        };
        let mut unlockings = Vec::from_iter(locked_among(&self.select(self.wish.joining())));
        unlockings.extend(locked_among(topology.by_location()));
        let is_put_locked =
            |service| topology.at(service).is_put_locked() && !closed.contains(&service);
        let has_put_locked = topology.by_location().iter().copied().any(is_put_locked);
        unlockings.extend(has_put_locked.then_some(Setting::Unlock));
        unlockings.dedup();
        unlockings
    }

    /// Holds of more and more domains that are down, and then of the unlisted services too.
    fn holds(&self) -> Vec<Setting> {
        // These operations leave the replicas of such services alone anyway.
        if self.wish.moves_nothing_else() || self.wish.is_bootstrap() {
            return Vec::new();
        }
        let named = [self.leaving(), self.options.hold.clone()].concat();
        let mut unlisted: Vec<_> = self.mapping.names().map(str::to_owned).collect();
        unlisted.retain(|name| self.topology.find(name).is_none() && !named.contains(name));
        let down = self.down_domains(Level::Volume);
        let most = down.len().min(MAX_HOLDS);
        let mut holds: Vec<_> = (1..=most).map(|count| down[..count].to_vec()).collect();
        if !unlisted.is_empty() {
            holds.extend((0..=most).map(|count| [&down[..count], &unlisted].concat()));
        }
        holds.into_iter().map(Setting::Hold).collect()
    }

    /// New services. Those that keep the cluster as safe as it is come first, and then those that
    /// give each replica its own host. The fewest that the rules need come last.
    fn additions(&self, proof: &Unsatisfiable) -> Vec<Setting> {
        let mut cases = Vec::from_iter(self.keeping_tolerance(self.exposure()).ok());
        if has_level(&self.topology, Level::Host) {
            for case in &mut cases {
                case.keep_hosts_apart();
            }
            let mut apart = self.clone();
            apart.keep_hosts_apart();
            cases.push(apart);
        }
        if !self.wish.keeps_tolerance {
            cases.push(self.clone());
        }
        let needed = |case: Case<'_>| {
            let topology = case.open_topology();
            match proof.max_load {
                Some(_) => {
                    topology.additions_for_loads(case.options.rules, self.mapping.num_bases())
                }
                None => topology.additions(case.options.rules),
            }
        };
        let most = self.topology.services().len().max(FEW_SERVICES);
        let mut all: Vec<_> = cases.into_iter().map(needed).collect();
        all.retain(|additions| (1..=most).contains(&Addition::total(additions)));
        all.dedup();
        all.into_iter().map(Setting::Add).collect()
    }

    fn keep_hosts_apart(&mut self) {
        let rules = &mut self.options.rules;
        *rules = rules.at_most(Level::Host, 1).expect("a cap of 1 is valid");
    }

    /// What may give a freed replica a place. Each rule is loosened by one step.
    fn more_room(&self) -> Vec<Setting> {
        let rules = self.options.rules;
        let mut settings = self.unlockings();
        if self.wish.is_decommission() {
            settings.extend(self.as_rebalance());
        } else {
            settings.push(Setting::Only(false));
        }
        settings.extend(rules.is_spread().then_some(Setting::Spread(false)));
        let mut caps = self.caps();
        if let Setting::AtMost(levels, domains) = &mut caps {
            for cap in levels.values_mut().chain(domains.values_mut()) {
                *cap = cap.saturating_add(1);
            }
        }
        settings.extend((caps != self.caps()).then_some(caps));
        settings.extend(MinDist::new(rules.get_min_dist().get() - 1).map(Setting::MinDist));
        settings.extend(rules.get_degradation().checked_sub(1).map(Setting::Degradation));
        settings.extend(self.successors());
        settings
    }

    /// New hosts in the racks of the leaving services. A replica that kept the rules on its old host
    /// keeps them there too.
    fn successors(&self) -> Option<Setting> {
        let topology = &*self.topology;
        let mut hosts_by_rack = BTreeMap::<_, BTreeSet<_>>::new();
        for service in self.select(self.wish.leaving()) {
            let hosts = hosts_by_rack.entry(topology.domain_at(Level::Rack, service)).or_default();
            hosts.insert(topology.domain_at(Level::Host, service));
        }
        let most = usize::from(self.options.rules.cap(Level::Rack));
        let addition = |(rack, hosts): (usize, BTreeSet<_>)| {
            Addition::hosts(hosts.len().min(most), topology.domains(Level::Rack)[rack].name())
        };
        let additions: Vec<_> = hosts_by_rack.into_iter().map(addition).collect();
        (!additions.is_empty()).then_some(Setting::Add(additions))
    }
}

/// Each setting as an alternative of its own.
fn singles(settings: impl IntoIterator<Item = Setting>) -> Vec<Vec<Setting>> {
    settings.into_iter().map(|setting| vec![setting]).collect()
}

/// The caps that are just loose enough for a cluster. Fewer replicas are left out, since a plan
/// would then delete copies.
fn looser_rules(topology: &Topology, rules: Rules) -> Vec<Vec<Setting>> {
    if topology.can_keep(rules) {
        return Vec::new();
    }
    let setting = |remedy| match remedy {
        Remedy::AtMost { level, cap } => {
            Some(Setting::caps(rules.at_most(level, cap).ok()?, topology))
        }
        Remedy::AtMostIn { domain, cap } => Some(Setting::caps_and(rules, topology, &domain, cap)),
        Remedy::MinDist(min_dist) => Some(Setting::MinDist(min_dist)),
        Remedy::Degradation(lost) => Some(Setting::Degradation(lost)),
        Remedy::Replicas(_) | Remedy::Services(_) => None,
    };
    let mut all = Vec::from_iter(uneven_caps(topology, rules));
    all.extend(singles(topology.higher_caps(rules).into_iter().filter_map(setting)));
    all
}

/// Caps that keep the promise of a degradation whose own cap is rounded down too far: some domains
/// share the rest of the division.
fn uneven_caps(topology: &Topology, rules: Rules) -> Option<Vec<Setting>> {
    let level = rules.get_level();
    let cap = rules.degradation_cap()?;
    let loose = rules.degradation(0).ok()?;
    let room = Room::new(topology, loose);
    let mut rest = rules.replicas() - rules.quorum() - cap * rules.get_degradation();
    let mut caps = topology.named_caps().clone();
    for (place, domain) in topology.domains(level).iter().enumerate() {
        // A domain without a name can't have a cap of its own.
        if domain.name() == "-" {
            return None;
        }
        let more = rest.min(u16::try_from(room.of(level, place)).ok()?.saturating_sub(cap));
        let own = (cap + more).min(topology.caps(loose, level)(place));
        caps.insert(domain.name().into(), own.try_into().ok()?);
        rest -= more;
    }
    let capped = topology.clone().with_named_caps(caps);
    capped.can_keep(loose).then(|| vec![Setting::Degradation(0), Setting::caps(rules, &capped)])
}
