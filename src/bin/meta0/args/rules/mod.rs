//! The rules of a mapping: their options, and the input of the library that they make.
//!
//! A rules file and a running namespace can add to the options.

mod effect;
mod flags;
mod namespace;
mod removal;
mod rules_file;

use std::borrow::Borrow;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::input::{InputError, Limit, Naming, RuleKey};
use meta0::{Digits, Level, Location, MissingLocation, Plan, PrefixMapping, Tolerance, Topology};

use self::effect::{UNUSED, unused_note, weight_credit};
use self::flags::Flags;
use self::removal::names_under;
pub(crate) use self::removal::{longer_name_note, removed_note};
use self::rules_file::option_for;
pub(crate) use self::rules_file::{RulesSource, default_rules_file};
use crate::args::ConfirmArgs;
use crate::args::cluster::Cluster;
use crate::cluster::planned::Added;
use crate::cluster::topology::with_changed;
use crate::failure::Failure;
use crate::input::Input;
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
    /// The file that was read.
    pub(crate) loaded: Option<RulesSource>,
    /// Whether other rules need the statistics in the list of services.
    pub(crate) wants_stats: bool,
}

impl RuleArgs {
    fn of_flags(flags: Flags, file: Option<Input>) -> Self {
        let layers = flags.to_layers();
        let typed = merge(&layers);
        Self { file, live: flags.live, merged: typed.clone(), typed, layers, ..Self::default() }
    }
}

/// The file of `--rules`. A second one would silently take the place of the first.
pub(crate) fn only_rules_file(files: &[Input]) -> Result<Option<Input>, String> {
    match files.iter().unique_by(ToString::to_string).collect_vec()[..] {
        [first, second, ..] => Err(format!(
            "--rules is given twice, with {first} and {second}: keep all rules in one file"
        )),
        _ => Ok(files.first().cloned()),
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
        let flags = Flags::from_arg_matches(matches)?;
        let file = only_rules_file(&flags.file)
            .map_err(|text| clap::Error::raw(ErrorKind::ArgumentConflict, text + "\n"))?;
        Ok(Self::of_flags(flags, file))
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
        flags.live = live;
        Self::of_flags(flags, file)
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

    /// Fails if the rules are invalid for any cluster.
    pub(crate) fn validate(&self) -> Result<(), Failure> {
        self.merged.rules().map_err(|error| Failure::because(option_for(error.key()), &error))?;
        Ok(())
    }

    /// Applies the rules to a cluster and a mapping, and adds their facts to the cluster.
    pub(crate) fn setup(
        &self,
        cluster: &mut Cluster,
        mapping: PrefixMapping,
        confirm: ConfirmArgs,
    ) -> Result<Setup, Failure> {
        let file = self.for_cluster(Naming { cluster: &cluster.topology, mapping: Some(&mapping) });
        let setup = file.setup(&cluster.topology, mapping).map_err(|error| self.traced(error))?;
        self.reject_unknown(&setup)?;

        if !self.merged.size.is_empty() && cluster.topology.sizes().is_empty() {
            cluster.weight_source = Some("the stored sizes".to_owned());
        }
        cluster.weight_credit = weight_credit(cluster, &setup.topology, [&file, &self.typed]);
        cluster.notes.retain(|note| note.about != UNUSED);
        cluster.notes.extend(unused_note(&file, &cluster.topology));
        cluster.obsolete = self.obsolete_note(&setup);
        cluster.unresized = self.unresized(&file, cluster, &setup.mapping);
        Ok(setup.with_answers(confirm.dead, confirm.missing))
    }

    /// Fails if an option has a name that the cluster lacks. Only a file can outlive its services.
    fn reject_unknown(&self, setup: &Setup) -> Result<(), InputError> {
        if setup.gone.is_empty() {
            return Ok(());
        }
        let naming = Naming { cluster: &setup.topology, mapping: Some(&setup.mapping) };
        for key in
            [RuleKey::Weight, RuleKey::AtMost, RuleKey::MaxLoad, RuleKey::Drained, RuleKey::Held]
        {
            // A command can drop the holds that it doesn't use.
            let is_dropped = key == RuleKey::Held && self.merged.held.is_empty();
            let names = if is_dropped { Vec::new() } else { names_under(&self.typed, key) };
            naming.all(&names).map_err(|error| error.under(&self.origin(key)))?;
        }
        Ok(())
    }

    /// The cluster without the weights of the command line. `None` unless there are both these and
    /// others: weights that only the command line has describe the disks as they are.
    fn unresized(
        &self,
        file: &RulesFile,
        listed: &Cluster,
        mapping: &PrefixMapping,
    ) -> Option<Topology> {
        if self.typed.weight.is_empty() {
            return None;
        }
        let mut file = file.clone();
        file.weight = self.loaded.as_ref().map_or_default(|file| file.stored.weight.clone());
        let topology = file.setup(&listed.topology, mapping.clone()).ok()?.topology;
        let has_sizes = topology.services().iter().any(|service| service.weight().get() > 1);
        (has_sizes || listed.weight_source.is_some()).then_some(topology)
    }

    /// The cluster with all caps of these rules, for an old plan.
    pub(crate) fn cap(&self, plan: &Plan, cluster: &Topology) -> Result<Topology, Failure> {
        let file = self.for_cluster(Naming { cluster, mapping: None });
        file.cap(plan, cluster).or_else(|error| {
            // Invalid rules have a better message.
            self.validate()?;
            Err(self.traced(error).into())
        })
    }

    /// Makes drained services unavailable and held ones put-locked, for a plan that is already made. It
    /// doesn't depend on these names, so a wrong one is no error.
    pub(crate) fn close(&self, cluster: &Topology) -> Topology {
        let cluster = &self.merged.located(cluster);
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
}
