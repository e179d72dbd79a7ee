//! Explains how a share was computed, and what limited it.
//!
//! Water filling first divides the replicas among the domains of the rules' level, and then among
//! the services of each domain. In both steps, the *water level* is the highest load per weight. A
//! domain or service that no rule limits gets its weight times this level. One that gets less is in
//! a full domain, and has the highest load per weight there. The coarsest such domain is reported
//! as the limit.

use std::fmt;
use std::num::NonZeroU16;

use serde::Serialize;

use super::Context;
use crate::cluster::{Domain, Level, Ratio, ServiceIndex};
use crate::placement::{FullDomain, Room};

/// A step in the computation of a fair share: replicas that are divided, and the part of one domain
/// or service.
///
/// Domains of the rules' level get equal parts, as far as the rules allow. The services of such a
/// domain get parts in proportion to their [weights](crate::Service::with_weight).
///
/// Prints as
/// `48 replicas for 3 racks, 12 here, with at most 1 in rack r1; up to 18 each elsewhere`.
///
/// Serializes as an object with `replicas`, `level` (null if they are divided among services),
/// `among`, `water`, `share` and `full`. It also has `weight` and `weights` if the services differ
/// in weight, and `"at_max_load": true` if maximum loads limit the part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Portion {
    replicas: Ratio,
    level: Option<Level>,
    among: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    weight: Option<NonZeroU16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    weights: Option<u64>,
    water: Ratio,
    share: Ratio,
    full: Option<FullDomain>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    at_max_load: bool,
}

impl Portion {
    /// The steps for a service: the share of its domain of the rules' level, and the part of the
    /// service in it.
    pub(super) fn for_service(context: &Context<'_>, service: ServiceIndex) -> Vec<Self> {
        if context.shares.services()[service.index()] == Ratio::ZERO {
            return Vec::new();
        }
        if context.rules.is_cluster_level() {
            return vec![Self::among_services(context, service)];
        }
        let portions =
            [Self::among_domains(context, service), Self::among_services(context, service)];
        portions.into_iter().filter(|it| it.level.is_some() || it.among > 1).collect()
    }

    /// The steps for a domain. First come those of the domains of the rules' level that it contains
    /// or is part of. If it is finer than this level, those of its services follow. Equal shares
    /// are listed once.
    pub(super) fn for_domain(context: &Context<'_>, domain: &Domain) -> Vec<Self> {
        let level = context.rules.get_level();
        let share = |service: ServiceIndex| {
            context.shares.domains(level)[context.topology.domain_at(level, service)]
        };
        let own = |service: ServiceIndex| context.shares.services()[service.index()];
        // The first service with each distinct value, ascending by value.
        let distinct_by = |value: &dyn Fn(ServiceIndex) -> Ratio| {
            let mut services = context.topology.members(domain).to_vec();
            services.retain(|&service| own(service) > Ratio::ZERO);
            services.sort_by_key(|&service| value(service));
            services.dedup_by_key(|service| value(*service));
            services.into_iter()
        };
        let (is_cluster, mut portions) = (context.rules.is_cluster_level(), Vec::new());
        if !is_cluster {
            portions.extend(distinct_by(&share).map(|it| Self::among_domains(context, it)));
        }
        if is_cluster || domain.level() > level {
            let steps = distinct_by(&own).map(|it| Self::among_services(context, it));
            portions.extend(steps.filter(|step| step.among > 1));
        }
        portions
    }

    /// The step that divides all replicas among the domains of the rules' level, for the domain of
    /// a service.
    fn among_domains(context: &Context<'_>, service: ServiceIndex) -> Self {
        let (topology, level) = (&context.topology, context.rules.get_level());
        let shares = context.shares.domains(level);
        let share = shares[topology.domain_at(level, service)];
        let highest_in = |domain: &Domain| {
            let members = topology.members(domain).iter();
            members.map(|&member| shares[topology.domain_at(level, member)]).max()
        };
        let levels = Level::ALL.into_iter().filter(|&it| it <= level);
        let water = shares.iter().copied().max().unwrap_or(Ratio::ZERO);
        let full =
            (share < water).then(|| limiting_domain(context, service, levels, share, highest_in));
        Self {
            replicas: Ratio::whole(all_replicas(context)),
            level: Some(level),
            among: shares.iter().filter(|&&share| share > Ratio::ZERO).count(),
            weight: None,
            weights: None,
            water,
            share,
            at_max_load: matches!(full, Some(None)) && topology.has_max_loads(),
            full: full.flatten(),
        }
    }

    /// The step that divides the replicas of such a domain among its services, for one service.
    fn among_services(context: &Context<'_>, service: ServiceIndex) -> Self {
        let (topology, level) = (&context.topology, context.rules.get_level());
        let at = topology.domain_at(level, service);
        let shares = context.shares.services();
        let weight = |service: ServiceIndex| topology.at(service).weight();
        let height = |it: ServiceIndex| shares[it.index()].over(weight(it).get().into());
        let highest_in =
            |domain: &Domain| topology.members(domain).iter().map(|&member| height(member)).max();
        let is_cluster = context.rules.is_cluster_level();
        let levels = Level::ALL.into_iter().filter(|&it| is_cluster || it > level);
        let (members, replicas) = if is_cluster {
            (topology.by_location(), Ratio::whole(all_replicas(context)))
        } else {
            (topology.members(&topology.domains(level)[at]), context.shares.domains(level)[at])
        };
        let available = members.iter().copied().filter(|&it| topology.at(it).is_available());
        let is_weighted = available.clone().any(|it| weight(it) != weight(service));
        let weights = available.clone().map(|it| u64::from(weight(it).get())).sum();
        let (own, water) =
            (height(service), available.clone().map(height).max().unwrap_or(Ratio::ZERO));
        let full =
            (own < water).then(|| limiting_domain(context, service, levels, own, highest_in));
        Self {
            replicas,
            level: None,
            among: available.count(),
            weight: is_weighted.then(|| weight(service)),
            weights: is_weighted.then_some(weights),
            water: water.times(weight(service).get()),
            share: shares[service.index()],
            at_max_load: matches!(full, Some(None)) && topology.at(service).max_load().is_some(),
            full: full.flatten(),
        }
    }

    /// The number of replicas that are divided.
    #[must_use]
    pub const fn replicas(&self) -> Ratio {
        self.replicas
    }

    /// The level of the domains that get the replicas. `None` if the services of one domain get
    /// them.
    #[must_use]
    pub const fn level(&self) -> Option<Level> {
        self.level
    }

    /// The number of domains or services that get a part.
    #[must_use]
    pub const fn among(&self) -> usize {
        self.among
    }

    /// The weight of this service, if the services differ in weight.
    #[must_use]
    pub const fn weight(&self) -> Option<NonZeroU16> {
        self.weight
    }

    /// The sum of the weights of all these services, if they differ in weight.
    #[must_use]
    pub const fn weights(&self) -> Option<u64> {
        self.weights
    }

    /// The part of a domain or service that no rule limits. If services differ in weight, it is the
    /// part of one with the weight of this one.
    #[must_use]
    pub const fn water(&self) -> Ratio {
        self.water
    }

    /// The part of this domain or service.
    #[must_use]
    pub const fn share(&self) -> Ratio {
        self.share
    }

    /// The domain that limits this part: it has as many replicas of every base as it can hold.
    /// `None` if nothing limits it, or only maximum loads.
    #[must_use]
    pub const fn full(&self) -> Option<&FullDomain> {
        self.full.as_ref()
    }
}

fn all_replicas(context: &Context<'_>) -> u64 {
    context.mapping.num_bases() as u64 * u64::from(context.rules.replicas())
}

/// The domain that limits a share: the coarsest domain of the service, among these levels, that is
/// full and contains no higher share. `highest_in` returns the highest share in a domain. For
/// services, both are per weight.
fn limiting_domain(
    context: &Context<'_>,
    service: ServiceIndex,
    mut levels: impl Iterator<Item = Level>,
    share: Ratio,
    highest_in: impl Fn(&Domain) -> Option<Ratio>,
) -> Option<FullDomain> {
    let room = Room::new(&context.topology, context.rules);
    levels.find_map(|level| {
        let place = context.topology.domain_at(level, service);
        let domain = &context.topology.domains(level)[place];
        let room = room.of(level, place);
        let is_full = context.shares.domains(level)[place]
            == Ratio::whole(context.mapping.num_bases() as u64 * room);
        // If a domain has less room than its cap, the real limit is a finer domain within it.
        let is_rules_level =
            level == context.rules.get_level() && !context.rules.is_cluster_level();
        let is_cause =
            is_rules_level || room == u64::from(context.topology.caps(context.rules, level)(place));
        let cap = u16::try_from(room).ok()?;
        let is_limit = is_full && is_cause && highest_in(domain) == Some(share);
        is_limit.then(|| FullDomain { level, name: domain.name().to_owned(), cap })
    })
}

/// Prints a fraction as a mixed number: `5461 1/3`.
#[derive(Debug, Clone, Copy)]
pub(super) struct MixedNumber(pub(super) Ratio);

impl fmt::Display for MixedNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (numerator, denominator) = self.0.parts();
        match (numerator / denominator, numerator % denominator) {
            (whole, 0) => write!(f, "{whole}"),
            (0, rest) => write!(f, "{rest}/{denominator}"),
            (whole, rest) => write!(f, "{whole} {rest}/{denominator}"),
        }
    }
}

impl fmt::Display for Portion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [replicas, water, share] = [self.replicas, self.water, self.share].map(MixedNumber);
        let plural = if self.among == 1 { "" } else { "s" };
        write!(f, "{replicas} replicas for {} ", self.among)?;
        match self.level {
            Some(level) => write!(f, "{level}{plural}, ")?,
            None => write!(f, "service{plural}, ")?,
        }
        let each = match self.weight {
            Some(weight) => format!("for weight {weight}"),
            None => "each".to_owned(),
        };
        let parts = self.weights.unwrap_or(self.among as u64);
        let part = self.replicas.times(self.weight.map_or(1, NonZeroU16::get)).over(parts);
        match &self.full {
            Some(domain) => {
                write!(f, "{share} here, with at most {domain}; up to {water} {each} elsewhere")
            }
            None if self.at_max_load => {
                write!(f, "{share} here, at the maximum load; up to {water} {each} elsewhere")
            }
            None if self.water == part => write!(f, "{water} {each}"),
            None => write!(f, "{water} {each}, less where the rules allow less"),
        }
    }
}
