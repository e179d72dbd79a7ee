//! The index of the names that are not exact. With it, no name costs a search of the cluster.

use std::net::{IpAddr, SocketAddr};

use itertools::Itertools;

use super::{Domain, Topology};
use crate::cluster::location::{Level, Location};
use crate::cluster::service::{Service, ServiceIndex};
use crate::util::{Lookup, lower_case};

/// The maximum number of dashes in the name of a host before its domain begins.
const MAX_DASHES: usize = 16;

/// No edit of a topology changes an address, a location or a slot, so all of them share this index.
#[derive(Debug)]
pub(super) struct NameIndex {
    ips: Lookup<ServiceIndex>,
    slots: Lookup<ServiceIndex>,
    ends: Lookup<(Level, usize)>,
    digits: Lookup<(Level, usize)>,
}

impl NameIndex {
    pub(super) const fn new() -> Self {
        Self {
            ips: Lookup::new(),
            slots: Lookup::new(),
            ends: Lookup::new(),
            digits: Lookup::new(),
        }
    }
}

impl Topology {
    /// The services on an IP address, ascending by address.
    pub(crate) fn on_ip(&self, ip: IpAddr) -> impl Iterator<Item = &Service> {
        let found = self.places.names.ips.find(&Some(ip), |add| {
            for (index, service) in self.numbered() {
                add(&ip_of(service.address()), index);
            }
        });
        let found = found.map(|index| self.at(index));
        found.filter(move |service| ip_of(service.address()) == Some(ip))
    }

    /// The services in a slot, ascending by address.
    pub(crate) fn in_slot<'a>(&'a self, slot: &'a str) -> impl Iterator<Item = &'a Service> {
        let found = self.places.names.slots.find(slot, |add| {
            for (index, service) in self.numbered() {
                service.slots().for_each(|slot| add(slot, index));
            }
        });
        let found = found.map(|index| self.at(index));
        found.filter(move |service| service.slots().any(|other| other == slot))
    }

    /// The domains that a name may stand for or resemble, coarsest first. The caller checks each.
    ///
    /// The name is an end of their location, or the start of their last part up to a dash. Letter case,
    /// blanks around it, dashes in place of dots, and [`Location::ONLY_RACK`] make no difference.
    pub(crate) fn domains_like(&self, name: &str) -> impl Iterator<Item = &Domain> {
        let key = lower_case(name.trim()).replace('.', "-");
        self.find_domains(&self.places.names.ends, &key, |name, add| {
            let name = lower_case(name);
            let dashed = name.replace('.', "-");
            add(dashed.trim());
            let mut last = name.as_str();
            for (dot, _) in name.match_indices('.') {
                add(dashed[dot + 1..].trim());
                last = &name[dot + 1..];
            }
            for (dash, _) in last.match_indices('-').take(MAX_DASHES) {
                add(last[..dash].trim());
            }
            if let Some((site, Location::ONLY_RACK, rest)) = name.splitn(3, '.').collect_tuple() {
                add(format!("{site}-{}", rest.replace('.', "-")).trim());
            }
        })
    }

    /// The domains whose names have the digits of this name, coarsest first.
    pub(crate) fn domains_with_digits_of(&self, name: &str) -> impl Iterator<Item = &Domain> {
        let digits = |name: &str| name.chars().filter(char::is_ascii_digit).collect::<String>();
        let wanted = digits(name);
        let found = self
            .find_domains(&self.places.names.digits, &wanted, move |name, add| add(&digits(name)));
        found.filter(move |domain| digits(domain.name()) == wanted)
    }

    /// Looks a key up in an index of the domains. `add_keys` adds the keys for the name of one domain.
    fn find_domains<'a, F: Fn(&str, &mut dyn FnMut(&str))>(
        &'a self,
        index: &'a Lookup<(Level, usize)>,
        key: &str,
        add_keys: F,
    ) -> impl Iterator<Item = &'a Domain> + use<'a, F> {
        let found = index.find(key, move |add| {
            for level in Level::ALL {
                for (place, domain) in self.domains(level).iter().enumerate() {
                    add_keys(domain.name(), &mut |key| add(key, (level, place)));
                }
            }
        });
        found.map(|(level, place)| &self.domains(level)[place])
    }

    pub(crate) fn numbered(&self) -> impl Iterator<Item = (ServiceIndex, &Service)> {
        self.services.iter().enumerate().map(|(index, service)| (ServiceIndex::new(index), service))
    }
}

/// The IP address in the address of a service, unless it has the name of a host.
pub(crate) fn ip_of(address: &str) -> Option<IpAddr> {
    address.parse().ok().map(|socket: SocketAddr| socket.ip())
}
