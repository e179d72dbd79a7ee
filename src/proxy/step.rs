//! A request as a step in a plan file, with its expected answer.

use std::fmt;
use std::slice;
use std::str::FromStr;

use serde::ser::{Serialize, SerializeMap, Serializer};

use super::request::Request;
use super::status::{NO_BASE, NO_CONTAINER, OK, SLAVE};
use crate::cluster::Base;
use crate::util::{WordError, read_word};

/// The kind of a step. Prints, and reads and writes with serde, as words, such as `set peers`.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum StepKind {
    /// Ask services whether they have a file of the base.
    #[serde(rename = "has base")]
    HasBase,
    /// Tell the replicas of a base which services hold it.
    #[serde(rename = "set peers")]
    SetPeers,
    /// Copy the base from one service to another.
    Copy,
    /// Tell meta0 the new services of all bases of a batch.
    Link,
    /// Make peers leave the election, so that the next election reads the new peers.
    Leave,
    /// Remove the copy on one service.
    Remove,
    /// Start an election, and ask for its result.
    Status,
    /// Clear the cache of a proxy, which has the services of each base. Every proxy of the
    /// namespace needs this request.
    Flush,
    /// Make a service read from meta0 which bases it holds.
    Load,
    /// Read the mapping from meta0, to see that a link is in effect.
    List,
    /// Ask services with which peers they are in the election.
    Election,
    /// Read the peers and the versions of one copy.
    #[serde(rename = "get properties")]
    GetProperties,
    /// Name the receiver of a copy in the base.
    Announce,
    /// Raise the version of a single replica, so that its copy is behind.
    Vacuum,
    /// List the meta0 services. A run then compares their versions, or makes them name kept copies.
    /// No step shows these requests, since they need the answer.
    #[serde(rename = "list meta0")]
    ListMeta0,
    /// Make a slave fetch the file of the master, so that OpenIO checks this file.
    Fetch,
}

impl StepKind {
    /// All kinds.
    pub const ALL: &[Self] = &[
        Self::HasBase,
        Self::SetPeers,
        Self::Copy,
        Self::Link,
        Self::Leave,
        Self::Remove,
        Self::Status,
        Self::Flush,
        Self::Load,
        Self::List,
        Self::Election,
        Self::GetProperties,
        Self::Announce,
        Self::Vacuum,
        Self::ListMeta0,
        Self::Fetch,
    ];

    /// `None` for the requests that only check a namespace, and for those that no run sends.
    const fn of(request: &Request) -> Option<Self> {
        Some(match request {
            Request::Config
            | Request::Info { .. }
            | Request::Version { .. }
            | Request::Admin(_)
            | Request::Directory(_)
            | Request::Meta0(_)
            | Request::Meta2(_) => return None,
            Request::List { .. } => Self::List,
            Request::Link { .. } => Self::Link,
            Request::Meta0Services => Self::ListMeta0,
            Request::Announce { .. } => Self::Announce,
            Request::Vacuum { .. } => Self::Vacuum,
            Request::Flush => Self::Flush,
            Request::Load { .. } => Self::Load,
            Request::Has { .. } => Self::HasBase,
            Request::Status { .. } => Self::Status,
            Request::Election { .. } => Self::Election,
            Request::Leave { .. } => Self::Leave,
            Request::Properties { .. } => Self::GetProperties,
            Request::SetPeers { .. } | Request::SetFinalPeers { .. } => Self::SetPeers,
            Request::Copy { .. } => Self::Copy,
            Request::Fetch { .. } => Self::Fetch,
            Request::Remove { .. } => Self::Remove,
        })
    }
}

impl fmt::Display for StepKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for StepKind {
    type Err = WordError;

    fn from_str(text: &str) -> Result<Self, WordError> {
        read_word(text, Self::ALL)
    }
}

/// The reaction to an unexpected answer to a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Otherwise {
    /// The next steps of the base have to wait until this one has succeeded.
    Repeat {
        /// The number of earlier steps to repeat; 0 repeats only this step.
        back: usize,
    },
    /// The next steps don't depend on this one. The old copy that it removes does no harm.
    Continue,
}

/// One request to the proxy.
///
/// Prints as method, route, query and body. Serializes as in a plan file, with these keys:
///
/// - `kind`: the [`StepKind`].
/// - `wave`: the latest wave that has begun, from 0. Successive waves overlap.
/// - `base`, `bases`: the first base, and all if there are several.
/// - `method`, `route`, `query`, `body`: the request to the proxy.
/// - `alternatives`: other services to copy from.
/// - `expect`: the statuses that mean success for each service; by default 200. With 200 and 303,
///   only the master answers 200.
/// - `down`: services whose statuses don't count.
/// - `optional`: `true` for a removal: if it fails, only an old copy stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub(crate) wave: usize,
    base: Base,
    /// The bases of a step for several; otherwise empty.
    bases: Vec<Base>,
    kind: StepKind,
    route: String,
    query: Option<String>,
    body: Option<String>,
    pub(crate) alternatives: Vec<String>,
    pub(crate) down: Vec<String>,
}

impl Step {
    /// The step of a request. `namespace` is percent-encoded. A request without a base of its own
    /// gets `latest`.
    pub(crate) fn new(request: &Request, namespace: &str, latest: Option<Base>) -> Option<Self> {
        let mut bases = Vec::new();
        if let Request::Link { rows } = request {
            bases.extend(rows.iter().filter(|(_, row)| row.len() > 0).map(|(base, _)| base));
        }
        let base = request.base().or(bases.first().copied()).or(latest)?;
        Some(Self {
            wave: 0,
            base,
            bases: if bases.len() > 1 { bases } else { Vec::new() },
            kind: StepKind::of(request)?,
            route: request.route(namespace),
            query: request.query(),
            body: request.body(),
            alternatives: Vec::new(),
            down: Vec::new(),
        })
    }

    /// The latest wave that has begun, counted from 0. The last steps of a wave overlap with the
    /// first ones of the next.
    #[must_use]
    pub const fn wave(&self) -> usize {
        self.wave
    }

    /// The base of the step, or the first of several.
    #[must_use]
    pub const fn base(&self) -> Base {
        self.base
    }

    /// All bases of the step, ascending. A link can have many.
    #[must_use]
    pub fn bases(&self) -> &[Base] {
        if self.bases.is_empty() { slice::from_ref(&self.base) } else { &self.bases }
    }

    /// The kind of the step.
    #[must_use]
    pub const fn kind(&self) -> StepKind {
        self.kind
    }

    /// The HTTP method of the request.
    #[must_use]
    pub const fn method(&self) -> &'static str {
        match self.kind {
            StepKind::Load | StepKind::List | StepKind::ListMeta0 => "GET",
            _ => "POST",
        }
    }

    /// The path of the request.
    #[must_use]
    pub fn route(&self) -> &str {
        &self.route
    }

    /// The query of the request, percent-encoded, without the question mark.
    #[must_use]
    pub fn query(&self) -> Option<&str> {
        self.query.as_deref()
    }

    /// The body of the request, as JSON.
    #[must_use]
    pub fn body(&self) -> Option<&str> {
        self.body.as_deref()
    }

    /// The other services from which a copy can be made.
    ///
    /// They hold the base and are up. If the file of the sender is damaged, a run tries them.
    /// Empty for steps that are no copies.
    #[must_use]
    pub fn alternatives(&self) -> &[String] {
        &self.alternatives
    }

    /// The statuses that mean success.
    ///
    /// The proxy answers 200 to requests that it forwards, and lists the status of each peer in the
    /// body. Each of these has to be one of the expected ones. If 200 and 303 are expected, exactly
    /// one peer has to answer 200: the master.
    ///
    /// An answer without a list of peers means success if it is any 2xx, or an error whose own
    /// `status` is expected.
    #[must_use]
    pub const fn expected(&self) -> &[u16] {
        match self.kind {
            StepKind::HasBase | StepKind::Remove => &[OK, NO_BASE],
            StepKind::Status => &[OK, SLAVE],
            StepKind::Load => &[NO_CONTAINER],
            _ => &[OK],
        }
    }

    /// The peers that are down. Their statuses don't count.
    #[must_use]
    pub fn down(&self) -> &[String] {
        &self.down
    }

    /// The reaction to an unexpected answer.
    #[must_use]
    pub const fn otherwise(&self) -> Otherwise {
        match self.kind {
            StepKind::Remove => Otherwise::Continue,
            _ => Otherwise::Repeat { back: 0 },
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method(), self.route)?;
        if let Some(query) = &self.query {
            write!(f, "?{query}")?;
        }
        match &self.body {
            Some(body) => write!(f, " {body}"),
            None => Ok(()),
        }
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        object.serialize_entry("wave", &self.wave)?;
        object.serialize_entry("base", &self.base)?;
        object.serialize_entry("kind", &self.kind)?;
        object.serialize_entry("method", self.method())?;
        object.serialize_entry("route", &self.route)?;
        object.serialize_entry("query", &self.query)?;
        object.serialize_entry("body", &self.body)?;
        if !self.bases.is_empty() {
            object.serialize_entry("bases", &self.bases)?;
        }
        if !self.alternatives.is_empty() {
            object.serialize_entry("alternatives", &self.alternatives)?;
        }
        if self.expected() != [OK] {
            object.serialize_entry("expect", self.expected())?;
        }
        if !self.down.is_empty() {
            object.serialize_entry("down", &self.down)?;
        }
        if self.otherwise() == Otherwise::Continue {
            object.serialize_entry("optional", &true)?;
        }
        object.end()
    }
}
