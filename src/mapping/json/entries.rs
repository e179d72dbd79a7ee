//! The entries of a document, from which a mapping is made.
//!
//! A mapping has one row for each base, and a document has one for each prefix of a base. The
//! prefixes of a base have to name the same services, in any order. But they can name a service
//! differently, by its address or by its service ID. If a topology is given, each name is resolved
//! once, before the rows of a base are compared.

use super::JsonError;
use crate::cluster::{Base, Digits, PREFIXES, Topology};
use crate::mapping::{Alias, GatheredRows, KnownNames, PrefixMapping, TABLE_LIMIT, merge};
use crate::util::Name;

/// A document after reading.
pub(super) struct Document {
    pub(super) names: KnownNames,
    /// The services of each prefix.
    pub(super) rows: GatheredRows,
}

impl Document {
    pub(super) fn new() -> Self {
        Self { names: KnownNames::new(), rows: GatheredRows::new(PREFIXES) }
    }

    /// Makes the mapping. If a topology is given, the services that it knows are named by their
    /// addresses.
    pub(super) fn into_mapping(
        self,
        digits: Digits,
        topology: Option<&Topology>,
    ) -> Result<PrefixMapping, JsonError> {
        let (mut names, mut rows) = (self.names.into_vec(), self.rows);
        let replaced = topology.map(|topology| resolve(&mut names, &mut rows, topology));
        let width = rows.width();
        if width > TABLE_LIMIT / digits.count() {
            return Err(JsonError::TooManyReplicas { replicas: width, digits });
        }
        let table = if digits == Digits::MAX {
            rows.into_table()
        } else {
            table_of_bases(&rows, width, digits)?
        };
        let mapping = PrefixMapping::from_table(digits, names, width, table);
        Ok(mapping.with_replaced(replaced.unwrap_or_default()))
    }
}

/// Names every service that a topology knows by its address. Returns the names that this replaced,
/// ascending.
fn resolve(names: &mut Vec<Box<str>>, rows: &mut GatheredRows, topology: &Topology) -> Vec<Alias> {
    let mut replaced = Vec::new();
    for name in &mut *names {
        let Some(service) = topology.find(name) else { continue };
        let address = topology.services()[service.index()].address();
        if **name != *address {
            let address = Box::<str>::from(address);
            replaced.push((std::mem::replace(name, address.clone()), address));
        }
    }
    replaced.sort_unstable();
    if !replaced.is_empty() {
        let (merged, numbers) = merge(names.iter());
        *names = merged;
        rows.renumber(&numbers);
    }
    replaced
}

/// The table of bases with several prefixes each.
fn table_of_bases(
    rows: &GatheredRows,
    width: usize,
    digits: Digits,
) -> Result<Vec<Name>, JsonError> {
    let mut table = vec![Name::NONE; digits.count() * width];
    for (base, row) in digits.bases().zip(table.chunks_exact_mut(width.max(1))) {
        for (cell, &name) in row.iter_mut().zip(agreed(rows, base)?) {
            *cell = name;
        }
    }
    Ok(table)
}

/// The row on which all prefixes of a base agree, in whatever order each of them has it. Empty if
/// none has services.
#[inline]
fn agreed(rows: &GatheredRows, base: Base) -> Result<&[Name], JsonError> {
    let rows = base.prefixes().map(|prefix| (prefix, rows.row(prefix.get().into())));
    let mut given = rows.filter(|(_, row)| !row.is_empty());
    let Some((first, row)) = given.next() else { return Ok(&[]) };
    match given.find(|(_, other)| !same_set(row, other)) {
        None => Ok(row),
        Some((second, _)) => Err(JsonError::Siblings { base, first, second }),
    }
}

/// Whether two rows have the same names, each equally often.
fn same_set(one: &[Name], other: &[Name]) -> bool {
    let sorted = |row: &[Name]| {
        let mut row = row.to_vec();
        row.sort_unstable();
        row
    };
    one == other || (one.len() == other.len() && sorted(one) == sorted(other))
}
