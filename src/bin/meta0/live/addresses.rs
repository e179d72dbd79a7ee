//! Looks up the addresses of hosts.

use std::collections::HashMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread;
use std::time::Duration;

use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::http::uri::Authority;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

/// Finds the addresses of `HOST:PORT`, however long that takes.
type Lookup = fn(&str) -> io::Result<Vec<SocketAddr>>;

/// Keeps the addresses of each host until a request to it fails. The resolver of `ureq` starts a thread
/// and a lookup for each request.
#[derive(Debug, Clone)]
pub(super) struct Addresses {
    known: Arc<Mutex<HashMap<String, Vec<SocketAddr>>>>,
    lookup: Lookup,
}

impl Default for Addresses {
    fn default() -> Self {
        Self::new(|host| Ok(host.to_socket_addrs()?.collect()))
    }
}

impl Addresses {
    pub(super) fn new(lookup: Lookup) -> Self {
        Self { known: Arc::default(), lookup }
    }

    /// The addresses of `HOST:PORT`, if they are found in time.
    pub(super) fn of(&self, host: &str, time: Duration) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = host.parse() {
            return Ok(vec![address]);
        }
        if let Some(addresses) = self.known().get(host) {
            return Ok(addresses.clone());
        }

        // The system has no lookup with a time-out.
        let (sender, receiver) = mpsc::channel();
        let lookup = self.lookup;
        let name = host.to_owned();
        thread::Builder::new().spawn(move || sender.send(lookup(&name)).ok())?;
        let Ok(result) = receiver.recv_timeout(time) else {
            return Err(io::Error::other("the lookup of the host name timed out"));
        };
        let addresses = result?;
        self.known().insert(host.to_owned(), addresses.clone());
        Ok(addresses)
    }

    /// Makes the next request look the host up again, since it may have moved.
    pub(super) fn forget(&self, host: &str) {
        self.known().remove(host);
    }

    fn known(&self) -> MutexGuard<'_, HashMap<String, Vec<SocketAddr>>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Resolver for Addresses {
    fn resolve(
        &self,
        uri: &Uri,
        _: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        let host = uri.authority().map_or("", Authority::as_str);
        let mut resolved = self.empty();
        for address in self.of(host, *timeout.after)? {
            // The list has room for 16.
            _ = resolved.try_push(address);
        }
        if resolved.is_empty() { Err(Error::HostNotFound) } else { Ok(resolved) }
    }
}
