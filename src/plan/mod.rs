//! Plans: the changes that turn one mapping into another, as data that other programs carry out.
//!
//! This file has the type [`Plan`]. The other files of this folder query, apply, write, diff,
//! verify and continue plans, and divide them into waves.

// The order of the modules is that of the methods on the page of `Plan`. Blank lines keep rustfmt
// from sorting them.
mod changes;
mod senders;
mod wave;

mod goal;
mod settings;
mod starting_empty;
mod verify;

mod subject;

mod file;

mod progress;
mod rest;

mod apply;
mod diff;
mod partial;

mod obstacles;

#[cfg(feature = "review")]
mod data;

pub(crate) mod course;
mod display;
mod left_out;
pub(crate) mod order;
pub(crate) mod ownership;
#[cfg(feature = "review")]
mod peaks;
mod position;
mod schedule;
mod shortfall;

use std::fmt;

use schedule::Schedule;

use crate::cluster::{Base, Bytes, Digits};
use crate::mapping::{Alias, PrefixMapping, RawChange};
use crate::placement::ShareKind;
use crate::proof::{Certificate, CountedBands, Goal};
use crate::util::{Brief, PlanIndex, debug_struct, distinct_sorted};

pub use apply::ApplyError;
pub use course::WithoutSteps;
#[cfg(feature = "review")]
pub use data::{DiskUse, Fill, Transfer};
pub use diff::DiffError;
pub use file::PlanFileError;
pub use left_out::{LeftOut, Omission};
pub use partial::Partial;
pub use progress::Progress;
pub use rest::RestError;
pub use shortfall::Shortfall;
pub use verify::{Verified, VerifyError};
pub use wave::{Change, Wave};

pub(crate) use settings::Settings;

/// A plan: waves of changes that turn one mapping into another.
///
/// Invariants:
/// 1. Within a wave, changes ascend by base, and no base has two.
/// 2. After each wave, no base breaks a rule that it kept before the plan. This holds for plans of
///    a rebalance or a decommission, and for their inverses, which pass through the same mappings.
///    A diff has no rules.
/// 3. A plan applies only to the mapping that has its digest.
///
/// Prints as one line. Counts are computed on each call. Serde reads and writes a plan file, which
/// lacks the [shortfall](Plan::shortfall).
///
/// | question | methods |
/// |---|---|
/// | What does it change? | [`changes`](Plan::changes), [`waves`](Plan::waves), [`moves`](Plan::moves), [`removals`](Plan::removals) |
/// | What is it for, and what does it leave undone? | [`goal`](Plan::goal), [`drained`](Plan::drained), [`held`](Plan::held), [`shortfall`](Plan::shortfall), [`starting_empty`](Plan::starting_empty) |
/// | Why is no plan smaller? | [`lower_bound`](Plan::lower_bound), [`certificate`](Plan::certificate), [`verify`](Plan::verify) |
/// | How is it carried out? | `Run`, [`partial`](Plan::partial), `steps`, [`crossing_copies`](Plan::crossing_copies), [`max_per_live_service`](Plan::max_per_live_service), [`max_per_wave`](Plan::max_per_wave) |
/// | How much data is it? | `transfer`, `disk_use` |
/// | How is it stored? | [`to_json`](Plan::to_json), [`from_json`](Plan::from_json), [`read_json`](Plan::read_json), [`write_json`](Plan::write_json) |
/// | How much is done, and how does it continue? | [`progress`](Plan::progress), [`rest_on`](Plan::rest_on), [`undo_on`](Plan::undo_on), [`split_at`](Plan::split_at) |
#[derive(Clone, Eq)]
#[must_use = "a plan changes nothing until it is applied or carried out"]
pub struct Plan {
    digits: Digits,
    /// The names that the changes use, ascending.
    names: Vec<Box<str>>,
    /// Service IDs that the mapping may have where the plan has addresses; ascending.
    aliases: Vec<Alias>,
    /// The settings of the topology that the goal is for.
    settings: Settings,
    changes: Vec<RawChange<PlanIndex>>,
    /// The end of each wave in `changes`.
    ends: Vec<usize>,
    /// The digests of the mapping before and after the plan.
    before: u64,
    after: u64,
    origin: Origin,
    /// Whether services need a copy of the bases that they receive.
    has_copies: bool,
    /// The dead bases that start empty on their new services, ascending.
    starting_empty: Vec<u16>,
    namespace: Option<Box<str>>,
    base_size: Option<Bytes>,
    proof: Option<Box<Proof>>,
    shortfall: Option<Box<Shortfall>>,
}

#[expect(clippy::missing_fields_in_debug, reason = "the changes have the names")]
impl fmt::Debug for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct!(
            f,
            Plan {
                digits: self.digits,
                changes: Brief(self.changes().map(|change| change.to_string())),
                wave_ends: Brief(&self.ends),
                before: self.before,
                after: self.after,
                aliases: Brief(&self.aliases),
                settings: self.settings,
                origin: self.origin,
                has_copies: self.has_copies,
                starting_empty: Brief(&self.starting_empty),
                namespace: self.namespace,
                base_size: self.base_size,
                proof: self.proof,
                shortfall: self.shortfall.as_ref().map(ToString::to_string)
            }
        )
    }
}

/// The source of a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Origin {
    /// An operation with a goal.
    Goal(Box<Goal>),
    /// The difference of two mappings.
    Diff,
    /// The inverse of another plan.
    Undo,
    /// A part of another plan.
    Part,
}

/// The proof that a plan has the fewest moves.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Proof {
    pub(crate) certificate: Certificate,
    /// A lower bound on the moves of every plan with the same goal whose loads are no further
    /// outside their bands.
    pub(crate) lower_bound: usize,
    pub(crate) bands: CountedBands,
}

/// The digests of the mappings before and after a plan.
#[derive(Debug, Clone, Copy)]
struct Digests {
    before: u64,
    after: u64,
}

impl Digests {
    /// For a plan whose digests are never read, or are computed later by [`Plan::rebased_on`].
    const UNKNOWN: Self = Self { before: 0, after: 0 };
}

impl Plan {
    /// Creates a plan for `mapping`. The `names` ascend. The changes ascend by base, and `waves` has the
    /// wave of each.
    pub(crate) fn new(
        mapping: &PrefixMapping,
        names: Vec<Box<str>>,
        changes: &[RawChange<PlanIndex>],
        waves: &[usize],
        origin: Origin,
    ) -> Self {
        let (before, after) = mapping.digests(&names, changes);
        let schedule = Schedule::new(changes, waves);
        Self::from_waves(mapping.digits(), names, schedule, Digests { before, after }, origin)
    }

    /// Creates a plan from known waves, such as those of a file. They have to satisfy the
    /// invariants of [`Plan`].
    fn from_waves(
        digits: Digits,
        names: Vec<Box<str>>,
        schedule: Schedule,
        digests: Digests,
        origin: Origin,
    ) -> Self {
        Self {
            digits,
            names,
            aliases: Vec::new(),
            settings: Settings::NONE,
            changes: schedule.changes,
            ends: schedule.ends,
            before: digests.before,
            after: digests.after,
            origin,
            has_copies: true,
            starting_empty: Vec::new(),
            namespace: None,
            base_size: None,
            proof: None,
            shortfall: None,
        }
    }

    /// Marks the plan as one without copies: the services already have the data of their new bases.
    pub(crate) fn without_copies(mut self) -> Self {
        self.has_copies = false;
        self
    }

    pub(crate) fn with_proof(mut self, proof: Proof) -> Self {
        self.proof = Some(Box::new(proof));
        self
    }

    pub(crate) fn with_aliases(mut self, aliases: Vec<Alias>) -> Self {
        self.aliases = aliases;
        self
    }

    pub(crate) fn with_settings(mut self, settings: Settings) -> Self {
        self.settings = settings;
        self
    }

    /// The kind of shares that the plan was made for.
    pub(crate) const fn share_kind(&self) -> ShareKind {
        self.settings.shares
    }

    pub(crate) fn with_shortfall(mut self, shortfall: Shortfall) -> Self {
        self.shortfall = Some(Box::new(shortfall));
        self
    }

    fn base(&self, index: u16) -> Base {
        self.digits.base(usize::from(index)).expect("a plan changes bases of its digits")
    }

    /// The bases with these numbers.
    fn bases(&self, numbers: &[u16]) -> Vec<Base> {
        numbers.iter().map(|&number| self.base(number)).collect()
    }

    /// The change with the names of its services in place of their indices.
    fn named(&self, change: RawChange<PlanIndex>) -> Change<'_> {
        // `PlanIndex::NONE` is out of range, so it becomes `None`.
        let name = |name: PlanIndex| self.names.get(name.index()).map(AsRef::as_ref);
        Change { base: self.base(change.base), from: name(change.from), to: name(change.to) }
    }

    /// For each base, whether the plan changes it.
    pub(crate) fn changed_flags(&self) -> Vec<bool> {
        let mut flags = vec![false; self.digits.count()];
        for change in &self.changes {
            flags[usize::from(change.base)] = true;
        }
        flags
    }

    /// The changes, sorted by base. Those of one base stay in order.
    fn changes_by_base(&self) -> Vec<RawChange<PlanIndex>> {
        let mut changes = self.changes.clone();
        changes.sort_by_key(|change| change.base);
        changes
    }

    /// The indices of the changes, sorted by base. Those of one base stay in order.
    fn order_by_base(&self) -> Vec<usize> {
        let mut order: Vec<_> = (0..self.changes.len()).collect();
        order.sort_by_key(|&change| self.changes[change].base);
        order
    }

    /// The numbers of the bases that the plan changes; ascending.
    fn changed_numbers(&self) -> Vec<u16> {
        distinct_sorted(self.changes.iter().map(|change| change.base))
    }
}

impl PartialEq for Plan {
    /// Whether both plans are equal as files. The shortfall is not compared, since files don't have
    /// it.
    fn eq(&self, other: &Self) -> bool {
        self.digits == other.digits
            && self.before == other.before
            && self.after == other.after
            && self.ends == other.ends
            && self.origin == other.origin
            && self.proof == other.proof
            && self.aliases == other.aliases
            && self.settings == other.settings
            && self.has_copies == other.has_copies
            && self.starting_empty == other.starting_empty
            && self.namespace == other.namespace
            && self.base_size == other.base_size
            && have_same_changes(self, other)
    }
}

fn have_same_changes(plan: &Plan, other: &Plan) -> bool {
    if plan.names == other.names {
        return plan.changes == other.changes;
    }
    // A plan can have names that no change uses, so equal changes can have different indices.
    plan.changes().eq(other.changes())
}
