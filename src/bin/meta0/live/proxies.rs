//! Sends requests over HTTP. Nothing else in the program opens a connection.

use std::str::FromStr;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, thread};

use itertools::Itertools;
use meta0::PrefixMapping;
use meta0::parts::JsonError;
use meta0::proxy::{AdminRequest, Answer, Request};
use meta0::run::Call;
use ureq::http::{self, Response, Uri};
use ureq::unversioned::transport::DefaultConnector;
use ureq::{Agent, Body, Error};

use super::addresses::Addresses;

/// The maximum sizes in bytes of a mapping and of any other answer.
const MAPPING_SIZE: u64 = 200_000_000;
const ANSWER_SIZE: u64 = 4_000_000;

const CONNECT_TIME: Duration = Duration::from_secs(5);

/// The usual maximum time of a request. A proxy gives up after 60 s.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(70);

/// The maximum time of a request that a proxy or an rdir service answers by itself. Otherwise each
/// link would wait long for the flush of a proxy that hangs.
const LOCAL_TIME: Duration = Duration::from_secs(8);

/// The URL of a proxy: its scheme, its host and its port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Proxy(String);

impl FromStr for Proxy {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_ascii_lowercase();
        let (scheme, address) = match text.strip_prefix("https://") {
            Some(address) if cfg!(feature = "tls") => ("https", address),
            Some(_) => return Err("https:// needs a meta0 that is built with the feature tls"),
            None => ("http", text.trim_prefix("http://")),
        };
        let address = address.trim_suffix('/');
        if !is_host_and_port(address) {
            return Err("expected http://HOST:PORT");
        }
        Ok(Self(format!("{scheme}://{address}")))
    }
}

/// Whether a text is `HOST:PORT`, without a user, a path or a query.
fn is_host_and_port(address: &str) -> bool {
    let Ok(uri) = format!("http://{address}").parse::<Uri>() else { return false };
    let Some(host) = uri.host() else { return false };
    let Some(port) = uri.port() else { return false };
    !host.is_empty() && port.as_u16() > 0 && address == format!("{host}:{}", port.as_str())
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// An HTTP response.
pub(crate) struct RawAnswer {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
}

type Answered = (Call, Answer);

/// The proxies, and a thread for each request that is under way.
pub(crate) struct Proxies {
    all: Arc<[Proxy]>,
    client: Client,
    call_sender: Sender<Call>,
    /// The threads share this queue, and each takes a call when it is idle.
    call_receiver: Arc<Mutex<Receiver<Call>>>,
    answer_sender: Sender<Answered>,
    answer_receiver: Receiver<Answered>,
    thread_count: usize,
    /// The number of calls whose answers have not been received.
    open_calls: usize,
}

impl Proxies {
    pub(crate) fn new(all: &[Proxy], jobs: usize, timeout: Duration) -> Self {
        let (call_sender, call_receiver) = mpsc::channel();
        let (answer_sender, answer_receiver) = mpsc::channel();
        Self {
            all: all.into(),
            client: client(jobs + all.len(), timeout, Addresses::default()),
            call_sender,
            call_receiver: Arc::new(Mutex::new(call_receiver)),
            answer_sender,
            answer_receiver,
            thread_count: 0,
            open_calls: 0,
        }
    }

    /// Sends a request in the background.
    pub(crate) fn send(&mut self, call: Call) {
        self.open_calls += 1;
        // If the system refuses a thread, the call waits for another one. It fails only if there is
        // none. Sending to a channel can't fail, since both receivers live as long as `self`.
        if self.open_calls > self.thread_count
            && let Err(error) = self.add_thread()
            && self.thread_count == 0
        {
            let _ = self.answer_sender.send((call, Answer::none(error)));
            return;
        }
        let _ = self.call_sender.send(call);
    }

    fn add_thread(&mut self) -> std::io::Result<()> {
        let proxies = Arc::clone(&self.all);
        let client = self.client.clone();
        let calls = Arc::clone(&self.call_receiver);
        let answers = self.answer_sender.clone();
        thread::Builder::new().spawn(move || {
            while let Some(call) = next_call(&calls) {
                let answer = answer_call(&client, &proxies, &call);
                // If the run has ended, the answer is not needed.
                let _ = answers.send((call, answer));
            }
        })?;
        self.thread_count += 1;
        Ok(())
    }

    /// The next answer, if one arrives in time.
    pub(crate) fn receive(&mut self, time: Duration) -> Option<Answered> {
        let answer = self.answer_receiver.recv_timeout(time).ok()?;
        self.open_calls -= 1;
        Some(answer)
    }
}

/// Waits for a call. The lock is free again before the call is sent, so requests run in parallel.
fn next_call(calls: &Mutex<Receiver<Call>>) -> Option<Call> {
    calls.lock().ok()?.recv().ok()
}

/// Sends a call to its proxy, or to the rdir service that it names.
fn answer_call(client: &Client, proxies: &[Proxy], call: &Call) -> Answer {
    let result = match call.rdir().map(str::parse) {
        None => exchange(client, &proxies[call.proxy()], call),
        Some(Ok(rdir)) => exchange(client, &rdir, call),
        Some(Err(_)) => return Answer::none("the conscience has no address for this ID"),
    };
    result.unwrap_or_else(Answer::none)
}

/// The connections to proxies, and their addresses.
#[derive(Clone)]
struct Client {
    agent: Agent,
    addresses: Addresses,
}

fn client(connections: usize, timeout: Duration, addresses: Addresses) -> Client {
    let config = Agent::config_builder()
        // Neither the environment nor an answer may lead to another host.
        .proxy(None)
        .max_redirects(0)
        .http_status_as_error(false)
        .timeout_global(Some(timeout))
        .timeout_connect(Some(CONNECT_TIME))
        // A run on containers also uses a few rdir services.
        .max_idle_connections(4 * connections)
        .max_idle_connections_per_host(connections);
    #[cfg(feature = "tls")]
    let config = {
        use ureq::tls::{RootCerts, TlsConfig};
        config.tls_config(TlsConfig::builder().root_certs(RootCerts::PlatformVerifier).build())
    };
    let agent = Agent::with_parts(config.build(), DefaultConnector::new(), addresses.clone());
    Client { agent, addresses }
}

impl Proxy {
    /// Sends one request, and waits for its whole answer.
    pub(crate) fn ask(
        &self,
        request: &Request,
        namespace: &str,
        timeout: Duration,
    ) -> Result<RawAnswer, Error> {
        let client = client(0, timeout, Addresses::default());
        let mut response = self.send(&client, request, &request.path(namespace), None)?;
        let body = response.body_mut().with_config().limit(MAPPING_SIZE).read_to_vec()?;
        Ok(RawAnswer { status: response.status().as_u16(), body })
    }

    /// Sends a request. `limit` can shorten the time-out of the agent.
    fn send(
        &self,
        Client { agent, addresses }: &Client,
        request: &Request,
        path: &str,
        limit: Option<Duration>,
    ) -> Result<Response<Body>, Error> {
        let head = http::Request::builder()
            .method(request.method())
            .uri(format!("{self}{path}"))
            // Otherwise the proxy closes each connection.
            .header("Connection", "Keep-Alive");
        let timeout = agent.config().timeouts().global.into_iter().chain(limit).min();
        let result = if request.method() == "GET" {
            agent.run(agent.configure_request(head.body(())?).timeout_global(timeout).build())
        } else {
            let request = head.body(request.body().unwrap_or_default())?;
            agent.run(agent.configure_request(request).timeout_global(timeout).build())
        };
        result.inspect_err(|_| addresses.forget(self.host()))
    }

    /// The addresses by which the conscience can list this proxy, joined by commas. A failed lookup gives none,
    /// so a run takes the proxy for unnamed, and doesn't start.
    pub(super) fn addresses(&self, timeout: Duration) -> String {
        let found =
            Addresses::default().of(self.host(), timeout.min(CONNECT_TIME)).unwrap_or_default();
        found.iter().unique().join(",")
    }

    /// `HOST:PORT`.
    fn host(&self) -> &str {
        self.0.split_once("://").map_or(&self.0, |(_, host)| host)
    }
}

/// Sends the request of a call, and reads its answer.
fn exchange(client: &Client, proxy: &Proxy, call: &Call) -> Result<Answer, Error> {
    let is_local = matches!(
        call.request(),
        Request::Flush | Request::Config | Request::Admin(AdminRequest::ProxyFlushLowCache)
    );
    let limit = (is_local || call.rdir().is_some()).then_some(LOCAL_TIME);
    let mut response = proxy.send(client, call.request(), &call.path(), limit)?;

    let status = response.status();
    let body = response.body_mut().with_config();
    match call.request() {
        &Request::List { digits } if status.is_success() => {
            Ok(match PrefixMapping::read_json(body.limit(MAPPING_SIZE).reader(), digits) {
                Ok(mapping) => Answer::Mapping(mapping),
                Err(error @ JsonError::Io { .. }) => Answer::none(error),
                Err(error) => Answer::Unreadable { reason: error.to_string() },
            })
        }
        request => {
            let bytes = body.limit(ANSWER_SIZE).read_to_vec()?;
            Ok(request.answer(status.as_u16(), &bytes))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::{SocketAddr, TcpListener};

    use super::*;

    /// Sends a request to the proxy `p1:1`.
    fn ask(client: &Client) -> Result<u16, Error> {
        let proxy: Proxy = "p1:1".parse().unwrap();
        Ok(proxy.send(client, &Request::Config, "/", None)?.status().as_u16())
    }

    /// A server that gives this reply to a number of requests, and closes each connection.
    fn server(reply: &'static str, requests: usize) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten().take(requests) {
                BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
                stream.write_all(reply.as_bytes()).unwrap();
            }
        });
        address
    }

    #[test]
    fn a_host_is_looked_up_again_only_after_a_failure() {
        static ANSWERS: Mutex<Vec<SocketAddr>> = Mutex::new(Vec::new());
        let working = server("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n", 2);
        *ANSWERS.lock().unwrap() = vec![working, server("", 1)];
        let addresses = Addresses::new(|_| Ok(Vec::from_iter(ANSWERS.lock().unwrap().pop())));
        let client = client(0, TIMEOUT, addresses);

        assert_eq!([(); 3].map(|()| ask(&client).ok()), [None, Some(204), Some(204)]);
    }

    #[test]
    fn a_lookup_that_hangs_ends_with_its_request() {
        let addresses = Addresses::new(|_| {
            loop {
                thread::park();
            }
        });
        let error = ask(&client(0, Duration::from_millis(200), addresses)).unwrap_err();
        assert!(error.to_string().contains("lookup"), "{error}");
    }

    #[test]
    fn a_proxy_is_a_host_and_a_port() {
        for text in ["p1:6006", "http://p1:6006", "HTTP://P1:6006/", " p1:6006 "] {
            assert_eq!(text.parse::<Proxy>().unwrap().to_string(), "http://p1:6006");
        }
        assert!("[::1]:6006".parse::<Proxy>().is_ok());
        match "https://p1:443".parse::<Proxy>() {
            Ok(proxy) => assert!(cfg!(feature = "tls") && proxy.to_string() == "https://p1:443"),
            Err(reason) => assert!(!cfg!(feature = "tls") && reason.contains("feature tls")),
        }
        for text in
            ["", "p1", ":1", "p1:0", "p1:65536", "ftp://p1:1", "p1:1/v3.0", "p1:1@p2:2", "p1:1?a"]
        {
            assert!(text.parse::<Proxy>().is_err(), "{text}");
        }
    }
}
