//! The disks of a cluster: how full each is, and how full it gets with another load.
//!
//! Containers are hashed, so all bases have about one size. Other data on a disk stays as it is. So the load at
//! which a disk is full doesn't depend on the time of its statistic, as long as the load of that time is known.

use std::cmp::Reverse;

use itertools::Itertools;

use super::Topology;
use crate::cluster::bytes::Bytes;
use crate::cluster::location::Level;
use crate::cluster::service::{FreeSpace, Service, ServiceIndex};

/// What a weight of 1 counts as, if the sizes have no unit. Only proportions matter then.
const WEIGHT_BYTES: i128 = 1_000_000_000_000;

/// A volume whose services are up.
#[derive(Debug)]
pub(crate) struct Disk {
    pub(crate) services: Vec<ServiceIndex>,
    size: i128,
    /// The used bytes while the services have `load` bases.
    used: i128,
    load: i128,
    /// Whether its free space is known. Otherwise, only its bases count.
    pub(crate) has_statistic: bool,
}

/// The disks of which anything is known.
#[derive(Debug)]
pub(crate) struct Disks {
    pub(crate) all: Vec<Disk>,
    /// The size of a base, or else an upper bound.
    base: i128,
    /// Whether the sizes of the bases and of the disks are known.
    pub(crate) is_exact: bool,
}

impl Topology {
    /// Whether any service has a statistic of its free space.
    pub(crate) fn has_statistics(&self) -> bool {
        self.services.iter().any(|service| service.free_space().is_some())
    }

    /// The [size of a base](Topology::with_base_size), if it is known.
    #[must_use]
    pub const fn base_size(&self) -> Option<Bytes> {
        self.base_size
    }

    /// The same topology with the size of a base, and the limits of the disks. `loads` are by service. They are
    /// the loads of those statistics that have none yet.
    pub(crate) fn with_limits_of_disks(
        &self,
        size: Option<Bytes>,
        loads: &[u32],
        bases: usize,
    ) -> Self {
        let mut topology = Self { base_size: size, ..self.clone() }.with_edited(|services| {
            for (service, &load) in services.iter_mut().zip(loads) {
                service.set_measured_load(load);
                service.set_disk_limit(None);
            }
        });
        let disks = Disks::new(&topology, loads);
        if disks.is_exact {
            topology = topology.with_edited(|services| {
                for (index, limit) in disks.all.iter().flat_map(|disk| disks.limits(disk, loads)) {
                    let service = &mut services[index.index()];
                    if service.has_size() || service.is_imagined() {
                        service.set_disk_limit(
                            limit.try_into().ok().filter(|_| limit < bases as i128),
                        );
                    }
                }
            });
        }
        topology
    }

    /// The services that are up, by volume. Different sizes on one volume are quotas, and count as disks of their own.
    fn volumes(&self) -> impl Iterator<Item = Vec<ServiceIndex>> {
        let key = |&index: &ServiceIndex| {
            let service = self.at(index);
            // A location of one part is often the name of a host.
            let is_volume =
                service.location().token(Level::Host).is_some() && !service.is_imagined();
            let machine = if is_volume {
                service.address().rsplit_once(':').map(|(machine, _)| machine)
            } else {
                Some(service.address())
            };
            (machine, service.unscaled_weight())
        };
        self.domains(Level::Volume).iter().flat_map(move |volume| {
            let up = self.members(volume).iter().copied().filter(|&index| self.at(index).is_up());
            let sorted = up.sorted_by_key(key).collect_vec();
            sorted.chunk_by(|one, next| key(one) == key(next)).map(<[_]>::to_vec).collect_vec()
        })
    }
}

impl Disks {
    /// `loads` are by service, and count for a statistic whose load isn't known.
    pub(crate) fn new<T: Copy + Into<u64>>(topology: &Topology, loads: &[T]) -> Self {
        let unit = topology.weight_unit();
        let base_size = topology.base_size.filter(|_| unit.is_some());
        let has_statistics = topology.has_statistics();
        let mut all = Vec::new();
        for services in topology.volumes() {
            let first = topology.at(services[0]);
            let size = match unit {
                Some(unit) => Bytes::of(first.unscaled_weight(), unit.bytes())
                    .map_or(u64::MAX, |size| size.0)
                    .into(),
                None => {
                    i128::from(first.weight().get()) * i128::from(first.shared_by()) * WEIGHT_BYTES
                }
            };
            let planned = (first.is_imagined() && has_statistics).then_some(FreeSpace::ALL);
            let free = services.iter().filter_map(|&index| topology.at(index).free_space());
            let used = free.chain(planned).map(|free| free.used_of(size)).max();
            let load_of = |&index: &ServiceIndex| {
                i128::from(
                    topology
                        .at(index)
                        .measured_load()
                        .map_or(loads[index.index()].into(), u64::from),
                )
            };
            let load = if used.is_none() || first.is_imagined() {
                0
            } else {
                services.iter().map(load_of).sum()
            };
            if used.is_some() || base_size.is_some() {
                let has_statistic = used.is_some();
                all.push(Disk { services, size, used: used.unwrap_or(0), load, has_statistic });
            }
        }
        // No base is larger than the used space of any disk for each of its bases.
        let bound = all.iter().filter_map(|disk| disk.used.checked_div(disk.load)).min();
        let base = base_size.map(|size| size.0.into()).or(bound).unwrap_or(0);
        Self { all, base, is_exact: base_size.is_some() }
    }

    /// The used bytes at a load. Without the size of a base, this is an upper bound.
    fn used_at(&self, disk: &Disk, load: u64) -> i128 {
        let more = i128::from(load) - disk.load;
        let counted = if self.is_exact { more } else { more.max(0) };
        (disk.used + counted * self.base).max(0)
    }

    /// How full a disk is at a load, in per cent, rounded up.
    pub(crate) fn percent(&self, disk: &Disk, load: u64) -> u32 {
        let percent = (100 * self.used_at(disk, load) + disk.size - 1) / disk.size;
        percent.try_into().unwrap_or(u32::MAX)
    }

    /// The same, unless it is only a bound.
    pub(crate) fn known_percent(&self, disk: &Disk, load: u64) -> Option<u32> {
        (self.is_exact || i128::from(load) == disk.load).then(|| self.percent(disk, load))
    }

    /// The highest load at which a disk is at most this many per cent full. `None` if other data alone fills it, or
    /// if no load does.
    pub(crate) fn load_at(&self, disk: &Disk, percent: u8) -> Option<i128> {
        let room = disk.size * i128::from(percent) / 100 - disk.used;
        let load = disk.load + room.checked_div_euclid(self.base)?;
        (load >= 0 && disk.has_statistic).then_some(load)
    }

    /// The limit of each service of a disk: an equal part of its capacity. While some have more than their parts,
    /// the others share what is left, since they may get their replicas first.
    fn limits(&self, disk: &Disk, loads: &[u32]) -> Vec<(ServiceIndex, i128)> {
        let Some(capacity) = self.load_at(disk, Disk::USABLE) else { return Vec::new() };
        let load_of = |index: ServiceIndex| i128::from(loads[index.index()]);
        let count = disk.services.len() as i128;
        let fullest_first =
            disk.services.iter().copied().sorted_by_key(|&index| Reverse(load_of(index)));
        let mut left = capacity;
        let mut limits = Vec::new();
        for (index, sharers) in fullest_first.zip((1..=count).rev()) {
            let limit = (left / sharers).max(load_of(index)).min(capacity / count);
            left -= limit.max(load_of(index));
            limits.push((index, limit));
        }
        limits
    }
}

impl Disk {
    /// The per cent of a disk that bases may fill.
    pub(crate) const USABLE: u8 = 100 - Service::LOW_SPACE;

    /// The total of its services in some loads.
    pub(crate) fn load_in<T: Copy + Into<u64>>(&self, loads: &[T]) -> u64 {
        self.services.iter().map(|index| loads[index.index()].into()).sum()
    }
}
