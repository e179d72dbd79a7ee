//! Decides which drawbacks a person needs to read, and which one belongs in the first line.
//!
//! A drawback is minor for only two reasons: the plan doesn't change it, or a shown one implies it.
//! For a preventable loss of data, only the second counts.

use std::cmp::Reverse;

use super::{Advice, Concern, Drawback, Relevance, Review};

impl Review {
    /// A note that the reader of the verdict `Ok` doesn't expect, and that advice cures: the loss of
    /// one domain harms bases, or weights have no effect.
    #[must_use]
    pub fn preventable_surprise(&self) -> Option<&Drawback> {
        let mut places: Vec<_> = (0..self.drawbacks.len()).collect();
        places.retain(|&place| {
            let note = &self.drawbacks[place];
            !note.is_warning && note.relevance != Relevance::Minor && self.is_curable(note)
        });
        Some(&self.drawbacks[self.main_note(&places)?])
    }

    fn is_curable(&self, note: &Drawback) -> bool {
        self.advice_against(note).is_some_and(Advice::is_advised)
    }

    /// Sets the relevance of the drawbacks, also in the advice against them.
    pub(super) fn ranked(mut self) -> Self {
        let shown = self.shown();
        let main = self.main_warning(&shown).or_else(|| self.main_note(&shown));
        for (place, drawback) in self.drawbacks.iter_mut().enumerate() {
            let relevance = match main {
                Some(main) if main == place => Relevance::Main,
                _ if shown.contains(&place) => Relevance::Normal,
                _ => Relevance::Minor,
            };
            for copy in self.advice.iter_mut().filter_map(|advice| advice.drawback.as_mut()) {
                if copy.has_subject_of(drawback) {
                    copy.relevance = relevance;
                }
            }
            drawback.relevance = relevance;
        }
        self
    }

    /// The places of the drawbacks that aren't minor.
    fn shown(&self) -> Vec<usize> {
        let is_explained = |place: usize, causes: &[usize]| {
            let mut others = causes.iter().filter(|&&other| other != place);
            others.any(|&other| self.explains(&self.drawbacks[other], &self.drawbacks[place]))
        };
        let mut places: Vec<_> = (0..self.drawbacks.len()).collect();
        places.retain(|&place| {
            let drawback = &self.drawbacks[place];
            !drawback.is_unchanged || self.is_preventable_data_loss(drawback)
        });

        // The mildest goes first, so of two drawbacks that explain each other the worse one stays.
        let mut causes = places.clone();
        for &place in places.iter().rev() {
            if is_explained(place, &causes) {
                causes.retain(|&other| other != place);
            }
        }
        places.retain(|&place| !is_explained(place, &causes));
        places
    }

    /// Whether the reader of one drawback needs no line about another.
    fn explains(&self, cause: &Drawback, effect: &Drawback) -> bool {
        use Concern::{Crowded, Crowding, Load, Pair, Unequal, Weight};
        if (effect.is_warning && !cause.is_warning) || (effect.is_excused && !cause.is_serious()) {
            return false;
        }
        let cure = |drawback| self.advice_against(drawback).filter(|advice| advice.is_advised());
        let has_same_cure = cause.concern < effect.concern
            && cure(cause).is_some_and(|advice| advice.review.find(effect.concern).is_none());
        match effect.concern {
            // Crowding matters because of losses. Beside a loss, it adds only its own hint.
            Crowding | Crowded if cause.loss.is_some() => has_same_cure || cure(effect).is_none(),
            // The note that weights have no effect answers the user's own option.
            Crowding | Load | Unequal | Weight | Pair => has_same_cure && !effect.ignores_weights(),
            _ => cause.implies(effect, &self.exposure),
        }
    }

    /// The place of the worst of the `shown` warnings.
    fn main_warning(&self, shown: &[usize]) -> Option<usize> {
        let mut warnings = shown.iter().copied().filter(|&place| self.drawbacks[place].is_warning);
        // Among new losses, the likeliest is the worst: that of the fewest and smallest domains.
        let first = warnings.clone().min_by_key(|&place| {
            let Drawback { concern, loss, .. } = self.drawbacks[place];
            let new_loss = loss.filter(|_| concern == Concern::QuorumLoss);
            (concern, new_loss.map(|loss| (loss.domains, Reverse(loss.level))))
        })?;

        // A new loss sorts before a larger one of the same kind, but may harm fewer bases.
        let Drawback { loss, bases, .. } = self.drawbacks[first];
        let is_larger =
            |other: &Drawback| loss.is_some() && other.loss == loss && other.bases > bases;
        warnings.find(|&place| is_larger(&self.drawbacks[place])).or(Some(first))
    }

    /// The place of the `shown` note that the reader of `OK` expects least, if there is one.
    fn main_note(&self, shown: &[usize]) -> Option<usize> {
        let is_about_mapping = self.is_clean() && !self.wish.has_moves();
        let notes = shown.iter().map(|&place| (place, &self.drawbacks[place]));
        let surprises = notes.filter(|(_, note)| match note.concern {
            Concern::DataAtRisk if self.is_clean() && self.is_preventable_data_loss(note) => true,
            Concern::DataAtRisk | Concern::WorstLoss => is_about_mapping,
            Concern::VitalHost => true,
            // A single base more is no surprise, unless advice prevents it.
            Concern::LargerLoss => note.is_excused || (self.is_clean() && self.is_curable(note)),
            // The loss of several domains is too unlikely for the first line.
            _ => note.lost_level().is_some() || note.ignores_weights(),
        });
        surprises.min_by_key(|(_, note)| Surprise::of(note)).map(|(place, _)| place)
    }
}

/// The kinds of notes that can be in the first line. The worst sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Surprise {
    DataLoss,
    /// Of several, the one that stops the most bases comes first.
    ExcusedLoss(Reverse<u64>),
    /// Whoever gives weights wants to know that they have no effect.
    IgnoredWeights,
    Other,
}

impl Surprise {
    fn of(note: &Drawback) -> Self {
        if note.destroys_bases() {
            Self::DataLoss
        } else if note.is_excused {
            Self::ExcusedLoss(Reverse(note.bases))
        } else if note.ignores_weights() {
            Self::IgnoredWeights
        } else {
            Self::Other
        }
    }
}
