//! The settings that the library advises, as options.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::slice;

use meta0::parts::{Naming, ServiceIndex};
use meta0::reports::Addition;
use meta0::review::{Advice, Concern, Drawback, Setting};
use meta0::{RebalanceOptions, Topology};

use crate::text::note::Hint;
use crate::text::words::{
    agree, first_n, first_names, grouped, joined_caps, quoted, quoted_option, repeated_option,
};

/// The maximum number of services that a command in a hint names.
const IN_COMMAND: usize = 4;

/// The end of a hint that names another command without its input.
pub(crate) const KEEP_OPTIONS: &str = " (keep your other options)";

/// The values of `--max-load` and of the rules file. The last value of a name counts.
pub(super) type MaxLoads = [(String, NonZeroU32)];

/// The input that settings refer to.
#[derive(Clone, Copy)]
pub(crate) struct Wording<'a> {
    pub(crate) cluster: &'a Topology,
    pub(crate) options: &'a RebalanceOptions,
    pub(crate) max_loads: &'a MaxLoads,
}

/// How a user applies a setting.
enum Way {
    /// Options to add to the command.
    Options(String),
    /// Something else to do, as an imperative.
    Step(String),
}

/// What a user does to follow advice.
struct Instructions {
    steps: Vec<String>,
    /// The options to add, or the other command with them. Empty if there are none.
    options: String,
}

impl Instructions {
    /// The steps and the options as one imperative.
    fn imperative(&self) -> String {
        let verb = if self.options.starts_with('`') { "run" } else { "add" };
        let options = (!self.options.is_empty()).then(|| format!("{verb} {}", self.options));
        self.steps.iter().cloned().chain(options).collect::<Vec<_>>().join(", and ")
    }
}

impl Wording<'_> {
    /// Advice against a drawback, with its promise and its price.
    pub(crate) fn hint(self, advice: &Advice) -> Hint {
        let instructions = self.instructions(advice);
        let effect = &advice.proposal.effect;
        let text = if is_about_loads(advice) && !advice.risks.is_empty() {
            format!("not advised: {} {effect}", instructions.options)
        } else if instructions.steps.is_empty() {
            format!("{} {effect}", instructions.options)
        } else {
            format!("{}. That {effect}", instructions.imperative())
        };
        let keep = if instructions.options.starts_with('`') { KEEP_OPTIONS } else { "" };
        Hint { text: text + keep, caveats: caveats(advice) }
    }

    /// Advice as one of several ways to a plan.
    pub(super) fn remedy(self, advice: &Advice) -> Hint {
        let instructions = self.instructions(advice);
        let mut text = if instructions.steps.is_empty() {
            format!("{} {}", instructions.options, advice.proposal.effect)
        } else {
            instructions.imperative()
        };
        if advice.proposal.settings.iter().any(|setting| matches!(setting, Setting::Hold(_))) {
            text += ", if these services will return";
        }
        let mut caveats = caveats(advice);
        caveats.extend(self.planned_services(advice).map(|add| format!("to try it first: {add}")));
        Hint { text, caveats }
    }

    /// The options for the services that advice adds. `None` if there are none, or too many.
    fn planned_services(self, advice: &Advice) -> Option<String> {
        let mut services = advice.review.topology.services().to_vec();
        services.retain(|service| self.cluster.find(service.address()).is_none());
        let locations = services.iter().map(|service| service.location().to_string());
        let locations: Vec<_> = locations.collect();
        // `--add` would read braces as a pattern.
        let is_plain = locations.iter().all(|location| !location.contains(['{', '}', ',']));
        let fits = (1..=IN_COMMAND).contains(&locations.len());
        (is_plain && fits).then(|| repeated_option("--add", locations))
    }

    fn instructions(self, advice: &Advice) -> Instructions {
        let settings = &advice.proposal.settings;
        let mut steps = Vec::new();
        let mut words = Vec::new();
        for setting in settings {
            match self.way(setting) {
                Way::Options(options) => words.push(options),
                Way::Step(step) => steps.push(step),
            }
        }
        words.retain(|options| !options.is_empty());
        if settings.iter().any(|setting| matches!(setting, Setting::Rebalance(_))) {
            words.insert(0, "meta0 rebalance".to_owned());
            return Instructions { steps, options: format!("`{}`", words.join(" ")) };
        }
        Instructions { steps, options: words.join(" ") }
    }

    fn way(self, setting: &Setting) -> Way {
        let step = |text: &str| Way::Step(text.to_owned());
        Way::Options(match setting {
            Setting::Rebalance(names) => repeated_option("--drain", names),
            Setting::Hold(names) => repeated_option("--hold", names),
            // A cap of all replicas is no rule, but it has to override those of a rules file.
            Setting::AtMost(levels, domains) if levels.is_empty() && domains.is_empty() => {
                format!("--at-most site={}", self.options.get_rules().replicas())
            }
            Setting::AtMost(levels, domains) => {
                format!("--at-most {}", joined_caps(levels, domains))
            }
            Setting::Spread(true) => "--spread".into(),
            Setting::Spread(false) => "--spread=false".into(),
            Setting::MinDist(min_dist) => format!("--min-dist {min_dist}"),
            Setting::Level(Some(level)) => format!("--level {level}"),
            Setting::Level(None) => "--level cluster".into(),
            Setting::Degradation(lost) => format!("--degradation {lost}"),
            Setting::Replicas(replicas) => format!("--replicas {replicas}"),
            Setting::MaxLoad(needed) => too_low(self.max_loads, self.cluster, *needed).options,
            Setting::MaxMoves(most) => format!("--max-moves {most}"),
            Setting::MaxMovesPerBase(most) => format!("--max-moves-per-base {most}"),
            Setting::Only(true) => "--only".into(),
            Setting::Optimal => "--strategy optimal".into(),
            Setting::Only(false) => return step("leave out --only"),
            Setting::DropTolerance => return step("leave out --keep-tolerance"),
            Setting::NoHold => return step("leave out --hold"),
            Setting::NoLimit => return Way::Step(self.without_limits()),
            Setting::Unlock => {
                return step("unlock the put-locked services with `openio cluster unlockall`");
            }
            Setting::UnlockScore(names) => return Way::Step(unlocking(names)),
            Setting::Add(additions) => {
                let additions: Vec<_> = additions.iter().map(Addition::to_string).collect();
                return Way::Step(format!("add {}", additions.join(" and ")));
            }
            other => return Way::Step(format!("apply {other:?}")),
        })
    }

    fn without_limits(self) -> String {
        let in_all = self.options.get_max_moves().map(|_| "--max-moves");
        let per_base = self.options.get_max_moves_per_base().map(|_| "--max-moves-per-base");
        let limits: Vec<_> = in_all.into_iter().chain(per_base).collect();
        format!("leave out {}", limits.join(" and "))
    }
}

/// Whether advice only evens out loads. That is never worth a risk.
pub(crate) const fn is_about_loads(advice: &Advice) -> bool {
    matches!(advice.concern, Concern::Load | Concern::Unequal | Concern::Weight | Concern::Balance)
}

/// The step that unlocks services with the score 0.
fn unlocking(names: &[String]) -> String {
    let services = agree(names.len(), "service that is", "services that are");
    if names.len() > IN_COMMAND {
        let first = first_n(2, names.iter());
        return format!(
            "unlock the {services} up with the score 0 ({first}): `openio cluster unlockall`"
        );
    }
    let names = names.iter().map(quoted).collect::<Vec<_>>().join(" ");
    format!("unlock the {services} up with the score 0: `openio cluster unlock meta1 {names}`")
}

/// The lines below a hint: each risk of the advice, and its effect on the loads.
fn caveats(advice: &Advice) -> Vec<String> {
    let risks = advice.risks.iter().map(risk_text);
    risks.chain(advice.side_effect.iter().map(|effect| format!("but {effect}"))).collect()
}

/// A risk as a line below a hint.
pub(crate) fn risk_text(risk: &Drawback) -> String {
    match risk.concern {
        Concern::Waiting => format!("but {risk}"),
        _ => format!("less safe: {risk}"),
    }
}

/// The name that stands for all services.
const ALL: &str = "*";

pub(crate) struct TooLow {
    /// The end of a sentence that names the maximums. Empty if all services have the same.
    pub(crate) text: String,
    pub(crate) options: String,
}

/// Finds the maximum loads of available services that are below `needed`. A specific name overrides
/// a general one, so each option has the name that has set the maximum.
pub(crate) fn too_low(given: &MaxLoads, cluster: &Topology, needed: u64) -> TooLow {
    let service = |index: &ServiceIndex| &cluster.services()[index.index()];
    let low = |index: &ServiceIndex| {
        let most = service(index).max_load().filter(|most| u64::from(most.get()) < needed);
        most.filter(|_| service(index).is_available())
    };
    let mut names: BTreeMap<_, _> = given.iter().map(|(name, most)| (&**name, *most)).collect();
    let (naming, mut covered) = (Naming { cluster, mapping: None }, BTreeSet::new());
    names.retain(|&name, most| {
        let mut services = match name {
            ALL => cluster.by_location().to_vec(),
            _ => naming.services("", slice::from_ref(&name.to_owned())).unwrap_or_default(),
        };
        services.retain(|index| low(index) == Some(*most));
        covered.extend(services.iter().copied());
        !services.is_empty()
    });
    // The other maximums are in the list of services.
    let listed = cluster.by_location().iter().filter(|index| !covered.contains(index));
    names.extend(listed.filter_map(|index| Some((service(index).address(), low(index)?))));
    let option = |&name: &&str| match name {
        ALL => format!("--max-load {needed}"),
        _ => format!("{}={needed}", quoted_option("--max-load", name)),
    };
    let options = names.keys().map(option).collect::<Vec<_>>().join(" ");
    names.remove(ALL);
    let each = names.iter().map(|(name, most)| format!("{name} has {}", grouped(most.get())));
    let text =
        if names.is_empty() { String::new() } else { format!(", but {}", first_names(each)) };
    TooLow { text, options }
}
