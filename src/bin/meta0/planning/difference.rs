//! The report of a change from one mapping to another: the loads of each service before and after.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use meta0::{Digits, Plan, PrefixMapping, Topology};
use serde::Serialize;

use crate::args::ReportArgs;
use crate::cluster::topology::find_service;
use crate::failure::Failure;
use crate::planning::files::{NO_FILE_WRITTEN, PlanFiles};
use crate::report::{Cell, Copies, PlanCounts, Report, Section, Table, Verdict, WIDE};
use crate::system::terminal::STRONG;
use crate::text::note::Note;
use crate::text::words::{if_any, plural};

/// Without --all, a table with more than [`WIDE`] rows is cut to this many.
const MOST_CHANGED: usize = 10;

/// Two mappings, and the plan from one to the other.
#[derive(Debug)]
pub(crate) struct Difference<'a> {
    pub(crate) old: &'a PrefixMapping,
    pub(crate) new: &'a PrefixMapping,
    /// The services, if they are given.
    pub(crate) cluster: Option<&'a Topology>,
    pub(crate) plan: &'a Plan,
    /// What looks like a mistake in the input.
    pub(crate) warnings: &'a [Note],
    pub(crate) list_notes: &'a [Note],
}

/// The loads of a service, and the replicas that it gains and loses.
#[derive(Debug, Clone, Copy, Default, Serialize)]
struct Row<'a> {
    addr: &'a str,
    before: usize,
    after: usize,
    #[serde(skip)]
    gains: usize,
    #[serde(skip)]
    loses: usize,
    /// `down` or `unknown`: nothing can be copied from the service.
    #[serde(skip)]
    note: Option<&'static str>,
}

/// The keys of the report for `--format json`.
#[derive(Serialize)]
struct Json<'a> {
    digits: Digits,
    bases: usize,
    services: Vec<Row<'a>>,
    #[serde(flatten)]
    plan: PlanCounts,
    #[serde(flatten)]
    copies: Option<Copies>,
}

impl Difference<'_> {
    /// Writes the files of the plan, and prints the report. `up` has the services that are up, for
    /// the steps of the plan.
    pub(crate) fn deliver(
        &self,
        files: PlanFiles<'_>,
        up: &Topology,
        args: ReportArgs,
    ) -> Result<Verdict, Failure> {
        let staged = files.stage(self.plan, (self.old, up), self.new)?;
        let services = self.rows();
        let copies = self.cluster.and_then(|cluster| Copies::new(self.plan, (self.old, cluster)));

        let summary = if self.plan.is_empty() {
            "the mappings are equal".into()
        } else {
            self.plan.to_string()
        };
        let head = format!("{STRONG}{summary}{STRONG:#}\n");
        let mut report = Report::new("diff", Verdict::DONE, head).warnings(self.warnings);
        report.notes.extend_from_slice(self.list_notes);
        if let Some(copies) = copies.filter(Copies::are_any) {
            report.outcome.push(copies.to_string());
        }
        report.outcome.push(staged.describe(NO_FILE_WRITTEN));
        if !self.plan.is_empty() {
            report.sections.push(Section::plain(changes_table(&services, args.all)));
        }

        let digits = self.plan.digits();
        let plan = PlanCounts::new(self.plan);
        let json = Json { digits, bases: digits.count(), services, plan, copies };
        report.print_and_commit(&json, args.format, staged)
    }

    /// All services that have a base in either mapping, in ascending order.
    fn rows(&self) -> Vec<Row<'_>> {
        let mut rows: BTreeMap<&str, Row<'_>> = BTreeMap::new();
        for (name, load) in self.old.count_bases_by_service() {
            rows.entry(name).or_default().before = load;
        }
        for (name, load) in self.new.count_bases_by_service() {
            rows.entry(name).or_default().after = load;
        }
        for change in self.plan.changes() {
            if let Some(name) = change.from {
                rows.entry(name).or_default().loses += 1;
            }
            if let Some(name) = change.to {
                rows.entry(name).or_default().gains += 1;
            }
        }
        rows.retain(|_, row| row.before + row.after > 0);
        rows.into_iter().map(|(addr, row)| Row { addr, note: self.note(addr), ..row }).collect()
    }

    fn note(&self, name: &str) -> Option<&'static str> {
        match find_service(self.cluster?, name) {
            None => Some("unknown"),
            Some(service) if !service.is_up() => Some("down"),
            Some(_) => None,
        }
    }
}

/// The table of the services whose bases change.
fn changes_table(rows: &[Row<'_>], shows_all: bool) -> String {
    let mut shown: Vec<_> = rows.iter().filter(|row| row.gains + row.loses > 0).collect();
    let changed_count = shown.len();
    if changed_count > WIDE && !shows_all {
        shown.sort_by_key(|row| Reverse(row.gains + row.loses));
        shown.truncate(MOST_CHANGED);
    }

    let cells = shown.iter().map(|row| {
        [
            Cell::new(row.addr),
            Cell::new(row.before),
            Cell::new(row.after),
            Cell::new(row.gains),
            Cell::new(row.loses),
            Cell::optional(row.note).bad(),
        ]
    });
    let table = Table::new(["service", ">before", ">after", ">added", ">removed", ""]).rows(cells);
    let footer = if_any(changed_count - shown.len(), |hidden| {
        format!("and {} (--all shows them)\n", plural(hidden, "more service"))
    });
    format!("{table}{footer}")
}
