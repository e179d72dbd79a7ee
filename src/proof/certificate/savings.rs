//! Finds the minimum terms of nearly all bases by a sum, without a greedy choice.
//!
//! The *rate* is the cost of the most expensive service that the greedy choice takes for an empty
//! base. An *exclusive* domain can have at most one replica of a base. Such a domain *saves* the rate
//! minus the cost of its cheapest service, or 0 if this is negative.
//!
//! Suppose that a base places `n` services. No two of them are in one exclusive domain, so they cost
//! at least
//!
//! ```text
//! n * rate - the savings of all domains without a fixed replica of the base
//! ```
//!
//! If at most `n` domains save anything, a base that takes these services and fills up at the rate
//! has exactly this cost. It can fill up in two cases:
//!
//! - No other caps bind. Then at least as many domains as the base has replicas offer a service at
//!   the rate or below. Each fixed replica blocks at most one of them.
//! - Other caps bind, but only own services are cheaper than the rate, and all replicas of the base
//!   keep the caps. The rate is then the minimum cost, and [`greedy`](super::greedy) has the proof.
//!
//! The savings of a domain are the same for all bases that have no replica in it. So the minimum of
//! a base is a sum over its row.
//!
//! The greedy choice is needed for bases that neither case covers. It is also needed if a fixed
//! replica is down, since the base may then have to place more replicas than it lacks.

use super::greedy::{Caps, Greedy};
use super::terms::{NameRoles, Role};
use crate::mapping::{PrefixMapping, by_width, map_row};
use crate::util::{MappingIndex, Place};

/// The effect of a replica on the sum of its base, for one name.
#[derive(Debug, Clone, Copy)]
struct Effect {
    /// The exclusive domain of its service. Of several replicas in it, only the one with the
    /// highest `rank` counts.
    domain: u32,
    rank: i64,
    /// The change in the savings of the domain.
    saves: i64,
    /// The change in the number of domains that save anything.
    savers: i32,
    is_fixed: bool,
    /// Whether the replica is fixed and down. Its base may then have to place one more.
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
    /// The total savings for an empty base, and the number of domains that save anything.
    saved_at_first: i128,
    savers_at_first: i32,
    /// The sum of the minimum terms.
    pub(super) least: i128,
    /// The number of replicas that the bases place.
    pub(super) placed: usize,
    /// The number of fixed replicas of each name.
    pub(super) fixed: Vec<u32>,
    /// The bases that need the greedy choice.
    pub(super) others: Vec<usize>,
}

impl<'a> Savings<'a> {
    /// Returns `None` if no base can be summed this way.
    pub(super) fn new(greedy: &mut Greedy<'a>, names: &NameRoles, replicas: usize) -> Option<Self> {
        let rate = greedy.first(replicas).get(replicas.checked_sub(1)?)?.cost;
        let caps = greedy.caps;
        if caps.has_wider() && rate != greedy.min_cost() {
            return None;
        }
        let less_than_rate = |cost: i64| rate.saturating_sub(cost).max(0);
        // The savings of each domain for a base that has no replica in it.
        let mut at_first = vec![0; caps.exclusive_domains()];
        for offer in &greedy.offers {
            at_first[usize::from(caps.exclusive_domain(offer.place))] = less_than_rate(offer.cost);
        }
        let effect = |((&place, &role), &is_up): ((&Place, &Role), &bool)| {
            let is_fixed = role == Role::Fixed;
            let is_down = is_fixed && !is_up;
            if role == Role::Leaving || place.is_none() {
                return Effect { is_fixed, is_down, ..Effect::NONE };
            }
            let domain = caps.exclusive_domain(place);
            let already = at_first[usize::from(domain)];
            let more = (less_than_rate(-greedy.prices[place.index()]) - already).max(0);
            let (saves, rank) = if is_fixed { (-already, i64::MAX) } else { (more, more) };
            let change = i32::from(already + saves > 0) - i32::from(already > 0);
            Effect { domain: domain.into(), rank, saves, savers: change, is_fixed, is_down, place }
        };
        Some(Self {
            effects: names.place.iter().zip(&names.role).zip(&names.up).map(effect).collect(),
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

    /// Adds the bases of a mapping. Frozen bases are left to the greedy choice.
    pub(super) fn add_all(&mut self, mapping: &PrefixMapping, is_frozen: impl Fn(usize) -> bool) {
        by_width!(mapping.width(), WIDTH => {
            let has_wider = self.caps.has_wider();
            for (base, row) in mapping.table().as_chunks::<WIDTH>().0.iter().enumerate() {
                if is_frozen(base) || !self.add(row, has_wider) {
                    self.others.push(base);
                }
            }
        }, else {
            self.others.extend(0..mapping.num_bases());
        });
    }

    /// Adds a base if its minimum term follows from savings. Returns whether it does.
    #[inline]
    fn add<const WIDTH: usize>(&mut self, row: &[MappingIndex; WIDTH], has_wider: bool) -> bool {
        let effect =
            |name: MappingIndex| self.effects.get(name.index()).copied().unwrap_or(Effect::NONE);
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
