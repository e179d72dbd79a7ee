//! The indexes of meta2 services. Each has replicas on rdir services, which don't know of each other.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::container::Container;
use super::reference;
use super::state::Handle;
use crate::proxy::{Answer, Index, IndexEntry, Meta2Request, Reference, Request};
use crate::run::engine::{Retry, persist};
use crate::run::report::Hindrance;

/// The time for which an rdir service that has failed isn't asked. Each container would wait for it.
const REST: Duration = Duration::from_secs(10);

/// The status for an index that was never created.
const NO_INDEX: u16 = 404;

/// The replicas of the index of a service. There are none if it has no index.
pub(super) async fn find(handle: &Handle, service: &str) -> Result<Vec<Index>, Hindrance> {
    if let Some(known) = handle.with(|state| state.own.indexes.get(service).cloned()) {
        return Ok(known);
    }
    let show = || reference::show(handle, Reference::named("_RDIR", service), "rdir");
    let names = persist(handle, show).await?.map(|(_, known)| known.row()).unwrap_or_default();
    Ok(handle.with(|state| {
        let index = |name: String| {
            let listed = state.own.rdirs.get(&name);
            Index {
                service: service.to_owned(),
                rdir: listed.map_or(name, |it| it.address().to_owned()),
            }
        };
        let replicas: Vec<_> = names.into_iter().map(index).collect();
        state.own.indexes.insert(service.to_owned(), replicas.clone());
        replicas
    }))
}

/// Sends a request to an rdir service, and a few times again unless `accepts` its answer.
async fn ask(
    handle: &Handle,
    index: &Index,
    request: Meta2Request,
    accepts: impl Fn(&Answer) -> bool,
) -> Result<Answer, Hindrance> {
    let failed = handle.with(|state| state.own.failed_rdirs.get(&index.rdir).cloned());
    if let Some((_, failure)) = failed.filter(|(end, _)| handle.now() < *end) {
        return Err(failure);
    }
    let (request, mut retry) = (Request::Meta2(request), Retry::brief());
    let answer = loop {
        let answer = handle.send(request.clone()).await;
        if accepts(&answer) {
            return Ok(answer);
        }
        if !retry.again(handle).await {
            break answer;
        }
    };
    let failure = Hindrance::failed(&request, format!("{}: {answer}", index.rdir));
    if !answer.is_from_proxy() && handle.has_time() {
        let rest = (handle.now().saturating_add(REST), failure.clone());
        handle.with(|state| state.own.failed_rdirs.insert(index.rdir.clone(), rest));
    }
    Err(failure)
}

/// Adds an entry to each replica of the index of a service, or deletes it there.
pub(super) async fn update(
    handle: &Handle,
    service: &str,
    entry: &IndexEntry,
    is_held: bool,
) -> Result<(), Hindrance> {
    let time = handle.with(|state| state.own.time).saturating_add(handle.now().as_secs());
    let is_absent = |answer: &Answer| answer.error() == Some(NO_INDEX) && answer.is_from_proxy();
    let accepts = |answer: &Answer| *answer == Answer::Done || !is_held && is_absent(answer);
    let (replicas, mut result) = (find(handle, service).await?, Ok(()));
    if is_held && replicas.is_empty() {
        return Err(Hindrance::Failed {
            message: format!("no rdir service is assigned to {service}"),
        });
    }
    for index in replicas {
        let request = if is_held { index.push(entry, time) } else { index.delete(entry) };
        result = result.and(ask(handle, &index, request, accepts).await.map(drop));
    }
    result
}

/// The entries of some replicas of an index, merged. It holds one page of each.
pub(super) struct Listing(Vec<Cursor>);

struct Cursor {
    index: Index,
    /// URLs, ascending, each with its ID.
    entries: VecDeque<(String, String)>,
    is_over: bool,
}

impl Cursor {
    /// Reads pages until more than two entries are at hand, or a page has no new one.
    ///
    /// An rdir service skips the first entry from its marker on, whether or not that is the marker.
    /// So the marker is an entry that the run has not had the chance to delete. It is the last but
    /// one, in case a client deletes it.
    async fn fill(&mut self, handle: &Handle) -> Result<(), Hindrance> {
        while !self.is_over && self.entries.len() <= 2 {
            let request = self.index.fetch(self.entries.front().map(|(url, _)| url.as_str()));
            let answer = ask(handle, &self.index, request, |it| it.properties().is_some()).await?;
            let mut page = answer.properties().cloned().unwrap_or_default();
            page.retain(|url, _| self.entries.back().is_none_or(|(last, _)| url > last));
            self.is_over = page.is_empty();
            self.entries.extend(page);
        }
        Ok(())
    }
}

impl Listing {
    /// Reads the first pages. Also returns the rdir services that fail, each with the reason.
    pub(super) async fn open(
        handle: &Handle,
        replicas: &[Index],
    ) -> (Self, BTreeMap<String, String>) {
        let (mut cursors, mut unread) = (Vec::new(), BTreeMap::new());
        for index in replicas {
            let mut cursor =
                Cursor { index: index.clone(), entries: VecDeque::new(), is_over: false };
            match cursor.fill(handle).await {
                Ok(()) => cursors.push(cursor),
                Err(failure) => _ = unread.insert(index.rdir.clone(), failure.to_string()),
            }
        }
        (Self(cursors), unread)
    }

    /// The same listing from its start.
    pub(super) fn restarted(self) -> Self {
        let restart = |it: Cursor| Cursor { entries: VecDeque::new(), is_over: false, ..it };
        Self(self.0.into_iter().map(restart).collect())
    }

    pub(super) async fn next(&mut self, handle: &Handle) -> Result<Option<Container>, Hindrance> {
        for cursor in &mut self.0 {
            let mut retry = Retry::new(handle);
            while let Err(failure) = cursor.fill(handle).await {
                if !retry.again(handle).await {
                    return Err(failure);
                }
            }
            handle.end_wait();
        }
        let first = self.0.iter().filter_map(|cursor| cursor.entries.front()).min().cloned();
        Ok(first.map(|(url, id)| {
            for cursor in &mut self.0 {
                cursor.entries.pop_front_if(|(other, _)| *other == url);
            }
            Container::listed(url, &id)
        }))
    }
}
