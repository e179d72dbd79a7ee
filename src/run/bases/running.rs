//! Stores, renews and removes the mark of a run. It is advice: no decision about data depends on it,
//! so a run goes on if meta0 fails to store it.

use super::meta0;
use super::state::Handle;
use crate::run::engine::Retry;
use crate::run::mark::{KEY, RunMark};
use crate::run::report::{Hindrance, RunError, RunReport};
use crate::run::times::MARK_RENEWAL;

/// The mark of this run, with the present time.
fn own(handle: &Handle) -> Option<RunMark> {
    let mark = handle.with(|state| state.options.mark.clone())?;
    Some(RunMark { time: mark.time.saturating_add(handle.now().as_secs()), ..mark })
}

/// Fails if meta0 has shown the mark of another run that is under way.
pub(super) fn check(handle: &Handle) -> Result<(), RunError> {
    match (own(handle), handle.with(|state| state.own.meta0.mark.clone())) {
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
    let earlier = handle.with(|state| state.own.meta0.mark.clone());
    renew(handle).await;
    Ok(earlier.is_some_and(|mark| mark.is_same_plan(&own)))
}

/// Stores the mark again, if that is due.
pub(super) async fn renew(handle: &Handle) {
    let now = handle.now();
    let is_due = handle.with(|state| state.own.meta0.renew_mark_at <= now);
    if let Some(own) = own(handle).filter(|_| is_due) {
        handle.with(|state| state.own.meta0.renew_mark_at = now.saturating_add(MARK_RENEWAL));
        _ = store(handle, Some(own)).await;
    }
}

/// Removes the mark, or changes it to say that the run was interrupted.
pub(super) async fn end(handle: &Handle, report: &mut RunReport, was_interrupted: bool) {
    let Some(own) = own(handle) else { return };
    let has_seen_all = !report.stopped && handle.with(|state| state.options.wave.is_none());
    let is_interrupted = report.failure.is_some()
        || report.stuck.iter().any(|stuck| stuck.half_changed)
        || was_interrupted && !has_seen_all;
    let result = store(handle, is_interrupted.then_some(RunMark { has_ended: true, ..own })).await;
    if let Err(failure) = result
        && report.is_complete()
        && handle.with(|state| state.own.meta0.mark.is_some())
    {
        report.failure = Some(format!("its mark stays in meta0: {failure}"));
    }
}

async fn store(handle: &Handle, mark: Option<RunMark>) -> Result<(), Hindrance> {
    let text = mark.and_then(|mark| serde_json::to_string(&mark).ok()).unwrap_or_default();
    // Another run may have begun while this one could not renew its mark.
    if check(handle).is_ok() {
        let store = || meta0::store(handle, [(KEY.to_owned(), text.clone())].into());
        Retry::brief().run(handle, store).await?;
    }
    Ok(())
}
