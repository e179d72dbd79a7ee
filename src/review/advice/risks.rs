//! The ways in which the result of advice is less safe.

use crate::cluster::{Level, Rules};
use crate::impact::Harm;
use crate::review::findings::{has_level, loss_warnings};
use crate::review::guards::{Baseline, Decline};
use crate::review::{Concern, Drawback, Review};
use crate::util::plural;

/// The risks of the `new` result that the `old` one doesn't have, the worst first.
pub(super) fn beside(old: &Review, new: &Review) -> Vec<Drawback> {
    let decline = Decline::new(&old.exposure, new.state());
    let mut risks = loss_warnings(&decline, &new.target, Baseline::WithoutAdvice);
    if risks.is_empty() {
        risks.extend(while_services_are_down(old, new));
    }
    let is_news = |warning: &&Drawback| {
        old.find(warning.concern).is_none_or(|known| known.bases < warning.bases)
    };
    // A check has no warning of a run, since it changes nothing. The advice doesn't cause the run.
    let is_own =
        |warning: &&Drawback| !warning.concern.is_loss() && warning.concern != Concern::Running;
    let others = new.warnings().filter(is_own).filter(is_news);
    risks.extend(others.cloned().map(Drawback::without_proposals));
    risks.sort_by_key(|risk| risk.concern);
    risks
}

/// The comparison of states counts all services as up. But advice can leave replicas on services
/// that are down, where the plan without it replaces them.
fn while_services_are_down(old: &Review, new: &Review) -> Option<Drawback> {
    let was = &old.safety.check_after;
    let is = &new.safety.check_after;
    if is.without_quorum() > was.without_quorum() {
        let more = is.without_quorum() - was.without_quorum();
        let text = "more bases would stay without a quorum";
        return Some(Drawback::warning(Concern::WithoutQuorum, text).with_bases(more));
    }
    let level = Level::ALL.into_iter().find(|&level| is.tolerated(level) < was.tolerated(level))?;
    let text = format!("while services are down, the cluster survives the loss of fewer {level}s");
    Some(Drawback::warning(Concern::QuorumLoss, text))
}

/// The risks of a way out of a refusal, the worst first: its own warnings, and the safety that the
/// `refused` rules would have guaranteed.
pub(super) fn instead_of(refused: Rules, new: &Review) -> Vec<Drawback> {
    let own = new.drawbacks.iter().filter(|own| own.is_warning || own.concern.is_loss());
    let mut risks: Vec<_> = own.cloned().map(Drawback::without_proposals).collect();
    if !new.warnings().any(|warning| warning.concern.is_loss()) {
        risks
            .extend(Level::ALL.into_iter().find_map(|level| broken_guarantee(refused, new, level)));
    }
    // A first mapping has no state to compare with, but nobody expects one host to stop bases.
    if risks.is_empty() && new.wish.is_bootstrap() {
        risks.extend(vital_host(new));
    }
    risks.sort_by_key(|risk| risk.concern);
    risks
}

fn broken_guarantee(refused: Rules, new: &Review, level: Level) -> Option<Drawback> {
    let guaranteed = u32::from(refused.tolerated(level));
    if new.exposure.tolerated(level)? < guaranteed {
        let text =
            format!("the cluster would survive the loss of fewer {level}s than the rules ask");
        return Some(Drawback::warning(Concern::QuorumLoss, text));
    }
    let keeps_a_replica = refused.cap(level) < refused.replicas();
    let confined = new.exposure.exposed(level, Harm::Dead);
    (keeps_a_replica && confined > 0).then(|| {
        let text =
            format!("some bases would have all replicas in one {level}, whose loss destroys data");
        Drawback::warning(Concern::DataLoss, text).with_bases(confined)
    })
}

fn vital_host(new: &Review) -> Option<Drawback> {
    if !has_level(&new.target, Level::Host) {
        return None;
    }
    let confined = new.exposure.exposed(Level::Host, Harm::Dead);
    if confined > 0 && new.options.rules.replicas() > 1 {
        let bases = plural(confined.into(), "base");
        let text = format!("{bases} would have all replicas in one host, whose loss destroys data");
        return Some(Drawback::warning(Concern::DataLoss, text).with_bases(confined));
    }
    let loss = new.exposure.worst_loss(&new.exposure, Level::Host, Harm::WithoutQuorum)?;
    // Two replicas need both hosts for a quorum, wherever they are.
    let warning = Drawback::warning(Concern::QuorumLoss, loss.effect()).with_bases(loss.bases);
    (new.options.rules.replicas() > 2).then(|| warning.with_names([loss.domain]))
}
