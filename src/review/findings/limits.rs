//! The maximum loads, disks, holds and closed services that leave too little room: for a repair, or under the default
//! caps.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use itertools::Itertools;

use super::caps::preventable_loss;
use crate::cluster::Service;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::bisect;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Limit {
    MaxLoads,
    FreeSpace,
    Holds,
    PutLocks,
    FullDisks,
}

impl Limit {
    const fn name(self) -> &'static str {
        match self {
            Self::MaxLoads => "the maximum loads",
            Self::FreeSpace => "the limits of the disks",
            Self::Holds => "the holds",
            Self::PutLocks => "the put locks",
            Self::FullDisks => "the nearly full disks",
        }
    }
}

impl Review {
    /// Gives the reason of a note to the warnings that imply it, since a short report has only these.
    pub(super) fn share_reason(&mut self, note: &Drawback) {
        let Some(reason) = note.reason() else { return };
        for warning in &mut self.drawbacks {
            if warning.reason().is_none() && warning.implies(note, &self.exposure) {
                *warning = warning.clone().because(reason);
            }
        }
    }
}

impl Case<'_> {
    /// The warning if the plan only adds missing replicas, or a part of them.
    pub(super) fn no_room(&self, review: &Review) -> Option<Drawback> {
        let shortfall = review.plan.shortfall()?;
        let bases = shortfall.without_room.iter().copied();
        let swaps = self
            .opening()
            .map(|open| Proposal::new([open], "lets the full disks swap bases, which repairs all"));
        let Some(proof) = &shortfall.unsatisfiable else {
            let warning = Drawback::about_bases(
                Concern::NoRoom,
                bases,
                "can't be repaired: closed services get no replicas",
            )?;
            let has_locks = self.topology.put_locked().next().is_some();
            let unlock = has_locks.then(|| Proposal::new([Setting::Unlock], "repairs all"));
            return Some(warning.with_proposals(swaps.into_iter().chain(unlock)));
        };
        let Some(max_load) = proof.max_load else {
            let warning = Drawback::about_bases(Concern::NoRoom, bases, "can't get all replicas");
            let text = "the plan only replaces the replicas that are down";
            return Some(
                warning
                    .unwrap_or_else(|| Drawback::new(Concern::NoRoom, text))
                    .because(proof.to_string()),
            );
        };

        let (predicate, text) = if proof.lacks_space && self.has_stated_max_loads() {
            (
                "can't be repaired under the maximum loads and the limits of the disks",
                "the maximum loads and the disks leave room only to replace the replicas that are down",
            )
        } else if proof.lacks_space {
            (
                "can't be repaired within the free space of the disks",
                "the disks have space only to replace the replicas that are down",
            )
        } else {
            (
                "can't be repaired under the maximum loads",
                "the maximum loads leave room only to replace the replicas that are down",
            )
        };
        let warning = Drawback::about_bases(Concern::NoRoom, bases, predicate);
        let warning = warning.unwrap_or_else(|| Drawback::new(Concern::NoRoom, text));
        let raise = self.has_stated_max_loads().then(|| {
            Proposal::new([Setting::MaxLoad(max_load)], "is the smallest maximum that repairs all")
        });
        Some(warning.with_proposals(swaps.into_iter().chain(raise)))
    }

    /// The worst loss that harms bases only because limits force them above the default caps. It names the fewest
    /// limits whose end gives the shares room under these caps.
    pub(super) fn limits_in_the_way(&self, review: &Review) -> Option<Drawback> {
        let limited = review.rules();
        let bare = limited.bare()?;
        let (level, cap) = limited.priced_caps().find(|&(level, cap)| cap < limited.cap(level))?;
        let (note, effect) = preventable_loss(review, bare)?;

        // A check ignores holds.
        let case = if self.wish.is_check() { self.with(&[Setting::NoHold])? } else { self.clone() };
        let bases = self.mapping.num_bases();
        let fits = |case: &Self, limits: &[Limit], max_load| {
            let mut case = case.clone();
            if limits.contains(&Limit::FreeSpace) {
                let unlimited = |service: Service| service.with_disk_limit_raised(None);
                case.topology =
                    case.topology.with_each(case.topology.by_location(), unlimited).into();
            }
            let free = case.with(&case.lifting(limits, max_load));
            free.is_some_and(|free| !free.in_force(self.options.rules).is_loosened())
        };
        // If the shares have room, only single bases lack it, and each limit may be the cause.
        let all = case.limits();
        let mut sets = all.iter().copied().powerset();
        let limits = sets
            .find(|limits| fits(&case, limits, bases as u64))
            .filter(|limits| !limits.is_empty());
        let max_load = match &limits {
            Some(limits) if limits.contains(&Limit::MaxLoads) => {
                bisect(1, bases as u64, |load| fits(&case, limits, load))
            }
            _ => bases as u64,
        };

        let limits = limits.unwrap_or(all);
        if limits.is_empty() {
            return None;
        }
        let settings =
            self.as_rebalance().into_iter().chain(case.lifting(&limits, max_load)).collect_vec();
        let names = limits.iter().map(|limit| limit.name()).join(" and ");
        let reason = format!("{names} leave too little room for the default cap {level}={cap}");
        // No setting makes a disk larger.
        let proposal =
            (!limits.contains(&Limit::FreeSpace)).then(|| Proposal::new(settings, effect));
        Some(note.because(reason).with_proposals(proposal))
    }

    fn limits(&self) -> Vec<Limit> {
        let topology = &self.topology;
        let limits = [
            (Limit::MaxLoads, self.has_stated_max_loads()),
            (Limit::FreeSpace, topology.has_disk_limit_below(u64::MAX)),
            (Limit::Holds, !self.options.hold.is_empty()),
            (Limit::PutLocks, topology.put_locked().next().is_some()),
            (
                Limit::FullDisks,
                topology.closed().any(|service| !topology.at(service).is_put_locked()),
            ),
        ];
        limits.into_iter().filter(|(_, exists)| *exists).map(|(limit, _)| limit).collect()
    }

    /// The settings that end some limits. `max_load` is high enough.
    fn lifting(&self, limits: &[Limit], max_load: u64) -> Vec<Setting> {
        let setting = |limit: &Limit| match limit {
            Limit::MaxLoads => Some(Setting::MaxLoad(max_load)),
            Limit::FreeSpace => None,
            Limit::Holds => Some(Setting::NoHold),
            Limit::PutLocks => Some(Setting::Unlock),
            Limit::FullDisks => self.opening(),
        };
        limits.iter().filter_map(setting).collect()
    }

    /// Gives the closed disks their present loads as maximums. `None` if none of them has a base.
    fn opening(&self) -> Option<Setting> {
        let max_load = |(name, load): (&str, usize)| {
            let disk = self.topology.at(self.topology.find(name)?);
            let load = NonZeroU32::new(disk.limit(load as u64).try_into().ok()?)?;
            (disk.is_closed() && !disk.is_put_locked()).then(|| (name.to_owned(), load))
        };
        let loads: BTreeMap<_, _> =
            self.mapping.count_bases_by_service().filter_map(max_load).collect();
        (!loads.is_empty()).then_some(Setting::Open(loads))
    }
}
