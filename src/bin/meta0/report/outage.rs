//! The hosts and services that hold replicas and are down or missing from the list, and the command
//! that repairs this.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::{env, fmt};

use clap::{Arg, Args, Command};
use meta0::parts::ServiceIndex;
use meta0::reports::BreachKind;
use meta0::review::{Advice, Concern};
use meta0::{CheckReport, Level, Service, Topology};

use crate::args::InputArgs;
use crate::failure::advice::{priced_hint, risk_lines};
use crate::report::Checks;
use crate::text::note::{About, Hint, Note};
use crate::text::words::{first_names, plural, quoted, sorted_names};

/// The parts of a cluster that are down or missing. Prints as `host par1.r01.h07 is down`.
#[derive(Debug)]
pub(super) struct Outage {
    /// The largest domains that are down, then single services. Each name begins with its kind.
    down: Vec<String>,
    /// The hosts and services that only the mapping has, named in the same way.
    unlisted: Vec<String>,
}

impl Outage {
    /// `None` if no service that is down or missing from the list holds a replica.
    pub(super) fn new(Checks { topology, state, .. }: Checks<'_>) -> Option<Self> {
        let down_loads = state.loads().iter().filter(|load| !load.up && load.load > 0);
        let mut unnamed: BTreeSet<_> = down_loads.filter_map(|load| load.service).collect();
        let unlisted = unlisted(topology, state);
        if unnamed.is_empty() && unlisted.is_empty() {
            return None;
        }

        // The coarsest level comes first, so each service is covered by its largest domain.
        let mut down = Vec::new();
        for level in [Level::Site, Level::Rack, Level::Host] {
            down.extend(take_down_domains(topology, level, &mut unnamed));
        }
        let services = unnamed.into_iter().filter_map(|index| topology.service(index));
        down.extend(sorted_names(services.map(|service| format!("service {}", service.address()))));
        Some(Self { down, unlisted })
    }

    /// The hints with the command that repairs the mapping. A rebalance rejects input with
    /// `warnings`, so the hint deals with these first. `repair` is the advice to rebalance.
    pub(super) fn hints(
        &self,
        state: &CheckReport,
        warnings: &[Note],
        repair: Option<&Advice>,
    ) -> Vec<Hint> {
        let is_single = self.down.len() + self.unlisted.len() == 1;
        let pronoun = if is_single { "it" } else { "them" };
        let repairs_a_part =
            repair.is_some_and(|repair| repair.review.find(Concern::NoRoom).is_some());
        if state.unsatisfiable().is_some() && !repairs_a_part {
            let text = format!("bring {pronoun} back or add services: no plan can keep the rules");
            if is_single {
                return vec![text.into()];
            }
            let meanwhile = "until then, `meta0 decommission HOST` empties a dead host, if the \
                             others have room";
            return vec![Hint::from(text).with_remark(meanwhile)];
        }
        let Some(repair) = repair else {
            let text = format!("bring {pronoun} back: no plan repairs anything without {pronoun}");
            return vec![text.into()];
        };

        let they_stay = if is_single { "it stays" } else { "these services stay" };
        let absent = if self.unlisted.is_empty() { "down" } else { "away" };
        // The command itself deals with unknown services. Other warnings have their own hints.
        let first_step = if warnings.iter().all(is_about_unknown) {
            ""
        } else {
            "follow the hints above. Then "
        };
        let command = repair_command(warnings);
        let moves = plural(repair.review.plan.moves(), "move");
        let part = if repairs_a_part { "as much of the repair as fits" } else { "the repair" };
        let text =
            format!("if {they_stay} {absent}, {first_step}`{command}` plans {part}, with {moves}");
        // Without sizes, only the risks of a repair are worth a line.
        vec![priced_hint(text, repair).with_prices(risk_lines(&repair.risks))]
    }

    /// A note for the parts that are down, and one for those that are missing.
    pub(super) fn notes(&self) -> Vec<Note> {
        let mut notes = Vec::new();
        if !self.down.is_empty() {
            let note = Note::new("outage", sentence(&self.down, "down"));
            notes.push(Note { implies: Some("down"), ..note });
        }
        if !self.unlisted.is_empty() {
            notes.push(Note::new("outage", sentence(&self.unlisted, "missing from the list")));
        }
        notes
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sentences: Vec<_> = self.notes().iter().map(Note::sentence).collect();
        f.write_str(&sentences.join("; "))
    }
}

fn sentence(names: &[String], state: &str) -> String {
    let verb = if names.len() == 1 { "is" } else { "are" };
    format!("{} {verb} {state}", first_names(names))
}

/// Names the domains of a level that are down and have a service in `unnamed`. Removes their
/// services from `unnamed`.
fn take_down_domains(
    topology: &Topology,
    level: Level,
    unnamed: &mut BTreeSet<ServiceIndex>,
) -> Vec<String> {
    let mut names = Vec::new();
    for domain in topology.domains(level) {
        let members = topology.members(domain);
        let has_service_up =
            members.iter().any(|&member| topology.service(member).is_some_and(Service::is_up));
        if has_service_up || !is_named_by_level(topology, level, members) {
            continue;
        }
        if members.iter().any(|member| unnamed.contains(member)) {
            names.push(format!("{level} {}", domain.name()));
            for member in members {
                unnamed.remove(member);
            }
        }
    }
    sorted_names(names)
}

/// Whether a report names the domain with these members, and not its parts.
fn is_named_by_level(topology: &Topology, level: Level, members: &[ServiceIndex]) -> bool {
    let location = |member: &ServiceIndex| topology.services()[member.index()].location();
    let has_name = members.iter().all(|member| location(member).token(level).is_some());

    // A site or rack with a single host is named by this host. Members ascend by location, so the
    // first and the last one decide.
    let host = |member: &ServiceIndex| topology.domain_of(Level::Host, *member);
    let is_one_host = members.first().map(host) == members.last().map(host);
    has_name && (level == Level::Host || !is_one_host)
}

/// The services that hold replicas and are missing from the list. If the list lacks their whole IP
/// address, several of them are named as one host.
fn unlisted(topology: &Topology, state: &CheckReport) -> Vec<String> {
    let listed_ips: BTreeSet<_> =
        topology.services().iter().filter_map(|service| ip_of(service.address())).collect();
    // The key `None` has the services whose IP address is in the list, and those without one.
    let mut by_host = BTreeMap::<_, Vec<_>>::new();
    for load in state.loads().iter().filter(|load| load.service.is_none() && load.load > 0) {
        let unlisted_ip = ip_of(load.name()).filter(|ip| !listed_ips.contains(ip));
        by_host.entry(unlisted_ip).or_default().push(load.name());
    }

    let mut names = Vec::new();
    for (host, services) in by_host {
        match host {
            Some(host) if services.len() > 1 => names.push(format!("host {host}")),
            _ => names.extend(services.iter().map(|name| format!("service {name}"))),
        }
    }
    sorted_names(names)
}

fn ip_of(address: &str) -> Option<IpAddr> {
    let address: SocketAddr = address.parse().ok()?;
    Some(address.ip())
}

/// Whether a warning is about services that are missing from the list.
fn is_about_unknown(warning: &Note) -> bool {
    warning.about == About::Breach(BreachKind::Unknown)
}

/// The command that plans the advised repair, on the input of the running command.
fn repair_command(warnings: &[Note]) -> String {
    let mut words = vec!["meta0 rebalance".to_owned()];
    words.extend(input_options());
    if warnings.iter().any(is_about_unknown) {
        words.push("--unknown evacuate".to_owned());
    }
    // Planned services have no addresses for a plan file.
    if !words.iter().any(|word| is_option(word, "--add")) {
        words.push("--plan repair.json".to_owned());
    }
    words.join(" ")
}

/// Whether a word of [`input_options`] is this option.
fn is_option(word: &str, option: &str) -> bool {
    word.trim_matches('\'').starts_with(option)
}

/// The words of the command line that give the cluster, the mapping and the rules, quoted for a
/// shell.
fn input_options() -> Vec<String> {
    let input = InputArgs::augment_args(Command::new("given"));
    let mut arguments = env::args_os();
    let mut words = Vec::new();
    while let Some(argument) = arguments.next() {
        let text = argument.to_string_lossy();
        let Some(long) = text.strip_prefix("--") else { continue };
        let name = long.split_once('=').map_or(long, |(name, _)| name);
        let Some(option) = input.get_arguments().find(|option| has_long_name(option, name)) else {
            continue;
        };
        words.push(quoted(&argument));

        // Unless it follows an `=`, the value of an option is the next word.
        let takes_next_word = !long.contains('=')
            && option.get_action().takes_values()
            && !option.is_require_equals_set();
        if takes_next_word && let Some(value) = arguments.next() {
            words.push(quoted(value));
        }
    }
    words
}

fn has_long_name(option: &Arg, name: &str) -> bool {
    option.get_long() == Some(name)
        || option.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
}
