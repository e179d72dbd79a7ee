//! `meta0 rebalance`: the fewest moves that make a mapping valid and balanced.

use clap::Args;
use meta0::{Curve, CurvePoint, RebalanceOptions};
use serde::Serialize;

use crate::args::{InputArgs, PlanArgs, at_least, order};
use crate::failure::Failure;
use crate::page::{Chart, Figure, Page, Rows, Section};
use crate::planning::PlanContext;
use crate::report::{Answer, Cell, Table, Verdict};
use crate::terminal::STRONG;
use crate::words::{agree, plural};

const HELP: &str = "\
Examples: first look at the result of draining a host, then write the plan:
  meta0 rebalance --services services.json --mapping mapping.json --min-dist 2 \\
    --drain par1.r01.h01
  meta0 rebalance --services services.json --mapping mapping.json --min-dist 2 \\
    --drain par1.r01.h01 --plan plan.json --namespace OPENIO

Next: carry out the plan. Name every proxy of the namespace:
  meta0 plan run plan.json --proxy http://10.0.0.1:6006 --proxy http://10.0.0.2:6006

Example: show the plan to others as a web page:
  meta0 rebalance --services services.json --mapping mapping.json --min-dist 2 \\
    --drain par1.r01.h01 --html plan.html

`meta0 decommission` moves only the replicas of the drained services. It needs fewer moves, but
leaves other problems as they are.

If the rules can't be satisfied, the exit status is 1 and no file is written.";

/// Repair and balance a mapping with the fewest moves.
///
/// The plan makes every base valid and puts every load in its band. The report says whether a plan
/// with fewer moves exists. Without --plan and --output, no file is written.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "INPUT drain max-moves plan html")))]
pub(crate) struct RebalanceArgs {
    #[command(flatten)]
    input: InputArgs,

    /// Maximum number of moves. The plan first restores quorums, then repairs bases, then balances
    /// loads
    #[arg(long, value_name = "N", help_heading = "Limits")]
    #[arg(value_parser = at_least(0), allow_negative_numbers = true)]
    max_moves: Option<usize>,

    /// Maximum number of moves of each base
    #[arg(long, value_name = "N", help_heading = "Limits")]
    #[arg(value_parser = at_least(0), allow_negative_numbers = true)]
    max_moves_per_base: Option<usize>,

    /// Show the best result for each number of moves. No plan is written
    #[arg(long, help_heading = "Output")]
    #[arg(conflicts_with_all = ["max_moves", "max_moves_per_base", "max_per_service"])]
    #[arg(conflicts_with_all = ["max_per_wave", "output", "plan", "strict", "all", "svg"])]
    curve: bool,

    #[command(flatten)]
    plan: PlanArgs,
}

pub(crate) fn run(mut args: RebalanceArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    let mut start = PlanContext::new(&args.input, &args.plan, &[])?;
    let (most, per_base) = (args.max_moves.into_iter(), args.max_moves_per_base.into_iter());
    start.options = most.fold(start.options, RebalanceOptions::max_moves);
    start.options = per_base.fold(start.options, RebalanceOptions::max_moves_per_base);
    let (topology, mapping) = (&start.cluster.topology, &start.mapping);
    if args.curve {
        let curve = mapping.rebalance_curve(topology, &start.options);
        let curve = curve.map_err(|error| start.refused(error.into()))?;
        return report_curve(&curve, start.is_restricted(), &args.plan);
    }
    start.plan("rebalance", |options| Ok(mapping.rebalance(topology, &options)?))
}

fn report_curve(curve: &Curve, is_held: bool, args: &PlanArgs) -> Result<Verdict, Failure> {
    #[derive(Serialize)]
    struct Object<'a> {
        moves: usize,
        #[serde(flatten)]
        curve: &'a Curve,
    }
    let found = Object { moves: curve.moves(), curve };
    let answer = Answer::new("rebalance", Verdict::DONE, &found);
    args.page.report(
        &answer,
        args.report.format,
        || page_of(curve, is_held),
        || text(curve, is_held),
    )
}

fn text(curve: &Curve, is_held: bool) -> String {
    let head = head(curve, is_held);
    if curve.moves() == 0 {
        return head + "\n";
    }
    let claim = claim(is_held);
    format!(
        "{STRONG}{head}{STRONG:#}\n{claim}\n\n{curve}\n\
         misplaced  replicas that have to move until every load is in its band\n"
    )
}

/// The result of all moves.
fn head(curve: &Curve, is_held: bool) -> String {
    let moves = plural(curve.moves(), "move");
    match curve.moves() {
        0 if is_held => "no move improves the mapping".to_owned(),
        0 => "no move is needed".to_owned(),
        _ if is_held => format!("{moves} in all"),
        _ => {
            agree(curve.moves(), "move makes", "moves make")
                + " every base valid and every load balanced"
        }
    }
}

/// How good the results are. Nothing is proven if services or bases are held.
const fn claim(is_held: bool) -> &'static str {
    if is_held {
        "not counted: problems that stay because services or bases keep their replicas"
    } else {
        "proven: no plan with as many moves leaves less"
    }
}

fn page_of(curve: &Curve, is_held: bool) -> Page {
    let mut page = Page::new("rebalance", Verdict::DONE, &head(curve, is_held));
    page.head.push(claim(is_held).to_owned());
    let mut table =
        Table::new([">moves", ">invalid bases", ">misplaced", ">moves per improvement"]);
    for point in curve.points() {
        let numbers = [point.moves(), point.to_mend(), point.misplaced(), point.price()];
        table.push(numbers.map(Cell::new).to_vec());
    }
    page.sections.push(Section {
        title: "Result for each number of moves",
        words: "Invalid bases are repaired first. Then misplaced replicas move, until every load is \
                in its band.",
        figures: vec![
            Figure::new("", &Chart::new(curve, "invalid bases", CurvePoint::to_mend)),
            Figure::new("", &Chart::new(curve, "misplaced replicas", CurvePoint::misplaced)),
        ],
        tables: vec![Rows::new("Results", &table)],
        ..Section::default()
    });
    page
}
