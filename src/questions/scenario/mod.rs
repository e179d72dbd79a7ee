//! A cluster through several rounds of events.
//!
//! # The problem
//!
//! One what-if question leads to the next: the cluster grows, a rack fails, a host returns, the
//! rules change. Each question starts from the mapping after the last answer.
//!
//! # Algorithm
//!
//! A [`Scenario`] is a topology, a mapping and rules. The events of a [`Round`] change them. Then the
//! plans of the round are made and applied, one after another, and the resulting mapping is checked.
//!
//! A base is dead if all its services are down: it can't be copied. No plan of a scenario moves a
//! dead base, or one with too few replicas up. So it works again when a service returns.

mod error;
mod outcome;
mod round;

pub use error::ScenarioError;
pub use outcome::Outcome;
pub use round::Round;

use crate::check::CheckOptions;
use crate::cluster::{Base, Rules, Service, Tolerance, Topology};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;
use crate::proof::{DecommissionOptions, RebalanceOptions};
use round::Operation;

/// A cluster with its mapping and rules, through several rounds of events.
///
/// [Dead](PrefixMapping::dead_bases) and [stuck](PrefixMapping::stuck_bases) bases keep their
/// services, and work again when these return.
///
/// # Examples
///
/// ```
/// use meta0::{
///     BootstrapOptions, Digits, Level, PrefixMapping, Round, Rules, Scenario, Service, Topology,
/// };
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
    /// By address, or by the name in the mapping.
    drained: Vec<String>,
    held: Vec<String>,
    held_bases: Vec<Base>,
    recreates_dead: bool,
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
        }
    }

    /// Sets the tolerance of all plans and checks. Defaults to 0.
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Adds services that keep their replicas and get no new ones in all plans, as in
    /// [`RebalanceOptions::hold`]. They may join later. A round that drains, replaces or decommissions
    /// one ends its hold. Can be called several times: the services accumulate. Defaults to none.
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.held.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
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
    #[must_use]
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
        next.prepare(round)?;
        let mut plans = Vec::new();
        for operation in &round.operations {
            let plan = next.plan(operation)?;
            next.drain(operation.emptied())?;
            next.follow(&plan);
            plans.push(plan);
        }
        let options = CheckOptions::new(next.rules).tolerance(next.tolerance);
        // In the report of a round, a drained service has the score 0, not that of its list.
        let drained = next.topology.select_all(&next.drained)?;
        let topology = next.topology.with_each(&drained, |service| service.with_score(0));
        let report = next.mapping.check(&topology, &options);
        *self = next;
        Ok(Outcome { plans, report })
    }

    fn follow(&mut self, plan: &Plan) {
        self.mapping = self.mapping.apply(plan).expect("the plan is for this mapping");
    }

    /// Applies the events of a round that come before its plans.
    fn prepare(&mut self, round: &Round) -> Result<(), ScenarioError> {
        self.rules = round.rules.unwrap_or(self.rules);
        if !round.joins.is_empty() {
            let services = self.topology.services().iter().chain(&round.joins).cloned();
            self.topology = Topology::new(services)?;
        }
        if !round.imagined.is_empty() {
            self.topology = self.topology.imagine(round.imagined.iter().cloned())?;
        }
        for name in &round.returns {
            for address in self.names(name)? {
                self.drained.retain(|drained| *drained != address);
                if let Some(service) = self.topology.find(&address) {
                    // Lists give services that are down the score 0.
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

    /// Keeps services drained until they return.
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

    /// The services that match a name, by address, or a name that only the mapping has.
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

    fn plan(&self, operation: &Operation) -> Result<Plan, ScenarioError> {
        let mut still = if self.recreates_dead {
            self.mapping.stuck_bases(&self.topology)
        } else {
            self.mapping.immovable_bases(&self.topology)
        };
        still.extend(&self.held_bases);
        still.sort_unstable();
        let addresses = |names: &[String]| -> Vec<String> {
            names.iter().filter_map(|name| self.names(name).ok()).flatten().collect()
        };
        let leaving = [&self.drained[..], &addresses(operation.emptied())].concat();
        let mut held = addresses(&self.held);
        held.retain(|name| !leaving.contains(name));
        let mut options = RebalanceOptions::new(self.rules)
            .tolerance(self.tolerance)
            .drain(&self.drained)
            .hold(&held)
            .hold_bases(still.iter().copied());
        Ok(match operation {
            Operation::Rebalance { max_moves } => {
                options.max_moves = *max_moves;
                self.mapping.rebalance(&self.topology, &options)?
            }
            Operation::Replace { old, new } => {
                self.mapping.replace(&self.topology, old, new, &options)?
            }
            Operation::Decommission { services } => {
                let options = DecommissionOptions::new(self.rules)
                    .tolerance(self.tolerance)
                    .drain(&self.drained)
                    .hold(&held);
                let options = if still.is_empty() {
                    options
                } else {
                    let mapping = self.mapping.resolved(&self.topology);
                    let leaving = services.iter().filter_map(|name| self.names(name).ok());
                    let leaving: Vec<_> = leaving.flatten().collect();
                    let leaves = |name: &str| leaving.iter().any(|leaving| leaving == name);
                    let is_moved = |base: &Base| {
                        still.binary_search(base).is_err() && mapping.services_of(*base).any(leaves)
                    };
                    options.drain(services).bases(self.mapping.digits().bases().filter(is_moved))
                };
                self.mapping.decommission(&self.topology, services, &options)?
            }
        })
    }
}
