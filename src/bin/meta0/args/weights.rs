//! The weights of services, from `--weight` and `--weight-from`.

use std::cmp::Reverse;
use std::num::{NonZeroU16, NonZeroU64};
use std::slice;

use meta0::{DecimalWeight, PrefixMapping, Service, ServiceIndex, Topology};

use crate::args::RuleArgs;
use crate::failure::Failure;
use crate::input::{Cluster, Naming, Numbers, numbers};
use crate::words::{first_names, grouped, plural};

impl RuleArgs {
    /// The services of a cluster with their weights. `mapping` has further services that can be
    /// named.
    pub(crate) fn weigh(
        &self,
        cluster: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let topology = &cluster.topology;
        if self.weight.is_empty() && self.weight_from.is_none() && !topology.has_weights() {
            return Ok(topology.clone());
        }
        let naming = Naming { cluster: topology, mapping };
        let tag = self.weight_from.as_ref();
        let (listed, names) = tag.map(|tag| numbers(&cluster.list, tag)).unwrap_or_default();
        let number = |service: &Service| match tag {
            Some(_) => listed.get(service.address())?.as_ref().ok().copied(),
            None if service.is_imagined() => None,
            None => Some(service.weight().into())
                .filter(|&it| it > NonZeroU64::MIN)
                .map(NonZeroU64::into),
        };
        // `None` for services without a number, or with the default weight.
        let mut numbers: Vec<_> = topology.services().iter().map(number).collect();
        self.set_named(naming, &mut numbers)?;
        if let Some(tag) = tag {
            refuse_missing(tag, topology, &numbers, &listed).map_err(|failure| {
                failure.hint(if names.is_empty() {
                    "give these services a weight with --weight SERVICE=N, in the unit of the list"
                        .to_owned()
                } else {
                    format!("the list has these numbers: {}", names.join(", "))
                })
            })?;
        }
        let mut weights = self.scale(topology.services(), &numbers)?;
        self.set_defaults(naming, &numbers, &mut weights);
        Ok(with_weights(topology, &weights))
    }

    /// Sets the numbers of `--weight`. If several names stand for a service, the one counts that
    /// [`RulesFile::weigh`](meta0::RulesFile::weigh) would use, and of equal ones the last.
    fn set_named(
        &self,
        naming: Naming<'_>,
        numbers: &mut [Option<DecimalWeight>],
    ) -> Result<(), Failure> {
        let listed = numbers.iter().flatten().min().filter(|_| self.weight_from.is_some());
        let least = listed.copied();
        let mut named = Vec::new();
        for (name, number) in &self.weight {
            if least.is_some_and(|least| number.is_negligible_beside(least)) {
                return Err(Failure::new(format!(
                    "--weight {name}={number}: this is less than a thousandth of every value in the list"
                ))
                .hint("beside --weight-from, give weights in the unit of the list"));
            }
            named.push((
                naming.select(&self.present(naming, "--weight", slice::from_ref(name))?),
                name,
                *number,
            ));
        }
        // Of several locations for the same services, the longer one is the more exact.
        let length = |name: &str| naming.cluster.find(name).map_or(name.len(), |_| usize::MAX);
        named.sort_by_key(|(services, name, _)| (Reverse(services.len()), length(name)));
        for (services, _, number) in named {
            for service in services {
                numbers[service.index()] = Some(number);
            }
        }
        Ok(())
    }

    /// Turns numbers into weights. Without `--weight-from`, a listed service without a number has
    /// the number 1.
    fn scale(
        &self,
        services: &[Service],
        numbers: &[Option<DecimalWeight>],
    ) -> Result<Vec<NonZeroU16>, Failure> {
        let largest = numbers.iter().flatten().max().filter(|_| self.weight_from.is_none());
        if let Some(largest) = largest.filter(|&&it| it > NonZeroU64::from(NonZeroU16::MAX).into())
        {
            return Err(Failure::new(format!(
                "--weight: {largest} is too large: expected 1 to {}",
                u16::MAX
            ))
            .hint("only proportions count: divide all weights by the same number"));
        }
        // A planned service gets its weight later. Until then, it has one that changes no other.
        let any = numbers.iter().flatten().next().copied().unwrap_or(NonZeroU64::MIN.into());
        let default =
            |service: &Service| if service.is_imagined() { any } else { NonZeroU64::MIN.into() };
        let numbers =
            services.iter().zip(numbers).map(|(it, number)| number.unwrap_or(default(it)));
        Ok(DecimalWeight::scale(&numbers.collect::<Vec<_>>()))
    }

    /// Sets the weights of new services without a number: a planned service gets the most common
    /// weight, and a service that replaces another one gets the weight of that. The volumes of a host
    /// that replaces another one are paired in the order of their locations.
    fn set_defaults(
        &self,
        naming: Naming<'_>,
        numbers: &[Option<DecimalWeight>],
        weights: &mut [NonZeroU16],
    ) {
        let services = naming.cluster.by_location().iter().copied();
        let is_planned = |it: &ServiceIndex| naming.cluster.services()[it.index()].is_imagined();
        let planned: Vec<_> = services.filter(is_planned).collect();
        let usual = with_weights(naming.cluster, weights).without(&planned).usual_weight();
        let is_open = |it: &&ServiceIndex| numbers[it.index()].is_none();
        planned.iter().filter(is_open).for_each(|it| weights[it.index()] = usual);
        let Some(replaced) = &self.replaced else { return };
        let [old, new] = replaced.each_ref().map(|name| {
            let mut named = naming.services("", slice::from_ref(name)).unwrap_or_default();
            named.sort_by_key(|it| naming.cluster.services()[it.index()].location());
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
) -> Result<(), Failure> {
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
            grouped(missing.len()),
            plural(numbers.len(), "service"),
            first_names(&missing)
        ),
    };
    Err(Failure::new(format!("--weight-from {tag}: {problem}")))
}
