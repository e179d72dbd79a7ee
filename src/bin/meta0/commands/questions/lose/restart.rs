//! The report of `meta0 lose --temporary`: the rounds of a rolling restart.

use meta0::Service;
use meta0::parts::ServiceIndex;
use meta0::questions::{Harm, RollingRestart};
use meta0::reports::BreachKind;

use crate::cluster::topology::with_changed;
use crate::failure::advice::SAME_INPUT;
use crate::input::Placement;
use crate::report::{Cell, Section, Table, losses_table, outlive_hint};
use crate::system::terminal::BAD;
use crate::text::note::Note;
use crate::text::words::{agree, first_names, if_any, plural, sorted_names};

/// The number of domains on a line of a round.
const NAMES_PER_LINE: usize = 4;

/// The number of domains in all rounds up to which the text lists them without `--all`.
const SHOWN_IN_ROUNDS: usize = 64;

/// The number of domains in no round that the text shows without `--all`.
const SHOWN_IN_NO_ROUND: usize = 8;

/// The number of rounds, and the proof of their minimum. `named` are the services that restart,
/// unless all do. `stopped` bases have no quorum already.
pub(super) fn head(restart: &RollingRestart, named: &[String], stopped: usize) -> String {
    let rounds = restart.rounds().len();
    let in_rounds = plural(rounds, "round");
    let already = agree(stopped, "base has", "bases have") + " no quorum already";

    let mut lines = Vec::new();
    if restart.never.is_empty() {
        let subject =
            if named.is_empty() { format!("all {}s", restart.level) } else { first_names(named) };
        lines.push(if stopped == 0 {
            format!("{subject} can restart in {in_rounds}, and no base stops")
        } else {
            format!("{subject} can restart in {in_rounds}, but {already}")
        });
    } else {
        lines.push(format!(
            "{} can't restart without stopping bases",
            harmful_domains(restart, named)
        ));
        if rounds > 0 {
            lines.push(format!("the others can restart in {in_rounds}"));
        }
        if stopped > 0 {
            lines.push(already);
        }
    }

    if rounds > 0 {
        let minimum = restart.at_least;
        lines.push(if minimum == rounds {
            "proven: no plan has fewer rounds".to_owned()
        } else {
            format!("proven: every plan has at least {}", plural(minimum, "round"))
        });
    }
    lines.join("\n")
}

/// The note that says what to do if the restart of some domains stops bases. `services` are those
/// that restart.
pub(super) fn refusal_note(
    restart: &RollingRestart,
    (mapping, cluster): Placement<'_>,
    services: &[ServiceIndex],
) -> Option<Note> {
    if restart.never.is_empty() {
        return None;
    }
    let level = restart.level;
    let all_up = with_changed(cluster, cluster.by_location(), |service| service.with_up(true));
    let harmful_anyway = mapping.rolling_restart(&all_up, services, level).never.len();
    let down = cluster.services().iter().filter(|service| !service.is_up());
    let down = sorted_names(down.map(Service::address));

    let note = if harmful_anyway < restart.never.len() {
        let are_down = agree(down.len(), "service is", "services are");
        let text = format!("{are_down} down already ({})", first_names(&down));
        let pronoun = if down.len() == 1 { "it" } else { "them" };
        let hint = format!(
            "start {pronoun} first, or repair the mapping with `meta0 rebalance`{SAME_INPUT}"
        );
        Note::with_hint("down", text, hint)
    } else if mapping.names().any(|name| cluster.find(name).is_none()) {
        let hint = format!("first repair the mapping with `meta0 rebalance`{SAME_INPUT}");
        Note::with_hint(
            BreachKind::Unknown,
            "replicas are on services that are missing from the list",
            hint,
        )
    } else {
        let text = format!("bases depend on a single {level} for their quorum");
        Note::with_hint("loss", text, outlive_hint(1, level, &[]))
    };
    Some(note.problem())
}

/// The domains that are in no round, in words such as `2 hosts of par1`.
fn harmful_domains(restart: &RollingRestart, named: &[String]) -> String {
    let count = restart.never.len();
    let domains = plural(count, restart.level);
    if named.is_empty() {
        return domains;
    }
    let is_only_domain = count == 1 && restart.rounds().len() == 0;
    if is_only_domain { first_names(named) } else { format!("{domains} of {}", first_names(named)) }
}

/// The rounds of a restart, and the domains that are in none. Without `all`, the text has only the
/// first domains of a large cluster.
pub(super) fn section(restart: &RollingRestart, all: bool) -> Section {
    let level = restart.level.to_string();
    let never = &restart.never;

    let mut paragraphs = Vec::new();
    if restart.rounds().len() > 0 {
        let domains: usize = restart.rounds().map(Iterator::count).sum();
        let is_whole = all || domains <= SHOWN_IN_ROUNDS;
        paragraphs.push(rounds_text(restart, is_whole));
    }
    if !never.is_empty() {
        let limit = if all { usize::MAX } else { SHOWN_IN_NO_ROUND };
        let (shown, hidden) = never.split_at(limit.min(never.len()));
        let table = losses_table(&level, Harm::WithoutQuorum, shown);
        let more = if_any(hidden.len(), |count| format!("and {count} more (--all shows them)\n"));
        paragraphs.push(format!(
            "{BAD}in no round{BAD:#}: each {level} below stops bases, even if it restarts alone\n\
             {table}{more}"
        ));
    }

    let explanation = "Domains of one round can restart together, and every base keeps its quorum. \
                       Each other domain stops bases, even if it restarts alone.";
    Section::new("Restart", explanation)
        .table("Rounds", rounds_table(restart))
        .table("In no round", losses_table(&level, Harm::WithoutQuorum, never))
        .text(paragraphs.join("\n"))
}

/// The rounds with a few domains on each line. Unless `is_whole`, each round has only one line.
fn rounds_text(restart: &RollingRestart, is_whole: bool) -> String {
    let mut rows = Vec::new();
    for (place, round) in restart.rounds().enumerate() {
        let names = sorted_names(round);
        let mut lines = names.chunks(NAMES_PER_LINE).map(|line| line.join(" "));
        let mut first = lines.next().unwrap_or_default();
        if !is_whole && lines.len() > 0 {
            first = format!("{first} and {} more", names.len() - NAMES_PER_LINE);
        }
        rows.push([Cell::new(place + 1), Cell::new(names.len()), Cell::new(first)]);
        if is_whole {
            rows.extend(lines.map(|line| [Cell::default(), Cell::default(), Cell::new(line)]));
        }
    }
    let more =
        if is_whole { "" } else { "the rounds are incomplete: --all lists all of each round\n" };
    format!("{}{more}", titled_rounds(restart).rows(rows))
}

/// A row for each round, with all its domains.
fn rounds_table(restart: &RollingRestart) -> Table {
    let rows = restart.rounds().enumerate().map(|(place, round)| {
        let names = sorted_names(round);
        [Cell::new(place + 1), Cell::new(names.len()), Cell::new(names.join(" "))]
    });
    titled_rounds(restart).rows(rows)
}

/// The table of the rounds, without rows.
fn titled_rounds(restart: &RollingRestart) -> Table {
    let domains = format!(">{}s", restart.level);
    Table::new([">round", domains.as_str(), ""])
}
