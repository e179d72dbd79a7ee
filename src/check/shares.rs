//! Chooses the shares by which a mapping is planned, proven and checked.

use super::CheckOptions;
use super::inspection::Inspection;
use crate::cluster::Tolerance;
use crate::placement::{DomainCaps, Excess, Held, RulesInForce, ShareKind, Shares, Unsatisfiable};

impl Held<'_> {
    /// The shares of a check in which these services count with their loads.
    pub(crate) fn shares_of_check(
        &self,
        rules: RulesInForce,
        tolerance: Tolerance,
    ) -> Result<Shares, Unsatisfiable> {
        let plain = Shares::under(self.topology, self.mapping.digits(), rules)?;
        Ok(plain.tolerance(tolerance).choose(self, rules, None))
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
        // A bootstrap without the held services is balanced by the loads alone.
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
    if rules.has_prices() && Excess::new(held.mapping, held.topology, rules).total > shares.excess {
        return false;
    }
    let options = CheckOptions::new(rules.hard()).examples(0);
    let caps = DomainCaps::new(held.topology, options.rules, Some(shares));
    Inspection::new(held.mapping, held.topology, &options).run(&caps).breaches.is_empty()
}
