//! The parts of a request in HTTP: its route, its query, and the form of its answer.

use std::fmt::Write;

use crate::cluster::{Digits, MissingLocation};

/// A row in a table of requests.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) method: &'static str,
    /// The end of the path.
    pub(super) action: &'static str,
    pub(super) form: Form,
}

/// The form of a successful answer. Most are named by their variant of [`Answer`](crate::Answer).
#[derive(Clone, Copy)]
pub(super) enum Form {
    Done,
    Peers,
    /// Proxies answer with no body, with `{}` or with peers, depending on their version.
    DoneOrPeers,
    Details,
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
            let values: Vec<_> = values.iter().map(|it| percent_encode(it.as_ref())).collect();
            self.0.push(format!("{key}={}", values.join(",")));
        }
        self
    }

    /// Adds a flag only if it is set: for some flags, a proxy ignores the value.
    pub(super) fn flag(self, key: &'static str, is_set: bool) -> Self {
        if is_set { self.with(key, "1") } else { self }
    }

    pub(super) fn text(&self) -> Option<String> {
        (!self.0.is_empty()).then(|| self.0.join("&"))
    }
}

/// Encodes all characters that a path segment or a query value can't contain (RFC 3986). The colon
/// of an address is allowed.
pub(crate) fn percent_encode(text: &str) -> String {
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
