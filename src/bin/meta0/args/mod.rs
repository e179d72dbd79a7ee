//! The arguments that several commands share, their place in the help, and the parsers of their
//! values.
//!
//! The doc comment of an argument is its help text. An option that OpenIO also has keeps OpenIO's
//! name.

pub(crate) mod caps;
mod cluster;
mod confirm;
pub(crate) mod gone;
mod input;
pub(crate) mod no_effect;
mod output;
mod rules;
mod target;

use std::iter;
use std::num::NonZeroU32;
use std::str::FromStr;

use clap::builder::{
    PathBufValueParser, PossibleValue, PossibleValuesParser, StringValueParser, TypedValueParser,
};
use clap::{Arg, ArgMatches, Args, Command, Error, FromArgMatches};
use meta0::input::{Limit, Size};
use meta0::parts::LocationError;
use meta0::rules::LoadLevel;
use meta0::rules::RulesError;
use meta0::{Base, Digits, Level, Rules};

pub(crate) use self::caps::at_most;
pub(crate) use self::cluster::Cluster;
pub(crate) use self::confirm::{ConfirmArgs, DIGITS, Inspector, Unknown, reject, require_level};
pub(crate) use self::input::{ClusterArgs, InputArgs, ServicesArgs, missing_input};
pub(crate) use self::output::{Format, FormatArgs, PageArgs, PlanArgs, ReportArgs, WaveArgs};
pub(crate) use self::rules::{
    RuleArgs, RulesSource, default_rules_file, longer_name_note, removed_note,
};
pub(crate) use self::target::TargetArgs;
use crate::failure::{Failure, RejectedName};
use crate::input::Input;

/// The everyday options for a cluster with a mapping.
const INPUT: &str = "services mapping namespace proxy rules digits replicas";

/// Sets the place of an option in the help of a command. `everyday` names the everyday options in
/// their order. The word `INPUT` there stands for those of [`INPUT`].
pub(crate) fn order(option: Arg, everyday: &str) -> Arg {
    if option.is_positional() {
        return option;
    }
    let everyday = everyday.replace("INPUT", INPUT);
    let everyday_place = everyday.split(' ').position(|name| option.get_long() == Some(name));
    match everyday_place {
        Some(place) => option.help_heading(None).display_order(place),
        None if option.get_help_heading().is_none() => {
            option.hide_short_help(true).help_heading("Other options")
        }
        None => option.hide_short_help(true),
    }
}

/// Hides an option in the help if its long name is in `unused`.
pub(crate) fn hide(option: Arg, unused: &[&str]) -> Arg {
    let is_unused = option.get_long().is_some_and(|name| unused.contains(&name));
    if is_unused { option.hide(true) } else { option }
}

/// The options of `T`, hidden in the help. Every command accepts the options that describe a
/// cluster, so that users can give the same options to all commands.
///
/// None of them is required: the value is `None` if `T` lacks one.
#[derive(Debug)]
pub(crate) struct Hidden<T>(pub(crate) Option<T>);

impl<T: Args> Args for Hidden<T> {
    fn augment_args(command: Command) -> Command {
        // Clap lists the options of `T` only by adding them to a command.
        let carrier = T::augment_args(Command::new("unused"));
        let options = carrier.get_arguments().cloned();
        command.args(options.map(|option| option.hide(true).required(false)))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl<T: FromArgMatches> FromArgMatches for Hidden<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        Ok(Self(T::from_arg_matches(matches).ok()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Parses a name, without white space around it.
pub(crate) fn name() -> impl TypedValueParser<Value = String> {
    StringValueParser::new().map(|name| name.trim().to_owned())
}

/// Parses a level, and lists the levels in the help.
pub(crate) fn level() -> impl TypedValueParser<Value = Level> {
    PossibleValuesParser::new(levels()).try_map(|text| parse_level(&text))
}

/// Parses a level in singular or plural, in any letter case.
pub(crate) fn parse_level(word: &str) -> Result<Level, LocationError> {
    word.to_lowercase().trim_end_matches('s').parse()
}

fn levels() -> [PossibleValue; 4] {
    let names = [("site", "sites"), ("rack", "racks"), ("host", "hosts"), ("volume", "volumes")];
    names.map(|(singular, plural)| PossibleValue::new(singular).alias(plural))
}

/// Parses a level or `cluster`.
pub(crate) fn load_level() -> impl TypedValueParser<Value = LoadLevel> {
    let values = iter::once(PossibleValue::new("cluster")).chain(levels());
    // Of these values, only `cluster` is no level.
    PossibleValuesParser::new(values)
        .map(|text| parse_level(&text).map_or(LoadLevel::Cluster, LoadLevel::Domains))
}

/// Parses a whole number. It can have white space around it, and zeros after a point: `90.0`.
pub(crate) fn whole<T: FromStr>(text: &str) -> Result<T, T::Err> {
    let text = text.trim();
    match text.split_once('.') {
        Some((number, decimals)) if decimals.bytes().all(|digit| digit == b'0') => number.parse(),
        _ => text.parse(),
    }
}

/// Parses a whole number from 1 to `max`.
pub(crate) fn up_to(
    max: u16,
) -> impl Fn(&str) -> Result<u16, String> + Clone + Send + Sync + 'static {
    move |text| match whole(text) {
        Ok(number) if (1..=max).contains(&number) => Ok(number),
        _ => Err(format!("expected a whole number, 1 to {max}")),
    }
}

/// Parses a whole number, at least `min`.
pub(crate) fn at_least(
    min: u32,
) -> impl Fn(&str) -> Result<usize, String> + Clone + Send + Sync + 'static {
    move |text| {
        if let Ok(number) = whole::<u32>(text)
            && number >= min
            && let Ok(number) = usize::try_from(number)
        {
            return Ok(number);
        }
        Err(format!("expected a whole number, {min} to {}", u32::MAX))
    }
}

/// Parses `N` or `SERVICE=N`. The name `*` stands for all services.
pub(crate) fn max_load(text: &str) -> Result<(String, NonZeroU32), &'static str> {
    let (name, number) = text.rsplit_once('=').unwrap_or(("*", text));
    let name = name.trim();
    match whole(number) {
        Ok(max_load) if !name.is_empty() => Ok((name.to_owned(), max_load)),
        _ => Err("expected a number of bases above 0, like 5000 for all services or host1=3000"),
    }
}

/// Parses `SERVICE=N`. The weight has no maximum here, since it can be in the unit of the list.
pub(crate) fn weight(text: &str) -> Result<(String, Size), &'static str> {
    let (name, size) = text.rsplit_once('=').unwrap_or_default();
    match size.trim().parse() {
        Ok(size) if !name.trim().is_empty() => Ok((name.trim().to_owned(), size)),
        _ => Err(
            "expected a service or location and its weight above 0, like 10.0.0.1:6001=2 or host1=3.64",
        ),
    }
}

/// Parses the path of a rules file. `-` is a file name here: standard input is reserved for the
/// services and the mapping.
pub(crate) fn file() -> impl TypedValueParser<Value = Input> {
    PathBufValueParser::new().map(Input::File)
}

/// Parses a number of replicas that the library accepts.
pub(crate) fn replicas(text: &str) -> Result<u16, String> {
    let replicas = whole(text)
        .map_err(|_| format!("expected a whole number, 1 to {}", Limit::Replicas.max()))?;
    Rules::new(replicas).map_err(|error: RulesError| error.to_string())?;
    Ok(replicas)
}

/// Parses the bases of an option, in ascending order, without repetitions. Empty names are ignored.
pub(crate) fn bases(option: &str, names: &[String], digits: Digits) -> Result<Vec<Base>, Failure> {
    let mut bases = Vec::new();
    for name in names.iter().filter(|name| !name.is_empty()) {
        let base = Base::parse(name, digits).map_err(|error| {
            let rejected = RejectedName::Base { option: option.to_owned(), name: name.clone() };
            Failure::because(option, &error).caused_by(rejected)
        })?;
        bases.push(base);
    }
    bases.sort();
    bases.dedup();
    Ok(bases)
}
