//! Sets the weights of the services that a rules file names.
//!
//! Each service first gets a *number*, from the list of services or from the file. Numbers can be
//! decimals, and a service can lack one. They are then scaled to whole weights, all together.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU64};

use super::RulesFile;
use super::tags::{ListedNumbers, Sizes};
use crate::cluster::{DecimalWeight, InputError, RuleKey, Service, ServiceIndex, Topology};
use crate::mapping::Naming;
use crate::util::{first_few, grouped, plural};

/// The hint for services without a number in the list.
const OWN_WEIGHTS_HINT: &str = "give these services a weight of their own, in the unit of the list";

impl Naming<'_> {
    /// The cluster with the weights, the maximum loads and the caps of domains that a rules file
    /// has.
    ///
    /// If several names stand for a service, the one for the fewest services counts. If several stand
    /// for equally few, an address or ID counts before a location, and a longer location before a
    /// shorter one. If there are decimals, all weights are [scaled](DecimalWeight::scale). A planned
    /// service without a weight gets the most common one.
    ///
    /// # Errors
    ///
    /// [`InputError`] if a name is unknown, a weight is out of range, or the list lacks a number.
    pub fn weigh(self, file: &RulesFile, sizes: Sizes<'_>) -> Result<Topology, InputError> {
        // Each name of a pattern is as specific as if it stood alone.
        let file = &file.expanded(self);
        let weighted = self.with_weights(file, sizes)?;
        self.limit(file, weighted)
    }

    fn with_weights(self, file: &RulesFile, sizes: Sizes<'_>) -> Result<Topology, InputError> {
        let cluster = self.cluster;
        if file.weight.is_empty() && file.weight_from.is_none() && !cluster.has_weights() {
            return Ok(cluster.clone());
        }

        let numbers = match &file.weight_from {
            Some(tag) => self.numbers_from_tag(file, sizes, tag)?,
            None => self.numbers_from_weights(file)?,
        };
        Ok(with_usual_weight_for_planned(with_numbers(cluster, &numbers)))
    }

    /// The number of each service: its weight in the file, or else its value for a tag in the list.
    /// Only planned services may have neither.
    fn numbers_from_tag(
        self,
        file: &RulesFile,
        sizes: Sizes<'_>,
        tag: &str,
    ) -> Result<Vec<Option<DecimalWeight>>, InputError> {
        let listed = sizes.numbers(tag);
        let valid_number = |service: &Service| match listed.get(service.address()) {
            Some(Ok(number)) => Some(*number),
            Some(Err(_)) | None => None,
        };
        let mut numbers: Vec<_> = self.cluster.services().iter().map(valid_number).collect();

        if let Some(&smallest_listed) = numbers.iter().flatten().min() {
            for (name, &number) in &file.weight {
                check_unit(name, number, smallest_listed)?;
            }
        }
        self.set_by_name(&file.weight, &mut numbers)
            .map_err(|error| error.about(RuleKey::Weight))?;

        if let Err(error) = check_complete(tag, self.cluster, &numbers, &listed) {
            let tag_hint = if listed.is_empty() {
                sizes.unlisted_tag_hint(tag)
            } else if listed.values().any(Result::is_err) {
                Some(format!(
                    "convert all values to plain numbers in one unit, or {OWN_WEIGHTS_HINT}"
                ))
            } else {
                None
            };
            return Err(error.with_hint(tag_hint.unwrap_or_else(|| OWN_WEIGHTS_HINT.to_owned())));
        }
        Ok(numbers)
    }

    /// The number of each service: its weight in the file, or else its weight in the list.
    fn numbers_from_weights(
        self,
        file: &RulesFile,
    ) -> Result<Vec<Option<DecimalWeight>>, InputError> {
        let listed_number = |service: &Service| {
            // In a list, the weight 1 means that the service has none.
            let has_number = !service.is_imagined() && service.weight() > NonZeroU16::MIN;
            has_number.then(|| weight_as_number(service))
        };
        let mut numbers: Vec<_> = self.cluster.services().iter().map(listed_number).collect();

        self.set_by_name(&file.weight, &mut numbers)
            .map_err(|error| error.about(RuleKey::Weight))?;
        check_range(&numbers)?;
        Ok(numbers)
    }

    /// Sets the numbers of named services. If several names match a service, the most specific one
    /// counts.
    pub(super) fn set_by_name<T: Copy>(
        self,
        by_name: &BTreeMap<String, T>,
        numbers: &mut [Option<T>],
    ) -> Result<(), InputError> {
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
        for assignment in assignments {
            for service in assignment.services {
                numbers[service.index()] = Some(assignment.number);
            }
        }
        Ok(())
    }
}

fn weight_as_number(service: &Service) -> DecimalWeight {
    NonZeroU64::from(service.weight()).into()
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

/// Rejects a weight of the file that seems to have another unit than the numbers of the list.
fn check_unit(
    name: &str,
    number: DecimalWeight,
    smallest_listed: DecimalWeight,
) -> Result<(), InputError> {
    if number.is_negligible_beside(smallest_listed) {
        let reason =
            format!("{name}={number} is less than a thousandth of every value in the list");
        let error = InputError::new(reason).with_hint("give weights in the unit of the list");
        return Err(error.about(RuleKey::Weight));
    }
    Ok(())
}

/// Rejects numbers above the largest weight of a service.
fn check_range(numbers: &[Option<DecimalWeight>]) -> Result<(), InputError> {
    let max_weight = NonZeroU64::from(NonZeroU16::MAX);
    if let Some(&largest) = numbers.iter().flatten().max()
        && largest > max_weight.into()
    {
        return Err(InputError::new(format!("{largest} is too large: expected 1 to {max_weight}"))
            .with_hint("only proportions count: divide all weights by the same number")
            .about(RuleKey::Weight));
    }
    Ok(())
}

/// The same services with the weights that follow from their numbers. A listed service without a
/// number has the number 1.
fn with_numbers(topology: &Topology, numbers: &[Option<DecimalWeight>]) -> Topology {
    let listed_default = DecimalWeight::from(NonZeroU64::MIN);
    // A planned service gets its weight later. Until then it copies an existing number, which
    // doesn't affect the scale.
    let planned_default = numbers.iter().flatten().next().copied().unwrap_or(listed_default);
    let mut complete_numbers = Vec::with_capacity(numbers.len());
    for (service, number) in topology.services().iter().zip(numbers) {
        let default = if service.is_imagined() { planned_default } else { listed_default };
        complete_numbers.push(number.unwrap_or(default));
    }

    let mut weights = Vec::with_capacity(numbers.len());
    for (place, scaled) in DecimalWeight::scale(&complete_numbers).into_iter().enumerate() {
        let is_stated = numbers[place].is_some();
        weights.push(Weight { scaled, number: complete_numbers[place], is_stated });
    }
    topology.clone().with_values(&weights, |service, weight| weight.set(service))
}

/// The weight of a service, and the number that it was scaled from.
struct Weight {
    scaled: NonZeroU16,
    number: DecimalWeight,
    /// Whether the list or the file has the number.
    is_stated: bool,
}

impl Weight {
    fn set(&self, service: Service) -> Service {
        service.with_weight_as(self.scaled, self.is_stated).with_unscaled_weight(self.number)
    }
}

/// Gives the most common weight to the planned services that have none of their own.
fn with_usual_weight_for_planned(topology: Topology) -> Topology {
    let mut planned = topology.by_location().to_vec();
    planned.retain(|&service| topology.at(service).is_imagined());
    if planned.is_empty() {
        return topology;
    }

    // Only listed services count, since the weights of planned ones can be placeholders.
    let listed = topology.without(&planned);
    let usual_service = listed.usual_service();
    planned.retain(|&service| !topology.at(service).has_own_weight());
    topology.with_each(&planned, |service| match usual_service {
        Some(usual_service) => service.with_weight_of(usual_service),
        None => service.with_weight_as(NonZeroU16::MIN, false),
    })
}

/// Fails if the list has no valid number for a service.
fn check_complete(
    tag: &str,
    cluster: &Topology,
    numbers: &[Option<DecimalWeight>],
    listed: &ListedNumbers,
) -> Result<(), InputError> {
    let mut missing = Vec::new();
    for (service, number) in cluster.services().iter().zip(numbers) {
        if number.is_none() && !service.is_imagined() {
            missing.push(service.address());
        }
    }
    if missing.is_empty() {
        return Ok(());
    }

    let error = |reason: String| InputError {
        key: format!("{} {tag}", RuleKey::WeightFrom),
        ..InputError::new(reason).about(RuleKey::WeightFrom)
    };
    // An invalid value is reported before absent ones.
    for &address in &missing {
        if let Some(Err(json)) = listed.get(address) {
            let reason = format!(
                "service {address} has the value {json}: expected a number above 0, without a comma or unit"
            );
            return Err(error(reason));
        }
    }
    let reason = format!(
        "{} of {} have no such value: {}",
        grouped(missing.len()),
        plural(numbers.len(), "service"),
        first_few(missing.iter(), 4)
    );
    Err(error(reason))
}
