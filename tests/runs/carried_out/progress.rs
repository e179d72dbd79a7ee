//! The judge of progress, for faults that last. Its operator knows only the reports.
//!
//! - Each run ends within the time that the manual gives.
//! - Each problem in a report names a fault that was injected. The operator removes that fault.
//!   The manual has two exceptions, in which a run sees only a failing election.
//! - Once the faults are over, three commands leave each database healthy, and nothing behind.

use std::fmt::Display;
use std::mem;
use std::time::Duration;

use itertools::Itertools;
use meta0::Base;
use meta0::meta2::{Container, Handled, Maintenance, Operation};
use meta0::run::{Hindrance, Retention, RunReport};
use serde_json::{Value, json};

use super::defect::Defect;
use super::draining::Runs;
use super::judge::{self, Breach, Verdict, Way, fail};
use super::operator::{CALM, COMMANDS, Operator};
use super::schedule::{Incident, Leg, Scope};
use super::stage::{ADDRESSES, Stage};
use crate::namespace::{CALLER_TIMEOUT, Id, Namespace, Release};

/// The maximum number of times that one run may send the same copy or link.
const MAX_REPEATS: u32 = 3;

/// What the operator learns from one command.
struct Outcome {
    problems: Vec<Problem>,
    is_complete: bool,
    /// Whether it asks for a repeat when all services are up: for old copies, for unseen bases, or for a
    /// peer that has missed the change of its base.
    wants_repeat: bool,
}

/// One problem of a report, as JSON with the key `reason`.
struct Problem(Value);

impl Problem {
    fn kind(&self) -> &str {
        self.0["reason"]["kind"].as_str().unwrap_or("")
    }

    fn doubts_files(&self) -> bool {
        self.kind() == "may_be_damaged"
    }

    fn names(&self, defect: Defect) -> bool {
        defect.is_named(self.kind(), &self.0.to_string())
    }
}

impl Operator<'_> {
    /// Plays a schedule whose faults last until a report names them.
    pub(super) fn play_lasting(&mut self) -> Verdict<()> {
        self.player.stage.namespace.settings.faults = self.schedule.faults;
        let needs_stop = self.schedule.release == Release::V4_8 && self.schedule.replicas <= 2;
        self.stop_clients(needs_stop);
        // The preview asks for this.
        self.player.watch.may_restore |= self.schedule.replicas == 1;
        let first = &self.schedule.legs[0];
        let repeat = Leg { scope: first.scope, ..Leg::default() };

        let mut outcome = self.command(first)?;
        self.routes = mem::take(&mut self.player.routes);
        let mut wants_repeat = outcome.wants_repeat;
        // Each turn removes a fault, so the loop ends.
        loop {
            let faults = self.player.defects.len();
            self.remove_named_faults(&outcome);
            if self.player.defects.is_empty() || self.player.defects.len() == faults {
                break;
            }
            outcome = self.command(&repeat)?;
            wants_repeat |= outcome.wants_repeat;
        }

        // The faults that no report has named end too.
        for defect in mem::take(&mut self.player.defects) {
            defect.end(&mut self.player.stage);
        }
        if !outcome.is_complete || wants_repeat {
            self.repeat_until_done(&repeat)?;
        }
        self.judge_health(first)
    }

    fn repeat_until_done(&mut self, leg: &Leg) -> Verdict<()> {
        for _ in 0..COMMANDS {
            let outcome = self.command(leg)?;
            self.remove_named_faults(&outcome);
            if outcome.is_complete && !outcome.wants_repeat {
                return Ok(());
            }
        }
        fail("three commands don't end in health", "")
    }

    /// Removes the faults that a report names. Each of its problems has to name one.
    fn remove_named_faults(&mut self, outcome: &Outcome) {
        // Only a pair may leave it in doubt which file is damaged: a third file would end the doubt.
        let may_doubt = self.player.stage.subjects.iter().all(|subject| subject.old.len() == 2);
        for problem in &outcome.problems {
            if self.is_unreadable_without_quorum(problem) {
                continue;
            }
            let names_a_fault = self.player.defects.iter().any(|&defect| problem.names(defect));
            if !names_a_fault && let Some(service) = self.stuck_in_election(problem) {
                self.player.stage.namespace.restart(service);
            } else if !names_a_fault || (problem.doubts_files() && !may_doubt) {
                self.see_wrong_cause(&problem.0);
            }
        }

        let is_named =
            |defect: &mut Defect| outcome.problems.iter().any(|problem| problem.names(*defect));
        for defect in self.player.defects.extract_if(.., is_named) {
            defect.end(&mut self.player.stage);
        }
        self.has_checked_files |= outcome.problems.iter().any(Problem::doubts_files);
    }

    /// Up to OpenIO 7, a read needs an election. If faults have taken the quorum, a run can see only
    /// that it can't compare the old file of a receiver.
    fn is_unreadable_without_quorum(&self, problem: &Problem) -> bool {
        let is_away = |&peer: &Id| {
            let faults =
                [Defect::Stopped, Defect::Frozen, Defect::HungDisk, Defect::ReadOnlyVolume];
            faults.iter().any(|fault| self.player.defects.contains(&fault(peer)))
        };
        let peers = self.player.stage.subjects[0].old;
        self.schedule.release < Release::Master
            && 2 * peers.iter().filter(is_away).count() >= peers.len()
            && problem.kind() == "kept"
    }

    /// The only service of a database, if a problem asks for its restart, and its former peer has
    /// stopped. Its election can still name that peer.
    fn stuck_in_election(&self, problem: &Problem) -> Option<Id> {
        let subject = &self.player.stage.subjects[0];
        let service = subject.new.iter().exactly_one().ok()?;
        let has_stopped = |peer| self.player.defects.contains(&Defect::Stopped(peer));
        let is_named =
            problem.kind() == "no_master" && problem.0["restart"] == json!([ADDRESSES[service]]);
        (is_named && subject.old.iter().any(has_stopped)).then_some(service)
    }

    fn patience(&self) -> Duration {
        Duration::from_secs(self.schedule.patience.unwrap_or(60).into())
    }

    /// Fails if the last run made no progress for longer than the manual allows. The times of the
    /// databases add up, since a run may handle them one after the other.
    pub(super) fn judge_time(&self, databases: usize, leg: &Leg) -> Verdict<()> {
        let per_database = self.patience() + Duration::from_mins(4) + CALLER_TIMEOUT;
        let mut allowed = per_database * u32::try_from(databases).unwrap();
        for (_, incident) in &leg.incidents {
            if let Incident::Stall(seconds) = *incident {
                allowed += Duration::from_secs(seconds.into());
            }
        }
        let lull = self.player.longest_lull;
        if lull > allowed {
            return fail("a run takes longer than the manual says", format!("{lull:?}"));
        }
        Ok(())
    }

    /// Judges the reason of a stuck base, in a schedule whose disks have no faults. Fails if the
    /// reason blames a disk, the proxy of a service, or a service that was never away.
    pub(super) fn judge_cause(&mut self, reason: &Hindrance) {
        let namespace = &mut self.player.stage.namespace;
        let is_true = match reason {
            // The names of the directory's services begin with an m. They are not judged.
            Hindrance::Down { service } => {
                service.starts_with('m') || namespace.was_absent(service)
            }
            Hindrance::Refused { .. }
            | Hindrance::Damaged { .. }
            | Hindrance::MayBeDamaged { .. }
            | Hindrance::OwnProxy { .. }
            | Hindrance::DiskFails { .. }
            | Hindrance::DiskHangs { .. } => false,
            _ => true,
        };
        if !is_true {
            self.see_wrong_cause(reason);
        }
    }

    /// The schedule goes on, so that its writes are counted. It fails at its end.
    fn see_wrong_cause(&mut self, reason: impl Display) {
        let rule = "a report names no fault that was injected";
        self.player.watch.risk.get_or_insert_with(|| Breach { rule, details: reason.to_string() });
    }

    /// Runs one command. Fails if it takes too long, repeats a request too often, or doesn't begin.
    fn command(&mut self, leg: &Leg) -> Verdict<Outcome> {
        self.player.pass(Duration::from_secs(10))?;
        self.player.note(|| "=== a command".to_owned());
        let mut containers = Vec::new();
        let result = if self.schedule.drain.is_some() {
            let mut runs = Runs::of([self.on_containers(leg.scope)]);
            let result = self.player.drive_through(&mut runs, &leg.incidents)?;
            containers = runs.handled;
            self.note_keepers(&containers);
            result
        } else {
            self.run(&self.options(false), leg)?
        };

        self.judge_time(1, leg)?;
        for (request, count) in &self.player.changes {
            if *count > MAX_REPEATS {
                return fail("a run keeps sending the same request", request.join(" "));
            }
        }
        match result.unwrap() {
            Ok(report) => Ok(self.read(&report, &containers)),
            Err(error) => fail("a run doesn't begin", error),
        }
    }

    fn read(&self, report: &RunReport, containers: &[Handled]) -> Outcome {
        let mut problems = Vec::new();
        for stuck in &report.stuck {
            problems.push(json!({"reason": stuck.reason, "restart": stuck.restart}));
        }
        for container in containers.iter().filter(|container| container.is_problem()) {
            problems.push(json!(container));
        }
        problems.extend(report.unflushed.iter().map(|_| json!({"reason": {"kind": "unflushed"}})));
        problems.extend(report.failure.iter().map(|failure| json!({"reason": failure})));

        let has_old_copies = report.old_copies.iter().any(|copy| copy.reason != Retention::Kept)
            || containers
                .iter()
                .flat_map(|it| it.old_copies.values())
                .any(|it| *it != Retention::Kept);
        let audit = self.player.preview.as_ref().and_then(|preview| preview.audit.as_ref());
        let has_unseen_bases = audit.is_some_and(|audit| !audit.unseen.is_empty());
        let has_absent_peer = !report.down_in_mapping.is_empty() && !report.old_copies.is_empty();
        Outcome {
            problems: problems.into_iter().map(Problem).collect(),
            is_complete: report.is_complete(),
            wants_repeat: has_old_copies || has_unseen_bases || has_absent_peer,
        }
    }

    /// A rebuild of the containers, or the move that the plan of the schedule makes.
    fn on_containers(&self, scope: Scope) -> Maintenance {
        let subjects = &self.player.stage.subjects;
        let operation = if matches!(scope, Scope::Audit) {
            Operation::Rebuild { service: None }
        } else {
            let receiver = (subjects[0].new - subjects[0].old).iter().next();
            let to = receiver.map(|service| ADDRESSES[service].into());
            Operation::Move { from: ADDRESSES[0].into(), to }
        };
        let ids = subjects.iter().map(|subject| subject.base.cid());
        let containers = ids.map(|id| id.parse::<Container>().unwrap()).collect_vec();
        let options = self.options(false).patience(self.patience());
        Maintenance::new(operation, &options, 0).of(containers)
    }

    /// Each database has the planned peers and readable files, and the runs have left nothing.
    fn judge_health(&mut self, leg: &Leg) -> Verdict<()> {
        let Stage { namespace, subjects, .. } = &mut self.player.stage;
        if self.schedule.has_unnamed_proxy {
            namespace.restart_proxy(1);
        }
        namespace.pass(CALM);
        let way = Way { ends_back: matches!(leg.scope, Scope::Audit), removes_kept: false };
        for subject in &*subjects {
            has_readable_files(namespace, subject.base, leg)?;
            judge::finished(namespace, &mut self.player.watch, subject, way)?;
            judge::leaves_nothing(namespace, subject.base)?;
        }
        Ok(())
    }
}

fn has_readable_files(namespace: &Namespace, base: Base, leg: &Leg) -> Verdict<()> {
    let row = namespace.row(base);
    // No request shows the damage of a peer that stays among others.
    let may_be_damaged = row.len() > 1 && row.iter().any(|service| zeroes_pages(leg, service));
    for service in row.iter() {
        let file = namespace.file(base, service);
        if !file.is_some_and(|file| file.damage.is_none() || may_be_damaged) {
            return fail("a service has no readable file", namespace.describe(base));
        }
    }
    Ok(())
}

fn zeroes_pages(leg: &Leg, service: Id) -> bool {
    leg.incidents.iter().any(|(_, incident)| {
        matches!(incident, Incident::Defect(Defect::ZeroedPages(damaged)) if *damaged == service)
    })
}
