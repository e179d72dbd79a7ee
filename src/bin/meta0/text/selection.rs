//! The notes and hints that a short text has, and the line that says where the others are.

use meta0::review::Relevance;

use crate::system::terminal::STRONG;
use crate::text::note::{Note, to_text};
use crate::text::words::plural;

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
    /// The line that says what is left out, if anything is.
    more: Option<String>,
}

impl Selection {
    /// `notes` has the most important first.
    pub(crate) fn new(notes: &[Note], detail: Detail) -> Self {
        let Detail::Short(option) = detail else {
            return Self { notes: notes.to_vec(), more: None };
        };

        let mut shown = Vec::new();
        let mut hides_advice = false;
        for note in notes.iter().filter(|note| is_shown(note, notes)) {
            let short = shortened(note);
            hides_advice |= short.hints != note.hints;
            shown.push(short);
        }

        let rest = match notes.len() - shown.len() {
            0 if hides_advice => "further advice".to_owned(),
            0 => return Self { notes: shown, more: None },
            hidden => plural(hidden, "further finding"),
        };
        Self {
            notes: shown,
            more: Some(format!("{STRONG}more:{STRONG:#} {option} shows {rest}\n")),
        }
    }

    /// Points to `--all` in any case, since only that option plans the advice.
    pub(crate) fn without_advice(mut self) -> Self {
        self.more
            .get_or_insert(format!("{STRONG}more:{STRONG:#} --all looks for further advice\n"));
        self
    }

    pub(crate) fn text(&self) -> String {
        to_text(&self.notes) + self.more.as_deref().unwrap_or_default()
    }
}

/// Whether a short text has one of `all` notes. Its length never decides this.
fn is_shown(note: &Note, all: &[Note]) -> bool {
    let mut relevant = all.iter().filter(|cause| cause.relevance != Relevance::Minor);
    let is_implied = relevant.any(|cause| cause.implies == Some(note.about.name()));
    note.relevance != Relevance::Minor && !is_implied
}

/// A note without its minor hints, and with only the worst of the `prices` of each other hint.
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
    fn a_text_has_every_note_that_is_not_minor() {
        let mut notes = vec![Note::new("", "a"); 20];
        notes.push(Note::new("", "b").minor());
        assert_eq!(short(&notes), "note: a\n".repeat(20) + "more: --all shows 1 further finding\n");
    }
}
