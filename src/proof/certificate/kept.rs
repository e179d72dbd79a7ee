//! The number of its own replicas that the caps let a base keep.
//!
//! The sets of services that the caps allow form a matroid. So the replicas can be tried in any order.

use super::caps::Caps;
use super::parts::{NameParts, Part};
use crate::util::{Name, Place};

/// Counts the replicas of one base after another.
pub(super) struct KeptReplicas<'a> {
    caps: &'a Caps,
    /// For each name whose replicas can stay, its place and its exclusive domain.
    own: Vec<Option<(Place, u16)>>,
    /// The number of bases so far.
    bases: u32,
    /// For each exclusive domain, the last base that had a replica there.
    last_base: Vec<u32>,
    kept: Vec<Place>,
}

impl<'a> KeptReplicas<'a> {
    pub(super) fn new(caps: &'a Caps, names: &NameParts) -> Self {
        let own =
            |(&place, &part)| (part == Part::Own).then(|| (place, caps.exclusive_domain(place)));
        let own = names.place.iter().zip(&names.part).map(own).collect();
        Self { caps, own, bases: 0, last_base: vec![0; caps.exclusive_domains()], kept: Vec::new() }
    }

    #[inline]
    pub(super) fn count(&mut self, row: &[Name]) -> usize {
        if self.caps.has_wider() {
            return self.count_within_all_caps(row);
        }
        self.bases += 1;
        let own = row.iter().filter_map(|name| *self.own.get(name.index())?);
        let before = own.map(|(_, domain)| {
            std::mem::replace(&mut self.last_base[usize::from(domain)], self.bases)
        });
        before.filter(|&base| base != self.bases).count()
    }

    fn count_within_all_caps(&mut self, row: &[Name]) -> usize {
        self.kept.clear();
        for (place, _) in row.iter().filter_map(|name| *self.own.get(name.index())?) {
            if self.caps.let_in(&self.kept, place) {
                self.kept.push(place);
            }
        }
        self.kept.len()
    }
}
