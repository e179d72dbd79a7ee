//! The preview, the progress and the report of a run as text, and the risks of a preview.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::preview::{Audit, Preview};
use super::result::{RunProgress, RunReport};
use crate::cluster::Base;
use crate::util::{Shown, first_few, grouped, plural};

/// The number of bases or services that a line names.
const SHOWN: usize = 4;

/// The number of reasons for stuck bases that a report names. Each base can have another one.
const REASONS: usize = 10;

const ONLY_FILE: &str = "copied from the only file that is up. If that file is damaged, OpenIO \
                         renames it, and the base is empty";

impl Preview {
    /// Whether a person should read the preview before the run goes on: bases can lose writes or are
    /// left out, services or meta0 are not in order, or the namespace has the mark of a run.
    #[must_use]
    pub fn has_risks(&self) -> bool {
        !self.risks().is_empty()
    }

    /// A sentence for each risk, after the name of its field. The risks for data come first.
    #[must_use]
    pub fn risks(&self) -> Vec<(&'static str, String)> {
        // A new field has to be judged here.
        #[rustfmt::skip]
        let Self {
            changes: _, done_before: _, down, hanging, restored, starting_empty, returning, blocked,
            foreign, single, stale_meta0, down_meta0, meta0_failure, mark, audit, failing, only_file,
        } = self;
        let way_back = "returning to old copies, without the writes since the empty start. A client's \
                        request can overwrite these copies";
        let risks = [
            (
                "restored",
                bases(
                    restored,
                    "no quorum, and restored from a replica that may lack the latest writes",
                ),
            ),
            ("starting_empty", bases(starting_empty, "dead, and starting empty")),
            ("returning", bases(returning, way_back)),
            ("single", bases(single, "a single replica, whose move on OpenIO 4 can lose writes")),
            ("only_file", bases(only_file, ONLY_FILE)),
            ("blocked", bases(blocked, "can't change with the services that are up")),
            ("foreign", bases(foreign, "left out, since somebody else made changes there")),
            ("down", services(down, "down")),
            ("failing", failing_disks(failing)),
            ("hanging", services(hanging, "hanging, so that writes to their bases wait")),
            (
                "stale_meta0",
                services(stale_meta0, "meta0 is out of date, and the run updates it first"),
            ),
            ("down_meta0", services(down_meta0, "meta0 is down")),
            (
                "meta0_failure",
                meta0_failure
                    .as_ref()
                    .map(|it| format!("meta0 could not be compared: {}", Shown(it))),
            ),
            (
                "mark",
                mark.as_ref().map(|it| format!("a run is under way, or was interrupted: {it}")),
            ),
        ];
        let of_audit = audit.iter().flat_map(|audit| {
            [
                bases(
                    &audit.damaged.iter().map(|it| it.base).collect::<Vec<_>>(),
                    "stopped, since files are damaged",
                ),
                bases(&audit.destroyed, "all files are destroyed"),
                bases(&audit.stranded, "only services outside the mapping have a file"),
                bases(&audit.endangered, "no majority of the services has a file"),
                bases(&audit.unseen, "not seen on all services"),
            ]
        });
        let all = of_audit.map(|text| ("audit", text)).chain(risks);
        all.filter_map(|(field, text)| Some((field, text?))).collect()
    }
}

impl fmt::Display for Preview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.audit {
            Some(audit) => write!(f, "{} to repair; {audit}", count(self.changes, "base"))?,
            None => write!(f, "{} to make", count(self.changes, "change"))?,
        }
        if self.done_before > 0 {
            write!(f, "; {} made before", grouped(self.done_before as u64))?;
        }
        self.risks().iter().try_for_each(|(_, risk)| write!(f, "\n{risk}"))
    }
}

impl fmt::Display for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files = |lists: &BTreeMap<_, Vec<Base>>| lists.values().map(Vec::len).sum();
        let missing = count(files(&self.missing), "missing file");
        let stray = count(files(&self.stray), "stray file");
        write!(f, "{missing} and {stray} in {}", count(self.bases, "base"))
    }
}

impl fmt::Display for RunProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { changes, begun, done, wait_seconds, .. } = *self;
        write!(f, "{} of {} done", grouped(done.min(changes) as u64), count(changes, "change"))?;
        let waits = [
            (self.waiting, "waiting for late requests"),
            (self.waiting_for_services, "waiting for a service"),
            (self.retrying, "retrying after a failure"),
        ];
        if let Some((count, reason)) = waits.into_iter().find(|(count, _)| *count > 0) {
            write!(f, "; {} {reason}, {wait_seconds} s left", grouped(count as u64))?;
        } else if begun > done {
            write!(f, ", {} more begun", grouped((begun - done) as u64))?;
        }
        Ok(())
    }
}

impl RunReport {
    /// A line for each reason why bases are stuck.
    fn stuck_lines(&self) -> Vec<String> {
        let mut by_reason = BTreeMap::<_, Vec<_>>::new();
        for stuck in &self.stuck {
            by_reason.entry(&stuck.reason).or_default().push(stuck.base);
        }
        let others: Vec<_> = by_reason.values().skip(REASONS).flatten().copied().collect();
        let lines = by_reason.iter().take(REASONS);
        let lines = lines.map(|(reason, stuck)| bases(stuck, &format!("stuck, {reason}")));
        lines.chain([bases(&others, "stuck for other reasons")]).flatten().collect()
    }
}

impl fmt::Display for RunReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = count(self.done.saturating_add(self.left), "change");
        let stopped = if self.stopped { "; stopped before the end" } else { "" };
        write!(f, "{} of {all} made{stopped}", grouped(self.done as u64))?;
        let failure = self.failure.iter().map(|it| format!("the run gave up: {}", Shown(it)));
        let half: Vec<_> =
            self.stuck.iter().filter(|it| it.half_changed).map(|it| it.base).collect();
        let holders: BTreeSet<_> = self.old_copies.iter().map(|it| it.service.clone()).collect();
        let unflushed = self.unflushed.iter().map(|proxy| format!("proxy {proxy} was not flushed"));
        let mut lines = failure
            .chain(self.stuck_lines())
            .chain(bases(&half, "half changed, until a run of the same plan ends this"))
            .chain(unflushed)
            .chain(services(
                &self.renamed.keys().cloned().collect::<Vec<_>>(),
                "damaged files were renamed to *.corrupted",
            ))
            .chain(services(&Vec::from_iter(holders), "old copies may be left"));
        lines.try_for_each(|line| write!(f, "\n{line}"))
    }
}

/// A line about the services that report errors of their disks, if there are any.
pub(in crate::run) fn failing_disks(messages: &BTreeMap<String, String>) -> Option<String> {
    let fact = format!("the disk fails: {}", Shown(messages.values().next()?));
    services(&messages.keys().cloned().collect::<Vec<_>>(), &fact)
}

fn count(number: usize, noun: &str) -> String {
    plural(number as u64, noun)
}

/// A line about some bases, if there are any: `2 bases (0A00, 0B00): fact`.
fn bases(bases: &[Base], fact: &str) -> Option<String> {
    let first = first_few(bases.iter().map(|base| base.first_prefix()), SHOWN);
    (!bases.is_empty()).then(|| format!("{} ({first}): {fact}", count(bases.len(), "base")))
}

/// A line about some services, if there are any.
fn services(names: &[String], fact: &str) -> Option<String> {
    let first = first_few(names.iter().map(|name| Shown(name)), SHOWN);
    (!names.is_empty()).then(|| format!("{} ({first}): {fact}", count(names.len(), "service")))
}
