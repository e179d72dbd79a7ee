//! Chooses the service that sends the copy of each change.
//!
//! The candidates follow the rule of [`crosses_sites`], which also says what counts as a site. The
//! copies are divided evenly among them. Waves, steps and runs use the same choice.

use std::iter;

use super::Plan;
use crate::cluster::Topology;
use crate::mapping::{PrefixMapping, RawChange};
use crate::placement::crosses_sites;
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
    /// Divides the changes evenly among their candidates.
    pub(super) fn balanced(candidates: Candidates<'_>) -> Self {
        let by_change = balance(&candidates.by_change, candidates.names.len());
        Self { by_change, names: candidates.names.into_iter().map(Box::from).collect() }
    }

    /// The name of the sender of a change. `None` if it has none, or no senders were chosen.
    pub(super) fn name(&self, change: usize) -> Option<&str> {
        let sender = self.by_change.get(change).copied().flatten()?;
        Some(&self.names[sender as usize])
    }
}

/// The services that may send each change: the service that leaves, if it is up. Otherwise the
/// peers that are up, and of these only the ones in the site of the receiver, if there are any.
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
        let names = distinct_sorted(mapping.names().chain(plan.names.iter().map(|name| &**name)));
        let services = Services::new(&names, is_up, sites);
        let index_of = |name: &str| to_u32(names.partition_point(|other| *other < name));
        let of_mapping: Vec<_> = mapping.names().map(index_of).collect();
        let of_plan: Vec<_> = plan.names.iter().map(|name| index_of(name)).collect();

        let mut by_change = Lists::default();
        // The services that hold the current base, as its changes are applied one by one.
        let mut row = Vec::new();
        for changes_of_base in changes.chunk_by(|a, b| a.base == b.base) {
            row.clear();
            if mapping.digits() == plan.digits {
                let cells = mapping.row(changes_of_base[0].base.into());
                row.extend(cells.iter().map(|name| of_mapping[name.index()]));
            }
            for change in changes_of_base {
                let leaver = of_plan.get(change.from.index()).copied();
                let receiver = of_plan.get(change.to.index()).copied();
                // A mapping with service IDs can name a service twice. Only one name leaves.
                if let Some(cell) = row.iter().position(|&service| Some(service) == leaver) {
                    row.remove(cell);
                }
                let copy_to = if plan.has_copies { receiver } else { None };
                services.push_candidates(&mut by_change, leaver, copy_to, &row);
                if let Some(receiver) = receiver {
                    row.push(receiver);
                }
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
        Self::new(plan, changes, mapping, |name| is_up_in(topology, name), Some(topology))
    }
}

/// Whether the topology has a service with this name, and the service is up.
pub(super) fn is_up_in(topology: &Topology, name: &str) -> bool {
    topology.find(name).is_some_and(|service| topology.at(service).is_up())
}

/// The state and the site of each name of [`Candidates`].
struct Services {
    is_up: Vec<bool>,
    /// `None` if the location of the service is unknown.
    sites: Vec<Option<usize>>,
}

impl Services {
    fn new(names: &[&str], is_up: impl Fn(&str) -> bool, topology: Option<&Topology>) -> Self {
        let site_of = |name: &&str| {
            let topology = topology?;
            topology.domain_of(topology.traffic_level(), topology.find(name)?)
        };
        Self {
            is_up: names.iter().map(|name| is_up(name)).collect(),
            sites: names.iter().map(site_of).collect(),
        }
    }

    /// Appends the list of the candidates for one change. `copy_to` is the service that needs a
    /// copy, and `peers` are the services that keep the base.
    fn push_candidates(
        &self,
        lists: &mut Lists<u32>,
        leaver: Option<u32>,
        copy_to: Option<u32>,
        peers: &[u32],
    ) {
        if let Some(leaver) = leaver
            && self.is_up[leaver as usize]
        {
            lists.push(iter::once(leaver));
            return;
        }
        let Some(receiver) = copy_to else {
            lists.push(iter::empty());
            return;
        };

        let live_peers = peers.iter().copied().filter(|&peer| self.is_up[peer as usize]);
        let site = self.sites[receiver as usize];
        let is_near = |&peer: &u32| site.is_none() || self.sites[peer as usize] == site;
        if live_peers.clone().any(|peer| is_near(&peer)) {
            lists.push(live_peers.filter(is_near));
        } else {
            lists.push(live_peers);
        }
    }
}

impl Plan {
    /// The number of moves whose file comes from another site than that of the receiver. In a cluster
    /// with one site, the [racks count as sites](Topology::traffic_level).
    ///
    /// The file comes from the service that leaves. If no such service is up, it comes from the
    /// site of the receiver if a peer there is up. A run transfers each file twice from this
    /// service, and often once more from any peer. `mapping` is the one that the plan is for.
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
    /// let plan = old.diff(&new, None)?;
    /// assert_eq!(plan.crossing_copies(&old, &cluster), 0);
    /// assert_eq!(plan.crossing_copies(&old, &cluster.with_up("a1", false)?), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn crossing_copies(&self, mapping: &PrefixMapping, topology: &Topology) -> usize {
        let has_several_sites = topology.domains(topology.traffic_level()).len() >= 2;
        if !has_several_sites || !self.has_copies || mapping.digits() != self.digits {
            return 0;
        }
        let mapping = mapping.renamed(&self.aliases);
        let mapping_sites = Sites::new(mapping.boxed_names(), topology);
        let plan_sites = Sites::new(&self.names, topology);
        let changes = self.changes_by_base();

        let mut copies = 0;
        let mut live_sites = Vec::new();
        for changes_of_base in changes.chunk_by(|a, b| a.base == b.base) {
            // A leaver that is up sends its own file, so the other replicas don't matter.
            if let [RawChange { from, to, .. }] = changes_of_base
                && let Some(site) = plan_sites.if_up(from.index())
            {
                let receiver = plan_sites.get(to.index());
                copies += usize::from(receiver.is_some_and(|receiver| receiver.site != site));
                continue;
            }
            let cells = mapping.cells(changes_of_base[0].base.into());
            live_sites.clear();
            live_sites.extend(cells.iter().filter_map(|name| mapping_sites.if_up(name.index())));
            // A missing or dead base starts empty, without any copy.
            if !live_sites.is_empty() {
                copies += cross_site_copies_of_base(changes_of_base, &plan_sites, &mut live_sites);
            }
        }
        copies
    }
}

/// The sites of the services in a list of names. An entry is `None` if the topology lacks the name.
struct Sites(Vec<Option<SitedService>>);

#[derive(Clone, Copy)]
struct SitedService {
    site: usize,
    is_up: bool,
}

impl Sites {
    fn new(names: &[Box<str>], topology: &Topology) -> Self {
        let service_at = |place| {
            let service = topology.index_at(place)?;
            let site = topology.domain_at(topology.traffic_level(), service);
            Some(SitedService { site, is_up: topology.at(service).is_up() })
        };
        Self(topology.locate(names).into_iter().map(service_at).collect())
    }

    /// The service with the name at this index. `None` for an unknown service, and for no service.
    fn get(&self, name: usize) -> Option<SitedService> {
        self.0.get(name).copied().flatten()
    }

    /// The site of the service with the name at this index, if the service is up.
    fn if_up(&self, name: usize) -> Option<usize> {
        let service = self.get(name)?;
        service.is_up.then_some(service.site)
    }
}

/// Counts the changes of one base whose file comes from another site. `live_sites` has the site of
/// each replica that is up, and follows the changes.
fn cross_site_copies_of_base(
    changes: &[RawChange<PlanIndex>],
    sites: &Sites,
    live_sites: &mut Vec<usize>,
) -> usize {
    let mut copies = 0;
    for change in changes {
        let leaver_site = sites.if_up(change.from.index());
        if let Some(receiver) = sites.get(change.to.index()) {
            let has_local_peer = || live_sites.contains(&receiver.site);
            if !live_sites.is_empty() && crosses_sites(leaver_site, receiver.site, has_local_peer) {
                copies += 1;
            }
        }

        if let Some(replica) = live_sites.iter().position(|&site| Some(site) == leaver_site) {
            live_sites.swap_remove(replica);
        }
        if let Some(site) = sites.if_up(change.to.index()) {
            live_sites.push(site);
        }
    }
    copies
}

/// Chooses one service from each list: the first of those that were chosen least often. The first
/// pass is greedy, and later passes revise its choices.
fn balance(candidates: &Lists<u32>, services: usize) -> Vec<Option<u32>> {
    let mut senders = vec![None::<u32>; candidates.len()];
    let mut loads = vec![0_usize; services];
    for _ in 0..PASSES {
        let busy_services = loads.iter().filter(|&&load| load > 0).count();
        let mean = loads.iter().sum::<usize>().div_ceil(busy_services.max(1));
        let mut is_changed = false;
        for (change, sender) in senders.iter_mut().enumerate() {
            let choices = candidates.get(change).iter().copied();
            let Some(best) = choices.min_by_key(|&service| loads[service as usize]) else {
                continue;
            };
            if let Some(current) = *sender {
                if !is_worth_handing_over(loads[current as usize], loads[best as usize], mean) {
                    continue;
                }
                loads[current as usize] -= 1;
            }
            loads[best as usize] += 1;
            *sender = Some(best);
            is_changed = true;
        }
        if !is_changed {
            break;
        }
    }
    senders
}

/// Whether a sender with `load` copies should give one of them to a service with `other_load`.
const fn is_worth_handing_over(load: usize, other_load: usize, mean: usize) -> bool {
    if load > mean {
        // It is useful even to shift the excess: the other service may be able to pass it on.
        other_load < load
    } else {
        other_load + 1 < load
    }
}

fn to_u32(index: usize) -> u32 {
    u32::try_from(index).expect("a plan and a mapping have fewer than 2^32 names")
}
