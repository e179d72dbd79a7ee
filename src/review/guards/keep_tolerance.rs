//! The caps with which a plan keeps harmless losses harmless.

use std::collections::BTreeSet;
use std::num::NonZeroU16;

use super::exposure::Exposure;
use crate::cluster::{Level, Rules, RulesError, Topology};
use crate::impact::Harm;
use crate::mapping::PrefixMapping;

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
        Exposure::new(self, topology).keep_tolerance(topology, rules, level, harm)
    }
}

impl Exposure {
    /// [`PrefixMapping::keep_tolerance`] for the mapping of this exposure.
    pub(crate) fn keep_tolerance(
        &self,
        topology: &Topology,
        rules: Rules,
        level: Level,
        harm: Harm,
    ) -> Result<(Rules, Topology), RulesError> {
        let Some(tolerated) = self.tolerated(level) else { return Ok((rules, topology.clone())) };
        // The maximum number of replicas that a base can lose without this harm.
        let cap = rules.replicas() - harm.needed(rules.replicas());
        let mut around = Level::ALL.into_iter().filter(|&coarser| coarser <= level);
        let is_capped = around.any(|coarser| rules.cap(coarser) <= cap);
        if self.exposed(level, harm) == 0 {
            let rules = match harm {
                Harm::WithoutQuorum => {
                    rules.tolerating(level, tolerated.try_into().unwrap_or(u16::MAX))?
                }
                Harm::Dead if is_capped => rules,
                // No cap helps a single replica.
                Harm::Dead => rules.at_most(level, cap).unwrap_or(rules),
            };
            return Ok((rules, topology.clone()));
        }
        if is_capped {
            return Ok((rules, topology.clone()));
        }
        let harmless: BTreeSet<_> = self.at(level).harmless(harm).collect();
        if harm == Harm::WithoutQuorum && cap == 0 && !harmless.is_empty() {
            // This fails, since a base with one or two replicas survives no loss.
            rules.tolerating(level, 1)?;
        }
        Ok((rules, with_caps(topology, level, &harmless, cap)))
    }
}

/// The topology with a cap for some domains of a level. A domain gets none if one around it, or its
/// few services, already ensure this.
fn with_caps(topology: &Topology, level: Level, names: &BTreeSet<&str>, cap: u16) -> Topology {
    let Some(cap) = NonZeroU16::new(cap) else { return topology.clone() };
    let mut caps = topology.named_caps().clone();
    for domain in topology.domains(level).iter().filter(|domain| names.contains(domain.name())) {
        let name = domain.name();
        let mut around = name.match_indices('.').map(|(at, _)| &name[..at]).chain([name]);
        let is_capped = around.any(|outer| caps.get(outer).is_some_and(|&other| other <= cap));
        if !is_capped && domain.members().len() > cap.get().into() {
            caps.insert(name.into(), cap);
        }
    }
    topology.clone().with_named_caps(caps)
}
