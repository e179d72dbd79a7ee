//! Groups of bases with the same services, and a sample of them for the search.

use super::choice::Row;
use crate::proof::certificate::terms::Terms;

/// A part of a group has at most the number of all bases divided by this number, rounded up. The
/// parts of a group can make different choices.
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
    let bases = (0..terms.mapping.num_bases()).filter(|&base| !terms.is_frozen(base));
    let mut singles: Vec<_> = bases.map(|base| Group { base, count: 1 }).collect();
    let row = |group: &Group| terms.mapping.row(group.base);
    singles.sort_by_key(row);
    singles.chunk_by(|a, b| row(a) == row(b)).map(represent).collect()
}

/// Some valid and some invalid bases, in a mixed order. Each kind has its own share of the sample,
/// since it may be rare.
pub(super) fn sample(terms: &Terms<'_>, groups: &[Group]) -> Vec<Group> {
    let part_size = u32::try_from(terms.mapping.num_bases().div_ceil(PARTS)).unwrap_or(u32::MAX);
    let mut invalid_parts = Vec::new();
    let mut valid_parts = Vec::new();
    let mut row = Row::default();
    for &Group { base, count } in groups {
        row.read(terms, base);
        let parts = if row.is_valid { &mut valid_parts } else { &mut invalid_parts };
        for part in 0..count.div_ceil(part_size) {
            let remaining = count - part * part_size;
            parts.push(Group { base, count: remaining.min(part_size) });
        }
    }

    let mut sample = Vec::new();
    for parts in [invalid_parts, valid_parts] {
        let parts = mixed(parts);
        let parts_per_member = parts.len().div_ceil(MAX_SAMPLE).max(1);
        sample.extend(parts.chunks(parts_per_member).map(represent));
    }
    mixed(sample)
}

/// Lets the first of several groups stand for all, as if all had its count. The sum of their counts
/// would give small groups too much weight.
fn represent(groups: &[Group]) -> Group {
    let first = groups[0];
    let num_groups = u32::try_from(groups.len()).unwrap_or(u32::MAX);
    Group { base: first.base, count: first.count.saturating_mul(num_groups) }
}

/// Separates adjacent groups, which often share services.
fn mixed(groups: Vec<Group>) -> Vec<Group> {
    let mut numbered: Vec<_> = (0_u64..).zip(groups).collect();
    // The factor is odd, so no two keys are equal, and the order is always the same.
    numbered.sort_unstable_by_key(|(index, _)| index.wrapping_mul(0x9E37_79B9_7F4A_7C15));
    numbered.into_iter().map(|(_, group)| group).collect()
}
