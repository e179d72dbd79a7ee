//! `meta0 rebalance`: the fewest moves that make a mapping valid and balanced.

use clap::Args;
use meta0::proof::Goal;
use meta0::questions::Curve;
use meta0::review::{Review, Wish};
use serde::Serialize;

use crate::args::{InputArgs, PlanArgs, at_least, order};
use crate::cluster::added::added_text;
use crate::failure::Failure;
use crate::planning::PlanContext;
use crate::report::{Cell, Chart, Fact, Report, Section, Table, Verdict};
use crate::system::terminal::STRONG;
use crate::text::words::{agree, if_any, plural};

const EVERYDAY: &str = "INPUT at-most weight weight-from add down drain max-moves \
     max-per-service plan output html format";

const HELP: &str = "\
Examples: first look at the result of draining a host, then write the plan:
  meta0 rebalance --services services.json --mapping mapping.json \\
    --drain par1.r01.h01
  meta0 rebalance --services services.json --mapping mapping.json \\
    --drain par1.r01.h01 --plan plan.json --namespace OPENIO

Next: carry out the plan. Name every proxy of the namespace:
  meta0 plan run plan.json --proxy http://10.0.0.1:6006 --proxy http://10.0.0.2:6006

Example: show the plan to others as a web page:
  meta0 rebalance --services services.json --mapping mapping.json \\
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
#[command(mut_args(|option| order(option, EVERYDAY)))]
pub(crate) struct RebalanceArgs {
    #[command(flatten)]
    input: InputArgs,

    /// Maximum number of moves. The plan is the first part of the complete plan: it restores
    /// quorums, then repairs bases, then balances loads
    #[arg(long, value_name = "N", help_heading = "Limits")]
    #[arg(value_parser = at_least(0), allow_negative_numbers = true)]
    max_moves: Option<usize>,

    /// Maximum number of moves of each base
    #[arg(long, value_name = "N", help_heading = "Limits")]
    #[arg(value_parser = at_least(0), allow_negative_numbers = true)]
    max_moves_per_base: Option<usize>,

    /// Show the result of each --max-moves. No plan is written
    #[arg(long, help_heading = "Output")]
    #[arg(conflicts_with_all = ["max_moves", "max_moves_per_base", "max_per_service"])]
    #[arg(conflicts_with_all = ["max_per_wave", "output", "plan", "strict", "all", "svg"])]
    curve: bool,

    #[command(flatten)]
    plan: PlanArgs,
}

pub(crate) fn run(mut args: RebalanceArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    let mut context = PlanContext::new(&args.input, &args.plan)?;
    if let Some(max_moves) = args.max_moves {
        context.setup.options = context.setup.options.max_moves(max_moves);
    }
    if let Some(max_moves) = args.max_moves_per_base {
        context.setup.options = context.setup.options.max_moves_per_base(max_moves);
    }

    let review = context.review(&Wish::rebalance(), &[])?;
    if args.curve {
        return report_curve(&review, &context, &args.plan);
    }
    context.deliver("rebalance", review)
}

/// Reports the result for each number of moves.
fn report_curve(
    review: &Review,
    context: &PlanContext<'_>,
    args: &PlanArgs,
) -> Result<Verdict, Failure> {
    #[derive(Serialize)]
    struct Json<'a> {
        moves: usize,
        #[serde(flatten)]
        curve: &'a Curve,
    }

    let curve = context.setup.mapping.rebalance_curve(&review.topology, &review.options);
    let curve = &curve.map_err(|error| Failure::because("no plan", &error))?;
    let moves = curve.moves();
    let is_held = review.plan.goal().is_some_and(Goal::may_miss_bands);

    let result = match moves {
        0 if is_held => "no move improves the mapping".to_owned(),
        0 => "no move is needed".to_owned(),
        _ if is_held => format!("{} in all", plural(moves, "move")),
        _ => agree(moves, "move makes", "moves make") + " every base valid and every load balanced",
    };
    let claim = if is_held {
        "some problems may stay because services or bases keep their replicas"
    } else {
        "--max-moves N makes the first N of these moves"
    };
    let full_head = format!("{STRONG}{result}{STRONG:#}\n{claim}\n");
    let head = if moves == 0 { result + "\n" } else { full_head.clone() };

    let mut report = Report::new("rebalance", Verdict::PLANNED, head)
        .warnings(context.cluster.obsolete.as_slice())
        .warnings(&context.warnings)
        .notes(context.cluster.notes.clone());
    report.facts = Fact::list("added", added_text(&context.setup.topology, None));
    report.page_head = Some(full_head);
    report.sections.push(curve_section(curve));
    report.publish(&Json { moves, curve }, args.report.format, &args.page)
}

fn curve_section(curve: &Curve) -> Section {
    let explanation = "Invalid bases are repaired first. Then misplaced replicas move, until every \
                       load is in its band.";
    let legend = "misplaced  replicas that have to move until every load is in its band";
    let table = Table::new([">moves", ">invalid bases", ">misplaced"]);
    let rows = curve.summary().into_iter();
    let rows = rows.map(|point| [point.moves, point.invalid, point.misplaced].map(Cell::new));
    Section::new("Result for each number of moves", explanation)
        .figure(None, &Chart::new(curve, "invalid bases", |point| point.invalid))
        .figure(None, &Chart::new(curve, "misplaced replicas", |point| point.misplaced))
        .table("Results", table.rows(rows))
        .text(if_any(curve.moves(), |_| format!("{curve}\n{legend}\n")))
}
