//! The requests that have had no clear answer, and may still take effect.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::plan::course::Peers;
use crate::proxy::DatabaseId;
use crate::run::database::{Effect, Late};
use crate::run::times::{LATE_TIME, LINK_TIME, RESEND_TIME};

/// The name of a request that an earlier run may have sent.
const FROM_BEFORE: &str = "any request from before the start";

/// How many times longer than another a link can take. They take 1 to 3.5 s, whatever their size.
const LINK_SPREAD: u32 = 4;

#[derive(Default)]
pub(in crate::run) struct LateRequests {
    by_database: BTreeMap<DatabaseId, Vec<Entry>>,
    /// The links of all bases, since each writes all rows back.
    links: Vec<Wait>,
    /// The proxies that may hold one of the requests.
    silent_proxies: BTreeSet<usize>,
    /// The services that have been silent.
    silences: BTreeMap<String, Silence>,
    /// The time at which all proxies had answered, so that none holds a request of an earlier run.
    pub(in crate::run) start: Duration,
    /// The time at which the mapping was last read.
    listed: Duration,
    /// The first end of a request after that time.
    due: Option<Duration>,
    /// The time at which the row of each container was last read.
    read: BTreeMap<DatabaseId, Duration>,
}

/// A late request about one database.
#[derive(PartialEq, Eq)]
struct Entry {
    late: Late,
    wait: Wait,
}

/// The latest time in which a service did not answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Silence {
    Lasting,
    EndedAt(Duration),
}

/// How long a request can take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Wait {
    /// The proxy that got it, until this proxy answers again.
    proxy: Option<usize>,
    since: Duration,
    lasts: Duration,
}

impl Wait {
    /// For a request that has failed at this time. `proxy` is its proxy, if that has not answered.
    pub(super) const fn after_failure(proxy: Option<usize>, since: Duration) -> Self {
        Self { proxy, since, lasts: LATE_TIME }
    }

    /// `None` while the proxy is silent.
    const fn end(self) -> Option<Duration> {
        if self.proxy.is_some() {
            return None;
        }
        Some(self.since.saturating_add(self.lasts))
    }
}

const fn link_of(row: Peers) -> Late {
    Late { request: "admin/meta0_force", effect: Effect::Peers(row) }
}

impl LateRequests {
    pub(super) fn add(&mut self, id: DatabaseId, late: Late, wait: Wait) {
        let entry = Entry { late, wait };
        let read = self.read.get(&id).copied().unwrap_or(self.listed);
        let is_known = self.entries(id).any(|other| *other == entry);
        if is_known || !self.is_open(&entry, read) {
            return;
        }
        self.silent_proxies.extend(wait.proxy);
        if let Some(end) = self.end(&entry) {
            self.due = Some(self.due.map_or(end, |due| due.min(end)));
        }
        self.by_database.entry(id).or_default().push(entry);
    }

    /// Records a request that an earlier run may have sent.
    pub(in crate::run) fn add_earlier(&mut self, id: DatabaseId, effect: Effect) {
        self.add_earlier_link();
        self.add_foreign(id, effect, self.start);
    }

    /// Records a request that another run may have sent until this time.
    pub(in crate::run) fn add_foreign(&mut self, id: DatabaseId, effect: Effect, until: Duration) {
        // A first run waits too, since it can't always tell whether it is the first.
        let late = Late { request: FROM_BEFORE, effect };
        self.add(id, late, Wait::after_failure(None, until));
    }

    /// Records that a late link may have read the old row of a base by now, and will write it back.
    pub(in crate::run) fn add_overlap(&mut self, id: DatabaseId, row: Peers, now: Duration) {
        self.add(id, link_of(row), Wait { proxy: None, since: now, lasts: RESEND_TIME });
    }

    /// Like [`Self::add_overlap`], for a link of an earlier run that has left no sign: it had no rows,
    /// or only unused bases. `took` is the time of the link that has replaced the row.
    pub(in crate::run) fn add_unseen_overlap(
        &mut self,
        id: DatabaseId,
        row: Peers,
        now: Duration,
        took: Duration,
    ) {
        if now.saturating_sub(took) < self.start.saturating_add(LATE_TIME) {
            let lasts = took.saturating_mul(LINK_SPREAD).min(LINK_TIME);
            let late = Late { request: FROM_BEFORE, effect: Effect::Peers(row) };
            self.add(id, late, Wait { proxy: None, since: now, lasts });
        }
    }

    /// Makes a base wait for the late links of all bases, also those of an earlier run. Each can write
    /// this row back.
    pub(in crate::run) fn await_links(&mut self, id: DatabaseId, row: &Peers) {
        self.add_earlier_link();
        for wait in self.links.clone() {
            self.add(id, link_of(row.clone()), wait);
        }
    }

    pub(in crate::run) fn add_earlier_link(&mut self) {
        self.add_link(Wait::after_failure(None, self.start));
    }

    pub(super) fn add_link(&mut self, wait: Wait) {
        if !self.links.contains(&wait) {
            self.silent_proxies.extend(wait.proxy);
            self.links.push(wait);
        }
    }

    /// The name of some request that a database still has to wait for.
    pub(super) fn any_open(&self) -> Option<&'static str> {
        self.by_database.keys().find_map(|id| Some(self.of(*id).first()?.request))
    }

    /// Whether a link of any base may still arrive.
    pub(in crate::run) fn has_link(&self, now: Duration) -> bool {
        self.links.iter().any(|wait| wait.end().is_none_or(|end| now < end))
    }

    /// A proxy that hangs keeps requests in its socket, so the wait for these requests begins when
    /// the proxy answers.
    pub(in crate::run) fn heard_proxy(&mut self, proxy: usize, now: Duration) {
        let was_silent = self.silent_proxies.remove(&proxy);
        if !was_silent {
            return;
        }
        let of_databases = self.by_database.values_mut().flatten().map(|entry| &mut entry.wait);
        for wait in of_databases.chain(&mut self.links) {
            if wait.proxy == Some(proxy) {
                wait.proxy = None;
                wait.since = now;
            }
        }
        self.find_due();
    }

    /// Records that a service doesn't answer. A service that hangs keeps the requests about its file
    /// in its socket.
    pub(super) fn note_silence(&mut self, service: &str) {
        self.silences.insert(service.to_owned(), Silence::Lasting);
    }

    /// Records that a service answers. If it was silent, the wait for the requests about its file
    /// begins.
    pub(super) fn note_answer(&mut self, service: &str, now: Duration) {
        if let Some(silence) = self.silences.get_mut(service)
            && *silence == Silence::Lasting
        {
            *silence = Silence::EndedAt(now);
            self.find_due();
        }
    }

    /// The time at which a request has ended. `None` while its proxy or its service is silent.
    fn end(&self, entry: &Entry) -> Option<Duration> {
        let silence = match &entry.late.effect {
            Effect::File(service) => self.silences.get(service).copied(),
            Effect::Peers(_) | Effect::Property | Effect::Unknown => None,
        };
        let since = match silence {
            None => entry.wait.since,
            Some(Silence::EndedAt(time)) => entry.wait.since.max(time),
            Some(Silence::Lasting) => return None,
        };
        Wait { since, ..entry.wait }.end()
    }

    /// A request counts until the row has been `read` after its end.
    fn is_open(&self, entry: &Entry, read: Duration) -> bool {
        self.end(entry).is_none_or(|end| end > read)
    }

    /// Records that the row of a container was read.
    pub(in crate::run) fn note_row(&mut self, id: DatabaseId, asked: Duration) {
        self.read.insert(id, asked);
        let mut entries = self.by_database.remove(&id).unwrap_or_default();
        entries.retain(|entry| self.is_open(entry, asked));
        if !entries.is_empty() {
            self.by_database.insert(id, entries);
        }
    }

    /// Forgets a finished container. Its open requests stay, since a list can name it again.
    pub(in crate::run) fn forget_row(&mut self, id: DatabaseId) {
        self.read.remove(&id);
    }

    /// Records that the mapping was read, and forgets the requests that had ended by then.
    pub(in crate::run) fn note_list(&mut self, asked: Duration) {
        self.listed = asked;
        let mut by_database = std::mem::take(&mut self.by_database);
        by_database.retain(|_, entries| {
            entries.retain(|entry| self.is_open(entry, asked));
            !entries.is_empty()
        });
        self.by_database = by_database;
        self.find_due();
    }

    fn find_due(&mut self) {
        self.due = self.by_database.values().flatten().filter_map(|entry| self.end(entry)).min();
    }

    /// Whether a request has ended since the mapping was read.
    pub(in crate::run) fn is_list_due(&self, now: Duration) -> bool {
        self.due.is_some_and(|due| due <= now)
    }

    fn entries(&self, id: DatabaseId) -> impl Iterator<Item = &Entry> {
        self.by_database.get(&id).into_iter().flatten()
    }

    /// The requests about a database that may still take effect.
    pub(in crate::run) fn of(&self, id: DatabaseId) -> Vec<Late> {
        self.entries(id).map(|entry| entry.late.clone()).collect()
    }

    /// The time at which the last late request expires, among the requests that can expire. A base
    /// also waits for the main task to read the mapping, whereas the job of a container reads its
    /// row itself.
    pub(in crate::run) fn last_end(&self, id: DatabaseId, now: Duration) -> Option<Duration> {
        let end = self.entries(id).filter_map(|entry| self.end(entry)).max()?;
        let waits_for_mapping = matches!(id, DatabaseId::Base(_));
        if now < end || waits_for_mapping { Some(end) } else { None }
    }

    /// The time from which no copy of an earlier run can reach a service. `None` while it is silent.
    pub(in crate::run) fn earlier_copy_end(&self, service: &str) -> Option<Duration> {
        let late = Late { request: "", effect: Effect::File(service.to_owned()) };
        self.end(&Entry { late, wait: Wait::after_failure(None, self.start) })
    }

    /// Whether a recorded copy can be on its way to a service.
    pub(in crate::run) fn has_copy(&self, service: &str) -> bool {
        let effect = Effect::File(service.to_owned());
        self.by_database.values().flatten().any(|entry| entry.late.effect == effect)
    }

    /// A proxy that may still hold a request.
    pub(in crate::run) fn silent_proxy(&self) -> Option<usize> {
        self.silent_proxies.first().copied()
    }
}
