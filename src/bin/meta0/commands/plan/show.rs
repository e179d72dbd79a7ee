//! `meta0 plan show`: the goal, the changes and the claims of a plan.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Display;

use clap::{Args, ValueHint};
use meta0::plans::Transfer;
use meta0::proof::Goal;
use meta0::{Base, Change, Plan};
use serde::Serialize;

use crate::args::{FormatArgs, Hidden, RuleArgs, ServicesArgs};
use crate::failure::Failure;
use crate::input::Input;
use crate::report::{Cell, Report, Table, Verdict, WIDE, minimum, transfer_text};
use crate::text::words::{agree, first_n, if_any, natural_key, plural};

const HELP: &str = "\
Example:
  meta0 plan show plan.json";

/// Show the goal, the changes and the claims of a plan.
///
/// `meta0 plan verify` checks the claims.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
pub(crate) struct ShowArgs {
    /// Plan file; - is standard input
    #[arg(value_hint = ValueHint::FilePath)]
    plan: Input,

    #[command(flatten)]
    _services: Hidden<ServicesArgs>,

    #[command(flatten)]
    rules: Hidden<RuleArgs>,

    #[command(flatten)]
    report: FormatArgs,

    /// Show all services, bases and waves, and list each change
    #[arg(long, help_heading = "Output")]
    all: bool,
}

/// The number of names in a list, and of waves, that are shown without `--all`.
const SHOWN: usize = 16;

const MORE: &str = " (--all shows them)";

#[derive(Serialize)]
struct Json<'a, S> {
    plan: S,
    services: &'a [Transfers<'a>],
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer: Option<Transfer>,
    #[serde(skip_serializing_if = "Option::is_none")]
    changes: Option<&'a [WaveChange<'a>]>,
}

/// The number of replicas that a service loses and receives.
#[derive(Default, Serialize)]
struct Transfers<'a> {
    addr: &'a str,
    gives: usize,
    gets: usize,
}

#[derive(Serialize)]
struct WaveChange<'a> {
    /// Counted from 1, as by `plan run --wave`.
    wave: usize,
    #[serde(flatten)]
    change: Change<'a>,
}

pub(super) fn run(args: &ShowArgs) -> Result<Verdict, Failure> {
    let plan = args.plan.read_plan()?;
    let services = transfers(&plan);
    let changes = args.all.then(|| changes(&plan));

    let limit = if args.all { usize::MAX } else { SHOWN };
    let base_size =
        args.rules.0.as_ref().and_then(|rules| rules.typed.base_size).or(plan.base_size());
    let transfer = base_size.and_then(|size| plan.transfer(size, None));
    let data = base_size.zip(transfer.as_ref());
    let data = data.map_or_default(|(size, transfer)| {
        format!("{}; a base has {size}", transfer_text(transfer))
    });
    let mut text = overview(&plan, &data, limit);
    if !plan.is_empty() {
        let max_services = if args.all { usize::MAX } else { WIDE };
        text += &service_table(&services, max_services);
        if let Some(changes) = &changes {
            text += &change_table(changes);
        }
    }

    let json =
        Json { plan: plan.summary(), services: &services, transfer, changes: changes.as_deref() };
    Report::new("plan show", Verdict::DONE, text).print(&json, args.report.format, false)
}

/// The services that the plan changes, in ascending order.
fn transfers(plan: &Plan) -> Vec<Transfers<'_>> {
    let mut services = BTreeMap::<_, Transfers<'_>>::new();
    for Change { from, to, .. } in plan.changes() {
        if let Some(name) = from {
            services.entry(name).or_default().gives += 1;
        }
        if let Some(name) = to {
            services.entry(name).or_default().gets += 1;
        }
    }
    let mut services: Vec<_> =
        services.into_iter().map(|(addr, counts)| Transfers { addr, ..counts }).collect();
    services.sort_by_cached_key(|service| natural_key(service.addr));
    services
}

fn changes(plan: &Plan) -> Vec<WaveChange<'_>> {
    let mut changes = Vec::new();
    for (place, wave) in plan.waves().enumerate() {
        changes.extend(wave.changes().map(|change| WaveChange { wave: place + 1, change }));
    }
    changes
}

/// A table of up to `limit` services. If there are more, it has those with the most changes.
fn service_table(services: &[Transfers<'_>], limit: usize) -> String {
    let mut shown: Vec<_> = services.iter().collect();
    if shown.len() > limit {
        shown.sort_by_key(|service| Reverse(service.gives + service.gets));
        shown.truncate(limit);
    }
    let rows = shown.iter().map(|service| {
        [Cell::new(service.addr), Cell::new(service.gives), Cell::new(service.gets)]
    });
    let table = Table::new(["service", ">gives", ">gets"]).rows(rows);
    let hidden = services.len() - shown.len();
    let more = if_any(hidden, |count| format!("and {}{MORE}\n", plural(count, "more service")));
    format!("\n{table}{more}")
}

fn change_table(changes: &[WaveChange<'_>]) -> String {
    let rows = changes.iter().map(|WaveChange { wave, change }| {
        let from = Cell::new(change.from.unwrap_or("-"));
        let to = Cell::new(change.to.unwrap_or("-"));
        [Cell::new(wave), Cell::new(change.base.first_prefix()), from, to]
    });
    format!("\n{}", Table::new([">wave", "base", "from", "to"]).rows(rows))
}

/// The lines that describe a plan. Each has a title and a value.
struct Overview {
    lines: Vec<String>,
    /// The maximum length of each list.
    limit: usize,
}

/// The size and the claim of a plan, and then its settings and its waves. `data` is the line about its bytes.
fn overview(plan: &Plan, data: &str, limit: usize) -> String {
    let claim = match minimum(plan) {
        Some(minimum) => format!("claim: {minimum}"),
        None => "no claim about the minimum number of moves".to_owned(),
    };

    let mut overview = Overview { lines: Vec::new(), limit };
    overview.add_names("namespace", plan.namespace());
    overview.add("from", &format!("mapping {:016x}", plan.digest()));
    overview.add("to", &format!("mapping {:016x}", plan.digest_afterwards()));
    overview.add("digits", &plan.digits().to_string());

    // Only the summary says what made a plan without a goal, and names a custom strategy.
    let summary = serde_json::to_value(plan.summary()).unwrap_or_default();
    match plan.goal() {
        Some(goal) => overview.add_goal(goal),
        None => overview.add("made by", origin(summary["command"].as_str().unwrap_or_default())),
    }
    overview.add("strategy", summary["strategy"].as_str().unwrap_or_default());

    overview.add_by_number("at most", plan.at_most());
    overview.add_by_number("max load", plan.max_loads());
    overview.add_by_number("weight", plan.weights());
    if plan.weights().len() > 0 {
        overview.add("", "as whole numbers with the proportions of the given weights");
    }
    overview.add_special_changes(plan);
    overview.add("moves", data);
    overview.add_waves(plan);
    format!("{plan}\n{claim}\n\n{}", overview.lines.concat())
}

impl Overview {
    /// Adds a line, unless its value is empty.
    fn add(&mut self, title: &str, value: &str) {
        if !value.is_empty() {
            self.lines.push(format!("{title:<10} {value}\n"));
        }
    }

    fn add_names(
        &mut self,
        title: &str,
        list: impl IntoIterator<Item: Display, IntoIter: ExactSizeIterator>,
    ) {
        self.add(title, &names(list, self.limit));
    }

    fn add_bases(&mut self, title: &str, bases: &[Base]) {
        self.add_names(title, bases.iter().map(|base| base.first_prefix()));
    }

    fn add_goal(&mut self, goal: &Goal) {
        let name = if matches!(goal, Goal::Rebalance(_)) { "rebalance" } else { "decommission" };
        self.add("goal", name);
        self.add("rules", &goal.rules().to_string());
        self.add("tolerance", &goal.tolerance().to_string());
        match goal {
            Goal::Rebalance(options) => {
                self.add_names("drained", options.get_drain());
                self.add_names("held", options.get_hold());
                self.add_bases("held bases", options.get_hold_bases());
                if let Some(moves) = options.get_max_moves() {
                    self.add("at most", &plural(moves, "move"));
                }
                if let Some(moves) = options.get_max_moves_per_base() {
                    self.add("at most", &format!("{} of each base", plural(moves, "move")));
                }
            }
            Goal::Decommission { services, options } => {
                self.add_names("leaving", services);
                self.add_names("drained", options.get_drain());
                self.add_names("held", options.get_hold());
                self.add_bases("bases", options.get_bases().unwrap_or_default());
            }
            _ => {}
        }
    }

    /// Adds a line for each number of a setting, with the services or domains that have it.
    fn add_by_number<'a, T: Ord + Display>(
        &mut self,
        title: &str,
        numbers: impl Iterator<Item = (&'a str, T)>,
    ) {
        let mut names_by_number = BTreeMap::<_, Vec<_>>::new();
        for (name, number) in numbers {
            names_by_number.entry(number).or_default().push(name);
        }
        let hidden = names_by_number.len().saturating_sub(self.limit);
        for (number, list) in names_by_number.into_iter().take(self.limit) {
            self.add(title, &format!("{number} for {}", names(list, self.limit)));
        }
        if hidden > 0 {
            self.add(title, &format!("{}{MORE}", plural(hidden, "more number")));
        }
    }

    /// Adds the lines about replaced IDs, changes without a copy, and dead bases.
    fn add_special_changes(&mut self, plan: &Plan) {
        let replaced = plan.replaced_names().map(|(name, address)| format!("{name} is {address}"));
        self.add_names("IDs", replaced);
        if !plan.has_copies() {
            self.add("copies", "none: services only get new addresses");
        }
        let dead = plan.starting_empty();
        if dead.len() > 0 {
            let start = agree(dead.len(), "base starts", "bases start");
            let bases = names(dead.map(Base::first_prefix), self.limit);
            self.add("dead", &format!("{start} empty, without the old data: {bases}"));
        }
    }

    fn add_waves(&mut self, plan: &Plan) {
        for (place, wave) in plan.waves().enumerate().take(self.limit) {
            self.add(&format!("wave {}", place + 1), &plural(wave.len(), "change"));
        }
        let hidden = plan.waves().len().saturating_sub(self.limit);
        if hidden > 0 {
            self.add("…", &format!("{}{MORE}", plural(hidden, "more wave")));
        }
    }
}

/// What made a plan without a goal, by the `command` of its file.
fn origin(command: &str) -> &str {
    match command {
        "diff" => "comparing two mappings",
        "undo" => "undoing another plan",
        "part" => "taking a part of another plan",
        other => other,
    }
}

/// Up to `limit` names of a list.
fn names(
    list: impl IntoIterator<Item: Display, IntoIter: ExactSizeIterator>,
    limit: usize,
) -> String {
    let list = list.into_iter();
    let more = if list.len() > limit { MORE } else { "" };
    first_n(limit, list) + more
}
