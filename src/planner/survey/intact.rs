//! The intact bases: nothing is wrong with them, except that they may lack replicas. Nearly all
//! bases are intact, so the time of a survey depends on this code.

use super::Survey;
use crate::mapping::{PrefixMapping, by_width, map_row};
use crate::planner::caps::{Caps, Tier};
use crate::planner::flow::Short;
use crate::util::{MappingIndex, Place};

/// Lets each base keep all its own services, if it has at least `min_kept` of them and they keep
/// the rules.
///
/// `own_place` has the place of each name whose replicas may stay, and none for other names. Bases
/// with fewer than `replicas` become short. Returns the bases that can't keep their services.
pub(super) fn keep_intact(
    survey: &mut Survey<'_>,
    mapping: &PrefixMapping,
    own_place: &[Place],
    caps: &Caps,
    replicas: usize,
    min_kept: usize,
) -> Vec<u32> {
    let names = OwnName::all(own_place, caps);
    let is_usual_table = mapping.width() == replicas && survey.bases.width == replicas;
    let mut keeper = Keeper::new(survey, caps, replicas, min_kept);
    // The usual table gets a loop whose width is a constant, which the compiler unrolls.
    if is_usual_table && caps.prices.is_empty() {
        by_width!(replicas, WIDTH => {
            let rows = mapping.table().as_chunks::<WIDTH>().0;
            if caps.wider().is_empty() {
                keeper.keep_rows::<WIDTH, false>(rows, &names);
            } else {
                keeper.keep_rows::<WIDTH, true>(rows, &names);
            }
            return keeper.rejected;
        }, else {});
    }

    let mut own = Vec::with_capacity(mapping.width());
    for (base, row) in mapping.rows().enumerate() {
        own.clear();
        own.extend(row.iter().map(|&name| OwnName::look_up(name, &names)));
        keeper.keep(base, &own);
    }
    keeper.rejected
}

/// The place and the exclusive domain of a name whose replicas may stay. Both are in one word, so
/// that one comparison recognises [`Self::NONE`]. The domain has the upper 16 bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct OwnName(u32);

impl OwnName {
    /// An empty cell, or a name whose replicas may not stay.
    const NONE: Self = Self(u32::MAX);

    fn new(place: Place, caps: &Caps) -> Self {
        let bits = |place: Place| u32::try_from(place.index()).expect("a place has 16 bits");
        let Some(domain) = caps.exclusive().domain(place) else { return Self::NONE };
        Self(bits(domain) << 16 | bits(place))
    }

    /// One for each name of the mapping.
    fn all(own_place: &[Place], caps: &Caps) -> Vec<Self> {
        own_place.iter().map(|&place| Self::new(place, caps)).collect()
    }

    #[inline]
    fn look_up(name: MappingIndex, names: &[Self]) -> Self {
        names.get(name.index()).copied().unwrap_or(Self::NONE)
    }

    #[inline]
    const fn place(self) -> Place {
        Place::from_low_bits(self.0)
    }

    /// The first place of the domain. It is beyond all places for [`Self::NONE`].
    #[inline]
    const fn domain(self) -> usize {
        (self.0 >> 16) as usize
    }

    #[inline]
    const fn has_domain_of(self, other: Self) -> bool {
        (self.0 ^ other.0) >> 16 == 0
    }
}

/// Lets bases keep their own services.
#[derive(Debug)]
struct Keeper<'a, 'b> {
    survey: &'b mut Survey<'a>,
    caps: &'b Caps,
    replicas: usize,
    /// A base with fewer own services is not intact.
    min_kept: usize,
    /// The bases that can't keep their services.
    rejected: Vec<u32>,
    /// For each exclusive domain, the last base that had a replica there.
    last_base: Vec<usize>,
}

impl<'a, 'b> Keeper<'a, 'b> {
    fn new(survey: &'b mut Survey<'a>, caps: &'b Caps, replicas: usize, min_kept: usize) -> Self {
        let last_base = vec![usize::MAX; caps.places()];
        Self { survey, caps, replicas, min_kept, rejected: Vec::new(), last_base }
    }

    /// Does the same as `keep` for a whole table, in which each row has as many cells as the wanted
    /// number of replicas. `HAS_WIDER` tells whether there is more than one tier of caps.
    #[inline(never)]
    fn keep_rows<const WIDTH: usize, const HAS_WIDER: bool>(
        &mut self,
        table: &[[MappingIndex; WIDTH]],
        names: &[OwnName],
    ) {
        let Survey { bases, short, loads, .. } = &mut *self.survey;
        let max_lacking = WIDTH - self.min_kept;
        let wider = self.caps.wider();
        let loads = &mut loads[..];
        let rows = bases.rows.as_chunks_mut::<WIDTH>().0;
        for (base, (row_before, row)) in table.iter().zip(rows).enumerate() {
            let own = map_row(row_before, OwnName::NONE, |name| OwnName::look_up(name, names));
            let places = map_row(&own, Place::NONE, OwnName::place);
            let lacking = own.iter().filter(|name| **name == OwnName::NONE).count();
            let is_intact = lacking <= max_lacking
                && are_apart(&own)
                && (!HAS_WIDER || keep_caps(&places, wider));
            if !is_intact {
                self.rejected.push(number_of(base));
                continue;
            }

            *row = places;
            for place in *row {
                // An empty cell is beyond the end of the loads.
                if let Some(load) = loads.get_mut(place.index()) {
                    *load += 1;
                }
            }
            if lacking > 0 {
                let lacking = u16::try_from(lacking).expect("at most the replicas");
                short.push(Short { base: number_of(base), lacking });
            }
        }
    }

    /// Lets a base keep its services, if possible. `own` has an entry for each name in its row.
    fn keep(&mut self, base: usize, own: &[OwnName]) {
        let Survey { bases, short, loads, .. } = &mut *self.survey;
        let kept = own.iter().filter(|name| **name != OwnName::NONE).count();
        let row = bases.row_mut(base);
        for (cell, name) in row.iter_mut().zip(own) {
            *cell = name.place();
        }

        let is_intact = kept >= self.min_kept
            && own.len() <= self.replicas
            && claim_domains(&mut self.last_base, base, own)
            && keep_caps(row, self.caps.wider())
            && has_no_excess(row, self.caps);
        if !is_intact {
            row.fill(Place::NONE);
            self.rejected.push(number_of(base));
            return;
        }

        for place in row.iter().filter(|place| place.is_some()) {
            loads[place.index()] += 1;
        }
        if kept < self.replicas {
            let lacking = u16::try_from(self.replicas - kept).expect("at most the replicas");
            short.push(Short { base: number_of(base), lacking });
        }
    }
}

#[inline]
fn has_no_excess(row: &[Place], caps: &Caps) -> bool {
    let is_free = |cell: usize| caps.adds_no_excess(&row[..cell], Place::NONE, row[cell]);
    caps.prices.is_empty() || (0..row.len()).all(is_free)
}

fn number_of(base: usize) -> u32 {
    u32::try_from(base).expect("at most 65,536 bases")
}

/// Marks the exclusive domain of each service with its base. Returns false if two services are in
/// the same domain. Unlike [`are_apart`], this isn't quadratic in the replicas.
#[inline]
fn claim_domains(last_base: &mut [usize], base: usize, own: &[OwnName]) -> bool {
    for name in own {
        let Some(last) = last_base.get_mut(name.domain()) else { continue };
        if *last == base {
            return false;
        }
        *last = base;
    }
    true
}

/// Whether no two services are in the same exclusive domain.
#[inline]
fn are_apart(own: &[OwnName]) -> bool {
    // The first test is faster, but also fails for two names that are `NONE`. The second one is
    // exact.
    all_pairs(own, |name, other| !name.has_domain_of(other))
        || all_pairs(own, |name, other| !name.has_domain_of(other) || name == OwnName::NONE)
}

/// Whether a test holds for all pairs. It nearly always does, so the loop has no branch.
#[inline]
fn all_pairs(own: &[OwnName], holds: impl Fn(OwnName, OwnName) -> bool) -> bool {
    let mut holds_for_all = true;
    for (cell, name) in own.iter().enumerate() {
        for earlier in &own[..cell] {
            holds_for_all &= holds(*name, *earlier);
        }
    }
    holds_for_all
}

/// Whether these places keep the caps of all wider tiers.
#[inline]
fn keep_caps(places: &[Place], tiers: &[Tier]) -> bool {
    // Wider caps are at least 2, so the first two replicas can't exceed one.
    tiers.iter().all(|tier| (2..places.len()).all(|cell| has_room(tier, places, cell)))
}

/// Whether the places before a cell leave room for it under the cap of a tier.
#[inline]
fn has_room(tier: &Tier, places: &[Place], cell: usize) -> bool {
    let domain = tier.domain(places[cell]);
    let earlier = places[..cell].iter().filter(|&&other| tier.domain(other) == domain);
    // Empty cells are in no domain, so they don't count as neighbours of each other.
    let neighbours = if domain.is_some() { earlier.count() } else { 0 };
    neighbours < tier.cap(places[cell])
}
