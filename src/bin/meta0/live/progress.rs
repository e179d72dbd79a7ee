//! Shows the progress of a run, and tells when it has to stop.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use meta0::run::{Hindrance, RunProgress};
use terminal_size::terminal_size_of;

use crate::system::signals::interrupt;
use crate::system::terminal::{ERASE, can_erase, is_progress_hidden};
use crate::text::words::{grouped, if_any, plural};

/// The columns of the bar. With a wait and its countdown, the line has to fit into 80 columns.
const BAR: usize = 12;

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

    /// `obstacle` finds what the run is waiting for.
    pub(crate) fn show(
        &mut self,
        progress: RunProgress,
        obstacle: impl FnOnce() -> Option<Hindrance>,
    ) {
        let interval = Duration::from_millis(if self.can_erase { 250 } else { 10_000 });
        if self.shown.elapsed() < interval {
            return;
        }
        self.shown = Instant::now();
        let cause = obstacle().map(|hindrance| format!(": {hindrance}")).unwrap_or_default();
        // While the run waits, its pace so far says nothing about the rest.
        let has_pace = !self.is_stopping && cause.is_empty();
        let elapsed = if has_pace { Some(self.start.elapsed()) } else { None };
        let texts = texts(progress, self.unit, elapsed).map(|text| text + &cause);
        if self.can_erase {
            let width = terminal_size_of(io::stderr()).map_or(80, |(width, _)| width.0.into());
            self.write(&fitted(progress, &texts, width));
        } else {
            self.write(&format!("{}\n", texts[0]));
        }
    }

    /// Returns true once, after an interrupt or the time limit.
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

/// The line for a terminal: the bar, and the longest text that fits. A line that wraps can't be erased.
fn fitted(progress: RunProgress, texts: &[String; 4], width: usize) -> String {
    let [longer @ .., shortest] = texts.each_ref().map(|it| format!("[{}] {it}", bar(progress)));
    let line = longer.into_iter().find(|line| line.len() < width);
    line.unwrap_or_else(|| shortest.chars().take(width.saturating_sub(1)).collect())
}

/// The progress in words, with fewer and fewer details.
fn texts(progress: RunProgress, unit: &str, elapsed: Option<Duration>) -> [String; 4] {
    let RunProgress { changes, begun, done, parts, parts_done, .. } = progress;
    // The changes of a batch end together, so only the parts show that the work advances.
    let percent = (100 * parts_done / parts.max(1)).min(100);
    let all = match changes {
        // A run whose changes were all made before only checks their replicas.
        0 => " checked".to_owned(),
        _ => format!(" of {}", plural(changes, unit)),
    };
    let active = if_any(begun.saturating_sub(done), |it| format!(", {} under way", grouped(it)));
    let done = if_any(done.min(changes), |it| format!(", {} done", grouped(it)));
    let end = wait(progress).or_else(|| estimate(progress, elapsed?)).unwrap_or_default();
    let details = [all, done, active];
    [3, 2, 1, 0].map(|count| format!("{percent} %{}{end}", details[..count].concat()))
}

/// The end of the line while the run waits.
fn wait(progress: RunProgress) -> Option<String> {
    let waits = [
        (progress.waiting, "waiting for late requests"),
        (progress.waiting_for_services, "waiting for a service"),
        (progress.retrying, "retrying after a failure"),
    ];
    let (count, reason) = waits.into_iter().find(|(count, _)| *count > 0)?;
    Some(format!("; {} {reason}, {} s left", grouped(count), progress.wait_seconds))
}

/// The end of the line with the remaining time, once a part is done.
fn estimate(
    RunProgress { parts, parts_done, .. }: RunProgress,
    elapsed: Duration,
) -> Option<String> {
    let parts_left = parts.saturating_sub(parts_done) as u128;
    let left = (elapsed.as_millis() * parts_left).checked_div(parts_done as u128)?;
    Some(format!(", about {} left", rounded(Duration::from_millis(left.try_into().ok()?))))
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
        assert_eq!(texts(progress, "change", minute)[0], "0 % of 2,000 changes");
        (progress.done, progress.parts_done) = (10, 80);
        assert_eq!(
            texts(progress, "change", minute)[0],
            "1 % of 2,000 changes, 10 done, about 1 h 14 min left"
        );
    }

    #[test]
    fn a_run_without_changes_counts_its_checks() {
        let mut progress = RunProgress::default();
        progress.parts = 100;
        progress.parts_done = 93;
        assert_eq!(texts(progress, "change", None)[0], "93 % checked");
    }

    #[test]
    fn the_bar_tells_done_changes_from_those_under_way() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.begun, progress.done) = (100, 80, 10);
        (progress.parts, progress.parts_done) = (300, 150);
        assert_eq!(bar(progress), "#+++++------");
        assert_eq!(
            texts(progress, "change", None)[0],
            "50 % of 100 changes, 10 done, 70 under way"
        );
    }

    #[test]
    fn eighty_columns_have_the_bar_the_work_and_the_remaining_time() {
        let mut progress = RunProgress::default();
        let line = |it| fitted(it, &texts(it, "change", Some(Duration::from_secs(70))), 80);
        (progress.changes, progress.begun, progress.parts, progress.parts_done) =
            (128, 128, 384, 192);
        assert_eq!(
            line(progress),
            "[++++++------] 50 % of 128 changes, 128 under way, about 1 min 10 s left"
        );
        (progress.changes, progress.waiting, progress.wait_seconds) = (1_000_000, 1000, 65);
        assert_eq!(
            line(progress),
            "[++++++------] 50 %; 1,000 waiting for late requests, 65 s left"
        );
    }

    #[test]
    fn a_wait_with_its_countdown_fits_the_terminal() {
        let mut progress = RunProgress::default();
        (progress.changes, progress.waiting, progress.wait_seconds) = (4000, 600, 42);
        let text = texts(progress, "change", None);
        assert!((1..130).all(|width| fitted(progress, &text, width).len() < width));
        assert!(fitted(progress, &text, 80).ends_with("600 waiting for late requests, 42 s left"));
    }
}
