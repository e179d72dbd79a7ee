//! The lists of commands in the help. clap has only one heading for all commands, so these lists
//! replace its own. Manual pages and completions still have every command.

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
    commands: &["run", "show", "verify", "status", "rest", "undo", "apply"],
}];

/// Gives the program and `meta0 plan` their lists, with the commands that are defined.
pub(crate) fn with_groups(program: Command) -> Command {
    let program = program.mut_subcommands(|command| {
        if command.get_name() == "plan" { with_lists(command, &PLAN) } else { command }
    });
    with_lists(program, &PROGRAM)
}

/// Replaces clap's list of the commands of `parent` by these groups.
fn with_lists(parent: Command, groups: &[Group]) -> Command {
    let style = *parent.get_styles().get_header();
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{before-help}}\
         {style}Options:{style:#}\n{{options}}{{after-help}}"
    );
    let commands = list(&parent, groups);
    // The text "before the help" is free, and the template puts it where the commands belong.
    parent.help_template(template).before_help(commands)
}

/// The groups, with a line for each command.
fn list(parent: &Command, groups: &[Group]) -> String {
    let header = parent.get_styles().get_header();
    let literal = parent.get_styles().get_literal();
    let paths = groups.iter().flat_map(|group| group.commands);
    let width = paths.map(|path| path.len()).max().unwrap_or(0);

    let mut lines = Vec::new();
    for Group { heading, commands } in groups {
        lines.push(format!("\n{header}{heading}:{header:#}"));
        for path in *commands {
            // The program may have only the command that the user has named.
            if let Some(command) = find_command(parent, path)
                && let Some(about) = command.get_about()
            {
                lines.push(format!("  {literal}{path:width$}{literal:#}  {about}"));
            }
        }
    }
    lines.join("\n").trim().to_owned()
}

/// The command at a path such as `plan run`.
fn find_command<'a>(parent: &'a Command, path: &str) -> Option<&'a Command> {
    path.split(' ').try_fold(parent, |command, name| command.find_subcommand(name))
}
