//! Explains how a share was computed, and what limited it.
//!
//! Water filling first divides the replicas among the domains of the rules' level, and then among
//! the services of each domain. In both steps, the *water level* is the highest load per weight. A
//! domain or service that no rule limits gets its weight times this level. One that gets less is in
//! a full domain, and has the highest load per weight there. The coarsest such domain is reported
//! as the limit. Held services, and domains that have only held replicas, are left out.

use std::fmt;
use std::num::NonZeroU16;

use serde::Serialize;

use super::Context;
use crate::cluster::figure;
use crate::cluster::{DecimalWeight, Domain, Level, Ratio, ServiceIndex};
use crate::placement::FullDomain;
use crate::placement::room::Room;
use crate::util::plural;

/// A step in the computation of a fair share: replicas that are divided, and the part of one domain
/// or service.
///
/// Domains of the rules' level get equal parts, as far as the rules allow. The services of such a
/// domain get parts in proportion to their [weights](crate::Service::with_weight).
///
/// Prints as `3 racks share 64 replicas: 21.3 each. Here the share is 16, since rack r3 already has
/// every base`.
///
/// Serializes as an object with `replicas`, `level` (null if they are divided among services),
/// `among`, `water`, `share` and `full`. It also has `weight` and `weights` if the services differ
/// in weight, and `"at_max_load": true` if maximum loads limit the part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Portion {
    /// The number of replicas that are divided.
    pub replicas: Ratio,
    /// The level of the domains that get the replicas. `None` if the services of one domain get
    /// them.
    pub level: Option<Level>,
    /// The number of domains or services that get a part.
    pub among: usize,
    /// The weight of this service, if the services differ in weight.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weight: Option<NonZeroU16>,
    #[serde(skip)]
    unscaled_weight: Option<DecimalWeight>,
    /// The sum of the weights of all these services, if they differ in weight.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weights: Option<u64>,
    /// The part of a domain or service that no rule limits. If services differ in weight, it is the
    /// part of one with the weight of this one.
    pub water: Ratio,
    /// The part of this domain or service.
    pub share: Ratio,
    /// The domain that limits this part: it has as many replicas of every base as it can hold.
    /// `None` if nothing limits it, or only maximum loads.
    pub full: Option<FullDomain>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    at_max_load: bool,
    /// The domain that limits the lowest part. What it can't hold raises the other parts.
    #[serde(skip)]
    full_elsewhere: Option<FullDomain>,
}

impl Portion {
    /// The steps for a service: the share of its domain of the rules' level, and the part of the
    /// service in it.
    pub(super) fn for_service(context: &Context<'_>, service: ServiceIndex) -> Vec<Self> {
        if !gets_part(context, service) {
            return Vec::new();
        }
        let among_services = Self::among_services(context, service);
        if context.rules.is_cluster_level() {
            return vec![among_services];
        }

        let mut portions = vec![Self::among_domains(context, service)];
        // A single service gets the whole share of its domain, so its step would say nothing.
        if among_services.among > 1 {
            portions.push(among_services);
        }
        portions
    }

    /// The steps for a domain. First come those of the domains of the rules' level that it contains
    /// or is part of. If it is finer than this level, those of its services follow. Equal shares
    /// are listed once.
    pub(super) fn for_domain(context: &Context<'_>, domain: &Domain) -> Vec<Self> {
        let level = context.rules.get_level();
        let is_cluster_level = context.rules.is_cluster_level();

        let mut portions = Vec::new();
        if !is_cluster_level {
            let domain_share = |service| context.domain_share(level, service);
            for service in one_service_per_share(context, domain, domain_share) {
                portions.push(Self::among_domains(context, service));
            }
        }
        if is_cluster_level || domain.level() > level {
            let service_share = |service| context.share(service);
            for service in one_service_per_share(context, domain, service_share) {
                let portion = Self::among_services(context, service);
                if portion.among > 1 {
                    portions.push(portion);
                }
            }
        }
        portions
    }

    /// The step that divides all replicas among the domains of the rules' level, for the domain of
    /// a service.
    fn among_domains(context: &Context<'_>, service: ServiceIndex) -> Self {
        let level = context.rules.get_level();
        let topology = &context.topology;
        let has_part = |domain: &Domain| {
            topology.members(domain).iter().any(|&member| gets_part(context, member))
        };
        let domains = topology.domains(level).iter().zip(context.shares.domains_with_absent(level));
        let shares: Vec<_> =
            domains.filter(|(domain, _)| has_part(domain)).map(|(_, &share)| share).collect();
        let water = shares.iter().copied().max().unwrap_or(Ratio::ZERO);

        let share_of = |member| context.domain_share(level, member);
        let share = share_of(service);
        let is_limited = share < water;
        let levels = Level::ALL.into_iter().filter(|&other| other <= level);
        let limit_of = |member| limiting_domain(context, member, levels.clone(), share_of);
        let full = if is_limited { limit_of(service) } else { None };
        let services = topology.by_location().iter().copied();
        let lowest = services
            .filter(|&member| gets_part(context, member))
            .min_by_key(|&member| share_of(member));

        Self {
            replicas: sum(shares.iter().copied()),
            level: Some(level),
            among: shares.len(),
            weight: None,
            unscaled_weight: None,
            weights: None,
            water,
            share,
            at_max_load: is_limited && full.is_none() && context.topology.has_max_loads(),
            full,
            full_elsewhere: lowest.and_then(limit_of),
        }
    }

    /// The step that divides the replicas of such a domain among its services, for one service.
    fn among_services(context: &Context<'_>, service: ServiceIndex) -> Self {
        let topology = &context.topology;
        let Pool { replicas, services } = Pool::around(context, service);

        let weight_of = |member| topology.at(member).weight();
        let weight = weight_of(service);
        let is_weighted = services.iter().any(|&member| weight_of(member) != weight);
        let weights = services.iter().map(|&member| u64::from(weight_of(member).get())).sum();

        // The *height* of a service is its share per weight.
        let height_of = |member| context.share(member).over(weight_of(member).get().into());
        let water = services.iter().copied().map(height_of).max().unwrap_or(Ratio::ZERO);
        let is_limited = height_of(service) < water;
        let is_in_pool =
            |&level: &Level| context.rules.is_cluster_level() || level > context.rules.get_level();
        let levels = Level::ALL.into_iter().filter(is_in_pool);
        let limit_of = |member| limiting_domain(context, member, levels.clone(), height_of);
        let full = if is_limited { limit_of(service) } else { None };
        let lowest = services.iter().copied().min_by_key(|&member| height_of(member));

        Self {
            replicas,
            level: None,
            among: services.len(),
            weight: is_weighted.then_some(weight),
            unscaled_weight: is_weighted.then(|| topology.at(service).unscaled_weight()),
            weights: is_weighted.then_some(weights),
            water: water.times(weight.get()),
            share: context.share(service),
            at_max_load: is_limited && full.is_none() && topology.at(service).maximum().is_some(),
            full,
            full_elsewhere: lowest.and_then(limit_of),
        }
    }

    /// The part of this domain or service if no rule limited any part.
    fn proportional_part(&self) -> Ratio {
        let weight = self.weight.map_or(1, NonZeroU16::get);
        let total_weight = self.weights.unwrap_or(self.among as u64);
        self.replicas.times(weight).over(total_weight)
    }
}

fn gets_part(context: &Context<'_>, service: ServiceIndex) -> bool {
    context.takes_part(service) && context.share(service) > Ratio::ZERO
}

fn sum(shares: impl Iterator<Item = Ratio>) -> Ratio {
    shares.fold(Ratio::ZERO, Ratio::plus).reduced()
}

/// Replicas, and the available services among which they are divided.
struct Pool {
    replicas: Ratio,
    services: Vec<ServiceIndex>,
}

impl Pool {
    /// The pool of a service: its domain of the rules' level, or the whole cluster.
    fn around(context: &Context<'_>, service: ServiceIndex) -> Self {
        let topology = &context.topology;
        let level = context.rules.get_level();
        let mut services = if context.rules.is_cluster_level() {
            topology.by_location().to_vec()
        } else {
            topology.members(&topology.domains(level)[topology.domain_at(level, service)]).to_vec()
        };
        services.retain(|&member| context.takes_part(member));
        Self { replicas: sum(services.iter().map(|&member| context.share(member))), services }
    }
}

/// The first service of a domain for each distinct value of `share_of`, ascending by this value.
/// Services without a share of their own are left out.
fn one_service_per_share(
    context: &Context<'_>,
    domain: &Domain,
    share_of: impl Fn(ServiceIndex) -> Ratio,
) -> Vec<ServiceIndex> {
    let mut services = context.topology.members(domain).to_vec();
    services.retain(|&service| gets_part(context, service));
    services.sort_by_key(|&service| share_of(service));
    services.dedup_by_key(|service| share_of(*service));
    services
}

/// The domain that limits a share: the coarsest domain of the service, among these levels, that is
/// full and contains no higher share. `share_of` returns the share that is compared for a service:
/// that of its domain, or its own per weight.
fn limiting_domain(
    context: &Context<'_>,
    service: ServiceIndex,
    levels: impl Iterator<Item = Level>,
    share_of: impl Fn(ServiceIndex) -> Ratio,
) -> Option<FullDomain> {
    let topology = &context.topology;
    let rules = context.rules;
    let bases = context.mapping.num_bases() as u64;
    let rooms = Room::new(topology, rules);

    for level in levels {
        let index = topology.domain_at(level, service);
        let room = rooms.of(level, index);
        let is_full = context.domain_share(level, service) == Ratio::whole(bases * room);

        // If a domain has less room than its cap, the real limit is a finer domain within it. A cap
        // of all replicas limits nothing.
        let cap = topology.caps(rules, level)(index);
        let is_rules_level = level == rules.get_level() && !rules.is_cluster_level();
        let is_cause = is_rules_level || (room == u64::from(cap) && cap < rules.replicas());
        if !is_full || !is_cause {
            continue;
        }

        let Ok(cap) = u16::try_from(room) else { continue };
        let domain = &topology.domains(level)[index];
        let members = topology.members(domain).iter().filter(|&&member| context.takes_part(member));
        let highest_share = members.map(|&member| share_of(member)).max();
        if highest_share == Some(share_of(service)) {
            return Some(FullDomain { level, name: domain.name().to_owned(), cap });
        }
    }
    None
}

/// A number of replicas for people: `5,461`, `85.3` or `5.14`.
pub(super) fn decimal(replicas: Ratio) -> String {
    figure(replicas, Ratio::whole(1))
}

impl fmt::Display for Portion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sharers =
            plural(self.among, self.level.map_or("service".to_owned(), |level| level.to_string()));
        let verb = if self.among == 1 { "gets" } else { "share" };
        let each = match self.unscaled_weight {
            Some(weight) => format!("for the weight {weight}"),
            None => "each".to_owned(),
        };
        let even = self.proportional_part();
        write!(
            f,
            "{sharers} {verb} {} replicas: {} {each}",
            decimal(self.replicas),
            decimal(even)
        )?;
        if self.share == even {
            return Ok(());
        }

        let cause = match self.full.as_ref().or(self.full_elsewhere.as_ref()) {
            _ if self.at_max_load => "that is the maximum load".to_owned(),
            Some(domain) => domain.sentence(),
            None => "others are full".to_owned(),
        };
        write!(f, ". Here the share is {}, since {cause}", decimal(self.share))
    }
}
