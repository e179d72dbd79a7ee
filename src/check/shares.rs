//! Chooses the shares by which a mapping is planned, proven and checked.

use super::CheckOptions;
use super::inspection::Inspection;
use crate::cluster::Tolerance;
use crate::placement::{Bounds, DomainCaps, Held, RulesInForce, ShareKind, Shares, Unsatisfiable};

impl Bounds {
    /// The bounds of a check in which some services count with their loads.
    ///
    /// Held replicas can leave a base no room for its floors, and only a plan finds out whether they do. So
    /// such a check has none.
    pub(crate) fn of_check(
        held: &Held<'_>,
        rules: RulesInForce,
        tolerance: Tolerance,
    ) -> Result<Self, Unsatisfiable> {
        let plain =
            Shares::under(held.topology, held.mapping.digits(), rules)?.tolerance(tolerance);
        let shares = plain.choose(held, rules, None);
        Ok(Self::new(held, if held.is_empty() { rules } else { rules.without_floors() }, shares))
    }
}

impl Shares {
    /// Turns plain shares into those that apply. `stored` is the kind that a plan was made for.
    ///
    /// A hold alone must cause no moves. So a mapping keeps the first kind for which it is valid and
    /// balanced. Any other mapping has to change anyway, and gets the safest kind.
    pub(crate) fn choose(
        self,
        held: &Held<'_>,
        rules: RulesInForce,
        stored: Option<ShareKind>,
    ) -> Self {
        let applies = |shares: &Self| match stored {
            Some(kind) => shares.kind() == kind,
            None => is_valid_and_balanced(held, rules, shares),
        };
        // Held loads would shift the other bands by their rounding.
        if held.is_empty() || applies(&self) {
            return self;
        }
        let by_loads = held.shares(&self, rules, ShareKind::Held);
        // A bootstrap with a put lock is balanced by the loads alone.
        if applies(&by_loads) {
            return by_loads;
        }
        let capped = held.shares(&self, rules, ShareKind::HeldAndCapped);
        if capped.services() == by_loads.services() { by_loads } else { capped }
    }
}

/// Balance is not enough to keep a kind of shares. A repair could leave the bands, and the next plan
/// would then have other shares, and further moves.
fn is_valid_and_balanced(held: &Held<'_>, rules: RulesInForce, shares: &Shares) -> bool {
    if !held.is_balanced(shares) {
        return false;
    }
    let options = CheckOptions::new(rules.to_rules()).examples(0);
    let caps = DomainCaps::new(held.topology, options.rules, Some(shares));
    Inspection::new(held.mapping, held.topology, &options).run(&caps).breaches.is_empty()
}
