//! The digits and the number of replicas that a mapping shows.

use itertools::Itertools;

use super::PrefixMapping;
use super::json::JsonError;
use crate::cluster::{Base, Digits, Rules, generate_prefixes};
use crate::util::MappingIndex;

/// # Digits and replicas of a dump
impl PrefixMapping {
    /// The same mapping with the fewest digits that it fits. A dump doesn't state its digits, so read
    /// it with [`Digits::MAX`], and call this.
    ///
    /// A mapping whose bases are all alike shows no digits, and stays as it is, unless it has only the
    /// first prefix of each base.
    ///
    /// # Examples
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let dump = PrefixMapping::from_json(mapping.to_json(), Digits::MAX)?;
    /// assert_eq!(dump.num_bases(), 65_536);
    /// assert_eq!(dump.with_fewest_digits().digits().get(), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_fewest_digits(self) -> Self {
        // A short file has only the first prefix of each base.
        let complete = self.complete_digits().map(|digits| self.first_prefixes(digits));
        let mapping = complete.as_ref().unwrap_or(&self);
        match mapping.coarser_digits() {
            Some(digits) if digits.get() > 0 => mapping.first_prefixes(digits),
            _ => complete.filter(|short| short.digits().get() > 0).unwrap_or(self),
        }
    }

    /// The same mapping with other digits. The prefixes of each new base must have the same services, or
    /// none.
    ///
    /// # Errors
    ///
    /// [`JsonError::Siblings`] for the first prefixes that disagree.
    ///
    /// # Examples
    ///
    /// Two prefixes of one base name the same service, by its ID and by its address:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let cluster = Topology::new([Service::new("a:1", "h1.d1".parse()?).with_id("id")])?;
    /// let dump = PrefixMapping::from_json(r#"{"AF00": ["id"], "AF01": ["a:1"]}"#, Digits::MAX)?;
    ///
    /// let digits = Digits::try_from(2)?;
    /// assert!(dump.clone().with_digits(digits).is_err());
    /// assert!(dump.resolve(&cluster).with_digits(digits)?.names().eq(["a:1"]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_digits(self, digits: Digits) -> Result<Self, JsonError> {
        if digits == self.digits {
            return Ok(self);
        }
        let old_base = |prefix| Base::of(prefix, self.digits).index();
        let mut table = Vec::with_capacity(digits.count() * self.width);
        for base in digits.bases() {
            let mut present =
                base.prefixes().filter(|&prefix| !self.row(old_base(prefix)).is_empty());
            let first = present.next().unwrap_or(base.first_prefix());
            let cells = self.cells(old_base(first));
            if let Some(second) = present.find(|&prefix| self.cells(old_base(prefix)) != cells) {
                return Err(JsonError::Siblings { base, first, second });
            }
            table.extend_from_slice(cells);
        }
        Ok(Self::from_table(digits, self.names, self.width, table).with_replaced(self.replaced))
    }

    /// A smaller number of digits with which an incomplete mapping is complete, if there is one.
    pub(crate) fn complete_digits(&self) -> Option<Digits> {
        let present = self.iter().filter(|(_, services)| services.len() > 0);
        let prefixes = present.map(|(base, _)| base.first_prefix());
        let mut fewer_digits = (0..self.digits().get()).filter_map(Digits::new);
        fewer_digits.find(|&digits| prefixes.clone().eq(generate_prefixes(digits)))
    }

    /// The mapping with fewer digits, in which each base has the services of its first prefix.
    fn first_prefixes(&self, digits: Digits) -> Self {
        let step = self.num_bases() / digits.count();
        let rows = self.table.chunks(self.width.max(1)).step_by(step);
        let table = rows.flatten().copied().collect();
        Self::from_table(digits, self.names.clone(), self.width, table)
            .with_replaced(self.replaced.clone())
    }
}

impl PrefixMapping {
    /// Whether a reader or a guard would take the mapping for one with fewer digits.
    pub(crate) fn seems_coarser(&self) -> bool {
        self.coarser_digits().is_some_and(|fits| fits.get() > 0)
            || self.digits_despite_strays().is_some()
    }

    /// The fewest digits that the mapping fits without at most one in a hundred of its bases, and these
    /// bases. `None` if there are no such digits.
    pub(crate) fn digits_despite_strays(&self) -> Option<(Digits, Vec<Base>)> {
        let mut fewer_digits = (1..self.digits.get()).filter_map(Digits::new);
        fewer_digits.find_map(|digits| Some((digits, self.strays(digits)?)))
    }

    fn strays(&self, digits: Digits) -> Option<Vec<Base>> {
        let step = self.num_bases() / digits.count();
        let mut strays = Vec::new();
        let mut usual_rows = Vec::new();
        for first in (0..self.num_bases()).step_by(step) {
            let usual = self.majority(first, step);
            let others = (first..first + step).filter(|&index| self.cells(index) != usual);
            strays.extend(others.filter_map(|index| self.digits.base(index)));
            if strays.len() * 100 > self.num_bases() {
                return None;
            }
            usual_rows.push(usual);
        }
        // Long ranges of equal bases nearly fit any digits. Only neighbors that differ show them.
        let mut borders = 0;
        let mut shifted_borders = 0;
        for (left, [before, after]) in usual_rows.array_windows().enumerate() {
            if before != after {
                let first = (left + 1) * step;
                borders += 1;
                shifted_borders +=
                    usize::from(self.cells(first - 1) == *after || self.cells(first) == *before);
            }
        }
        // A bootstrap on few services makes ranges that end near the borders of such bases, but not on them.
        let are_ranges = shifted_borders * 8 > borders;
        (borders * 4 >= digits.count() && !are_ranges).then_some(strays)
    }

    /// The mapping with fewer digits, in which each base has the services of most of its prefixes.
    #[cfg(feature = "review")]
    pub(crate) fn by_majority(&self, digits: Digits) -> Self {
        let step = self.num_bases() / digits.count();
        let rows = (0..self.num_bases()).step_by(step).map(|first| self.majority(first, step));
        let table = rows.flatten().copied().collect();
        Self::from_table(digits, self.names.clone(), self.width, table)
            .with_replaced(self.replaced.clone())
    }

    /// The cells that more than half of some rows have, or else those of any of them. This is the vote of
    /// Boyer and Moore.
    fn majority(&self, first: usize, count: usize) -> &[MappingIndex] {
        let mut candidate = self.cells(first);
        let mut lead = 0_usize;
        for cells in (first..first + count).map(|index| self.cells(index)) {
            if lead == 0 {
                candidate = cells;
            }
            lead = if cells == candidate { lead + 1 } else { lead - 1 };
        }
        candidate
    }
}

impl PrefixMapping {
    /// The replicas for rules that state none: 3, or the larger number that all bases have.
    pub(crate) fn implied_replicas(&self) -> u16 {
        let default = Rules::default().replicas();
        if self.width() <= default.into() {
            return default;
        }
        let common = self.rows().map(<[_]>::len).filter(|&count| count > 0).all_equal_value();
        common.ok().and_then(|count| u16::try_from(count).ok()).unwrap_or(0).max(default)
    }

    /// Rules that assume the [implied replicas](Self::implied_replicas), unless the other rules rule them out.
    pub(crate) fn implied_rules(&self, rules: Rules) -> Rules {
        if rules.get_replicas().is_some() {
            return rules;
        }
        rules.assuming(self.implied_replicas()).unwrap_or(rules)
    }

    /// The rules of a check. They state the replicas that most bases have, unless they state others.
    pub(crate) fn rules_of_most_bases(&self, rules: Rules) -> Rules {
        let rules = self.implied_rules(rules);
        let most = self.contradiction(rules).and_then(|most| most.try_into().ok());
        most.and_then(|most| rules.with_replicas(most).ok()).unwrap_or(rules.pinned())
    }

    /// The replicas of most bases, if they contradict those that rules only assume.
    pub(crate) fn contradiction(&self, rules: Rules) -> Option<usize> {
        let other =
            rules.get_replicas().is_none().then(|| self.other_replicas(rules.replicas().into()))?;
        other.map(|[replicas, ..]| replicas)
    }

    /// If most bases have one other number of replicas, or any larger numbers: the most frequent of these,
    /// the number of its bases, and that of all bases that aren't missing.
    pub(crate) fn other_replicas(&self, wanted: usize) -> Option<[usize; 3]> {
        // Nearly all mappings are full tables, and this test takes a twentieth of the time of a count.
        if self.width() == wanted
            && !self.table.iter().fold(false, |has_gap, cell| has_gap | cell.is_none())
        {
            return None;
        }
        let mut bases_by_replicas = vec![0; self.width() + 1];
        self.rows().for_each(|row| bases_by_replicas[row.len()] += 1);
        let all = self.num_bases() - bases_by_replicas[0];
        let excessive: usize = bases_by_replicas.iter().skip(wanted + 1).sum();
        let are_most_excessive = excessive * 2 > all;
        let fewest = if are_most_excessive { wanted + 1 } else { 1 };
        let (bases, replicas) = bases_by_replicas.into_iter().zip(0..).skip(fewest).max()?;
        let is_other = are_most_excessive || (replicas != wanted && bases * 2 > all);
        is_other.then_some([replicas, bases, all])
    }
}
