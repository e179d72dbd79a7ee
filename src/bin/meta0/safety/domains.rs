//! The loss of one named domain. If the loss of some site harms bases, that of another may harm
//! none, and a plan should keep it so.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;

use meta0::{DomainsLost, Harm, Level, Rules, Topology, WorstLosses, WorstOptions};

use crate::input::Placement;
use crate::topology::with_up;

/// The loss of each domain of a level. Services that are down count as up.
fn losses((mapping, cluster): Placement<'_>, level: Level, harm: Harm) -> WorstLosses {
    let options = WorstOptions::new(level, 1).harm(harm).examples(cluster.domains(level).len());
    mapping.worst_losses(&with_up(cluster, cluster.by_location()), &options)
}

/// The names of the domains of a level that have replicas, and whose loss harms no base.
pub(crate) fn dispensable(placement: Placement<'_>, level: Level, harm: Harm) -> BTreeSet<String> {
    let (mapping, cluster) = placement;
    if cluster.domains(level).len() < 2 {
        return BTreeSet::new();
    }
    let losses = losses(placement, level, harm);
    let harmless = losses.best().iter().take_while(|loss| loss.hurt() == 0);
    let mut names: BTreeSet<_> = harmless.flat_map(DomainsLost::domains).collect();
    if !names.is_empty() {
        let used = mapping.count_bases_by_service().filter(|&(_, bases)| bases > 0);
        let domain = |(name, _)| cluster.domain_of(level, cluster.find(name)?);
        let used = used.filter_map(domain).map(|at| cluster.domains(level)[at].name());
        names = used.filter(|name| *name != "-" && names.contains(name)).collect();
    }
    names.into_iter().map(str::to_owned).collect()
}

/// The domains of a level whose loss harms bases after a plan, and none before. Each has the number
/// of these bases, and the worst comes first.
pub(crate) fn newly_vital(
    [before, after]: [Placement<'_>; 2],
    level: Level,
    harm: Harm,
) -> Vec<(String, u32)> {
    let dispensable = dispensable(before, level, harm);
    if dispensable.is_empty() {
        return Vec::new();
    }
    let losses = losses(after, level, harm);
    let harmful = losses.worst().iter().take_while(|loss| loss.hurt() > 0);
    let named = harmful.filter_map(|loss| Some((loss.domains().next()?.to_owned(), loss.hurt())));
    named.filter(|(name, _)| dispensable.contains(name)).collect()
}

/// The cluster with caps under which the loss of one of these domains harms no base. A domain gets
/// none if the rules, a domain around it or its few services already ensure this.
pub(crate) fn with_caps(
    cluster: &Topology,
    rules: Rules,
    harm: Harm,
    domains: &BTreeSet<String>,
) -> Topology {
    let needed = if harm == Harm::Dead { 1 } else { rules.quorum() };
    let Some(cap) = NonZeroU16::new(rules.replicas() - needed) else { return cluster.clone() };
    let mut caps: BTreeMap<_, _> = cluster.at_most().collect();
    for level in Level::ALL.into_iter().take_while(|&level| rules.cap(level) > cap.get()) {
        for domain in cluster.domains(level).iter().filter(|it| domains.contains(it.name())) {
            let name = domain.name();
            let mut around = name.match_indices('.').map(|(at, _)| &name[..at]).chain([name]);
            let is_capped = around.any(|it| caps.get(it).is_some_and(|&other| other <= cap));
            if !is_capped && domain.members().len() > cap.get().into() {
                caps.insert(name, cap);
            }
        }
    }
    cluster.with_at_most(caps).expect("these are domains of the cluster")
}
