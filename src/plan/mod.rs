//! Plans: the changes that turn one mapping into another, as data that other programs carry out.
//!
//! This file has the type [`Plan`] and its queries. The other files of this folder apply, write,
//! diff, verify and continue plans, and divide them into waves.

mod apply;
mod course;
mod diff;
mod display;
mod file;
mod obstacles;
mod partial;
mod position;
mod progress;
mod rest;
mod schedule;
mod senders;
mod settings;
mod shortfall;
mod starting_empty;
mod substitute;
mod verify;
mod wave;

use schedule::{Capacity, Schedule};

use crate::cluster::{Base, Digits};
use crate::mapping::{Alias, PrefixMapping, RawChange};
use crate::proof::{Certificate, Goal};
use crate::util::{PlanIndex, distinct_sorted};

pub use apply::ApplyError;
pub use course::WithoutSteps;
pub use diff::DiffError;
pub use file::PlanFileError;
pub use partial::{Partial, WavePartial};
pub use progress::Progress;
pub use rest::RestError;
pub use shortfall::Shortfall;
pub use verify::{Verified, VerifyError};
pub use wave::{Change, Wave};

pub(crate) use course::{Course, CoursePoint, Courses, Method, Peers, has_quorum};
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
/// Prints as one line. Counts are computed on each call.
///
/// | question | methods |
/// |---|---|
/// | What does it change? | [`changes`](Plan::changes), [`waves`](Plan::waves), [`moves`](Plan::moves), [`removals`](Plan::removals) |
/// | What is it for, and what does it leave undone? | [`goal`](Plan::goal), [`drained`](Plan::drained), [`held`](Plan::held), [`shortfall`](Plan::shortfall), [`starting_empty`](Plan::starting_empty) |
/// | Why is no plan smaller? | [`lower_bound`](Plan::lower_bound), [`certificate`](Plan::certificate), [`verify`](Plan::verify) |
/// | How is it carried out? | [`Run`](crate::run::Run), [`partial`](Plan::partial), [`rollback`](Plan::rollback), [`steps`](Plan::steps), [`cross_site_copies`](Plan::cross_site_copies), [`max_per_live_service`](Plan::max_per_live_service), [`max_per_wave`](Plan::max_per_wave) |
/// | How is it stored? | [`to_json`](Plan::to_json), [`from_json`](Plan::from_json), [`read_json`](Plan::read_json), [`write_json`](Plan::write_json) |
/// | How much is done, and how does it continue? | [`progress`](Plan::progress), [`rest_on`](Plan::rest_on), [`undo_on`](Plan::undo_on), [`split_at`](Plan::split_at) |
#[derive(Debug, Clone, Eq)]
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
    proof: Option<Box<Proof>>,
    shortfall: Option<Box<Shortfall>>,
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Proof {
    pub(crate) certificate: Certificate,
    /// A lower bound on the moves of every plan with the same goal whose loads are no further
    /// outside their bands.
    pub(crate) lower_bound: usize,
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
    /// Creates a plan for `mapping`. The `names` ascend. The changes of a base are adjacent, in the
    /// order in which they have to happen.
    pub(crate) fn new(
        mapping: &PrefixMapping,
        names: Vec<Box<str>>,
        changes: Vec<RawChange<PlanIndex>>,
        origin: Origin,
    ) -> Self {
        let digests = mapping.digests(&names, &changes);
        Self::between(digests, mapping.digits(), names, changes, origin)
    }

    /// Like `new`, with known digests of the mappings before and after the plan.
    pub(crate) fn between(
        (before, after): (u64, u64),
        digits: Digits,
        names: Vec<Box<str>>,
        changes: Vec<RawChange<PlanIndex>>,
        origin: Origin,
    ) -> Self {
        let schedule = schedule::arrange(changes, 0, Capacity::unlimited());
        Self::from_waves(digits, names, schedule, Digests { before, after }, origin)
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
            proof: None,
            shortfall: None,
        }
    }

    /// Marks the plan as one without copies: the services already have the data of their new bases.
    pub(crate) fn without_copies(mut self) -> Self {
        self.has_copies = false;
        self
    }

    /// Whether bases are copied to their new services. False for a plan that only gives services
    /// [new addresses](PrefixMapping::readdress).
    #[must_use]
    pub const fn has_copies(&self) -> bool {
        self.has_copies
    }

    /// Returns the plan with the name of its namespace, which its file then has. Plans that are
    /// made from this one don't have the name.
    pub fn with_namespace(mut self, namespace: &str) -> Self {
        self.namespace = if namespace.is_empty() { None } else { Some(namespace.into()) };
        self
    }

    /// The name from [`Plan::with_namespace`].
    #[must_use]
    pub fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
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

    pub(crate) fn with_shortfall(mut self, shortfall: Shortfall) -> Self {
        self.shortfall = Some(Box::new(shortfall));
        self
    }

    /// The service IDs that the mapping named when the plan was made, each with the address that
    /// the plan uses instead; ascending. The plan also applies to a mapping with these IDs.
    #[must_use]
    pub fn replaced_names(&self) -> impl ExactSizeIterator<Item = (&str, &str)> + Clone {
        self.aliases.iter().map(|(name, address)| (&**name, &**address))
    }

    /// The goal of the plan: the operation that made it, with its options.
    ///
    /// Every name in it is resolved: it is the address of a service, or a name that only the
    /// mapping has. `None` for a diff, an inverse, and a part of a plan.
    #[must_use]
    pub fn goal(&self) -> Option<&Goal> {
        match &self.origin {
            Origin::Goal(goal) => Some(goal),
            Origin::Diff | Origin::Undo | Origin::Part => None,
        }
    }

    /// The number of digits that name a base.
    #[must_use]
    pub const fn digits(&self) -> Digits {
        self.digits
    }

    /// All changes, wave by wave. Within a wave they ascend by base.
    #[must_use]
    pub fn changes(
        &self,
    ) -> impl DoubleEndedIterator<Item = Change<'_>> + ExactSizeIterator + Clone {
        self.changes.iter().map(|change| self.named(*change))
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

    /// Counts the changes between classes of services, such as racks.
    ///
    /// Returns `(from, to, number of changes)` for each pair of classes with changes, ascending.
    /// `None` in place of a class means no service: the replica is added or removed. `class` is
    /// called once for each service of the plan, with its name.
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::{Digits, PrefixMapping};
    /// # let mut old = PrefixMapping::new(Digits::try_from(0)?);
    /// # let base = old.digits().base(0).ok_or("no such base")?;
    /// # old.assign_services(base, ["r1.a", "r1.b"])?;
    /// # let mut new = old.clone();
    /// # new.assign_services(base, ["r2.a", "r2.b", "r2.c"])?;
    /// let plan = old.diff(&new)?;
    /// let racks = plan.count_changes_between(|name| &name[..2]);
    /// assert!(racks.into_iter().eq([(None, Some("r2"), 1), (Some("r1"), Some("r2"), 2)]));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn count_changes_between<'a, C: Ord + Copy>(
        &'a self,
        class: impl FnMut(&'a str) -> C,
    ) -> Vec<(Option<C>, Option<C>, usize)> {
        // The last entry stands for "no service".
        let mut class_of: Vec<_> =
            self.names.iter().map(AsRef::as_ref).map(class).map(Some).collect();
        class_of.push(None);

        let classes = distinct_sorted(class_of.iter().copied());
        let rank_of_class = |class| classes.partition_point(|other| other < class);
        let ranks: Vec<_> = class_of.iter().map(rank_of_class).collect();
        // `PlanIndex::NONE` is beyond all names, so it gets the last entry.
        let rank = |name: PlanIndex| ranks[name.index().min(self.names.len())];

        // A pair of ranks becomes one number, which is faster to sort than two classes.
        let pair_of =
            |change: &RawChange<PlanIndex>| rank(change.from) * classes.len() + rank(change.to);
        let mut pairs: Vec<_> = self.changes.iter().map(pair_of).collect();
        pairs.sort_unstable();

        let mut counts = Vec::new();
        for equal_pairs in pairs.chunk_by(usize::eq) {
            let from = classes[equal_pairs[0] / classes.len()];
            let to = classes[equal_pairs[0] % classes.len()];
            counts.push((from, to, equal_pairs.len()));
        }
        counts
    }

    /// The number of moves: changes in which a service receives a replica. `O(changes)`.
    #[must_use]
    pub fn moves(&self) -> usize {
        self.changes.iter().filter(|change| change.to.is_some()).count()
    }

    /// The number of removals: changes that only remove an extra replica. `O(changes)`.
    #[must_use]
    pub fn removals(&self) -> usize {
        self.changes.len() - self.moves()
    }

    /// The number of moves of each base that has any, ascending by base.
    fn moves_by_base(&self) -> impl Iterator<Item = usize> {
        let mut counts = vec![0_u16; self.digits.count()];
        for change in self.changes.iter().filter(|change| change.to.is_some()) {
            let count = &mut counts[usize::from(change.base)];
            *count = count.saturating_add(1);
        }
        counts.into_iter().filter(|&moves| moves > 0).map(usize::from)
    }

    /// The number of bases with a move. `O(changes + bases)`.
    #[must_use]
    pub fn moved_bases(&self) -> usize {
        self.moves_by_base().count()
    }

    /// The number of bases with more than one move. `O(changes + bases)`.
    #[must_use]
    pub fn multi_move_bases(&self) -> usize {
        self.moves_by_base().filter(|&moves| moves > 1).count()
    }

    /// The bases that the plan changes; ascending. `O(changes * log(changes))`.
    #[must_use]
    pub fn changed_bases(
        &self,
    ) -> impl DoubleEndedIterator<Item = Base> + ExactSizeIterator + Clone {
        self.changed_numbers().into_iter().map(|base| self.base(base))
    }

    /// For each base, whether the plan changes it.
    pub(crate) fn changed_flags(&self) -> Vec<bool> {
        let mut flags = vec![false; self.digits.count()];
        for change in &self.changes {
            flags[usize::from(change.base)] = true;
        }
        flags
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

    /// The services that the plan drains: they lose all replicas and get none. Ascending.
    ///
    /// Each is named by its address, or as in the mapping if the topology doesn't have it.
    /// [`Plan::target`] is the cluster with these services drained.
    pub fn drained(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        let drained: &[String] = match self.goal() {
            Some(Goal::Rebalance(options)) => options.get_drain(),
            Some(Goal::Decommission { options, .. }) => options.get_drain(),
            None => &[],
        };
        drained.iter().map(AsRef::as_ref)
    }

    /// The services that the plan holds: they keep their replicas and get no new ones. Ascending,
    /// with the same names as in [`Plan::drained`].
    pub fn held(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        let held: &[String] = match self.goal() {
            Some(Goal::Rebalance(options)) => options.get_hold(),
            Some(Goal::Decommission { options, .. }) => options.get_hold(),
            None => &[],
        };
        held.iter().map(AsRef::as_ref)
    }

    /// The numbers from which anyone can recompute the lower bound.
    ///
    /// `None` for plans that don't look for the fewest moves: a diff, an inverse, a part of a plan,
    /// and a decommission with a strategy other than the optimal one.
    #[must_use]
    pub fn certificate(&self) -> Option<&Certificate> {
        self.proof.as_ref().map(|proof| &proof.certificate)
    }

    /// A lower bound on the moves of every plan with the same goal, proven by the certificate.
    ///
    /// `None` without a certificate. If the number of moves is limited, the bound is for the
    /// complete plan.
    #[must_use]
    pub fn lower_bound(&self) -> Option<usize> {
        self.proof.as_ref().map(|proof| proof.lower_bound)
    }

    /// Whether the plan is proven to have the fewest moves: their number equals the lower bound.
    #[must_use]
    pub fn is_minimal(&self) -> bool {
        self.lower_bound() == Some(self.moves())
    }

    /// Whether the plan changes nothing. An empty plan has no waves.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// The problems that the plan leaves, with the reasons.
    ///
    /// `None` if nothing is left. A plan without restrictions leaves nothing. Also `None` for a
    /// plan that was read from a file: [`Verified::report`] has the check of its result.
    #[must_use]
    pub fn shortfall(&self) -> Option<&Shortfall> {
        self.shortfall.as_deref()
    }

    /// The digest of the mapping that the plan applies to: its [`PrefixMapping::digest`].
    #[must_use]
    pub const fn digest(&self) -> u64 {
        self.before
    }

    /// The digest of the mapping after the plan.
    #[must_use]
    pub const fn digest_afterwards(&self) -> u64 {
        self.after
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
