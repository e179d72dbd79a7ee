//! The parts of a request: its route, its query, the reference or database that it is about, and
//! the form of its answer.

use std::fmt::Write;

use itertools::Itertools;
use sha2::{Digest, Sha256};

use crate::cluster::{Base, Digits, MissingLocation};

/// A row in a table of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Route {
    pub(super) method: &'static str,
    /// The end of the path.
    pub(super) action: &'static str,
    pub(super) form: Form,
}

/// The form of a successful answer. Most are named by their variant of [`Answer`](crate::proxy::Answer).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Done,
    Peers,
    /// Proxies answer with no body, with `{}` or with peers, depending on their version.
    DoneOrPeers,
    Details,
    /// Peers, each with the state of its election.
    Elections,
    Addresses,
    /// Services of another type than meta1.
    AnyServices,
    Records,
    Roles,
    Info,
    Version,
    Settings,
    Accepted,
    Caches,
    Facts,
    Released,
    SystemProperties,
    DatabaseProperties,
    ReferenceProperties,
    Created,
    Exists,
    Reference,
    Linked,
    Mapping(Digits),
    Services(MissingLocation),
}

impl Route {
    pub(super) const fn get(action: &'static str, form: Form) -> Self {
        Self { method: "GET", action, form }
    }

    pub(super) const fn post(action: &'static str, form: Form) -> Self {
        Self { method: "POST", action, form }
    }
}

/// The path of an action, without a query. `namespace` is percent-encoded.
pub(super) fn path_of(action: &str, namespace: &str) -> String {
    match action.split('/').next() {
        Some("cache" | "config" | "forward") => format!("/v3.0/{action}"),
        Some("rdir") => format!("/v1/{action}"),
        _ => format!("/v3.0/{namespace}/{action}"),
    }
}

/// A query. It percent-encodes each value.
#[derive(Default)]
pub(super) struct Query(Vec<String>);

impl Query {
    pub(super) fn with(self, key: &'static str, value: &str) -> Self {
        self.with_all(key, &[value])
    }

    /// Adds values with commas between them, or nothing if there are none.
    pub(super) fn with_all(mut self, key: &'static str, values: &[impl AsRef<str>]) -> Self {
        if !values.is_empty() {
            let values: Vec<_> =
                values.iter().map(|value| percent_encode(value.as_ref())).collect();
            self.0.push(format!("{key}={}", values.join(",")));
        }
        self
    }

    /// Adds a flag only if it is set: for some flags, a proxy ignores the value.
    pub(super) fn flag(self, key: &'static str, is_set: bool) -> Self {
        if is_set { self.with(key, "1") } else { self }
    }

    pub(super) fn text(&self) -> Option<String> {
        if self.0.is_empty() { None } else { Some(self.0.join("&")) }
    }
}

/// Encodes all characters that a path segment or a query value can't contain (RFC 3986). The colon
/// of an address is allowed.
pub(crate) fn percent_encode(text: &str) -> String {
    // As segments of a path, these would mean the same and the parent folder.
    if matches!(text, "." | "..") {
        return "%2E".repeat(text.len());
    }
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' | b':' => {
                encoded.push(char::from(byte));
            }
            _ => write!(encoded, "%{byte:02X}").expect("a string takes whatever is written"),
        }
    }
    encoded
}

/// An entry of the directory, such as a container.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Reference {
    /// The reference with this container ID of 64 hex digits.
    Cid(String),
    /// The reference with this name in an account.
    Named {
        /// The account.
        account: String,
        /// The name.
        name: String,
    },
}

impl Reference {
    /// The reference with this name in an account.
    #[must_use]
    pub fn named(account: impl Into<String>, name: impl Into<String>) -> Self {
        Self::Named { account: account.into(), name: name.into() }
    }

    /// The reference that names the rdir services of a meta2 or rawx service.
    pub(crate) fn of_index(service: &str) -> Self {
        Self::named("_RDIR", service)
    }

    /// The container ID. That of a name is the SHA-256 hash of the account, a zero byte and the name.
    ///
    /// # Examples
    ///
    /// ```
    /// let id = meta0::proxy::Reference::named("_RDIR", "NS-meta2-1").cid();
    /// assert!(id.starts_with("E8F5DA32") && id.len() == 64);
    /// ```
    #[must_use]
    pub fn cid(&self) -> String {
        match self {
            Self::Cid(cid) => cid.clone(),
            Self::Named { account, name } => {
                format!("{:02X}", Sha256::digest(format!("{account}\0{name}")).iter().format(""))
            }
        }
    }

    pub(super) fn add_to(&self, query: Query) -> Query {
        match self {
            Self::Cid(cid) => query.with("cid", cid),
            Self::Named { account, name } => query.with("acct", account).with("ref", name),
        }
    }
}

/// A replicated database of meta0, meta1 or meta2, and the services to ask about it.
///
/// A [`Base`] converts to its meta1 database.
#[doc(alias = "loc_params")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Database {
    service_type: String,
    reference: Reference,
    services: Vec<String>,
}

impl Database {
    /// The database of a reference on services of a type: `meta0`, `meta1` or `meta2`. The proxy
    /// asks the services that the directory names.
    #[must_use]
    pub fn new(service_type: impl Into<String>, reference: Reference) -> Self {
        Self { service_type: service_type.into(), reference, services: Vec::new() }
    }

    /// Makes the proxy ask exactly these services, or those of the directory if there are none.
    /// The proxy reads a name with a comma as two names.
    #[doc(alias = "service_id_to_string")]
    #[must_use]
    pub fn on(self, services: impl IntoIterator<Item: Into<String>>) -> Self {
        Self { services: services.into_iter().map(Into::into).collect(), ..self }
    }

    pub(super) fn query(&self) -> Query {
        let query = Query::default().with("type", &self.service_type);
        self.reference.add_to(query).with_all("service_id", &self.services)
    }
}

impl From<Base> for Database {
    fn from(base: Base) -> Self {
        Self::new("meta1", Reference::Cid(base.cid()))
    }
}
