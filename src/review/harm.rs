//! The drawbacks that decide on plan and verdict, and the stricter rules that may prevent them.

use std::collections::BTreeSet;

use super::case::Case;
use super::{Concern, Drawback, Proposal, Review, Setting};
use crate::cluster::{InputError, Level, RulesError, Service, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::mapping::PrefixMapping;
use crate::plan::WithoutSteps;
use crate::util::{Shown, first_few, plural};

/// Further moves are few if they are at most one in this many moves of the plan.
const PART_OF_MOVES: usize = 10;

/// They are also few if they are at most one in this many replicas.
const PART_OF_REPLICAS: usize = 50;

const PREVENTS: &str = "prevents this";

impl Case<'_> {
    pub(super) fn harms(&self, review: &Review) -> Vec<Drawback> {
        let all =
            [Self::quorum_loss, Self::crowding, Self::data_loss, Self::waiting, Self::vital_site];
        all.iter().filter_map(|find| find(self, review)).collect()
    }

    /// The input with caps that keep all harmless losses harmless.
    pub(super) fn keeping_tolerance(&self) -> Result<Self, InputError> {
        let mut case = self.clone();
        for (harm, level) in Harm::ALL.into_iter().flat_map(|it| Level::ALL.map(|at| (it, at))) {
            let kept = case.keep(level, harm).map_err(|it| too_few_replicas(it, level));
            kept.map_err(|it| InputError::new(it).under("keep_tolerance"))?;
        }
        Ok(case)
    }

    fn keep(&mut self, level: Level, harm: Harm) -> Result<(), RulesError> {
        (self.options.rules, self.topology) =
            self.mapping.keep_tolerance(&self.topology, self.options.rules, level, harm)?;
        Ok(())
    }

    pub(super) fn caps(&self) -> Setting {
        Setting::caps(self.options.rules, &self.topology, [])
    }

    fn quorum_loss(&self, Review { safety, .. }: &Review) -> Option<Drawback> {
        let (first, last) = (safety.losses.first()?, safety.losses.last()?);
        let is_whole = self.topology.services().iter().all(Service::is_up);
        let damage = if is_whole { "" } else { " (services that are down count as up)" };
        let mut found = Drawback::new(Concern::QuorumLoss, format!("{first}{damage}"));
        // If no cap can prevent the loss for sites, one may still do so for racks or hosts.
        for level in Level::ALL.into_iter().filter(|&level| level <= last.level) {
            let named = safety.losses.iter().map(|loss| loss.level).find(|&it| it >= level);
            let effect =
                if level > first.level { &format!("{PREVENTS} for {level}s") } else { PREVENTS };
            match self.quorum_caps(level, named) {
                Ok(caps) => {
                    found.proposals.push(Proposal { level, ..Proposal::new([caps], effect) });
                }
                Err(obstacle) => _ = found.obstacle.get_or_insert(obstacle),
            }
        }
        Some(Drawback { bases: first.bases.into(), names: first.domains.clone(), ..found })
    }

    /// The caps that keep the quorums in the losses of a level, and of all finer ones.
    fn quorum_caps(&self, coarsest: Level, named: Option<Level>) -> Result<Setting, String> {
        let mut case = self.clone();
        for level in Level::ALL.into_iter().filter(|&level| level >= coarsest) {
            match case.keep(level, Harm::WithoutQuorum) {
                // If the plan removes replicas, no cap can keep every tolerance. So as much as
                // possible is enough, except for the loss that the report names.
                Err(RulesError::TooMuchDegradation { most, .. }) if Some(level) != named => {
                    let rules = &mut case.options.rules;
                    *rules = rules.tolerating(level, most).unwrap_or(*rules);
                }
                kept => kept.map_err(|error| too_few_replicas(error, level))?,
            }
        }
        Ok(case.caps())
    }

    fn data_loss(&self, Review { safety, .. }: &Review) -> Option<Drawback> {
        let (finest, mut case) = (safety.confined.last()?, self.clone());
        let mut found = Drawback::new(Concern::DataLoss, finest.to_string());
        (found.bases, found.names) = (finest.bases, Vec::from_iter(finest.domain.clone()));
        found.obstacle = (self.options.rules.replicas() == 1)
            .then(|| "a base needs 2 replicas to keep its data if a replica is lost".to_owned());
        let kept = safety.confined.iter().try_for_each(|it| case.keep(it.level, Harm::Dead));
        Some(found.propose(kept.map(|()| [case.caps()]), "prevents the loss of data"))
    }

    fn crowding(&self, Review { safety, .. }: &Review) -> Option<Drawback> {
        let bases = Some(safety.crowded as u64).filter(|&bases| bases > 0)?;
        let found = Drawback::new(Concern::Crowding, safety.to_string().lines().last()?.into());
        let spread = (!self.options.rules.is_spread()).then_some([Setting::Spread(true)]);
        Some(Drawback { bases, ..found }.propose(spread, PREVENTS))
    }

    fn waiting(&self, review: &Review) -> Option<Drawback> {
        review.safety.check_before.loads().iter().find(|it| !it.is_up())?;
        let waiting = self.blocked(&review.plan).filter_map(|(base, reason)| match reason {
            WithoutSteps::PeerDown { service } => Some((base, service)),
            _ => None,
        });
        let (bases, peers): (Vec<_>, BTreeSet<_>) = waiting.unzip();
        let (bases, down) = (bases.len() as u64, first_few(peers.iter().map(|it| Shown(it)), 2));
        let some = plural(bases, "base");
        let text = format!("the changes of {some} have to wait for a peer that is down ({down})");
        let names = peers.into_iter().collect();
        (bases > 0).then(|| Drawback { bases, names, ..Drawback::new(Concern::Waiting, text) })
    }

    /// A site whose loss stops bases before and after a clean plan, if a few moves prevent this.
    fn vital_site(&self, review @ Review { plan, safety, .. }: &Review) -> Option<Drawback> {
        let (cluster, rules, is) = (&self.topology, self.options.rules, &safety.check_after);
        let is_new = safety.losses.iter().any(|loss| loss.level == Level::Site);
        let has_sites = cluster.domains(Level::Site).len() > 1;
        if !has_sites || is_new || !is.is_clean() || is.tolerated(Level::Site) != Some(0) {
            return None;
        }
        let replicas = self.mapping.num_bases() * usize::from(rules.replicas());
        let few = (plan.moves() / PART_OF_MOVES).max(replicas.div_ceil(PART_OF_REPLICAS));
        let (most, vital) = (plan.moves() + few, vital_sites(&review.after, cluster));
        let (worst, mildest, capped) =
            (vital.first()?, vital.last()?, rules.tolerating(Level::Site, 1).ok()?);
        // Each base that a site stops before the plan needs a move.
        let whole = cluster.with_each(cluster.by_location(), |it| it.with_up(true));
        let needed: u32 = vital_sites(self.mapping, &whole).iter().map(DomainsLost::hurt).sum();
        let for_all =
            (needed as usize <= most).then(|| (Setting::caps(capped, cluster, []), worst));
        let one = mildest.domains().find(|name| *name != "-" && mildest.hurt() as usize <= few);
        let spare = rules.replicas() - rules.quorum();
        let for_one = one.map(|name| (Setting::caps(rules, cluster, [(name, spare)]), mildest));
        for_all.into_iter().chain(for_one).find_map(|(caps, site)| {
            let (settings, name, bases) = ([caps], site.domains().next()?, site.hurt().into());
            let other = self.replan(review, &settings).filter(|it| it.moves() <= most)?;
            let left = vital_sites(&self.apply(&other), cluster);
            let text =
                format!("the loss of site {} can stop {}", Shown(name), plural(bases, "base"));
            let found = Drawback::new(Concern::VitalSite, text).propose([settings], PREVENTS);
            let helps = left.len() < vital.len() && left.iter().all(|it| it.domains().ne([name]));
            helps.then(|| Drawback { bases, names: vec![name.into()], ..found })
        })
    }
}

/// The sites whose loss stops bases, the worst first.
fn vital_sites(mapping: &PrefixMapping, cluster: &Topology) -> Vec<DomainsLost> {
    let options = WorstOptions::new(Level::Site, 1).examples(cluster.domains(Level::Site).len());
    let losses = mapping.worst_losses(cluster, &options);
    losses.worst().iter().filter(|site| site.hurt() > 0).cloned().collect()
}

fn too_few_replicas(error: RulesError, level: Level) -> String {
    let RulesError::TooMuchDegradation { degradation, replicas, .. } = error else {
        return error.to_string();
    };
    let (replicas, now) =
        (plural(replicas.into(), "replica"), plural(degradation.into(), &level.to_string()));
    format!("a base with {replicas} can't survive the loss of {now}, as it does now")
}
