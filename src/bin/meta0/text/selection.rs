//! The notes and hints that a short text has, and the line that says where the others are.

use meta0::review::Relevance;

use crate::system::terminal::STRONG;
use crate::text::note::{Note, Severity, to_text};
use crate::text::words::plural;

/// A short text takes a plain note only if all its notes then fit into this many lines.
const USUAL_LINES: usize = 7;

/// The same limit for problems and warnings. The main note has no limit.
const MAX_LINES: usize = 11;

/// How much of its notes a text has. The JSON and the page always have all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    All,
    /// What a person needs to decide. This option shows the rest.
    Short(&'static str),
}

impl Detail {
    /// For a command without `--all`.
    pub(crate) const SHORT: Self = Self::Short("--format json");

    /// For a command with `--all`.
    pub(crate) const fn by_option(all: bool) -> Self {
        if all { Self::All } else { Self::Short("--all") }
    }
}

/// The notes of a text.
pub(crate) struct Selection {
    pub(crate) notes: Vec<Note>,
    /// The line that says what is left out. Empty if nothing is.
    more: String,
}

impl Selection {
    /// `notes` has the most important first.
    pub(crate) fn new(notes: &[Note], detail: Detail) -> Self {
        let Detail::Short(option) = detail else {
            return Self { notes: notes.to_vec(), more: String::new() };
        };

        let mut shown = Vec::new();
        let mut hides_advice = false;
        for note in notes.iter().filter(|note| note.relevance != Relevance::Minor) {
            let max_lines = if note.severity == Severity::Note { USUAL_LINES } else { MAX_LINES };
            let is_needed = shown.is_empty() || note.relevance == Relevance::Main;
            let short = shortened(note);
            hides_advice |= short.hints != note.hints;
            shown.push(short);
            if !is_needed && to_text(&shown).lines().count() > max_lines {
                shown.pop();
            }
        }

        let rest = match notes.len() - shown.len() {
            0 if hides_advice => "further advice".to_owned(),
            0 => return Self { notes: shown, more: String::new() },
            hidden => plural(hidden, "further finding"),
        };
        Self { notes: shown, more: format!("{STRONG}more:{STRONG:#} {option} shows {rest}\n") }
    }

    pub(crate) fn text(&self) -> String {
        to_text(&self.notes) + &self.more
    }
}

/// A note without its minor hints, and with only the worst price of each other hint.
fn shortened(note: &Note) -> Note {
    let mut short = note.clone();
    short.hints.retain(|hint| !hint.is_minor);
    for hint in &mut short.hints {
        hint.prices.truncate(1);
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::note::Hint;

    fn short(notes: &[Note]) -> String {
        let text = Selection::new(notes, Detail::by_option(false)).text();
        anstream::adapter::strip_str(&text).to_string()
    }

    #[test]
    fn a_text_that_has_all_says_nothing_of_more() {
        assert_eq!(short(&[Note::with_hint("", "a", "b")]), "note: a\n  hint: b\n");
    }

    #[test]
    fn a_hint_keeps_its_worst_price_and_its_remark() {
        let hint = Hint::from("b").with_prices(vec!["c".into(), "d".into()]).with_remark("e");
        let text = short(&[Note::with_hint("", "a", hint)]);
        assert_eq!(text, "note: a\n  hint: b\n    c\n    e\nmore: --all shows further advice\n");
    }

    #[test]
    fn warnings_get_more_lines_than_notes() {
        let notes = vec![Note::new("", "a"); 20];
        let warnings: Vec<_> = notes.iter().cloned().map(Note::warning).collect();
        assert_eq!([short(&notes), short(&warnings)].map(|text| text.lines().count()), [8, 12]);
        assert!(short(&notes).ends_with("--all shows 13 further findings\n"));
    }
}
