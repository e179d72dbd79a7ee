//! A plan as one line of text, such as `16 moves of 16 bases in 1 wave`.

use std::fmt;

use super::Plan;
use crate::util::{padded, plural};

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.pad("no changes");
        }
        let changes = describe_changes(self);
        let waves = plural(self.ends.len(), "wave");
        let starting_empty = match self.starting_empty.len() {
            0 => String::new(),
            bases => format!(", with {} starting empty", plural(bases, "base")),
        };
        padded(f, format_args!("{changes} in {waves}{starting_empty}"))
    }
}

/// The numbers of changes and of their bases, such as `5 moves of 4 bases, 1 removal`.
fn describe_changes(plan: &Plan) -> String {
    let move_count = plan.moves();
    let removal_count = plan.removals();
    let removals = plural(removal_count, "removal");
    if move_count == 0 {
        let bases = plural(plan.changed_bases().len(), "base");
        return format!("{removals} of {bases}");
    }

    let noun = if plan.has_copies { "move" } else { "address change" };
    let moves = plural(move_count, noun);
    let bases = plural(plan.moved_bases(), "base");
    if removal_count == 0 {
        format!("{moves} of {bases}")
    } else {
        format!("{moves} of {bases}, {removals}")
    }
}
