//! The rules of a mapping: their options, and the input of the library that they make.
//!
//! A rules file and a running namespace can add to the options.

mod namespace;
mod removal;
mod rules_file;

use std::num::NonZeroU32;

use clap::builder::BoolishValueParser;
use clap::{Args, ValueHint};
use itertools::Itertools;
use meta0::files::{Degradation, Setup};
use meta0::parts::{Naming, RulesError, ServiceIndex};
use meta0::{
    Base, Digits, Level, Location, MinDist, MissingLocation, Plan, PrefixMapping, RebalanceError,
    RebalanceOptions, Rules, Tolerance, Topology,
};

pub(crate) use self::removal::{longer_name_note, removed_note};
use self::rules_file::current_names;
pub(crate) use self::rules_file::{RulesSource, default_rules_file};
use crate::args::{
    Caps, ConfirmArgs, LoadLevel, Weight, at_most, file, load_level, max_load, name, replicas,
    weight, whole,
};
use crate::cluster::lookup::Lookup;
use crate::cluster::planned::Added;
use crate::cluster::topology::with_changed;
use crate::failure::Failure;
use crate::input::weights::blank_weight_note;
use crate::input::{Cluster, Input, ListOptions, Unit, bases};
use crate::live::NamespaceArgs;
use crate::output::Named;

#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Rules")]
pub(crate) struct RuleArgs {
    /// File with rules, as `meta0 rules` prints it. Options on the command line override it;
    /// --at-most, --drain, --hold, --hold-base, --weight and --max-load add to it [default: `$META0_RULES`]
    #[arg(long = "rules", value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(value_parser = file())]
    pub(crate) file: Option<Input>,

    #[command(flatten)]
    pub(crate) live: NamespaceArgs,

    /// The file that was read, for the report.
    #[arg(skip)]
    pub(crate) loaded: Option<RulesSource>,

    /// The --level of the command line. The rules file doesn't set this.
    #[arg(skip)]
    pub(crate) typed_level: Option<Level>,

    /// Number of replicas of each base [default: 3, or more if all bases of the mapping have more]
    #[arg(long, value_name = "N", value_parser = replicas, allow_negative_numbers = true)]
    pub(crate) replicas: Option<u16>,

    /// Number of hex digits that name a base: `ns.meta1_digits` of the namespace [default: from the
    /// mapping, or 4]
    #[arg(long, value_name = "N", value_parser = whole::<Digits>, allow_negative_numbers = true)]
    pub(crate) digits: Option<Digits>,

    /// Require replicas of a base on different volumes (1), hosts (2), racks (3) or sites (4). They
    /// are as far apart as the cluster allows anyway [default: 1]
    #[arg(long, value_name = "N", value_parser = whole::<MinDist>, allow_negative_numbers = true)]
    pub(crate) min_dist: Option<MinDist>,

    /// Give all domains of this level equal loads. With `cluster`, each service gets a load by its
    /// weight, wherever it is [default: cluster]
    ///
    /// OpenIO's name for this option is --balanced-level, which works too.
    #[arg(long, alias = "balanced-level", value_name = "LEVEL", value_parser = load_level())]
    pub(crate) level: Option<LoadLevel>,

    /// Keep the quorum of every base if any N domains of --level fail. `auto` is the maximum: 1
    /// with 3 replicas, 2 with 5 [default: 0]
    ///
    /// OpenIO's name for this option is --acceptable-degradation, which works too.
    #[arg(long, alias = "acceptable-degradation", value_name = "N|auto")]
    #[arg(allow_negative_numbers = true)]
    pub(crate) degradation: Option<Degradation>,

    /// Maximum number of replicas of a base in a failure domain: rack=2,host=1, or 2.2.1.1 from site to
    /// volume, or backup=1 for a named domain. Can be repeated [default: the tightest caps that fit]
    ///
    /// The cap of a level replaces its default, and rack=auto restores that. With 3 replicas, rack=3
    /// means no cap. A later cap replaces only that of the same level or domain.
    #[arg(long, value_name = "CAPS", value_parser = at_most, allow_hyphen_values = true)]
    pub(crate) at_most: Vec<Caps>,

    /// Maximum number of bases on each service, or on those of an address, ID or location. Can be
    /// repeated
    #[arg(long, value_name = "[SERVICE=]N", value_parser = max_load, allow_negative_numbers = true)]
    pub(crate) max_load: Vec<(String, NonZeroU32)>,

    /// Make crowded bases invalid, so that a rebalance spreads each base over sites, racks and
    /// hosts as a bootstrap does. By default, plans spread bases beyond their caps only where
    /// this costs no move
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    #[arg(value_parser = BoolishValueParser::new())]
    pub(crate) spread: Option<bool>,

    /// How far a load may be outside its fair share: 0.05, 5% or 1/20 [default: 0]
    #[arg(long, value_name = "RATIO", allow_negative_numbers = true)]
    pub(crate) tolerance: Option<Tolerance>,

    /// Empty this service: it gets no replicas, and a rebalance moves its replicas away. Address,
    /// ID or location; can be repeated
    #[arg(long, alias = "drained", value_name = "SERVICE", value_parser = name())]
    pub(crate) drain: Vec<String>,

    /// Cordon this service: it keeps its replicas and gets no new ones. Can be repeated
    #[arg(long, value_name = "SERVICE", value_parser = name())]
    pub(crate) hold: Vec<String>,

    /// Let these bases keep their services, even if they are invalid. Separate them by commas
    #[arg(long, value_name = "BASE", value_delimiter = ',', value_parser = name())]
    pub(crate) hold_base: Vec<String>,

    /// Weight of a service, such as 2 or 3.64. If the sizes in the list have units, 960GB works too.
    /// Twice the weight gives twice the bases. Address, ID or location; can be repeated [default: from
    /// the list, or 1]
    #[arg(long, value_name = "SERVICE=N", value_parser = weight)]
    pub(crate) weight: Vec<(String, Weight)>,

    /// Take the weights from a number in the list of services, such as tag.capacity or a column of
    /// CSV. --weight overrides it [default: the column weight, or the only column size or capacity]
    ///
    /// `openio cluster list` prints tags only with --tags, and statistics only with --stats. Before
    /// OpenIO 7, it has no --tags: read the list with --namespace instead.
    #[arg(long, value_name = "TAG", value_parser = name())]
    pub(crate) weight_from: Option<String>,

    /// Use the host of the address (10.0.0.1 of 10.0.0.1:6001) for services without a location.
    /// If every location is only a host name, read it as the host
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    #[arg(value_parser = BoolishValueParser::new())]
    pub(crate) location_from_address: Option<bool>,

    /// Whether other rules need the statistics in the list of services.
    #[arg(skip)]
    pub(crate) wants_stats: bool,
}

impl RuleArgs {
    pub(crate) const fn input(&self) -> Named<'_, Input> {
        ("--rules", self.file.as_ref())
    }

    /// The digits of a first mapping, or of a namespace.
    pub(crate) fn digits(&self) -> Digits {
        self.digits.unwrap_or_default()
    }

    pub(crate) fn tolerance(&self) -> Tolerance {
        self.tolerance.unwrap_or_default()
    }

    /// How these rules read a list of services.
    pub(crate) fn list_options(&self) -> ListOptions<'_> {
        ListOptions {
            without_location: self.missing_location(),
            weight_from: self.weight_from.as_deref(),
            uses_sizes: true,
        }
    }

    /// What to do with services without a location.
    pub(crate) const fn missing_location(&self) -> MissingLocation {
        match self.location_from_address {
            Some(true) => MissingLocation::UseHost,
            Some(false) | None => MissingLocation::Refuse,
        }
    }

    /// The planned services of some patterns. Their locations are read as those of the listed services.
    pub(crate) fn planned(
        &self,
        cluster: &Topology,
        patterns: &[String],
    ) -> Result<Vec<Added>, Failure> {
        let counts: Vec<_> =
            patterns.iter().map(|pattern| Location::count(pattern)).collect::<Result<_, _>>()?;
        let limit = ServiceIndex::LIMIT;
        if counts.iter().sum::<usize>() > limit {
            return Err(Failure::new(format!(
                "too many locations: a cluster has at most {limit} services"
            )));
        }
        let mut all = Vec::new();
        for pattern in patterns {
            all.extend(Location::expand(pattern)?);
        }
        if !all.is_empty() && self.missing_location() == MissingLocation::UseHost {
            all = cluster.planned_on_hosts(&all);
        }
        let mut all = all.into_iter();
        let added = |(pattern, count): (&String, usize)| Added {
            pattern: pattern.clone(),
            locations: all.by_ref().take(count).collect(),
        };
        Ok(patterns.iter().zip(counts).map(added).collect())
    }

    /// Whether the weights are statistics, which the conscience lists only on request.
    pub(crate) fn weighs_by_stats(&self) -> bool {
        self.weight_from.as_ref().is_some_and(|tag| tag.starts_with("stat."))
    }

    /// The exact names of the services of `--drain`.
    pub(crate) fn drained(&self, naming: Naming<'_>) -> Result<Vec<String>, Failure> {
        self.exact_names(naming, "--drain", &self.drain)
    }

    /// The exact names of the services of `--hold`.
    pub(crate) fn held(&self, naming: Naming<'_>) -> Result<Vec<String>, Failure> {
        self.exact_names(naming, "--hold", &self.hold)
    }

    /// Converts the names of an option to exact ones. Obsolete names are left out.
    fn exact_names(
        &self,
        naming: Naming<'_>,
        option: &'static str,
        names: &[String],
    ) -> Result<Vec<String>, Failure> {
        let obsolete = if names.is_empty() { Vec::new() } else { self.obsolete(naming) };
        let origin = self.origin(option);
        let mut exact_names = Vec::new();
        for name in names.iter().unique().flat_map(|name| current_names(name, &obsolete, naming)) {
            exact_names.extend(naming.all(&origin, &[name])?);
        }
        Ok(exact_names)
    }

    /// The bases of `--hold-base`, in ascending order.
    pub(crate) fn held_bases(&self, digits: Digits) -> Result<Vec<Base>, Failure> {
        bases(&self.origin("--hold-base"), &self.hold_base, digits)
    }

    /// The rules, if they are valid.
    pub(crate) fn to_rules(&self) -> Result<Rules, Failure> {
        self.to_file().rules().map_err(invalid_rules)
    }

    /// The rules with the replicas of a mapping, unless they state some.
    pub(crate) fn rules_for(&self, mapping: &PrefixMapping) -> Result<Rules, Failure> {
        self.to_file().rules_for(mapping).map_err(invalid_rules)
    }

    /// A mapping that was read with [`Self::digits`], with its own digits unless some are stated.
    pub(crate) fn with_digits(&self, mapping: PrefixMapping) -> PrefixMapping {
        if self.digits.is_some() { mapping } else { mapping.with_fewest_digits() }
    }

    /// The input of the library. The topology has to have the weights of these rules.
    pub(crate) fn setup(
        &self,
        topology: Topology,
        mapping: PrefixMapping,
        confirm: ConfirmArgs,
    ) -> Result<Setup, Failure> {
        let naming = Naming { cluster: &topology, mapping: Some(&mapping) };
        let options = RebalanceOptions::new(self.rules_for(&mapping)?)
            .tolerance(self.tolerance())
            .hold_bases(self.held_bases(mapping.digits())?)
            .drain(self.drained(naming)?)
            .hold(self.held(naming)?)
            .dead(confirm.dead)
            .missing(confirm.missing);
        let mut setup = Setup::new(topology, mapping, options);
        setup.states_replicas = self.replicas.is_some();
        setup.states_digits = self.digits.is_some();
        Ok(setup)
    }

    /// Makes drained services unavailable and held ones put-locked, for operations that have no
    /// options for them. The unknown services of `mapping` can be named too.
    pub(crate) fn restrict(
        &self,
        cluster: &Topology,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let naming = Naming { cluster, mapping };
        let drained = naming.services_of(&self.drained(naming)?)?;
        let held = naming.services_of(&self.held(naming)?)?;
        if let Some(index) = drained.iter().find(|index| held.binary_search(index).is_ok()) {
            let service = cluster.services()[index.index()].address().to_owned();
            return Err(Failure::new(RebalanceError::HeldAndDrained { service }.to_string()));
        }

        let locked = with_changed(cluster, &held, |service| service.with_put_locked(true));
        Ok(locked.drained(&drained))
    }

    /// A listed cluster with the values of [`Self::weigh`], and the note about obsolete names.
    pub(crate) fn applied_to(
        &self,
        mut listed: Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Cluster, Failure> {
        let topology = self.weigh(&listed, mapping)?;
        listed.notes.extend(blank_weight_note(&topology));
        listed.unresized = self.unresized(&listed, mapping);
        let obsolete = self.obsolete_note(Naming { cluster: &topology, mapping });
        Ok(Cluster { topology, obsolete, ..listed })
    }

    /// The cluster without the weights of the command line. `None` unless there are both these and
    /// others: weights that only the command line has describe the disks as they are.
    fn unresized(&self, listed: &Cluster, mapping: Option<&PrefixMapping>) -> Option<Topology> {
        let mut stored = self.clone();
        stored.weight.retain(|(_, weight)| !weight.is_typed);
        if stored.weight.len() == self.weight.len() {
            return None;
        }
        let topology = stored.weigh(listed, mapping).ok()?;
        let has_sizes = topology.services().iter().any(|service| service.weight().get() > 1);
        (has_sizes || self.weight_source(listed).is_some()).then_some(topology)
    }

    /// The cluster with all caps of these rules, for an old plan.
    pub(crate) fn cap(&self, plan: &Plan, cluster: &Topology) -> Result<Topology, Failure> {
        self.with_exact_caps(Naming { cluster, mapping: None })
            .to_file()
            .cap(plan, cluster)
            .or_else(|mut error| {
                // Invalid rules have a better message.
                self.to_rules()?;
                error.key = self.origin("--at-most");
                Err(error.into())
            })
    }

    /// Like [`Self::restrict`], for a plan that is already made. It doesn't depend on these names, so a
    /// wrong one is no error.
    pub(crate) fn close(&self, cluster: &Topology) -> Topology {
        let naming = Naming { cluster, mapping: None };
        let select = |names: &[String]| -> Vec<_> {
            let names = names.iter().flat_map(|name| naming.expand(name));
            names.flat_map(|name| naming.services_of(&[name]).unwrap_or_default()).collect()
        };
        let locked =
            with_changed(cluster, &select(&self.hold), |service| service.with_put_locked(true));
        locked.drained(&select(&self.drain))
    }

    /// The cluster with the weights, maximum loads and named caps of these rules. The unknown
    /// services of `mapping` can be named too.
    pub(crate) fn weigh(
        &self,
        cluster: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let unit = self.unit(cluster);
        for (name, weight) in &self.weight {
            weight.check_unit(name, unit)?;
        }
        let naming = Naming { cluster: &cluster.topology, mapping };
        let weighed = naming.weigh(&self.to_file_for(cluster, mapping), &cluster.list, &[]);
        let weighed = weighed.map_err(|error| {
            let mut error = cluster.with_cause(error);
            // The library names the key of a rules file, but the user may have typed an option.
            error.key = match error.key.strip_prefix("weight_from") {
                Some(tag) if self.weight_from.is_none() => format!("the sizes in{tag}"),
                Some(tag) => format!("--weight-from{tag}"),
                None if error.key == "at_most" => self.origin("--at-most"),
                None if error.key == "max_load" => self.origin("--max-load"),
                None => self.origin("--weight"),
            };
            error
        })?;
        Ok(self.with_unit(cluster, weighed))
    }

    /// The column or tag with the weights: that of `--weight-from`, or else the sizes of the list.
    pub(crate) fn weight_source<'a>(&'a self, listed: &'a Cluster) -> Option<&'a str> {
        self.weight_from.as_deref().or(listed.size_key.as_deref())
    }

    /// The unit of the weights of a list: that of its cells, or else that in the name of its column.
    fn unit(&self, listed: &Cluster) -> Option<Unit> {
        listed.unit.or_else(|| Unit::in_name(self.weight_source(listed)?))
    }

    /// Gives the unit of a list to a topology that has its weights.
    pub(crate) fn with_unit(&self, listed: &Cluster, weighed: Topology) -> Topology {
        match self.unit(listed) {
            Some(unit) => weighed.with_weight_unit(unit.name()),
            None => weighed,
        }
    }
}

fn invalid_rules(error: RulesError) -> Failure {
    Failure::because(format_args!("--{}", error.key().replace('_', "-")), &error)
}
