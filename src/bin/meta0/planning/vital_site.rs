//! A site whose loss stops bases before and after a plan, although a few more moves would prevent
//! this. The plan doesn't make the cluster less safe, so nothing else warns of it.

use meta0::{DomainsLost, Level, Plan, PrefixMapping, Rules, Topology, WorstOptions};

use crate::cluster::topology::with_up;
use crate::safety::price::load_price;
use crate::safety::{Transition, cost};
use crate::text::note::{Note, VITAL_SITE};
use crate::text::words::{caps_text, plural};

/// Further moves are few if they are at most one in this many moves of the plan.
const PART_OF_MOVES: usize = 10;

/// They are also few if they are at most one in this many replicas.
const PART_OF_REPLICAS: usize = 50;

pub(super) struct VitalSite {
    pub(super) note: Note,
    /// The safer plan under the original rules, if it costs nothing.
    pub(super) free: Option<Plan>,
}

impl VitalSite {
    /// `None` if the plan leaves more urgent problems.
    pub(super) fn new(transition: &Transition<'_>) -> Option<Self> {
        let Transition { rules, plan, before: before @ (mapping, cluster), safety, .. } =
            *transition;
        let is = &safety.check_after;
        let is_new = safety.losses.iter().any(|loss| loss.level == Level::Site);
        let has_sites = cluster.domains(Level::Site).len() > 1;
        if !has_sites || is_new || !is.is_clean() || is.tolerated(Level::Site) != Some(0) {
            return None;
        }
        let replicas = mapping.digits().count() * usize::from(rules.replicas());
        let few = (plan.moves() / PART_OF_MOVES).max(replicas.div_ceil(PART_OF_REPLICAS));
        // Each base that a site stops before the plan needs a move.
        let needed = || {
            let stopped = vital_sites(mapping, &with_up(cluster, cluster.by_location()));
            stopped.iter().map(|site| site.hurt() as usize).sum::<usize>()
        };
        let vital = vital_sites(transition.after.0, cluster);
        let (worst, mildest) = (vital.first()?, vital.last()?);
        let for_all =
            rules.tolerating(Level::Site, 1).ok().filter(|_| needed() <= plan.moves() + few);
        let for_one = with_cap(cluster, mildest, rules).filter(|_| mildest.hurt() as usize <= few);
        let ways = [
            for_all.map(|it| (it, cluster, worst)),
            for_one.as_ref().map(|it| (rules, it, mildest)),
        ];
        ways.into_iter().flatten().find_map(|(rules, capped, site)| {
            let other = (transition.replan)(rules, capped)
                .ok()
                .filter(|it| it.moves() <= plan.moves() + few)?;
            let left = vital_sites(&mapping.apply(&other).ok()?, cluster);
            let name = site.domains().next()?;
            if left.len() >= vital.len() || left.iter().any(|it| it.domains().eq([name])) {
                return None;
            }
            let text = format!("the loss of site {name} can stop {}", plural(site.hurt(), "base"));
            let (caps, loads) =
                (caps_text(rules, capped.at_most()), load_price(plan, &other, before));
            let drawbacks =
                other.safety(mapping, capped, &transition.options.clone().rules(rules)).ok()?;
            let harm = if safety.is_kept() && !drawbacks.is_kept() {
                ", but it moves replicas closer together elsewhere"
            } else {
                ""
            };
            let hint =
                format!("--at-most {caps} prevents this, with {}{loads}{harm}", cost(plan, &other));
            let free = transition.for_free(&other).map(|(plan, _)| plan);
            Some(Self { note: Note::with_hint(VITAL_SITE, text, hint), free })
        })
    }
}

/// The sites whose loss stops bases, the worst first.
fn vital_sites(mapping: &PrefixMapping, cluster: &Topology) -> Vec<DomainsLost> {
    let options = WorstOptions::new(Level::Site, 1).examples(cluster.domains(Level::Site).len());
    let losses = mapping.worst_losses(cluster, &options);
    losses.worst().iter().filter(|site| site.hurt() > 0).cloned().collect()
}

/// The cluster in which a site has only as many replicas of a base as the base can spare.
fn with_cap(cluster: &Topology, site: &DomainsLost, rules: Rules) -> Option<Topology> {
    let cap = (rules.replicas() - rules.quorum()).try_into().ok()?;
    let name = site.domains().find(|name| *name != "-")?;
    cluster.with_at_most(cluster.at_most().chain([(name, cap)])).ok()
}
