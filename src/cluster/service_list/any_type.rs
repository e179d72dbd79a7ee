//! The lists of services that a run reads, of any type.

use serde_json::value::RawValue;

use super::{Fields, ServiceList, ServiceListError, read_location, read_score_state, read_up};
use crate::cluster::{Location, MissingLocation, Service};

impl ServiceList {
    /// Reads the services of any type from the entries of the conscience.
    pub(crate) fn of_any_type(entries: &[&RawValue]) -> Result<Self, ServiceListError> {
        let mut services = Vec::new();
        for (place, entry) in entries.iter().enumerate() {
            services.push(read_service_of_any_type(place, entry)?);
        }
        Ok(Self { services, ..Self::default() })
    }
}

/// Reads an entry of the conscience. No plan depends on the result, so a location or a score that
/// can't be read gets its default.
fn read_service_of_any_type(place: usize, entry: &RawValue) -> Result<Service, ServiceListError> {
    let fields = &Fields::of_json(entry).ok_or(ServiceListError::NotAnObject { place })?;
    let address = fields.get(&["addr"]).text().ok_or(ServiceListError::NoAddress { place })?;
    let location = read_location(address, fields, MissingLocation::Refuse)
        .unwrap_or_else(|_| Location::of_host(address));
    let state = read_score_state(address, fields).unwrap_or_default();

    let mut service = Service::new(address, location)
        .with_score(state.score.unwrap_or(Service::DEFAULT_SCORE))
        .with_up(read_up(address, fields).unwrap_or(true))
        .with_put_locked(state.is_put_locked)
        .with_slots(fields.get(&["tag.slots"]).text());
    if let Some(id) = fields.get(&["tag.service_id"]).text() {
        service = service.with_id(id);
    }
    Ok(service)
}
