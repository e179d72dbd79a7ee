//! A namespace whose databases are containers.
//!
//! Each base of the model stands for the container with its ID, and the three meta0 services for the
//! meta1 services that have the references. Two rdir services have the index of each service.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::time::Duration;

use itertools::Itertools;
use meta0::Base;
use serde_json::{Value, json};

use super::deletion::Deletion;
use super::directory::Prefix;
use super::message::{Reply, Request};
use super::meta0s::META0S;
use super::set::{Id, Set};
use super::writes::Writes;
use super::{Namespace, PROXIES};

/// The number of rdir services. In a request, their numbers follow those of the proxies.
pub(crate) const RDIRS: usize = 2;

/// The most entries in a page of an index.
const PAGE: usize = 4;

#[derive(Debug, Clone, Default)]
pub(crate) struct Rdir {
    pub(crate) address: String,
    pub(crate) is_down: bool,
    /// The time from which the directory assigns it.
    pub(crate) assigned_at: Duration,
    /// For each service that has an index here, the ID of each URL.
    pub(crate) indexes: BTreeMap<String, BTreeMap<String, String>>,
}

/// What meta1 has of a container apart from its row.
#[derive(Debug, Clone, Default)]
pub(crate) struct Reference {
    /// The acknowledged writes of each earlier container with this name.
    pub(super) predecessors: Vec<Writes>,
    pub(crate) properties: BTreeMap<String, String>,
    pub(crate) has_second_sequence: bool,
    /// Whether the reference itself is gone.
    pub(crate) is_deleted: bool,
    pub(crate) deletion: Option<Deletion>,
}

/// The name of a container in the account `shop`. A route has to encode it.
pub(crate) fn container_name(base: Base) -> String {
    format!("é & #/{base}?")
}

pub(crate) fn container_url(base: Base) -> String {
    format!("NS/shop/{}", container_name(base))
}

fn ok(body: &Value) -> Reply {
    Reply::new(200, body.to_string())
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

impl Namespace {
    /// Gives each service an index, with those of some containers that it holds.
    pub(crate) fn fill_indexes(&mut self, bases: &[Base]) {
        let index = |service: Id| {
            let held = bases.iter().filter(|base| self.row(**base).has(service));
            let entries = held.map(|base| (container_url(*base), base.cid()));
            (self.address(service).to_owned(), entries.collect())
        };
        let indexes: BTreeMap<_, _> = (0..self.hosts.len()).map(index).collect();
        let rdir = |number| Rdir {
            address: format!("r{number}:1"),
            indexes: indexes.clone(),
            ..Rdir::default()
        };
        self.rdirs = (0..RDIRS).map(rdir).collect();
    }

    /// The services whose index on one rdir service has a container.
    pub(crate) fn indexed(&self, rdir: usize, base: Base) -> Set {
        let has = |service: &Id| {
            let index = self.rdirs[rdir].indexes.get(self.address(*service));
            index.is_some_and(|index| index.contains_key(&container_url(base)))
        };
        (0..self.hosts.len()).filter(has).collect()
    }

    /// The conscience forgets a service, and the directory forgets its index.
    pub(crate) fn deregister(&mut self, service: Id) {
        self.hosts[service].is_listed = false;
    }

    pub(crate) fn reference(&mut self, base: Base) -> &mut Reference {
        &mut self.databases[base.index()].reference
    }

    /// The routes that differ from those of a namespace of bases.
    pub(super) fn container_route(&mut self, request: Request<'_>) -> Option<Reply> {
        self.advance_deletions();
        let body = || serde_json::from_str::<Value>(request.body).unwrap();
        let (route, kind) = (request.route(), request.parameter("type"));
        if let Some(action) = route.strip_prefix("/v1/rdir/meta2/") {
            return Some(self.rdir_route(request, action, &body()));
        }
        Some(match (route, kind.as_deref()) {
            _ if request.proxy >= PROXIES => Reply::error(400, 400, "Route not found"),
            ("cache/flush/low", _) => {
                self.flushes[request.proxy] += 1;
                Reply::no_content()
            }
            _ if !request.path.starts_with("/v3.0/NS/") => return None,
            ("conscience/list", Some("meta2")) => {
                // The port stands for the disk of a host, and the port 0 for a locked service.
                let entry = |address: &str| {
                    let tags = json!({"tag.loc": format!("rack.{}", address.replace(':', ".d"))});
                    json!({"addr": address, "score": u8::from(!address.ends_with(":0")), "tags": tags})
                };
                ok(&self.listed().map(entry).collect())
            }
            ("conscience/list", Some("rdir")) => {
                let entry = |(number, rdir): (_, &Rdir)| json!({"addr": rdir.address, "tags": {"tag.service_id": format!("rdir-{number}")}});
                ok(&self.rdirs.iter().enumerate().map(entry).collect())
            }
            ("lb/poll", _) => self.poll(&body()),
            _ if route.starts_with("reference/") => self.reference_route(request),
            (_, Some("meta1")) => self.about_meta0(request),
            _ => return None,
        })
    }

    fn poll(&mut self, body: &Value) -> Reply {
        let keys = texts(&body["known"]).chain(texts(&body["avoid"]));
        let excluded = self.set(keys.map(|key| key.strip_prefix("NS|meta2|").unwrap()));
        let fits = |it: &Id| self.hosts[*it].is_listed && self.seems_up(*it) && !excluded.has(*it);
        let fitting = (0..self.hosts.len()).filter(fits).collect_vec();
        match fitting.get(self.dice.below(fitting.len())) {
            Some(service) => ok(&json!([{"addr": self.address(*service)}])),
            None => Reply::error(503, 481, "found only 0 services matching the criteria"),
        }
    }

    fn reference_route(&mut self, request: Request<'_>) -> Reply {
        let (account, name) =
            (request.parameter("acct"), request.parameter("ref").unwrap_or_default());
        if account.as_deref() == Some("_RDIR") && self.listed().contains(&&*name) {
            let link = |number| json!({"seq": 1, "type": "rdir", "host": format!("rdir-{number}")});
            let links: Value =
                self.rdirs.iter().positions(|it| it.assigned_at <= self.now).map(link).collect();
            return ok(&json!({"dir": [], "srv": links, "cid": "D".repeat(64)}));
        }
        let mut bases = self.digits.bases();
        let base = bases.find(|base| {
            request.parameter("cid") == Some(base.cid())
                || account.as_deref() == Some("shop") && name == container_name(*base)
        });
        let Some(base) = base.filter(|base| !self.reference(*base).is_deleted) else {
            return Reply::error(404, 406, "META1 error: no such user");
        };
        let body = serde_json::from_str::<Value>(request.body).unwrap_or_default();
        let properties = &mut self.reference(base).properties;
        match request.route() {
            "reference/show" => return self.show_container(request, base),
            "reference/get_properties" => return ok(&json!({"properties": properties})),
            "reference/set_properties" => {
                properties.extend(
                    serde_json::from_value::<BTreeMap<_, _>>(body["properties"].clone()).unwrap(),
                );
            }
            "reference/del_properties" => {
                properties
                    .retain(|key, _| texts(&body).count() > 0 && !texts(&body).contains(&&**key));
            }
            "reference/unlink" => self.unlink(base.index()),
            "reference/force" if request.parameter("replace").is_some() && body["seq"] == 1 => {
                self.decache(request.proxy, base.index(), Prefix::First);
                let row = self.set(body["host"].as_str().unwrap().split(','));
                return self.start_link_of(vec![(base.index(), row)]);
            }
            _ => return Reply::error(404, 404, "No handler found"),
        }
        Reply::no_content()
    }

    /// With a type, a proxy answers from its cache. Without one, any meta1 service answers.
    fn show_container(&mut self, request: Request<'_>, base: Base) -> Reply {
        let row = match request.parameter("type") {
            Some(_) => {
                self.locate(request.proxy, base.index(), Prefix::First).into_iter().collect()
            }
            None => self.told_row(base.index()),
        };
        let sequences = 1..=1 + u8::from(self.reference(base).has_second_sequence);
        let link =
            |(seq, service)| json!({"seq": seq, "type": "meta2", "host": self.address(service)});
        ok(&json!({
            "dir": META0S.map(|host| json!({"seq": 1, "type": "meta1", "host": host})),
            "srv": sequences.cartesian_product(row.iter()).map(link).collect::<Value>(),
            "cid": base.cid(), "account": "shop", "name": container_name(base),
        }))
    }

    fn rdir_route(&mut self, request: Request<'_>, action: &str, body: &Value) -> Reply {
        let Rdir { indexes, is_down: false, .. } = &mut self.rdirs[request.proxy - PROXIES] else {
            return Reply::page(502);
        };
        let service = request.parameter("vol").unwrap();
        if action == "push" && request.parameter("create").is_some() {
            indexes.entry(service.clone()).or_default();
        }
        let Some(index) = indexes.get_mut(&service) else {
            return Reply::error(404, 404, "DB not found");
        };
        let text = |key: &str| body[key].as_str().map(str::to_owned);
        match action {
            "push" => {
                index.insert(text("container_url").unwrap(), text("container_id").unwrap());
            }
            "delete" => _ = index.remove(&text("container_url").unwrap()),
            _ => {
                let start = text("marker").map_or(Unbounded, Included);
                let mut rest = index.range((start, Unbounded));
                // It skips an entry even if the marker is gone.
                assert!(text("marker").is_none() || rest.next().is_some(), "rdir crashes");
                let record = |(url, id)| json!({"container_url": url, "container_id": id});
                let records: Value = rest.by_ref().take(PAGE).map(record).collect();
                return ok(&json!({"records": records, "truncated": rest.next().is_some()}));
            }
        }
        Reply::no_content()
    }
}
