//! The kept copies that their bases can't name yet.
//!
//! A base names its kept copies itself, but that needs a master. One that is restored or starts empty
//! gets its master only after the link. If the run were killed in between, a later run or an audit
//! would take the old copies for stray ones. So meta0 names them meanwhile, in its own properties.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::{Base, Digits, Prefix};
use crate::plan::Peers;
use crate::proxy::KEPT_KEY;

#[derive(Default)]
pub(super) struct PendingKept {
    by_base: BTreeMap<Base, Peers>,
    /// The bases that have since been seen to name their kept copies.
    settled: BTreeSet<Base>,
}

fn key(base: Base) -> String {
    format!("{KEPT_KEY}.{}", base.first_prefix())
}

impl PendingKept {
    /// Adds what the properties of a meta0 service name.
    pub(super) fn read(&mut self, properties: &BTreeMap<String, String>, digits: Digits) {
        for (key, names) in properties {
            let prefix = key.strip_prefix(KEPT_KEY).and_then(|rest| rest.strip_prefix('.'));
            if let Some(prefix) = prefix.and_then(|prefix| prefix.parse::<Prefix>().ok()) {
                let names = names.split(',').filter(|name| !name.is_empty()).map(str::to_owned);
                self.by_base.entry(Base::of(prefix, digits)).or_default().extend(names);
            }
        }
    }

    pub(super) fn of(&self, base: Base) -> Peers {
        self.by_base
            .get(&base)
            .filter(|_| !self.settled.contains(&base))
            .cloned()
            .unwrap_or_default()
    }

    /// Adds services of a base. Returns the property that names them.
    pub(super) fn add(&mut self, base: Base, services: &Peers) -> (String, String) {
        let all = &self.of(base) | services;
        let names = Vec::from_iter(all.iter().map(String::as_str)).join(",");
        self.settled.remove(&base);
        self.by_base.insert(base, all);
        (key(base), names)
    }

    pub(super) fn settle(&mut self, base: Base) {
        if self.by_base.contains_key(&base) {
            self.settled.insert(base);
        }
    }

    /// The properties that are no use any more, with the empty value that deletes them.
    pub(super) fn obsolete(&self) -> BTreeMap<String, String> {
        self.settled.iter().map(|&base| (key(base), String::new())).collect()
    }
}
