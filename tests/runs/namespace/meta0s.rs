//! The three meta0 services. A link commits on their master, which pushes it to the others.
//!
//! The rows of the master are the real ones. At most one service hangs or is stale at a time, so a
//! link that has committed is never lost.

use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;
use serde_json::Value;

use super::Namespace;
use super::message::{Reply, Request};
use super::set::Set;
use super::settings::Release;

pub(super) const META0S: [&str; 3] = ["m0:1", "m1:1", "m2:1"];

/// The time that a proxy waits for a meta0 that hangs.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Default)]
pub(super) struct Meta0s {
    /// The number of links in the mapping of the last meta0 that was stale when it thawed.
    thawed_with: Option<usize>,
    master: usize,
    /// The service that the conscience doesn't list.
    deregistered: Option<usize>,
    services: [Meta0; META0S.len()],
    /// For each link that has committed, the rows that it replaced.
    links: Vec<Vec<(usize, Set)>>,
    /// While `meta0_list` is replayed, the number of links that it shows.
    replayed: Option<usize>,
    /// Whether the namespace began without a mapping.
    pub(super) was_new: bool,
    /// The service that can't read its table.
    damaged: Option<usize>,
    /// The system properties. They are replicated as any write.
    pub(super) properties: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Meta0 {
    /// The number of links that its mapping has.
    links: usize,
    hangs: bool,
    misses_a_push: bool,
    has_left: bool,
}

impl Meta0s {
    /// The master commits a link, which has replaced these rows.
    pub(super) fn commit(&mut self, replaced: Vec<(usize, Set)>) {
        self.links.push(replaced);
        self.replayed = None;
        for service in &mut self.services {
            if !service.hangs && !std::mem::take(&mut service.misses_a_push) {
                (service.links, service.has_left) = (self.links.len(), false);
            }
        }
    }

    /// The row of a base after a number of links, if it has changed since.
    fn former_row(&self, base: usize, links: usize) -> Option<Set> {
        self.links[links..].iter().flatten().find(|(other, _)| *other == base).map(|(_, row)| *row)
    }

    fn is_troubled(&self, service: usize) -> bool {
        let Meta0 { links, hangs, misses_a_push, .. } = self.services[service];
        hangs || misses_a_push || links < self.links.len()
    }

    /// The service that gets the next trouble: one that is in trouble, or else the wanted one.
    fn victim(&mut self, wanted: usize) -> &mut Meta0 {
        let troubled = (0..META0S.len()).find(|service| self.is_troubled(*service));
        let victim = troubled.unwrap_or(wanted % META0S.len());
        if victim == self.master {
            self.master = (victim + 1) % META0S.len();
        }
        &mut self.services[victim]
    }

    /// A service fetches the mapping only when it joins its election anew.
    fn join(&mut self, service: usize) {
        if std::mem::take(&mut self.services[service].has_left) {
            self.services[service].links = self.links.len();
        }
    }
}

impl Namespace {
    /// A meta0 answers nothing and gets no link, until [`Self::thaw_meta0`].
    pub(crate) fn freeze_meta0(&mut self, service: usize) {
        self.meta0s.victim(service).hangs = true;
    }

    /// The meta0 that hangs continues with the mapping that it had.
    pub(crate) fn thaw_meta0(&mut self) {
        let Meta0s { services, links, thawed_with, .. } = &mut self.meta0s;
        for service in services {
            if std::mem::take(&mut service.hangs) && service.links < links.len() {
                *thawed_with = Some(service.links);
            }
        }
    }

    /// A meta0 can't read its table any more. It keeps its version.
    #[cfg(feature = "cli")]
    pub(crate) fn damage_meta0(&mut self, service: usize) {
        self.meta0s.damaged = Some(service);
    }

    /// Whether `meta0_list` is empty, since the first meta0 that the proxy reaches is damaged.
    pub(super) fn is_list_unreadable(&self) -> bool {
        let Meta0s { services, deregistered, damaged, .. } = &self.meta0s;
        let is_reached =
            |service: &usize| Some(*service) != *deregistered && !services[*service].hangs;
        damaged.is_some() && (0..META0S.len()).find(is_reached) == *damaged
    }

    pub(crate) fn deregister_meta0(&mut self, service: usize) {
        self.meta0s.deregistered = Some(service);
    }

    /// A meta0 doesn't get the next link.
    pub(crate) fn drop_a_push(&mut self, service: usize) {
        self.meta0s.victim(service).misses_a_push = true;
    }

    /// Each meta0 restarts, and so is up to date.
    pub(crate) fn restart_meta0(&mut self) {
        self.meta0s.services.fill(Meta0 { links: self.meta0s.links.len(), ..Meta0::default() });
    }

    /// Until the next link, `meta0_list` lacks the last `links` links, whichever meta0 answers.
    pub(crate) fn replay_list(&mut self, links: usize) {
        self.meta0s.replayed = (links > 0).then(|| self.meta0s.links.len().saturating_sub(links));
    }

    pub(crate) fn is_list_replayed(&self) -> bool {
        self.meta0s.replayed.is_some()
    }

    /// No further link gets lost on its way to a meta0, and no list is replayed. A stale meta0 stays
    /// stale.
    pub(crate) fn calm_meta0(&mut self) {
        self.thaw_meta0();
        self.replay_list(0);
        self.meta0s.services.iter_mut().for_each(|service| service.misses_a_push = false);
    }

    /// Whether a meta0 that answers has another row of a base than the master.
    pub(crate) fn is_stale(&self, base: meta0::Base) -> bool {
        let mut answering = self.meta0s.services.iter().filter(|service| !service.hangs);
        answering.any(|service| self.row_after(base.index(), service.links) != self.row(base))
    }

    /// Asks any meta0. Returns the number of links that its mapping has.
    pub(super) fn ask_meta0(&mut self) -> usize {
        let Meta0s { services, links, .. } = &self.meta0s;
        let stale = services.iter().find(|service| !service.hangs && service.links < links.len());
        stale.filter(|_| self.dice.below(META0S.len()) == 0).map_or(links.len(), |it| it.links)
    }

    /// The number of links that the next `meta0_list` shows.
    pub(super) fn listed_links(&mut self) -> usize {
        self.meta0s.replayed.unwrap_or_else(|| self.ask_meta0())
    }

    pub(super) fn row_after(&self, base: usize, links: usize) -> Set {
        self.meta0s.former_row(base, links).unwrap_or(self.databases[base].row)
    }

    /// The row of a base, as any meta0 tells it.
    pub(super) fn told_row(&mut self, base: usize) -> Set {
        let links = self.ask_meta0();
        let row = self.row_after(base, links);
        if self.meta0s.thawed_with == Some(links) && row.distance(self.databases[base].row) > 1 {
            self.databases[base].stale_row = row;
        }
        row
    }

    /// The answer of the conscience.
    pub(super) fn list_meta0s(&self) -> Reply {
        let listed = (0..META0S.len()).filter(|it| Some(*it) != self.meta0s.deregistered);
        let entries = listed.map(|it| {
            let (address, service) = (META0S[it], self.meta0s.services[it]);
            let tags =
                format!(r#"{{"tag.loc":"{}.v0","tag.up":{}}}"#, &address[..2], !service.hangs);
            format!(r#"{{"addr":"{address}","score":100,"tags":{tags}}}"#)
        });
        Reply::new(200, format!("[{}]", entries.format(",")))
    }

    /// The answer to `forward/info`, if the address is that of a meta0.
    pub(super) fn meta0_info(&self, address: &str) -> Option<Reply> {
        let service = META0S.iter().position(|it| *it == address)?;
        Some(if self.meta0s.services[service].hangs {
            Reply::error(504, 7, "Timeout").after(Duration::from_secs(5))
        } else {
            Reply::new(200, r#"{"replication":"QUORUM"}"#.to_owned())
        })
    }

    /// The routes with `type=meta0`.
    pub(super) fn about_meta0(&mut self, request: Request<'_>) -> Reply {
        let named = match request.parameter("service_id") {
            Some(named) => named,
            None if self.settings.release == Release::Master || self.settings.has_containers => {
                META0S.join(",")
            }
            // Older proxies ask no service.
            None if request.route() == "admin/get_properties" => {
                return Reply::new(200, r#"{"properties":{},"system":{}}"#.to_owned());
            }
            None => return Reply::new(200, "{}".to_owned()),
        };
        let find = |name| META0S.iter().position(|address| *address == name);
        let Some(services) = named.split(',').map(find).collect::<Option<Vec<_>>>() else {
            return self.network_error(2, "[errno=111] Connection refused");
        };
        let is_read = request.route() == "admin/get_properties";
        if is_read
            && services.len() > 1
            && request.parameter("service_id").is_some()
            && self.settings.release == Release::Master
        {
            return Reply::error(400, 400, "Only one service can be requested");
        }
        if self.defects.is_meta0_masterless && (is_read || request.route() == "admin/status") {
            return Reply::failure(503).after(self.settings.election_timeout);
        }
        let hangs = |service: &usize| self.meta0s.services[*service].hangs;
        match request.route() {
            "admin/get_properties" => match services.iter().find(|service| !hangs(service)) {
                Some(service) => self.meta0_properties(*service, request),
                None => self.network_error(7, "Read timeout").after(TIMEOUT),
            },
            "admin/set_properties" => self.set_meta0_properties(services[0], request.body),
            route @ ("admin/has" | "admin/leave" | "admin/status") => {
                let takes = if services.iter().any(hangs) { TIMEOUT } else { Duration::ZERO };
                let answers = services.iter().map(|it| self.meta0_says(*it, route)).join(",");
                Reply::new(200, format!("{{{answers}}}")).after(takes)
            }
            _ => Reply::error(404, 404, "No handler found"),
        }
    }

    fn meta0_says(&mut self, service: usize, route: &str) -> String {
        let meta0s = &mut self.meta0s;
        let (status, message, body) = match route {
            _ if meta0s.services[service].hangs => (7, "Read timeout", ""),
            "admin/has" => (200, "OK", "/srv/meta0/NS.meta0"),
            "admin/leave" => {
                meta0s.services[service].has_left = true;
                (200, "OK", "")
            }
            _ => {
                meta0s.join(service);
                let master = meta0s.master;
                if service == master { (200, "OK", "") } else { (303, META0S[master], "") }
            }
        };
        let address = META0S[service];
        format!(
            r#""{address}":{{"status":{{"status":{status},"message":"{message}"}},"body":"{body}"}}"#
        )
    }

    /// A slave stores nothing, and its error gets lost.
    fn set_meta0_properties(&mut self, service: usize, body: &str) -> Reply {
        let body: Value = serde_json::from_str(body).unwrap();
        if service == self.meta0s.master {
            let system = body["system"].as_object().unwrap().iter();
            let properties = &mut self.meta0s.properties;
            properties.extend(system.map(|(key, it)| (key.clone(), it.as_str().unwrap().into())));
            properties.retain(|_, value| !value.is_empty());
        }
        Reply::new(200, "{}".to_owned())
    }

    fn meta0_properties(&mut self, service: usize, request: Request<'_>) -> Reply {
        if self.settings.release != Release::Master || request.parameter("local").is_none() {
            self.meta0s.join(service);
        }
        // A new table has the version 1, and each link adds 2.
        let links = self.meta0s.services[service].links + usize::from(!self.meta0s.was_new);
        let version = 1 + 2 * links;
        let more =
            self.meta0s.properties.iter().map(|(key, it)| format!("{key:?}:{it:?},")).join("");
        let body = format!(
            "{{\"properties\":{{}},\"system\":{{{more}\"sys.type\":\"meta0\",\
             \"version:main.admin\":\"{version}:0\",\"version:main.meta1\":\"{version}:0\",\
             \"version:main.meta1_ref\":\"{version}:0\",\"sys.peers\":\"{}\"}}}}",
            META0S.join(",")
        );
        Reply::new(200, body)
    }
}
