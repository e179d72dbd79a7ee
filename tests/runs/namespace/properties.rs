//! The routes that read and change the properties and the versions of a base.

use std::fmt::Write;

use serde_json::Value;

use super::Namespace;
use super::damage::Check;
use super::election::Role;
use super::history::Fact;
use super::message::Reply;
use super::proxy::{About, Said};
use super::replication::Change;
use super::set::{Id, Set};
use super::settings::Release;

impl Namespace {
    pub(super) fn get_properties(&mut self, about: &About<'_>) -> Reply {
        let is_local =
            self.settings.release == Release::Master && about.request.parameter("local").is_some();
        let mut reply = self.ask_first(about, |namespace, service| {
            namespace.fails(about.base, service, Check::Opening);
            let is_empty = namespace.databases[about.base].member(service).is_unreadable;
            if is_empty || namespace.defects.unreadable.has(service) {
                return Said::status(500, "");
            }
            if is_local {
                namespace.record_newer(about.base, service);
            }
            namespace.record_dropped_master(about.base, service);
            let role = if is_local { Role::Alone } else { namespace.role(about.base, service) };
            match role {
                Role::Undecided => Said::status(503, "Election failed [0000][meta1]"),
                Role::Unmanaged => Said::status(431, ""),
                _ => namespace.properties(about.base, service),
            }
        });
        if reply.body.is_empty() {
            reply.body.push_str(r#"{"properties":{},"system":{}}"#);
        }
        reply
    }

    /// Records whether a service outside the row shows a higher version of its data than the master.
    fn record_newer(&mut self, base: usize, service: Id) {
        let database = &self.databases[base];
        let Some(stray) = database.file(service).filter(|_| !database.row.has(service)) else {
            return;
        };
        let peers = database.master.map_or(database.row, Set::of);
        let is_newer = peers.iter().filter_map(|peer| database.file(peer)).any(|live| {
            stray.users > live.users || (self.settings.has_containers && stray.admin > live.admin)
        });
        if is_newer {
            self.record(base, Fact::Newer { service });
        }
    }

    /// Records whether a master outside the row is ahead of enough peers to elect another master.
    fn record_dropped_master(&mut self, base: usize, service: Id) {
        let database = &self.databases[base];
        let is_dropped_master = database.master == Some(service) && !database.row.has(service);
        let Some(file) = database.file(service).filter(|_| is_dropped_master) else { return };
        let lags = |peer: &Id| database.file(*peer).is_none_or(|live| live.admin < file.admin);
        let lagging: Set = database.row.iter().filter(lags).collect();
        if lagging.is_majority_of(database.row) {
            self.record(base, Fact::Newer { service });
        }
    }

    fn properties(&self, base: usize, service: Id) -> Said {
        let Some(file) = self.databases[base].file(service) else { return Said::status(431, "") };
        let (mut user, mut system) = (Vec::new(), String::new());
        for (key, value) in &file.keys {
            let value = Value::from(value.as_str());
            match key.strip_prefix("user.") {
                Some(key) => user.push(format!(r#""{key}":{value}"#)),
                None => write!(system, r#""{key}":{value},"#).unwrap(),
            }
        }
        if !file.peers.is_empty() {
            let peers =
                file.spelling.as_deref().map_or_else(|| self.addresses(file.peers), str::to_owned);
            write!(system, r#""sys.peers":"{peers}","#).unwrap();
        }
        if self.settings.has_containers && !file.writes.is_empty() {
            // The number of containers before that of the file stands for the time of its creation.
            let predecessors = self.databases[base].reference.predecessors.iter();
            let created =
                predecessors.take_while(|writes| (file.writes.clone() & writes).is_empty()).count();
            write!(system, r#""sys.m2.init":"1","sys.m2.ctime":"{created}","#).unwrap();
        }
        let (user, admin, users) = (user.join(","), file.admin, file.users);
        Said::done(format!(
            "{{\"properties\":{{{user}}},\"system\":{{{system}\"sys.type\":\"meta1\",\
             \"version:main.admin\":\"{admin}:0\",\"version:main.services\":\"1:0\",\
             \"version:main.users\":\"{users}:0\"}}}}"
        ))
    }

    pub(super) fn set_properties(&mut self, about: &About<'_>) -> Reply {
        let Some(change) = self.read_properties(about.request.body) else {
            return Reply::error(400, 400, "No valid properties found in JSON object");
        };
        let set = |namespace: &mut Self, base: usize, service| {
            let (service, role) = namespace.redirect(about, service);
            match role {
                Role::SlaveOf(master) => Said::status(303, namespace.address(master)),
                Role::Undecided => Said::status(503, ""),
                Role::Unmanaged => Said::status(431, "Base not managed"),
                _ if namespace.databases[base].file(service).is_none() => Said::status(431, ""),
                _ if namespace.commit(base, service, &change) => Said::done("{}".to_owned()),
                _ => Said::status(503, ""),
            }
        };
        let is_master = self.settings.release == Release::Master;
        if about.named.is_some() && !is_master {
            return self.ask_all(about, set);
        }
        let reply = self.ask_first(about, |namespace, service| set(namespace, about.base, service));
        if reply.http == 200 && is_master { Reply::no_content() } else { reply }
    }

    fn read_properties(&mut self, body: &str) -> Option<Change> {
        let body: Value = serde_json::from_str(body).ok()?;
        let (mut peers, mut spelling, mut keys) = (None, None, Vec::new());
        for (section, prefix) in [("properties", "user."), ("system", "")] {
            for (key, value) in body[section].as_object().into_iter().flatten() {
                let (key, value) = (format!("{prefix}{key}"), value.as_str()?);
                if key == "sys.peers" {
                    peers = Some(self.set(value.split(',').filter(|name| !name.is_empty())));
                    spelling = (!value.split(',').is_sorted()).then(|| value.into());
                } else if key.starts_with("sys.") || key.starts_with("user.") {
                    keys.push((key, value.to_owned()));
                } else {
                    return None;
                }
            }
        }
        (peers.is_some() || !keys.is_empty()).then_some(Change::Properties {
            peers,
            spelling,
            keys,
        })
    }

    /// Raises all versions by 2. On master, a base without peers needs `local=1` for that.
    pub(super) fn vacuum(&mut self, about: &About<'_>) -> Reply {
        let (release, base) = (self.settings.release, about.base);
        if release <= Release::V4_8 {
            return Reply::error(404, 404, "No handler found");
        }
        let is_local = release == Release::Master && about.request.parameter("local").is_some();
        let mut reply = self.ask_first(about, |namespace, service| {
            let (service, role) =
                if is_local { (service, Role::Alone) } else { namespace.redirect(about, service) };
            match role {
                Role::SlaveOf(master) => return Said::status(303, namespace.address(master)),
                Role::Undecided => return Said::status(503, ""),
                Role::Unmanaged => return Said::status(431, "Base not managed"),
                Role::Alone | Role::Master => {}
            }
            let Some(file) = &mut namespace.databases[base].replica(service).file else {
                return Said::status(431, "");
            };
            if is_local || role == Role::Master || release < Release::Master {
                (file.admin, file.users) = (file.admin + 2, file.users + 2);
            }
            if role == Role::Master {
                let slaves = namespace.databases[base].cached_peers(service) - Set::of(service);
                for slave in (slaves & namespace.up).iter() {
                    namespace.overwrite(base, service, slave, Check::Quick);
                }
            }
            Said::done(String::new())
        });
        if reply.body.is_empty() {
            reply.body.push_str("{}");
        }
        reply
    }

    /// The service that handles a change, and its role. A proxy that still waits follows a slave
    /// to its master, unless the request names the service.
    fn redirect(&mut self, about: &About<'_>, service: Id) -> (Id, Role) {
        match self.role(about.base, service) {
            Role::SlaveOf(master) if about.named.is_none() && self.up.has(master) => {
                (master, self.role(about.base, master))
            }
            role => (service, role),
        }
    }
}
