//! Losses of domains that harm bases, and the caps that may prevent this.

use std::collections::BTreeSet;

use crate::check::{CheckReport, ServiceLoad};
use crate::cluster::{InputError, Level, RulesError};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::review::case::Case;
use crate::review::drawback::LossKind;
use crate::review::guards::{Baseline, Confined, Decline, Exposure, ToleranceDrop, WorstLoss};
use crate::review::{Concern, Drawback, Proposal, Review, Safety, Setting};
use crate::util::plural;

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
            Self::Destroys(loss) => Drawback::warning(Concern::DataLoss, loss.sentence(baseline))
                .with_loss(LossKind::single(loss.level, Harm::Dead))
                .with_bases(loss.bases)
                .with_names(&loss.domain),
            Self::Stops(loss) => Drawback::warning(Concern::QuorumLoss, loss.sentence(baseline))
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
                Drawback::warning(concern, loss.sentence(baseline)).about(loss)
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
    /// The losses that harm more bases after the plan than before, each with a cap against it.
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
        let is_down = |load: &ServiceLoad| load.service().is_some() && !load.is_up();
        if !review.safety.check_before.loads().iter().any(|load| is_down(load) && load.load() > 0) {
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

    /// The drawback for a loss, with a proposal or with the reason why there is none.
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
        let proposal = match loss {
            Loss::Destroys(loss) => self.against_data_loss(loss, &review.safety.confined),
            Loss::Stops(loss) => self.against_quorum_loss(loss),
            Loss::Grown(loss) => {
                drawback.is_excused = !is_rounding(loss)
                    && is_no_worse_than_now(loss, baseline)
                    && is_plain_repair(&review.safety);
                drawback.is_warning = !is_rounding(loss) && !drawback.is_excused;
                // Read alone, the count of a milder domain would pass for the worst one.
                if loss.bases < review.exposure.harmed(loss.level, loss.harm, None) {
                    let fact = format!("more bases depend on a single {}", loss.level);
                    drawback = Drawback { text: fact, ..drawback }.because(loss.sentence(baseline));
                }
                return drawback.with_proposals(self.against_loss(loss, review));
            }
        };
        match proposal {
            Ok(proposal) => drawback.proposals.push(proposal),
            Err(obstacle) => drawback.obstacle = Some(obstacle),
        }
        drawback
    }

    /// The same case with caps that keep all harmless losses of a state harmless.
    pub(in crate::review) fn keeping_tolerance(
        &self,
        exposure: &Exposure,
    ) -> Result<Self, InputError> {
        let mut case = self.clone();
        for harm in Harm::ALL {
            for level in Level::ALL {
                case.keep_harmless(exposure, level, harm).map_err(|error| {
                    InputError::new(too_few_replicas(error, level)).under("keep_tolerance")
                })?;
            }
        }
        Ok(case)
    }

    /// Adds the caps that keep the harmless losses of one level harmless.
    fn keep_harmless(
        &mut self,
        exposure: &Exposure,
        level: Level,
        harm: Harm,
    ) -> Result<(), RulesError> {
        let (rules, topology) =
            exposure.keep_tolerance(&self.topology, self.options.rules, level, harm)?;
        self.options.rules = rules;
        self.topology = topology.into();
        Ok(())
    }

    /// The caps that keep the quorums in the losses of a level, and of all finer ones.
    fn against_quorum_loss(&self, loss: &ToleranceDrop) -> Result<Proposal, String> {
        let mut case = self.clone();
        for level in Level::ALL.into_iter().filter(|&level| level >= loss.level) {
            match case.keep_harmless(self.exposure(), level, Harm::WithoutQuorum) {
                // If the plan removes replicas, no cap can keep every tolerance. For the finer
                // levels, as much as possible is enough.
                Err(RulesError::TooMuchDegradation { most, .. }) if level > loss.level => {
                    let rules = &mut case.options.rules;
                    *rules = rules.tolerating(level, most).unwrap_or(*rules);
                }
                result => result.map_err(|error| too_few_replicas(error, level))?,
            }
        }
        let effect = format!("lets every base survive the loss of {}", loss.lost());
        Ok(Proposal::new([case.caps()], effect).at(loss.level))
    }

    /// The caps against `all` new losses that destroy data. The promise mentions only `named`.
    fn against_data_loss(&self, named: &Confined, all: &[Confined]) -> Result<Proposal, String> {
        if self.options.rules.replicas() == 1 {
            return Err("a base needs 2 replicas to keep its data if a replica is lost".to_owned());
        }
        let mut case = self.clone();
        for loss in all {
            case.keep_harmless(self.exposure(), loss.level, Harm::Dead)
                .map_err(|error| error.to_string())?;
        }
        let effect = format!("keeps the loss of {} from destroying data", named.lost());
        Ok(Proposal::new([case.caps()], effect).at(named.level))
    }

    /// The cap with which no loss of one domain of the same level does this harm, if the cluster
    /// can satisfy it. A cap for one domain would only pass its bases on to another.
    pub(super) fn against_loss(&self, loss: &WorstLoss, review: &Review) -> Option<Proposal> {
        let WorstLoss { level, harm, .. } = *loss;
        let rules = self.options.rules;
        let cap = rules.replicas() - harm.needed(rules.replicas());
        let capped = rules.at_most(level, cap).ok()?;
        let is_in_effect = rules.cap(level) <= cap;
        if is_in_effect
            || !review.target.can_keep(capped)
            || !self.has_room_beside_holds(review, level, cap)
        {
            return None;
        }
        let effect = match harm {
            Harm::WithoutQuorum => format!("lets every base survive the loss of one {level}"),
            Harm::Dead => format!("keeps the loss of one {level} from destroying data"),
        };
        Some(Proposal::new([Setting::caps(capped, &self.topology)], effect).at(level))
    }

    /// Whether all replicas fit under a cap, although held services get no further ones. If not, a
    /// plan would have to waive the cap for most bases, which is slow.
    fn has_room_beside_holds(&self, review: &Review, level: Level, cap: u16) -> bool {
        if !self.has_holds() {
            return true;
        }
        let target = &review.target;
        let bases = self.mapping.num_bases() as u64;
        let held = BTreeSet::from_iter(self.select(&self.options.hold));
        let mut room_by_domain = vec![0; target.domains(level).len()];
        for load in review.safety.check_before.loads() {
            let Some(service) = load.service() else { continue };
            let domain = target.domain_at(level, service);
            if held.contains(&service) || target.at(service).is_put_locked() {
                room_by_domain[domain] += load.load();
            } else if target.at(service).is_available() {
                // A service can hold one replica of each base.
                room_by_domain[domain] += bases;
            }
        }

        let max_room = bases * u64::from(cap);
        let total: u64 = room_by_domain.into_iter().map(|room| room.min(max_room)).sum();
        total >= bases * u64::from(self.options.rules.replicas())
    }
}

/// Whether a loss that stopped bases already stops a single one more. The rounding of fair shares
/// can cause that in any plan, so it is only a note.
fn is_rounding(loss: &WorstLoss) -> bool {
    loss.harm == Harm::WithoutQuorum && loss.before > 0 && loss.bases == loss.before + 1
}

/// Whether services are down, and a loss that stopped bases before this outage stops no more bases
/// than it does now. A warning would hold up the repair, while bases lack replicas.
fn is_no_worse_than_now(loss: &WorstLoss, baseline: Baseline) -> bool {
    let Baseline::BeforeOutage { now: Some(now) } = baseline else { return false };
    loss.harm == Harm::WithoutQuorum && loss.before > 0 && loss.bases <= now
}

/// Whether a plan leaves fewer replicas down, and empties no service that is up. Any other plan can
/// wait for a person, even during an outage.
fn is_plain_repair(safety: &Safety) -> bool {
    let Safety { check_before, check_after, .. } = safety;
    let is_emptied = |after: &ServiceLoad| {
        let before = check_before.load_of(after.name()).map_or(0, ServiceLoad::load);
        // A limited plan only begins to empty a service.
        let is_leaving = after.load() == 0 || !after.is_available();
        after.is_up() && after.load() < before && is_leaving
    };
    replicas_down(check_after) < replicas_down(check_before)
        && !check_after.loads().iter().any(is_emptied)
}

/// The number of replicas on services that are down or missing from the list.
pub(super) fn replicas_down(check: &CheckReport) -> u64 {
    check.loads().iter().filter(|load| !load.is_up()).map(ServiceLoad::load).sum()
}

/// The message for a tolerance that no cap can keep.
fn too_few_replicas(error: RulesError, level: Level) -> String {
    let RulesError::TooMuchDegradation { degradation, replicas, .. } = error else {
        return error.to_string();
    };
    let replicas = plural(replicas.into(), "replica");
    let lost = plural(degradation.into(), &level.to_string());
    format!("a base with {replicas} can't survive the loss of {lost}, as it does now")
}
