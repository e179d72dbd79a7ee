//! The mark by which a namespace knows that a plan is running. It is advice: no decision about data
//! depends on it, so a run goes on if meta0 fails to store it.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::meta0;
use super::report::{RunError, RunReport};
use super::state::Handle;
use crate::util::Shown;

/// The property of meta0 that has the mark, as JSON.
pub(super) const KEY: &str = "sys.meta0.run";

/// The time after which a run renews its mark.
const RENEWAL: Duration = Duration::from_mins(1);

/// The number of seconds for which a mark holds. A link can delay a renewal, and clocks differ.
const LIFETIME: u64 = 300;

/// Says that a plan is running on a namespace, or was interrupted. Prints as its plan and machine.
///
/// A run with [`RunOptions::mark`](crate::RunOptions::mark) stores one in meta0, renews it each
/// minute, and removes it unless bases may be half changed.
///
/// # Examples
///
/// ```
/// let mark = meta0::RunMark::new("/srv/plan.json", "admin1", 1_000);
/// assert_eq!(mark.to_string(), "/srv/plan.json on admin1");
/// assert!(mark.is_running(1_200) && !mark.is_running(1_400));
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunMark {
    /// The name of the plan, such as the path of its file.
    pub plan: String,
    /// The machine that carries it out.
    pub machine: String,
    /// The time of the latest renewal, in seconds since 1970.
    pub time: u64,
    /// Whether the run has ended, and may have left bases half changed.
    pub has_ended: bool,
}

impl RunMark {
    /// The mark of a run that begins at this time, in seconds since 1970.
    #[must_use]
    pub fn new(plan: impl Into<String>, machine: impl Into<String>, time: u64) -> Self {
        Self { plan: plan.into(), machine: machine.into(), time, has_ended: false }
    }

    /// Whether the run has not ended, and renewed its mark within five minutes of this time. If not,
    /// it was interrupted.
    #[must_use]
    pub const fn is_running(&self, now: u64) -> bool {
        !self.has_ended && self.time.abs_diff(now) <= LIFETIME
    }

    /// Whether both are marks of one plan on one machine.
    #[must_use]
    pub fn is_same_plan(&self, other: &Self) -> bool {
        (&self.plan, &self.machine) == (&other.plan, &other.machine)
    }
}

impl fmt::Display for RunMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", Shown(&self.plan), Shown(&self.machine))
    }
}

/// The mark of this run, with the present time.
fn own(handle: &Handle) -> Option<RunMark> {
    let mark = handle.with(|state| state.options.mark.clone())?;
    Some(RunMark { time: mark.time.saturating_add(handle.now().as_secs()), ..mark })
}

/// Fails if meta0 has shown the mark of another run that is under way.
pub(super) fn check(handle: &Handle) -> Result<(), RunError> {
    match (own(handle), handle.with(|state| state.seen_mark.clone())) {
        (Some(own), Some(mark)) if mark.is_running(own.time) && !mark.is_same_plan(&own) => {
            Err(RunError::Running { mark })
        }
        _ => Ok(()),
    }
}

/// Stores the mark, unless another run has begun since the checks. Returns whether an earlier run of
/// this plan was interrupted.
pub(super) async fn begin(handle: &Handle) -> Result<bool, RunError> {
    let Some(own) = own(handle) else { return Ok(false) };
    _ = meta0::compare(handle).await;
    check(handle)?;
    let earlier = handle.with(|state| state.seen_mark.clone());
    renew(handle).await;
    Ok(earlier.is_some_and(|mark| mark.is_same_plan(&own)))
}

/// Stores the mark again, if that is due.
pub(super) async fn renew(handle: &Handle) {
    let now = handle.now();
    let is_due = handle.with(|state| state.renew_mark_at <= now);
    if let Some(own) = own(handle).filter(|_| is_due) {
        handle.with(|state| state.renew_mark_at = now.saturating_add(RENEWAL));
        store(handle, Some(own)).await;
    }
}

/// Removes the mark, or leaves it as that of an interrupted run.
pub(super) async fn end(handle: &Handle, report: &RunReport, was_interrupted: bool) {
    let Some(own) = own(handle) else { return };
    let has_seen_all = !report.stopped && handle.with(|state| state.options.wave.is_none());
    let is_interrupted = report.failure.is_some()
        || report.stuck.iter().any(|stuck| stuck.half_changed)
        || was_interrupted && !has_seen_all;
    store(handle, is_interrupted.then_some(RunMark { has_ended: true, ..own })).await;
}

async fn store(handle: &Handle, mark: Option<RunMark>) {
    let text = mark.and_then(|mark| serde_json::to_string(&mark).ok()).unwrap_or_default();
    for _ in 0..2 {
        if meta0::store(handle, [(KEY.to_owned(), text.clone())].into()).await.is_ok() {
            return;
        }
    }
}
