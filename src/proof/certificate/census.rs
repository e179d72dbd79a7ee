//! Counts invalid bases and loads, before and after a plan.
//!
//! A base needs as many moves as it lacks replicas beside those that the caps let it keep. The sets of
//! services that the caps allow form a matroid, so its replicas can be tried in any order.
//!
//! Bases that the plan doesn't change are counted once, for both mappings.

use std::collections::BTreeMap;

use super::greedy::{Caps, DomainCounts, Greedy};
use super::terms::{Counts, NameRoles, Replicas, Role, Terms};
use crate::mapping::{PrefixMapping, by_width, distinct, moves_to_quorum};
use crate::util::{MappingIndex, Place};

/// The number of invalid bases, by the moves that they need.
pub(super) type Invalid = BTreeMap<RepairCost, usize>;

/// The price of a base that no plan can make valid, because of held services or bases.
pub(super) const NEVER: usize = usize::MAX;

/// The moves that an invalid base needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RepairCost {
    /// The number of moves that repair it. 0 if it only has replicas that must go.
    pub(super) price: usize,
    /// The number of these moves that restore its quorum; `None` if no quorum is to be restored.
    pub(super) quorum_moves: Option<usize>,
}

/// The invalid bases and the loads of a mapping, or of some of its bases.
#[derive(Debug, Clone)]
pub(super) struct Census {
    pub(super) invalid: Invalid,
    /// By place.
    pub(super) loads: Vec<u64>,
}

impl Terms<'_> {
    /// Counts the mapping and `after`. They differ only in bases with a flag in `changed`.
    pub(super) fn censuses(&self, after: &PrefixMapping, changed: &[bool]) -> [Census; 2] {
        if self.may_miss_bands {
            return [
                self.held_census(self.mapping, &self.names),
                self.held_census(after, &self.name_roles(after)),
            ];
        }
        let [same, changed] = partition(changed);
        let mut before = Census { invalid: Invalid::new(), loads: vec![0; self.roles.open.len()] };
        self.count(self.mapping, &self.names, &same, &mut before);
        let mut now = before.clone();
        self.count(self.mapping, &self.names, &changed, &mut before);
        self.count(after, &self.name_roles(after), &changed, &mut now);
        [before, now]
    }

    /// The number of moves that restore the quorum of a base. `None` if it has one, or no replica up.
    pub(super) fn quorum_moves(&self, row: &[MappingIndex], names: &NameRoles) -> Option<usize> {
        let count =
            |(all, up), name: MappingIndex| (all + 1, up + usize::from(names.up[name.index()]));
        let (all, up) = distinct(row).fold((0, 0), count);
        moves_to_quorum(all, up, self.replicas)
    }

    /// Whether a base lacks a quorum before the plan, and its fixed replicas allow one.
    pub(super) fn is_restorable(&self, base: usize, counts: Counts) -> bool {
        2 * (counts.fixed - counts.fixed_up) < self.replicas
            && self.quorum_moves(self.mapping.row(base), &self.names).is_some()
    }

    /// Whether the fixed replicas of a base are on available services and keep the caps.
    pub(super) fn are_fixed_valid(&self, Replicas { fixed, counts, .. }: &Replicas) -> bool {
        let is_valid = |(at, &place): (usize, &Place)| {
            self.topology.index_at(place).is_some_and(|it| self.topology.at(it).is_available())
                && self.caps.allows(&fixed[..at], place)
        };
        fixed.len() == counts.fixed && fixed.iter().enumerate().all(is_valid)
    }

    /// Counts a mapping in which some replicas are fixed.
    fn held_census(&self, mapping: &PrefixMapping, names: &NameRoles) -> Census {
        // With these prices, the cost of a set of services is its number of moves.
        let prices = vec![0; self.roles.open.len()];
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &prices);
        let (mut invalid, mut replicas) = (Invalid::new(), Replicas::default());
        let mut loads = vec![0; names.place.len()];
        for (base, row) in mapping.rows().enumerate() {
            distinct(row).for_each(|name| loads[name.index()] += 1);
            let is_frozen = self.roles.is_frozen(base);
            names.split(row, is_frozen, &mut replicas);
            let price = self.held_price(&mut greedy, &replicas, is_frozen);
            if price == 0 && row.len() == self.replicas {
                continue;
            }
            let counts = replicas.counts;
            let is_restorable = !is_frozen && self.is_restorable(base, counts);
            let quorum_moves = self.quorum_moves(row, names).filter(|_| is_restorable);
            // A base that stays invalid may reach a quorum by losing extra replicas.
            let is_free = price == NEVER && 2 * counts.up > self.replicas;
            let quorum_moves = quorum_moves.map(|moves| if is_free { 0 } else { moves.min(price) });
            *invalid.entry(RepairCost { price, quorum_moves }).or_default() += 1;
        }
        Census { invalid, loads: self.by_place(names, loads) }
    }

    /// The number of moves that make a base valid beside its fixed replicas, or [`NEVER`].
    fn held_price(&self, greedy: &mut Greedy<'_>, replicas: &Replicas, is_frozen: bool) -> usize {
        let Replicas { own, fixed, counts, .. } = replicas;
        let least = greedy.least(own, fixed, counts.wanted(self.replicas, is_frozen, false));
        let is_repaired =
            self.are_fixed_valid(replicas) && counts.fixed + least.placed == self.replicas;
        usize::try_from(least.cost).ok().filter(|_| is_repaired).unwrap_or(NEVER)
    }

    /// Adds some bases of a mapping to a census.
    fn count(&self, mapping: &PrefixMapping, names: &NameRoles, bases: &[u16], sum: &mut Census) {
        let mut counter = Counter::new(&self.caps, names, self.replicas);
        let mut invalid = counter.find_invalid(mapping, bases);
        if self.names.up.contains(&false) {
            invalid.retain(|&(base, price)| {
                // A dead base can get a replica that is up. It still doesn't count as a base whose
                // quorum is to be restored.
                let lacked_quorum = |_: &usize| {
                    self.quorum_moves(self.mapping.row(base.into()), &self.names).is_some()
                };
                let quorum_moves =
                    self.quorum_moves(mapping.row(base.into()), names).filter(lacked_quorum);
                let Some(moves) = quorum_moves else { return true };
                let needs =
                    RepairCost { price: price.into(), quorum_moves: Some(moves.min(price.into())) };
                *sum.invalid.entry(needs).or_default() += 1;
                false
            });
        }
        let mut by_price = vec![0; self.replicas + 1];
        for (_, price) in invalid {
            by_price[usize::from(price)] += 1;
        }
        for (price, count) in by_price.into_iter().enumerate().filter(|(_, count)| *count > 0) {
            *sum.invalid.entry(RepairCost { price, quorum_moves: None }).or_default() += count;
        }
        for (place, entry) in names.place.iter().zip(counter.counts) {
            if let Some(load) = sum.loads.get_mut(place.index()) {
                *load += u64::from(entry.load);
            }
        }
    }
}

/// The bases without a flag, and those with one.
fn partition(flags: &[bool]) -> [Vec<u16>; 2] {
    // There is no branch on the flags, since they can't be predicted.
    let (mut without, mut with, mut count) = (vec![0; flags.len()], vec![0; flags.len()], 0);
    for (at, (base, &flag)) in (0..=u16::MAX).zip(flags).enumerate() {
        (without[at - count], with[count]) = (base, base);
        count += usize::from(flag);
    }
    without.truncate(flags.len() - count);
    with.truncate(count);
    [without, with]
}

/// The load of a name, and where its replicas are.
#[derive(Debug, Clone, Copy)]
struct NameCount {
    /// Its place and its exclusive domain, if its replicas can stay.
    own: Place,
    domain: u16,
    load: u32,
}

/// The domain of replicas that can't stay.
const NOWHERE: u16 = u16::MAX;

/// Counts the replicas of one base after another.
struct Counter<'a> {
    caps: &'a Caps,
    replicas: usize,
    /// By name. The last one is for empty cells.
    counts: Vec<NameCount>,
}

impl<'a> Counter<'a> {
    fn new(caps: &'a Caps, names: &NameRoles, replicas: usize) -> Self {
        let other = NameCount { own: Place::NONE, domain: NOWHERE, load: 0 };
        let entry = |(&own, &role): (&Place, &Role)| match role {
            Role::Own => NameCount { own, domain: caps.exclusive_domain(own), load: 0 },
            Role::Fixed | Role::Leaving => other,
        };
        let counts = names.place.iter().zip(&names.role).map(entry).chain([other]).collect();
        Self { caps, replicas, counts }
    }

    /// Adds up the loads of some bases. Returns the invalid ones, each with the number of moves that
    /// repair it.
    fn find_invalid(&mut self, mapping: &PrefixMapping, bases: &[u16]) -> Vec<(u16, u16)> {
        let (counts, numbers) = (&mut self.counts[..], bases.iter().map(|&base| usize::from(base)));
        let width = if self.caps.has_wider() { usize::MAX } else { mapping.width() };
        let kept: Vec<u16> = by_width!(width, WIDTH => {
            let rows = mapping.table().as_chunks::<WIDTH>().0;
            numbers.map(|base| count_domains(&rows[base], counts)).collect()
        }, else {
            let mut domains = DomainCounts::new(self.caps);
            numbers.map(|base| count_kept(mapping.row(base), counts, |own| domains.take(base, own))).collect()
        });
        let is_wide = mapping.width() > self.replicas;
        let has_extra = |base: u16| is_wide && mapping.cells(base.into())[self.replicas].is_some();
        let replicas = u16::try_from(self.replicas).expect("replicas have 16 bits");
        let prices =
            bases.iter().zip(kept).map(|(&base, kept)| (base, replicas.saturating_sub(kept)));
        prices.filter(|&(base, price)| price > 0 || has_extra(base)).collect()
    }
}

/// Adds up the loads of a row. Returns the number of replicas that can stay and that `take` accepts.
fn count_kept(
    row: &[MappingIndex],
    counts: &mut [NameCount],
    mut take: impl FnMut(Place) -> bool,
) -> u16 {
    let mut count = 0;
    for name in distinct(row) {
        let entry = &mut counts[name.index()];
        entry.load += 1;
        count += u16::from(entry.own.is_some() && take(entry.own));
    }
    count
}

/// Like `count_kept` for a short row, if only exclusive domains have a cap.
#[inline]
fn count_domains<const WIDTH: usize>(row: &[MappingIndex; WIDTH], counts: &mut [NameCount]) -> u16 {
    let (mut domains, mut count) = ([NOWHERE; WIDTH], 0);
    let empty_cell = counts.len().saturating_sub(1);
    for at in 0..WIDTH {
        let entry = &mut counts[row[at].index().min(empty_cell)];
        entry.load += u32::from(at == 0 || row[at - 1] != row[at]);
        domains[at] = entry.domain;
        // There is no branch per cell, since which replica counts can't be predicted.
        let mut is_kept = entry.domain != NOWHERE;
        for &other in &domains[..at] {
            is_kept &= other != entry.domain;
        }
        count += u16::from(is_kept);
    }
    count
}
