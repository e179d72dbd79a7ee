//! Two sources of locations, such as a spreadsheet and the conscience. Their names can differ, so only the
//! groups of services are compared.

use std::cmp::Reverse;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::Topology;
use crate::cluster::location::{Level, Location};
use crate::cluster::service::Service;

/// A service that another source puts into a domain with other services than its list does.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Regrouped {
    pub(crate) service: String,
    pub(crate) level: Level,
    /// In the list, and in the other source.
    pub(crate) locations: [Location; 2],
    /// Whether the other source is a rules file, and not a namespace.
    pub(crate) is_stored: bool,
}

impl Topology {
    /// The same topology, which remembers a service that another source groups differently.
    pub(crate) fn compared_with<'a>(
        mut self,
        other: impl Fn(&Service) -> Option<&'a Location>,
        is_stored: bool,
    ) -> Self {
        let both = self
            .services
            .iter()
            .filter_map(|service| Some((service, [service.location(), other(service)?])));
        let mut both = both.collect_vec();
        if self.gaps.regrouped.is_some() || both.iter().all(|(_, [listed, other])| listed == other)
        {
            return self;
        }
        both.retain(|(service, locations)| {
            locations.iter().all(|location| !service.is_implied(location))
        });

        let regrouped = Level::ALL.into_iter().find_map(|level| {
            let mut known = both.clone();
            known.retain(|(service, locations)| {
                locations.iter().all(|location| says(location, service, level))
            });
            // The names of hosts can repeat in each rack, so a source without racks may not tell them apart.
            odd_one(&known, |locations| domains(locations, level, true))?;
            let (service, locations) =
                known[odd_one(&known, |locations| domains(locations, level, false))?];
            let service = service.address().to_owned();
            Some(Regrouped { service, level, locations: locations.map(Location::clone), is_stored })
        });
        self.gaps.regrouped = regrouped.map(Into::into);
        self
    }

    #[cfg(feature = "review")]
    pub(crate) fn regrouped(&self) -> Option<&Regrouped> {
        self.gaps.regrouped.as_deref().filter(|found| self.find(&found.service).is_some())
    }
}

impl Service {
    /// Whether a location only repeats the address, as for a service without one.
    pub(crate) fn is_implied(&self, location: &Location) -> bool {
        location.token(Level::Rack).is_none() && *location == Location::of_host(self.address())
    }
}

/// Whether a location has a level. A single part can be the name of a host, and some parts only fill a gap.
fn says(location: &Location, service: &Service, level: Level) -> bool {
    let filler = match level {
        Level::Rack => Some(Location::ONLY_RACK),
        Level::Volume => service.address().rsplit(':').next(),
        Level::Site | Level::Host => None,
    };
    location.token(Level::Host).is_some()
        && location.token(level).is_some_and(|part| Some(part) != filler)
}

type Parts<'a> = [Option<&'a str>; 4];

/// The domains of two locations at a level, by all their parts, or only by the levels that both have.
fn domains(locations: [&Location; 2], level: Level, is_common: bool) -> [Parts<'_>; 2] {
    let counts = |outer: Level| {
        outer <= level
            && (!is_common || locations.iter().all(|location| location.token(outer).is_some()))
    };
    locations
        .map(|location| Level::ALL.map(|outer| location.token(outer).filter(|_| counts(outer))))
}

/// The place of the service that has most likely moved. `None` if both sources make the same groups.
fn odd_one<'a>(
    services: &[(&Service, [&'a Location; 2])],
    domains: impl Fn([&'a Location; 2]) -> [Parts<'a>; 2],
) -> Option<usize> {
    let pairs = services.iter().map(|&(_, locations)| domains(locations)).collect_vec();
    let sizes = pairs.iter().counts();
    let partners = [0, 1].map(|side| sizes.keys().counts_by(|pair| pair[side]));
    let splits =
        |pair: &[Parts<'a>; 2]| (0..2).filter(|&side| partners[side][&pair[side]] > 1).count();
    let odd = pairs.iter().positions(|pair| splits(pair) > 0);
    odd.min_by_key(|&place| (Reverse(splits(&pairs[place])), sizes[&pairs[place]]))
}
