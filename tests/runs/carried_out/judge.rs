//! The guarantees of a run, judged by what is on the disks and in meta0 when the runs have ended.
//!
//! [`Watch`] judges each request on the way, and knows which single writes are excused.

use std::fmt::Display;

use meta0::Base;
use meta0::run::Hindrance;
use serde::Serialize;
use serde_json::Value;

use super::stage::{Kind, Subject};
use super::watch::{Excuse, Watch};
use crate::namespace::{Flaw, Namespace, PROXIES, Release, Request, Set, Writes};

/// The rules that a known gap breaks.
pub(super) const LOST_WRITES: &str = "acknowledged writes are lost";
pub(super) const WRONG_INDEX: &str = "an index is wrong";
pub(super) const COPY_ON_VOTER: &str = "a copy lands on a voter";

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

/// Where the runs of a schedule have gone.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Way {
    pub(super) ends_back: bool,
    pub(super) removes_kept: bool,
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
    let names: Vec<_> = kept.flat_map(|(_, names)| names.split(',')).collect();
    namespace.holders(base).iter().filter(|it| names.contains(&namespace.address(*it))).collect()
}

impl Subject {
    fn moves(&self) -> usize {
        (self.old - self.new).len().max((self.new - self.old).len())
    }
}

/// Whether a run can't know that the copies outside the row have no writes of their own.
fn may_keep_copies(watch: &Watch, subject: &Subject) -> bool {
    watch.is_forked(subject.base)
        || watch.was_endangered(subject.base)
        || subject.kind == Kind::Halfway && subject.moves() > 1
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
    let Subject { base, kind, old, new, was_used } = *subject;
    keeps_writes(namespace, watch, base)?;
    let (row, survivors) = (namespace.row(base), (old & namespace.up()).len());
    // Without a master, older releases can't tell whether the file of a receiver is kept.
    let hides_kept =
        namespace.settings.release < Release::Master && !namespace.up().is_majority_of(row);
    let is_gone_on_request = watch.may_remove_kept && (namespace.holders(base) & old).is_empty();
    let is_justified = match &*kind_of(reason) {
        "kept" => {
            (may_keep_copies(watch, subject) || watch.reduced.contains(&base) || hides_kept)
                && !way.removes_kept
        }
        // The manual's limit for dead peers that return.
        "no_master" => watch.is_split(namespace, base),
        // A peer that stays would miss the whole change.
        "down" => {
            let leaving = row - if way.ends_back { old } else { new };
            let down = row - namespace.up();
            !(down - leaving).is_empty() || !down.is_empty() && !(leaving - down).is_empty()
        }
        "last_replica" => kind == Kind::Missing && !row.is_empty(),
        "returned" => kind == Kind::Dead && survivors > 0,
        "no_old_copy" => kind == Kind::Dead && (!was_used || is_gone_on_request),
        "stranded" if kind == Kind::Dead => !(namespace.holders(base) & (new - row)).is_empty(),
        "stranded" => (namespace.holders(base) & row).is_empty() && watch.is_forked(base),
        // One copy more makes no majority, or the plan drops the survivors.
        "no_quorum" => {
            2 * (survivors + (new - old).len().min(1)) <= old.len()
                || kind == Kind::WithoutQuorum && (old & new & namespace.up()).is_empty()
        }
        _ => false,
    };
    if !is_justified {
        let details = format!("{reason:?}; {}", namespace.describe(base));
        return fail("a base is stuck in an undisturbed run", details);
    }
    // A write would end the way back of a base that started empty.
    if kind != Kind::Dead && namespace.write(0, base).is_ok() {
        is_readable(namespace, watch, base)?;
    }
    Ok(())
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
    let planned = if way.ends_back { subject.old } else { subject.new };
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
    works(namespace, base, up)?;
    is_readable(namespace, watch, base)?;
    let kept = if way.removes_kept {
        Set::EMPTY
    } else if may_keep_copies(watch, subject) {
        subject.old | subject.new
    } else if subject.moves() > 1 || watch.reduced.contains(&base) {
        // A peer that missed two moves can return and elect services that were dropped.
        named_as_kept(namespace, base)
    } else {
        Set::EMPTY
    };
    let services = subject.old | subject.new;
    if (services - namespace.up()).is_empty()
        && !((namespace.holders(base) & services) - planned - kept).is_empty()
    {
        return fail("a stray file is left", namespace.describe(base));
    }
    Ok(())
}

/// After status 0, no property of a run is left, except the names of kept copies.
pub(super) fn leaves_nothing(namespace: &Namespace, base: Base) -> Verdict<()> {
    namespace.leftovers(base).first().map_or(Ok(()), |key| fail("a property of a run is left", key))
}

/// A base has one master, and takes writes through each proxy.
fn works(namespace: &mut Namespace, base: Base, peers: Set) -> Verdict<()> {
    let kind = if namespace.settings.has_containers { "meta2" } else { "meta1" };
    let path = format!("/v3.0/NS/admin/status?type={kind}&cid={}", base.cid());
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
        // A write fails if half of the peers are behind, and brings them up to date.
        if let Err(status) = namespace.write(proxy, base).or_else(|_| namespace.write(proxy, base))
        {
            let details = format!("{status}; {}", namespace.describe(base));
            return fail("a base takes no write", details);
        }
    }
    Ok(())
}

/// After a write, each peer that is up has each acknowledged write, and clients can read it.
fn is_readable(namespace: &mut Namespace, watch: &mut Watch, base: Base) -> Verdict<()> {
    let mut shown = namespace.acknowledged(base);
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
        shown = shown & &file.writes;
    }
    let is_complete = |writes: Writes| (shown.clone() - &writes).is_empty();
    if !(0..PROXIES).all(|proxy| namespace.read(proxy, base).is_ok_and(is_complete)) {
        return fail("acknowledged writes can't be read", namespace.describe(base));
    }
    Ok(())
}
