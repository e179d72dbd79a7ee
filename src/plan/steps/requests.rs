//! Writes the requests for one namespace. Services are numbers here.

use std::fmt::Write;

use serde_json::Value;

use super::DONE;
use super::step::{Otherwise, Step, StepKind};
use crate::nouns::{Base, Service, Topology};
use crate::plan::rows::quoted;

/// The statuses of an elected base: one master, all others slaves.
const ONE_MASTER: &[u16] = &[200, 303];

/// A namespace, its services, and which of them are up.
pub(super) struct Requests {
    /// The name of the namespace, encoded for a route.
    namespace: String,
    names: Vec<String>,
    /// The names as JSON strings.
    pub(super) quoted: Vec<String>,
    is_up: Vec<bool>,
}

impl Requests {
    /// Services that the topology doesn't have count as down.
    pub(super) fn new(namespace: String, names: Vec<String>, topology: &Topology) -> Self {
        let is_up = |name: &String| {
            let service = topology.find(name).and_then(|index| topology.service(index));
            service.is_some_and(Service::is_up)
        };
        Self { namespace, quoted: quoted(&names), is_up: names.iter().map(is_up).collect(), names }
    }

    pub(super) fn name(&self, service: usize) -> &str {
        &self.names[service]
    }

    pub(super) fn is_up(&self, service: usize) -> bool {
        self.is_up[service]
    }

    /// The number of these services that are up.
    pub(super) fn live(&self, services: &[usize]) -> usize {
        services.iter().filter(|service| self.is_up(**service)).count()
    }

    /// Whether a majority of these peers is up, so that they can elect a master.
    pub(super) fn has_quorum(&self, peers: &[usize]) -> bool {
        self.live(peers) > peers.len() / 2
    }

    pub(super) fn set_peers(&self, base: Base, peers: &[usize]) -> Step {
        let peers = Value::from(self.joined(peers, str::to_owned));
        let body = format!("{{\"system\":{{\"sys.peers\":{peers}}}}}");
        Step { body: Some(body), ..self.of_base(StepKind::SetPeers, base, "") }
    }

    /// A copy from the first of `sources`. The others are its alternatives.
    pub(super) fn copy(&self, base: Base, sources: &[usize], to: usize) -> Step {
        let mut alternatives = sources.iter().map(|&source| self.names[source].clone());
        let from = Value::from(alternatives.next());
        let body = format!("{{\"from\":{from},\"to\":{}}}", self.quoted[to]);
        let alternatives = alternatives.collect();
        Step { body: Some(body), alternatives, ..self.of_base(StepKind::Copy, base, "") }
    }

    pub(super) fn link(&self, bases: Vec<Base>, body: String) -> Step {
        Step { body: Some(body), ..self.of_bases(StepKind::Link, bases) }
    }

    pub(super) fn flush(&self, base: Base) -> Step {
        Step {
            route: format!("/v3.0/{}", StepKind::Flush.action()),
            ..self.of_bases(StepKind::Flush, vec![base])
        }
    }

    pub(super) fn leave(&self, base: Base, peers: &[usize]) -> Step {
        let peers_down = peers.iter().filter(|peer| !self.is_up(**peer));
        let down = peers_down.map(|&peer| self.names[peer].clone()).collect();
        let peers = self.joined(peers, percent_encode);
        let more = format!("&service_id={peers}&bypass_service_down=true");
        Step { down, ..self.of_base(StepKind::Leave, base, &more) }
    }

    pub(super) fn load(&self, base: Base, service: usize) -> Step {
        let service = percent_encode(&self.names[service]);
        Step {
            query: Some(format!("cid={}&service_id={service}", base.cid())),
            // 406 means that no container has this ID, as expected.
            expected: &[406],
            ..self.of_base(StepKind::Load, base, "")
        }
    }

    pub(super) fn remove(&self, base: Base, service: usize) -> Step {
        let more = format!("&service_id={}", percent_encode(&self.names[service]));
        Step { otherwise: Otherwise::Continue, ..self.of_base(StepKind::Remove, base, &more) }
    }

    /// Asks all `peers` of a base for their status. If none is the master, their election starts
    /// again `back` steps earlier.
    pub(super) fn status(&self, base: Base, peers: &[usize], back: usize) -> Step {
        let peers_down = peers.iter().filter(|peer| !self.is_up(**peer));
        Step {
            expected: ONE_MASTER,
            down: peers_down.map(|&peer| self.names[peer].clone()).collect(),
            otherwise: Otherwise::Repeat { back },
            ..self.of_base(StepKind::Status, base, "")
        }
    }

    /// Asks one peer of a base whether it has the expected role, master or slave.
    pub(super) fn role(&self, base: Base, peer: usize, is_master: bool, back: usize) -> Step {
        let more = format!("&service_id={}", percent_encode(&self.names[peer]));
        Step {
            expected: if is_master { DONE } else { &[303] },
            otherwise: Otherwise::Repeat { back },
            ..self.of_base(StepKind::Status, base, &more)
        }
    }

    fn joined(&self, services: &[usize], write: impl Fn(&str) -> String) -> String {
        let names = services.iter().map(|&service| write(&self.names[service]));
        names.collect::<Vec<_>>().join(",")
    }

    /// A request that the proxy forwards to the services of a base.
    fn of_base(&self, kind: StepKind, base: Base, more: &str) -> Step {
        let query = format!("type=meta1&cid={}{more}", base.cid());
        Step { query: Some(query), ..self.of_bases(kind, vec![base]) }
    }

    fn of_bases(&self, kind: StepKind, mut bases: Vec<Base>) -> Step {
        let base = bases[0];
        if bases.len() == 1 {
            bases.clear();
        }
        Step {
            wave: 0,
            base,
            bases,
            kind,
            route: format!("/v3.0/{}/{}", self.namespace, kind.action()),
            query: None,
            body: None,
            alternatives: Vec::new(),
            expected: DONE,
            down: Vec::new(),
            otherwise: Otherwise::Repeat { back: 0 },
        }
    }
}

/// Encodes all characters that a path segment or a query value can't contain (RFC 3986). The colon
/// of an address is allowed.
pub(super) fn percent_encode(text: &str) -> String {
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' | b':' => {
                encoded.push(char::from(byte));
            }
            _ => write!(encoded, "%{byte:02X}").expect("a string takes whatever is written"),
        }
    }
    encoded
}
