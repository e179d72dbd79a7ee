//! Links, and what services and proxies remember of the mapping.

use std::fmt::Write;
use std::time::Duration;

use super::database::Remembered;
use super::history::{Fact, Origin};
use super::message::Reply;
use super::set::{Id, Set};
use super::{Namespace, RELOAD, Work};

/// The time after which a proxy sends a link to the next meta0.
const RESEND: Duration = Duration::from_secs(10);

/// The longest time between the sending of a link and its last arrival.
const LATEST: Duration = Duration::from_secs(57);

/// A `meta0_force` under way.
#[derive(Debug, Clone)]
pub(super) struct Link {
    /// The rows that it writes, by the index of their base.
    rows: Vec<(usize, Set)>,
    /// The rows that it has read before another link changed them, and writes back.
    undone: Vec<(usize, Set)>,
    /// When meta0 reads the mapping for it.
    begins_at: Duration,
    origin: Origin,
}

/// The prefix of a base that a request is about. A proxy remembers the peers of each prefix.
#[derive(Debug, Clone, Copy)]
pub(super) enum Prefix {
    First,
    OfClients,
}

impl Namespace {
    /// The body of `meta0_list`.
    pub(super) fn list(&mut self) -> String {
        if self.is_list_unreadable() {
            return "{}".to_owned();
        }
        let links = self.listed_links();
        let (siblings, is_swapped) = (self.digits.siblings(), self.settings.release.swaps_keys());
        let listed = if self.settings.lists_all_prefixes || is_swapped { siblings } else { 1 };
        let mut text = String::with_capacity(32 * listed * self.databases.len());
        let (mut row, mut services) = (Set::EMPTY, String::new());
        text.push('{');
        for base in 0..self.databases.len() {
            let listed_row = self.row_after(base, links);
            if listed_row.is_empty() {
                continue;
            }
            if listed_row != row {
                row = listed_row;
                services.clear();
                self.write_list(&mut services, row);
            }
            for prefix in base * siblings..base * siblings + listed {
                let shifts = if is_swapped { [4, 0, 12, 8] } else { [12, 8, 4, 0] };
                text.push_str(if text.len() == 1 { "\"" } else { ",\"" });
                text.extend(shifts.map(|by| char::from(b"0123456789ABCDEF"[prefix >> by & 15])));
                text.push_str("\":");
                text.push_str(&services);
            }
        }
        text + "}"
    }

    /// Writes the addresses of some services as a JSON array.
    pub(super) fn write_list(&self, text: &mut String, services: Set) {
        text.push('[');
        for (place, service) in services.iter().enumerate() {
            let comma = if place == 0 { "" } else { "," };
            write!(text, "{comma}\"{}\"", self.address(service)).unwrap();
        }
        text.push(']');
    }

    /// Begins a `meta0_force`.
    pub(super) fn start_link(&mut self, body: &str) -> Reply {
        if body.bytes().fold(false, |any, byte| any | byte.is_ascii_control()) {
            return Reply::error(400, 400, "Body contains non printable characters");
        }
        let Some(rows) = self.read_rows(body) else {
            return Reply::error(400, 400, "Invalid JSON");
        };
        self.start_link_of(rows)
    }

    /// Begins a link of some rows, by the index of their base.
    pub(super) fn start_link_of(&mut self, rows: Vec<(usize, Set)>) -> Reply {
        let late = self.serving.late;
        if late.is_none() {
            for &(base, new) in &rows {
                self.record_link(base, new);
            }
        }
        let link = Link {
            rows,
            undone: Vec::new(),
            begins_at: self.now,
            origin: late.map_or_else(|| self.origin(), |late| late.origin),
        };
        let least = self.settings.link_time * 2 / 7;
        let takes = least + self.dice.time_up_to(self.settings.link_time.saturating_sub(least));
        if late.is_none()
            && (std::mem::take(&mut self.delays_a_link)
                || self.dice.chance(self.settings.faults.late_links))
        {
            return self.start_late_link(&link, takes);
        }
        Reply::no_content().after_job(takes, self.start_job(takes, Work::Link(link)))
    }

    /// The proxy sends a link to one meta0 after another, and each applies it at its own time.
    fn start_late_link(&mut self, link: &Link, takes: Duration) -> Reply {
        let answered = RESEND + self.dice.time_up_to(2 * RESEND);
        let start = |namespace: &mut Self, ends: Duration| {
            let begins_at = namespace.now + ends.saturating_sub(takes);
            namespace.start_job(ends, Work::Link(Link { begins_at, ..link.clone() }))
        };
        for _ in 0..=self.dice.below(2) {
            let ends = takes + self.dice.time_up_to(LATEST.saturating_sub(takes));
            start(self, ends);
        }
        if self.dice.chance(50) {
            Reply::no_content().after_job(answered, start(self, answered))
        } else {
            self.network_error(7, "Read timeout").after(answered)
        }
    }

    /// Reads the first and the last prefix of each base.
    ///
    /// Panics unless the keys ascend and cover whole bases: the model has one row for each base.
    fn read_rows(&mut self, body: &str) -> Option<Vec<(usize, Set)>> {
        let siblings = self.digits.siblings();
        let keys = if self.settings.has_short_links { 1 } else { siblings };
        let mut rest = body.strip_prefix('{')?.strip_suffix('}')?.trim_start();
        let mut rows = Vec::new();
        while !rest.is_empty() {
            let prefix = usize::from_str_radix(rest.get(1..5)?, 16).ok()?;
            let (open, close) = (rest.find('[')?, rest.find(']')?);
            let length = rest[close..].find('"').map_or(rest.len(), |gap| close + gap);
            let last = rest.get(length * (keys - 1)..).unwrap_or_default();
            let last_prefix = last.get(1..5).and_then(|key| usize::from_str_radix(key, 16).ok());
            let is_whole = prefix % siblings == 0
                && last_prefix == Some(prefix + keys - 1)
                && last.get(5..=close) == rest.get(5..=close);
            assert!(is_whole, "a link splits the base of {prefix:04X}");
            let row = self.set(rest[open..close].split('"').skip(1).step_by(2));
            // An empty array keeps the row.
            rows.extend((!row.is_empty()).then_some((prefix / siblings, row)));
            rest = last.get(length..).unwrap_or_default();
        }
        Some(rows)
    }

    pub(super) fn end_link(&mut self, link: &Link) -> Result<(), Reply> {
        let is_linked = |base| link.rows.iter().any(|(other, _)| *other == base);
        let mut bases = self.databases.iter().enumerate();
        if !self.settings.has_containers
            && bases.any(|(base, database)| database.row.is_empty() && !is_linked(base))
        {
            return Err(Reply::error(503, 503, "Missing prefixes"));
        }
        let mut replaced = Vec::new();
        for &(base, new) in &link.rows {
            // A link that arrives again, or after a later one, only makes the row fall back.
            if self.databases[base].linked_by < link.origin.number {
                self.databases[base].linked_by = link.origin.number;
                self.record_fork(base, new, link.origin);
            }
        }
        for &(base, new) in link.rows.iter().chain(&link.undone) {
            let old = std::mem::replace(&mut self.databases[base].row, new);
            replaced.extend((old != new).then_some((base, old)));
        }
        self.meta0s.commit(replaced.clone());
        for (base, old) in replaced {
            self.change_row(base, old);
        }
        Ok(())
    }

    fn change_row(&mut self, base: usize, old: Set) {
        // A link under way has read the old row, and will write it back.
        for job in &mut self.jobs {
            if let Work::Link(Link { rows, undone, begins_at, .. }) = &mut job.work
                && *begins_at <= self.now
                && !old.is_empty()
                && !self.settings.has_containers
                && rows.iter().chain(&*undone).all(|(other, _)| *other != base)
            {
                undone.push((base, old));
            }
        }
        // A meta2 service has no list of its containers to load.
        if self.settings.has_containers {
            self.databases[base].loaded = (0..Set::CAPACITY).collect();
        } else if let Err(place) = self.linked.binary_search(&base) {
            self.linked.insert(place, base);
        }
        let database = &mut self.databases[base];
        database.left_without_file = database.left_without_file - (database.row - old);
        let (new, acknowledged) = (database.row, database.acknowledged.clone());
        self.record(base, Fact::Row { old, new, acknowledged });
        self.settle(base);
        note!(self, "link arrives: {}", self.describe(self.base(base)));
    }

    /// A service loads its prefixes. Returns the bases that it has lost.
    pub(super) fn load(&mut self, service: Id) -> Vec<usize> {
        if self.defects.without_proxy.has(service) {
            return Vec::new();
        }
        let (mut lost, links) = (Vec::new(), self.ask_meta0());
        for &base in &self.linked {
            let row = self.row_after(base, links);
            let database = &mut self.databases[base];
            if row.has(service) {
                database.loaded.insert(service);
            } else if database.loaded.has(service) {
                database.loaded.remove(service);
                lost.push(base);
            }
        }
        lost
    }

    /// A service loads its prefixes, as it does when it receives a base. It stays in all elections, and
    /// its next periodic load sees no lost base.
    pub(crate) fn load_prefixes(&mut self, service: Id) {
        self.load(service);
    }

    /// The periodic load. Only this one makes a service leave the elections of lost bases.
    pub(super) fn reload(&mut self, service: Id) {
        self.hosts[service].reloads_at = self.now + RELOAD;
        for base in self.load(service) {
            self.leave(base, service);
            self.settle(base);
            note!(self, "{} reloads: {}", self.address(service), self.describe(self.base(base)));
        }
    }

    /// A service that has had to correct its peers with meta0 reloads within a second.
    pub(super) fn reload_soon(&mut self, service: Id) {
        let soon = self.now + Duration::from_millis(1) + self.dice.time_up_to(RELOAD / 61);
        let reloads_at = &mut self.hosts[service].reloads_at;
        *reloads_at = soon.min(*reloads_at);
    }

    fn remembered(&mut self, proxy: usize, base: usize, prefix: Prefix) -> &mut Remembered {
        let is_one = self.digits.siblings() == 1 || self.settings.has_containers;
        let place = if is_one { 0 } else { prefix as usize };
        &mut self.databases[base].remembered[proxy][place]
    }

    /// The services that a proxy asks about a prefix, in their order.
    pub(super) fn locate(&mut self, proxy: usize, base: usize, prefix: Prefix) -> Vec<Id> {
        let (flushes, row) = (self.flushes[proxy], self.told_row(base));
        let remembered = self.remembered(proxy, base, prefix);
        if remembered.flushes != flushes || remembered.peers.is_empty() {
            *remembered = Remembered { flushes, peers: row };
        }
        let mut peers: Vec<_> = remembered.peers.iter().collect();
        let first = self.dice.below(peers.len());
        peers.rotate_left(first);
        peers
    }

    /// A proxy forgets the peers of a prefix.
    pub(super) fn decache(&mut self, proxy: usize, base: usize, prefix: Prefix) {
        self.remembered(proxy, base, prefix).peers = Set::EMPTY;
    }

    /// Whether the conscience says that a service is up.
    pub(super) fn seems_up(&self, service: Id) -> bool {
        self.up.has(service) == (self.hosts[service].known_at <= self.now)
    }
}
