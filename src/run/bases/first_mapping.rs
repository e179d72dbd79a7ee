//! Asks the meta1 services whether a namespace is in use.
//!
//! No answer of meta0 proves that a namespace is new. A meta0 without peers never raises its version,
//! and one with a damaged first page starts anew. But only a mapping leads a client to a meta1
//! service. So if such a service has the file of a base, the namespace has had a mapping.

use itertools::{Itertools, iproduct};

use super::state::{Handle, Search};
use crate::cluster::{Base, Digits};
use crate::plan::course::Peers;
use crate::proxy::status::{NO_BASE, NO_SUCH_TYPE, OK};
use crate::proxy::{Answer, Cause, ContainerId, Meta2Request, Reference, Request};
use crate::run::engine::Retry;
use crate::run::engine::checks::{ask, digits_in, find_down};
use crate::run::report::{Hindrance, RunError, RunProgress};

/// The maximum number of requests for the bases of indexes, and again for the other bases of a sample.
/// IDs are hashes, so the first bases are a fair sample.
const SAMPLE: usize = 4096;

/// The maximum number of services in one request. A proxy asks them in turn.
const GROUP: usize = 16;

/// One request: whether some services have the file of a base.
type Question<'a> = (Base, &'a [String]);

/// Fails if a meta1 service shows the file of a base, or if too few services answer.
pub(super) async fn check_unused(handle: &Handle) -> Result<(), RunError> {
    let digits = digits_in(0, &ask(handle, 0, &Request::Config).await)?;
    let services = running_services(handle).await?;
    let groups: Vec<_> = services.chunks(GROUP).collect();
    let limit = match handle.with(|state| state.own.search) {
        Search::Sample => SAMPLE,
        Search::EveryBase => Digits::MAX.count(),
    };
    let likely = iproduct!(bases_of_indexes(handle, digits).await?, groups.iter().copied());
    // Each base has its turn before any has a second one, and the groups take turns too.
    let others = iproduct!(0..groups.len(), digits.bases())
        .map(|(round, base)| (base, groups[(round + base.index()) % groups.len()]));
    let questions: Vec<_> = likely.take(SAMPLE).chain(others.take(limit)).unique().collect();

    let earlier = handle.with(|state| state.progress);
    let result = ask_all(handle, &questions, digits).await;
    handle.with(|state| state.progress = earlier);
    result?;
    // A search of minutes would outlast the age up to which the list is used.
    handle.with(|state| state.own.search = Search::Sample);
    Ok(())
}

async fn ask_all(
    handle: &Handle,
    questions: &[Question<'_>],
    digits: Digits,
) -> Result<(), RunError> {
    let start =
        RunProgress { changes: digits.count(), parts: questions.len(), ..RunProgress::default() };
    handle.with(|state| state.progress = start);
    for batch in questions.chunks(handle.with(|state| state.options.jobs)) {
        let answers = handle.send_all(batch.iter().copied().map(has).collect()).await;
        for (&question, answer) in batch.iter().zip(answers) {
            reject_file(handle, question, answer).await?;
        }
        handle.with(|state| state.progress.parts_done += batch.len());
    }
    Ok(())
}

fn has((base, group): Question<'_>) -> Request {
    Request::Has { base, services: group.to_vec() }
}

/// Fails unless the answer, or a repeat, shows that all services of the question lack the file.
async fn reject_file(
    handle: &Handle,
    question: Question<'_>,
    mut answer: Answer,
) -> Result<(), RunError> {
    let (base, group) = question;
    let mut retry = Retry::brief();
    loop {
        match holder(group, &answer) {
            Ok(None) => return Ok(()),
            Ok(Some(service)) => return Err(RunError::LostMapping { service, base }),
            Err(_) if retry.again(handle).await => answer = handle.send(has(question)).await,
            Err(reason) => return Err(unseen(&has(question), &reason)),
        }
    }
}

/// The bases that name the rdir services of the meta2 and rawx services. A namespace uses them even if
/// it has few containers.
async fn bases_of_indexes(handle: &Handle, digits: Digits) -> Result<Vec<Base>, RunError> {
    let mut bases = Vec::new();
    for service_type in ["meta2", "rawx"] {
        let request = Request::Meta2(Meta2Request::services(service_type));
        let services = match ask(handle, 0, &request).await {
            Answer::Services(services) => services,
            Answer::Error { status: NO_SUCH_TYPE, .. } => continue,
            answer => return Err(RunError::proxy(0, &request, &answer)),
        };
        for service in services {
            let reference = Reference::of_index(service.id().unwrap_or(service.address()));
            bases.extend(ContainerId::parse(&reference.cid()).map(|id| id.base(digits)));
        }
    }
    Ok(bases.into_iter().unique().collect())
}

/// The meta1 services that answer. Fails unless they are at least half of all.
async fn running_services(handle: &Handle) -> Result<Vec<String>, RunError> {
    let request = Request::Meta2(Meta2Request::services("meta1"));
    let mut services: Peers = match ask(handle, 0, &request).await {
        Answer::Services(list) => {
            list.into_iter().map(|service| service.address().to_owned()).collect()
        }
        answer => return Err(unseen(&request, &answer.to_string())),
    };
    let listed = services.len();
    for service in find_down(handle, services.clone()).await? {
        services.remove(&service);
    }
    if 2 * services.len() < listed.max(1) {
        let reason = format!("only {} of {listed} meta1 services answer", services.len());
        return Err(RunError::UnseenMeta1 { reason });
    }
    Ok(Vec::from_iter(services))
}

/// A service that has the file, or `None` if all of `group` lack it. Otherwise the reason why this is
/// unknown.
fn holder(group: &[String], answer: &Answer) -> Result<Option<String>, String> {
    let Answer::Peers(peers) = answer else { return Err(answer.to_string()) };
    if let Some((service, _)) = peers.iter().find(|(_, peer)| peer.status == OK) {
        return Ok(Some(service.clone()));
    }
    for service in group {
        let Some(peer) = peers.get(service) else {
            return Err(format!("{service} did not answer"));
        };
        if peer.status != NO_BASE || Cause::of(peer.status, &peer.message) == Cause::Inaccessible {
            return Err(format!("{service}: {} {}", peer.status, peer.message));
        }
    }
    Ok(None)
}

fn unseen(request: &Request, reason: &str) -> RunError {
    RunError::UnseenMeta1 { reason: Hindrance::failed(request, reason).to_string() }
}
