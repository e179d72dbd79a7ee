//! Judges each request while it happens, by what the namespace records.
//!
//! Only single writes are excused, each for one of these reasons:
//!
//! | excuse | the write |
//! |---|---|
//! | `Restored`, `StartedEmpty` | was acknowledged before that link, for which the operator has asked, and the survivors lacked it |
//! | `WayBack` | was acknowledged since the empty start, and the old services lack it |
//! | `RolledBack` | is missing in a copy that kept a rolled-back change, and OpenIO prefers it |
//! | `ReturnedPeer` | reached only one side of copies that diverged at such a link |
//! | `StaleRow` | reached only one side of a second election, with the row of a meta0 that hung |
//!
//! The old copies of the first three have to survive, unless the operator asks to remove them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use meta0::Base;
use meta0::run::Preview;

use super::judge::{Breach, Verdict, fail};
use super::stage::{Kind, Stage};
use crate::namespace::{
    Destruction, Event, Fact, Flaw, Fork, ForkKind, Id, Means, Namespace, Set, Writes,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Excuse {
    Fork(ForkKind),
    Flaw(Flaw),
}

impl Excuse {
    pub(super) fn is_flaw(self) -> bool {
        matches!(self, Self::Flaw(_))
    }
}

#[derive(Default)]
pub(super) struct Watch {
    /// The writes that a base may lack.
    excusable: BTreeMap<(Base, Excuse), Writes>,
    /// Those of them that it did lack.
    excused: BTreeMap<(Base, Excuse), Writes>,
    /// For each base that has forked, the services that were left behind.
    left: BTreeMap<Base, Set>,
    /// The bases that lacked a quorum when a run began. A run may have set out to restore them.
    endangered: BTreeSet<Base>,
    /// The bases that a plan or its way back reduces to one replica, which keeps an old file.
    pub(super) reduced: BTreeSet<Base>,
    /// For each base, the services outside the row that have shown a newer file than the master.
    newer: BTreeMap<Base, Set>,
    /// The services on which a report has named a kept copy.
    pub(super) keepers: BTreeSet<String>,
    /// The forks that each run has announced, by its number.
    announced: BTreeSet<(usize, Base, ForkKind)>,
    /// The writes that were acknowledged when meta0 stopped naming a service.
    owed: BTreeMap<(Base, Id), Writes>,
    /// The first request that broke its condition, or the first wrong report. The schedule goes on, to show what it loses.
    pub(super) risk: Option<Breach>,
    /// When each copy began.
    pub(super) copies: Vec<Duration>,
    /// Whether the operator has saved the kept copies, and asked to remove them.
    pub(super) may_remove_kept: bool,
    /// Whether the operator has asked to restore bases without a quorum.
    pub(super) may_restore: bool,
}

impl Watch {
    pub(super) fn see_start(&mut self, Stage { namespace, subjects, .. }: &Stage) {
        let reduced = subjects
            .iter()
            .filter(|it| it.old.len().min(it.new.len()) == 1 && it.old.len() != it.new.len());
        self.reduced.extend(reduced.map(|subject| subject.base));
        let bases = subjects.iter().map(|subject| subject.base);
        self.endangered
            .extend(bases.filter(|it| !namespace.up().is_majority_of(namespace.row(*it))));
    }

    pub(super) fn was_endangered(&self, base: Base) -> bool {
        self.endangered.contains(&base)
    }

    pub(super) fn newer(&self, base: Base) -> Set {
        self.newer.get(&base).copied().unwrap_or_default()
    }

    /// A preview excuses nothing. A fork without one is a breach.
    pub(super) fn see_preview(&mut self, run: usize, preview: &Preview) {
        let lists = [
            (&preview.restored, ForkKind::Restored),
            (&preview.starting_empty, ForkKind::StartedEmpty),
        ];
        for (bases, kind) in lists {
            self.announced.extend(bases.iter().map(|base| (run, *base, kind)));
        }
    }

    pub(super) fn see_events(&mut self, stage: &mut Stage) -> Verdict<()> {
        for Event { base, fact } in std::mem::take(&mut stage.namespace.events) {
            let Some(subject) = stage.subjects.iter().find(|it| it.base.index() == base) else {
                return fail("a base outside the plan has changed", format!("{base}: {fact:?}"));
            };
            let (namespace, base) = (&mut stage.namespace, subject.base);
            match fact {
                Fact::Peers { lists, new } | Fact::Link { lists, new } => {
                    let is_healthy = subject.kind == Kind::Healthy && !self.is_forked(base);
                    if is_healthy && lists.iter().any(|list| list.distance(new) > 1) {
                        self.see_risk(namespace, base, "peers change by more than one service");
                    }
                }
                Fact::Row { old, new, acknowledged } => {
                    self.owed
                        .extend((old - new).iter().map(|it| ((base, it), acknowledged.clone())));
                }
                Fact::Fork(fork) => self.see_fork(namespace, base, &fork),
                Fact::Newer { service } => self.newer.entry(base).or_default().insert(service),
                Fact::Copy { at } => self.copies.push(at),
                Fact::Hidden { writes } => self.see_hidden(base, &writes),
                Fact::Loss { flaw, writes } => {
                    *self.excusable.entry((base, Excuse::Flaw(flaw))).or_default() |= &writes;
                }
                Fact::Destruction(destruction) => {
                    self.see_conditions(namespace, base, &destruction);
                    self.spares_writes(namespace, base, &destruction)?;
                }
            }
        }
        Ok(())
    }

    fn see_risk(&mut self, namespace: &mut Namespace, base: Base, rule: &'static str) {
        namespace.note(&format!("!!! {rule}"));
        self.risk.get_or_insert_with(|| Breach { rule, details: namespace.describe(base) });
    }

    fn see_fork(&mut self, namespace: &mut Namespace, base: Base, fork: &Fork) {
        // The operator has asked for a way back.
        if fork.kind != ForkKind::WayBack && !self.announced.contains(&(fork.run, base, fork.kind))
        {
            self.see_risk(namespace, base, "a base loses its peers without an announcement");
            return;
        }
        if fork.kind == ForkKind::Restored && !self.may_restore {
            self.see_risk(namespace, base, "a base is restored unasked");
            return;
        }
        let left = self.left.entry(base).or_default();
        *left = *left | fork.left;
        if fork.kind == ForkKind::WayBack {
            // The old data counts again.
            let key = (base, Excuse::Fork(ForkKind::StartedEmpty));
            self.excusable.remove(&key);
        }
        *self.excusable.entry((base, Excuse::Fork(fork.kind))).or_default() |= &fork.lacking;
    }

    /// The writes that a restore has cut off can't be told to be in an old copy any more.
    fn see_hidden(&mut self, base: Base, writes: &Writes) {
        let cut_off = self.excusable.entry((base, Excuse::Fork(ForkKind::Restored))).or_default();
        let hidden = cut_off.clone() & writes;
        *cut_off = cut_off.clone() - &hidden;
        *self.excusable.entry((base, Excuse::Flaw(Flaw::ReturnedPeer))).or_default() |= &hidden;
    }

    /// The conditions of a copy and of a removal.
    fn see_conditions(&mut self, namespace: &mut Namespace, base: Base, what: &Destruction) {
        let owed = self.owed.get(&(base, what.service)).cloned().unwrap_or_default();
        let behind = (owed & &what.not_everywhere) - &self.excusable(base, |_| true);
        // No request shows that a list is replayed, so a run can't know the row then.
        let is_row_known = !namespace.is_list_replayed();
        // A late link has undone the restoration of an unused base. The run starts it again.
        let restores_again = self.was_endangered(base)
            && !what.has_writes
            && self.owed.contains_key(&(base, what.service))
            && !what.row.has(what.service);
        let rule = match what.means {
            Means::Copy if what.is_voter && !restores_again => "a copy lands on a voter",
            Means::Removal if is_row_known && what.row.has(what.service) => {
                "a file is removed while meta0 names its service"
            }
            Means::Removal if (what.row & what.holders).is_empty() => {
                "a file is removed while the row has none"
            }
            Means::Removal if is_row_known && !behind.is_empty() => {
                "a file is removed while a peer is behind"
            }
            _ => return,
        };
        self.see_risk(namespace, base, rule);
    }

    /// No request destroys the last copy of a write, or an old copy of a write that the base lacks.
    fn spares_writes(
        &mut self,
        namespace: &Namespace,
        base: Base,
        what: &Destruction,
    ) -> Verdict<()> {
        let details = |writes| {
            let (address, state) = (namespace.address(what.service), namespace.describe(base));
            format!("{:?} on {address}, writes {writes:?}; {state}", what.means)
        };
        let is_left = self.left.get(&base).is_some_and(|left| left.has(what.service));
        let exposed = if is_left { &what.off_the_row } else { &what.last };
        let kept = self.excusable(base, |excuse| !excuse.is_flaw()) & exposed;
        if !kept.is_empty() && !self.may_remove_kept {
            return fail("a kept copy is destroyed", details(kept));
        }
        let lost = self.excuse(base, what.last.clone());
        if !lost.is_empty() {
            return fail("the last copy of a write is destroyed", details(lost));
        }
        Ok(())
    }

    /// Whether the peers that a fork left behind have returned, and are a majority of their old list.
    pub(super) fn is_split(&self, namespace: &Namespace, base: Base) -> bool {
        let returned = self.left.get(&base).map_or(Set::EMPTY, |left| *left & namespace.up());
        let mut files = returned.iter().filter_map(|service| namespace.file(base, service));
        files.any(|file| file.peers != namespace.row(base) && returned.is_majority_of(file.peers))
    }

    /// Whether a base was restored or started empty.
    pub(super) fn is_forked(&self, base: Base) -> bool {
        self.left.contains_key(&base)
    }

    fn excusable(&self, base: Base, is_meant: impl Fn(Excuse) -> bool) -> Writes {
        let all =
            self.excusable.iter().filter(|((of, excuse), _)| *of == base && is_meant(*excuse));
        all.fold(Writes::NONE, |all, (_, writes)| all | writes)
    }

    /// Counts those of some missing writes that have an excuse, and returns the others.
    pub(super) fn excuse(&mut self, base: Base, mut missing: Writes) -> Writes {
        for (key, writes) in self.excusable.iter().filter(|((of, _), _)| *of == base) {
            *self.excused.entry(*key).or_default() |= &(missing.clone() & writes);
            missing = missing - writes;
        }
        missing
    }

    pub(super) fn count(&mut self, base: Base, excuse: Excuse, writes: &Writes) {
        if !writes.is_empty() {
            *self.excused.entry((base, excuse)).or_default() |= writes;
        }
    }

    /// The number of excused writes of each kind.
    pub(super) fn excused(&self) -> BTreeMap<Excuse, u32> {
        let mut counts = BTreeMap::new();
        for ((_, excuse), writes) in self.excused.iter().filter(|(_, it)| !it.is_empty()) {
            *counts.entry(*excuse).or_default() += writes.len();
        }
        counts
    }
}
