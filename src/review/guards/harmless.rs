//! The caps with which a plan keeps harmless losses harmless. Advice takes them for a backup site,
//! and to place new hardware.

use std::collections::BTreeSet;
use std::num::NonZeroU16;

use super::exposure::Exposure;
use crate::cluster::{Level, Rules, RulesError, Topology};
use crate::impact::Harm;

impl Exposure {
    /// Adds caps to rules that state those in force, so that a plan keeps the losses of a level as harmless as they
    /// are now. Returns the rules and the topology to plan with.
    ///
    /// If any domain can fail without this harm, the rules get a cap for the level. If only certain
    /// ones can, the topology gets a cap for each of these. Fails if the rules have too few replicas
    /// to keep the quorums.
    pub(crate) fn keeping_harmless(
        &self,
        topology: &Topology,
        rules: Rules,
        level: Level,
        harm: Harm,
    ) -> Result<(Rules, Topology), RulesError> {
        // A mapping without an intact base has no tolerance to keep.
        let Some(tolerated) = self.tolerated(level) else { return Ok((rules, topology.clone())) };
        // The maximum number of replicas that a base can lose without this harm.
        let cap = rules.replicas() - harm.needed(rules.replicas());
        let is_capped = rules.most_in(level) <= cap;

        // If all losses of the level are harmless, one rule keeps them so.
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

        // Otherwise each harmless domain needs a cap of its own.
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

/// The topology with a cap for some domains of a level. A domain gets no cap if it has too few
/// services to exceed the cap, or if it or a domain around it has a cap that is as strict.
fn with_caps(topology: &Topology, level: Level, names: &BTreeSet<&str>, cap: u16) -> Topology {
    let Some(cap) = NonZeroU16::new(cap) else { return topology.clone() };
    let mut caps = topology.named_caps().clone();
    for domain in topology.domains(level).iter().filter(|domain| names.contains(domain.name())) {
        let name = domain.name();
        // The name of a domain begins with the names of the domains around it.
        let mut enclosing = name.match_indices('.').map(|(dot, _)| &name[..dot]).chain([name]);
        let is_capped =
            enclosing.any(|outer| caps.get(outer).is_some_and(|&outer_cap| outer_cap <= cap));
        if !is_capped && domain.members().len() > cap.get().into() {
            caps.insert(name.into(), cap);
        }
    }
    topology.clone().with_named_caps(caps)
}
