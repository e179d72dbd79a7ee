//! `meta0 explain`: why a base or a load is where it is.

use std::collections::BTreeSet;
use std::slice;

use clap::Args;
use itertools::Itertools;
use meta0::files::Setup;
use meta0::input::Naming;
use meta0::proxy::Reference;
use meta0::questions::{Alternative, Cost, ExplainedBase, ExplainedLoad, Obstacle, Partner};
use meta0::reports::Band;
use meta0::{Base, Change, Digits, Prefix, PrefixMapping, RebalanceError, Topology};
use serde::Serialize;

use crate::args::Cluster;
use crate::args::{DIGITS, InputArgs, ReportArgs, name, order};
use crate::cluster::topology::{has_level, take_domains};
use crate::failure::Failure;
use crate::report::{Cell, Fact, Report, Section, Table, Verdict, WIDE};
use crate::system::terminal::{BAD, PLAIN};
use crate::text::words::{escaped, first_bases, if_any, plural};

const HELP: &str = "\
Example: where is a container, and why is it not on another host?
  meta0 explain --container AUTH_demo/photos --services services.json \\
    --mapping mapping.json --all

Example: why does a rack have this load?
  meta0 explain par1.r01 --services services.json --mapping mapping.json

Give the rules of the namespace: the answers depend on them.";

/// Explain why a base is on its services, or why a service has its load.
///
/// For a base, the report shows its services, its quorum, and why it is on no other service. The
/// last columns show how many moves would bring the base to each other service.
///
/// For a service or location, the report shows the load, the fair share, and the services with most
/// bases in common.
#[derive(Debug, Args)]
#[command(after_long_help = HELP)]
#[command(mut_args(|option| order(option, "container INPUT all format")))]
pub(crate) struct ExplainArgs {
    /// Base, prefix, file of a base (5000.meta1), container ID (also as ID.1), service or location
    #[arg(value_name = "WHAT", required_unless_present = "container", value_parser = name())]
    what: Option<String>,

    /// Explain the base of this container
    #[arg(long, value_name = "ACCOUNT/REFERENCE", conflicts_with = "what")]
    #[arg(value_parser = container_id)]
    container: Option<String>,

    #[command(flatten)]
    input: InputArgs,

    #[command(flatten)]
    report: ReportArgs,
}

/// Parses the names of a container, and returns its ID.
fn container_id(text: &str) -> Result<String, &'static str> {
    let names = text.split_once('/');
    let (account, reference) = names
        .filter(|(account, reference)| !account.is_empty() && !reference.is_empty())
        .ok_or("expected ACCOUNT/REFERENCE, like AUTH_demo/photos")?;
    Ok(Reference::named(account, reference).cid())
}

/// The number of hex digits of a container ID.
const ID_DIGITS: usize = 64;

pub(crate) fn run(mut args: ExplainArgs) -> Result<Verdict, Failure> {
    args.input.open()?;
    let (list, setup) = args.input.setup_for_question()?;
    let name = args.container.as_deref().or(args.what.as_deref()).unwrap_or_default();
    let naming = Naming { cluster: &setup.topology, mapping: Some(&setup.mapping) };
    match find_base(name, naming, setup.mapping.digits())? {
        Some(base) => args.explain_base(base, &setup, &list),
        None => args.explain_load(name, &setup, &list),
    }
}

impl ExplainArgs {
    fn explain_base(&self, base: Base, setup: &Setup, list: &Cluster) -> Result<Verdict, Failure> {
        let Setup { topology, mapping, options, .. } = setup;
        let refused = |error| with_services(self.refusal(setup, &error), base, mapping);
        let explained = mapping.explain_base(topology, base, options).map_err(refused)?;

        // Only a base with a problem gets the lines about a rebalance.
        let review = (!explained.is_sound).then(|| self.input.rebalance(setup)).transpose();
        let review = review.map_err(|failure| with_services(failure, base, mapping))?;
        let changes = match &review {
            Some(review) => review.plan.changes().filter(|change| change.base == base).collect(),
            None => Vec::new(),
        };

        let found =
            FoundBase { container: self.container.as_deref(), explained: &explained, changes };
        let report = base_report(&found, topology, self.report.all)
            .warnings(&list.warnings)
            .notes(list.notes.clone());
        report.print(&found, self.report.format, false)
    }

    fn explain_load(&self, name: &str, setup: &Setup, list: &Cluster) -> Result<Verdict, Failure> {
        let Setup { topology, mapping, options, .. } = setup;
        let naming = Naming { cluster: topology, mapping: Some(mapping) };
        let name = naming.one(name)?;
        let explained = match mapping.explain_load(topology, &name, options) {
            Ok(explained) => explained,
            Err(RebalanceError::UnknownService { service }) if service == name => {
                return Err(not_found(&name, naming));
            }
            Err(error) => return Err(self.refusal(setup, &error)),
        };
        let report = load_report(&explained, topology, self.report.all)
            .warnings(&list.warnings)
            .notes(list.notes.clone());
        report.print(&explained, self.report.format, false)
    }

    /// The failure for an error. If a rebalance fails too, its failure is used, since it has hints.
    fn refusal(&self, setup: &Setup, error: &RebalanceError) -> Failure {
        match self.input.rebalance(setup) {
            Err(failure) => failure,
            Ok(_) => Failure::because("no answer", error),
        }
    }
}

/// Adds the services of a base to a failure of the rules, so that the user still learns them.
fn with_services(failure: Failure, base: Base, mapping: &PrefixMapping) -> Failure {
    if !failure.is_impossible() {
        return failure;
    }
    let prefix = base.first_prefix();
    let services: Vec<_> = mapping.services_of(base).collect();
    if services.is_empty() {
        failure.with_fact(format_args!("base {prefix} is missing"))
    } else {
        failure.with_fact(format_args!("base {prefix} is on {}", services.join(", ")))
    }
}

/// The base that a name stands for. `None` for the name of a service or location.
fn find_base(name: &str, naming: Naming<'_>, digits: Digits) -> Result<Option<Base>, Failure> {
    if let Some(stem) = database_stem(name) {
        // A location can have this form too, such as the volume `cafe.meta1`.
        let is_location = !naming.find(name)?.is_empty();
        return Ok(if is_location { None } else { parse_base(stem, digits) });
    }

    let Some(base) = parse_base(name, digits) else { return Ok(None) };
    // A site can have the name of a base, such as `cafe`.
    let mut mapped = naming.mapping.into_iter().flat_map(PrefixMapping::names);
    if !naming.cluster.select(name).is_empty() || mapped.any(|other| other == name) {
        let file = format!("{}.meta1", base.first_prefix());
        return Err(Failure::new(format!("{name:?} is both a base and a service or location"))
            .hint(format!("name the base as {file}, or the service by its address")));
    }
    Ok(Some(base))
}

/// The hex digits in the name of a database: `5000.meta1`, `ID.1` or `ID.1.meta2`.
fn database_stem(name: &str) -> Option<&str> {
    let (stem, suffix) = name.split_once('.')?;
    let sequence = suffix.trim_suffix(".meta2");
    let is_container = stem.len() == ID_DIGITS && sequence.parse::<u64>().is_ok();
    (is_container || suffix == "meta1").then_some(stem)
}

/// Parses a base from its digits, one of its prefixes, or a container ID.
fn parse_base(text: &str, digits: Digits) -> Option<Base> {
    let has_valid_length = [digits.get().into(), 4, ID_DIGITS].contains(&text.len());
    if !has_valid_length || !is_hex(text) {
        return None;
    }
    // A prefix has 4 digits: zeros fill a shorter text, and a container ID is cut.
    let prefix: Prefix = format!("{text:0<4}").get(..4)?.parse().ok()?;
    Some(Base::of(prefix, digits))
}

fn is_hex(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn not_found(name: &String, naming: Naming<'_>) -> Failure {
    let is_base = (1..4).contains(&name.len()) && is_hex(name);
    let failure = Failure::new(format!("no base, service or location is named {name:?}"));
    match naming.all(slice::from_ref(name)) {
        Err(error) if !error.similar.is_empty() => error.into(),
        _ if is_base => {
            failure.hint(format!("it is a base with --digits {}, if that is {DIGITS}", name.len()))
        }
        _ => failure,
    }
}

/// The maximum number of domains that a row lists.
const DOMAINS: usize = 3;

/// The number of partners that are shown without --all.
const PARTNERS: usize = 8;

#[derive(Debug, Serialize)]
struct FoundBase<'a> {
    /// The ID of the container, if the user named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    container: Option<&'a str>,
    #[serde(flatten)]
    explained: &'a ExplainedBase,
    /// What a rebalance does to the base.
    changes: Vec<Change<'a>>,
}

/// The report about a base: its services, and why it is on no other service.
fn base_report<'a>(found: &FoundBase<'_>, topology: &Topology, all: bool) -> Report<'a> {
    let explained = found.explained;
    let mut facts = Vec::new();
    if let Some(id) = found.container {
        facts.push(Fact::new("container", id));
    }
    facts.push(Fact::new("base", state_text(explained)));
    facts.extend(Fact::list("rebalance", found.changes.iter().map(change_text)));

    let replicas = if_any(explained.replicas.len(), |_| replicas_table(explained).to_string());
    let others = if all || topology.services().len() <= WIDE {
        alternatives_table(explained)
    } else {
        reasons_table(explained, topology)
    };
    report(facts, [replicas, others.to_string()])
}

/// The prefix of a base, its replicas and its quorum.
fn state_text(explained: &ExplainedBase) -> String {
    let replicas = explained.replicas.len();
    let up = explained.up();
    let quorum = explained.quorum();
    let state = if replicas == 0 {
        format!("{BAD}missing{BAD:#}")
    } else if up < quorum {
        format!("{BAD}no quorum{BAD:#}, {quorum} needed")
    } else {
        "it has a quorum".to_owned()
    };
    let prefix = explained.base.first_prefix();
    format!("{prefix}, {}, {up} up: {state}", plural(replicas, "replica"))
}

/// What a change of a rebalance does to its base.
fn change_text(change: &Change<'_>) -> String {
    let text = match (change.from, change.to) {
        (Some(from), Some(to)) => format!("moves the replica on {from} to {to}"),
        (Some(from), None) => format!("removes the replica on {from}"),
        (None, to) => format!("adds a replica on {}", to.unwrap_or_default()),
    };
    escaped(&text)
}

fn report<'a>(facts: Vec<Fact>, tables: impl IntoIterator<Item = String>) -> Report<'a> {
    let mut report = Report::new("explain", Verdict::DONE, String::new());
    report.facts = facts;
    report.sections = tables.into_iter().map(Section::plain).collect();
    report
}

/// A row for each replica.
fn replicas_table(explained: &ExplainedBase) -> Table {
    Table::new(["on", "location", "state"]).rows(explained.replicas.iter().map(|replica| {
        let style = if replica.state.is_up() { PLAIN } else { BAD };
        let held = if replica.is_held && !replica.state.is_up() { ", held" } else { "" };
        let state = Cell::styled(format_args!("{}{held}", replica.state), style);
        [Cell::new(&replica.name), Cell::optional(replica.location.as_ref()), state]
    }))
}

/// A row for each other service.
fn alternatives_table(explained: &ExplainedBase) -> Table {
    let rows = explained.alternatives.iter().map(|other| {
        let reason = Cell::optional(other.obstacle.as_ref());
        let cost = Cell::new(&other.cost);
        [Cell::new(&other.address), Cell::new(&other.location), reason, cost]
    });
    Table::new(["not on", "location", "reason", "cost"]).rows(rows)
}

/// A row for each reason, with the number of services.
fn reasons_table(explained: &ExplainedBase, topology: &Topology) -> Table {
    // The reasons stay in the order of their first services.
    let mut reasons: Vec<(Option<&Obstacle>, Vec<&Alternative>)> = Vec::new();
    for other in &explained.alternatives {
        match reasons.iter_mut().find(|(obstacle, _)| *obstacle == other.obstacle.as_ref()) {
            Some((_, others)) => others.push(other),
            None => reasons.push((other.obstacle.as_ref(), vec![other])),
        }
    }
    let rows = reasons.into_iter().map(|(obstacle, others)| {
        let costs = || others.iter().map(|other| &other.cost);
        let one_move = costs().filter(|cost| matches!(cost, Cost::OneMove { .. })).count();
        let more_moves = costs().filter(|cost| matches!(cost, Cost::TwoMovesOrMore)).count();
        [
            Cell::new(others.len()),
            Cell::optional(filled_domains(&others, explained, topology)),
            obstacle.map_or_else(|| Cell::new("none: the base could be here"), Cell::new),
            Cell::positive(one_move),
            Cell::positive(more_moves),
        ]
    });
    Table::new([">services", "in", "reason", ">1 move", ">2 or more"]).rows(rows)
}

/// The domains that consist of these services. Services that hold the base are ignored. `None` if
/// there are more than [`DOMAINS`].
fn filled_domains(
    others: &[&Alternative],
    explained: &ExplainedBase,
    topology: &Topology,
) -> Option<String> {
    let all: BTreeSet<_> =
        explained.alternatives.iter().map(|alternative| alternative.service).collect();
    let mut left: BTreeSet<_> = others.iter().map(|other| other.service).collect();
    let names = take_domains(topology, &mut left, |service| all.contains(service), 1);
    (names.len() <= DOMAINS).then(|| names.join(" "))
}

/// The report about the load of a service or location. `all` lists all bases and partners.
fn load_report<'a>(explained: &ExplainedLoad, topology: &Topology, all: bool) -> Report<'a> {
    let noun = match (explained.level, explained.state) {
        (Some(level), _) => level.to_string(),
        (None, Some(_)) => "service".to_owned(),
        (None, None) => "location".to_owned(),
    };
    let state = match explained.state {
        Some(state) => format!(", {state}"),
        None if explained.band == Some(Band::default()) => ", can't get replicas".to_owned(),
        None => String::new(),
    };
    let name = escaped(&explained.name);
    let mut facts = vec![
        Fact::new(noun, format_args!("{name}{state}")),
        Fact::new("load", load_text(explained)),
    ];

    // Levels that the locations lack have no effect on the share.
    let is_named = |level| has_level(topology, level);
    let portions = explained.portions.iter().filter(|portion| portion.level.is_none_or(is_named));
    facts.extend(Fact::list("share", portions));

    let bases = &explained.bases;
    if !bases.is_empty() {
        let mut prefixes = bases.iter().map(|base| base.first_prefix());
        let names = if all { prefixes.join(", ") } else { first_bases(bases) };
        let count = plural(bases.len(), "base");
        facts.push(Fact::new("holds", format_args!("{count}: {names}")));
    }
    report(facts, [partners_text(&explained.partners, all)])
}

/// The replicas on available services with their band, and the other replicas.
fn load_text(explained: &ExplainedLoad) -> String {
    let available = explained.load - explained.unavailable;
    let band = match explained.band {
        Some(band) => {
            let style = if band.distance(available) == 0 { PLAIN } else { BAD };
            format!(", band {style}{band}{style:#}")
        }
        None => String::new(),
    };
    let unavailable =
        if_any(explained.unavailable, |count| format!(", and {count} on unavailable services"));
    format!("{}{band}{unavailable}", plural(available, "replica"))
}

/// A table of the services with most bases in common.
fn partners_text(partners: &[Partner], all: bool) -> String {
    if partners.is_empty() {
        return String::new();
    }
    let count = partners.len();
    let shown = if all { count } else { PARTNERS.min(count) };
    let rows = partners[..shown]
        .iter()
        .map(|partner| [Cell::new(&partner.name), Cell::new(partner.bases)]);
    let table = Table::new(["partner", ">bases in common"]).rows(rows);
    if shown == count {
        return table.to_string();
    }
    format!("{table}{shown} of {count} services are shown (--all shows all)\n")
}
