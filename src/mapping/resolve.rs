//! Replaces the names of services by their addresses.
//!
//! A mapping can name a service by its address or by its service ID, but meta0 needs addresses. If
//! a service has both names in a mapping, they become one. So cells are renumbered, and rows are
//! sorted again.
//!
//! The mapping remembers the names that were replaced. A plan copies these names, so it also
//! applies to the unresolved mapping in meta0.

use std::borrow::Cow;
use std::collections::HashMap;

use super::PrefixMapping;
use crate::cluster::Topology;
use crate::util::{MappingIndex, Place, distinct_sorted, renumbered};

/// A name, and the address of its service.
pub(crate) type Alias = (Box<str>, Box<str>);

impl PrefixMapping {
    /// The same mapping with the address of every service that the topology knows.
    ///
    /// Mappings for meta0 must name addresses. If a base named one service both by address and by
    /// ID, it has the service twice afterwards. The check counts it as a duplicate.
    pub fn resolve(&self, topology: &Topology) -> Self {
        self.resolved(topology).into_owned()
    }

    /// The names that [`PrefixMapping::resolve`] replaced, each with the address of its service.
    ///
    /// The names are ascending. A plan for this mapping also fits a mapping that still has these
    /// names.
    ///
    /// The guide has an [example](crate::guide::recipes#plan-with-service-ids).
    pub fn replaced_names(&self) -> impl ExactSizeIterator<Item = (&str, &str)> + Clone {
        self.replaced.iter().map(|(name, address)| (&**name, &**address))
    }

    /// Sets the names that were replaced, which are ascending.
    pub(crate) fn with_replaced(mut self, replaced: Vec<Alias>) -> Self {
        debug_assert!(replaced.is_sorted_by(|a, b| a.0 < b.0), "aliases are unsorted or repeated");
        self.replaced = replaced;
        self
    }

    /// The replaced names that still stand for the same addresses in this topology.
    pub(crate) fn replaced_in(&self, topology: &Topology) -> Vec<Alias> {
        let is_known = |(name, address): &&Alias| {
            topology.find(name).is_some_and(|it| topology.at(it).address() == &**address)
        };
        self.replaced.iter().filter(is_known).cloned().collect()
    }

    /// The names that were replaced in this mapping or in another one, and that neither of them
    /// has. A name that stood for two services is left out.
    pub(crate) fn replaced_in_either(&self, other: &Self) -> Vec<Alias> {
        let replaced = distinct_sorted(self.replaced.iter().chain(&other.replaced));
        let is_clear = |same: &&[&Alias]| {
            same.len() == 1 && !self.has_name(&same[0].0) && !other.has_name(&same[0].0)
        };
        let by_name = replaced.chunk_by(|(one, _), (next, _)| one == next);
        by_name.filter(is_clear).map(|same| same[0].clone()).collect()
    }

    /// Like [`PrefixMapping::resolve`], but borrowed if nothing changes.
    pub(crate) fn resolved(&self, topology: &Topology) -> Cow<'_, Self> {
        self.located(topology).0
    }

    /// The resolved mapping, and for each of its names the place of the service in the topology.
    pub(crate) fn located(&self, topology: &Topology) -> (Cow<'_, Self>, Vec<Place>) {
        let places = topology.locate(&self.names);
        let alias = |(name, place): (&str, &Place)| {
            let address = topology.at(topology.index_at(*place)?).address();
            (address != name).then(|| (name.into(), address.into()))
        };
        let aliases: Vec<Alias> = self.names().zip(&places).filter_map(alias).collect();
        if aliases.is_empty() {
            return (Cow::Borrowed(self), places);
        }
        let mapping = self.renamed(&aliases);
        let places = topology.locate(mapping.boxed_names());
        (mapping, places)
    }

    /// The mapping with each of these names replaced by its address.
    pub(crate) fn renamed(&self, aliases: &[Alias]) -> Cow<'_, Self> {
        if !aliases.iter().any(|(name, _)| self.has_name(name)) {
            return Cow::Borrowed(self);
        }
        let names = self.names.iter();
        let names = names.map(|name| find(aliases, name).map_or(name, |(_, address)| address));
        let (names, renamed) = merge(names);
        let rename = |cell: &MappingIndex| renumbered(cell.index(), &renamed, MappingIndex::NONE);
        let table = self.table.iter().map(rename).collect();
        // The new aliases override the earlier ones.
        let earlier = self.replaced.iter().filter(|(name, _)| find(aliases, name).is_none());
        let mut replaced: Vec<_> = earlier.chain(aliases).cloned().collect();
        replaced.sort_unstable();
        Cow::Owned(Self::from_table(self.digits, names, self.width, table).with_replaced(replaced))
    }
}

/// The alias with this name, if there is one.
fn find<'a>(aliases: &'a [Alias], name: &str) -> Option<&'a Alias> {
    let at = aliases.binary_search_by(|(alias, _)| (**alias).cmp(name)).ok()?;
    Some(&aliases[at])
}

/// The distinct names in the order of their first occurrence, and for each given name its number
/// among them.
pub(crate) fn merge<'a>(
    names: impl ExactSizeIterator<Item = &'a Box<str>>,
) -> (Vec<Box<str>>, Vec<MappingIndex>) {
    let mut merged = Vec::with_capacity(names.len());
    let mut number_of = HashMap::with_capacity(names.len());
    let numbers = names.map(|name| {
        *number_of.entry(name).or_insert_with(|| {
            merged.push(name.clone());
            MappingIndex::new(merged.len() - 1)
        })
    });
    let numbers = numbers.collect();
    (merged, numbers)
}
