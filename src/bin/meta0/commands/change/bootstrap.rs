//! `meta0 bootstrap`: a new mapping.

use clap::{Args, ValueHint};
use meta0::review::{Drawback, Wish};
use meta0::{
    BootstrapError, BootstrapOptions, CheckOptions, CheckReport, Naming, PrefixMapping,
    RebalanceOptions, Rules, Setup, Shares,
};

use crate::args::no_effect::ignored_note;
use crate::args::{ClusterArgs, PageArgs, ReportArgs, RuleArgs, hide, order};
use crate::cluster::locations::unlock_hint;
use crate::cluster::topology::has_level;
use crate::failure::Failure;
use crate::input::{Cluster, Placement};
use crate::live::Namespace;
use crate::notes::services::service_notes;
use crate::output::{Output, Staged, reject_overwrites};
use crate::report::{Assessment, Risk, Snapshot, Verdict};
use crate::text::note::Note;
use crate::text::words::{escaped, plural};

const EVERYDAY: &str = "services namespace proxy rules digits replicas min-dist level degradation \
                        upload output html format";

const FIRST_CONTAINER: &str =
    "The services load it within a minute: until then, no container can be created";

const HELP: &str = "\
Examples: first look at the result, then write the mapping:
  meta0 bootstrap --services services.json --min-dist 2
  meta0 bootstrap --services services.json --min-dist 2 -o mapping.json

With --namespace and --proxy, the services and the digits are those of a running namespace, and
--upload gives it the mapping.";

/// Make the first mapping of a new namespace.
///
/// Every base is valid, and every load is in its band. Services that are down or have score 0 get
/// no replicas.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, EVERYDAY)))]
#[command(mut_args(|option| hide(option, &["tolerance", "hold-base"])))]
pub(crate) struct BootstrapArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    rules: RuleArgs,

    /// Random seed, which decides which services have bases in common
    #[arg(long, value_name = "N", default_value_t = 0, help_heading = "Other options")]
    seed: u64,

    /// Upload the mapping and read it back, unless the namespace has a mapping already
    #[arg(long, help_heading = "Output")]
    upload: bool,

    /// Write the mapping, in the format of `meta0_force`. - is standard output; the report
    /// then goes to standard error
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Output")]
    output: Option<Output>,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: ReportArgs,
}

pub(crate) fn run(mut args: BootstrapArgs) -> Result<Verdict, Failure> {
    let typed = [
        ("--tolerance", args.rules.tolerance.is_some()),
        ("--hold-base", !args.rules.hold_base.is_empty()),
    ];
    args.rules.read_file()?;
    // These rules have no effect on a new mapping, so the report leaves them out.
    (args.rules.tolerance, args.rules.hold_base) = (None, Vec::new());
    let [html, svg] = args.page.outputs();
    let outputs = [("--output", args.output.as_ref()), html, svg];
    reject_overwrites(&[args.cluster.input(), args.rules.input()], &outputs)?;
    args.cluster.reject_outputs([("--output", args.output.as_ref())])?;
    let mut namespace = args.upload.then(|| connect(&mut args.rules, &args.cluster)).transpose()?;
    args.rules.fetch(Some(args.cluster.services_mut()), None)?;
    let cluster = args.cluster.read()?;
    let obsolete = args.rules.obsolete_note(Naming { cluster: &cluster.topology, mapping: None });
    let cluster = Cluster { topology: args.rules.weigh(&cluster, None)?, obsolete, ..cluster };
    let topology = &args.rules.restrict(&cluster.topology, None)?;
    let rules = args.rules.to_rules()?;
    let options = BootstrapOptions::new(rules).seed(args.seed);
    let mapping = PrefixMapping::bootstrap(topology, args.rules.digits(), &options);
    // Put-locked services get no replicas in a new mapping, so the check expects none there.
    let locked: Vec<_> = topology.put_locked().collect();
    let target = topology.drained(&locked);
    let mapping = mapping.map_err(|error| {
        // A rebalance of an empty mapping fails for the same reason, and has advice.
        let empty = PrefixMapping::new(args.rules.digits());
        let setup = Setup::new(target.clone(), empty, RebalanceOptions::new(rules));
        let (BootstrapError::Unsatisfiable(_), Err(refusal)) =
            (&error, setup.review(&Wish::rebalance()))
        else {
            return Failure::because("no mapping", &error);
        };
        let failure = Failure::refused(*refusal, &setup, &[], &args.rules.max_load);
        if locked.is_empty() || Shares::new(topology, args.rules.digits(), rules).is_err() {
            return failure;
        }
        if cluster.topology.put_locked().next().is_some() {
            failure.hint(unlock_hint())
        } else {
            failure.hint("held services get no replicas: leave out --hold")
        }
    })?;
    let after = mapping.check(&target, &CheckOptions::new(rules));

    let mut files = Staged::default();
    files.add("mapping", args.output.as_ref(), |out| mapping.write_json(out))?;
    let verdict = Verdict::ok_if(after.is_clean());
    let mut notes = service_notes(&cluster, args.rules.at_most.as_ref(), rules);
    notes.extend(ignored_note("a new mapping", &typed));
    if args.rules.degradation.is_none() {
        notes.extend(degradation_note((&mapping, &target), rules, &after));
    }
    let subject = Snapshot::new("as planned", &after, (&mapping, topology));
    let spread = &mapping.spread(&target, rules);
    let drawbacks = Drawback::of_rules(&target, mapping.digits(), rules, &after, spread);
    let assessment = Assessment::new("bootstrap", verdict, subject, &args.rules, rules, spread);
    let assessment = Assessment { drawbacks, notes, ..assessment };
    let mut report = assessment.report(args.report.all);
    report.stage_page(&args.page, &mut files)?;
    report.advice.push(match &mut namespace {
        Some(namespace) => {
            namespace.upload(&mapping)?;
            let name = escaped(&namespace.name);
            let uploaded = format!("mapping uploaded to {name}, and read back. {FIRST_CONTAINER}");
            format!("{uploaded}\n{}", files.describe("")).trim_end().to_owned()
        }
        None if args.cluster.has_added() => files.describe("no file written"),
        None if args.rules.live.namespace.is_some() => {
            files.describe("nothing changed: --upload gives the mapping to the namespace")
        }
        None => files.describe("no file written: --output FILE writes the mapping"),
    });
    report.print_and_commit(&assessment.json(), args.report.format, files)
}

/// The namespace of `--upload`, if it can take the mapping.
fn connect(rules: &mut RuleArgs, cluster: &ClusterArgs) -> Result<Namespace, Failure> {
    if cluster.has_added() {
        let text = "--upload can't be used with --add: the added services have no addresses yet";
        return Err(Failure::new(text).hint("start the services, and leave out --add"));
    }
    let mut namespace = rules.connect("--upload")?;
    namespace.reject_mapping()?;
    Ok(namespace)
}

/// A note if the mapping survives fewer losses than its replicas allow. OpenIO's own bootstrap
/// survives that many.
fn degradation_note(placement: Placement<'_>, rules: Rules, state: &CheckReport) -> Option<Note> {
    let (level, losses) = (rules.get_level(), rules.replicas() - rules.quorum());
    let is_named = has_level(placement.1, level);
    if !is_named || state.tolerated(level) >= Some(losses.into()) {
        return None;
    }
    let stopped = plural(Risk::new(placement, level, losses).stopped, "base");
    let text = format!("the loss of {} can stop {stopped}", plural(losses, level));
    let auto = rules.degradation(losses);
    let is_possible =
        auto.is_ok_and(|rules| Shares::new(placement.1, placement.0.digits(), rules).is_ok());
    let hint = "--degradation auto prevents this, as OpenIO's own bootstrap does";
    let hint = is_possible.then(|| hint.to_owned());
    Some(Note { hint, ..Note::new("degradation", text) })
}
