//! Shows the progress of a run, and tells when it has to stop.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use meta0::RunProgress;
use terminal_size::terminal_size_of;

use crate::system::signals::interrupt;
use crate::system::terminal::{ERASE, can_erase, is_progress_hidden};

const BAR: usize = 20;

pub(crate) struct ProgressBar {
    start: Instant,
    shown: Instant,
    can_erase: bool,
    is_stopping: bool,
    /// What is counted, such as `change`.
    unit: &'static str,
}

impl ProgressBar {
    pub(crate) fn new(unit: &'static str) -> Self {
        let (start, can_erase) = (Instant::now(), can_erase());
        Self { start, shown: start, can_erase, is_stopping: false, unit }
    }

    pub(crate) fn show(&mut self, progress: RunProgress) {
        let interval = Duration::from_millis(if self.can_erase { 250 } else { 10_000 });
        if self.shown.elapsed() < interval {
            return;
        }
        self.shown = Instant::now();
        let text =
            line(progress, self.unit, Some(self.start.elapsed()).filter(|_| !self.is_stopping));
        if self.can_erase {
            let width = terminal_size_of(io::stderr()).map_or(80, |(width, _)| width.0.into());
            self.write(&fitted(progress, &text, width));
        } else {
            self.write(&format!("{text}\n"));
        }
    }

    /// Shows the progress. Returns true once, after an interrupt or the time limit.
    pub(super) fn is_stop_due(&mut self, progress: RunProgress, limit: Option<Duration>) -> bool {
        // The limit applies only after the first change, so that each run makes progress. It doesn't
        // apply after the last one, so that the final checks run.
        let is_late = limit.is_some_and(|limit| self.start.elapsed() >= limit)
            && progress.parts_done > 0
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
        if !is_progress_hidden() {
            _ = write!(io::stderr(), "{}{text}", if self.can_erase { ERASE } else { "" });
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

/// The line for a terminal, with the bar if there is room. A line that wraps can't be erased.
fn fitted(progress: RunProgress, text: &str, width: usize) -> String {
    let with_bar = format!("[{}] {text}", bar(progress));
    if with_bar.len() < width {
        with_bar
    } else {
        text.chars().take(width.saturating_sub(1)).collect()
    }
}

/// The progress in words. If `elapsed` is given, the remaining time is estimated too.
fn line(progress: RunProgress, unit: &str, elapsed: Option<Duration>) -> String {
    let RunProgress { parts, parts_done, waiting, waiting_for_services, retrying, .. } = progress;
    // The changes of a batch end together, so only the parts show that the work advances.
    let percent = (100 * parts_done / parts.max(1)).min(100);
    let done = format!("{percent} %: {}", progress.to_string().replacen("change", unit, 1));
    if waiting + waiting_for_services + retrying > 0 {
        return done;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_time_is_in_proportion_to_the_remaining_parts() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.parts) = (2000, 6000);
        let minute = Some(Duration::from_mins(1));
        assert_eq!(line(progress, "change", minute), "0 %: 0 of 2,000 changes done");
        (progress.done, progress.parts_done) = (10, 80);
        assert_eq!(
            line(progress, "change", minute),
            "1 %: 10 of 2,000 changes done, about 1 h 14 min left"
        );
    }

    #[test]
    fn the_bar_tells_done_changes_from_those_under_way() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.begun, progress.done) = (100, 80, 10);
        (progress.parts, progress.parts_done) = (300, 150);
        assert_eq!(bar(progress), "##++++++++----------");
        assert_eq!(line(progress, "change", None), "50 %: 10 of 100 changes done, 70 more begun");
    }

    #[test]
    fn a_wait_with_its_countdown_fits_the_terminal() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.waiting, progress.wait_seconds) = (4000, 600, 42);
        let text = line(progress, "change", None);
        assert!((1..130).all(|width| fitted(progress, &text, width).len() < width));
        assert!(fitted(progress, &text, 80).ends_with("600 waiting for late requests, 42 s left"));
    }
}
