//! Clears a cache of each proxy.

use super::state::{Handle, pause};
use crate::proxy::{Answer, Request};

/// The number of times that a flush is sent.
const ATTEMPTS: u32 = 3;

/// Sends the request for one cache to all proxies, and records those that fail.
pub(in crate::run) async fn flush<O: Send>(handle: &Handle<O>, request: Request) {
    handle.with(|state| state.needs_flush = false);
    let mut proxies: Vec<_> = (0..handle.with(|state| state.options.proxies)).collect();
    // Each link would wait for a proxy that hangs, so one that failed before gets one attempt.
    let failed = handle.with(|state| state.report.unflushed.clone());
    for failures in 0..ATTEMPTS {
        if failures > 0 {
            if proxies.iter().all(|proxy| failed.contains(proxy)) {
                break;
            }
            handle.sleep(pause(failures)).await;
        }
        let flushes = proxies.iter().map(|&proxy| (Some(proxy), request.clone()));
        let mut answers = handle.send_all(flushes.collect()).await.into_iter();
        proxies.retain(|_| answers.next() != Some(Answer::Done));
    }
    handle.with(|state| state.report.unflushed = proxies);
}
