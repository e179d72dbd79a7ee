//! A cluster through several rounds of events.
//!
//! # The problem
//!
//! One what-if question leads to the next: the cluster grows, a rack fails, a host returns, the
//! rules change. Each question starts from the mapping after the last answer.
//!
//! # Algorithm
//!
//! A [`Scenario`] is a topology, a mapping and rules. The events of a [`Round`] change them. Then
//! the plans of the round are made as by a [review](crate::review) and applied, one after another,
//! and the resulting mapping is checked.
//!
//! A base is dead if all its services are down: it can't be copied. No plan of a scenario moves a
//! dead base, or one with too few replicas up. So it works again when a service returns.

mod file;
mod outcome;

pub use file::{
    ExpectedNumber, ExpectedOutcome, FilePart, RoundFile, RoundRebalance, ScenarioFile,
};
pub use outcome::Outcome;

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use thiserror::Error;

use crate::check::CheckOptions;
use crate::cluster::{Base, Location, Rules, Service, Tolerance, Topology, TopologyError};
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::operations::{DecommissionError, ReplaceError};
use crate::options::RebalanceOptions;
use crate::planner::RebalanceError;
use crate::review::{Drawback, Review, Verdict, Wish};

/// A cluster with its mapping and rules, through several rounds of events.
///
/// [Dead](PrefixMapping::dead_bases) and [stuck](PrefixMapping::stuck_bases) bases keep their
/// services, and work again when these return.
///
/// # Examples
///
/// ```
/// use meta0::questions::{Round, Scenario};
/// use meta0::{BootstrapOptions, Digits, Level, PrefixMapping, Rules, Service, Topology};
///
/// let host = |n: u8| Service::new(format!("10.0.0.{n}:6001"), format!("host{n}.d0").parse().unwrap());
/// let topology = Topology::new((1..=4).map(host))?;
/// let rules = Rules::new(3)?.min_dist("2".parse()?);
/// let digits = Digits::try_from(1)?;
/// let mapping = PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules))?;
///
/// let mut story = Scenario::new(topology, mapping, rules);
/// // A host fails, and the others take over its replicas.
/// let night = story.play(&Round::new().lose(["host2"]).rebalance())?;
/// assert_eq!((night.moves(), night.report().is_clean()), (12, true));
/// // Two hosts join, and take their share.
/// let growth = story.play(&Round::new().add([host(5), host(6)]).rebalance())?;
/// assert!(growth.is_minimal() && growth.report().is_clean());
/// // Then the cluster can survive the loss of any host.
/// assert_eq!(growth.report().tolerated(Level::Host), Some(1));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
#[doc(alias = "simulate")]
#[derive(Debug, Clone)]
pub struct Scenario {
    topology: Topology,
    mapping: PrefixMapping,
    rules: Rules,
    tolerance: Tolerance,
    /// The addresses of the drained services, ascending.
    drained: Vec<String>,
    held: Vec<String>,
    held_bases: Vec<Base>,
    recreates_dead: bool,
    states_replicas: bool,
}

impl Scenario {
    /// Creates a scenario that starts with this cluster, mapping and rules, and no tolerance.
    pub const fn new(topology: Topology, mapping: PrefixMapping, rules: Rules) -> Self {
        Self {
            topology,
            mapping,
            rules,
            tolerance: Tolerance::ZERO,
            drained: Vec::new(),
            held: Vec::new(),
            held_bases: Vec::new(),
            recreates_dead: false,
            states_replicas: true,
        }
    }

    /// Sets the tolerance of all plans and checks. Defaults to 0.
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Adds services that keep their replicas and get no new ones in all plans, as in
    /// [`RebalanceOptions::hold`]. They may join later. A round that drains, replaces or
    /// decommissions one ends its hold. Can be called several times: the services accumulate.
    /// Defaults to none.
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.held.extend(owned(services));
        self
    }

    /// Adds bases that keep their services in all plans. Can be called several times: the bases
    /// accumulate. Defaults to none.
    pub fn hold_bases(mut self, bases: impl IntoIterator<Item = Base>) -> Self {
        self.held_bases.extend(bases);
        self
    }

    /// Lets [dead bases](PrefixMapping::dead_bases) start empty on other services, in the next plan
    /// that moves them. By default, they keep their services, and work again when one returns.
    pub const fn recreate_dead_bases(mut self) -> Self {
        self.recreates_dead = true;
        self
    }

    /// The current cluster. Services that were lost are down.
    #[must_use]
    pub const fn topology(&self) -> &Topology {
        &self.topology
    }

    /// The current mapping.
    pub const fn mapping(&self) -> &PrefixMapping {
        &self.mapping
    }

    /// The current rules.
    #[must_use]
    pub const fn rules(&self) -> Rules {
        self.rules
    }

    /// Plays a round, and returns its outcome.
    ///
    /// This takes as long as the plans of the round, and a check.
    ///
    /// # Errors
    ///
    /// [`ScenarioError`] if a name is unknown, if a service can't join, or if there is no plan. The
    /// scenario then stays as it was before the round.
    pub fn play(&mut self, round: &Round) -> Result<Outcome, ScenarioError> {
        let mut next = self.clone();
        next.apply_events(round)?;
        let (mut plans, mut verdict, mut drawbacks) = (Vec::new(), None, Vec::new());
        for operation in &round.operations {
            let review = next.plan(operation)?;
            next.drain(operation.emptied())?;
            drawbacks.extend(review.warnings().cloned().map(Drawback::without_proposals));
            verdict = Some(review.verdict);
            // A replacement keeps the weight that it has inherited.
            next.topology = review.topology;
            next.mapping = review.after;
            plans.push(review.plan);
        }
        drawbacks.sort_by_key(|it| it.concern);
        let options = CheckOptions::new(next.rules).tolerance(next.tolerance);
        // The report shows drained services with the score 0, whatever score their list has.
        let drained = next.topology.select_all(&next.drained)?;
        let topology = next.topology.with_each(&drained, |service| service.with_score(0));
        let report = next.mapping.check(&topology, &options);
        *self = next;
        let verdict = match verdict {
            Some(Verdict::Ok) if !drawbacks.is_empty() => Verdict::OkBut,
            None if report.is_clean() => Verdict::Ok,
            verdict => verdict.unwrap_or(Verdict::NotOk),
        };
        Ok(Outcome { plans, report, verdict, drawbacks, lacks_plans: false })
    }

    /// Plays a round. If its rules can't be satisfied, plays it
    /// [without plans](Round::without_plans), since later rounds may change this, and also returns
    /// the reason. Such an outcome is not minimal, and has no lower bound.
    ///
    /// # Errors
    ///
    /// The other errors of [`Scenario::play`].
    pub fn play_or_skip_plans(
        &mut self,
        round: &Round,
    ) -> Result<(Outcome, Option<ScenarioError>), ScenarioError> {
        match self.play(round) {
            Err(
                error @ (ScenarioError::Rebalance(RebalanceError::Unsatisfiable(_))
                | ScenarioError::Replace(ReplaceError::Rebalance(
                    RebalanceError::Unsatisfiable(_),
                ))
                | ScenarioError::Decommission(DecommissionError::Unsatisfiable(_))),
            ) => {
                let outcome = self.play(&round.clone().without_plans())?;
                Ok((Outcome { lacks_plans: true, ..outcome }, Some(error)))
            }
            outcome => Ok((outcome?, None)),
        }
    }

    /// Applies the events of a round that come before its plans.
    fn apply_events(&mut self, round: &Round) -> Result<(), ScenarioError> {
        self.states_replicas |=
            round.rules.is_some_and(|it| it.replicas() != self.rules.replicas());
        self.rules = round.rules.unwrap_or(self.rules);
        if !round.joins.is_empty() {
            let services = self.topology.services().iter().chain(&round.joins).cloned();
            self.topology = self.topology.with_services(services)?;
        }
        if let Some(caps) = &round.caps {
            self.topology = self.topology.clone().with_named_caps(caps.clone());
        }
        if !round.imagined.is_empty() {
            self.topology = self.topology.imagine(round.imagined.iter().cloned())?;
        }
        for name in &round.returns {
            for address in self.names(name)? {
                self.drained.retain(|drained| *drained != address);
                if let Some(service) = self.topology.find(&address) {
                    // A service that was listed as down has the score 0, and needs another to get
                    // replicas.
                    let score = match self.topology.at(service).score() {
                        ..=0 => Service::DEFAULT_SCORE,
                        score => score,
                    };
                    let back = |service: Service| service.with_up(true).with_score(score);
                    self.topology = self.topology.with_each(&[service], back);
                }
            }
        }
        for name in &round.losses {
            for address in self.names(name)? {
                self.topology = self.topology.with_up(&address, false)?;
            }
        }
        self.drain(&round.drains)
    }

    /// Marks services as drained, until a round lets them return.
    fn drain(&mut self, names: &[String]) -> Result<(), ScenarioError> {
        for name in names {
            let names = self.names(name)?;
            // Names that only the mapping has are drained anyway.
            let known = names.into_iter().filter(|name| self.topology.find(name).is_some());
            self.drained.extend(known);
        }
        self.drained.sort_unstable();
        self.drained.dedup();
        Ok(())
    }

    /// The addresses of the services that a name stands for. A name that only the mapping has
    /// stands for itself.
    fn names(&self, name: &str) -> Result<Vec<String>, ScenarioError> {
        let services = self.topology.select(name);
        if services.is_empty() && self.mapping.names().any(|known| known == name) {
            return Ok(vec![name.to_owned()]);
        }
        if services.is_empty() {
            return Err(ScenarioError::UnknownService { service: name.to_owned() });
        }
        Ok(services.into_iter().map(|it| self.topology.at(it).address().to_owned()).collect())
    }

    fn plan(&self, operation: &Operation) -> Result<Review, ScenarioError> {
        let addresses = |names: &[String]| -> Vec<String> {
            names.iter().filter_map(|name| self.names(name).ok()).flatten().collect()
        };
        let leaving = [&self.drained[..], &addresses(operation.emptied())].concat();
        let mut held = addresses(&self.held);
        held.retain(|name| !leaving.contains(name));
        let options = RebalanceOptions::new(self.rules).tolerance(self.tolerance);
        let options = options.drain(&self.drained).hold(&held).hold_bases(self.held_bases.clone());
        let setup = Setup::new(self.topology.clone(), self.mapping.clone(), options);
        let mut setup = if self.recreates_dead { setup.recreate_dead_bases() } else { setup };
        setup.states_replicas = self.states_replicas;
        let wish = match operation {
            Operation::Rebalance { max_moves } => {
                setup.options.max_moves = *max_moves;
                Wish::rebalance()
            }
            Operation::Replace { old, new } => {
                return Ok(setup.settle(&Wish::replace([[old, new]], false))?);
            }
            Operation::Decommission { services } => Wish::decommission(services),
        };
        setup.settle(&wish).map_err(|error| match error {
            ReplaceError::Rebalance(error) => error.into(),
            ReplaceError::Decommission(error) => error.into(),
            error => error.into(),
        })
    }
}

/// The events and plans of a round of a [`Scenario`].
///
/// The order of the calls doesn't matter for events: rules change first, then services join,
/// return, fail and are drained. The plans come last, in the order of their calls. Services are
/// named by address, by ID, or by a location that stands for all its services.
#[must_use]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Round {
    rules: Option<Rules>,
    /// Other caps of single domains, which only a file can set.
    caps: Option<BTreeMap<Box<str>, NonZeroU16>>,
    joins: Vec<Service>,
    imagined: Vec<Location>,
    returns: Vec<String>,
    losses: Vec<String>,
    drains: Vec<String>,
    operations: Vec<Operation>,
}

/// A plan to make.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Operation {
    Rebalance { max_moves: Option<usize> },
    Replace { old: String, new: String },
    Decommission { services: Vec<String> },
}

impl Operation {
    /// The services that stay drained after this operation.
    fn emptied(&self) -> &[String] {
        match self {
            Self::Rebalance { .. } => &[],
            Self::Replace { old, .. } => std::slice::from_ref(old),
            Self::Decommission { services } => services,
        }
    }
}

impl Round {
    /// Creates a round without events.
    pub fn new() -> Self {
        Self::default()
    }

    /// Changes the rules, from this round on.
    pub const fn rules(mut self, rules: Rules) -> Self {
        self.rules = Some(rules);
        self
    }

    /// Adds services to the cluster.
    #[expect(clippy::should_implement_trait, reason = "a round and services are no sum")]
    pub fn add(mut self, services: impl IntoIterator<Item = Service>) -> Self {
        self.joins.extend(services);
        self
    }

    /// Adds planned services, one at each location, as
    /// [`Topology::imagine`](crate::Topology::imagine) does.
    pub fn imagine(mut self, locations: impl IntoIterator<Item = Location>) -> Self {
        self.imagined.extend(locations);
        self
    }

    /// Lets services return. Lost services are up again with their data, and drained services can
    /// get replicas again, also those with score 0.
    pub fn bring_back(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.returns.extend(owned(services));
        self
    }

    /// Lets services fail. They are down, so nothing can be copied from them.
    pub fn lose(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.losses.extend(owned(services));
        self
    }

    /// Drains services, from this round on. The next rebalance empties them.
    pub fn drain(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.drains.extend(owned(services));
        self
    }

    /// Rebalances the mapping.
    pub fn rebalance(mut self) -> Self {
        self.operations.push(Operation::Rebalance { max_moves: None });
        self
    }

    /// Rebalances the mapping with a maximum number of moves.
    pub fn rebalance_by(mut self, max_moves: usize) -> Self {
        self.operations.push(Operation::Rebalance { max_moves: Some(max_moves) });
        self
    }

    /// Replaces services by others, as [`PrefixMapping::replace`](crate::PrefixMapping::replace)
    /// does.
    pub fn replace(mut self, old: impl Into<String>, new: impl Into<String>) -> Self {
        self.operations.push(Operation::Replace { old: old.into(), new: new.into() });
        self
    }

    /// Takes all bases off services, as
    /// [`PrefixMapping::decommission`](crate::PrefixMapping::decommission) does.
    pub fn decommission(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        let services = owned(services).collect();
        self.operations.push(Operation::Decommission { services });
        self
    }

    /// The same round without its plans. After an error, it shows the effects of the events alone.
    ///
    /// Services that a plan would have emptied are drained, so the next rebalance empties them.
    pub fn without_plans(mut self) -> Self {
        for operation in self.operations.drain(..) {
            self.drains.extend_from_slice(operation.emptied());
        }
        self
    }
}

fn owned(names: impl IntoIterator<Item: AsRef<str>>) -> impl Iterator<Item = String> {
    names.into_iter().map(|name| name.as_ref().to_owned())
}

/// The reason why a round fails.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ScenarioError {
    /// No service or location of the cluster has this name.
    #[error("no service or location is named {service:?}")]
    UnknownService {
        /// The name.
        service: String,
    },
    /// A service can't join.
    #[error(transparent)]
    Topology(#[from] TopologyError),
    /// A rebalance failed.
    #[error(transparent)]
    Rebalance(#[from] RebalanceError),
    /// A replacement failed.
    #[error(transparent)]
    Replace(#[from] ReplaceError),
    /// A decommission failed.
    #[error(transparent)]
    Decommission(#[from] DecommissionError),
}
