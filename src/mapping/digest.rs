//! The digest of a mapping: one number that identifies it.
//!
//! A plan is made for one mapping, and names it by its digest. Equal mappings have equal digests,
//! whatever the order of the names and of the replicas of a base. For this, the digest is a sum
//! over the bases, and the summand of a base depends on the sum of the hashes of its names. So a
//! plan can compute the digest of its result from the bases that it changes.

use super::PrefixMapping;
use super::edit::RawChange;
use super::rows::by_width;
use crate::cluster::Digits;
use crate::util::{MappingIndex, PlanIndex, renumbered};

impl PrefixMapping {
    /// A number that identifies the mapping.
    ///
    /// Equal mappings have the same digest on every machine, whatever the order in which they were
    /// read. The probability that a changed mapping has the same digest is 2^-64.
    ///
    /// # Examples
    ///
    /// The order of the services doesn't count, but each service does:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let digits = Digits::try_from(0)?;
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["a", "b"]}"#, digits)?;
    /// let reordered = PrefixMapping::from_json(r#"{"0000": ["b", "a"]}"#, digits)?;
    /// let changed = PrefixMapping::from_json(r#"{"0000": ["a", "c"]}"#, digits)?;
    /// assert_eq!(mapping.digest(), reordered.digest());
    /// assert_ne!(mapping.digest(), changed.digest());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn digest(&self) -> u64 {
        *self.digest.get_or_init(|| {
            let mut digest = digest_of_digits(self.digits);
            let mut base = 0;
            self.for_each_sum(&self.hashes(), |sum| {
                digest = digest.wrapping_add(digest_of_base(base, sum));
                base += 1;
            });
            digest
        })
    }

    /// The digest of the mapping, and its digest after some changes, from one pass over the table.
    /// The changes refer to `names` and are ascending by base.
    pub(crate) fn digests(
        &self,
        names: &[Box<str>],
        changes: &[RawChange<PlanIndex>],
    ) -> (u64, u64) {
        if changes.is_empty() {
            return (self.digest(), self.digest());
        }
        let plan_hashes = hashes_of(names);
        let mut pending = changes;
        let mut next_changed_base = first_base(pending);
        let mut digest = digest_of_digits(self.digits);
        let mut difference = 0_u64;
        let mut base = 0;
        self.for_each_sum(&self.hashes(), |mut sum| {
            let old_summand = digest_of_base(base, sum);
            digest = digest.wrapping_add(old_summand);
            // The digest is a sum, so only the summands of changed bases have to be replaced.
            if next_changed_base == base {
                while let [change, rest @ ..] = pending
                    && usize::from(change.base) == base
                {
                    sum = sum_after(sum, *change, &plan_hashes);
                    pending = rest;
                }
                next_changed_base = first_base(pending);
                let new_summand = digest_of_base(base, sum);
                difference = difference.wrapping_add(new_summand).wrapping_sub(old_summand);
            }
            base += 1;
        });
        assert!(pending.is_empty(), "changes ascend by base");

        let cached = *self.digest.get_or_init(|| digest);
        debug_assert_eq!(cached, digest, "the mapping changed and kept its digest");
        (digest, digest.wrapping_add(difference))
    }

    /// For each base, the sum of the hashes of its names.
    pub(crate) fn sums(&self) -> Vec<u64> {
        let mut sums = Vec::with_capacity(self.num_bases());
        self.for_each_sum(&self.hashes(), |sum| sums.push(sum));
        sums
    }

    /// Passes the sum of the hashes of the names of each base to `visit`, ascending by base.
    #[inline]
    fn for_each_sum(&self, hashes: &[u64], mut visit: impl FnMut(u64)) {
        let table = &self.table;
        by_width!(self.width, WIDTH => {
            for row in table.as_chunks::<WIDTH>().0 {
                visit(sum_of_row(row, hashes));
            }
        }, else {
            for base in 0..self.num_bases() {
                visit(sum_of_row(self.cells(base), hashes));
            }
        });
    }

    fn hashes(&self) -> Vec<u64> {
        hashes_of(&self.names)
    }
}

/// The base of the first change. Without changes, a number that no base has.
#[inline]
fn first_base(changes: &[RawChange<PlanIndex>]) -> usize {
    changes.first().map_or(usize::MAX, |change| change.base.into())
}

/// The sum of the hashes of the names of a base, after a change. `hashes` belong to the names of
/// the plan.
#[inline]
fn sum_after(sum: u64, change: RawChange<PlanIndex>, hashes: &[u64]) -> u64 {
    // An addition has no `from`, and a removal no `to`. The absent name counts as 0.
    let added = renumbered(change.to.index(), hashes, 0);
    let removed = renumbered(change.from.index(), hashes, 0);
    sum.wrapping_add(added).wrapping_sub(removed)
}

fn hashes_of(names: &[Box<str>]) -> Vec<u64> {
    names.iter().map(|name| hash_of_name(name)).collect()
}

/// The sum of the hashes of the names of a base. Empty cells add nothing.
#[inline]
fn sum_of_row(row: &[MappingIndex], hashes: &[u64]) -> u64 {
    let hash = |cell: &MappingIndex| renumbered(cell.index(), hashes, 0);
    row.iter().map(hash).fold(0, u64::wrapping_add)
}

/// FNV-1a, then mixed so that each bit of the input affects all 64 bits of the hash.
pub(crate) fn hash_of_name(name: &str) -> u64 {
    const FNV_OFFSET_BASIS: u64 = 0xCBF2_9CE4_8422_2325;
    const FNV_PRIME: u64 = 0x0100_0000_01B3;

    let mut hash = FNV_OFFSET_BASIS;
    for byte in name.bytes() {
        hash = (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME);
    }
    mix(hash)
}

fn digest_of_digits(digits: Digits) -> u64 {
    mix(u64::from(digits.get()) + 1)
}

/// The summand of one base in the digest, from its index and the sum of the hashes of its names. So
/// the order of its replicas makes no difference. A missing base adds nothing.
#[inline]
pub(crate) fn digest_of_base(index: usize, sum: u64) -> u64 {
    // An odd factor keeps the products of different indices different.
    let salt = (index as u64 + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    if sum == 0 { 0 } else { mix(sum.wrapping_add(salt)) }
}

/// The finalizer of `SplitMix64` (Steele, Lea and Flood 2014), which is a bijection.
#[inline]
const fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    bits ^ (bits >> 31)
}
