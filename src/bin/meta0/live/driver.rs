//! Drives a [`Run`] or a [`Maintenance`]: sends its requests, asks the user before the first change,
//! shows the progress, and describes what is left.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use meta0::meta2::{self, Handled, Maintenance, Workload};
use meta0::{
    Hindrance, Next, OldCopies, Preview, Retention, Run, RunError, RunProgress, RunReport,
};

use crate::failure::Failure;
use crate::live::Namespace;
use crate::live::proxies::Proxies;
use crate::notes::Note;
use crate::output::{is_quiet, print_text};
use crate::signals::{interrupt, watch_interrupts};
use crate::terminal;
use crate::words::{agree, first_bases, first_names, if_any, plural};

/// The maximum time between two checks for an interrupt.
const TICK: Duration = Duration::from_millis(100);

/// Sends the requests of a run, and passes it the answers and the time.
pub(crate) struct Driver<R = Run> {
    pub(crate) run: R,
    proxies: Proxies,
    pub(crate) start: Instant,
}

pub(crate) enum Event {
    Preview(Box<Preview>),
    End(Result<RunReport, RunError>),
}

impl<R> Driver<R> {
    pub(crate) fn new(run: R, namespace: &Namespace, jobs: u16) -> Self {
        let proxies = Proxies::new(&namespace.proxies, jobs.into(), namespace.timeout);
        Self { run, proxies, start: Instant::now() }
    }
}

impl Driver {
    /// Sends requests until the run has a preview or ends. Calls `watch` whenever it waits.
    pub(crate) fn until_event(&mut self, mut watch: impl FnMut(&mut Run)) -> Event {
        loop {
            match self.run.next(self.start.elapsed()) {
                Next::Send(call) => self.proxies.send(call),
                Next::Wait(time) => {
                    watch(&mut self.run);
                    if let Some((call, answer)) = self.proxies.receive(time.min(TICK)) {
                        self.run.answer(&call, answer);
                    }
                }
                Next::Confirm(preview) => return Event::Preview(Box::new(preview)),
                Next::Done(result) => return Event::End(result),
            }
        }
    }

    /// Continues after the preview, until the end, an interrupt or the time limit.
    pub(crate) fn carry_out(&mut self, limit: Option<Duration>) -> Result<RunReport, RunError> {
        terminal::end_progress();
        watch_interrupts();
        let mut bar = ProgressBar::new("change");
        loop {
            let event = self.until_event(|run| {
                if bar.is_stop_due(run.progress(), limit) {
                    run.stop();
                }
            });
            if let Event::End(result) = event {
                return result;
            }
        }
    }
}

impl Driver<Maintenance> {
    /// Sends requests until the run has something to tell. Calls `watch` whenever it waits.
    fn until_event(&mut self, mut watch: impl FnMut(&mut Maintenance)) -> meta2::Event {
        loop {
            match self.run.next(self.start.elapsed()) {
                meta2::Event::Send(call) => self.proxies.send(call),
                meta2::Event::Wait(time) => {
                    watch(&mut self.run);
                    if let Some((call, answer)) = self.proxies.receive(time.min(TICK)) {
                        self.run.answer(&call, answer);
                    }
                }
                event => return event,
            }
        }
    }

    /// Sends the requests of the checks.
    pub(crate) fn check(&mut self) -> Result<Workload, RunError> {
        match self.until_event(|_| {}) {
            meta2::Event::Confirm(workload) => Ok(workload),
            meta2::Event::Done(Err(error)) => Err(error),
            _ => unreachable!("a run begins with its checks"),
        }
    }

    /// Continues after the checks, until the end, an interrupt or the time limit. `take` gets the
    /// result for each container, and returns whether the run may go on.
    pub(crate) fn carry_out(
        &mut self,
        limit: Option<Duration>,
        mut take: impl FnMut(&Handled) -> bool,
    ) -> Result<RunReport, RunError> {
        terminal::end_progress();
        watch_interrupts();
        let mut bar = ProgressBar::new(CONTAINER);
        loop {
            let event = self.until_event(|run| {
                if bar.is_stop_due(run.progress(), limit) {
                    run.stop();
                }
            });
            match event {
                meta2::Event::Handled(handled) if !take(&handled) => self.run.stop(),
                meta2::Event::Done(result) => return result,
                _ => {}
            }
        }
    }
}

/// Shows what a run will do. On a terminal, then asks the user, unless `yes` is set. `show` is told
/// whether this question follows.
pub(crate) fn confirm(
    yes: bool,
    show: impl FnOnce(bool) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let asks = !yes && io::stdin().is_terminal() && io::stderr().is_terminal();
    show(asks)?;
    if !asks {
        return Ok(());
    }
    print_text("Go on? [y/N] ", true)?;
    let mut line = String::new();
    let is_read = io::stdin().read_line(&mut line).is_ok();
    if is_read && ["y", "yes"].contains(&&*line.trim().to_lowercase()) {
        return Ok(());
    }
    Err(Failure::new("not confirmed: nothing was changed"))
}

const BAR: usize = 20;

const CONTAINER: &str = "container";

/// Erases the line of a terminal.
const ERASE: &str = "\r\x1B[K";

pub(crate) struct ProgressBar {
    start: Instant,
    shown: Instant,
    is_terminal: bool,
    is_stopping: bool,
    /// What is counted, such as `change`.
    unit: &'static str,
}

impl ProgressBar {
    pub(crate) fn new(unit: &'static str) -> Self {
        let (start, is_terminal) = (Instant::now(), io::stderr().is_terminal());
        Self { start, shown: start, is_terminal, is_stopping: false, unit }
    }

    pub(crate) fn show(&mut self, progress: RunProgress) {
        let interval = Duration::from_millis(if self.is_terminal { 250 } else { 10_000 });
        if self.shown.elapsed() < interval {
            return;
        }
        self.shown = Instant::now();
        let text =
            line(progress, self.unit, Some(self.start.elapsed()).filter(|_| !self.is_stopping));
        if self.is_terminal {
            self.write(&format!("[{}] {text}", bar(progress)));
        } else {
            self.write(&format!("{text}\n"));
        }
    }

    /// Shows the progress. Returns true once, after an interrupt or the time limit.
    fn is_stop_due(&mut self, progress: RunProgress, limit: Option<Duration>) -> bool {
        // The limit applies only after the first change, so that each run makes progress. It doesn't
        // apply after the last one, so that the final checks run.
        let is_late = limit.is_some_and(|limit| self.start.elapsed() >= limit)
            && (1..progress.changes).contains(&progress.begun);
        let is_due = !self.is_stopping && (is_late || interrupt().is_some());
        if is_due {
            self.say_stopping(is_late);
        }
        self.show(progress);
        is_due
    }

    fn say_stopping(&mut self, is_late: bool) {
        self.is_stopping = true;
        let (cause, more) = if is_late {
            ("the time is up", "")
        } else {
            ("interrupted", ". Ctrl-C again stops at once")
        };
        self.write(&format!("{cause}: finishing the changes that have begun{more}\n"));
    }

    /// The run doesn't depend on this output, so errors are ignored.
    fn write(&self, text: &str) {
        if !is_quiet() {
            _ = write!(io::stderr(), "{}{text}", if self.is_terminal { ERASE } else { "" });
        }
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        self.write("");
    }
}

/// A `#` for the changes that are done, and a `+` for the work on those that are under way.
fn bar(RunProgress { changes, done, parts, parts_done, .. }: RunProgress) -> String {
    let part = |some: usize, all: usize| (BAR * some / all.max(1)).min(BAR);
    let done = part(done, changes);
    let begun = part(parts_done, parts).max(done);
    "#".repeat(done) + &"+".repeat(begun - done) + &"-".repeat(BAR - begun)
}

/// The progress in words. If `elapsed` is given, the remaining time is estimated too.
fn line(progress: RunProgress, unit: &str, elapsed: Option<Duration>) -> String {
    let RunProgress { parts, parts_done, waiting, .. } = progress;
    // An audit counts bases in place of changes.
    let done = progress.to_string().replacen("change", unit, 1);
    if waiting > 0 {
        return if unit == CONTAINER { done.replacen("base", unit, 1) } else { done };
    }
    let left = elapsed.and_then(|elapsed| {
        let parts_left = parts.saturating_sub(parts_done) as u128;
        (elapsed.as_millis() * parts_left).checked_div(parts_done as u128)?.try_into().ok()
    });
    match left {
        Some(left) => format!("{done}, about {} left", rounded(Duration::from_millis(left))),
        None => done,
    }
}

/// A time in its two largest units: `1 h 5 min`, `2 min 10 s`, `7 s`.
pub(crate) fn rounded(time: Duration) -> String {
    match time.as_secs().max(1) {
        seconds @ ..60 => format!("{seconds} s"),
        seconds @ ..3600 => format!("{} min {} s", seconds / 60, seconds % 60),
        seconds => format!("{} h {} min", seconds / 3600, seconds / 60 % 60),
    }
}

pub(crate) const SLOW_COPY: &str = "raise proxy.outgoing.timeout.common on the proxies (30 s by default, at \
                         most 60), or lower --jobs";

/// A note for each reason why bases are stuck.
pub(crate) fn stuck_notes(report: &RunReport) -> Vec<Note> {
    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for stuck in &report.stuck {
        by_reason.entry(&stuck.reason).or_default().push(stuck.base);
    }
    // Each base can have another reason, so only the 10 most common ones are shown.
    let mut by_reason = Vec::from_iter(by_reason);
    by_reason.sort_by_key(|(_, bases)| Reverse(bases.len()));
    let (shown, rest) = by_reason.split_at(by_reason.len().min(10));
    let notes = shown.iter().map(|(reason, bases)| {
        let text = format!("{} ({}): {reason}", plural(bases.len(), "base"), first_bases(bases));
        let stuck = report.stuck.iter().filter(|stuck| stuck.reason == **reason);
        let restart: BTreeSet<_> = stuck.flat_map(|stuck| &stuck.restart).collect();
        let first = if_any(restart.len(), |_| {
            format!("restart {}, which can block the election. Otherwise ", first_names(&restart))
        });
        Note::with_hint("stuck", text, first + advice(reason))
    });
    let more: usize = rest.iter().map(|(_, bases)| bases.len()).sum();
    let text = agree(more, "more base is", "more bases are") + " stuck for other reasons";
    notes
        .chain((more > 0).then(|| Note::with_hint("stuck", text, "--format json lists all")))
        .collect()
}

fn advice(reason: &Hindrance) -> &'static str {
    match reason {
        Hindrance::Down { .. } | Hindrance::NoQuorum => {
            "repeat the command when the services are up, or make a new plan without them"
        }
        Hindrance::SlowCopy { .. } => SLOW_COPY,
        Hindrance::Kept { .. } => {
            "plan these bases onto other services. Or save the old files, since they may be the only \
             ones with some writes: --remove-kept then destroys them"
        }
        Hindrance::Dead => "start one of the services, or make a new plan with --dead recreate",
        Hindrance::Returned => {
            "`meta0 plan rest` with the present services makes a plan that copies the data"
        }
        Hindrance::OldAddress { .. } => "give the service its new address first",
        Hindrance::NoOldCopy | Hindrance::LastReplica | Hindrance::Foreign => {
            "a new plan from the present mapping can move these bases"
        }
        Hindrance::Unanswered { .. } => {
            "restart the proxy or the service that hangs, which drops the request. Then repeat the command"
        }
        Hindrance::Stranded => {
            "save these files: they may be the only data. If the mapping is out of date, restart the \
             meta0 services and repeat the command"
        }
        Hindrance::SingleReplica | Hindrance::ClientsRunning => {
            "stop all clients, and repeat the command with --clients-stopped"
        }
        Hindrance::OtherPeers => "finish the plan that changes these bases, or take it back",
        _ => "see the logs of their services, and repeat the command",
    }
}

/// Notes about old copies that remain, and about slow copies.
pub(crate) fn leftover_notes(report: &RunReport) -> Vec<Note> {
    let mut by_reason = BTreeMap::<_, (Vec<_>, usize)>::new();
    for OldCopies { service, reason, bases, .. } in &report.old_copies {
        let (services, count) = by_reason.entry(reason).or_default();
        services.push(service);
        *count += bases.len();
    }
    let notes = by_reason.into_iter().map(|(reason, (services, count))| {
        let (why, hint) = match reason {
            Retention::Kept => (
                "Such a copy may have data that its base lacks",
                "save these files if you need their data: --remove-kept then destroys them",
            ),
            Retention::PeerDown => (
                "A service that keeps the base is down",
                "repeat the command as soon as it is up: it then gets the new peers, and the \
                 old copies are removed",
            ),
            _ => (
                "Nothing can be removed from a service that is down",
                "if it returns, the same command removes its old copies",
            ),
        };
        let copies = agree(count, "old copy stays", "old copies stay");
        Note::with_hint("old_copies", format!("{copies} on {}. {why}", first_names(services)), hint)
    });
    let slow = agree(report.slow_copies, "copy", "copies") + " ran into the time-out of the proxy";
    let is_named = report.stuck.iter().any(|it| matches!(it.reason, Hindrance::SlowCopy { .. }));
    let slow = (report.slow_copies > 0 && !is_named)
        .then(|| Note::with_hint("slow_copies", slow, SLOW_COPY));
    notes.chain(slow).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_time_is_in_proportion_to_the_remaining_parts() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.parts) = (2000, 6000);
        let minute = Some(Duration::from_mins(1));
        assert_eq!(line(progress, "change", minute), "0 of 2,000 changes done");
        (progress.done, progress.parts_done) = (10, 80);
        assert_eq!(
            line(progress, "change", minute),
            "10 of 2,000 changes done, about 1 h 14 min left"
        );
    }

    #[test]
    fn the_bar_tells_done_changes_from_those_under_way() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.begun, progress.done) = (100, 80, 10);
        (progress.parts, progress.parts_done) = (300, 150);
        assert_eq!(bar(progress), "##++++++++----------");
        assert_eq!(line(progress, "change", None), "10 of 100 changes done, 70 more begun");
    }
}
