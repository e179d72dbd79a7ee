//! The mapping: which services hold each base.
//!
//! It is a table with a row for each base. Each cell is empty, or has the index of a name in a
//! sorted list. 65,536 bases with 3 replicas take 384 KiB, and every operation is a pass over the
//! table. This file has the table and its invariants. Other files query and change it.

// The order is that of the methods on the page of `PrefixMapping`.
mod implied;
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
mod packed_name;
mod rows;

use std::cell::LazyCell;
use std::net::IpAddr;
use std::sync::OnceLock;
use std::{fmt, mem};

use self::rows::{are_rows_sorted, sort_rows, without_empty_cells};
use crate::cluster::{Base, Digits, Topology, ip_of};
use crate::util::{Brief, Lookup, MappingIndex, debug_struct, renumbered};

pub use assign::AssignError;
pub use json::{JsonError, SyntaxError};
pub use lookup::{Rows, ServicesOf};
pub use naming::Naming;

pub(crate) use digest::{digest_of_base, hash_of_name};
pub(crate) use edit::RawChange;
pub(crate) use from_rows::GatheredRows;
pub(crate) use known_names::{Declined, KnownNames};
pub(crate) use packed_name::PackedName;
pub(crate) use quorum::{can_restore_quorum, least_up};
pub(crate) use resolve::Alias;
pub(crate) use rows::{NameLoads, by_width, distinct, map_row, with_rows};

/// The services of each base, and the operations that plan their changes.
///
/// | task | call |
/// |---|---|
/// | list the prefixes that name the bases | [`generate_prefixes`](crate::generate_prefixes) |
/// | create a valid and balanced mapping | [`bootstrap`](Self::bootstrap) |
/// | plan the fewest moves that repair and balance it | [`rebalance`](Self::rebalance), then [`apply`](Self::apply) |
/// | plan to empty services, and move nothing else | [`decommission`](Self::decommission), then [`apply`](Self::apply) |
/// | find broken rules and uneven loads | [`check`](Self::check) |
/// | read and write the format of meta0 | [`from_json`](Self::from_json), [`to_json`](Self::to_json) |
/// | read it with serde, which needs the digits | `files::with_digits`, or [a map and `from_rows`](#impl-Serialize-for-PrefixMapping) |
///
/// These operations plan for any valid input, even if the plan makes the cluster less safe. Before
/// you carry a plan out, get it from a review (the feature `review`), which warns of this.
///
/// Other methods [build and edit](#build-and-edit) a mapping,
/// [look up](#look-up-bases-and-services) its bases, [replace](#replace-services) services,
/// [compare](#apply-and-diff) mappings, and answer [what-ifs](#what-ifs). The guide lists their
/// time and memory (`guide::costs`).
///
/// A mapping names services by address or by service ID, and has no link to a topology. Two
/// mappings are equal if they have the same digits and each base has the same services.
#[doc(alias = "Meta0PrefixMapping")]
#[doc(alias = "MetaMapping")]
#[doc(alias = "placement")]
#[derive(Clone)]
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
    /// The names by their IP addresses. It is emptied when names are added.
    ips: Lookup<MappingIndex>,
    /// Old names that were replaced by addresses, with these addresses.
    replaced: Vec<Alias>,
}

#[expect(clippy::missing_fields_in_debug, reason = "the bases stand for the names and the table")]
impl fmt::Debug for PrefixMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = self.iter().map(|(base, services)| (base.to_string(), services));
        // The digest tells large mappings apart.
        debug_struct!(
            f,
            PrefixMapping { digits: self.digits, digest: self.digest(), bases: Brief(rows) }
        )
    }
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

    /// Checks the order of the names, and invariant 2, if debug assertions are on.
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
            sort_rows(&mut self.table, self.width, |cell| cell);
            return;
        }
        let new_indices = self.sort_names();
        let renumber =
            |cell: MappingIndex| renumbered(cell.index(), &new_indices, MappingIndex::NONE);
        sort_rows(&mut self.table, self.width, renumber);
    }

    /// Sorts the names, and returns the new index for each old one. The table keeps the old
    /// indices.
    fn sort_names(&mut self) -> Vec<MappingIndex> {
        let mut order: Vec<_> = MappingIndex::all(self.names.len()).collect();
        order.sort_by(|a, b| self.names[a.index()].cmp(&self.names[b.index()]));

        let mut new_indices = vec![MappingIndex::NONE; order.len()];
        for (&old, new) in order.iter().zip(MappingIndex::all(order.len())) {
            new_indices[old.index()] = new;
        }
        self.names = order.iter().map(|old| mem::take(&mut self.names[old.index()])).collect();
        new_indices
    }

    /// The services of a base, each once. A row has a service twice if the mapping named it by
    /// address and by ID.
    pub(crate) fn distinct_services_of(&self, base: Base) -> Vec<&str> {
        distinct(self.row(base.index())).map(|name| self.name(name)).collect()
    }

    /// Whether [`Self::names`] has a name. Equal mappings can differ in this, so ask [`Self::uses`] for a
    /// name from a user.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.index_of(name).is_some()
    }

    /// Tells whether some base has a name. The first name that the mapping knows takes a pass over the table.
    pub(crate) fn uses(&self) -> impl Fn(&str) -> bool {
        let loads = LazyCell::new(|| self.name_loads(self.names.iter().map(|_| false)).loads);
        move |name| self.index_of(name).is_some_and(|index| loads[index.index()] > 0)
    }

    /// Tells whether a name stands for a service of a topology, or for one that some base has.
    pub(crate) fn knows<'a>(&'a self, topology: &'a Topology) -> impl Fn(&String) -> bool {
        let uses = self.uses();
        move |name| !topology.select(name).is_empty() || uses(name)
    }

    /// The names on an IP address, ascending.
    pub(crate) fn on_ip(&self, ip: IpAddr) -> impl Iterator<Item = &str> {
        let found = self.ips.find(&Some(ip), |add| {
            MappingIndex::all(self.names.len())
                .for_each(|index| add(&ip_of(self.name(index)), index));
        });
        found.map(|index| self.name(index)).filter(move |name| ip_of(name) == Some(ip))
    }

    /// The index of a name, if the mapping has this name.
    pub(crate) fn index_of(&self, name: &str) -> Option<MappingIndex> {
        let index = self.names.binary_search_by(|other| (**other).cmp(name)).ok()?;
        Some(MappingIndex::new(index))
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
        // A table without cells has no chunks, but still has an empty row for each base.
        let empty_rows = if self.width == 0 { self.num_bases() } else { 0 };
        let empty_row: &[MappingIndex] = &[];
        let rows = self.table.chunks_exact(self.width.max(1)).map(without_empty_cells);
        rows.chain(std::iter::repeat_n(empty_row, empty_rows))
    }
}

impl PartialEq for PrefixMapping {
    fn eq(&self, other: &Self) -> bool {
        if self.digits != other.digits {
            return false;
        }
        // Indices are comparable only if both mappings have the same names.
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
    let name = base.to_string();
    write!(f, "base {name:?} has {} digits, and the mapping has {digits}", base.digits())
}
