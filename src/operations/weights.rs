//! The weights that a rules file gives to services.

use std::cmp::Reverse;
use std::num::{NonZeroU16, NonZeroU64};
use std::slice;

use super::naming::Naming;
use super::numbers::{Numbers, numbers};
use super::rules_file::RulesFile;
use crate::cluster::{DecimalWeight, InputError, Service, ServiceIndex, Topology};
use crate::util::{first_few, grouped, plural};

impl Naming<'_> {
    /// The cluster with the weights of a rules file. `list` is the JSON of its list of services,
    /// which has the numbers for `weight_from`.
    ///
    /// Names count as in [`RulesFile::weigh`]. A planned service without a weight gets the most
    /// common one. If `replaced` names an old and a new service, a new one without a weight gets
    /// that of the old one.
    ///
    /// # Errors
    ///
    /// [`InputError`] if a name is unknown, a weight is out of range, or the list lacks a number.
    pub fn weigh(
        self,
        file: &RulesFile,
        list: &str,
        replaced: Option<&[String; 2]>,
    ) -> Result<Topology, InputError> {
        let (topology, tag) = (self.cluster, file.weight_from.as_ref());
        if file.weights().is_empty() && tag.is_none() && !topology.has_weights() {
            return Ok(topology.clone());
        }
        let (listed, names) = tag.map(|tag| numbers(list, tag)).unwrap_or_default();
        let number = |service: &Service| match tag {
            Some(_) => listed.get(service.address())?.as_ref().ok().copied(),
            None if service.is_imagined() => None,
            None => Some(service.weight().into())
                .filter(|&it| it > NonZeroU64::MIN)
                .map(NonZeroU64::into),
        };
        // `None` for services without a number, or with the default weight.
        let mut numbers: Vec<_> = topology.services().iter().map(number).collect();
        self.set_named(file, &mut numbers).map_err(|error| error.under("weight"))?;
        match tag {
            Some(tag) => refuse_missing(tag, topology, &numbers, &listed).map_err(|error| {
                error.with_hint(if names.is_empty() {
                    "give these services a weight of their own, in the unit of the list".to_owned()
                } else {
                    format!("the list has these numbers: {}", names.join(", "))
                })
            })?,
            None => refuse_large(&numbers)?,
        }
        let mut weights = scale(topology.services(), &numbers);
        self.set_defaults(replaced, &numbers, &mut weights);
        Ok(with_weights(topology, &weights))
    }

    /// Sets the numbers of the services that the file names.
    fn set_named(
        self,
        file: &RulesFile,
        numbers: &mut [Option<DecimalWeight>],
    ) -> Result<(), InputError> {
        let least = numbers.iter().flatten().min().filter(|_| file.weight_from.is_some()).copied();
        let mut named = Vec::new();
        for (name, number) in file.weights() {
            if least.is_some_and(|least| number.is_negligible_beside(least)) {
                let text = "is less than a thousandth of every value in the list";
                return Err(InputError::new(format!("{name}={number} {text}"))
                    .with_hint("give weights in the unit of the list"));
            }
            named.push((self.services("", slice::from_ref(&name))?, name, number));
        }
        // Of several locations for the same services, the longer one is the more exact.
        let length = |name: &str| self.cluster.find(name).map_or(name.len(), |_| usize::MAX);
        named.sort_by_key(|(services, name, _)| (Reverse(services.len()), length(name)));
        for (services, _, number) in named {
            for service in services {
                numbers[service.index()] = Some(number);
            }
        }
        Ok(())
    }

    /// Sets the weights of new services without a number: a planned service gets the most common
    /// weight, and a service that replaces another one gets the weight of that. The volumes of a host
    /// that replaces another one are paired in the order of their locations.
    fn set_defaults(
        self,
        replaced: Option<&[String; 2]>,
        numbers: &[Option<DecimalWeight>],
        weights: &mut [NonZeroU16],
    ) {
        let services = self.cluster.by_location().iter().copied();
        let is_planned = |it: &ServiceIndex| self.cluster.services()[it.index()].is_imagined();
        let planned: Vec<_> = services.filter(is_planned).collect();
        let usual = with_weights(self.cluster, weights).without(&planned).usual_weight();
        let is_open = |it: &&ServiceIndex| numbers[it.index()].is_none();
        planned.iter().filter(is_open).for_each(|it| weights[it.index()] = usual);
        let Some(replaced) = replaced else { return };
        let [old, new] = replaced.each_ref().map(|name| {
            let mut named = self.services("", slice::from_ref(name)).unwrap_or_default();
            named.sort_by_key(|it| self.cluster.services()[it.index()].location());
            named
        });
        let of_old: Vec<_> = old.iter().map(|it| weights[it.index()]).collect();
        let are_alike = of_old.iter().all(|weight| *weight == of_old[0]);
        if are_alike || old.len() == new.len() {
            let pairs = new.iter().zip(of_old.into_iter().cycle());
            for (service, weight) in pairs.filter(|(service, _)| is_open(service)) {
                weights[service.index()] = weight;
            }
        }
    }
}

fn refuse_large(numbers: &[Option<DecimalWeight>]) -> Result<(), InputError> {
    let most = NonZeroU64::from(NonZeroU16::MAX);
    match numbers.iter().flatten().max().filter(|&&largest| largest > most.into()) {
        Some(largest) => {
            Err(InputError::new(format!("{largest} is too large: expected 1 to {most}"))
                .with_hint("only proportions count: divide all weights by the same number")
                .under("weight"))
        }
        None => Ok(()),
    }
}

/// Turns numbers into weights. A listed service without a number has the number 1.
fn scale(services: &[Service], numbers: &[Option<DecimalWeight>]) -> Vec<NonZeroU16> {
    // A planned service gets its weight later. Until then, it has one that changes no other.
    let any = numbers.iter().flatten().next().copied().unwrap_or(NonZeroU64::MIN.into());
    let default =
        |service: &Service| if service.is_imagined() { any } else { NonZeroU64::MIN.into() };
    let numbers = services.iter().zip(numbers).map(|(it, number)| number.unwrap_or(default(it)));
    DecimalWeight::scale(&numbers.collect::<Vec<_>>())
}

/// The same services with other weights, in their order.
fn with_weights(topology: &Topology, weights: &[NonZeroU16]) -> Topology {
    let services = topology.services().iter().cloned().zip(weights);
    let services = services.map(|(service, weight)| service.with_weight(*weight));
    Topology::new(services).expect("the services of a topology")
}

/// Fails if the list has no valid number for a service.
fn refuse_missing(
    tag: &str,
    cluster: &Topology,
    numbers: &[Option<DecimalWeight>],
    listed: &Numbers,
) -> Result<(), InputError> {
    let services = cluster.services().iter().zip(numbers);
    let missing = services.filter(|(service, number)| number.is_none() && !service.is_imagined());
    let missing: Vec<_> = missing.map(|(service, _)| service.address()).collect();
    let invalid =
        missing.iter().find_map(|&address| Some((address, listed.get(address)?.as_ref().err()?)));
    let problem = match invalid {
        Some((address, text)) => {
            format!("service {address} has the value {text}: expected a number above 0")
        }
        None if missing.is_empty() => return Ok(()),
        None => format!(
            "{} of {} have no such value: {}",
            grouped(missing.len() as u64),
            plural(numbers.len() as u64, "service"),
            first_few(missing.iter(), 4)
        ),
    };
    Err(InputError::new(problem).under(&format!("weight_from {tag}")))
}
