//! Prints what a command found, as text or as JSON.

use clap::ValueEnum;
use serde::Serialize;

use crate::failure::Failure;
use crate::notes::{Note, to_text};
use crate::output::{SOURCE, is_quiet, print_if_quiet, print_text};
use crate::report::verdict::Verdict;
use crate::terminal::wrap;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Format {
    /// Text for people
    #[default]
    Text,
    /// One JSON object for programs
    Json,
}

#[derive(Debug)]
pub(crate) struct Answer<'a, T> {
    pub(crate) command: &'a str,
    pub(crate) verdict: Verdict,
    /// An object with the keys of the JSON.
    pub(crate) found: &'a T,
    /// What looks like a mistake in the input.
    pub(crate) warnings: &'a [Note],
    /// Notes that the text has in another place.
    pub(crate) notes: &'a [Note],
}

impl<'a, T: Serialize> Answer<'a, T> {
    pub(crate) const fn new(command: &'a str, verdict: Verdict, found: &'a T) -> Self {
        Self { command, verdict, found, warnings: &[], notes: &[] }
    }

    /// Adds what looks like a mistake in the input. The text begins with it. With `--quiet`, nothing
    /// else is printed.
    pub(crate) const fn warnings(self, warnings: &'a [Note]) -> Self {
        Self { warnings, ..self }
    }

    /// Prints the answer. Returns its verdict, which sets the exit status.
    pub(crate) fn print(
        &self,
        format: Format,
        to_stderr: bool,
        text: impl FnOnce() -> String,
    ) -> Result<Verdict, Failure> {
        if is_quiet() {
            print_if_quiet(&to_text(self.warnings))?;
            return Ok(self.verdict);
        }
        let report = match format {
            Format::Text => {
                let source = SOURCE.get().map(|source| format!("\ninput: {source}\n"));
                wrap(to_text(self.warnings) + &text() + &source.unwrap_or_default(), to_stderr)
            }
            Format::Json => self.to_json(),
        };
        print_text(&report, to_stderr)?;
        Ok(self.verdict)
    }

    /// The answer as one line. The notes are the last key.
    fn to_json(&self) -> String {
        #[derive(Serialize)]
        struct Object<'a, T> {
            command: &'a str,
            #[serde(flatten)]
            verdict: Verdict,
            #[serde(flatten)]
            found: &'a T,
            #[serde(skip_serializing_if = "Option::is_none")]
            input: Option<&'a String>,
            #[serde(skip_serializing_if = "Vec::is_empty")]
            notes: Vec<Note>,
        }
        let &Self { command, verdict, found, warnings, notes } = self;
        to_line(&Object {
            command,
            verdict,
            found,
            input: SOURCE.get(),
            notes: [warnings, notes].concat(),
        })
    }
}

/// An object and a newline.
pub(crate) fn to_line(object: &impl Serialize) -> String {
    serde_json::to_string(object).expect("numbers and strings under known keys") + "\n"
}
