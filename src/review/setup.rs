//! The input of a review.

use std::collections::BTreeSet;

use super::case::{Case, SeenRun, Shared};
use super::guards::Mistake;
use super::wish::Operation;
use super::{Refusal, Review, Wish};
use crate::cluster::{InputError, Tolerance, Topology};
use crate::mapping::{Naming, PrefixMapping};
use crate::operations::{ReplaceError, RulesFile};
use crate::options::RebalanceOptions;
use crate::plan::Plan;
use crate::planner::RebalanceError;
use crate::run::RunMark;

/// All that a plan needs. [`Setup::review`] makes the plan, and judges it.
///
/// [`RulesFile::apply`] makes a setup from files. You can edit its fields: each review finds the dead
/// bases again, and resolves service IDs.
///
/// # Examples
///
/// ```
/// use meta0::files::Setup;
/// use meta0::review::Wish;
/// use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// let service = |n| Service::new(format!("s{n}"), format!("host{n}.disk").parse().unwrap());
/// let topology = Topology::new((1..=6).map(service))?;
/// let rules = Rules::new(3)?;
/// let mapping = PrefixMapping::bootstrap(&topology, Digits::try_from(2)?, &BootstrapOptions::new(rules))?;
/// let mut setup = Setup::new(topology.clone(), mapping, RebalanceOptions::new(rules));
///
/// // One host fails, and a program can repair the mapping by itself.
/// setup.topology = topology.with_down_named(["host1"])?;
/// assert_eq!(setup.review(&Wish::rebalance())?.approved_plan()?.moves(), 128);
///
/// // With three hosts down, some bases are dead. They keep their services, and a person decides.
/// setup.topology = topology.with_down_named(["host1", "host2", "host3"])?;
/// let review = setup.review(&Wish::rebalance())?;
/// assert_eq!(review.plan.starting_empty().len(), 0);
/// assert!(review.approved_plan().unwrap_err().to_string().contains("are dead"));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Setup {
    /// The services with their weights and maximum loads, and the caps of single domains.
    pub topology: Topology,
    /// The mapping, with addresses in place of service IDs.
    pub mapping: PrefixMapping,
    /// The options. For the plain operations, a new setup also holds the bases that OpenIO can't
    /// move: dead and [stuck](PrefixMapping::stuck_bases) ones. A review doesn't depend on this.
    pub options: RebalanceOptions,
    /// The names in the file that the cluster no longer has. They have no effect.
    pub gone: Vec<String>,
    /// The namespace that the file names. Give it to other plans with [`Plan::with_namespace`].
    pub namespace: Option<String>,
    /// Whether the number of replicas was chosen. If it is only the default, a mapping with another
    /// number is a [`Mistake`].
    pub states_replicas: bool,
    /// Whether the digits were chosen. If they are only the default, a mapping that fits any digits
    /// is a [`Mistake`].
    pub states_digits: bool,
    recreates_dead: bool,
    run: Option<SeenRun>,
}

impl RulesFile {
    /// Applies all keys of the file to the JSON of a list of services and of a mapping.
    /// [`Setup::review`] then has the plan that `meta0 rebalance --rules` makes.
    ///
    /// # Errors
    ///
    /// [`InputError`] if an input is invalid, or the file doesn't fit the cluster.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::files::RulesFile;
    ///
    /// let services = r#"[
    ///     {"addr": "a:1", "score": 9, "tags": {"tag.loc": "r1.h1.d1", "tag.size": 1}},
    ///     {"addr": "b:1", "score": 9, "tags": {"tag.loc": "r1.h2.d1", "tag.size": 3}}]"#;
    /// let text = r#"{"digits": 0, "replicas": 1, "weight_from": "tag.size", "drained": ["h1"],
    ///     "namespace": "PROD"}"#;
    /// let file: RulesFile = serde_json::from_str(text)?;
    /// let setup = file.apply(services, r#"{"0000": ["a:1"]}"#)?;
    /// assert_eq!(setup.topology.services()[1].weight().get(), 3);
    /// let plan = setup.rebalance()?;
    /// assert_eq!((plan.moves(), plan.namespace()), (1, Some("PROD")));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn apply(&self, services: &str, mapping: &str) -> Result<Setup, InputError> {
        let cluster = self.read_cluster(services)?;
        let mapping = self.read_mapping(mapping, &cluster)?;
        self.setup(&cluster, services, mapping)
    }

    /// Makes the first mapping for the JSON of a list of services, as `meta0 bootstrap --rules` does.
    /// It is [`Review::after`]. The [module](crate::review) has an example.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] if an input is invalid, or if the cluster can't satisfy the rules.
    pub fn bootstrap(&self, services: &str) -> Result<Review, Box<Refusal>> {
        let cluster = self.read_cluster(services).map_err(Refusal::new)?;
        let setup = self.setup(&cluster, services, PrefixMapping::new(self.digits()));
        setup.map_err(Refusal::new)?.review(&Wish::bootstrap(0))
    }

    /// `list` is the JSON of the cluster.
    fn setup(
        &self,
        cluster: &Topology,
        list: &str,
        mapping: PrefixMapping,
    ) -> Result<Setup, InputError> {
        let naming = Naming { cluster, mapping: Some(&mapping) };
        let gone = self.gone(naming);
        let mut file = self.clone();
        file.remove_names(&gone);
        file.drained = naming.all("drained", &file.drained)?;
        file.held = naming.all("held", &file.held)?;
        let topology = naming.weigh(&file, list, None)?;
        let options = file.options().map_err(|error| InputError::of(&error))?;
        Ok(Setup {
            gone,
            namespace: file.namespace,
            states_replicas: file.replicas.is_some(),
            states_digits: file.digits.is_some(),
            ..Setup::new(topology, mapping, options)
        })
    }
}

impl Setup {
    /// Creates a setup without files. The options must have [exact](Naming) names.
    #[must_use]
    pub fn new(topology: Topology, mapping: PrefixMapping, options: RebalanceOptions) -> Self {
        let has_ids = topology.services().iter().any(|service| service.id().is_some());
        let mut setup = Self {
            mapping: if has_ids { mapping.resolve(&topology) } else { mapping },
            topology,
            options,
            gone: Vec::new(),
            namespace: None,
            states_replicas: true,
            states_digits: true,
            recreates_dead: false,
            run: None,
        };
        setup.options = setup.current_options();
        setup
    }

    /// Lets dead bases start empty on other services, unless they are held by name. Their data is
    /// then lost. By default, they keep their services.
    #[must_use]
    pub fn recreate_dead_bases(mut self) -> Self {
        self.recreates_dead = true;
        self.options = self.current_options();
        self
    }

    /// Adds the mark of a run that the namespace has. `now` is the time in seconds since 1970. A
    /// review then warns of a run that is under way, or has left half-changed bases.
    #[must_use]
    pub fn with_mark(mut self, mark: RunMark, now: u64) -> Self {
        self.run = Some(SeenRun { is_running: mark.is_running(now), mark });
        self
    }

    /// The mistakes of a [review](Setup::review), without planning.
    #[must_use]
    pub fn mistakes(&self, wish: &Wish) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        if !wish.is_bootstrap() {
            // The review reports a wrong name as an error.
            let resolved = self.resolve(wish).unwrap_or_default();
            mistakes = self.with_case(resolved, |case| self.suspicious_input(case));
        }
        let mut ignored = wish.ignored_settings();
        if ignores_limits(wish) {
            ignored.extend(self.options.max_moves.map(|_| "max_moves"));
            ignored.extend(self.options.max_moves_per_base.map(|_| "max_moves_per_base"));
        }
        mistakes.extend(ignored.into_iter().map(|setting| Mistake::IgnoredSetting { setting }));
        mistakes
    }

    fn suspicious_input(&self, case: &Case<'_>) -> Vec<Mistake> {
        let may_change = case.may_change();
        let held = self.options.asked_holds();
        let mut options = case.options.clone().drain(case.wish.leaving());
        // A dead base is no mistake if it stays as it is anyway.
        options.hold_bases = case.mapping.dead_bases(&case.topology);
        options.hold_bases.retain(|base| held.contains(base) || !may_change(base));
        let mut mistakes = case.mapping.mistakes(&case.topology, &options);
        mistakes.retain(|mistake| !self.explains(mistake));
        if case.wish.is_decommission() {
            let base = held.into_iter().find(may_change);
            mistakes.extend(base.map(|base| Mistake::HeldBase { base }));
        }
        mistakes
    }

    /// Whether the setup shows that a property of the mapping is no mistake.
    fn explains(&self, mistake: &Mistake) -> bool {
        match mistake {
            Mistake::OtherReplicas { replicas, .. } => {
                // A half-changed base has one replica more.
                let is_joined = *replicas == usize::from(self.options.rules.replicas()) + 1;
                self.states_replicas || is_joined && self.run.is_some()
            }
            // With as many services as replicas, all bases are alike for any digits.
            Mistake::FewerDigits { fits, .. } => self.states_digits && fits.get() == 0,
            _ => false,
        }
    }

    /// Plans as the command line does, and judges the plan. The [module](crate::review) has an
    /// example.
    ///
    /// This takes one plan and a few checks, and a few more plans for each drawback with advice.
    /// The plan has the name of the namespace, so a [`Run`](crate::Run) refuses it for any other.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] with the reason why there is no plan, and the changes that give one.
    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "the method has a fixed lifetime"
    )]
    pub fn review(&self, wish: &Wish) -> Result<Review, Box<Refusal>> {
        let mistakes = self.mistakes(wish);
        let result = match self.resolve(wish) {
            Ok(wish) => self.with_case(wish, |case| case.review()),
            Err(error) => Err(Refusal::new(error)),
        };
        match result {
            Ok(review) => Ok(review.with_mistakes(&mistakes)),
            Err(refusal) => Err(Box::new(refusal.with_mistakes(&mistakes))),
        }
    }

    /// The plan of a [review](Setup::review) of a rebalance, whatever its verdict is.
    ///
    /// # Errors
    ///
    /// Those of [`PrefixMapping::rebalance`].
    pub fn rebalance(&self) -> Result<Plan, RebalanceError> {
        Ok(self.rebalanced()?.plan)
    }

    pub(crate) fn rebalanced(&self) -> Result<Review, RebalanceError> {
        self.settle(&Wish::rebalance()).map_err(|error| match error {
            ReplaceError::Rebalance(error) => error,
            _ => unreachable!("a rebalance has only its own errors"),
        })
    }

    /// A review without mistakes, advice, and the drawbacks that don't affect plan or verdict. The
    /// wish must have exact names.
    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "the method has a fixed lifetime"
    )]
    pub(crate) fn settle(&self, wish: &Wish) -> Result<Review, ReplaceError> {
        self.with_case(wish.clone(), |case| case.settle())
    }

    /// The options that also hold the bases which OpenIO can't move in the current topology.
    pub(crate) fn current_options(&self) -> RebalanceOptions {
        let mut immovable = BTreeSet::from_iter(self.mapping.immovable_bases(&self.topology));
        if self.recreates_dead {
            for base in self.mapping.dead_bases(&self.topology) {
                immovable.remove(&base);
            }
        }
        self.options.with_immovable(immovable)
    }

    /// Derives the case of a wish with exact names from the current fields, and passes it to `work`.
    fn with_case<T>(&self, wish: Wish, work: impl FnOnce(&Case<'_>) -> T) -> T {
        let mut options = self.current_options();
        if ignores_limits(&wish) {
            options.max_moves = None;
            options.max_moves_per_base = None;
        }
        if wish.is_bootstrap() {
            options.tolerance = Tolerance::ZERO;
            options.retain_holds(|_| false);
        }
        let topology = self.topology_for(&wish);
        let services = self.topology.services().iter().zip(topology.services());
        let heirs = services.filter(|(listed, now)| listed.weight() != now.weight());
        let shared = Shared {
            heirs: heirs.map(|(listed, _)| listed.clone()).collect(),
            namespace: self.namespace.clone().unwrap_or_default(),
            run: self.run.clone(),
            ..Shared::default()
        };
        work(&Case {
            mapping: &self.mapping.resolved(&self.topology),
            shared: &shared,
            topology: topology.into(),
            options,
            wish,
            states_replicas: self.states_replicas,
            needs_unlocking: false,
        })
    }

    /// The topology in which the new services of a wish have inherited their weights.
    fn topology_for(&self, wish: &Wish) -> Topology {
        let mut topology = self.topology.clone();
        for (old, new) in wish.leaving().iter().zip(wish.joining()) {
            let [old, new] = [old, new].map(|name| self.topology.select(name));
            topology = topology.with_inherited_weights(&old, &new);
        }
        topology
    }

    fn resolve(&self, wish: &Wish) -> Result<Wish, InputError> {
        if wish.is_bootstrap() && self.mapping.missing_bases().count() < self.mapping.num_bases() {
            let error = InputError::new("a bootstrap needs an empty mapping");
            return Err(error.with_hint("a rebalance changes a mapping").under("mapping"));
        }
        wish.resolved(Naming { cluster: &self.topology, mapping: Some(&self.mapping) })
    }
}

/// Whether an operation makes all its moves, whatever the limits are. A replacement rejects limits.
const fn ignores_limits(wish: &Wish) -> bool {
    matches!(wish.operation, Operation::Bootstrap { .. } | Operation::Decommission { .. })
}
