//! Sends requests over HTTP. Nothing else in the program uses the network.

use std::collections::HashMap;
use std::str::FromStr;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, thread};

use meta0::PrefixMapping;
use meta0::parts::JsonError;
use meta0::proxy::{AdminRequest, Answer, Request};
use meta0::run::Call;
use ureq::config::Config;
use ureq::http::uri::Authority;
use ureq::http::{self, Response, Uri};
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};
use ureq::{Agent, Body, Error};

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
            None => ("http", text.strip_prefix("http://").unwrap_or(&text)),
        };
        let address = address.strip_suffix('/').unwrap_or(address);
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
    agent: Agent,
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
            agent: agent(jobs + all.len(), timeout),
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
        let agent = self.agent.clone();
        let calls = Arc::clone(&self.call_receiver);
        let answers = self.answer_sender.clone();
        thread::Builder::new().spawn(move || {
            while let Some(call) = next_call(&calls) {
                let answer = answer_call(&agent, &proxies, &call);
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
fn answer_call(agent: &Agent, proxies: &[Proxy], call: &Call) -> Answer {
    let result = match call.rdir().map(str::parse) {
        None => exchange(agent, &proxies[call.proxy()], call),
        Some(Ok(rdir)) => exchange(agent, &rdir, call),
        Some(Err(_)) => return Answer::none("the conscience has no address for this ID"),
    };
    result.unwrap_or_else(Answer::none)
}

fn agent(connections: usize, timeout: Duration) -> Agent {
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
    Agent::with_parts(config.build(), DefaultConnector::new(), Addresses::default())
}

/// Resolves each host once. With a time-out, the resolver of `ureq` starts a thread for each request,
/// and aborts the program if it gets none.
#[derive(Debug, Default)]
struct Addresses(Mutex<HashMap<Option<Authority>, ResolvedSocketAddrs>>);

impl Resolver for Addresses {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        _: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        let known = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let host = uri.authority().cloned();
        if let Some(addresses) = known().get(&host) {
            return Ok(addresses.clone());
        }
        let addresses = DefaultResolver::default().resolve(uri, config, NextTimeout::default())?;
        known().insert(host, addresses.clone());
        Ok(addresses)
    }
}

impl Proxy {
    /// Sends one request, and waits for its whole answer.
    pub(crate) fn ask(
        &self,
        request: &Request,
        namespace: &str,
        timeout: Duration,
    ) -> Result<RawAnswer, Error> {
        let agent = agent(0, timeout);
        let mut response = self.send(&agent, request, &request.path(namespace), None)?;
        let body = response.body_mut().with_config().limit(MAPPING_SIZE).read_to_vec()?;
        Ok(RawAnswer { status: response.status().as_u16(), body })
    }

    /// Sends a request. `limit` can shorten the time-out of the agent.
    fn send(
        &self,
        agent: &Agent,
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
        if request.method() == "GET" {
            agent.run(agent.configure_request(head.body(())?).timeout_global(timeout).build())
        } else {
            let request = head.body(request.body().unwrap_or_default())?;
            agent.run(agent.configure_request(request).timeout_global(timeout).build())
        }
    }
}

/// Sends the request of a call, and reads its answer.
fn exchange(agent: &Agent, proxy: &Proxy, call: &Call) -> Result<Answer, Error> {
    let is_local = matches!(
        call.request(),
        Request::Flush | Request::Config | Request::Admin(AdminRequest::ProxyFlushLowCache)
    );
    let limit = (is_local || call.rdir().is_some()).then_some(LOCAL_TIME);
    let mut response = proxy.send(agent, call.request(), &call.path(), limit)?;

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
    use super::Proxy;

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
