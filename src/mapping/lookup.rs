//! Looks up the services of a base and the bases of a service, by name.

use std::fmt;
use std::iter::FusedIterator;
use std::ops::Range;

use super::{NameLoads, PrefixMapping};
use crate::cluster::{Base, Digits};
use crate::util::MappingIndex;

/// # Look up bases and services
impl PrefixMapping {
    /// The number of digits that name a base.
    ///
    /// # Examples
    ///
    /// The digits tell which base has a prefix:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let mapping = PrefixMapping::new(Digits::try_from(2)?);
    /// assert_eq!(Base::of("AF3C".parse()?, mapping.digits()).to_string(), "AF");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn digits(&self) -> Digits {
        self.digits
    }

    /// The number of bases, including missing ones: `16^digits`.
    ///
    /// # Examples
    ///
    /// Each digit multiplies the bases by 16:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// assert_eq!(PrefixMapping::new(Digits::try_from(2)?).num_bases(), 256);
    /// assert_eq!(PrefixMapping::new(Digits::MAX).num_bases(), 65_536);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn num_bases(&self) -> usize {
        self.digits.count()
    }

    /// All names in the mapping, ascending.
    ///
    /// After changes, this can include names that no base has.
    ///
    /// # Examples
    ///
    /// Each name comes once, whatever number of bases it has:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["c", "a"], "1000": ["a", "b"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::try_from(1)?)?;
    /// assert_eq!(mapping.names().collect::<Vec<_>>(), ["a", "b", "c"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn names(&self) -> impl DoubleEndedIterator<Item = &str> + ExactSizeIterator + Clone {
        self.names.iter().map(AsRef::as_ref)
    }

    /// The services of a base, ascending by name.
    ///
    /// There are none if the base is missing, or if its number of digits is not that of the
    /// mapping.
    ///
    /// # Examples
    ///
    /// The container whose ID begins with `1F3C` is in the base `1`:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["a", "b"], "1000": ["a", "c"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::try_from(1)?)?;
    /// let base = Base::of("1F3C".parse()?, mapping.digits());
    /// assert_eq!(mapping.services_of(base).collect::<Vec<_>>(), ["a", "c"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    #[inline]
    pub fn services_of(&self, base: Base) -> ServicesOf<'_> {
        let row = if base.digits() == self.digits { self.row(base.index()) } else { &[] };
        ServicesOf::new(&self.names, row)
    }

    /// The bases that a service holds, ascending.
    ///
    /// `name` is the name of the service in the mapping. For many services, use
    /// [`PrefixMapping::iter`], which visits each base once.
    ///
    /// # Examples
    ///
    /// The service `a` holds two of three bases:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["a", "b"], "1000": ["b", "c"], "F000": ["a", "c"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::try_from(1)?)?;
    /// let bases: Vec<_> = mapping.managed_bases("a").map(|base| base.to_string()).collect();
    /// assert_eq!(bases, ["0", "F"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "get_managed_bases")]
    pub fn managed_bases(&self, name: &str) -> impl DoubleEndedIterator<Item = Base> + Clone {
        let wanted = self.index_of(name);
        let has_service =
            move |row: &[MappingIndex]| wanted.is_some_and(|name| row.contains(&name));
        self.digits.bases().filter(move |base| has_service(self.row(base.index())))
    }

    /// The number of bases that each service holds, ascending by name.
    ///
    /// # Examples
    ///
    /// The service `a` holds both bases:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["a", "b"], "1000": ["a", "c"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::try_from(1)?)?;
    /// let loads: Vec<_> = mapping.count_bases_by_service().collect();
    /// assert_eq!(loads, [("a", 2), ("b", 1), ("c", 1)]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "count_pfx_by_svc")]
    pub fn count_bases_by_service(
        &self,
    ) -> impl DoubleEndedIterator<Item = (&str, usize)> + ExactSizeIterator + Clone {
        let no_marks = self.names.iter().map(|_| false);
        let NameLoads { loads, .. } = self.name_loads(no_marks);
        self.names().zip(loads.into_iter().map(|load| load as usize))
    }

    /// The bases without any service, ascending.
    ///
    /// # Examples
    ///
    /// A text has services for only the first two of 16 bases:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["a"], "1000": ["b"], "2000": []}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::try_from(1)?)?;
    /// let missing: String = mapping.missing_bases().map(|base| base.to_string()).collect();
    /// assert_eq!(missing, "23456789ABCDEF");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn missing_bases(&self) -> impl DoubleEndedIterator<Item = Base> + Clone {
        // Empty cells come last, so the first cell decides. A table of width 0 has no first cell.
        let first_cell = |base: &Base| self.table.get(base.index() * self.width);
        self.digits.bases().filter(move |base| first_cell(base).is_none_or(|cell| cell.is_none()))
    }

    /// All bases, ascending, each with its services, ascending by name.
    ///
    /// **Missing bases are included**, without services. Skip them before you pass the rows to
    /// [`try_extend`](Self::try_extend), where an empty row erases the services of its base.
    ///
    /// # Examples
    ///
    /// All 16 bases have a row, although only the base `1` has services:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"1000": ["b", "a"]}"#, Digits::try_from(1)?)?;
    /// let rows: Vec<Vec<_>> = mapping.iter().map(|(_base, services)| services.collect()).collect();
    /// assert_eq!(rows.len(), 16);
    /// assert_eq!(rows[..3], [vec![], vec!["a", "b"], vec![]]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn iter(&self) -> Rows<'_> {
        Rows { mapping: self, bases: 0..self.num_bases() }
    }

    /// The smallest number of digits with which all prefixes of each base have the same services.
    ///
    /// `None` if this is the number of [digits](PrefixMapping::digits) of the mapping. Otherwise,
    /// the mapping may have been made for the smaller number, and a plan for more digits would
    /// split the bases of the namespace. Only the operator can tell: if all bases have the same
    /// services, every number of digits fits.
    ///
    /// Reading a mapping can't detect this mistake.
    ///
    /// # Examples
    ///
    /// A mapping was made for 1 digit, and is read with 2:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let misread = PrefixMapping::from_json(mapping.to_json(), Digits::try_from(2)?)?;
    /// assert_eq!(misread.coarser_digits(), Some(digits));
    /// assert_eq!(mapping.coarser_digits(), None);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn coarser_digits(&self) -> Option<Digits> {
        let digits = u32::from(self.digits.get());
        let mut spare_digits = digits;
        let mut rows = self.rows();
        let mut previous_row = rows.next();
        for (base, row) in (1_u32..).zip(rows) {
            if spare_digits == 0 {
                break;
            }
            // If two neighbouring rows differ, a base must begin at the second one. With `n` digits
            // fewer, bases begin at the multiples of `16^n`.
            if Some(row) != previous_row {
                let trailing_hex_zeros = base.trailing_zeros() / 4;
                spare_digits = spare_digits.min(trailing_hex_zeros);
                previous_row = Some(row);
            }
        }
        if spare_digits == 0 {
            return None;
        }
        Digits::new(u8::try_from(digits - spare_digits).ok()?)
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
/// [`PrefixMapping::services_of`].
#[derive(Clone)]
pub struct ServicesOf<'a> {
    names: &'a [Box<str>],
    row: std::slice::Iter<'a, MappingIndex>,
}

impl<'a> ServicesOf<'a> {
    #[inline]
    fn new(names: &'a [Box<str>], row: &'a [MappingIndex]) -> Self {
        Self { names, row: row.iter() }
    }

    #[inline]
    fn name(&self, name: MappingIndex) -> &'a str {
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
