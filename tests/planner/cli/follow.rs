//! Changes a command as an operator would who follows a hint word for word.

use itertools::Itertools;

/// The options without a value that a hint can name.
const FLAGS: [&str; 4] = ["--only", "--spread", "--spread=false", "--location-from-address"];

/// Splits the hints of a note or an error. Each hint gets one line: the indented lines below it are
/// appended, after `; `.
pub(super) fn split_hints(hints: &str) -> Vec<String> {
    hints.replace("\n  ", "; ").lines().map(str::to_owned).collect()
}

/// A hint from [`split_hints`], without the lines that were below it.
pub(super) fn first_line(hint: &str) -> &str {
    hint.split("; ").next().unwrap()
}

/// The hints of a note or an error that only change the command, and not the cluster.
pub(super) fn command_hints(hints: &str) -> Vec<String> {
    split_hints(hints).into_iter().filter(|hint| only_changes_command(hint)).collect()
}

fn only_changes_command(hint: &str) -> bool {
    let starts =
        ["--", "`meta0 rebalance", "`meta0 decommission", "leave out --", "not advised: --"];
    let is_about_options = starts.iter().any(|start| hint.starts_with(start));
    is_about_options && !hint.contains("unlock") && !hint.contains("to try it first")
}

/// The changed command for each of the [`command_hints`].
pub(super) fn follow(command: &str, hints: &str) -> Vec<String> {
    command_hints(hints).iter().map(|hint| follow_one(command, hint)).collect()
}

/// Appends the options that a hint names, and removes those that it names after "leave out".
fn follow_one(command: &str, hint: &str) -> String {
    // The first part is the subcommand. Each other part is an option with its value, without `--`.
    let mut parts = command.split(" --").map(str::to_owned).collect_vec();
    if hint.contains("`meta0 rebalance") {
        "rebalance".clone_into(&mut parts[0]);
        parts.retain(|part| part != "only");
    }

    if let Some(decommission) = hint.strip_prefix("`meta0 decommission") {
        parts[0] = format!("decommission{}", decommission.split('`').next().unwrap());
        parts.retain(|part| !part.starts_with("max-moves"));
    }
    let words = first_line(hint).split([' ', '`']).map(|word| word.trim_end_matches([',', '.']));
    let mut leaves_out = false;
    for (word, next_word) in words.chain([""]).tuple_windows() {
        match word.strip_prefix("--") {
            None if word == "out" => leaves_out = true,
            None if word == "add" => leaves_out = false,
            None => {}
            Some(option) if leaves_out => {
                parts.retain(|part| part.split(' ').next() != Some(option));
            }
            Some(option) if FLAGS.contains(&word) => parts.push(option.to_owned()),
            Some(option) => parts.push(format!("{option} {next_word}")),
        }
    }
    parts.join(" --").replace(['\'', '"'], "")
}
