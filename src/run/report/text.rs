//! The preview, the progress and the report of a run as text, and the risks of a preview.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::preview::{Audit, Preview};
use super::result::{RunProgress, RunReport};
use super::risk::Risk;
use crate::cluster::Base;
use crate::util::{Shown, first_few, grouped, plural};

/// The number of bases or services that a line names.
const SHOWN: usize = 4;

/// The number of reasons for stuck bases that a report names. Each base can have another one.
const REASONS: usize = 10;

const RESTORED: &str = "no quorum. A restore takes a replica that may lack the latest writes";

const RETURNING: &str = "returning to old copies, without the writes since the empty start. A \
                         client's request can overwrite these copies";

const STALE_META0: &str = "meta0 is out of date, and the run updates it first";

const CLOSED_RECEIVERS: &str = "replicas go to services that are drained, held or locked";

const ONLY_FILE: &str = "only one file is up, and a run can't check it. If it is damaged, its copy \
    empties the base";

impl Preview {
    /// Whether a person should read the preview before the run goes on: bases can lose writes or are
    /// left out, services or meta0 are not in order, or the namespace has the mark of a run.
    #[must_use]
    pub fn has_risks(&self) -> bool {
        !self.risks().is_empty()
    }

    /// A sentence for each risk, after its kind. The risks for data come first.
    #[must_use]
    pub fn risks(&self) -> Vec<(Risk, String)> {
        // A new field has to be judged here.
        #[rustfmt::skip]
        let Self {
            changes: _, done_before: _, down, hanging, restored, starting_empty, returning, blocked,
            foreign, single, stale_meta0, down_meta0, meta0_failure, mark, audit, failing, only_file,
            closed_receivers, full_receivers, lacks_statistics: _, base_size: _,
        } = self;
        let meta0_failure = meta0_failure
            .as_ref()
            .map(|failure| format!("meta0 could not be compared: {}", Shown(failure)));
        let mark =
            mark.as_ref().map(|mark| format!("a run is under way, or was interrupted: {mark}"));
        let lines = [
            (Risk::Restored, bases(restored, RESTORED)),
            (Risk::StartingEmpty, bases(starting_empty, "dead, and starting empty")),
            (Risk::Returning, bases(returning, RETURNING)),
            (
                Risk::Single,
                bases(single, "a single replica, whose move on OpenIO 4 can lose writes"),
            ),
            (Risk::OnlyFile, bases(only_file, ONLY_FILE)),
            (Risk::Blocked, bases(blocked, "can't change with the services that are up")),
            (
                Risk::Foreign,
                bases(foreign, "left out, since somebody else may have made changes there"),
            ),
            (Risk::ClosedReceivers, services(closed_receivers, CLOSED_RECEIVERS)),
            (
                Risk::FullReceivers,
                services(full_receivers, "nearly full, so the moves to them are left out"),
            ),
            (Risk::Down, services(down, "down")),
            (Risk::Failing, failing_disks(failing)),
            (Risk::Hanging, services(hanging, "hanging, so that writes to their bases wait")),
            (Risk::StaleMeta0, services(stale_meta0, STALE_META0)),
            (Risk::DownMeta0, services(down_meta0, "meta0 is down")),
            (Risk::Meta0Failure, meta0_failure),
            (Risk::Mark, mark),
        ];

        let mut risks = Vec::new();
        if let Some(audit) = audit {
            risks.extend(audit.risk_lines().into_iter().map(|line| (Risk::Audit, line)));
        }
        for (risk, line) in lines {
            if let Some(line) = line {
                risks.push((risk, line));
            }
        }
        risks
    }
}

impl Audit {
    /// A line for each risk that the audit has found.
    fn risk_lines(&self) -> Vec<String> {
        let damaged: Vec<Base> = self.damaged.iter().map(|stuck| stuck.base).collect();
        let lines = [
            bases(&damaged, "stopped, since files are damaged"),
            bases(&self.destroyed, "all files are destroyed"),
            bases(&self.stranded, "only services outside the mapping have a file"),
            bases(&self.endangered, "no majority of the services has a file"),
            bases(&self.unseen, "not seen on all services"),
        ];
        lines.into_iter().flatten().collect()
    }
}

impl fmt::Display for Preview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.audit {
            Some(audit) => write!(f, "{} to repair; {audit}", count(self.changes, "base"))?,
            None => write!(f, "{} to make", count(self.changes, "change"))?,
        }
        if self.done_before > 0 {
            write!(f, "; {} made before", grouped(self.done_before))?;
        }
        for (_, risk) in self.risks() {
            write!(f, "\n{risk}")?;
        }
        Ok(())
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
        write!(f, "{} of {} done", grouped(done.min(changes)), count(changes, "change"))?;
        let waits = [
            (self.waiting, "waiting for late requests"),
            (self.waiting_for_services, "waiting for a service"),
            (self.retrying, "retrying after a failure"),
        ];
        let first_wait = waits.into_iter().find(|&(waiting, _)| waiting > 0);
        if let Some((waiting, reason)) = first_wait {
            write!(f, "; {} {reason}, {wait_seconds} s left", grouped(waiting))?;
        } else if begun > done {
            write!(f, ", {} more begun", grouped((begun - done) as u64))?;
        }
        Ok(())
    }
}

impl RunReport {
    /// A line for each problem, and for old copies.
    fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(failure) = &self.failure {
            lines.push(format!("the run gave up: {}", Shown(failure)));
        }
        lines.extend(self.stuck_lines());
        lines.extend(self.half_changed_line());
        lines.extend(bases(&self.under_replicated, "under-replicated"));
        if self.lacks_statistics {
            lines.push(
                "the conscience gave no statistics, so nearly full disks were not known".to_owned(),
            );
        }
        for proxy in &self.unflushed {
            lines.push(format!("proxy {proxy} was not flushed"));
        }
        for proxy in &self.down_proxies {
            lines.push(format!("{} is listed as down, and was not flushed", Shown(proxy)));
        }
        lines.extend(self.renamed_line());
        lines.extend(self.old_copies_line());
        let with_newer: Vec<String> = self.newer_copies.keys().cloned().collect();
        lines.extend(services(&with_newer, "old copies are newer than their bases"));
        let keepers: Vec<String> = self.kept_after_restarts.keys().cloned().collect();
        lines.extend(services(
            &keepers,
            "old copies are kept, since peers seem to have been away during the move",
        ));
        lines
    }

    /// A line for each reason why bases are stuck.
    fn stuck_lines(&self) -> Vec<String> {
        let mut by_reason = BTreeMap::<_, Vec<_>>::new();
        for stuck in &self.stuck {
            by_reason.entry(&stuck.reason).or_default().push(stuck.base);
        }
        let mut lines = Vec::new();
        for (reason, stuck) in by_reason.iter().take(REASONS) {
            lines.extend(bases(stuck, &format!("stuck, {reason}")));
        }
        let others: Vec<Base> = by_reason.into_values().skip(REASONS).flatten().collect();
        lines.extend(bases(&others, "stuck for other reasons"));
        lines
    }

    fn half_changed_line(&self) -> Option<String> {
        let half_changed = self.stuck.iter().filter(|stuck| stuck.half_changed);
        let half_changed: Vec<Base> = half_changed.map(|stuck| stuck.base).collect();
        bases(&half_changed, "half changed, until a run of the same plan ends this")
    }

    fn renamed_line(&self) -> Option<String> {
        let names: Vec<String> = self.renamed.keys().cloned().collect();
        services(&names, "damaged files were renamed to *.corrupted")
    }

    fn old_copies_line(&self) -> Option<String> {
        let holders: BTreeSet<_> =
            self.old_copies.iter().map(|copies| copies.service.clone()).collect();
        services(&Vec::from_iter(holders), "old copies may be left")
    }
}

impl fmt::Display for RunReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = count(self.done.saturating_add(self.left), "change");
        write!(f, "{} of {all} made", grouped(self.done))?;
        if self.stopped {
            f.write_str("; stopped before the end")?;
        }
        for line in self.lines() {
            write!(f, "\n{line}")?;
        }
        Ok(())
    }
}

/// A line about the services that report errors of their disks, if there are any.
pub(in crate::run) fn failing_disks(messages: &BTreeMap<String, String>) -> Option<String> {
    let first_message = messages.values().next()?;
    let names: Vec<String> = messages.keys().cloned().collect();
    services(&names, &format!("the disk fails: {}", Shown(first_message)))
}

fn count(number: usize, noun: &str) -> String {
    plural(number, noun)
}

/// A line about some bases, if there are any: `2 bases (0A00, 0B00): fact`.
fn bases(bases: &[Base], fact: &str) -> Option<String> {
    if bases.is_empty() {
        return None;
    }
    let first = first_few(bases.iter().map(|base| base.first_prefix()), SHOWN);
    Some(format!("{} ({first}): {fact}", count(bases.len(), "base")))
}

/// A line about some services, if there are any.
fn services(names: &[String], fact: &str) -> Option<String> {
    if names.is_empty() {
        return None;
    }
    let first = first_few(names.iter().map(|name| Shown(name)), SHOWN);
    Some(format!("{} ({first}): {fact}", count(names.len(), "service")))
}
