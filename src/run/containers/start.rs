//! The checks before a run on containers, and the containers that it works on. They change nothing.

use std::collections::BTreeMap;

use super::container::Container;
use super::event::Workload;
use super::index::{self, Listing};
use super::operation::Operation;
use super::state::Handle;
use super::state::List;
use crate::cluster::Digits;
use crate::plan::Peers;
use crate::proxy::{Answer, Index, Meta2Request, Request};
use crate::run::engine::checks::{ask, check_services};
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
    let names = check_proxies(handle).await?;
    let [service, receiver] = operation.services().map(|service| {
        let service = service?;
        names.get(service).into_iter().for_each(|name| service.clone_from(name));
        Some(service.clone())
    });
    let listed: Peers = names.into_values().collect();
    handle.with(|state| state.own.services.clone_from(&listed));
    let no_index =
        |reason: String| RunError::NoIndex { service: service.clone().unwrap_or_default(), reason };
    let replicas = match &service {
        Some(service) => {
            index::find(handle, service).await.map_err(|it| no_index(it.to_string()))?
        }
        None => Vec::new(),
    };
    // The conscience forgets a service that is dead, and the directory keeps its index.
    let wanted = service.iter().filter(|_| replicas.is_empty()).chain(&receiver);
    if let Some(service) = wanted.into_iter().find(|service| !listed.contains(*service)) {
        return Err(RunError::NoSuchService { service: service.clone() });
    }
    let is_indexing = matches!(operation, Operation::Index { .. });
    let list = handle.with(|state| state.own.list.take());
    if replicas.is_empty() && service.is_some() && (is_indexing || list.is_none()) {
        return Err(no_index("no rdir service is assigned to it".to_owned()));
    }
    let rdirs = replicas.iter().map(|index| index.rdir.clone()).collect();
    let mut workload =
        Workload { service: service.clone(), receiver, rdirs, ..Workload::default() };
    if !is_indexing {
        let services = listed.into_iter().chain(service.clone()).collect();
        workload.down = Vec::from_iter(check_services(handle, &services).await?.0);
    }
    let source = match list {
        Some(list) => {
            workload.total = list.size_hint().0;
            Source::Named(list)
        }
        None => Source::Index(count(handle, &replicas, &mut workload).await.map_err(no_index)?),
    };
    Ok((source, workload))
}

/// Checks that each proxy serves the namespace, and records its digits and its rdir services. Returns
/// the name of each meta2 service, by its address.
async fn check_proxies(handle: &Handle) -> Result<BTreeMap<String, String>, RunError> {
    let read = async |proxy, request: Request| {
        let answer = ask(handle, proxy, &request).await;
        answer.properties().cloned().ok_or_else(|| RunError::proxy(proxy, &request, &answer))
    };
    let list = |service_type| Request::Meta2(Meta2Request::services(service_type));
    let mut names = BTreeMap::new();
    for proxy in 0..handle.with(|state| state.options.proxies) {
        names.extend(read(proxy, list("meta2")).await?);
    }
    let settings = read(0, Request::Config).await?;
    let digits = settings.get("ns.meta1_digits").and_then(|digits| digits.parse::<Digits>().ok());
    let message = "the settings have no valid ns.meta1_digits".to_owned();
    let digits = digits.ok_or(RunError::Proxy { proxy: 0, message })?;
    let rdir_names = match ask(handle, 0, &list("rdir")).await {
        Answer::Properties(names) => names,
        Answer::Error { status: NO_SUCH_TYPE, .. } => BTreeMap::new(),
        answer => return Err(RunError::proxy(0, &list("rdir"), &answer)),
    };
    handle.lock(|exchange, state| {
        state.own.digits = Some(digits);
        (state.late.start, state.own.rdir_names) = (exchange.now, rdir_names);
    });
    Ok(names)
}

/// Counts the entries of an index. Returns its listing, or the reason why there is none.
async fn count(
    handle: &Handle,
    replicas: &[Index],
    workload: &mut Workload,
) -> Result<Listing, String> {
    let (mut listing, unread) = Listing::open(handle, replicas).await;
    if let Some(reason) = unread.values().next().filter(|_| unread.len() == replicas.len()) {
        return Err(reason.clone());
    }
    workload.unread = unread;
    while listing.next(handle).await.map_err(|failure| failure.to_string())?.is_some() {
        workload.total += 1;
    }
    Ok(listing.restarted())
}
