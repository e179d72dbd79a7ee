//! The shares and the caps that a goal sets on a cluster.

use std::borrow::Cow;

use super::CertificateError;
use super::roles::{absent_replicas, resolve};
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::placement::{Bounds, Held, RulesInForce, ShareKind, Shares, ShortBases, Unsatisfiable};
use crate::proof::goal::Goal;

impl Goal {
    /// The bounds of a plan to the goal. The mapping must name known services by address, and
    /// drained services must be unavailable in the topology. `stored` is the kind of shares that a plan
    /// was made for, or `None` for a new plan.
    pub(crate) fn bounds(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, short): (RulesInForce, &ShortBases),
        stored: Option<ShareKind>,
    ) -> Result<Bounds, Unsatisfiable> {
        let shares =
            self.plain_shares(mapping, topology, (rules, short))?.tolerance(self.tolerance());
        let held = match self {
            Self::Rebalance(options) => Held::new(mapping, topology, &options.hold),
            Self::Decommission { services, options } => {
                let held = Held::of_decommission(mapping, topology, &options.hold, services);
                if rules.is_loosened() { held.with_overloaded(services) } else { held }
            }
        };
        Ok(Bounds {
            short: short.clone(),
            ..Bounds::new(&held, rules, shares.choose(&held, rules, stored))
        })
    }

    /// The topology of a new plan, in which closed services below their bands count with their loads. In a
    /// decommission, all closed services do.
    pub(crate) fn closing<'a>(
        &self,
        mapping: &PrefixMapping,
        topology: Cow<'a, Topology>,
        bounds_on: impl Fn(&Topology) -> Result<Bounds, Unsatisfiable>,
    ) -> Cow<'a, Topology> {
        match self {
            Self::Rebalance(_) => {
                mapping.closing(topology, |topology| Some(bounds_on(topology).ok()?.shares))
            }
            Self::Decommission { .. } => topology,
        }
    }

    /// The shares in which held services count like all others.
    ///
    /// If the available services have no room for all replicas, they share only those that don't
    /// stay on other services. So a site that is away doesn't block a repair in the other sites. If only the
    /// maximum loads are too small, no other replica that has to stay blocks it either.
    fn plain_shares(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, short): (RulesInForce, &ShortBases),
    ) -> Result<Shares, Unsatisfiable> {
        let digits = mapping.digits();
        if !short.is_empty() {
            let absent = absent_replicas(mapping, topology, self).unwrap_or_default();
            return Ok(Shares::of_repair(
                topology,
                digits,
                rules,
                absent.fixed + short.lacking(rules.replicas()),
            ));
        }
        Shares::under(topology, digits, rules).or_else(|proof| {
            let absent = absent_replicas(mapping, topology, self).unwrap_or_default();
            let counts_further = absent.fixed == 0 && proof.max_load.is_some();
            match if counts_further { absent.further } else { absent.fixed } {
                0 => Err(proof),
                absent => Shares::without_absent(topology, digits, rules, absent),
            }
        })
    }

    /// The topology after the services of the goal are drained.
    pub(crate) fn drained(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Topology, CertificateError> {
        let services = resolve(mapping, topology, self.drained_names())?.services;
        Ok(if services.is_empty() { topology.clone() } else { topology.drained(&services) })
    }
}
