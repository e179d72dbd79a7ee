//! Finds the minimum terms of nearly all bases without a greedy choice, from what their own
//! services save.
//!
//! Let the *rate* be the cost of the most expensive service that the greedy choice takes for a base
//! that has no replicas yet and should have the full number. An *exclusive* domain can have at most
//! one replica of a base. Compared with the rate, it *saves* the difference to its cheapest
//! service, or nothing if that costs more. Let a base place `n` services. No two of them are in one
//! exclusive domain, so they cost at least
//!
//! ```text
//! n * rate - sum over the domains without a fixed replica of  what each saves the base
//! ```
//!
//! If at most `n` domains save anything, a base that takes these services and fills up at the rate
//! has exactly this cost. It can fill up in two cases:
//!
//! - No other caps bind. Then there are as many domains with a service at the rate or below as the
//!   base should have replicas, and each fixed replica is in at most one of them.
//! - Other caps bind, but apart from own services, nothing is cheaper than the rate, and all
//!   replicas of the base keep the caps. The rate is then the bar, for which
//!   [`greed`](super::greed) has the proof.
//!
//! If a fixed replica of a base is down, the base may have to place more replicas than it lacks, to
//! have as many up as before. These bases, and all that neither case covers, are left to greed. The
//! savings of domains are the same for all bases, except for their own services and their fixed
//! replicas. So the minimum of a base is a sum over its row.

use super::caps::Caps;
use super::greed::Greed;
use super::parts::{NameParts, Part};
use crate::mapping::{PrefixMapping, by_width, map_row};
use crate::util::{Name, Place};

/// The effect of a replica on the sum of its base, for one name.
#[derive(Debug, Clone, Copy)]
struct Effect {
    /// The exclusive domain of its service. Of several replicas in it, only the one with the
    /// highest `rank` counts.
    domain: u32,
    rank: i64,
    /// The change in what the domain saves.
    saves: i64,
    /// The change in the number of domains that save anything.
    savers: i32,
    is_fixed: bool,
    /// Whether it stays and is down, so that its base may have to place one more.
    is_down: bool,
    place: Place,
}

/// The domain of a replica that is in none.
const NOWHERE: u32 = u32::MAX;

impl Effect {
    const NONE: Self = Self {
        domain: NOWHERE,
        rank: 0,
        saves: 0,
        savers: 0,
        is_fixed: false,
        is_down: false,
        place: Place::NONE,
    };
}

/// Adds up the bases whose minimum terms follow from savings.
#[derive(Debug)]
pub(super) struct Savings<'a> {
    caps: &'a Caps,
    /// By name.
    effects: Vec<Effect>,
    replicas: usize,
    rate: i64,
    /// What the domains save a base without replicas, and the number of domains that save anything.
    saved_at_first: i128,
    savers_at_first: i32,
    /// The sum of the minimum terms.
    pub(super) least: i128,
    /// The number of replicas that the bases place.
    pub(super) placed: usize,
    /// The number of fixed replicas of each name.
    pub(super) fixed: Vec<u32>,
    /// The bases that are left to greed.
    pub(super) others: Vec<usize>,
}

impl<'a> Savings<'a> {
    /// `None` if the rate proves nothing. Then all bases are left to greed.
    pub(super) fn new(greed: &mut Greed<'a>, names: &NameParts, replicas: usize) -> Option<Self> {
        let rate = greed.first(replicas).get(replicas.checked_sub(1)?)?.cost;
        let caps = greed.caps;
        if caps.has_wider() && rate != greed.bar() {
            return None;
        }
        let less_than_rate = |cost: i64| rate.saturating_sub(cost).max(0);
        // What each domain saves a base that has no replica in it.
        let mut at_first = vec![0; caps.exclusive_domains()];
        for offer in &greed.offers {
            at_first[usize::from(caps.exclusive_domain(offer.place))] = less_than_rate(offer.cost);
        }
        let effect = |((&place, &part), &is_up): ((&Place, &Part), &bool)| {
            let is_fixed = part == Part::Fixed;
            let is_down = is_fixed && !is_up;
            if part == Part::Leaving || place.is_none() {
                return Effect { is_fixed, is_down, ..Effect::NONE };
            }
            let domain = caps.exclusive_domain(place);
            let already = at_first[usize::from(domain)];
            let more = (less_than_rate(-greed.prices[place.index()]) - already).max(0);
            let (saves, rank) = if is_fixed { (-already, i64::MAX) } else { (more, more) };
            let change = i32::from(already + saves > 0) - i32::from(already > 0);
            Effect { domain: domain.into(), rank, saves, savers: change, is_fixed, is_down, place }
        };
        Some(Self {
            effects: names.place.iter().zip(&names.part).zip(&names.up).map(effect).collect(),
            fixed: vec![0; names.place.len()],
            replicas,
            rate,
            saved_at_first: at_first.iter().map(|&saved| i128::from(saved)).sum(),
            savers_at_first: at_first.iter().map(|&saved| i32::from(saved > 0)).sum(),
            least: 0,
            placed: 0,
            others: Vec::new(),
            caps,
        })
    }

    /// Adds the bases of a mapping. Those for which `is_left` is true are left to greed.
    pub(super) fn add_all(&mut self, mapping: &PrefixMapping, is_left: impl Fn(usize) -> bool) {
        by_width!(mapping.width(), WIDTH => {
            let has_wider = self.caps.has_wider();
            for (base, row) in mapping.table().as_chunks::<WIDTH>().0.iter().enumerate() {
                if is_left(base) || !self.add(row, has_wider) {
                    self.others.push(base);
                }
            }
        }, else {
            self.others.extend(0..mapping.num_bases());
        });
    }

    /// Adds a base if its minimum term follows from savings. Returns whether it does.
    #[inline]
    fn add<const WIDTH: usize>(&mut self, row: &[Name; WIDTH], has_wider: bool) -> bool {
        let effect = |name: Name| self.effects.get(name.index()).copied().unwrap_or(Effect::NONE);
        let effects = map_row(row, Effect::NONE, effect);
        let (mut saved, mut savers, mut fixed) = (self.saved_at_first, self.savers_at_first, 0);
        for (at, one) in effects.iter().enumerate() {
            // Without a branch for each pair, since which replica counts can't be predicted.
            let mut counts = true;
            for (other_at, other) in effects.iter().enumerate() {
                let is_beaten =
                    if other_at < at { other.rank >= one.rank } else { other.rank > one.rank };
                counts &= other.domain != one.domain || !is_beaten;
            }
            saved += i128::from(if counts { one.saves } else { 0 });
            savers += if counts { one.savers } else { 0 };
            fixed += usize::from(one.is_fixed && (at == 0 || row[at - 1] != row[at]));
        }
        if effects.iter().any(|effect| effect.is_down) {
            return false;
        }
        let wanted = self.replicas.saturating_sub(fixed);
        let keeps_caps = || !has_wider || self.caps.keep_wider(&effects.map(|effect| effect.place));
        if usize::try_from(savers).is_ok_and(|savers| savers > wanted) || !keeps_caps() {
            return false;
        }
        self.least += wanted as i128 * i128::from(self.rate) - saved;
        self.placed += wanted;
        if fixed > 0 {
            for (at, one) in effects.iter().enumerate() {
                if one.is_fixed && (at == 0 || row[at - 1] != row[at]) {
                    self.fixed[row[at].index()] += 1;
                }
            }
        }
        true
    }
}
