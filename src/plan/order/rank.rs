//! What each change does for its base, and which changes of the base have to precede it.
//!
//! The first changes of a base are *fixed* in their order: those up to the last one that adds or
//! removes a replica, or replaces one that is down. The exchanges after them are *free* if no domain is
//! both entered and left. Each domain then has a number of replicas between those at both ends, in any
//! order. So the exchange that does most for the base comes first, and any other can come forward.

use std::cmp::Reverse;

use super::cluster::{Cluster, Known};
use super::item::{Item, Stage, Step};
use crate::mapping::can_restore_quorum;
use crate::util::{Holder, Limit, MappingIndex};

/// The effect of a change on its base. The best sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Effect {
    step: Step,
    gain: Reverse<u8>,
    empties_service: Reverse<bool>,
    relieved_domains: Reverse<u8>,
}

/// The state of a base between two changes.
#[derive(Clone, Copy)]
struct State {
    up: usize,
    can_get_quorum: bool,
    /// The [confinement](Cluster::confinement) of the replicas that can have the data in future.
    confinement: usize,
    /// A replica that is up, if there is one.
    member: Holder,
    needs_second_domain: bool,
}

/// Ranks the changes of one base after the other.
#[derive(Debug)]
pub(super) struct Ranker<'a> {
    cluster: &'a Cluster<'a>,
    may_reorder: bool,
    /// The services of the base after the changes so far.
    row: Vec<Holder>,
    /// Its services before and after the plan. Both are empty if all are up, and only exchanged.
    start: Vec<Holder>,
    end: Vec<Holder>,
    /// The services that the base names a second time. Their removal takes no replica away.
    repeats: Vec<Holder>,
    /// Whether any change is tied.
    pub(super) has_ties: bool,
}

impl<'a> Ranker<'a> {
    pub(super) fn new(cluster: &'a Cluster<'a>) -> Self {
        let (row, start, end, repeats) = Default::default();
        Self { cluster, may_reorder: true, row, start, end, repeats, has_ties: false }
    }

    /// A ranker for which all changes are fixed.
    pub(super) const fn keeping_order(mut self) -> Self {
        self.may_reorder = false;
        self
    }

    /// Puts the changes of a base in their best order, and ranks them.
    #[inline]
    pub(super) fn rank(&mut self, items: &mut [Item]) {
        if self.cluster.known == Known::OnlyDrains && self.rank_drains(items) {
            number(items, 0);
        } else {
            self.rank_any(items);
        }
    }

    /// Ranks a base that is valid but for its drained replicas, whose changes come first. Returns false if
    /// it is in one domain.
    #[inline]
    fn rank_drains(&self, items: &mut [Item]) -> bool {
        let cluster = self.cluster;
        let drains = items.iter().take_while(|item| !cluster.is_available(item.from)).count();
        if drains == 0 {
            return true;
        }
        let confinement = cluster.confinement(cluster.row(items[0].base));
        if confinement > 0 && cluster.demands_second_domain(confinement, items[0].from) {
            return false;
        }
        for item in &mut items[..drains] {
            item.step = Step::Repair;
            item.stage = Stage::new(Step::Repair, false, narrow(drains));
        }
        true
    }

    #[inline(never)]
    fn rank_any(&mut self, items: &mut [Item]) {
        let mut fixed = self.count_fixed(items);
        let stays_invalid = self.load(items);
        self.find_steps(items, fixed);
        if let Some(last_tied) = items.iter().rposition(|item| item.is_tied) {
            fixed = fixed.max(last_tied + 2);
            self.has_ties = true;
        }
        find_stages(items, stays_invalid);
        number(items, fixed);
    }

    fn count_fixed(&self, items: &[Item]) -> usize {
        let is_fixed = |item: &Item| {
            item.from.is_none() || item.to.is_none() || !self.cluster.is_up(item.from)
        };
        let fixed = items.iter().rposition(is_fixed).map_or(0, |last| last + 1);
        let are_paired = self.cluster.known != Known::Nothing;
        debug_assert!(!are_paired || self.all_commute(&items[fixed..]));
        let are_free = self.may_reorder && (are_paired || self.all_commute(&items[fixed..]));
        if are_free { fixed } else { items.len() }
    }

    /// Whether no domain and no service is entered by one of these moves, and left by another.
    fn all_commute(&self, moves: &[Item]) -> bool {
        let shared = |from: Holder, to| {
            if from.is_none() { 0 } else { self.cluster.shared_levels(from, to) }
        };
        let crosses = |enters: &Item, leaves: &Item| {
            let within = shared(enters.from, enters.to).max(shared(leaves.from, leaves.to));
            enters.to == leaves.from || shared(leaves.from, enters.to) > within
        };
        // Only an edited plan moves more replicas than a base can have.
        moves.len() <= Limit::Replicas.max()
            && !moves.iter().any(|a| moves.iter().any(|b| crosses(a, b)))
    }

    /// Reads the rows of the base. Returns whether it keeps an unavailable service.
    fn load(&mut self, items: &[Item]) -> bool {
        let Self { cluster, row, start, end, repeats, .. } = self;
        row.clear();
        repeats.clear();
        let mut previous = MappingIndex::NONE;
        let mut is_plain = items.iter().all(|item| item.from.is_some() && item.to.is_some());
        let mut stays_invalid = false;
        for &name in cluster.mapping.row(items[0].base.into()) {
            let holder = cluster.by_name[name.index()];
            let list = if name == previous { &mut *repeats } else { &mut *row };
            list.push(holder);
            previous = name;
            if !cluster.is_available(holder) {
                is_plain &= cluster.is_up(holder);
                stays_invalid |= items.iter().all(|item| item.from != holder);
            }
        }

        start.clear();
        end.clear();
        if !is_plain {
            start.extend_from_slice(row);
            end.extend_from_slice(row);
            let mut repeats = repeats.clone();
            for item in items {
                apply(end, &mut repeats, item);
            }
        }
        stays_invalid
    }

    /// Makes the changes one by one, the best first, and notes what each does.
    fn find_steps(&mut self, items: &mut [Item], fixed: usize) {
        let is_missing = self.row.is_empty();
        let is_dead = !self.start.is_empty() && self.count_up(&self.start) == 0;
        let is_resized = self.start.len() != self.end.len();
        for next in 0..items.len() {
            let mut state = self.state();
            // A missing base has no data that a loss could destroy.
            state.needs_second_domain &= !is_missing;
            let rest = &mut items[next..];
            let choices = if next < fixed {
                self.count_choices(&rest[..fixed - next], state)
            } else {
                rest.len()
            };
            let mut best = (self.effect(state, &rest[0]), 0);
            for (choice, item) in rest[..choices].iter().enumerate().skip(1) {
                best = best.min((self.effect(state, item), choice));
            }
            let (effect, choice) = best;
            if effect.step == Step::Balance && next >= fixed && !is_resized {
                return;
            }
            (0..choice).rev().for_each(|earlier| rest.swap(earlier, earlier + 1));

            let is_last = rest.len() == 1;
            let item = &mut rest[0];
            item.step = if is_dead { Step::Down { up: 0 } } else { effect.step };
            item.gain = effect.gain.0;
            if is_last {
                return;
            }
            let has_quorum = 2 * state.up > self.row.len();
            apply(&mut self.row, &mut self.repeats, item);
            // A dead base with some empty replicas would look as if they could restore it. And a run changes a
            // base with a quorum only if the plan removes all its peers that are down.
            item.is_tied = !self.start.is_empty()
                && (is_dead
                    || (has_quorum && self.lasting().count() < self.row.len())
                    || (is_resized && self.is_weaker_than_both_ends()));
        }
    }

    /// The number of the first of some fixed changes that may come next. They are in the order that keeps
    /// the base strongest, and only a second domain matters more. No change passes one that replaces a
    /// service which is down.
    fn count_choices(&self, fixed: &[Item], state: State) -> usize {
        if fixed.len() == 1 || !self.may_reorder || !state.needs_second_domain {
            return 1;
        }
        let replaces_down = |item: &Item| item.from.is_some() && !self.cluster.is_up(item.from);
        let is_alike =
            |item: &&Item| item.to.is_some() && replaces_down(item) == replaces_down(&fixed[0]);
        let alike = &fixed[..fixed.iter().take_while(is_alike).count()];
        let gains = |item: &Item| self.gain(state, item) > 0;
        if alike.iter().any(gains) && self.all_commute(alike) { alike.len() } else { 1 }
    }

    #[inline]
    fn state(&self) -> State {
        let Self { cluster, row, end, .. } = self;
        let (up, member, confinement) = if self.start.is_empty() {
            (row.len(), row.first(), cluster.confinement(row.iter().copied()))
        } else {
            let member = row.iter().find(|&&holder| cluster.is_up(holder));
            (self.count_up(row), member, cluster.confinement(self.lasting()))
        };
        let demands =
            |&member| confinement > 0 && cluster.demands_second_domain(confinement, member);
        State {
            up,
            can_get_quorum: can_restore_quorum(row.len(), up) && 2 * self.count_up(end) > end.len(),
            confinement,
            member: member.copied().unwrap_or(Holder::NONE),
            needs_second_domain: member.is_some_and(demands),
        }
    }

    fn count_up(&self, row: &[Holder]) -> usize {
        row.iter().filter(|&&holder| self.cluster.is_up(holder)).count()
    }

    /// The services of the base that can have its data in future: those that are down count only if they stay.
    fn lasting(&self) -> impl Iterator<Item = Holder> {
        let is_lasting = |holder: &Holder| self.cluster.is_up(*holder) || self.end.contains(holder);
        self.row.iter().copied().filter(is_lasting)
    }

    /// What a change does if it is the next one.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call costs as much as the work")]
    fn effect(&self, state: State, item: &Item) -> Effect {
        let Item { from, to, .. } = *item;
        let leaves = from.is_some() && (self.repeats.is_empty() || !self.repeats.contains(&from));
        let empties_service = leaves && !self.cluster.is_available(from);
        let gain = self.gain(state, item);
        let mut relieved = 0;
        let step = if state.can_get_quorum {
            Step::Quorum
        } else if empties_service && !self.cluster.is_up(from) {
            Step::Down { up: narrow(state.up) }
        } else if gain > 0 {
            Step::SecondDomain(Reverse(narrow(state.confinement)))
        } else if empties_service || !leaves || to.is_none() {
            Step::Repair
        } else {
            relieved = self.cluster.relieved_domains(&self.row, from, to);
            if relieved > 0 { Step::Repair } else { Step::Balance }
        };
        let empties_service = Reverse(empties_service);
        Effect { step, gain: Reverse(gain), empties_service, relieved_domains: Reverse(relieved) }
    }

    /// See [`Item::gain`]. It is 0 unless the caps demand a second domain.
    #[inline]
    fn gain(&self, state: State, item: &Item) -> u8 {
        let replaces_only_file = state.up == 1 && item.from == state.member;
        if !state.needs_second_domain || item.to.is_none() || replaces_only_file {
            return 0;
        }
        let shared_levels = self.cluster.shared_levels(state.member, item.to);
        (1_u8 << state.confinement).saturating_sub(1 << shared_levels)
    }

    /// Whether the loss of a domain stops the base now, but neither before nor after the plan.
    fn is_weaker_than_both_ends(&self) -> bool {
        let fatal = |row: &[Holder], around| self.cluster.fatal_domains(row, around);
        self.row.iter().any(|&around| {
            let now = fatal(&self.row, around);
            now > 0 && now > fatal(&self.start, around) && now > fatal(&self.end, around)
        })
    }
}

/// Makes a change in a row without repeats. A caller can give another mapping than that of the plan,
/// so the row may lack the service that leaves.
#[inline]
fn apply(row: &mut Vec<Holder>, repeats: &mut Vec<Holder>, item: &Item) {
    let list =
        if !repeats.is_empty() && repeats.contains(&item.from) { repeats } else { &mut *row };
    if let Some(cell) = list.iter().position(|&holder| holder == item.from) {
        list.swap_remove(cell);
    }
    if item.to.is_some() {
        row.push(item.to);
    }
}

/// Gives the changes of a base their stages, which ascend.
fn find_stages(items: &mut [Item], stays_invalid: bool) {
    // A change is as urgent as the later ones that wait for it.
    for later in (1..items.len()).rev() {
        items[later - 1].step = items[later - 1].step.min(items[later].step);
    }
    for later in 1..items.len() {
        if items[later - 1].is_tied {
            items[later].step = items[later - 1].step;
        }
    }
    for of_step in items.chunk_by_mut(|a, b| a.step == b.step) {
        let moves = of_step.iter().filter(|item| item.to.is_some()).count();
        let stage = Stage::new(of_step[0].step, stays_invalid, narrow(moves));
        for item in of_step {
            item.stage = stage;
        }
    }
}

/// Numbers the changes of a base, of which the first are `fixed`.
#[inline]
fn number(items: &mut [Item], fixed: usize) {
    for position in 1..items.len() {
        let previous = items[position - 1];
        let item = &mut items[position];
        item.position = previous.position + 1;
        item.follows = if position <= fixed { item.position } else { previous.follows };
        item.layer = if item.stage == previous.stage { previous.layer + 1 } else { 0 };
    }
    if fixed > 0 {
        let last_giver = items.iter().rposition(|item| item.from.is_some()).unwrap_or(0);
        for item in &mut items[..last_giver.min(fixed)] {
            item.unlocks = true;
        }
    }
}

#[inline]
fn narrow(count: usize) -> u8 {
    u8::try_from(count).unwrap_or(u8::MAX)
}
