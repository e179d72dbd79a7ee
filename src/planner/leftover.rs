//! Leaving replicas that stay, because the base has no room for others or moves are limited.
//!
//! A copy on a service with score 0 is still a copy, a service that is down may return, and an unknown
//! name may be the last replica. So a base keeps as many replicas as the [`survey`](super::survey)
//! counts: first those on services that are up, then those on services that are down, then unknown
//! names. Any replica with room is a right choice, since the sets of services that a base can have are
//! the independent sets of a matroid.

use super::flow::{Bases, Repair, Replicas};
use super::roles::{Counts, Role};
use super::task::Task;
use crate::mapping::{distinct, moves_to_quorum};
use crate::util::{Id, Place};

impl Task<'_> {
    /// The services of a base with a role, without repeats.
    fn ids_of(&self, base: usize, role: Role) -> impl Iterator<Item = Id> {
        let ids = distinct(self.mapping.row(base)).map(|name| self.ids.of_name(name));
        ids.filter(move |&id| self.roles.of(id) == role)
    }

    /// Adds the leaving replicas that have to stay to the wanted services of a base.
    pub(super) fn keep_leftover(&self, bases: &Bases<'_>, base: usize, wants: &mut Vec<Id>) {
        let (counts, full) = (self.counts(base), usize::from(self.replicas));
        let (least, least_up) = (counts.all.min(full), counts.least_up(full));
        wants.sort_unstable();
        wants.dedup();
        let is_chosen = |id: Id| bases.stays(base).contains(&self.ids.place(id));
        let mut leaving: Vec<_> = self.ids_of(base, Role::Leaving).collect();
        leaving.sort_by_key(|&id| (!is_chosen(id), !self.caps.is_up(id), id));
        for id in leaving {
            let up = wants.iter().filter(|&&id| self.caps.is_up(id)).count();
            let is_lacking_up = up < least_up && self.caps.is_up(id);
            let place = self.ids.place(id);
            let others = wants.iter().map(|&other| self.ids.place(other));
            let others = others.filter(|place| place.is_some());
            if (is_chosen(id) || wants.len() < least || is_lacking_up)
                && (place.is_none() || bases.lets_beside(base, &others, place, &self.caps))
            {
                wants.push(id);
            }
        }
    }

    fn counts(&self, base: usize) -> Counts {
        let mut counts = Counts::default();
        for id in distinct(self.mapping.row(base)).map(|name| self.ids.of_name(name)) {
            counts.add(self.roles.of(id), self.caps.is_up(id));
        }
        counts
    }

    /// Whether a base with fixed replicas is valid once it has `placed` others. The fixed ones can break
    /// rules themselves.
    #[inline(never)]
    fn can_be_valid(&self, base: usize, placed: usize) -> bool {
        let fixed = self.ids_of(base, Role::Fixed).map(|id| self.ids.place(id));
        let fixed: Vec<Place> = fixed.collect();
        let is_sound = |(at, &place): (usize, &Place)| {
            self.topology.index_at(place).is_some_and(|it| self.topology.at(it).is_available())
                && self.caps.lets(&fixed[..at].iter().copied(), place)
        };
        fixed.len() + placed == usize::from(self.replicas) && fixed.iter().enumerate().all(is_sound)
    }
}

impl Replicas for Task<'_> {
    fn repair(&self, bases: &Bases<'_>, base: usize, lacking: u16) -> Repair {
        let is_up = |name| usize::from(self.caps.is_up(self.ids.of_name(name)));
        let names = distinct(self.mapping.row(base));
        let (all, up) = names.fold((0, 0), |(all, up), name| (all + 1, up + is_up(name)));
        let short = |number| u16::try_from(number).expect("bases and names have 16 bits");
        let quorum =
            moves_to_quorum(all, up, self.replicas.into()).map(|it| short(it).min(lacking));
        let placed = || bases.movable(base).count() + usize::from(lacking);
        let can_be_valid = !bases.waivers.contains_key(&base)
            && (self.roles.fixed_place.is_empty() || self.can_be_valid(base, placed()));
        let (base, all, up) = (short(base), short(all), short(up));
        Repair { base, lacking, can_be_valid, all, up, quorum, newcomers: None }
    }

    fn had(&self, base: usize) -> Vec<Place> {
        let ids = distinct(self.mapping.row(base)).map(|name| self.ids.of_name(name));
        let places = ids.map(|id| self.ids.place(id));
        places.filter(|place| place.is_some()).collect()
    }

    fn staying(&self, base: usize, placed: usize, skipped: usize) -> Vec<Place> {
        let (counts, full) = (self.counts(base), usize::from(self.replicas));
        let down = counts.fixed - counts.fixed_up;
        // If possible, the base gets a quorum, even if it had none.
        let for_quorum = if 2 * down < full { down + 1 } else { 0 };
        let least_up = counts.least_up(full).max(for_quorum);
        let lacking = counts.all.min(full).saturating_sub(counts.fixed + placed);
        let lacking_up = least_up.saturating_sub(counts.fixed_up + placed);
        let mut leaving: Vec<_> = self.ids_of(base, Role::Leaving).collect();
        leaving.sort_by_key(|&id| (!self.caps.is_up(id), id));
        let are_up = leaving.partition_point(|&id| self.caps.is_up(id));
        let down = &mut leaving[are_up..];
        down.rotate_left(skipped % down.len().max(1));
        let staying = leaving.into_iter().take(lacking.max(lacking_up));
        staying.map(|id| self.ids.place(id)).filter(|place| place.is_some()).collect()
    }
}
