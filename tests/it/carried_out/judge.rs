//! The guarantees of a run, judged by what is on the disks and in meta0.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use meta0::{Base, Hindrance};
use serde_json::Value;

use super::stage::{Kind, Stage, Subject};
use crate::namespace::{Event, Id, Namespace, PROXIES, Reply, Request, Set, Writes};

/// A guarantee that doesn't hold.
#[derive(Debug)]
pub(super) struct Breach {
    pub(super) rule: &'static str,
    pub(super) details: String,
}

pub(super) type Verdict<T> = Result<T, Breach>;

pub(super) fn fail<T>(rule: &'static str, details: impl Display) -> Verdict<T> {
    Err(Breach { rule, details: details.to_string() })
}

/// Judges each change while it happens.
#[derive(Default)]
pub(super) struct Watch {
    /// The writes that each copy had at the last look of this run, if that look succeeded.
    looks: BTreeMap<(Base, Id), Writes>,
    /// The writes that were acknowledged when meta0 stopped naming a service.
    owed: BTreeMap<(Base, Id), Writes>,
    /// When each copy began.
    pub(super) copies: Vec<Duration>,
    /// Whether the run has been told to remove the copies that damaged bases have left.
    pub(super) may_remove_kept: bool,
}

impl Watch {
    pub(super) fn forget_looks(&mut self) {
        self.looks.clear();
    }

    pub(super) fn see_request(&mut self, stage: &mut Stage, request: Request<'_>, reply: &Reply) {
        if request.route() != "admin/get_properties" {
            return;
        }
        let namespace = &mut stage.namespace;
        let (Some(base), Some(address)) =
            (namespace.base_of(request), request.parameter("service_id"))
        else {
            return;
        };
        let service = namespace.id(&address);
        match namespace.file(base, service).filter(|_| reply.body.contains("version:")) {
            Some(file) => self.looks.insert((base, service), file.writes),
            None => self.looks.remove(&(base, service)),
        };
    }

    pub(super) fn see_events(&mut self, stage: &mut Stage) -> Verdict<()> {
        for event in std::mem::take(&mut stage.namespace.events) {
            let (Event::Peers { base, .. }
            | Event::Row { base, .. }
            | Event::Copy { base, .. }
            | Event::Removal { base, .. }) = event;
            let Some(subject) = stage.subjects.iter().find(|it| it.base.index() == base) else {
                return fail("a base outside the plan has changed", format!("{event:?}"));
            };
            let namespace = &stage.namespace;
            match event {
                Event::Peers { old, new, .. } => one_at_a_time(namespace, subject, old, new)?,
                Event::Row { old, new, .. } => {
                    let written = namespace.acknowledged(subject.base);
                    self.owed.extend((old - new).iter().map(|it| ((subject.base, it), written)));
                    one_at_a_time(namespace, subject, old, new)?;
                }
                Event::Copy { to, at, .. } => {
                    self.copies.push(at);
                    let writes = on_disks(namespace, subject.base, Set::of(to));
                    self.spares_last_copies(namespace, subject, to, writes)?;
                }
                Event::Removal { service, writes, .. } => {
                    self.spares_last_copies(namespace, subject, service, writes)?;
                    self.see_removal(namespace, subject, service)?;
                }
            }
        }
        Ok(())
    }

    fn see_removal(&self, namespace: &Namespace, subject: &Subject, service: Id) -> Verdict<()> {
        let (base, row) = (subject.base, namespace.row(subject.base));
        let details = || format!("{}; {}", namespace.address(service), namespace.describe(base));
        if row.has(service) {
            return fail("a file is removed while meta0 names its service", details());
        }
        // A copy that meta0 has never named has no write of its own.
        let owed = self.owed.get(&(base, service)).copied();
        let Some(owed) = owed.or(subject.old.has(service).then_some(subject.surviving)) else {
            return Ok(());
        };
        let is_excused = subject.may_lose_writes() || subject.is_damaged_by_openio(namespace);
        let owed = match subject.kind {
            _ if is_excused => 0,
            // Its survivor can lack later writes, which only the kept copies have.
            Kind::Restored => owed & subject.written,
            _ => owed,
        };
        for peer in row.iter() {
            match self.looks.get(&(base, peer)) {
                None => return fail("a file is removed while a peer is not seen", details()),
                Some(seen) if owed & !seen != 0 => {
                    return fail("a file is removed while a peer is behind", details());
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// A file that is removed or overwritten has no acknowledged write that all other files lack.
    fn spares_last_copies(
        &self,
        namespace: &Namespace,
        subject: &Subject,
        service: Id,
        writes: Writes,
    ) -> Verdict<()> {
        if self.may_remove_kept && subject.may_keep_copies() {
            return Ok(());
        }
        let base = subject.base;
        let others = on_disks(namespace, base, namespace.holders(base) - Set::of(service));
        let is_unseen = namespace.has_leftover_change(base) && namespace.has_twins(base);
        if writes & namespace.acknowledged(base) & !others != 0 && !is_unseen {
            let details = format!("{}; {}", namespace.address(service), namespace.describe(base));
            return fail("the last copy of a write is destroyed", details);
        }
        Ok(())
    }
}

fn one_at_a_time(namespace: &Namespace, subject: &Subject, old: Set, new: Set) -> Verdict<()> {
    if subject.kind == Kind::Healthy && ((old - new) | (new - old)).len() > 1 {
        let [old, new] = [old, new].map(|peers| namespace.addresses(peers));
        let details = format!("{}: from {old} to {new}", subject.base);
        return fail("peers change by more than one service", details);
    }
    Ok(())
}

impl Subject {
    /// The two exceptions: these bases continue without some writes, and keep their old copies.
    pub(super) fn may_lose_writes(&self) -> bool {
        matches!(self.kind, Kind::WithoutQuorum | Kind::Dead)
    }

    /// Whether a rollback or a late copy has damaged the base: the manual names both limits. With four
    /// replicas or more, a rollback can do that without a plan.
    fn is_damaged_by_openio(&self, namespace: &Namespace) -> bool {
        namespace.is_overwritten_late(self.base)
            || namespace.has_leftover_change(self.base)
                && (namespace.has_twins(self.base) || self.old.len().max(self.new.len()) > 3)
    }

    fn moves(&self) -> usize {
        (self.old - self.new).len().max((self.new - self.old).len())
    }

    /// Whether a run can't know that the copies outside the row have no writes of their own.
    fn may_keep_copies(&self) -> bool {
        self.may_lose_writes()
            || self.kind == Kind::Restored
            || self.kind == Kind::Halfway && self.moves() > 1
    }

    /// The writes that the final peers must have.
    fn required(&self, namespace: &Namespace, way: Way) -> Writes {
        let all = namespace.acknowledged(self.base);
        match self.kind {
            Kind::WithoutQuorum => self.surviving | all & !self.written,
            // A peer that returns during the link can take writes that only kept copies have.
            Kind::Restored => self.written,
            Kind::Dead if way.ends_back => self.written,
            Kind::Dead if way.is_straight => all & !self.written,
            Kind::Dead => 0,
            _ => all,
        }
    }
}

/// Where the runs of a schedule have gone.
#[derive(Debug, Clone, Copy)]
pub(super) struct Way {
    pub(super) ends_back: bool,
    /// Whether no run went back, and no dead service returned before the plan was done.
    pub(super) is_straight: bool,
    pub(super) removes_kept: bool,
}

/// The writes that any of some services has.
fn on_disks(namespace: &Namespace, base: Base, services: Set) -> Writes {
    let files = services.iter().filter_map(|service| namespace.file(base, service));
    files.fold(0, |all, file| all | file.writes)
}

/// The services whose copies the peers of a base name as kept.
fn named_as_kept(namespace: &Namespace, base: Base) -> Set {
    let files = namespace.row(base).iter().filter_map(|peer| namespace.file(base, peer));
    let kept = files.flat_map(|file| &file.keys).filter(|(key, _)| key == "sys.meta0.kept");
    let names: Vec<_> = kept.flat_map(|(_, names)| names.split(',')).collect();
    namespace.holders(base).iter().filter(|it| names.contains(&namespace.address(*it))).collect()
}

/// Judges a base that an undisturbed run reports as stuck. Only a damaged base has a reason.
pub(super) fn stuck(
    namespace: &Namespace,
    subject: &Subject,
    reason: &Hindrance,
    way: Way,
) -> Verdict<()> {
    let Subject { base, kind, old, new, .. } = *subject;
    let survivors = (old & namespace.up()).len();
    let is_justified = match reason {
        Hindrance::Kept { .. } => subject.may_keep_copies() && !way.removes_kept,
        Hindrance::LastReplica => kind == Kind::Missing && !namespace.row(base).is_empty(),
        Hindrance::Failed { .. } => subject.is_damaged_by_openio(namespace),
        Hindrance::Returned => kind == Kind::Dead && survivors > 0,
        Hindrance::NoOldCopy => kind == Kind::Dead && subject.written == 0,
        // One copy more makes no majority, or the plan drops the survivors.
        Hindrance::NoQuorum => {
            2 * (survivors + (new - old).len().min(1)) <= old.len()
                || kind == Kind::WithoutQuorum && (old & new & namespace.up()).is_empty()
        }
        _ => false,
    };
    let state = namespace.describe(base);
    if !is_justified {
        return fail("a base is stuck in an undisturbed run", format!("{reason:?}; {state}"));
    }
    let written = if kind == Kind::WithoutQuorum { subject.surviving } else { subject.written };
    if written & !on_disks(namespace, base, namespace.holders(base)) != 0
        && !namespace.is_overwritten_late(base)
    {
        return fail("a stuck base has lost acknowledged writes", state);
    }
    Ok(())
}

/// Judges a base after a complete run.
pub(super) fn finished(namespace: &mut Namespace, subject: &Subject, way: Way) -> Verdict<()> {
    let base = subject.base;
    let state = namespace.describe(base);
    let planned = if way.ends_back { subject.old } else { subject.new };
    if namespace.row(base) != planned {
        return fail("meta0 doesn't have the planned row", state);
    }
    if planned.is_empty() || subject.is_damaged_by_openio(namespace) {
        return Ok(());
    }
    let (up, required) = (planned & namespace.up(), subject.required(namespace, way));
    if required & !on_disks(namespace, base, planned) != 0 {
        return fail("acknowledged writes are lost", state);
    }
    // This can't hold for a base without a quorum. A peer that returns invites the former ones,
    // with or without a run, and they fetch the new file.
    if subject.kind == Kind::Dead
        && !way.removes_kept
        && subject.written & !on_disks(namespace, base, namespace.holders(base)) != 0
    {
        return fail("the old copies of a damaged base are gone", state);
    }
    for file in up.iter().filter_map(|service| namespace.file(base, service)) {
        // A base that was never replicated stores no peers.
        if file.peers != planned && !file.peers.is_empty() {
            return fail("a copy doesn't have the planned peers", state);
        }
    }
    let is_restored = matches!(subject.kind, Kind::WithoutQuorum | Kind::Restored);
    let of_each_peer = if is_restored && namespace.has_twins(base) { 0 } else { required };
    works(namespace, base, up, of_each_peer)?;
    let kept = if subject.may_keep_copies() && !way.removes_kept {
        subject.old | subject.new
    } else if subject.moves() > 1 && !way.removes_kept {
        // A peer that missed two moves can return and elect services that were dropped.
        named_as_kept(namespace, base)
    } else {
        Set::EMPTY
    };
    if namespace.up() & (subject.old | subject.new) == subject.old | subject.new
        && !(namespace.holders(base) - planned - kept).is_empty()
    {
        return fail("a stray file is left", namespace.describe(base));
    }
    Ok(())
}

/// A base has one master, takes writes through each proxy, and each peer has the required writes.
fn works(namespace: &mut Namespace, base: Base, peers: Set, required: Writes) -> Verdict<()> {
    let path = format!("/v3.0/NS/admin/status?type=meta1&cid={}", base.cid());
    let reply = namespace.request(Request { proxy: 0, method: "POST", path: &path, body: "" });
    let answer: Value = serde_json::from_str(&reply.body).unwrap();
    let count = |status: u16| {
        peers
            .iter()
            .filter(|peer| answer[namespace.address(*peer)]["status"]["status"] == status)
            .count()
    };
    if (count(200), count(303)) != (1, peers.len() - 1) {
        return fail("a base doesn't have one master", namespace.describe(base));
    }
    for proxy in 0..PROXIES {
        if let Err(status) = namespace.write(proxy, base) {
            return fail(
                "a base takes no write",
                format!("{status}; {}", namespace.describe(base)),
            );
        }
    }
    let is_complete = |writes: Writes| required & !writes == 0;
    if !peers.iter().all(|peer| namespace.file(base, peer).is_some_and(|it| is_complete(it.writes)))
    {
        return fail("a peer lacks acknowledged writes", namespace.describe(base));
    }
    if !(0..PROXIES).all(|proxy| namespace.read(proxy, base).is_ok_and(is_complete)) {
        return fail("acknowledged writes can't be read", namespace.describe(base));
    }
    Ok(())
}
