//! The checks before a run on containers, and the containers that it works on. The checks only read.

use super::container::Container;
use super::event::Workload;
use super::index;
use super::listing::Listing;
use super::operation::Operation;
use super::reference;
use super::state::{Handle, List};
use crate::cluster::Digits;
use crate::proxy::{Answer, Index, Meta2Request, Request};
use crate::run::engine::checks::{ask, check_services};
use crate::run::options::RunOptions;
use crate::run::report::{Hindrance, RunError};

/// The status for a type of services that the conscience doesn't know.
const NO_SUCH_TYPE: u16 = 453;

pub(super) enum Source {
    Named(List),
    Index(Listing),
}

impl Source {
    pub(super) async fn next(&mut self, handle: &Handle) -> Result<Option<Container>, Hindrance> {
        match self {
            Self::Named(list) => Ok(list.next()),
            Self::Index(listing) => listing.next(handle).await,
        }
    }
}

/// Checks the namespace, and gives the services of an operation the names that the directory uses.
pub(super) async fn start(
    handle: &Handle,
    operation: &mut Operation,
) -> Result<(Source, Workload), RunError> {
    let list = handle.with(|state| state.own.list.take());
    handle.with(|state| check_operation(operation, &state.options, list.is_some()))?;
    check_proxies(handle).await?;
    let mut workload = name_services(handle, operation).await?;
    let is_indexing = matches!(operation, Operation::Index { .. });
    let replicas = find_index(handle, &mut workload, is_indexing || list.is_none()).await?;
    if is_indexing {
        let is_lost = index::is_lost(handle, &replicas).await;
        handle.with(|state| state.own.creates_index = is_lost);
    } else {
        let mut services = handle.with(|state| state.own.services.names());
        services.extend(workload.service.clone());
        workload.down = Vec::from_iter(check_services(handle, &services).await?.0);
        workload.failing = handle.with(|state| state.services.failing.clone());
    }
    let is_move = matches!(operation, Operation::Move { .. });
    workload.open_source = matches!(&*operation, Operation::Move { from, .. }
        if !workload.down.contains(from) && handle.with(|state| state.own.services.is_open(from)));
    let (source, first) = if let Some(list) = list {
        workload.total = list.size_hint().0;
        let mut list = list.peekable();
        let first = is_move.then(|| list.peek().cloned()).flatten();
        (Source::Named(Box::new(list)), first)
    } else {
        let service = workload.service.clone().unwrap_or_default();
        let listing = count(handle, &replicas, &mut workload).await;
        let (listing, first) = listing.map_err(|reason| RunError::NoIndex { service, reason })?;
        (Source::Index(listing), first)
    };
    // A namespace gives all containers the same number of replicas.
    if let Some(first) = first.filter(|_| is_move)
        && let Ok(Some((_, known))) = reference::find(handle, &first).await
    {
        workload.only_file = known.links.len() == 1;
    }
    Ok((source, workload))
}

fn invalid(reason: impl Into<String>) -> RunError {
    RunError::InvalidOperation { reason: reason.into() }
}

/// Refuses a run that would do nothing, or the opposite of what its options ask for.
fn check_operation(
    operation: &Operation,
    options: &RunOptions,
    has_list: bool,
) -> Result<(), RunError> {
    if options.back || options.settle {
        return Err(invalid("the options back and settle are only for plans, not for containers"));
    }
    if *operation == (Operation::Rebuild { service: None }) && !has_list {
        return Err(invalid("a rebuild needs a service or a list of containers"));
    }
    Ok(())
}

/// Checks that each proxy serves the namespace, and records its digits and its services.
async fn check_proxies(handle: &Handle) -> Result<(), RunError> {
    let list = |service_type| Request::Meta2(Meta2Request::services(service_type));
    for proxy in 0..handle.with(|state| state.options.proxies) {
        match ask(handle, proxy, &list("meta2")).await {
            Answer::Services(services) => handle.with(|state| state.own.services.extend(services)),
            answer => return Err(RunError::proxy(proxy, &list("meta2"), &answer)),
        }
    }
    let answer = ask(handle, 0, &Request::Config).await;
    let settings =
        answer.properties().ok_or_else(|| RunError::proxy(0, &Request::Config, &answer))?;
    let digits = settings.get("ns.meta1_digits").and_then(|digits| digits.parse::<Digits>().ok());
    let message = "the settings have no valid ns.meta1_digits".to_owned();
    let digits = digits.ok_or(RunError::Proxy { proxy: 0, message })?;
    match ask(handle, 0, &list("rdir")).await {
        Answer::Services(services) => handle.with(|state| state.own.rdirs.extend(services)),
        Answer::Error { status: NO_SUCH_TYPE, .. } => {}
        answer => return Err(RunError::proxy(0, &list("rdir"), &answer)),
    }
    handle.lock(|exchange, state| {
        (state.own.digits, state.late.start) = (Some(digits), exchange.now);
    });
    Ok(())
}

/// Resolves the names in an operation, and checks its receiver.
async fn name_services(handle: &Handle, operation: &mut Operation) -> Result<Workload, RunError> {
    let resolve =
        |name: &str| handle.with(|state| state.own.services.resolve(name)).map_err(invalid);
    let mut workload = Workload::default();
    let [Some(service), receiver] = operation.services() else { return Ok(workload) };
    // A service that has left the conscience keeps its index. Its ID must not be read as a location.
    if handle.with(|state| state.own.services.get(service).is_some())
        || index::find(handle, service).await.is_ok_and(|replicas| replicas.is_empty())
    {
        match resolve(service)? {
            Some(name) => *service = name,
            None => workload.unknown_service = true,
        }
    }
    workload.service = Some(service.clone());
    let Some(receiver) = receiver else { return Ok(workload) };
    *receiver =
        resolve(receiver)?.ok_or_else(|| RunError::NoSuchService { service: receiver.clone() })?;
    if receiver == service {
        return Err(invalid(format!("the receiver {receiver} is the service to leave")));
    }
    workload.receiver = Some(receiver.clone());
    workload.locked_receiver = !handle.with(|state| state.own.services.is_open(receiver));
    let host = handle.with(|state| state.own.services.on_host_of(receiver));
    if !host.contains(service) {
        workload.neighbors = host.into_iter().filter(|it| it != receiver).collect();
    }
    Ok(workload)
}

/// The replicas of the index of the service. A run that needs no index accepts any service name,
/// since the directory can name a dead service that the rest of the namespace has forgotten.
async fn find_index(
    handle: &Handle,
    workload: &mut Workload,
    is_needed: bool,
) -> Result<Vec<Index>, RunError> {
    let Some(service) = workload.service.clone() else { return Ok(Vec::new()) };
    let reason = match index::find(handle, &service).await {
        Ok(replicas) if !replicas.is_empty() => {
            workload.rdirs = replicas.iter().map(|index| index.rdir.clone()).collect();
            return Ok(replicas);
        }
        _ if !is_needed => return Ok(Vec::new()),
        _ if workload.unknown_service => return Err(RunError::NoSuchService { service }),
        Ok(_) => index::unassigned(handle, &service).to_string(),
        Err(failure) => failure.to_string(),
    };
    Err(RunError::NoIndex { service, reason })
}

/// Counts the entries of an index. Returns its listing and its first container, or the reason why there is none.
async fn count(
    handle: &Handle,
    replicas: &[Index],
    workload: &mut Workload,
) -> Result<(Listing, Option<Container>), String> {
    let (mut listing, unread) = Listing::open(handle, replicas).await;
    if let Some(reason) = unread.values().next().filter(|_| unread.len() == replicas.len()) {
        return Err(reason.clone());
    }
    workload.unread = unread;
    let mut first = None;
    while let Some(container) = listing.next(handle).await.map_err(|it| it.to_string())? {
        first.get_or_insert(container);
        workload.total += 1;
    }
    Ok((listing.restarted(), first))
}
