//! The summary of a report: lines with a title, which say what was assumed and what follows.

use std::{fmt, iter};

use crate::system::terminal::STRONG;
use crate::text::note::{Note, Role};
use crate::text::words::escaped;

/// Where a report is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Medium {
    Text,
    Page,
}

/// A line with a title.
#[derive(Debug, Clone)]
pub(crate) struct Fact {
    /// Empty if the title is that of the line above.
    pub(super) title: String,
    pub(super) text: String,
    /// `None` if both the text and the page show the fact.
    only: Option<Medium>,
}

impl Fact {
    pub(crate) fn new(title: impl Into<String>, text: impl fmt::Display) -> Self {
        Self { title: title.into(), text: text.to_string(), only: None }
    }

    /// A line for each text. Only the first has the title.
    pub(crate) fn list(title: &str, texts: impl IntoIterator<Item: fmt::Display>) -> Vec<Self> {
        let titles = iter::once(title).chain(iter::repeat(""));
        titles.zip(texts).map(|(title, text)| Self::new(title, text)).collect()
    }

    pub(crate) fn title(&self) -> &str {
        &self.title
    }

    /// Shows the fact only in the text, or only on the page.
    pub(crate) fn only(self, medium: Medium) -> Self {
        Self { only: Some(medium), ..self }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        /// The width of the column of titles.
        const TITLE_WIDTH: usize = 9;
        let Self { title, text, .. } = self;
        let gap = TITLE_WIDTH.saturating_sub(title.len());
        write!(f, "{STRONG}{title}{STRONG:#}{:gap$} {text}", "")
    }
}

/// The facts that a medium shows, with the notes that are facts. Such a note ends the line with
/// its title, or gets a line of its own.
pub(super) fn summary(facts: &[Fact], notes: &[Note], medium: Medium) -> Vec<Fact> {
    let mut lines = facts.to_vec();
    lines.retain(|fact| fact.only.is_none_or(|only| only == medium));
    for note in notes.iter().filter(|note| note.role == Role::Fact) {
        let text = escaped(&note.text);
        match lines.iter_mut().find(|line| line.title == note.about) {
            Some(line) => line.text = format!("{}; {text}", line.text),
            None => lines.push(Fact::new(note.about, text)),
        }
    }
    lines
}
