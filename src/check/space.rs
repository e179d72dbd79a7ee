//! The capacity of a cluster: its usable space, and its room for data.

use std::fmt;

use serde::{Serialize, Serializer};

use super::{BreachKind, CheckReport, ServiceLoad};
use crate::cluster::{Bytes, Ratio, ServiceIndex, Topology, Unit, figure};
use crate::util::{padded, serialize_object};

/// The space that is in use when the first disk is full: the number of replicas divided by the
/// highest load for a weight. It takes weights as the sizes of the meta1 volumes, and all bases as
/// equally large. It counts
/// each replica, so compare different numbers of replicas by their [`room`](Self::room).
///
/// Prints as `4 of 10 TB` in a unit that fits, or as `40% of the space` without a [unit](Topology::weight_unit).
/// Serializes as an object with the numbers `usable`, `total`, `percent` and `room`, and with `unit`.
///
/// # Examples
///
/// ```
/// use meta0::{BootstrapOptions, CheckOptions, MissingLocation, PrefixMapping, Rules, Topology};
///
/// let list = r#"[{"address": "a", "location": "host1.disk", "size_tb": 2},
///     {"address": "b", "location": "host2.disk", "size_tb": 8}]"#;
/// let cluster = Topology::new(meta0::read_services(list, MissingLocation::Refuse)?)?;
/// let rules = Rules::new(2)?;
/// let mapping = PrefixMapping::bootstrap(&cluster, 2.try_into()?, &BootstrapOptions::new(rules))?;
///
/// // Each disk has all bases, so the large one holds no more than the small one.
/// let report = mapping.check(&cluster, &CheckOptions::new(rules));
/// let space = report.usable_space(&cluster).unwrap();
/// assert_eq!(space.to_string(), "4 of 10 TB");
/// assert_eq!(space.summary(None), "room for 2 TB of data; 60% of the disk space can't be used");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct UsableSpace {
    /// The usable space, in the unit of the weights. Each replica counts.
    pub usable: Ratio,
    /// The weights of the services that have replicas, and of the other available ones. A planned
    /// service counts once it has replicas.
    pub total: Ratio,
    /// The first as a percentage of the second.
    pub percent: Ratio,
    /// The unit of the weights, if it is known.
    pub unit: Option<&'static str>,
    /// The room for data: the usable space divided by the mean number of replicas that the bases
    /// have, whatever the rules want.
    pub room: Ratio,
    /// Whether the weights have a unit, or some weight isn't 1. Otherwise the figures count equal disks.
    pub has_sizes: bool,
    /// The data of all bases, if the [size of a base](Topology::with_base_size) is known.
    pub data: Option<Bytes>,
}

impl CheckReport {
    /// The usable space with the weights of a topology. These can differ from the weights of the
    /// check. `None` if none of its services has a replica.
    #[must_use]
    pub fn usable_space(&self, topology: &Topology) -> Option<UsableSpace> {
        // The topology is nearly always that of the check, so few names need a search.
        let index_of = |load: &ServiceLoad| {
            let is_same = |&index: &ServiceIndex| {
                topology.service(index).is_some_and(|service| service.address() == &*load.name)
            };
            load.service.filter(is_same).or_else(|| topology.find(&load.name))
        };
        let open = self.loads().iter().filter(|load| load.load > 0 || load.is_available());
        let known = open.filter_map(|load| Some((index_of(load)?, load.load)));
        UsableSpace::new(topology, self.bases - self.count(BreachKind::Missing), known)
    }
}

impl UsableSpace {
    /// The space of some services, which hold this many bases. Both that number and the sum of the
    /// loads are below 2^48.
    pub(crate) fn new(
        topology: &Topology,
        bases: u64,
        loads: impl Iterator<Item = (ServiceIndex, u64)>,
    ) -> Option<Self> {
        let mut disks = Vec::new();
        for (service, load) in loads.map(|(index, load)| (topology.at(index), load)) {
            if load > 0 || !service.is_imagined() {
                disks.push((u128::from(load), service.own_part().parts()));
            }
        }
        // The largest size keeps 12 digits, so that the products below fit into 128 bits.
        let (largest, one) = disks.iter().map(|&(_, size)| size).max()?;
        let step = 10_u128.pow(largest.ilog10().saturating_sub(11));
        let disks = disks.iter().map(|&(load, (size, _))| (load, size.div_ceil(step)));
        let in_unit = |steps, divisor| {
            Ratio::wide(steps * (step / one).max(1), divisor * (one / step).max(1))
        };

        let replicas: u128 = disks.clone().map(|(load, _)| load).sum();
        let total: u128 = disks.clone().map(|(_, size)| size).sum();
        let (load, size) = disks.max_by_key(|&(load, size)| Ratio::wide(load, size))?;
        (load > 0).then(|| Self {
            usable: in_unit(replicas * size, load).reduced(),
            total: in_unit(total, 1).reduced(),
            percent: Ratio::wide(100 * replicas * size, load * total).reduced(),
            unit: topology.weight_unit().map(Unit::name),
            room: in_unit(u128::from(bases) * size, load).reduced(),
            has_sizes: topology.has_sizes(),
            data: topology.base_size().map(|size| size.times(bases)),
        })
    }

    /// The line of a report, with the room of an earlier state if there is one:
    /// `room for 8.62 TB of data (before: 960 GB); 30% of the disk space can't be used`. If the data is known, it
    /// begins with `3.1 TB of data; room for 8.62 TB`.
    #[must_use]
    pub fn summary(&self, before: Option<&Self>) -> String {
        let unusable = self.unusable_text().map_or_default(|unusable| format!("; {unusable}"));
        let room = match self.data.filter(|_| self.unit.is_some()) {
            Some(data) => {
                format!("{data} of data; room for {}{}", self.room_size(), self.since(before))
            }
            None => self.room_since(before),
        };
        format!("{room}{unusable}{}", self.assumption())
    }

    /// The first half of the [summary](Self::summary): `room for 8.62 TB of data (before: 960 GB)`.
    #[must_use]
    pub fn room_since(&self, before: Option<&Self>) -> String {
        self.room_text() + &self.since(before)
    }

    fn since(&self, before: Option<&Self>) -> String {
        match before.map(Self::room_size) {
            None => String::new(),
            Some(earlier) if earlier == self.room_size() => ", as before".to_owned(),
            Some(earlier) => format!(" (before: {earlier})"),
        }
    }

    /// The room for data with three digits, and with a fitting unit if the weights have one: `8.62 TB`.
    #[must_use]
    pub fn room_size(&self) -> String {
        let (factor, unit) = self.scale(self.room);
        figure(self.room, factor) + &unit
    }

    /// `room for 8 TB of data`.
    pub(crate) fn room_text(&self) -> String {
        let room = self.room_size();
        if self.unit.is_some() {
            return format!("room for {room} of data");
        }
        let unit = if self.has_sizes { "weight unit" } else { "disk" };
        let ending = if room == "1" { "" } else { "s" };
        format!("room for {room} {unit}{ending} of data")
    }

    /// `30% of the disk space can't be used`. `None` if that rounds to nothing.
    pub(crate) fn unusable_text(&self) -> Option<String> {
        let part = match self.percent.plus(Ratio::new(1, 2)).floor() {
            100.. => return None,
            0 => "over 99".to_owned(),
            usable => (100 - usable).to_string(),
        };
        Some(format!("{part}% of the disk space can't be used"))
    }

    /// The end of a sentence about this space. Disks can differ although no weight says so.
    pub(crate) const fn assumption(&self) -> &'static str {
        if self.has_sizes { "" } else { " if all disks are equal" }
    }

    /// The factor that converts a size to its fitting unit, and this unit with a space before it.
    fn scale(&self, size: Ratio) -> (Ratio, String) {
        match self.unit.and_then(Unit::named) {
            Some(unit) => {
                let (factor, fitting) = unit.fitting(size);
                (factor, format!(" {}", fitting.name()))
            }
            None => (Ratio::whole(1), String::new()),
        }
    }
}

impl fmt::Display for UsableSpace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (factor, unit) = self.scale(self.total);
        if unit.is_empty() {
            return padded(f, format_args!("{}% of the space", figure(self.percent, factor)));
        }
        let [usable, total] = [self.usable, self.total].map(|size| figure(size, factor));
        padded(f, format_args!("{usable} of {total}{unit}"))
    }
}

impl Serialize for UsableSpace {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            usable: self.usable.to_f64(),
            total: self.total.to_f64(),
            percent: self.percent.to_f64(),
            unit: self.unit,
            room: self.room.to_f64(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Service;

    #[test]
    fn a_size_has_three_digits_and_a_fitting_unit() {
        let room = |size: &str| {
            let disk = Service::new("a", "h.d".parse().unwrap()).with_size(size.parse().unwrap());
            let cluster = Topology::new([disk]).unwrap();
            let loads = [(cluster.find("a").unwrap(), 1)];
            UsableSpace::new(&cluster, 1, loads.into_iter()).unwrap().room_size()
        };
        let sizes = ["374491 GB", "0.96 TB", "999.7 GB", "1536 TiB", "2500 PB", "0.5 MB"];
        assert_eq!(sizes.map(room), ["374 TB", "960 GB", "1 TB", "1.5 PiB", "2,500 PB", "0.5 MB"]);
    }

    #[test]
    fn a_change_of_room_has_words_only_if_the_figures_show_it() {
        let cluster = Topology::new([Service::new("a", "h.d".parse().unwrap())]).unwrap();
        let service = cluster.find("a").unwrap();
        let space =
            |load| UsableSpace::new(&cluster, 8_000, [(service, load)].into_iter()).unwrap();
        let words = |load| space(load).room_instead_of(&space(2_000));
        assert_eq!(words(4_000).unwrap(), "room for 2 disks of data instead of 4");
        assert_eq!(words(2_001), None);
        assert_eq!(words(1_000).unwrap(), "room for 8 disks of data instead of 4");
    }
}
