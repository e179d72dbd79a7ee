//! Runs the procedure on a namespace in virtual time, with clients and incidents.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use meta0::proxy::Answer;
use meta0::run::{Call, Next, Preview, Retention, Run, RunError, RunOptions, RunReport};
use meta0::{Base, PrefixMapping};

use super::defect::Defect;
use super::judge::{Verdict, fail};
use super::moment::{Moment, counted, name_of};
use super::request_log::RequestLog;
use super::schedule::Incident;
use super::stage::{Stage, short_link, short_list};
use super::watch::Watch;
use crate::namespace::{CALLER_TIMEOUT, Dice, Faults, Id, PROXIES, Reply, Request};

/// A run that has not ended after this number of turns, for each base, never ends.
const TURNS: usize = 30_000;

/// The maximum time that a request or a reply is on its way.
const LATENCY: Duration = Duration::from_millis(20);

pub(super) type Outcome = Result<RunReport, RunError>;

pub(super) struct Player {
    pub(super) stage: Stage,
    /// The chance in percent that a client writes before a request.
    pub(super) writes: u8,
    /// The number of services that incidents may keep down at once.
    pub(super) most_down: usize,
    /// A proxy that answers nothing.
    pub(super) silent_proxy: Option<usize>,
    /// The number of times that meta0 lists the mapping before its file is damaged.
    pub(super) intact_lists: usize,
    /// The method, the path and the body of each request after the checks, if a test sets this
    /// to an empty list.
    pub(super) sent: Option<Vec<[String; 3]>>,
    /// The latest preview.
    pub(super) preview: Option<Preview>,
    /// The number of incidents that have struck, and have had an effect.
    pub(super) struck: usize,
    /// The route of each request of the last run.
    pub(super) routes: Vec<String>,
    /// The lasting faults that have begun, until the operator removes them.
    pub(super) defects: Vec<Defect>,
    /// How often the last run has sent each copy and each link, by path and body.
    pub(super) changes: BTreeMap<[String; 2], u32>,
    /// The longest time in which the last run sent no new copy or link, and the start of the latest.
    pub(super) longest_lull: Duration,
    lull_start: Duration,
    /// The services that incidents have stopped or frozen, in this order.
    down: VecDeque<Id>,
    /// The number of times that a master restarts during the next copy.
    restarts: u8,
    pub(super) watch: Watch,
    /// The bodies of `meta0_list` so far, and what they mean.
    listings: Vec<(String, Answer)>,
    dice: Dice,
    log: RequestLog,
}

/// A call that the run has made, until it gets the answer.
struct Flight {
    call: Call,
    phase: Phase,
    /// The end of the phase.
    until: Duration,
}

enum Phase {
    Outbound,
    Inbound(Reply),
    Lost,
}

/// What the incidents do to one request.
struct Fate {
    arrives: bool,
    /// What the run gets at once, instead of the reply.
    instead: Option<Phase>,
}

/// A run on bases, or on containers.
pub(super) trait Procedure {
    fn next(&mut self, now: Duration) -> Next;
    fn answer(&mut self, call: &Call, answer: Answer);
    fn stop(&mut self);
}

impl Procedure for Run {
    fn next(&mut self, now: Duration) -> Next {
        self.next(now)
    }

    fn answer(&mut self, call: &Call, answer: Answer) {
        self.answer(call, answer);
    }

    fn stop(&mut self) {
        self.stop();
    }
}

/// A run, and what is to happen to it.
struct Attempt<'a> {
    run: &'a mut dyn Procedure,
    flights: Vec<Flight>,
    incidents: VecDeque<(Moment, Incident)>,
    is_killed: bool,
}

impl Attempt<'_> {
    /// The incidents that strike at a request.
    fn take_incidents(&mut self, call: &Call) -> Vec<Incident> {
        let mut due = Vec::new();
        while let Some((moment, incident)) = self.incidents.front_mut() {
            let is_due =
                if due.is_empty() { moment.comes_with(call) } else { moment.is_same_request() };
            if !is_due {
                moment.count_request();
                break;
            }
            due.push(*incident);
            self.incidents.pop_front();
        }
        due
    }
}

impl Player {
    pub(super) fn new(stage: Stage, seed: u32) -> Self {
        Self {
            stage,
            writes: 0,
            most_down: 0,
            silent_proxy: None,
            intact_lists: usize::MAX,
            sent: None,
            preview: None,
            struck: 0,
            routes: Vec::new(),
            defects: Vec::new(),
            changes: BTreeMap::new(),
            longest_lull: Duration::ZERO,
            lull_start: Duration::ZERO,
            down: VecDeque::new(),
            restarts: 0,
            watch: Watch::default(),
            listings: Vec::new(),
            dice: Dice::new(u64::from(seed) << 32),
            log: RequestLog::default(),
        }
    }

    /// Plays one run of the plan. Returns nothing if it is killed.
    pub(super) fn play(
        &mut self,
        options: &RunOptions,
        incidents: &[(usize, Incident)],
    ) -> Verdict<Option<Outcome>> {
        self.drive(&mut Run::new(&self.stage.plan, options), incidents)
    }

    /// Plays one run, with incidents after numbers of requests. Returns nothing if it is killed.
    pub(super) fn drive(
        &mut self,
        run: &mut dyn Procedure,
        incidents: &[(usize, Incident)],
    ) -> Verdict<Option<Outcome>> {
        self.drive_through(run, &counted(incidents))
    }

    /// Like [`Self::drive`], for any moments.
    pub(super) fn drive_through(
        &mut self,
        run: &mut dyn Procedure,
        incidents: &[(Moment, Incident)],
    ) -> Verdict<Option<Outcome>> {
        let outcome = self.attempt(run, incidents);
        self.stage.namespace.abandon_requests();
        self.stage.namespace.thaw_meta0();
        outcome
    }

    fn attempt(
        &mut self,
        run: &mut dyn Procedure,
        incidents: &[(Moment, Incident)],
    ) -> Verdict<Option<Outcome>> {
        let (start, number) = (self.stage.namespace.now(), self.stage.namespace.begin_run());
        let mut attempt = Attempt {
            run,
            flights: Vec::new(),
            incidents: incidents.iter().cloned().collect(),
            is_killed: false,
        };
        self.routes.clear();
        self.changes.clear();
        (self.longest_lull, self.lull_start) = (Duration::ZERO, start);
        self.watch.see_start(&self.stage);
        for _ in 0..TURNS * self.stage.subjects.len().max(1) {
            let now = self.stage.namespace.now();
            self.longest_lull = self.longest_lull.max(now.saturating_sub(self.lull_start));
            if self.longest_lull > Duration::from_secs(3600) {
                break;
            }
            match attempt.run.next(now.saturating_sub(start)) {
                Next::Send(call) => {
                    let until = now + self.dice.time_up_to(LATENCY);
                    attempt.flights.push(Flight { call, phase: Phase::Outbound, until });
                }
                Next::Wait(time) => self.wait(&mut attempt, now.saturating_add(time))?,
                Next::Confirm(preview) => {
                    self.note(|| format!("the checks pass: {preview:?}"));
                    self.watch.see_preview(number, &preview);
                    self.preview = Some(*preview);
                    if let Some(sent) = &mut self.sent {
                        sent.clear();
                    }
                }
                Next::Done(outcome) => {
                    self.note(|| format!("the run ends: {outcome:?}"));
                    self.log.add(|| format!("{outcome:?}"));
                    let old_copies = outcome.iter().flat_map(|report| &report.old_copies);
                    let kept = old_copies.filter(|copies| copies.reason == Retention::Kept);
                    self.watch.keepers.extend(kept.map(|copies| copies.service.clone()));
                    return Ok(Some(outcome));
                }
            }
            if attempt.is_killed {
                return self.kill(attempt.flights).map(|()| None);
            }
        }
        fail("the run doesn't end", "")
    }

    /// Lets time pass until the run gets an answer, or until `end`.
    fn wait(&mut self, attempt: &mut Attempt<'_>, end: Duration) -> Verdict<()> {
        while !attempt.is_killed {
            let flights = attempt.flights.iter().enumerate();
            let next = flights.map(|(place, flight)| (flight.until, place)).min();
            let Some((until, place)) = next.filter(|(until, _)| *until <= end) else {
                return self.pass_until(end);
            };
            self.pass_until(until)?;
            let Flight { call, phase, .. } = attempt.flights.swap_remove(place);
            let answer = match phase {
                Phase::Outbound => {
                    self.deliver(attempt, call)?;
                    continue;
                }
                Phase::Inbound(reply) => {
                    let reply = self.stage.namespace.receive(reply);
                    self.read(&call, reply)
                }
                Phase::Lost => Answer::none("connection reset"),
            };
            attempt.run.answer(&call, answer);
            break;
        }
        Ok(())
    }

    /// Reading the mapping takes long, so the same text is read once.
    fn read(&mut self, call: &Call, reply: Reply) -> Answer {
        if reply.http == Reply::NO_ANSWER {
            return Answer::none("time-out");
        }
        if let meta0::proxy::Request::List { digits } = call.request() {
            let Some(left) = self.intact_lists.checked_sub(1) else {
                return Answer::Mapping(PrefixMapping::new(*digits));
            };
            self.intact_lists = left;
        }
        if let Some((_, answer)) = self.listings.iter().find(|(body, _)| *body == reply.body) {
            return answer.clone();
        }
        let is_short = self.stage.namespace.settings.has_short_links && reply.http == 200;
        let answer = match call.request() {
            meta0::proxy::Request::List { digits } if is_short => {
                Answer::Mapping(short_list(&reply.body, *digits))
            }
            request => request.answer(reply.http, reply.body.as_bytes()),
        };
        if matches!(answer, Answer::Mapping(_)) {
            self.listings.push((reply.body, answer.clone()));
        }
        answer
    }

    /// A request arrives at its proxy, after the incidents that are due.
    fn deliver(&mut self, attempt: &mut Attempt<'_>, call: Call) -> Verdict<()> {
        let is_silent = self.silent_proxy == Some(call.proxy());
        let mut fate = Fate { arrives: !is_silent, instead: None };
        for incident in attempt.take_incidents(&call) {
            self.struck += 1;
            self.note(|| format!("incident at {:?}: {incident:?}", name_of(&call)));
            match incident {
                Incident::RequestLost => fate.arrives = false,
                Incident::ReplyLost => fate.instead = Some(Phase::Lost),
                Incident::PageInstead(http) | Incident::PageAfter(http) => {
                    fate.arrives &= matches!(incident, Incident::PageAfter(_));
                    fate.instead = Some(Phase::Inbound(Reply::page(http)));
                }
                Incident::Stop => attempt.run.stop(),
                Incident::Kill => attempt.is_killed = true,
                _ => self.disturb(incident, call.proxy())?,
            }
            self.use_a_base();
        }
        self.use_a_base();
        let path = call.path();
        self.routes.push(Request { proxy: 0, method: "", path: &path, body: "" }.route().into());
        let reply = (fate.arrives && !attempt.is_killed).then(|| self.send(&call, &path));
        let (takes, phase) = match (fate.instead, reply.transpose()?) {
            (Some(phase), _) => (Duration::ZERO, phase),
            (None, Some(reply)) if reply.takes >= CALLER_TIMEOUT => (CALLER_TIMEOUT, Phase::Lost),
            (None, Some(reply)) => (reply.takes, Phase::Inbound(reply)),
            (None, None) => (Duration::ZERO, Phase::Lost),
        };
        let until = self.stage.namespace.now() + self.dice.time_up_to(LATENCY) + takes;
        attempt.flights.push(Flight { call, phase, until });
        Ok(())
    }

    /// An incident in the namespace, before a request to `proxy`.
    fn disturb(&mut self, incident: Incident, proxy: usize) -> Verdict<()> {
        let time = |seconds: u8| Duration::from_secs(seconds.into());
        let namespace = &mut self.stage.namespace;
        match incident {
            Incident::Down(place) => self.stop(place, None),
            Incident::Freeze(place, seconds) => self.stop(place, Some(time(seconds))),
            Incident::Up => self.start_all(),
            Incident::Defect(defect) => {
                defect.begin(&mut self.stage);
                self.defects.push(defect);
            }
            Incident::Stall(seconds) => self.pass(time(seconds))?,
            Incident::FreezeProxy(seconds) => namespace.freeze_proxy(proxy, time(seconds)),
            Incident::FreezeMeta0(service) => namespace.freeze_meta0(service),
            Incident::PushLost(service) => namespace.drop_a_push(service),
            Incident::RestartMeta0 => namespace.restart_meta0(),
            Incident::Restart(service) => namespace.restart(service),
            Incident::Mislead(place, absence) => {
                let base = self.stage.subjects[0].base;
                self.struck -= usize::from(!namespace.mislead_slave(base, place, absence));
            }
            Incident::LateLink => namespace.delays_a_link = true,
            Incident::LateCopy => namespace.delays_a_copy = true,
            Incident::LateCopyAndRestarts(count) => {
                (namespace.delays_a_copy, self.restarts) = (true, count);
            }
            _ => unreachable!("{incident:?} happens to a request or to the run"),
        }
        Ok(())
    }

    /// All that incidents have stopped starts, and only `faults` are left.
    pub(super) fn calm_down(&mut self, faults: Faults) -> Verdict<()> {
        let namespace = &mut self.stage.namespace;
        namespace.settings.faults = faults;
        for delay in [&mut namespace.delays_a_link, &mut namespace.delays_a_copy] {
            self.struck -= usize::from(std::mem::take(delay));
        }
        namespace.calm_meta0();
        self.restarts = 0;
        self.start_all();
        self.watch.see_events(&mut self.stage)
    }

    fn send(&mut self, call: &Call, path: &str) -> Verdict<Reply> {
        let body = match call.request() {
            meta0::proxy::Request::Link { rows }
                if self.stage.namespace.settings.has_short_links =>
            {
                Some(short_link(rows))
            }
            _ => call.body(),
        };
        let body = body.as_deref().unwrap_or_default();
        let rdir =
            self.stage.namespace.rdirs.iter().position(|it| Some(&*it.address) == call.rdir());
        let proxy = rdir.map_or(call.proxy(), |rdir| PROXIES + rdir);
        let request = Request { proxy, method: call.method(), path, body };
        self.log.add(|| (self.stage.namespace.now(), proxy, path, body));
        if let Some(sent) = &mut self.sent {
            sent.push([request.method, request.path, body].map(str::to_owned));
        }
        if ["admin/copy", "admin/meta0_force", "reference/force"].contains(&request.route()) {
            let count = self.changes.entry([path, body].map(str::to_owned)).or_default();
            *count += 1;
            if *count == 1 {
                self.lull_start = self.stage.namespace.now();
            }
        }
        let reply = self.stage.namespace.send(request);
        if matches!(call.request(), meta0::proxy::Request::Load { .. }) {
            // The time of a link, with its loads, doesn't count for the bases that wait for it.
            self.lull_start += reply.takes;
        }
        if let Some(base) =
            self.stage.namespace.base_of(request).filter(|_| request.route() == "admin/copy")
        {
            self.restart_masters(base);
        }
        self.watch.see_events(&mut self.stage)?;
        Ok(reply)
    }

    /// The restarts that are due during a copy. Clients make the services elect a master again.
    fn restart_masters(&mut self, base: Base) {
        for _ in 0..std::mem::take(&mut self.restarts) {
            let namespace = &mut self.stage.namespace;
            let Some(master) = namespace.master(base) else { return };
            if self.down.len() < self.most_down {
                namespace.restart(master);
                self.use_a_base();
            }
        }
    }

    /// Some of the requests on their way still arrive.
    fn kill(&mut self, flights: Vec<Flight>) -> Verdict<()> {
        for flight in flights {
            if matches!(flight.phase, Phase::Outbound) && self.dice.chance(50) {
                self.send(&flight.call, &flight.call.path())?;
            }
        }
        Ok(())
    }

    pub(super) fn pass(&mut self, time: Duration) -> Verdict<()> {
        self.pass_until(self.stage.namespace.now() + time)
    }

    /// Clients go on during a long wait.
    fn pass_until(&mut self, end: Duration) -> Verdict<()> {
        let time = end.saturating_sub(self.stage.namespace.now());
        if time > Duration::from_secs(3600) {
            return fail("the run waits for hours", format!("{time:?}"));
        }
        let parts = if time > 10 * LATENCY { 3 } else { 1 };
        for _ in 1..parts {
            self.stage.namespace.pass(time / parts);
            self.watch.see_events(&mut self.stage)?;
            self.use_a_base();
        }
        let rest = end.saturating_sub(self.stage.namespace.now());
        self.stage.namespace.pass(rest);
        self.watch.see_events(&mut self.stage)
    }

    /// A client may write to a base, or read from it. At 100 percent, it always writes.
    fn use_a_base(&mut self) {
        if self.dice.chance(self.writes) {
            let Stage { namespace, subjects, .. } = &mut self.stage;
            let Some(subject) = subjects.get(self.dice.below(subjects.len())) else { return };
            let proxy = self.dice.below(PROXIES);
            if self.writes < 100 && self.dice.chance(20) {
                namespace.read(proxy, subject.base).ok();
            } else {
                namespace.write(proxy, subject.base).ok();
            }
        }
    }

    /// Stops a service of the plan, given by its place among them, or freezes it for some time.
    fn stop(&mut self, place: usize, freeze: Option<Duration>) {
        let Stage { namespace, subjects, .. } = &mut self.stage;
        let services = subjects.iter().map(|it| it.old | it.new).reduce(|a, b| a | b);
        let services = services.unwrap_or_default() & namespace.up();
        let Some(service) = services.iter().cycle().nth(place).filter(|_| self.most_down > 0)
        else {
            self.struck -= 1;
            return;
        };
        self.down.retain(|service| !namespace.up().has(*service));
        if self.down.len() == self.most_down {
            let address = namespace.address(self.down.pop_front().unwrap()).to_owned();
            namespace.start(&address);
        }
        self.down.push_back(service);
        let address = namespace.address(service).to_owned();
        match freeze {
            Some(time) => namespace.freeze(service, time),
            None => namespace.stop(&address),
        }
    }

    /// Starts the services that incidents have stopped, and thaws all that is frozen.
    fn start_all(&mut self) {
        self.stage.namespace.thaw_meta0();
        self.stage.namespace.thaw_proxies();
        for service in self.down.drain(..) {
            let address = self.stage.namespace.address(service).to_owned();
            self.stage.namespace.start(&address);
        }
    }

    pub(super) fn note(&mut self, line: impl FnOnce() -> String) {
        if self.stage.namespace.trace.is_some() {
            self.stage.namespace.note(&line());
        }
    }
}
