//! A service of an explained base.

use std::fmt;

use serde::Serialize;

use super::{Context, ServiceState};
use crate::cluster::{Location, ServiceIndex};
use crate::util::Shown;

/// A service of a base.
///
/// Prints as `10.0.0.1:6001 (rack1.host1.disk1), available`. Serializes as an object with `addr`,
/// `location`, `state` and `held`. The index of the service is left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Replica {
    /// The address of the service, or its name in the mapping if the topology lacks it.
    #[serde(rename = "addr")]
    pub name: String,
    /// The location of the service. `None` if the topology lacks it.
    pub location: Option<Location>,
    /// The state of the service.
    pub state: ServiceState,
    /// Whether the service keeps the base even if this breaks rules, because the options hold it.
    #[serde(rename = "held")]
    pub is_held: bool,
    /// The service in the topology. `None` if the topology lacks it.
    #[serde(skip)]
    pub service: Option<ServiceIndex>,
}

impl Replica {
    pub(super) fn new(context: &Context<'_>, name: &str) -> Self {
        let service = context.topology.find(name);
        let location = service.map(|service| context.topology.at(service).location().clone());
        let state = service.map_or(ServiceState::Unknown, |service| context.state(service));
        let is_held = context.is_held_service(name);
        Self { name: name.to_owned(), location, state, is_held, service }
    }
}

impl fmt::Display for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Shown(&self.name))?;
        if let Some(location) = &self.location {
            write!(f, " ({})", Shown(&location.to_string()))?;
        }
        write!(f, ", {}", self.state)?;
        if self.is_held && !self.state.is_up() {
            f.write_str(", held")?;
        }
        Ok(())
    }
}
