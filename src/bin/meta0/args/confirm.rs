//! The options that confirm input that looks like a mistake, and the hints that name them.
//!
//! Commands that can write a plan reject such input unless an option confirms it. Other commands
//! print a warning, unless their figures would be wrong.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use meta0::files::Setup;
use meta0::reports::BreachKind;
use meta0::review::{Concern, Mistake};
use meta0::{
    Base, DeadBases, Digits, Level, MissingBases, PrefixMapping, RebalanceOptions, Rules, Topology,
};

use crate::cluster::locations::level_remedy;
use crate::cluster::topology::has_level;
use crate::failure::Failure;
use crate::live::running::{SETTLE, STOP_FOR_REPAIR};
use crate::text::note::{About, Note};
use crate::text::words::{quoted_option, repeated_option};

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

const MEND_ROWS: [&str; 2] = [
    "give each row of the list its address, and no mark of a comment. `meta0 check` names the skipped lines",
    "if the missing services are gone, remove their rows, or confirm with --unknown evacuate",
];

/// What to do about a service that is up, and that the conscience lacks.
pub(super) const REGISTER_AGAIN: &str = "if `openio cluster list meta1` lacks a service, start its conscience \
    agent, and repeat the command when it is listed. A restarted conscience needs a minute";

const ADD_TO_LIST: [&str; 3] = [
    "if the file of --services lacks these services, add them, or leave out this option",
    REGISTER_AGAIN,
    "to empty them, name them with --drain",
];

const LIST_HOLDERS: &str =
    "list the services again, since the list lacks services that hold these bases";

const DEAD: [&str; 2] = [
    "--dead leave lets the bases keep their services until one is up again",
    "--dead recreate starts the bases empty on other services. Their data is then lost",
];

// The options that confirm input that looks like a mistake.
#[derive(Debug, Clone, Copy, Default, Args)]
#[command(next_help_heading = "Input that looks like a mistake")]
pub(crate) struct ConfirmArgs {
    /// What to do if the mapping lacks bases, as a truncated dump does
    #[arg(long, value_name = "ANSWER", value_parser = missing(), default_value = "refuse")]
    pub(crate) missing: MissingBases,

    /// What to do with dead bases: none of their services is up, so nothing can be copied
    #[arg(long, value_name = "ANSWER", value_parser = dead(), default_value = "refuse")]
    pub(crate) dead: DeadBases,

    /// What to do if more than a tenth of all replicas are on services that are missing from
    /// --services, as in a truncated list
    #[arg(long, value_enum, value_name = "ANSWER", default_value_t)]
    pub(crate) unknown: Unknown,

    /// What to do if the mapping was made for fewer digits than --digits
    #[arg(long, value_enum, value_name = "ANSWER", default_value_t)]
    pub(crate) coarser: Coarser,
}

fn missing() -> impl TypedValueParser<Value = MissingBases> {
    let values = [
        PossibleValue::new("refuse").help("Reject the input"),
        PossibleValue::new("place")
            .help("A rebalance gives them services; a decommission leaves them out"),
    ];
    PossibleValuesParser::new(values).try_map(|word| serde_json::from_value(word.into()))
}

fn dead() -> impl TypedValueParser<Value = DeadBases> {
    let values = [
        PossibleValue::new("refuse").help("Reject the input"),
        PossibleValue::new("leave").help("They keep their services, which may come back up"),
        PossibleValue::new("recreate")
            .help("They start empty on other services. Their old data is lost"),
    ];
    PossibleValuesParser::new(values).try_map(|word| serde_json::from_value(word.into()))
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
        [note @ Note { about: About::Other("held"), .. }] => Err(Failure::of_note(note.clone())),
        _ => Err(Failure::from_notes(warnings.to_vec())),
    }
}

impl ConfirmArgs {
    /// The warnings for the mistakes that are not confirmed.
    pub(crate) fn warnings(self, setup: &Setup, mistakes: &[Mistake]) -> Vec<Note> {
        let Setup { topology: cluster, mapping, .. } = setup;
        let inspector = Inspector { confirm: self, cluster, mapping };
        mistakes.iter().filter_map(|mistake| inspector.warning(mistake)).collect()
    }

    /// Like [`Self::warnings`], for a question that can change every base. Fails if the mapping
    /// contradicts the default replicas or digits, since each figure would be wrong.
    pub(crate) fn inspect(self, setup: &Setup) -> Result<Vec<Note>, Failure> {
        let mut mistakes = setup.mapping.mistakes(&setup.topology, &setup.options);
        mistakes.retain(|mistake| !setup.explains(mistake));
        let warnings = self.warnings(setup, &mistakes);
        let is_contradiction = |mistake: &Mistake| {
            matches!(mistake, Mistake::OtherReplicas { .. } | Mistake::StrayPrefixes { .. })
        };
        if mistakes.iter().any(is_contradiction) {
            reject(&warnings)?;
        }
        Ok(warnings)
    }

    fn confirms(self, mistake: &Mistake) -> bool {
        match mistake {
            Mistake::FewerDigits { .. } => self.coarser == Coarser::Split,
            Mistake::UnknownServices { .. } => self.unknown == Unknown::Evacuate,
            _ => false,
        }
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
        let options =
            RebalanceOptions::default().dead(self.confirm.dead).missing(self.confirm.missing);
        let old_mistakes =
            self.mapping.mistakes(self.cluster, &options.clone().hold_bases(unchanged));
        let new_mistakes = new.mistakes(self.cluster, &options);

        let mut warnings = Vec::new();
        if let Some(warning) = self.truncation_warning(&old_mistakes, &new_mistakes) {
            warnings.push(warning);
        }
        if let Some(mistake) = fewer_digits_of_pair(&old_mistakes, &new_mistakes, states_digits)
            && let Some(warning) = self.warning(mistake)
        {
            warnings.push(warning);
        }
        for mistake in &old_mistakes {
            let has_strays = !states_digits && matches!(mistake, Mistake::StrayPrefixes { .. });
            if (has_strays
                || matches!(mistake, Mistake::UnknownServices { .. } | Mistake::DeadBases { .. }))
                && let Some(warning) = self.warning(mistake)
            {
                warnings.push(warning);
            }
        }
        warnings
    }

    /// The warning if only one of two mappings lacks bases. `old` and `new` are their mistakes.
    fn truncation_warning(&self, old: &[Mistake], new: &[Mistake]) -> Option<Note> {
        let lacks_bases = |mistake: &&Mistake| matches!(mistake, Mistake::MissingBases { .. });
        let (name, mistake) = match (old.iter().find(lacks_bases), new.iter().find(lacks_bases)) {
            (Some(mistake), None) => ("OLD", mistake),
            (None, Some(mistake)) => ("NEW", mistake),
            _ => return None,
        };
        let note = self.warning(mistake)?;
        Some(Note { text: format!("{name}: {}", note.text), ..note })
    }

    /// The warning for a mistake, unless an option confirms it.
    fn warning(&self, mistake: &Mistake) -> Option<Note> {
        if self.confirm.confirms(mistake) { None } else { Some(self.describe(mistake)) }
    }

    /// The note about a mistake, with the ways to correct or confirm it.
    fn describe(&self, mistake: &Mistake) -> Note {
        match mistake {
            Mistake::MissingBases { complete_with, .. } => {
                let other_digits = complete_with.map(digits_hint);
                mistake_note(BreachKind::Missing, mistake).hints(other_digits).hints(DUMP_AGAIN)
            }
            Mistake::FewerDigits { fits, .. } if fits.get() == 0 => {
                mistake_note("digits", mistake).hint(format!("use --digits N, with {DIGITS}"))
            }
            Mistake::FewerDigits { fits, digits, .. } => mistake_note("digits", mistake)
                .hint(digits_hint(*fits))
                .hint(format!("if it is {digits}, confirm with --coarser split")),
            Mistake::StrayPrefixes { fits, digits, .. } => mistake_note("digits", mistake)
                .hint(format!("dump the mapping again, and look up {DIGITS}"))
                .hint(format!(
                    "if it is {fits}, delete these prefixes from the file, and use --digits {fits}"
                ))
                .hint(format!("if it is {digits}, use --digits {digits}")),
            Mistake::NoSize { services, remedy, .. } => {
                let option = quoted_option("--weight", &format!("{}=N", services[0]));
                mistake_note(Concern::NoSize, mistake)
                    .hint(remedy.as_deref().unwrap_or("write the size of each disk into the list"))
                    .hint(format!("or give the size as an option: {option}"))
                    .hint("if the column has no sizes of disks, rename it")
            }
            Mistake::NoLocation { services, .. } => mistake_note(Concern::Location, mistake)
                .hint("add each new service to your spreadsheet, and repeat the command that stored it")
                .hint(format!(
                    "to plan without new services, use {}",
                    repeated_option("--hold", services)
                )),
            Mistake::OtherReplicas { replicas, bases, all, .. } => {
                let default = Rules::default().replicas();
                let mut note =
                    Note::new("replicas", format!("{mistake}, but --replicas is not given"));
                // A half-changed base has one replica more.
                if *replicas == usize::from(default) + 1 && bases < all {
                    note = note.hint(format!("if a run is under way or was interrupted, {SETTLE}"));
                    note =
                        note.hint(format!("if a service is down, don't wait: {STOP_FOR_REPAIR}"));
                }
                note.hint(format!(
                    "use --replicas {replicas} to keep this, or --replicas {default} to change it"
                ))
            }
            Mistake::UnknownServices { is_one_up: true, .. } => {
                mistake_note(BreachKind::Unknown, mistake).hints(ADD_TO_LIST)
            }
            Mistake::UnknownServices { has_skipped_rows: true, .. } => {
                mistake_note(BreachKind::Unknown, mistake).hints(MEND_ROWS)
            }
            Mistake::UnknownServices { .. } => {
                mistake_note(BreachKind::Unknown, mistake).hints(LIST_AGAIN)
            }
            Mistake::DeadBases { bases, .. } => {
                let mut note = mistake_note(BreachKind::Dead, mistake);
                if self.are_on_unlisted(bases) {
                    note = note.hint(LIST_HOLDERS);
                }
                note.hints(DEAD)
            }
            Mistake::HeldBase { .. } => mistake_note("held", mistake)
                .hint("name the bases to move with --base, or leave out --hold-base"),
            _ => mistake_note("input", mistake),
        }
    }

    /// Whether some of these bases are on services that the list lacks.
    fn are_on_unlisted(&self, bases: &[Base]) -> bool {
        let mut services = bases.iter().flat_map(|&base| self.mapping.services_of(base));
        services.any(|name| self.cluster.find(name).is_none())
    }
}

fn mistake_note(about: impl Into<About>, mistake: &Mistake) -> Note {
    Note { reason: mistake.reason(), ..Note::new(about, mistake.fact()) }
}

fn digits_hint(fits: Digits) -> String {
    format!("use --digits {fits} if that is {DIGITS}")
}

/// If two mappings both fit fewer digits, the mistake of the one that needs more. `old` and `new`
/// are their mistakes.
fn fewer_digits_of_pair<'a>(
    old: &'a [Mistake],
    new: &'a [Mistake],
    states_digits: bool,
) -> Option<&'a Mistake> {
    let (old_mistake, old_fits) = fewer_digits(old)?;
    let (new_mistake, new_fits) = fewer_digits(new)?;
    // Mappings whose bases are all alike fit any digits, so they don't contradict stated ones.
    if states_digits && old_fits.get() == 0 && new_fits.get() == 0 {
        return None;
    }
    Some(if old_fits > new_fits { old_mistake } else { new_mistake })
}

/// The mistake that a mapping fits fewer digits, and these digits.
fn fewer_digits(mistakes: &[Mistake]) -> Option<(&Mistake, Digits)> {
    mistakes.iter().find_map(|mistake| match mistake {
        Mistake::FewerDigits { fits, .. } => Some((mistake, *fits)),
        _ => None,
    })
}

/// Fails if no location of a cluster has this level.
pub(crate) fn require_level(cluster: &Topology, level: Level) -> Result<(), Failure> {
    if has_level(cluster, level) || cluster.services().is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("no location has a {level}")).hint(level_remedy(cluster, level)))
}
