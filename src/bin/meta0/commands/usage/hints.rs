//! Hints for rejected arguments: the option, command or spelling that the user probably meant.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use meta0::reports::BreachKind;
use meta0::{Base, Level};

use crate::args::parse_level;
use crate::failure::RejectedName;
use crate::text::words::quoted_option;

/// The hint for an error of the argument parser.
pub(crate) fn usage_hint(error: &clap::Error, arguments: &[OsString]) -> Option<String> {
    let invalid_argument = context(error, ContextKind::InvalidArg);
    if matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument) {
        let word = context(error, ContextKind::InvalidSubcommand).or(invalid_argument)?;
        return dashed_name_hint(word, arguments)
            .or_else(|| expanded_pattern_hint(word, arguments))
            .or_else(|| unknown_word_hint(word, arguments).map(str::to_owned));
    }

    // clap names an option together with its value, as in `--digits <N>`.
    let option = invalid_argument?.split([' ', '[']).next()?;
    let value = context(error, ContextKind::InvalidValue)?;
    if value.is_empty() {
        return None;
    }
    if value.starts_with("--") {
        return Some(format!("the value of {option} is missing"));
    }
    rule_hint(option, value)
        .or_else(|| value_hint(command(arguments), option, value).map(str::to_owned))
}

/// A detail of an error of the parser, if it is a single text.
fn context(error: &clap::Error, kind: ContextKind) -> Option<&str> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text),
        _ => None,
    }
}

/// The options whose values begin with the name of a service or location.
const NAME_OPTIONS: [&str; 7] =
    ["--add", "--down", "--drain", "--hold", "--max-load", "--remove", "--weight"];

/// The hint for a name with a leading dash, which the parser takes for the short option `word`.
fn dashed_name_hint(word: &str, arguments: &[OsString]) -> Option<String> {
    if word.starts_with("--") || !word.starts_with('-') {
        return None;
    }
    arguments.array_windows().find_map(|[first, second]| {
        let option = NAME_OPTIONS.into_iter().find(|&option| first == option)?;
        let name = second.to_str().filter(|name| name.starts_with(word))?;
        Some(format!("a name with a leading dash needs `{}`", quoted_option(option, name)))
    })
}

/// The hint for a second location after `--add`. A shell makes several words of a pattern.
fn expanded_pattern_hint(word: &str, arguments: &[OsString]) -> Option<String> {
    const HINT: &str =
        "put a pattern in quotes, as in `--add \"dc.r1.h{1..3}.d1\"`, or repeat --add";
    let follows_location =
        arguments.array_windows().any(|[option, _, next]| option == "--add" && next == word);
    (follows_location && !word.starts_with('-')).then(|| HINT.to_owned())
}

/// The hint for an invalid value of an option that sets a rule.
fn rule_hint(option: &str, value: &str) -> Option<String> {
    let number = value.parse::<u16>().ok().filter(|number| *number > 0);
    let level = parse_level(value).ok();
    Some(match (option, level, number) {
        ("--min-dist", Some(level), _) => min_dist_hint(level),
        ("--min-dist", ..) => {
            "--min-dist puts replicas on different volumes (1), hosts (2), racks (3) or sites (4)"
                .to_owned()
        }
        ("--level", _, Some(number)) => {
            // The number is meant as a distance, which counts from the finest level.
            let level = *Level::ALL.iter().rev().nth(usize::from(number) - 1)?;
            format!("{}\n`--level {level}` gives all {level}s equal loads", min_dist_hint(level))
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
            "name the level, as in `--at-most site={cap}`\n`--max-moves {cap}` limits a rebalance"
        ),
        ("--weight", ..) => weight_hint(value)?,
        _ => return None,
    })
}

/// The hint for a value of --weight that is the name of a tag or a statistic, or has the weight 0.
fn weight_hint(value: &str) -> Option<String> {
    let is_key = value.starts_with("tag.") || value.starts_with("stat.");
    if is_key && !value.contains('=') {
        let option = quoted_option("--weight-from", value);
        return Some(format!("`{option}` takes the weights from the list of services"));
    }

    let (name, weight) = value.rsplit_once('=')?;
    let is_zero = weight.contains('0') && weight.trim_matches(['0', '.']).is_empty();
    if name.is_empty() || !is_zero {
        return None;
    }
    Some(format!("`{}` empties it", quoted_option("--drain", name)))
}

/// The hint for an invalid value of any other option or argument.
fn value_hint(command: &str, option: &str, value: &str) -> Option<&'static str> {
    let is_share = value.contains(['%', '/']) || value.starts_with("0.");
    Some(match (option, value) {
        ("--max-moves", _) if is_share => {
            "--max-moves is a number of moves, and a rebalance without it prints their total\n\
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
        ("--format", "nagios" | "prometheus") => "`meta0 check` and `meta0 audit` have this format",
        ("--fail-on", _) if value.parse::<BreachKind>().is_ok() => {
            "`--fail-on rules` includes this kind, and --list lists its bases"
        }
        ("<N>" | "<LEVEL>", _) if command == "outlive" => {
            "give a number and then a level, as in `meta0 outlive 1 rack`\n\
             `meta0 lose NAME` shows the loss of a named domain"
        }
        _ => return None,
    })
}

/// The hint for a name of the wrong kind, such as a base in place of a service.
pub(crate) fn name_hint(rejected: &RejectedName, arguments: &[OsString]) -> Option<String> {
    match rejected {
        RejectedName::Service { option, name } => {
            service_name_hint(arguments, option.as_deref(), name)
        }
        RejectedName::Base { option, name } => base_name_hint(option, name).map(str::to_owned),
    }
}

/// The hint for a name that is given as a base, and may be a service or a location.
fn base_name_hint(option: &str, name: &str) -> Option<&'static str> {
    if is_hex(name) {
        return None;
    }
    match option {
        "--hold-base" => Some("--hold takes a service or a location"),
        "--base" => Some("name services and locations without --base"),
        _ => None,
    }
}

/// The hint for a name that is given as a service. A positional argument has no `option`.
fn service_name_hint(arguments: &[OsString], option: Option<&str>, name: &str) -> Option<String> {
    const NAMES: &str = "the list of services has the addresses, IDs and locations";
    let command = command(arguments);
    let digits = last_value(arguments, &["--digits"]).and_then(|text| text.parse().ok());
    let is_base = match digits {
        Some(digits) => Base::parse(name, digits).is_ok(),
        None => name.len() <= 4 && is_hex(name),
    };
    let is_count = name.len() <= 2 && name.parse::<u8>().is_ok();
    let is_loss = option == Some("--down") || (command == "lose" && option.is_none());

    Some(match option {
        Some(option @ ("--drain" | "--hold" | "--down")) if name.contains(',') => {
            format!("repeat {option} for each name")
        }
        Some("--drain") if is_base => {
            format!("{NAMES}\nto move a base, use `meta0 decommission SERVICE --base {name}`")
        }
        Some("--hold") if is_base => format!("{NAMES}\nto hold a base, use `--hold-base {name}`"),
        _ if is_loss && is_count => {
            format!("`meta0 lose --any {name} --level LEVEL` finds the worst loss of this size")
        }
        None if is_base && matches!(command, "lose" | "replace") => {
            format!("{NAMES}\n`meta0 explain {name}` shows a base")
        }
        None if is_base => format!("to name a base, use --base {name}"),
        _ if is_loss => {
            let level = parse_level(name).ok()?;
            format!("`meta0 lose --any 1 --level {level}` finds the worst loss of a {level}")
        }
        _ => return None,
    })
}

/// The --min-dist that puts replicas on different domains of a level, as a sentence.
fn min_dist_hint(level: Level) -> String {
    let distance = Level::ALL.into_iter().filter(|other| *other >= level).count();
    format!("`--min-dist {distance}` puts replicas on different {level}s")
}

fn is_hex(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The value of the option with these names. Unlike clap, this finds it among invalid arguments.
pub(crate) fn last_value<'a>(arguments: &'a [OsString], names: &[&str]) -> Option<&'a str> {
    // No word after `--` is an option.
    let words = arguments.iter().take_while(|word| *word != "--");
    let mut last = None;
    for (place, word) in words.enumerate() {
        let Some(word) = word.to_str() else { continue };
        let Some(attached) = names.iter().find_map(|name| word.strip_prefix(name)) else {
            continue;
        };
        let value = if attached.is_empty() {
            arguments.get(place + 1).and_then(|next| next.to_str())
        } else {
            Some(attached.trim_start_matches('='))
        };
        last = value.or(last);
    }
    last
}

/// The name of the command. It is the first word without a dash, since no option before it takes a
/// value.
fn command(arguments: &[OsString]) -> &str {
    let mut words = arguments.iter().skip(1).filter_map(|word| word.to_str());
    words.find(|word| !word.starts_with('-')).unwrap_or_default()
}

/// Commands and options that `meta0` doesn't have, and the hint for each. Most are those of `openio
/// directory`.
const WORDS: [(&str, &str); 11] = [
    ("--check", "`meta0 check` checks a mapping"),
    ("--force", "leave it out: `meta0` replaces output files"),
    (
        "--ignore-replicas-number-errors",
        "`--missing place` confirms missing bases\n`--replicas N` sets the number of replicas",
    ),
    ("--I-know-what-I-am-doing", "leave it out: an error names the option that confirms a risk"),
    ("--meta0-timeout", "--timeout limits each request to a namespace"),
    ("--no-rdir", "leave it out: `meta0` assigns no rdir services"),
    (
        "drain evacuate remove retire --decommission --evacuate --retire",
        "`meta0 decommission SERVICE` empties a service or a location, and moves nothing else\n\
         `meta0 rebalance --drain SERVICE` also balances the loads",
    ),
    ("list", "`openio directory dump > mapping.json` writes the file that `--mapping` takes"),
    (
        "restore",
        "`meta0 plan undo` undoes a plan and copies the databases back\n\
         `openio directory restore` copies nothing, and uploads a mapping only with \
         --I-know-what-I-am-doing",
    ),
    ("warmup", "`meta0 plan run` carries out a plan and starts the elections"),
    (
        "apply rest run runner show status undo verify waves",
        "the commands for plan files begin with `meta0 plan`, like `meta0 plan status`",
    ),
];

/// The hint for a word that the parser has rejected. An option can stand anywhere, and a command
/// only at the start, or after `help`.
fn unknown_word_hint(word: &str, arguments: &[OsString]) -> Option<&'static str> {
    let name = word.split('=').next()?;
    let command = command(arguments);
    if !name.starts_with('-') && name != command && command != "help" {
        return None;
    }
    if name == "--force" && arguments.iter().any(|argument| argument == "--upload") {
        return Some(
            "leave it out: --upload never replaces a mapping\n`meta0 rebalance` changes a mapping",
        );
    }
    let (_, hint) = WORDS.iter().find(|(words, _)| words.split(' ').any(|known| known == name))?;
    Some(hint)
}
