//! The checks of a namespace before the first change. They change nothing.

use std::time::Duration;

use super::report::RunError;
use super::state::{Handle, pause};
use crate::cluster::{Base, Digits, Prefix};
use crate::mapping::PrefixMapping;
use crate::plan::{Peers, Plan};
use crate::proxy::status::{BAD_REQUEST, is_silence};
use crate::proxy::{Answer, Request};

/// The number of times that a check is sent if it fails.
const ATTEMPTS: u32 = 3;

/// The number of prefixes at which the keys of the mapping are tested.
const PROBES: usize = 8;

/// Checks the proxies and the services of a plan. Records the mapping, the services that are down,
/// and whether loads are direct.
pub(super) async fn check(handle: &Handle, plan: &Plan) -> Result<(), RunError> {
    let (mapping, listed) = check_proxies(handle).await?;
    let in_rows = plan.changed_bases().flat_map(|base| mapping.services_of(base));
    let in_changes = plan.changes().flat_map(|change| change.from.into_iter().chain(change.to));
    let mut services = Peers::new();
    for service in in_rows.chain(in_changes) {
        if !services.contains(service) {
            services.insert(service.to_owned());
        }
    }
    let down = check_services(handle, &services).await?;
    if let (Some(base), Some(service)) =
        (plan.changed_bases().next(), services.difference(&down).next())
    {
        check_namespace(handle, base, service).await?;
        // Only a proxy that reads the name of the service rejects two of them.
        let load = Request::Load { base, service: format!("{service},{service}") };
        let is_direct = ask(handle, 0, &load).await.error() == Some(BAD_REQUEST);
        handle.with(|state| state.has_direct_loads = is_direct);
    }
    handle.lock(|exchange, state| {
        state.set_dead(down, exchange.now);
        (state.mapping, state.listed) = (mapping, listed);
    });
    Ok(())
}

/// Checks the proxies, `services`, and the services of the mapping. Returns all these services.
pub(super) async fn check_cluster(handle: &Handle, mut services: Peers) -> Result<Peers, RunError> {
    let (mapping, listed) = check_proxies(handle).await?;
    services.extend(mapping.names().map(str::to_owned));
    let down = check_services(handle, &services).await?;
    handle.lock(|exchange, state| {
        state.set_dead(down, exchange.now);
        (state.mapping, state.listed) = (mapping, listed);
    });
    Ok(services)
}

/// Checks the digits of each proxy. Returns the mapping, and the time at which it was asked for.
async fn check_proxies(handle: &Handle) -> Result<(PrefixMapping, Duration), RunError> {
    let (proxies, digits) = handle.with(|state| (state.options.proxies, state.mapping.digits()));
    for proxy in 0..proxies {
        check_digits(handle, proxy, digits).await?;
    }
    let listed = handle.now();
    Ok((read_mapping(handle, digits).await?, listed))
}

/// Sends a request to one proxy, and again if there is no answer or the proxy is busy.
async fn ask(handle: &Handle, proxy: usize, request: &Request) -> Answer {
    let mut failures = 0;
    loop {
        let answer = handle.send_to(proxy, request.clone()).await;
        failures += 1;
        if failures == ATTEMPTS
            || !matches!(answer, Answer::None { .. } | Answer::Error { status: 500.., .. })
        {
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
        Answer::Mapping(mapping) if digits == Digits::MAX => {
            check_keys(handle, &mapping).await.map(|()| mapping)
        }
        // With fewer digits, swapped keys give the prefixes of a base different services.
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
    let swapped =
        |base: Base| Base::of(Prefix::new(base.first_prefix().get().swap_bytes()), Digits::MAX);
    let differs = |base: &Base| !mapping.services_of(*base).eq(mapping.services_of(swapped(*base)));
    let (mut right, mut wrong) = (0, 0);
    for base in Digits::MAX.bases().filter(differs).take(PROBES) {
        let request = Request::Has { base, services: Vec::new() };
        match ask(handle, 0, &request).await {
            Answer::Peers(peers) => {
                right += usize::from(peers.keys().eq(mapping.services_of(base)));
                wrong += usize::from(peers.keys().eq(mapping.services_of(swapped(base))));
            }
            answer @ Answer::None { .. } => return Err(RunError::proxy(0, &request, &answer)),
            _ => {}
        }
    }
    // The cache of the proxy can be out of date for some prefixes.
    if wrong > right { Err(RunError::SwappedKeys) } else { Ok(()) }
}

/// Checks the replication and the version of each service that answers. Returns the others.
async fn check_services(handle: &Handle, services: &Peers) -> Result<Peers, RunError> {
    let info = |service: &String| Request::Info { service: service.clone() };
    let answers = handle.send_all(services.iter().map(|it| (Some(0), info(it))).collect()).await;
    let mut down = Peers::new();
    for (service, mut answer) in services.iter().cloned().zip(answers) {
        if matches!(answer, Answer::None { .. }) {
            answer = ask(handle, 0, &info(&service)).await;
        }
        let version = match answer {
            Answer::Info { replication: Some(mode), .. } if mode == "NONE" => {
                return Err(RunError::NoReplication { service });
            }
            Answer::Info { version: None, .. } => {
                match ask(handle, 0, &Request::Version { service: service.clone() }).await {
                    Answer::Info { version, .. } => version,
                    _ => None,
                }
            }
            Answer::Info { version, .. } => version,
            // A name that is no address gets 400.
            Answer::Error { status, .. }
                if is_silence(status) || status == BAD_REQUEST || status >= 500 =>
            {
                down.insert(service);
                continue;
            }
            answer => return Err(RunError::proxy(0, &info(&service), &answer)),
        };
        if let Some(version) = version.filter(|version| is_old(version)) {
            return Err(RunError::OldVersion { service, version });
        }
    }
    Ok(down)
}

/// Whether a version is certainly too old. It is a release such as `5.2.2`, or a branch such as
/// `master/5.2`. The branch of 4.8.0 is `master/4.7`, so only the keys of the mapping tell there.
fn is_old(version: &str) -> bool {
    let number = version.rsplit('/').next().unwrap_or(version).trim_start_matches('v');
    let numbers = number.split(['.', '-']).map_while(|part| part.parse::<u32>().ok());
    matches!(
        numbers.collect::<Vec<_>>()[..],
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
