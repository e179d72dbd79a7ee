//! A cluster as if nothing were damaged, the losses that it survives, and the caps that keep this so.
//!
//! People often rebalance while a service is down. The cluster may then survive no further loss,
//! before or after the plan, and a plain check would miss that the plan harms other bases. So
//! services that are down count as up here. Bases with unlisted services, or with none, are ignored.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::num::NonZeroU16;

use crate::check::{BreachKind, CheckOptions, CheckReport, DomainLoad, Spread};
use crate::cluster::{Level, Rules, RulesError, Service, Topology};
use crate::impact::{DomainsLost, Harm, WorstLosses, WorstOptions};
use crate::mapping::PrefixMapping;

pub(super) struct Undamaged<'a> {
    pub(super) mapping: Cow<'a, PrefixMapping>,
    pub(super) topology: Cow<'a, Topology>,
    pub(super) check: Cow<'a, CheckReport>,
}

impl<'a> Undamaged<'a> {
    /// `real` is the check of the real cluster, if it is known.
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        rules: Rules,
        real: Option<&'a CheckReport>,
    ) -> Self {
        let topology = if topology.services().iter().all(Service::is_up) {
            Cow::Borrowed(topology)
        } else {
            Cow::Owned(topology.with_each(topology.by_location(), |it| it.with_up(true)))
        };
        let check = |it: &PrefixMapping| {
            Cow::Owned(it.check(&topology, &CheckOptions::new(rules).examples(0)))
        };
        let real = real.filter(|_| matches!(topology, Cow::Borrowed(_)));
        let plain = real.map_or_else(|| check(mapping), Cow::Borrowed);
        let is_intact = plain.count(BreachKind::Missing) + plain.count(BreachKind::Unknown) == 0;
        match if is_intact { None } else { patched(mapping, &topology) } {
            Some(patched) => {
                Self { check: check(&patched), mapping: Cow::Owned(patched), topology }
            }
            None => Self { check: plain, mapping: Cow::Borrowed(mapping), topology },
        }
    }

    /// The spread. `real` is that of the real cluster, and is the result if nothing is damaged.
    pub(super) fn spread<'s>(&self, real: Option<&'s Spread>, rules: Rules) -> Cow<'s, Spread> {
        match (real, &self.mapping, &self.topology) {
            (Some(real), Cow::Borrowed(_), Cow::Borrowed(_)) => Cow::Borrowed(real),
            _ => Cow::Owned(self.mapping.spread(&self.topology, rules)),
        }
    }

    /// The loss of each domain of a level.
    fn losses(&self, level: Level, harm: Harm) -> WorstLosses {
        let all = self.topology.domains(level).len();
        self.mapping
            .worst_losses(&self.topology, &WorstOptions::new(level, 1).harm(harm).examples(all))
    }

    /// The names of the domains of a level that have replicas, and whose loss harms no base.
    fn dispensable(&self, level: Level, harm: Harm) -> BTreeSet<&str> {
        if self.topology.domains(level).len() < 2 {
            return BTreeSet::new();
        }
        let losses = self.losses(level, harm);
        let harmless = losses.best().iter().take_while(|loss| loss.hurt() == 0);
        let harmless: BTreeSet<_> = harmless.flat_map(DomainsLost::domains).collect();
        let used =
            self.check.domain_loads(level).iter().filter(|it| it.load() + it.unavailable() > 0);
        used.map(DomainLoad::name).filter(|name| *name != "-" && harmless.contains(name)).collect()
    }

    /// The domains of a level whose loss harms bases `after` a plan, and none here. Each has the
    /// number of these bases, and the worst comes first.
    pub(super) fn newly_vital(&self, after: &Self, level: Level, harm: Harm) -> Vec<(String, u32)> {
        let dispensable = self.dispensable(level, harm);
        if dispensable.is_empty() {
            return Vec::new();
        }
        let losses = after.losses(level, harm);
        let harmful = losses.worst().iter().take_while(|loss| loss.hurt() > 0);
        let named = harmful.filter_map(|loss| Some((loss.domains().next()?, loss.hurt())));
        named
            .filter(|it| dispensable.contains(it.0))
            .map(|(name, bases)| (name.to_owned(), bases))
            .collect()
    }
}

/// A mapping in which each damaged base has the services of an intact one, so that it can't affect
/// a check. `None` if no base is intact.
fn patched(mapping: &PrefixMapping, topology: &Topology) -> Option<PrefixMapping> {
    let is_listed: Vec<_> = mapping.names().map(|name| topology.find(name).is_some()).collect();
    let (intact, damaged): (Vec<_>, Vec<_>) = mapping.digits().bases().partition(|base| {
        let row = mapping.row(base.index());
        !row.is_empty() && row.iter().all(|name| is_listed[name.index()])
    });
    let (mut patched, services) = (mapping.clone(), mapping.services_of(*intact.first()?));
    for base in damaged {
        patched.assign_services(base, services.clone()).ok()?;
    }
    Some(patched)
}

impl PrefixMapping {
    /// Adds caps, so that a plan keeps the losses of a level as harmless as they are now. Returns the
    /// rules and the topology to plan with.
    ///
    /// If any domain can fail without this harm, the rules get a cap for the level. If only certain
    /// ones can, the topology gets a cap for each of these. Services that are down count as up.
    ///
    /// # Errors
    ///
    /// [`RulesError::TooMuchDegradation`] if the rules have too few replicas to keep the quorums.
    pub fn keep_tolerance(
        &self,
        topology: &Topology,
        rules: Rules,
        level: Level,
        harm: Harm,
    ) -> Result<(Rules, Topology), RulesError> {
        // No base of this mapping can survive more than such rules already guarantee.
        let is_apart = Level::ALL.into_iter().any(|it| it <= level && rules.cap(it) == 1);
        if is_apart && rules.replicas() > 2 && self.width() <= rules.replicas().into() {
            return Ok((rules, topology.clone()));
        }
        let now = Undamaged::new(self, topology, rules, None);
        let (tolerated, needed) = match harm {
            Harm::WithoutQuorum => (now.check.tolerated(level).unwrap_or(0), rules.quorum()),
            Harm::Dead => ((now.spread(None, rules).confined(level) == 0).into(), 1),
        };
        let cap = rules.replicas() - needed;
        let is_open = Level::ALL.into_iter().all(|it| it > level || rules.cap(it) > cap);
        let rules = match (harm, tolerated) {
            (_, 0) if is_open => {
                let domains = now.dispensable(level, harm);
                let rules = match harm {
                    Harm::WithoutQuorum if cap == 0 && !domains.is_empty() => {
                        rules.tolerating(level, 1)?
                    }
                    _ => rules,
                };
                return Ok((rules, with_caps(topology, level, &domains, cap)));
            }
            (Harm::WithoutQuorum, _) => {
                rules.tolerating(level, tolerated.try_into().unwrap_or(u16::MAX))?
            }
            // No cap helps a single replica.
            (Harm::Dead, _) if is_open => rules.at_most(level, cap).unwrap_or(rules),
            (Harm::Dead, _) => rules,
        };
        Ok((rules, topology.clone()))
    }
}

/// The topology with a cap for some domains of a level. A domain gets none if one around it, or its
/// few services, already ensure this.
fn with_caps(topology: &Topology, level: Level, names: &BTreeSet<&str>, cap: u16) -> Topology {
    let Some(cap) = NonZeroU16::new(cap) else { return topology.clone() };
    let mut caps = topology.named_caps().clone();
    for domain in topology.domains(level).iter().filter(|it| names.contains(it.name())) {
        let name = domain.name();
        let mut around = name.match_indices('.').map(|(at, _)| &name[..at]).chain([name]);
        let is_capped = around.any(|it| caps.get(it).is_some_and(|&other| other <= cap));
        if !is_capped && domain.members().len() > cap.get().into() {
            caps.insert(name.into(), cap);
        }
    }
    topology.clone().with_named_caps(caps)
}
