//! Shows how far a run has come: as a bar on a terminal, and as a line now and then elsewhere.

use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use meta0::RunProgress;

use crate::report::is_quiet;
use crate::words::{grouped, plural};

const BAR: usize = 20;

/// Erases the line of a terminal.
const ERASE: &str = "\r\x1B[K";

pub(crate) struct Meter {
    start: Instant,
    shown: Instant,
    is_terminal: bool,
    is_stopping: bool,
    /// What is counted, such as `change`.
    unit: &'static str,
}

impl Meter {
    pub(crate) fn new(unit: &'static str) -> Self {
        let start = Instant::now();
        Self {
            start,
            shown: start,
            is_terminal: io::stderr().is_terminal(),
            is_stopping: false,
            unit,
        }
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    pub(crate) fn show(&mut self, progress: RunProgress) {
        let interval = Duration::from_millis(if self.is_terminal { 250 } else { 10_000 });
        if self.shown.elapsed() < interval {
            return;
        }
        self.shown = Instant::now();
        let text = line(progress, self.unit, Some(self.elapsed()).filter(|_| !self.is_stopping));
        if self.is_terminal {
            let full = (BAR * progress.parts_done / progress.parts.max(1)).min(BAR);
            self.write(&format!("[{}{}] {text}", "#".repeat(full), "-".repeat(BAR - full)));
        } else {
            self.write(&format!("{text}\n"));
        }
    }

    pub(crate) fn say_stopping(&mut self, is_late: bool) {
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

impl Drop for Meter {
    fn drop(&mut self) {
        self.write("");
    }
}

/// The progress in words. With the time that it took, also the remaining time.
fn line(progress: RunProgress, unit: &str, elapsed: Option<Duration>) -> String {
    let RunProgress { changes, done, parts, parts_done, .. } = progress;
    let done = format!("{} of {} done", grouped(done.min(changes)), plural(changes, unit));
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
}
