//! Decides which drawbacks a person needs to read: each cause once, and one for the first line.
//!
//! A finding sets the relevance that it has alone: it is minor if the plan doesn't change it, and
//! a note is the main one if it may be in the first line. This file compares the drawbacks.

use super::{Advice, Concern, Drawback, Relevance, Review};
use crate::impact::Harm;

impl Review {
    /// Sets the final relevance of the drawbacks, also in the advice against them.
    pub(super) fn ranked(mut self) -> Self {
        for place in 0..self.drawbacks.len() {
            let (worse, rest) = self.drawbacks.split_at(place);
            let (drawback, milder) = rest.split_first().expect("the place is in the list");
            if worse.iter().any(|cause| self.explains(cause, drawback))
                || milder.iter().any(|other| self.replaces(other, drawback))
            {
                self.drawbacks[place].relevance = Relevance::Minor;
            }
        }

        let main = main_drawback(&self.drawbacks);
        for (place, drawback) in self.drawbacks.iter_mut().enumerate() {
            if Some(place) == main {
                drawback.relevance = Relevance::Main;
            } else if drawback.relevance == Relevance::Main {
                drawback.relevance = Relevance::Normal;
            }
            for copy in self.advice.iter_mut().filter_map(|advice| advice.drawback.as_mut()) {
                if copy.concern == drawback.concern && copy.text == drawback.text {
                    copy.relevance = drawback.relevance;
                }
            }
        }
        self
    }

    /// Whether the reader of one drawback needs no line about a milder one.
    fn explains(&self, cause: &Drawback, effect: &Drawback) -> bool {
        // A note never hides a warning.
        if cause.relevance == Relevance::Minor || (effect.is_warning && !cause.is_warning) {
            return false;
        }
        if effect.loss.is_some() {
            let hides_advice =
                self.advice_against(effect).is_some() && self.advice_against(cause).is_none();
            return !hides_advice && loss_implies(cause, effect);
        }

        let is_cured = self
            .advice_against(cause)
            .is_some_and(|advice| advice.review.find(effect.concern).is_none());
        match effect.concern {
            // Crowding matters because of losses. Beside a loss, it adds only its own hint.
            Concern::Crowding | Concern::Crowded if cause.loss.is_some() => {
                is_cured || self.advice_against(effect).is_none()
            }
            // The note that weights have no effect answers the user's own option.
            Concern::Weight if effect.relevance == Relevance::Main => false,
            Concern::Crowding
            | Concern::Load
            | Concern::Unequal
            | Concern::Weight
            | Concern::Pair => is_cured,
            _ => false,
        }
    }

    /// Whether `other` is about the same bases as a worse loss, and says what helps.
    fn replaces(&self, other: &Drawback, loss: &Drawback) -> bool {
        let has_only_advice =
            self.advice_against(other).is_some() && self.advice_against(loss).is_none();
        has_only_advice
            && loss.loss.is_some()
            && other.bases == loss.bases
            && self.explains(other, loss)
    }

    fn advice_against(&self, drawback: &Drawback) -> Option<&Advice> {
        self.advice.iter().filter(|advice| advice.is_advised()).find(|advice| {
            advice.drawback.as_ref().is_some_and(|other| other.text == drawback.text)
        })
    }
}

/// Whether a loss follows from a worse one in the same state.
fn loss_implies(worse: &Drawback, other: &Drawback) -> bool {
    let (Some(worse_loss), Some(other_loss)) = (worse.loss, other.loss) else { return false };
    // A drawback without a name is about all domains of its level.
    let overlaps = match (worse.names.first(), other.names.first()) {
        (Some(one), Some(another)) => contains(one, another) || contains(another, one),
        _ => true,
    };
    if !overlaps || worse_loss.domains != other_loss.domains {
        return false;
    }
    let has_same_bases = worse.bases == other.bases;
    match (worse_loss.harm, other_loss.harm) {
        // A loss that destroys bases stops them too.
        (Harm::Dead, Harm::WithoutQuorum) => {
            let is_coarser = other_loss.level < worse_loss.level;
            other_loss.level == worse_loss.level || (is_coarser && has_same_bases)
        }
        (Harm::WithoutQuorum, Harm::Dead) => false,
        // The loss of a host is a part of the loss of its rack.
        _ => has_same_bases,
    }
}

/// Whether a domain is another, or has it as a part.
fn contains(domain: &str, part: &str) -> bool {
    part.strip_prefix(domain).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// The place of the drawback for the first line: the worst warning, or else a note that may be
/// there.
fn main_drawback(drawbacks: &[Drawback]) -> Option<usize> {
    let shown = || {
        drawbacks.iter().enumerate().filter(|(_, drawback)| drawback.relevance != Relevance::Minor)
    };
    let Some((first_place, first)) = shown().find(|(_, drawback)| drawback.is_warning) else {
        let notes = shown().filter(|(_, note)| note.relevance == Relevance::Main);
        // Whoever gives weights wants to know first that they have no effect, unless data is at risk.
        let is_urgent = |note: &Drawback| {
            note.concern == Concern::Weight || note.loss.is_some_and(|loss| loss.harm == Harm::Dead)
        };
        return notes.min_by_key(|(_, note)| !is_urgent(note)).map(|(place, _)| place);
    };

    // A new loss sorts before a larger one of the same kind, but may harm fewer bases.
    let is_larger = |other: &Drawback| {
        other.is_warning
            && other.loss.is_some()
            && other.loss == first.loss
            && other.bases > first.bases
    };
    let larger = shown().find(|(_, other)| is_larger(other));
    Some(larger.map_or(first_place, |(place, _)| place))
}
