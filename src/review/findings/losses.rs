//! Losses of domains that harm bases, and the caps that may prevent this.

use std::collections::BTreeSet;

use crate::cluster::{InputError, Level, RulesError, Topology};
use crate::impact::Harm;
use crate::review::case::Case;
use crate::review::guards::{Baseline, Confined, Decline, Exposure, ToleranceDrop, WorstLoss};
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::plural;

/// A loss that does more harm in one state than in another.
#[derive(Clone, Copy)]
enum Loss<'a> {
    Destroys(&'a Confined),
    Stops(&'a ToleranceDrop),
    Grown(&'a WorstLoss),
}

impl<'a> Loss<'a> {
    /// The losses of a comparison that are worth a sentence, the worst first.
    fn selected(decline: &'a Decline, topology: &Topology) -> Vec<Self> {
        // A base in one host is in one rack too, so a coarser level says more only with more bases.
        let mut confined: Vec<_> = decline.confined.iter().rev().collect();
        confined.dedup_by(|coarser, finer| coarser.bases <= finer.bases);
        let mut selected: Vec<_> = confined.into_iter().map(Self::Destroys).collect();
        // Two levels with equally many domains have the same losses.
        let mut stops: Vec<_> = decline.losses.iter().collect();
        stops.dedup_by_key(|loss| topology.domains(loss.level).len());
        selected.extend(stops.into_iter().map(Self::Stops));
        // With the same numbers, the finest loss says the most, and to destroy more than to stop.
        let is_implied = |loss: &WorstLoss| {
            decline.grown.iter().any(|other| {
                let is_worse = other.level >= loss.level
                    && (other.harm == loss.harm || other.harm == Harm::Dead);
                other != loss
                    && is_worse
                    && (other.bases, other.before) == (loss.bases, loss.before)
            })
        };
        let grown = decline.grown.iter().filter(|loss| !is_implied(loss));
        selected.extend(grown.map(Self::Grown));
        selected
    }

    fn warning(self, baseline: Baseline) -> Drawback {
        match self {
            Self::Destroys(loss) => Drawback::warning(Concern::DataLoss, loss.sentence(baseline))
                .with_bases(loss.bases)
                .with_names(&loss.domain),
            Self::Stops(loss) => Drawback::warning(Concern::QuorumLoss, loss.sentence(baseline))
                .with_bases(loss.named_bases())
                .with_names(&loss.domains),
            Self::Grown(loss) => {
                let concern = match loss.harm {
                    Harm::Dead => Concern::LargerDataLoss,
                    Harm::WithoutQuorum => Concern::LargerLoss,
                };
                Drawback::warning(concern, loss.sentence(baseline))
                    .with_bases(loss.bases)
                    .with_names([&loss.domain])
            }
        }
    }
}

/// The warnings for a comparison of two states, without proposals.
pub(in crate::review) fn loss_warnings(
    decline: &Decline,
    topology: &Topology,
    baseline: Baseline,
) -> Vec<Drawback> {
    Loss::selected(decline, topology).into_iter().map(|loss| loss.warning(baseline)).collect()
}

impl Case<'_> {
    /// The losses that harm more bases after the plan than before, each with a cap against it.
    pub(super) fn losses(&self, review: &Review) -> Vec<Drawback> {
        let decline = review.safety.decline();
        let warning = |loss: Loss<'_>| {
            let warning = loss.warning(Baseline::Before);
            let proposal = match loss {
                Loss::Destroys(loss) => self.against_data_loss(loss, &decline.confined),
                Loss::Stops(loss) => self.against_quorum_loss(loss),
                Loss::Grown(loss) => {
                    let is_warning = !is_rounding(loss);
                    return Drawback { is_warning, ..warning }
                        .with_proposals(self.against_all(loss, review));
                }
            };
            match proposal {
                Ok(proposal) => warning.with_proposals([proposal]),
                Err(obstacle) => Drawback { obstacle: Some(obstacle), ..warning },
            }
        };
        Loss::selected(&decline, &review.target).into_iter().map(warning).collect()
    }

    /// The same case with caps that keep all harmless losses of a state harmless.
    pub(in crate::review) fn keeping_tolerance(&self, of: &Exposure) -> Result<Self, InputError> {
        let mut case = self.clone();
        for harm in Harm::ALL {
            for level in Level::ALL {
                case.keep(of, level, harm).map_err(|error| {
                    InputError::new(too_few_replicas(error, level)).under("keep_tolerance")
                })?;
            }
        }
        Ok(case)
    }

    fn keep(&mut self, of: &Exposure, level: Level, harm: Harm) -> Result<(), RulesError> {
        let (rules, topology) =
            of.keep_tolerance(&self.topology, self.options.rules, level, harm)?;
        self.options.rules = rules;
        self.topology = topology.into();
        Ok(())
    }

    /// The caps that keep the quorums in the losses of a level, and of all finer ones.
    fn against_quorum_loss(&self, loss: &ToleranceDrop) -> Result<Proposal, String> {
        let mut case = self.clone();
        for level in Level::ALL.into_iter().filter(|&level| level >= loss.level) {
            match case.keep(self.exposure(), level, Harm::WithoutQuorum) {
                // If the plan removes replicas, no cap can keep every tolerance. For the finer
                // levels, as much as possible is enough.
                Err(RulesError::TooMuchDegradation { most, .. }) if level > loss.level => {
                    let rules = &mut case.options.rules;
                    *rules = rules.tolerating(level, most).unwrap_or(*rules);
                }
                kept => kept.map_err(|error| too_few_replicas(error, level))?,
            }
        }
        let effect = format!("keeps the loss of {} harmless", loss.lost());
        Ok(Proposal::new([case.caps()], effect).at(loss.level))
    }

    /// The caps that keep a replica outside each domain that is new in `all`.
    fn against_data_loss(&self, named: &Confined, all: &[Confined]) -> Result<Proposal, String> {
        if self.options.rules.replicas() == 1 {
            return Err("a base needs 2 replicas to keep its data if a replica is lost".to_owned());
        }
        let mut case = self.clone();
        for loss in all {
            case.keep(self.exposure(), loss.level, Harm::Dead)
                .map_err(|error| error.to_string())?;
        }
        let effect = format!("keeps the loss of {} from destroying data", named.lost());
        Ok(Proposal::new([case.caps()], effect).at(named.level))
    }

    /// The cap with which no loss of one domain of the same level does this harm, if the cluster can
    /// satisfy it. A cap for one domain would only pass its bases on to another.
    fn against_all(&self, loss: &WorstLoss, review: &Review) -> Option<Proposal> {
        let WorstLoss { level, harm, .. } = *loss;
        let rules = self.options.rules;
        let cap = rules.replicas() - harm.needed(rules.replicas());
        let capped = rules.at_most(level, cap).ok()?;
        if rules.cap(level) <= cap
            || !review.target.can_keep(capped)
            || !self.has_room_beside_holds(review, level, cap)
        {
            return None;
        }
        let effect = match harm {
            Harm::WithoutQuorum => format!("makes the loss of one {level} harmless"),
            Harm::Dead => format!("keeps the loss of one {level} from destroying data"),
        };
        Some(Proposal::new([Setting::caps(capped, &self.topology)], effect).at(level))
    }

    /// Whether all replicas fit under a cap, although held services get no further ones. If not, a plan
    /// would have to waive the cap for most bases, which is slow.
    fn has_room_beside_holds(&self, review: &Review, level: Level, cap: u16) -> bool {
        if !self.has_holds() {
            return true;
        }
        let target = &review.target;
        let bases = self.mapping.num_bases() as u64;
        let held = BTreeSet::from_iter(self.select(&self.options.hold));
        let mut room = vec![0; target.domains(level).len()];
        for load in review.safety.check_before.loads() {
            let Some(service) = load.service() else { continue };
            let is_held = held.contains(&service) || target.at(service).is_put_locked();
            let is_open = !is_held && target.at(service).is_available();
            room[target.domain_at(level, service)] += if is_open {
                bases
            } else if is_held {
                load.load()
            } else {
                0
            };
        }
        let total: u64 = room.into_iter().map(|room| room.min(bases * u64::from(cap))).sum();
        total >= bases * u64::from(self.options.rules.replicas())
    }

    /// The worst losses that no other drawback names: at each level of a warning, and at the
    /// coarsest level that has several domains.
    pub(super) fn worst_losses(&self, review: &Review) -> Vec<Drawback> {
        let worst = |level, harm| review.exposure.worst_loss(self.exposure(), level, harm);
        let safety = &review.safety;
        let mut losses = Vec::new();
        let named_domain = safety.confined.last().filter(|loss| loss.domain.is_some());
        losses.extend(named_domain.and_then(|loss| worst(loss.level, Harm::Dead)));
        // With up to 2 replicas, each loss stops bases.
        let rules = self.options.rules;
        if rules.quorum() < rules.replicas() {
            let coarsest =
                Level::ALL.into_iter().find_map(|level| worst(level, Harm::WithoutQuorum));
            losses.extend(coarsest.filter(|loss| self.is_up(loss)));
        }
        let named_domains = safety.losses.iter().filter(|loss| !loss.domains.is_empty());
        losses.extend(named_domains.filter_map(|loss| worst(loss.level, Harm::WithoutQuorum)));
        losses.extend(safety.grown.iter().take(1).filter_map(|loss| worst(loss.level, loss.harm)));
        // The same number is the same loss, seen at another level or by another drawback.
        let is_about_loss = |drawback: &&Drawback| {
            drawback.concern.is_loss()
                || (Concern::VitalHost..=Concern::Degradation).contains(&drawback.concern)
        };
        let others = review.drawbacks.iter().filter(is_about_loss);
        let mut named: Vec<_> = others.map(|drawback| drawback.bases).collect();
        let mut notes = Vec::new();
        for loss in losses {
            if !named.contains(&loss.bases.into()) {
                named.push(loss.bases.into());
                let is_unchanged = self.wish.is_bootstrap() || loss.bases == loss.before;
                let text = if is_unchanged { loss.effect() } else { loss.to_string() };
                let note = Drawback::note(Concern::WorstLoss, text);
                notes.push(note.with_bases(loss.bases).with_names([loss.domain]));
            }
        }
        notes
    }

    /// Whether a service of the lost domain is up. Otherwise the loss has happened already.
    fn is_up(&self, loss: &WorstLoss) -> bool {
        let members = self.topology.in_location(&loss.domain);
        members.into_iter().any(|member| self.topology.at(member).is_up())
    }
}

/// Whether a loss that stopped bases already stops a single one more. The rounding of fair shares can
/// cause that in any plan, so it is only a note.
fn is_rounding(loss: &WorstLoss) -> bool {
    loss.harm == Harm::WithoutQuorum && loss.before > 0 && loss.bases == loss.before + 1
}

fn too_few_replicas(error: RulesError, level: Level) -> String {
    let RulesError::TooMuchDegradation { degradation, replicas, .. } = error else {
        return error.to_string();
    };
    let replicas = plural(replicas.into(), "replica");
    let lost = plural(degradation.into(), &level.to_string());
    format!("a base with {replicas} can't survive the loss of {lost}, as it does now")
}
