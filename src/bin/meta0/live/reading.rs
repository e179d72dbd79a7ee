//! Reads from a namespace through the proxies that answer. One that hangs costs a few seconds.
#![expect(clippy::result_large_err, reason = "there is one answer for each proxy")]

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::{Duration, Instant};

use meta0::proxy::{Answer, Meta0Request, Request};
use meta0::{Digits, MissingLocation, Topology};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::proxies::RawAnswer;
use super::{Namespace, Proxy};
use crate::failure::{Failure, Kind};
use crate::input::Input;
use crate::text::words::escaped;

/// The time for which a proxy is awaited if another can take its place.
const HEAD_START: Duration = Duration::from_secs(3);

/// What messages call the list of meta0.
const MAPPING: &str = "mapping";

/// The result of a request to one proxy.
struct Reply {
    /// The place of the proxy in [`Namespace::proxies`].
    place: usize,
    /// The body of the answer, or the reason why there is no usable one.
    body: Result<Vec<u8>, Answer>,
}

/// A proxy that did not answer as one.
#[derive(Debug, Clone)]
pub(crate) struct SilentProxy {
    pub(crate) proxy: Proxy,
    pub(crate) reason: Answer,
}

impl SilentProxy {
    /// Whether the proxy has answered with the failure of a service behind it.
    const fn blames_service(&self) -> bool {
        matches!(self.reason, Answer::Error { status: ..100 | 500 | 503, .. })
    }
}

impl Namespace {
    /// Asks a proxy in the background. Its answer counts if it is JSON of the form `T`.
    fn ask<T: DeserializeOwned>(&self, place: usize, request: &Request, replies: &Sender<Reply>) {
        let proxy = self.proxies[place].clone();
        let name = self.name.clone();
        let timeout = self.timeout;
        let request = request.clone();
        let sender = replies.clone();
        let spawned = thread::Builder::new().spawn(move || {
            let body = match proxy.ask(&request, &name, timeout) {
                Ok(RawAnswer { status: 200, body }) if has_form::<T>(&body) => Ok(body),
                Ok(RawAnswer { status, body }) => Err(request.answer(status, &body)),
                Err(error) => Err(Answer::none(error)),
            };
            // After a late reply, nothing listens any more.
            let _ = sender.send(Reply { place, body });
        });
        if let Err(error) = spawned {
            let _ = replies.send(Reply { place, body: Err(Answer::none(error)) });
        }
    }

    /// Asks all proxies for their settings, and sets aside those that don't answer. Returns the
    /// digits of the first one that does.
    pub(super) fn contact(&mut self) -> Result<Digits, Failure> {
        let (sender, replies) = mpsc::channel();
        let deadline = Instant::now() + HEAD_START;
        for place in 0..self.proxies.len() {
            self.ask::<IgnoredAny>(place, &Request::Config, &sender);
        }
        // Without this sender, the channel closes when all proxies have replied.
        drop(sender);

        let mut results = vec![Err(late()); self.proxies.len()];
        loop {
            // The deadline applies only once a proxy can take the place of the others.
            let reply = if results.iter().any(Result::is_ok) {
                replies.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok()
            } else {
                replies.recv().ok()
            };
            let Some(Reply { place, body }) = reply else { break };
            results[place] = body.and_then(|body| digits_in(&body));
        }

        let digits = results.iter().flatten().next().copied();
        self.set_aside(|place| results[place].clone().err());
        digits.ok_or_else(|| self.unreadable("settings"))
    }

    /// Sends a read-only request to each proxy in turn, until one has answered with JSON of the
    /// form `T`. Returns that text, in place of a file, and sets aside the proxies before that one.
    fn read<T: DeserializeOwned>(
        &mut self,
        what: &str,
        request: &Request,
    ) -> Result<Input, Failure> {
        let (sender, replies) = mpsc::channel();
        let mut failures = BTreeMap::new();
        let mut unasked = 0..self.proxies.len();
        while failures.len() < self.proxies.len() {
            // The next proxy is asked after a failure or a head start. Slow ones can still win.
            if let Some(place) = unasked.next() {
                self.ask::<T>(place, request, &sender);
            }
            let Ok(reply) = replies.recv_timeout(HEAD_START) else { continue };
            match reply.body {
                Ok(body) => {
                    self.set_aside(|place| {
                        let was_asked_before = place < reply.place;
                        was_asked_before.then(|| failures.remove(&place).unwrap_or_else(late))
                    });
                    let name = format!("the {what} of {}", escaped(&self.name));
                    let text = String::from_utf8_lossy(&body).into_owned();
                    return Ok(Input::Text { name, text });
                }
                Err(reason) => {
                    failures.insert(reply.place, reason);
                }
            }
        }
        self.set_aside(|place| failures.remove(&place));
        Err(self.unreadable(what))
    }

    /// Moves each proxy to the silent ones if `reason_at` has a reason for its place.
    fn set_aside(&mut self, mut reason_at: impl FnMut(usize) -> Option<Answer>) {
        for (place, proxy) in std::mem::take(&mut self.proxies).into_iter().enumerate() {
            match reason_at(place) {
                Some(reason) => self.silent.push(SilentProxy { proxy, reason }),
                None => self.proxies.push(proxy),
            }
        }
    }

    fn unreadable(&self, what: &str) -> Failure {
        let reasons: Vec<_> = self
            .silent
            .iter()
            .map(|silent| format!("{}: {}", silent.proxy, silent.reason))
            .collect();
        let name = escaped(&self.name);
        let hint = if reasons.iter().any(|reason| reason.contains("invalid peer certificate")) {
            "the certificate has to name this host, and this machine has to trust its issuer. On \
             Linux, SSL_CERT_FILE can name a file with the trusted certificates"
                .to_owned()
        } else if what == MAPPING && self.silent.iter().any(SilentProxy::blames_service) {
            "the proxy answers, but gets no mapping from meta0: start the meta0 services".to_owned()
        } else {
            format!("check that this is a proxy of the namespace {name}")
        };
        Failure::new(format!("can't read the {what} of {name}: {}", reasons.join("; ")))
            .of_kind(Kind::Input)
            .hint(hint)
    }

    /// The list of services. With `has_stats`, it has their statistics, such as `stat.space`.
    pub(crate) fn services(&mut self, has_stats: bool) -> Result<Input, Failure> {
        let without_location = MissingLocation::UseHost;
        let request = if has_stats {
            Meta0Request::ServicesWithStats { without_location }
        } else {
            Meta0Request::Services { without_location }
        };
        self.read::<Vec<IgnoredAny>>("list of services", &request.into())
    }

    /// The services that the conscience lists, if it answers. No proxy is set aside, since a run
    /// has to flush all of them.
    pub(crate) fn topology(&self) -> Option<Topology> {
        let (topology, _) = self.clone().services(false).ok()?.read_topology(None).ok()?;
        Some(topology)
    }

    /// The mapping. `None` if meta0 lists no base.
    pub(crate) fn mapping(&mut self) -> Result<Option<Input>, Failure> {
        let request = Request::List { digits: Digits::MAX };
        let input = self.read::<BTreeMap<String, Vec<IgnoredAny>>>(MAPPING, &request)?;
        match &input {
            Input::Text { text, .. } if is_empty_object(text) => Ok(None),
            _ => Ok(Some(input)),
        }
    }
}

fn is_empty_object(json: &str) -> bool {
    json.chars().filter(|letter| !letter.is_whitespace()).eq("{}".chars())
}

/// The reason for a proxy that another one has overtaken.
fn late() -> Answer {
    Answer::none(format!("not within {} s", HEAD_START.as_secs()))
}

fn has_form<T: DeserializeOwned>(body: &[u8]) -> bool {
    serde_json::from_str::<T>(&String::from_utf8_lossy(body)).is_ok()
}

/// The digits in the settings of a proxy.
fn digits_in(body: &[u8]) -> Result<Digits, Answer> {
    let settings = match Request::Config.answer(200, body) {
        Answer::Properties(settings) => settings,
        answer => return Err(answer),
    };
    let digits = settings.get("ns.meta1_digits").and_then(|value| value.parse().ok());
    digits.ok_or_else(|| Answer::Unreadable {
        reason: "the settings have no valid ns.meta1_digits".to_owned(),
    })
}
