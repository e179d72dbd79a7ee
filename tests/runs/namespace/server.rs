//! The namespace behind HTTP: one loopback port for each proxy and each rdir service.
//!
//! A thread serves each connection, since a client keeps some open while it waits on others. The
//! time of the namespace follows the clock.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::message::{Reply, Request};
use super::{Namespace, PROXIES};

/// What becomes of a request.
#[derive(Debug, Clone)]
pub(crate) enum Fate {
    Served,
    /// The connection is closed, and the request has no effect.
    RequestLost,
    /// The request has its effect, and then the connection is closed.
    ReplyLost,
    /// The request has no effect, and gets this reply after [`Reply::takes`].
    Answered(Reply),
}

type Hook = Box<dyn FnMut(&mut Namespace, Request<'_>) -> Fate + Send>;

/// Stops when it is dropped.
pub(crate) struct Server {
    shared: Arc<Shared>,
    proxies: Vec<(SocketAddr, JoinHandle<()>)>,
}

struct Shared {
    namespace: Mutex<Namespace>,
    /// When the time of the namespace last followed the clock.
    clock: Mutex<Instant>,
    hook: Mutex<Hook>,
    requests: Mutex<BTreeMap<String, usize>>,
    is_stopped: AtomicBool,
}

impl Server {
    /// Serves a namespace, and shortens its times: a link takes up to `link_time`, a copy up to a
    /// tenth of it, and a request waits as long as a link for an election.
    pub(crate) fn start(mut namespace: Namespace, link_time: Duration) -> Self {
        let settings = &mut namespace.settings;
        settings.lists_all_prefixes = true;
        (settings.link_time, settings.election_timeout) = (link_time, link_time);
        settings.copy_time = link_time / 10;
        let ports = PROXIES + namespace.rdirs.len();
        let shared = Arc::new(Shared {
            namespace: Mutex::new(namespace),
            clock: Mutex::new(Instant::now()),
            hook: Mutex::new(Box::new(|_, _| Fate::Served)),
            requests: Mutex::default(),
            is_stopped: AtomicBool::new(false),
        });
        let proxy = |proxy| {
            let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
            let address = listener.local_addr().expect("a port");
            if let Some(rdir) = usize::checked_sub(proxy, PROXIES) {
                shared.namespace().rdirs[rdir].address = address.to_string();
            }
            let shared = Arc::clone(&shared);
            (address, thread::spawn(move || Shared::accept(&shared, &listener, proxy)))
        };
        Self { proxies: (0..ports).map(proxy).collect(), shared: Arc::clone(&shared) }
    }

    /// Where a proxy listens: `127.0.0.1:PORT`.
    pub(crate) fn address(&self, proxy: usize) -> String {
        self.proxies[proxy].0.to_string()
    }

    /// The namespace. Requests wait while a test holds it.
    pub(crate) fn namespace(&self) -> MutexGuard<'_, Namespace> {
        self.shared.namespace()
    }

    /// How many requests have come for a [route](Request::route).
    pub(crate) fn requests(&self, route: &str) -> usize {
        self.shared.requests.lock().unwrap().get(route).copied().unwrap_or_default()
    }

    /// Sets the function that is called before each request.
    pub(crate) fn before_request(
        &self,
        hook: impl FnMut(&mut Namespace, Request<'_>) -> Fate + Send + 'static,
    ) {
        *self.shared.hook.lock().unwrap() = Box::new(hook);
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::Relaxed);
        for (address, thread) in self.proxies.drain(..) {
            // Wakes the thread, which then sees that it is to stop.
            drop(TcpStream::connect(address));
            drop(thread.join());
        }
    }
}

impl Shared {
    fn namespace(&self) -> MutexGuard<'_, Namespace> {
        let mut namespace = self.namespace.lock().expect("no request panics");
        let now = Instant::now();
        namespace.pass(now - std::mem::replace(&mut *self.clock.lock().unwrap(), now));
        namespace
    }

    fn accept(shared: &Arc<Self>, listener: &TcpListener, proxy: usize) {
        for stream in listener.incoming() {
            if shared.is_stopped.load(Ordering::Relaxed) {
                return;
            }
            let (Ok(stream), shared) = (stream, Arc::clone(shared)) else { continue };
            // The thread ends with the connection.
            thread::spawn(move || shared.serve(&stream, proxy));
        }
    }

    /// Answers the requests of a connection. It stays open only if the client asks for that.
    fn serve(&self, mut stream: &TcpStream, proxy: usize) -> io::Result<()> {
        let mut input = BufReader::new(stream);
        loop {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                if input.read_line(&mut head)? == 0 {
                    return Ok(());
                }
            }
            let mut body = vec![0; header(&head, "content-length").parse().unwrap_or(0)];
            input.read_exact(&mut body)?;
            let mut words = head.split(' ');
            let [method, path] = [(); 2].map(|()| words.next().unwrap_or_default());
            let request = Request { proxy, method, path, body: &String::from_utf8_lossy(&body) };
            let Some(Reply { http, body, .. }) = self.answer(request) else { return Ok(()) };
            let stays_open = header(&head, "connection").eq_ignore_ascii_case("keep-alive");
            let (connection, length) =
                (if stays_open { "Keep-Alive" } else { "Close" }, body.len());
            // After a first part, TCP would wait 40 ms for an acknowledgement.
            let whole = format!(
                "HTTP/1.1 {http} -\r\nConnection: {connection}\r\n\
                 Content-Length: {length}\r\n\r\n{body}"
            );
            stream.write_all(whole.as_bytes())?;
            if !stays_open {
                return Ok(());
            }
        }
    }

    fn answer(&self, request: Request<'_>) -> Option<Reply> {
        *self.requests.lock().unwrap().entry(request.route().to_owned()).or_default() += 1;
        let mut namespace = self.namespace();
        let fate = self.hook.lock().unwrap()(&mut namespace, request);
        let reply = match &fate {
            Fate::RequestLost => return None,
            Fate::Answered(reply) => reply.clone(),
            Fate::Served | Fate::ReplyLost => namespace.send(request),
        };
        drop(namespace);
        thread::sleep(reply.takes);
        let reply = self.namespace().receive(reply);
        (!matches!(fate, Fate::ReplyLost)).then_some(reply)
    }
}

/// The value of a header, or nothing.
fn header<'a>(head: &'a str, name: &str) -> &'a str {
    let headers = head.lines().filter_map(|line| line.split_once(": "));
    let mut values = headers.filter(|(other, _)| other.eq_ignore_ascii_case(name));
    values.next().map_or("", |(_, value)| value)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpStream;
    use std::time::Duration;

    use crate::namespace::{Fate, Namespace, Reply, Server, Settings};
    use crate::notation::filled;

    fn server() -> Server {
        let namespace = Namespace::new(["c"], &filled(1, &["a", "b"], ""), Settings::default());
        Server::start(namespace, Duration::ZERO)
    }

    /// All that a proxy sends for some requests on one connection.
    fn exchange(server: &Server, proxy: usize, requests: &[&str]) -> String {
        let mut stream = TcpStream::connect(server.address(proxy)).unwrap();
        let heads = requests.join(" HTTP/1.1\r\nConnection: Keep-Alive\r\n\r\n");
        stream.write_all(format!("{heads} HTTP/1.1\r\n\r\n").as_bytes()).unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    }

    #[test]
    fn each_proxy_lists_all_prefixes_and_keeps_a_connection_on_request() {
        let server = server();
        for proxy in 0..2 {
            let requests = ["GET /v3.0/config", "GET /v3.0/NS/admin/meta0_list"];
            let answer = exchange(&server, proxy, &requests);
            assert_eq!(answer.matches("HTTP/1.1 200 ").count(), 2);
            assert_eq!(answer.matches(r#"["a","b"]"#).count(), 65_536);
        }
        assert_eq!(server.requests("admin/meta0_list"), 2);
    }

    #[test]
    fn a_hook_decides_the_fate_of_each_request() {
        let server = server();
        let busy = Fate::Answered(Reply::error(503, 503, "busy"));
        let mut fates = [Fate::RequestLost, busy, Fate::ReplyLost].into_iter();
        server.before_request(move |_, _| fates.next().unwrap());
        for (start, flushes) in [(None, 0), (Some("HTTP/1.1 503"), 0), (None, 1)] {
            let answer = exchange(&server, 1, &["POST /v3.0/cache/flush/high"]);
            assert_eq!(answer.get(..12), start);
            assert_eq!(server.namespace().flushes, [0, flushes]);
        }
    }
}
