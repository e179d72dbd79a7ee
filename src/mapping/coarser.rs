//! Detects a mapping that was made for fewer digits than it is read with.
//!
//! With too few digits, the prefixes of a base disagree, and reading fails. With too many, each
//! base is read as 16 or more bases with the same services, and reading succeeds. This function
//! finds the second mistake.

use super::PrefixMapping;
use crate::cluster::Digits;

impl PrefixMapping {
    /// The smallest number of digits with which all prefixes of each base have the same services.
    ///
    /// `None` if this is the number of [digits](PrefixMapping::digits) of the mapping. Otherwise,
    /// the mapping may have been made for the smaller number, and a plan for more digits would
    /// split the bases of the namespace. Only the operator can tell: if all bases have the same
    /// services, every number of digits fits.
    ///
    /// Takes `O(bases * replicas)`, and less if neighbouring bases differ early.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let digits = Digits::try_from(1)?;
    /// let rows = digits.bases().map(|base| (base, [format!("service-{base}")]));
    /// let text = PrefixMapping::from_rows(digits, rows)?.to_json();
    /// let read = PrefixMapping::from_json(&text, Digits::MAX)?;
    /// assert_eq!(read.coarser_digits(), Some(digits));
    /// assert_eq!(PrefixMapping::from_json(&text, digits)?.coarser_digits(), None);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn coarser_digits(&self) -> Option<Digits> {
        // If two neighbouring rows differ, a base must begin at the second one. With `n` digits
        // fewer, bases begin at the multiples of `16^n`.
        let mut fewer = u32::from(self.digits().get());
        let mut rows = self.rows();
        let mut last = rows.next();
        for (place, row) in (1_u32..).zip(rows) {
            if fewer == 0 {
                return None;
            }
            if Some(row) != last {
                fewer = fewer.min(place.trailing_zeros() / 4);
                last = Some(row);
            }
        }
        let digits = u32::from(self.digits().get()) - fewer;
        Digits::new(u8::try_from(digits).ok()?).filter(|digits| *digits < self.digits())
    }
}
