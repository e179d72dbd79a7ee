//! The errors that a command prints, with hints and the exit status.

pub(crate) mod advice;
mod refusal;

use std::error::Error;
use std::fmt::Display;
use std::io::Write;
use std::iter;
use std::process::ExitCode;

use itertools::Itertools;
use meta0::RebalanceError;
use meta0::input::{InputError, RuleKey};
use meta0::plans::ApplyError;
use serde::Serialize;

use crate::system::terminal::{self, wrap};
use crate::text::note::{Hint, Note, Severity};
use crate::text::selection::{Detail, Selection};
use crate::text::words::quoted;

/// One or more errors that end the program.
#[derive(Debug)]
pub(crate) struct Failure {
    kind: Kind,
    status: u8,
    problems: Vec<Note>,
    rejected_name: Option<RejectedName>,
}

/// The cause of a failure, for programs. `docs/formats.md` lists the names, which must not change.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    /// An argument is unknown, missing or malformed.
    Usage,
    /// An input can't be read, or has the wrong format.
    Input,
    /// An output can't be written.
    Output,
    /// The input looks like a mistake.
    Mistake,
    /// Any other failure with status 2.
    Rejected,
    /// A result is impossible, or a claim is wrong.
    Impossible,
    /// A signal has stopped the command.
    Interrupted,
}

/// A name that was not found, and the option that gave it. An argument has no option.
/// The best hint depends on the command, so `main` chooses it.
#[derive(Debug)]
pub(crate) enum RejectedName {
    Service { option: Option<String>, name: String },
    Base { option: String, name: String },
}

impl Failure {
    /// Wrong usage, or a file that can't be read or written: status 2.
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self::of_note(Note::new("", message))
    }

    /// Like [`Self::new`], with the hints of a note.
    pub(crate) fn of_note(note: Note) -> Self {
        Self::from_notes(vec![note]).of_kind(Kind::Rejected)
    }

    /// A run that has not begun, because of the finding of a note.
    pub(crate) fn before_any_change(note: Note) -> Self {
        let text = format!("{}. Nothing was changed", note.sentence());
        Self::of_note(Note { text, reason: None, ..note })
    }

    /// Input that looks like a mistake: status 2.
    pub(crate) fn from_notes(mut problems: Vec<Note>) -> Self {
        for problem in &mut problems {
            problem.severity = Severity::Error;
        }
        Self { kind: Kind::Mistake, status: 2, problems, rejected_name: None }
    }

    /// A failure with status 2 whose text is `what`, an error and its sources.
    pub(crate) fn because(what: impl Display, error: &dyn Error) -> Self {
        Self::new(format!("{what}: {}", with_sources(error)))
    }

    /// Like [`Self::because`], but with status 1: a result is impossible, or a claim is wrong.
    pub(crate) fn impossible(what: impl Display, error: &dyn Error) -> Self {
        Self::of_impossible(Note::new("", format!("{what}: {}", with_sources(error))))
    }

    fn of_impossible(note: Note) -> Self {
        Self { kind: Kind::Impossible, status: 1, ..Self::of_note(note) }
    }

    /// The failure after a signal.
    pub(crate) fn interrupted(signal: usize, message: &str) -> Self {
        // The status that shells report for a program that a signal ended.
        let status = u8::try_from(128 + signal).unwrap_or(u8::MAX);
        Self { kind: Kind::Interrupted, status, ..Self::new(message) }
    }

    pub(crate) fn with_status(self, status: u8) -> Self {
        Self { status, ..self }
    }

    /// Sets the kind. The status stays.
    pub(crate) fn of_kind(self, kind: Kind) -> Self {
        Self { kind, ..self }
    }

    /// The text of the first error.
    pub(crate) fn reason(&self) -> String {
        self.problems.first().map_or_default(Note::sentence)
    }

    /// Whether the status is 1.
    pub(crate) const fn is_impossible(&self) -> bool {
        self.status == 1
    }

    /// Records the name that caused the error.
    pub(crate) fn caused_by(self, name: RejectedName) -> Self {
        Self { rejected_name: Some(name), ..self }
    }

    pub(crate) const fn rejected_name(&self) -> Option<&RejectedName> {
        self.rejected_name.as_ref()
    }

    /// Sets what to do about the last error. This replaces its earlier hints.
    pub(crate) fn hint(self, hint: impl Into<Hint>) -> Self {
        self.hints([hint])
    }

    /// Like [`Self::hint`], for several alternatives or steps.
    pub(crate) fn hints(mut self, hints: impl IntoIterator<Item: Into<Hint>>) -> Self {
        if let Some(problem) = self.problems.last_mut() {
            problem.hints = hints.into_iter().map(Into::into).collect();
        }
        self
    }

    /// Adds the warnings among the notes about a list. A skipped line or column may be the cause.
    pub(crate) fn with_list_warnings(mut self, notes: &[Note]) -> Self {
        if self.is_impossible() {
            self.problems.extend(notes.iter().filter(|note| note.is_warning()).cloned());
        }
        self
    }

    /// The hints of all errors.
    pub(crate) fn into_hints(self) -> Vec<Hint> {
        self.problems.into_iter().flat_map(|problem| problem.hints).collect()
    }

    /// Puts a fact before the first error.
    pub(crate) fn with_fact(mut self, fact: impl Display) -> Self {
        if let Some(problem) = self.problems.first_mut() {
            problem.text.insert_str(0, &format!("{fact}, but "));
        }
        self
    }

    /// Puts an option or a file name before each error, unless it is empty.
    pub(crate) fn prefixed(mut self, option: &str) -> Self {
        if !option.is_empty() {
            for problem in &mut self.problems {
                problem.text.insert_str(0, &format!("{option}: "));
            }
        }
        self
    }

    /// Prints the errors on standard error, and returns the exit status.
    pub(crate) fn print(&self, detail: Detail) -> ExitCode {
        terminal::end_progress();
        // Only the remedies of an impossible wish are alternatives, of which the best suffice.
        let detail = if self.is_impossible() { detail } else { Detail::All };
        let text = Selection::new(&self.problems, detail).text();
        // If this fails, the error can't be reported anywhere.
        let _ = anstream::stderr().lock().write_all(wrap(text, true).as_bytes());
        ExitCode::from(self.status)
    }

    /// The object for `--format json`. Several errors have one line each in its texts.
    pub(crate) fn json(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Json {
            ok: bool,
            error: Details,
        }
        #[derive(Serialize)]
        struct Details {
            kind: Kind,
            message: String,
            hint: Option<String>,
        }
        let texts: Vec<_> = self.problems.iter().map(Note::sentence).collect();
        let hints: Vec<_> = self.problems.iter().filter_map(Note::hint_lines).collect();
        let hint_text = hints.join("\n");
        let hint = if hint_text.is_empty() { None } else { Some(hint_text) };
        Json { ok: false, error: Details { kind: self.kind, message: texts.join("\n"), hint } }
    }

    /// The failure for an error of the argument parser. Without a `hint`, it has the parser's tip.
    pub(crate) fn from_usage(error: &clap::Error, hint: Option<&str>) -> Self {
        let text = error.to_string();
        // The later paragraphs have the tip and the usage.
        let paragraph = text.split("\n\n").next().unwrap_or_default();
        let lines: Vec<_> =
            paragraph.trim_start_matches("error: ").lines().map(str::trim).collect();
        let tip = text.lines().find_map(|line| line.trim().strip_prefix("tip: "));
        let hints = hint.or(tip).unwrap_or_default().lines();
        Self::new(lines.join(" ")).of_kind(Kind::Usage).hints(hints)
    }
}

impl From<ApplyError> for Failure {
    fn from(error: ApplyError) -> Self {
        Self::because("the plan does not fit the mapping", &error)
    }
}

impl From<RebalanceError> for Failure {
    fn from(error: RebalanceError) -> Self {
        Self::new(error.to_string())
    }
}

impl From<InputError> for Failure {
    fn from(error: InputError) -> Self {
        let mut failure = Self::new(error.reason).prefixed(&error.key);
        if !error.similar.is_empty() {
            let similar: Vec<_> = error.similar.iter().map(quoted).collect();
            return failure.hint(format!("did you mean {}?", similar.join(" or ")));
        }
        if let Some(hint) = error.hint {
            failure = failure.hint(hint);
        }
        match error.unknown {
            Some(name) => {
                if error.rule == Some(RuleKey::HeldBases) {
                    return failure
                        .caused_by(RejectedName::Base { option: error.key, name: name.into() });
                }
                let option = (!error.key.is_empty()).then_some(error.key);
                failure.caused_by(RejectedName::Service { option, name: name.into() })
            }
            None => failure,
        }
    }
}

/// An error and its sources: `can't read x: not found`.
fn with_sources(error: &dyn Error) -> String {
    let chain = iter::successors(Some(error), |&error| error.source());
    chain.map(ToString::to_string).join(": ")
}
