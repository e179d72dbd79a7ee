//! The input of a plan, and how it is made from files.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use super::rules_file::{RulesFile, Sizes};
use crate::cluster::{InputError, Topology};
use crate::mapping::{Naming, PrefixMapping};
use crate::options::{DeadBases, MissingBases, RebalanceOptions};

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
///
/// # In a controller
///
/// The guide has an example for each of these [traps](crate::guide::guards#two-traps):
///
/// - A limited plan that leaves work is never approved. Ask for the next step.
/// - A drained or held name that matches nothing has no effect. A review has a note about it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Setup {
    /// The services with their weights and maximum loads, and the caps of single domains.
    ///
    /// You can assign a topology that lacks these values: each review then takes them from the rules
    /// file. If the weights are sizes from a list, a new service has no size, and the review fails.
    /// Then call [`RulesFile::apply`] with the new list.
    pub topology: Topology,
    /// The mapping, with addresses in place of service IDs.
    pub mapping: PrefixMapping,
    /// The options. For the plain operations, a new setup also holds the bases that OpenIO can't
    /// move: [stuck](PrefixMapping::stuck_bases) ones, and dead and missing ones unless an option lets
    /// them start empty. A review doesn't depend on this.
    pub options: RebalanceOptions,
    /// The names in the file that the cluster no longer has. They have no effect.
    pub gone: Vec<String>,
    /// The namespace that the file names. Give it to other plans with
    /// [`Plan::with_namespace`](crate::Plan::with_namespace).
    pub namespace: Option<String>,
    /// Whether the number of replicas was chosen. If it is only the default, a mapping with another
    /// number is a [`Mistake`](crate::review::Mistake).
    pub states_replicas: bool,
    /// Whether the digits were chosen. If they are only the default, a mapping that fits any digits
    /// is a [`Mistake`](crate::review::Mistake).
    pub states_digits: bool,
    pub(crate) run: Option<SeenRun>,
    source: Option<Arc<Source>>,
}

/// The files from which the topology of a setup has its weights and limits.
struct Source {
    file: RulesFile,
    list: Box<str>,
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source").finish_non_exhaustive()
    }
}

/// The mark of a run in the namespace.
#[derive(Debug, Clone)]
pub(crate) struct SeenRun {
    /// Whose run it is, and since when.
    pub(crate) mark: String,
    pub(crate) is_running: bool,
}

impl RulesFile {
    /// Applies all keys of the file to the JSON of a list of services and of a mapping.
    /// [`Setup::review`] then has the plan that `meta0 rebalance --rules` makes.
    ///
    /// Digits, replicas and weights that the file doesn't state come from these inputs.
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
    /// let plan = setup.review(&meta0::review::Wish::rebalance())?.plan;
    /// assert_eq!((plan.moves(), plan.namespace()), (1, Some("PROD")));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn apply(&self, services: &str, mapping: &str) -> Result<Setup, InputError> {
        self.check_limits()?;
        let mut file = self.clone();
        let cluster = file.read_cluster(services)?;
        let mapping = file.read_mapping(mapping, &cluster)?;
        file.setup(&cluster, services, mapping)
    }

    /// Applies the file to inputs that are already read. `list` is the JSON that `cluster` was read
    /// from, which has the numbers for `weight_from`.
    pub(crate) fn setup(
        &self,
        cluster: &Topology,
        list: &str,
        mapping: PrefixMapping,
    ) -> Result<Setup, InputError> {
        let naming = Naming { cluster, mapping: Some(&mapping) };

        // Names that have left the cluster are removed first, since unknown names are errors below.
        let gone = self.gone(naming);
        let mut file = self.completed_by(&mapping);
        file.remove_names(&gone);
        let options = file.options(naming)?;
        let topology = naming.weigh(&file, Sizes::Json(list))?;
        let changes_cluster = topology != *cluster;
        Ok(Setup {
            gone,
            namespace: file.namespace.clone(),
            states_replicas: self.replicas.is_some(),
            states_digits: self.digits.is_some(),
            source: changes_cluster
                .then(|| Arc::new(Source { file: self.clone(), list: list.into() })),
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
            run: None,
            source: None,
        };
        setup.options = setup.current_options();
        setup
    }

    /// Adds the mark of a run that the namespace has, as `RunMark` of the feature `run` prints it. A
    /// review then warns of a run that is under way, or has left half-changed bases.
    #[must_use]
    pub fn with_mark(mut self, mark: impl fmt::Display, is_running: bool) -> Self {
        self.run = Some(SeenRun { mark: mark.to_string(), is_running });
        self
    }

    /// The setup, in which a newly assigned topology has the weights and limits of the rules again.
    pub(crate) fn weighed(&self) -> Result<Cow<'_, Self>, InputError> {
        let Some(source) = &self.source else { return Ok(Cow::Borrowed(self)) };
        let has_sizes = source.file.weight_from.is_some() && self.topology.has_weights();
        if has_sizes || self.topology.has_rules() {
            return Ok(Cow::Borrowed(self));
        }
        let naming = Naming { cluster: &self.topology, mapping: Some(&self.mapping) };
        let mut file = source.file.clone();
        file.remove_names(&file.gone(naming));
        let topology = naming.weigh(&file, Sizes::Json(&source.list))?;
        Ok(Cow::Owned(Self { topology, source: None, ..self.clone() }))
    }

    /// The options that also hold the bases which OpenIO can't move in the current topology.
    pub(crate) fn current_options(&self) -> RebalanceOptions {
        let mut immovable = BTreeSet::from_iter(self.mapping.immovable_bases(&self.topology));
        if self.options.missing == MissingBases::Refuse {
            let missing: Vec<_> = self.mapping.missing_bases().collect();
            // A mapping without any base has no data to give up.
            if missing.len() < self.mapping.num_bases() {
                immovable.extend(missing);
            }
        }
        if self.options.dead == DeadBases::Recreate {
            for base in self.mapping.dead_bases(&self.topology) {
                immovable.remove(&base);
            }
        }
        self.options.with_immovable(immovable)
    }
}
