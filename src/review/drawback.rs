//! What is wrong with a plan, and what may help.

use std::fmt;

use serde::Serialize;

use super::concern::Concern;
use super::setting::Setting;
use crate::cluster::{Base, Level};
use crate::impact::Harm;
use crate::util::{first_few, plural};

/// The number of bases that a text names.
const SHOWN_BASES: usize = 3;

/// A fact that speaks against a plan. Prints as its text. Serializes as an object with its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Drawback {
    /// The kind.
    pub concern: Concern,
    /// Whether a person has to accept it, since the plan can leave the cluster worse off. A plan
    /// with a warning is never [`Ok`](super::Verdict::Ok). The other drawbacks are notes.
    pub is_warning: bool,
    /// Whether a short report has it. This has no effect on the verdict.
    pub relevance: Relevance,
    /// The number of bases that its text names; 0 if it names none.
    pub bases: u64,
    /// The services or domains that it is about.
    pub names: Vec<String>,
    /// The fact, as a sentence.
    pub text: String,
    /// Why the first proposal is no advice, as a sentence. Only warnings have this.
    pub obstacle: Option<String>,
    /// What may help, the best first. A review plans these, and keeps none here. Serde skips them.
    #[serde(skip)]
    pub proposals: Vec<Proposal>,
    /// The loss that harms the bases, if it is about one.
    #[serde(skip)]
    pub(super) loss: Option<LossKind>,
}

/// How much a [`Drawback`] matters beside the others of its review. The most relevant sorts first.
/// Serializes in lower case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Relevance {
    /// It belongs in the first line of a report. A review has at most one such drawback.
    Main,
    /// A person needs it to decide.
    Normal,
    /// It follows from another drawback, or it was true before the plan.
    Minor,
}

/// The loss of some domains of a level, and what it does to bases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LossKind {
    pub(super) level: Level,
    /// The number of domains that fail together.
    pub(super) domains: u32,
    pub(super) harm: Harm,
}

impl LossKind {
    pub(super) const fn single(level: Level, harm: Harm) -> Self {
        Self { level, domains: 1, harm }
    }
}

/// Settings, and what they promise.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Proposal {
    /// The settings, which apply together.
    pub settings: Vec<Setting>,
    /// The promise, as the rest of a sentence about the settings.
    pub effect: String,
    /// For losses, the coarsest level for which the promise holds.
    pub level: Level,
}

impl Proposal {
    pub(super) fn new(settings: impl Into<Vec<Setting>>, effect: impl Into<String>) -> Self {
        Self { settings: settings.into(), effect: effect.into(), level: Level::Site }
    }

    /// The same proposal for the losses of a level.
    pub(super) fn at(self, level: Level) -> Self {
        Self { level, ..self }
    }
}

impl Drawback {
    /// The level of the lost domain, if this is about the loss of one domain.
    #[must_use]
    pub fn lost_level(&self) -> Option<Level> {
        let loss = self.loss?;
        (loss.domains == 1).then_some(loss.level)
    }

    pub(super) fn note(concern: Concern, text: impl Into<String>) -> Self {
        Self {
            concern,
            is_warning: false,
            relevance: Relevance::Normal,
            bases: 0,
            names: Vec::new(),
            text: text.into(),
            obstacle: None,
            proposals: Vec::new(),
            loss: None,
        }
    }

    pub(super) fn warning(concern: Concern, text: impl Into<String>) -> Self {
        Self { is_warning: true, ..Self::note(concern, text) }
    }

    /// A warning about some bases, if there are any. The sentence begins with their number and the
    /// first of them, and ends with `predicate`.
    pub(super) fn about_bases(
        concern: Concern,
        bases: impl IntoIterator<Item = Base>,
        predicate: &str,
    ) -> Option<Self> {
        let prefixes: Vec<_> = bases.into_iter().map(Base::first_prefix).collect();
        if prefixes.is_empty() {
            return None;
        }
        let count = prefixes.len() as u64;
        let examples = first_few(prefixes.iter(), SHOWN_BASES);
        let text = format!("{} {predicate} ({examples})", plural(count, "base"));
        Some(Self::warning(concern, text).with_bases(count))
    }

    pub(super) fn with_bases(self, bases: impl Into<u64>) -> Self {
        Self { bases: bases.into(), ..self }
    }

    pub(super) fn with_loss(self, loss: LossKind) -> Self {
        Self { loss: Some(loss), ..self }
    }

    pub(super) fn with_relevance(self, relevance: Relevance) -> Self {
        Self { relevance, ..self }
    }

    pub(super) fn with_names(self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        Self { names: names.into_iter().map(Into::into).collect(), ..self }
    }

    pub(super) fn with_proposals(mut self, proposals: impl IntoIterator<Item = Proposal>) -> Self {
        self.proposals.extend(proposals);
        self
    }

    pub(crate) fn without_proposals(self) -> Self {
        Self { proposals: Vec::new(), ..self }
    }
}

impl fmt::Display for Drawback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
