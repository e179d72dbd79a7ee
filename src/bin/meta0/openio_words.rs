//! Hints for words that `meta0` doesn't have as commands or options, most of them from
//! `openio directory`.

use std::ffi::OsString;

/// Words, and the hint for each of them.
const WORDS: [(&str, &str); 9] = [
    ("--check", "`meta0 check` checks a mapping"),
    ("--force", "leave it out: `meta0` replaces output files"),
    (
        "--ignore-replicas-number-errors",
        "`--missing place` confirms missing bases, and `--replicas N` sets the number of replicas",
    ),
    (
        "--I-know-what-I-am-doing --meta0-timeout --no-rdir",
        "leave it out: planning contacts no server",
    ),
    (
        "drain",
        "`meta0 rebalance --drain SERVICE` or `meta0 decommission SERVICE` empties a service",
    ),
    ("dump list", "`openio directory dump > mapping.json` writes the file that `--mapping` takes"),
    (
        "restore",
        "`meta0 plan undo` undoes a plan and copies the databases back; `openio directory restore` \
         only uploads a mapping",
    ),
    ("warmup", "`meta0 plan run` carries out a plan and starts the elections"),
    (
        "apply rest run runner show status undo verify waves",
        "the commands for plan files begin with `meta0 plan`, like `meta0 plan status`",
    ),
];

/// The hint for the first argument that has one.
pub(crate) fn hint(arguments: &[OsString]) -> Option<&'static str> {
    arguments.iter().find_map(|argument| {
        let name = argument.to_str()?.split('=').next()?;
        let found = WORDS.iter().find(|(words, _)| words.split(' ').any(|word| word == name));
        found.map(|(_, hint)| *hint)
    })
}
