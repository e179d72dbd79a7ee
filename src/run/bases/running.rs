//! Stores, renews and removes the mark of a run. It is advice: no decision about data depends on it,
//! so a run goes on if meta0 fails to store it.

use super::meta0;
use super::state::Handle;
use crate::run::engine::Retry;
use crate::run::mark::{KEY, RunMark};
use crate::run::report::{Hindrance, RunError, RunReport};
use crate::run::times::{MARK_PAUSE, MARK_RENEWAL};

/// What the mark in meta0 has shown of earlier runs of this plan.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EarlierRun {
    NoTrace,
    Interrupted,
}

/// The mark of this run, with the present time.
fn own_mark(handle: &Handle) -> Option<RunMark> {
    let mark = handle.with(|state| state.options.mark.clone())?;
    Some(RunMark { time: mark.time.saturating_add(handle.now().as_secs()), ..mark })
}

/// The mark that meta0 has shown last.
fn shown_mark(handle: &Handle) -> Option<RunMark> {
    handle.with(|state| state.own.meta0.mark.clone())
}

/// Fails if meta0 has shown the mark of another run that is under way.
pub(super) fn check(handle: &Handle) -> Result<(), RunError> {
    let Some(own) = own_mark(handle) else { return Ok(()) };
    let Some(mark) = shown_mark(handle) else { return Ok(()) };
    if mark.is_running(own.time) && !mark.is_same_plan(&own) {
        return Err(RunError::Running { mark });
    }
    Ok(())
}

/// Stores the mark, unless another run has begun since the checks. Of two runs that begin together, the
/// one that stores its mark last goes on.
pub(super) async fn begin(handle: &Handle) -> Result<EarlierRun, RunError> {
    let Some(own) = own_mark(handle) else { return Ok(EarlierRun::NoTrace) };
    // The comparison reads the mark again.
    _ = meta0::compare(handle).await;
    check(handle)?;
    let earlier = match shown_mark(handle) {
        Some(mark) if mark.is_same_plan(&own) => EarlierRun::Interrupted,
        _ => EarlierRun::NoTrace,
    };
    renew(handle).await;
    handle.sleep(MARK_PAUSE).await;
    meta0::read_mark(handle).await;
    check(handle)?;
    Ok(earlier)
}

/// Stores the mark again, if that is due and the run has not given up on meta0.
pub(super) async fn renew(handle: &Handle) {
    let now = handle.now();
    if handle.with(|state| now < state.own.meta0.renew_mark_at || !state.own.meta0.is_known) {
        return;
    }
    let Some(own) = own_mark(handle) else { return };
    handle.with(|state| state.own.meta0.renew_mark_at = now.saturating_add(MARK_RENEWAL));
    _ = store(handle, Some(own)).await;
}

/// Removes the mark, or changes it to say that the run was interrupted.
pub(super) async fn end(handle: &Handle, report: &mut RunReport, earlier: EarlierRun) {
    let Some(own) = own_mark(handle) else { return };
    let mark = if may_leave_half_changed(handle, report, earlier) {
        Some(RunMark { has_ended: true, ..own })
    } else {
        None
    };
    if let Err(failure) = store(handle, mark).await
        && report.is_complete()
        && shown_mark(handle).is_some()
    {
        report.failure = Some(format!("its mark stays in meta0: {failure}"));
    }
}

/// Whether bases may be half changed after this run.
fn may_leave_half_changed(handle: &Handle, report: &RunReport, earlier: EarlierRun) -> bool {
    if report.failure.is_some() || report.stuck.iter().any(|stuck| stuck.half_changed) {
        return true;
    }
    let has_seen_all = !report.stopped && handle.with(|state| state.options.wave.is_none());
    earlier == EarlierRun::Interrupted && !has_seen_all
}

/// Stores a mark, or removes the mark if there is none to store.
async fn store(handle: &Handle, mark: Option<RunMark>) -> Result<(), Hindrance> {
    let text = mark.and_then(|mark| serde_json::to_string(&mark).ok()).unwrap_or_default();
    let attempt = || async {
        // Another run may have begun while this one could not renew its mark.
        if check(handle).is_err() {
            return Ok(());
        }
        meta0::store(handle, [(KEY.to_owned(), text.clone())].into()).await
    };
    if !handle.with(|state| state.own.meta0.is_known) {
        // Each attempt can take 20 s, and meta0 has had its time.
        return attempt().await;
    }
    Retry::brief().run(handle, attempt).await
}
