//! Selects the repairs that make the best use of the moves and of the room in the loads.
//!
//! The selection is an integer program in which only the loads and the moves connect the bases. With
//! [`Prices`] in place of their bounds, each base can decide alone. Its possible sets of services form
//! a matroid, so a greedy choice finds the cheapest set. The base takes its repair if the repair is
//! worth its price. Valid bases take part too, since they can make room.
//!
//! The bases decide in turn, and the prices follow each decision. So equally good repairs are mixed
//! in the proportion that the loads need. The result is only a proposal: no guarantee depends on it.

use std::cmp::Reverse;

use super::draft::{Draft, Repair};
use super::prices::{LITTLE, ONE, Prices};
use crate::planner::flow::Random;
use crate::util::Place;

/// Equal bases decide in groups. The moves to one service are divided among this many groups.
const GROUPS_PER_SERVICE: usize = 128;

/// The number of passes is this number divided by the square root of the number of groups. With more
/// groups, the prices get more corrections within one pass.
const EFFORT: usize = 1536;

/// The maximum number of passes.
const MAX_PASSES: usize = 64;

/// The number of decisions after which as many random services are compared with the cheapest ones.
const SAMPLE: usize = 4;

/// Repairs, the most profitable first. The first `count` of them are selected.
#[derive(Debug)]
pub(super) struct Selection {
    pub(super) repairs: Vec<Repair>,
    pub(super) count: usize,
}

/// A base that takes part.
#[derive(Debug, Clone, Copy)]
struct Member {
    base: u16,
    /// The number of moves that the base still needs; `None` if it can't move without a repair.
    missing: Option<u16>,
    /// The number of moves of its complete repair.
    needed: u16,
    repair: Option<Repair>,
    is_wanted: bool,
}

/// Interchangeable bases, and their decision.
#[derive(Debug)]
struct Group<'m> {
    members: &'m [Member],
    /// The services of the movable replicas.
    places: Vec<Place>,
    is_repaired: bool,
    is_selected: bool,
    /// The value of the repair minus its price.
    profit: i64,
}

/// Selects as many `wanted` repairs as possible, and other repairs that make room for them.
pub(super) fn select(draft: &Draft<'_>, wanted: &[Repair]) -> Selection {
    let signed = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
    let open: Vec<_> = draft.solver.caps.open().collect();
    let sizes = wanted.iter().map(|&it| draft.price(it));
    let scale =
        sizes.clone().sum::<usize>().min(draft.moves_left) + sizes.filter(|&it| it == 0).count();
    let size = 1 + scale / (GROUPS_PER_SERVICE * open.len().max(1));
    let (mut members, random) = (members(draft, wanted), draft.solver.random.clone());
    let mut groups = groups(draft, &mut members, size);
    let prices = Prices::new(&draft.loads, signed(draft.moves_left), signed(scale), signed(size));
    let (cheapest, own, offers, rows) = Default::default();
    let mut chooser = Chooser { draft, prices, open, random, cheapest, own, offers, rows };

    // Long rows make each decision slow.
    let passes =
        EFFORT.div_ceil(groups.len().isqrt().max(draft.solver.bases.width)).min(MAX_PASSES);
    let mut best = i64::MIN;
    // The first pass releases the moves gradually, or else its first groups would waste them.
    let mut withheld = signed(draft.moves_left);
    chooser.prices.add_moves(withheld);
    for pass in 0..passes {
        // In a fixed order, the groups that can give up room rarely meet those that need it.
        (0..groups.len()).for_each(|at| groups.swap(at, chooser.random.below(at + 1)));
        let mut repaired = 0;
        for (later, some) in groups.chunks_mut(SAMPLE).enumerate().rev() {
            let released = withheld / signed(later + 1);
            withheld -= released;
            chooser.prices.add_moves(-released);
            chooser.find_cheapest();
            for group in some {
                chooser.decide(group);
                let counts = group.is_repaired && group.members[0].is_wanted;
                repaired += if counts { group.members.len() } else { 0 };
            }
        }
        // Few groups can oscillate, so the last pass need not be the best.
        let score = signed(repaired) - 2 * chooser.prices.update();
        if score >= best || pass < passes / 4 {
            best = score;
            for group in &mut groups {
                group.is_selected = group.is_repaired;
            }
        }
    }
    groups.retain(|it| it.is_selected || it.members[0].is_wanted);
    groups.sort_by_key(|it| Reverse((it.is_selected, it.profit)));
    Selection {
        repairs: groups.iter().flat_map(|it| it.members).filter_map(|it| it.repair).collect(),
        count: groups.iter().filter(|it| it.is_selected).map(|it| it.members.len()).sum(),
    }
}

/// The bases that can move or be repaired.
fn members(draft: &Draft<'_>, wanted: &[Repair]) -> Vec<Member> {
    let bases = &draft.solver.bases;
    let valid = |base| Member { base, missing: Some(0), needed: 0, repair: None, is_wanted: false };
    let mut all: Vec<_> = (0..=u16::MAX).take(bases.changed.len()).map(valid).collect();
    for it in &draft.invalid {
        let missing = it.moves.map(|moves| it.needed - moves);
        all[usize::from(it.base)] = Member { missing, needed: it.needed, ..valid(it.base) };
    }
    for (repairs, is_wanted) in [(&draft.pending(|it| Some(it.needed))[..], false), (wanted, true)]
    {
        for &repair in repairs {
            let member = &mut all[usize::from(draft.base_of(repair).base)];
            (member.repair, member.is_wanted) = (Some(repair), is_wanted);
        }
    }
    all.retain(|it| it.repair.is_some() || bases.movable(it.base.into()).next().is_some());
    all
}

/// Divides the members into groups of at most `size` equal bases.
fn groups<'m>(draft: &Draft<'_>, members: &'m mut [Member], size: usize) -> Vec<Group<'m>> {
    let bases = &draft.solver.bases;
    let key =
        |it: &Member| (bases.before.names(it.base.into()), bases.row(it.base.into()), it.missing);
    if size > 1 {
        members.sort_by_key(key);
    }
    let group = |members: &'m [Member]| {
        let base = members[0].base.into();
        let places = match members[0].missing {
            Some(_) => bases.movable(base).collect(),
            None => bases.distinct_own(base).collect(),
        };
        Group { members, places, is_repaired: false, is_selected: false, profit: 0 }
    };
    let classes = members.chunk_by(|a, b| key(a) == key(b));
    classes.flat_map(|it| it.chunks(size)).map(group).collect()
}

/// Makes the decisions of one group after another.
#[derive(Debug)]
struct Chooser<'d> {
    draft: &'d Draft<'d>,
    prices: Prices,
    open: Vec<Place>,
    random: Random,
    /// The cheapest known services for an empty base. By the exchange property of matroids, no base
    /// needs other new services.
    cheapest: Vec<Place>,
    /// The own services of the current base.
    own: Vec<Place>,
    /// The services that the current base can choose, ascending by their price.
    offers: Vec<(i64, Place)>,
    /// Its best services without and with its repair.
    rows: [Vec<Place>; 2],
}

impl Chooser<'_> {
    fn find_cheapest(&mut self) {
        let Self { draft, prices, open, random, cheapest, offers, .. } = self;
        let sample = (0..SAMPLE).filter_map(|_| open.get(random.below(open.len())).copied());
        offers.clear();
        offers.extend(sample.chain(cheapest.drain(..)).map(|it| (prices.of_replica(it), it)));
        offers.sort_by_key(|it| it.0);
        for &(_, place) in &*offers {
            if cheapest.len() < draft.solver.bases.width
                && draft.solver.caps.allows_replacing(cheapest, Place::NONE, place)
            {
                cheapest.push(place);
            }
        }
    }

    /// Gives a group its best choice at the current prices, if this is worth the change of the penalties.
    fn decide(&mut self, group: &mut Group<'_>) {
        let member = group.members[0];
        self.list_offers(member.base.into(), &group.places);
        let value = if member.is_wanted { ONE } else { LITTLE };
        let without = self.choose(member, member.missing, false);
        let with =
            member.repair.and_then(|it| self.choose(member, Some(member.needed - it.moves), true));
        let Some(without) = without else { return };
        group.profit = with.map_or(i64::MIN, |with| value + without - with);
        let is_repaired = group.profit > 0;

        let Self { prices, own, rows, .. } = self;
        let (row, count) =
            (&rows[usize::from(is_repaired)], i64::try_from(group.members.len()).unwrap_or(0));
        let mut change = |count: i64| {
            let (mut cost, mut moves) = (0, 0);
            for (some, others, count) in [(&group.places, row, -count), (row, &group.places, count)]
            {
                for place in some.iter().filter(|it| !others.contains(it)) {
                    cost += prices.add_replicas(*place, count);
                    moves += if own.contains(place) { 0 } else { count };
                }
            }
            cost + prices.add_moves(moves)
        };
        if change(count) <= count * value * (i64::from(is_repaired) - i64::from(group.is_repaired))
        {
            group.places.clone_from(row);
            group.is_repaired = is_repaired;
        } else {
            change(-count);
        }
    }

    fn list_offers(&mut self, base: usize, current: &[Place]) {
        let Self { draft, prices, cheapest, own, offers, .. } = self;
        own.clear();
        own.extend(draft.solver.bases.distinct_own(base));
        offers.clear();
        offers.extend(own.iter().map(|&it| (prices.of_replica(it), it)));
        let new = cheapest.iter().chain(current).filter(|it| !own.contains(it));
        offers.extend(new.map(|&it| (prices.of_replica(it) + prices.of_move(), it)));
        offers.sort_by_key(|it| it.0);
    }

    /// Finds the cheapest services with which a base still needs `missing` moves. Returns their price.
    fn choose(&mut self, member: Member, missing: Option<u16>, is_repaired: bool) -> Option<i64> {
        let Self { draft, own, offers, rows, .. } = self;
        let (row, base) = (&mut rows[usize::from(is_repaired)], member.base.into());
        let (kept, waiver, caps) = (draft.kept(base), draft.waivers.get(&base), draft.solver.caps);
        let own_offers = offers.iter().filter(|it| own.contains(&it.1));
        let Some(missing) = missing else {
            row.clone_from(own);
            return Some(own_offers.map(|it| it.0).sum());
        };
        row.clear();
        row.extend(kept.iter().filter(|it| it.is_some() && !own.contains(it)));
        let (fixed, kept) = (row.len(), kept.iter().filter(|it| it.is_some()).count());
        let moves = usize::from(member.needed - missing);
        let (mut price, mut left) = (0, draft.solver.max_moves_per_base);
        // A base without a spare move has to keep as many own services as possible.
        let first = own_offers.clone().take(if left == moves { own.len() } else { 0 });
        for &(cost, place) in first.chain(&*offers) {
            if row.len() == kept + moves {
                break;
            }
            let fits = match waiver {
                None => caps.allows_replacing(row, Place::NONE, place),
                Some(waiver) => waiver.allows(&row.iter().copied(), place, caps),
            };
            if fits && let Some(fewer) = left.checked_sub((!own.contains(&place)).into()) {
                row.push(place);
                (price, left) = (price + cost, fewer);
            }
        }
        // A partly repaired base keeps replicas that break rules.
        let size = kept + moves + (fixed + own.len() - kept).min(missing.into());
        for &(cost, place) in own_offers.take_while(|_| missing > 0) {
            if (kept + moves..size).contains(&row.len()) && !row.contains(&place) {
                row.push(place);
                price += cost;
            }
        }
        row.drain(..fixed);
        (fixed + row.len() == size).then_some(price)
    }
}
