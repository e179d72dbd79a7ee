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
mod round;

pub use file::{
    ExpectedNumber, ExpectedOutcome, FilePart, PreparedScenario, RoundFile, RoundRebalance,
    ScenarioFile,
};
pub use outcome::Outcome;
pub use round::Round;

use std::collections::BTreeSet;

use itertools::Itertools;
use thiserror::Error;

use self::round::{Operation, owned};
use crate::check::{CheckOptions, CheckReport};
use crate::cluster::{Base, Rules, Service, Tolerance, Topology, TopologyError, unknown_names};
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::operations::{DecommissionError, ReplaceError};
use crate::options::{DeadBases, MissingBases, RebalanceOptions};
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
/// # Ok::<(), meta0::AnyError>(())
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
    drained: BTreeSet<String>,
    /// The names of the held services. Each plan resolves them again, since services can join.
    held: Vec<String>,
    held_bases: Vec<Base>,
    dead: DeadBases,
    missing: MissingBases,
}

impl Scenario {
    /// Creates a scenario that starts with this cluster, mapping and rules, and no tolerance.
    pub fn new(topology: Topology, mapping: PrefixMapping, rules: Rules) -> Self {
        Self {
            rules: mapping.implied_rules(rules),
            topology,
            mapping,
            tolerance: Tolerance::ZERO,
            drained: BTreeSet::new(),
            held: Vec::new(),
            held_bases: Vec::new(),
            dead: DeadBases::Refuse,
            missing: MissingBases::Refuse,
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

    /// Sets [`RebalanceOptions::dead`] for all plans. Unless dead bases are recreated, they keep their
    /// services.
    pub const fn dead(mut self, dead: DeadBases) -> Self {
        self.dead = dead;
        self
    }

    /// Sets [`RebalanceOptions::missing`] for all plans. Unless missing bases are placed, they stay
    /// missing.
    pub const fn missing(mut self, missing: MissingBases) -> Self {
        self.missing = missing;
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
        // The round is played on a copy, so that an error leaves the scenario as it was.
        let mut next = self.clone();
        next.apply_events(round)?;

        let mut plans = Vec::new();
        let mut drawbacks = Vec::new();
        let mut last_verdict = None;
        for operation in &round.operations {
            let review = next.plan(operation)?;
            next.drain(operation.emptied())?;
            let serious = review.drawbacks.into_iter().filter(Drawback::is_serious);
            drawbacks.extend(serious.map(Drawback::without_proposals));
            last_verdict = Some(review.verdict);
            // A replacement keeps the weight that it has inherited.
            next.topology = review.topology;
            next.mapping = review.after;
            plans.push(review.plan);
        }
        if !plans.is_empty() {
            // To drain a service that an earlier round has added is no slip.
            drawbacks.extend(Drawback::of_locations_with(&self.mapping, &next.topology, &[]));
        }
        drawbacks.sort_by_key(Drawback::rank);

        let report = next.check()?;
        let has_warning = drawbacks.iter().any(|drawback| drawback.is_warning);
        let verdict = match last_verdict {
            // The warnings of earlier plans count too.
            Some(Verdict::Ok) if has_warning => Verdict::OkBut,
            Some(verdict) => verdict,
            None if report.is_clean() => Verdict::Ok,
            None => Verdict::NotOk,
        };
        *self = next;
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
            Ok(outcome) => Ok((outcome, None)),
            Err(error) if error.is_unsatisfiable() => {
                let outcome = self.play(&round.clone().without_plans())?;
                Ok((Outcome { lacks_plans: true, ..outcome }, Some(error)))
            }
            Err(error) => Err(error),
        }
    }

    /// Applies the events of a round that come before its plans.
    fn apply_events(&mut self, round: &Round) -> Result<(), ScenarioError> {
        if let Some(rules) = round.rules {
            self.rules = self.mapping.implied_rules(rules);
        }

        if !round.joins.is_empty() {
            let services = self.topology.services().iter().chain(&round.joins).cloned();
            self.topology = self.topology.with_services(services)?.weighed_by_sizes();
        }
        let mut caps = self.topology.named_caps().clone();
        if round.takes_caps_back {
            caps.clear();
        }
        caps.extend(round.caps.clone());
        self.topology = self.topology.clone().with_named_caps(caps);
        if !round.imagined.is_empty() {
            self.topology = self.topology.imagine(round.imagined.iter().cloned())?;
        }

        // A service that was listed as down has the score 0, and needs another to get replicas.
        let bring_back = |service: Service| {
            let score = if service.score() > 0 { service.score() } else { Service::DEFAULT_SCORE };
            service.with_up(true).with_score(score)
        };
        let returning = self.addresses_of(&round.returns)?;
        self.drained.retain(|drained| !returning.contains(drained));
        let listed = returning.iter().filter_map(|address| self.topology.find(address));
        self.topology = self.topology.with_each(&listed.collect_vec(), bring_back);

        let mut lost = Vec::new();
        for name in self.addresses_of(&round.losses)? {
            lost.push(self.topology.find(&name).ok_or(TopologyError::UnknownService { name })?);
        }
        self.topology = self.topology.with_down(&lost);
        self.drain(&round.drains)
    }

    /// Marks services as drained, until a round lets them return.
    fn drain(&mut self, names: &[String]) -> Result<(), ScenarioError> {
        let mut addresses = self.addresses_of(names)?;
        // Names that only the mapping has are drained anyway.
        addresses.retain(|address| self.topology.find(address).is_some());
        self.drained.extend(addresses);
        Ok(())
    }

    fn addresses_of(&self, names: &[String]) -> Result<BTreeSet<String>, ScenarioError> {
        names.iter().map(|name| self.addresses(name)).flatten_ok().collect()
    }

    /// The addresses of the services that a name stands for. A name that only the mapping has
    /// stands for itself.
    fn addresses(&self, name: &str) -> Result<Vec<String>, ScenarioError> {
        let services = self.topology.select(name);
        if !services.is_empty() {
            let address_of = |service| self.topology.at(service).address().to_owned();
            return Ok(services.into_iter().map(address_of).collect());
        }
        if self.mapping.has_name(name) {
            return Ok(vec![name.to_owned()]);
        }
        Err(ScenarioError::UnknownService { service: name.to_owned() })
    }

    /// The addresses for several names. Unknown names are left out.
    fn known_addresses(&self, names: &[String]) -> Vec<String> {
        names.iter().filter_map(|name| self.addresses(name).ok()).flatten().collect()
    }

    fn plan(&self, operation: &Operation) -> Result<Review, ScenarioError> {
        let mut setup = self.setup_for(operation);
        // An earlier round can have emptied a service that only the mapping had.
        let knows = self.mapping.knows(&self.topology);
        let is_emptied = |name: &String| self.mapping.has_name(name) && !knows(name);
        setup.options.hold.retain(&knows);
        match operation {
            Operation::Rebalance { max_moves } => {
                setup.options.max_moves = *max_moves;
                setup.settle(&Wish::rebalance()).map_err(ScenarioError::unwrapped)
            }
            Operation::Replace { old, .. } if is_emptied(old) => {
                setup.settle(&Wish::rebalance()).map_err(ScenarioError::unwrapped)
            }
            Operation::Replace { old, new } => {
                let wish = Wish::replace([[old, new]], false);
                setup.settle(&wish).map_err(ScenarioError::Replace)
            }
            Operation::Decommission { services } => {
                let services = services.iter().filter(|name| !is_emptied(name));
                setup.settle(&Wish::decommission(services)).map_err(ScenarioError::unwrapped)
            }
        }
    }

    /// The current state, as the input of an operation.
    fn setup_for(&self, operation: &Operation) -> Setup {
        // A service that is drained or emptied is no longer held.
        let emptied = BTreeSet::from_iter(self.known_addresses(operation.emptied()));
        let mut held = self.known_addresses(&self.held);
        held.retain(|address| !self.drained.contains(address) && !emptied.contains(address));

        let options = RebalanceOptions::new(self.rules)
            .tolerance(self.tolerance)
            .drain(&self.drained)
            .hold(&held)
            .hold_bases(self.held_bases.clone())
            .dead(self.dead)
            .missing(self.missing);
        Setup::new(self.topology.clone(), self.mapping.clone(), options)
    }

    /// Checks the current mapping.
    fn check(&self) -> Result<CheckReport, ScenarioError> {
        // The report shows drained services with the score 0, whatever score their list has.
        let drained = self.topology.select_all(&self.drained)?;
        let topology = self.topology.with_each(&drained, |service| service.with_score(0));
        let options = CheckOptions::new(self.rules.pinned()).tolerance(self.tolerance);
        Ok(self.mapping.check(&topology, &options))
    }
}

/// The reason why a round fails.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ScenarioError {
    /// No service or location of the cluster has this name.
    #[error("{}", unknown_names(&[service]))]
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

impl ScenarioError {
    /// The error of a rebalance or a decommission. A review wraps it in a [`ReplaceError`].
    fn unwrapped(error: ReplaceError) -> Self {
        match error {
            ReplaceError::Rebalance(error) => Self::Rebalance(error),
            ReplaceError::Decommission(error) => Self::Decommission(error),
            error => Self::Replace(error),
        }
    }

    /// Whether a plan has failed because the cluster can't satisfy the rules.
    const fn is_unsatisfiable(&self) -> bool {
        matches!(
            self,
            Self::Rebalance(RebalanceError::Unsatisfiable(_))
                | Self::Replace(ReplaceError::Rebalance(RebalanceError::Unsatisfiable(_)))
                | Self::Decommission(DecommissionError::Unsatisfiable(_))
        )
    }
}
