//! `meta0 bootstrap`: a new mapping.

use clap::{Args, ValueHint};
use meta0::review::Wish;
use meta0::{CheckOptions, PrefixMapping};

use crate::args::no_effect::ignored_note;
use crate::args::{ClusterArgs, ConfirmArgs, PageArgs, ReportArgs, RuleArgs, hide, order, reject};
use crate::cluster::topology::restricted;
use crate::failure::Failure;
use crate::live::{Namespace, Uploaded, YES};
use crate::notes::services::service_notes;
use crate::notes::sizes::{size_column_note, unstored_sizes_note};
use crate::output::{Output, Staged, reject_overwrites};
use crate::planning::mistakes_of;
use crate::report::{Assessment, Fact, Report, Snapshot, Verdict, kept_data, survived_losses};
use crate::text::note::Note;
use crate::text::words::escaped;

const EVERYDAY: &str = "services namespace proxy rules digits replicas at-most \
                        weight-from upload yes output html format";

const FIRST_CONTAINER: &str =
    "the services load it within a minute: until then, no container can be created";

/// How to get from planned services to a mapping that the other commands can read.
const GO_ON: &str = r#"next: write the services to a file, as [{"address": "10.0.0.1:6111", "location": "dc.r1.h1.d1"}, …]
then: `meta0 bootstrap --services FILE -o mapping.json` writes a mapping for further questions"#;

const HELP: &str = "\
Examples: first look at the result, then write the mapping:
  meta0 bootstrap --services services.json
  meta0 bootstrap --services services.json -o mapping.json

With --namespace and --proxy, the services and the digits are those of a running namespace, and
--upload gives it the mapping. Upload only to a namespace that has never had a mapping.";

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

    /// Upload the mapping and read it back. Only for a namespace that has never had a mapping
    #[arg(long, help_heading = "Output")]
    upload: bool,
    #[arg(short, long, help = YES, requires = "upload", help_heading = "Output")]
    yes: bool,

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
    let ignored = args.read_rules()?;
    args.reject_outputs()?;
    let mut namespace =
        if args.upload { Some(connect(&mut args.rules, &args.cluster)?) } else { None };
    args.rules.fetch(Some(args.cluster.services_mut()), None)?;
    let mut cluster = args.cluster.read(&args.rules)?;
    let confirm = ConfirmArgs::default();
    let setup = args.rules.setup(&mut cluster, PrefixMapping::new(args.rules.digits()), confirm)?;
    let topology = &restricted(&setup)?;

    let result = setup.review(&Wish::bootstrap(args.seed));
    reject(&confirm.warnings(&setup, mistakes_of(&result)))?;
    let review = &result.map_err(|refusal| {
        Failure::refused(&refusal, &setup, &[], args.rules.limits())
            .with_list_warnings(&cluster.notes)
    })?;
    let mapping = &review.after;

    let mut files = Staged::default();
    files.add("mapping", args.output.as_ref(), |out| mapping.write_json(out))?;
    let mut notes = service_notes(&cluster, review);
    notes.extend(size_column_note(&cluster, &setup.topology));
    if args.output.is_some() || args.upload {
        notes.extend(unstored_sizes_note(&cluster, args.cluster.services()?, &args.rules));
    }
    notes.extend(ignored);
    let warnings = &cluster.location_warnings(&review.drawbacks);
    let subject = Snapshot::new("as planned", &review.safety.check_after, (mapping, topology));
    let assessment = Assessment::of_mapping("bootstrap", review, subject, &args.rules);
    let weight_source = cluster.weight_credit.as_deref();
    let assessment = Assessment { weight_source, warnings, notes, ..assessment };
    let mut report = assessment.report(args.report.all);
    report.stage_page(&args.page, &mut files)?;

    // All files are staged first, so that a file that can't be written prevents the upload.
    if let Some(namespace) = &mut namespace {
        report = with_upload(report, &namespace.upload(mapping, args.yes)?, &assessment);
    }
    report.outcome = args.outcome(namespace.as_ref(), &files);
    report.print_and_commit(&assessment.json(), args.report.format, files)
}

/// The report of a mapping that a namespace has got. Its review has taken all services as up.
fn with_upload<'a>(
    report: Report<'a>,
    uploaded: &Uploaded,
    planned: &Assessment<'_>,
) -> Report<'a> {
    let mut report = report.warnings(&uploaded.meta0_warnings);
    if uploaded.down.is_empty() {
        return report;
    }
    let (mapping, topology) = planned.subject.placement;
    let rules = planned.review.options.get_rules();
    let down: Vec<_> = uploaded.down.iter().filter_map(|name| topology.find(name)).collect();
    let topology = &topology.with_down(&down);
    let now = mapping.check(topology, &CheckOptions::new(rules));

    // The last facts say what the cluster survives, which depends on the services that are up.
    let facts = &mut report.facts;
    facts.truncate(facts.iter().take_while(|fact| fact.title() != "survives").count());
    facts.push(Fact::new("survives", survived_losses(&now, topology)));
    facts.extend(Fact::list("data", kept_data(&mapping.spread(topology, rules), &now, topology)));
    let warning = uploaded.down_warning(now.without_quorum());
    report.led_by(warning, &planned.room_line().unwrap_or_default())
}

impl BootstrapArgs {
    /// Reads the rules file. Returns a note about the given options that have no effect.
    fn read_rules(&mut self) -> Result<Option<Note>, Failure> {
        // Only the command line counts: a rules file also serves other commands.
        let typed = [
            ("--tolerance", self.rules.typed.tolerance.is_some()),
            ("--hold-base", !self.rules.typed.held_bases.is_empty()),
        ];
        self.rules.read_file()?;
        // These rules have no effect on a new mapping, so the report leaves them out.
        self.rules.merged.tolerance = None;
        self.rules.merged.held_bases.clear();
        Ok(ignored_note("a new mapping", &typed))
    }

    /// Fails if an output would overwrite another file of the command, or name planned services.
    fn reject_outputs(&self) -> Result<(), Failure> {
        let mapping = ("--output", self.output.as_ref());
        let [html, svg] = self.page.outputs();
        reject_overwrites(&[self.cluster.input(), self.rules.input()], &[mapping, html, svg])?;
        self.cluster.reject_outputs([mapping])
    }

    /// The last lines of the report: where the mapping is, or how to write it.
    fn outcome(&self, uploaded_to: Option<&Namespace>, files: &Staged<'_>) -> Vec<String> {
        if let Some(namespace) = uploaded_to {
            let uploaded =
                format!("mapping uploaded to {}, and read back", escaped(&namespace.name));
            vec![uploaded, FIRST_CONTAINER.to_owned(), files.describe("")]
        } else if self.cluster.has_added() {
            let written = files.describe("no file written: planned services have no addresses");
            vec![written, GO_ON.to_owned()]
        } else if self.rules.live.namespace.is_some() {
            let text =
                "nothing changed: add --upload, but only if the namespace has never had a mapping";
            vec![files.describe(text)]
        } else {
            vec![files.describe("no file written: --output FILE writes the mapping")]
        }
    }
}

/// The namespace of `--upload`, unless it lists a mapping.
fn connect(rules: &mut RuleArgs, cluster: &ClusterArgs) -> Result<Namespace, Failure> {
    if cluster.has_added() {
        let text = "--upload can't be used with --add: the added services have no addresses yet";
        return Err(Failure::new(text).hint("start the services, and leave out --add"));
    }
    let mut namespace = rules.connect("--upload")?;
    namespace.reject_mapping()?;
    Ok(namespace)
}
