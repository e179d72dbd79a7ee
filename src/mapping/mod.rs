//! The mapping: which services hold each base.
//!
//! It is a table of numbers with a row for each base. The numbers stand for the names in a sorted
//! list. 65,536 bases with 3 replicas take 384 KiB, and every operation is a pass over the table.
//! This file has the table and its invariants. Other files query and change it.

// The order is that of the methods on the page of `PrefixMapping`.
mod json;

mod from_rows;

mod assign;
mod resolve;

mod lookup;
mod quorum;

mod digest;
mod edit;
mod known_names;
mod naming;
mod rows;
pub mod with_digits;

use std::sync::OnceLock;
use std::{fmt, mem};

use self::rows::{are_rows_sorted, sort_rows, without_empty_cells};
use crate::cluster::{Base, Digits};
use crate::util::{MappingIndex, renumbered};

pub use assign::AssignError;
pub use json::{JsonError, SyntaxError};
pub use lookup::{Rows, ServicesOf};
pub use naming::Naming;

pub(crate) use digest::{digest_of_base, hash_of_name};
pub(crate) use edit::RawChange;
pub(crate) use from_rows::GatheredRows;
pub(crate) use known_names::{Declined, KnownNames, PackedName};
pub(crate) use quorum::{can_restore_quorum, least_up, moves_to_quorum};
pub(crate) use resolve::{Alias, merge};
pub(crate) use rows::{Tally, by_width, distinct, map_row, with_rows};

/// The maximum number of cells of a table, including empty ones: 2^28, which take 512 MiB.
pub(crate) const TABLE_LIMIT: usize = 1 << 28;

/// The services of each base, and the operations that plan their changes.
///
/// | task | method | result |
/// |---|---|---|
/// | create a mapping | [`bootstrap`](Self::bootstrap) | a valid, balanced and mixed mapping |
/// | read and write one | [`from_json`](Self::from_json), [`to_json`](Self::to_json), [`from_rows`](Self::from_rows) | the format of `meta0_force`, or your own tables |
/// | find its problems | [`check`](Self::check) | broken rules, uneven loads, and the losses that the cluster survives |
/// | correct them | [`rebalance`](Self::rebalance) | the plan with the fewest moves |
/// | empty services | [`decommission`](Self::decommission) | a plan that moves nothing else |
/// | see the result of a plan | [`apply`](Self::apply) | the new mapping |
///
/// ```
/// use meta0::{BootstrapOptions, CheckOptions, DecommissionOptions, RebalanceOptions};
/// use meta0::{Digits, MinDist, PrefixMapping, Rules, Service, Topology};
///
/// let host = |n: u8| Service::new(format!("10.0.0.{n}:6001"), format!("host{n}.disk").parse().unwrap());
/// let (five, six) = (Topology::new((1..=5).map(host))?, Topology::new((1..=6).map(host))?);
/// let rules = Rules::new(3)?.min_dist(MinDist::HOST);
/// let mapping = PrefixMapping::bootstrap(&five, Digits::try_from(2)?, &BootstrapOptions::new(rules))?;
///
/// // A sixth host joins, and gets its share.
/// assert!(!mapping.check(&six, &CheckOptions::new(rules)).is_clean());
/// let plan = mapping.rebalance(&six, &RebalanceOptions::new(rules))?;
/// assert_eq!(plan.moves(), 128);
/// let mapping = mapping.apply(&plan)?;
///
/// // The first host leaves.
/// let plan = mapping.decommission(&six, ["host1"], &DecommissionOptions::new(rules))?;
/// assert_eq!(mapping.apply(&plan)?.managed_bases("10.0.0.1:6001").count(), 0);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// [`mistakes`](Self::mistakes) guards against wrong input. [`replace`](Self::replace) and
/// [`diff`](Self::diff) make other plans, and [`questions`](crate::questions) lists the what-ifs.
///
/// # As a value
///
/// A mapping is a value without a link to a cluster. It names services by address or by service ID,
/// and these names need not be in any topology.
///
/// Two mappings are equal if they have the same number of digits and each base has the same
/// services. Comparing them takes `O(b + r)` for `b` bases and `r` replicas.
///
/// In memory, a mapping takes `2 * bases * replicas` bytes and its names, where `replicas` is that
/// of the base that has, or had, the most.
///
/// ```
/// use meta0::{Base, Digits, PrefixMapping};
///
/// let digits = Digits::try_from(1)?;
/// let mut mapping = PrefixMapping::new(digits);
/// assert_eq!((mapping.num_bases(), mapping.missing_bases().count()), (16, 16));
///
/// let [first, second] = ["0", "1"].map(|name| Base::parse(name, digits).unwrap());
/// mapping.assign_services(first, ["b", "a"])?;
/// mapping.assign_services(second, ["c", "b"])?;
/// assert!(mapping.names().eq(["a", "b", "c"]));
/// assert!(mapping.services_of(first).eq(["a", "b"]));
/// assert!(mapping.managed_bases("b").eq([first, second]));
/// assert!(mapping.count_bases_by_service().eq([("a", 1), ("b", 2), ("c", 1)]));
/// assert!(mapping.missing_bases().eq(digits.bases().skip(2)));
/// let (base, services) = mapping.iter().next().ok_or("no base")?;
/// assert!(base == first && services.eq(["a", "b"]));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[doc(alias = "Meta0PrefixMapping")]
#[doc(alias = "MetaMapping")]
#[doc(alias = "placement")]
#[derive(Debug, Clone)]
#[must_use = "this is a new mapping: no other one has changed"]
pub struct PrefixMapping {
    // Invariants:
    // 1. `names` are ascending and distinct. None is empty, and there are at most 65,535.
    // 2. `table` has `width` cells for each base: first the names of the base, ascending, then
    //    empty cells.
    // 3. A base has a name twice only if `PrefixMapping::resolve` found that two of its names stand
    //    for one service.
    // 4. `digest`, if it is set, belongs to the current bases.
    // 5. `replaced` is ascending by the old name, and each old name is in it once.
    digits: Digits,
    names: Vec<Box<str>>,
    width: usize,
    table: Vec<MappingIndex>,
    digest: OnceLock<u64>,
    /// Old names that were replaced by addresses, with these addresses.
    replaced: Vec<Alias>,
}

impl PrefixMapping {
    /// Creates a mapping from a table. The names must be distinct. They can be in any order, and so
    /// can the cells of each row.
    pub(crate) fn from_table(
        digits: Digits,
        names: Vec<Box<str>>,
        width: usize,
        table: Vec<MappingIndex>,
    ) -> Self {
        assert_eq!(table.len(), digits.count() * width);
        let mut mapping = Self { names, width, table, ..Self::new(digits) };
        mapping.sort();
        mapping.debug_check();
        mapping
    }

    /// Checks invariants 1 and 2 in one pass over the table, if debug assertions are on.
    fn debug_check(&self) {
        debug_assert!(self.names.is_sorted_by(|a, b| a < b), "names are unsorted or repeated");
        debug_assert_eq!(
            self.table.len(),
            self.num_bases() * self.width,
            "the table has a wrong size"
        );
        debug_assert!(are_rows_sorted(&self.table, self.width), "a row is unsorted");
        debug_assert!(MappingIndex::are_below(&self.table, self.names.len()), "a cell has no name");
    }

    /// Restores invariants 1 and 2.
    fn sort(&mut self) {
        if self.names.is_sorted() {
            return sort_rows(&mut self.table, self.width, |cell| cell);
        }
        let mut order: Vec<_> = MappingIndex::all(self.names.len()).collect();
        order.sort_by(|a, b| self.names[a.index()].cmp(&self.names[b.index()]));
        let mut rank = vec![MappingIndex::NONE; order.len()];
        for (&name, place) in order.iter().zip(MappingIndex::all(order.len())) {
            rank[name.index()] = place;
        }
        self.names = order.iter().map(|name| mem::take(&mut self.names[name.index()])).collect();
        let rank_of = |cell: MappingIndex| renumbered(cell.index(), &rank, MappingIndex::NONE);
        sort_rows(&mut self.table, self.width, rank_of);
    }

    /// The services of a base, each once. A row has a service twice if the mapping named it by
    /// address and by ID.
    pub(crate) fn distinct_services_of(&self, base: Base) -> Vec<&str> {
        distinct(self.row(base.index())).map(|name| self.name(name)).collect()
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.name_of(name).is_some()
    }

    /// The number of a name, if the mapping has this name.
    pub(crate) fn name_of(&self, name: &str) -> Option<MappingIndex> {
        self.names.binary_search_by(|other| (**other).cmp(name)).ok().map(MappingIndex::new)
    }

    pub(crate) fn name(&self, name: MappingIndex) -> &str {
        &self.names[name.index()]
    }

    pub(crate) fn boxed_names(&self) -> &[Box<str>] {
        &self.names
    }

    /// The number of cells in a row. No base has more replicas.
    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    /// The rows of all bases, one after another, with [`Self::width`] cells each.
    pub(crate) fn table(&self) -> &[MappingIndex] {
        &self.table
    }

    /// The names of a base, ascending.
    #[inline]
    pub(crate) fn row(&self, index: usize) -> &[MappingIndex] {
        without_empty_cells(self.cells(index))
    }

    /// The cells of a base, with the empty ones last.
    #[inline]
    pub(crate) fn cells(&self, index: usize) -> &[MappingIndex] {
        &self.table[index * self.width..][..self.width]
    }

    /// The names of each base, ascending by base.
    #[inline]
    pub(crate) fn rows(&self) -> impl Iterator<Item = &[MappingIndex]> + Clone {
        let empty = if self.width == 0 { self.num_bases() } else { 0 };
        let rows = self.table.chunks_exact(self.width.max(1)).map(without_empty_cells);
        rows.chain(std::iter::repeat_n(&[][..], empty))
    }
}

impl PartialEq for PrefixMapping {
    fn eq(&self, other: &Self) -> bool {
        if self.digits != other.digits {
            return false;
        }
        if self.names == other.names {
            return self.rows().eq(other.rows());
        }
        self.digits.bases().all(|base| self.services_of(base).eq(other.services_of(base)))
    }
}

impl Eq for PrefixMapping {}

/// Writes that a base has another number of digits than the mapping.
pub(crate) fn write_other_digits(
    f: &mut fmt::Formatter<'_>,
    base: Base,
    digits: Digits,
) -> fmt::Result {
    let (name, has) = (base.to_string(), base.digits());
    write!(f, "base {name:?} has {has} digits, and the mapping has {digits}")
}

/// Writes that a mapping has no room for this many replicas of each base.
pub(crate) fn write_too_many_replicas(
    f: &mut fmt::Formatter<'_>,
    replicas: usize,
    digits: Digits,
) -> fmt::Result {
    let room = TABLE_LIMIT / digits.count();
    write!(f, "{replicas} replicas are too many: with {digits} digits, a base can have {room}")
}
