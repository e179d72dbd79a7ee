//! Reads from a namespace through the proxies that answer. One that hangs costs a few seconds.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::{Duration, Instant};

use meta0::proxy::{Answer, Meta0Request, Request};
use meta0::{Digits, MissingLocation, Topology};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::{Namespace, Proxy};
use crate::failure::{Failure, Kind};
use crate::input::Input;
use crate::text::words::escaped;

/// The time for which a proxy is awaited if another can take its place.
const HEAD_START: Duration = Duration::from_secs(3);

/// The number of a proxy, and the body of its answer or the reason why it has none.
type Reply = (usize, Result<Vec<u8>, Answer>);

/// A proxy that did not answer as one.
#[derive(Debug, Clone)]
pub(crate) struct SilentProxy {
    pub(crate) proxy: Proxy,
    pub(crate) reason: Answer,
}

impl Namespace {
    /// Asks a proxy in the background. Its answer counts if it is JSON of the form `T`.
    fn ask<T: DeserializeOwned>(&self, at: usize, request: &Request, replies: &Sender<Reply>) {
        let (proxy, name, timeout) = (self.proxies[at].clone(), self.name.clone(), self.timeout);
        let (request, sender) = (request.clone(), replies.clone());
        let ask = move || {
            let reply = match proxy.ask(&request, &name, timeout) {
                Ok((200, body)) if has_form::<T>(&body) => Ok(body),
                Ok((status, body)) => Err(request.answer(status, &body)),
                Err(error) => Err(Answer::none(error)),
            };
            _ = sender.send((at, reply));
        };
        if let Err(error) = thread::Builder::new().spawn(ask) {
            _ = replies.send((at, Err(Answer::none(error))));
        }
    }

    /// Asks all proxies for their settings, and sets aside those that don't answer. Returns the
    /// digits of the first one that does.
    pub(super) fn contact(&mut self) -> Result<Digits, Failure> {
        let ((sender, replies), end) = (mpsc::channel(), Instant::now() + HEAD_START);
        for at in 0..self.proxies.len() {
            self.ask::<IgnoredAny>(at, &Request::Config, &sender);
        }
        drop(sender);
        let mut results = vec![Err(late()); self.proxies.len()];
        while let Some((at, reply)) = if results.iter().any(Result::is_ok) {
            replies.recv_timeout(end.saturating_duration_since(Instant::now())).ok()
        } else {
            replies.recv().ok()
        } {
            results[at] = reply.and_then(|body| digits_in(&body));
        }
        let digits = results.iter().flatten().next().copied();
        self.set_aside(|at| results[at].clone().err());
        digits.ok_or_else(|| self.unreadable("settings"))
    }

    /// Sends a read-only request to each proxy in turn, until one has answered with JSON of the form
    /// `T`. Returns that text, in place of a file, and sets aside the proxies before that one.
    fn read<T: DeserializeOwned>(
        &mut self,
        what: &str,
        request: &Request,
    ) -> Result<Input, Failure> {
        let ((sender, replies), mut failed) = (mpsc::channel(), BTreeMap::new());
        let mut unasked = 0..self.proxies.len();
        while failed.len() < self.proxies.len() {
            unasked.next().into_iter().for_each(|at| self.ask::<T>(at, request, &sender));
            match replies.recv_timeout(HEAD_START) {
                Ok((winner, Ok(body))) => {
                    self.set_aside(|at| {
                        (at < winner).then(|| failed.remove(&at).unwrap_or_else(late))
                    });
                    let name = format!("the {what} of {}", escaped(&self.name));
                    let text = String::from_utf8_lossy(&body).into_owned();
                    return Ok(Input::Text { name, text });
                }
                Ok((at, Err(reason))) => _ = failed.insert(at, reason),
                Err(_) => {}
            }
        }
        self.set_aside(|at| failed.remove(&at));
        Err(self.unreadable(what))
    }

    /// Leaves out each proxy for whose number there is a reason.
    fn set_aside(&mut self, mut reason: impl FnMut(usize) -> Option<Answer>) {
        for (at, proxy) in std::mem::take(&mut self.proxies).into_iter().enumerate() {
            match reason(at) {
                Some(reason) => self.silent.push(SilentProxy { proxy, reason }),
                None => self.proxies.push(proxy),
            }
        }
    }

    fn unreadable(&self, what: &str) -> Failure {
        let reasons: Vec<_> =
            self.silent.iter().map(|it| format!("{}: {}", it.proxy, it.reason)).collect();
        let name = escaped(&self.name);
        let hint = if reasons.iter().any(|it| it.contains("invalid peer certificate")) {
            "the certificate has to name this host, and this machine has to trust its issuer. On \
             Linux, SSL_CERT_FILE can name a file with the trusted certificates"
                .to_owned()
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

    /// The services that the conscience lists, if it answers. No proxy is set aside, since a run has
    /// to flush all of them.
    pub(crate) fn topology(&self) -> Option<Topology> {
        self.clone().services(false).and_then(|list| list.read_topology()).ok()
    }

    /// The mapping. `None` if the namespace has none yet.
    pub(crate) fn mapping(&mut self) -> Result<Option<Input>, Failure> {
        let request = Request::List { digits: Digits::MAX };
        let input = self.read::<BTreeMap<String, Vec<IgnoredAny>>>("mapping", &request)?;
        let is_empty = |text: &str| text.chars().filter(|it| !it.is_whitespace()).eq("{}".chars());
        Ok(Some(input).filter(|it| !matches!(it, Input::Text { text, .. } if is_empty(text))))
    }
}

fn late() -> Answer {
    Answer::none(format!("not within {} s", HEAD_START.as_secs()))
}

fn has_form<T: DeserializeOwned>(body: &[u8]) -> bool {
    serde_json::from_str::<T>(&String::from_utf8_lossy(body)).is_ok()
}

fn digits_in(settings: &[u8]) -> Result<Digits, Answer> {
    let digits = match Request::Config.answer(200, settings) {
        Answer::Properties(settings) => settings.get("ns.meta1_digits").map(|it| it.parse()),
        answer => return Err(answer),
    };
    let reason = "the settings have no valid ns.meta1_digits".to_owned();
    digits.and_then(Result::ok).ok_or(Answer::Unreadable { reason })
}
