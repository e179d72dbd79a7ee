//! The settings that the library advises, as options.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::slice;

use meta0::review::{Advice, Concern, Setting};
use meta0::{Naming, Rules, ServiceIndex, Topology};

use crate::text::words::{first_names, grouped, joined_caps, quoted_option, repeated_option};

/// The values of `--max-load` and of the rules file. The last value of a name counts.
pub(super) type MaxLoads = [(String, NonZeroU32)];

/// The input that settings refer to.
#[derive(Clone, Copy)]
pub(crate) struct Wording<'a> {
    pub(crate) cluster: &'a Topology,
    pub(crate) rules: Rules,
    pub(crate) max_loads: &'a MaxLoads,
}

impl Wording<'_> {
    pub(crate) fn options(self, settings: &[Setting]) -> String {
        let options = settings.iter().map(|it| self.option(it));
        let (options, mut steps): (Vec<_>, Vec<_>) = options.partition(|it| it.starts_with("--"));
        if settings.iter().any(|it| matches!(it, Setting::Rebalance(_))) {
            steps.push(format!("`meta0 rebalance {}`", options.join(" ")));
        } else if !options.is_empty() {
            steps.push(options.join(" "));
        }
        steps.join(" and ")
    }

    fn option(self, setting: &Setting) -> String {
        match setting {
            Setting::Rebalance(names) => repeated_option("--drain", names),
            Setting::Hold(names) => repeated_option("--hold", names),
            // A cap of all replicas is no rule, but it has to override those of a rules file.
            Setting::AtMost(levels, domains) if levels.is_empty() && domains.is_empty() => {
                format!("--at-most site={}", self.rules.replicas())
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
            Setting::Only(false) => "leave out --only".into(),
            Setting::Optimal => "--strategy optimal".into(),
            Setting::DropTolerance => "leave out --keep-tolerance".into(),
            Setting::Unlock => {
                "unlock the put-locked services with `openio cluster unlockall`".into()
            }
            other => format!("{other:?}"),
        }
    }

    /// Advice as a sentence, with its worst risk.
    pub(crate) fn sentence(self, Advice { proposal, risks, .. }: &Advice) -> String {
        let risk =
            risks.first().map(|risk| format!("; it is less safe: {risk}")).unwrap_or_default();
        let waits = risks.iter().skip(1).any(|it| it.concern == Concern::Waiting);
        let wait = if waits { ", and a run has to wait" } else { "" };
        format!("{} {}{risk}{wait}", self.options(&proposal.settings), proposal.effect)
    }

    /// Advice as one of several ways to a plan.
    pub(super) fn alternative(self, Advice { proposal, risks, .. }: &Advice) -> String {
        let holds = proposal.settings.iter().any(|it| matches!(it, Setting::Hold(_)));
        let waits = risks.iter().filter(|it| it.concern == Concern::Waiting).count();
        let mut text = self.options(&proposal.settings);
        text.extend(holds.then_some(" if these services will return"));
        text.extend((waits > 0).then_some(" (a run has to wait)"));
        text.extend((risks.len() > waits).then_some(" (less safe)"));
        text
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
