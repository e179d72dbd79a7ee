//! Notes about the worst losses of a state, whether or not a plan has changed them.

use crate::cluster::{Level, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::mapping::PrefixMapping;
use crate::review::case::Case;
use crate::review::drawback::LossKind;
use crate::review::guards::{Baseline, Exposure, SEARCH_STEPS, WorstLoss};
use crate::review::{Concern, Drawback, Review};
use crate::util::{Shown, grouped, plural};

impl Case<'_> {
    /// Notes about the worst losses that no other drawback names.
    pub(super) fn worst_losses(&self, review: &Review) -> Vec<Drawback> {
        let mut notes: Vec<Drawback> = Vec::new();
        for loss in self.notable_losses(review) {
            let note = self.loss_note(&loss, review);
            let is_same = |other: &Drawback| {
                other.loss == note.loss && other.implies(&note, &review.exposure)
            };
            if !review.drawbacks.iter().chain(&notes).any(is_same) {
                notes.push(note);
            }
        }
        notes
    }

    fn loss_note(&self, loss: &WorstLoss, review: &Review) -> Drawback {
        let concern = match loss.harm {
            Harm::Dead => Concern::DataAtRisk,
            Harm::WithoutQuorum => Concern::WorstLoss,
        };
        let has_comparison = !self.wish.is_bootstrap() && loss.bases != loss.before;
        let baseline =
            || self.baseline(LossKind::single(loss.level, loss.harm), Some(&loss.domain), review);
        let text = if has_comparison {
            loss.sentence(baseline())
        } else if self.wish.is_check()
            && let Baseline::BeforeOutage { now: Some(now) } = baseline()
            && now > loss.bases
        {
            let now = WorstLoss { bases: now, ..loss.clone() }.effect();
            format!("{now} now ({} before the outage)", grouped(loss.bases))
        } else {
            loss.effect()
        };
        // Nobody should overlook a loss of data that a rebalance prevents.
        let is_preventable = loss.harm == Harm::Dead && !review.safety.check_after.is_valid();
        let is_unchanged = self.wish.has_moves() && loss.bases <= loss.before && !is_preventable;
        Drawback::new(concern, text).about(loss).unchanged_if(is_unchanged)
    }

    /// The worst loss of data at each level, and the worst losses at the levels of warnings and at
    /// the coarsest level that has several domains.
    fn notable_losses(&self, review: &Review) -> Vec<WorstLoss> {
        let worst = |level, harm| review.exposure.worst_loss(self.exposure(), level, harm);
        let safety = &review.safety;
        let rules = self.options.rules;
        let mut losses = Vec::new();

        // Each loss destroys single replicas.
        if rules.replicas() > 1 {
            let destructive = Level::ALL.into_iter().filter_map(|level| worst(level, Harm::Dead));
            losses.extend(destructive.filter(|loss| self.is_up(loss)));
        }
        // A warning that names a domain is about a new loss, which may not be the worst loss.
        if let Some(finest) = safety.confined.last()
            && finest.domain.is_some()
        {
            losses.extend(worst(finest.level, Harm::Dead));
        }
        // With up to 2 replicas, each loss stops bases.
        if rules.quorum() < rules.replicas() {
            let coarsest =
                Level::ALL.into_iter().find_map(|level| worst(level, Harm::WithoutQuorum));
            losses.extend(coarsest.filter(|loss| self.is_up(loss)));
        }

        let named_domains = safety.losses.iter().filter(|loss| !loss.domains.is_empty());
        losses.extend(named_domains.filter_map(|loss| worst(loss.level, Harm::WithoutQuorum)));
        if let Some(grown) = safety.grown.first() {
            losses.extend(worst(grown.level, grown.harm));
        }
        losses
    }

    /// Whether a service of the lost domain is up. Otherwise the loss has happened already.
    fn is_up(&self, loss: &WorstLoss) -> bool {
        let members = self.topology.in_location(&loss.domain);
        members.into_iter().any(|member| self.topology.at(member).is_up())
    }
}

impl Drawback {
    /// A note about what the same loss does to a later mapping, such as that after the last round
    /// of a scenario. Its number of bases can be 0. `None` unless this drawback is about a loss.
    ///
    /// Services that are down count as up, as in a review.
    #[must_use]
    pub fn recounted(&self, mapping: &PrefixMapping, topology: &Topology) -> Option<Self> {
        Some(Self::of_loss(self.loss?, self.domain(), mapping, topology))
    }

    /// A note about what the loss of a named domain, or the worst one of its kind, does to a mapping.
    pub(super) fn of_loss(
        loss: LossKind,
        name: Option<&str>,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Self {
        let LossKind { level, domains, harm } = loss;
        let bases = if domains == 1 {
            Exposure::new(mapping, topology).harmed(level, harm, name)
        } else {
            let all_up =
                topology.with_each(topology.by_location(), |service| service.with_up(true));
            let count = topology.domains(level).len().min(domains as usize);
            let search = WorstOptions::new(level, count).examples(1).max_steps(SEARCH_STEPS);
            mapping.worst_losses(&all_up, &search).worst().first().map_or(0, DomainsLost::hurt)
        };

        let subject = match name {
            Some(name) => format!("{level} {}", Shown(name)),
            None if domains == 1 => format!("one {level}"),
            None => plural(domains, level),
        };
        let harmed = if bases == 0 { "no base".to_owned() } else { plural(bases, "base") };
        let (concern, verb) = match harm {
            Harm::Dead => (Concern::DataAtRisk, "destroy"),
            Harm::WithoutQuorum => (Concern::WorstLoss, "stop"),
        };
        let note = Self::new(concern, format!("the loss of {subject} would {verb} {harmed}"));
        note.with_loss(loss).with_bases(bases).with_names(name)
    }
}
