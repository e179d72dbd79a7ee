//! The checks of a namespace before the first change. They change nothing.

use std::time::Duration;

use super::meta0;
use super::state::{Handle, Search};
use crate::cluster::{Base, Digits, Prefix};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;
use crate::plan::course::Peers;
use crate::proxy::{Answer, Cause, Request};
use crate::run::engine::Retry;
use crate::run::engine::checks::{
    DIGITS_KEY, ServiceSettings, ask, check_all_proxies_named, check_services, read_proxy_settings,
};
use crate::run::report::{Hindrance, Preview, RunError};

/// The number of prefixes at which the keys of the mapping are tested.
const PROBES: usize = 8;

/// The result of [`check`].
pub(super) struct CheckedPlan {
    /// Has the state of meta0, and the services that hang.
    pub(super) preview: Preview,
    pub(super) settings: ServiceSettings,
}

/// The result of [`check_cluster`].
pub(super) struct CheckedCluster {
    /// The given services, and those of the mapping.
    pub(super) services: Peers,
    /// Has the state of meta0.
    pub(super) preview: Preview,
}

/// The result of [`check_meta0`].
pub(super) struct CheckedMeta0 {
    comparison: Result<meta0::Comparison, Hindrance>,
    /// Has the state of meta0.
    pub(super) preview: Preview,
}

/// Checks the proxies and the services of a plan. Records the mapping, the services that are down,
/// and what their version can do.
pub(super) async fn check(handle: &Handle, plan: &Plan) -> Result<CheckedPlan, RunError> {
    check_name(handle, plan)?;
    handle.with(|state| state.own.search = Search::EveryBase);
    let checked = check_proxies(handle).await?;
    check_all_proxies_named(handle).await?;
    let mapping = handle.with(|state| state.own.mapping.clone());
    let services = services_of_plan(plan, &mapping);
    let (down, hanging) = check_services(handle, &services).await?;
    let settings = ServiceSettings::read(handle, &services).await;
    check_keys(handle, &mapping).await?;
    if let Some(base) = plan.changed_bases().next()
        && let Some(service) = services.difference(&down).next()
    {
        check_namespace(handle, base, service).await?;
    }
    Ok(CheckedPlan { preview: Preview { hanging, ..checked }, settings })
}

/// Fails if the plan names another namespace than the options. Two namespaces can have the same
/// mapping, so no later check would tell them apart.
fn check_name(handle: &Handle, plan: &Plan) -> Result<(), RunError> {
    let namespace = handle.with(|state| state.options.namespace.clone());
    match plan.namespace() {
        Some(planned) if planned != namespace => {
            Err(RunError::OtherNamespace { plan: planned.to_owned(), namespace })
        }
        _ => Ok(()),
    }
}

/// The services that hold a base of the plan, or that a change names.
fn services_of_plan(plan: &Plan, mapping: &PrefixMapping) -> Peers {
    let in_rows = plan.changed_bases().flat_map(|base| mapping.services_of(base));
    let in_changes = plan.changes().flat_map(|change| change.from.into_iter().chain(change.to));
    let mut services = Peers::new();
    for service in in_rows.chain(in_changes) {
        if !services.contains(service) {
            services.insert(service.to_owned());
        }
    }
    services
}

/// Checks the proxies, `services`, and the services of the mapping.
pub(super) async fn check_cluster(
    handle: &Handle,
    mut services: Peers,
) -> Result<CheckedCluster, RunError> {
    let preview = check_proxies(handle).await?;
    let mapping = handle.with(|state| state.own.mapping.clone());
    services.extend(mapping.names().map(str::to_owned));
    check_services(handle, &services).await?;
    check_keys(handle, &mapping).await?;
    Ok(CheckedCluster { services, preview })
}

/// Checks the digits of each proxy, and records the mapping. Returns a preview with the state of meta0.
async fn check_proxies(handle: &Handle) -> Result<Preview, RunError> {
    let proxies = handle.with(|state| state.options.proxies);
    let digits = handle.with(|state| state.own.mapping.digits());
    for proxy in 0..proxies {
        check_digits(handle, proxy, digits).await?;
    }
    handle.lock(|exchange, state| state.late.start = exchange.now);

    let asked = handle.now();
    let CheckedMeta0 { comparison, preview } = check_meta0(handle).await;
    let mapping = read_mapping(handle, digits).await?;
    let is_up_to_date = match comparison {
        Ok(comparison) if !comparison.has_stale() => {
            comparison.check_list(handle, &mapping).await?;
            comparison.is_still_true(handle).await
        }
        // A stale meta0 may have missed the first link. Its list is checked after its update.
        _ => false,
    };
    if is_up_to_date {
        handle.with(|state| state.set_mapping(mapping, asked));
    } else {
        // The preview uses this mapping. The run reads the mapping again before its first change.
        handle.with(|state| state.own.mapping = mapping);
    }
    Ok(preview)
}

/// Compares the meta0 services.
pub(super) async fn check_meta0(handle: &Handle) -> CheckedMeta0 {
    let mut result = meta0::compare(handle).await;
    if result.is_err() {
        result = meta0::compare(handle).await;
    }
    // During a link, the versions differ for a moment.
    let mut retry = Retry::lasting(Duration::ZERO);
    while result.as_ref().is_ok_and(meta0::Comparison::has_stale) && retry.again(handle).await {
        result = meta0::compare(handle).await;
    }

    let mut preview = handle.with(|state| Preview {
        mark: state
            .own
            .meta0
            .marks
            .values()
            .max_by_key(|mark| (!mark.has_ended, mark.time))
            .cloned(),
        down_meta0: state.own.meta0.down.iter().cloned().collect(),
        ..Preview::default()
    });
    match &result {
        Ok(comparison) => preview.stale_meta0 = comparison.stale.iter().cloned().collect(),
        Err(failure) => preview.meta0_failure = Some(failure.to_string()),
    }
    CheckedMeta0 { comparison: result, preview }
}

async fn check_digits(handle: &Handle, proxy: usize, plan: Digits) -> Result<(), RunError> {
    let answer = read_proxy_settings(handle, proxy).await;
    match answer.properties().and_then(|settings| settings.get(DIGITS_KEY)) {
        Some(digits) if digits.parse() == Ok(plan.get()) => Ok(()),
        Some(digits) => Err(RunError::OtherDigits { plan, namespace: digits.clone() }),
        None => Err(RunError::proxy(proxy, &Request::Config, &answer)),
    }
}

/// Fails unless the namespace has never had a mapping.
pub(super) async fn check_new(handle: &Handle, search: Search) -> Result<(), RunError> {
    handle.with(|state| state.own.search = search);
    match check_meta0(handle).await.comparison {
        Ok(comparison) => comparison.check_new(handle).await,
        Err(failure) => Err(RunError::UnseenMeta0 { reason: failure.to_string() }),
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
    let answer = ask(handle, 0, &request).await;
    if let Answer::Mapping(mapping) = answer {
        return Ok(mapping);
    }
    // Swapped keys make a list with fewer digits unreadable. They need an error of their own.
    if let Answer::Unreadable { .. } = answer {
        let with_all_digits = Request::List { digits: Digits::MAX };
        if let Answer::Mapping(mapping) = ask(handle, 0, &with_all_digits).await {
            check_keys(handle, &mapping).await?;
        }
    }
    Err(RunError::proxy(0, &request, &answer))
}

/// Compares a mapping of 4 digits with the services that the proxy asks for some prefixes.
async fn check_keys(handle: &Handle, mapping: &PrefixMapping) -> Result<(), RunError> {
    if mapping.digits() != Digits::MAX {
        // Swapped keys would give the prefixes of a base different services.
        return Ok(());
    }
    let is_missing = |base: Base| mapping.services_of(base).len() == 0;
    let hanging = handle.with(|state| state.services.hanging.clone());
    let mut right = 0;
    let mut wrong = 0;
    for base in bases_to_probe(mapping, &hanging) {
        let request = Request::Has { base, services: Vec::new() };
        match ask(handle, 0, &request).await {
            Answer::Peers(peers) => {
                if peers.keys().eq(mapping.services_of(base)) {
                    right += 1;
                }
                if peers.keys().eq(mapping.services_of(swapped(base))) {
                    wrong += 1;
                }
            }
            answer if answer.cause() == Some(Cause::DiskFails) => {}
            Answer::Error { .. } if is_missing(base) || is_missing(swapped(base)) => {}
            answer => return Err(RunError::proxy(0, &request, &answer)),
        }
    }
    // The cache of the proxy can be out of date for some prefixes.
    if wrong > right { Err(RunError::SwappedKeys) } else { Ok(()) }
}

/// Some bases that would have other services if the keys were swapped.
fn bases_to_probe(mapping: &PrefixMapping, hanging: &Peers) -> Vec<Base> {
    let differs = |base: &Base| !mapping.services_of(*base).eq(mapping.services_of(swapped(*base)));
    let hangs = |base: Base| mapping.services_of(base).any(|service| hanging.contains(service));
    let differing = Digits::MAX.bases().filter(differs);
    // The proxy would wait for a service that hangs.
    let (slow, quick): (Vec<_>, Vec<_>) =
        differing.partition(|&base| hangs(base) || hangs(swapped(base)));
    if quick.is_empty() {
        return slow.into_iter().take(1).collect();
    }
    quick.into_iter().take(PROBES).collect()
}

/// The base `CDAB` for the base `ABCD`.
fn swapped(base: Base) -> Base {
    let prefix = Prefix::new(base.first_prefix().get().swap_bytes());
    Base::of(prefix, Digits::MAX)
}
