//! The part of a report that shows the cluster: its pictures, moves, waves, problems and loads.

use std::cmp::Reverse;

use meta0::reports::{BreachKind, HighestLoad, UsableSpace};
use meta0::{CheckOptions, CheckReport, Level, Plan, RebalanceOptions, Topology};

use crate::input::Placement;
use crate::report::html::{Flow, LossEffects, Moved, Picture, Waves};
use crate::report::loads::Loads;
use crate::report::room::RoomChange;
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
    /// The services with their sizes at this time.
    pub(crate) sizes: &'a Topology,
}

impl<'a> Snapshot<'a> {
    pub(crate) const fn new(
        caption: &'static str,
        check: &'a CheckReport,
        placement: Placement<'a>,
    ) -> Self {
        Self { caption, check, placement, sizes: placement.1 }
    }

    pub(super) fn space(self) -> Option<UsableSpace> {
        self.check.usable_space(self.sizes)
    }

    /// The usable space, if the sizes of the disks are known.
    pub(crate) fn sized_space(self) -> Option<UsableSpace> {
        self.space().filter(|space| space.has_sizes)
    }

    /// The change of the room since an earlier time, if the sizes of the disks are known.
    pub(crate) fn room_since(self, before: Option<Self>) -> Option<RoomChange> {
        RoomChange::new(before.and_then(Self::space), self.sized_space(), self.sizes)
    }

    /// The services that fill up first, if the others are far from full then.
    fn fullest(self) -> Option<HighestLoad> {
        // Without sizes, the bands say all about a mapping that isn't balanced.
        let is_telling = self.check.outside_band() == Some(0) || self.sized_space().is_some();
        self.check.highest_load(self.sizes).filter(|load| is_telling && load.is_notable(self.sizes))
    }

    /// The picture, with the bands of `check`.
    fn picture(self, check: &CheckReport, effects: &LossEffects) -> Picture {
        let fullest = self.fullest();
        let place = fullest.as_ref().and_then(|load| load.place.as_ref());
        let caption = match (self.space().map(|space| space.summary(None)), place) {
            (Some(space), Some(place)) => {
                format!("{}: {space}. Limited by {place}", self.caption)
            }
            (Some(space), None) if self.sized_space().is_some() => {
                format!("{}: {space}", self.caption)
            }
            _ => self.caption.to_owned(),
        };
        Picture::new(caption, check, fullest.as_ref().map(|load| &*load.services), effects)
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

/// What the report of a review adds to a view of the cluster.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Details<'a> {
    pub(super) plan: Option<&'a Plan>,
    pub(super) options: &'a RebalanceOptions,
    pub(crate) tables: Tables,
}

/// The tables that the text has. A page has all.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Tables {
    None,
    Short,
    All,
}

/// The moves of a plan between the domains of a level.
struct Moves<'a> {
    plan: &'a Plan,
    level: Level,
    pairs: Vec<Moved<'a>>,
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
    pub(super) fn paragraphs(&self) -> Vec<String> {
        let Some(Details { options, tables, .. }) = self.details else { return Vec::new() };
        let mut paragraphs = match tables {
            Tables::None => Vec::new(),
            Tables::Short => vec![short_loads(self.checks())],
            Tables::All => self.all_paragraphs(options.get_rules().get_level()),
        };

        // Bars of full blocks alone need no legend.
        if paragraphs.iter().any(|paragraph| paragraph.contains(['░', '▓'])) {
            paragraphs.push("█ in the band  ░ missing  ▓ too many\n".to_owned());
        }
        paragraphs
    }

    /// The paragraphs of `--all`, with the loads of domains down to `finest_level`.
    fn all_paragraphs(&self, finest_level: Level) -> Vec<String> {
        let checks = self.checks();
        let mut paragraphs = Vec::new();
        for (kind, source) in checks.breaches() {
            paragraphs.push(breach_text(checks, kind, source));
        }
        if let Some(moves) = self.moves() {
            paragraphs.push(moves_table(&moves).to_string());
        }
        for level in distinct_levels(checks.state).filter(|&level| level <= finest_level) {
            paragraphs.push(Loads::for_domains(checks, level).whole_text());
        }
        paragraphs.push(Loads::for_services(checks).whole_text());
        paragraphs
    }

    /// The check before a plan that empties services, with the bands that the plan aims at. Its
    /// numbers are then the replicas that move.
    fn start_with_planned_bands(&self) -> Option<CheckReport> {
        let [Snapshot { placement: (mapping, topology), .. }] = self.earlier[..] else {
            return None;
        };
        let Details { plan, options, .. } = self.details?;
        let plan = plan.filter(|plan| plan.drained().next().is_some())?;
        let options = CheckOptions::new(options.get_rules()).tolerance(options.get_tolerance());
        Some(mapping.check(&plan.target(topology), &options))
    }

    /// The sections of the page.
    pub(super) fn sections(&self) -> Vec<Section> {
        let mut pictures = Section::new(
            "The cluster",
            "Each of the smallest blocks is a service. Its colour compares the number of its bases \
             with its band, the range of fair loads. Numbers count replicas.",
        );
        let mut effects = Vec::new();
        let mut start = self.start_with_planned_bands();
        for snapshot in self.earlier.iter().chain([&self.latest]) {
            let start = start.take();
            let check = start.as_ref().unwrap_or(snapshot.check);
            let effect = LossEffects::new(snapshot.placement);
            pictures.pictures.push(snapshot.picture(check, &effect));
            effects.push(effect);
        }

        let mut sections = vec![pictures];
        if let Some(moves) = self.moves() {
            sections.push(moves_section(&moves));
            sections.push(waves_section(moves.plan));
        }
        if self.details.is_some()
            && let Some(breaches) = breach_section(self.checks())
        {
            sections.push(breaches);
        }
        sections.push(loads_section(self.checks(), &effects));
        sections
    }

    /// The moves at the coarsest level that is worth a table. `None` if nothing changes.
    fn moves(&self) -> Option<Moves<'a>> {
        let details = self.details?;
        let plan = details.plan?;
        if plan.is_empty() {
            return None;
        }
        let checks = self.checks();
        let level = distinct_levels(checks.state)
            .find(|&level| level <= details.options.get_rules().get_level())
            .unwrap_or(Level::Volume);
        Some(Moves { plan, level, pairs: move_pairs(plan, checks.topology, level) })
    }
}

/// The one table that shows best what is wrong or what changes, and a line about the services.
fn short_loads(checks: Checks<'_>) -> String {
    let services = Loads::for_services(checks);
    let levels: Vec<_> =
        distinct_levels(checks.state).map(|level| Loads::for_domains(checks, level)).collect();
    // Without a level between the cluster and its services, these are the only domains.
    if services.has_misplaced() || (levels.is_empty() && is_worth_a_short_table(&services)) {
        return services.short_text();
    }
    let table = most_telling_level(&levels).map_or_default(Loads::short_text);
    table + &services.summary(0)
}

/// Whether the whole table fits into a report, and says more than its summary.
fn is_worth_a_short_table(loads: &Loads<'_>) -> bool {
    loads.is_short() && !loads.is_plain()
}

/// Chooses among the loads of some levels, of which the coarsest comes first.
fn most_telling_level<'a, 'b>(levels: &'a [Loads<'b>]) -> Option<&'a Loads<'b>> {
    // A finer level shows more exactly where a problem or a change is.
    if let Some(loads) = levels.iter().rfind(|loads| loads.has_misplaced()) {
        return Some(loads);
    }
    if let Some(loads) = levels.iter().rfind(|loads| is_worth_a_short_table(loads)) {
        return Some(loads);
    }
    levels.first().filter(|coarsest| coarsest.is_short())
}

/// The pairs of domains that replicas move between, those with most replicas first.
fn move_pairs<'a>(plan: &Plan, topology: &'a Topology, level: Level) -> Vec<Moved<'a>> {
    let domain_of = |service: &str| topology.domain_of(level, topology.find(service)?);
    let domain_name = |domain: Option<usize>| match domain {
        Some(domain) => topology.domains(level)[domain].name(),
        None => "(unknown)",
    };
    let mut pairs = Vec::new();
    for (from, to, replicas) in plan.count_changes_between(domain_of) {
        // An addition has no service that leaves, and a removal has none that joins.
        let from = from.map_or("(added)", domain_name);
        let to = to.map_or("(removed)", domain_name);
        pairs.push(Moved { from, to, replicas });
    }
    pairs.sort_by_cached_key(|pair| {
        (Reverse(pair.replicas), natural_key(pair.from), natural_key(pair.to))
    });
    pairs
}

fn moves_table(moves: &Moves<'_>) -> Table {
    let from_title = format!("from {}", moves.level);
    let rows = moves
        .pairs
        .iter()
        .map(|pair| [Cell::new(pair.from), Cell::new(pair.to), Cell::new(pair.replicas)]);
    Table::new([from_title.as_str(), "to", ">replicas"]).rows(rows)
}

fn moves_section(moves: &Moves<'_>) -> Section {
    let explanation = "A ribbon shows the replicas that move from the domain on the left to the \
                       one on the right. Grey ones stay in their domain, on another service.";
    Section { is_narrow: true, ..Section::new("Moves", explanation) }
        .figure(None, &Flow::new(&moves.pairs))
        .table("Replicas that move", moves_table(moves))
}

fn waves_section(plan: &Plan) -> Section {
    let explanation =
        "The changes of a wave can run at the same time. The next wave starts after them.";
    let rows =
        plan.waves().enumerate().map(|(index, wave)| [Cell::new(index + 1), Cell::new(wave.len())]);
    Section { is_narrow: true, ..Section::new("Waves", explanation) }
        .figure(None, &Waves::new(plan))
        .table("Changes of each wave", Table::new([">wave", ">changes"]).rows(rows))
}

/// The numbers of a kind of breach before and after a plan, and a few examples from `source`.
fn breach_text(checks: Checks<'_>, kind: BreachKind, source: &CheckReport) -> String {
    let name = checks.kind_name(kind);
    let mut text = match checks.before {
        Some(before) if before.count(kind) > 0 => {
            let count_before = counted(before, kind);
            let count_after = grouped(checks.state.count(kind));
            format!("{STRONG}{name}{STRONG:#}: {count_before} before, {count_after} after\n")
        }
        _ => format!("{BAD}{name}{BAD:#}: {}\n", counted(checks.state, kind)),
    };

    let examples = source.examples(kind);
    text.extend(examples.iter().map(|example| format!("  {}\n", checks.example(example))));
    let omitted = source.count(kind).saturating_sub(examples.len() as u64);
    text + &if_any(omitted, |count| format!("  and {} more\n", grouped(count)))
}

/// A row for each kind of breach. `None` if there is no breach.
fn breach_section(checks: Checks<'_>) -> Option<Section> {
    let Checks { before, state, .. } = checks;
    let rows = checks.breaches().map(|(kind, source)| {
        // Only the first number of a row has its noun.
        let count =
            if before.is_some() { grouped(state.count(kind)) } else { counted(state, kind) };
        [
            Cell::new(checks.kind_name(kind).replace('_', " ")),
            Cell::optional(before.map(|before| counted(before, kind))),
            Cell::new(count),
            Cell::optional(source.examples(kind).first().map(|first| checks.example(first))),
        ]
    });
    let count_title = if before.is_some() { "after" } else { "now" };
    let table = Table::new(["problem", "before", count_title, "example"]).rows(rows);
    table.has_rows().then(|| Section::new("Problems", "").table("By kind", table))
}

/// The tables of loads: one for each level that is worth it, and one for the services.
fn loads_section(checks: Checks<'_>, effects: &[LossEffects]) -> Section {
    let explanation =
        "Loads are numbers of replicas. Bases at risk stop if the domain or service fails.";
    let mut section = Section::new("Loads", explanation);
    for level in distinct_levels(checks.state) {
        let domains = Loads::for_domains(checks, level);
        section = section.table(format!("{level}s"), table_with_risks(&domains, level, effects));
    }
    let services = Loads::for_services(checks);
    section.table("services", table_with_risks(&services, Level::Volume, effects))
}

/// The table of some loads. The first and the last of `effects` each add a column of bases at risk.
fn table_with_risks(loads: &Loads<'_>, level: Level, effects: &[LossEffects]) -> Table {
    let mut table = loads.table();
    let mut push_risks = |title: &str, effects: &LossEffects| {
        let stopped = loads.places().map(|place| effects.get(level, &place).without_quorum);
        table.push_column(title, stopped.map(Cell::new));
    };
    match effects {
        [] => {}
        [current] => push_risks(">at risk", current),
        [before, .., after] => {
            push_risks(">at risk before", before);
            push_risks(">at risk after", after);
        }
    }
    table
}
