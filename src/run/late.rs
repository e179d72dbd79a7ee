//! The requests that have had no clear answer, and may still take effect.

use std::collections::BTreeMap;
use std::time::Duration;

use super::database::{Effect, Late};
use crate::cluster::Base;

/// The time after which a request has ended, unless its proxy or its service hangs. A proxy gives up
/// after 60 s, and a link then takes a few more. No option changes this time.
pub(super) const LATE_TIME: Duration = Duration::from_secs(65);

#[derive(Default)]
pub(super) struct LateRequests {
    by_base: BTreeMap<Base, Vec<Entry>>,
    /// The services that have been silent: `None` while they are, and then the time of their return.
    returns: BTreeMap<String, Option<Duration>>,
    /// The time at which the mapping was last read.
    listed: Duration,
}

struct Entry {
    late: Late,
    /// The proxy that got it, until this proxy answers again.
    proxy: Option<usize>,
    since: Duration,
}

impl LateRequests {
    /// Records a request that has failed at this time. One of an earlier run has no proxy, and the
    /// time 0.
    pub(super) fn add(&mut self, base: Base, late: Late, proxy: Option<usize>, since: Duration) {
        let entries = self.by_base.entry(base).or_default();
        match entries.iter_mut().find(|it| it.late == late && it.proxy == proxy) {
            Some(entry) => entry.since = entry.since.max(since),
            None => entries.push(Entry { late, proxy, since }),
        }
    }

    /// A proxy that hangs keeps requests in its socket, so their time begins when it answers.
    pub(super) fn heard_proxy(&mut self, proxy: usize, now: Duration) {
        for entry in self.by_base.values_mut().flatten().filter(|it| it.proxy == Some(proxy)) {
            (entry.proxy, entry.since) = (None, now);
        }
    }

    /// The same holds for a service, and the requests about its file.
    pub(super) fn heard_service(&mut self, service: &str, has_answered: bool, now: Duration) {
        if !has_answered {
            self.returns.insert(service.to_owned(), None);
        } else if let Some(time) = self.returns.get_mut(service) {
            time.get_or_insert(now);
        }
    }

    /// The time at which a request has ended. `None` while its proxy or its service is silent.
    fn end(&self, entry: &Entry) -> Option<Duration> {
        let returned = match &entry.late.effect {
            Effect::File(service) => *self.returns.get(service).unwrap_or(&Some(Duration::ZERO)),
            Effect::Peers(_) | Effect::Unknown => Some(Duration::ZERO),
        };
        let since = entry.since.max(returned.filter(|_| entry.proxy.is_none())?);
        Some(since.saturating_add(LATE_TIME))
    }

    /// A request counts until the mapping has been read after its end.
    fn is_open(&self, entry: &Entry) -> bool {
        self.end(entry).is_none_or(|end| end > self.listed)
    }

    pub(super) fn note_list(&mut self, asked: Duration) {
        self.listed = asked;
        let mut by_base = std::mem::take(&mut self.by_base);
        by_base.retain(|_, entries| {
            entries.retain(|entry| self.is_open(entry));
            !entries.is_empty()
        });
        self.by_base = by_base;
    }

    fn entries(&self, base: Base) -> impl Iterator<Item = &Entry> {
        self.by_base.get(&base).into_iter().flatten().filter(|entry| self.is_open(entry))
    }

    /// The requests about a base that may still take effect.
    pub(super) fn of(&self, base: Base) -> Vec<Late> {
        self.entries(base).map(|entry| entry.late.clone()).collect()
    }

    /// Whether one of these requests will end by itself.
    pub(super) fn is_ending(&self, base: Base) -> bool {
        self.entries(base).any(|entry| self.end(entry).is_some())
    }

    /// Whether a request has ended since the mapping was read.
    pub(super) fn is_list_due(&self, now: Duration) -> bool {
        let mut ends = self.by_base.values().flatten().filter_map(|entry| self.end(entry));
        ends.any(|end| self.listed < end && end <= now)
    }

    /// A proxy that may still hold a request.
    pub(super) fn silent_proxy(&self) -> Option<usize> {
        self.by_base.values().flatten().find_map(|entry| entry.proxy)
    }
}
