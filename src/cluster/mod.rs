//! The terms of all other modules: bases, locations, services, their topology, and rules.

mod bytes;
mod decimal_weight;
mod input_error;
mod location;
mod pattern;
mod placeholder;
mod prefix;
mod ratio;
mod rules;
mod service;
mod service_list;
pub(crate) mod short_names;
mod size;
mod tolerance;
pub(crate) mod topology;

pub use bytes::Bytes;
pub use decimal_weight::{DecimalWeight, DecimalWeightError};
pub use input_error::{InputError, RuleKey};
pub use location::{Level, Location, LocationError, MinDist};
pub use placeholder::Placeholder;
pub use prefix::{
    Base, Digits, PREFIXES, Prefix, PrefixError, count_prefixes, generate_prefixes,
    generate_short_prefixes, prefix_siblings, prefix_to_base,
};
pub use ratio::{Ratio, RatioError};
pub use rules::{Rules, RulesError};
pub use service::{Service, ServiceIndex};
pub use service_list::{
    ListOptions, MissingLocation, ServiceList, ServiceListError, read_services,
};
pub use size::{Size, Unit};
pub use tolerance::{Tolerance, ToleranceError};
pub use topology::{Domain, Topology, TopologyError};

pub(crate) use pattern::names_of;
pub use rules::LoadLevel;
pub(crate) use rules::{AtMost, CapRule, RuleSet, RulesObject};
pub(crate) use service::weight;
#[cfg(feature = "review")]
pub(crate) use service::{FreeSpace, WeightOrigin, scale_weights};
pub(crate) use size::figure;
#[cfg(feature = "review")]
pub(crate) use topology::Disk;
pub use topology::service_label;
pub(crate) use topology::{Disks, ip_of, unknown_names};
