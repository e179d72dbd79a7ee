//! `meta0 scenario`: the moves and risks of a series of events.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use meta0::CheckOptions;
use meta0::files::RulesFile;
use meta0::questions::{FilePart, PreparedScenario, RoundFile, Scenario, ScenarioFile};
use meta0::review::Drawback;

use crate::args::Cluster;
use crate::args::{
    ConfirmArgs, Hidden, PageArgs, ReportArgs, RuleArgs, ServicesArgs, order, reject,
};
use crate::cluster::warnings::{location_notes, location_warnings};
use crate::commands::rounds::{Source, play};
use crate::failure::Failure;
use crate::input::{FileKind, Input};
use crate::output::{StagedFolder, reject_overwrites};
use crate::report::{Snapshot, Verdict};
use crate::text::note::Note;

const HELP: &str = "\
Example:
  meta0 scenario fixtures/scenarios/the-night-a-rack-died.json

The file is a JSON object:
  services  list of services, or the path of a file
  mapping   mapping, or a path; a new mapping by default
  rules     rules as `meta0 rules` prints them, or a path
  rounds    list of objects with any of these keys:
    name         name of the round
    rules        rules from this round on: replicas, min_dist, level, degradation, at_most
    add          locations of new services: [\"par1.r09.h{1..4}.d0\"]
    return       services that are up again, or no longer drained
    lose         services that go down
    drain        services to empty
    replace      pairs of services: [[\"old\", \"new\"]]
    decommission services to empty without other moves
    rebalance    true, or {\"max_moves\": 20000}
    expect       expected result: moves, dead and without_quorum, each with at_least and
                 at_most; tolerated, like {\"rack\": 1}; clean";

/// Show the moves and risks of a series of events.
///
/// A file describes the cluster and the events of each round: services that join, fail, return or
/// are drained, and what is planned. If a round has an unexpected result, the exit status is 1.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_arg("location_from_address", |option| option.hide(false)))]
#[command(mut_args(|option| order(option, "plans html format")))]
pub(crate) struct ScenarioArgs {
    /// Scenario, a JSON file
    #[arg(id = "story", value_name = "FILE", value_hint = ValueHint::FilePath)]
    file: Input,

    #[command(flatten)]
    confirm: ConfirmArgs,

    #[command(flatten)]
    services: Hidden<ServicesArgs>,

    #[command(flatten)]
    rules: Hidden<RuleArgs>,

    /// Write the plans of each round to a new folder
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, help_heading = "Output")]
    plans: Option<PathBuf>,

    #[command(flatten)]
    page: PageArgs,

    #[command(flatten)]
    report: ReportArgs,
}

pub(crate) fn run(args: &ScenarioArgs) -> Result<Verdict, Failure> {
    let Story { prepared, files, rules, mut warnings, listed } = read(args)?;
    if args.plans.is_some() {
        reject(&warnings)?;
    }
    warnings.extend(args.unused_options_note());

    let first = prepared.scenario.dead(args.confirm.dead).missing(args.confirm.missing);
    let mut scenario = first.clone();
    let outputs = (&args.page, args.report);
    let mut plans = args.plans.as_ref().map(|dir| StagedFolder::new("--plans", dir)).transpose()?;
    let mut played = play(&mut scenario, (&prepared.rounds, &files), outputs, plans.as_mut())?;
    let first_check = first.mapping().check(first.topology(), &CheckOptions::new(first.rules()));
    let end = (scenario.mapping(), scenario.topology());
    played.add_room(Snapshot::new("", &first_check, (first.mapping(), first.topology())), end);

    let added: Vec<_> = files.into_iter().flat_map(|round| round.add).collect();
    let slips = Drawback::of_locations_with(scenario.mapping(), scenario.topology(), &[]);
    let added = rules.planned(scenario.topology(), &added)?;
    warnings.splice(..0, location_warnings(&slips, scenario.topology(), &added));
    warnings.extend(location_notes(&slips, scenario.topology()));
    warnings.extend(rules.obsolete_note(&prepared.setup));
    played.report(Source::File, &warnings, listed.notes, end, outputs, plans)
}

impl ScenarioArgs {
    /// A note about options that every command accepts, and that have no effect here.
    fn unused_options_note(&self) -> Option<Note> {
        let has_services = self.services.0.as_ref().is_some_and(|list| list.services.is_some());
        let has_rules = self.rules.0.as_ref().is_some_and(has_unused_rules);
        if !has_services && !has_rules {
            return None;
        }
        let file = &self.file;
        let text =
            format!("{file} has its own services and rules: options for them have no effect");
        Some(Note::with_hint("options", text, "change the keys `services` and `rules` of the file"))
    }
}

/// Whether any rule is given except --location-from-address, which does apply to a scenario.
fn has_unused_rules(rules: &RuleArgs) -> bool {
    let mut unused = rules.typed.clone();
    unused.location_from_address = None;
    rules.file.is_some() || unused != RulesFile::default()
}

/// The content of a scenario file.
struct Story {
    prepared: PreparedScenario,
    files: Vec<RoundFile>,
    rules: RuleArgs,
    /// What looks like a mistake in the mapping.
    warnings: Vec<Note>,
    /// The list of services, without the rules.
    listed: Cluster,
}

/// The input for one `key` of a scenario. A path is relative to the folder of the scenario.
fn part_input(scenario: &Input, key: &str, part: &FilePart) -> Input {
    let folder = match scenario {
        Input::File(path) => path.parent().unwrap_or(Path::new("")),
        _ => Path::new(""),
    };
    match part {
        FilePart::Path(path) => Input::File(folder.join(path)),
        FilePart::Json(text) => {
            Input::Text { name: format!("{scenario}: {key}"), text: text.clone() }
        }
    }
}

/// Reads a scenario and the files that it names.
fn read(args: &ScenarioArgs) -> Result<Story, Failure> {
    let input = &args.file;
    let file: ScenarioFile = input.read_object(FileKind::SCENARIO)?;
    let services_input = part_input(input, "services", &file.services);
    let mapping_input = file.mapping.as_ref().map(|part| part_input(input, "mapping", part));
    let rules_input = file.rules.as_ref().map(|part| part_input(input, "rules", part));
    let inputs = [
        ("the scenario", Some(input)),
        ("the services of the scenario", Some(&services_input)),
        ("its mapping", mapping_input.as_ref()),
        ("its rules", rules_input.as_ref()),
    ];
    reject_overwrites(&inputs, &args.page.outputs())?;

    let mut rules = rules_input.as_ref().map(RuleArgs::read).transpose()?.unwrap_or_default();
    let typed = args.rules.0.as_ref().and_then(|options| options.typed.location_from_address);
    rules.merged.location_from_address = typed.or(rules.merged.location_from_address);
    let listed = services_input.read_cluster(rules.merged.list_options(), None)?;
    let read_mapping = |input: &Input| input.read_mapping(rules.digits(), Some(&listed.topology));
    let mapping = mapping_input.as_ref().map(read_mapping).transpose()?;
    let prepared = Scenario::of_files(&rules.merged, &file.rounds, &listed.topology, mapping)
        .map_err(|error| Failure::from(error).prefixed(&input.to_string()))?;

    // Only a mapping of the user can have mistakes. Otherwise the scenario has made a new one.
    let mut warnings = Vec::new();
    if mapping_input.is_some() {
        let ConfirmArgs { dead, missing, .. } = args.confirm;
        warnings = args.confirm.inspect(&prepared.setup.clone().with_answers(dead, missing))?;
    }
    Ok(Story { prepared, files: file.rounds, rules, warnings, listed })
}
