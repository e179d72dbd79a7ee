//! `meta0 plan show`: the goal, the changes and the claims of a plan.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Display;

use clap::{Args, ValueHint};
use meta0::proof::Goal;
use meta0::{Base, Change, Plan};
use serde::Serialize;

use crate::args::{FormatArgs, Hidden, RuleArgs, ServicesArgs};
use crate::failure::Failure;
use crate::input::Input;
use crate::report::{Cell, Report, Table, Verdict, WIDE, minimum};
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
    _rules: Hidden<RuleArgs>,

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
    let (services, changes) = (transfers(&plan), args.all.then(|| changes(&plan)));
    let mut text = text(&plan, if args.all { usize::MAX } else { SHOWN });
    if !plan.is_empty() {
        text += &service_table(&services, if args.all { usize::MAX } else { WIDE });
        text += &changes.as_deref().map(change_table).unwrap_or_default();
    }
    let json = Json { plan: plan.summary(), services: &services, changes: changes.as_deref() };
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
        services.into_iter().map(|(addr, it)| Transfers { addr, ..it }).collect();
    services.sort_by_cached_key(|service| natural_key(service.addr));
    services
}

fn changes(plan: &Plan) -> Vec<WaveChange<'_>> {
    let waves = plan.waves().zip(1..);
    waves
        .flat_map(|(it, wave)| it.changes().map(move |change| WaveChange { wave, change }))
        .collect()
}

/// A table of up to `most` services. If there are more, it has those with the most changes.
fn service_table(services: &[Transfers<'_>], most: usize) -> String {
    let mut shown: Vec<_> = services.iter().collect();
    if shown.len() > most {
        shown.sort_by_key(|service| Reverse(service.gives + service.gets));
        shown.truncate(most);
    }
    let rows = shown.iter().map(|it| [Cell::new(it.addr), Cell::new(it.gives), Cell::new(it.gets)]);
    let table = Table::new(["service", ">gives", ">gets"]).rows(rows);
    let more = services.len() - shown.len();
    let more = if_any(more, |more| format!("and {}{MORE}\n", plural(more, "more service")));
    format!("\n{table}{more}")
}

fn change_table(changes: &[WaveChange<'_>]) -> String {
    let rows = changes.iter().map(|WaveChange { wave, change }| {
        let [from, to] = [change.from, change.to].map(|name| Cell::new(name.unwrap_or("-")));
        [Cell::new(wave), Cell::new(change.base.first_prefix()), from, to]
    });
    format!("\n{}", Table::new([">wave", "base", "from", "to"]).rows(rows))
}

fn text(plan: &Plan, most: usize) -> String {
    let claim = match minimum(plan) {
        Some(minimum) => format!("claim: {minimum}"),
        None => "no claim about the minimum number of moves".to_owned(),
    };
    let mut lines = vec![
        ("namespace", names(plan.namespace(), most)),
        ("from", format!("mapping {:016x}", plan.digest())),
        ("to", format!("mapping {:016x}", plan.digest_afterwards())),
        ("digits", plan.digits().to_string()),
    ];
    // Only the summary says what made a plan without a goal, and names a custom strategy.
    let summary = serde_json::to_value(plan.summary()).unwrap_or_default();
    let word = |key: &str| summary[key].as_str().unwrap_or_default();
    match plan.goal() {
        Some(goal) => lines.extend(goal_lines(goal, most)),
        None => lines.push(("made by", origin(word("command")).to_owned())),
    }
    lines.push(("strategy", word("strategy").to_owned()));
    lines.extend(by_number("at most", plan.at_most(), most));
    lines.extend(by_number("max load", plan.max_loads(), most));
    lines.extend(by_number("weight", plan.weights(), most));
    lines.extend(change_lines(plan, most));
    let lines = lines.into_iter().map(|(name, value)| (name.to_owned(), value));
    let waves = plan.waves().enumerate().take(most);
    let waves =
        waves.map(|(place, wave)| (format!("wave {}", place + 1), plural(wave.len(), "change")));
    let more = plan.waves().len().saturating_sub(most);
    let more = ("…".to_owned(), if_any(more, |more| plural(more, "more wave") + MORE));
    let lines = lines.chain(waves).chain([more]).filter(|(_, value)| !value.is_empty());
    let lines = lines.map(|(name, value)| format!("{name:<10} {value}\n"));
    format!("{plan}\n{claim}\n\n{}", lines.collect::<String>())
}

/// The names and values of a goal. A value can be empty.
fn goal_lines(goal: &Goal, most: usize) -> Vec<(&'static str, String)> {
    let moves =
        |limit: Option<usize>, of| limit.map(|it| plural(it, "move") + of).unwrap_or_default();
    let bases = |bases: &[Base]| names(bases.iter().map(|base| base.first_prefix()), most);
    let (name, options) = match goal {
        Goal::Rebalance(options) => {
            let options = vec![
                ("drained", names(options.get_drain(), most)),
                ("held", names(options.get_hold(), most)),
                ("held bases", bases(options.get_hold_bases())),
                ("at most", moves(options.get_max_moves(), "")),
                ("at most", moves(options.get_max_moves_per_base(), " of each base")),
            ];
            ("rebalance", options)
        }
        Goal::Decommission { services, options } => {
            let options = vec![
                ("leaving", names(services, most)),
                ("drained", names(options.get_drain(), most)),
                ("held", names(options.get_hold(), most)),
                ("bases", bases(options.get_bases().unwrap_or_default())),
            ];
            ("decommission", options)
        }
        _ => ("decommission", Vec::new()),
    };
    let rules = [
        ("goal", name.to_owned()),
        ("rules", goal.rules().to_string()),
        ("tolerance", goal.tolerance().to_string()),
    ];
    rules.into_iter().chain(options).collect()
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

/// A line for each number of a setting, with the services or domains that have it.
fn by_number<'a, T: Ord + Display>(
    title: &'static str,
    numbers: impl Iterator<Item = (&'a str, T)>,
    most: usize,
) -> Vec<(&'static str, String)> {
    let mut named = BTreeMap::<_, Vec<_>>::new();
    for (name, number) in numbers {
        named.entry(number).or_default().push(name);
    }
    let more = if_any(named.len().saturating_sub(most), |more| plural(more, "more number") + MORE);
    let text = |(number, all)| format!("{number} for {}", names(all, most));
    named.into_iter().take(most).map(text).chain([more]).map(|text| (title, text)).collect()
}

/// The lines about replaced IDs, copies and dead bases. A value can be empty.
fn change_lines(plan: &Plan, most: usize) -> [(&'static str, String); 3] {
    let renamed = plan.replaced_names().map(|(name, address)| format!("{name} is {address}"));
    let copies = if plan.has_copies() { "" } else { "none: services only get new addresses" };
    let empty = plan.starting_empty();
    let empty = if_any(empty.len(), |count| {
        let bases = names(empty.map(Base::first_prefix), most);
        format!(
            "{} empty, without the old data: {bases}",
            agree(count, "base starts", "bases start")
        )
    });
    [("IDs", names(renamed, most)), ("copies", copies.to_owned()), ("dead", empty)]
}

/// Up to `most` names of a list.
fn names(
    names: impl IntoIterator<Item: Display, IntoIter: ExactSizeIterator>,
    most: usize,
) -> String {
    let names = names.into_iter();
    let more = if names.len() > most { MORE } else { "" };
    first_n(most, names) + more
}
