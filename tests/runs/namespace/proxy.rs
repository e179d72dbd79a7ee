//! The routes of a proxy.

use std::fmt::Write;
use std::time::Duration;

use itertools::Itertools;
use meta0::Base;
use serde_json::{Value, json};

use super::Namespace;
use super::damage::Check;
use super::directory::Prefix;
use super::election::Role;
use super::freeze::{Late, Sleeper};
use super::message::{Reply, Request, Status};
use super::set::{Id, Set};
use super::settings::Release;

const IO_ERRORS: &str = "IO errors reported: (30) Read-only file system";

/// The number of events that the log of an election has room for.
const LOG_LENGTH: usize = 32;

/// A request about one base.
pub(super) struct About<'a> {
    pub(super) request: Request<'a>,
    pub(super) base: usize,
    /// The services of the parameter `service_id`.
    pub(super) named: Option<Vec<Id>>,
}

/// What the namespace knows of the request that it serves.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Serving {
    /// Set if the request has waited in a socket, so that its caller is gone.
    pub(super) late: Option<Late>,
    /// The time that was spent on services that don't answer.
    pub(super) waited: Duration,
    /// The services that the request names, and that were not in the election.
    pub(super) summoned: Set,
}

/// The answer of one service: its status, a message, and a body in JSON or none.
pub(super) struct Said(Status, String, String);

impl Said {
    pub(super) fn status(status: Status, message: &str) -> Self {
        Self(status, message.to_owned(), String::new())
    }

    pub(super) fn done(body: String) -> Self {
        Self(200, "OK".to_owned(), body)
    }
}

impl Namespace {
    /// Sends a request, and lets the time pass until it is answered.
    pub(crate) fn request(&mut self, request: Request<'_>) -> Reply {
        let reply = self.send(request);
        self.pass(reply.takes);
        self.receive(reply)
    }

    /// Sends a request. Let [`Reply::takes`] pass, then give the reply to [`Self::receive`].
    pub(crate) fn send(&mut self, request: Request<'_>) -> Reply {
        self.serve(request, None)
    }

    pub(super) fn serve(&mut self, request: Request<'_>, late: Option<Late>) -> Reply {
        self.serving = Serving { late, ..Serving::default() };
        let is_held = late.is_none() && self.sleeps(Sleeper::Proxy(request.proxy));
        let mut reply = if is_held { self.hold_at_proxy(request) } else { self.route(request) };
        reply.takes += std::mem::take(&mut self.serving).waited;
        if self.trace.is_some() {
            self.note_request(request, &reply);
        }
        reply
    }

    /// The final reply: a link or a copy can fail at its end.
    pub(crate) fn receive(&mut self, reply: Reply) -> Reply {
        let failure = self.failed_jobs.iter().position(|(job, _)| Some(*job) == reply.job);
        let Some(place) = failure else { return reply };
        note!(self, "it fails: {}", self.failed_jobs[place].1.body);
        self.failed_jobs.swap_remove(place).1
    }

    /// The base that a request is about.
    pub(crate) fn base_of(&self, request: Request<'_>) -> Option<Base> {
        let cid = request.path.split_once("cid=")?.1.get(..64)?;
        let prefix = usize::from_str_radix(cid.get(..4)?, 16).ok()?;
        self.digits.base(prefix / self.digits.siblings())
    }

    fn route(&mut self, request: Request<'_>) -> Reply {
        if let Some(reply) = self.lose_request(request) {
            return reply;
        }
        if self.settings.has_containers
            && let Some(reply) = self.container_route(request)
        {
            return reply;
        }
        let route = request.route();
        let needs_name = ["admin/", "conscience/", "reference/"].map(|it| route.starts_with(it));
        if needs_name.contains(&true) != request.path.starts_with("/v3.0/NS/") {
            return Reply::error(404, 404, "No handler found");
        }
        match (request.method, route) {
            ("GET", "config") => Reply::new(200, self.config()),
            ("POST", "cache/flush/high") => {
                self.flushes[request.proxy] += 1;
                Reply::no_content()
            }
            ("POST", "cache/flush/low") => Reply::no_content(),
            ("GET", "forward/info" | "forward/version" | "forward/config")
            | ("POST", "forward/flush") => self.forward(request),
            ("GET", "conscience/list") => self.conscience(request),
            ("GET", "admin/meta0_list") => Reply::new(200, self.list()),
            ("POST", "admin/meta0_force") => self.start_link(request.body),
            ("GET", "reference/show") => self.about_base(request),
            ("POST", _) if request.path.contains("type=meta0") => self.about_meta0(request),
            ("POST", _) if route.starts_with("admin/") => self.about_base(request),
            _ if route.matches('/').count() == 2 => {
                Reply::error(400, 400, "Invalid parameter 'namespace'")
            }
            _ => Reply::error(404, 404, "No handler found"),
        }
    }

    fn config(&self) -> String {
        let (digits, timeout) = (self.digits.get(), self.settings.copy_timeout.as_secs());
        let is_master = self.settings.release == Release::Master;
        let attempts = if is_master { r#""proxy.request.attempts":"3","# } else { "" };
        format!(
            r#"{{{attempts}"proxy.outgoing.timeout.common":"{timeout}.000000","ns.meta1_digits":"{digits}"}}"#
        )
    }

    fn conscience(&self, request: Request<'_>) -> Reply {
        match request.parameter("type").as_deref() {
            Some("meta0") => return self.list_meta0s(),
            Some("meta1") => {}
            Some("oioproxy") if !self.listed_proxies.is_empty() => {
                let entry = |(address, is_up): &(String, bool)| json!({"addr": address, "score": u8::from(*is_up), "tags": {"tag.up": is_up}});
                return Reply::new(
                    200,
                    json!(self.listed_proxies.iter().map(entry).collect_vec()).to_string(),
                );
            }
            _ => return Reply::error(404, 453, "Service type not managed"),
        }
        let mut text = String::from("[");
        for (id, host) in self.hosts.iter().enumerate().filter(|(_, host)| host.is_listed) {
            let (address, is_up) = (&host.address, self.seems_up(id));
            let (comma, score) = (if text.len() == 1 { "" } else { "," }, 100 * u8::from(is_up));
            write!(text, r#"{comma}{{"addr":"{address}","score":{score},"#).unwrap();
            text.push_str(r#""tags":{"#);
            if request.parameter("full").is_some() {
                write!(text, r#""stat.space":{},"#, host.free_space).unwrap();
            }
            let name = host.name.map_or_else(|| format!("h{id}"), str::to_owned);
            write!(text, r#""tag.loc":"{name}.v0","tag.up":{is_up}}}}}"#).unwrap();
        }
        Reply::new(200, text + "]")
    }

    fn forward(&mut self, request: Request<'_>) -> Reply {
        let Some(address) = request.parameter("id") else {
            return Reply::error(400, 400, "Missing SRVID");
        };
        if let Some(reply) = self.meta0_info(&address) {
            return reply;
        }
        let service = self.id(&address);
        if self.sleeps(Sleeper::Service(service)) && !self.needs_no_disk(service, request) {
            return Reply::error(504, 7, "Timeout").after(Duration::from_secs(5));
        }
        if let Err(Said(status, message, _)) = self.connect(service, request) {
            return self.network_error(status, &message);
        }
        let release = self.settings.reported_release.unwrap_or(self.settings.release);
        let mode = if self.settings.has_replication { "QUORUM" } else { "NONE" };
        let body = match request.route() {
            "forward/flush" => return Reply::no_content(),
            "forward/version" => release.name().to_owned(),
            "forward/config" => {
                let check_type = u8::from(!self.defects.unchecking.has(service));
                let digits = self.digits.get();
                let cache = if self.defects.caching.has(service) { "on" } else { "off" };
                format!(
                    r#"{{"resolver.cache.enabled":"{cache}","sqliterepo.dump.check_type":"{check_type}","ns.meta1_digits":"{digits}"}}"#
                )
            }
            _ if release <= Release::V4_8 => format!(r#"{{"replication":"{mode}"}}"#),
            _ => format!(r#"{{"replication":"{mode}","version":"{}"}}"#, release.name()),
        };
        Reply::new(200, body)
    }

    /// A proxy doesn't even try a service that it takes for down.
    fn connect(&mut self, service: Id, request: Request<'_>) -> Result<(), Said> {
        let bypasses = self.settings.release == Release::Master
            && request.path.contains("bypass_service_down=");
        let is_frozen = self.sleeps(Sleeper::Service(service));
        if self.defects.failing.has(service) {
            Err(Said::status(503, IO_ERRORS))
        } else if !self.up.has(service) && !is_frozen {
            Err(Said::status(2, "[errno=111] Connection refused"))
        } else if !self.seems_up(service) && !bypasses {
            Err(Said::status(8, "Request avoided, service probably down"))
        } else if is_frozen && !self.needs_no_disk(service, request) {
            let timeout = self.settings.copy_timeout * if bypasses { 2 } else { 1 };
            self.hold(Sleeper::Service(service), request, timeout);
            // After its own deadline, the proxy names no service and asks no other.
            let is_over = bypasses && request.route() == "admin/has";
            Err(if is_over {
                Said::status(503, "Deadline reached")
            } else {
                Said::status(7, "Read timeout")
            })
        } else {
            Ok(())
        }
    }

    pub(super) fn network_error(&self, status: Status, message: &str) -> Reply {
        let http = if self.settings.release == Release::V4_2 { 500 } else { 503 };
        Reply::error(http, status, message)
    }

    fn about_base(&mut self, request: Request<'_>) -> Reply {
        let (route, release) = (request.route(), self.settings.release);
        let Some(base) = self.base_of(request) else {
            return Reply::error(400, 400, "Invalid oio url");
        };
        let kind = if self.settings.has_containers { "type=meta2" } else { "type=meta1" };
        if route != "reference/show" && !request.path.contains(kind) {
            return Reply::error(400, 400, "No service type");
        }
        let parameter = request.parameter("service_id").filter(|_| match route {
            "reference/show" => release == Release::Master,
            "admin/status" | "admin/has" => release > Release::V4_2,
            _ => true,
        });
        let mut named: Option<Vec<_>> =
            parameter.map(|text| text.split(',').map(|name| self.id(name)).collect());
        // The other services have had their part of a request that waited for one.
        if let Some(Late { sleeper: Sleeper::Service(service), .. }) = self.serving.late {
            named = Some(vec![service]);
        }
        let queue = &self.databases[base.index()].queue;
        self.serving.summoned =
            named.iter().flatten().copied().filter(|it| !queue.contains(it)).collect();
        let about = About { request, base: base.index(), named };
        let is_several = about.named.as_ref().is_some_and(|named| named.len() > 1);
        match route {
            "admin/has" => self.ask_all(&about, Self::has),
            "admin/status" => self.ask_all(&about, Self::status),
            "admin/debug" => self.ask_all(&about, Self::debug),
            "admin/leave" => self.ask_all(&about, |namespace, base, service| {
                namespace.leave(base, service);
                Said::done(String::new())
            }),
            "admin/sync" => {
                self.ask_all(&about, |it, base, service| it.sync(base, service, request))
            }
            "admin/remove" if about.named.is_none() => Reply::error(400, 400, "No service ID"),
            "admin/remove" => self.ask_all(&about, Self::remove),
            "admin/copy" => self.copy(&about),
            _ if is_several && release == Release::Master => {
                panic!("{route} for several services aborts a proxy that was built as Debug")
            }
            "admin/get_properties" => self.get_properties(&about),
            "admin/set_properties" => self.set_properties(&about),
            "admin/vacuum" => self.vacuum(&about),
            "reference/show" => self.show(&about),
            _ => Reply::error(404, 404, "No handler found"),
        }
    }

    fn services(&mut self, about: &About<'_>) -> Vec<Id> {
        let About { request, base, named } = about;
        named.clone().unwrap_or_else(|| self.locate(request.proxy, *base, Prefix::First))
    }

    /// Asks the services in turn, and returns the answer of each.
    pub(super) fn ask_all(
        &mut self,
        about: &About<'_>,
        ask: impl Fn(&mut Self, usize, Id) -> Said,
    ) -> Reply {
        let (About { request, base, .. }, faults) = (about, self.settings.faults);
        let is_master = self.settings.release == Release::Master;
        let services = self.services(about);
        if services.is_empty() {
            return Reply::error(503, 503, "Directory error: META0 partially missing");
        }
        let (mut text, mut takes) = (String::with_capacity(512), Duration::ZERO);
        for &service in &services {
            if !text.is_empty() && self.dice.chance(faults.races) {
                self.settle(*base);
            }
            if !text.is_empty()
                && !self.has_stopped_clients
                && self.dice.chance(faults.writes_between_peers)
            {
                self.settle(*base);
                // The request is not to blame for the services that this write brings in.
                let summoned = std::mem::take(&mut self.serving.summoned);
                self.write(1 - request.proxy, self.base(*base)).ok();
                let queue = &self.databases[*base].queue;
                self.serving.summoned = summoned.iter().filter(|it| !queue.contains(it)).collect();
            }
            let said = self.connect(service, *request).map(|()| ask(self, *base, service));
            let Said(status, message, body) = said.unwrap_or_else(|said| said);
            match status {
                503 if message == IO_ERRORS => return Reply::error(503, 503, IO_ERRORS),
                431 => self.decache(request.proxy, *base, Prefix::First),
                // Each service waits for the election, until the proxy gives up.
                500 if is_master && takes >= 2 * self.settings.election_timeout => {
                    let message = "Deadline reached: Timeout (19.7479s)";
                    return Reply::error(503, 503, message)
                        .after(3 * self.settings.election_timeout);
                }
                500 => {
                    takes = takes.min(2 * self.settings.election_timeout)
                        + self.settings.election_timeout;
                }
                503 => takes = self.settings.election_timeout,
                _ => {}
            }
            let (before, address) =
                (if text.is_empty() { '{' } else { ',' }, self.address(service));
            let body = if body.is_empty() { "\"\"" } else { &body };
            write!(text, r#"{before}"{address}":{{"status":{{"status":{status},"#).unwrap();
            write!(text, r#""message":"{message}"}},"body":{body}}}"#).unwrap();
            if status == 503 {
                return Reply::failure(503).after(takes);
            }
        }
        self.settle(*base);
        if about.named.is_none() && self.services(about).iter().any(|it| !services.contains(it)) {
            return self.ask_all(about, ask);
        }
        Reply::new(200, text + "}").after(takes)
    }

    /// Asks the first service that is up. After a 431, the proxy asks meta0 and tries once more.
    pub(super) fn ask_first(
        &mut self,
        about: &About<'_>,
        ask: impl Fn(&mut Self, Id) -> Said,
    ) -> Reply {
        let mut said = Said::status(2, "");
        for _ in 0..2 {
            let mut services = self.services(about).into_iter();
            if services.as_slice().first().is_some_and(|it| self.defects.failing.has(*it))
                // A proxy soon asks such a service last.
                && (about.named.is_some() || self.dice.chance(20))
            {
                return Reply::error(503, 503, IO_ERRORS);
            }
            let service = services.find(|service| self.connect(*service, about.request).is_ok());
            said = service.map_or(Said::status(2, ""), |service| ask(self, service));
            if said.0 != 431 {
                break;
            }
            self.decache(about.request.proxy, about.base, Prefix::First);
        }
        // The errors of a named service get lost, unless it is busy or, on master, down.
        let is_down = said.0 == 2 && self.settings.release == Release::Master;
        match said {
            Said(200, _, body) => Reply::new(200, body),
            Said(503, message, _) if !message.is_empty() => {
                Reply::error(503, 503, &message).after(self.settings.election_timeout)
            }
            Said(503, ..) => Reply::failure(503).after(self.settings.election_timeout),
            _ if !self.serving.waited.is_zero() => self.network_error(7, "Read timeout"),
            _ if about.named.is_some() && !is_down => Reply::new(200, String::new()),
            Said(status, ..) => Reply::failure(status),
        }
    }

    fn has(&mut self, base: usize, service: Id) -> Said {
        if self.databases[base].file(service).is_none() {
            return Said::status(431, "Container not found : (2) No such file or directory");
        }
        let time = if self.settings.release == Release::Master { ":1798237161" } else { "" };
        Said::done(format!("\"/srv/{service}/{}.meta1{time}\"", self.base(base).first_prefix()))
    }

    fn status(&mut self, base: usize, service: Id) -> Said {
        match self.role(base, service) {
            Role::Unmanaged if self.defects.without_proxy.has(service) => {
                Said::status(0, "Election error: get_peers: Proxy error: (7) Couldn't connect")
            }
            Role::Unmanaged => Said::status(431, "Election error: Base not managed"),
            Role::Alone | Role::Master => Said::done(String::new()),
            Role::SlaveOf(master) => Said::status(303, self.address(master)),
            Role::Undecided => Said::status(500, "Election failed: (503) TIMEOUT!"),
        }
    }

    fn debug(&mut self, base: usize, service: Id) -> Said {
        let database = &mut self.databases[base];
        let (first, master) = (database.queue.first().copied(), database.master);
        let member = database.member(service).clone();
        let state = match first {
            _ if !self.settings.has_replication => return Said::done("{}".to_owned()),
            _ if !member.exists => return Said::done("null".to_owned()),
            _ if member.peers.is_empty() => "NONE",
            _ if master == Some(service) => "MASTER",
            Some(first) if first == service => "DELAYED_CHECKING_SLAVES",
            _ => "SLAVE",
        };
        let master = first.filter(|_| state == "SLAVE").map(|first| self.address(first));
        let master = master.map_or("null".to_owned(), |address| format!("\"{address}\""));
        let url = self.address(service);
        let id = if member.peers.is_empty() { "null".to_owned() } else { member.id.to_string() };
        let mut text = format!(
            r#"{{"local":{{"id":{id},"url":"{url}","state":"{state}"}},"master":{{"url":{master}}},"peers":"#
        );
        if member.peers.is_empty() {
            text.push_str("null");
        } else {
            self.write_list(&mut text, member.peers - Set::of(service));
        }
        let mut log = vec![(0, "NONE:NONE:CREATING")];
        let wins = member.won_at.into_iter().flatten().dedup();
        log.extend(wins.map(|time| (time, "CHECKING_SLAVES:GETVERS_OK:MASTER")));
        if member.has_resigned && state != "MASTER" {
            log.push((member.won_at.map_or(0, |[_, last]| last), "MASTER:LEAVE_REQ:LEAVING"));
        }
        log.extend((!member.peers.is_empty()).then_some((member.joined_at, "NONE:NONE:CREATING")));
        for join in 1..=member.joins {
            let time = if join == member.joins { member.joined_at } else { 0 };
            log.push((time, "CREATING:CREATE_OK:WATCHING"));
        }
        let slave_times = member.settled_at.into_iter().chain(member.followed_at);
        log.extend(slave_times.map(|time| (time, "CHECKING_MASTER:GETVERS_OK:SLAVE")));
        if let Some(fetch) = member.fetch.filter(|fetch| fetch.at >= member.created_at) {
            log.push((
                fetch.at,
                if fetch.is_done { "SYNCING:SYNC_OK:SLAVE" } else { "SYNCING:SYNC_KO:SLAVE" },
            ));
            if fetch.is_past || !member.is_slave {
                log.push((fetch.at, "SLAVE:LEFT_MASTER:LISTING"));
            }
        }
        if let Some(time) = member.disconnected_at {
            log.extend([(time, "MASTER:DISCONNECTED:NONE"), (time, "NONE:NONE:CREATING")]);
        }
        if let Some(time) = member.filled_at {
            log.extend([(time, "ASKING:MASTER_BAD:LEAVING_FAILING"); LOG_LENGTH]);
        }
        log.sort_by_key(|(time, _)| *time);
        for (time, _) in &mut log {
            *time = member.created_at.max(*time);
        }
        // The latest event comes first.
        let entries = log
            .iter()
            .rev()
            .take(LOG_LENGTH)
            .format_with(",", |(time, event), f| f(&format_args!("\"{time}:{event}\"")));
        write!(text, r#","log":[{entries}]}}"#).unwrap();
        Said::done(text)
    }

    /// The answer doesn't tell whether the fetch works.
    fn sync(&mut self, base: usize, service: Id, request: Request<'_>) -> Said {
        match self.role(base, service) {
            Role::Unmanaged => Said::status(431, "Base not managed"),
            Role::Alone | Role::Master => Said::status(301, "not SLAVE"),
            Role::Undecided => Said::status(503, ""),
            Role::SlaveOf(_) => {
                let is_full = request.parameter("check_type").is_some_and(|it| it == "2");
                self.fetch(base, service, is_full.then_some(Check::Full));
                Said::done(String::new())
            }
        }
    }

    fn remove(&mut self, base: usize, service: Id) -> Said {
        if self.defects.caching.has(service) && !self.settings.has_containers {
            let address = self.address(service).to_owned();
            self.stop(&address);
            return Said::status(3, "Connection reset by peer");
        }
        match self.remove_file(base, service) {
            had_file if self.settings.release == Release::Master => {
                Said::done(format!(r#"{{"deleted":{had_file}}}"#))
            }
            true => Said::done(String::new()),
            false => Said::status(431, "sqlite3_open error"),
        }
    }

    fn copy(&mut self, about: &About<'_>) -> Reply {
        let body: Value = serde_json::from_str(about.request.body).unwrap_or_default();
        let (Some(from), Some(to)) = (body["from"].as_str(), body["to"].as_str()) else {
            return Reply::error(400, 400, "Invalid source or target URL");
        };
        let (from, to) = (self.id(from), self.id(to));
        match self.connect(to, about.request) {
            Ok(()) if self.sleeps(Sleeper::Service(from)) => {
                self.hold(Sleeper::Service(from), about.request, self.settings.copy_timeout);
                self.network_error(7, "Read timeout")
            }
            Ok(()) => self.start_transfer(about.base, from, to),
            Err(Said(status, message, _)) => self.network_error(status, &message),
        }
    }

    /// No container has the ID of a base.
    fn show(&mut self, about: &About<'_>) -> Reply {
        let About { request, base, named } = about;
        let read = |namespace: &mut Self, service| namespace.read_at(*base, service);
        let result = match named {
            Some(named) if self.connect(named[0], *request).is_err() => {
                return Reply::error(503, 503, "No meta1 answered");
            }
            Some(named) => read(self, named[0]),
            None => self.ask_any(request.proxy, *base, Prefix::First, read),
        };
        match result {
            Ok(_) => Reply::error(404, 406, "META1 error: no such user"),
            Err(503) => Reply::failure(503).after(self.settings.election_timeout),
            Err(status) => Reply::failure(status),
        }
    }
}
