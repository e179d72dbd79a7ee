//! The usable space of a cluster: its one figure for capacity.

use std::fmt;

use serde::{Serialize, Serializer};

use super::CheckReport;
use crate::cluster::{Ratio, Service, ServiceIndex, Topology};
use crate::util::{grouped, padded, serialize_object};

/// The space that is in use when the first disk is full: the number of replicas divided by the
/// highest load for a weight. It takes weights as sizes, and all bases as equally large.
///
/// Prints as `4 of 10 TB`, or as `40% of the space` without a [unit](Topology::with_weight_unit).
/// Serializes as an object with the numbers `usable`, `total` and `percent`, and with `unit`.
///
/// # Examples
///
/// ```
/// use meta0::{BootstrapOptions, CheckOptions, PrefixMapping, Rules, Service, Topology};
///
/// let small = Service::new("a", "host1.disk".parse()?).with_weight(2.try_into()?);
/// let large = Service::new("b", "host2.disk".parse()?).with_weight(8.try_into()?);
/// let cluster = Topology::new([small, large])?.with_weight_unit("TB");
/// let rules = Rules::new(2)?;
/// let mapping = PrefixMapping::bootstrap(&cluster, 2.try_into()?, &BootstrapOptions::new(rules))?;
///
/// // Each disk has all bases, so the large one holds no more than the small one.
/// let report = mapping.check(&cluster, &CheckOptions::new(rules));
/// assert_eq!(report.usable_space(&cluster).ok_or("no load")?.to_string(), "4 of 10 TB");
/// # Ok::<(), Box<dyn std::error::Error>>(())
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
}

impl CheckReport {
    /// The usable space with the weights of a topology. These can differ from the weights of the
    /// check. `None` if none of its services has a replica.
    #[must_use]
    pub fn usable_space(&self, topology: &Topology) -> Option<UsableSpace> {
        let open = self.loads().iter().filter(|load| load.load() > 0 || load.is_available());
        let known = open.filter_map(|load| Some((topology.find(load.name())?, load.load())));
        UsableSpace::new(topology, known)
    }
}

impl UsableSpace {
    /// The space of some services. The sum of their loads is below 2^48.
    pub(crate) fn new(
        topology: &Topology,
        loads: impl Iterator<Item = (ServiceIndex, u64)>,
    ) -> Option<Self> {
        let mut disks = Vec::new();
        for (service, load) in loads.map(|(index, load)| (topology.at(index), load)) {
            if load > 0 || !service.is_imagined() {
                disks.push((u128::from(load), service.unscaled_weight().parts()));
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
            unit: topology.services().iter().find_map(Service::weight_unit),
        })
    }

    /// The words for this space beside an earlier one: `63 of 78 TB usable (before: 30 of 62)`.
    #[must_use]
    pub fn since(&self, before: &Self) -> String {
        let [total, old_total] = [self.total, before.total].map(figure);
        if self.unit.is_none() && total != old_total {
            // Percentages of different wholes can't be compared alone.
            let [part, old_part] = [self, before].map(Self::part);
            return format!(
                "{part} of the total weight {total} usable (before: {old_part} of {old_total})"
            );
        }
        let whole = self.unit.map(|_| format!(" of {old_total}")).unwrap_or_default();
        format!("{self} usable (before: {}{whole})", before.part())
    }

    /// The usable part alone: `30`, or `48%`.
    pub(crate) fn part(&self) -> String {
        if self.unit.is_some() { figure(self.usable) } else { figure(self.percent) + "%" }
    }
}

/// A number with about three digits, or all those before its point.
fn figure(number: Ratio) -> String {
    match number.floor() {
        0 => number.to_decimal(3),
        1..10 => number.to_decimal(2),
        10..1000 => number.to_decimal(1),
        _ => grouped(number.plus(Ratio::new(1, 2)).floor()),
    }
}

impl fmt::Display for UsableSpace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.unit {
            Some(unit) => {
                padded(f, format_args!("{} of {} {unit}", self.part(), figure(self.total)))
            }
            None => padded(f, format_args!("{} of the space", self.part())),
        }
    }
}

impl Serialize for UsableSpace {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            usable: self.usable.to_f64(),
            total: self.total.to_f64(),
            percent: self.percent.to_f64(),
            unit: self.unit,
        })
    }
}
