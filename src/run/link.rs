//! Changes the rows of some bases in meta0, and makes proxies and services use them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::report::Hindrance;
use super::state::{Handle, Link, pause};
use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::proxy::{Answer, Request};

/// The time after which a link without an answer has ended. Links that overlap lose updates.
const LINK_TIME: Duration = Duration::from_secs(5);

/// The age from which the mapping is read again before it is used.
const MAX_AGE: Duration = Duration::from_secs(30);

/// The number of times that a flush is sent, and that the mapping is read to see a link.
const ATTEMPTS: u32 = 3;

/// The number of loads for each service of a base, where a load reaches any of them. All of them
/// miss a given service less than once in a million times.
const BLIND_LOADS: usize = 14;

/// Reads the mapping. The run gives up if that fails for too long.
pub(super) async fn list(handle: &Handle) -> Result<(), Hindrance> {
    let (digits, patience) = handle.with(|state| (state.mapping.digits(), state.options.patience));
    let (request, end) = (Request::List { digits }, handle.now().saturating_add(patience));
    let mut failures = 0;
    loop {
        let asked = handle.now();
        let answer = handle.send(request.clone()).await;
        let result = handle.lock(|exchange, state| match answer {
            Answer::Mapping(mapping) if mapping.digits() == digits => {
                (state.mapping, state.listed) = (mapping, asked);
                Some(Ok(()))
            }
            _ if state.is_before(end, exchange.now) => None,
            answer => {
                let failure = Hindrance::failed(&request, answer);
                state.is_mapping_unknown = true;
                state.give_up(failure.to_string(), exchange.now);
                Some(Err(failure))
            }
        });
        match result {
            Some(result) => return result,
            None => handle.sleep(pause(failures)).await,
        }
        failures += 1;
    }
}

/// Reads the mapping if somebody else may have changed it.
pub(super) async fn refresh(handle: &Handle) -> Result<(), Hindrance> {
    if handle.with(|state| state.has_predecessor) {
        outwait_predecessor(handle).await?;
    }
    let is_old =
        handle.lock(|exchange, state| exchange.now.saturating_sub(state.listed) >= MAX_AGE);
    if is_old { list(handle).await } else { Ok(()) }
}

/// Reads the mapping once the last link of an earlier run has ended.
pub(super) async fn outwait_predecessor(handle: &Handle) -> Result<(), Hindrance> {
    if handle.with(|state| state.listed >= LINK_TIME) {
        return Ok(());
    }
    handle.sleep(LINK_TIME.saturating_sub(handle.now())).await;
    list(handle).await
}

/// Records that an earlier run has left a base half changed. Its last link may still arrive, so this
/// waits until the main task has read the mapping again. Returns whether it had to wait.
pub(super) async fn notice_predecessor(handle: &Handle) -> bool {
    handle.with(|state| state.has_predecessor = true);
    let mut has_waited = false;
    while handle.with(|state| state.listed < LINK_TIME && !state.is_mapping_unknown) {
        handle.sleep(pause(1)).await;
        has_waited = true;
    }
    has_waited
}

/// Links bases, unless somebody else has changed them. The run gives up if that fails.
pub(super) async fn link(handle: &Handle, mut links: Vec<Link>) -> Result<(), Hindrance> {
    if let Some(message) = handle.with(|state| state.report.failure.clone()) {
        return Err(Hindrance::Failed { message });
    }
    refresh(handle).await?;
    handle.with(|state| links.retain(|link| state.row(link.base) == link.old));
    if links.is_empty() {
        return Ok(());
    }
    let result = force(handle, &links).await;
    result.inspect_err(|it| {
        handle.lock(|exchange, state| state.give_up(it.to_string(), exchange.now));
    })
}

/// Sends a link until the mapping shows it, and announces it.
async fn force(handle: &Handle, links: &[Link]) -> Result<(), Hindrance> {
    let (digits, patience) = handle.with(|state| (state.mapping.digits(), state.options.patience));
    let rows = PrefixMapping::from_rows(digits, links.iter().map(|link| (link.base, &link.new)));
    let rows = rows.map_err(|error| Hindrance::Failed { message: error.to_string() })?;
    let (request, end) = (Request::Link { rows }, handle.now().saturating_add(patience));
    loop {
        let answer = handle.send(request.clone()).await;
        if answer == Answer::Done {
            // Until a receiver has loaded its bases, it refuses the clients that reach it.
            announce(handle, links).await;
        } else {
            handle.sleep(LINK_TIME).await;
        }
        // Only the master of meta0 is sure to have the link, and any of its services may answer.
        for failures in 0..ATTEMPTS {
            list(handle).await?;
            if handle.with(|state| links.iter().all(|link| state.row(link.base) == link.new)) {
                if answer != Answer::Done || failures > 0 {
                    announce(handle, links).await;
                }
                return Ok(());
            }
            handle.sleep(pause(failures)).await;
        }
        if !handle.lock(|exchange, state| state.is_before(end, exchange.now)) {
            // After a clear refusal, the bases can go back to the rows that meta0 has.
            handle.with(|state| state.is_mapping_unknown |= answer.error().is_none());
            return Err(match answer {
                Answer::Done => Hindrance::failed(&request, "meta0 doesn't list the new services"),
                answer => Hindrance::failed(&request, answer),
            });
        }
    }
}

/// Makes the receivers load their new bases, and the proxies send clients to them. A load can fail:
/// a service also loads its bases when it starts, when a client reads one, and every minute.
pub(super) async fn announce(handle: &Handle, links: &[Link]) {
    // The master leaves last. Otherwise a candidate follows it, and the new services get its file.
    for is_master in [false, true] {
        let leave = |link: &Link| {
            let master = link.old_master.as_ref()?;
            let services = link.old.iter().filter(|service| (*service == master) == is_master);
            let services: Vec<_> = services.cloned().collect();
            (!services.is_empty()).then_some((None, Request::Leave { base: link.base, services }))
        };
        let mut leaves: Vec<_> = links.iter().filter_map(leave).collect();
        for _ in 0..ATTEMPTS {
            let mut answers = handle.send_all(leaves.clone()).await.into_iter();
            leaves.retain(|_| !matches!(answers.next(), Some(Answer::Peers(_))));
        }
    }
    // One load is enough for all bases of a service.
    let mut receivers = BTreeMap::<&str, (Base, usize)>::new();
    let silent = handle.with(|state| state.silent());
    for link in links {
        let new = link.new.difference(&link.old).filter(|service| !silent.contains(*service));
        receivers.extend(new.map(|service| (&**service, (link.base, link.new.len()))));
    }
    let is_direct = handle.with(|state| state.has_direct_loads);
    let loads = receivers.into_iter().flat_map(|(service, (base, peers))| {
        let load = (None, Request::Load { base, service: service.to_owned() });
        vec![load; if is_direct { 1 } else { BLIND_LOADS * peers }]
    });
    let loads = loads.collect();
    if is_direct {
        handle.send_all(loads).await;
        flush(handle).await;
    } else {
        flush(handle).await;
        handle.send_all(loads).await;
    }
}

/// Flushes all proxies, and records those that fail. Their clients get errors, and lose nothing.
pub(super) async fn flush(handle: &Handle) {
    let mut proxies: Vec<_> = (0..handle.with(|state| state.options.proxies)).collect();
    for failures in 0..ATTEMPTS {
        if failures > 0 && !proxies.is_empty() {
            handle.sleep(pause(failures)).await;
        }
        let flushes = proxies.iter().map(|&proxy| (Some(proxy), Request::Flush));
        let mut answers = handle.send_all(flushes.collect()).await.into_iter();
        proxies.retain(|_| answers.next() != Some(Answer::Done));
    }
    handle.with(|state| state.report.unflushed = proxies);
}
