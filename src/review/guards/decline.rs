//! The comparison of two states: the losses that do more harm in the second one.
//!
//! It judges a plan against the mapping before it, and advice against the plan without it.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::fmt;

use itertools::Itertools;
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
    /// The same while services are down, which count as up. `now` is the number of bases that the loss
    /// harms without them, if it is known.
    BeforeOutage { now: Option<u32> },
    /// The result without the advice.
    WithoutAdvice,
}

impl Baseline {
    /// A sentence about a loss that harms `after` bases, and `before` in the baseline. `words` puts the
    /// comparison in its place, with the space before it.
    fn sentence(self, after: u64, before: u32, words: impl Fn(&str) -> String) -> String {
        let count = |bases: u32| if bases == 0 { "none".to_owned() } else { grouped(bases) };
        let earlier = count(before);
        match self {
            Self::Before => words(&format!(" ({earlier} before)")),
            Self::BeforeOutage { now: None } => words(&format!(" ({earlier} before the outage)")),
            // The outage has caused this loss, and the plan can't end it.
            Self::BeforeOutage { now: Some(now) } if after == u64::from(now) && before < now => {
                format!("until the failed services are back or new ones join, {}", words(""))
            }
            Self::BeforeOutage { now: Some(now) } => {
                words(&format!(" ({} without this plan, {earlier} before the outage)", count(now)))
            }
            Self::WithoutAdvice => words(&format!(" instead of {earlier}")),
        }
    }
}

/// The ways in which a state is less safe than an earlier one. The fields are those of
/// [`Safety`](super::Safety).
#[derive(Debug, Clone)]
pub(crate) struct Decline {
    pub(crate) losses: Vec<ToleranceDrop>,
    pub(crate) confined: Vec<Confined>,
    pub(crate) grown: Vec<WorstLoss>,
}

impl Decline {
    pub(crate) fn new(before: &Exposure, after: State<'_>) -> Self {
        let mut levels = Vec::new();
        for level in Level::ALL {
            let pair = Pair { level, before: before.at(level), after: after.exposure.at(level) };
            let repeats_sites = before.repeats_sites(level) && after.exposure.repeats_sites(level);
            // A mapping without an intact base has nothing to lose.
            if pair.before.tolerated.is_some() && !repeats_sites {
                levels.push(pair);
            }
        }

        let losses = levels.iter().filter_map(|pair| pair.tolerance_drop(after)).collect();
        let confined = levels.iter().filter_map(|pair| pair.confined()).collect();
        let mut grown = Vec::new();
        // The worse harm comes first.
        for harm in [Harm::Dead, Harm::WithoutQuorum] {
            grown.extend(levels.iter().filter_map(|pair| pair.grown(harm)));
        }
        Self { losses, confined, grown }
    }
}

impl Exposure {
    /// The worst loss of one named domain of a level, with its effect in an earlier state. `None`
    /// if no loss harms a base, or if one domain has all replicas.
    pub(crate) fn worst_loss(&self, before: &Self, level: Level, harm: Harm) -> Option<WorstLoss> {
        let pair = Pair { level, before: before.at(level), after: self.at(level) };
        let worst = pair.after.worst(harm)?;
        if !worst.is_named() || pair.after.domains.len() <= 1 || self.repeats_sites(level) {
            return None;
        }
        Some(pair.loss(worst, harm))
    }

    /// The worst loss of this state at a level whose losses do no such harm in a later state. A loss of
    /// data comes first, and then the likeliest loss.
    pub(crate) fn prevented_in(&self, after: &Self) -> Option<WorstLoss> {
        let losses = [Harm::Dead, Harm::WithoutQuorum]
            .into_iter()
            .cartesian_product(Level::ALL.into_iter().rev());
        let mut harmless = losses.filter(|&(harm, level)| {
            after.exposed(level, harm) + after.at(level).damaged.by(harm) == 0
        });
        let loss = harmless.find_map(|(harm, level)| self.worst_loss(self, level, harm))?;
        Some(WorstLoss { bases: 0, ..loss })
    }

    /// Whether the worst loss of a level is so much worse in a later state that a person has to decide: it
    /// destroys more bases, or stops more than twice as many. With two sites, one of them stops each base,
    /// so these numbers follow the loads, and a shift between the sites is no reason. It is no mere shift if
    /// more bases have all replicas in one domain.
    pub(crate) fn is_far_safer_than(&self, after: &Self, level: Level, harm: Harm) -> bool {
        // The earlier number includes the damaged bases, which a plan may repair.
        let before =
            self.at(level).domains.iter().map(|domain| domain.all(harm)).max().unwrap_or(0);
        let worst = after.at(level).worst(harm).map_or(0, |domain| domain.intact.by(harm));
        match harm {
            Harm::Dead => {
                let pair = Pair { level, before: self.at(level), after: after.at(level) };
                worst > before || pair.is_more_exposed(harm)
            }
            Harm::WithoutQuorum => worst > 2 * before,
        }
    }

    /// The coarsest level at which a loss stops bases in this state, and in neither of the `ends`.
    pub(crate) fn weaker_level(&self, ends: [&Self; 2]) -> Option<Level> {
        const HARM: Harm = Harm::WithoutQuorum;
        Level::ALL.into_iter().find(|&level| {
            let at_ends = ends.iter().flat_map(|end| &end.at(level).domains);
            let vital: BTreeSet<_> =
                at_ends.filter(|domain| domain.all(HARM) > 0).map(|domain| &domain.name).collect();
            let is_newly_vital = |domain: &DomainExposure| {
                domain.intact.by(HARM) > 0 && !vital.contains(&domain.name)
            };
            let tolerates_more = |end: &&Self| {
                end.at(level).damaged.by(HARM) == 0 && end.tolerated(level) > self.tolerated(level)
            };
            // If a base is missing, no loss is harmless, not even that of an empty domain.
            let is_comparable = |end: &&Self| {
                end.at(level).domains.iter().any(|domain| domain.damaged.by(HARM) == 0)
            };
            ends.iter().all(tolerates_more)
                || (ends.iter().all(is_comparable)
                    && self.at(level).domains.iter().any(is_newly_vital))
        })
    }

    /// The number of bases that the worst loss of one domain of a level harms. With a name, only
    /// this domain and its parts count.
    pub(crate) fn harmed(&self, level: Level, harm: Harm, name: Option<&str>) -> u32 {
        let domains = self.at(level).domains.iter();
        let named = domains.filter(|domain| name.is_none_or(|name| is_within(&domain.name, name)));
        named.map(|domain| domain.existing(harm)).max().unwrap_or(0)
    }
}

/// Whether a domain is another, or a part of it.
pub(crate) fn is_within(part: &str, domain: &str) -> bool {
    part.strip_prefix(domain).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// One level of two states.
#[derive(Clone, Copy)]
struct Pair<'a> {
    level: Level,
    before: &'a LevelExposure,
    after: &'a LevelExposure,
}

impl<'a> Pair<'a> {
    /// The losses that stop bases only in the later state, which is `state`.
    fn tolerance_drop(self, state: State<'_>) -> Option<ToleranceDrop> {
        let before = self.before.tolerated?;
        let after = self.after.tolerated;
        let tolerates_fewer = after.is_none_or(|after| after < before);
        let mut domains = Vec::new();
        let worst = if tolerates_fewer {
            self.worst_of(before, state)
        } else {
            // A tolerance of 0 can't drop, but the loss of further domains can stop bases.
            let vital = self.newly_vital(Harm::WithoutQuorum);
            let bases = vital.first()?.intact.by(Harm::WithoutQuorum);
            domains.extend(vital.iter().map(|domain| domain.name.to_string()));
            Count { domains: 1, bases, is_exact: true }
        };

        // If the tolerance drops by more than 1, a loss of fewer domains already stops bases.
        let smallest = match after {
            Some(after) if after + 1 < before => self.worst_of(after + 1, state),
            _ => worst,
        };
        let bases = worst.bases;
        Some(ToleranceDrop { level: self.level, before, after, domains, bases, smallest })
    }

    /// The number of intact bases that the worst loss of `domains` domains stops in the later
    /// state.
    fn worst_of(self, domains: u32, state: State<'_>) -> Count {
        if domains == 1 {
            let worst = self.after.worst(Harm::WithoutQuorum);
            let bases = worst.map_or(0, |domain| domain.intact.by(Harm::WithoutQuorum));
            return Count { domains, bases, is_exact: true };
        }

        // The exposure has only single losses. The search has to count as the exposure does: all
        // services are up, and damaged bases are left out.
        let services = state.topology.by_location();
        let all_up = state.topology.with_each(services, |service| service.with_up(true));
        let count = self.after.domains.len().min(domains as usize);
        let options = WorstOptions::new(self.level, count).examples(1).max_steps(SEARCH_STEPS);
        let losses = intact_bases(state).worst_losses(&all_up, &options);
        let bases = losses.worst().first().map_or(0, DomainsLost::hurt);
        Count { domains, bases, is_exact: losses.is_exact() }
    }

    /// The bases that have all replicas in one domain, if the level or this domain had no such
    /// base in the earlier state.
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
        if vital.is_empty() {
            return vital;
        }
        let harmless_before: BTreeSet<_> = self.before.harmless(harm).collect();
        vital.retain(|domain| harmless_before.contains(&*domain.name));
        vital.sort_by_key(|domain| Reverse(domain.intact.by(harm)));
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
        let was_harmless = self.before.worst(harm).is_none();
        if was_harmless {
            return None;
        }
        let worst = self.after.worst(harm).filter(|domain| domain.is_named())?;
        let newly_vital = self.newly_vital(harm);

        // The earlier numbers include the damaged bases. Otherwise a plan that repairs such bases
        // would seem to expose them.
        let worst_before = self.before.domains.iter().map(|domain| domain.all(harm)).max()?;

        if worst.intact.by(harm) > worst_before {
            // A new loss is reported anyway.
            let is_new = newly_vital.iter().any(|domain| domain.name == worst.name);
            return if is_new { None } else { Some(self.loss(worst, harm)) };
        }

        // A new loss also explains why more bases are exposed.
        if !newly_vital.is_empty() || !self.is_more_exposed(harm) {
            return None;
        }
        let domain = self.most_grown(harm)?;
        Some(self.loss(domain, harm))
    }

    /// Whether more bases depend on a single domain in the later state.
    fn is_more_exposed(self, harm: Harm) -> bool {
        self.after.exposed.by(harm) > self.before.exposed.by(harm) + self.before.damaged.by(harm)
    }

    fn harmed_before(self, harm: Harm) -> HashMap<&'a str, u32> {
        self.before.domains.iter().map(|domain| (&*domain.name, domain.all(harm))).collect()
    }

    /// The named domain whose harm has grown the most. `None` if no harm has grown.
    fn most_grown(self, harm: Harm) -> Option<&'a DomainExposure> {
        let harmed_before = self.harmed_before(harm);
        let growth = |domain: &DomainExposure| {
            let before = harmed_before.get(&*domain.name).copied().unwrap_or(0);
            domain.intact.by(harm).saturating_sub(before)
        };
        let domain = self.harmful(harm).max_by_key(|domain| growth(domain))?;
        (growth(domain) > 0).then_some(domain)
    }

    /// The loss of a domain of the later state.
    fn loss(self, domain: &DomainExposure, harm: Harm) -> WorstLoss {
        let earlier = self.before.domains.iter().find(|other| other.name == domain.name);
        WorstLoss {
            level: self.level,
            harm,
            domain: domain.name.to_string(),
            bases: domain.existing(harm),
            before: earlier.map_or(0, |earlier| earlier.existing(harm)),
        }
    }
}

/// The result of a search for the worst loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Count {
    /// The number of domains that fail.
    domains: u32,
    /// The number of bases that the loss stops.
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
    /// The number of bases that the sentence names.
    pub(crate) const fn named_bases(&self) -> u32 {
        self.smallest.bases
    }

    /// The number of lost domains that the sentence names.
    pub(crate) const fn named_domains(&self) -> u32 {
        self.smallest.domains
    }

    /// The words for the loss of `count` domains, or for the worst domain if some are named.
    fn described(&self, count: u32) -> String {
        let level = self.level;
        match self.domains.first() {
            Some(name) => format!("{level} {}", Shown(name)),
            None if count == 1 => format!("one {level}"),
            None => plural(count, level),
        }
    }

    pub(crate) fn sentence(&self, baseline: Baseline) -> String {
        let lost = self.described(self.smallest.domains);
        let at_least = if self.smallest.is_exact { "" } else { "at least " };
        let bases = plural(self.smallest.bases, "base");
        let others = match self.domains.len() {
            0 | 1 => String::new(),
            count => {
                let noun = format!("such {}", self.level);
                format!(", the worst of {}", plural(count, &noun))
            }
        };
        baseline.sentence(self.smallest.bases.into(), 0, |comparison| {
            format!("the loss of {lost} would stop {at_least}{bases}{comparison}{others}")
        })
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
    fn lost(&self) -> String {
        match &self.domain {
            Some(name) => format!("{} {}", self.level, Shown(name)),
            None => format!("one {}", self.level),
        }
    }

    pub(crate) fn sentence(&self, baseline: Baseline) -> String {
        let bases = plural(self.bases, "base");
        let lost = self.lost();
        baseline.sentence(self.bases, 0, |comparison| {
            format!(
                "{bases}{comparison} would have all replicas in {lost}, whose loss destroys data"
            )
        })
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
    /// The domain whose loss harms the most bases. If that loss has not grown, the domain whose
    /// loss has grown the most.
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
        let bases = plural(self.bases, "base");
        format!("the loss of {} {} would {harm} {bases}", self.level, Shown(&self.domain))
    }

    pub(crate) fn sentence(&self, baseline: Baseline) -> String {
        baseline.sentence(self.bases.into(), self.before, |comparison| self.effect() + comparison)
    }
}

impl fmt::Display for WorstLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence(Baseline::Before))
    }
}
