//! The index of the names that are not exact. With it, no name costs a search of the cluster.

use std::net::{IpAddr, SocketAddr};

use super::{Domain, Topology};
use crate::cluster::location::{Level, Location};
use crate::cluster::service::{Service, ServiceIndex};
use crate::util::Lookup;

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
        let entries = || self.numbered().map(|(index, service)| (ip_of(service.address()), index));
        let found = self.places.names.ips.find(Some(ip), entries).map(|index| self.at(index));
        found.filter(move |service| ip_of(service.address()) == Some(ip))
    }

    /// The services in a slot, ascending by address.
    pub(crate) fn in_slot<'a>(&'a self, slot: &'a str) -> impl Iterator<Item = &'a Service> {
        let entries = || {
            let services = self.numbered();
            services.flat_map(|(index, service)| service.slots().map(move |slot| (slot, index)))
        };
        let found = self.places.names.slots.find(slot, entries).map(|index| self.at(index));
        found.filter(move |service| service.slots().any(|other| other == slot))
    }

    /// The domains that a name may stand for or resemble, coarsest first. The caller checks each.
    ///
    /// The name is an end of their location, or the start of their last part up to a dash. Letter case,
    /// blanks around it, dashes in place of dots, and [`Location::ONLY_RACK`] make no difference.
    pub(crate) fn domains_like(&self, name: &str) -> impl Iterator<Item = &Domain> {
        let key = |text: &str| text.trim().to_lowercase().replace('.', "-");
        let keys = move |name: &str| {
            let without_rack = name.replacen(&format!(".{}.", Location::ONLY_RACK), ".", 1);
            let ends = name.match_indices('.').map(|(dot, _)| &name[dot + 1..]);
            let last = name.rsplit('.').next().unwrap_or(name);
            let starts = last.match_indices('-').take(MAX_DASHES).map(|(dash, _)| &last[..dash]);
            ends.chain(starts).chain([name, &without_rack]).map(key).collect()
        };
        self.find_domains(&self.places.names.ends, key(name), keys)
    }

    /// The domains whose names have the digits of this name, coarsest first.
    pub(crate) fn domains_with_digits_of(&self, name: &str) -> impl Iterator<Item = &Domain> {
        let digits = |name: &str| name.chars().filter(char::is_ascii_digit).collect::<String>();
        let wanted = digits(name);
        let found = self.find_domains(&self.places.names.digits, wanted.clone(), move |name| {
            vec![digits(name)]
        });
        found.filter(move |domain| digits(domain.name()) == wanted)
    }

    /// Looks a key up in an index that has each domain under the `keys` of its name.
    fn find_domains<'a>(
        &'a self,
        index: &'a Lookup<(Level, usize)>,
        key: String,
        keys: impl Fn(&str) -> Vec<String> + Copy,
    ) -> impl Iterator<Item = &'a Domain> {
        let of_level = move |level| {
            self.domains(level).iter().enumerate().flat_map(move |(place, domain)| {
                keys(domain.name()).into_iter().map(move |key| (key, (level, place)))
            })
        };
        let found = index.find(key, move || Level::ALL.into_iter().flat_map(of_level));
        found.map(|(level, place)| &self.domains(level)[place])
    }

    pub(super) fn numbered(&self) -> impl Iterator<Item = (ServiceIndex, &Service)> {
        self.services.iter().enumerate().map(|(index, service)| (ServiceIndex::new(index), service))
    }
}

/// The IP address in the address of a service, unless it has the name of a host.
pub(crate) fn ip_of(address: &str) -> Option<IpAddr> {
    address.parse().ok().map(|socket: SocketAddr| socket.ip())
}
