//! The comparison of two states: the losses that do more harm in the second one.
//!
//! It judges a plan against the mapping before it, and advice against the plan without it.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use super::exposure::{DomainExposure, Exposure, LevelExposure};
use crate::cluster::{Level, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::mapping::PrefixMapping;
use crate::util::{Shown, grouped, plural};

/// The maximum number of steps of a search for the worst loss. A loss that stops bases is found
/// early, and further steps only find a worse one.
pub(crate) const SEARCH_STEPS: u64 = 4_000_000;

/// A mapping on a cluster.
#[derive(Debug, Clone, Copy)]
pub(crate) struct State<'a> {
    pub(crate) mapping: &'a PrefixMapping,
    pub(crate) topology: &'a Topology,
    pub(crate) exposure: &'a Exposure,
}

/// What a state is compared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Baseline {
    /// The mapping before the plan.
    Before,
    /// The result without the advice.
    WithoutAdvice,
}

impl Baseline {
    /// The end of a sentence, with the number of bases that the baseline has.
    fn had(self, bases: u32) -> String {
        let bases = if bases == 0 { "none".to_owned() } else { grouped(bases.into()) };
        match self {
            Self::Before => format!("({bases} before)"),
            Self::WithoutAdvice => format!("instead of {bases}"),
        }
    }
}

/// The ways in which a state is less safe than an earlier one. The fields are those of
/// [`Safety`](super::Safety).
#[derive(Debug, Clone, Default)]
pub(crate) struct Decline {
    pub(crate) losses: Vec<ToleranceDrop>,
    pub(crate) confined: Vec<Confined>,
    pub(crate) grown: Vec<WorstLoss>,
}

impl Decline {
    pub(crate) fn new(before: &Exposure, after: State<'_>) -> Self {
        let mut decline = Self::default();
        for level in Level::ALL {
            let pair = Pair { level, before: before.at(level), after: after.exposure.at(level) };
            // A mapping without an intact base has nothing to lose.
            if pair.before.tolerated.is_none() {
                continue;
            }
            decline.losses.extend(pair.tolerance_drop(after));
            decline.confined.extend(pair.confined());
            decline.grown.extend(Harm::ALL.into_iter().filter_map(|harm| pair.grown(harm)));
        }
        decline.grown.sort_by_key(|loss| loss.harm != Harm::Dead);
        decline
    }
}

impl Exposure {
    /// The worst loss of one named domain of a level, beside its effect in an earlier state. `None`
    /// if no loss harms a base, or if one domain has all replicas.
    pub(crate) fn worst_loss(&self, before: &Self, level: Level, harm: Harm) -> Option<WorstLoss> {
        let pair = Pair { level, before: before.at(level), after: self.at(level) };
        let worst = pair.after.worst(harm)?;
        (worst.is_named() && pair.after.domains.len() > 1).then(|| pair.loss(worst, harm))
    }
}

/// One level of two states.
#[derive(Clone, Copy)]
struct Pair<'a> {
    level: Level,
    before: &'a LevelExposure,
    after: &'a LevelExposure,
}

impl<'a> Pair<'a> {
    fn tolerance_drop(self, state: State<'_>) -> Option<ToleranceDrop> {
        let before = self.before.tolerated?;
        let after = self.after.tolerated;
        let (domains, worst) = if after < Some(before) {
            (Vec::new(), self.worst_of(before, state))
        } else {
            let vital = self.newly_vital(Harm::WithoutQuorum);
            let bases = vital.first()?.intact.by(Harm::WithoutQuorum);
            let names = vital.iter().map(|domain| domain.name.to_string());
            (names.collect(), Count { domains: 1, bases, is_exact: true })
        };
        let bases = worst.bases;
        let smallest = match after {
            Some(after) if after + 1 < before => self.worst_of(after + 1, state),
            _ => worst,
        };
        Some(ToleranceDrop { level: self.level, before, after, domains, bases, smallest })
    }

    /// The number of intact bases that the worst loss of `domains` domains stops in the later state.
    fn worst_of(self, domains: u32, state: State<'_>) -> Count {
        if domains == 1 {
            let worst = self.after.worst(Harm::WithoutQuorum);
            let bases = worst.map_or(0, |domain| domain.intact.by(Harm::WithoutQuorum));
            return Count { domains, bases, is_exact: true };
        }
        let services = state.topology.by_location();
        let all_up = state.topology.with_each(services, |service| service.with_up(true));
        let count = self.after.domains.len().min(domains as usize);
        let options = WorstOptions::new(self.level, count).examples(1).max_steps(SEARCH_STEPS);
        let losses = intact_bases(state).worst_losses(&all_up, &options);
        let bases = losses.worst().first().map_or(0, DomainsLost::hurt);
        Count { domains, bases, is_exact: losses.is_exact() }
    }

    fn confined(self) -> Option<Confined> {
        let level = self.level;
        let bases = self.after.exposed.by(Harm::Dead);
        if bases > 0 && self.before.exposed.by(Harm::Dead) == 0 {
            return Some(Confined { level, domain: None, bases: bases.into() });
        }
        let worst = *self.newly_vital(Harm::Dead).first()?;
        let bases = worst.intact.by(Harm::Dead).into();
        Some(Confined { level, domain: Some(worst.name.to_string()), bases })
    }

    /// The domains that had replicas, and whose loss harms bases only in the later state. The worst
    /// comes first.
    fn newly_vital(self, harm: Harm) -> Vec<&'a DomainExposure> {
        let mut vital: Vec<_> = self.harmful(harm).collect();
        if !vital.is_empty() {
            let harmless: BTreeSet<_> = self.before.harmless(harm).collect();
            vital.retain(|domain| harmless.contains(&*domain.name));
            vital.sort_by_key(|domain| Reverse(domain.intact.by(harm)));
        }
        vital
    }

    /// The named domains whose loss harms intact bases in the later state.
    fn harmful(self, harm: Harm) -> impl Iterator<Item = &'a DomainExposure> {
        let named = self.after.domains.iter().filter(|domain| domain.is_named());
        named.filter(move |domain| domain.intact.by(harm) > 0)
    }

    /// A loss that harms more bases, at a level whose losses harmed bases before too.
    ///
    /// With two sites, each base is stopped by one of them, so any change adds to one site. This
    /// counts only if the worst loss grows, or if more bases depend on a single domain.
    fn grown(self, harm: Harm) -> Option<WorstLoss> {
        self.before.worst(harm)?;
        let worst = self.after.worst(harm).filter(|domain| domain.is_named())?;
        let new = self.newly_vital(harm);
        let worst_before = self.before.domains.iter().map(|domain| domain.all(harm)).max()?;
        if worst.intact.by(harm) > worst_before {
            let is_new = new.iter().any(|domain| domain.name == worst.name);
            return (!is_new).then(|| self.loss(worst, harm));
        }
        // A new loss is reported anyway, and explains why more bases are exposed.
        let exposed_before = self.before.exposed.by(harm) + self.before.damaged.by(harm);
        if !new.is_empty() || self.after.exposed.by(harm) <= exposed_before {
            return None;
        }
        let earlier = self.before.domains.iter().map(|domain| (&domain.name, domain.all(harm)));
        let earlier: BTreeMap<_, _> = earlier.collect();
        let growth = |domain: &&DomainExposure| {
            domain.intact.by(harm).saturating_sub(earlier.get(&domain.name).copied().unwrap_or(0))
        };
        let most = self.harmful(harm).max_by_key(growth).filter(|domain| growth(domain) > 0)?;
        Some(self.loss(most, harm))
    }

    /// The loss of a domain of the later state.
    fn loss(self, domain: &DomainExposure, harm: Harm) -> WorstLoss {
        let earlier = self.before.domains.iter().find(|other| other.name == domain.name);
        WorstLoss {
            level: self.level,
            harm,
            domain: domain.name.to_string(),
            bases: domain.all(harm),
            before: earlier.map_or(0, |earlier| earlier.all(harm)),
        }
    }
}

/// The result of a search for the worst loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Count {
    /// The number of domains that fail.
    domains: u32,
    bases: u32,
    /// Whether no loss stops more bases.
    is_exact: bool,
}

/// The mapping without its bases on unlisted services.
fn intact_bases(state: State<'_>) -> Cow<'_, PrefixMapping> {
    let State { mapping, topology, .. } = state;
    let unlisted: BTreeSet<_> =
        mapping.names().filter(|name| topology.find(name).is_none()).collect();
    if unlisted.is_empty() {
        return Cow::Borrowed(mapping);
    }
    let rows = mapping.digits().bases().map(|base| (base, mapping.distinct_services_of(base)));
    let intact = rows.filter(|(_, row)| row.iter().all(|name| !unlisted.contains(name)));
    Cow::Owned(PrefixMapping::from_rows(mapping.digits(), intact).expect("rows of a mapping"))
}

/// A level at which a cluster survives fewer losses after a plan: fewer domains can fail, or the
/// loss of certain ones stops bases.
///
/// Prints as a sentence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ToleranceDrop {
    /// The level.
    pub level: Level,
    /// The number of domains that can fail before the plan, whichever they are.
    pub before: u32,
    /// The same after it. `None` if every base has an unlisted service, or none.
    pub after: Option<u32>,
    /// If both are 0, the domains whose loss stops bases only after the plan, the worst first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub domains: Vec<String>,
    /// The number of bases that the worst of these losses stops.
    pub bases: u32,
    /// The worst loss of the fewest domains that stops bases. The sentence names this one.
    #[serde(skip)]
    smallest: Count,
}

impl ToleranceDrop {
    /// What the cluster survived before the plan, such as `one rack`, `2 hosts` or `site paris`.
    pub(crate) fn lost(&self) -> String {
        self.described(self.before)
    }

    /// The number of bases that the sentence names.
    pub(crate) const fn named_bases(&self) -> u32 {
        self.smallest.bases
    }

    fn described(&self, count: u32) -> String {
        let level = self.level;
        match self.domains.first() {
            Some(name) => format!("{level} {}", Shown(name)),
            None if count == 1 => format!("one {level}"),
            None => plural(count.into(), &level.to_string()),
        }
    }

    pub(crate) fn sentence(&self, baseline: Baseline) -> String {
        let lost = self.described(self.smallest.domains);
        let at_least = if self.smallest.is_exact { "" } else { "at least " };
        let bases = plural(self.smallest.bases.into(), "base");
        let others = match self.domains.len() {
            0 | 1 => String::new(),
            all => {
                format!(", the worst of {}", plural(all as u64, &format!("such {}", self.level)))
            }
        };
        let had = baseline.had(0);
        format!("the loss of {lost} would stop {at_least}{bases} {had}{others}")
    }
}

impl fmt::Display for ToleranceDrop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence(Baseline::Before))
    }
}

/// A level at which bases have all their replicas in one domain after a plan, and none had before.
///
/// Prints as a sentence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Confined {
    /// The level.
    pub level: Level,
    /// If other domains had such bases before, the one that had none and has the most.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// The number of these bases.
    pub bases: u64,
}

impl Confined {
    /// What is lost, such as `one rack` or `site paris`.
    pub(crate) fn lost(&self) -> String {
        match &self.domain {
            Some(name) => format!("{} {}", self.level, Shown(name)),
            None => format!("one {}", self.level),
        }
    }

    pub(crate) fn sentence(&self, baseline: Baseline) -> String {
        let bases = plural(self.bases, "base");
        let had = baseline.had(0);
        format!(
            "{bases} {had} would have all replicas in {}, whose loss destroys data",
            self.lost()
        )
    }
}

impl fmt::Display for Confined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence(Baseline::Before))
    }
}

/// The loss of one domain, and the number of bases that it harms before and after a plan.
///
/// Prints as a sentence. Serializes as an object with its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct WorstLoss {
    /// The level of the domain.
    pub level: Level,
    /// Whether the loss stops or destroys the bases.
    pub harm: Harm,
    /// The domain whose loss harms the most bases. If that loss has not grown, the domain whose loss
    /// has grown the most.
    pub domain: String,
    /// The number of bases after the plan.
    pub bases: u32,
    /// The number before the plan.
    pub before: u32,
}

impl WorstLoss {
    /// The sentence without the number before the plan.
    pub(crate) fn effect(&self) -> String {
        let harm = match self.harm {
            Harm::WithoutQuorum => "stop",
            Harm::Dead => "destroy",
        };
        let bases = plural(self.bases.into(), "base");
        format!("the loss of {} {} would {harm} {bases}", self.level, Shown(&self.domain))
    }

    pub(crate) fn sentence(&self, baseline: Baseline) -> String {
        format!("{} {}", self.effect(), baseline.had(self.before))
    }
}

impl fmt::Display for WorstLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence(Baseline::Before))
    }
}
