//! Why a request has failed. OpenIO tells some causes apart only by its message, and this is the only
//! file that reads messages.

use super::status::{BAD_REQUEST, NO_BASE, READ_TIMEOUT, UNKNOWN_ERROR};

/// The start of the message of an error that isn't in the format of OpenIO.
pub(super) const FOREIGN: &str = "not an answer of OpenIO";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Nothing listens at the address of the proxy.
    NotSent,
    /// No proxy of OpenIO has answered. The request may have arrived.
    NoProxy,
    /// The proxy can't reach a service, or takes the name of the service for no address.
    Unreachable,
    /// A service has answered that it can't reach the proxy of its own `sds.conf`.
    OwnProxy,
    /// A service has got the request, and has not finished in time.
    Timeout,
    /// The volume of a service fails its probe. The service rejects all requests about databases.
    DiskFails,
    /// A service can't tell whether it has a file.
    Inaccessible,
    /// A file has failed its check, and its service has renamed the file.
    Corrupt,
    /// The receiver of a copy can't write the file.
    CannotWrite,
    /// A service has ended its work with another error.
    Internal,
    Other,
}

impl Cause {
    /// The cause of an error of a proxy, or of one service in its answer.
    pub(crate) fn of(status: u16, message: &str) -> Self {
        let has = |words| message.contains(words);
        match status {
            _ if message.starts_with(FOREIGN) => Self::NoProxy,
            // Further inside a message, these words can be the answer of a slave to its master.
            503 if message.starts_with("IO errors reported") => Self::DiskFails,
            READ_TIMEOUT => Self::Timeout,
            UNKNOWN_ERROR if has("Proxy error") => Self::OwnProxy,
            // The receiver of a copy has the same deadline as the proxy, and can notice it first.
            _ if has("Timeout (") || has("Deadline reached") => Self::Timeout,
            // Up to OpenIO 7, it then names no time.
            502 if message.ends_with("Timeout") => Self::Timeout,
            NO_BASE if is_failed_stat(message) => Self::Inaccessible,
            511 => Self::Corrupt,
            500 if message == "Handler error" => Self::CannotWrite,
            // The status of this error is an `errno`.
            ..100 if message.starts_with("mkdir(") => Self::CannotWrite,
            ..100 | BAD_REQUEST => Self::Unreachable,
            _ if has("client creation") => Self::Unreachable,
            500 => Self::Internal,
            _ => Self::Other,
        }
    }

    /// The cause behind the reason that a caller gives for a missing answer.
    pub(super) fn of_silence(reason: &str) -> Self {
        if reason.to_lowercase().contains("connection refused") {
            Self::NotSent
        } else {
            Self::NoProxy
        }
    }

    /// Whether a service has ended its work on a file with an error. It answers only after that work.
    pub(crate) const fn is_refusal(self) -> bool {
        matches!(self, Self::Corrupt | Self::CannotWrite | Self::Internal)
    }
}

/// Whether a message quotes a service that has waited in vain for a master.
pub(crate) fn is_failed_election(message: &str) -> bool {
    message.contains("Election failed")
}

/// Whether "not found" stands for an error of `stat` that doesn't show the absence of the file.
fn is_failed_stat(message: &str) -> bool {
    let has_errno = message.contains("not found : (");
    // These are "no such file" and "not a directory".
    let is_absent = message.contains(": (2)") || message.contains(": (20)");
    has_errno && !is_absent
}

#[cfg(test)]
mod tests {
    use super::Cause;

    #[test]
    fn errors_with_the_same_status_have_their_own_causes() {
        for (status, message, cause) in [
            (503, "IO errors reported: IO error on a:1 /srv/probe", Cause::DiskFails),
            (503, "no quorum [a:1/503/IO errors reported]", Cause::Other),
            (503, "Deadline reached: read", Cause::Timeout),
            (503, "not an answer of OpenIO: Deadline reached", Cause::NoProxy),
            (502, "DB_PIPEFROM: Timeout", Cause::Timeout),
            (0, "Election error: get_peers(0000,meta1): Proxy error: (7)", Cause::OwnProxy),
            (6, "Timeout", Cause::Unreachable),
            (500, "Handler error", Cause::CannotWrite),
            (500, "failed to check base", Cause::Internal),
            (30, "mkdir(/srv/11) error : 30", Cause::CannotWrite),
            (431, "Container not found : (5) Input/output error", Cause::Inaccessible),
            (431, "Container not found : (2) No such file or directory", Cause::Other),
            (2, "Connection refused", Cause::Unreachable),
        ] {
            assert_eq!(Cause::of(status, message), cause, "{message}");
        }
    }
}
