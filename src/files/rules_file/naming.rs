//! Sets the weights of the services that a rules file names.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU64};
use std::slice;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::{RulesFile, RulesFileError};
use crate::cluster::{InputError, Service, ServiceIndex, Topology};
use crate::files::decimal_weight::DecimalWeight;
use crate::mapping::Naming;
use crate::util::{Shown, first_few, grouped, plural};

/// The hint for services without a number in the list.
const OWN_WEIGHTS: &str = "give these services a weight of their own, in the unit of the list";

impl Naming<'_> {
    /// The cluster with the weights, the maximum loads and the caps of domains that a rules file
    /// has. `list` is the JSON of its list of services, which has the numbers for `weight_from`.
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
        self.weigh_with_pairs(file, list, replaced.map_or(&[], slice::from_ref))
    }

    /// Like [`Naming::weigh`], for several pairs of an old and a new service.
    ///
    /// # Errors
    ///
    /// Those of `weigh`.
    pub fn weigh_with_pairs(
        self,
        file: &RulesFile,
        list: &str,
        replaced: &[[String; 2]],
    ) -> Result<Topology, InputError> {
        self.limit(file, self.with_weights(file, list, replaced)?)
    }

    fn with_weights(
        self,
        file: &RulesFile,
        list: &str,
        replaced: &[[String; 2]],
    ) -> Result<Topology, InputError> {
        let (topology, tag) = (self.cluster, file.weight_from.as_ref());
        if file.weights().is_empty() && tag.is_none() && !topology.has_weights() {
            return Ok(topology.clone());
        }
        let listed = tag.map(|tag| read_numbers(list, tag)).unwrap_or_default();
        let number = |service: &Service| match tag {
            Some(_) => listed.get(service.address())?.as_ref().ok().copied(),
            None if service.is_imagined() => None,
            None => Some(service.weight().into())
                .filter(|&it| it > NonZeroU64::MIN)
                .map(NonZeroU64::into),
        };
        // `None` for services without a number, or with the default weight.
        let mut numbers: Vec<_> = topology.services().iter().map(number).collect();
        let least = tag.and(numbers.iter().flatten().min().copied());
        let select = |name: &String, number: DecimalWeight| {
            if least.is_some_and(|least| number.is_negligible_beside(least)) {
                let text = "is less than a thousandth of every value in the list";
                return Err(InputError::new(format!("{name}={number} {text}"))
                    .with_hint("give weights in the unit of the list"));
            }
            self.services("", slice::from_ref(name))
        };
        set_by_name(topology, file.weights(), &mut numbers, select)
            .map_err(|it| it.under("weight"))?;
        match tag {
            Some(tag) => check_complete(tag, topology, &numbers, &listed).map_err(|error| {
                let unlisted = listed.is_empty().then(|| unlisted_tag_hint(list, tag)).flatten();
                error.with_hint(unlisted.unwrap_or_else(|| OWN_WEIGHTS.to_owned()))
            })?,
            None => check_range(&numbers)?,
        }
        let weighted = with_usual_weight_for_planned(with_numbers(topology, &numbers));
        let inherit = |topology: Topology, [old, new]: &'_ [String; 2]| {
            let [old, new] = [old, new].map(slice::from_ref).map(|name| self.services("", name));
            topology.with_inherited_weights(&old.unwrap_or_default(), &new.unwrap_or_default())
        };
        Ok(replaced.iter().fold(weighted, inherit))
    }
}

impl RulesFile {
    /// The topology with the [weights](crate::Service::with_weight) of the file. If several names
    /// stand for a service, the one for the fewest services counts. If several stand for equally
    /// few, an address or ID counts before a location, and a longer location before a shorter one.
    /// If there are decimals, all weights are [scaled](DecimalWeight::scale).
    ///
    /// The result also has the maximum loads of the file, whose names count in the same way, and
    /// its caps of domains.
    ///
    /// # Errors
    ///
    /// [`RulesFileError`] if a name is unknown, a weight is above 65,535, or the file takes its
    /// weights from the list of services, which a topology doesn't contain.
    pub fn weigh(&self, topology: &Topology) -> Result<Topology, RulesFileError> {
        if let Some(key) = &self.weight_from {
            return Err(RulesFileError::WeightFrom { key: key.clone() });
        }
        let select = |name: &String, weight: DecimalWeight| {
            let services = topology.select_all([name]).map_err(RulesFileError::Weight)?;
            match weight.whole().filter(|&it| NonZeroU16::try_from(it).is_err()) {
                Some(large) => {
                    Err(RulesFileError::LargeWeight { name: name.clone(), weight: large.get() })
                }
                None => Ok(services),
            }
        };
        let listed = |service: &Service| {
            let has_number = service.has_own_weight() || service.weight() > NonZeroU16::MIN;
            (has_number || service.is_imagined()).then(|| NonZeroU64::from(service.weight()).into())
        };
        let mut numbers: Vec<_> = topology.services().iter().map(listed).collect();
        set_by_name(topology, self.weights(), &mut numbers, select)?;
        let weighted = with_numbers(topology, &numbers);
        self.limit(&weighted).map_err(RulesFileError::Limit)
    }
}

/// Sets the numbers of named services. `select` finds the services of a name, and can reject its
/// number. If several names match a service, the most specific one counts.
pub(super) fn set_by_name<T: Copy, E>(
    cluster: &Topology,
    by_name: impl IntoIterator<Item = (String, T)>,
    numbers: &mut [Option<T>],
    select: impl Fn(&String, T) -> Result<Vec<ServiceIndex>, E>,
) -> Result<(), E> {
    let mut named = Vec::new();
    for (name, number) in by_name {
        named.push((select(&name, number)?, name, number));
    }
    // For the same services, an address is more specific than a location, and a long location more
    // than a short one.
    let length = |name: &str| cluster.find(name).map_or(name.len(), |_| usize::MAX);
    named.sort_by_key(|(services, name, _)| (Reverse(services.len()), length(name)));
    for (services, _, number) in named {
        for service in services {
            numbers[service.index()] = Some(number);
        }
    }
    Ok(())
}

fn check_range(numbers: &[Option<DecimalWeight>]) -> Result<(), InputError> {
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
    // A planned service gets its weight later. Until then it copies an existing number, which
    // doesn't affect the scale.
    let any = numbers.iter().flatten().next().copied().unwrap_or(NonZeroU64::MIN.into());
    let default =
        |service: &Service| if service.is_imagined() { any } else { NonZeroU64::MIN.into() };
    let numbers = services.iter().zip(numbers).map(|(it, number)| number.unwrap_or(default(it)));
    DecimalWeight::scale(&numbers.collect::<Vec<_>>())
}

/// The same services with the weights that follow from their numbers.
fn with_numbers(topology: &Topology, numbers: &[Option<DecimalWeight>]) -> Topology {
    let weights: Vec<_> = scale(topology.services(), numbers).into_iter().zip(numbers).collect();
    topology.clone().with_values(&weights, |service, &(weight, number)| match number {
        Some(_) => service.with_stated_weight(weight),
        None => service.with_default_weight(weight),
    })
}

/// Gives the most common weight to the planned services that have none of their own.
fn with_usual_weight_for_planned(topology: Topology) -> Topology {
    let mut planned = topology.by_location().to_vec();
    planned.retain(|&service| topology.at(service).is_imagined());
    if planned.is_empty() {
        return topology;
    }
    let usual = topology.without(&planned).usual_weight();
    planned.retain(|&service| !topology.at(service).has_own_weight());
    topology.with_each(&planned, |service| service.with_default_weight(usual))
}

/// Fails if the list has no valid number for a service.
fn check_complete(
    tag: &str,
    cluster: &Topology,
    numbers: &[Option<DecimalWeight>],
    listed: &ListedNumbers,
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

/// A number for each service, by address. A value that isn't a number above 0 is an `Err` with its
/// JSON.
type ListedNumbers = BTreeMap<String, Result<DecimalWeight, String>>;

/// Reads the numbers of all services for a tag, such as `tag.capacity`.
///
/// A list from the conscience has them in `tags`. `openio cluster list` has them in its columns
/// `Tags` (`--tags`) and `Stats` (`--stats`), as `tag.capacity=4`.
fn read_numbers(list: &str, name: &str) -> ListedNumbers {
    let number = |entry: &Map<String, Value>| {
        let keys = ["addr", "Addr", "Id", "address"];
        let address = keys.iter().find_map(|key| entry.get(*key))?.as_str()?.trim().to_owned();
        let value = value_of(entry, name)?;
        Some((address, DecimalWeight::deserialize(&value).map_err(|_| value.to_string())))
    };
    read_entries(list).iter().filter_map(number).collect()
}

fn read_entries(list: &str) -> Vec<Map<String, Value>> {
    // `read_services` reports the errors of a list.
    serde_json::from_str(list.trim_start_matches('\u{FEFF}')).unwrap_or_default()
}

/// The hint for a tag that no service has: the option that lists it, or else the numbers that the
/// first service has.
fn unlisted_tag_hint(list: &str, tag: &str) -> Option<String> {
    let entries = read_entries(list);
    let first = entries.first()?;
    let is_from_command = first.contains_key("Addr") || first.contains_key("Id");
    for (prefix, column, option) in [("tag.", "Tags", "--tags"), ("stat.", "Stats", "--stats")] {
        if is_from_command && tag.starts_with(prefix) && !first.contains_key(column) {
            let command = format!("openio cluster list meta1 {option} -f json");
            return Some(format!("the list lacks the column {column}: `{command}` prints it"));
        }
    }
    let names = numeric_tags(first).join(", ");
    (!names.is_empty()).then(|| format!("the list has these numbers: {}", Shown(&names)))
}

/// The tags of an entry that could be weights.
fn numeric_tags(entry: &Map<String, Value>) -> Vec<String> {
    let tags = entry.get("tags").and_then(Value::as_object).into_iter().flat_map(Map::keys);
    let listed = column_values(entry).map(|(name, _)| name);
    let names = tags.chain(entry.keys()).map(String::as_str).chain(listed);
    let is_number = |name: &&str| {
        value_of(entry, name).is_some_and(|value| DecimalWeight::deserialize(value).is_ok())
    };
    let names = names.filter(|name| !name.eq_ignore_ascii_case("score"));
    names.filter(is_number).map(str::to_owned).collect()
}

/// The `key=value` pairs in the columns `Tags` and `Stats`.
fn column_values(entry: &Map<String, Value>) -> impl Iterator<Item = (&str, &str)> {
    let columns = ["Tags", "Stats"].into_iter().filter_map(|column| entry.get(column)?.as_str());
    columns.flat_map(str::split_ascii_whitespace).filter_map(|part| part.split_once('='))
}

/// The value of an entry for a tag.
fn value_of(entry: &Map<String, Value>, name: &str) -> Option<Value> {
    let tags = entry.get("tags").and_then(Value::as_object);
    let value = tags.and_then(|tags| tags.get(name)).or_else(|| entry.get(name));
    let listed = || {
        let (_, value) = column_values(entry).find(|(key, _)| *key == name)?;
        Some(Value::from(value))
    };
    let value = value.cloned().or_else(listed)?;
    let text = value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_owned());
    (!["", "n/a", "null"].contains(&&*text)).then_some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_lists_of_openio_have_the_same_numbers() {
        let conscience = r#"[
            {"addr": "a:1", "tags": {"tag.size": 4}}, {"addr": "b:1", "tags": {"tag.size": "8"}},
            {"addr": "c:1", "tags": {}}, {"addr": "d:1", "tags": {"tag.size": 1.5}}]"#;
        let listed = r#"[
            {"Addr": "a:1", "Tags": "tag.x=1 tag.size=4"}, {"Addr": "b:1", "Tags": "tag.size=8"},
            {"Addr": "c:1", "Tags": ""}, {"Addr": "d:1", "Tags": "tag.size=1.5"}]"#;
        for list in [conscience, listed] {
            let found = read_numbers(list, "tag.size");
            let number = |address: &str| found.get(address).map(|it| it.clone().ok());
            assert_eq!(number("a:1"), Some("4".parse().ok()));
            assert_eq!(number("b:1"), Some("8".parse().ok()));
            assert_eq!((number("c:1"), number("d:1")), (None, Some("1.5".parse().ok())));
        }
    }
}
