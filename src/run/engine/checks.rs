//! The checks of proxies and services that every run makes before its first change.

use std::collections::{BTreeMap, BTreeSet};

use itertools::{Either, Itertools};

use super::deadline::Retry;
use super::hanging::{info, note};
use super::state::Handle;
use crate::cluster::Digits;
use crate::plan::course::Peers;
use crate::proxy::status::{AVOIDED, NO_SUCH_TYPE, is_hanging, is_silence};
use crate::proxy::{AdminRequest, Answer, Cause, Meta2Request, Request};
use crate::run::report::{Hindrance, RunError};

/// The setting that chooses how a service checks a file before it sends the file. 0 is no check.
const CHECK_TYPE_KEY: &str = "sqliterepo.dump.check_type";

/// A setting that exactly the proxies with local reads have: those from OpenIO 9.0.0 on. Their services
/// report the same version as 7.x does.
const ATTEMPTS_KEY: &str = "proxy.request.attempts";

/// With this setting, the removal of a file can crash a meta1 service. Proxies have it by default.
const CACHE_KEY: &str = "resolver.cache.enabled";

/// The setting for the number of digits that name a base.
pub(in crate::run) const DIGITS_KEY: &str = "ns.meta1_digits";

/// Whether an answer says nothing about its request. It can be the page of a load balancer.
fn is_inconclusive(answer: &Answer) -> bool {
    !answer.is_from_proxy() || matches!(answer, Answer::Error { status: 500.., .. })
}

/// Sends a request to one proxy, and again if the answer is inconclusive.
pub(in crate::run) async fn ask<O: Send>(
    handle: &Handle<O>,
    proxy: usize,
    request: &Request,
) -> Answer {
    let mut retry = Retry::brief();
    loop {
        let answer = handle.send_to(proxy, request.clone()).await;
        if !is_inconclusive(&answer) || !retry.again(handle).await {
            return answer;
        }
    }
}

/// Checks the replication and the version of each service that answers. Records and returns the
/// silent services, and among them the services that hang.
pub(in crate::run) async fn check_services<O: Send + 'static>(
    handle: &Handle<O>,
    services: &Peers,
) -> Result<(Peers, Vec<String>), RunError> {
    let requests = services.iter().map(|service| (0, info(service))).collect();
    let answers = handle.send_all_to(requests).await;
    let mut down = Peers::new();
    let mut hanging = Vec::new();
    for (service, answer) in services.iter().zip(answers) {
        let answer = complete_info(handle, service, answer).await?;
        if is_down(&answer) {
            note(handle, service, &answer);
            down.insert(service.clone());
            if makes_proxy_wait(&answer) {
                hanging.push(service.clone());
            }
        } else {
            let version = supported_version(service, answer)?;
            note_features(handle, &version);
        }
    }
    handle.lock(|exchange, state| state.set_dead(down.clone(), exchange.now));
    Ok((down, hanging))
}

/// The services that a proxy can't reach. Fails if no proxy answers for a service.
pub(in crate::run) async fn find_down<O: Send>(
    handle: &Handle<O>,
    services: Peers,
) -> Result<Vec<String>, RunError> {
    let answers = handle.send_all(services.iter().map(|service| info(service)).collect()).await;
    let mut down = Vec::new();
    for (service, answer) in services.into_iter().zip(answers) {
        let answer = repeat_inconclusive(handle, &service, answer).await;
        if is_down(&answer) {
            down.push(service);
        } else if is_inconclusive(&answer) {
            return Err(RunError::proxy(0, &info(&service), &answer));
        }
    }
    Ok(down)
}

/// Repeats an `Info` if its answer says nothing about the service.
async fn repeat_inconclusive<O: Send>(handle: &Handle<O>, service: &str, answer: Answer) -> Answer {
    if is_inconclusive(&answer) && !is_down(&answer) {
        return ask(handle, 0, &info(service)).await;
    }
    answer
}

/// Repeats an `Info` whose answer is inconclusive, and asks for the version if the answer lacks it.
async fn complete_info<O: Send>(
    handle: &Handle<O>,
    service: &str,
    answer: Answer,
) -> Result<Answer, RunError> {
    let answer = repeat_inconclusive(handle, service, answer).await;
    let Answer::Info { replication: replication @ Some(_), version: None } = answer else {
        return Ok(answer);
    };
    let request = Request::Version { service: service.to_owned() };
    match ask(handle, 0, &request).await {
        Answer::Info { version, .. } => Ok(Answer::Info { replication, version }),
        failure if is_down(&failure) => Ok(failure),
        failure => Err(RunError::proxy(0, &request, &failure)),
    }
}

/// The version in the answer to `Info`. Fails if the service doesn't replicate, or is too old.
fn supported_version(service: &str, answer: Answer) -> Result<String, RunError> {
    let service = service.to_owned();
    let version = match answer {
        Answer::Info { replication: Some(mode), .. } if mode == "NONE" => {
            return Err(RunError::NoReplication { service });
        }
        Answer::Info { replication: Some(_), version: Some(version) } => version,
        answer => return Err(RunError::proxy(0, &info(&service), &answer)),
    };
    if is_old(&version) {
        return Err(RunError::OldVersion { service, version });
    }
    Ok(version)
}

/// Records the features that a version of OpenIO lacks.
fn note_features<O: Send>(handle: &Handle<O>, version: &str) {
    let numbers = numbers(version);
    let lacks_vacuum = matches!(numbers[..], [4, _, ..]);
    let has_check_types = matches!(numbers[..], [5, (9..), ..] | [7, (2..), ..] | [(8..), _, ..]);
    handle.with(|state| {
        state.services.lack_vacuum |= lacks_vacuum;
        state.services.lack_check_types |= !has_check_types;
    });
}

/// Reads the settings of a proxy, and records whether it has local reads.
pub(in crate::run) async fn read_proxy_settings<O: Send>(
    handle: &Handle<O>,
    proxy: usize,
) -> Answer {
    let answer = ask(handle, proxy, &Request::Config).await;
    let has_key = answer.properties().is_some_and(|settings| settings.contains_key(ATTEMPTS_KEY));
    // Any proxy can get a read, so one older proxy decides for all.
    handle.with(|state| state.services.lack_local_reads |= !has_key);
    answer
}

/// Fails if the conscience lists a proxy as up whose address the options lack. The cache of a proxy never
/// expires, so only a flush makes it find a database that has moved.
pub(in crate::run) async fn check_all_proxies_named<O: Send>(
    handle: &Handle<O>,
) -> Result<(), RunError> {
    let Some(named) = handle.with(|state| state.options.proxy_addresses.clone()) else {
        return Ok(());
    };
    let request = Request::Meta2(Meta2Request::services("oioproxy"));
    let listed = match ask(handle, 0, &request).await {
        Answer::Services(listed) => Vec::from_iter(listed),
        // OpenIO works without proxies in its conscience.
        Answer::Error { status: NO_SUCH_TYPE, .. } => return Ok(()),
        answer => return Err(RunError::proxy(0, &request, &answer)),
    };

    // A flush reaches only one of the addresses of a host name.
    let is_listed = |address: &&str| listed.iter().any(|proxy| proxy.address() == *address);
    let flushed =
        named.iter().filter_map(|all| all.split(',').filter(is_listed).exactly_one().ok());
    let flushed: BTreeSet<_> = flushed.collect();
    let unnamed = listed.iter().filter(|proxy| !flushed.contains(proxy.address()));
    let (up, down): (Peers, Peers) = unnamed.partition_map(|proxy| {
        let address = proxy.address().to_owned();
        if proxy.is_up() { Either::Left(address) } else { Either::Right(address) }
    });
    handle.with(|state| state.report.down_proxies = down);
    if up.is_empty() {
        Ok(())
    } else {
        Err(RunError::UnnamedProxies { addresses: Vec::from_iter(up) })
    }
}

/// The digits in the settings of a proxy.
pub(in crate::run) fn digits_in(proxy: usize, answer: &Answer) -> Result<Digits, RunError> {
    let Some(settings) = answer.properties() else {
        return Err(RunError::proxy(proxy, &Request::Config, answer));
    };
    settings.get(DIGITS_KEY).and_then(|text| text.parse().ok()).ok_or_else(|| RunError::Proxy {
        proxy,
        message: format!("the settings have no valid {DIGITS_KEY}"),
    })
}

/// The answer of each running service to the request for its settings.
#[derive(Debug)]
pub(in crate::run) struct ServiceSettings(BTreeMap<String, Answer>);

impl ServiceSettings {
    /// Reads the settings, and records the services that may send a copy without checking their file.
    /// Call it after [`check_services`].
    pub(in crate::run) async fn read<O: Send>(handle: &Handle<O>, services: &Peers) -> Self {
        let dead = handle.with(|state| state.services.dead.clone());
        let up = services - &dead;
        let requests = up.iter().map(|service| (0, settings_of(service))).collect();
        let answers = handle.send_all_to(requests).await;

        // The setting of a service that doesn't answer is unknown.
        let mut unchecking = dead;
        for (service, answer) in up.iter().zip(&answers) {
            let check_type = answer.properties().and_then(|settings| settings.get(CHECK_TYPE_KEY));
            if is_inconclusive(answer)
                || is_down(answer)
                || check_type.is_some_and(|value| value == "0")
            {
                unchecking.insert(service.clone());
            }
        }
        if handle.with(|state| !state.services.lack_check_types) {
            handle.with(|state| state.services.unchecking = unchecking);
        }
        Self(up.into_iter().zip(answers).collect())
    }

    /// Fails if a running receiver names its files by other digits. It would serve most clients from
    /// other files than the one that it has received.
    pub(in crate::run) async fn check_digits<O: Send>(
        &mut self,
        handle: &Handle<O>,
        receivers: &Peers,
        namespace: Digits,
    ) -> Result<(), RunError> {
        let is_unknown = |answer: &Answer| is_inconclusive(answer) && !is_down(answer);
        for (service, answer) in &mut self.0 {
            if !receivers.contains(service) {
                continue;
            }
            if is_unknown(answer) {
                *answer = ask(handle, 0, &settings_of(service)).await;
            }
            if is_unknown(answer) {
                return Err(RunError::proxy(0, &settings_of(service), answer));
            }
            if let Some(digits) = answer.properties().and_then(|settings| settings.get(DIGITS_KEY))
                && digits.parse() != Ok(namespace.get())
            {
                return Err(RunError::ReceiverDigits {
                    service: service.clone(),
                    digits: digits.clone(),
                    namespace,
                });
            }
        }
        Ok(())
    }

    /// Fails if one of these meta1 services reports a setting with which a removal can crash it.
    /// Unknown settings pass, so that bases can leave a failing service. Each removal asks again.
    pub(in crate::run) fn check_caches(&self, services: Peers) -> Result<(), RunError> {
        let settings = |service: &String| self.0.get(service)?.properties();
        let services: Vec<String> = services
            .into_iter()
            .filter(|service| settings(service).is_some_and(has_cache))
            .collect();
        if services.is_empty() { Ok(()) } else { Err(RunError::ResolverCache { services }) }
    }
}

/// Whether a service has a resolver cache now.
pub(in crate::run) async fn read_cache_setting<O: Send>(
    handle: &Handle<O>,
    service: &str,
) -> Result<bool, Hindrance> {
    let answer = handle.send(settings_of(service)).await;
    if let Some(settings) = answer.properties() {
        return Ok(has_cache(settings));
    }
    if !answer.is_from_proxy() || is_down(&answer) {
        return Err(Hindrance::Failed {
            message: format!("forward/config on {service} failed: {answer}"),
        });
    }
    // Further attempts would only delay the bases that leave a failing service.
    Err(Hindrance::Refused {
        service: service.to_owned(),
        message: format!("forward/config: {answer}"),
    })
}

fn has_cache(settings: &BTreeMap<String, String>) -> bool {
    settings.get(CACHE_KEY).is_some_and(|value| value == "on")
}

fn settings_of(service: &str) -> Request {
    AdminRequest::ServiceGetLiveConfig { service: service.to_owned() }.into()
}

/// Whether a service hangs, and the proxy doesn't avoid it yet.
fn makes_proxy_wait(answer: &Answer) -> bool {
    answer.error().is_some_and(|status| is_hanging(status) && status != AVOIDED)
}

/// Whether a proxy says that a service can't be reached, or can't use its disk.
fn is_down(answer: &Answer) -> bool {
    answer.error().is_some_and(is_silence)
        || matches!(answer.cause(), Some(Cause::Unreachable | Cause::DiskFails))
}

/// The leading numbers of a version: `[5, 2]` for `master/5.2`.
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
