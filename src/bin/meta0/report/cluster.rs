//! The part of a report that shows the cluster: its pictures, moves, waves, problems and loads.

use std::cmp::Reverse;

use meta0::{CheckReport, Level, Plan, Topology};

use crate::input::Placement;
use crate::report::html::{Flow, LossEffects, Moved, Picture, Waves};
use crate::report::loads::Loads;
use crate::report::sentences::counted;
use crate::report::table::{Cell, Table};
use crate::report::{Checks, Section, distinct_levels};
use crate::system::terminal::{BAD, STRONG};
use crate::text::words::{grouped, if_any, natural_key};

/// The cluster at one time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Snapshot<'a> {
    /// The caption of its picture, such as `before`.
    caption: &'static str,
    pub(crate) check: &'a CheckReport,
    pub(crate) placement: Placement<'a>,
}

impl<'a> Snapshot<'a> {
    pub(crate) const fn new(
        caption: &'static str,
        check: &'a CheckReport,
        placement: Placement<'a>,
    ) -> Self {
        Self { caption, check, placement }
    }

    pub(super) fn checks_since(self, before: Option<Self>) -> Checks<'a> {
        let (_, topology) = before.unwrap_or(self).placement;
        Checks { topology, before: before.map(|before| before.check), state: self.check }
    }
}

/// The cluster at one or more times. A page has a picture for each, and tables that compare the
/// first with the last.
#[derive(Debug)]
pub(crate) struct ClusterView<'a> {
    pub(crate) earlier: Vec<Snapshot<'a>>,
    pub(crate) latest: Snapshot<'a>,
    /// Without details, a page has only pictures and loads, and the text has nothing.
    pub(crate) details: Option<Details<'a>>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Details<'a> {
    pub(super) plan: Option<&'a Plan>,
    /// The finest level whose loads and moves `--all` shows.
    pub(super) level: Level,
    /// Whether the text has all rows of the tables.
    pub(super) all: bool,
}

impl<'a> From<Snapshot<'a>> for ClusterView<'a> {
    fn from(latest: Snapshot<'a>) -> Self {
        Self { earlier: Vec::new(), latest, details: None }
    }
}

impl<'a> ClusterView<'a> {
    fn checks(&self) -> Checks<'a> {
        self.latest.checks_since(self.earlier.first().copied())
    }

    /// The paragraphs of the text: one table, or with `--all` every breach, move and load.
    pub(super) fn text(&self) -> Vec<String> {
        let Some(Details { level, all, .. }) = self.details else { return Vec::new() };
        let checks = self.checks();
        let mut parts = Vec::new();
        if all {
            parts.extend(breach_texts(checks));
            parts.extend(
                self.moves().map(|(_, level, pairs)| moves_table(&pairs, level).to_string()),
            );
            let levels = distinct_levels(checks.state).filter(|&other| other <= level);
            parts.extend(levels.map(|level| Loads::for_domains(checks, level).whole_text()));
            parts.push(Loads::for_services(checks).whole_text());
        } else {
            parts.push(short_loads(checks));
        }
        if parts.iter().any(|part| part.contains(['░', '▓'])) {
            parts.push("█ in the band  ░ missing  ▓ too many\n".to_owned());
        }
        parts
    }

    /// The sections of the page.
    pub(super) fn sections(&self) -> Vec<Section> {
        let mut pictures = Section::new(
            "The cluster",
            "Each of the smallest blocks is a service. Its colour compares the number of its bases \
             with its band, the range of fair loads. Numbers are replicas: +2 means 2 too many, -2 \
             means 2 too few.",
        );
        let mut effects = Vec::new();
        for &Snapshot { caption, check, placement } in self.earlier.iter().chain([&self.latest]) {
            let effect = LossEffects::new(placement);
            pictures.pictures.push(Picture::new(caption, check, &effect));
            effects.push(effect);
        }
        let mut sections = vec![pictures];
        if let Some((plan, level, pairs)) = self.moves() {
            sections.extend([moves_section(&pairs, level), waves_section(plan)]);
        }
        sections.extend(self.details.and_then(|_| breach_section(self.checks())));
        sections.push(loads_section(self.checks(), &effects));
        sections
    }

    /// The plan, a level, and the moves between its domains. `None` if nothing changes.
    fn moves(&self) -> Option<(&'a Plan, Level, Vec<Moved<'a>>)> {
        let (details, checks) = (self.details?, self.checks());
        let plan = details.plan.filter(|plan| !plan.is_empty())?;
        let level = distinct_levels(checks.state).find(|&level| level <= details.level);
        let level = level.unwrap_or(Level::Volume);
        Some((plan, level, move_pairs(plan, checks.topology, level)))
    }
}

/// The one table that shows best what is wrong or what changes, and a line about the services.
fn short_loads(checks: Checks<'_>) -> String {
    let services = Loads::for_services(checks);
    if services.has_misplaced() || services.is_short() && !services.is_plain() {
        return services.short_text();
    }
    let mut levels: Vec<_> = distinct_levels(checks.state).collect();
    levels.reverse();
    let domains: Vec<_> =
        levels.into_iter().map(|level| Loads::for_domains(checks, level)).collect();
    let shown = domains.iter().find(|loads| loads.has_misplaced());
    let shown =
        shown.or_else(|| domains.iter().find(|loads| loads.is_short() && !loads.is_plain()));
    let shown = shown.or_else(|| domains.last().filter(|loads| loads.is_short()));
    shown.map(Loads::short_text).unwrap_or_default() + &services.summary(0)
}

/// The pairs of domains that replicas move between, those with most replicas first.
fn move_pairs<'a>(plan: &Plan, topology: &'a Topology, level: Level) -> Vec<Moved<'a>> {
    let domain_of = |service: &str| topology.domain_of(level, topology.find(service)?);
    let name = |domain: Option<Option<usize>>, without_service| match domain {
        None => without_service,
        Some(None) => "(unknown)",
        Some(Some(domain)) => topology.domains(level)[domain].name(),
    };
    let mut pairs: Vec<_> = plan
        .count_changes_between(domain_of)
        .into_iter()
        .map(|(from, to, count)| ((name(from, "(added)"), name(to, "(removed)")), count))
        .collect();
    pairs.sort_by_cached_key(|&((from, to), count)| {
        (Reverse(count), natural_key(from), natural_key(to))
    });
    pairs
}

fn moves_table(pairs: &[Moved<'_>], level: Level) -> Table {
    let rows =
        pairs.iter().map(|((from, to), count)| [Cell::new(from), Cell::new(to), Cell::new(count)]);
    Table::new([&*format!("from {level}"), "to", ">replicas"]).rows(rows)
}

fn moves_section(pairs: &[Moved<'_>], level: Level) -> Section {
    let words = "A ribbon shows the replicas that move from the domain on the left to the one on the \
                 right. Grey ones stay in their domain, on another service.";
    Section { is_narrow: true, ..Section::new("Moves", words) }
        .figure("", &Flow::new(pairs))
        .table("Replicas that move", moves_table(pairs, level))
}

fn waves_section(plan: &Plan) -> Section {
    let words = "The changes of a wave can run at the same time. The next wave starts after them.";
    let rows = plan.waves().enumerate().map(|(at, wave)| [at + 1, wave.len()].map(Cell::new));
    Section { is_narrow: true, ..Section::new("Waves", words) }
        .figure("", &Waves::new(plan))
        .table("Changes of each wave", Table::new([">wave", ">changes"]).rows(rows))
}

/// For each kind of breach, the numbers before and after a plan, and a few examples.
fn breach_texts(checks: Checks<'_>) -> impl Iterator<Item = String> {
    checks.breaches().map(move |(kind, source)| {
        let mut text = match checks.before.filter(|before| before.count(kind) > 0) {
            Some(before) => {
                let (was, is) = (counted(before, kind), grouped(checks.state.count(kind)));
                format!("{STRONG}{kind}{STRONG:#}: {was} before, {is} after\n")
            }
            None => format!("{BAD}{kind}{BAD:#}: {}\n", counted(checks.state, kind)),
        };
        let examples = source.examples(kind);
        text.extend(examples.iter().map(|example| format!("  {example}\n")));
        let more = source.count(kind).saturating_sub(examples.len() as u64);
        text + &if_any(more, |more| format!("  and {} more\n", grouped(more)))
    })
}

/// A row for each kind of breach. `None` if there is no breach.
fn breach_section(checks: Checks<'_>) -> Option<Section> {
    let Checks { before, state, .. } = checks;
    let rows = checks.breaches().map(|(kind, source)| {
        let was = Cell::optional(before.map(|before| counted(before, kind)));
        let is = if before.is_some() { grouped(state.count(kind)) } else { counted(state, kind) };
        let example = Cell::optional(source.examples(kind).first());
        [Cell::new(kind.name().replace('_', " ")), was, Cell::new(is), example]
    });
    let now = if before.is_some() { "after" } else { "now" };
    let table = Table::new(["problem", "before", now, "example"]).rows(rows);
    table.has_rows().then(|| Section::new("Problems", "").table("By kind", table))
}

/// The tables of loads. The first and the last of `effects` each add a column of bases at risk.
fn loads_section(checks: Checks<'_>, effects: &[LossEffects]) -> Section {
    let columns: Vec<_> = match effects {
        [before, .., after] => vec![(">at risk before", before), (">at risk after", after)],
        single => single.iter().map(|effects| (">at risk", effects)).collect(),
    };
    let words = "Loads are numbers of replicas. Bases at risk stop if the domain or service fails.";
    let levels = distinct_levels(checks.state);
    let levels = levels.map(|it| (format!("{it}s"), it, Loads::for_domains(checks, it)));
    let services = ("services".to_owned(), Level::Volume, Loads::for_services(checks));
    levels.chain([services]).fold(
        Section::new("Loads", words),
        |section, (caption, level, loads)| {
            let mut table = loads.table();
            for (title, effects) in &columns {
                let stopped = loads.places().map(|place| effects.get(level, &place).without_quorum);
                table.push_column(title, stopped.map(Cell::new));
            }
            section.table(caption, table)
        },
    )
}
