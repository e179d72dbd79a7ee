//! The requests to a proxy of a namespace, and their answers, as data.

mod answer;
mod request;
mod step;

pub use answer::{Answer, PeerAnswer};
pub use request::Request;
pub(crate) use request::{KEPT_KEY, PEERS_KEY, percent_encode};
pub use step::{Otherwise, Step, StepKind};

/// Statuses of OpenIO. They are inside an answer, and differ from those of HTTP.
pub(crate) mod status {
    /// A service got a request, and did not answer in time.
    pub(crate) const READ_TIMEOUT: u16 = 7;
    /// Done. In an election: the master.
    pub(crate) const OK: u16 = 200;
    /// A slave. The message is the address of its master.
    pub(crate) const SLAVE: u16 = 303;
    pub(crate) const BAD_REQUEST: u16 = 400;
    pub(crate) const NO_CONTAINER: u16 = 406;
    /// The service has no file of the base, or doesn't hold the base.
    pub(crate) const NO_BASE: u16 = 431;
    /// The receiver of a copy is a slave of another service than the source.
    pub(crate) const OTHER_MASTER: u16 = 472;
    /// The receiver of a copy is the master.
    pub(crate) const IS_MASTER: u16 = 473;

    /// Whether a status means that the service did not answer.
    pub(crate) const fn is_silence(status: u16) -> bool {
        status < 100
    }
}
