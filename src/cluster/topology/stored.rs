//! The content of a topology: what serde stores, equality compares, and `Debug` prints.

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};

use serde::de::Error;
use serde::ser::SerializeSeq;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};

use super::states::Gaps;
use super::{JoiningRules, Topology};
use crate::cluster::bytes::Bytes;
use crate::cluster::decimal_weight::DecimalWeight;
use crate::cluster::location::Location;
use crate::cluster::service::Service;
use crate::util::Brief;

/// The first service carries the rules, so that the list also reads as `Vec<Service>`.
#[derive(Serialize)]
struct FirstEntry<'a> {
    #[serde(flatten)]
    service: &'a Service,
    topology: RulesEntry,
}

/// What a topology has apart from its services.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, tag = "type", rename = "rules")]
struct RulesEntry {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    at_most: BTreeMap<Box<str>, NonZeroU16>,
    /// `None` if a planned service gets the values of most services.
    #[serde(skip_serializing_if = "Option::is_none")]
    joining: Option<Joining>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gaps: Option<Gaps>,
    #[serde(skip_serializing_if = "Option::is_none")]
    base_size: Option<Bytes>,
}

/// The values of [`JoiningRules`] that a planned service gets.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Joining {
    max_load: Option<NonZeroU32>,
    max_loads: BTreeMap<String, NonZeroU32>,
    weights: Vec<DomainWeight>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct DomainWeight {
    domain: String,
    weight: NonZeroU16,
    unscaled_weight: DecimalWeight,
}

impl RulesEntry {
    fn of(topology: &Topology) -> Self {
        let gaps = Some(&topology.gaps).filter(|&gaps| *gaps != Gaps::default()).cloned();
        Self {
            at_most: topology.named_caps().clone(),
            joining: Joining::of(topology),
            gaps,
            base_size: topology.base_size,
        }
    }

    fn apply(self, topology: Topology) -> Topology {
        let joining = self.joining.map(|joining| joining.into_rules().into());
        Topology {
            joining,
            gaps: self.gaps.unwrap_or_default(),
            base_size: self.base_size,
            ..topology
        }
        .with_named_caps(self.at_most)
    }
}

impl Joining {
    fn of(topology: &Topology) -> Option<Self> {
        let JoiningRules { max_load, max_loads, weights } = topology.joining.as_deref()?;
        let weights = weights.iter().map(|(domain, model)| DomainWeight {
            domain: domain.clone(),
            weight: model.weight(),
            unscaled_weight: model.unscaled_weight(),
        });
        Some(Self { max_load: *max_load, max_loads: max_loads.clone(), weights: weights.collect() })
    }

    fn into_rules(self) -> JoiningRules {
        let mut weights = BTreeMap::new();
        for DomainWeight { domain, weight, unscaled_weight } in self.weights {
            // Only the weight of a model counts.
            let model = Service::new("model", Location::of_host("model"));
            weights.insert(domain, model.with_weight(weight).with_unscaled_weight(unscaled_weight));
        }
        JoiningRules { max_load: self.max_load, max_loads: self.max_loads, weights }
    }
}

impl Serialize for Topology {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let rules = RulesEntry::of(self);
        if rules == RulesEntry::default() {
            return self.services().serialize(serializer);
        }
        let Some((service, others)) = self.services().split_first() else {
            return serializer.collect_seq([rules]);
        };
        let mut list = serializer.serialize_seq(Some(self.services.len()))?;
        list.serialize_element(&FirstEntry { service, topology: rules })?;
        for service in others {
            list.serialize_element(service)?;
        }
        list.end()
    }
}

/// An entry of a stored topology, in each meaning that its place can give it.
struct Entry {
    service: serde_json::Result<Service>,
    own_rules: Option<serde_json::Result<Box<RulesEntry>>>,
    carried_rules: Option<serde_json::Result<Box<RulesEntry>>>,
}

/// The keys of a [`Service`] and of the rules.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "an entry of a topology")]
struct KnownKeys {
    address: Value,
    id: Value,
    location: Value,
    score: Value,
    up: Value,
    put_locked: Value,
    weight: Value,
    max_load: Value,
    free_space: Value,
    measured_load: Value,
    disk_limit: Value,
    common_max_load: Value,
    shared_by: Value,
    size: Value,
    listed_score: Value,
    slots: Value,
    own_weight: Value,
    unscaled_weight: Value,
    weight_unit: Value,
    weight_origin: Value,
    topology: Value,
    r#type: Value,
    at_most: Value,
    joining: Value,
    gaps: Value,
    base_size: Value,
}

impl<'de> Deserialize<'de> for Entry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut entry = json!(KnownKeys::deserialize(deserializer)?);
        if let Some(keys) = entry.as_object_mut() {
            keys.retain(|_, value| !value.is_null());
        }
        let rules_in = |value: &Value| (value["type"] == "rules").then(|| Box::deserialize(value));
        Ok(Self {
            service: Service::deserialize(&entry),
            own_rules: rules_in(&entry),
            carried_rules: rules_in(&entry["topology"]),
        })
    }
}

impl<'de> Deserialize<'de> for Topology {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let invalid =
            |place, error| D::Error::custom(format_args!("entry {place} of the topology: {error}"));
        let mut entries = Vec::<Entry>::deserialize(deserializer)?;
        // An entry of their own is the form of 0.7.0, and of a topology without services.
        let (place, stored) = match entries.pop_if(|entry| entry.own_rules.is_some()) {
            Some(entry) => (entries.len(), entry.own_rules),
            None => (0, entries.first_mut().and_then(|first| first.carried_rules.take())),
        };
        let rules = stored.transpose().map_err(|error| invalid(place, error))?.unwrap_or_default();
        let mut services = Vec::with_capacity(entries.len());
        for (place, entry) in entries.into_iter().enumerate() {
            services.push(entry.service.map_err(|error| invalid(place, error))?);
        }
        Ok(rules.apply(Self::new(services).map_err(D::Error::custom)?))
    }
}

impl PartialEq for Topology {
    fn eq(&self, other: &Self) -> bool {
        self.services == other.services && RulesEntry::of(self) == RulesEntry::of(other)
    }
}

impl Eq for Topology {}

impl fmt::Debug for Topology {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Topology")
            .field("services", &Brief(self.services()))
            .field("at_most", &Brief(self.named_caps()))
            .field("joining", &Joining::of(self))
            .field("gaps", &self.gaps)
            .field("base_size", &self.base_size)
            .finish_non_exhaustive()
    }
}
