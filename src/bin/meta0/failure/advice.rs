//! The settings that the library advises, as options.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use meta0::input::Naming;
use meta0::parts::ServiceIndex;
use meta0::review::{Advice, Concern, Drawback, Relevance, Review, Setting};
use meta0::{RebalanceOptions, Service, Topology};

use crate::text::hardware::{purchase, trial};
use crate::text::note::{Hint, KEEP_OPTIONS};
use crate::text::words::{
    agree, first_n, first_names, grouped, joined_caps, quoted, quoted_option, repeated_option,
};

/// The maximum number of services that a command in a hint names.
const IN_COMMAND: usize = 4;

/// The hint for old services that can't be paired with new ones.
pub(crate) fn drain_instead(leavers: &[String]) -> String {
    let drains = repeated_option("--drain", leavers);
    format!("`meta0 rebalance {drains}` works with any number of new services{KEEP_OPTIONS}")
}

/// The same for a command that lacks some options of this one.
pub(crate) const SAME_INPUT: &str = " (with the same input and rules)";

/// The values of `--max-load` and of the rules file.
pub(crate) type MaxLoads = BTreeMap<String, NonZeroU32>;

/// The input that settings refer to.
pub(crate) struct Wording<'a> {
    pub(crate) cluster: &'a Topology,
    pub(crate) options: &'a RebalanceOptions,
    pub(crate) limits: GivenLimits<'a>,
}

/// The limits as the user gave them, in options and in the rules file.
pub(crate) struct GivenLimits<'a> {
    pub(crate) max_loads: &'a MaxLoads,
    /// The step that ends all holds.
    pub(crate) end_of_holds: String,
}

/// How a user applies a setting.
enum Action {
    /// Options to add to the command.
    Options(String),
    /// Something else to do, as an imperative.
    Step(String),
}

/// What a user does to follow advice.
struct Instructions {
    steps: Vec<String>,
    /// The options to add, or the other command with them.
    options: Option<String>,
    /// Whether `options` is a whole command, which is in backticks.
    has_command: bool,
}

impl Instructions {
    /// The steps and the options as one imperative.
    fn imperative(&self) -> String {
        let mut clauses = self.steps.clone();
        if let Some(options) = &self.options {
            let verb = if self.has_command { "run" } else { "add" };
            clauses.push(format!("{verb} {options}"));
        }
        clauses.join(", and ")
    }
}

impl Wording<'_> {
    /// Advice against a drawback, with its promise and its price.
    pub(crate) fn hint(&self, advice: &Advice) -> Hint {
        let instructions = self.instructions(advice);
        let options = instructions.options.as_deref().unwrap_or_default();
        let effect = &advice.proposal.effect;
        let mut text = if !advice.is_advised() {
            format!("not advised: {options} {effect}")
        } else if instructions.steps.is_empty() {
            format!("{options} {effect}")
        } else {
            format!("{}. That {effect}", instructions.imperative())
        };
        if holds_services(advice) {
            text += IF_THEY_RETURN;
        }
        if instructions.has_command {
            text += KEEP_OPTIONS;
        }
        Hint { is_minor: !advice.is_advised(), ..priced_hint(text, advice) }
    }

    /// Advice as one of several ways to a plan.
    pub(super) fn remedy(&self, advice: &Advice) -> Hint {
        let instructions = self.instructions(advice);
        let options = instructions.options.as_deref().unwrap_or_default();
        let mut text = if instructions.steps.is_empty() {
            format!("{options} {}", advice.proposal.effect)
        } else {
            instructions.imperative()
        };
        if holds_services(advice) {
            text += IF_THEY_RETURN;
        }
        let services = advice.review.topology.services().iter();
        let added = services.filter(|service| self.cluster.find(service.address()).is_none());
        let remark = trial(added, self.cluster, options);
        Hint { remark, ..priced_hint(text, advice) }
    }

    fn instructions(&self, advice: &Advice) -> Instructions {
        let settings = &advice.proposal.settings;
        let mut steps = Vec::new();
        let mut words = Vec::new();
        for setting in settings {
            match self.action(setting, advice) {
                Action::Options(options) => words.push(options),
                Action::Step(step) => steps.push(step),
            }
        }
        words.retain(|options| !options.is_empty());

        if settings.iter().any(|setting| matches!(setting, Setting::Rebalance(_))) {
            words.insert(0, "meta0 rebalance".to_owned());
            let options = Some(format!("`{}`", words.join(" ")));
            return Instructions { steps, options, has_command: true };
        }
        let options = (!words.is_empty()).then(|| words.join(" "));
        Instructions { steps, options, has_command: false }
    }

    fn action(&self, setting: &Setting, advice: &Advice) -> Action {
        use Action::{Options, Step};
        match setting {
            Setting::Rebalance(names) | Setting::Drain(names) => {
                Options(repeated_option("--drain", names))
            }
            Setting::Hold(names) => Options(repeated_option("--hold", names)),
            Setting::AtMost(levels, domains) => {
                Options(format!("--at-most {}", joined_caps(levels.clone(), domains)))
            }
            Setting::Spread(true) => Options("--spread".into()),
            Setting::Spread(false) => Options("--spread=false".into()),
            Setting::MinDist(min_dist) => Options(format!("--min-dist {min_dist}")),

            Setting::ClusterLevel => Options("--level cluster".into()),
            Setting::Degradation(lost) => Options(format!("--degradation {lost}")),
            Setting::Replicas(replicas) => Options(format!("--replicas {replicas}")),
            Setting::MaxLoad(needed) => {
                Options(too_low(self.limits.max_loads, self.cluster, *needed).options)
            }
            Setting::Open(loads) => {
                let loads: Vec<_> =
                    loads.iter().map(|(disk, load)| format!("{disk}={load}")).collect();
                Options(repeated_option("--max-load", &loads))
            }
            Setting::MaxMoves(moves) => Options(format!("--max-moves {moves}")),
            Setting::MaxMovesPerBase(moves) => Options(format!("--max-moves-per-base {moves}")),
            Setting::Only(true) => Options("--only".into()),
            Setting::Optimal => Options("--strategy optimal".into()),

            Setting::Only(false) => Step("leave out --only".into()),
            Setting::NoHold => Step(self.limits.end_of_holds.clone()),
            Setting::NoLimit => Step(self.without_limits()),
            Setting::Unlock => {
                let command = unlock_command(&self.put_locked(&advice.review.options));
                Step(format!("unlock the put-locked services with {command}"))
            }
            Setting::UnlockScore(names) => Step(unlocking(names)),
            Setting::Add(additions) => Step(format!("add {}", purchase(additions, self.cluster))),
            other => Step(format!("apply {other:?}")),
        }
    }

    /// The put-locked services, except those that these options drain or hold: their locks can stay.
    fn put_locked(&self, options: &RebalanceOptions) -> Vec<String> {
        let names = options.get_drain().iter().chain(options.get_hold());
        let closed: BTreeSet<_> = names.flat_map(|name| self.cluster.select(name)).collect();
        let locked = self.cluster.put_locked().filter(|index| !closed.contains(index));
        locked.map(|index| self.cluster.services()[index.index()].address().to_owned()).collect()
    }

    /// The step that lifts the limits on moves.
    fn without_limits(&self) -> String {
        let mut limits = Vec::new();
        if self.options.get_max_moves().is_some() {
            limits.push("--max-moves");
        }
        if self.options.get_max_moves_per_base().is_some() {
            limits.push("--max-moves-per-base");
        }
        format!("leave out {}", limits.join(" and "))
    }
}

/// The end of a hint that leaves replicas on services that are down.
const IF_THEY_RETURN: &str = ", if these services will return";

fn holds_services(advice: &Advice) -> bool {
    advice.proposal.settings.iter().any(|setting| matches!(setting, Setting::Hold(_)))
}

/// The step that unlocks services with the score 0.
fn unlocking(names: &[String]) -> String {
    let services = agree(names.len(), "service that is", "services that are");
    let examples = if names.len() > IN_COMMAND {
        format!(" ({})", first_n(2, names.iter()))
    } else {
        String::new()
    };
    format!("unlock the {services} up with the score 0{examples}: {}", unlock_command(names))
}

/// The command of `OpenIO` that unlocks these services. Without a type, `unlockall` would also open
/// the meta2 and rdir services of a host that is being drained.
pub(crate) fn unlock_command(names: &[String]) -> String {
    if names.len() > IN_COMMAND {
        return "`openio cluster unlockall meta1` (it also unlocks all other meta1 services)"
            .to_owned();
    }
    let names: Vec<_> = names.iter().map(quoted).collect();
    format!("`openio cluster unlock meta1 {}`", names.join(" "))
}

/// A hint with the lines below it: each risk of the advice, and its effect on the loads.
pub(crate) fn priced_hint(text: String, advice: &Advice) -> Hint {
    let side_effect = advice.side_effect.as_ref().map(|effect| format!("but {effect}"));
    let hint = Hint::from(text).with_prices(risk_lines(&advice.risks));
    hint.with_loads(side_effect, has_sizes(advice))
}

/// Whether the sizes of the disks are known.
fn has_sizes(advice: &Advice) -> bool {
    let Review { safety, topology, .. } = &advice.review;
    safety.check_after.usable_space(topology).is_some_and(|space| space.has_sizes)
}

/// A line below a hint for each risk. Those that make it less safe come first, since a short report
/// has only the first line.
pub(crate) fn risk_lines(risks: &[Drawback]) -> Vec<String> {
    let (mild, others): (Vec<_>, Vec<_>) = risks.iter().partition(|risk| {
        matches!(
            risk.concern,
            Concern::Waiting | Concern::OddWeight | Concern::Room | Concern::Overfill
        ) || (risk.relevance == Relevance::Minor && !risk.is_warning)
    });
    let less_safe = others.into_iter().map(|risk| format!("less safe: {risk}"));
    less_safe.chain(mild.into_iter().map(|risk| format!("but {risk}"))).collect()
}

/// The name that stands for all services.
const ALL: &str = "*";

/// The maximum loads that are too low, in words.
pub(crate) struct TooLow {
    /// The end of a sentence that names the maximums. `None` if all services have the same.
    pub(crate) text: Option<String>,
    /// The options that raise them.
    pub(crate) options: String,
}

/// Words the maximum loads of available services that are below `needed`.
pub(crate) fn too_low(given: &MaxLoads, cluster: &Topology, needed: u64) -> TooLow {
    let mut max_loads = low_max_loads(given, cluster, needed);
    let options: Vec<_> = max_loads.keys().map(|name| max_load_option(name, needed)).collect();

    max_loads.remove(ALL);
    let text = if max_loads.is_empty() {
        None
    } else {
        let clauses = max_loads
            .iter()
            .map(|(name, max_load)| format!("{name} has {}", grouped(max_load.get())));
        Some(format!(", but {}", first_names(clauses)))
    };
    TooLow { text, options: options.join(" ") }
}

/// The maximum loads below `needed`, each by the name that has set it. A specific name overrides a
/// general one, so an option with a more general name would have no effect.
fn low_max_loads<'a>(
    given: &'a MaxLoads,
    cluster: &'a Topology,
    needed: u64,
) -> BTreeMap<&'a str, NonZeroU32> {
    let mut by_name = BTreeMap::new();
    let mut covered = BTreeSet::new();
    for (name, &max_load) in given {
        for index in services_named(cluster, name) {
            if low_max_load(&cluster.services()[index.index()], needed) == Some(max_load) {
                by_name.insert(name.as_str(), max_load);
                covered.insert(index);
            }
        }
    }

    // The other maximums are in the list of services.
    for index in cluster.by_location() {
        let service = &cluster.services()[index.index()];
        if !covered.contains(index)
            && let Some(max_load) = low_max_load(service, needed)
        {
            by_name.insert(service.address(), max_load);
        }
    }
    by_name
}

/// The maximum load of a service, if the service is available and this load is below `needed`.
fn low_max_load(service: &Service, needed: u64) -> Option<NonZeroU32> {
    let max_load = service.max_load()?;
    let is_too_low = service.is_available() && u64::from(max_load.get()) < needed;
    is_too_low.then_some(max_load)
}

/// The services that a name of `--max-load` stands for. An unknown name has none.
fn services_named(cluster: &Topology, name: &str) -> Vec<ServiceIndex> {
    if name == ALL {
        return cluster.by_location().to_vec();
    }
    let naming = Naming { cluster, mapping: None };
    naming.services(&[name.to_owned()]).unwrap_or_default()
}

fn max_load_option(name: &str, max_load: u64) -> String {
    match name {
        ALL => format!("--max-load {max_load}"),
        _ => format!("{}={max_load}", quoted_option("--max-load", name)),
    }
}
