//! Sets the weights of the services that a rules file names.
//!
//! A weight of the file replaces the size or the weight that a service has. All numbers are then scaled
//! to whole weights again, together.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU64};

use super::RulesFile;
use crate::cluster::{
    DecimalWeight, InputError, RuleKey, Service, ServiceIndex, Size, Topology, Unit, WeightOrigin,
    scale_weights,
};
use crate::mapping::Naming;

impl Naming<'_> {
    /// The cluster with the sizes and the weights of a file.
    pub(in crate::files) fn weigh(self, file: &RulesFile) -> Result<Topology, InputError> {
        let cluster = file.with_stored_sizes(self.cluster)?;
        if file.weight.is_empty() {
            return Ok(cluster);
        }

        let sizes = cluster.services().iter().filter(|service| service.has_size());
        let smallest_size = sizes.map(Service::unscaled_weight).min();
        let is_in_sizes = smallest_size.is_some() || cluster.weight_unit().is_some();
        let in_weight = |error: InputError| error.about(RuleKey::Weight);
        let mut numbers = BTreeMap::new();
        for (name, &weight) in &file.weight {
            let number = checked_number(name, weight, cluster.weight_unit(), smallest_size);
            numbers.insert(name.clone(), (number.map_err(in_weight)?, weight));
        }

        let numbers = self.by_service(&numbers).map_err(in_weight)?;
        Ok(cluster.with_edited(|services| {
            for (service, number) in services.iter_mut().zip(numbers) {
                let Some((number, weight)) = number else { continue };
                let origin =
                    if is_in_sizes { WeightOrigin::of(weight) } else { WeightOrigin::Plain };
                service.set_number(number, origin);
            }
            scale_weights(services);
        }))
    }

    /// The value of each service that is named. If several names stand for a service, the one for the
    /// fewest services counts. If several stand for equally few, an address or ID counts before a
    /// location, and a longer location before a shorter one.
    pub(super) fn by_service<T: Copy>(
        self,
        by_name: &BTreeMap<String, T>,
    ) -> Result<Vec<Option<T>>, InputError> {
        let mut assignments = Vec::new();
        for (name, &number) in by_name {
            let services = self.services_named(name)?;
            let kind = match self.cluster.find(name) {
                Some(_) => NameKind::Service,
                None => NameKind::Location { length: name.len() },
            };
            let specificity = Specificity { service_count: Reverse(services.len()), kind };
            assignments.push(Assignment { specificity, services, number });
        }

        // The most specific name comes last, and overwrites the others.
        assignments.sort_by_key(|assignment| assignment.specificity);
        let mut numbers = vec![None; self.cluster.services().len()];
        for assignment in assignments {
            for service in assignment.services {
                numbers[service.index()] = Some(assignment.number);
            }
        }
        Ok(numbers)
    }
}

/// How specific a name is. The more specific name is the greater one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Specificity {
    /// The name for fewer services is more specific.
    service_count: Reverse<usize>,
    /// This decides between names for equally many services.
    kind: NameKind,
}

/// A long location is more specific than a short one, and an address or ID more than any location.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NameKind {
    Location { length: usize },
    Service,
}

/// A number for the services that one name stands for.
struct Assignment<T> {
    specificity: Specificity,
    services: Vec<ServiceIndex>,
    number: T,
}

/// A weight of the file as a number of the unit of the sizes. Without a unit, it is such a number.
pub(super) fn number_in(weight: Size, unit: Option<Unit>) -> Option<DecimalWeight> {
    if weight.unit.is_some() { weight.in_unit(unit) } else { Some(weight.number) }
}

/// Like [`number_in`], but rejects a weight that is out of proportion to the others.
fn checked_number(
    name: &str,
    weight: Size,
    unit: Option<Unit>,
    smallest_size: Option<DecimalWeight>,
) -> Result<DecimalWeight, InputError> {
    let max_weight = NonZeroU64::from(NonZeroU16::MAX);
    let (reason, hint) = match (number_in(weight, unit), smallest_size) {
        (None, _) if unit.is_none() => (
            format!("{name}={weight} has a unit, but the weights of the list have none"),
            "write a plain number, in the unit of the other weights",
        ),
        (None, _) => (format!("{name}={weight} is out of range"), "write the size of the disk"),
        (Some(number), Some(smallest)) if smallest.is_times(1001, number) => (
            format!("{name}={weight} is less than a thousandth of every value in the list"),
            "give weights in the unit of the list",
        ),
        (Some(number), None) if number > max_weight.into() => (
            format!("{number} is too large: expected 1 to {max_weight}"),
            "only proportions count: divide all weights by the same number",
        ),
        (Some(number), _) => return Ok(number),
    };
    Err(InputError::new(reason).with_hint(hint))
}
