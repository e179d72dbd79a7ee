//! What is wrong with a plan, and what may help.

use std::fmt;

use serde::Serialize;

use super::concern::{Blocks, Concern};
use super::guards::{Exposure, is_within};
use super::setting::Setting;
use super::slip::Slip;
use crate::cluster::{Base, Level};
use crate::impact::Harm;
use crate::util::{first_few, plural};

/// The number of bases that a text names.
const SHOWN_BASES: usize = 3;

/// What stands between a fact and its reason.
const BEFORE_REASON: &str = ": ";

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
    /// What may help, the best first. A review with advice plans these, and keeps none here. Serde skips them.
    #[serde(skip)]
    pub proposals: Vec<Proposal>,
    /// What is wrong with the locations, if it is about them. Serde skips it.
    #[serde(skip)]
    pub slip: Option<Slip>,
    /// The loss that harms the bases, if it is about one.
    #[serde(skip)]
    pub(super) loss: Option<LossKind>,
    /// The length of the fact in `text`, if a reason follows it.
    #[serde(skip)]
    pub(super) fact_length: Option<usize>,
    /// Whether the plan has neither caused it nor made it worse.
    #[serde(skip)]
    pub(super) is_unchanged: bool,
}

/// How much a [`Drawback`] matters compared with the others of its review. The most relevant sorts first.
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
}

impl Proposal {
    pub(super) fn new(settings: impl Into<Vec<Setting>>, effect: impl Into<String>) -> Self {
        Self { settings: settings.into(), effect: effect.into() }
    }
}

impl Drawback {
    /// The level of the lost domain, if this is about the loss of one domain.
    #[must_use]
    pub fn lost_level(&self) -> Option<Level> {
        let loss = self.loss?;
        (loss.domains == 1).then_some(loss.level)
    }

    /// The text without its [reason](Self::reason), for a headline.
    #[must_use]
    pub fn fact(&self) -> &str {
        self.fact_length.and_then(|length| self.text.get(..length)).unwrap_or(&self.text)
    }

    /// The end of the text that says why the [fact](Self::fact) is so, if it has one.
    #[must_use]
    pub fn reason(&self) -> Option<&str> {
        self.text.get(self.fact_length? + BEFORE_REASON.len()..)
    }

    /// Whether the loss of this drawback proves that of another. Both are about `state`.
    ///
    /// The loss of a rack does all the harm that the loss of one of its hosts does, and a loss that
    /// destroys bases stops them too.
    pub(super) fn implies(&self, other: &Self, state: &Exposure) -> bool {
        let (Some(loss), Some(other_loss)) = (self.loss, other.loss) else { return false };
        let is_part = other.names.iter().all(|domain| match self.names.as_slice() {
            [] => state.harmed(loss.level, loss.harm, Some(domain)) > 0,
            parts => parts.iter().any(|part| is_within(part, domain)),
        });
        let is_as_small = loss.level >= other_loss.level && loss.domains <= other_loss.domains;
        let is_as_harmful = loss.harm == other_loss.harm || loss.harm == Harm::Dead;

        // Without a name, the bases may be those of a domain elsewhere, or of several domains.
        let is_total = other.concern == Concern::DataLoss && other.domain().is_none();
        let mut bases = self.bases;
        if loss.domains == 1 && !is_total {
            bases = bases.min(state.harmed(loss.level, loss.harm, other.domain()).into());
        }
        is_part && is_as_small && is_as_harmful && bases >= other.bases
    }

    /// Whether this is about a loss that harms no base in another state.
    pub(super) fn is_harmless_in(&self, state: &Exposure) -> bool {
        self.loss.is_some_and(|loss| match loss.domains {
            1 => state.harmed(loss.level, loss.harm, self.domain()) == 0,
            domains => state.tolerated(loss.level) >= Some(domains),
        })
    }

    /// The lost domain of a loss. `None` stands for any domain of its level.
    pub(super) fn domain(&self) -> Option<&str> {
        self.names.first().map(String::as_str)
    }

    /// Whether two drawbacks of a review are the same finding.
    pub(super) fn has_subject_of(&self, other: &Self) -> bool {
        self.concern == other.concern && self.loss == other.loss && self.names == other.names
    }

    /// The key that sorts the worst first.
    pub(crate) const fn rank(&self) -> (Concern, bool) {
        (self.concern, !self.is_warning)
    }

    /// Whether no report may hide it: a warning, or a loss that the plan makes worse.
    pub(crate) const fn is_serious(&self) -> bool {
        self.is_warning || self.concern.is_loss()
    }

    /// Whether this is about a loss that destroys data.
    #[must_use]
    pub fn destroys_bases(&self) -> bool {
        self.loss.is_some_and(|loss| loss.harm == Harm::Dead)
    }

    /// A warning if the concern blocks anything, and else a note.
    pub(super) fn new(concern: Concern, text: impl Into<String>) -> Self {
        Self {
            concern,
            // Problems that are left have their own verdicts.
            is_warning: concern.blocks() > Blocks::Nothing && concern != Concern::Unfinished,
            relevance: Relevance::Normal,
            bases: 0,
            names: Vec::new(),
            text: text.into(),
            obstacle: None,
            proposals: Vec::new(),
            slip: None,
            loss: None,
            fact_length: None,
            is_unchanged: false,
        }
    }

    /// Makes a warning a note, if this case is mild.
    pub(super) fn mild_if(self, is_mild: bool) -> Self {
        Self { is_warning: self.is_warning && !is_mild, ..self }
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
        Some(Self::new(concern, text).with_bases(count))
    }

    pub(super) fn with_bases(self, bases: impl Into<u64>) -> Self {
        Self { bases: bases.into(), ..self }
    }

    pub(super) fn with_loss(self, loss: LossKind) -> Self {
        Self { loss: Some(loss), ..self }
    }

    pub(super) fn because(self, reason: impl fmt::Display) -> Self {
        let text = format!("{}{BEFORE_REASON}{reason}", self.text);
        Self { fact_length: Some(self.text.len()), text, ..self }
    }

    pub(super) fn unchanged_if(self, is_unchanged: bool) -> Self {
        Self { is_unchanged, ..self }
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
