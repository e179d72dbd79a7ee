//! Counts invalid bases and loads, before and after a plan.
//!
//! A base needs as many moves as it lacks replicas beside those that the caps let it keep. The sets
//! of services that the caps allow form a matroid, so its replicas can be tried in any order.
//!
//! Bases that the plan doesn't change are counted once, for both mappings.

use std::collections::BTreeMap;

use super::greedy::{Caps, DomainCounts, Greedy};
use super::terms::{Counts, NameRoles, Replicas, Role, Terms};
use crate::mapping::{PrefixMapping, by_width, distinct, moves_to_quorum, replicas_to_replace};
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
    /// The number of these moves that replace replicas that are down.
    pub(super) down: usize,
}

/// The invalid bases and the loads of a mapping, or of some of its bases.
#[derive(Debug, Clone)]
pub(super) struct Census {
    pub(super) invalid: Invalid,
    /// By place.
    pub(super) loads: Vec<u64>,
}

/// The mapping before a plan and after it.
pub(super) struct Censuses {
    pub(super) before: Census,
    pub(super) after: Census,
}

/// An invalid base, with the number of moves that repair it.
#[derive(Debug, Clone, Copy)]
struct InvalidBase {
    base: u16,
    price: u16,
}

impl Terms<'_> {
    /// Counts the mapping and `result`. They differ only in bases with a flag in `changed`.
    pub(super) fn censuses(&self, result: &PrefixMapping, changed: &[bool]) -> Censuses {
        let result_names = self.name_roles(result);
        if self.may_miss_bands {
            return Censuses {
                before: self.census_with_fixed(self.mapping, &self.names),
                after: self.census_with_fixed(result, &result_names),
            };
        }

        let bases = Partition::new(changed);
        let mut before = Census { invalid: Invalid::new(), loads: vec![0; self.roles.open.len()] };
        self.add_bases(self.mapping, &self.names, &bases.unchanged, &mut before);
        let mut after = before.clone();
        self.add_bases(self.mapping, &self.names, &bases.changed, &mut before);
        self.add_bases(result, &result_names, &bases.changed, &mut after);
        Censuses { before, after }
    }

    /// The number of moves that restore the quorum of a base. `None` if it has one, or if no
    /// replica is up.
    pub(super) fn quorum_moves(&self, row: &[MappingIndex], names: &NameRoles) -> Option<usize> {
        let (replicas, up) = count_up(row, names);
        moves_to_quorum(replicas, up, self.replicas)
    }

    /// Whether a base lacks a quorum before the plan, but has a replica that is up.
    fn needs_quorum(&self, base: usize) -> bool {
        self.quorum_moves(self.mapping.row(base), &self.names).is_some()
    }

    /// Whether a base lacks a quorum before the plan, and its fixed replicas allow one.
    pub(super) fn is_restorable(&self, base: usize, counts: Counts) -> bool {
        let fixed_down = counts.fixed - counts.fixed_up;
        2 * fixed_down < self.replicas && self.needs_quorum(base)
    }

    /// Whether the fixed replicas of a base are on available services and keep the caps.
    pub(super) fn are_fixed_valid(&self, replicas: &Replicas) -> bool {
        let fixed = &replicas.fixed;
        // A replica on an unknown service is counted, but has no place.
        if fixed.len() != replicas.counts.fixed {
            return false;
        }
        fixed.iter().enumerate().all(|(index, &place)| {
            let service = self.topology.index_at(place);
            service.is_some_and(|service| self.topology.at(service).is_available())
                && self.caps.allows(&fixed[..index], place)
        })
    }

    /// Counts a mapping in which some replicas are fixed.
    fn census_with_fixed(&self, mapping: &PrefixMapping, names: &NameRoles) -> Census {
        // With these prices, the cost of a set of services is its number of moves.
        let prices = vec![0; self.roles.open.len()];
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &prices);
        let mut invalid = Invalid::new();
        let mut loads = vec![0; names.place.len()];
        let mut replicas = Replicas::default();
        for (base, row) in mapping.rows().enumerate() {
            for name in distinct(row) {
                loads[name.index()] += 1;
            }

            let is_frozen = self.roles.is_frozen(base);
            names.split(row, is_frozen, &mut replicas);
            let price = self.price_with_fixed(&mut greedy, &replicas, is_frozen);
            let is_valid = price == 0 && row.len() == self.replicas;
            if is_valid {
                continue;
            }

            let Counts { all, up, fixed, fixed_up, .. } = replicas.counts;
            let down = replicas_to_replace(all, up, fixed - fixed_up, self.replicas).min(price);
            let mut cost = RepairCost { price, quorum_moves: None, down };
            if !is_frozen
                && self.is_restorable(base, replicas.counts)
                && let Some(moves) = self.quorum_moves(row, names)
            {
                // A base that stays invalid may reach a quorum by losing extra replicas.
                let is_free = price == NEVER && 2 * replicas.counts.up > self.replicas;
                cost.quorum_moves = Some(if is_free { 0 } else { moves.min(price) });
            }
            *invalid.entry(cost).or_default() += 1;
        }
        Census { invalid, loads: self.by_place(names, loads) }
    }

    /// The number of moves that make a base valid beside its fixed replicas, or [`NEVER`].
    fn price_with_fixed(
        &self,
        greedy: &mut Greedy<'_>,
        replicas: &Replicas,
        is_frozen: bool,
    ) -> usize {
        let Replicas { own, fixed, counts, .. } = replicas;
        let to_place = if is_frozen { 0 } else { counts.lacking(self.replicas) };
        let term = greedy.min_term(own, fixed, to_place);
        if !self.are_fixed_valid(replicas) || counts.fixed + term.placed != self.replicas {
            return NEVER;
        }
        usize::try_from(term.cost).unwrap_or(NEVER)
    }

    /// Adds some bases of a mapping without fixed replicas to a census.
    fn add_bases(
        &self,
        mapping: &PrefixMapping,
        names: &NameRoles,
        bases: &[u16],
        census: &mut Census,
    ) {
        let mut counter = Counter::new(&self.caps, names, self.replicas);
        let invalid = counter.find_invalid(mapping, bases);

        // Most invalid bases have all replicas up. A list counts them faster than the map would.
        let mut by_price = vec![0; self.replicas + 1];
        let is_any_down = self.names.up.contains(&false);
        for InvalidBase { base, price } in invalid {
            let price = usize::from(price);
            let (replicas, up) =
                if is_any_down { count_up(mapping.row(base.into()), names) } else { (0, 0) };
            if up == replicas {
                by_price[price] += 1;
                continue;
            }
            let down = replicas_to_replace(replicas, up, 0, self.replicas).min(price);
            let mut cost = RepairCost { price, quorum_moves: None, down };
            // A dead base can get a replica that is up. It still doesn't count as a base whose
            // quorum is to be restored, so the mapping before the plan decides too.
            if let Some(moves) = moves_to_quorum(replicas, up, self.replicas)
                && self.needs_quorum(base.into())
            {
                cost.quorum_moves = Some(moves.min(price));
            }
            *census.invalid.entry(cost).or_default() += 1;
        }
        for (price, count) in by_price.into_iter().enumerate() {
            if count > 0 {
                let cost = RepairCost { price, quorum_moves: None, down: 0 };
                *census.invalid.entry(cost).or_default() += count;
            }
        }

        for (place, entry) in names.place.iter().zip(counter.entries) {
            // An unknown name has no place.
            if let Some(load) = census.loads.get_mut(place.index()) {
                *load += u64::from(entry.load);
            }
        }
    }
}

/// The number of replicas of a base, and of those that are up.
fn count_up(row: &[MappingIndex], names: &NameRoles) -> (usize, usize) {
    let mut replicas = 0;
    let mut up = 0;
    for name in distinct(row) {
        replicas += 1;
        // This runs for each replica, so it has no branch.
        up += usize::from(names.up[name.index()]);
    }
    (replicas, up)
}

/// The bases that a plan leaves as they are, and those that it changes. Both are ascending.
struct Partition {
    unchanged: Vec<u16>,
    changed: Vec<u16>,
}

impl Partition {
    /// `flags` tells for each base whether it changes.
    fn new(flags: &[bool]) -> Self {
        let mut unchanged = vec![0; flags.len()];
        let mut changed = vec![0; flags.len()];
        let mut num_changed = 0;
        // There is no branch on the flags, since they can't be predicted. Each base is written to
        // the end of both lists, but only one of these ends advances.
        for (index, (base, &is_changed)) in (0..=u16::MAX).zip(flags).enumerate() {
            unchanged[index - num_changed] = base;
            changed[num_changed] = base;
            num_changed += usize::from(is_changed);
        }
        unchanged.truncate(flags.len() - num_changed);
        changed.truncate(num_changed);
        Self { unchanged, changed }
    }
}

/// The load of a name, and where its replicas are.
#[derive(Debug, Clone, Copy)]
struct NameEntry {
    /// Its place if its replicas can stay, or else [`Place::NONE`].
    place: Place,
    /// Its exclusive domain if its replicas can stay, or else [`NOWHERE`].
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
    entries: Vec<NameEntry>,
}

impl<'a> Counter<'a> {
    fn new(caps: &'a Caps, names: &NameRoles, replicas: usize) -> Self {
        let nowhere = NameEntry { place: Place::NONE, domain: NOWHERE, load: 0 };
        let entry = |(&place, &role): (&Place, &Role)| match role {
            Role::Own => NameEntry { place, domain: caps.exclusive_domain(place), load: 0 },
            Role::Fixed | Role::Leaving => nowhere,
        };
        let entries = names.place.iter().zip(&names.role).map(entry).chain([nowhere]).collect();
        Self { caps, replicas, entries }
    }

    /// Adds up the loads of some bases, and returns the invalid ones.
    fn find_invalid(&mut self, mapping: &PrefixMapping, bases: &[u16]) -> Vec<InvalidBase> {
        let kept = self.count_kept(mapping, bases);
        let replicas = u16::try_from(self.replicas).expect("replicas have 16 bits");
        let priced = bases
            .iter()
            .zip(kept)
            .map(|(&base, kept)| InvalidBase { base, price: replicas.saturating_sub(kept) });

        // A base with extra replicas is invalid even if its repair takes no move.
        let is_wide = mapping.width() > self.replicas;
        let has_extra = |base: u16| is_wide && mapping.cells(base.into())[self.replicas].is_some();
        priced.filter(|&InvalidBase { base, price }| price > 0 || has_extra(base)).collect()
    }

    /// Adds up the loads of some bases. Returns for each the number of replicas that it can keep.
    #[inline]
    fn count_kept(&mut self, mapping: &PrefixMapping, bases: &[u16]) -> Vec<u16> {
        let entries = &mut self.entries[..];
        let bases = bases.iter().map(|&base| usize::from(base));
        // Wider caps need the general loop, which an impossible width selects.
        let width = if self.caps.has_wider() { usize::MAX } else { mapping.width() };
        by_width!(width, WIDTH => {
            let (rows, _) = mapping.table().as_chunks::<WIDTH>();
            bases.map(|base| count_exclusive_domains(&rows[base], entries)).collect()
        }, else {
            let mut domains = DomainCounts::new(self.caps);
            let count = |base| count_within_caps(base, mapping.row(base), entries, &mut domains);
            bases.map(count).collect()
        })
    }
}

/// Adds up the loads of a row. Returns the number of replicas that can stay within the caps.
#[inline]
fn count_within_caps(
    base: usize,
    row: &[MappingIndex],
    entries: &mut [NameEntry],
    domains: &mut DomainCounts<'_>,
) -> u16 {
    let mut kept = 0;
    for name in distinct(row) {
        let entry = &mut entries[name.index()];
        entry.load += 1;
        let is_kept = entry.place.is_some() && domains.take(base, entry.place);
        kept += u16::from(is_kept);
    }
    kept
}

/// Like [`count_within_caps`] for a short row, if only exclusive domains have a cap. The base then
/// keeps one replica in each of its domains.
#[inline]
fn count_exclusive_domains<const WIDTH: usize>(
    row: &[MappingIndex; WIDTH],
    entries: &mut [NameEntry],
) -> u16 {
    let mut domains = [NOWHERE; WIDTH];
    let mut kept = 0;
    let empty_cell = entries.len().saturating_sub(1);
    // This hot loop has no branch per cell, since which replica counts can't be predicted.
    for cell in 0..WIDTH {
        let entry = &mut entries[row[cell].index().min(empty_cell)];
        let is_new_name = cell == 0 || row[cell - 1] != row[cell];
        entry.load += u32::from(is_new_name);

        domains[cell] = entry.domain;
        let mut is_kept = entry.domain != NOWHERE;
        for &earlier in &domains[..cell] {
            is_kept &= earlier != entry.domain;
        }
        kept += u16::from(is_kept);
    }
    kept
}
