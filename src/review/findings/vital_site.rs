//! A site whose loss stops bases, although a few more moves would prevent this.

use crate::cluster::{Level, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::mapping::PrefixMapping;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, plural};

/// Further moves are few if they are at most one in this many moves of the plan.
const PART_OF_MOVES: usize = 10;

/// They are also few if they are at most one in this many replicas.
const PART_OF_REPLICAS: usize = 50;

impl Case<'_> {
    /// A site whose loss stops bases before and after a clean plan, if a few moves prevent this.
    pub(super) fn vital_site(&self, review: &Review) -> Option<Drawback> {
        let Review { plan, safety, .. } = review;
        let is_warned = safety.losses.iter().any(|loss| loss.level == Level::Site)
            || safety.grown.iter().any(|loss| loss.level == Level::Site);
        let is_vital = self.topology.domains(Level::Site).len() > 1
            && safety.check_after.tolerated(Level::Site) == Some(0);
        let has_moves = !self.wish.is_bootstrap() && !self.wish.is_check();
        if !has_moves || !is_vital || is_warned || !review.is_clean() {
            return None;
        }
        let rules = self.options.rules;
        let replicas = self.mapping.num_bases() * usize::from(rules.replicas());
        let few = (plan.moves() / PART_OF_MOVES).max(replicas.div_ceil(PART_OF_REPLICAS));
        let most = plan.moves() + few;
        let vital = vital_sites(&review.after, &self.topology);
        self.site_caps(&vital, few, most)?.into_iter().find_map(|(caps, site)| {
            let name = site.domains().next()?;
            let settings = [caps];
            let other = self.plan_with(&settings, &review.immovable)?;
            if other.moves() > most {
                return None;
            }
            let left = vital_sites(&self.apply(&other), &self.topology);
            if left.len() >= vital.len() || left.iter().any(|other| other.domains().eq([name])) {
                return None;
            }
            let bases = plural(site.hurt().into(), "base");
            let text = format!("the loss of site {} would stop {bases}", Shown(name));
            let effect = format!("makes the loss of site {} harmless", Shown(name));
            let note = Drawback::note(Concern::VitalSite, text).with_bases(site.hurt());
            Some(note.with_names([name]).with_proposals([Proposal::new(settings, effect)]))
        })
    }

    /// The caps that may take at most `most` moves, each with the site that it is for: a cap for all
    /// sites, and one for the site that stops the fewest bases, if these are `few`.
    fn site_caps<'v>(
        &self,
        vital: &'v [DomainsLost],
        few: usize,
        most: usize,
    ) -> Option<Vec<(Setting, &'v DomainsLost)>> {
        let rules = self.options.rules;
        let capped = rules.tolerating(Level::Site, 1).ok()?;
        let mut caps = Vec::new();
        // Each base that a site stops before the plan needs a move.
        if self.exposure().exposed(Level::Site, Harm::WithoutQuorum) as usize <= most {
            caps.push((Setting::caps(capped, &self.topology), vital.first()?));
        }
        let mildest = vital.last()?;
        if let Some(name) = mildest.domains().find(|name| *name != "-")
            && mildest.hurt() as usize <= few
        {
            let spare = rules.replicas() - rules.quorum();
            caps.push((Setting::caps_and(rules, &self.topology, name, spare), mildest));
        }
        Some(caps)
    }
}

/// The sites whose loss stops bases, the worst first.
fn vital_sites(mapping: &PrefixMapping, cluster: &Topology) -> Vec<DomainsLost> {
    let options = WorstOptions::new(Level::Site, 1).examples(cluster.domains(Level::Site).len());
    let losses = mapping.worst_losses(cluster, &options);
    losses.worst().iter().filter(|site| site.hurt() > 0).cloned().collect()
}
