//! The names in a rules file: their patterns, and those whose services have left the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use itertools::Itertools;

use super::limits::ALL_SERVICES;
use super::{Naming, RulesFile};
use crate::cluster::{InputError, ServiceIndex, Topology, names_of};
use crate::util::Limit;

/// No name of a service or a location has more parts, even with the dots of a host.
const MAX_PARTS: usize = 16;

impl RulesFile {
    /// Checks the names of the file without expanding a pattern. Call this before other methods, if the
    /// file is from a user. [`RulesFile::setup`] does so.
    ///
    /// # Errors
    ///
    /// [`InputError`] if the file is past a [`Limit`].
    pub fn check_limits(&self) -> Result<(), InputError> {
        let lists = self.drained.iter().chain(&self.held).chain(&self.held_bases);
        let keys = self.weight.keys().chain(self.max_load.keys());
        let mut count = self.size.len().max(self.location.len());
        Limit::Names.check(count)?;
        for name in lists.chain(keys).chain(self.named_caps().map(|(name, _)| name)) {
            count += names_of(name)?.len().max(1);
            Limit::Names.check(count)?;
        }
        Ok(())
    }

    /// The rules with the names of each pattern in its place, and without the names that are
    /// [gone](crate::files::Setup::gone). Also returns these.
    pub(in crate::files) fn current(&self, naming: Naming<'_>) -> (Self, Vec<String>) {
        let mut file = self.expanded(naming);
        let gone = file.gone(naming);
        file.remove_names(&gone);
        (file, gone)
    }

    fn gone(&self, naming: Naming<'_>) -> Vec<String> {
        let retired = unknown(naming, &self.drained);
        let weighted = self.weight.keys();
        let limited = self.max_load.keys().filter(|name| *name != ALL_SERVICES);
        let others = unknown(naming, self.held.iter().chain(weighted).chain(limited));
        // Any other name in `at_most` may be a misspelled level, whose cap must not be dropped.
        let capped = unknown(naming, self.named_caps().map(|(name, _)| name));

        let mut gone = overlapping(&(&others | &capped), &retired);
        gone.extend(others.into_iter().filter(|name| naming.is_gone(name)).chain(retired));
        gone.into_iter().map(str::to_owned).collect()
    }

    /// Those of the `gone` names that a hold or a maximum load has, and no drain. Their services may have been
    /// renamed, and would then get further bases.
    pub(in crate::files) fn lapsed(&self, naming: Naming<'_>, gone: &[String]) -> Vec<String> {
        if gone.is_empty() {
            return Vec::new();
        }
        let file = self.expanded(naming);
        let limited = file.held.iter().chain(file.max_load.keys());
        let limited =
            limited.filter(|name| gone.binary_search(name).is_ok()).map(String::as_str).collect();
        let retired = overlapping(&limited, &file.drained.iter().map(String::as_str).collect());
        limited.difference(&retired).map(|&name| name.to_owned()).collect()
    }

    /// The entries that have no effect on a list, although it has their services, each with its key. These are
    /// sizes that the list overrules, sizes and locations for other names than addresses and IDs, and weights and
    /// maximum loads whose services all have more specific ones.
    #[must_use]
    pub fn without_effect(&self, cluster: &Topology) -> Vec<(&'static str, String)> {
        let located = self.located(cluster);
        let cluster = &self.with_stored_sizes(&located).unwrap_or(located);
        let naming = Naming { cluster, mapping: None };
        let is_other_name =
            |name: &String| cluster.find(name).is_none() && !naming.is_unknown(name);
        let is_overruled = |name: &String| {
            let service = cluster.find(name).map(|index| cluster.at(index));
            service.is_some_and(|service| {
                self.size[name].in_unit(service.weight_unit()) != Some(service.unscaled_weight())
            })
        };
        let hidden = |names: Vec<&String>| -> Vec<String> {
            let by_name = names.iter().map(|&name| (name.clone(), name)).collect();
            let Ok(winners) = naming.by_service(&by_name) else { return Vec::new() };
            let winners: BTreeSet<_> = winners.into_iter().flatten().collect();
            names.into_iter().filter(|name| !winners.contains(name)).cloned().collect()
        };

        let (file, _) = self.current(naming);
        let sizes = self.size.keys().filter(|name| is_other_name(name) || is_overruled(name));
        let found = [
            ("size", sizes.cloned().collect()),
            (
                "location",
                self.location.keys().filter(|name| is_other_name(name)).cloned().collect(),
            ),
            ("weight", hidden(file.weight.keys().collect())),
            (
                "max_load",
                hidden(file.max_load.keys().filter(|name| *name != ALL_SERVICES).collect()),
            ),
        ];
        found
            .into_iter()
            .flat_map(|(key, names)| names.into_iter().map(move |name| (key, name)))
            .collect()
    }

    /// Removes names from `drained`, `held`, `weight`, `at_most` and `max_load`. They have to be
    /// spelled as in the file. A pattern that has one of the names is replaced by its other names.
    pub fn remove_names(&mut self, names: &[String]) {
        if names.is_empty() {
            return;
        }
        let removed: BTreeSet<_> = names.iter().collect();
        self.replace_names(|name| {
            if removed.contains(name) {
                return Vec::new();
            }
            let parts = names_of(name).into_iter().flatten();
            let (hits, others): (Vec<_>, Vec<_>) = parts.partition(|part| removed.contains(part));
            if hits.is_empty() { vec![name.clone()] } else { others }
        });
    }

    /// The same rules with one spelling for each name that has a number: patterns are expanded, IDs
    /// become addresses, and capped domains get their whole names. A [merge](RulesFile::merge) of
    /// such files replaces a number however it was spelled. Wrong names stay, for their errors.
    #[must_use]
    pub fn with_exact_names(&self, naming: Naming<'_>) -> Self {
        let cluster = naming.cluster;
        let address = |name: String| match cluster.find(&name) {
            Some(service) if cluster.in_location(&name).is_empty() => {
                cluster.at(service).address().to_owned()
            }
            _ => name,
        };
        let mut file = self.expanded(naming);
        file.weight =
            file.weight.into_iter().map(|(name, weight)| (address(name), weight)).collect();
        file.max_load =
            file.max_load.into_iter().map(|(name, load)| (address(name), load)).collect();
        file.replace_capped(|name| naming.domains_named(name).unwrap_or(vec![name.clone()]));
        file
    }

    /// The same rules, with the names of each pattern in its place.
    pub(super) fn expanded(&self, naming: Naming<'_>) -> Self {
        let mut file = self.clone();
        file.drained = file.drained.into_iter().unique().collect();
        file.held = file.held.into_iter().unique().collect();
        file.replace_names(|pattern| naming.expand(pattern));
        file
    }

    /// Replaces each name by any number of names. A number that the file gives to a name itself
    /// overrides that of a pattern. Among caps, the smallest counts.
    fn replace_names(&mut self, mut replace: impl FnMut(&String) -> Vec<String>) {
        self.drained = self.drained.iter().flat_map(&mut replace).collect();
        self.held = self.held.iter().flat_map(&mut replace).collect();

        replace_keys(&mut self.weight, &mut replace);
        replace_keys(&mut self.max_load, &mut replace);
        self.replace_capped(replace);
    }

    fn replace_capped(&mut self, mut replace: impl FnMut(&String) -> Vec<String>) {
        let Some(caps) = &mut self.at_most else { return };
        for (old_name, cap) in mem::take(&mut caps.domains) {
            for name in replace(&old_name) {
                let smallest_cap = caps.domains.entry(name).or_insert(cap);
                *smallest_cap = cap.min(*smallest_cap);
            }
        }
    }
}

/// Replaces the names of some numbers. A name with a number of its own keeps it.
fn replace_keys<T: Copy>(
    numbers: &mut BTreeMap<String, T>,
    mut replace: impl FnMut(&String) -> Vec<String>,
) {
    let stated = mem::take(numbers);
    for (old_name, &number) in &stated {
        for name in replace(old_name) {
            if name == *old_name || !stated.contains_key(&name) {
                numbers.insert(name, number);
            }
        }
    }
}

fn unknown<'a>(
    naming: Naming<'_>,
    names: impl IntoIterator<Item = &'a String>,
) -> BTreeSet<&'a str> {
    names.into_iter().map(String::as_str).filter(|name| naming.is_unknown(name)).collect()
}

/// The `names` that have all parts of a `retired` name, or the reverse: `r1.h1.d1` has those of `h1`.
fn overlapping<'a>(names: &BTreeSet<&'a str>, retired: &BTreeSet<&'a str>) -> BTreeSet<&'a str> {
    let shorter = retired.iter().flat_map(|name| runs(name)).filter(|run| names.contains(run));
    let longer = names.iter().copied().filter(|name| runs(name).any(|run| retired.contains(run)));
    shorter.chain(longer).collect()
}

/// A name, and each run of its parts: `a.b` has `a`, `a.b` and `b`.
fn runs(name: &str) -> impl Iterator<Item = &str> {
    let ends = name.match_indices('.').take(MAX_PARTS).map(|(dot, _)| &name[dot + 1..]);
    [name].into_iter().chain(ends).flat_map(|end| {
        let starts = end.match_indices('.').take(MAX_PARTS).map(|(dot, _)| &end[..dot]);
        starts.chain([end])
    })
}

impl Naming<'_> {
    /// Whether a name is unknown, and doesn't look like a misspelled one.
    pub(crate) fn is_gone(self, name: &str) -> bool {
        self.is_unknown(name) && self.locations_within_typo(name).next().is_none()
    }

    /// Whether a name stands for nothing. An ambiguous name is known.
    pub(crate) fn is_unknown(self, name: &str) -> bool {
        self.find(name).is_ok_and(|found| found.is_empty())
    }

    /// The services of the cluster that one name stands for, in ascending order.
    pub(crate) fn services_named(self, name: &str) -> Result<Vec<ServiceIndex>, InputError> {
        self.services(&[name.to_owned()])
    }
}
