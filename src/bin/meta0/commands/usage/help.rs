//! The lists of commands in the help. clap has only one heading for all commands, so these lists
//! replace its own. Manual pages and completions still have every command.

use std::fmt::Write;

use clap::Command;

/// Commands under a heading.
struct Group {
    heading: &'static str,
    commands: &'static [&'static str],
}

const PROGRAM: [Group; 5] = [
    Group {
        heading: "Daily work",
        commands: &[
            "check",
            "rebalance",
            "decommission",
            "replace",
            "plan run",
            "bootstrap",
            "rules",
        ],
    },
    Group { heading: "What if", commands: &["lose", "outlive", "compare", "grow", "scenario"] },
    Group {
        heading: "Plan files",
        commands: &[
            "plan show",
            "plan verify",
            "plan status",
            "plan rest",
            "plan undo",
            "plan apply",
            "diff",
            "plan waves",
            "plan runner",
        ],
    },
    Group { heading: "Containers", commands: &["meta2 move", "meta2 rebuild", "meta2 index"] },
    Group {
        heading: "Other commands",
        commands: &["explain", "audit", "dump", "completions", "man"],
    },
];

const PLAN: [Group; 1] = [Group {
    heading: "Commands",
    commands: &["run", "show", "verify", "status", "rest", "undo", "apply", "waves", "runner"],
}];

/// The commands that only old scripts need. `--help` lists them, and `-h` doesn't.
const FOR_OLD_SCRIPTS: [&str; 2] = ["waves", "runner"];

/// Gives the program and `meta0 plan` their lists, with the commands that are defined.
pub(crate) fn with_groups(program: Command) -> Command {
    let list_plan = |it: Command| if it.get_name() == "plan" { listing(it, &PLAN) } else { it };
    listing(program.mut_subcommands(list_plan), &PROGRAM)
}

fn listing(parent: Command, groups: &[Group]) -> Command {
    let style = *parent.get_styles().get_header();
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{before-help}}\
         {style}Options:{style:#}\n{{options}}{{after-help}}"
    );
    let (short, long) = (list(&parent, groups, &FOR_OLD_SCRIPTS), list(&parent, groups, &[]));
    parent.help_template(template).before_help(short).before_long_help(long)
}

/// The groups, with a line for each command except those with a `hidden` name.
fn list(parent: &Command, groups: &[Group], hidden: &[&str]) -> String {
    let (header, literal) = (parent.get_styles().get_header(), parent.get_styles().get_literal());
    let paths = groups.iter().flat_map(|group| group.commands);
    let width = paths.map(|path| path.len()).max().unwrap_or(0);
    let mut text = String::new();
    for Group { heading, commands } in groups {
        _ = writeln!(text, "\n{header}{heading}:{header:#}");
        for path in *commands {
            let command = path.split(' ').try_fold(parent, |it, name| it.find_subcommand(name));
            let shown = command.filter(|command| !hidden.contains(&command.get_name()));
            if let Some(about) = shown.and_then(Command::get_about) {
                _ = writeln!(text, "  {literal}{path:width$}{literal:#}  {about}");
            }
        }
    }
    text.trim().to_owned()
}
