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
    ///
    /// # Examples
    ///
    /// A service ID becomes an address, and an unknown name stays:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = Service::new("10.0.0.1:6110", "host1.disk".parse()?).with_id("meta1-a");
    /// let cluster = Topology::new([service])?;
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["meta1-a", "other"]}"#, Digits::MAX)?;
    /// assert_eq!(mapping.resolve(&cluster).to_json(), r#"{"0000":["10.0.0.1:6110","other"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn resolve(&self, topology: &Topology) -> Self {
        self.resolved(topology).into_owned()
    }

    /// The names that [`PrefixMapping::resolve`] replaced, each with the address of its service.
    ///
    /// The names are ascending. A plan for this mapping also fits a mapping that still has these
    /// names.
    ///
    /// # Examples
    ///
    /// A resolved mapping remembers the service ID:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = Service::new("10.0.0.1:6110", "host1.disk".parse()?).with_id("meta1-a");
    /// let cluster = Topology::new([service])?;
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["meta1-a"]}"#, Digits::try_from(0)?)?;
    /// let resolved = mapping.resolve(&cluster);
    /// assert_eq!(resolved.replaced_names().collect::<Vec<_>>(), [("meta1-a", "10.0.0.1:6110")]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
        let is_current = |(name, address): &&Alias| {
            topology.find(name).is_some_and(|service| topology.at(service).address() == &**address)
        };
        self.replaced.iter().filter(is_current).cloned().collect()
    }

    /// The names that were replaced in this mapping or in another one, and that neither of them
    /// has. A name that stood for two services is left out.
    pub(crate) fn replaced_in_either(&self, other: &Self) -> Vec<Alias> {
        let aliases = distinct_sorted(self.replaced.iter().chain(&other.replaced));
        let mut unambiguous = Vec::new();
        for same_name in aliases.chunk_by(|(name, _), (next_name, _)| name == next_name) {
            let &[(name, address)] = same_name else { continue };
            if !self.has_name(name) && !other.has_name(name) {
                unambiguous.push((name.clone(), address.clone()));
            }
        }
        unambiguous
    }

    /// Like [`PrefixMapping::resolve`], but borrowed if nothing changes.
    pub(crate) fn resolved(&self, topology: &Topology) -> Cow<'_, Self> {
        self.located(topology).0
    }

    /// The resolved mapping, and for each of its names the place of the service in the topology.
    pub(crate) fn located(&self, topology: &Topology) -> (Cow<'_, Self>, Vec<Place>) {
        let places = topology.locate(&self.names);
        let mut aliases: Vec<Alias> = Vec::new();
        for (name, &place) in self.names().zip(&places) {
            let Some(service) = topology.index_at(place) else { continue };
            let address = topology.at(service).address();
            if address != name {
                aliases.push((name.into(), address.into()));
            }
        }
        if aliases.is_empty() {
            return (Cow::Borrowed(self), places);
        }

        // Renaming merges and reorders the names, so their places have to be found again.
        let mapping = self.renamed(&aliases);
        let new_places = topology.locate(mapping.boxed_names());
        (mapping, new_places)
    }

    /// The mapping with each of these names replaced by its address. The aliases ascend.
    pub(crate) fn renamed(&self, aliases: &[Alias]) -> Cow<'_, Self> {
        if !aliases.iter().any(|(name, _)| self.has_name(name)) {
            return Cow::Borrowed(self);
        }
        let new_names = self.names.iter().map(|name| match find_alias(aliases, name) {
            Some((_, address)) => address,
            None => name,
        });
        let MergedNames { names, new_indices } = MergedNames::new(new_names);
        let renumber =
            |cell: &MappingIndex| renumbered(cell.index(), &new_indices, MappingIndex::NONE);
        let table = self.table.iter().map(renumber).collect();

        // The new aliases override the earlier ones.
        let earlier = self.replaced.iter().filter(|(name, _)| find_alias(aliases, name).is_none());
        let mut replaced: Vec<_> = earlier.chain(aliases).cloned().collect();
        replaced.sort_unstable();

        let mapping = Self::from_table(self.digits, names, self.width, table);
        Cow::Owned(mapping.with_replaced(replaced))
    }
}

/// The alias with this name, if there is one. The aliases ascend.
fn find_alias<'a>(aliases: &'a [Alias], name: &str) -> Option<&'a Alias> {
    let index = aliases.binary_search_by(|(other, _)| (**other).cmp(name)).ok()?;
    Some(&aliases[index])
}

/// A list of names whose repeats are merged.
pub(super) struct MergedNames {
    /// The distinct names, in the order of their first occurrence.
    pub(super) names: Vec<Box<str>>,
    /// For each name of the original list, its index in `names`.
    pub(super) new_indices: Vec<MappingIndex>,
}

impl MergedNames {
    pub(super) fn new<'a>(original: impl ExactSizeIterator<Item = &'a Box<str>>) -> Self {
        let mut names = Vec::with_capacity(original.len());
        let mut new_indices = Vec::with_capacity(original.len());
        let mut index_of = HashMap::with_capacity(original.len());
        for name in original {
            let index = index_of.entry(name).or_insert_with(|| {
                names.push(name.clone());
                MappingIndex::new(names.len() - 1)
            });
            new_indices.push(*index);
        }
        Self { names, new_indices }
    }
}
