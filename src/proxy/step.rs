//! A request of a rehearsed run, for people to review.

use std::fmt;
use std::slice;

use serde::Serialize;

use super::request::Request;

use crate::cluster::Base;

/// The kind of a step. Prints and serializes as words, such as `set peers`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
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

/// One request to the proxy.
///
/// Prints as method, route, query and body.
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
