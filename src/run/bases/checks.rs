//! The checks of a namespace before the first change. They change nothing.

use std::time::Duration;

use super::meta0;
use super::state::Handle;
use crate::cluster::{Base, Digits, Prefix};
use crate::mapping::PrefixMapping;
use crate::plan::{Peers, Plan};
use crate::proxy::status::BAD_REQUEST;
use crate::proxy::{Answer, Cause, Request};
use crate::run::engine::Retry;
use crate::run::engine::checks::{ask, check_services};
use crate::run::report::{Preview, RunError};

/// The number of prefixes at which the keys of the mapping are tested.
const PROBES: usize = 8;

/// Checks the proxies and the services of a plan. Records the mapping, the services that are down,
/// and what their version can do. Returns a preview with the state of meta0, and the services that hang.
pub(super) async fn check(handle: &Handle, plan: &Plan) -> Result<Preview, RunError> {
    // Two namespaces can have the same mapping, so no later check would tell them apart.
    let namespace = handle.with(|state| state.options.namespace.clone());
    if let Some(own) = plan.namespace().filter(|own| *own != namespace) {
        return Err(RunError::OtherNamespace { plan: own.to_owned(), namespace });
    }
    let checked = check_proxies(handle).await?;
    let mapping = handle.with(|state| state.own.mapping.clone());
    // A stale meta0 may have missed the first link. Its list is checked after its update.
    if checked.stale_meta0.is_empty() {
        check_missing(handle, plan).await?;
    }
    let in_rows = plan.changed_bases().flat_map(|base| mapping.services_of(base));
    let in_changes = plan.changes().flat_map(|change| change.from.into_iter().chain(change.to));
    let mut services = Peers::new();
    for service in in_rows.chain(in_changes) {
        if !services.contains(service) {
            services.insert(service.to_owned());
        }
    }
    let (down, hanging) = check_services(handle, &services).await?;
    check_keys(handle, &mapping).await?;
    if let (Some(base), Some(service)) =
        (plan.changed_bases().next(), services.difference(&down).next())
    {
        check_namespace(handle, base, service).await?;
        // Only a proxy that reads the name of the service rejects a request with two names.
        let load = Request::Load { base, service: format!("{service},{service}") };
        let is_direct = ask(handle, 0, &load).await.error() == Some(BAD_REQUEST);
        handle.with(|state| state.services.lack_direct_requests = !is_direct);
    }
    Ok(Preview { hanging, ..checked })
}

/// Checks the proxies, `services`, and the services of the mapping. Returns all these services, and
/// a preview with the state of meta0.
pub(super) async fn check_cluster(
    handle: &Handle,
    mut services: Peers,
) -> Result<(Peers, Preview), RunError> {
    let checked = check_proxies(handle).await?;
    handle.with(|state| services.extend(state.own.mapping.names().map(str::to_owned)));
    check_services(handle, &services).await?;
    check_keys(handle, &handle.with(|state| state.own.mapping.clone())).await?;
    Ok((services, checked))
}

/// Checks the digits of each proxy, and records the mapping.
async fn check_proxies(handle: &Handle) -> Result<Preview, RunError> {
    let (proxies, digits) =
        handle.with(|state| (state.options.proxies, state.own.mapping.digits()));
    for proxy in 0..proxies {
        check_digits(handle, proxy, digits).await?;
    }
    handle.lock(|exchange, state| state.late.start = exchange.now);
    let (asked, (comparison, checked)) = (handle.now(), check_meta0(handle).await);
    let mapping = read_mapping(handle, digits).await?;
    let is_known = match comparison {
        Some(comparison) => comparison.stale.is_empty() && comparison.is_still_true(handle).await,
        None => false,
    };
    handle.with(|state| {
        if is_known { state.set_mapping(mapping, asked) } else { state.own.mapping = mapping }
    });
    Ok(checked)
}

/// Compares the meta0 services. Returns the result, if there is one, and a preview with it.
pub(super) async fn check_meta0(handle: &Handle) -> (Option<meta0::Comparison>, Preview) {
    let mut result = meta0::compare(handle).await;
    if result.is_err() {
        result = meta0::compare(handle).await;
    }
    // During a link, the versions differ for a moment.
    let mut retry = Retry::lasting(Duration::ZERO);
    while result.as_ref().is_ok_and(|it| !it.stale.is_empty()) && retry.again(handle).await {
        result = meta0::compare(handle).await;
    }
    let stale_meta0 = result.iter().flat_map(|comparison| comparison.stale.clone()).collect();
    let meta0_failure = result.as_ref().err().map(ToString::to_string);
    let mark = handle.with(|state| state.own.meta0.mark.clone());
    let down_meta0 = handle.with(|state| Vec::from_iter(state.own.meta0.down.clone()));
    (result.ok(), Preview { stale_meta0, down_meta0, meta0_failure, mark, ..Preview::default() })
}

async fn check_digits(handle: &Handle, proxy: usize, plan: Digits) -> Result<(), RunError> {
    let answer = ask(handle, proxy, &Request::Config).await;
    let digits = match &answer {
        Answer::Properties(settings) => settings.get("ns.meta1_digits"),
        _ => None,
    };
    match digits {
        Some(digits) if digits.parse() == Ok(plan.get()) => Ok(()),
        Some(digits) => Err(RunError::OtherDigits { plan, namespace: digits.clone() }),
        None => Err(RunError::proxy(proxy, &Request::Config, &answer)),
    }
}

/// Confirms an empty mapping by looking up one base. If meta0 is only damaged, a link would cut all
/// data off.
pub(super) async fn check_missing(handle: &Handle, plan: &Plan) -> Result<(), RunError> {
    let is_empty = handle.with(|state| meta0::is_empty(&state.own.mapping));
    let Some(base) = plan.changed_bases().next().filter(|_| is_empty) else { return Ok(()) };
    let request = Request::Has { base, services: Vec::new() };
    match ask(handle, 0, &request).await.cause() {
        Some(Cause::PartialMapping) => Ok(()),
        _ => Err(RunError::Proxy { proxy: 0, message: meta0::EMPTY_LIST.to_owned() }),
    }
}

/// Checks that the other proxies serve the namespace too.
async fn check_namespace(handle: &Handle, base: Base, service: &str) -> Result<(), RunError> {
    // Either answer will do. The first needs no disk, which may hang.
    let election = Request::Election { base, services: vec![service.to_owned()] };
    let request = Request::Has { base, services: vec![service.to_owned()] };
    for proxy in 1..handle.with(|state| state.options.proxies) {
        if let Answer::Peers(_) = ask(handle, proxy, &election).await {
            continue;
        }
        match ask(handle, proxy, &request).await {
            Answer::Peers(_) => {}
            answer if answer.cause() == Some(Cause::DiskFails) => {}
            answer => return Err(RunError::proxy(proxy, &request, &answer)),
        }
    }
    Ok(())
}

async fn read_mapping(handle: &Handle, digits: Digits) -> Result<PrefixMapping, RunError> {
    let request = Request::List { digits };
    match ask(handle, 0, &request).await {
        Answer::Mapping(mapping) => Ok(mapping),
        answer => {
            if matches!(answer, Answer::Unreadable { .. })
                && let Answer::Mapping(all) =
                    ask(handle, 0, &Request::List { digits: Digits::MAX }).await
            {
                check_keys(handle, &all).await?;
            }
            Err(RunError::proxy(0, &request, &answer))
        }
    }
}

/// Compares a mapping of 4 digits with the services that the proxy asks for some prefixes.
async fn check_keys(handle: &Handle, mapping: &PrefixMapping) -> Result<(), RunError> {
    if mapping.digits() != Digits::MAX {
        // Swapped keys would give the prefixes of a base different services.
        return Ok(());
    }
    let swapped =
        |base: Base| Base::of(Prefix::new(base.first_prefix().get().swap_bytes()), Digits::MAX);
    let differs = |base: &Base| !mapping.services_of(*base).eq(mapping.services_of(swapped(*base)));
    let (mut right, mut wrong) = (0, 0);
    // The proxy would wait for a service that hangs.
    let hanging = handle.with(|state| state.services.hanging.clone());
    let is_slow = |base: Base| mapping.services_of(base).any(|it| hanging.contains(it));
    let bases = Digits::MAX.bases().filter(differs);
    let (slow, quick): (Vec<_>, Vec<_>) =
        bases.partition(|&base| is_slow(base) || is_slow(swapped(base)));
    let bases = if quick.is_empty() { &slow[..slow.len().min(1)] } else { &quick };
    for &base in bases.iter().take(PROBES) {
        let request = Request::Has { base, services: Vec::new() };
        match ask(handle, 0, &request).await {
            Answer::Peers(peers) => {
                right += usize::from(peers.keys().eq(mapping.services_of(base)));
                wrong += usize::from(peers.keys().eq(mapping.services_of(swapped(base))));
            }
            answer if answer.cause() == Some(Cause::DiskFails) => {}
            // The mapping lacks the base.
            Answer::Error { .. }
                if mapping.services_of(base).len() == 0
                    || mapping.services_of(swapped(base)).len() == 0 => {}
            answer => return Err(RunError::proxy(0, &request, &answer)),
        }
    }
    // The cache of the proxy can be out of date for some prefixes.
    if wrong > right { Err(RunError::SwappedKeys) } else { Ok(()) }
}
