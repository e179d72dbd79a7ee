//! The options that confirm input that looks like a mistake, and the hints that name them.
//!
//! Commands that can write a plan reject such input unless an option confirms it. Other commands
//! print a warning.

use std::cmp::max_by_key;

use clap::{Args, ValueEnum};
use meta0::files::Setup;
use meta0::review::Wish;
use meta0::{Base, Digits, Level, Mistake, PrefixMapping, RebalanceOptions, Rules, Topology};

use crate::cluster::locations::level_remedy;
use crate::cluster::topology::has_level;
use crate::failure::Failure;
use crate::live::running::SETTLE;
use crate::text::note::Note;

/// Where users find the digits of a namespace.
pub(crate) const DIGITS: &str =
    "ns.meta1_digits of the namespace (`openio cluster local conf`, or /etc/oio/sds.conf.d/)";

const DUMP_AGAIN: [&str; 2] =
    ["dump the mapping again", "if the bases never had services, confirm with --missing place"];

const LIST_AGAIN: [&str; 3] = [
    "list the services again",
    "if the missing services are gone, confirm with --unknown evacuate",
    "if they have new addresses, use `meta0 replace OLD NEW --no-copy`",
];

const DEAD: [&str; 2] = [
    "--dead leave lets the bases keep their services until one is up again",
    "--dead recreate starts the bases empty on other services. Their data is then lost",
];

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
    pub(crate) cluster: &'a Topology,
    /// The mapping, in which service IDs are replaced by addresses.
    pub(crate) mapping: &'a PrefixMapping,
}

/// Fails if there is a warning.
pub(crate) fn reject(warnings: &[Note]) -> Result<(), Failure> {
    match warnings {
        [] => Ok(()),
        // No option confirms this one, so its error has another kind.
        [note @ Note { about: "held", .. }] => Err(Failure::of_note(note.clone())),
        _ => Err(Failure::from_notes(warnings.to_vec())),
    }
}

impl ConfirmArgs {
    /// The warnings for the mistakes that are not confirmed.
    pub(crate) fn warnings(self, setup: &Setup, all: &[Mistake]) -> Vec<Note> {
        let Setup { topology: cluster, mapping, .. } = setup;
        let inspector = Inspector { confirm: self, cluster, mapping };
        all.iter().filter_map(|it| inspector.warning(it)).collect()
    }

    /// The same for a command that can change every base.
    pub(crate) fn inspect(self, setup: &Setup) -> Vec<Note> {
        self.warnings(setup, &setup.mistakes(&Wish::rebalance()))
    }

    pub(crate) fn apply(self, setup: Setup) -> Setup {
        if self.dead == Dead::Recreate { setup.recreate_dead_bases() } else { setup }
    }
}

impl Inspector<'_> {
    /// Checks the mapping and a `new` one. If only one of them lacks bases, it looks truncated. If
    /// both do, they are taken as partial mappings.
    pub(crate) fn inspect_pair(
        &self,
        new: &PrefixMapping,
        unchanged: Vec<Base>,
        states_digits: bool,
    ) -> Vec<Note> {
        let old =
            self.mapping.mistakes(self.cluster, &RebalanceOptions::default().hold_bases(unchanged));
        let new = new.mistakes(self.cluster, &RebalanceOptions::default());
        let is_missing = |it: &&Mistake| matches!(it, Mistake::MissingBases { .. });
        let missing = match [&old, &new].map(|all| all.iter().find(is_missing)) {
            [Some(it), None] => Some(("OLD", it)),
            [None, Some(it)] => Some(("NEW", it)),
            _ => None,
        };
        let missing = missing.and_then(|(name, it)| {
            self.warning(it).map(|note| Note { text: format!("{name}: {}", note.text), ..note })
        });
        let fits = |it: &Mistake| {
            if let Mistake::FewerDigits { fits, .. } = it { Some(*fits) } else { None }
        };
        let [old_digits, new_digits] =
            [&old, &new].map(|all| all.iter().find(|it| fits(it).is_some()));
        let finer =
            old_digits.zip(new_digits).map(|(old, new)| max_by_key(old, new, |it| fits(it)));
        // Mappings whose bases are all alike fit any digits.
        let finer = finer.filter(|finer| !states_digits || fits(finer) != Digits::new(0));
        let others = old
            .iter()
            .filter(|it| matches!(it, Mistake::UnknownServices { .. } | Mistake::DeadBases { .. }));
        missing
            .into_iter()
            .chain(finer.into_iter().chain(others).filter_map(|it| self.warning(it)))
            .collect()
    }

    /// The warning for a mistake, with the ways to correct or confirm it. `None` if it is confirmed.
    fn warning(&self, mistake: &Mistake) -> Option<Note> {
        let ConfirmArgs { missing, dead, unknown, coarser } = self.confirm;
        let note = |about| match mistake.to_string().split_once(": ") {
            Some((fact, reason)) => Note::new(about, fact).because(reason),
            None => Note::new(about, mistake.to_string()),
        };
        let (is_confirmed, note) = match mistake {
            Mistake::MissingBases { complete_with, .. } => {
                let digits =
                    complete_with.map(|fits| format!("use --digits {fits} if that is {DIGITS}"));
                (missing == Missing::Place, note("missing").hints(digits).hints(DUMP_AGAIN))
            }
            Mistake::FewerDigits { fits, .. } if fits.get() == 0 => {
                let hint = format!("use --digits N, with {DIGITS}");
                (coarser == Coarser::Split, note("digits").hint(hint))
            }
            Mistake::FewerDigits { fits, digits, .. } => {
                let hints = [
                    format!("use --digits {fits} if that is {DIGITS}"),
                    format!("if it is {digits}, confirm with --coarser split"),
                ];
                (coarser == Coarser::Split, note("digits").hints(hints))
            }
            Mistake::OtherReplicas { replicas, bases, all, .. } => {
                let default = Rules::default().replicas();
                // A half-changed base has one replica more.
                let may_be_run = *replicas == usize::from(default) + 1 && bases < all;
                let run = may_be_run
                    .then(|| format!("if a run is under way or was interrupted, {SETTLE}"));
                let hint = format!(
                    "use --replicas {replicas} to keep this, or --replicas {default} to change it"
                );
                let text = format!("{mistake}, but --replicas is not given");
                (false, Note::new("replicas", text).hints(run).hint(hint))
            }
            Mistake::UnknownServices { .. } => {
                (unknown == Unknown::Evacuate, note("unknown").hints(LIST_AGAIN))
            }
            Mistake::DeadBases { bases, .. } => {
                let unlisted =
                    "list the services again, since the list lacks services that hold these bases";
                let unlisted = self.are_on_unlisted(bases).then_some(unlisted);
                (dead != Dead::Refuse, note("dead").hints(unlisted).hints(DEAD))
            }
            Mistake::HeldBase { .. } => (
                false,
                note("held").hint("name the bases to move with --base, or leave out --hold-base"),
            ),
            _ => (false, note("input")),
        };
        (!is_confirmed).then_some(note)
    }

    /// Whether some of these bases are on services that the list lacks.
    fn are_on_unlisted(&self, bases: &[Base]) -> bool {
        let mut services = bases.iter().flat_map(|&base| self.mapping.services_of(base));
        services.any(|name| self.cluster.find(name).is_none())
    }
}

/// Fails if no location of a cluster has this level.
pub(crate) fn require_level(cluster: &Topology, level: Level) -> Result<(), Failure> {
    if has_level(cluster, level) || cluster.services().is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("no location has a {level}")).hint(level_remedy(cluster, level)))
}
