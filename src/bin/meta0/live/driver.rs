//! Lets a run work on a namespace, and asks the user before it changes anything.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use meta0::{Next, Preview, Run, RunError, RunReport};

use crate::failure::Failure;
use crate::live::progress::Meter;
use crate::live::proxies::{Proxies, Proxy};
use crate::output::{interrupt, watch_interrupts};
use crate::report::print_text;
use crate::terminal;

/// The longest time between two looks for an interrupt.
const TICK: Duration = Duration::from_millis(100);

/// Gives a run its answers and the time.
pub(crate) struct Driver {
    pub(crate) run: Run,
    proxies: Proxies,
    pub(crate) start: Instant,
}

pub(crate) enum Event {
    Preview(Preview),
    End(Result<RunReport, RunError>),
}

impl Driver {
    pub(crate) fn new(run: Run, proxies: &[Proxy], jobs: u16, timeout: Duration) -> Self {
        Self { run, proxies: Proxies::new(proxies, jobs.into(), timeout), start: Instant::now() }
    }

    /// Sends requests until the run has something to say. Calls `watch` whenever it waits.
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
                Next::Confirm(preview) => return Event::Preview(preview),
                Next::Done(result) => return Event::End(result),
            }
        }
    }

    /// Goes on after the preview, until the end, an interrupt or the time limit.
    pub(crate) fn carry_out(&mut self, limit: Option<Duration>) -> Result<RunReport, RunError> {
        terminal::end_progress();
        watch_interrupts();
        let (mut meter, mut is_stopping) = (Meter::new("change"), false);
        loop {
            let event = self.until_event(|run| {
                let progress = run.progress();
                // Each run makes some progress, and the last one also checks the earlier changes.
                let is_late = limit.is_some_and(|limit| meter.elapsed() >= limit)
                    && (1..progress.changes).contains(&progress.begun);
                if !is_stopping && (is_late || interrupt().is_some()) {
                    is_stopping = true;
                    run.stop();
                    meter.say_stopping(is_late);
                }
                meter.show(progress);
            });
            if let Event::End(result) = event {
                return result;
            }
        }
    }
}

/// Shows what a run will do. On a terminal, fails unless the user agrees or has said `yes`. `show`
/// is told whether a question follows.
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
