//! The decision of a group of bases at the current prices: its services, and whether it takes its
//! repair.

use super::groups::{Group, Member};
use super::prices::{Prices, REPAIR_VALUE, TIE_VALUE};
use super::signed;
use crate::planner::flow::Random;
use crate::planner::limited::draft::Draft;
use crate::util::Place;

/// After this many decisions, as many random services are compared with the cheapest ones.
const SAMPLE: usize = 4;

/// Makes the decisions of one group after another.
#[derive(Debug)]
pub(super) struct Chooser<'d> {
    draft: &'d Draft<'d>,
    pub(super) prices: Prices,
    /// The moves that count as spent, although no group has taken them. The first pass releases
    /// them gradually, or else its first groups would waste them.
    withheld_moves: i64,
    /// The services that may receive replicas.
    open: Vec<Place>,
    random: Random,
    /// The cheapest known services for an empty base. By the exchange property of matroids, no base
    /// needs other new services.
    cheapest: Vec<Place>,
    /// A buffer for [`Chooser::update_cheapest`].
    ranking: Vec<Offer>,
    /// The choices of the current base.
    offers: Offers,
    /// The best services of the current base without its repair.
    unrepaired_row: Vec<Place>,
    /// The best services of the current base with its repair.
    repaired_row: Vec<Place>,
}

impl<'d> Chooser<'d> {
    pub(super) fn new(draft: &'d Draft<'d>, mut prices: Prices, open: Vec<Place>) -> Self {
        let withheld_moves = signed(draft.moves_left);
        prices.add_moves(withheld_moves);
        Self {
            draft,
            prices,
            withheld_moves,
            open,
            random: draft.solver.random.clone(),
            cheapest: Vec::new(),
            ranking: Vec::new(),
            offers: Offers::default(),
            unrepaired_row: Vec::new(),
            repaired_row: Vec::new(),
        }
    }

    /// Lets each group decide once. Returns the number of wanted repairs that the groups take.
    pub(super) fn decide_all(&mut self, groups: &mut [Group<'_>]) -> usize {
        // In a fixed order, the groups that can give up room rarely meet those that need it.
        for index in 0..groups.len() {
            groups.swap(index, self.random.below(index + 1));
        }

        let mut repaired = 0;
        for (chunks_after, chunk) in groups.chunks_mut(SAMPLE).enumerate().rev() {
            let released = self.withheld_moves / signed(chunks_after + 1);
            self.withheld_moves -= released;
            self.prices.add_moves(-released);

            self.update_cheapest();
            for group in chunk {
                self.decide(group);
                if group.is_repaired && group.is_wanted() {
                    repaired += group.members.len();
                }
            }
        }
        repaired
    }

    /// Chooses the cheapest services again, among the former ones and a random sample.
    fn update_cheapest(&mut self) {
        let Self { draft, prices, open, random, cheapest, ranking, .. } = self;
        let offer = |place| Offer { price: prices.of_replica(place), place };
        ranking.clear();
        for _ in 0..SAMPLE {
            if let Some(&place) = open.get(random.below(open.len())) {
                ranking.push(offer(place));
            }
        }
        ranking.extend(cheapest.iter().copied().map(offer));
        ranking.sort_by_key(|offer| offer.price);

        cheapest.clear();
        for &Offer { place, .. } in &*ranking {
            let has_empty_cell = cheapest.len() < draft.solver.bases.width;
            if has_empty_cell && draft.solver.caps.allows_replacing(cheapest, Place::NONE, place) {
                cheapest.push(place);
            }
        }
    }

    /// Gives a group its best choice at the current prices, if this choice is worth the change of
    /// the penalties.
    fn decide(&mut self, group: &mut Group<'_>) {
        let member = group.members[0];
        let value = if member.is_wanted { REPAIR_VALUE } else { TIE_VALUE };
        self.list_offers(member.base.into(), &group.places);
        let Some(profit) = self.find_rows(member, value) else { return };
        group.profit = profit;

        let takes_repair = profit > 0;
        let row = if takes_repair { &self.repaired_row } else { &self.unrepaired_row };
        let count = signed(group.members.len());
        let gain = match (group.is_repaired, takes_repair) {
            (false, true) => count * value,
            (true, false) => -count * value,
            _ => 0,
        };

        // The prices rise while the bases of the group move. So the best choice for its first base
        // may be too expensive for the whole group.
        let change = RowChange { old: &group.places, new: row, own: &self.offers.own };
        let cost = change.add_to(&mut self.prices, count);
        if cost > gain {
            change.add_to(&mut self.prices, -count);
            return;
        }
        group.places.clone_from(row);
        group.is_repaired = takes_repair;
    }

    /// Lists the services that a base can choose: its own, the cheapest, and its `current` ones.
    fn list_offers(&mut self, base: usize, current: &[Place]) {
        let Offers { own, by_price } = &mut self.offers;
        own.clear();
        own.extend(self.draft.solver.bases.distinct_own(base));

        by_price.clear();
        for &place in &*own {
            by_price.push(Offer { price: self.prices.of_replica(place), place });
        }
        let move_price = self.prices.of_move();
        for &place in self.cheapest.iter().chain(current) {
            if !own.contains(&place) {
                by_price.push(Offer { price: self.prices.of_replica(place) + move_price, place });
            }
        }
        // The sort is stable, so an own service wins a tie.
        by_price.sort_by_key(|offer| offer.price);
    }

    /// Finds the best services of a base without and with its repair, which is worth `value`.
    /// Returns the profit of the repair, or `i64::MIN` if no repair is possible. `None` if the
    /// offers are too few even without the repair.
    fn find_rows(&mut self, member: Member, value: i64) -> Option<i64> {
        let Self { draft, offers, unrepaired_row, repaired_row, .. } = self;
        let unrepaired_price = match member.missing {
            Some(missing) => offers.choose(draft, member, missing, unrepaired_row)?,
            None => offers.choose_own(unrepaired_row),
        };
        let repaired_price = member.repair.and_then(|repair| {
            let missing = member.needed - repair.moves;
            offers.choose(draft, member, missing, repaired_row)
        });
        Some(repaired_price.map_or(i64::MIN, |price| value + unrepaired_price - price))
    }
}

/// A service, and the price of a replica on it.
#[derive(Debug, Clone, Copy)]
struct Offer {
    price: i64,
    place: Place,
}

/// The services that one base can choose.
#[derive(Debug, Default)]
struct Offers {
    /// The own services of the base.
    own: Vec<Place>,
    /// All its offers, ascending by price. The price of a new service includes the move.
    by_price: Vec<Offer>,
}

impl Offers {
    /// The offers of own services, ascending by price.
    fn of_own(&self) -> impl Iterator<Item = &Offer> {
        self.by_price.iter().filter(|offer| self.own.contains(&offer.place))
    }

    /// Sets `row` to the services of a base that stays as it is. Returns their price.
    fn choose_own(&self, row: &mut Vec<Place>) -> i64 {
        row.clone_from(&self.own);
        self.of_own().map(|offer| offer.price).sum()
    }

    /// Sets `row` to the cheapest movable services with which a base still needs `missing` moves.
    /// Returns their price; `None` if the offers are too few.
    fn choose(
        &self,
        draft: &Draft<'_>,
        member: Member,
        missing: u16,
        row: &mut Vec<Place>,
    ) -> Option<i64> {
        let base = usize::from(member.base);
        let kept = draft.kept(base).iter().filter(|place| place.is_some());
        let kept_count = kept.clone().count();
        // Fixed replicas have no price, but they take room in their domains.
        row.clear();
        row.extend(kept.filter(|place| !self.own.contains(place)));
        let fixed_count = row.len();

        let moves = usize::from(member.needed - missing);
        let valid_len = kept_count + moves;

        // A partly repaired base keeps replicas that break rules, and leaving ones.
        let breaking_rules = fixed_count + self.own.len() - kept_count;
        let full_len = valid_len + breaking_rules.min(missing.into());
        let leaving =
            if missing > 0 { draft.leaving_kept(base, full_len - fixed_count) } else { Vec::new() };

        let mut price = self.add_valid(draft, base, moves, valid_len, &leaving, row);
        if missing > 0 && row.len() >= valid_len {
            price += self.add_any_own(full_len, row);
        }

        let is_complete = row.len() == full_len;
        row.drain(..fixed_count);
        is_complete.then_some(price)
    }

    /// Adds the cheapest services that the caps allow, until `row` has `len` services. The base
    /// needs `moves` moves for this, and keeps the replicas `leaving`. Returns the price of the
    /// added services.
    #[inline]
    fn add_valid(
        &self,
        draft: &Draft<'_>,
        base: usize,
        moves: usize,
        len: usize,
        leaving: &[Place],
        row: &mut Vec<Place>,
    ) -> i64 {
        let caps = draft.solver.caps;
        let waiver = draft.waivers.get(base);
        let mut moves_left = draft.solver.max_moves_per_base;
        // A base without a spare move has to keep as many own services as possible. So these are
        // offered first, whatever their price.
        let preferred = if moves_left == moves { self.own.len() } else { 0 };

        let mut price = 0;
        for offer in self.of_own().take(preferred).chain(&self.by_price) {
            if row.len() == len {
                break;
            }
            let fits = match waiver {
                None => caps.allows_replacing(row, Place::NONE, offer.place),
                Some(waiver) => waiver.allows(&row.iter().copied(), offer.place, caps),
            };
            if !fits {
                continue;
            }
            if !self.own.contains(&offer.place) {
                let others = row.iter().chain(leaving).copied();
                let is_taken = !leaving.is_empty() && !caps.allows(&others, offer.place);
                if moves_left == 0 || is_taken {
                    continue;
                }
                moves_left -= 1;
            }
            row.push(offer.place);
            price += offer.price;
        }
        price
    }

    /// Adds the cheapest own services, whatever the caps say, until `row` has `len` services.
    /// Returns their price.
    fn add_any_own(&self, len: usize, row: &mut Vec<Place>) -> i64 {
        let mut price = 0;
        for offer in self.of_own() {
            if row.len() < len && !row.contains(&offer.place) {
                row.push(offer.place);
                price += offer.price;
            }
        }
        price
    }
}

/// A change of the movable services of a base.
#[derive(Debug)]
struct RowChange<'r> {
    old: &'r [Place],
    new: &'r [Place],
    /// The own services of the base. Each other service is a move.
    own: &'r [Place],
}

impl RowChange<'_> {
    /// Counts this change for `count` bases, or undoes it if `count` is negative. Returns its cost.
    fn add_to(&self, prices: &mut Prices, count: i64) -> i64 {
        let mut cost = 0;
        let mut moves = 0;
        for &place in self.old.iter().filter(|place| !self.new.contains(place)) {
            cost += prices.add_replicas(place, -count);
            if !self.own.contains(&place) {
                moves -= count;
            }
        }
        for &place in self.new.iter().filter(|place| !self.old.contains(place)) {
            cost += prices.add_replicas(place, count);
            if !self.own.contains(&place) {
                moves += count;
            }
        }
        cost + prices.add_moves(moves)
    }
}
