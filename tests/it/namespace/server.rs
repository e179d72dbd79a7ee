//! The namespace behind HTTP: one port of this machine for each proxy.
//!
//! A thread serves each connection, since a client keeps some open while it waits on others.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::Namespace;
use super::request::{Answer, Request};

/// Stops when it is dropped.
pub(crate) struct Server {
    shared: Arc<Shared>,
    proxies: Vec<(SocketAddr, JoinHandle<()>)>,
}

struct Shared {
    namespace: Mutex<Namespace>,
    link_time: Duration,
    is_stopped: AtomicBool,
}

impl Server {
    /// `link_time` is how long each `meta0_force` takes.
    pub(crate) fn start(namespace: Namespace, link_time: Duration) -> Self {
        let proxies = namespace.proxies.len();
        let (namespace, is_stopped) = (Mutex::new(namespace), AtomicBool::new(false));
        let shared = Arc::new(Shared { namespace, link_time, is_stopped });
        let proxy = |proxy| {
            let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
            let address = listener.local_addr().expect("a port");
            let shared = Arc::clone(&shared);
            (address, thread::spawn(move || Shared::accept(&shared, &listener, proxy)))
        };
        Self { proxies: (0..proxies).map(proxy).collect(), shared: Arc::clone(&shared) }
    }

    /// Where a proxy listens: `127.0.0.1:PORT`.
    pub(crate) fn address(&self, proxy: usize) -> String {
        self.proxies[proxy].0.to_string()
    }

    /// The namespace. Requests wait while a test holds it.
    pub(crate) fn namespace(&self) -> MutexGuard<'_, Namespace> {
        self.shared.namespace()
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
        self.namespace.lock().expect("no request panics")
    }

    fn accept(shared: &Arc<Self>, listener: &TcpListener, proxy: usize) {
        for stream in listener.incoming() {
            if shared.is_stopped.load(Ordering::Relaxed) {
                return;
            }
            let (Ok(stream), shared) = (stream, Arc::clone(shared)) else { continue };
            // The thread ends when the client closes the connection.
            thread::spawn(move || shared.serve(&stream, proxy));
        }
    }

    /// Answers the requests of a connection until the client closes it.
    fn serve(&self, mut stream: &TcpStream, proxy: usize) -> io::Result<()> {
        let mut input = BufReader::new(stream);
        loop {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                if input.read_until(b'\n', &mut head)? == 0 {
                    return Ok(());
                }
            }
            let head = String::from_utf8_lossy(&head).into_owned();
            let mut body = vec![0; header(&head, "content-length").parse().unwrap_or(0)];
            input.read_exact(&mut body)?;
            let (status, answer) = self.answer(&head, &String::from_utf8_lossy(&body), proxy);
            let text = if answer.is_null() { String::new() } else { answer.to_string() };
            let length = text.len();
            // After a first part, TCP would wait 40 ms for an acknowledgement.
            let whole = format!("HTTP/1.1 {status} -\r\nContent-Length: {length}\r\n\r\n{text}");
            stream.write_all(whole.as_bytes())?;
            if header(&head, "connection") == "close" {
                return Ok(());
            }
        }
    }

    fn answer(&self, head: &str, body: &str, proxy: usize) -> Answer {
        let mut words = head.split(' ');
        let [method, target] = [(); 2].map(|()| words.next().unwrap_or_default());
        let (route, query) = target.split_once('?').unwrap_or((target, ""));
        let mapping = self.namespace().mapping();
        if route.ends_with("/meta0_force") {
            thread::sleep(self.link_time);
        }
        self.namespace().request_begun(proxy, mapping, Request { method, route, query, body })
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
    use std::thread;
    use std::time::Duration;

    use crate::namespace::{Namespace, Server};
    use crate::notation::{base, digits, filled, mapping, topology};

    fn server(link_time: Duration) -> Server {
        let topology = topology("a=h1 b=h2 c=h3 d=h4");
        Server::start(Namespace::new(&topology, &filled(1, &["a", "b"], ""), 2), link_time)
    }

    /// The whole answer to a request.
    fn post(address: &str, target: &str, body: &str) -> String {
        let mut stream = TcpStream::connect(address).unwrap();
        let length = body.len();
        write!(
            stream,
            "POST {target} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\
             Content-Length: {length}\r\n\r\n{body}"
        )
        .unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    }

    fn link(server: &Server, proxy: usize, bases: &str) -> String {
        let mapping = mapping(1, bases);
        let body = mapping.to_json_of(mapping.iter().map(|(base, _)| base)).replace('\n', "");
        post(&server.address(proxy), "/v3.0/NS/admin/meta0_force", &body)
    }

    #[test]
    fn each_proxy_answers_on_its_port() {
        let server = server(Duration::ZERO);
        assert_ne!(server.address(0), server.address(1));
        let cid = base(digits(1), "F").cid();
        let target = format!("/v3.0/NS/admin/status?type=meta1&cid={cid}");
        for proxy in 0..2 {
            let answer = post(&server.address(proxy), &target, "");
            assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
            assert!(answer.contains(r#""a":{"body":"","status":{"message":"OK","status":200}}"#));
        }
        assert_eq!(server.namespace().requests()["admin/status"], 2);
    }

    #[test]
    fn of_two_links_at_once_only_one_lasts() {
        let server = server(Duration::from_secs(1));
        let answers = thread::scope(|scope| {
            let links = [(0, "0: c d"), (1, "1: c d")].map(|(proxy, bases)| {
                let server = &server;
                scope.spawn(move || link(server, proxy, bases))
            });
            links.map(|link| link.join().unwrap())
        });
        assert!(answers.iter().all(|answer| answer.starts_with("HTTP/1.1 204 ")), "{answers:?}");
        let mapping = server.namespace().request(0, "GET", "/v3.0/NS/admin/meta0_list", "", "").1;
        let changed = ["0000", "1000"].map(|prefix| mapping[prefix][0] == "c");
        assert_eq!(changed.iter().filter(|changed| **changed).count(), 1);
    }
}
