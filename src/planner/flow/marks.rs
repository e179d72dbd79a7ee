//! Marks the bases that are crowded or below a floor, in passes over the whole table.
//!
//! These passes are measured hot loops. For the usual widths, one integer holds a small counter for
//! each of several domains. The *code* of a place has a 1 in the counter of each domain around the
//! place. So the sum of the codes of a row counts its replicas in all these domains at once.

use super::bases::Bases;
use crate::mapping::{by_width, map_row};
use crate::planner::caps::{CappedDomain, Caps, EvenFloors, Tier};
use crate::util::Place;

/// The number of domains whose counters of 8 bits fit in one integer.
const FLOORS_PER_PASS: usize = 8;

/// The lowest bits of a code for the even caps. They identify the exclusive domain of the place.
const EXCLUSIVE_DOMAIN: u64 = 0xFFFF;

/// The number of counters of 4 bits that fit above [`EXCLUSIVE_DOMAIN`].
const MAX_CAP_COUNTERS: usize = 12;

/// For each base, whether it has fewer replicas than the floor in some domain.
pub(super) fn below_floors(bases: &Bases<'_>, floors: &[EvenFloors], places: usize) -> Vec<bool> {
    let rows = bases.rows.as_slice();
    let mut marks = vec![false; bases.changed.len()];
    let with_floor: Vec<_> = floors.iter().flat_map(|level| &level.large).copied().collect();
    by_width!(bases.width, WIDTH => {
        for domains in with_floor.chunks(FLOORS_PER_PASS) {
            mark_below(rows.as_chunks::<WIDTH>().0, domains, places, &mut marks);
        }
    }, else {
        for (row, mark) in rows.chunks_exact(bases.width).zip(&mut marks) {
            *mark = EvenFloors::lacking(floors, row).is_some();
        }
    });
    marks
}

/// Adds a mark to the rows with fewer replicas than the floor in one of up to 8 domains.
#[inline(never)]
fn mark_below<const WIDTH: usize>(
    rows: &[[Place; WIDTH]],
    domains: &[CappedDomain],
    places: usize,
    marks: &mut [bool],
) {
    /// The highest bit of each counter.
    const REACHED: u64 = 0x8080_8080_8080_8080;
    // Each counter starts at 128 minus its floor, so its highest bit is set at the floor.
    let start = REACHED - pack_bytes(domains, |domain| domain.cap.into());
    let code_of = |place| pack_bytes(domains, |domain| domain.has(place).into());
    let codes: Vec<_> = Place::all(places).map(code_of).collect();

    for (row, mark) in rows.iter().zip(marks) {
        let add_code = |sum, place: &Place| sum + codes.get(place.index()).copied().unwrap_or(0);
        let counters = row.iter().fold(start, add_code);
        *mark |= counters & REACHED != REACHED;
    }
}

/// An integer with one byte for each domain.
fn pack_bytes(domains: &[CappedDomain], byte_of: impl Fn(CappedDomain) -> u64) -> u64 {
    domains.iter().fold(0, |bytes, &domain| (bytes << 8) | byte_of(domain))
}

/// For each base, whether it exceeds an even cap.
pub(super) fn crowded(bases: &Bases<'_>, even: &Caps) -> Vec<bool> {
    let rows = bases.rows.as_slice();
    let mut marks = vec![false; bases.changed.len()];
    let is_done = by_width!(bases.width, WIDTH => {
        mark_crowded(rows.as_chunks::<WIDTH>().0, even, &mut marks)
    }, else false);
    if !is_done {
        for (row, mark) in rows.chunks_exact(bases.width).zip(&mut marks) {
            *mark = is_crowded(row, even);
        }
    }
    marks
}

#[inline]
fn is_crowded(row: &[Place], even: &Caps) -> bool {
    row.iter().any(|&place| even.is_crowded(row, place))
}

/// Marks the rows that exceed the even caps. Returns false, and marks nothing, if the rows are too
/// wide or if too many domains have a cap above 1.
///
/// Few domains have such a cap, since each has a share of more than one replica per base. They get
/// counters of 4 bits. A cap of 1 needs no counter: a row that exceeds it has two equal codes.
#[inline(never)]
#[expect(clippy::needless_bitwise_bool, reason = "a loop without branches is faster")]
fn mark_crowded<const WIDTH: usize>(
    rows: &[[Place; WIDTH]],
    even: &Caps,
    marks: &mut [bool],
) -> bool {
    /// The highest bit of each counter.
    const EXCEEDED: u64 = 0x8888_8888_8888_0000;
    let wider = even.wider().iter().flat_map(Tier::all);
    let counted: Vec<_> = wider.filter(|domain| usize::from(domain.cap) < WIDTH).collect();
    if counted.len() > MAX_CAP_COUNTERS || WIDTH > 8 {
        return false;
    }

    // Each counter starts at 7 minus its cap, so it reaches 8 with one replica too many.
    let start = pack_nibbles(&counted, |domain| 7 - u64::from(domain.cap));
    let code_of = |place| {
        let (exclusive_domain, _) = even.exclusive().interval(place);
        let ones = pack_nibbles(&counted, |domain| domain.has(place).into());
        ones | u64::from(exclusive_domain.bits())
    };
    let codes: Vec<u64> = Place::all(even.places()).map(code_of).collect();
    // An empty cell is in no domain, so its code adds to no counter.
    let look_up = |place: Place| codes.get(place.index()).copied().unwrap_or(EXCLUSIVE_DOMAIN);

    for (row, mark) in rows.iter().zip(marks) {
        let row_codes = map_row(row, 0, look_up);
        let mut counters = start;
        let mut has_equal_codes = false;
        for (cell, code) in row_codes.iter().enumerate() {
            counters += code & !EXCLUSIVE_DOMAIN;
            let earlier_codes = row_codes[..cell].iter();
            has_equal_codes |= earlier_codes.fold(false, |found, other| found | (other == code));
        }
        // Two empty cells also have equal codes, so such a row is checked again.
        *mark = counters & EXCEEDED != 0 || (has_equal_codes && is_crowded(row, even));
    }
    true
}

/// An integer with 4 bits for each domain, above the bits of [`EXCLUSIVE_DOMAIN`].
fn pack_nibbles(domains: &[CappedDomain], nibble_of: impl Fn(CappedDomain) -> u64) -> u64 {
    let nibbles = domains.iter().fold(0, |nibbles, &domain| (nibbles << 4) | nibble_of(domain));
    nibbles << EXCLUSIVE_DOMAIN.count_ones()
}
