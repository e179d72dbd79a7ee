//! The input of a plan, and how it is made from files.

use std::collections::BTreeSet;
use std::{fmt, mem};

use super::rules_file::{RulesFile, add_names};
use crate::check::CheckOptions;
use crate::cluster::{Bytes, Digits, Disk, Disks, InputError, RuleKey, Topology};
use crate::mapping::{JsonError, Naming, PrefixMapping};
use crate::options::{DeadBases, MissingBases, RebalanceOptions};

/// All that a plan needs. [`Setup::review`] makes the plan, and judges it.
///
/// [`RulesFile::setup`] makes a setup from rules. You can edit its fields. Each review applies the
/// rules again, looks up all names, and finds the dead bases.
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
    ///
    /// You can assign any other topology. In a review, it gets the locations, sizes, weights and limits of the rules file.
    pub topology: Topology,
    /// The mapping, with addresses in place of service IDs.
    pub mapping: PrefixMapping,
    /// The options. For the plain operations, a new setup also holds the bases that OpenIO can't
    /// move: [stuck](PrefixMapping::stuck_bases) ones, and dead and missing ones unless an option lets
    /// them start empty. A review doesn't depend on this.
    pub options: RebalanceOptions,
    /// The names in the file that the cluster no longer has, in ascending order. They have no
    /// effect, so that a removed host doesn't block the repair of its bases. A review finds them again,
    /// also among the names of the options, and has a note about them.
    ///
    /// An unknown name in `drained` always counts: a host is drained before it leaves, and its name
    /// often resembles those of its neighbors. Another unknown name counts if it overlaps with such
    /// a name. Outside `at_most`, it also counts if it doesn't look misspelled.
    /// Each name of a pattern counts by itself.
    pub gone: Vec<String>,
    /// Those of them with a hold or a maximum load, and without a drain. A review warns of these.
    pub lapsed: Vec<String>,
    /// The namespace that the file names. Give it to other plans with
    /// [`Plan::with_namespace`](crate::Plan::with_namespace).
    pub namespace: Option<String>,
    pub(crate) run: Option<SeenRun>,
    /// What the rules state apart from the options: the digits, the values for the topology, and the drained and
    /// held names that are gone or give way to a drain.
    pub(crate) stated: RulesFile,
}

/// The mark of a run in the namespace.
#[derive(Debug, Clone)]
pub(crate) struct SeenRun {
    /// Whose run it is, and since when.
    pub(crate) mark: String,
    pub(crate) is_running: bool,
}

impl RulesFile {
    /// Reads the JSON of a list of services and of a mapping, and makes their [setup](Self::setup).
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
        let cluster = self.read_cluster(services)?;
        self.setup(&cluster, read_dump(mapping)?)
    }

    /// Applies all keys of the file to a cluster and its mapping. [`Setup::review`] then has the plan
    /// that `meta0 rebalance --rules` makes. [Read](crate::read_services) the services with
    /// [`Self::list_options`].
    ///
    /// Replicas that the file doesn't state come from the mapping, and so do the digits: a mapping
    /// with [`Digits::MAX`] is taken as a dump, and gets the [fewest](PrefixMapping::with_fewest_digits).
    ///
    /// # Errors
    ///
    /// [`InputError`] if the rules are invalid, or don't fit the cluster or the mapping.
    ///
    /// # Examples
    ///
    /// A controller applies its rules at each step. The host that has joined gets its weight:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let file: files::RulesFile = serde_json::from_str(r#"{"weight": {"s5": 2}}"#)?;
    /// let setup = file.setup(&cluster.with(host(5))?, mapping)?;
    /// assert_eq!(setup.review(&review::Wish::rebalance())?.next_step()?.moves(), 16);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn setup(&self, cluster: &Topology, mapping: PrefixMapping) -> Result<Setup, InputError> {
        self.check_limits()?;
        let digits = self.digits.or(Some(mapping.digits()).filter(|&digits| digits != Digits::MAX));
        let mapping = with_addresses(mapping, cluster);
        let mapping = match digits {
            Some(digits) => mapping.with_digits(digits).map_err(|error| in_mapping(&error))?,
            None => mapping.with_fewest_digits(),
        };
        let options = self.options(&mapping)?;
        let stated = Self { digits, ..self.clone() };
        Setup::of_parts(cluster.clone(), mapping, options, stated).applied()
    }
}

/// Reads the JSON of a mapping whose digits are unknown.
pub(crate) fn read_dump(json: &str) -> Result<PrefixMapping, InputError> {
    PrefixMapping::from_json(json, Digits::MAX).map_err(|error| in_mapping(&error))
}

fn in_mapping(error: &JsonError) -> InputError {
    InputError::of(error).under("mapping")
}

fn with_addresses(mapping: PrefixMapping, topology: &Topology) -> PrefixMapping {
    let has_ids = topology.services().iter().any(|service| service.id().is_some());
    if has_ids { mapping.resolve(topology) } else { mapping }
}

impl Setup {
    /// Creates a setup without files. The digits of the mapping count as stated.
    #[must_use]
    pub fn new(topology: Topology, mapping: PrefixMapping, options: RebalanceOptions) -> Self {
        let stated = RulesFile { digits: Some(mapping.digits()), ..RulesFile::default() };
        let mapping = with_addresses(mapping, &topology);
        let topology = topology.with_space_for(&mapping);
        let mut setup = Self::of_parts(topology, mapping, options, stated);
        // A hold that gives way to a drain counts again if its service returns.
        let hold = setup.options.hold.clone();
        setup.options = RebalanceOptions { hold, ..setup.current_options() };
        setup
    }

    fn of_parts(
        topology: Topology,
        mapping: PrefixMapping,
        options: RebalanceOptions,
        stated: RulesFile,
    ) -> Self {
        let namespace = stated.namespace.clone();
        Self {
            topology,
            mapping,
            options,
            gone: Vec::new(),
            lapsed: Vec::new(),
            namespace,
            run: None,
            stated,
        }
    }

    /// Applies all that was stated to the present topology. The options then have exact names.
    pub(crate) fn applied(mut self) -> Result<Self, InputError> {
        self.mapping.forget_unused_names(&self.topology);
        let (stated, options) = (&mut self.stated, &mut self.options);
        let cluster = &stated.located(&self.topology);
        let naming = Naming { cluster, mapping: Some(&self.mapping) };
        add_names(&mut stated.drained, mem::take(&mut options.drain));
        add_names(&mut stated.held, mem::take(&mut options.hold));

        let (file, gone) = stated.current(naming);
        let limited = naming.limit(&file, naming.weigh(&file)?)?;
        self.topology = match file.base_size {
            Some(size) => limited.with_base_size(size, &self.mapping),
            None => limited.with_space_for(&self.mapping),
        };
        options.drain = naming.all(&file.drained).map_err(|error| error.about(RuleKey::Drained))?;
        options.hold = naming.all(&file.held).map_err(|error| error.about(RuleKey::Held))?;
        self.lapsed = stated.lapsed(naming, &gone);
        // The options have the other names now, and the caller can edit them there.
        for names in [&mut stated.drained, &mut stated.held] {
            let expanded = names.iter().flat_map(|name| naming.expand(name));
            *names = expanded.filter(|name| gone.binary_search(name).is_ok()).collect();
        }
        self.gone = gone;
        let current = self.current_options();
        let kept = BTreeSet::from_iter(&current.hold);
        self.stated
            .held
            .extend(self.options.hold.iter().filter(|name| !kept.contains(name)).cloned());
        self.options = current;
        Ok(self)
    }

    /// Says what happens to dead bases and to missing ones. The options then hold only those that stay.
    #[must_use]
    pub fn with_answers(mut self, dead: DeadBases, missing: MissingBases) -> Self {
        if (dead, missing) != (self.options.dead, self.options.missing) {
            self.options = self.options.dead(dead).missing(missing);
            self.options = self.current_options();
        }
        self
    }

    /// Sets the [size of a base](Topology::with_base_size), in place of that of the rules.
    #[must_use]
    pub fn with_base_size(mut self, size: Bytes) -> Self {
        self.stated.base_size = Some(size);
        self.topology = self.topology.with_base_size(size, &self.mapping);
        self
    }

    /// Whether the size of a base could change the fair shares: some disk is too small for its share if the bases
    /// are as large as the used space allows, or as the rules say. Otherwise, a monitor need not measure it.
    #[must_use]
    pub fn needs_base_size(&self) -> bool {
        if !self.topology.has_statistics() || self.topology.weight_unit().is_none() {
            return false;
        }
        let loads = self.mapping.loads_on(&self.topology);
        let drained: Vec<_> =
            self.options.drain.iter().flat_map(|name| self.topology.select(name)).collect();
        let topology = self.topology.with_limits_of_disks(None, &loads, 0).drained(&drained);
        let check = self.mapping.check(&topology, &CheckOptions::new(self.options.rules));
        let mut shares = loads.iter().map(|&load| u64::from(load)).collect::<Vec<_>>();
        for load in check.loads() {
            if let (Some(service), Some(band)) = (load.service, load.band) {
                shares[service.index()] = band.ceil;
            }
        }
        [&topology, &self.topology].into_iter().any(|topology| {
            let disks = Disks::new(topology, &loads);
            disks
                .all
                .iter()
                .any(|disk| disks.percent(disk, disk.load_in(&shares)) > Disk::USABLE.into())
        })
    }

    /// Adds the mark of a run that the namespace has, as `RunMark` of the feature `run` prints it. A
    /// review then warns of a run that is under way, or has left half-changed bases.
    #[must_use]
    pub fn with_mark(mut self, mark: impl fmt::Display, is_running: bool) -> Self {
        self.run = Some(SeenRun { mark: mark.to_string(), is_running });
        self
    }

    /// The options for the present topology and mapping. They also hold the bases that OpenIO can't move.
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
        let options = self.options.with_immovable(immovable).with_drains_first(&self.topology);
        options.rules(self.mapping.implied_rules(self.options.rules))
    }
}
