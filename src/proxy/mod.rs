//! The requests to a proxy of a namespace, and their answers, as data.
//!
//! Needs the feature `run`.
//!
//! [`AdminRequest`], [`DirectoryRequest`] and [`Meta0Request`] make a [`Request`]. Send it with any
//! HTTP client, and read the result as an [`Answer`]. To move bases, use [`run`](crate::run).

mod admin;
mod answer;
mod cause;
mod directory;
mod history;
mod meta0;
mod meta2;
mod parse;
mod request;
mod route;
mod step;
mod success;

pub use admin::AdminRequest;
pub use answer::{Answer, CacheStatus, PeerAnswer};
pub use directory::{DirectoryRequest, LinkedService};
pub use meta0::Meta0Request;
pub use meta2::Meta2Request;
pub use request::Request;
pub use route::{Database, Reference};
pub use step::{Step, StepKind};
pub use success::AnswerError;

pub(crate) use cause::{Cause, is_failed_election};
pub(crate) use history::{Fetch, History};
pub(crate) use meta2::{ContainerId, DatabaseId, Index, IndexEntry};
pub(crate) use route::percent_encode;

/// The property in which each copy of a base stores the services of the base.
pub(crate) const PEERS_KEY: &str = "sys.peers";

/// The property of a base that names services whose old copies may have data that the base lacks. A name
/// can have `=REASON` after it.
pub(crate) const KEPT_KEY: &str = "sys.meta0.kept";

/// The property of a base that names the receiver of its latest copy. After a comma, it can have what a later run
/// has to know of the election.
pub(crate) const RECEIVER_KEY: &str = "sys.meta0.copy";

/// The property of a container that has the time of its creation.
pub(crate) const CREATED_KEY: &str = "sys.m2.ctime";

/// The start of the properties that runs store in the reference of a container. OpenIO deletes the
/// properties `meta2.*` with the container.
pub(crate) const MARK_PREFIX: &str = "meta2.meta0.";

/// The rest of a key after [`MARK_PREFIX`], or after the prefix of release 0.2.
pub(crate) fn mark_in(key: &str) -> Option<&str> {
    key.strip_prefix(MARK_PREFIX).or_else(|| key.strip_prefix("meta0."))
}

/// The services in the value of a property such as `sys.peers`.
pub(crate) fn names_in(value: &str) -> impl Iterator<Item = String> {
    value.split(',').filter(|name| !name.is_empty()).map(str::to_owned)
}

/// The number of writes in the value of a property such as `version:main.users`.
pub(crate) fn version_in(value: &str) -> Option<u64> {
    value.split(':').next()?.parse().ok()
}

/// Statuses of OpenIO. They are inside an answer, and differ from those of HTTP.
pub(crate) mod status {
    /// A service has answered with an error that has no number.
    pub(crate) const UNKNOWN_ERROR: u16 = 0;
    /// Nothing listens at the address of a service.
    pub(crate) const REFUSED: u16 = 2;
    /// A service got a request, and did not answer in time.
    pub(crate) const READ_TIMEOUT: u16 = 7;
    /// A proxy takes a service for down, and has not asked it.
    pub(crate) const AVOIDED: u16 = 8;
    /// Done. In an election: the master.
    pub(crate) const OK: u16 = 200;
    /// A slave. The message is the address of its master.
    pub(crate) const SLAVE: u16 = 303;
    pub(crate) const BAD_REQUEST: u16 = 400;
    pub(crate) const NO_CONTAINER: u16 = 406;
    /// The service has no file of the base, or doesn't hold the base.
    pub(crate) const NO_BASE: u16 = 431;
    /// A meta1 service hasn't loaded the prefix.
    pub(crate) const NOT_LOADED: u16 = 450;
    /// The conscience doesn't know a type of services.
    pub(crate) const NO_SUCH_TYPE: u16 = 453;

    /// Whether a status means that the service did not answer.
    pub(crate) const fn is_silence(status: u16) -> bool {
        status < 100 && status != UNKNOWN_ERROR
    }

    /// Whether a status means that a proxy waits for the service, or would wait. A connection that is
    /// refused, reset or closed takes no time.
    pub(crate) const fn is_hanging(status: u16) -> bool {
        is_silence(status) && !matches!(status, 2..=4)
    }

    /// Whether a request with this status has ended: it was done, rejected, or never sent to a
    /// service. After a reset, a time-out or an error of a server, it may still be running.
    pub(crate) const fn is_final(status: u16) -> bool {
        matches!(status, 2 | 5 | 6 | 8 | 200..=407 | 409..=498)
    }
}
