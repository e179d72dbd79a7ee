//! The intact bases: nothing is wrong with them, except that they may lack replicas. Nearly all
//! bases are intact, so the time of a survey depends on this code.

use super::Survey;
use crate::mapping::{PrefixMapping, by_width, map_row};
use crate::planner::caps::{Caps, Tier};
use crate::util::{Lists, MappingIndex, Place};

/// Lets each base keep all its own services, if it has at least `least` of them and they keep the
/// rules.
///
/// `place` has the place of each name whose replicas may stay, and none for other names. Bases with
/// fewer than `replicas` become short. Returns the bases that can't keep their services.
pub(super) fn keep_intact(
    survey: &mut Survey<'_>,
    mapping: &PrefixMapping,
    place: &[Place],
    caps: &Caps,
    replicas: usize,
    least: usize,
) -> Vec<u32> {
    let names: Vec<_> = place.iter().map(|&place| OwnName::new(place, caps)).collect();
    let widths = [mapping.width(), survey.bases.width];
    let mut keeper = Keeper::new(survey, caps, replicas, least);
    // The usual table gets a loop whose width is a constant, which the compiler unrolls.
    if widths == [replicas; 2] {
        by_width!(replicas, WIDTH => {
            let rows = mapping.table().as_chunks::<WIDTH>().0;
            if caps.wider().is_empty() {
                keeper.keep_rows::<WIDTH, false>(rows, &names);
            } else {
                keeper.keep_rows::<WIDTH, true>(rows, &names);
            }
            return keeper.others;
        }, else {});
    }
    let mut own = Vec::with_capacity(mapping.width());
    for (base, row) in mapping.rows().enumerate() {
        own.clear();
        own.extend(row.iter().map(|&name| OwnName::look_up(name, &names)));
        keeper.keep(base, &own);
    }
    keeper.others
}

/// The results of [`keep_intact`] for bases that may lack replicas. Other surveys of the mapping
/// can reuse them.
#[derive(Debug)]
pub(crate) struct Intact {
    names: Vec<OwnName>,
    rows: Vec<Place>,
    loads: Vec<i64>,
    short: Vec<(u32, u16)>,
    others: Vec<u32>,
    /// The bases of each name, ascending, without repeats.
    bases: Lists<u16>,
}

impl Intact {
    /// Stores the results of a survey in which nothing is fixed.
    pub(crate) fn new(
        survey: Survey<'_>,
        mapping: &PrefixMapping,
        place: &[Place],
        caps: &Caps,
    ) -> Self {
        Self {
            bases: bases_by_name(mapping),
            names: place.iter().map(|&place| OwnName::new(place, caps)).collect(),
            rows: survey.bases.rows,
            loads: survey.loads,
            short: survey.short,
            others: survey.broken.iter().map(|broken| broken.base).collect(),
        }
    }

    /// Whether the stored survey has as many names. `place` is empty if no replica may stay.
    pub(super) const fn is_for(&self, place: &[Place]) -> bool {
        self.names.len() == place.len()
    }

    /// Like [`keep_intact`], but reuses the stored results. It looks only at bases with a name
    /// whose role differs between the two surveys. All other bases keep the same replicas as in the
    /// stored survey.
    pub(super) fn keep(
        &self,
        survey: &mut Survey<'_>,
        mapping: &PrefixMapping,
        place: &[Place],
        caps: &Caps,
        replicas: usize,
    ) -> Vec<u32> {
        let names: Vec<_> = place.iter().map(|&place| OwnName::new(place, caps)).collect();
        let others = self.names.iter().zip(&names).enumerate();
        let others = others.filter(|(_, (then, now))| then != now);
        let mut again: Vec<u16> =
            others.flat_map(|(name, _)| self.bases.get(name)).copied().collect();
        again.sort_unstable();
        again.dedup();
        let is_known =
            |base: u32| u16::try_from(base).is_ok_and(|base| again.binary_search(&base).is_err());

        survey.bases.rows.copy_from_slice(&self.rows);
        survey.loads.clone_from(&self.loads);
        survey.short = self.short.iter().copied().filter(|&(base, _)| is_known(base)).collect();
        let others = self.others.iter().copied().filter(|&base| is_known(base)).collect();
        let mut keeper = Keeper { others, ..Keeper::new(survey, caps, replicas, 0) };
        let mut own = Vec::with_capacity(mapping.width());
        for base in again.into_iter().map(usize::from) {
            keeper.forget(base);
            own.clear();
            own.extend(mapping.row(base).iter().map(|&name| OwnName::look_up(name, &names)));
            keeper.keep(base, &own);
        }
        let Keeper { survey, mut others, .. } = keeper;
        // The plan depends on this order, and has to equal the plan of a new survey.
        survey.short.sort_unstable();
        others.sort_unstable();
        others
    }
}

fn bases_by_name(mapping: &PrefixMapping) -> Lists<u16> {
    let held = (0..=u16::MAX).zip(mapping.rows()).flat_map(|(base, row)| {
        row.chunk_by(|a, b| a == b).map(move |same| (same[0].index(), base))
    });
    Lists::sorted(mapping.boxed_names().len(), held, 0)
}

/// The place and the exclusive domain of a name whose replicas may stay. Both are in one word, so
/// that one comparison recognises [`Self::NONE`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct OwnName(u32);

impl OwnName {
    /// An empty cell, or a name whose replicas may not stay.
    const NONE: Self = Self(u32::MAX);

    fn new(place: Place, caps: &Caps) -> Self {
        let bits = |place: Place| u32::try_from(place.index()).expect("a place has 16 bits");
        let domain = caps.exclusive().domain(place);
        domain.map_or(Self::NONE, |domain| Self(bits(domain) << 16 | bits(place)))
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
    least: usize,
    /// The bases that can't keep their services.
    others: Vec<u32>,
    /// For each exclusive domain, the last base that had a replica there.
    last_base: Vec<usize>,
}

impl<'a, 'b> Keeper<'a, 'b> {
    fn new(survey: &'b mut Survey<'a>, caps: &'b Caps, replicas: usize, least: usize) -> Self {
        let last_base = vec![usize::MAX; caps.places()];
        Self { survey, caps, replicas, least, others: Vec::new(), last_base }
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
        let (most, wider) = (WIDTH - self.least, self.caps.wider());
        let loads = &mut loads[..];
        let rows = bases.rows.as_chunks_mut::<WIDTH>().0;
        for (base, (names_here, row)) in table.iter().zip(rows).enumerate() {
            let own = map_row(names_here, OwnName::NONE, |name| OwnName::look_up(name, names));
            let places = map_row(&own, Place::NONE, OwnName::place);
            let lacking = own.iter().filter(|own| **own == OwnName::NONE).count();
            if lacking > most || !are_apart(&own) || HAS_WIDER && !keep_caps(&places, wider) {
                self.others.push(number_of(base));
                continue;
            }
            *row = places;
            for place in *row {
                if let Some(load) = loads.get_mut(place.index()) {
                    *load += 1;
                }
            }
            if lacking > 0 {
                let lacking = u16::try_from(lacking).expect("at most the replicas");
                short.push((number_of(base), lacking));
            }
        }
    }

    /// Removes all services of a base.
    fn forget(&mut self, base: usize) {
        let Survey { bases, loads, .. } = &mut *self.survey;
        for place in bases.row_mut(base) {
            if let Some(load) = loads.get_mut(place.index()) {
                *load -= 1;
            }
            *place = Place::NONE;
        }
    }

    /// Lets a base keep its services, if possible.
    fn keep(&mut self, base: usize, own: &[OwnName]) {
        let Survey { bases, short, loads, .. } = &mut *self.survey;
        let kept = own.iter().filter(|own| **own != OwnName::NONE).count();
        let row = bases.row_mut(base);
        for (cell, own) in row.iter_mut().zip(own) {
            *cell = own.place();
        }
        let fits = kept >= self.least && self.replicas >= own.len();
        // Unlike `are_apart`, this isn't quadratic in the replicas.
        let is_first = |own: &OwnName| {
            let last = self.last_base.get_mut(own.domain());
            last.is_none_or(|last| std::mem::replace(last, base) != base)
        };
        if !fits || !own.iter().all(is_first) || !keep_caps(row, self.caps.wider()) {
            row.fill(Place::NONE);
            return self.others.push(number_of(base));
        }
        for place in row.iter().filter(|place| place.is_some()) {
            loads[place.index()] += 1;
        }
        if let Some(lacking) = self.replicas.checked_sub(kept).filter(|&lacking| lacking > 0) {
            let lacking = u16::try_from(lacking).expect("at most the replicas");
            short.push((number_of(base), lacking));
        }
    }
}

fn number_of(base: usize) -> u32 {
    u32::try_from(base).expect("at most 65,536 bases")
}

/// Whether no two services are in the same exclusive domain.
#[inline]
fn are_apart(own: &[OwnName]) -> bool {
    // The first test is faster, but also fails for two names that are `NONE`. The second one is
    // exact.
    all_pairs(own, |one, other| !one.has_domain_of(other))
        || all_pairs(own, |one, other| !one.has_domain_of(other) || one == OwnName::NONE)
}

/// Whether a test holds for all pairs. It nearly always does, so the loop has no branch.
#[inline]
fn all_pairs(own: &[OwnName], holds: impl Fn(OwnName, OwnName) -> bool) -> bool {
    let mut all = true;
    for (at, one) in own.iter().enumerate() {
        for other in &own[..at] {
            all &= holds(*one, *other);
        }
    }
    all
}

/// Whether these places keep the caps of all wider tiers.
#[inline]
fn keep_caps(places: &[Place], tiers: &[Tier]) -> bool {
    let alike = |tier: &Tier, at: usize| {
        let domain = tier.domain(places[at]);
        let others = places[..at].iter().filter(|&&other| tier.domain(other) == domain);
        if domain.is_some() { others.count() } else { 0 }
    };
    // Wider caps are at least 2, so the first two replicas can't exceed one.
    tiers.iter().all(|tier| (2..places.len()).all(|at| alike(tier, at) < tier.cap(places[at])))
}
