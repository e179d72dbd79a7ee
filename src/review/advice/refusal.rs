//! Finds the ways in which a refused wish gets a plan.

use std::cmp::Reverse;
use std::collections::VecDeque;

use serde::{Serialize, Serializer};

use super::{Advice, Trial, risks};
use crate::cluster::InputError;
use crate::operations::{BootstrapError, ReplaceError};
use crate::review::case::Case;
use crate::review::guards::Mistake;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::serialize_object;

/// The maximum number of alternatives that are planned.
const TRIES: usize = 48;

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
    /// An input or a name is wrong.
    Input(#[from] InputError),
    /// A bootstrap would leave out services that [aren't ready](BootstrapError::NotReady).
    NotReady(#[from] BootstrapError),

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
        if settings.iter().any(Setting::unlocks) {
            Self::Unlock
        } else if changes_cluster(settings) {
            Self::NewServices
        } else if holds_services(settings) {
            Self::Hold
        } else {
            Self::Options
        }
    }
}

fn changes_cluster(settings: &[Setting]) -> bool {
    settings.iter().any(Setting::changes_cluster)
}

fn holds_services(settings: &[Setting]) -> bool {
    settings.iter().any(|setting| matches!(setting, Setting::Hold(_)))
}

/// The place of a remedy in a list. The best sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// No risk comes first, and then the mildest.
    worst_risk: Option<Reverse<Concern>>,
    /// The number of bases of this risk.
    bases_at_risk: u64,
    kind: Kind,
}

impl Rank {
    fn of(proposal: &Proposal, risks: &[Drawback]) -> Self {
        // Dead and stopped bases are a risk of every plan, so they don't tell remedies apart.
        let is_common = |risk: &&Drawback| {
            matches!(risk.concern, Concern::EmptyStart | Concern::NewBases | Concern::LastCopies)
        };
        // A weaker moment between two waves is no reason to buy hardware.
        let worst = risks.iter().find(|risk| !is_common(risk) && risk.concern != Concern::Waves);
        Self {
            worst_risk: worst.map(|risk| Reverse(risk.concern)),
            bases_at_risk: worst.map_or(0, |risk| risk.bases),
            kind: Kind::of(&proposal.settings),
        }
    }
}

/// A remedy that is yet to be planned.
struct Candidate {
    settings: Vec<Setting>,
    /// Whether it adds settings to a remedy that was not enough.
    is_combined: bool,
}

/// The remedies that give a plan.
#[derive(Default)]
struct Found<'a>(Vec<Trial<'a>>);

impl<'a> Found<'a> {
    fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Trial<'a>> {
        self.0.iter().filter(move |trial| Kind::of(&trial.proposal.settings) == kind)
    }

    fn has(&self, kind: Kind) -> bool {
        self.of_kind(kind).next().is_some()
    }

    /// Whether a candidate can add something to the remedies so far.
    fn needs(&self, candidate: &Candidate) -> bool {
        let is_part_of_candidate = |trial: &Trial<'_>| {
            trial.proposal.settings.iter().all(|setting| candidate.settings.contains(setting))
        };
        // A part of its settings is already enough.
        if self.0.iter().any(is_part_of_candidate) {
            return false;
        }
        match Kind::of(&candidate.settings) {
            // One way to change the cluster is enough, if it is a safe one.
            kind @ (Kind::Unlock | Kind::NewServices) => self.of_kind(kind).all(Trial::has_loss),
            // A combination is needed only while all remedies change the cluster.
            _ if candidate.is_combined => !self.has(Kind::Hold) && !self.has(Kind::Options),
            Kind::Hold => !self.has(Kind::Hold),
            Kind::Options => true,
        }
    }

    /// The best remedies in their order. Keeps all remedies of [`Kind::Options`], and the best
    /// remedy of each other kind.
    fn into_best(self) -> Vec<Advice> {
        let mut trials = self.0;
        trials.sort_by_key(|trial| Rank::of(&trial.proposal, &trial.risks));
        let mut seen_kinds = Vec::new();
        trials.retain(|trial| {
            let kind = Kind::of(&trial.proposal.settings);
            let is_first = !seen_kinds.contains(&kind);
            seen_kinds.push(kind);
            is_first || kind == Kind::Options
        });
        trials.into_iter().map(|trial| trial.into_advice(None)).collect()
    }
}

impl<'a> Case<'a> {
    /// The refusal for an error, with the remedies that give a plan.
    pub(super) fn refuse(&self, error: ReviewError) -> Box<Refusal> {
        let remedies = self.try_remedies(&error).into_best();

        let mut refusal = Refusal::new(error);
        for mut advice in remedies {
            if self.topology.has_sizes() {
                advice.add_room(advice.review.present_space());
            }
            if changes_cluster(&advice.proposal.settings) {
                refusal.cluster_changes.push(advice);
            } else {
                refusal.advice.push(advice);
            }
        }
        refusal
    }

    /// Plans each remedy of an error. If a remedy ends in another error, tries it again together
    /// with each remedy of that error. The queue puts these combinations after all single remedies.
    fn try_remedies(&self, error: &ReviewError) -> Found<'_> {
        let mut queue = VecDeque::new();
        for settings in self.remedies(error) {
            queue.push_back(Candidate { settings, is_combined: false });
        }

        let mut found = Found::default();
        let mut tries = 0;
        while tries < TRIES
            && let Some(candidate) = queue.pop_front()
        {
            if !found.needs(&candidate) {
                continue;
            }
            let settings = candidate.settings;
            let Some(case) = self.with(&settings) else { continue };
            tries += 1;
            match case.assess() {
                Ok(review) if case.is_way_out(&settings, &review) => {
                    found.0.push(self.way_out(case, settings, review));
                }
                Ok(_) => {}
                Err(next_error) => {
                    let mut combined = case.combined(&settings, &next_error);
                    combined.retain(|settings| self.has_domains_of(settings));
                    for settings in combined {
                        queue.push_back(Candidate { settings, is_combined: true });
                    }
                }
            }
        }
        found
    }

    fn way_out(&self, case: Self, settings: Vec<Setting>, review: Review) -> Trial<'a> {
        let risks = risks::of_remedy(self.options.rules, self.mapping.width(), &review);
        Trial { case, proposal: Proposal::new(settings, "gives a plan"), review, risks }
    }

    /// Whether some settings name only domains of this case. Those of advised services have
    /// invented names, which mean nothing to the user.
    fn has_domains_of(&self, settings: &[Setting]) -> bool {
        let exists = |name: &String| !self.topology.in_location(name).is_empty();
        settings.iter().all(|setting| match setting {
            Setting::Add(additions) => additions.iter().flat_map(|new| &new.domain).all(exists),
            Setting::AtMost(_, domains) => domains.keys().all(exists),
            _ => true,
        })
    }

    /// Whether the plan for some settings does what the wish is for.
    fn is_way_out(&self, settings: &[Setting], review: &Review) -> bool {
        // To hold services and then change nothing is the same as not to plan.
        let only_holds = holds_services(settings) && review.plan.is_empty();
        !only_holds && self.empties_services(review) && !self.overflows(review)
    }

    /// The settings that led to this case, each time with a remedy of its error.
    fn combined(&self, settings: &[Setting], error: &ReviewError) -> Vec<Vec<Setting>> {
        let (mut remedies, others): (Vec<_>, Vec<_>) =
            self.remedies(error).into_iter().partition(|remedy| changes_cluster(remedy));
        // A user who changes the cluster can change it further, so these remedies come first.
        // Looser rules are not combined with changes of the cluster.
        if !changes_cluster(settings) {
            remedies.clear();
        }
        remedies.extend(others);
        remedies.iter().map(|remedy| Setting::merged(settings, remedy)).collect()
    }
}
