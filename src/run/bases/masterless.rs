//! What meta0 records for bases without a master, in its own properties.
//!
//! A base names its kept copies and the receiver of a copy itself, but that needs a master. A base
//! that is restored or starts empty gets its master only after the link. If the run were killed
//! before that election, a later run or an audit would take the old copies for stray ones, and miss
//! a copy on its way. A master whose slaves are behind can't name its kept copies either.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::{Base, Digits, Prefix};
use crate::plan::course::Peers;
use crate::proxy::{KEPT_KEY, RECEIVER_KEY, names_in};

#[derive(Default)]
pub(super) struct Masterless {
    /// The services that receive copies of restored bases.
    receivers: Peers,
    /// The receivers that this run has added.
    own_receivers: Peers,
    kept: BTreeMap<Base, Peers>,
    /// The bases that have since been seen to name their kept copies.
    settled: BTreeSet<Base>,
}

/// The property that names the kept copies of a base.
fn key(base: Base) -> String {
    format!("{KEPT_KEY}.{}", base.first_prefix())
}

/// The base whose kept copies a property names. This is the inverse of [`key`].
fn base_of(key: &str, digits: Digits) -> Option<Base> {
    let prefix = key.strip_prefix(KEPT_KEY)?.strip_prefix('.')?;
    let prefix: Prefix = prefix.parse().ok()?;
    Some(Base::of(prefix, digits))
}

fn joined(services: &Peers) -> String {
    services.iter().map(String::as_str).collect::<Vec<_>>().join(",")
}

impl Masterless {
    /// Adds what the properties of a meta0 service name.
    pub(super) fn read(&mut self, properties: &BTreeMap<String, String>, digits: Digits) {
        for (key, names) in properties {
            let names = names_in(names);
            if let Some(base) = base_of(key, digits) {
                self.kept.entry(base).or_default().extend(names);
            } else if key == RECEIVER_KEY {
                self.receivers.extend(names);
            }
        }
    }

    pub(super) fn kept(&self, base: Base) -> Peers {
        if self.settled.contains(&base) {
            return Peers::new();
        }
        self.kept.get(&base).cloned().unwrap_or_default()
    }

    /// Adds kept copies of a base. Returns the property that names them.
    pub(super) fn add_kept(&mut self, base: Base, services: &Peers) -> (String, String) {
        let all = &self.kept(base) | services;
        let names = joined(&all);
        self.settled.remove(&base);
        self.kept.insert(base, all);
        (key(base), names)
    }

    /// Adds the receivers of this run. Returns the property to store, if it changes.
    pub(super) fn add_receivers(&mut self, receivers: &Peers) -> Option<(String, String)> {
        self.own_receivers = receivers - &self.receivers;
        self.receivers.extend(receivers.iter().cloned());
        if self.own_receivers.is_empty() {
            return None;
        }
        Some((RECEIVER_KEY.to_owned(), joined(&self.receivers)))
    }

    /// The receivers that an earlier run has named.
    pub(super) fn earlier_receivers(&self) -> Peers {
        &self.receivers - &self.own_receivers
    }

    pub(super) fn settle(&mut self, base: Base) {
        if self.kept.contains_key(&base) {
            self.settled.insert(base);
        }
    }

    /// The obsolete properties, with the empty value that deletes them. `is_quiet` says whether no
    /// copy can be on its way to a service.
    pub(super) fn obsolete(&self, is_quiet: impl Fn(&String) -> bool) -> BTreeMap<String, String> {
        let mut obsolete = BTreeMap::new();
        for &base in &self.settled {
            obsolete.insert(key(base), String::new());
        }
        if !self.receivers.is_empty() && self.receivers.iter().all(is_quiet) {
            obsolete.insert(RECEIVER_KEY.to_owned(), String::new());
        }
        obsolete
    }
}
