//! Counts invalid bases and loads, before and after a plan.
//!
//! A base needs as many moves as it lacks replicas beside those that the caps let it keep. The sets of
//! services that the caps allow form a matroid, so its replicas can be tried in any order.
//!
//! Bases that the plan doesn't change are counted once, for both mappings.

use std::collections::BTreeMap;

use super::caps::{Caps, Filling};
use super::parts::{NameParts, Part};
use super::terms::Terms;
use crate::mapping::{PrefixMapping, by_width, distinct, moves_to_quorum};
use crate::util::{Name, Place};

/// The number of invalid bases, by the moves that they need.
pub(super) type Invalid = BTreeMap<Needs, usize>;

/// The moves that an invalid base needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Needs {
    /// The number of moves that repair it. 0 if it only has replicas that must go.
    pub(super) price: usize,
    /// The number of these moves that restore its quorum, if this comes first.
    pub(super) revival: Option<usize>,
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
        let [same, changed] = divide(changed);
        let mut before = Census { invalid: Invalid::new(), loads: vec![0; self.parts.open.len()] };
        self.count(self.mapping, &self.names, &same, &mut before);
        let mut now = before.clone();
        self.count(self.mapping, &self.names, &changed, &mut before);
        self.count(after, &self.names_of(after), &changed, &mut now);
        [before, now]
    }

    /// The number of moves that restore the quorum of a base. `None` if it has one, or no replica up.
    pub(super) fn revival(&self, row: &[Name], names: &NameParts) -> Option<usize> {
        let count = |(all, up), name: Name| (all + 1, up + usize::from(names.up[name.index()]));
        let (all, up) = distinct(row).fold((0, 0), count);
        moves_to_quorum(all, up, self.replicas)
    }

    /// Adds some bases of a mapping to a census.
    fn count(&self, mapping: &PrefixMapping, names: &NameParts, bases: &[u16], sum: &mut Census) {
        let mut counter = Counter::new(&self.caps, names, self.replicas);
        let mut invalid = counter.find_invalid(mapping, bases);
        if self.names.up.contains(&false) {
            invalid.retain(|&(base, price)| {
                // A base without a replica up before the plan may have one after it. Its quorum does
                // not count here.
                let is_first =
                    |_: &usize| self.revival(self.mapping.row(base.into()), &self.names).is_some();
                let revival = self.revival(mapping.row(base.into()), names).filter(is_first);
                let Some(moves) = revival else { return true };
                let needs = Needs { price: price.into(), revival: Some(moves.min(price.into())) };
                *sum.invalid.entry(needs).or_default() += 1;
                false
            });
        }
        let mut by_price = vec![0; self.replicas + 1];
        for (_, price) in invalid {
            by_price[usize::from(price)] += 1;
        }
        for (price, count) in by_price.into_iter().enumerate().filter(|(_, count)| *count > 0) {
            *sum.invalid.entry(Needs { price, revival: None }).or_default() += count;
        }
        for (place, line) in names.place.iter().zip(counter.lines) {
            if let Some(load) = sum.loads.get_mut(place.index()) {
                *load += u64::from(line.load);
            }
        }
    }
}

/// The bases without a flag, and those with one.
fn divide(flags: &[bool]) -> [Vec<u16>; 2] {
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

/// The replicas of a name.
#[derive(Debug, Clone, Copy)]
struct Line {
    /// Its place and its exclusive domain, if they can stay.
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
    lines: Vec<Line>,
}

impl<'a> Counter<'a> {
    fn new(caps: &'a Caps, names: &NameParts, replicas: usize) -> Self {
        let other = Line { own: Place::NONE, domain: NOWHERE, load: 0 };
        let line = |(&own, &part): (&Place, &Part)| match part {
            Part::Own => Line { own, domain: caps.exclusive_domain(own), load: 0 },
            Part::Fixed | Part::Leaving => other,
        };
        let lines = names.place.iter().zip(&names.part).map(line).chain([other]).collect();
        Self { caps, replicas, lines }
    }

    /// Adds up the loads of some bases. Returns the invalid ones, each with the number of moves that
    /// repair it.
    fn find_invalid(&mut self, mapping: &PrefixMapping, bases: &[u16]) -> Vec<(u16, u16)> {
        let (lines, numbers) = (&mut self.lines[..], bases.iter().map(|&base| usize::from(base)));
        let width = if self.caps.has_wider() { usize::MAX } else { mapping.width() };
        let kept: Vec<u16> = by_width!(width, WIDTH => {
            let rows = mapping.table().as_chunks::<WIDTH>().0;
            numbers.map(|base| count_domains(&rows[base], lines)).collect()
        }, else {
            let mut filling = Filling::new(self.caps);
            numbers.map(|base| count_kept(mapping.row(base), lines, |own| filling.take(base, own))).collect()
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
fn count_kept(row: &[Name], lines: &mut [Line], mut take: impl FnMut(Place) -> bool) -> u16 {
    let mut count = 0;
    for name in distinct(row) {
        let line = &mut lines[name.index()];
        line.load += 1;
        count += u16::from(line.own.is_some() && take(line.own));
    }
    count
}

/// Like `count_kept` for a short row, if only exclusive domains have a cap.
#[inline]
fn count_domains<const WIDTH: usize>(row: &[Name; WIDTH], lines: &mut [Line]) -> u16 {
    let (mut domains, mut count) = ([NOWHERE; WIDTH], 0);
    let hole = lines.len().saturating_sub(1);
    for at in 0..WIDTH {
        let line = &mut lines[row[at].index().min(hole)];
        line.load += u32::from(at == 0 || row[at - 1] != row[at]);
        domains[at] = line.domain;
        // There is no branch per cell, since which replica counts can't be predicted.
        let mut counts = line.domain != NOWHERE;
        for &other in &domains[..at] {
            counts &= other != line.domain;
        }
        count += u16::from(counts);
    }
    count
}
