//! Output for terminals: styles, a progress line for long runs, and lines wrapped between words.

use std::borrow::Cow;
use std::env;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use anstream::adapter::strip_str;
use anstyle::{AnsiColor, Style};
use terminal_size::{Width, terminal_size_of};
use textwrap::core::display_width;
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm, fill};

pub(crate) const PLAIN: Style = Style::new();
pub(crate) const STRONG: Style = Style::new().bold();
pub(crate) const BAD: Style = AnsiColor::Red.on_default().bold();
/// Only for bars: green text is hard to read on white.
pub(crate) const GOOD: Style = AnsiColor::Green.on_default();

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    NotShown,
    Shown,
    Ended,
}

static PROGRESS: Mutex<Progress> = Mutex::new(Progress::NotShown);

fn progress() -> MutexGuard<'static, Progress> {
    PROGRESS.lock().unwrap_or_else(PoisonError::into_inner)
}

static IS_PROGRESS_HIDDEN: AtomicBool = AtomicBool::new(false);

/// Suppresses all progress from now on. Cron mails any output, and a monitor can take it for the
/// result.
pub(crate) fn hide_progress() {
    IS_PROGRESS_HIDDEN.store(true, Ordering::Relaxed);
    end_progress();
}

pub(crate) fn is_progress_hidden() -> bool {
    IS_PROGRESS_HIDDEN.load(Ordering::Relaxed)
}

/// Erases the line of a terminal.
pub(crate) const ERASE: &str = "\r\x1B[K";

/// Whether standard error is a terminal that understands [`ERASE`].
pub(crate) fn can_erase() -> bool {
    io::stderr().is_terminal() && env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// Shows a progress line from the first second on, if it can be erased.
pub(crate) fn start_progress() {
    if !can_erase() {
        return;
    }
    thread::spawn(|| {
        for seconds in 1_u32.. {
            thread::sleep(Duration::from_secs(1));
            let mut progress = progress();
            if *progress == Progress::Ended {
                return;
            }
            *progress = Progress::Shown;
            // The result doesn't depend on this line, so errors are ignored.
            let _ = write!(io::stderr(), "\rworking, {seconds} s so far");
        }
    });
}

/// Removes the progress line. Call it before you print anything.
pub(crate) fn end_progress() {
    let before = std::mem::replace(&mut *progress(), Progress::Ended);
    if before == Progress::Shown {
        let _ = write!(io::stderr(), "{ERASE}");
    }
}

/// The last column at which the text of a fact can begin, as in `survives  loss of any 1 site`.
const TEXT_COLUMN: usize = 11;

/// A space at which no line is wrapped. Names can't contain it, since reports escape it.
const NO_BREAK: &str = "\u{a0}";

/// Wraps the lines of a report if the stream is a terminal.
pub(crate) fn wrap(report: String, to_stderr: bool) -> String {
    let size =
        if to_stderr { terminal_size_of(io::stderr()) } else { terminal_size_of(io::stdout()) };
    match size {
        Some((Width(width), _)) if width > 0 => fold(&report, width.into()),
        _ => report,
    }
}

fn fold(report: &str, width: usize) -> String {
    report.split_inclusive('\n').map(|line| fold_line(line, width)).collect()
}

fn fold_line(line: &str, width: usize) -> Cow<'_, str> {
    if display_width(line.trim_end()) <= width {
        return line.into();
    }

    // The text begins after the last gap of two spaces.
    let text_start = strip_str(line).to_string().rfind("  ").map_or(0, |gap| gap + 2);
    let is_table_row = text_start > TEXT_COLUMN;
    if is_table_row {
        return line.into();
    }

    // The text of a fact continues in its column. Other text continues two columns further in.
    let is_fact = text_start + 2 > TEXT_COLUMN;
    let indent = " ".repeat(if is_fact { text_start } else { text_start + 2 });
    let options = Options::new(width)
        .subsequent_indent(&indent)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit);
    fill(&with_unbreakable_commands(line), options).replace(NO_BREAK, " ").into()
}

/// Replaces the spaces between backticks. A command stays on one line, so that it can be pasted.
fn with_unbreakable_commands(line: &str) -> String {
    let mut parts = Vec::new();
    for (place, part) in line.split('`').enumerate() {
        let is_command = place % 2 == 1;
        parts.push(if is_command { part.replace(' ', NO_BREAK) } else { part.to_owned() });
    }
    parts.join("`")
}

#[cfg(test)]
mod tests {
    use super::fold;

    #[test]
    fn prose_is_broken_between_words_and_tables_are_not() {
        for (line, wanted) in [
            ("NOT OK: 1 base dead", "NOT OK: 1 base\n  dead"),
            (
                "\u{1b}[1mnotes\u{1b}[0m     a b c d e",
                "\u{1b}[1mnotes\u{1b}[0m     a b c\n          d e",
            ),
            ("  base \"0\" is on a", "  base \"0\" is\n    on a"),
            ("service  load  band  off", "service  load  band  off"),
            ("a-name-that-has-no-blanks", "a-name-that-has-no-blanks"),
            ("run `meta0 plan run a` now", "run\n  `meta0 plan run a`\n  now"),
            ("as it is", "as it is"),
        ] {
            assert_eq!(fold(&format!("{line}\n"), 15), format!("{wanted}\n"));
        }
    }
}
