//! Explains how a share was computed, and what limited it.
//!
//! Water filling first divides replicas among the domains of the rules' level, and then among the
//! services of each domain (`src/placement/filling.rs`). In both steps, a domain or service without a limit
//! gets its weight times the height of the water. This is the highest load by weight. One that gets
//! less is in a full domain, in which no load by weight is higher than its own. The coarsest such
//! domain is the limit.

use std::fmt;
use std::num::NonZeroU16;

use serde::Serialize;

use super::ground::Ground;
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
/// in weight. [`ExplainedLoad`](crate::ExplainedLoad) has an example.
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
}

impl Portion {
    /// The steps for a service: the share of its domain of the rules' level, and the part of the
    /// service in it.
    pub(super) fn of_service(ground: &Ground<'_>, service: ServiceIndex) -> Vec<Self> {
        if ground.shares.services()[service.index()] == Ratio::ZERO {
            return Vec::new();
        }
        if ground.rules.is_cluster_level() {
            return vec![Self::in_unit(ground, service)];
        }
        let portions = [Self::of_unit(ground, service), Self::in_unit(ground, service)];
        portions.into_iter().filter(|it| it.level.is_some() || it.among > 1).collect()
    }

    /// The steps for the domains of the rules' level that are in a domain or around it, and then for
    /// its services if it is finer. There is one for each different share.
    pub(super) fn of_domain(ground: &Ground<'_>, domain: &Domain) -> Vec<Self> {
        let level = ground.rules.get_level();
        let share = |service: ServiceIndex| {
            ground.shares.domains(level)[ground.topology.domain_at(level, service)]
        };
        let mut services: Vec<_> = ground.topology.members(domain).to_vec();
        let own = |service: &ServiceIndex| ground.shares.services()[service.index()];
        services.retain(|service| own(service) > Ratio::ZERO);
        // A finer domain is a part of one unit, and has the shares of its services in it.
        let is_part = domain.level() > level || ground.rules.is_cluster_level();
        let mut parts = if is_part { services.clone() } else { Vec::new() };
        parts.sort_by_key(own);
        parts.dedup_by_key(|service| own(service));
        services.retain(|_| !ground.rules.is_cluster_level());
        services.sort_by_key(|&service| share(service));
        services.dedup_by_key(|service| share(*service));
        let of_units = services.into_iter().map(|service| Self::of_unit(ground, service));
        let in_unit = parts.into_iter().map(|service| Self::in_unit(ground, service));
        of_units.chain(in_unit.filter(|it| it.among > 1)).collect()
    }

    /// The step for the domain of the rules' level that has a service.
    fn of_unit(ground: &Ground<'_>, service: ServiceIndex) -> Self {
        let (topology, level) = (&ground.topology, ground.rules.get_level());
        let shares = ground.shares.domains(level);
        let share = shares[topology.domain_at(level, service)];
        let most_in = |domain: &Domain| {
            let members = topology.members(domain).iter();
            members.map(|&member| shares[topology.domain_at(level, member)]).max()
        };
        let levels = Level::ALL.into_iter().filter(|&it| it <= level);
        let water = shares.iter().copied().max().unwrap_or(Ratio::ZERO);
        let full = (share < water).then(|| stopped_by(ground, service, levels, share, most_in));
        Self {
            replicas: Ratio::whole(all_replicas(ground)),
            level: Some(level),
            among: shares.iter().filter(|&&share| share > Ratio::ZERO).count(),
            weight: None,
            weights: None,
            water,
            share,
            full: full.flatten(),
        }
    }

    /// The step for a service within this domain.
    fn in_unit(ground: &Ground<'_>, service: ServiceIndex) -> Self {
        let (topology, level) = (&ground.topology, ground.rules.get_level());
        let unit = topology.domain_at(level, service);
        let shares = ground.shares.services();
        let weight = |service: ServiceIndex| topology.at(service).weight();
        let height = |it: ServiceIndex| shares[it.index()].over(weight(it).get().into());
        let most_in =
            |domain: &Domain| topology.members(domain).iter().map(|&member| height(member)).max();
        let is_cluster = ground.rules.is_cluster_level();
        let levels = Level::ALL.into_iter().filter(|&it| is_cluster || it > level);
        let (members, replicas) = if is_cluster {
            (topology.by_location(), Ratio::whole(all_replicas(ground)))
        } else {
            (topology.members(&topology.domains(level)[unit]), ground.shares.domains(level)[unit])
        };
        let available = members.iter().copied().filter(|&it| topology.at(it).is_available());
        let is_weighted = available.clone().any(|it| weight(it) != weight(service));
        let weights = available.clone().map(|it| u64::from(weight(it).get())).sum();
        let (own, water) =
            (height(service), available.clone().map(height).max().unwrap_or(Ratio::ZERO));
        let full = (own < water).then(|| stopped_by(ground, service, levels, own, most_in));
        Self {
            replicas,
            level: None,
            among: available.count(),
            weight: is_weighted.then(|| weight(service)),
            weights: is_weighted.then_some(weights),
            water: water.times(weight(service).get()),
            share: shares[service.index()],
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
    /// `None` if nothing limits it.
    #[must_use]
    pub const fn full(&self) -> Option<&FullDomain> {
        self.full.as_ref()
    }
}

fn all_replicas(ground: &Ground<'_>) -> u64 {
    ground.mapping.num_bases() as u64 * u64::from(ground.rules.replicas())
}

/// The domain that limits the share of a service: the coarsest one around it, of these levels, that
/// is full and in which no share is higher. `most_in` returns the highest share in a domain. For
/// services, `share` and `most_in` are by weight.
fn stopped_by(
    ground: &Ground<'_>,
    service: ServiceIndex,
    mut levels: impl Iterator<Item = Level>,
    share: Ratio,
    most_in: impl Fn(&Domain) -> Option<Ratio>,
) -> Option<FullDomain> {
    let room = Room::new(&ground.topology, ground.rules);
    levels.find_map(|level| {
        let place = ground.topology.domain_at(level, service);
        let domain = &ground.topology.domains(level)[place];
        let room = room.of(level, place);
        let is_full = ground.shares.domains(level)[place]
            == Ratio::whole(ground.mapping.num_bases() as u64 * room);
        // If a domain has less room than its cap, one of its parts is the limit.
        let is_unit = level == ground.rules.get_level() && !ground.rules.is_cluster_level();
        let is_why = is_unit || room == u64::from(ground.rules.cap(level));
        let cap = u16::try_from(room).ok()?;
        let stops = is_full && is_why && most_in(domain) == Some(share);
        stops.then(|| FullDomain { level, name: domain.name().to_owned(), cap })
    })
}

/// Prints a fraction as a mixed number: `5461 1/3`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mixed(pub(super) Ratio);

impl fmt::Display for Mixed {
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
        let [replicas, water, share] = [self.replicas, self.water, self.share].map(Mixed);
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
            None if self.water == part => write!(f, "{water} {each}"),
            None => write!(f, "{water} {each}, less where the rules allow less"),
        }
    }
}
