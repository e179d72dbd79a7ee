//! The requests about containers and their indexes that no other type has.

use std::fmt;

use serde_json::{Value, json};

use super::route::{Form, Query, Reference, Route};
use crate::cluster::{Base, Digits, Prefix};

/// The number of entries that a request asks of an index. An answer can have more.
const PAGE: usize = 1000;

/// The ID of a container. Prints as 64 hex digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ContainerId([u8; 32]);

impl ContainerId {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let digits = text.as_bytes();
        if digits.len() != 64 {
            return None;
        }
        let mut bytes = [0; 32];
        for (byte, pair) in bytes.iter_mut().zip(digits.chunks(2)) {
            *byte = hex_value(pair[0])? * 16 + hex_value(pair[1])?;
        }
        Some(Self(bytes))
    }

    /// The base that has its reference.
    pub(crate) fn base(self, digits: Digits) -> Base {
        let prefix = u16::from_be_bytes([self.0[0], self.0[1]]);
        Base::of(Prefix::new(prefix), digits)
    }

    pub(crate) fn reference(self) -> Reference {
        Reference::Cid(self.to_string())
    }
}

fn hex_value(digit: u8) -> Option<u8> {
    let value = char::from(digit).to_digit(16)?;
    u8::try_from(value).ok()
}

impl fmt::Display for ContainerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for byte in self.0 {
            write!(f, "{byte:02X}")?;
        }
        Ok(())
    }
}

/// A replicated database that a run works on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DatabaseId {
    Base(Base),
    Container(ContainerId),
}

/// A request of a [`Maintenance`](crate::meta2::Maintenance). Nothing else makes such requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Meta2Request {
    pub(super) route: Route,
    pub(super) query: Option<String>,
    pub(super) body: Option<String>,
    /// The services that the query names.
    pub(super) services: Vec<String>,
    pub(super) can_destroy: bool,
    /// The address of the rdir service that gets it, in place of a proxy.
    pub(super) rdir: Option<String>,
}

/// The index of a meta2 service on one rdir service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Index {
    pub(crate) service: String,
    pub(crate) rdir: String,
}

/// A container in an index.
#[derive(Debug, Clone)]
pub(crate) struct IndexEntry {
    /// `NAMESPACE/ACCOUNT/NAME`. This is the sort key of an index.
    pub(crate) url: String,
    pub(crate) id: ContainerId,
}

impl Meta2Request {
    fn new(route: Route, query: &Query, body: Option<&Value>) -> Self {
        Self {
            route,
            query: query.text(),
            body: body.map(Value::to_string),
            services: Vec::new(),
            can_destroy: false,
            rdir: None,
        }
    }

    /// Lists the services of a type.
    pub(crate) fn services(service_type: &str) -> Self {
        let query = Query::default().with("type", service_type);
        Self::new(Route::get("conscience/list", Form::AnyServices), &query, None)
    }

    /// Makes the load balancer choose a service other than those that are `known`.
    pub(crate) fn poll<'a>(
        namespace: &str,
        known: impl IntoIterator<Item = &'a String>,
        avoid: impl IntoIterator<Item = &'a String>,
    ) -> Self {
        let key = |service| format!("{namespace}|meta2|{service}");
        let known: Vec<_> = known.into_iter().map(key).collect();
        let avoid: Vec<_> = avoid.into_iter().map(key).collect();
        let body = json!({"known": known, "avoid": avoid});
        let query = Query::default().with("pool", "meta2");
        Self::new(Route::post("lb/poll", Form::Addresses), &query, Some(&body))
    }
}

impl Index {
    fn request(&self, route: Route, query: Query, body: &Value) -> Meta2Request {
        let request = Meta2Request::new(route, &query.with("vol", &self.service), Some(body));
        Meta2Request { rdir: Some(self.rdir.clone()), ..request }
    }

    /// Reads a page. OpenIO 6 reads these arguments only from a body.
    pub(crate) fn fetch(&self, marker: Option<&str>) -> Meta2Request {
        let mut body = json!({"limit": PAGE});
        if let Some(marker) = marker {
            body["marker"] = marker.into();
        }
        self.request(Route::post("rdir/meta2/fetch", Form::Records), Query::default(), &body)
    }

    /// Adds an entry. `time` is in seconds since 1970. `creates` says whether to create a lost replica.
    pub(crate) fn push(&self, entry: &IndexEntry, time: u64, creates: bool) -> Meta2Request {
        let route = Route::post("rdir/meta2/push", Form::Done);
        let mut body = entry.to_json();
        body["mtime"] = time.into();
        self.request(route, Query::default().flag("create", creates), &body)
    }

    pub(crate) fn delete(&self, entry: &IndexEntry) -> Meta2Request {
        let route = Route::post("rdir/meta2/delete", Form::Done);
        self.request(route, Query::default(), &entry.to_json())
    }
}

impl IndexEntry {
    fn to_json(&self) -> Value {
        json!({"container_url": self.url, "container_id": self.id.to_string()})
    }
}
