//! The checks of proxies and services that every run makes before its first change.

use super::deadline::Retry;
use super::hanging::note;
use super::state::Handle;
use crate::plan::Peers;
use crate::proxy::status::{AVOIDED, is_hanging, is_silence};
use crate::proxy::{Answer, Cause, Request};
use crate::run::report::RunError;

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
    let info = |service: &String| Request::Info { service: service.clone() };
    let answers = handle.send_all(services.iter().map(|it| (Some(0), info(it))).collect()).await;
    let (mut down, mut awaited) = (Peers::new(), Vec::new());
    for (service, mut answer) in services.iter().cloned().zip(answers) {
        if is_inconclusive(&answer) && !is_down(&answer) {
            answer = ask(handle, 0, &info(&service)).await;
        }
        if let Answer::Info { replication: Some(_), version: version @ None } = &mut answer {
            let request = Request::Version { service: service.clone() };
            match ask(handle, 0, &request).await {
                Answer::Info { version: shown, .. } => *version = shown,
                failure if is_down(&failure) => answer = failure,
                failure => return Err(RunError::proxy(0, &request, &failure)),
            }
        }
        let version = match answer {
            Answer::Info { replication: Some(mode), .. } if mode == "NONE" => {
                return Err(RunError::NoReplication { service });
            }
            Answer::Info { replication: Some(_), version: Some(version) } => version,
            answer if is_down(&answer) => {
                note(handle, &service, &answer);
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
        handle.with(|state| {
            state.services.lack_vacuum |= matches!(numbers(&version)[..], [4, _, ..]);
            state.services.lack_check_types |=
                !matches!(numbers(&version)[..], [5, (9..), ..] | [7, (2..), ..] | [(8..), _, ..]);
        });
    }
    handle.lock(|exchange, state| state.set_dead(down.clone(), exchange.now));
    Ok((down, awaited))
}

/// Whether a proxy says that a service can't be reached, or can't use its disk.
fn is_down(answer: &Answer) -> bool {
    answer.error().is_some_and(is_silence)
        || matches!(answer.cause(), Some(Cause::Unreachable | Cause::DiskFails))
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
