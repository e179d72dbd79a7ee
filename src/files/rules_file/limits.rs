//! The keys `at_most` and `max_load` of a rules file: their JSON, and their effect on a topology.

use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU32};
use std::slice;
use std::str::FromStr;

use serde::de::{Deserializer, Error};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

use super::values::{level_named, read_by_name, unquoted};
use super::weights::number_in;
use super::{Naming, RulesFile};
use crate::cluster::topology::JoiningRules;
use crate::cluster::{InputError, Level, RuleKey, Rules, ServiceIndex, Topology};
use crate::plan::Plan;
use crate::util::{Shown, flat, read_whole};

/// The name in `max_load` that stands for all services.
pub(super) const ALL_SERVICES: &str = "*";

/// The value for a level in `at_most` that stands for its default cap.
const DEFAULT_CAP: &str = "auto";

// The valid values, as errors word them.
const CAP_RANGE: &str = "1 to 65535";
const MAX_LOAD_RANGE: &str = "1 or more";

/// The value of `at_most`: the maximum number of replicas of a base in a domain. The cap `None`, or
/// `auto`, takes a stated cap back in a [merge](RulesFile::merge).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Caps {
    /// The caps of levels. A level without one has the [default](Rules::in_force).
    pub levels: BTreeMap<Level, Option<u16>>,
    /// The [caps of single domains](Topology::with_at_most), by name.
    pub domains: BTreeMap<String, Option<NonZeroU16>>,
}

impl Caps {
    pub(super) fn is_empty(&self) -> bool {
        self.levels.is_empty() && self.domains.is_empty()
    }

    /// The caps that are stated after these and `later` ones. `None` if there are none.
    pub(crate) fn followed_by(mut self, later: Self) -> Option<Self> {
        if later.is_empty() {
            return None;
        }
        self.levels.extend(later.levels);
        self.domains.extend(later.domains);
        self.levels.retain(|_, cap| cap.is_some());
        self.domains.retain(|_, cap| cap.is_some());
        (!self.is_empty()).then_some(self)
    }
}

impl Serialize for Caps {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let value = |cap: Option<u16>| cap.map_or(Value::from(DEFAULT_CAP), Value::from);
        let levels = self.levels.iter().map(|(level, &cap)| (level.to_string(), value(cap)));
        let domains =
            self.domains.iter().filter_map(|(name, &cap)| Some((name.clone(), cap?.get().into())));
        serializer.collect_map(levels.chain(domains))
    }
}

impl<'de> Deserialize<'de> for Caps {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut caps = Self::default();
        for (name, value) in &read_by_name(deserializer)? {
            let Some(level) = level_named(name) else {
                let cap = read_maximum(name, value, CAP_RANGE)?;
                caps.domains.insert(name.to_owned(), Some(cap));
                continue;
            };

            let is_default = unquoted(value).eq_ignore_ascii_case(DEFAULT_CAP);
            let cap = if is_default { None } else { Some(read_maximum(name, value, CAP_RANGE)?) };
            // Different names can stand for one level, such as `rack` and `Racks`.
            if caps.levels.insert(level, cap).is_some() {
                let message = format!("{level} stands twice: expected it once");
                return Err(D::Error::custom(message));
            }
        }
        Ok(caps)
    }
}

/// Reads a whole number, which may be in quotes. `name` and `range` are for the error.
fn read_maximum<T: FromStr, E: Error>(name: &str, value: &Value, range: &str) -> Result<T, E> {
    let text = unquoted(value);
    read_whole(&text).ok_or_else(|| {
        E::custom(format_args!(
            "{} has the maximum {}: expected a whole number, {range}",
            Shown(name),
            Shown(&text)
        ))
    })
}

/// Reads `max_load`: a number for all services, or an object with numbers by name.
pub(super) fn read_max_loads<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, NonZeroU32>, D::Error> {
    let mut max_loads = BTreeMap::new();
    match flat(deserializer)? {
        Value::Null => {}
        Value::Object(by_name) => {
            for (name, value) in by_name {
                let max_load = read_maximum(&name, &value, MAX_LOAD_RANGE)?;
                max_loads.insert(name, max_load);
            }
        }
        common => {
            max_loads.insert(
                ALL_SERVICES.to_owned(),
                read_maximum("max_load", &common, MAX_LOAD_RANGE)?,
            );
        }
    }
    Ok(max_loads)
}

/// Writes `max_load`. A single maximum for all services is a plain number.
pub(super) fn write_max_loads<S: Serializer>(
    max_loads: &BTreeMap<String, NonZeroU32>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match max_loads.get(ALL_SERVICES) {
        Some(common_max) if max_loads.len() == 1 => common_max.serialize(serializer),
        _ => max_loads.serialize(serializer),
    }
}

impl RulesFile {
    /// Returns the topology with each stated cap of the file as a [cap of single domains](Topology::with_at_most),
    /// also the caps of whole levels. An old plan has only the rules of its time: give this topology to
    /// its [rest](crate::Plan::rest_on), its undo or its run (`run::RunOptions::sites`). The replicas
    /// are those of `plan`, unless the file states some.
    ///
    /// # Errors
    ///
    /// [`InputError`] if the rules are invalid, or `at_most` names no domain of the topology.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::files::RulesFile;
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |site| Service::new(site, format!("{site}.r.h.d").parse().unwrap());
    /// let topology = Topology::new(["main", "backup"].map(service))?;
    /// let empty = PrefixMapping::new(Digits::MAX);
    /// let file: RulesFile = serde_json::from_str(r#"{"at_most": {"site": 2, "backup": 1}}"#)?;
    /// let capped = file.cap(&empty.diff(&empty, None)?, &topology)?;
    /// assert!(capped.at_most().map(|(name, cap)| (name, cap.get())).eq([("backup", 1), ("main", 2)]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn cap(&self, plan: &Plan, topology: &Topology) -> Result<Topology, InputError> {
        let replicas = plan.goal().map(|goal| goal.rules().replicas());
        let rules = self.rules_with(replicas).map_err(|error| InputError::of(&error))?;
        let topology = &self.located(topology);
        let naming = Naming { cluster: topology, mapping: None };
        let mut caps = naming.caps(&self.current(naming).0)?;
        if caps.is_empty() {
            caps.clone_from(topology.named_caps());
        }

        // A volume has the cap 1 in all rules.
        for level in Rules::CAPPED_LEVELS {
            let Some(cap) = NonZeroU16::new(rules.stated_cap(level)) else { continue };
            if cap.get() >= rules.replicas() {
                continue;
            }
            for domain in topology.domains(level) {
                let smallest = caps.entry(domain.name().into()).or_insert(cap);
                *smallest = cap.min(*smallest);
            }
        }
        Ok(topology.clone().with_named_caps(caps))
    }

    /// The caps of single domains, by the names that the file has.
    pub(super) fn named_caps(&self) -> impl Iterator<Item = (&String, NonZeroU16)> {
        let domains = self.at_most.iter().flat_map(|caps| &caps.domains);
        domains.filter_map(|(name, &cap)| Some((name, cap?)))
    }
}

impl Naming<'_> {
    /// Gives the maximum loads and the caps of a file to a topology with the same services. It
    /// has the weights of the file already.
    pub(in crate::files) fn limit(
        self,
        file: &RulesFile,
        topology: Topology,
    ) -> Result<Topology, InputError> {
        let caps = self.caps(file)?;
        // Without caps in the file, the topology keeps those that it has.
        let capped = if caps.is_empty() { topology } else { topology.with_named_caps(caps) };
        let limited = self.with_max_loads(file, &capped)?;
        if file.max_load.is_empty() && file.weight.is_empty() {
            return Ok(limited);
        }
        let rules = self.joining_rules(file, &limited);
        Ok(limited.with_joining_rules(rules))
    }

    fn with_max_loads(self, file: &RulesFile, topology: &Topology) -> Result<Topology, InputError> {
        if file.max_load.is_empty() {
            return Ok(topology.clone());
        }
        // A name overrides `*`, which overrides the list of services.
        let common_max = file.max_load.get(ALL_SERVICES).copied();
        let mut by_name = file.max_load.clone();
        by_name.remove(ALL_SERVICES);
        let about = |error: InputError| error.about(RuleKey::MaxLoad);
        let named = self.by_service(&by_name).map_err(about)?;
        if topology.has_statistics() {
            by_name.retain(|name, _| !self.is_wider_than_a_host(name));
        }
        let own = self.by_service(&by_name).map_err(about)?;

        Ok(topology.clone().with_edited(|services| {
            for ((service, named_max), own_max) in services.iter_mut().zip(named).zip(own) {
                let is_full = service.low_space().is_some();
                let wide_max = named_max.or(common_max);
                // A wider maximum neither opens a nearly full disk, nor lets an open one grow further.
                *service = match (own_max, service.max_load()) {
                    (Some(_), _) => service.clone().with_max_load(named_max),
                    (None, Some(listed)) if is_full => service
                        .clone()
                        .with_common_max_load(Some(wide_max.map_or(listed, |max| max.min(listed)))),
                    (None, _) if wide_max.is_none() => continue,
                    (None, _) => service.clone().with_max_load(None).with_common_max_load(wide_max),
                };
            }
        }))
    }

    /// Whether a name stands for a rack or a site. A pattern stands for each of its matches.
    fn is_wider_than_a_host(self, name: &String) -> bool {
        let is_wide = |name: &String| {
            let ends_with_host = |&member: &ServiceIndex| {
                let location = self.cluster.at(member).location();
                let last = name.rsplit('.').next();
                [Level::Host, Level::Volume].into_iter().any(|level| location.token(level) == last)
            };
            self.cluster.find(name).is_none()
                && !self.cluster.select(name).iter().all(ends_with_host)
        };
        self.all(slice::from_ref(name)).unwrap_or_default().iter().any(is_wide)
    }

    /// The weights and maximum loads of a file that also apply to services which join later.
    /// `weighted` is the cluster with the values of the file.
    fn joining_rules(self, file: &RulesFile, weighted: &Topology) -> JoiningRules {
        // The names are valid by now. An address stands for no service that joins.
        let domains = |name: &String| {
            let mut names = self.all(slice::from_ref(name)).unwrap_or_default();
            names.retain(|name| !self.cluster.in_location(name).is_empty());
            names
        };
        let common_max = file.max_load.get(ALL_SERVICES).copied();
        let mut rules = JoiningRules {
            max_load: common_max.or(self.cluster.joining_rules().max_load),
            ..JoiningRules::default()
        };
        for (name, &max_load) in file.max_load.iter().filter(|(name, _)| *name != ALL_SERVICES) {
            rules.max_loads.extend(domains(name).into_iter().map(|domain| (domain, max_load)));
        }
        for (name, &weight) in &file.weight {
            let number = number_in(weight, weighted.weight_unit());
            for domain in domains(name) {
                let mut members = weighted.in_location(&domain).into_iter();
                let model =
                    members.find(|&member| Some(weighted.at(member).unscaled_weight()) == number);
                if let Some(model) = model {
                    rules.weights.insert(domain, weighted.at(model).clone());
                }
            }
        }
        rules
    }

    /// The caps of a file, by the exact names of their domains.
    pub(crate) fn caps(
        self,
        file: &RulesFile,
    ) -> Result<BTreeMap<Box<str>, NonZeroU16>, InputError> {
        let mut caps = BTreeMap::<_, NonZeroU16>::new();
        for (name, cap) in file.named_caps() {
            for domain in self.domains_named(name).map_err(|error| error.about(RuleKey::AtMost))? {
                // If several names stand for a domain, the smallest cap counts.
                let smallest_cap = caps.entry(domain.into()).or_insert(cap);
                *smallest_cap = cap.min(*smallest_cap);
            }
        }
        Ok(caps)
    }

    /// The exact names of the domains that a name stands for.
    pub(super) fn domains_named(self, name: &String) -> Result<Vec<String>, InputError> {
        let is_domain = |exact: &String| !self.cluster.in_location(exact).is_empty();
        let mut exact_names = self.all(slice::from_ref(name))?;
        // An IP address stands for services, but can be the name of their host too.
        if !exact_names.iter().any(is_domain)
            && let Ok(hosts) = self.locations_as_listed(name)
            && !hosts.is_empty()
        {
            exact_names = hosts;
        }
        if !exact_names.iter().all(is_domain) {
            let error = InputError::new(format!("{name:?} is not a location"));
            return Err(error.with_hint("name a site, a rack or a host"));
        }
        Ok(exact_names)
    }
}
