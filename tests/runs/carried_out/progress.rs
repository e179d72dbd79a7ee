//! The judge of progress, for faults that last. Its operator knows only the reports.
//!
//! - Each run ends within the time that the manual gives.
//! - Each problem in a report names a fault that was injected. The operator removes that fault.
//! - Once the faults are over, three commands leave each database healthy, and nothing behind.

use std::time::Duration;

use itertools::Itertools;
use meta0::meta2::{Container, Maintenance, Operation};
use meta0::run::{Hindrance, Retention};
use serde_json::{Value, json};

use super::defect::Defect;
use super::draining::Runs;
use super::judge::{self, Verdict, Way, fail};
use super::operator::{CALM, COMMANDS, Operator};
use super::schedule::{Incident, Leg, Scope};
use super::stage::{ADDRESSES, Stage, Subject};
use crate::namespace::{CALLER_TIMEOUT, Release};

/// What a command has printed.
struct Told {
    /// Each has a `reason`.
    problems: Vec<Value>,
    is_complete: bool,
    /// Whether it asks for a repeat when all services are up: for old copies, or for unseen bases.
    wants_repeat: bool,
}

impl Operator<'_> {
    pub(super) fn play_lasting(&mut self) -> Verdict<()> {
        let Stage { namespace, .. } = &mut self.player.stage;
        namespace.settings.faults = self.schedule.faults;
        let needs_stop = self.schedule.release == Release::V4_8 && self.schedule.replicas <= 2;
        self.stop_clients(needs_stop);
        let first = &self.schedule.legs[0];
        let again = Leg { scope: first.scope, ..Leg::default() };
        let mut told = self.command(first)?;
        self.routes = std::mem::take(&mut self.player.routes);
        let mut wants_repeat = told.wants_repeat;
        // Each turn removes a fault, so this ends.
        while self.remove_named(&told)? && !self.player.defects.is_empty() {
            told = self.command(&again)?;
            wants_repeat |= told.wants_repeat;
        }
        for defect in std::mem::take(&mut self.player.defects) {
            defect.end(&mut self.player.stage);
        }
        let mut is_done = told.is_complete && !wants_repeat;
        for _ in 0..COMMANDS {
            if !is_done {
                let told = self.command(&again)?;
                self.remove_named(&told)?;
                is_done = told.is_complete && !told.wants_repeat;
            }
        }
        if !is_done {
            return fail("three commands don't end in health", "");
        }
        self.judge_health(first)
    }

    /// Removes the faults that a report names. Returns whether it has a problem.
    fn remove_named(&mut self, told: &Told) -> Verdict<bool> {
        // Only a pair has no third file that could end the doubt about a damaged one.
        let is_pair = self.player.stage.subjects.iter().all(|it| it.old.len() == 2);
        let names = |problem: &Value, defect: &Defect| {
            let kind = problem["reason"]["kind"].as_str().unwrap_or("");
            defect.is_named(kind, &problem.to_string()) && (is_pair || kind != "may_be_damaged")
        };
        let defects = &mut self.player.defects;
        if let Some(problem) =
            told.problems.iter().find(|it| !defects.iter().any(|defect| names(it, defect)))
        {
            return fail("a report names no fault that was injected", problem);
        }
        for defect in
            defects.extract_if(.., |defect| told.problems.iter().any(|it| names(it, defect)))
        {
            defect.end(&mut self.player.stage);
        }
        self.has_checked_files |=
            told.problems.iter().any(|it| it["reason"]["kind"] == "may_be_damaged");
        Ok(!told.problems.is_empty())
    }

    fn patience(&self) -> Duration {
        Duration::from_secs(self.schedule.patience.unwrap_or(60).into())
    }

    /// Fails if the last run got nowhere for longer than the manual allows for this number of
    /// databases, one after the other.
    pub(super) fn judge_time(&self, databases: usize, leg: &Leg) -> Verdict<()> {
        let stalls = leg
            .incidents
            .iter()
            .map(|(_, it)| if let Incident::Stall(seconds) = *it { u64::from(seconds) } else { 0 });
        let each = self.patience() + Duration::from_mins(4) + CALLER_TIMEOUT;
        let lull = self.player.longest_lull;
        if lull > each * u32::try_from(databases).unwrap() + Duration::from_secs(stalls.sum()) {
            return fail("a run takes longer than the manual says", format!("{lull:?}"));
        }
        Ok(())
    }

    /// Fails if the last run blames a service that was never away, or a disk, in a schedule whose disks
    /// have no faults.
    pub(super) fn judge_cause(&mut self, reason: &Hindrance) -> Verdict<()> {
        let namespace = &mut self.player.stage.namespace;
        let is_true = match reason {
            // The services of the directory have names of their own.
            Hindrance::Down { service } => {
                service.starts_with('m') || namespace.was_absent(service)
            }
            Hindrance::Refused { .. }
            | Hindrance::Damaged { .. }
            | Hindrance::MayBeDamaged { .. }
            | Hindrance::DiskFails { .. }
            | Hindrance::DiskHangs { .. } => false,
            _ => true,
        };
        if is_true { Ok(()) } else { fail("a report names no fault that was injected", reason) }
    }

    fn command(&mut self, leg: &Leg) -> Verdict<Told> {
        self.player.pass(Duration::from_secs(10))?;
        self.player.note(|| "=== a command".to_owned());
        let (outcome, handled) = if self.schedule.drain.is_some() {
            let mut runs = Runs::of([self.on_containers(leg.scope)]);
            (self.player.drive_through(&mut runs, &leg.incidents)?, runs.handled)
        } else {
            (self.run(&self.options(false), leg)?, Vec::new())
        };
        self.judge_time(1, leg)?;
        if let Some((request, _)) = self.player.changes.iter().find(|(_, count)| **count > 3) {
            return fail("a run keeps sending the same request", request.join(" "));
        }
        let report = match outcome.unwrap() {
            Ok(report) => report,
            Err(error) => return fail("a run doesn't begin", error),
        };
        let problems =
            (report.stuck.iter().map(|it| json!({"reason": it.reason, "restart": it.restart})))
                .chain(handled.iter().filter(|it| it.is_problem()).map(|it| json!(it)))
                .chain(report.unflushed.iter().map(|_| json!({"reason": {"kind": "unflushed"}})))
                .chain(report.failure.iter().map(|it| json!({"reason": it})));
        let has_copies = report.old_copies.iter().any(|it| it.reason != Retention::Kept)
            || handled.iter().any(|it| !it.old_copies.is_empty());
        let has_unseen =
            self.player.preview.iter().flat_map(|it| &it.audit).any(|it| !it.unseen.is_empty());
        Ok(Told {
            problems: problems.collect(),
            is_complete: report.is_complete(),
            wants_repeat: has_copies || has_unseen,
        })
    }

    /// A rebuild, or the move that the plan of the schedule makes.
    fn on_containers(&self, scope: Scope) -> Maintenance {
        let subjects = &self.player.stage.subjects;
        let operation = if matches!(scope, Scope::Audit) {
            Operation::Rebuild { service: None }
        } else {
            let to =
                (subjects[0].new - subjects[0].old).iter().next().map(|it| ADDRESSES[it].into());
            Operation::Move { from: ADDRESSES[0].into(), to }
        };
        let all = subjects.iter().map(|it| it.base.cid().parse::<Container>().unwrap());
        Maintenance::new(operation, &self.options(false).patience(self.patience()), 0)
            .of(all.collect_vec())
    }

    fn judge_health(&mut self, leg: &Leg) -> Verdict<()> {
        let Stage { namespace, subjects, .. } = &mut self.player.stage;
        let is_zeroed = |service| {
            let mut all = leg.incidents.iter();
            all.any(
                |(_, it)| matches!(it, Incident::Defect(it) if *it == Defect::ZeroedPages(service)),
            )
        };
        let way = Way { ends_back: matches!(leg.scope, Scope::Audit), removes_kept: false };
        if self.schedule.has_unnamed_proxy {
            namespace.restart_proxy(1);
        }
        namespace.pass(CALM);
        for subject @ &Subject { base, .. } in &*subjects {
            let row = namespace.row(base);
            // No request shows the damage of a peer that stays among others.
            let is_checked = row.len() == 1 || !row.iter().any(is_zeroed);
            if row.iter().any(|it| {
                namespace.file(base, it).is_none_or(|it| it.damage.is_some() && is_checked)
            }) {
                return fail("a service has no readable file", namespace.describe(base));
            }
            judge::finished(namespace, &mut self.player.watch, subject, way)?;
            judge::leaves_nothing(namespace, base)?;
        }
        Ok(())
    }
}
