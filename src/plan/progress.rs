//! How much of a plan is done.

use std::fmt;

use serde::Serialize;

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::ownership::Intent;
use crate::plan::position::{Position, Stage};
use crate::plan::{ApplyError, Plan};
use crate::util::{Brief, debug_struct, first_few, grouped, plural};

/// How much of a plan is done. [`Plan::progress`] returns it.
///
/// Prints as one line: `10 of 40 changes done: wave 3 of 5 has made 1 of 9 changes`. Serializes as
/// an object of its numbers. Foreign bases are named by their first prefix. The error for a mapping
/// that doesn't fit the plan is left out.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct Progress {
    waves: usize,
    waves_done: usize,
    next_done: usize,
    next_open: usize,
    changes: usize,
    done: usize,
    open: usize,
    foreign: Vec<Base>,
    elsewhere_changed: Option<bool>,
    /// Set if the mapping is still the one of the plan, but the changes don't fit it. Then the plan
    /// is at fault for the foreign bases.
    #[serde(skip)]
    misfit: Option<ApplyError>,
}

impl fmt::Debug for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Progress {
            waves, waves_done, next_done, next_open, changes, done, open, foreign: Brief(foreign),
            elsewhere_changed, misfit,
        }}
    }
}

/// # Progress, rest and undo
impl Plan {
    /// Returns how much of the plan is done. `now` is the current mapping.
    ///
    /// Names in `now` are resolved as in the mapping that the plan was made for.
    ///
    /// While the plan is carried out, a base passes through several states. The changes that lead
    /// to its current state are done, and the later ones are left. A base in none of its states is
    /// *foreign*: somebody else changed it, changes were made in another order, or the plan was
    /// edited. If the mapping has other digits than the plan, all bases of the plan are foreign. A
    /// move gives a base its new service before the old one leaves. Until then, the change counts
    /// as left, and the rest or the undo of the plan has only half of it.
    ///
    /// The result is exact if [`is_elsewhere_changed`](Progress::is_elsewhere_changed) is
    /// `Some(false)`. Then `now` is the mapping before the plan with the completed changes, and
    /// nothing else: the digest of that mapping proves it. Otherwise, a base is judged by the
    /// services in its changes. If it has changes left, it is also foreign unless its number of
    /// services fits. A [rest](Plan::rest_on) or an undo can leave out more bases.
    ///
    /// [`PrefixMapping::resolve`] can give a base the same service twice. The state of such a base
    /// is known if a whole number of waves is done. Within a wave, the digest may not match. The
    /// same is true after the mapping was written as JSON, which names each service once.
    ///
    /// Takes `O(table)` and `O(changes * log(changes))`.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, Location, PrefixMapping, Service, Topology};
    ///
    /// let cluster = Topology::new(["a", "b", "c"].map(|name| Service::new(name, Location::of_host(name))))?;
    /// let digits = Digits::try_from(1)?;
    /// let mapping = |row| PrefixMapping::from_rows(digits, digits.bases().zip([row; 3]));
    /// let before = mapping(["a", "b"])?;
    /// let plan = before.diff(&mapping(["c", "b"])?, None)?.max_per_wave(2, &before, &cluster);
    ///
    /// let mut now = before.apply_waves(&plan, 1)?;
    /// let progress = plan.progress(&now);
    /// assert_eq!((progress.waves_done(), progress.done(), progress.open()), (1, 2, 1));
    /// assert_eq!(
    ///     progress.to_string(),
    ///     "2 of 3 changes done: wave 2 of 2 has made 0 of 1 change"
    /// );
    ///
    /// now.assign_services(digits.base(0).unwrap(), ["d"])?;
    /// assert_eq!(plan.progress(&now).foreign().len(), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn progress(&self, now: &PrefixMapping) -> Progress {
        self.progress_for(now, Intent::LOOK)
    }

    /// Like [`Plan::progress`]. The bases that the caller could harm are foreign too.
    pub(crate) fn progress_for(&self, now: &PrefixMapping, intent: Intent<'_>) -> Progress {
        let position = self.position(&now.renamed(&self.aliases), intent);
        // If the mapping is still the one that the plan is for, the plan itself may be at fault.
        let may_be_edited = !position.foreign.is_empty() && self.accept(now).is_ok();
        let misfit = if may_be_edited { now.apply(self).err() } else { None };
        Progress::new(self, &position, misfit)
    }
}

impl Progress {
    fn new(plan: &Plan, position: &Position<'_>, misfit: Option<ApplyError>) -> Self {
        let stages_of = |wave: usize| &position.stages[plan.wave_range(wave)];
        let is_complete = |&wave: &usize| count_done(stages_of(wave)) == stages_of(wave).len();
        let waves_done = (0..plan.ends.len()).take_while(is_complete).count();
        // The next wave is empty if all waves are done.
        let next_wave = stages_of(waves_done);
        Self {
            waves: plan.ends.len(),
            waves_done,
            next_done: count_done(next_wave),
            next_open: count_open(next_wave),
            changes: position.stages.len(),
            done: count_done(&position.stages),
            open: count_open(&position.stages),
            foreign: plan.bases(&position.foreign),
            elsewhere_changed: position.is_elsewhere_changed,
            misfit,
        }
    }

    /// The number of waves of the plan.
    #[must_use]
    pub const fn waves(&self) -> usize {
        self.waves
    }

    /// The number of completed waves: the first ones, up to a wave with a change that is not done.
    #[must_use]
    pub const fn waves_done(&self) -> usize {
        self.waves_done
    }

    /// The number of completed changes in the next wave. Changes of foreign bases are neither done
    /// nor left.
    #[must_use]
    pub const fn next_done(&self) -> usize {
        self.next_done
    }

    /// The number of changes that are left in the next wave.
    #[must_use]
    pub const fn next_open(&self) -> usize {
        self.next_open
    }

    /// The number of changes of the plan.
    #[must_use]
    pub const fn changes(&self) -> usize {
        self.changes
    }

    /// The number of completed changes, in all waves.
    #[must_use]
    pub const fn done(&self) -> usize {
        self.done
    }

    /// The number of changes that are left, in all waves.
    #[must_use]
    pub const fn open(&self) -> usize {
        self.open
    }

    /// The foreign bases: the plan changes them, but they are in none of its states. Ascending.
    #[must_use]
    pub fn foreign(&self) -> &[Base] {
        &self.foreign
    }

    /// Whether anything has changed that the plan doesn't change.
    ///
    /// This is another base, or another replica of a base of the plan. The plan can't tell which.
    /// `None` if a base is foreign, since the digest can't tell then.
    #[must_use]
    pub const fn is_elsewhere_changed(&self) -> Option<bool> {
        self.elsewhere_changed
    }

    /// Whether any change is done.
    #[must_use]
    pub const fn is_started(&self) -> bool {
        self.done > 0
    }

    /// Whether all changes are done. True for an empty plan.
    #[must_use]
    pub const fn is_done(&self) -> bool {
        self.done == self.changes
    }

    /// Whether the mapping has only changes of the plan: no base is foreign, and nothing else has
    /// changed.
    #[must_use]
    pub const fn is_on_the_way(&self) -> bool {
        matches!(self.elsewhere_changed, Some(false))
    }
}

fn count_done(stages: &[Option<Stage>]) -> usize {
    stages.iter().filter(|stage| **stage == Some(Stage::Done)).count()
}

/// Counts the changes that are left. The changes of foreign bases have no stage, and don't count.
fn count_open(stages: &[Option<Stage>]) -> usize {
    stages.iter().flatten().count() - count_done(stages)
}

/// The message when the digest of the mapping doesn't match.
const CHANGED_ELSEWHERE: &str =
    "replicas outside the plan have changed, and the plan can't tell which";

/// The maximum number of foreign bases that a message names.
const MAX_NAMED_BASES: usize = 8;

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} done", describe_share(self.done, self.changes))?;
        // With foreign bases, the number of completed waves would be misleading.
        if !self.is_done() && self.foreign.is_empty() {
            let wave = grouped(self.waves_done as u64 + 1);
            let waves = grouped(self.waves);
            let next = describe_share(self.next_done, self.next_done + self.next_open);
            write!(f, ": wave {wave} of {waves} has made {next}")?;
        }
        if let Some(misfit) = self.misfit {
            write!(f, "; {misfit}")?;
        } else if !self.foreign.is_empty() {
            write!(f, "; {}", describe_foreign(&self.foreign))?;
        }
        if self.elsewhere_changed == Some(true) {
            write!(f, "; {CHANGED_ELSEWHERE}")?;
        }
        Ok(())
    }
}

/// A part of some changes, such as `10 of 40 changes`.
fn describe_share(done: usize, changes: usize) -> String {
    format!("{} of {}", grouped(done), plural(changes, "change"))
}

/// The number of foreign bases, and the names of the first few.
fn describe_foreign(bases: &[Base]) -> String {
    let were = if bases.len() == 1 { "was" } else { "were" };
    let count = plural(bases.len(), "base");
    let names = first_few(bases.iter().map(|base| base.first_prefix()), MAX_NAMED_BASES);
    format!("at least {count} {were} changed by somebody else: {names}")
}
