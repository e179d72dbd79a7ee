//! A note: one finding of a report or an error, with its hints. This file lays out all of them.

use meta0::reports::BreachKind;
use meta0::review::{Concern, Relevance};
use serde::{Serialize, Serializer};

use crate::system::terminal::{BAD, STRONG};
use crate::text::words::escaped;

/// The end of a hint that names another command without its input.
pub(crate) const KEEP_OPTIONS: &str = " (keep your other options)";

/// The maximum number of characters of a text with its reason. A longer reason gets its own line.
const MAX_SENTENCE_LENGTH: usize = 125;

/// Prints as a line with a label, and a line for each hint below it.
#[derive(Debug, Clone)]
pub(crate) struct Note {
    pub(crate) severity: Severity,
    pub(crate) role: Role,
    /// A short report leaves out minor notes.
    pub(crate) relevance: Relevance,
    /// The subject, for programs. A note about breaches has the name of their kind.
    pub(crate) about: About,
    /// The subject of other notes that say nothing beyond this one.
    pub(crate) implies: Option<&'static str>,
    /// One fact.
    pub(crate) text: String,
    /// Why the fact is so.
    pub(crate) reason: Option<String>,
    /// What to do: alternatives, or steps in their order.
    pub(crate) hints: Vec<Hint>,
}

/// Where the text of a report has a note. The JSON has all notes in one list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// Among the findings, and in the first line if it speaks against an `OK`.
    Finding,
    /// In the summary, with its subject as the title.
    Fact,
}

/// The label of a note.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    /// The command has failed.
    Error,
    /// Something is wrong now, or after the plan.
    Problem,
    /// Something can do harm. This is printed even with `--quiet`.
    Warning,
    Note,
}

/// The subject of a note.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum About {
    Concern(Concern),
    Breach(BreachKind),
    /// A subject that only the program knows, by its name in JSON.
    Other(&'static str),
}

impl About {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Concern(concern) => concern.name(),
            Self::Breach(kind) => kind.name(),
            Self::Other(name) => name,
        }
    }
}

impl From<Concern> for About {
    fn from(concern: Concern) -> Self {
        Self::Concern(concern)
    }
}

impl From<BreachKind> for About {
    fn from(kind: BreachKind) -> Self {
        Self::Breach(kind)
    }
}

impl From<&'static str> for About {
    fn from(name: &'static str) -> Self {
        Self::Other(name)
    }
}

impl Severity {
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Problem => "problem",
            Self::Warning => "warning",
            Self::Note => "note",
        }
    }
}

/// One thing to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hint {
    pub(crate) text: String,
    /// What else happens then, such as `less safe: …`. The worst comes first.
    pub(crate) prices: Vec<String>,
    /// The effect on the loads and the room, if the sizes are known. A short report always has it.
    pub(crate) loads: Option<String>,
    /// A line that helps to follow the hint.
    pub(crate) remark: Option<String>,
    /// A short report leaves out minor hints.
    pub(crate) is_minor: bool,
}

impl<T: Into<String>> From<T> for Hint {
    fn from(text: T) -> Self {
        Self { text: text.into(), prices: Vec::new(), loads: None, remark: None, is_minor: false }
    }
}

impl Hint {
    pub(crate) fn with_prices(self, prices: Vec<String>) -> Self {
        Self { prices, ..self }
    }

    /// Adds the effect on the loads. Without sizes, it is only the mildest of the prices.
    pub(crate) fn with_loads(mut self, line: Option<String>, has_sizes: bool) -> Self {
        if has_sizes {
            self.loads = line;
        } else {
            self.prices.extend(line);
        }
        self
    }

    pub(crate) fn with_remark(self, remark: impl Into<String>) -> Self {
        Self { remark: Some(remark.into()), ..self }
    }

    /// The lines below the hint.
    pub(crate) fn caveats(&self) -> impl Iterator<Item = &String> {
        self.prices.iter().chain(&self.loads).chain(&self.remark)
    }
}

impl Note {
    pub(crate) fn new(about: impl Into<About>, text: impl Into<String>) -> Self {
        Self {
            severity: Severity::Note,
            role: Role::Finding,
            relevance: Relevance::Normal,
            about: about.into(),
            implies: None,
            text: text.into(),
            reason: None,
            hints: Vec::new(),
        }
    }

    /// What a command has assumed about its input.
    pub(crate) fn fact(about: impl Into<About>, text: impl Into<String>) -> Self {
        Self { role: Role::Fact, ..Self::new(about, text) }
    }

    pub(crate) fn with_hint(
        about: impl Into<About>,
        text: impl Into<String>,
        hint: impl Into<Hint>,
    ) -> Self {
        Self::new(about, text).hint(hint)
    }

    /// Adds a hint below the others.
    pub(crate) fn hint(self, hint: impl Into<Hint>) -> Self {
        self.hints([hint])
    }

    pub(crate) fn hints(mut self, hints: impl IntoIterator<Item: Into<Hint>>) -> Self {
        self.hints.extend(hints.into_iter().map(Into::into));
        self
    }

    pub(crate) fn because(self, reason: impl Into<String>) -> Self {
        Self { reason: Some(reason.into()), ..self }
    }

    pub(crate) fn problem(self) -> Self {
        Self { severity: Severity::Problem, ..self }
    }

    pub(crate) fn warning(self) -> Self {
        Self { severity: Severity::Warning, ..self }
    }

    /// For a note that follows from another note of its report.
    pub(crate) fn minor(self) -> Self {
        Self { relevance: Relevance::Minor, ..self }
    }

    /// Makes all hints minor, except the first `count` that aren't minor already.
    pub(crate) fn with_best_hints(mut self, count: usize) -> Self {
        for hint in self.hints.iter_mut().filter(|hint| !hint.is_minor).skip(count) {
            hint.is_minor = true;
        }
        self
    }

    pub(crate) fn is_warning(&self) -> bool {
        self.severity == Severity::Warning
    }

    /// The fact with its reason.
    pub(crate) fn sentence(&self) -> String {
        match &self.reason {
            Some(reason) => format!("{}: {reason}", self.text),
            None => self.text.clone(),
        }
    }

    /// The hints and their indented caveats, one on each line. `None` if there is no hint.
    pub(crate) fn hint_lines(&self) -> Option<String> {
        if self.hints.is_empty() {
            return None;
        }
        let mut lines = Vec::new();
        for hint in &self.hints {
            lines.push(hint.text.clone());
            lines.extend(hint.caveats().map(|caveat| format!("  {caveat}")));
        }
        Some(lines.join("\n"))
    }

    /// The lines of this note. Its hints are left out if they equal those of the note above.
    fn to_text(&self, hints_above: &[Hint]) -> String {
        let mut lines = Vec::new();
        let sentence = self.sentence();
        if let Some(reason) = &self.reason
            && sentence.chars().count() > MAX_SENTENCE_LENGTH
        {
            lines.push(escaped(&self.text));
            lines.push(format!("  {STRONG}cause:{STRONG:#} {}", escaped(reason)));
        } else {
            lines.push(escaped(&sentence));
        }

        if self.hints != hints_above {
            for hint in &self.hints {
                lines.push(format!("  {STRONG}hint:{STRONG:#} {}", escaped(&hint.text)));
                lines.extend(hint.caveats().map(|caveat| format!("    {}", escaped(caveat))));
            }
        }

        let label = self.severity.label();
        let style = if self.severity == Severity::Note { STRONG } else { BAD };
        format!("{style}{label}:{style:#} {}\n", lines.join("\n"))
    }
}

impl Serialize for Note {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Json {
            severity: &'static str,
            about: &'static str,
            text: String,
            #[serde(skip_serializing_if = "Option::is_none")]
            hint: Option<String>,
        }

        let json = Json {
            severity: self.severity.label(),
            about: self.about.name(),
            text: self.sentence(),
            hint: self.hint_lines(),
        };
        json.serialize(serializer)
    }
}

/// The notes as lines of text.
pub(crate) fn to_text<'a>(notes: impl IntoIterator<Item = &'a Note>) -> String {
    let mut text = String::new();
    let mut hints_above: &[Hint] = &[];
    for note in notes {
        text += &note.to_text(hints_above);
        hints_above = &note.hints;
    }
    text
}
