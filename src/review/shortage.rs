//! The places of new hardware, for replicas that the caps or the maximum loads leave no room for.
//!
//! A new site is opened only for replicas that no existing site may hold, and a new rack only for
//! those that no existing rack may hold. They are added first, since a domain of the usual size may
//! have room for the other replicas too. New hosts take the rest, and are dealt to the racks in turn.
//!
//! The safest place depends on the mapping, so callers plan each [placement](Topology::placements).

use std::collections::{BTreeSet, VecDeque};
use std::num::NonZeroU16;

use super::hardware::{Models, Purchase};
use crate::cluster::{Digits, Domain, Level, Rules, ServiceIndex, Topology};
use crate::placement::addition::{Addition, Crowd, SpareRoom};
use crate::placement::room::{Room, UNNAMED};

/// The maximum number of placements. Each costs a plan.
const MAX_PLACEMENTS: usize = 4;

impl Topology {
    /// Different places for new hardware with which all replicas fit under the caps and the maximum
    /// loads. If they fit already, the only placement is empty. There is no placement if a topology
    /// can't have so many services.
    pub(crate) fn placements(&self, rules: Rules, digits: Digits) -> Vec<Vec<Addition>> {
        let shortage = Shortage::new(self, rules, digits);
        if shortage.lacking == 0 {
            return vec![Vec::new()];
        }
        let racks = shortage.parents(Level::Host, None).into_iter().flatten();
        let firsts = racks.take(2 * MAX_PLACEMENTS).map(|rack| Some(self.members(rack)[0]));
        let mut purchases = Vec::new();
        for first in [None].into_iter().chain(firsts) {
            if purchases.len() < MAX_PLACEMENTS
                && let Some(purchase) = shortage.purchase(first)
                && !purchases.contains(&purchase)
            {
                purchases.push(purchase);
            }
        }
        purchases.iter().map(|purchase| purchase.additions(self)).collect()
    }

    /// A new host in the same rack for each host of some services.
    pub(crate) fn successors(&self, services: &[ServiceIndex], rules: Rules) -> Vec<Addition> {
        let models = Models::new(self, rules);
        let hosts: BTreeSet<_> =
            services.iter().map(|&service| self.domain_at(Level::Host, service)).collect();
        let mut purchase = Purchase::default();
        for rack in self.domains(Level::Rack) {
            let design = models.usual(Level::Host, Some(rack));
            for _ in hosts.range(self.parts(rack)) {
                // More services than this are rejected anyway, and would only take memory.
                if purchase.services <= ServiceIndex::LIMIT as u64 {
                    purchase.add(design.clone(), Some(rack));
                }
            }
        }
        purchase.additions(self)
    }
}

/// The replicas of all bases that have no room in a cluster.
struct Shortage<'a> {
    topology: &'a Topology,
    rules: Rules,
    bases: u64,
    lacking: u64,
    room: Room,
    models: Models<'a>,
}

impl<'a> Shortage<'a> {
    fn new(topology: &'a Topology, rules: Rules, digits: Digits) -> Self {
        let bases = digits.count() as u64;
        let room = Room::for_bases(topology, rules, bases);
        let lacking = (bases * u64::from(rules.replicas())).saturating_sub(room.total());
        Self { topology, rules, bases, lacking, room, models: Models::new(topology, rules) }
    }

    /// Adds domains until all replicas have room. The rack and the site of the service `first` come
    /// before the others. `None` if this takes too many services.
    fn purchase(&self, first: Option<ServiceIndex>) -> Option<Purchase> {
        let Self { topology, rules, bases, mut lacking, .. } = *self;
        let max_services = (ServiceIndex::LIMIT - topology.services().len()) as u64;
        let max_domain_size = max_services / lacking.div_ceil(bases);
        let parents = Level::ALL.map(|level| self.parents(level, first));
        let mut spare_room = SpareRoom::new(topology, rules, &self.room, bases);
        let mut purchase = Purchase::default();

        for level in Level::ALL {
            // The replicas and the room that would be left after all additions of finer levels.
            let mut unplaced = lacking;
            let mut left = spare_room.clone();
            for &parent in parents[level.index() + 1..].iter().rev().flatten() {
                unplaced -= left.take(topology, parent, unplaced);
            }

            let mut turns: VecDeque<_> =
                parents[level.index()].iter().map(|&parent| (parent, None)).collect();
            while unplaced > 0
                && let Some((parent, usual)) = turns.pop_front()
            {
                let wanted = unplaced.min(left.of(topology, parent));
                if wanted == 0 {
                    continue;
                }
                let usual = usual.unwrap_or_else(|| {
                    self.models.usual(level, parent).limited_to(max_domain_size)
                });
                let design = usual.clone().enlarged_for(wanted, rules, bases);
                let room = design.room(rules, bases);
                unplaced -= left.take(topology, parent, room.min(unplaced));
                lacking -= spare_room.take(topology, parent, room.min(lacking));
                purchase.add(design, parent);
                if purchase.services > max_services {
                    return None;
                }
                turns.push_back((parent, Some(usual)));
            }
        }
        debug_assert_eq!(lacking, 0, "new sites take all that finer levels can't");
        Some(purchase)
    }

    /// The domains that can get new domains of a level, in the order of their turns. `None` is the
    /// cluster.
    fn parents(&self, level: Level, first: Option<ServiceIndex>) -> Vec<Option<&'a Domain>> {
        let topology = self.topology;
        let Some(coarser) = level.index().checked_sub(1) else { return vec![None] };
        let mut domains: Vec<_> = topology.domains(Level::ALL[coarser]).iter().collect();
        if level == Level::Volume {
            // Hosts stay as they are. Single volumes join only services without a host.
            domains.retain(|host| host.name() == UNNAMED);
        }
        domains.retain(|domain| self.room.available(domain.members()).count > 0);
        domains.sort_by_cached_key(|domain| Crowd::around(domain, topology, &self.room));

        // The first rack of each site has its turn before the second rack of any site.
        let mut turns = vec![0; topology.domains(Level::Site).len()];
        let mut ranked = Vec::new();
        for domain in domains {
            let member = topology.members(domain)[0];
            let distance = [Level::Site, Level::Rack].map(|level| {
                let domain_of = |service| topology.domain_at(level, service);
                first.map(domain_of) != Some(domain_of(member))
            });
            let turn = &mut turns[topology.domain_at(Level::Site, member)];
            *turn += 1;
            ranked.push(((distance, *turn), domain));
        }
        ranked.sort_by_key(|&(rank, _)| rank);
        ranked.into_iter().map(|(_, domain)| Some(domain)).collect()
    }
}

impl Addition {
    /// The total number of new services.
    pub(crate) fn total(additions: &[Self]) -> usize {
        additions.iter().map(|addition| addition.services).sum()
    }

    /// The total number of new domains.
    pub(crate) fn domain_count(additions: &[Self]) -> usize {
        additions.iter().map(|addition| addition.count).sum()
    }
}

impl Topology {
    /// The topology with planned services. `None` if they are too many.
    pub(crate) fn with_additions(&self, additions: &[Addition]) -> Option<Self> {
        let planned = additions.iter().flat_map(Addition::planned);
        self.with_services(self.services().iter().chain(planned).cloned()).ok()
    }
}

impl Topology {
    /// The cluster with its named caps, which were for `old` replicas, scaled to `new` ones. A domain
    /// whose loss left a quorum still does. `None` if no cap grows.
    pub(crate) fn with_grown_caps(&self, old: u16, new: u16) -> Option<Self> {
        if old == 0 || new <= old {
            return None;
        }
        let spare = |replicas: u16| u32::from((replicas - 1) / 2);
        let mut caps = self.named_caps().clone();
        for cap in caps.values_mut() {
            let product = u32::from(cap.get()) * u32::from(new);
            let grown = if u32::from(cap.get()) <= spare(old) {
                product.div_ceil(old.into()).min(spare(new))
            } else {
                product / u32::from(old)
            };
            *cap = NonZeroU16::new(grown.try_into().ok()?)?;
        }
        (caps != *self.named_caps()).then(|| self.clone().with_named_caps(caps))
    }
}
