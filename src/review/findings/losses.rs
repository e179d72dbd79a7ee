//! Losses of domains that harm bases, and the settings that may prevent this.

use crate::check::{CheckReport, ServiceLoad};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::review::case::Case;
use crate::review::drawback::LossKind;
use crate::review::guards::{Baseline, Confined, Decline, Exposure, ToleranceDrop, WorstLoss};
use crate::review::{Concern, Drawback, Proposal, Review, Setting};

/// The maximum number of changes of a base after which the tolerated losses are checked.
const WAVES: usize = 8;

/// A loss that does more harm in one state than in another.
#[derive(Clone, Copy)]
enum Loss<'a> {
    Destroys(&'a Confined),
    Stops(&'a ToleranceDrop),
    Grown(&'a WorstLoss),
}

impl<'a> Loss<'a> {
    /// The losses of a comparison, the worst first.
    fn all(decline: &'a Decline) -> impl Iterator<Item = Self> {
        let destroys = decline.confined.iter().rev().map(Self::Destroys);
        let stops = decline.losses.iter().map(Self::Stops);
        destroys.chain(stops).chain(decline.grown.iter().map(Self::Grown))
    }

    fn warning(self, baseline: Baseline) -> Drawback {
        match self {
            Self::Destroys(loss) => Drawback::new(Concern::DataLoss, loss.sentence(baseline))
                .with_loss(LossKind::single(loss.level, Harm::Dead))
                .with_bases(loss.bases)
                .with_names(&loss.domain),
            Self::Stops(loss) => Drawback::new(Concern::QuorumLoss, loss.sentence(baseline))
                .with_loss(LossKind {
                    level: loss.level,
                    domains: loss.named_domains(),
                    harm: Harm::WithoutQuorum,
                })
                .with_bases(loss.named_bases())
                .with_names(&loss.domains),
            Self::Grown(loss) => {
                let concern = match loss.harm {
                    Harm::Dead => Concern::LargerDataLoss,
                    Harm::WithoutQuorum => Concern::LargerLoss,
                };
                Drawback::new(concern, loss.sentence(baseline)).about(loss)
            }
        }
    }
}

impl Drawback {
    /// Sets the loss, the domain and the bases.
    pub(in crate::review) fn about(self, loss: &WorstLoss) -> Self {
        let kind = LossKind::single(loss.level, loss.harm);
        self.with_loss(kind).with_bases(loss.bases).with_names([&loss.domain])
    }
}

/// The warnings for a comparison of two states, without proposals.
pub(in crate::review) fn loss_warnings(decline: &Decline, baseline: Baseline) -> Vec<Drawback> {
    Loss::all(decline).map(|loss| loss.warning(baseline)).collect()
}

impl Case<'_> {
    /// Warns if the cluster survives fewer losses between two waves than before and after the plan.
    pub(super) fn waves(&self, review: &Review) -> Option<Drawback> {
        let plan = &review.plan;
        // Exchanges keep the count of each domain between its ends. That is enough, unless the quorum
        // changes, or a base can spare both a domain with two replicas and a further one.
        let is_resized =
            || plan.changes().any(|change| change.from.is_none() || change.to.is_none());
        if plan.waves().len() < 2 || (self.options.rules.replicas() < 7 && !is_resized()) {
            return None;
        }

        // The weakest base decides, whichever wave leaves it in this state.
        let plan = &plan.in_layers();
        let level = (1..plan.waves().len().min(WAVES)).find_map(|waves| {
            let between = self.mapping.apply_waves(plan, waves).ok()?;
            Exposure::new(&between, &self.topology)
                .weaker_level([self.exposure(), &review.exposure])
        })?;
        let text = format!(
            "between two waves, the cluster tolerates fewer {level} failures than before and after the plan"
        );
        Some(Drawback::new(Concern::Waves, text))
    }

    /// The losses that harm more bases after the plan than before.
    pub(super) fn losses(&self, review: &Review) -> Vec<Drawback> {
        let decline = review.safety.decline();
        Loss::all(&decline).map(|loss| self.loss_drawback(loss, review)).collect()
    }

    /// What a loss after the plan is compared with. `domain` names the lost domain, unless it is any.
    pub(super) fn baseline(
        &self,
        loss: LossKind,
        domain: Option<&str>,
        review: &Review,
    ) -> Baseline {
        let is_down = |load: &ServiceLoad| load.service.is_some() && !load.up;
        if !review.safety.check_before.loads().iter().any(|load| is_down(load) && load.load > 0) {
            return Baseline::Before;
        }
        let now = (loss.domains == 1).then(|| {
            let examples = if domain.is_some() { usize::MAX } else { 1 };
            let options = WorstOptions::new(loss.level, 1).harm(loss.harm).examples(examples);
            let losses = self.mapping.worst_losses(&self.topology, &options);
            let is_meant =
                |lost: &&DomainsLost| domain.is_none_or(|name| lost.domains().eq([name]));
            losses.worst().iter().find(is_meant).map_or(0, DomainsLost::hurt)
        });
        Baseline::BeforeOutage { now }
    }

    fn loss_drawback(&self, loss: Loss<'_>, review: &Review) -> Drawback {
        let plain = loss.warning(Baseline::Before);
        let baseline = match (loss, plain.loss) {
            // This number is for all domains of the level together.
            (Loss::Destroys(Confined { domain: None, level, .. }), Some(kind)) => {
                let now = review.safety.spread_before.confined(*level).try_into().ok();
                match self.baseline(kind, None, review) {
                    Baseline::Before => Baseline::Before,
                    _ => Baseline::BeforeOutage { now },
                }
            }
            (_, Some(kind)) => self.baseline(kind, plain.domain(), review),
            (_, None) => Baseline::Before,
        };
        let mut drawback = loss.warning(baseline);
        // A loss without a name is one of a level that had none.
        if let (Some(_), Some(LossKind { level, harm, .. })) = (drawback.domain(), drawback.loss) {
            drawback =
                drawback.mild_if(!self.exposure().is_far_safer_than(&review.exposure, level, harm));
        }
        if let Loss::Grown(loss) = loss {
            // Read alone, the count of a milder domain would pass for the worst one.
            if loss.bases < review.exposure.harmed(loss.level, loss.harm, None) {
                let fact = format!("more bases depend on a single {}", loss.level);
                drawback = Drawback { text: fact, ..drawback }.because(loss.sentence(baseline));
            }
            return drawback;
        }
        let proposal = self.backup_caps(&drawback, review);
        drawback.with_proposals(proposal)
    }

    /// What the default caps can't do against the loss of a named domain that was harmless.
    fn backup_caps(&self, drawback: &Drawback, review: &Review) -> Option<Proposal> {
        let LossKind { level, harm, .. } = drawback.loss?;
        drawback.domain()?;
        let rules = review.rules().to_rules();
        let (_, capped) =
            self.exposure().keeping_harmless(&self.topology, rules, level, harm).ok()?;
        let effect = match harm {
            Harm::WithoutQuorum => "lets every base survive this loss",
            Harm::Dead => "keeps this loss from destroying data",
        };
        Some(Proposal::new([Setting::named_caps(&self.topology, &capped)?], effect))
    }
}

/// The number of replicas on services that are down or missing from the list.
pub(in crate::review) fn replicas_down(check: &CheckReport) -> u64 {
    check.loads().iter().filter(|load| !load.up).map(|load| load.load).sum()
}
