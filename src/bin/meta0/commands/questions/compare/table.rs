//! The table of `meta0 compare`: a column for the current mapping, and for each plan.

use meta0::questions::{Comparison, Harm, Outlook};
use meta0::reports::Band;
use meta0::{CheckReport, Level, Plan, PrefixMapping, Topology};
use serde::Serialize;

use crate::cluster::topology::named_levels;
use crate::input::Placement;
use crate::report::{Cell, Section, Table, worst_harm};

/// The number of bases that the worst loss of one domain destroys, in the mapping of each column.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Destroyed {
    pub(super) level: Level,
    pub(super) now: u32,
    from: Option<u32>,
    pub(super) to: u32,
    anew: Option<u32>,
}

impl Destroyed {
    /// The losses of each level that destroy bases in some column, the coarsest first.
    pub(super) fn all(comparison: &Comparison, (mapping, cluster): Placement<'_>) -> Vec<Self> {
        let after = |outlook: &Outlook| mapping.apply(&outlook.plan).ok();
        let from = comparison.from.as_ref().and_then(after);
        let anew = comparison.anew.as_ref().and_then(after);
        let Some(to) = after(&comparison.to) else { return Vec::new() };

        let mut losses = Vec::new();
        for level in named_levels(cluster).filter(|&level| cluster.domains(level).len() > 1) {
            let destroyed =
                |mapping: &PrefixMapping| worst_harm((mapping, cluster), level, Harm::Dead);
            let loss = Self {
                level,
                now: destroyed(mapping),
                from: from.as_ref().map(destroyed),
                to: destroyed(&to),
                anew: anew.as_ref().map(destroyed),
            };
            // The parts of a harmless domain are harmless too.
            if loss.columns().into_iter().flatten().all(|bases| bases == 0) {
                break;
            }
            losses.push(loss);
        }
        losses
    }

    const fn columns(self) -> [Option<u32>; 4] {
        [Some(self.now), self.from, Some(self.to), self.anew]
    }
}

/// The table of the results, and its legend.
pub(super) fn sections(
    comparison: &Comparison,
    destroyed: &[Destroyed],
    cluster: &Topology,
) -> [Section; 2] {
    let explanation = "0..1 means that the rules guarantee 0, and this mapping survives 1. A new \
                       mapping is a bootstrap with the new rules, which ignores the current \
                       mapping.";
    let checks = [&comparison.now, &comparison.to.report];
    let has_stopped = checks.iter().any(|check| check.tolerated(Level::Volume).is_none());
    let none = if has_stopped { "none         some bases have no quorum\n" } else { "" };
    let table = table(comparison, destroyed, cluster);
    let is_lucky = |check: &CheckReport| {
        named_levels(cluster)
            .any(|level| check.tolerated(level) > Some(check.rules().tolerated(level).into()))
    };
    let others =
        [&comparison.from, &comparison.anew].into_iter().flatten().map(|outlook| &outlook.report);
    let range = if checks.into_iter().chain(others).any(is_lucky) {
        "0..1         the rules guarantee 0; this mapping survives 1\n"
    } else {
        ""
    };
    let legend = format!(
        "{range}{none}new mapping  a bootstrap with the new rules, which ignores the current mapping\n"
    );
    let results = Section::new("Costs and benefits", explanation).table("Results", table);
    [results, Section::plain(legend)]
}

/// A mapping of the table.
#[derive(Clone, Copy)]
struct Column<'a> {
    /// The plan that leads to the mapping. The current mapping has none.
    plan: Option<&'a Plan>,
    report: &'a CheckReport,
}

impl<'a> Column<'a> {
    const fn of(outlook: &'a Outlook) -> Self {
        Self { plan: Some(&outlook.plan), report: &outlook.report }
    }
}

/// A column for each mapping, and a row for each value.
fn table(comparison: &Comparison, destroyed: &[Destroyed], cluster: &Topology) -> Table {
    let columns = [
        Some(Column { plan: None, report: &comparison.now }),
        comparison.from.as_ref().map(Column::of),
        Some(Column::of(&comparison.to)),
        comparison.anew.as_ref().map(Column::of),
    ];

    let mut rows = Vec::new();
    rows.extend(row("moves", &columns, |column| Some(column.plan?.moves())));
    rows.extend(row("removals", &columns, |column| {
        column.plan.map(Plan::removals).filter(|&count| count > 0)
    }));
    rows.extend(row("problems", &columns, |column| Some(column.report.breaches())));
    for level in named_levels(cluster) {
        rows.extend(row(&format!("{level}s that can fail"), &columns, |column| {
            Some(tolerated(column.report.rules().tolerated(level), column.report, level))
        }));
    }
    for loss in destroyed {
        let title = Cell::new(format!("bases lost with one {}", loss.level));
        rows.push([title].into_iter().chain(loss.columns().map(Cell::optional)).collect());
    }
    rows.extend(row("bases per service", &columns, |column| Some(loads(column.report))));
    Table::new(["", ">now", ">old rules", ">new rules", ">new mapping"]).rows(rows)
}

/// A row with the value of each column. `None` if no column has a value.
fn row<T: ToString>(
    title: &str,
    columns: &[Option<Column<'_>>; 4],
    value: impl Fn(Column<'_>) -> Option<T>,
) -> Option<Vec<Cell>> {
    let values = columns.map(|column| value(column?));
    if values.iter().all(Option::is_none) {
        return None;
    }
    let mut cells = vec![Cell::new(title)];
    for value in &values {
        cells.push(Cell::new(value.as_ref().map_or_default(T::to_string)));
    }
    Some(cells)
}

/// The number of domains that can fail: `0..1` if the rules guarantee 0 and the mapping survives 1.
fn tolerated(guaranteed: u16, report: &CheckReport, level: Level) -> String {
    match report.tolerated(level) {
        None => "none".to_owned(),
        Some(found) if found > guaranteed.into() => format!("{guaranteed}..{found}"),
        Some(found) => found.to_string(),
    }
}

/// The smallest and the largest load of the available services.
fn loads(report: &CheckReport) -> Band {
    let available = || report.loads().iter().filter(|load| load.is_available());
    let loads = || available().map(|load| load.load);
    Band { floor: loads().min().unwrap_or(0), ceil: loads().max().unwrap_or(0) }
}
