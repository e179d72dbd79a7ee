//! The hosts and services that hold replicas and are down or missing from the list, and the command
//! that repairs this.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::{env, fmt};

use clap::{Arg, Args, Command};
use meta0::parts::ServiceIndex;
use meta0::reports::ServiceLoad;
use meta0::review::{Advice, Setting};
use meta0::{CheckReport, Level, Service, Topology};

use crate::args::InputArgs;
use crate::failure::advice::risk_text;
use crate::report::Checks;
use crate::text::note::{Hint, Note};
use crate::text::words::{first_names, joined_caps, natural_key, plural, quoted, sorted_names};

/// The parts of a cluster that are down or missing. Prints as `host par1.r01.h07 is down`.
#[derive(Debug)]
pub(super) struct Outage {
    /// The largest domains that are down, then single services. Each name begins with its kind.
    names: Vec<String>,
    /// The hosts and services that only the mapping has, named in the same way.
    unlisted: Vec<String>,
}

impl Outage {
    /// `None` if no service that is down or missing from the list holds a replica.
    pub(super) fn new(Checks { topology, state, .. }: Checks<'_>) -> Option<Self> {
        let down = state.loads().iter().filter(|load| !load.is_up() && load.load() > 0);
        let mut left: BTreeSet<_> = down.filter_map(ServiceLoad::service).collect();
        let unlisted = unlisted(topology, state);
        if left.is_empty() && unlisted.is_empty() {
            return None;
        }
        let is_up = |index: &ServiceIndex| topology.service(*index).is_some_and(Service::is_up);
        let mut names = Vec::new();
        for level in [Level::Site, Level::Rack, Level::Host] {
            let first = names.len();
            for domain in topology.domains(level) {
                let members = topology.members(domain);
                let location = |index: &ServiceIndex| topology.services()[index.index()].location();
                let is_named = members.iter().all(|it| location(it).token(level).is_some());
                // A rack with a single host is named by this host.
                let host = |index: &ServiceIndex| topology.domain_of(Level::Host, *index);
                let is_one_host = members.first().map(host) == members.last().map(host);
                if is_named
                    && (level == Level::Host || !is_one_host)
                    && !members.iter().any(is_up)
                    && members.iter().filter(|member| left.remove(member)).count() > 0
                {
                    names.push(format!("{level} {}", domain.name()));
                }
            }
            names[first..].sort_by_cached_key(|name| natural_key(name));
        }
        let first = names.len();
        let services = left.into_iter().filter_map(|index| topology.service(index));
        names.extend(services.map(|service| format!("service {}", service.address())));
        names[first..].sort_by_cached_key(|name| natural_key(name));
        Some(Self { names, unlisted })
    }

    /// The hints with the command that repairs the mapping. A rebalance rejects input with
    /// `warnings`, so the hint deals with these first. `repair` is the advice to rebalance.
    pub(super) fn hints(
        &self,
        state: &CheckReport,
        warnings: &[Note],
        repair: Option<&Advice>,
    ) -> Vec<Hint> {
        let is_one = self.names.len() + self.unlisted.len() == 1;
        let (them, they_stay) = if is_one { ("it", "it stays") } else { ("them", "they stay") };
        if state.unsatisfiable().is_some() {
            let mut hints = vec![
                format!("bring {them} back or add services: no plan can keep the rules").into(),
            ];
            let meanwhile = "until then, `meta0 decommission HOST` empties a dead host, if the others have room";
            hints.extend((!is_one).then(|| meanwhile.into()));
            return hints;
        }
        let Some(repair) = repair else {
            return vec![
                format!("bring {them} back: no plan repairs anything without {them}").into(),
            ];
        };
        let mut words = vec!["meta0 rebalance".to_owned()];
        words.extend(input_options());
        let is_unknown = |note: &Note| note.about == "unknown";
        words.extend(warnings.iter().any(is_unknown).then(|| "--unknown evacuate".to_owned()));
        for setting in &repair.proposal.settings {
            if let Setting::AtMost(levels, domains) = setting {
                words.push(format!("--at-most {}", joined_caps(levels, domains)));
            }
        }
        // Planned services have no addresses for a plan file.
        if !words.iter().any(|word| is_option(word, "--add")) {
            words.push("--plan repair.json".to_owned());
        }
        let down = if self.unlisted.is_empty() { "down" } else { "away" };
        let first =
            if warnings.iter().all(is_unknown) { "" } else { "follow the hints above. Then " };
        let moves = plural(repair.review.plan.moves(), "move");
        let command = words.join(" ");
        let text =
            format!("if {they_stay} {down}, {first}`{command}` plans the repair, with {moves}");
        vec![Hint { text, caveats: repair.risks.iter().map(risk_text).collect() }]
    }

    /// A sentence for the parts that are down, and one for those that are missing.
    pub(super) fn sentences(&self) -> Vec<String> {
        let groups = [(&self.names, "down"), (&self.unlisted, "missing from the list")];
        let groups = groups.into_iter().filter(|(names, _)| !names.is_empty());
        let sentence = |(names, state): (&Vec<String>, _)| {
            let are = if names.len() == 1 { "is" } else { "are" };
            format!("{} {are} {state}", first_names(names))
        };
        groups.map(sentence).collect()
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentences().join("; "))
    }
}

/// The services that hold replicas and are missing from the list. If the list lacks their whole IP
/// address, several of them are named as one host.
fn unlisted(topology: &Topology, state: &CheckReport) -> Vec<String> {
    let ip = |address: &str| address.parse().ok().map(|address: SocketAddr| address.ip());
    let listed: BTreeSet<_> =
        topology.services().iter().filter_map(|it| ip(it.address())).collect();
    let mut by_host = BTreeMap::<_, Vec<_>>::new();
    for load in state.loads().iter().filter(|load| load.service().is_none() && load.load() > 0) {
        let host = ip(load.name()).filter(|host| !listed.contains(host));
        by_host.entry(host).or_default().push(load.name());
    }
    sorted_names(by_host.into_iter().flat_map(|(host, services)| match host {
        Some(host) if services.len() > 1 => vec![format!("host {host}")],
        _ => services.iter().map(|name| format!("service {name}")).collect(),
    }))
}

/// Whether a word of [`input_options`] is this option.
fn is_option(word: &str, option: &str) -> bool {
    word.trim_matches('\'').starts_with(option)
}

/// The words of the command line that give the cluster, the mapping and the rules, quoted for a
/// shell.
fn input_options() -> Vec<String> {
    let input = InputArgs::augment_args(Command::new("given"));
    let (mut arguments, mut words) = (env::args_os(), Vec::new());
    while let Some(argument) = arguments.next() {
        let text = argument.to_string_lossy();
        let Some(long) = text.strip_prefix("--") else { continue };
        let name = long.split_once('=').map_or(long, |(name, _)| name);
        let has_name = |option: &&Arg| {
            option.get_long() == Some(name)
                || option.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
        };
        let Some(option) = input.get_arguments().find(has_name) else { continue };
        words.push(quoted(&argument));
        if name == long && option.get_action().takes_values() && !option.is_require_equals_set() {
            words.extend(arguments.next().map(quoted));
        }
    }
    words
}
