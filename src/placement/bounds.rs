//! The rules, resolved for one cluster and one mapping.

use super::caps::DomainCaps;
use super::held::Held;
use super::in_force::RulesInForce;
use super::share::Shares;
use super::short::ShortBases;

/// The cap and the band of each domain. The check, the planner and the certificate take this value, and derive
/// nothing from the rules themselves.
#[derive(Debug, Clone)]
pub(crate) struct Bounds {
    pub(crate) rules: RulesInForce,
    /// They have the bands.
    pub(crate) shares: Shares,
    /// The caps that no base may exceed at any price.
    pub(crate) caps: DomainCaps,
    /// The same with the default caps. `None` unless the rules have prices.
    pub(crate) bare: Option<DomainCaps>,
    pub(crate) short: ShortBases,
}

impl Bounds {
    pub(crate) fn new(held: &Held<'_>, rules: RulesInForce, shares: Shares) -> Self {
        let caps_of = |rules| DomainCaps::new(held.topology, rules, Some(&shares));
        let mut caps = caps_of(rules.hard());
        if rules.has_floors() {
            caps = caps.keeping_bare_caps(held, rules, &shares);
        }
        let bare = rules.bare().filter(|_| rules.has_prices()).map(caps_of);
        Self { rules, shares, caps, bare, short: ShortBases::NONE }
    }

    /// The caps that a base keeps if it pays no price.
    pub(crate) fn free_caps(&self) -> &DomainCaps {
        self.bare.as_ref().unwrap_or(&self.caps)
    }
}
