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
    last_shown: Instant,
    meter: Meter,
    can_erase: bool,
    is_stopping: bool,
    /// What is counted, such as `change`.
    unit: &'static str,
}

impl ProgressBar {
    pub(crate) fn new(unit: &'static str) -> Self {
        let start = Instant::now();
        Self {
            start,
            last_shown: start,
            meter: Meter::default(),
            can_erase: can_erase(),
            is_stopping: false,
            unit,
        }
    }

    /// `obstacle` finds what the run is waiting for.
    pub(crate) fn show(
        &mut self,
        progress: RunProgress,
        obstacle: impl FnOnce() -> Option<Hindrance>,
    ) {
        self.meter.advance(self.start.elapsed(), progress);
        // In a log, each update adds a line.
        let interval = Duration::from_millis(if self.can_erase { 250 } else { 10_000 });
        if self.last_shown.elapsed() < interval {
            return;
        }
        self.last_shown = Instant::now();

        let cause = obstacle().map_or_default(|hindrance| format!(": {hindrance}"));
        // While the run waits, its pace so far says nothing about the rest.
        let has_pace = !self.is_stopping && cause.is_empty();
        let pace = if has_pace { Some(self.meter.without_waits) } else { None };
        let texts = texts(progress, self.unit, pace).map(|text| text + &cause);
        if self.can_erase {
            let width = terminal_size_of(io::stderr()).map_or(80, |(width, _)| width.0.into());
            self.write(&fitted(progress, &texts, width));
        } else {
            self.write(&format!("{}\n", texts[0]));
        }
    }

    /// Returns true once, after an interrupt or the time limit.
    pub(super) fn is_stop_due(&mut self, progress: RunProgress, limit: Option<Duration>) -> bool {
        // The limit applies only after the first change, so that each run makes progress. It
        // doesn't apply after the last one, so that the final checks run.
        let is_late = limit.is_some_and(|limit| self.start.elapsed() >= limit)
            && progress.parts_done > 0
            && (1..progress.changes).contains(&progress.begun);
        let is_due = !self.is_stopping && (is_late || interrupt().is_some());
        if is_due {
            self.say_stopping(is_late);
        }
        is_due
    }

    /// After a stop, says how long the remaining changes take.
    pub(super) fn finish(self, progress: RunProgress) {
        let Meter { overall, without_waits } = self.meter;
        let left = progress.changes.saturating_sub(progress.done);
        if self.is_stopping
            && left > 0
            && let Some(time) = without_waits.time_left(progress).or(overall.time_left(progress))
        {
            self.write(&format!(
                "{} left: about {} at this pace\n",
                plural(left, self.unit),
                rounded(time)
            ));
        }
    }

    fn say_stopping(&mut self, is_late: bool) {
        self.is_stopping = true;
        self.write(if is_late {
            "the time is up: finishing the changes that have begun\n"
        } else {
            "interrupted: finishing the changes that have begun. Ctrl-C again stops at once\n"
        });
    }

    /// The run doesn't depend on this output, so errors are ignored.
    fn write(&self, text: &str) {
        if !is_progress_hidden() {
            let erase = if self.can_erase { ERASE } else { "" };
            let _ = write!(io::stderr(), "{erase}{text}");
        }
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        // This erases the bar.
        self.write("");
    }
}

/// The time that a number of parts took.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Pace {
    time: Duration,
    parts: usize,
}

impl Pace {
    /// `None` until a part is done.
    fn time_left(self, progress: RunProgress) -> Option<Duration> {
        let parts_left = progress.parts.saturating_sub(progress.parts_done) as u128;
        let millis = (self.time.as_millis() * parts_left).checked_div(self.parts as u128)?;
        Some(Duration::from_millis(millis.try_into().ok()?))
    }
}

/// Measures the pace of a run.
#[derive(Default)]
struct Meter {
    overall: Pace,
    /// A wait takes as long for one base as for all, so it says nothing about the rest.
    without_waits: Pace,
}

impl Meter {
    fn advance(&mut self, now: Duration, progress: RunProgress) {
        if wait(progress).is_none() {
            self.without_waits.time += now.saturating_sub(self.overall.time);
            self.without_waits.parts += progress.parts_done.saturating_sub(self.overall.parts);
        }
        self.overall = Pace { time: now, parts: progress.parts_done };
    }
}

/// A `#` for the changes that are done, and a `+` for the work on those that are under way.
fn bar(progress: RunProgress) -> String {
    let columns = |count: usize, total: usize| (BAR * count / total.max(1)).min(BAR);
    let done = columns(progress.done, progress.changes);
    let begun = columns(progress.parts_done, progress.parts).max(done);
    "#".repeat(done) + &"+".repeat(begun - done) + &"-".repeat(BAR - begun)
}

/// The line for a terminal: the bar, and the longest text that fits. A line that wraps can't be
/// erased.
fn fitted(progress: RunProgress, texts: &[String; 4], width: usize) -> String {
    let bar = bar(progress);
    let [longer @ .., shortest] = texts;
    for text in longer {
        let line = format!("[{bar}] {text}");
        if line.len() < width {
            return line;
        }
    }
    format!("[{bar}] {shortest}").chars().take(width.saturating_sub(1)).collect()
}

/// The progress in words, with fewer and fewer details.
fn texts(progress: RunProgress, unit: &str, pace: Option<Pace>) -> [String; 4] {
    let RunProgress { changes, begun, done, parts, parts_done, .. } = progress;
    // The changes of a batch end together, so only the parts show that the work advances.
    let percent = (100 * parts_done / parts.max(1)).min(100);
    let total = match changes {
        // A run whose changes were all made before only checks their replicas.
        0 => " checked".to_owned(),
        _ => format!(" of {}", plural(changes, unit)),
    };
    let waiting = wait(progress);
    // A base can wait before or after its change has begun, so the two counts would overlap.
    let active_count = if waiting.is_some() { 0 } else { begun.saturating_sub(done) };
    let active = if_any(active_count, |count| format!(", {} under way", grouped(count)));
    let finished = if_any(done.min(changes), |count| format!(", {} done", grouped(count)));
    let end = waiting.or_else(|| estimate(progress, pace?)).unwrap_or_default();
    [
        format!("{percent} %{total}{finished}{active}{end}"),
        format!("{percent} %{total}{finished}{end}"),
        format!("{percent} %{total}{end}"),
        format!("{percent} %{end}"),
    ]
}

/// The end of the line while the run waits.
fn wait(progress: RunProgress) -> Option<String> {
    // `wait_seconds` belongs to the first of these waits that has any bases.
    let waits = [
        (progress.waiting, "waiting for late requests"),
        (progress.waiting_for_services, "waiting for a service"),
        (progress.retrying, "retrying after a failure"),
    ];
    let (count, reason) = waits.into_iter().find(|(count, _)| *count > 0)?;
    Some(format!("; {} {reason}, {} s left", grouped(count), progress.wait_seconds))
}

/// The end of the line with the remaining time, once a part is done.
fn estimate(progress: RunProgress, pace: Pace) -> Option<String> {
    Some(format!(", about {} left", rounded(pace.time_left(progress)?)))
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
        progress.changes = 2000;
        progress.parts = 6000;
        let minute = |parts| Some(Pace { time: Duration::from_secs(60), parts });
        assert_eq!(texts(progress, "change", minute(0))[0], "0 % of 2,000 changes");
        progress.done = 10;
        progress.parts_done = 80;
        assert_eq!(
            texts(progress, "change", minute(80))[0],
            "1 % of 2,000 changes, 10 done, about 1 h 14 min left"
        );
    }

    #[test]
    fn a_wait_does_not_count_for_the_pace() {
        let mut meter = Meter::default();
        let mut progress = RunProgress::default();
        progress.parts = 235;
        for second in 1..=70 {
            progress.waiting = usize::from(second <= 65);
            progress.parts_done += if second <= 65 { 1 } else { 10 };
            meter.advance(Duration::from_secs(second), progress);
        }
        assert_eq!(meter.without_waits.time_left(progress), Some(Duration::from_secs(12)));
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
        progress.changes = 100;
        progress.begun = 80;
        progress.done = 10;
        progress.parts = 300;
        progress.parts_done = 150;
        assert_eq!(bar(progress), "#+++++------");
        assert_eq!(
            texts(progress, "change", None)[0],
            "50 % of 100 changes, 10 done, 70 under way"
        );
    }

    #[test]
    fn eighty_columns_have_the_bar_the_work_and_the_remaining_time() {
        let mut progress = RunProgress::default();
        let pace = Some(Pace { time: Duration::from_secs(70), parts: 192 });
        let line = |progress| fitted(progress, &texts(progress, "change", pace), 80);
        progress.changes = 128;
        progress.begun = 128;
        progress.parts = 384;
        progress.parts_done = 192;
        assert_eq!(
            line(progress),
            "[++++++------] 50 % of 128 changes, 128 under way, about 1 min 10 s left"
        );
        progress.changes = 1_000_000;
        progress.waiting = 1000;
        progress.wait_seconds = 65;
        assert_eq!(
            line(progress),
            "[++++++------] 50 %; 1,000 waiting for late requests, 65 s left"
        );
    }

    #[test]
    fn waiting_changes_are_not_counted_as_under_way_too() {
        let mut progress = RunProgress::default();
        progress.changes = 60;
        progress.begun = 20;
        progress.waiting = 60;
        progress.wait_seconds = 42;
        assert_eq!(
            texts(progress, "change", None)[0],
            "0 % of 60 changes; 60 waiting for late requests, 42 s left"
        );
    }

    #[test]
    fn a_wait_with_its_countdown_fits_the_terminal() {
        let mut progress = RunProgress::default();
        progress.changes = 4000;
        progress.waiting = 600;
        progress.wait_seconds = 42;
        let text = texts(progress, "change", None);
        assert!((1..130).all(|width| fitted(progress, &text, width).len() < width));
        assert!(fitted(progress, &text, 80).ends_with("600 waiting for late requests, 42 s left"));
    }
}
