//! Decides which drawbacks a person needs to read, and which one belongs in the first line.
//!
//! A drawback is minor for only two reasons: the plan doesn't change it, or a shown one implies it.

use std::cmp::Reverse;

use super::{Concern, Drawback, Relevance, Review};

impl Review {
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
        places.retain(|&place| !self.drawbacks[place].is_unchanged);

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
        if (effect.is_warning && !cause.is_warning) || (effect.is_serious() && !cause.is_serious())
        {
            return false;
        }
        if effect.concern != Concern::Load {
            return cause.implies(effect, &self.exposure);
        }
        let cure = self.advice_against(cause).filter(|advice| advice.is_advised());
        cause.concern < effect.concern
            && cure.is_some_and(|advice| advice.review.find(effect.concern).is_none())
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
            Concern::LooseCap => is_about_mapping || note.destroys_bases(),
            Concern::DataAtRisk | Concern::WorstLoss => is_about_mapping,
            _ => false,
        });
        surprises.min_by_key(|(_, note)| !note.destroys_bases()).map(|(place, _)| place)
    }
}
