//! The checks before a run on containers, and the containers that it works on. The checks only read.

use super::container::Container;
use super::event::Workload;
use super::index;
use super::listing::{Listing, Opened};
use super::operation::{Operation, ServiceNames};
use super::reference;
use super::state::{Handle, List};
use crate::proxy::status::NO_SUCH_TYPE;
use crate::proxy::{Answer, Index, Meta2Request, Request};
use crate::run::engine::checks::{
    ServiceSettings, ask, check_all_proxies_named, check_services, digits_in, read_proxy_settings,
};
use crate::run::options::RunOptions;
use crate::run::report::{Hindrance, RunError};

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

/// A run whose checks have passed.
pub(super) struct Checked {
    pub(super) source: Source,
    pub(super) workload: Workload,
}

/// A source whose containers were counted.
struct Counted {
    source: Source,
    /// The first container, if it was read. The source still has it.
    first: Option<Container>,
}

/// Checks the namespace, and gives the services of an operation the names that the directory uses.
pub(super) async fn start(handle: &Handle, operation: &mut Operation) -> Result<Checked, RunError> {
    let list = handle.with(|state| state.own.list.take());
    handle.with(|state| check_operation(operation, &state.options, list.as_ref()))?;
    check_proxies(handle).await?;
    if operation.is_move() {
        check_all_proxies_named(handle).await?;
    }
    let mut workload = name_services(handle, operation).await?;

    let is_indexing = matches!(operation, Operation::Index { .. });
    let found = find_index(handle, &mut workload).await;
    let needs_index = is_indexing || list.is_none();
    let replicas = if needs_index {
        require_index(handle, &workload, found)?
    } else {
        // The directory can name a dead service that the rest of the namespace has forgotten.
        found.unwrap_or_default()
    };
    if is_indexing {
        let is_lost = index::is_lost(handle, &replicas).await;
        handle.with(|state| state.own.creates_index = is_lost);
    } else {
        check_meta2_services(handle, &mut workload).await?;
    }
    if let Operation::Move { from, .. } = &*operation {
        let is_open = handle.with(|state| state.own.services.is_open(from));
        workload.open_source = is_open && !workload.down.contains(from);
        if handle.with(|state| !state.services.lack_check_types) {
            ServiceSettings::read(handle, &handle.with(|state| state.own.services.names())).await;
        }
    }

    let Counted { source, first } = match list {
        Some(list) => count_list(list, operation, &mut workload),
        None => count_index(handle, &replicas, &mut workload).await?,
    };
    // A namespace gives all containers the same number of replicas.
    if operation.is_move()
        && let Some(first) = first
        && let Ok(Some(found)) = reference::find(handle, &first).await
    {
        workload.only_file = found.known.links.len() == 1;
    }
    Ok(Checked { source, workload })
}

fn invalid(reason: impl Into<String>) -> RunError {
    RunError::InvalidOperation { reason: reason.into() }
}

/// Refuses a run that would do nothing, or the opposite of what its options ask for.
fn check_operation(
    operation: &Operation,
    options: &RunOptions,
    list: Option<&List>,
) -> Result<(), RunError> {
    if options.back || options.settle {
        return Err(invalid("the options back and settle are only for plans, not for containers"));
    }
    if matches!(operation, Operation::Rebuild { service: None }) && list.is_none() {
        return Err(invalid("a rebuild needs a service or a list of containers"));
    }
    Ok(())
}

/// Checks that each proxy serves the namespace, and records its digits and its services.
async fn check_proxies(handle: &Handle) -> Result<(), RunError> {
    let list_meta2 = Request::Meta2(Meta2Request::services("meta2"));
    for proxy in 0..handle.with(|state| state.options.proxies) {
        match ask(handle, proxy, &list_meta2).await {
            Answer::Services(services) => handle.with(|state| state.own.services.extend(services)),
            answer => return Err(RunError::proxy(proxy, &list_meta2, &answer)),
        }
        let digits = digits_in(proxy, &read_proxy_settings(handle, proxy).await)?;
        handle.with(|state| state.own.digits = state.own.digits.or(Some(digits)));
    }
    let list_rdirs = Request::Meta2(Meta2Request::services("rdir"));
    match ask(handle, 0, &list_rdirs).await {
        Answer::Services(services) => handle.with(|state| state.own.rdirs.extend(services)),
        // A namespace can do without indexes.
        Answer::Error { status: NO_SUCH_TYPE, .. } => {}
        answer => return Err(RunError::proxy(0, &list_rdirs, &answer)),
    }
    handle.lock(|exchange, state| state.late.start = exchange.now);
    Ok(())
}

/// Checks all meta2 services, and records those that are down.
async fn check_meta2_services(handle: &Handle, workload: &mut Workload) -> Result<(), RunError> {
    let mut services = handle.with(|state| state.own.services.names());
    services.extend(workload.service.clone());
    let (down, _) = check_services(handle, &services).await?;
    workload.down = Vec::from_iter(down);
    workload.failing = handle.with(|state| state.services.failing.clone());
    Ok(())
}

/// Resolves the names in an operation, and checks its receiver.
async fn name_services(handle: &Handle, operation: &mut Operation) -> Result<Workload, RunError> {
    let mut workload = Workload::default();
    let Some(ServiceNames { service, receiver }) = operation.service_names() else {
        return Ok(workload);
    };
    if may_resolve(handle, service).await {
        match resolve(handle, service)? {
            Some(name) => *service = name,
            None => workload.unknown_service = true,
        }
    }
    workload.service = Some(service.clone());
    if let Some(receiver) = receiver {
        let Some(name) = resolve(handle, receiver)? else {
            return Err(RunError::NoSuchService { service: receiver.clone() });
        };
        *receiver = name;
        check_receiver(handle, service, receiver, &mut workload)?;
    }
    Ok(workload)
}

/// A service that has left the conscience keeps its index. Its ID must not be read as a location.
async fn may_resolve(handle: &Handle, name: &str) -> bool {
    let is_listed = handle.with(|state| state.own.services.get(name).is_some());
    is_listed || index::find(handle, name).await.is_ok_and(|replicas| replicas.is_empty())
}

fn resolve(handle: &Handle, name: &str) -> Result<Option<String>, RunError> {
    handle.with(|state| state.own.services.resolve(name)).map_err(invalid)
}

/// Refuses a move to its own source, and records the facts about the receiver.
fn check_receiver(
    handle: &Handle,
    from: &str,
    receiver: &str,
    workload: &mut Workload,
) -> Result<(), RunError> {
    if receiver == from {
        return Err(invalid(format!("the receiver {receiver} is the service to leave")));
    }
    workload.receiver = Some(receiver.to_owned());
    workload.locked_receiver = !handle.with(|state| state.own.services.is_open(receiver));
    let on_host = handle.with(|state| state.own.services.on_host_of(receiver));
    if !on_host.contains(from) {
        workload.neighbors = on_host.into_iter().filter(|service| service != receiver).collect();
    }
    Ok(())
}

/// Finds the replicas of the index of the service, and records their rdir services.
async fn find_index(handle: &Handle, workload: &mut Workload) -> Result<Vec<Index>, Hindrance> {
    let Some(service) = &workload.service else { return Ok(Vec::new()) };
    let replicas = index::find(handle, service).await?;
    workload.rdirs = replicas.iter().map(|index| index.rdir.clone()).collect();
    Ok(replicas)
}

/// Fails unless the service has an index. `found` is the result of [`find_index`].
fn require_index(
    handle: &Handle,
    workload: &Workload,
    found: Result<Vec<Index>, Hindrance>,
) -> Result<Vec<Index>, RunError> {
    let Some(service) = workload.service.clone() else { return Ok(Vec::new()) };
    let failure = match found {
        Ok(replicas) if !replicas.is_empty() => return Ok(replicas),
        _ if workload.unknown_service => return Err(RunError::NoSuchService { service }),
        Ok(_) => index::unassigned(handle, &service),
        Err(failure) => failure,
    };
    Err(RunError::NoIndex { service, reason: failure.to_string() })
}

/// Records the lower bound of the length of a list. Only a move reads the first container in advance.
fn count_list(list: List, operation: &Operation, workload: &mut Workload) -> Counted {
    let (lower_bound, _) = list.size_hint();
    workload.total = lower_bound;
    let mut list = list.peekable();
    let first = if operation.is_move() { list.peek().cloned() } else { None };
    Counted { source: Source::Named(Box::new(list)), first }
}

/// Records the number of entries of an index, and the replicas that can't be listed.
async fn count_index(
    handle: &Handle,
    replicas: &[Index],
    workload: &mut Workload,
) -> Result<Counted, RunError> {
    let service = workload.service.clone().unwrap_or_default();
    let no_index = |reason: String| RunError::NoIndex { service: service.clone(), reason };
    let Opened { mut listing, unread, failure } = Listing::open(handle, replicas).await;
    if let Some(reason) = failure {
        return Err(no_index(reason));
    }
    workload.unread = unread;
    let mut first = None;
    loop {
        let container = match listing.next(handle).await {
            Ok(Some(container)) => container,
            Ok(None) => break,
            Err(failure) => return Err(no_index(failure.to_string())),
        };
        first.get_or_insert(container);
        workload.total += 1;
    }
    Ok(Counted { source: Source::Index(listing.restarted()), first })
}
