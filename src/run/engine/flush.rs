//! Clears a cache of each proxy.

use super::deadline::Retry;
use super::state::Handle;
use crate::proxy::{Answer, Request};

/// Sends the request for one cache to all proxies, and records those that fail.
pub(in crate::run) async fn flush<O: Send>(handle: &Handle<O>, request: Request) {
    handle.with(|state| state.needs_flush = false);
    let mut proxies: Vec<_> = (0..handle.with(|state| state.options.proxies)).collect();
    // Each link would wait for a proxy that hangs, so a proxy that failed before gets one attempt.
    let failed = handle.with(|state| state.report.unflushed.clone());
    let mut retry = Retry::brief();
    loop {
        let flushes = proxies.iter().map(|&proxy| (Some(proxy), request.clone()));
        let mut answers = handle.send_all(flushes.collect()).await.into_iter();
        proxies.retain(|_| answers.next() != Some(Answer::Done));
        if proxies.iter().all(|proxy| failed.contains(proxy)) || !retry.again(handle).await {
            break;
        }
    }
    handle.with(|state| state.report.unflushed = proxies);
}
