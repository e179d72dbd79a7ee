//! `meta0 diff`: the changes from one mapping to another.

use clap::{Arg, Args, ValueHint};
use meta0::{Base, DeadBases, PrefixMapping, Topology};

use crate::args::{ConfirmArgs, Inspector, ReportArgs, RuleArgs, WaveArgs, order, reject};
use crate::failure::Failure;
use crate::input::Input;
use crate::output::{Named, Output, reject_shared_stdin};
use crate::planning::{Difference, PlanFiles, assumed_cluster};
use crate::report::Verdict;
use crate::text::note::Note;

const HELP: &str = "\
Example: show what a rebalance changed:
  meta0 diff before.json after.json

Example: write a plan that undoes it, for `meta0 plan run`:
  meta0 diff after.json before.json --services services.json --plan undo.json";

/// Show the changes from one mapping to another.
///
/// Services are compared by name. With --services, the ID and the address of a service are the same
/// name. An upload of --output copies no data: use --plan and `meta0 plan run` for a namespace that
/// is in use.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(hide_rules))]
#[command(mut_args(|option| order(option, "digits services output plan format")))]
pub(crate) struct DiffArgs {
    /// Old mapping; - is standard input
    #[arg(value_hint = ValueHint::FilePath)]
    old: Input,

    /// New mapping; - is standard input
    #[arg(value_hint = ValueHint::FilePath)]
    new: Input,

    /// Services, with their IDs and states; - is standard input [default: all services of the
    /// mappings are up]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Input")]
    services: Option<Input>,

    #[command(flatten)]
    rules: RuleArgs,

    #[command(flatten)]
    confirm: ConfirmArgs,

    /// Write the changed bases, which `meta0_force` merges into the mapping
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Output")]
    output: Option<Output>,

    #[command(flatten)]
    waves: WaveArgs,

    #[command(flatten)]
    report: ReportArgs,
}

/// Hides all rules except the digits: the others have no effect here.
fn hide_rules(option: Arg) -> Arg {
    let is_used = matches!(option.get_long(), Some("rules" | "digits"));
    match option.get_long() {
        Some("namespace") => option.help("Namespace to name in the file of --plan"),
        Some("proxy" | "timeout") => option.hide(true),
        _ if option.get_help_heading() == Some("Rules") && !is_used => option.hide(true),
        _ => option,
    }
}

/// The content of the input files.
struct Content {
    old: PrefixMapping,
    new: PrefixMapping,
    /// The services of --services.
    cluster: Option<Topology>,
    list_notes: Vec<Note>,
}

impl DiffArgs {
    fn inputs(&self) -> [Named<'_, Input>; 4] {
        [
            ("OLD", Some(&self.old)),
            ("NEW", Some(&self.new)),
            ("--services", self.services.as_ref()),
            self.rules.input(),
        ]
    }

    fn read(&self) -> Result<Content, Failure> {
        reject_shared_stdin(&self.inputs())?;
        let list = self.services.as_ref().map(|list| list.read_topology(None)).transpose()?;
        let (cluster, list_notes) = list.unzip();
        let cluster = cluster.map(|cluster| self.rules.merged.located(&cluster));
        let mut old = self.old.read_mapping(self.rules.digits(), cluster.as_ref())?;
        let mut new = self.new.read_mapping(self.rules.digits(), cluster.as_ref())?;
        if self.rules.merged.digits.is_none() {
            // Two mappings that show different digits contradict each other, which a warning says.
            let fewest = [&old, &new].map(|mapping| mapping.clone().with_fewest_digits());
            if fewest[0].digits() == fewest[1].digits() {
                [old, new] = fewest;
            }
        }
        Ok(Content { old, new, cluster, list_notes: list_notes.unwrap_or_default() })
    }
}

/// A warning if only one of two mappings names services by ID. A change can then copy a replica
/// from a service to itself.
fn ids_note(old: &PrefixMapping, new: &PrefixMapping) -> Option<Note> {
    let is_id = |name: &&str| !name.contains(':');
    let (name, id) = match (old.names().find(is_id), new.names().find(is_id)) {
        (Some(id), None) => ("OLD", id),
        (None, Some(id)) => ("NEW", id),
        _ => return None,
    };
    let text = format!("only {name} has service IDs, such as {id}: equal services look different");
    Some(Note::with_hint("id", text, "--services FILE has the address of each ID"))
}

pub(crate) fn run(mut args: DiffArgs) -> Result<Verdict, Failure> {
    args.rules.read_file()?;
    let files = PlanFiles::new(&args.old, args.output.as_ref(), true, &args.waves);
    let files = files.named_by(Some(&args.rules)).checked_against(&args.inputs())?;
    let Content { old, mut new, cluster, list_notes } = args.read()?;
    let topology = match &cluster {
        Some(cluster) => cluster.clone(),
        None => assumed_cluster(&old, &new)?,
    };
    let mut plan =
        old.diff(&new, &topology).map_err(|error| Failure::because("no plan", &error))?;

    let changed: Vec<_> = plan.changed_bases().collect();
    let (changed_dead, unchanged_dead): (Vec<Base>, Vec<Base>) =
        old.dead_bases(&topology).iter().partition(|base| changed.binary_search(base).is_ok());
    let inspector = Inspector { confirm: args.confirm, cluster: &topology, mapping: &old };
    let mut warnings =
        inspector.inspect_pair(&new, unchanged_dead, args.rules.merged.digits.is_some());
    if cluster.is_none() {
        warnings.extend(ids_note(&old, &new));
    }

    // The warnings matter only for a plan: the mapping of --output is the same for any digits.
    if args.waves.plan.is_some() {
        reject(&warnings)?;
        // A dead base has no replica to copy, so a change would start it empty.
        if args.confirm.dead != DeadBases::Recreate && !changed_dead.is_empty() {
            plan = plan.without_bases(&old, &changed_dead)?;
            new = old.apply(&plan)?;
        }
    }

    let plan = files.waves.arrange(plan.starting_on(&old, &topology), (&old, &topology));
    let report = Difference {
        old: &old,
        new: &new,
        cluster: cluster.as_ref(),
        plan: &plan,
        warnings: &warnings,
        list_notes: &list_notes,
    };
    report.deliver(files, &topology, args.report)
}
