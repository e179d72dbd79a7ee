//! The final plan for a [`Wish`], with its verdict, its drawbacks and advice.
//!
//! Needs the feature `review`.
//!
//! [`Setup::review`](crate::files::Setup::review) is what every command of the program plans with.
//! Unlike the plain operations, it leaves out the bases that OpenIO can't change.
//! [`Review::approved_plan`] then answers whether a program may carry
//! the plan out without asking a person.
//!
//! # Examples
//!
//! ```
//! use meta0::files::RulesFile;
//! use meta0::review::{Concern, Verdict, Wish};
//!
//! let services = r#"[
//!     {"address": "a", "location": "r1.h1.d"}, {"address": "b", "location": "r1.h2.d"},
//!     {"address": "c", "location": "r2.h1.d"}, {"address": "d", "location": "r2.h2.d"},
//!     {"address": "e", "location": "r3.h1.d"}, {"address": "f", "location": "r3.h2.d"}]"#;
//! let mut rules: RulesFile = serde_json::from_str(r#"{"digits": 1, "at_most": {"rack": 2}}"#)?;
//! let mapping = rules.bootstrap(services)?.after.to_json();
//!
//! // Without one host, this cap gives the other racks two replicas of some bases.
//! rules.drained.push("r1.h1".into());
//! let review = rules.apply(services, &mapping)?.review(&Wish::rebalance())?;
//! assert_eq!((review.verdict, review.drawbacks[0].concern), (Verdict::OkBut, Concern::QuorumLoss));
//! assert!(review.approved_plan().is_err());
//!
//! // The advice is the default cap, of one replica in a rack.
//! let others = rules.follow(&review.advice[0]);
//! assert!(others.is_empty());
//! let review = rules.apply(services, &mapping)?.review(&Wish::rebalance())?;
//! assert_eq!(review.approved_plan()?.moves(), 8);
//! # Ok::<(), meta0::AnyError>(())
//! ```
//!
//! The [guide](crate::guide::guards) has a planning service.

// What looks like a mistake, and what is less safe.
pub(crate) mod guards;

// What goes in.
mod case;
mod hardware;
mod setting;
mod setup;
mod shortage;
mod wish;

// The plan and its verdict.
mod judge;
mod planning;
mod repair;
mod stored;

// What can be wrong with it.
mod concern;
mod drawback;
mod findings;
mod slip;

// What helps, and what a person needs to read.
mod advice;
mod relevance;

pub use advice::{Advice, Refusal, ReviewError};
pub use concern::Concern;
pub use drawback::{Drawback, Proposal, Relevance};
pub use guards::{Confined, Mistake, Safety, ToleranceDrop, WorstLoss};
pub use repair::Repair;
pub use setting::Setting;
pub use slip::Slip;
pub use wish::Wish;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use itertools::Itertools;
use serde::{Serialize, Serializer};

use self::concern::Blocks;
pub(crate) use self::guards::Exposure;
use self::guards::State;
use crate::check::{ServiceLoad, UsableSpace};
use crate::cluster::{Base, Service, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::placement::RulesInForce;
use crate::plan::Plan;
use crate::util::{Brief, serialize_object};

/// A plan, and all that a person should know before it is carried out.
///
/// Serializes as an object with the keys `verdict`, `mistakes`, `drawbacks`, `advice`, `safety` and
/// `plan`. The last one has the content of a plan file. `after`, `wish`, `topology` and `options`
/// are left out, and so are the reviews of the advice.
#[derive(Clone)]
#[non_exhaustive]
pub struct Review {
    /// What looks like a mistake in the input. Ask a person unless this is empty.
    pub mistakes: Vec<Mistake>,
    /// The plan, whatever the verdict is. A program that carries it out takes
    /// [`Review::approved_plan`].
    pub plan: Plan,
    /// The verdict on the plan. It follows from the drawbacks, and ignores the mistakes.
    pub verdict: Verdict,
    /// The drawbacks, the worst first.
    pub drawbacks: Vec<Drawback>,
    /// At most one piece of advice for each concern, in the same order. Exception: for the room, one
    /// loosens the default caps, and one accepts them.
    pub advice: Vec<Advice>,
    /// The checks before and after the plan, and the losses that harm more bases after it.
    pub safety: Safety,
    /// The mapping after the plan.
    pub after: PrefixMapping,
    /// The wish of the plan, with exact names.
    pub wish: Wish,
    /// The topology of the plan, with the weights that new services have inherited.
    pub topology: Topology,
    /// The options of the plan, with the emptied services, and all bases that stay. Their
    /// rules lack the default caps, which [`Review::rules`] has.
    pub options: RebalanceOptions,
    /// The topology in which the emptied services are unavailable.
    target: Topology,
    /// The effects of losses after the plan.
    exposure: Exposure,
    /// The bases to which no plan for this wish gives a master.
    immovable: Vec<Base>,
    /// Whether the plan takes locked services as unlocked.
    needs_unlocking: bool,
    /// Whether the plan only replaces replicas that are down.
    only_repairs: bool,
    /// The plan in place of a blocked rebalance, unless the input has a mistake.
    repair: Option<Repair>,
}

impl fmt::Debug for Review {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let drawbacks = self.drawbacks.iter().map(|drawback| &drawback.text);
        let advice = self.advice.iter().map(|advice| &advice.proposal);
        f.debug_struct("Review")
            .field("verdict", &self.verdict)
            .field("plan", &self.plan.to_string())
            .field("mistakes", &self.mistakes)
            .field("drawbacks", &Brief(drawbacks))
            .field("advice", &Brief(advice))
            .finish_non_exhaustive()
    }
}

impl Review {
    /// The plan, if a program may carry it out without asking a person: the input has no mistake,
    /// the plan is for the cluster as it is, and the verdict is [`Verdict::Ok`] or the plan
    /// [only repairs](Self::is_repair).
    ///
    /// # Errors
    ///
    /// The first [`Objection`]. The fields of the review have all the others.
    pub fn approved_plan(&self) -> Result<&Plan, Objection> {
        self.plan_despite(|_| false)
    }

    /// The plan for a controller that runs again and again: the [approved](Self::approved_plan) one,
    /// or one that only leaves work for later. It is empty on a night with nothing to do.
    ///
    /// A limited plan leaves work, and so does a decommission after which the loads are uneven. With a
    /// hold or a put lock, even an empty plan does.
    ///
    /// If an [objection](Self::objection) blocks a rebalance while replicas are down, the step is the
    /// [repair](Self::repair). So apply the step to get the next mapping, and don't take [`Review::after`].
    /// Bases that need a person are left out, and delay no others. The objection names them.
    ///
    /// # Errors
    ///
    /// The objection, unless there is a repair.
    ///
    /// # Examples
    ///
    /// A fifth host is filled, with 5 moves a night:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = RebalanceOptions::new(rules).max_moves(5);
    /// let setup = files::Setup::new(Topology::new((1..=5).map(host))?, mapping, options);
    /// let review = setup.review(&review::Wish::rebalance())?;
    /// assert!(review.approved_plan().is_err());
    /// assert_eq!(review.next_step()?.moves(), 5);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn next_step(&self) -> Result<&Plan, Objection> {
        // Unlike the repair, this plan can move other replicas to make room.
        self.step_despite(|drawback| drawback.concern.blocks() == Blocks::Plan)
            .or_else(|objection| self.repair().map(|repair| &repair.plan).ok_or(objection))
    }

    /// What keeps a controller from the plan of this review. Tell a person, even if there is a
    /// [next step](Self::next_step).
    ///
    /// Work that is left is an objection if the plan makes no progress, and some base is invalid or a free
    /// service is outside its band. Services that are down and held are none while every base has its quorum.
    #[must_use]
    pub fn objection(&self) -> Option<Objection> {
        let waits =
            |drawback: &Drawback| drawback.concern == Concern::Waiting && self.sits_out_outage();
        self.step_despite(waits).err()
    }

    /// The plan, unless a controller has an objection that `is_accepted` doesn't accept.
    fn step_despite(&self, is_accepted: impl Fn(&Drawback) -> bool) -> Result<&Plan, Objection> {
        let is_stalled = if self.plan.is_empty() {
            let has_moves_left = self.plan.shortfall().is_some_and(|left| left.moves > 0);
            !self.is_clean() && (has_moves_left || !self.sits_out_outage())
        } else {
            !matches!(self.verdict, Verdict::Partly | Verdict::Done)
        };
        self.plan_despite(|drawback| {
            (drawback.concern.blocks() == Blocks::StalledStep && !is_stalled)
                || is_accepted(drawback)
        })
    }

    /// Whether a rebalance leaves replicas down only because their services are held, and no base has stopped.
    fn sits_out_outage(&self) -> bool {
        let check = &self.safety.check_after;
        let held: BTreeSet<_> = self.plan.held().collect();
        let mut down = check.loads().iter().filter(|load| !load.up && load.load > 0).peekable();
        down.peek().is_some()
            && down.all(|load| held.contains(load.name()))
            && check.without_quorum() == 0
    }

    /// For a rebalance that isn't [approved](Self::approved_plan): the plan that only replaces the
    /// replicas that are down. It is empty if all of them are held, as during a reboot.
    ///
    /// `None` if it can't replace any replica. Only these stop it altogether: a [mistake](Self::mistakes), a run
    /// that is under way, a cluster that doesn't exist yet, and a whole rack or site of several hosts that is down
    /// and neither held nor drained. Dead bases are no mistake for a repair if their services are listed, nor is a
    /// missing location.
    #[must_use]
    pub fn repair(&self) -> Option<&Repair> {
        // A truncated list has dead bases too.
        let is_listed = |name| self.topology.find(name).is_some();
        let is_harmless = |mistake: &Mistake| match mistake {
            Mistake::DeadBases { bases } => {
                bases.iter().all(|&base| self.after.services_of(base).all(is_listed))
            }
            Mistake::NoLocation { .. } => true,
            _ => false,
        };
        self.repair.as_ref().filter(|_| self.mistakes.iter().all(is_harmless))
    }

    /// Whether advice brings a plan nearer to its approval: it ends an objection, and adds only milder
    /// ones. So a series of such advice never returns to earlier settings.
    #[must_use]
    pub fn is_nearer_to_approval(&self, advice: &Advice) -> bool {
        // Each list begins with its worst concern, which is its greatest.
        let concerns = |review: &Self| -> Vec<_> {
            review.objections().map(|drawback| Reverse(drawback.concern)).sorted().rev().collect()
        };
        concerns(&advice.review) < concerns(self)
    }

    /// The plan, unless there is an objection other than the drawbacks that `is_accepted` accepts.
    fn plan_despite(&self, is_accepted: impl Fn(&Drawback) -> bool) -> Result<&Plan, Objection> {
        if let Some(mistake) = self.mistakes.first() {
            return Err(Objection::Mistake(mistake.clone()));
        }
        if self.is_for_other_cluster() {
            return Err(Objection::OtherCluster);
        }
        match self.objections().find(|drawback| !is_accepted(drawback)) {
            Some(drawback) => Err(Objection::Drawback(Box::new(drawback.clone()))),
            None => Ok(&self.plan),
        }
    }

    /// The drawbacks that a person has to accept.
    fn objections(&self) -> impl Iterator<Item = &Drawback> {
        // Remaining problems are only a note, but they rule out the verdict `Ok` too.
        let all = self.warnings().chain(self.find(Concern::Unfinished));
        let is_repair = self.is_repair();
        all.filter(move |_| !is_repair)
    }

    fn is_for_other_cluster(&self) -> bool {
        self.needs_unlocking || self.topology.services().iter().any(Service::is_imagined)
    }

    /// The rules that are in force for the plan.
    #[must_use]
    pub fn rules(&self) -> RulesInForce {
        self.plan.rules().unwrap_or_else(|| self.safety.check_after.rules())
    }

    /// The worst drawback of a kind.
    #[must_use]
    pub fn find(&self, concern: Concern) -> Option<&Drawback> {
        self.drawbacks.iter().find(|drawback| drawback.concern == concern)
    }

    /// The advice against one of the drawbacks. If a loss has none of its own, this is the advice
    /// against another loss that prevents both, as a cap for racks also protects against a host.
    #[must_use]
    pub fn advice_against(&self, drawback: &Drawback) -> Option<&Advice> {
        let is_own = |advice: &&Advice| {
            advice.drawback.as_ref().is_some_and(|target| target.has_subject_of(drawback))
        };
        let own = self.advice.iter().find(is_own);
        own.or_else(|| self.advice.iter().find(|advice| advice.prevents_loss(drawback)))
    }

    pub(crate) fn warnings(&self) -> impl Iterator<Item = &Drawback> {
        self.drawbacks.iter().filter(|drawback| drawback.is_warning)
    }

    /// The state after the plan.
    const fn state(&self) -> State<'_> {
        State { mapping: &self.after, topology: &self.target, exposure: &self.exposure }
    }

    /// The usable space before the plan.
    fn present_space(&self) -> Option<UsableSpace> {
        self.safety.check_before.usable_space(&self.topology)
    }

    /// The usable space after the plan. A check and a limited plan reach their loads later, so each of
    /// their loads counts as the nearest one in its band.
    fn final_space(&self) -> Option<UsableSpace> {
        let Self { wish, plan, target, safety, .. } = self;
        if !wish.is_check() && plan.shortfall().is_none_or(|left| left.moves == 0) {
            return safety.check_after.usable_space(target);
        }
        let in_band = |load: &ServiceLoad| {
            let band = load.band.filter(|_| load.is_available())?;
            Some((load.service?, load.load.clamp(band.floor, band.ceil)))
        };
        let bases = plan.digits().count() as u64;
        UsableSpace::new(target, bases, safety.check_after.loads().iter().filter_map(in_band))
    }

    /// Whether every base is valid after the plan, and every load is in its band.
    fn is_clean(&self) -> bool {
        self.safety.check_after.is_clean()
    }
}

impl Serialize for Review {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            verdict: self.verdict,
            mistakes: self.mistakes,
            drawbacks: self.drawbacks,
            advice: self.advice,
            safety: self.safety,
            plan: self.plan,
        })
    }
}

/// The judgement of a plan. Serializes as `verdict` in the JSON of a report, such as `ok_but`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Verdict {
    /// The result is valid and balanced, and no drawback is a [warning](Drawback::is_warning).
    Ok,
    /// The result is valid and balanced, but there are warnings.
    OkBut,
    /// The plan does what was asked. Other problems remain.
    Done,
    /// A limit or a hold leaves work undone.
    Partly,
    /// The result has problems that no restriction explains.
    NotOk,
}

/// The reason why a person has to decide on a plan. Prints as a sentence.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Objection {
    /// The input looks like a mistake.
    #[error("{0}")]
    Mistake(Mistake),
    /// The plan has a warning, or leaves problems.
    #[error("{0}")]
    Drawback(Box<Drawback>),
    /// The plan is for a cluster with planned services, or with services that are still locked.
    #[error("the plan needs services that don't exist yet or are locked")]
    OtherCluster,
}
