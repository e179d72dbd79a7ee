//! Groups of bases with the same services, and a sample of them for the search.

use super::choice::Row;
use crate::proof::certificate::terms::Terms;

/// A group is divided into parts of about one in this many bases. The parts can make different choices.
const PARTS: usize = 512;

/// The maximum number of parts in the sample, for valid and for invalid bases.
const MAX_SAMPLE: usize = 2_048;

/// A base that stands for a number of bases.
#[derive(Debug, Clone, Copy)]
pub(super) struct Group {
    pub(super) base: usize,
    pub(super) count: u32,
}

/// The groups of all bases that are not frozen.
pub(super) fn groups(terms: &Terms<'_>) -> Vec<Group> {
    let (bases, row) = (0..terms.mapping.num_bases(), |it: &Group| terms.mapping.row(it.base));
    let bases = bases.filter(|&base| !terms.is_frozen(base));
    let mut single: Vec<_> = bases.map(|base| Group { base, count: 1 }).collect();
    single.sort_by_key(row);
    single.chunk_by(|a, b| row(a) == row(b)).map(first_for_all).collect()
}

/// Some valid and some invalid bases, in a mixed order. Each kind has its own share of the sample,
/// since it may be rare.
pub(super) fn sample(terms: &Terms<'_>, groups: &[Group]) -> Vec<Group> {
    let size = u32::try_from(terms.mapping.num_bases().div_ceil(PARTS)).unwrap_or(u32::MAX);
    let (mut row, mut kinds) = (Row::default(), [Vec::new(), Vec::new()]);
    for &Group { base, count } in groups {
        row.read(terms, base);
        let part = |at: u32| Group { base, count: size.min(count - at * size) };
        kinds[usize::from(row.is_valid)].extend((0..count.div_ceil(size)).map(part));
    }
    let mut sample = Vec::new();
    for parts in kinds.map(mixed) {
        sample.extend(parts.chunks(parts.len().div_ceil(MAX_SAMPLE).max(1)).map(first_for_all));
    }
    mixed(sample)
}

/// Lets the first of several groups stand for all. The sum of their counts would give small groups too
/// much weight.
fn first_for_all(groups: &[Group]) -> Group {
    let count = u32::try_from(groups.len()).unwrap_or(u32::MAX);
    Group { count: groups[0].count.saturating_mul(count), ..groups[0] }
}

/// Separates adjacent groups, which often share services.
fn mixed(groups: Vec<Group>) -> Vec<Group> {
    let mut numbered: Vec<_> = (0_u64..).zip(groups).collect();
    numbered.sort_unstable_by_key(|(at, _)| at.wrapping_mul(0x9E37_79B9_7F4A_7C15));
    numbered.into_iter().map(|(_, group)| group).collect()
}
