//! Checks for valid input that looks like a mistake, and the options that confirm it.
//!
//! The library plans for any valid input, even for a truncated dump or with a forgotten `--digits`.
//! Such a plan can lose data. So commands that can write a plan reject this input unless an option
//! confirms it. Other commands print a warning.

use clap::{Args, ValueEnum};
use meta0::{Base, Digits, Level, Naming, PrefixMapping, Rules, Topology, generate_prefixes};

use crate::args::rules::RuleArgs;
use crate::failure::Failure;
use crate::notes::Note;
use crate::notes::locations::level_remedy;
use crate::stopped::StoppedBases;
use crate::topology::has_level;
use crate::words::{first_bases, first_names, grouped, plural, some_bases, sorted_names};

/// Where users find the digits of a namespace.
pub(crate) const DIGITS: &str =
    "ns.meta1_digits of the namespace (`openio cluster local conf`, or /etc/oio/sds.conf.d/)";

// The options that confirm input that looks like a mistake.
#[derive(Debug, Clone, Copy, Default, Args)]
#[command(next_help_heading = "Input that looks like a mistake")]
pub(crate) struct ConfirmArgs {
    /// What to do if the mapping lacks bases, as a truncated dump does
    #[arg(long, value_enum, value_name = "ANSWER", default_value_t)]
    pub(crate) missing: Missing,

    /// What to do with dead bases: none of their services is up, so nothing can be copied
    #[arg(long, value_enum, value_name = "ANSWER", default_value_t)]
    pub(crate) dead: Dead,

    /// What to do if more than a tenth of all replicas are on services that are missing from
    /// --services, as in a truncated list
    #[arg(long, value_enum, value_name = "ANSWER", default_value_t)]
    pub(crate) unknown: Unknown,

    /// What to do if the mapping was made for fewer digits than --digits
    #[arg(long, value_enum, value_name = "ANSWER", default_value_t)]
    pub(crate) coarser: Coarser,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Missing {
    /// Reject the input
    #[default]
    Refuse,
    /// A rebalance gives them services; a decommission leaves them out
    Place,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Dead {
    /// Reject the input
    #[default]
    Refuse,
    /// They keep their services, which may come back up
    Leave,
    /// They start empty on other services. Their old data is lost
    Recreate,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Unknown {
    /// Reject the input
    #[default]
    Refuse,
    /// These services are gone: a rebalance moves their replicas
    Evacuate,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Coarser {
    /// Reject the input
    #[default]
    Refuse,
    /// The value of --digits is right. Prefixes with the same services may get different ones
    Split,
}

/// A mapping to check, and what is known about it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Inspector<'a> {
    pub(crate) confirm: ConfirmArgs,
    pub(crate) rules: &'a RuleArgs,
    pub(crate) cluster: &'a Topology,
    /// The mapping, in which service IDs are replaced by addresses.
    pub(crate) mapping: &'a PrefixMapping,
    /// Services that the user named, as [`Naming::all`] returns them. They can be unknown.
    pub(crate) named: &'a [String],
}

/// The result of the checks.
#[derive(Debug, Default)]
pub(crate) struct Inspection {
    /// What looks like a mistake and is not confirmed.
    pub(crate) warnings: Vec<Note>,
    /// The bases that keep their services, since they are dead or stuck.
    pub(crate) kept: Vec<Base>,
    pub(crate) stopped: StoppedBases,
}

impl Inspection {
    /// Fails if there is a warning.
    pub(crate) fn reject_warnings(&self) -> Result<(), Failure> {
        if self.warnings.is_empty() {
            Ok(())
        } else {
            Err(Failure::from_notes(self.warnings.clone()))
        }
    }
}

/// Checks a mapping for a command that can change all bases except those of `--hold-base`.
pub(crate) fn inspect(
    confirm: ConfirmArgs,
    rules: &RuleArgs,
    cluster: &Topology,
    mapping: &PrefixMapping,
    leavers: &[String],
) -> Result<Inspection, Failure> {
    let held = rules.held_bases(mapping.digits())?;
    let naming = Naming { cluster, mapping: Some(mapping) };
    let mut named = rules.drained(naming)?;
    named.extend(rules.held(naming)?);
    named.extend(naming.all("", leavers)?);
    let inspector = Inspector { confirm, rules, cluster, mapping, named: &named };
    Ok(inspector.inspect(|base| held.binary_search(&base).is_err()))
}

impl Inspector<'_> {
    /// Checks the mapping. `can_change` says which bases the command may change.
    pub(crate) fn inspect(&self, can_change: impl Fn(Base) -> bool) -> Inspection {
        let warnings = [
            self.check_missing(self.mapping, "the mapping"),
            self.check_digits(self.mapping.coarser_digits()),
            self.check_replicas(),
        ];
        let mut inspection = self.check_services(warnings, &can_change);
        let stuck = inspection.stopped.stuck.iter().copied();
        inspection.kept.extend(stuck.filter(|&base| can_change(base)));
        inspection.kept.sort_unstable();
        inspection
    }

    /// Checks the mapping and a `new` one. If only one of them lacks bases, it looks truncated. If
    /// both do, they are taken as partial mappings.
    pub(crate) fn inspect_pair(
        &self,
        new: &PrefixMapping,
        can_change: impl Fn(Base) -> bool,
    ) -> Inspection {
        let are_partial = [self.mapping, new].iter().all(|it| it.missing_bases().next().is_some());
        let coarser = self.mapping.coarser_digits().zip(new.coarser_digits());
        let warnings = [
            self.check_missing(self.mapping, "OLD").filter(|_| !are_partial),
            self.check_missing(new, "NEW").filter(|_| !are_partial),
            self.check_digits(coarser.map(|(old, new)| old.max(new))),
        ];
        self.check_services(warnings, can_change)
    }

    /// Adds the warnings about unknown services and dead bases to the `earlier` ones.
    fn check_services(
        &self,
        earlier: [Option<Note>; 3],
        can_change: impl Fn(Base) -> bool,
    ) -> Inspection {
        let stopped = StoppedBases::new((self.mapping, self.cluster));
        let dead: Vec<_> = stopped.dead.iter().copied().filter(|&base| can_change(base)).collect();
        let warnings = earlier.into_iter().chain([self.check_unknown(), self.check_dead(&dead)]);
        let kept = if self.confirm.dead == Dead::Recreate { Vec::new() } else { dead };
        Inspection { warnings: warnings.flatten().collect(), kept, stopped }
    }

    /// Checks whether a mapping lacks bases. `name` stands for it in the warning.
    fn check_missing(&self, mapping: &PrefixMapping, name: &str) -> Option<Note> {
        let missing: Vec<_> = mapping.missing_bases().collect();
        if missing.is_empty() || self.confirm.missing == Missing::Place {
            return None;
        }
        let text = format!(
            "{} of {} bases are missing from {name} ({}): is it a truncated dump?",
            grouped(missing.len()),
            grouped(mapping.num_bases()),
            first_bases(&missing),
        );
        let hint = "dump the mapping again. If the bases never had services, confirm with --missing \
                    place";
        let Some(digits) = complete_digits(mapping) else {
            return Some(Note::with_hint("missing", text, hint));
        };
        let text = format!("{text} It is complete with {}", plural(digits.get(), "digit"));
        let hint = format!("use --digits {digits} if that is {DIGITS}. Otherwise {hint}");
        Some(Note::with_hint("missing", text, hint))
    }

    /// Checks whether the mapping fits fewer digits. `coarser` is from
    /// [`PrefixMapping::coarser_digits`].
    fn check_digits(&self, coarser: Option<Digits>) -> Option<Note> {
        let coarser = coarser?;
        let digits = self.rules.digits();
        let is_empty = self.mapping.names().len() == 0;
        // All bases have the same services, so the mapping fits any number of digits.
        let fits_all = coarser.get() == 0;
        let is_confirmed = fits_all && self.rules.digits.is_some();
        if self.confirm.coarser == Coarser::Split || is_empty || is_confirmed {
            return None;
        }
        if fits_all {
            let text = "all bases have the same services, so --digits can't be checked";
            return Some(Note::with_hint("digits", text, format!("use --digits N, with {DIGITS}")));
        }
        let text = format!(
            "the mapping looks like one with {}, not {digits}",
            plural(coarser.get(), "digit")
        );
        let hint = format!(
            "use --digits {coarser} if that is {DIGITS}. If it is {digits}, confirm with --coarser split"
        );
        Some(Note::with_hint("digits", text, hint))
    }

    /// Without --replicas, checks whether most bases have another number of replicas than the
    /// default.
    fn check_replicas(&self) -> Option<Note> {
        if self.rules.replicas.is_some() {
            return None;
        }
        let default = Rules::default().replicas();
        // The number of bases by their number of replicas.
        let mut bases = Vec::new();
        for (_, services) in self.mapping {
            if bases.len() <= services.len() {
                bases.resize(services.len() + 1, 0);
            }
            bases[services.len()] += 1;
        }
        let all: usize = bases.iter().skip(1).sum();
        let is_other = |replicas: usize| replicas > 0 && replicas != usize::from(default);
        let mut counts = bases.into_iter().enumerate();
        let (replicas, bases) = counts.find(|&(it, count)| is_other(it) && count * 2 > all)?;
        let (bases, all, have) = (grouped(bases), plural(all, "base"), plural(replicas, "replica"));
        let text = format!("{bases} of {all} have {have}, but --replicas is not given");
        let hint =
            format!("use --replicas {replicas} to keep this, or --replicas {default} to change it");
        Some(Note::with_hint("replicas", text, hint))
    }

    /// Checks whether more than a tenth of all replicas are on unknown services.
    fn check_unknown(&self) -> Option<Note> {
        let is_unknown = |name: &str| {
            self.cluster.find(name).is_none() && !self.named.iter().any(|named| named == name)
        };
        if self.confirm.unknown == Unknown::Evacuate || !self.mapping.names().any(is_unknown) {
            return None;
        }
        let loads: Vec<_> = self.mapping.count_bases_by_service().collect();
        let all: usize = loads.iter().map(|(_, bases)| bases).sum();
        let unknown: Vec<_> =
            loads.into_iter().filter(|&(name, bases)| bases > 0 && is_unknown(name)).collect();
        let lost: usize = unknown.iter().map(|(_, bases)| bases).sum();
        if lost * 10 <= all {
            return None;
        }
        let (lost, all) = (grouped(lost), plural(all, "replica"));
        let services = plural(unknown.len(), "service");
        let names = first_names(sorted_names(unknown.iter().map(|(name, _)| name)));
        let text = format!(
            "{lost} of {all} are on {services} missing from the list ({names}): is it truncated, or \
             for another namespace?"
        );
        let hint = "list the services again. If the missing ones are gone, confirm with --unknown \
                    evacuate. If they have new addresses, use `meta0 replace OLD NEW --no-copy`";
        Some(Note::with_hint("unknown", text, hint))
    }

    fn check_dead(&self, dead: &[Base]) -> Option<Note> {
        let dead_ones = some_bases(dead, "base is dead", "bases are dead")?;
        let text = dead_ones + ": none of their services is up, so nothing can be copied";
        let mut services = dead.iter().flat_map(|&base| self.mapping.services_of(base));
        let hint = if services.any(|name| self.cluster.find(name).is_none()) {
            "list the services again, since the list lacks some that hold these bases. If they are \
             gone, use --dead leave to keep the bases as they are, or --dead recreate to start them \
             empty on other services. Their data is then lost"
        } else {
            "use --dead leave to keep their services until one is up again, or --dead recreate to \
             start them empty on others. Their data is then lost"
        };
        (self.confirm.dead == Dead::Refuse).then(|| Note::with_hint("dead", text, hint))
    }
}

/// Fails if no location of a cluster has this level.
pub(crate) fn require_level(cluster: &Topology, level: Level) -> Result<(), Failure> {
    if has_level(cluster, level) || cluster.services().is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("no location has a {level}")).hint(level_remedy(cluster, level)))
}

/// A smaller number of digits with which the mapping is complete, if there is one.
fn complete_digits(mapping: &PrefixMapping) -> Option<Digits> {
    let present = mapping.iter().filter(|(_, services)| services.len() > 0);
    let present = present.map(|(base, _)| base.first_prefix());
    let mut fewer = (0..mapping.digits().get()).filter_map(Digits::new);
    fewer.find(|&digits| present.clone().eq(generate_prefixes(digits)))
}
