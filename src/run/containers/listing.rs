//! Lists an index while its entries are being deleted.

use std::collections::{BTreeMap, VecDeque};

use super::container::Container;
use super::index;
use super::state::Handle;
use crate::proxy::{Answer, Index};
use crate::run::engine::Retry;
use crate::run::report::Hindrance;

/// The entries of some replicas of an index, merged. It holds about one page of each replica.
pub(super) struct Listing(Vec<Cursor>);

struct Cursor {
    index: Index,
    /// URLs, ascending, each with its ID.
    entries: VecDeque<(String, String)>,
    /// The number of entries at hand when the next page is read. `None` after the last page.
    reserve: Option<usize>,
}

impl Cursor {
    const fn new(index: Index) -> Self {
        Self { index, entries: VecDeque::new(), reserve: Some(0) }
    }

    /// Reads more pages while the buffer holds only the reserved entries.
    ///
    /// An rdir service skips the first entry from the marker on, even if the marker itself is
    /// deleted. And up to OpenIO 7, it crashes if there is no such entry. So the marker is the
    /// first entry of the reserve: the run has not touched these entries, and clients are unlikely
    /// to delete them all.
    async fn fill(&mut self, handle: &Handle) -> Result<(), Hindrance> {
        while self.reserve.is_some_and(|reserve| self.entries.len() <= reserve) {
            let request = self.index.fetch(self.entries.front().map(|(url, _)| url.as_str()));
            let Some(Answer::Records { mut entries, truncated }) =
                index::ask(handle, &self.index, request).await?
            else {
                return Err(index::lost(handle, &self.index));
            };
            let reserve = (entries.len() / 4).max(2);
            entries.retain(|url, _| self.entries.back().is_none_or(|(last, _)| url > last));
            // If clients have added a whole page within the reserve, a later marker gets past it.
            self.reserve = match self.entries.len() {
                _ if !truncated => None,
                _ if !entries.is_empty() => Some(reserve),
                at_hand => (at_hand > 1).then_some(at_hand / 2),
            };
            self.entries.extend(entries);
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
            let mut cursor = Cursor::new(index.clone());
            match cursor.fill(handle).await {
                Ok(()) => cursors.push(cursor),
                Err(failure) => _ = unread.insert(index.rdir.clone(), failure.to_string()),
            }
        }
        (Self(cursors), unread)
    }

    /// The same listing from its start.
    pub(super) fn restarted(self) -> Self {
        Self(self.0.into_iter().map(|cursor| Cursor::new(cursor.index)).collect())
    }

    /// Goes on without a replica that fails, unless no other replica is left.
    async fn fill(&mut self, handle: &Handle) -> Result<(), Hindrance> {
        for place in (0..self.0.len()).rev() {
            let mut retry = Retry::new(handle);
            while let Err(failure) = self.0[place].fill(handle).await {
                if retry.again(handle).await {
                    continue;
                }
                if self.0.len() == 1 {
                    return Err(failure);
                }
                index::skip(handle, &self.0.remove(place).index.service, &failure);
                break;
            }
        }
        Ok(())
    }

    pub(super) async fn next(&mut self, handle: &Handle) -> Result<Option<Container>, Hindrance> {
        let filled = self.fill(handle).await;
        handle.end_wait();
        filled?;
        let first = self.0.iter().filter_map(|cursor| cursor.entries.front()).min().cloned();
        Ok(first.map(|(url, id)| {
            for cursor in &mut self.0 {
                cursor.entries.pop_front_if(|(other, _)| *other == url);
            }
            Container::listed(url, &id)
        }))
    }
}
