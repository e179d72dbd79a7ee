//! Lists an index while its entries are being deleted.

use std::collections::{BTreeMap, VecDeque};

use super::container::Container;
use super::index;
use super::state::Handle;
use crate::proxy::{Answer, Index};
use crate::run::engine::Retry;
use crate::run::report::Hindrance;

/// The entries of some replicas of an index, merged. It holds about one page of each replica.
pub(super) struct Listing {
    cursors: Vec<Cursor>,
}

/// A listing after its first pages.
pub(super) struct Opened {
    pub(super) listing: Listing,
    /// The rdir services that have failed, each with the reason.
    pub(super) unread: BTreeMap<String, String>,
    /// The first of these reasons, if all replicas have failed.
    pub(super) failure: Option<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    url: String,
    id: String,
}

/// The position of a listing in one replica.
struct Cursor {
    index: Index,
    /// The entries at hand, ascending.
    entries: VecDeque<Entry>,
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
            let marker = self.entries.front().map(|entry| entry.url.as_str());
            let answer = index::ask(handle, &self.index, self.index.fetch(marker)).await?;
            let Some(Answer::Records { entries: page, truncated }) = answer else {
                return Err(index::lost(handle, &self.index));
            };
            let page_size = page.len();
            let added = self.append(page);
            self.reserve = if truncated { self.next_reserve(page_size, added) } else { None };
        }
        Ok(())
    }

    /// Appends the entries of a page that follow the entries at hand. Returns their number.
    fn append(&mut self, page: BTreeMap<String, String>) -> usize {
        let before = self.entries.len();
        for (url, id) in page {
            if self.entries.back().is_none_or(|last| url > last.url) {
                self.entries.push_back(Entry { url, id });
            }
        }
        self.entries.len() - before
    }

    /// The reserve after a truncated page. `added` is the number of new entries in that page.
    fn next_reserve(&self, page_size: usize, added: usize) -> Option<usize> {
        if added > 0 {
            return Some((page_size / 4).max(2));
        }
        // If clients have added a whole page within the reserve, a later marker gets past it.
        let at_hand = self.entries.len();
        if at_hand > 1 { Some(at_hand / 2) } else { None }
    }

    /// Like [`Self::fill`], but repeats a failing request for the patience of the run.
    async fn fill_patiently(&mut self, handle: &Handle) -> Result<(), Hindrance> {
        let mut retry = Retry::new(handle);
        while let Err(failure) = self.fill(handle).await {
            if !retry.again(handle).await {
                return Err(failure);
            }
        }
        Ok(())
    }
}

impl Listing {
    /// Reads the first pages, and leaves out the replicas that fail.
    pub(super) async fn open(handle: &Handle, replicas: &[Index]) -> Opened {
        let mut cursors = Vec::new();
        let mut unread = BTreeMap::new();
        for index in replicas {
            let mut cursor = Cursor::new(index.clone());
            if let Err(failure) = cursor.fill(handle).await {
                unread.insert(index.rdir.clone(), failure.to_string());
            } else {
                cursors.push(cursor);
            }
        }
        let have_all_failed = unread.len() == replicas.len();
        let failure = if have_all_failed { unread.values().next().cloned() } else { None };
        Opened { listing: Self { cursors }, unread, failure }
    }

    /// The same listing from its start.
    pub(super) fn restarted(self) -> Self {
        let cursors = self.cursors.into_iter().map(|cursor| Cursor::new(cursor.index)).collect();
        Self { cursors }
    }

    /// Goes on without a replica that fails, unless no other replica is left.
    async fn fill(&mut self, handle: &Handle) -> Result<(), Hindrance> {
        for place in (0..self.cursors.len()).rev() {
            if let Err(failure) = self.cursors[place].fill_patiently(handle).await {
                if self.cursors.len() == 1 {
                    return Err(failure);
                }
                let failed = self.cursors.remove(place);
                index::skip(handle, &failed.index.service, &failure);
            }
        }
        Ok(())
    }

    pub(super) async fn next(&mut self, handle: &Handle) -> Result<Option<Container>, Hindrance> {
        let filled = self.fill(handle).await;
        handle.end_wait();
        filled?;
        let fronts = self.cursors.iter().filter_map(|cursor| cursor.entries.front());
        let Some(first) = fronts.min().cloned() else { return Ok(None) };
        for cursor in &mut self.cursors {
            if cursor.entries.front().is_some_and(|entry| entry.url == first.url) {
                cursor.entries.pop_front();
            }
        }
        Ok(Some(Container::listed(first.url, &first.id)))
    }
}
