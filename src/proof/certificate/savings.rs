//! Finds the minimum terms of nearly all bases by a sum, without a greedy choice.
//!
//! The *rate* is the cost of the most expensive service that the greedy choice takes for an empty
//! base. An *exclusive* domain can have at most one replica of a base. Such a domain *saves* the
//! rate minus the cost of its cheapest service, or 0 if this is negative.
//!
//! Suppose that a base places `n` services. No two of them are in one exclusive domain, so they
//! cost at least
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
use super::roles::{NameRoles, Role};
use crate::mapping::{PrefixMapping, by_width, map_row};
use crate::util::{MappingIndex, Place};

/// The effect of a replica on the sum of its base, for one name.
#[derive(Debug, Clone, Copy)]
struct Effect {
    /// The exclusive domain of its service.
    domain: u32,
    /// Of several replicas in one domain, only the one with the highest rank counts.
    rank: i64,
    /// The change in the savings of the domain.
    savings: i64,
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
    /// The effect of an empty cell.
    const NONE: Self = Self {
        domain: NOWHERE,
        rank: 0,
        savings: 0,
        savers: 0,
        is_fixed: false,
        is_down: false,
        place: Place::NONE,
    };
}

/// The savings of the exclusive domains for a base that has no replica in them.
struct Baseline<'a> {
    caps: &'a Caps,
    prices: &'a [i64],
    rate: i64,
    /// By exclusive domain.
    savings: Vec<i64>,
}

impl<'a> Baseline<'a> {
    fn new(greedy: &Greedy<'a>, rate: i64) -> Self {
        let caps = greedy.caps;
        let mut savings = vec![0; caps.exclusive_domains()];
        // Each domain has at most one offer: its cheapest open service.
        for offer in &greedy.offers {
            savings[usize::from(caps.exclusive_domain(offer.place))] = saved(rate, offer.cost);
        }
        Self { caps, prices: greedy.prices, rate, savings }
    }

    /// How a replica changes these savings for its base.
    fn effect(&self, place: Place, role: Role, is_up: bool) -> Effect {
        let is_fixed = role == Role::Fixed;
        let is_down = is_fixed && !is_up;
        let no_change = Effect { is_fixed, is_down, ..Effect::NONE };
        if role == Role::Leaving || place.is_none() {
            return no_change;
        }

        let domain = self.caps.exclusive_domain(place);
        let before = self.savings[usize::from(domain)];
        let after = if is_fixed {
            // The base can place nothing in this domain.
            0
        } else {
            // The base takes its own service or the offer, whichever is cheaper.
            saved(self.rate, -self.prices[place.index()]).max(before)
        };
        let savings = after - before;
        let savers = match (before > 0, after > 0) {
            (false, true) => 1,
            (true, false) => -1,
            _ => 0,
        };
        // A fixed replica blocks its domain, whatever the other replicas there would save.
        let rank = if is_fixed { i64::MAX } else { savings };
        Effect { domain: domain.into(), rank, savings, savers, place, ..no_change }
    }
}

/// The amount by which a cost is below the rate, or 0.
fn saved(rate: i64, cost: i64) -> i64 {
    rate.saturating_sub(cost).max(0)
}

/// Adds up the bases whose minimum terms follow from savings.
#[derive(Debug)]
pub(super) struct Savings<'a> {
    caps: &'a Caps,
    /// By name.
    effects: Vec<Effect>,
    replicas: usize,
    rate: i64,
    /// The total savings for an empty base.
    initially_saved: i128,
    /// The number of domains that save anything for an empty base.
    initial_savers: i32,
    /// The sum of the minimum terms.
    pub(super) cost: i128,
    /// The number of replicas that the bases place.
    pub(super) placed: usize,
    /// The number of fixed replicas of each name.
    pub(super) fixed_loads: Vec<u32>,
    /// The bases that need the greedy choice.
    pub(super) skipped: Vec<usize>,
}

impl<'a> Savings<'a> {
    /// Returns `None` if no base can be summed this way.
    pub(super) fn new(greedy: &mut Greedy<'a>, names: &NameRoles, replicas: usize) -> Option<Self> {
        if greedy.caps.has_floors() {
            return None;
        }
        // There is no rate if even an empty base has no room for all its replicas.
        let last = replicas.checked_sub(1)?;
        let rate = greedy.first_offers(replicas).get(last)?.cost;
        let caps = greedy.caps;
        // If wider caps bind, only own services may be cheaper than the rate.
        if caps.has_wider() && rate != greedy.min_cost() {
            return None;
        }

        let baseline = Baseline::new(greedy, rate);
        let by_name = names.place.iter().zip(&names.role).zip(&names.up);
        let effects = by_name.map(|((&place, &role), &is_up)| baseline.effect(place, role, is_up));
        let savers = baseline.savings.iter().filter(|&&savings| savings > 0);
        Some(Self {
            caps,
            effects: effects.collect(),
            replicas,
            rate,
            initially_saved: baseline.savings.iter().map(|&savings| i128::from(savings)).sum(),
            initial_savers: i32::try_from(savers.count()).expect("domains have 16 bits"),
            cost: 0,
            placed: 0,
            fixed_loads: vec![0; names.place.len()],
            skipped: Vec::new(),
        })
    }

    /// Adds the bases of a mapping. Frozen bases are left to the greedy choice, and so are all
    /// bases of a table with an unusual width.
    pub(super) fn add_all(&mut self, mapping: &PrefixMapping, is_frozen: impl Fn(usize) -> bool) {
        by_width!(mapping.width(), WIDTH => {
            let has_wider = self.caps.has_wider();
            let (rows, _) = mapping.table().as_chunks::<WIDTH>();
            for (base, row) in rows.iter().enumerate() {
                if is_frozen(base) || !self.add(row, has_wider) {
                    self.skipped.push(base);
                }
            }
        }, else {
            self.skipped.extend(0..mapping.num_bases());
        });
    }

    /// Adds a base if its minimum term follows from savings. Returns whether it does.
    #[inline]
    fn add<const WIDTH: usize>(&mut self, row: &[MappingIndex; WIDTH], has_wider: bool) -> bool {
        let effect_of =
            |name: MappingIndex| self.effects.get(name.index()).copied().unwrap_or(Effect::NONE);
        let effects = map_row(row, Effect::NONE, effect_of);

        let mut savings = self.initially_saved;
        let mut savers = self.initial_savers;
        let mut fixed = 0;
        // This hot loop has no branch for each pair, since which replica counts can't be predicted.
        for (cell, effect) in effects.iter().enumerate() {
            let mut counts = true;
            for (rival_cell, rival) in effects.iter().enumerate() {
                // Of equal ranks, the first one counts. So a replica doesn't outrank itself.
                let is_outranked = if rival_cell < cell {
                    rival.rank >= effect.rank
                } else {
                    rival.rank > effect.rank
                };
                counts &= rival.domain != effect.domain || !is_outranked;
            }
            savings += i128::from(if counts { effect.savings } else { 0 });
            savers += if counts { effect.savers } else { 0 };
            fixed += usize::from(effect.is_fixed && !is_repeat(row, cell));
        }

        if effects.iter().any(|effect| effect.is_down) {
            return false;
        }
        let to_place = self.replicas.saturating_sub(fixed);
        // With more savers than replicas to place, the base can't collect all savings.
        if usize::try_from(savers).is_ok_and(|savers| savers > to_place) {
            return false;
        }
        if has_wider && !self.caps.keep_wider(&effects.map(|effect| effect.place)) {
            return false;
        }

        self.cost += to_place as i128 * i128::from(self.rate) - savings;
        self.placed += to_place;
        if fixed > 0 {
            for (cell, effect) in effects.iter().enumerate() {
                if effect.is_fixed && !is_repeat(row, cell) {
                    self.fixed_loads[row[cell].index()] += 1;
                }
            }
        }
        true
    }
}

/// Whether an earlier cell has the same name. A row is ascending, so it would be the previous one.
#[inline]
fn is_repeat<const WIDTH: usize>(row: &[MappingIndex; WIDTH], cell: usize) -> bool {
    cell > 0 && row[cell - 1] == row[cell]
}
