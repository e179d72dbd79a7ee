//! A note: a line of a report or an error, with an optional hint.

use serde::Serialize;

use crate::system::terminal::{BAD, STRONG};
use crate::text::words::escaped;

/// The subject of a note about bases whose newest data may be on services that are down.
pub(crate) const LAST_COPIES: &str = "last_copies";

#[derive(Debug, Clone, Serialize)]
pub(crate) struct Note {
    /// The subject, for programs. A note about breaches has the name of their kind.
    pub(crate) about: &'static str,
    pub(crate) text: String,
    /// How to correct or confirm what looks like a mistake.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) hint: Option<String>,
}

impl Note {
    pub(crate) fn new(about: &'static str, text: impl Into<String>) -> Self {
        Self { about, text: text.into(), hint: None }
    }

    pub(crate) fn with_hint(
        about: &'static str,
        text: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        Self { hint: Some(hint.into()), ..Self::new(about, text) }
    }

    /// Whether the note is about a risk for data. The text has such notes in its head.
    pub(crate) fn is_urgent(&self) -> bool {
        self.about == LAST_COPIES
    }

    /// The note as a line that begins with a label, such as `error`, and the hint below it.
    pub(crate) fn labelled(&self, label: &str) -> String {
        let hint = self.hint.iter();
        let hint = hint.map(|hint| format!("{STRONG}hint:{STRONG:#} {}\n", escaped(hint)));
        format!("{BAD}{label}:{BAD:#} {}\n{}", escaped(&self.text), hint.collect::<String>())
    }
}

/// The notes as lines of text.
pub(crate) fn to_text<'a>(notes: impl IntoIterator<Item = &'a Note>) -> String {
    notes.into_iter().map(|note| note.labelled("note")).collect()
}
