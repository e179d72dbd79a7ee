//! The steps of a plan: the requests to the proxy that carry it out.
//!
//! A plan only says which service takes a base from which. `wave_state` follows the plan wave by
//! wave, and returns the change of each base in each wave. `base_change` puts the requests for each
//! kind of change in order, and `requests` writes them.
//!
//! The steps of a base are made on demand, in time linear in the number of its replicas.

mod base_change;
mod requests;
mod step;
mod wave_state;

use std::fmt;
use std::sync::Arc;

use base_change::BaseChange;
use requests::{Requests, percent_encode};
use serde::Serialize;
pub use step::{Otherwise, Step, StepKind};
use wave_state::WaveState;

use crate::mapping::PrefixMapping;
use crate::nouns::{Base, Topology};
use crate::plan::rows::Object;
use crate::plan::{ApplyError, Plan};
use crate::util::Shown;

/// The status of a peer that has done what the request says.
const DONE: &[u16] = &[200];

impl Plan {
    /// Returns the requests to the proxy of a namespace that carry out the plan.
    ///
    /// They can be sent one after the other. An empty plan has none. Services are named by their
    /// address.
    ///
    /// `topology` tells which services are up *today*. A service that it doesn't have counts as
    /// down. Nothing is copied from or to a service that is down, and every base that changes has a
    /// majority of its replicas up afterwards. Bases for which this is impossible don't change:
    /// [`Plan::bases_without_steps`] returns them.
    ///
    /// A wave has these steps:
    ///
    /// 1. For each base, *set peers* tells its replicas the new services, and *copy* copies the
    ///    base to its new service. The source is the old service if it is up, or else one of those
    ///    that stay and are up. Bases choose different ones. Other possible sources are the
    ///    [alternatives](Step::alternatives).
    /// 2. One *link* tells meta0 the new services of all bases of the wave. Two links must never
    ///    overlap, since meta0 would lose one of them.
    /// 3. *Flush* clears the cache of a proxy. Send it to every proxy of the namespace.
    /// 4. For each base, *leave* ends the old election, *load* makes the new service load the base,
    ///    *remove* deletes the old copy, and *status* starts the next election and returns its
    ///    result.
    ///
    /// The steps of a base depend on each other, so send them in order. Within item 1 and within
    /// item 4, different bases can run in parallel. Each step has the answers that mean success
    /// ([`Step::expected`]), and the reaction to any other answer ([`Step::otherwise`]).
    ///
    /// Some bases have other steps:
    ///
    /// - **Without a quorum**, a base has no master, but *set peers* needs one. So the copy comes
    ///   first. After the flush, the new replica is elected, and sets the peers.
    /// - **A dead base** has nothing to copy. It gets all new services in the first wave, and
    ///   starts empty. Its old copies are kept, since they have the data.
    /// - **A missing base** also gets all services in the first wave, since meta0 accepts no link
    ///   while others are missing.
    /// - **A base with one replica** gets its new replica first. A second link of the same wave
    ///   then removes the old one. Otherwise, data written in between would be lost.
    ///
    /// The heap holds the replicas of the bases that the plan changes.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology, WithoutSteps};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c", "d"].map(service))?;
    /// let old = PrefixMapping::from_json(r#"{"00AF": ["a", "b", "c"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"00AF": ["b", "c", "d"]}"#, Digits::MAX)?;
    ///
    /// let plan = old.diff(&new)?;
    /// let steps: Vec<_> = plan.steps(&old, &cluster, "NS")?.collect();
    /// let kinds: Vec<_> = steps.iter().map(|step| step.kind().to_string()).collect();
    /// let words = ["set peers", "copy", "link", "flush", "leave", "load", "remove", "status"];
    /// assert_eq!(kinds, words);
    ///
    /// let copy = &steps[1];
    /// assert_eq!(copy.route(), "/v3.0/NS/admin/copy");
    /// assert_eq!(copy.query(), Some(&*format!("type=meta1&cid=00AF{}", "0".repeat(60))));
    /// assert_eq!(copy.body(), Some(r#"{"from":"a","to":"d"}"#));
    /// assert_eq!(copy.alternatives(), ["c", "b"]);
    ///
    /// // `a` is down, so the source is a replica that stays.
    /// let copy = plan.steps(&old, &cluster.with_up("a", false)?, "NS")?.nth(1).ok_or("no copy")?;
    /// assert_eq!(copy.body(), Some(r#"{"from":"c","to":"d"}"#));
    /// assert_eq!(copy.alternatives(), ["b"]);
    ///
    /// // While `d` is down, the base can't change.
    /// let (base, reason) = &plan.bases_without_steps(&old, &cluster.with_up("d", false)?)?[0];
    /// assert_eq!(base.to_string(), "00AF");
    /// assert_eq!(*reason, WithoutSteps::Down { service: "d".to_owned() });
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn steps<'a>(
        &'a self,
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        namespace: &str,
    ) -> Result<impl Iterator<Item = Step> + use<'a>, ApplyError> {
        self.steps_in(mapping, topology, percent_encode(namespace))
    }

    /// Like `steps`, with a namespace that is already encoded for a route.
    pub(crate) fn steps_in<'a>(
        &'a self,
        mapping: &PrefixMapping,
        topology: &Topology,
        namespace: String,
    ) -> Result<impl Iterator<Item = Step> + use<'a>, ApplyError> {
        let mut state = WaveState::new(self, &*self.accept(mapping)?);
        let requests = Arc::new(Requests::new(namespace, state.names().to_vec(), topology));
        Ok((0..self.ends.len()).flat_map(move |wave| {
            let rounds = state.wave(wave, &requests);
            let requests = Arc::clone(&requests);
            rounds.into_iter().flat_map(move |base_changes| {
                let requests = Arc::clone(&requests);
                let parts = if base_changes.is_empty() { 0 } else { 2 * base_changes.len() + 1 };
                let steps =
                    (0..parts).flat_map(move |part| steps_of_part(part, &base_changes, &requests));
                steps.map(move |step| Step { wave, ..step })
            })
        }))
    }

    /// Returns the bases of the plan for which steps are missing, with the reason; ascending.
    ///
    /// Make a new plan for these bases when their services are up again, or without these services.
    /// [`Plan::steps`] has an example.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn bases_without_steps(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Vec<(Base, WithoutSteps)>, ApplyError> {
        let mut state = WaveState::new(self, &*self.accept(mapping)?);
        let requests = Requests::new(String::new(), state.names().to_vec(), topology);
        for wave in 0..self.ends.len() {
            state.wave(wave, &requests);
        }
        Ok(state.without_steps())
    }
}

/// The steps of a round, in parts: one part per base before the link, then the link and the
/// flush, then one part per base after the link.
fn steps_of_part(part: usize, base_changes: &[BaseChange], requests: &Requests) -> Vec<Step> {
    if let Some(base_change) = base_changes.get(part) {
        return base_change.before_link(requests);
    }
    if let Some(part) = part.checked_sub(base_changes.len() + 1) {
        return base_changes[part].after_link(requests);
    }
    let mut object = Object::default();
    for base_change in base_changes {
        object.push(base_change.base, &base_change.new, &requests.quoted);
    }
    let bases: Vec<_> = base_changes.iter().map(|base_change| base_change.base).collect();
    let flush = requests.flush(bases[0]);
    let link = object.close().map(|body| requests.link(bases, body));
    link.into_iter().chain([flush]).collect()
}

/// The reason why a base of a plan has no steps. Prints as a sentence without its subject, the
/// base. Serializes as `no_election`, `last_replica`, or an object like `{"down": {"service": "a"}}`.
/// [`Plan::steps`] has an example.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WithoutSteps {
    /// A new service of the base is down, or not in the topology.
    Down {
        /// The service.
        service: String,
    },
    /// Too few replicas are up to elect a master, even with one more.
    NoElection,
    /// The base would lose its last replica. No request can remove a base from meta0.
    LastReplica,
}

impl WithoutSteps {
    fn down(service: &str) -> Self {
        Self::Down { service: service.to_owned() }
    }
}

impl fmt::Display for WithoutSteps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down { service } => {
                write!(f, "would go to {}, which is down", Shown(service))
            }
            Self::NoElection => f.write_str("has too few replicas up to elect a master"),
            Self::LastReplica => f.write_str("would lose its last replica"),
        }
    }
}
