//! The rules, resolved for one cluster and one mapping.

use super::caps::DomainCaps;
use super::held::Held;
use super::in_force::RulesInForce;
use super::share::Shares;

/// The floor, the cap and the band of each domain. The check, the planner and the certificate take this
/// value, and derive nothing from the rules themselves.
#[derive(Debug, Clone)]
pub(crate) struct Bounds {
    pub(crate) rules: RulesInForce,
    /// They have the bands.
    pub(crate) shares: Shares,
    /// The caps and the floors.
    pub(crate) caps: DomainCaps,
}

impl Bounds {
    pub(crate) fn new(held: &Held<'_>, rules: RulesInForce, shares: Shares) -> Self {
        let mut caps = DomainCaps::new(held.topology, rules.to_rules(), Some(&shares));
        if rules.has_floors() {
            caps = caps.keeping_bare_caps(held, rules, &shares);
        }
        Self { rules, shares, caps }
    }
}
