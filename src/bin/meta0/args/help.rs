//! How options appear in the help: everyday options first, then the others under their headings. The
//! short help has only the everyday options.

use clap::{Arg, ArgMatches, Args, Command, Error, FromArgMatches};

/// The everyday options for a cluster with a mapping.
const INPUT: &str = "services mapping namespace proxy rules digits replicas min-dist";

/// Sets the place of an option in the help of a command. `everyday` names the everyday options in
/// their order. The word `INPUT` there stands for those of [`INPUT`].
pub(crate) fn order(option: Arg, everyday: &str) -> Arg {
    if option.is_positional() {
        return option;
    }
    let everyday = everyday.replace("INPUT", INPUT);
    match everyday.split(' ').position(|name| option.get_long() == Some(name)) {
        Some(place) => option.help_heading(None).display_order(place),
        None if option.get_help_heading().is_none() => {
            option.hide_short_help(true).help_heading("Other options")
        }
        None => option.hide_short_help(true),
    }
}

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
        let options = T::augment_args(Command::new("unused"));
        let options = options.get_arguments().cloned();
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
