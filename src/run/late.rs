//! The requests that have had no clear answer, and may still take effect.

use std::collections::BTreeMap;
use std::time::Duration;

use super::database::{Effect, Late};
use crate::cluster::Base;

/// The time after which a request has ended, unless its proxy or its service hangs. A proxy gives up
/// after 60 s, and a link then takes a few more. No option changes this time.
pub(super) const LATE_TIME: Duration = Duration::from_secs(65);

/// The time after which a proxy gives up waiting for a meta0, and sends a link to the next one too.
pub(super) const RESEND_TIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct LateRequests {
    by_base: BTreeMap<Base, Vec<Entry>>,
    /// The services that have been silent: `None` while they are, and then the time of their return.
    returns: BTreeMap<String, Option<Duration>>,
    /// The time at which the mapping was last read.
    listed: Duration,
    /// The time at which all proxies had answered, so that none holds a request of an earlier run.
    pub(super) start: Duration,
    /// Whether the run continues an earlier one, whose last link may still arrive.
    pub(super) has_predecessor: bool,
}

struct Entry {
    late: Late,
    /// The proxy that got it, until this proxy answers again.
    proxy: Option<usize>,
    since: Duration,
    lasts: Duration,
}

impl LateRequests {
    /// Records a request that an earlier run may have sent.
    pub(super) fn add_earlier(&mut self, base: Base, effect: Effect) {
        self.add(base, Late { request: "a request of an earlier run", effect }, None, self.start);
    }

    /// Records a request that has failed at this time.
    pub(super) fn add(&mut self, base: Base, late: Late, proxy: Option<usize>, since: Duration) {
        self.insert(base, Entry { late, proxy, since, lasts: LATE_TIME });
    }

    /// Whether a link of any base may still arrive.
    pub(super) fn has_link(&self, now: Duration) -> bool {
        let is_link =
            |it: &Entry| it.lasts == LATE_TIME && !matches!(it.late.effect, Effect::File(_));
        self.has_predecessor && now < self.start.saturating_add(LATE_TIME)
            || self.by_base.values().flatten().any(|it| is_link(it) && self.is_open(it))
    }

    /// Records that a late link may have read the old row of a base. It writes all rows back.
    pub(super) fn add_overlap(&mut self, base: Base, late: Late, since: Duration) {
        self.insert(base, Entry { late, proxy: None, since, lasts: RESEND_TIME });
    }

    fn insert(&mut self, base: Base, new: Entry) {
        let entries = self.by_base.entry(base).or_default();
        let is_same =
            |it: &&mut Entry| (&it.late, it.proxy, it.lasts) == (&new.late, new.proxy, new.lasts);
        match entries.iter_mut().find(is_same) {
            Some(entry) => entry.since = entry.since.max(new.since),
            None => entries.push(new),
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
        Some(since.saturating_add(entry.lasts))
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

    /// Whether no copy can be on its way to a service. `is_earlier` says whether an earlier run may
    /// have sent one.
    pub(super) fn is_quiet(&self, service: &str, is_earlier: bool) -> bool {
        let late = Late { request: "", effect: Effect::File(service.to_owned()) };
        let earlier = Entry { late, proxy: None, since: self.start, lasts: LATE_TIME };
        let own =
            self.by_base.values().flatten().filter(|it| it.late.effect == earlier.late.effect);
        !own.chain(is_earlier.then_some(&earlier)).any(|entry| self.is_open(entry))
    }

    /// A proxy that may still hold a request.
    pub(super) fn silent_proxy(&self) -> Option<usize> {
        self.by_base.values().flatten().find_map(|entry| entry.proxy)
    }
}
