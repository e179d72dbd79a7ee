//! Iterators over the bases of a mapping and their services.

use std::fmt;
use std::iter::FusedIterator;
use std::ops::Range;

use super::PrefixMapping;
use crate::cluster::Base;
use crate::util::Name;

impl PrefixMapping {
    /// All bases, ascending, each with its services, ascending by name.
    ///
    /// A missing base has no services. Each step takes `O(log r)` for a base with `r` replicas.
    /// [`PrefixMapping`] has an example.
    #[must_use]
    pub fn iter(&self) -> Rows<'_> {
        Rows { mapping: self, bases: 0..self.num_bases() }
    }
}

impl<'a> IntoIterator for &'a PrefixMapping {
    type Item = (Base, ServicesOf<'a>);
    type IntoIter = Rows<'a>;

    fn into_iter(self) -> Rows<'a> {
        self.iter()
    }
}

/// Iterator over the bases of a mapping and their services, made by [`PrefixMapping::iter`].
/// [`PrefixMapping`] has an example.
#[derive(Debug, Clone)]
pub struct Rows<'a> {
    mapping: &'a PrefixMapping,
    bases: Range<usize>,
}

impl<'a> Rows<'a> {
    #[inline]
    fn row(&self, index: usize) -> Option<(Base, ServicesOf<'a>)> {
        let base = self.mapping.digits().base(index)?;
        Some((base, self.mapping.services_of(base)))
    }
}

impl<'a> Iterator for Rows<'a> {
    type Item = (Base, ServicesOf<'a>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let index = self.bases.next()?;
        self.row(index)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.bases.size_hint()
    }
}

impl DoubleEndedIterator for Rows<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let index = self.bases.next_back()?;
        self.row(index)
    }
}

impl ExactSizeIterator for Rows<'_> {}
impl FusedIterator for Rows<'_> {}

/// Iterator over the services of a base, ascending by name. It is made by
/// [`PrefixMapping::services_of`]. [`PrefixMapping`] has an example.
#[derive(Clone)]
pub struct ServicesOf<'a> {
    names: &'a [Box<str>],
    row: std::slice::Iter<'a, Name>,
}

impl<'a> ServicesOf<'a> {
    #[inline]
    pub(super) fn new(names: &'a [Box<str>], row: &'a [Name]) -> Self {
        Self { names, row: row.iter() }
    }

    #[inline]
    fn name(&self, name: Name) -> &'a str {
        &self.names[name.index()]
    }
}

impl<'a> Iterator for ServicesOf<'a> {
    type Item = &'a str;

    #[inline]
    fn next(&mut self) -> Option<&'a str> {
        let &name = self.row.next()?;
        Some(self.name(name))
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        self.row.size_hint()
    }
}

impl DoubleEndedIterator for ServicesOf<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let &name = self.row.next_back()?;
        Some(self.name(name))
    }
}

impl ExactSizeIterator for ServicesOf<'_> {}
impl FusedIterator for ServicesOf<'_> {}

impl fmt::Debug for ServicesOf<'_> {
    /// Prints the remaining services as a list.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.clone()).finish()
    }
}
