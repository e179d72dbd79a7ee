//! Finds the ways in which a refused wish gets a plan.

use std::cmp::Reverse;
use std::collections::VecDeque;

use serde::{Serialize, Serializer};

use super::{Advice, Trial, risks};
use crate::cluster::InputError;
use crate::operations::ReplaceError;
use crate::review::case::Case;
use crate::review::guards::Mistake;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::serialize_object;

/// The maximum number of alternatives that are planned.
const TRIES: usize = 32;

/// The reason why there is no plan, and what would give one. Prints as the reason.
///
/// Serializes as an object with its fields, and with the message of the error.
#[derive(Debug, thiserror::Error)]
#[error("{error}")]
#[non_exhaustive]
pub struct Refusal {
    /// The reason.
    pub error: ReviewError,
    /// What looks like a mistake in the input. It may be the cause.
    pub mistakes: Vec<Mistake>,
    /// Other settings, each of which gives a plan. The safest come first.
    pub advice: Vec<Advice>,
    /// The same for services to unlock or to add. These plans are for a cluster that doesn't exist
    /// yet, so none is [approved](Review::approved_plan).
    pub cluster_changes: Vec<Advice>,
}

/// The reason of a [`Refusal`].
#[derive(Debug, Clone, thiserror::Error)]
#[error(transparent)]
#[non_exhaustive]
pub enum ReviewError {
    /// An input or a name is wrong, or the rules have too few replicas for
    /// [`Wish::keep_tolerance`](crate::review::Wish::keep_tolerance).
    Input(#[from] InputError),
    /// The operation failed. This type has the errors of all operations.
    Operation(#[from] ReplaceError),
}

impl Refusal {
    pub(in crate::review) fn new(error: impl Into<ReviewError>) -> Box<Self> {
        Box::new(Self {
            error: error.into(),
            mistakes: Vec::new(),
            advice: Vec::new(),
            cluster_changes: Vec::new(),
        })
    }

    /// The advice and the changes of the cluster in one list, the safest first. Among equally safe
    /// ones, unlocking comes first, and new services come last.
    #[must_use]
    pub fn remedies(&self) -> Vec<&Advice> {
        let mut all: Vec<_> = self.advice.iter().chain(&self.cluster_changes).collect();
        all.sort_by_key(|advice| Rank::of(&advice.proposal, &advice.risks));
        all
    }

    /// Gives the mistakes of the input to this refusal, and to the reviews of its advice.
    pub(in crate::review) fn with_mistakes(mut self, mistakes: &[Mistake]) -> Self {
        self.mistakes = mistakes.to_vec();
        for advice in self.advice.iter_mut().chain(&mut self.cluster_changes) {
            advice.review.mistakes = mistakes.to_vec();
        }
        self
    }
}

impl Serialize for Refusal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            error: self.error.to_string(),
            mistakes: self.mistakes,
            advice: self.advice,
            cluster_changes: self.cluster_changes,
        })
    }
}

/// What a remedy is mainly about, from the least effort to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Unlock,
    Hold,
    Options,
    NewServices,
}

impl Kind {
    fn of(settings: &[Setting]) -> Self {
        let has = |is_wanted: fn(&Setting) -> bool| settings.iter().any(is_wanted);
        if has(Setting::unlocks) {
            Self::Unlock
        } else if has(Setting::changes_cluster) {
            Self::NewServices
        } else if has(|setting| matches!(setting, Setting::Hold(_))) {
            Self::Hold
        } else {
            Self::Options
        }
    }
}

/// The place of a remedy in a list. The best sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// No risk comes first, and then the mildest.
    worst_risk: Option<Reverse<Concern>>,
    kind: Kind,
}

impl Rank {
    fn of(proposal: &Proposal, risks: &[Drawback]) -> Self {
        // Dead and stopped bases are a risk of every plan, so they don't tell remedies apart.
        let is_common = |risk: &&Drawback| {
            matches!(risk.concern, Concern::EmptyStart | Concern::NewBases | Concern::LastCopies)
        };
        let worst_risk =
            risks.iter().find(|risk| !is_common(risk)).map(|risk| Reverse(risk.concern));
        Self { worst_risk, kind: Kind::of(&proposal.settings) }
    }
}

/// The remedies that give a plan.
#[derive(Default)]
struct Found<'a>(Vec<Trial<'a>>);

impl<'a> Found<'a> {
    fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Trial<'a>> {
        self.0.iter().filter(move |trial| Kind::of(&trial.proposal.settings) == kind)
    }

    /// Whether other settings can add something to the remedies so far.
    fn needs(&self, settings: &[Setting], is_combined: bool) -> bool {
        let contains = |trial: &Trial<'_>| {
            trial.proposal.settings.iter().all(|setting| settings.contains(setting))
        };
        if self.0.iter().any(contains) {
            return false;
        }
        let has_settings =
            || self.of_kind(Kind::Hold).chain(self.of_kind(Kind::Options)).count() > 0;
        match Kind::of(settings) {
            // One way to change the cluster is enough, if it is a safe one.
            kind @ (Kind::Unlock | Kind::NewServices) => self.of_kind(kind).all(Trial::has_loss),
            _ if is_combined => !has_settings(),
            Kind::Hold => self.of_kind(Kind::Hold).next().is_none(),
            Kind::Options => true,
        }
    }

    /// The best remedies in their order. Each kind has one, except for single options.
    fn into_best(self) -> Vec<Advice> {
        let mut trials = self.0;
        trials.sort_by_key(|trial| Rank::of(&trial.proposal, &trial.risks));
        let mut kinds = Vec::new();
        trials.retain(|trial| {
            let kind = Kind::of(&trial.proposal.settings);
            let is_first = !kinds.contains(&kind);
            kinds.push(kind);
            is_first || kind == Kind::Options
        });
        trials.into_iter().map(|trial| trial.into_advice(None)).collect()
    }
}

impl Case<'_> {
    /// Tries each remedy. If one is not enough, adds the remedies of the error that follows.
    pub(super) fn refuse(&self, error: ReviewError) -> Box<Refusal> {
        // The caps that keep the tolerance are blamed only if there is a plan without them.
        let without_caps = if self.wish.keeps_tolerance { self.plan(&[]).err() } else { None };
        let mut refusal = Refusal::new(without_caps.map_or(error, Into::into));
        let singles = self.remedies(&refusal.error).into_iter().map(|settings| (settings, false));
        let mut queue: VecDeque<_> = singles.collect();
        let mut found = Found::default();
        let mut tries = 0;
        while tries < TRIES
            && let Some((settings, is_combined)) = queue.pop_front()
        {
            if !found.needs(&settings, is_combined) {
                continue;
            }
            let Some(case) = self.with(&settings) else { continue };
            tries += 1;
            match case.assess() {
                Ok(review) if case.is_way_out(&settings, &review) => {
                    let risks = risks::instead_of(self.options.rules, &review);
                    let proposal = Proposal::new(settings, "gives a plan");
                    found.0.push(Trial { case, proposal, review, risks });
                }
                Ok(_) => {}
                Err(error) => {
                    let combined = case.combined(&settings, &error);
                    queue.extend(combined.into_iter().map(|settings| (settings, true)));
                }
            }
        }
        let changes_cluster =
            |advice: &Advice| advice.proposal.settings.iter().any(Setting::changes_cluster);
        (refusal.cluster_changes, refusal.advice) =
            found.into_best().into_iter().partition(changes_cluster);
        refusal
    }

    /// Whether the plan for some settings does what the wish is for.
    fn is_way_out(&self, settings: &[Setting], review: &Review) -> bool {
        // To hold services and then change nothing is the same as not to plan.
        let holds = settings.iter().any(|setting| matches!(setting, Setting::Hold(_)));
        !(holds && review.plan.is_empty()) && self.empties_services(review)
    }

    /// The settings that led to this case, each time with a remedy of its error.
    fn combined(&self, settings: &[Setting], error: &ReviewError) -> Vec<Vec<Setting>> {
        // Whoever changes the cluster can change it further. Looser rules need no new services.
        let changes_cluster = |settings: &[Setting]| settings.iter().any(Setting::changes_cluster);
        let mut remedies = self.remedies(error);
        if changes_cluster(settings) {
            remedies.sort_by_key(|remedy| !changes_cluster(remedy));
        } else {
            remedies.retain(|remedy| !changes_cluster(remedy));
        }
        remedies.iter().map(|remedy| Setting::merged(settings, remedy)).collect()
    }
}
