//! The operator of a schedule starts its runs, follows the hints of the program, and starts the
//! services that are down. Of the bases, it knows only what the reports say.

use std::time::Duration;

use itertools::Itertools;
use meta0::run::{Hindrance, Run, RunMark, RunOptions, RunReport};

use super::judge::{self, Breach, Verdict, Way, fail, kind_of};
use super::player::{Outcome, Player};
use super::schedule::{Leg, Schedule, Scope, Sequel, State};
use super::stage::{ADDRESSES, Stage};
use crate::namespace::{FaultAtRest, Faults, PROXIES, Set};

/// Long enough for copies and links to end, and for all services to load their prefixes.
pub(super) const CALM: Duration = Duration::from_secs(62);

/// The number of commands that may be needed once the faults are over.
pub(super) const COMMANDS: usize = 3;

pub(super) struct Operator<'a> {
    pub(super) player: Player,
    pub(super) schedule: &'a Schedule,
    /// The dead services that have not returned.
    pub(super) dead: Set,
    /// The requests of the last leg that was played.
    pub(super) routes: Vec<String>,
    /// Whether a hint has asked for a check of the files, and then for `--repaired`.
    pub(super) has_checked_files: bool,

    /// The faults that no move could see, and that the operator has ended.
    pub(super) mended: Vec<FaultAtRest>,
}

impl<'a> Operator<'a> {
    pub(super) fn new(schedule: &'a Schedule, has_trace: bool) -> Self {
        let mut player = Player::new(Stage::new(schedule, has_trace), schedule.seed);
        player.writes = schedule.writes;
        player.watch.may_restore = !schedule.has_defaults;
        let dead = player.stage.dead;
        Self {
            player,
            schedule,
            dead,
            routes: Vec::new(),
            has_checked_files: false,

            mended: Vec::new(),
        }
    }

    /// Plays the schedule. A loss is reported before a request that only broke its condition.
    pub(super) fn play(&mut self) -> Verdict<()> {
        let verdict = match self.schedule.drain {
            _ if self.schedule.is_lasting => self.play_lasting(),
            Some(drain) => self.play_drain(drain),
            None => self.play_plans(),
        };
        match (verdict, self.player.watch.risk.take()) {
            (Err(Breach { rule, details }), Some(risk)) => {
                fail(rule, format!("{details}\nbefore that, {}: {}", risk.rule, risk.details))
            }
            (Ok(()), Some(risk)) => Err(risk),
            (verdict, None) => verdict,
        }
    }

    fn play_plans(&mut self) -> Verdict<()> {
        let Schedule { state, legs, sequel, ends_back, .. } = self.schedule;
        let dead_legs = if let State::Dead { legs, .. } = state { *legs } else { 0 };
        self.disturb(legs, dead_legs)?;
        if dead_legs > legs.len() || sequel.is_some() {
            let report = self.finish(false)?;
            if let Some(sequel) = sequel.as_ref().filter(|_| report.stuck.is_empty()) {
                self.play_sequel(sequel)?;
            }
        }
        while self.schedule.returns_singly && self.dead.len() > 1 {
            let place = self.schedule.seed as usize % self.dead.len();
            self.start(self.dead.iter().skip(place).take(1).collect());
            self.player.pass(CALM)?;
            self.player.note(|| "=== repeat, since a service has returned".to_owned());
            self.run(&self.options(false), &Leg::default())?;
        }
        self.start(self.dead);
        self.finish(*ends_back && self.can_go_back()).map(drop)
    }

    /// More services die, and a second plan replaces them.
    fn play_sequel(&mut self, sequel: &Sequel) -> Verdict<()> {
        self.start(self.dead);
        self.player.pass(CALM)?;
        self.player.note(|| "=== a second plan".to_owned());
        self.player.stage.plan_again(self.schedule, sequel);
        self.player.watch.may_remove_kept = false;
        self.stop_clients(false);
        self.dead = self.player.stage.dead;
        self.disturb(&sequel.legs, usize::MAX)?;
        self.finish(false).map(drop)
    }

    /// The old addresses of renumbered services don't return.
    fn can_go_back(&self) -> bool {
        !matches!(self.schedule.state, State::Renumbered(_))
    }

    /// Plays runs with faults. The dead services return before leg number `dead_legs`.
    fn disturb(&mut self, legs: &[Leg], dead_legs: usize) -> Verdict<()> {
        self.player.most_down = self.most_down();
        self.player.stage.namespace.settings.faults = self.schedule.faults;
        for (number, leg) in legs.iter().enumerate() {
            if number == dead_legs {
                self.start(self.dead);
            }
            let is_back = leg.is_back && self.can_go_back();
            self.player.note(|| format!("=== disturbed run, back: {is_back}, {:?}", leg.scope));
            self.prepare(is_back);
            self.player.stage.namespace.replay_list(leg.replayed_links.into());
            self.player.watch.may_remove_kept |= leg.removes_kept;
            let options = self.options(is_back).remove_kept(leg.removes_kept);
            let outcome = self.run(&options, leg)?;
            // The checks and the links have a patience of their own, and count as one more database.
            self.judge_time(self.player.stage.subjects.len() + 1, leg)?;
            for stuck in outcome.iter().flatten().flat_map(|report| &report.stuck) {
                self.judge_cause(&stuck.reason);
            }
            if let Some(report) = outcome.iter().flatten().find(|it| !it.renamed.is_empty()) {
                return fail("a report names a file that was not renamed", report);
            }
            self.routes = std::mem::take(&mut self.player.routes);
            if let Some(Ok(report)) = outcome
                && let Some(options) = self.follow_hints(&options, &report)
            {
                self.run(&options, &Leg { scope: leg.scope, ..Leg::default() })?;
            }
            self.player.pass(Duration::from_secs(leg.pause.into()))?;
        }
        self.player.calm_down(Faults { races: self.schedule.faults.races, ..Faults::default() })
    }

    pub(super) fn run(&mut self, options: &RunOptions, leg: &Leg) -> Verdict<Option<Outcome>> {
        let Stage { namespace, plan, .. } = &self.player.stage;
        let mut options = options.clone();
        if let Some(seconds) = self.schedule.patience {
            options = options.patience(Duration::from_secs(seconds.into()));
        }
        let mut run = match leg.scope {
            Scope::Whole => Run::new(plan, &options),
            Scope::Wave(wave) => Run::new(plan, &options.wave(wave % plan.waves().len().max(1))),
            Scope::Settle => Run::new(plan, &options.settle(true)),
            Scope::Audit => Run::audit(plan.digits(), namespace.listed(), &options.back(false)),
        };
        self.player.drive_through(&mut run, &leg.incidents)
    }

    pub(super) fn options(&self, is_back: bool) -> RunOptions {
        let Schedule { jobs, batch, allows_changed, .. } = *self.schedule;
        let proxies = if self.schedule.has_unnamed_proxy { 1 } else { PROXIES };
        let options = RunOptions::new("NS").proxies(proxies).jobs(jobs).batch(batch);
        let mark = RunMark::new("plan", "here", self.player.stage.namespace.now().as_secs());
        let options = options
            .back(is_back)
            .allow_changed(allows_changed)
            .repaired(self.has_checked_files)
            .restore(self.player.watch.may_restore);
        let options =
            if self.schedule.seed.is_multiple_of(4) { options.mark(mark) } else { options };
        options.clients_stopped(self.player.stage.namespace.has_stopped_clients)
    }

    /// Every second operator stops the clients before a base that started empty goes back. The
    /// others wait for the hint.
    fn prepare(&mut self, is_back: bool) {
        let has_empty_start = self.player.stage.plan.starting_empty().len() > 0;
        if is_back && has_empty_start && self.schedule.seed.is_multiple_of(2) {
            self.stop_clients(true);
        }
    }

    pub(super) fn stop_clients(&mut self, are_stopped: bool) {
        self.player.stage.namespace.has_stopped_clients = are_stopped;
        self.player.writes = if are_stopped { 0 } else { self.schedule.writes };
    }

    /// Does what a report asks for in addition to a repeat. Returns the new options, if they differ.
    fn follow_hints(&mut self, options: &RunOptions, report: &RunReport) -> Option<RunOptions> {
        let kinds = kinds(report);
        let mut next = options.clone();
        if self.schedule.removes_kept && kinds.iter().any(|kind| kind == "kept") {
            self.player.watch.may_remove_kept = true;
            next = next.remove_kept(true);
        }
        // Services that only restart are up again for the next command.
        let gives_up = !self.dead.is_empty() && kinds.iter().any(|kind| kind == "unrestored");
        if gives_up || kinds.iter().any(|kind| kind == "unprobed" || kind == "single_replica") {
            self.player.watch.may_restore = true;
            next = next.restore(true);
        }
        if kinds.iter().any(|kind| kind == "single_replica" || kind == "clients_running") {
            self.stop_clients(true);
            next = next.clients_stopped(true);
        }
        self.player.note(|| format!("the report has {kinds:?}"));
        (next != *options).then_some(next)
    }

    /// The number of services that may be down at once, in addition to the dead ones.
    pub(super) fn most_down(&self) -> usize {
        let Stage { subjects, dead, .. } = &self.player.stage;
        let sizes = subjects.iter().flat_map(|subject| [subject.old.len(), subject.new.len()]);
        let spare = (sizes.filter(|size| *size > 0).min().unwrap_or(1) - 1) / 2;
        match self.schedule.state {
            // In that state, restarts lose writes before any run can prevent it.
            State::Halfway(_) => 0,
            _ if !dead.is_empty() => spare.saturating_sub(dead.len()),
            // A base with one or two replicas has no majority meanwhile, but loses nothing.
            _ => spare.max(1),
        }
    }

    pub(super) fn start(&mut self, services: Set) {
        self.dead = self.dead - services;
        services.iter().for_each(|service| self.player.stage.namespace.start(ADDRESSES[service]));
    }

    /// Restarts the services that the hint for a stuck database names. Returns whether the hint asks
    /// for a repeat.
    pub(super) fn restart_named(&mut self, reason: &Hindrance, restart: &[String]) -> bool {
        let named = match reason {
            Hindrance::NoMaster => restart,
            Hindrance::Behind { service } => std::slice::from_ref(service),
            _ => return matches!(reason, Hindrance::Unanswered { .. }),
        };
        let namespace = &mut self.player.stage.namespace;
        let named = namespace.set(named.iter().map(String::as_str));
        (named & namespace.up()).iter().for_each(|service| namespace.restart(service));
        true
    }

    /// Undisturbed runs complete the plan, and the result is judged.
    fn finish(&mut self, ends_back: bool) -> Verdict<RunReport> {
        self.prepare(ends_back);
        let outcome = self.repeat(ends_back)?;
        let Player { stage: Stage { namespace, subjects, .. }, watch, .. } = &mut self.player;
        subjects.iter().try_for_each(|it| judge::keeps_writes(namespace, watch, it.base))?;
        let (report, removes_kept) = match outcome {
            (Ok(report), removes_kept) => (report, removes_kept),
            (Err(error), _) => return fail("an undisturbed run fails", error),
        };
        if report.stuck.is_empty() && !judge::is_finished(&report) {
            return fail("an undisturbed run is not complete", format!("{report:?}"));
        }
        if judge::is_finished(&report) && subjects.iter().any(|it| namespace.is_stale(it.base)) {
            return fail("a meta0 is stale after a complete run", "");
        }
        if judge::is_finished(&report) && report.old_copies.is_empty() {
            subjects.iter().try_for_each(|it| judge::leaves_nothing(namespace, it.base))?;
        }
        // Services load missing bases by themselves, and those that a stale meta0 has hidden.
        namespace.pass(CALM);
        let way = Way { ends_back, removes_kept };
        for subject in subjects {
            match report.stuck.iter().find(|stuck| stuck.base == subject.base) {
                Some(stuck) => judge::stuck(namespace, watch, subject, &stuck.reason, way)?,
                None => judge::finished(namespace, watch, subject, way)?,
            }
        }
        self.player.pass(Duration::ZERO).map(|()| report)
    }

    /// Repeats the command while its report gives a reason. Returns the last
    /// outcome, and whether that run was to remove kept copies.
    fn repeat(&mut self, is_back: bool) -> Verdict<(Outcome, bool)> {
        let mut options = self.options(is_back);
        for repeats_left in (0..COMMANDS).rev() {
            self.player.pass(CALM)?;
            self.player.note(|| format!("=== undisturbed run, back: {is_back}"));
            let outcome = self.player.play(&options, &[])?.unwrap();
            let next = outcome.as_ref().ok().and_then(|report| self.follow_hints(&options, report));
            let mut wants_repeat = next.is_some();
            for stuck in outcome.iter().flat_map(|report| &report.stuck) {
                wants_repeat |= self.restart_named(&stuck.reason, &stuck.restart);
            }
            if !wants_repeat || repeats_left == 0 {
                return Ok((outcome, options == options.clone().remove_kept(true)));
            }
            options = next.unwrap_or(options);
        }
        unreachable!("the last repeat returns")
    }
}

/// The reasons why bases are stuck, and why old copies stay.
fn kinds(report: &RunReport) -> Vec<String> {
    let stuck = report.stuck.iter().map(|stuck| kind_of(&stuck.reason));
    stuck.chain(report.old_copies.iter().map(|copies| kind_of(&copies.reason))).collect_vec()
}
