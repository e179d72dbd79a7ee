//! The room that services have for further replicas while a plan runs.

use super::cluster::Cluster;
use super::item::Item;
use crate::util::Holder;

/// The load of each service, with its limits.
#[derive(Debug, Clone)]
pub(super) struct Room {
    /// By holder.
    services: Vec<Load>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Load {
    pub(super) now: i64,
    /// After the plan.
    pub(super) end: i64,
    /// The second entries of it in a base that the plan removes. Each removal lowers `now`, but these make no
    /// room. So they count in `now` until they go.
    repeats: i64,
    /// One replica above the band and the old load. This replica lets a ring of moves begin.
    band_limit: i64,
    /// The limit for all moves: the maximum load, or the load before or after the plan.
    pub(super) hard_limit: i64,
    /// The remaining moves to it that [unlock](Item::unlocks) others. Moves that can wait leave them this
    /// room. Otherwise full services could wait for each other for ever.
    reserved: i64,
    /// The remaining urgent moves to it.
    pub(super) urgent: i64,
    pub(super) maximum: i64,
    pub(super) is_nearly_full: bool,
    pub(super) weight: u16,
    /// The number of moves of the plan to this service.
    pub(super) copies: u32,
    /// Whether the plan takes replicas from it.
    pub(super) gives: bool,
}

impl Load {
    const UNLIMITED: Self = Self {
        now: 0,
        end: 0,
        repeats: 0,
        band_limit: i64::MAX,
        hard_limit: i64::MAX,
        reserved: 0,
        urgent: 0,
        maximum: i64::MAX,
        is_nearly_full: false,
        weight: 1,
        copies: 0,
        gives: false,
    };

    /// The limit for moves that can wait, while so many `urgent` ones are still to come. If the plan ends
    /// above the band, they may use the room that the urgent ones don't need.
    #[inline]
    pub(super) fn usual_limit(&self, urgent: i64) -> i64 {
        self.band_limit.max(self.end - urgent)
    }

    /// Whether it both gets and gives replicas. Only then can it lack room.
    pub(super) const fn is_relay(&self) -> bool {
        self.gives && self.copies > 0
    }
}

/// Whether any service both gets and gives replicas.
pub(super) fn has_relays(items: &[Item], holders: usize) -> bool {
    // The last entry stands for no service.
    let mut gives = vec![false; holders + 1];
    let mut gets = gives.clone();
    for item in items {
        gives[item.from.index().min(holders)] = true;
        gets[item.to.index().min(holders)] = true;
    }
    gives[..holders].iter().zip(gets).any(|(&gives, gets)| gives && gets)
}

impl Room {
    /// The room before the first change.
    pub(super) fn new(cluster: &Cluster<'_>, items: &[Item]) -> Self {
        let mut services = vec![Load::UNLIMITED; cluster.holders()];
        for item in items {
            if let Some(sender) = services.get_mut(item.from.index()) {
                sender.end -= 1;
                sender.gives = true;
                let entries = || cluster.row(item.base).filter(|&holder| holder == item.from);
                if item.to.is_none() && entries().count() > 1 {
                    sender.repeats += 1;
                    sender.now += 1;
                    sender.end += 1;
                }
            }
            if let Some(receiver) = services.get_mut(item.to.index()) {
                receiver.end += 1;
                receiver.copies += 1;
                receiver.reserved += i64::from(item.unlocks);
                receiver.urgent += i64::from(item.step.is_urgent());
            }
        }
        let mut room = Self { services };
        room.count_loads(cluster);
        room.set_limits(cluster);
        room
    }

    /// Whether some order would take a service above its maximum load.
    pub(super) fn can_overload(&self) -> bool {
        self.services.iter().any(|load| load.now + i64::from(load.copies) > load.hard_limit)
    }

    fn count_loads(&mut self, Cluster { mapping, by_name, .. }: &Cluster<'_>) {
        let loads = mapping.name_loads(by_name.iter().map(|_| false)).loads;
        for (holder, load) in by_name.iter().zip(loads) {
            let service = &mut self.services[holder.index()];
            service.now += i64::from(load);
            service.end += i64::from(load);
        }
    }

    fn set_limits(&mut self, Cluster { topology, shares, .. }: &Cluster<'_>) {
        let signed = |load: u64| i64::try_from(load).unwrap_or(i64::MAX);
        for (load, &index) in self.services.iter_mut().zip(topology.by_location()) {
            let service = topology.at(index);
            load.weight = service.weight().get();
            load.maximum = signed(service.limit(u64::MAX));
            load.is_nearly_full = service.is_nearly_full();
            if load.is_relay() {
                let band =
                    shares.map_or(load.end, |shares| signed(shares.service_band(index).ceil));
                let before = load.now - load.repeats;
                load.hard_limit = load.maximum.max(before).max(load.end);
                load.band_limit = band.max(before).saturating_add(1).min(load.hard_limit);
            }
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.services.len()
    }

    #[inline]
    pub(super) fn of(&self, holder: Holder) -> &Load {
        &self.services[holder.index()]
    }

    /// The number of replicas that the receiver of a change can still take from changes of its step.
    #[inline]
    pub(super) fn left_for(&self, item: &Item) -> i64 {
        let Some(load) = self.services.get(item.to.index()) else { return i64::MAX };
        if item.step.is_urgent() {
            return load.hard_limit.saturating_sub(load.now);
        }
        let reserved = if item.unlocks { 0 } else { load.reserved };
        load.usual_limit(load.urgent).saturating_sub(load.now + reserved)
    }

    /// Makes a change if `times` is 1, and takes it back if it is -1.
    #[inline]
    pub(super) fn add(&mut self, item: &Item, times: i64) {
        if let Some(sender) = self.services.get_mut(item.from.index()) {
            sender.now -= times;
        }
        if let Some(receiver) = self.services.get_mut(item.to.index()) {
            receiver.now += times;
            receiver.reserved -= times * i64::from(item.unlocks);
            receiver.urgent -= times * i64::from(item.step.is_urgent());
        }
    }
}
