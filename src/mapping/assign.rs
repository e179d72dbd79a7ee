//! Assigns services to single bases.
//!
//! The names of a mapping are ascending, so that no reader has to check their order. A new name
//! therefore takes the index of the next name, and all later names are renumbered. There are two
//! ways to do this:
//!
//! - one pass over the table for each new name, which changes many cells at a time;
//! - one pass for all new names, which looks up each cell.
//!
//! Names that no base has are kept, since most of them are used again. They are dropped when new
//! names need their room.

use super::PrefixMapping;
use crate::cluster::{Base, Digits};
use crate::util::{Limit, Lookup, MappingIndex, Shown, renumbered};

/// Up to this number of new names, one pass for each is faster than one pass for all.
const FEW_NAMES: usize = 8;

impl PrefixMapping {
    /// Replaces the services of a base.
    ///
    /// Without any service, `assign_services(base, [""; 0])`, the base is missing afterwards.
    ///
    /// To make a whole mapping, [`from_rows`](Self::from_rows) is faster.
    ///
    /// # Errors
    ///
    /// [`AssignError`] if the base has another number of digits than the mapping, if a name is
    /// empty or repeated, or if there are too many names or replicas. The mapping is then
    /// unchanged.
    ///
    /// # Examples
    ///
    /// The new services take the place of all old ones:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let mut mapping = PrefixMapping::from_json(r#"{"00AF": ["a", "b"]}"#, Digits::MAX)?;
    /// mapping.assign_services(Base::parse("00AF", Digits::MAX)?, ["d", "c"])?;
    /// assert_eq!(mapping.to_json(), r#"{"00AF":["c","d"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn assign_services(
        &mut self,
        base: Base,
        services: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), AssignError> {
        let services: Vec<_> = services.into_iter().collect();
        self.assign(base, services.iter().map(AsRef::as_ref).collect())
    }

    /// Like [`PrefixMapping::assign_services`], but rejects a base that has services.
    ///
    /// # Errors
    ///
    /// [`AssignError::AlreadySet`], and the errors of `assign_services`.
    ///
    /// # Examples
    ///
    /// Only the first of two assignments succeeds:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let mut mapping = PrefixMapping::new(Digits::MAX);
    /// let base = Base::parse("00AF", Digits::MAX)?;
    /// mapping.assign_missing(base, ["a", "b"])?;
    /// assert!(mapping.assign_missing(base, ["c", "d"]).is_err());
    /// assert_eq!(mapping.to_json(), r#"{"00AF":["a","b"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn assign_missing(
        &mut self,
        base: Base,
        services: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), AssignError> {
        let replicas = self.services_of(base).len();
        if replicas > 0 {
            return Err(AssignError::AlreadySet { base, replicas });
        }
        self.assign_services(base, services)
    }

    /// Adds a service to a base, which keeps its other services.
    ///
    /// # Errors
    ///
    /// [`AssignError::Repeated`] if the service already holds the base, and the errors of
    /// `assign_services`. The mapping is then unchanged.
    ///
    /// # Examples
    ///
    /// A base gets a third replica:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let mut mapping = PrefixMapping::from_json(r#"{"00AF": ["a", "c"]}"#, Digits::MAX)?;
    /// mapping.add_service(Base::parse("00AF", Digits::MAX)?, "b")?;
    /// assert_eq!(mapping.to_json(), r#"{"00AF":["a","b","c"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn add_service(&mut self, base: Base, name: impl AsRef<str>) -> Result<(), AssignError> {
        let mut services: Vec<_> = self.services_of(base).map(str::to_owned).collect();
        services.push(name.as_ref().to_owned());
        self.assign_services(base, services)
    }

    fn assign(&mut self, base: Base, services: Vec<&str>) -> Result<(), AssignError> {
        if base.digits() != self.digits {
            return Err(AssignError::OtherDigits { base, digits: self.digits });
        }
        let services = sorted_and_checked(base, services)?;
        let new_names: Vec<_> =
            services.iter().copied().filter(|name| !self.has_name(name)).collect();

        Limit::Replicas.check(services.len())?;
        if Limit::Services.check(self.names.len() + new_names.len()).is_err() {
            // Rebuilding the mapping drops unused names, which may make enough room.
            return self.try_extend([(base, services)]);
        }

        self.insert_names(&new_names);
        self.widen(services.len());
        self.set_row(base, &services);
        Ok(())
    }

    /// Replaces the row of a base by ascending names. The mapping must have all these names, and
    /// the table enough cells.
    fn set_row(&mut self, base: Base, services: &[&str]) {
        let index_of = |name: &&str| self.index_of(name).expect("the mapping has the name");
        let indices: Vec<_> = services.iter().map(index_of).collect();

        // The cached digest belongs to the old row.
        self.digest.take();
        let start = base.index() * self.width;
        let row = &mut self.table[start..start + self.width];
        row.fill(MappingIndex::NONE);
        row[..indices.len()].copy_from_slice(&indices);
        debug_assert!(row.is_sorted(), "the assigned row is unsorted");
    }

    /// Inserts new names, which are ascending. The order of the other names stays, and so does that
    /// of each row.
    pub(super) fn insert_names(&mut self, new_names: &[&str]) {
        self.ips = Lookup::new();
        if new_names.len() > FEW_NAMES {
            self.insert_many_names(new_names);
            return;
        }
        for name in new_names {
            self.insert_name(name);
        }
    }

    fn insert_name(&mut self, name: &str) {
        let position = self.names.partition_point(|other| **other < *name);
        self.names.insert(position, name.into());

        let inserted = MappingIndex::new(position);
        for cell in &mut self.table {
            *cell = cell.after_insertion(inserted);
        }
    }

    /// Merges the new names with the old ones, and then renumbers the table in one pass.
    fn insert_many_names(&mut self, new_names: &[&str]) {
        let mut pending = new_names.iter().copied().peekable();
        let mut merged: Vec<Box<str>> = Vec::with_capacity(self.names.len() + new_names.len());
        let mut new_indices = Vec::with_capacity(self.names.len());
        for old_name in std::mem::take(&mut self.names) {
            while let Some(new_name) = pending.next_if(|new_name| *new_name < &*old_name) {
                merged.push(new_name.into());
            }
            new_indices.push(MappingIndex::new(merged.len()));
            merged.push(old_name);
        }
        merged.extend(pending.map(Box::from));
        self.names = merged;

        for cell in &mut self.table {
            *cell = renumbered(cell.index(), &new_indices, MappingIndex::NONE);
        }
    }
}

/// Sorts the names of the services of a base. Fails if a name is empty or repeated.
fn sorted_and_checked(base: Base, mut services: Vec<&str>) -> Result<Vec<&str>, AssignError> {
    services.sort_unstable();
    // The empty name sorts first.
    if services.first() == Some(&"") {
        return Err(AssignError::EmptyName { base });
    }
    if let Some(&[name, _]) = services.array_windows().find(|[a, b]| a == b) {
        return Err(AssignError::Repeated { base, name: name.to_owned() });
    }
    Ok(services)
}

/// Why services can't be assigned to a base.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AssignError {
    /// The base has another number of digits than the mapping.
    #[error("base \"{base}\" has {} digits, and the mapping has {digits}", .base.digits())]
    OtherDigits {
        /// The base.
        base: Base,
        /// The number of digits of the mapping.
        digits: Digits,
    },
    /// A service has an empty name.
    #[error("base \"{base}\" has a service without a name")]
    EmptyName {
        /// The base.
        base: Base,
    },
    /// A base has the same name twice.
    #[error("base \"{base}\" has service {} twice", Shown(.name))]
    Repeated {
        /// The base.
        base: Base,
        /// The name.
        name: String,
    },
    /// A base is listed twice, with different services.
    #[error("base \"{base}\" is listed twice, with different services: check the number of digits")]
    RepeatedBase {
        /// The base.
        base: Base,
    },
    /// The base already has services.
    #[error("base \"{base}\" has {replicas} services already")]
    AlreadySet {
        /// The base.
        base: Base,
        /// The number of these services.
        replicas: usize,
    },
    /// The mapping would have too many services, or a base too many replicas.
    #[error(transparent)]
    Limit(#[from] Limit),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(numbers: std::ops::Range<usize>) -> Vec<String> {
        numbers.map(|number| format!("{number:05}")).collect()
    }

    fn assign(
        mapping: &mut PrefixMapping,
        base: usize,
        names: &[String],
    ) -> Result<(), AssignError> {
        let base = mapping.digits().base(base).unwrap();
        mapping.assign_services(base, names)
    }

    #[test]
    fn names_ascend_in_whatever_order_they_come() {
        let mut mapping = PrefixMapping::new(Digits::try_from(1).unwrap());
        for (base, row) in [["m", "c"], ["a", "z"], ["m", "b"], ["n", "c"]].iter().enumerate() {
            mapping.assign_services(mapping.digits().base(base).unwrap(), *row).unwrap();
        }
        assert!(mapping.names().eq(["a", "b", "c", "m", "n", "z"]));
        assert_eq!(mapping.table()[..8], [2, 3, 0, 5, 1, 3, 2, 4].map(MappingIndex::new));
    }

    #[test]
    fn a_mapping_full_of_names_drops_those_that_no_base_has() {
        let digits = Digits::try_from(3).unwrap();
        let limit = Limit::Services.max();
        let mut mapping =
            PrefixMapping::from_rows(digits, digits.bases().zip(names(0..limit).chunks(32)))
                .unwrap();
        for base in 2..digits.count() {
            assign(&mut mapping, base, &[]).unwrap();
        }
        assert_eq!(mapping.names().len(), limit);

        assign(&mut mapping, 0, &names(limit - 1..limit + 1)).unwrap();
        for (base, kept) in [(0, names(limit - 1..limit + 1)), (1, names(32..64))] {
            assert!(
                mapping.services_of(digits.base(base).unwrap()).eq(kept.iter().map(String::as_str))
            );
        }
        assert_eq!(mapping.names().len(), 34);
    }

    #[test]
    fn what_no_base_may_have_is_refused() {
        let mut mapping = PrefixMapping::new(Digits::try_from(1).unwrap());
        let first = mapping.digits().base(0).unwrap();
        let of_two_digits = Digits::try_from(2).unwrap().base(0).unwrap();
        let mut refused = |base, row: &[&str]| {
            let error = mapping.assign_missing(base, row.iter().copied()).unwrap_err();
            assert_eq!(mapping.names().len(), 0);
            error.to_string()
        };
        assert_eq!(
            refused(of_two_digits, &["a"]),
            "base \"00\" has 2 digits, and the mapping has 1"
        );
        assert_eq!(refused(first, &["a", ""]), "base \"0\" has a service without a name");
        assert_eq!(refused(first, &["b", "a", "b"]), "base \"0\" has service b twice");
        mapping.assign_missing(first, ["b", "a"]).unwrap();
        let error = mapping.assign_missing(first, ["c"]).unwrap_err();
        assert_eq!(error.to_string(), "base \"0\" has 2 services already");
        assert!(mapping.services_of(first).eq(["a", "b"]));
    }

    #[test]
    fn a_service_joins_those_of_a_base() {
        let mut mapping = PrefixMapping::new(Digits::try_from(1).unwrap());
        let base = mapping.digits().base(3).unwrap();
        let other = mapping.digits().base(4).unwrap();
        for name in ["b", "a", "c"] {
            mapping.add_service(base, name).unwrap();
        }
        let before = mapping.clone();
        let name = "b".to_owned();
        assert_eq!(mapping.add_service(base, "b"), Err(AssignError::Repeated { base, name }));
        assert_eq!(mapping.add_service(other, ""), Err(AssignError::EmptyName { base: other }));
        assert!(mapping.add_service(Digits::MAX.base(0).unwrap(), "d").is_err());
        assert!(mapping == before && mapping.services_of(base).eq(["a", "b", "c"]));
    }

    #[test]
    fn a_base_has_at_most_32_replicas() {
        let mut mapping = PrefixMapping::new(Digits::MAX);
        assert_eq!(assign(&mut mapping, 0, &names(0..33)), Err(Limit::Replicas.into()));
        assert_eq!(mapping.names().len(), 0);
    }

    #[test]
    fn a_mapping_whose_names_are_all_used_takes_no_more() {
        let digits = Digits::try_from(3).unwrap();
        let all = names(0..Limit::Services.max() + 1);
        let (used, unused) = all.split_at(Limit::Services.max());
        let mut mapping =
            PrefixMapping::from_rows(digits, digits.bases().zip(used.chunks(32))).unwrap();
        let before = mapping.clone();
        assert_eq!(assign(&mut mapping, 4_000, unused), Err(Limit::Services.into()));
        assert_eq!(mapping, before);
        assert!(mapping.names().eq(before.names()));
        // The names of a replaced row make room for others.
        assign(&mut mapping, 1, unused).unwrap();
        assert_eq!(mapping.names().len(), used.len() - 31);
    }
}
