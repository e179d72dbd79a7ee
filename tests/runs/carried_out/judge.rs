//! The guarantees of a run, judged by what is on the disks and in meta0 when the runs have ended.
//!
//! [`Watch`] judges each request on the way, and knows which single writes are excused.

use std::fmt::Display;

use meta0::Base;
use meta0::run::{Hindrance, RunReport};
use serde::Serialize;
use serde_json::Value;

use super::stage::{Kind, Subject};
use super::watch::{Excuse, Watch};
use crate::namespace::{Flaw, Id, Namespace, PROXIES, Release, Request, Set, Writes};

pub(super) const LOST_WRITES: &str = "acknowledged writes are lost";

/// A guarantee that doesn't hold.
#[derive(Debug, Clone)]
pub(super) struct Breach {
    pub(super) rule: &'static str,
    pub(super) details: String,
}

pub(super) type Verdict<T> = Result<T, Breach>;

pub(super) fn fail<T>(rule: &'static str, details: impl Display) -> Verdict<T> {
    Err(Breach { rule, details: details.to_string() })
}

/// The options of the last run of a schedule.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Way {
    /// Whether it returns to the old mapping.
    pub(super) ends_back: bool,
    /// Whether it removes the kept copies.
    pub(super) removes_kept: bool,
}

/// Whether a run has done all its work. A newer copy is a problem that no run can remove.
pub(super) fn is_finished(report: &RunReport) -> bool {
    let has_ended = report.left == 0 && !report.stopped && report.failure.is_none();
    has_ended && report.stuck.is_empty() && report.unflushed.is_empty()
}

/// The name of a reason in a report, such as `kept`.
pub(super) fn kind_of(reason: &impl Serialize) -> String {
    let value = serde_json::to_value(reason).unwrap();
    value.get("kind").unwrap_or(&value).as_str().unwrap().to_owned()
}

/// The services whose copies the peers of a base name as kept.
fn named_as_kept(namespace: &Namespace, base: Base) -> Set {
    let files = namespace.row(base).iter().filter_map(|peer| namespace.file(base, peer));
    let kept = files.flat_map(|file| &file.keys).filter(|(key, _)| key == "sys.meta0.kept");
    let names: Vec<_> = kept.flat_map(|(_, names)| names.split([',', '='])).collect();
    let is_named = |service: &Id| names.contains(&namespace.address(*service));
    namespace.holders(base).iter().filter(is_named).collect()
}

impl Subject {
    fn moves(&self) -> usize {
        (self.old - self.new).len().max((self.new - self.old).len())
    }

    /// The row that the base has after a complete run.
    fn goal(&self, way: Way) -> Set {
        if way.ends_back { self.old } else { self.new }
    }
}

/// Whether a run can't know that the copies outside the row have no writes of their own.
fn may_keep_copies(watch: &Watch, subject: &Subject) -> bool {
    watch.is_forked(subject.base)
        || watch.was_endangered(subject.base)
        || (subject.kind == Kind::Halfway && subject.moves() > 1)
}

/// Whether a base has had four peers, and one of its services was away. A run can then be unable to tell that a
/// remaining file has all writes.
fn may_keep_after_restarts(namespace: &Namespace, subject: &Subject) -> bool {
    let involved = subject.old | subject.new;
    involved.len() >= 4 && !(involved & namespace.ever_absent()).is_empty()
}

/// The services of the row have each acknowledged write, unless that write is excused.
pub(super) fn keeps_writes(namespace: &Namespace, watch: &mut Watch, base: Base) -> Verdict<()> {
    let absent = namespace.acknowledged(base) - &namespace.on_disks(base, namespace.row(base));
    let lost = watch.excuse(base, absent);
    if lost.is_empty() {
        return Ok(());
    }
    fail(LOST_WRITES, format!("{lost:?}; {}", namespace.describe(base)))
}

/// Judges a base that undisturbed runs report as stuck. Only a damaged base has a reason.
pub(super) fn stuck(
    namespace: &mut Namespace,
    watch: &mut Watch,
    subject: &Subject,
    reason: &Hindrance,
    way: Way,
) -> Verdict<()> {
    let base = subject.base;
    keeps_writes(namespace, watch, base)?;
    if !is_justified(namespace, watch, subject, reason, way) {
        let details = format!("{reason:?}; {}", namespace.describe(base));
        return fail("a base is stuck in an undisturbed run", details);
    }
    // A write would end the way back of a base that started empty.
    if subject.kind != Kind::Dead && namespace.write(0, base).is_ok() {
        is_readable(namespace, watch, base)?;
    }
    Ok(())
}

/// Whether the state of the namespace confirms the reason of a stuck base.
fn is_justified(
    namespace: &Namespace,
    watch: &Watch,
    subject: &Subject,
    reason: &Hindrance,
    way: Way,
) -> bool {
    let Subject { base, kind, old, new, was_used } = *subject;
    let row = namespace.row(base);
    let up = namespace.up();
    let holders = namespace.holders(base);
    match &*kind_of(reason) {
        "kept" => {
            // Older releases can't compare the file of a receiver.
            let is_unknown = namespace.settings.release < Release::Master
                && !((holders & subject.goal(way)) - row).is_empty();
            let may_be_kept = may_keep_copies(watch, subject)
                || watch.reduced.contains(&base)
                || may_keep_after_restarts(namespace, subject)
                || !(watch.newer(base) & subject.goal(way)).is_empty();
            !way.removes_kept && (may_be_kept || is_unknown)
        }
        // The manual's limit for dead peers that return.
        "no_master" => watch.is_split(namespace, base),
        "down" => {
            let leaving = row - subject.goal(way);
            let down = row - up;
            // A peer that is down would miss a change, unless it is among the last to leave.
            let one_stays_and_is_down = !(down - leaving).is_empty();
            let one_leaves_and_is_up = !(leaving - down).is_empty();
            one_stays_and_is_down || (!down.is_empty() && one_leaves_and_is_up)
        }
        "last_replica" => kind == Kind::Missing && !row.is_empty(),
        "returned" => kind == Kind::Dead && !(old & up).is_empty(),
        "no_old_copy" => {
            let is_removed_on_request = watch.may_remove_kept && (holders & old).is_empty();
            kind == Kind::Dead && (!was_used || is_removed_on_request)
        }
        "stranded" if kind == Kind::Dead => !(holders & (new - row)).is_empty(),
        "stranded" => (holders & row).is_empty() && watch.is_forked(base),
        "no_quorum" => {
            let survivors = old & up;
            let first_receiver = (new - old).len().min(1);
            let one_copy_is_too_few = 2 * (survivors.len() + first_receiver) <= old.len();
            let drops_survivors = kind == Kind::WithoutQuorum && (survivors & new).is_empty();
            one_copy_is_too_few || drops_survivors
        }
        _ => false,
    }
}

/// Judges a base after a complete run.
pub(super) fn finished(
    namespace: &mut Namespace,
    watch: &mut Watch,
    subject: &Subject,
    way: Way,
) -> Verdict<()> {
    let base = subject.base;
    keeps_writes(namespace, watch, base)?;
    let planned = subject.goal(way);
    if namespace.row(base) != planned {
        return fail("meta0 doesn't have the planned row", namespace.describe(base));
    }
    if planned.is_empty() {
        return Ok(());
    }
    let up = planned & namespace.up();
    let mut files = up.iter().filter_map(|service| namespace.file(base, service));
    // A base that was never replicated stores no peers.
    if files.any(|file| file.peers != planned && !file.peers.is_empty()) {
        return fail("a copy doesn't have the planned peers", namespace.describe(base));
    }
    has_one_master(namespace, base, up)?;
    takes_writes(namespace, base)?;
    is_readable(namespace, watch, base)?;
    leaves_no_stray_file(namespace, watch, subject, way)
}

/// The services that have left a base have no file of it, unless this copy may be kept.
fn leaves_no_stray_file(
    namespace: &Namespace,
    watch: &Watch,
    subject: &Subject,
    way: Way,
) -> Verdict<()> {
    let base = subject.base;
    let involved = subject.old | subject.new;
    // While one of them is down, a run leaves the old copies to a later run.
    if !(involved - namespace.up()).is_empty() {
        return Ok(());
    }
    let kept = if way.removes_kept {
        Set::EMPTY
    } else if may_keep_copies(watch, subject) {
        involved
    } else if subject.moves() > 1
        || watch.reduced.contains(&base)
        || may_keep_after_restarts(namespace, subject)
    {
        // A peer that missed two moves can return and elect services that were dropped.
        named_as_kept(namespace, base)
    } else {
        watch.newer(base) & named_as_kept(namespace, base)
    };
    let mut strays = (namespace.holders(base) & involved) - subject.goal(way) - kept;
    if namespace.settings.release < Release::Master && !way.removes_kept {
        // These releases can't compare an old file, so a report has to name it as kept.
        strays =
            strays.iter().filter(|it| !watch.keepers.contains(namespace.address(*it))).collect();
    }
    if !strays.is_empty() {
        return fail("a stray file is left", namespace.describe(base));
    }
    Ok(())
}

/// After status 0, no property of a run is left, except the names of kept copies.
pub(super) fn leaves_nothing(namespace: &Namespace, base: Base) -> Verdict<()> {
    match namespace.leftovers(base).first() {
        Some(key) => fail("a property of a run is left", key),
        None => Ok(()),
    }
}

/// One of these peers is the master of the base, and the others are its slaves.
fn has_one_master(namespace: &mut Namespace, base: Base, peers: Set) -> Verdict<()> {
    let kind = if namespace.settings.has_containers { "meta2" } else { "meta1" };
    let path = format!("/v3.0/NS/admin/status?type={kind}&cid={}", base.cid());
    let reply = namespace.request(Request { proxy: 0, method: "POST", path: &path, body: "" });
    let answer: Value = serde_json::from_str(&reply.body).unwrap();
    let status_of = |peer: Id| &answer[namespace.address(peer)]["status"]["status"];
    let masters = peers.iter().filter(|&peer| status_of(peer) == 200).count();
    let slaves = peers.iter().filter(|&peer| status_of(peer) == 303).count();
    if masters != 1 || slaves != peers.len() - 1 {
        return fail("a base doesn't have one master", namespace.describe(base));
    }
    Ok(())
}

/// A base takes a write through each proxy.
fn takes_writes(namespace: &mut Namespace, base: Base) -> Verdict<()> {
    for proxy in 0..PROXIES {
        // The first write fails if half of the peers are behind, and brings them up to date.
        let result = namespace.write(proxy, base).or_else(|_| namespace.write(proxy, base));
        if let Err(status) = result {
            let details = format!("{status}; {}", namespace.describe(base));
            return fail("a base takes no write", details);
        }
    }
    Ok(())
}

/// After a write, each peer that is up has each acknowledged write, and clients can read it.
fn is_readable(namespace: &mut Namespace, watch: &mut Watch, base: Base) -> Verdict<()> {
    let mut on_all_peers = namespace.acknowledged(base);
    for peer in (namespace.row(base) & namespace.up()).iter() {
        let Some(file) = namespace.file(base, peer) else {
            return fail("a peer has no file", namespace.describe(base));
        };
        let mut lacks = watch.excuse(base, namespace.acknowledged(base) - &file.writes);
        // The versions of this copy hide that it lacks these, so OpenIO ignores the other copies.
        for (flaw, missed) in Flaw::ALL.into_iter().zip(&file.missed) {
            watch.count(base, Excuse::Flaw(flaw), &(lacks.clone() & missed));
            lacks = lacks - missed;
        }
        if !lacks.is_empty() {
            let details = format!("{lacks:?}; {}", namespace.describe(base));
            return fail("a peer lacks acknowledged writes", details);
        }
        on_all_peers = on_all_peers & &file.writes;
    }
    let is_complete = |writes: Writes| (on_all_peers.clone() - &writes).is_empty();
    if !(0..PROXIES).all(|proxy| namespace.read(proxy, base).is_ok_and(is_complete)) {
        return fail("acknowledged writes can't be read", namespace.describe(base));
    }
    Ok(())
}
