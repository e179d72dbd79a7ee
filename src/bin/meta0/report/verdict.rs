//! The result of a command. The first word of its report, `ok` and `finding` in its JSON, and its
//! exit status all come from one value, so that they agree.

use std::fmt;
use std::process::ExitCode;

use anstyle::Style;
use meta0::plans::Progress;
use meta0::review;
use serde::Serialize;

use crate::system::terminal::{BAD, STRONG};

/// Prints as the first word of a report. Serializes as `ok` and `finding`, for a
/// flattened field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Verdict {
    /// Whether the exit status is 0.
    ok: bool,
    /// The name of the first word.
    finding: &'static str,
    #[serde(skip)]
    pub(crate) word: &'static str,
    /// [`BAD`] for problems.
    #[serde(skip)]
    pub(crate) style: Style,
    /// The exit status, if it is not 0 or 1 by `ok`.
    #[serde(skip)]
    status: Option<u8>,
    /// Whether the command has found its own result `OK`, whatever a note adds to that.
    #[serde(skip)]
    pub(crate) passes_strict: bool,
}

impl Verdict {
    pub(crate) const OK: Self = Self { passes_strict: true, ..Self::new(true, "ok", "OK", STRONG) };
    /// The result is valid and balanced, but the cluster survives less than before, or there are
    /// problems that the user excluded.
    pub(crate) const OK_BUT: Self = Self::new(true, "ok_but", "OK, BUT", BAD);
    /// A loss can stop bases, or has already left them short of replicas.
    pub(crate) const AT_RISK: Self = Self::new(true, "at_risk", "AT RISK", BAD);
    /// The mapping has problems.
    pub(crate) const NOT_OK: Self = Self::new(false, "not_ok", "NOT OK", BAD);
    /// The command did what was asked. The mapping can have problems.
    pub(crate) const DONE: Self = Self::new(true, "done", "DONE", STRONG);
    /// A plan would do what was asked, and nothing has changed yet.
    pub(crate) const PLANNED: Self = Self::new(true, "planned", "PLANNED", STRONG);
    /// The plan reaches a part of its goal.
    pub(crate) const PARTLY: Self = Self::new(true, "partly", "PARTLY", BAD);
    /// Changes of the plan are left.
    pub(crate) const OPEN: Self = Self::new(false, "open", "OPEN", STRONG);
    /// Changes are left, and somebody else changed the mapping too.
    const FOREIGN: Self = Self::new(false, "foreign", "FOREIGN", BAD).with_status(2);

    const fn new(ok: bool, finding: &'static str, word: &'static str, style: Style) -> Self {
        Self { ok, finding, word, style, status: None, passes_strict: false }
    }

    pub(crate) const fn with_status(self, status: u8) -> Self {
        Self { status: Some(status), ..self }
    }

    pub(crate) const fn ok_if(condition: bool) -> Self {
        if condition { Self::OK } else { Self::NOT_OK }
    }

    pub(crate) const fn for_plan(verdict: review::Verdict) -> Self {
        match verdict {
            review::Verdict::Ok => Self::OK,
            review::Verdict::OkBut => Self::OK_BUT,
            review::Verdict::Done => Self::PLANNED,
            review::Verdict::Partly => Self::PARTLY,
            _ => Self::NOT_OK,
        }
    }

    pub(crate) const fn for_progress(progress: &Progress) -> Self {
        if progress.is_done() {
            Self::DONE
        } else if progress.is_on_the_way() {
            Self::OPEN
        } else {
            Self::FOREIGN
        }
    }

    /// Whether the first word is `OK`, without `BUT`.
    pub(crate) fn is_plain_ok(self) -> bool {
        self.finding == Self::OK.finding
    }

    /// The first word `OK, BUT`, with the same exit status.
    pub(crate) const fn with_but(self) -> Self {
        Self { ok: self.ok, passes_strict: self.passes_strict, status: self.status, ..Self::OK_BUT }
    }

    /// The same words with exit status 1.
    pub(crate) const fn failing(self) -> Self {
        Self { ok: false, ..self }
    }

    /// Whether the exit status is 0.
    pub(crate) const fn is_ok(self) -> bool {
        self.ok
    }

    /// The exit status.
    pub(crate) fn status(self) -> ExitCode {
        match self.status {
            Some(status) => ExitCode::from(status),
            None if self.ok => ExitCode::SUCCESS,
            None => ExitCode::from(1),
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { word, style, .. } = self;
        write!(f, "{style}{word}{style:#}")
    }
}
