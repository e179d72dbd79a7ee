//! A site whose loss stops bases, although a few more moves would prevent this.

use std::slice;

use crate::cluster::{Level, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::mapping::PrefixMapping;
use crate::review::case::Case;
use crate::review::drawback::LossKind;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, plural};

/// Further moves are few if they are at most one in this many moves of the plan.
const PART_OF_MOVES: usize = 10;

/// They are also few if they are at most one in this many replicas.
const PART_OF_REPLICAS: usize = 50;

/// The moves that a plan may spend to make the loss of a site harmless.
#[derive(Clone, Copy)]
struct MoveBudget {
    /// The maximum number of further moves.
    extra: usize,
    /// The maximum number of all moves.
    total: usize,
}

/// Caps that may make the loss of a site harmless.
struct SiteCaps<'a> {
    caps: Setting,
    site: &'a DomainsLost,
}

impl Case<'_> {
    /// A site whose loss stops bases before and after a clean plan, if a few moves prevent this.
    pub(super) fn vital_site(&self, review: &Review) -> Option<Drawback> {
        let Review { plan, safety, .. } = review;
        let is_warned = safety.losses.iter().any(|loss| loss.level == Level::Site)
            || safety.grown.iter().any(|loss| loss.level == Level::Site);
        let is_vital = self.topology.domains(Level::Site).len() > 1
            && safety.check_after.tolerated(Level::Site) == Some(0);
        if !self.wish.has_moves() || !is_vital || is_warned || !review.is_clean() {
            return None;
        }

        let budget = self.move_budget(plan.moves());
        let vital = vital_sites(&review.after, &self.topology);
        for SiteCaps { caps, site } in self.site_caps(&vital, budget)? {
            let Some(name) = site.domains().next() else { continue };
            let Some(capped) = self.plan_with(slice::from_ref(&caps), &review.immovable) else {
                continue;
            };
            if capped.moves() > budget.total {
                continue;
            }
            // A cap for one site can make another site vital instead.
            let still_vital = vital_sites(&self.apply(&capped), &self.topology);
            let is_harmless = !still_vital.iter().any(|other| other.domains().eq([name]));
            if is_harmless && still_vital.len() < vital.len() {
                let note = site_note(site, caps)?;
                if site.hurt() == vital[0].hurt() && still_vital.is_empty() {
                    return Some(note);
                }
                // A cap for one site passes its bases on to the others. It is only the last resort.
                let for_all_sites = self.against_all_sites(&vital[0], review);
                let before = self.exposure().harmed(Level::Site, Harm::WithoutQuorum, Some(name));
                return for_all_sites.or(Some(note.unchanged_if(site.hurt() <= before)));
            }
        }
        None
    }

    /// The note about the worst site, if a cap for all sites makes each of them harmless.
    fn against_all_sites(&self, worst: &DomainsLost, review: &Review) -> Option<Drawback> {
        let rules = self.options.rules.tolerating(Level::Site, 1).ok()?;
        let caps = Setting::caps(rules, &self.topology);
        let capped = self.plan_with(slice::from_ref(&caps), &review.immovable)?;
        if !vital_sites(&self.apply(&capped), &self.topology).is_empty() {
            return None;
        }
        site_note(worst, caps)
    }

    /// The budget for an alternative to a plan with this number of moves.
    fn move_budget(&self, moves: usize) -> MoveBudget {
        let replicas = self.mapping.num_bases() * usize::from(self.options.rules.replicas());
        let extra = (moves / PART_OF_MOVES).max(replicas.div_ceil(PART_OF_REPLICAS));
        MoveBudget { extra, total: moves + extra }
    }

    /// The caps that may fit the budget: a cap for all sites, and then a cap for the site that
    /// stops the fewest bases.
    fn site_caps<'v>(
        &self,
        vital: &'v [DomainsLost],
        budget: MoveBudget,
    ) -> Option<Vec<SiteCaps<'v>>> {
        let rules = self.options.rules;
        let tolerant_rules = rules.tolerating(Level::Site, 1).ok()?;
        let worst = vital.first()?;
        let mildest = vital.last()?;

        let mut candidates = Vec::new();
        // Each base that a site stops before the plan needs a move.
        let min_moves = self.exposure().exposed(Level::Site, Harm::WithoutQuorum) as usize;
        if min_moves <= budget.total {
            let caps = Setting::caps(tolerant_rules, &self.topology);
            candidates.push(SiteCaps { caps, site: worst });
        }
        // The site "-" has no name, so it can't have a cap of its own.
        if let Some(name) = mildest.domains().find(|name| *name != "-")
            && mildest.hurt() as usize <= budget.extra
        {
            let spare = rules.replicas() - rules.quorum();
            let caps = Setting::caps_and(rules, &self.topology, name, spare);
            candidates.push(SiteCaps { caps, site: mildest });
        }
        Some(candidates)
    }
}

/// The note about a site whose loss stops some bases, with the caps that prevent this.
fn site_note(site: &DomainsLost, caps: Setting) -> Option<Drawback> {
    let name = site.domains().next()?;
    let stopped = plural(site.hurt().into(), "base");
    let text = format!("the loss of site {} would stop {stopped}", Shown(name));
    let effect = format!("lets every base survive the loss of site {}", Shown(name));
    let note = Drawback::note(Concern::VitalSite, text)
        .with_loss(LossKind::single(Level::Site, Harm::WithoutQuorum))
        .with_bases(site.hurt())
        .with_names([name]);
    Some(note.with_proposals([Proposal::new([caps], effect)]))
}

/// The sites whose loss stops bases, the worst first.
fn vital_sites(mapping: &PrefixMapping, cluster: &Topology) -> Vec<DomainsLost> {
    let options = WorstOptions::new(Level::Site, 1).examples(cluster.domains(Level::Site).len());
    let losses = mapping.worst_losses(cluster, &options);
    losses.worst().iter().filter(|site| site.hurt() > 0).cloned().collect()
}
