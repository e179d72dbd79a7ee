//! The checks of a namespace before the first change. They change nothing.

use super::meta0;
use super::report::{Preview, RunError};
use super::state::{Handle, pause};
use crate::cluster::{Base, Digits, Prefix};
use crate::mapping::PrefixMapping;
use crate::plan::{Peers, Plan};
use crate::proxy::status::{AVOIDED, BAD_REQUEST, is_hanging, is_silence};
use crate::proxy::{Answer, Request};

/// The number of times that a check is sent if it fails.
const ATTEMPTS: u32 = 3;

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
    let mapping = handle.with(|state| state.mapping.clone());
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
        // Only a proxy that reads the name of the service rejects two of them.
        let load = Request::Load { base, service: format!("{service},{service}") };
        let is_direct = ask(handle, 0, &load).await.error() == Some(BAD_REQUEST);
        handle.with(|state| state.has_direct_loads = is_direct);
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
    handle.with(|state| services.extend(state.mapping.names().map(str::to_owned)));
    check_services(handle, &services).await?;
    check_keys(handle, &handle.with(|state| state.mapping.clone())).await?;
    Ok((services, checked))
}

/// Checks the digits of each proxy, and records the mapping.
async fn check_proxies(handle: &Handle) -> Result<Preview, RunError> {
    let (proxies, digits) = handle.with(|state| (state.options.proxies, state.mapping.digits()));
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
    handle.with(
        |state| if is_known { state.set_mapping(mapping, asked) } else { state.mapping = mapping },
    );
    Ok(checked)
}

/// Compares the meta0 services. Returns the result, if there is one, and a preview with it.
pub(super) async fn check_meta0(handle: &Handle) -> (Option<meta0::Comparison>, Preview) {
    let mut result = meta0::compare(handle).await;
    for failures in 1..ATTEMPTS {
        match &result {
            Ok(comparison) if comparison.stale.is_empty() => break,
            // During a link, the versions differ for a moment.
            Ok(_) => handle.sleep(pause(failures + 1)).await,
            Err(_) => {}
        }
        result = meta0::compare(handle).await;
    }
    let stale_meta0 = result.iter().flat_map(|comparison| comparison.stale.clone()).collect();
    let meta0_failure = result.as_ref().err().map(ToString::to_string);
    let mark = handle.with(|state| state.seen_mark.clone());
    (result.ok(), Preview { stale_meta0, meta0_failure, mark, ..Preview::default() })
}

/// Whether an answer says nothing about its request. It can be the page of a load balancer.
fn is_inconclusive(answer: &Answer) -> bool {
    !answer.is_from_proxy() || matches!(answer, Answer::Error { status: 500.., .. })
}

/// Sends a request to one proxy, and again if the answer is inconclusive.
pub(super) async fn ask(handle: &Handle, proxy: usize, request: &Request) -> Answer {
    let mut failures = 0;
    loop {
        let answer = handle.send_to(proxy, request.clone()).await;
        failures += 1;
        if failures == ATTEMPTS || !is_inconclusive(&answer) {
            return answer;
        }
        handle.sleep(pause(failures)).await;
    }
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

/// Checks an empty list at one base. If meta0 is only damaged, a link would cut all data off.
pub(super) async fn check_missing(handle: &Handle, plan: &Plan) -> Result<(), RunError> {
    let is_empty = handle.with(|state| meta0::is_empty(&state.mapping));
    let Some(base) = plan.changed_bases().next().filter(|_| is_empty) else { return Ok(()) };
    let request = Request::Has { base, services: Vec::new() };
    match ask(handle, 0, &request).await {
        // meta0 calls itself "partially initiated" or "partially missing".
        Answer::Error { message, .. } if message.contains("partially") => Ok(()),
        _ => Err(RunError::Proxy { proxy: 0, message: meta0::EMPTY_LIST.to_owned() }),
    }
}

/// Checks that the other proxies serve the namespace too.
async fn check_namespace(handle: &Handle, base: Base, service: &str) -> Result<(), RunError> {
    let request = Request::Has { base, services: vec![service.to_owned()] };
    for proxy in 1..handle.with(|state| state.options.proxies) {
        match ask(handle, proxy, &request).await {
            Answer::Peers(_) => {}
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
    let hanging = handle.with(|state| state.hanging.clone());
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

/// Checks the replication and the version of each service that answers. Records and returns the
/// others, and those of them for which the proxy has waited.
pub(super) async fn check_services(
    handle: &Handle,
    services: &Peers,
) -> Result<(Peers, Vec<String>), RunError> {
    let info = |service: &String| Request::Info { service: service.clone() };
    let answers = handle.send_all(services.iter().map(|it| (Some(0), info(it))).collect()).await;
    let (mut down, mut awaited) = (Peers::new(), Vec::new());
    for (service, mut answer) in services.iter().cloned().zip(answers) {
        if is_inconclusive(&answer) && !is_down(&answer) {
            answer = ask(handle, 0, &info(&service)).await;
        }
        let version = match answer {
            Answer::Info { replication: Some(mode), .. } if mode == "NONE" => {
                return Err(RunError::NoReplication { service });
            }
            Answer::Info { replication: Some(_), version: Some(version) } => version,
            Answer::Info { replication: Some(_), version: None } => {
                read_version(handle, &service).await?
            }
            answer if is_down(&answer) => {
                if answer.error().is_some_and(is_hanging) {
                    handle.with(|state| state.hanging.insert(service.clone()));
                }
                if answer.error().is_some_and(|it| is_hanging(it) && it != AVOIDED) {
                    awaited.push(service.clone());
                }
                down.insert(service);
                continue;
            }
            answer => return Err(RunError::proxy(0, &info(&service), &answer)),
        };
        if is_old(&version) {
            return Err(RunError::OldVersion { service, version });
        }
        handle.with(|state| state.has_vacuum &= !matches!(numbers(&version)[..], [4, _, ..]));
    }
    handle.lock(|exchange, state| state.set_dead(down.clone(), exchange.now));
    Ok((down, awaited))
}

/// Whether a proxy says that it can't reach a service.
fn is_down(answer: &Answer) -> bool {
    let Answer::Error { status, message } = answer else { return false };
    // A name that is no address gets one of the other two answers.
    let is_unreachable =
        is_silence(*status) || *status == BAD_REQUEST || message.contains("client creation");
    is_unreachable && answer.is_from_proxy()
}

async fn read_version(handle: &Handle, service: &str) -> Result<String, RunError> {
    let request = Request::Version { service: service.to_owned() };
    match ask(handle, 0, &request).await {
        Answer::Info { version: Some(version), .. } => Ok(version),
        answer => Err(RunError::proxy(0, &request, &answer)),
    }
}

fn numbers(version: &str) -> Vec<u32> {
    let number = version.rsplit('/').next().unwrap_or(version).trim_start_matches('v');
    number.split(['.', '-']).map_while(|part| part.parse().ok()).collect()
}

/// Whether a version is certainly too old. It is a release such as `5.2.2`, or a branch such as
/// `master/5.2`. The branch of 4.8.0 is `master/4.7`, so only the keys of the mapping tell there.
fn is_old(version: &str) -> bool {
    matches!(
        numbers(version)[..],
        [..=3, _, ..] | [4, ..=6, ..] | [4, 7, _, ..] | [5, ..=1, ..] | [5, 2, ..=2, ..]
    )
}

#[cfg(test)]
mod tests {
    use super::is_old;

    #[test]
    fn only_versions_with_swapped_keys_are_old() {
        for version in ["3.3.1", "master/4.2", "4.7.1", "5.0.0.0b1", "v5.1.0", "5.2.2-1"] {
            assert!(is_old(version), "{version}");
        }
        for version in ["master/4.7", "4.8.0", "master/5.2", "5.2.3", "5.10.0", "6.0.0", "", "git"]
        {
            assert!(!is_old(version), "{version}");
        }
    }
}
