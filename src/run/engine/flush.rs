//! Clears a cache of each proxy.

use super::deadline::Retry;
use super::state::Handle;
use crate::proxy::{Answer, Request};

/// Sends the request for one cache to all proxies, and records those that fail.
pub(in crate::run) async fn flush<O: Send>(handle: &Handle<O>, request: Request) {
    handle.with(|state| state.needs_flush = false);
    let proxies = handle.with(|state| state.options.proxies);
    let failed_before = handle.with(|state| state.report.unflushed.clone());
    let mut unflushed: Vec<usize> = (0..proxies).collect();
    let mut retry = Retry::brief();
    loop {
        unflushed = flush_once(handle, &request, &unflushed).await;
        // Each link would wait for a proxy that hangs, so a proxy that failed before causes no retry.
        let has_new_failure = unflushed.iter().any(|proxy| !failed_before.contains(proxy));
        if !has_new_failure || !retry.again(handle).await {
            break;
        }
    }
    handle.with(|state| state.report.unflushed = unflushed);
}

/// Sends the request to some proxies. Returns those that fail.
async fn flush_once<O: Send>(
    handle: &Handle<O>,
    request: &Request,
    proxies: &[usize],
) -> Vec<usize> {
    let requests = proxies.iter().map(|&proxy| (proxy, request.clone())).collect();
    let answers = handle.send_all_to(requests).await;
    let mut failed = Vec::new();
    for (&proxy, answer) in proxies.iter().zip(answers) {
        if answer != Answer::Done {
            failed.push(proxy);
        }
    }
    failed
}
