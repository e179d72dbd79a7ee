//! The final plan for a [`Wish`], with its verdict, its drawbacks and advice.
//!
//! [`Setup::review`](crate::files::Setup::review) is what every command of the program plans with.
//! Unlike the plain operations, it leaves out the bases that OpenIO can't change, and takes a safer
//! plan if that costs nothing. The [guide](crate::guide::guards) has a planning service.

mod advice;
mod case;
mod drawback;
mod harm;
mod loads;
mod notes;
mod refusal;
mod setting;
pub(crate) mod setup;
mod wish;

pub use drawback::{Concern, Drawback, Proposal};
pub use setting::Setting;
pub use wish::Wish;

use serde::Serialize;

use crate::cluster::{Base, InputError, Topology};
use crate::guards::{Mistake, Safety};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;
use crate::proof::RebalanceOptions;
use crate::replacement::ReplaceError;

/// A plan, and all that a person should know before it is carried out.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Review {
    /// What looks like a mistake in the input. Ask a person unless this is empty.
    pub mistakes: Vec<Mistake>,
    /// The plan.
    pub plan: Plan,
    /// The verdict on the plan.
    pub verdict: Verdict,
    /// The drawbacks, the worst first.
    pub drawbacks: Vec<Drawback>,
    /// At most one piece of advice for each concern, in the same order.
    pub advice: Vec<Advice>,
    /// The checks before and after the plan, and the losses that harm bases only after it.
    pub safety: Safety,
    /// The mapping after the plan.
    pub after: PrefixMapping,
    /// The topology of the plan, with the caps of [`Wish::keep_tolerance`].
    pub topology: Topology,
    /// The options of the plan, with these caps, the emptied services, and all bases that stay.
    pub options: RebalanceOptions,
    /// The topology in which the emptied services are unavailable.
    target: Topology,
    /// The bases to which no plan for this wish gives a master.
    immovable: Vec<Base>,
}

/// The first word of a report. Serializes as in its JSON, such as `ok_but`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Verdict {
    /// The result is valid and balanced.
    Ok,
    /// The result is valid and balanced, but it is less safe, or a run has to wait.
    OkBut,
    /// The plan does what was asked. Other problems remain.
    Done,
    /// A limit or a hold leaves work undone.
    Partly,
    /// The result has problems that no restriction explains.
    NotOk,
}

/// Other settings for the same input, which were planned and keep their promise.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Advice {
    /// The drawback that the settings remove or reduce.
    pub concern: Concern,
    /// The settings. Their effect ends with its price: `prevents this, with 9 moves instead of 8`.
    pub proposal: Proposal,
    /// The ways in which the result is less safe than without the advice, the worst first.
    pub risks: Vec<Drawback>,
    /// The result of the settings, without mistakes and advice.
    pub review: Review,
}

/// The reason why there is no plan, and what would give one. Prints as the reason.
#[derive(Debug, thiserror::Error)]
#[error("{error}")]
#[non_exhaustive]
pub struct Refusal {
    /// The reason.
    pub error: ReviewError,
    /// What looks like a mistake in the input. It may be the cause.
    pub mistakes: Vec<Mistake>,
    /// Alternatives, each of which gives a plan.
    pub advice: Vec<Advice>,
}

/// The reason of a [`Refusal`].
#[derive(Debug, Clone, thiserror::Error)]
#[error(transparent)]
#[non_exhaustive]
pub enum ReviewError {
    /// A name is wrong, or the rules have too few replicas for [`Wish::keep_tolerance`].
    Input(#[from] InputError),
    /// The operation failed. This type has the errors of all three operations.
    Operation(#[from] ReplaceError),
}
