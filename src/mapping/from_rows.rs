//! Builds a mapping in memory, base by base.
//!
//! Names are identified in the same way as in the JSON reader, and rows are collected in any order.
//! So this takes less time than reading the same mapping as JSON. Calls of `assign_services` for
//! one base after another would renumber the table for each new name.

use super::{
    AssignError, Declined, GatheredRows, KnownNames, PackedName, PrefixMapping, TABLE_LIMIT,
};
use crate::cluster::{Base, Digits};
use crate::util::{LIMIT, Name};

impl PrefixMapping {
    /// Creates a mapping from bases, each with the names of its services.
    ///
    /// The bases can be in any order. Those that are absent or have no names are missing.
    ///
    /// There is no `FromIterator`, which can't take the digits, and no `Extend`, which can't fail.
    /// See [`PrefixMapping::try_extend`].
    ///
    /// Takes `O(b + r + n log n)` for `b` bases, `r` replicas and `n` names, which is less than
    /// reading the same mapping as JSON. Besides the mapping, it allocates at most 4 bytes for each
    /// replica, 9 for each base and about 100 for each name.
    ///
    /// # Errors
    ///
    /// [`AssignError`] for the first invalid row: its base has another number of digits or is
    /// repeated, a name is empty or repeated within the row, or there are too many names or
    /// replicas.
    ///
    /// # Examples
    ///
    /// ```
    /// use std::collections::BTreeMap;
    ///
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let digits = Digits::try_from(1)?;
    /// let rows = BTreeMap::from([("B", vec!["s2", "s1"]), ("0", vec!["s1", "s3"])]);
    /// let bases = rows.iter().map(|(base, names)| Ok((Base::parse(base, digits)?, names)));
    /// let bases: Vec<_> = bases.collect::<Result<_, meta0::PrefixError>>()?;
    /// let mapping = PrefixMapping::from_rows(digits, bases)?;
    /// assert!(mapping.names().eq(["s1", "s2", "s3"]));
    /// assert_eq!(mapping.missing_bases().count(), 14);
    /// assert_eq!(PrefixMapping::from_rows(digits, &mapping)?, mapping);
    ///
    /// let mut changed = mapping.clone();
    /// changed.try_extend(digits.bases().zip([["s4", "s5"]]))?;
    /// assert!(changed.managed_bases("s2").eq(mapping.managed_bases("s2")));
    /// assert_eq!(changed.managed_bases("s3").count(), 0);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn from_rows<N>(
        digits: Digits,
        rows: impl IntoIterator<Item = (Base, N)>,
    ) -> Result<Self, AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let mut gathering = Gathering::new(digits);
        gathering.take_all(rows)?;
        Ok(gathering.into_mapping())
    }

    /// Replaces the services of some bases. The other bases keep theirs.
    ///
    /// This is an `Extend` that can fail. It takes `O(b + r + n log n)` for all bases, replicas and
    /// names of the result, even if few bases change. For a few bases,
    /// [`PrefixMapping::assign_services`] is faster. [`PrefixMapping::from_rows`] has an example.
    ///
    /// # Errors
    ///
    /// The errors of [`PrefixMapping::from_rows`]. The mapping is then unchanged.
    pub fn try_extend<N>(
        &mut self,
        rows: impl IntoIterator<Item = (Base, N)>,
    ) -> Result<(), AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let mut gathering = Gathering::new(self.digits);
        gathering.take_all(rows)?;
        gathering.keep_rest_of(self)?;
        let replaced = std::mem::take(&mut self.replaced);
        *self = gathering.into_mapping().with_replaced(replaced);
        Ok(())
    }
}

/// Collects the rows of a new mapping.
struct Gathering {
    digits: Digits,
    names: KnownNames,
    rows: GatheredRows,
    /// For each base, whether it has had a row.
    came: Vec<bool>,
}

impl Gathering {
    fn new(digits: Digits) -> Self {
        Self {
            digits,
            names: KnownNames::new(),
            rows: GatheredRows::new(digits.count()),
            came: vec![false; digits.count()],
        }
    }

    fn take_all<N>(&mut self, rows: impl IntoIterator<Item = (Base, N)>) -> Result<(), AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let most = TABLE_LIMIT / self.digits.count();
        for (row, (base, names)) in (0_u32..).zip(rows) {
            if base.digits() != self.digits {
                return Err(AssignError::OtherDigits { base, digits: self.digits });
            }
            if std::mem::replace(&mut self.came[base.index()], true) {
                return Err(AssignError::RepeatedBase { base });
            }
            for name in names {
                let name = name.as_ref();
                let packed = PackedName::of_short(name);
                let place = match self.names.find(packed, row) {
                    Some(place) => place,
                    None => self.search(packed, base, row, name)?,
                };
                self.rows.push(place);
            }
            let replicas = self.rows.open_len();
            if replicas > most {
                return Err(AssignError::TooLarge { names: self.names.len(), replicas });
            }
            // A row without names is ignored, and its base is missing.
            self.rows.close(base.index());
        }
        Ok(())
    }

    #[inline(never)]
    fn search(
        &mut self,
        packed: PackedName,
        base: Base,
        row: u32,
        name: &str,
    ) -> Result<Name, AssignError> {
        if name.is_empty() {
            return Err(AssignError::EmptyName { base });
        }
        let place = self.names.search(packed, name.as_bytes(), row, |_| Some(name));
        place.map_err(|declined| match declined {
            Declined::NoRoom => {
                AssignError::TooLarge { names: LIMIT + 1, replicas: self.rows.open_len() + 1 }
            }
            _ => AssignError::Repeated { base, name: name.to_owned() },
        })
    }

    /// Copies the rows of another mapping for the bases that have had no row. Each name is looked up
    /// once.
    fn keep_rest_of(&mut self, mapping: &PrefixMapping) -> Result<(), AssignError> {
        let mut places = vec![Name::NONE; mapping.names.len()];
        for base in mapping.digits.bases() {
            if self.came[base.index()] {
                continue;
            }
            for &number in mapping.row(base.index()) {
                let place = &mut places[number.index()];
                if place.is_none() {
                    let name = mapping.name(number);
                    *place = self.search(PackedName::of_short(name), base, u32::MAX, name)?;
                }
                self.rows.push(*place);
            }
            self.rows.close(base.index());
        }
        Ok(())
    }

    fn into_mapping(self) -> PrefixMapping {
        let width = self.rows.width();
        let table = self.rows.into_table();
        PrefixMapping::from_table(self.digits, self.names.into_vec(), width, table)
    }
}
