//! Chooses the service that sends the copy of each change.
//!
//! A service that leaves sends its own file, since any other file could replace a whole one by a
//! damaged one. If no such service is up, the peers in the site of the receiver come first: traffic
//! between sites is slow or paid. The copies are divided evenly among these peers. Waves, steps and
//! runs use the same choice.

use super::Plan;
use crate::cluster::{Level, Topology};
use crate::mapping::{PrefixMapping, RawChange};
use crate::util::{Lists, PlanIndex, distinct_sorted};

/// The maximum number of passes of [`balance`]. Later passes gain little.
const PASSES: usize = 8;

/// The service that sends the copy of each change.
#[derive(Debug, Clone, Default)]
pub(super) struct Senders {
    /// The sender of each change, as an index into `names`. If nothing is copied, this is the
    /// service that leaves. `None` if no such service is up.
    pub(super) by_change: Vec<Option<u32>>,
    pub(super) names: Vec<Box<str>>,
}

impl Senders {
    /// Each change is sent by the service that loses the replica.
    pub(super) fn leaving(plan: &Plan, changes: &[RawChange<PlanIndex>]) -> Self {
        let from = |change: &RawChange<PlanIndex>| {
            change.from.is_some().then(|| to_u32(change.from.index()))
        };
        Self { by_change: changes.iter().map(from).collect(), names: plan.names.clone() }
    }

    /// Divides the changes evenly among their candidates.
    pub(super) fn balanced(Candidates { by_change, names }: Candidates<'_>) -> Self {
        let by_change = balance(&by_change, names.len());
        Self { by_change, names: names.into_iter().map(Box::from).collect() }
    }
}

/// The services that may send each change: the service that leaves, if it is up. Otherwise the peers
/// that are up, and of these only the ones in the site of the receiver, if there are any.
pub(super) struct Candidates<'a> {
    /// Indices into `names`.
    by_change: Lists<u32>,
    names: Vec<&'a str>,
}

impl<'a> Candidates<'a> {
    /// The changes must ascend by base. `mapping` is the one before the plan, and has the names of
    /// the plan. Without `sites`, all services count as one site.
    pub(super) fn new(
        plan: &'a Plan,
        changes: &[RawChange<PlanIndex>],
        mapping: &'a PrefixMapping,
        is_up: impl Fn(&str) -> bool,
        sites: Option<&Topology>,
    ) -> Self {
        let names = distinct_sorted(mapping.names().chain(plan.names.iter().map(|it| &**it)));
        let is_up: Vec<bool> = names.iter().map(|name| is_up(name)).collect();
        let site_of = |name: &&str| sites?.domain_of(Level::Site, sites?.find(name)?);
        let sites: Vec<_> = names.iter().map(site_of).collect();
        let place = |name: &str| to_u32(names.partition_point(|other| *other < name));
        let mapping_places: Vec<_> = mapping.names().map(place).collect();
        let plan_places: Vec<_> = plan.names.iter().map(|name| place(name)).collect();
        let (mut by_change, mut row) = (Lists::default(), Vec::new());
        for same in changes.chunk_by(|a, b| a.base == b.base) {
            row.clear();
            if mapping.digits() == plan.digits {
                let names = mapping.row(same[0].base.into()).iter();
                row.extend(names.map(|name| mapping_places[name.index()]));
            }
            for change in same {
                let [from, to] = [change.from, change.to].map(|it| plan_places.get(it.index()));
                // A mapping with service IDs can name a service twice, and lose one of the two names.
                if let Some(at) = row.iter().position(|name| Some(name) == from) {
                    row.remove(at);
                }
                let receiver = to.filter(|_| plan.has_copies);
                let is_leaver_up = from.is_some_and(|&it| is_up[it as usize]);
                let others = if receiver.is_some() && !is_leaver_up { &row[..] } else { &[] };
                let peers = from.into_iter().chain(others).copied();
                let peers = peers.filter(|&peer| is_up[peer as usize]);
                let site = receiver.and_then(|&receiver| sites[receiver as usize]);
                let is_near = |&peer: &u32| site.is_none() || sites[peer as usize] == site;
                if peers.clone().any(|peer| is_near(&peer)) {
                    by_change.push(peers.filter(is_near));
                } else {
                    by_change.push(peers);
                }
                row.extend(to);
            }
        }
        Self { by_change, names }
    }

    /// The candidates among the services that are up in a topology.
    pub(super) fn in_cluster(
        plan: &'a Plan,
        changes: &[RawChange<PlanIndex>],
        mapping: &'a PrefixMapping,
        topology: &Topology,
    ) -> Self {
        let is_up = |name: &str| topology.find(name).is_some_and(|it| topology.at(it).is_up());
        Self::new(plan, changes, mapping, is_up, Some(topology))
    }
}

impl Plan {
    /// The number of moves whose file comes from another site than that of the receiver.
    ///
    /// The file comes from the service that leaves. If no such service is up, it comes from the site
    /// of the receiver if a peer there is up. A run transfers each file twice from this service.
    /// `mapping` is the one that the plan is for.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("{}.r.{name}.d", &name[..1]).parse().unwrap());
    /// let cluster = Topology::new(["a1", "a2", "b1"].map(service))?;
    /// let old = PrefixMapping::from_json(r#"{"00AF": ["a1", "b1"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"00AF": ["a2", "b1"]}"#, Digits::MAX)?;
    ///
    /// let plan = old.diff(&new)?;
    /// assert_eq!(plan.cross_site_copies(&old, &cluster), 0);
    /// assert_eq!(plan.cross_site_copies(&old, &cluster.with_up("a1", false)?), 1);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn cross_site_copies(&self, mapping: &PrefixMapping, topology: &Topology) -> usize {
        if topology.domains(Level::Site).len() < 2
            || !self.has_copies
            || mapping.digits() != self.digits
        {
            return 0;
        }
        // The site of each known service, and whether the service is up.
        let sites = |names: &[Box<str>]| -> Vec<_> {
            let services = topology.locate(names).into_iter().map(|it| topology.index_at(it));
            services
                .map(|it| Some((topology.domain_at(Level::Site, it?), topology.at(it?).is_up())))
                .collect()
        };
        let mapping = mapping.renamed(&self.aliases);
        let (old, new) = (sites(mapping.boxed_names()), sites(&self.names));
        let if_up = |it: Option<&Option<(usize, bool)>>| (*it?).filter(|it| it.1).map(|it| it.0);
        let (mut changes, mut senders, mut crossing) = (self.changes.clone(), Vec::new(), 0);
        changes.sort_by_key(|change| change.base);
        for same in changes.chunk_by(|a, b| a.base == b.base) {
            senders.clear();
            let row = mapping.cells(same[0].base.into()).iter();
            senders.extend(row.filter_map(|name| if_up(old.get(name.index()))));
            // A missing or dead base starts empty, without any copy.
            if senders.is_empty() {
                continue;
            }
            for change in same {
                let (from, to) = (if_up(new.get(change.from.index())), new.get(change.to.index()));
                if let Some(Some((site, _))) = to {
                    let is_far = !senders.is_empty() && !senders.contains(site);
                    crossing += usize::from(from.map_or(is_far, |from| from != *site));
                }
                if let Some(at) = senders.iter().position(|&site| Some(site) == from) {
                    senders.swap_remove(at);
                }
                senders.extend(if_up(to));
            }
        }
        crossing
    }
}

/// Chooses one service from each list: the first of those that were chosen least often. The first
/// pass is greedy, and later passes revise its choices.
fn balance(choices: &Lists<u32>, services: usize) -> Vec<Option<u32>> {
    let (mut chosen, mut loads) = (vec![None::<u32>; choices.len()], vec![0_usize; services]);
    for _ in 0..PASSES {
        let busy = loads.iter().filter(|&&load| load > 0).count();
        let mean = loads.iter().sum::<usize>().div_ceil(busy.max(1));
        let mut is_changed = false;
        for (at, chosen) in chosen.iter_mut().enumerate() {
            let load = |service: u32| loads[service as usize];
            let least = choices.get(at).iter().copied().min_by_key(|&service| load(service));
            // Above the mean, even a swap that only shifts the excess to another service is useful:
            // that service may be able to shift it further.
            let is_better = |&least: &u32| {
                chosen.is_none_or(|it| load(least) + usize::from(load(it) <= mean) < load(it))
            };
            if let Some(least) = least.filter(is_better) {
                loads[least as usize] += 1;
                chosen.replace(least).into_iter().for_each(|old| loads[old as usize] -= 1);
                is_changed = true;
            }
        }
        if !is_changed {
            break;
        }
    }
    chosen
}

fn to_u32(place: usize) -> u32 {
    u32::try_from(place).expect("a plan and a mapping have fewer than 2^32 names")
}
