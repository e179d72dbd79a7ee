//! A plan in bytes: the data that it moves, and how full the disks get.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Serialize, Serializer};

use super::Plan;
use super::peaks::Loads;
use crate::check::UsableSpace;
use crate::cluster::{Bytes, Disk, Disks, Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::util::serialize_object;

/// The room between the waves is worth a word if it is below this many per cent of the room at both ends.
const CLEAR_DIP: u16 = 95;

/// The data that a plan moves. Each move counts its base once.
///
/// Serializes as an object with the numbers `bytes` and `host_bytes`, and with `host`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transfer {
    /// The bytes of all moves.
    pub bytes: Bytes,
    /// The host that receives the most.
    pub host: String,
    /// The bytes that this host receives.
    pub host_bytes: Bytes,
}

impl Serialize for Transfer {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            bytes: self.bytes.0,
            host: self.host,
            host_bytes: self.host_bytes.0,
        })
    }
}

/// The fullest disk at three times. Serializes as an object with its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct DiskUse {
    /// Before the plan.
    pub before: Fill,
    /// Before the plan or after any of its waves, whenever it is fullest.
    pub worst: Fill,
    /// After the plan.
    pub after: Fill,
    /// Whether the sizes of the bases and of the disks are known. Otherwise, `worst` and `after` are upper bounds.
    pub is_exact: bool,
}

/// How full a disk is. Serializes as an object with its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Fill {
    /// The address of a service on the disk.
    pub service: String,
    /// The used part in per cent, rounded up. It can be above 100.
    pub percent: u32,
}

/// The disks of a cluster, each with its loads during a plan.
struct Projection<'a> {
    topology: &'a Topology,
    disks: Disks,
    loads: Vec<Loads>,
}

impl Projection<'_> {
    fn all(&self) -> impl Iterator<Item = (&Disk, Loads)> {
        self.disks.all.iter().zip(self.loads.iter().copied())
    }

    fn fill(&self, disk: &Disk, load: u64) -> Fill {
        let service = self.topology.at(disk.services[0]).address().to_owned();
        Fill { service, percent: self.disks.percent(disk, load) }
    }

    fn fullest(&self, load_of: fn(Loads) -> u64) -> Option<Fill> {
        let known = self.all().filter(|(disk, _)| disk.has_statistic);
        let (disk, loads) =
            known.min_by_key(|&(disk, loads)| Reverse(self.disks.percent(disk, load_of(loads))))?;
        Some(self.fill(disk, load_of(loads)))
    }
}

/// # Bytes
impl Plan {
    /// The [size of a base](Topology::with_base_size) that a review has made the plan for.
    #[must_use]
    pub const fn base_size(&self) -> Option<Bytes> {
        self.base_size
    }

    pub(crate) fn with_base_size(self, base_size: Option<Bytes>) -> Self {
        Self { base_size, ..self }
    }

    /// The data that the plan moves, if each base has this size. `None` if it copies nothing.
    ///
    /// Without a topology, each IP address counts as a host.
    ///
    /// # Examples
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["s4"]))?;
    /// let transfer = plan.transfer("50 MB".parse()?, Some(&cluster)).unwrap();
    /// assert_eq!(transfer.bytes.to_string(), "600 MB");
    /// assert_eq!(transfer.host_bytes.to_string(), "200 MB");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn transfer(&self, base_size: Bytes, topology: Option<&Topology>) -> Option<Transfer> {
        let mut copies = vec![0; self.names.len()];
        for change in
            self.changes.iter().filter(|change| self.has_copies && !self.starts_empty(change.base))
        {
            if let Some(count) = copies.get_mut(change.to.index()) {
                *count += 1;
            }
        }
        let located = |name: &str| {
            let topology = topology?;
            let index = topology.find(name)?;
            topology.at(index).location().token(Level::Host)?;
            Some(topology.domains(Level::Host)[topology.domain_at(Level::Host, index)].name())
        };
        let mut by_host = BTreeMap::<_, u64>::new();
        for (name, count) in self.names.iter().zip(copies).filter(|&(_, count)| count > 0) {
            let machine = name.rsplit_once(':').map_or(&**name, |(machine, _)| machine);
            *by_host.entry(located(name).unwrap_or(machine)).or_default() += count;
        }
        let (host, &most) = by_host.iter().min_by_key(|&(_, &count)| Reverse(count))?;
        Some(Transfer {
            bytes: base_size.times(by_host.values().sum()),
            host: (*host).to_owned(),
            host_bytes: base_size.times(most),
        })
    }

    /// The fullest disk before, during and after the plan. `mapping` and `topology` are those before it. `None` if
    /// no service that is up has a [statistic](crate::Service::with_free_space).
    ///
    /// # Examples
    ///
    /// Four disks are 60% full. If bases are all that they hold, three of them get a third more:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let cluster = Topology::new((1..=4).map(|n| host(n).with_free_space(40)))?;
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["s4"]))?;
    /// let disks = plan.disk_use(&mapping, &cluster).unwrap();
    /// assert_eq!((disks.before.percent, disks.after.percent, disks.is_exact), (60, 80, false));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn disk_use(&self, mapping: &PrefixMapping, topology: &Topology) -> Option<DiskUse> {
        let projection = self.projection(mapping, topology)?;
        Some(DiskUse {
            before: projection.fullest(|loads| loads.before)?,
            worst: projection.fullest(|loads| loads.worst)?,
            after: projection.fullest(|loads| loads.after)?,
            is_exact: projection.disks.is_exact,
        })
    }

    /// The disks that the plan can fill beyond 95%, the fullest first, each with its highest load. It may get all
    /// copies of a wave first.
    pub(crate) fn overfilled(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Vec<(Fill, u64)> {
        let Some(projection) = self.projection(mapping, topology) else { return Vec::new() };
        let growing = projection.all().filter(|(_, loads)| loads.peak > loads.before);
        let mut fills: Vec<_> =
            growing.map(|(disk, loads)| (projection.fill(disk, loads.peak), loads.peak)).collect();
        fills.retain(|(fill, _)| fill.percent > Disk::USABLE.into());
        fills.sort_by_key(|(fill, _)| Reverse(fill.percent));
        fills
    }

    /// The usable space at its lowest between the waves, if its room is clearly less than at both ends of the plan.
    /// `mapping` and `topology` are those before the plan.
    #[must_use]
    pub fn lowest_space(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Option<UsableSpace> {
        if self.ends.len() < 2 {
            return None;
        }
        let all = self.service_loads(topology, &mapping.loads_on(topology));
        let space = |load_of: fn(&Loads) -> u64| {
            let loads = all
                .iter()
                .enumerate()
                .map(|(index, loads)| (ServiceIndex::new(index), load_of(loads)));
            UsableSpace::new(topology, mapping.num_bases() as u64, loads)
        };
        let at_ends = space(|loads| loads.before)?.room.min(space(|loads| loads.after)?.room);
        space(|loads| loads.worst).filter(|worst| worst.room.times(100) < at_ends.times(CLEAR_DIP))
    }

    /// `None` if nothing is known of the disks, or the plan only gives services new addresses.
    fn projection<'a>(
        &self,
        mapping: &PrefixMapping,
        topology: &'a Topology,
    ) -> Option<Projection<'a>> {
        if !self.has_copies || (!topology.has_statistics() && topology.base_size().is_none()) {
            return None;
        }
        let before = mapping.loads_on(topology);
        let disks = Disks::new(topology, &before);
        let mut disk_of = vec![None; before.len()];
        for (number, disk) in disks.all.iter().enumerate() {
            for service in &disk.services {
                disk_of[service.index()] = Some(number);
            }
        }
        let totals = disks.all.iter().map(|disk| disk.load_in(&before));
        let loads = self.group_loads(topology, totals, |service| disk_of[service.index()]);
        Some(Projection { topology, disks, loads })
    }
}
