//! The page of a [`Report`].

use meta0::{CheckReport, Level, Plan, PrefixMapping};

use crate::input::Placement;
use crate::page::charts::{Flow, Waves};
use crate::page::cluster::LossEffects;
use crate::page::{Figure, Page, Rows, Section, State};
use crate::report::{Cell, Checks, Loads, Report, Table, counted, distinct_levels, moves};
use crate::words::grouped;

impl Page {
    /// The page of a report on a mapping. After a plan, `old` is the mapping before it.
    pub(crate) fn of_report(
        report: &Report<'_>,
        old: Option<&PrefixMapping>,
        mapping: &PrefixMapping,
    ) -> Self {
        let page = Self::new(report.command, report.verdict, &report.head().join("\n"));
        let mut page = page.warnings(report.warnings);
        page.add_facts(report.facts());
        let Checks { topology, before, state } = report.checks;
        let caption = match report.command {
            "check" => "now",
            "bootstrap" => "as planned",
            _ => "after",
        };
        let before = before.zip(old).map(|(state, mapping)| ("before", state, mapping));
        let (mut harms, mut drawn) = (Vec::new(), Vec::new());
        for (caption, state, mapping) in before.into_iter().chain([(caption, state, mapping)]) {
            let harm = LossEffects::new((mapping, topology));
            drawn.push(State::new(caption, state, &harm));
            harms.push((if report.plan.is_some() { caption } else { "" }, harm));
        }
        page.add_states(drawn);
        page.add_sections(report, &harms);
        page
    }

    /// Adds the picture and the loads of a cluster at one time.
    pub(crate) fn add_cluster(
        &mut self,
        caption: &'static str,
        state: &CheckReport,
        placement: Placement<'_>,
    ) {
        let harms = LossEffects::new(placement);
        self.add_states(vec![State::new(caption, state, &harms)]);
        let checks = Checks { topology: placement.1, before: None, state };
        self.sections.push(loads(checks, &[("", harms)]));
    }

    /// Adds the moves, the problems and the loads.
    pub(crate) fn add_sections(&mut self, report: &Report<'_>, harms: &[(&str, LossEffects)]) {
        if let Some(plan) = report.plan.filter(|plan| !plan.is_empty()) {
            self.sections.extend([moved(report, plan), waves(plan)]);
        }
        self.sections.extend(breaches(report));
        self.sections.push(loads(report.checks, harms));
    }
}

fn moved(report: &Report<'_>, plan: &Plan) -> Section {
    let level = report.levels().next().unwrap_or(Level::Volume);
    let pairs = moves::pairs(plan, report.checks.topology, level);
    Section {
        title: "Moves",
        words: "A ribbon shows the replicas that move from the domain on the left to the one on the \
                right. Grey ones stay in their domain, on another service.",
        figures: vec![Figure::new("", &Flow::new(&pairs))],
        tables: vec![Rows::new("Replicas that move", &moves::table(&pairs, level))],
        is_narrow: true,
        ..Section::default()
    }
}

fn waves(plan: &Plan) -> Section {
    let mut table = Table::new([">wave", ">changes"]);
    for (place, wave) in plan.waves().enumerate() {
        table.push([place + 1, wave.len()].map(Cell::new).to_vec());
    }
    Section {
        title: "Waves",
        words: "The changes of a wave can run at the same time. The next wave starts after them.",
        figures: vec![Figure::new("", &Waves::new(plan))],
        tables: vec![Rows::new("Changes of each wave", &table)],
        is_narrow: true,
        ..Section::default()
    }
}

/// The problems by kind. `None` if there is none.
fn breaches(report: &Report<'_>) -> Option<Section> {
    let Checks { before, state, .. } = report.checks;
    let now = if before.is_some() { "after" } else { "now" };
    let mut table = Table::new(["problem", "before", now, "example"]);
    for (kind, source) in report.checks.breaches() {
        let was = Cell::optional(before.map(|before| counted(before, kind)));
        let example = Cell::optional(source.examples(kind).first());
        let now = match before {
            Some(_) => grouped(state.count(kind)),
            None => counted(state, kind),
        };
        table.push(vec![Cell::new(kind.name().replace('_', " ")), was, Cell::new(now), example]);
    }
    report.checks.breaches().next().map(|_| Section {
        title: "Problems",
        tables: vec![Rows::new("By kind", &table)],
        ..Section::default()
    })
}

/// The tables of loads. Each of `harms` adds a column with the bases at risk, whose title has its
/// name.
pub(crate) fn loads(checks: Checks<'_>, harms: &[(&str, LossEffects)]) -> Section {
    let levels = distinct_levels(checks.state);
    let levels =
        levels.map(|level| (format!("{level}s"), level, Loads::for_domains(checks, level)));
    let services = ("services".to_owned(), Level::Volume, Loads::for_services(checks));
    let tables = levels.chain([services]).map(|(caption, level, loads)| {
        let mut table = loads.table();
        for (when, harms) in harms {
            let stopped = loads.places().map(|place| harms.get(level, &place).without_quorum);
            let title = format!(">at risk {when}");
            table.push_column(title.trim_end(), stopped.map(Cell::new));
        }
        Rows::new(caption, &table)
    });
    Section {
        title: "Loads",
        words: "Loads are numbers of replicas. Bases at risk stop if the domain or service fails.",
        tables: tables.collect(),
        ..Section::default()
    }
}
