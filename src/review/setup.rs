//! The input of a review.

use super::case::Case;
use super::{Refusal, Review, Wish};
use crate::cluster::{Base, InputError, Topology};
use crate::guards::Mistake;
use crate::mapping::{Naming, PrefixMapping};
use crate::operations::{RulesFile, read_cluster};
use crate::plan::Plan;
use crate::planner::RebalanceError;
use crate::proof::RebalanceOptions;
use crate::replacement::ReplaceError;

/// All that a plan needs.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Setup {
    /// The services with their weights and maximum loads, and the caps of single domains.
    pub topology: Topology,
    /// The mapping, with addresses in place of service IDs.
    pub mapping: PrefixMapping,
    /// The options. They also hold the bases that OpenIO can't move: dead and
    /// [stuck](PrefixMapping::stuck_bases) ones.
    pub options: RebalanceOptions,
    /// The names in the file that the cluster no longer has. They have no effect.
    pub gone: Vec<String>,
    /// The namespace that the file names. Give it to other plans with [`Plan::with_namespace`].
    pub namespace: Option<String>,
    /// Whether the number of replicas was chosen. If it is only the default, a mapping with another
    /// number is a [`Mistake`].
    pub states_replicas: bool,
    /// The dead and stuck bases that the options hold although nobody asked for it, ascending.
    presumed: Vec<Base>,
}

impl RulesFile {
    /// Applies all keys of the file to the JSON of a list of services and of a mapping.
    /// [`Setup::rebalance`] then returns the plan that `meta0 rebalance --rules` makes.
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
        let cluster = &read_cluster(services)?;
        let mapping = self.read_mapping(mapping, cluster)?;
        let naming = Naming { cluster, mapping: Some(&mapping) };
        let (gone, mut file) = (self.gone(naming), self.clone());
        file.remove_names(&gone);
        for (key, names) in [("drained", &mut file.drained), ("held", &mut file.held)] {
            *names = naming.all(key, names)?;
        }
        let topology = naming.weigh(&file, services, None)?;
        let options = file.options().map_err(|error| InputError::of(&error))?;
        let (namespace, states_replicas) = (file.namespace, file.replicas.is_some());
        Ok(Setup { gone, namespace, states_replicas, ..Setup::new(topology, mapping, options) })
    }
}

impl Setup {
    /// Creates a setup without files. The options must have [exact](Naming) names.
    #[must_use]
    pub fn new(topology: Topology, mapping: PrefixMapping, mut options: RebalanceOptions) -> Self {
        let has_ids = topology.services().iter().any(|it| it.id().is_some());
        let mapping = if has_ids { mapping.resolve(&topology) } else { mapping };
        let mut presumed = mapping.immovable_bases(&topology);
        options.hold_bases.sort_unstable();
        presumed.retain(|base| options.hold_bases.binary_search(base).is_err());
        options.hold_bases.extend(&presumed);
        let (gone, namespace) = (Vec::new(), None);
        Self { topology, mapping, options, gone, namespace, states_replicas: true, presumed }
    }

    /// Lets dead bases start empty on other services, unless they are held by name. Their data is
    /// then lost. By default, they keep their services.
    #[must_use]
    pub fn recreate_dead_bases(mut self) -> Self {
        let mut dead = self.mapping.dead_bases(&self.topology);
        dead.retain(|base| self.presumed.binary_search(base).is_ok());
        self.options.hold_bases.retain(|base| dead.binary_search(base).is_err());
        self
    }

    /// The mistakes of a [review](Setup::review), without planning.
    #[must_use]
    pub fn mistakes(&self, wish: &Wish) -> Vec<Mistake> {
        let case = self.case(self.resolve(wish).unwrap_or_default());
        let mut held = self.options.hold_bases.clone();
        held.retain(|base| self.presumed.binary_search(base).is_err());
        let mut options = self.options.clone().drain(&case.wish.old);
        let (dead, concerns) = (self.mapping.dead_bases(&self.topology), case.concerns());
        options.hold_bases = dead.into_iter().filter(|base| !concerns(base)).collect();
        let base = held.iter().copied().filter(|it| wish.is_decommission() && concerns(it)).min();
        let mut all = self.mapping.mistakes(&self.topology, &options.hold_bases(held));
        all.retain(|it| !(self.states_replicas && matches!(it, Mistake::OtherReplicas { .. })));
        all.extend(base.map(|base| Mistake::HeldBase { base }));
        all
    }

    /// Plans as the command line does, and judges the plan. See the [module](crate::review).
    ///
    /// This takes one plan and a few checks, and a few more plans for each drawback with advice.
    /// The plan has the name of the namespace, so a [`Run`](crate::Run) refuses it for any other.
    ///
    /// # Errors
    ///
    /// A [`Refusal`] with the reason why there is no plan, and the settings that give one.
    pub fn review(&self, wish: &Wish) -> Result<Review, Box<Refusal>> {
        let mistakes = self.mistakes(wish);
        let case = self.resolve(wish).map(|wish| self.case(wish));
        match case.map_err(Refusal::new).and_then(|case| case.review()) {
            Ok(review) => Ok(Review { mistakes, ..review }),
            Err(refusal) => Err(Box::new(Refusal { mistakes, ..*refusal })),
        }
    }

    /// The plan of a [review](Setup::review) of a rebalance.
    ///
    /// # Errors
    ///
    /// Those of [`PrefixMapping::rebalance`].
    pub fn rebalance(&self) -> Result<Plan, RebalanceError> {
        Ok(self.rebalanced()?.plan)
    }

    pub(crate) fn rebalanced(&self) -> Result<Review, RebalanceError> {
        self.settle(Wish::rebalance()).map_err(|error| match error {
            ReplaceError::Rebalance(error) => error,
            _ => unreachable!("a rebalance has only its own errors"),
        })
    }

    /// A review without mistakes, advice, and the drawbacks that don't affect plan or verdict.
    pub(crate) fn settle(&self, wish: Wish) -> Result<Review, ReplaceError> {
        self.case(wish).settle()
    }

    fn case(&self, wish: Wish) -> Case<'_> {
        let Self { mapping, states_replicas, .. } = self;
        let (topology, options) = (self.topology.clone(), self.options.clone());
        let namespace = self.namespace.as_deref().unwrap_or_default();
        Case { mapping, namespace, topology, options, wish, states_replicas: *states_replicas }
    }

    fn resolve(&self, wish: &Wish) -> Result<Wish, InputError> {
        wish.resolved(Naming { cluster: &self.topology, mapping: Some(&self.mapping) })
    }
}
