//! Step 1 of a replacement: moves the replicas of each old service to its new service, where the
//! rules allow it.

use std::collections::BTreeSet;

use super::pairs::Pairs;
use crate::cluster::{Base, Service, ServiceIndex};
use crate::mapping::PrefixMapping;
use crate::planner::{Role, Task};

/// The result of step 1.
pub(super) struct Exchange {
    pub(super) mapping: PrefixMapping,
    /// The number of replicas that have moved from an old service to its new one.
    pub(super) moves: usize,
}

/// A new service during an exchange.
struct Receiver<'a> {
    service: ServiceIndex,
    address: &'a str,
    /// The name of the old service that it replaces.
    replaces: &'a str,
    /// The number of bases that it can still take, in addition to those that have their room reserved.
    room: u64,
}

impl Exchange {
    /// Exchanges the services in all bases of the task that are not held. The bases that a new
    /// service has in `reserved` keep their room under its maximum load.
    pub(super) fn new(
        task: &Task<'_>,
        pairs: &Pairs<'_>,
        held_bases: &[Base],
        reserved: &PrefixMapping,
    ) -> Self {
        let mut receivers = Vec::with_capacity(pairs.new.len());
        for (&replaces, &service) in pairs.old.iter().zip(&pairs.new) {
            let address = task.topology.at(service).address();
            let room = unreserved_room(task.topology.at(service), reserved);
            receivers.push(Receiver { service, address, replaces, room });
        }

        let held_bases: BTreeSet<_> = held_bases.iter().collect();
        let before: &PrefixMapping = &task.mapping;
        let mut mapping = before.clone();
        let mut moves = 0;
        for base in before.digits().bases() {
            if held_bases.contains(&base) {
                continue;
            }
            let mut row = before.distinct_services_of(base);
            let mut is_changed = false;
            for receiver in &mut receivers {
                if receiver.take_replica(task, base, &mut row, reserved) {
                    moves += 1;
                    is_changed = true;
                }
            }
            if is_changed {
                let assigned = mapping.assign_services(base, &row);
                assigned.expect("the row has no duplicates, and is as long as before");
            }
        }
        Self { mapping, moves }
    }
}

impl<'a> Receiver<'a> {
    /// Takes the place of the old service in the row of a base, if that is allowed. Returns whether
    /// the row has changed.
    #[inline]
    fn take_replica(
        &mut self,
        task: &Task<'_>,
        base: Base,
        row: &mut [&'a str],
        reserved: &PrefixMapping,
    ) -> bool {
        let Some(column) = row.iter().position(|&name| name == self.replaces) else { return false };
        let needs_room = reserved.services_of(base).all(|name| name != self.address);
        if needs_room && self.room == 0 {
            return false;
        }
        // The old service has to leave, so it takes no room.
        debug_assert_eq!(task.roles.role(task.id(self.replaces)), Role::Leaving);
        if !task.needs_replica_on(row.iter().copied(), self.service) {
            return false;
        }

        if needs_room {
            self.room -= 1;
        }
        row[column] = self.address;
        true
    }
}

/// The number of bases that a service can take in addition to those that it has in `reserved`.
fn unreserved_room(service: &Service, reserved: &PrefixMapping) -> u64 {
    let Some(max_load) = service.maximum() else { return u64::MAX };
    let reserved_load = reserved.managed_bases(service.address()).count();
    u64::from(max_load.get()).saturating_sub(reserved_load as u64)
}

impl Task<'_> {
    /// Whether a base with these services needs another replica, and the rules allow it on `new`.
    ///
    /// Only services that the base keeps count: the held ones, and as many of the others as the
    /// rules allow.
    fn needs_replica_on<'a>(
        &self,
        names: impl Iterator<Item = &'a str>,
        new: ServiceIndex,
    ) -> bool {
        let ids: Vec<_> = names.map(|name| self.id(name)).collect();
        let ids_with = |role| ids.iter().copied().filter(move |&id| self.roles.role(id) == role);
        let mut kept_replicas = 0;
        let mut kept_places = Vec::new();

        // Fixed replicas stay even if they break a rule. Those on unknown services have no place.
        for id in ids_with(Role::Fixed) {
            kept_replicas += 1;
            let place = self.ids.place(id);
            if place.is_some() {
                kept_places.push(place);
            }
        }
        for id in ids_with(Role::Own) {
            let place = self.ids.place(id);
            if place.is_some() && self.caps.allows(&kept_places.iter().copied(), place) {
                kept_replicas += 1;
                kept_places.push(place);
            }
        }

        let lacks_replica = kept_replicas < usize::from(self.replicas);
        // Only the second step knows which replicas lack room under the bare caps.
        let (kept, new) = (kept_places.iter().copied(), self.topology.place(new));
        lacks_replica && self.free_caps().allows(&kept, new)
    }
}
