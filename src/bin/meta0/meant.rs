//! Hints for rejected values that another option, or another spelling, would accept.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};
use meta0::{BreachKind, Level};

use crate::failure::Failure;
use crate::words::quoted_option;

/// The hint for a value that the command line rejects.
pub(crate) fn of_usage(error: &clap::Error, arguments: &[OsString]) -> Option<String> {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.as_str()),
        _ => None,
    };
    let option = text(ContextKind::InvalidArg)?.split([' ', '[']).next()?;
    let value = text(ContextKind::InvalidValue).filter(|value| !value.is_empty())?;
    of_rule(option, value).or_else(|| of_other(command(arguments), option, value).map(Into::into))
}

/// The hint for an option that sets a rule.
fn of_rule(option: &str, value: &str) -> Option<String> {
    let number = value.parse::<u16>().ok().filter(|number| *number > 0);
    let level = level(value);
    Some(match (option, level, number) {
        ("--min-dist", Some(level), _) => apart(level),
        ("--min-dist", ..) => {
            "--min-dist puts replicas on different volumes (1), hosts (2), racks (3) or sites (4)"
                .to_owned()
        }
        ("--level", _, Some(number)) => {
            let level = *Level::ALL.iter().rev().nth(usize::from(number) - 1)?;
            format!("{}; `--level {level}` gives them equal loads", apart(level))
        }
        ("--degradation" | "--tolerance", Some(level), _) => format!(
            "`--level {level} --degradation 1` keeps the quorum of every base if one {level} fails"
        ),
        ("--degradation", ..) => "--degradation is the number of domains that can fail, and \
            --level is their level, as in `--level rack --degradation 1`"
            .to_owned(),
        ("--at-most" | "--spread", Some(level), _) => {
            format!("`--at-most {level}=1` allows 1 replica of a base in a {level}")
        }
        ("--at-most", _, Some(cap)) => format!(
            "name the level, as in `--at-most site={cap}`; `--max-moves {cap}` limits a rebalance"
        ),
        ("--weight", ..) if value.starts_with("tag.") && !value.contains('=') => {
            let option = quoted_option("--weight-from", value);
            format!("`{option}` takes the weights from the list of services")
        }
        ("--weight", ..) => {
            let (name, _) = value.rsplit_once('=').filter(|(name, weight)| {
                !name.is_empty()
                    && weight.contains('0')
                    && weight.trim_matches(['0', '.']).is_empty()
            })?;
            format!("`{}` empties it", quoted_option("--drain", name))
        }
        _ => return None,
    })
}

/// The hint for an option that sets no rule, or for an argument.
fn of_other(command: &str, option: &str, value: &str) -> Option<&'static str> {
    let is_share = value.contains(['%', '/']) || value.starts_with("0.");
    Some(match (option, value) {
        ("--max-moves", _) if is_share => {
            "--max-moves is a number of moves, and a rebalance without it prints their total. \
             `--tolerance 10%` saves moves by accepting uneven loads"
        }
        ("--max-per-wave" | "--max-per-service", _) if is_share => {
            "the limit is a number, and a plan without it prints the total"
        }
        ("--digits", "16") => "16 bases are `--digits 1`",
        ("--digits", "256") => "256 bases are `--digits 2`",
        ("--digits", "4096") => "4,096 bases are `--digits 3`",
        ("--digits", "65536") => "65,536 bases are `--digits 4`",
        ("--format", "html") => "`--html FILE` writes a web page, in the commands that have one",
        ("--format", "nagios" | "prometheus") => "`meta0 check` has this format",
        ("--fail-on", _) if value.parse::<BreachKind>().is_ok() => {
            "`--fail-on rules` includes this kind, and --list lists its bases"
        }
        ("<N>" | "<LEVEL>", _) if command == "outlive" => {
            "give a number and then a level, as in `meta0 outlive 1 rack`; `meta0 lose NAME` shows \
             the loss of a named domain"
        }
        _ => return None,
    })
}

/// Gives a failure a hint if it rejects a name that stands for something else.
///
/// The code that looks a name up knows neither the command nor its other options.
pub(crate) fn with_hint(failure: Failure, arguments: &[OsString]) -> Failure {
    match of_reason(command(arguments), &failure.reason()) {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}

fn of_reason(command: &str, reason: &str) -> Option<String> {
    if reason.starts_with("can't read -: ") {
        return Some("- is a file name here, not standard input: save the input to a file".into());
    }
    let (before, rest) = reason.split_once('"')?;
    let (name, after) = rest.rsplit_once('"')?;
    if let Some(option) = before.strip_suffix("no service or location is named ") {
        return of_unknown_name(command, option.trim_end_matches(": "), name);
    }
    let is_other = after.starts_with(" is not a base") && !is_hex(name);
    match before {
        "--hold-base: " if is_other => Some("--hold takes a service or a location".into()),
        "--base: " if is_other => Some("name services and locations without --base".into()),
        _ => None,
    }
}

/// The hint for a name that is no service or location. `option` is empty for an argument.
fn of_unknown_name(command: &str, option: &str, name: &str) -> Option<String> {
    const NAMES: &str = "the list of services has the addresses, IDs and locations";
    let is_base = name.len() <= 4 && is_hex(name);
    let is_count = name.len() <= 2 && name.parse::<u8>().is_ok();
    let is_loss = option == "--down" || (command, option) == ("lose", "");
    Some(match option {
        "--drain" | "--hold" | "--down" if name.contains(',') => {
            format!("repeat {option} for each name")
        }
        "--drain" if is_base => {
            format!("{NAMES}. To move a base, use `meta0 decommission SERVICE --base {name}`")
        }
        "--hold" if is_base => format!("{NAMES}. To hold a base, use `--hold-base {name}`"),
        _ if is_loss && is_count => {
            format!("`meta0 lose --any {name} --level LEVEL` finds the worst loss of this size")
        }
        "" if is_base && matches!(command, "lose" | "replace") => {
            format!("{NAMES}. `meta0 explain {name}` shows a base")
        }
        _ if is_loss => {
            let level = level(name)?;
            format!("`meta0 lose --any 1 --level {level}` finds the worst loss of a {level}")
        }
        _ => return None,
    })
}

/// The option that puts replicas on different domains of a level, and what it does.
fn apart(level: Level) -> String {
    let distance = Level::ALL.into_iter().filter(|other| *other >= level).count();
    format!("`--min-dist {distance}` puts replicas on different {level}s")
}

/// A level in singular or plural, in any letter case.
fn level(word: &str) -> Option<Level> {
    word.to_lowercase().trim_end_matches('s').parse().ok()
}

fn is_hex(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The name of the command. Options of the program itself have no values.
fn command(arguments: &[OsString]) -> &str {
    let mut words = arguments.iter().skip(1).filter_map(|word| word.to_str());
    words.find(|word| !word.starts_with('-')).unwrap_or_default()
}
