//! The rules of a mapping: their options, and the input of the library that they make.
//!
//! A rules file and a running namespace can add to the options.

mod flags;
mod namespace;
mod removal;
mod rules_file;

use std::borrow::Borrow;

use clap::{ArgMatches, Args, Command, FromArgMatches};
use meta0::files::{RulesFile, Setup};
use meta0::parts::RuleKey;
use meta0::parts::{InputError, Limit, Naming, RulesError};
use meta0::{
    Base, Digits, Level, Location, MissingLocation, Plan, PrefixMapping, RebalanceError, Rules,
    Tolerance, Topology,
};

use self::flags::Flags;
pub(crate) use self::removal::{longer_name_note, removed_note};
pub(crate) use self::rules_file::{RulesSource, default_rules_file};
use crate::args::bases;
use crate::args::cluster::Cluster;
use crate::args::{ConfirmArgs, Weight};
use crate::cluster::planned::Added;
use crate::cluster::topology::with_changed;
use crate::failure::Failure;
use crate::input::{Input, ListOptions, Unit};
use crate::live::NamespaceArgs;
use crate::output::Named;

/// The options for rules, with the rules file that they override.
#[derive(Debug, Clone, Default)]
pub(crate) struct RuleArgs {
    pub(crate) file: Option<Input>,
    pub(crate) live: NamespaceArgs,
    /// The rules in force: those of the file, once it is read, and those of the options.
    pub(crate) merged: RulesFile,
    /// The rules of the options alone.
    pub(crate) typed: RulesFile,
    /// The files that `merged` is made of.
    layers: Vec<RulesFile>,
    /// The values of `--weight`, with their units.
    pub(crate) sizes: Vec<(String, Weight)>,
    /// The file that was read.
    pub(crate) loaded: Option<RulesSource>,
    /// Whether other rules need the statistics in the list of services.
    pub(crate) wants_stats: bool,
}

impl From<Flags> for RuleArgs {
    fn from(flags: Flags) -> Self {
        let layers = flags.to_layers();
        let typed = merge(&layers);
        let Flags { file, live, weight: sizes, .. } = flags;
        Self { file, live, merged: typed.clone(), typed, layers, sizes, ..Self::default() }
    }
}

impl Args for RuleArgs {
    fn augment_args(command: Command) -> Command {
        Flags::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for RuleArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Flags::from_arg_matches(matches).map(Self::from)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

fn merge(layers: impl IntoIterator<Item: Borrow<RulesFile>>) -> RulesFile {
    let mut merged = RulesFile::default();
    for layer in layers {
        merged.merge(layer.borrow());
    }
    merged
}

impl RuleArgs {
    /// The options of a command that takes no rules but those of a file.
    pub(crate) fn of_namespace(file: Option<Input>, live: NamespaceArgs) -> Self {
        let mut flags = Flags::default();
        flags.file = file;
        flags.live = live;
        flags.into()
    }

    pub(crate) const fn input(&self) -> Named<'_, Input> {
        ("--rules", self.file.as_ref())
    }

    /// The digits of a first mapping, or of a namespace.
    pub(crate) fn digits(&self) -> Digits {
        self.merged.digits()
    }

    pub(crate) fn tolerance(&self) -> Tolerance {
        self.merged.tolerance.unwrap_or_default()
    }

    /// The levels whose caps are stated.
    pub(crate) fn capped_levels(&self) -> Vec<Level> {
        self.merged.at_most.iter().flat_map(|caps| caps.levels.keys().copied()).collect()
    }

    /// How these rules read a list of services.
    pub(crate) fn list_options(&self) -> ListOptions<'_> {
        ListOptions {
            without_location: self.merged.missing_location(),
            weight_from: self.merged.weight_from.as_deref(),
            uses_sizes: true,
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
        Limit::Services.check(counts.iter().sum()).map_err(InputError::from)?;

        let mut all = Vec::new();
        for pattern in patterns {
            all.extend(Location::expand(pattern)?);
        }
        if !all.is_empty() && self.merged.missing_location() == MissingLocation::UseHost {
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
        self.merged.weight_from.as_ref().is_some_and(|tag| tag.starts_with("stat."))
    }

    /// The exact names of the held services.
    pub(crate) fn held(&self, naming: Naming<'_>) -> Result<Vec<String>, InputError> {
        naming.all(&self.current(naming).held)
    }

    /// The bases of `--hold-base`, in ascending order.
    pub(crate) fn held_bases(&self, digits: Digits) -> Result<Vec<Base>, Failure> {
        bases(&self.origin(RuleKey::HeldBases), &self.merged.held_bases, digits)
    }

    /// The rules, if they are valid.
    pub(crate) fn to_rules(&self) -> Result<Rules, Failure> {
        self.merged.rules().map_err(invalid_rules)
    }

    /// The rules with the replicas of a mapping, unless they state some.
    pub(crate) fn rules_for(&self, mapping: &PrefixMapping) -> Result<Rules, Failure> {
        self.merged.rules_for(mapping).map_err(invalid_rules)
    }

    /// A mapping that was read with [`Self::digits`], with its own digits unless some are stated.
    pub(crate) fn with_digits(&self, mapping: PrefixMapping) -> PrefixMapping {
        if self.merged.digits.is_some() { mapping } else { mapping.with_fewest_digits() }
    }

    /// The input of the library. The topology has to have the weights of these rules.
    pub(crate) fn setup(
        &self,
        topology: Topology,
        mapping: PrefixMapping,
        confirm: ConfirmArgs,
    ) -> Result<Setup, Failure> {
        // These two errors have better messages than those of the library.
        self.rules_for(&mapping)?;
        self.held_bases(mapping.digits())?;
        let naming = Naming { cluster: &topology, mapping: Some(&mapping) };
        let options = self.current(naming).options(naming).map_err(|error| self.traced(error))?;
        let options = options.dead(confirm.dead).missing(confirm.missing);
        let mut setup = Setup::new(topology, mapping, options);
        setup.states_replicas = self.merged.replicas.is_some();
        setup.states_digits = self.merged.digits.is_some();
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
        let file = self.current(naming);
        let select =
            |key, names| naming.services(names).map_err(|error| error.under(&self.origin(key)));
        let drained = select(RuleKey::Drained, &file.drained)?;
        let held = select(RuleKey::Held, &file.held)?;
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

        listed.unresized = self.unresized(&listed, mapping);
        let obsolete = self.obsolete_note(Naming { cluster: &topology, mapping });
        Ok(Cluster { topology, obsolete, ..listed })
    }

    /// The cluster without the weights of the command line. `None` unless there are both these and
    /// others: weights that only the command line has describe the disks as they are.
    fn unresized(&self, listed: &Cluster, mapping: Option<&PrefixMapping>) -> Option<Topology> {
        if self.sizes.is_empty() {
            return None;
        }
        let mut stored = Self { sizes: Vec::new(), ..self.clone() };
        // The first layer is the file, or else has no weights.
        for layer in &mut stored.layers[1..] {
            layer.weight.clear();
        }
        let topology = stored.weigh(listed, mapping).ok()?;
        let has_sizes = topology.services().iter().any(|service| service.weight().get() > 1);
        (has_sizes || self.weight_source(listed).is_some()).then_some(topology)
    }

    /// The cluster with all caps of these rules, for an old plan.
    pub(crate) fn cap(&self, plan: &Plan, cluster: &Topology) -> Result<Topology, Failure> {
        let file = self.with_numbers(self.merged.clone(), Naming { cluster, mapping: None });
        file.cap(plan, cluster).or_else(|error| {
            // Invalid rules have a better message.
            self.to_rules()?;
            Err(self.traced(error).into())
        })
    }

    /// Like [`Self::restrict`], for a plan that is already made. It doesn't depend on these names, so a
    /// wrong one is no error.
    pub(crate) fn close(&self, cluster: &Topology) -> Topology {
        let naming = Naming { cluster, mapping: None };
        let select = |names: &[String]| -> Vec<_> {
            let names = names.iter().flat_map(|name| naming.expand(name));
            names.flat_map(|name| naming.services(&[name]).unwrap_or_default()).collect()
        };
        let locked = with_changed(cluster, &select(&self.merged.held), |service| {
            service.with_put_locked(true)
        });
        locked.drained(&select(&self.merged.drained))
    }

    /// The cluster with the weights, maximum loads and named caps of these rules. The unknown
    /// services of `mapping` can be named too.
    pub(crate) fn weigh(
        &self,
        cluster: &Cluster,
        mapping: Option<&PrefixMapping>,
    ) -> Result<Topology, Failure> {
        let unit = self.unit(cluster);
        for (name, weight) in &self.sizes {
            weight.check_unit(name, unit)?;
        }
        let naming = Naming { cluster: &cluster.topology, mapping };
        let list = cluster.list.with_column(self.weight_source(cluster))?;
        let weighed = naming.weigh(&self.to_file_for(cluster, mapping), list.sizes());
        let weighed = weighed.map_err(|mut error| {
            if error.rule != Some(RuleKey::WeightFrom) {
                return self.traced(error);
            }
            let origin =
                if self.merged.weight_from.is_some() { "--weight-from" } else { "the sizes in" };
            error.key = format!("{origin} {}", self.weight_source(cluster).unwrap_or_default());
            error
        })?;
        Ok(self.with_unit(cluster, weighed))
    }

    /// The column or tag with the weights: that of `--weight-from`, or else the sizes of the list.
    pub(crate) fn weight_source<'a>(&'a self, listed: &'a Cluster) -> Option<&'a str> {
        self.merged.weight_from.as_deref().or(listed.size_key.as_deref())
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
