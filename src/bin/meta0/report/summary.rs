//! The summary of a report: lines with a title, which say what was assumed and what follows.

use std::fmt;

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
    /// `None` if the title is that of the line above.
    title: Option<String>,
    pub(super) text: String,
    /// `None` if both the text and the page show the fact.
    only: Option<Medium>,
}

impl Fact {
    pub(crate) fn new(title: impl Into<String>, text: impl fmt::Display) -> Self {
        Self { title: Some(title.into()), ..Self::continued(text) }
    }

    /// A further line for the title above.
    pub(crate) fn continued(text: impl fmt::Display) -> Self {
        Self { title: None, text: text.to_string(), only: None }
    }

    /// A line for each text. Only the first has the title.
    pub(crate) fn list(title: &str, texts: impl IntoIterator<Item: fmt::Display>) -> Vec<Self> {
        let mut texts = texts.into_iter();
        let first = texts.next().map(|text| Self::new(title, text));
        first.into_iter().chain(texts.map(Self::continued)).collect()
    }

    /// What the column of the titles shows.
    pub(crate) fn title(&self) -> &str {
        self.title.as_deref().unwrap_or_default()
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
        let title = self.title();
        let gap = TITLE_WIDTH.saturating_sub(title.len());
        write!(f, "{STRONG}{title}{STRONG:#}{:gap$} {}", "", self.text)
    }
}

/// The facts that a medium shows, with the notes that are facts. Such a note ends the line with
/// its title, or gets a line of its own.
pub(super) fn summary(facts: &[Fact], notes: &[Note], medium: Medium) -> Vec<Fact> {
    let mut lines = facts.to_vec();
    lines.retain(|fact| fact.only.is_none_or(|only| only == medium));
    for note in notes.iter().filter(|note| note.role == Role::Fact) {
        let text = escaped(&note.text);
        match lines.iter_mut().find(|line| line.title() == note.about.name()) {
            Some(line) => line.text = format!("{}; {text}", line.text),
            None => lines.push(Fact::new(note.about.name(), text)),
        }
    }
    lines
}
