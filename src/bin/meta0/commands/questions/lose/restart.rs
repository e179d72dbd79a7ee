//! The report of `meta0 lose --temporary`: the rounds of a rolling restart.

use meta0::questions::RollingRestart;

use crate::report::{Cell, Section, Table, losses_table};
use crate::system::terminal::BAD;
use crate::text::words::{agree, first_names, if_any, plural, sorted_names};

/// The number of domains of each round that the text shows without `--all`.
const SHOWN_IN_ROUND: usize = 4;

/// The number of domains in no round that the text shows without `--all`.
const SHOWN_IN_NO_ROUND: usize = 8;

/// The number of rounds, and the proof of their minimum. `named` are the services that restart,
/// unless all do. `stopped` bases have no quorum already.
pub(super) fn head(restart: &RollingRestart, named: &[String], stopped: usize) -> String {
    let rounds = restart.rounds().len();
    let in_rounds = plural(rounds, "round");
    let already = agree(stopped, "base has", "bases have") + " no quorum already";

    let mut lines = Vec::new();
    if restart.never().is_empty() {
        let subject =
            if named.is_empty() { format!("all {}s", restart.level()) } else { first_names(named) };
        lines.push(if stopped == 0 {
            format!("{subject} can restart in {in_rounds}, and no base stops")
        } else {
            format!("{subject} can restart in {in_rounds}, but {already}")
        });
    } else {
        lines.push(format!("the restart of {} stops bases", harmful_domains(restart, named)));
        if rounds > 0 {
            lines.push(format!("the others can restart in {in_rounds}"));
        }
        if stopped > 0 {
            lines.push(already);
        }
    }

    if rounds > 0 {
        let minimum = restart.at_least();
        lines.push(if minimum == rounds {
            "proven: no plan has fewer rounds".to_owned()
        } else {
            format!("proven: every plan has at least {}", plural(minimum, "round"))
        });
    }
    lines.join("\n")
}

/// The domains that are in no round, in words such as `2 hosts of par1`.
fn harmful_domains(restart: &RollingRestart, named: &[String]) -> String {
    let count = restart.never().len();
    let domains = plural(count, restart.level());
    if named.is_empty() {
        return domains;
    }
    let is_only_domain = count == 1 && restart.rounds().len() == 0;
    if is_only_domain { first_names(named) } else { format!("{domains} of {}", first_names(named)) }
}

/// The rounds of a restart, and the domains that are in none. Without `all`, the text has only the
/// first domains of each.
pub(super) fn section(restart: &RollingRestart, all: bool) -> Section {
    let level = restart.level().to_string();
    let never = restart.never();

    let mut paragraphs = Vec::new();
    if restart.rounds().len() > 0 {
        let limit = if all { usize::MAX } else { SHOWN_IN_ROUND };
        paragraphs.push(rounds_table(restart, limit).to_string());
    }
    if !never.is_empty() {
        let limit = if all { usize::MAX } else { SHOWN_IN_NO_ROUND };
        let (shown, hidden) = never.split_at(limit.min(never.len()));
        let table = losses_table(&level, shown);
        let more = if_any(hidden.len(), |count| format!("and {count} more (--all shows them)\n"));
        paragraphs.push(format!(
            "{BAD}in no round{BAD:#}: each domain below stops bases whenever it restarts\n\
             {table}{more}"
        ));
    }

    let explanation = "Domains of one round can restart together, and every base keeps its quorum. \
                       Each other domain stops bases whenever it restarts.";
    Section::new("Restart", explanation)
        .table("Rounds", rounds_table(restart, usize::MAX))
        .table("In no round", losses_table(&level, never))
        .text(paragraphs.join("\n"))
}

/// A row for each round, with up to `limit` of its domains.
fn rounds_table(restart: &RollingRestart, limit: usize) -> Table {
    let rows = restart.rounds().enumerate().map(|(place, round)| {
        let names = sorted_names(round);
        let more = if names.len() > limit { " …" } else { "" };
        let shown = names[..limit.min(names.len())].join(" ") + more;
        [Cell::new(place + 1), Cell::new(names.len()), Cell::new(shown)]
    });
    let domains = format!(">{}s", restart.level());
    Table::new([">round", domains.as_str(), ""]).rows(rows)
}
