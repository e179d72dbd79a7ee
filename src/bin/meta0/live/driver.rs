//! Drives a [`Run`] or a [`Maintenance`]: sends its requests, and asks the user before the first
//! change.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use meta0::meta2::{self, Handled, Maintenance, Workload};
use meta0::run::{Next, Preview, Run, RunError, RunReport};

use crate::failure::Failure;
use crate::live::Namespace;
use crate::live::mark::is_killed;
use crate::live::progress::ProgressBar;
use crate::live::proxies::Proxies;
use crate::output::print_text;
use crate::system::signals::watch_interrupts;
use crate::system::terminal;

/// The maximum time between two checks for an interrupt.
const TICK: Duration = Duration::from_millis(100);

/// Sends the requests of a run, and passes it the answers and the time.
pub(crate) struct Driver<R = Run> {
    pub(crate) run: R,
    proxies: Proxies,
    pub(crate) start: Instant,
}

#[expect(clippy::large_enum_variant, reason = "a run has only two events")]
pub(crate) enum Event {
    Preview(Preview),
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
            if let Some(event) = self.step(&mut watch) {
                return event;
            }
        }
    }

    /// Does what the run asks for next.
    pub(super) fn step(&mut self, watch: impl FnOnce(&mut Run)) -> Option<Event> {
        match self.run.next(self.start.elapsed()) {
            Next::Send(call) => self.proxies.send(call),
            Next::Wait(time) => {
                watch(&mut self.run);
                if let Some((call, answer)) = self.proxies.receive(time.min(TICK)) {
                    self.run.answer(&call, answer);
                }
            }
            Next::Confirm(mut preview) => {
                if let Some(mark) = &mut preview.mark {
                    mark.has_ended |= is_killed(mark);
                }
                return Some(Event::Preview(*preview));
            }
            Next::Done(result) => return Some(Event::End(result)),
        }
        None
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
                bar.show(run.progress(), || run.obstacle());
            });
            if let Event::End(result) = event {
                bar.finish(self.run.progress());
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
        let mut bar = ProgressBar::new("container");
        loop {
            let event = self.until_event(|run| {
                if bar.is_stop_due(run.progress(), limit) {
                    run.stop();
                }
                bar.show(run.progress(), || run.obstacle());
            });
            match event {
                meta2::Event::Handled(handled) => {
                    let may_go_on = take(&handled);
                    if !may_go_on {
                        self.run.stop();
                    }
                }
                meta2::Event::Done(result) => {
                    bar.finish(self.run.progress());
                    return result;
                }
                _ => {}
            }
        }
    }
}

/// The help of `--yes`.
pub(crate) const YES: &str = "Don't ask before the first change. Required if standard input or standard error is \
    redirected, as under cron or with 2>&1 | tee";

/// Shows what a run will do. Unless `yes` is set, then asks the user, which needs a terminal. `show` is
/// told whether the user has yet to confirm.
pub(crate) fn confirm(
    yes: bool,
    show: impl FnOnce(bool) -> Result<(), Failure>,
) -> Result<(), Failure> {
    show(!yes)?;
    if yes {
        return Ok(());
    }
    if !(io::stdin().is_terminal() && io::stderr().is_terminal()) {
        return Err(Failure::new(
            "not confirmed, since there is no terminal to ask on: nothing was changed",
        )
        .hint("add --yes"));
    }
    print_text("Go on? [y/N] ", true)?;
    let mut line = String::new();
    let is_read = io::stdin().read_line(&mut line).is_ok();
    let answer = line.trim().to_lowercase();
    if is_read && matches!(answer.as_str(), "y" | "yes") {
        return Ok(());
    }
    Err(Failure::new("not confirmed: nothing was changed"))
}
