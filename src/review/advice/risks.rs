//! The ways in which the result of advice is less safe.

use crate::cluster::{Level, Rules};
use crate::impact::Harm;
use crate::review::drawback::LossKind;
use crate::review::findings::{loss_warnings, replicas_down};
use crate::review::guards::{Baseline, Decline, Exposure};
use crate::review::{Concern, Drawback, Relevance, Review};
use crate::util::plural;

/// The risks of the `new` result that the `old` one doesn't have, the worst first. A loss is a minor
/// note if it is no larger than in the `present` mapping.
pub(super) fn of_advice(present: &Exposure, old: &Review, new: &Review) -> Vec<Drawback> {
    let decline = Decline::new(&old.exposure, new.state());
    // The exposure of a check counts the services that are down as up.
    let has_outage = old.wish.is_check() && replicas_down(&old.safety.check_after) > 0;
    let baseline =
        if has_outage { Baseline::BeforeOutage { now: None } } else { Baseline::WithoutAdvice };
    let mut risks = without_implied(loss_warnings(&decline, baseline), &new.exposure);
    for risk in &mut risks {
        if let Some(LossKind { level, harm, domains: 1 }) = risk.loss
            && new.exposure.harmed(level, harm, None) <= present.harmed(level, harm, None)
            && new.exposure.exposed(level, harm) <= present.exposed(level, harm)
        {
            risk.is_warning = false;
            risk.relevance = Relevance::Minor;
        }
    }
    if risks.iter().all(|risk| risk.relevance == Relevance::Minor)
        && let Some(risk) = while_services_are_down(old, new)
    {
        risks.push(risk);
    }

    for warning in new.warnings() {
        // The losses are compared above. A run is no effect of the advice: the old result lacks
        // this warning if it is a check, which changes nothing. Nor is a lock. Less room is a side
        // effect, and no risk.
        let is_no_risk = matches!(warning.concern, Concern::Running | Concern::Room);
        if warning.concern.is_loss() || is_no_risk {
            continue;
        }
        let is_worse = old.find(warning.concern).is_none_or(|known| known.bases < warning.bases);
        if is_worse {
            risks.push(warning.clone().without_proposals());
        }
    }
    risks.sort_by_key(|risk| risk.concern);
    risks
}

/// The risks that no other risk implies.
fn without_implied(mut risks: Vec<Drawback>, state: &Exposure) -> Vec<Drawback> {
    for place in (0..risks.len()).rev() {
        let risk = risks.remove(place);
        if !risks.iter().any(|other| other.implies(&risk, state)) {
            risks.insert(place, risk);
        }
    }
    risks
}

/// The comparison of states counts all services as up. But advice can leave replicas on services
/// that are down, where the plan without it replaces them.
fn while_services_are_down(old: &Review, new: &Review) -> Option<Drawback> {
    let old_check = &old.safety.check_after;
    let new_check = &new.safety.check_after;
    if replicas_down(new_check) == 0 {
        return None;
    }
    if new_check.without_quorum() > old_check.without_quorum() {
        let more = new_check.without_quorum() - old_check.without_quorum();
        let text = "more bases would stay without a quorum";
        return Some(Drawback::new(Concern::WithoutQuorum, text).with_bases(more));
    }
    let level = Level::ALL
        .into_iter()
        .find(|&level| new_check.tolerated(level) < old_check.tolerated(level))?;
    let text = format!("while services are down, the cluster survives the loss of fewer {level}s");
    Some(Drawback::new(Concern::QuorumLoss, text))
}

/// The risks of a way out of a refusal, the worst first: its own warnings, and the safety that the
/// `refused` rules would have guaranteed. Before the plan, bases have up to `old_replicas` replicas.
pub(super) fn of_remedy(refused: Rules, old_replicas: usize, new: &Review) -> Vec<Drawback> {
    let mut risks = Vec::new();
    for drawback in &new.drawbacks {
        let is_of_input =
            matches!(drawback.concern, Concern::OddWeight | Concern::Location | Concern::Gone);
        let is_risk = drawback.is_warning && !is_of_input && drawback.concern != Concern::Room;
        if is_risk || drawback.concern.is_loss() {
            risks.push(drawback.clone().without_proposals());
        }
    }
    let mut risks = without_implied(risks, &new.exposure);
    let warns_of_loss = new.warnings().any(|warning| warning.concern.is_loss());
    if !warns_of_loss
        && let Some(risk) = Level::ALL
            .into_iter()
            .find_map(|level| broken_guarantee(refused, old_replicas, new, level))
    {
        risks.push(risk);
    }
    // A first mapping has no state to compare with, but nobody expects one host to stop bases.
    if risks.is_empty()
        && new.wish.is_bootstrap()
        && let Some(risk) = vital_host(new)
    {
        risks.push(risk);
    }
    risks.sort_by_key(|risk| risk.concern);
    risks
}

/// A loss at one level that harms bases of the `new` result, and that the `refused` rules would
/// have made harmless.
fn broken_guarantee(
    refused: Rules,
    old_replicas: usize,
    new: &Review,
    level: Level,
) -> Option<Drawback> {
    let mut guaranteed = usize::from(refused.tolerated(level));
    // Caps were chosen for the old replicas. With one of 3 in each site, nobody has asked to survive
    // two sites with 5. A degradation does state a number of losses.
    if old_replicas >= 3 && refused.get_degradation() == 0 {
        guaranteed = guaranteed.min((old_replicas - 1) / 2);
    }
    if (new.exposure.tolerated(level)? as usize) < guaranteed {
        let text =
            format!("the cluster would survive the loss of fewer {level}s than the rules ask");
        return Some(Drawback::new(Concern::QuorumLoss, text));
    }
    let keeps_a_replica = refused.stated_cap(level) < refused.replicas();
    let confined = new.exposure.exposed(level, Harm::Dead);
    if !keeps_a_replica || confined == 0 {
        return None;
    }
    let text =
        format!("some bases would have all replicas in one {level}, whose loss destroys data");
    Some(Drawback::new(Concern::DataLoss, text).with_bases(confined))
}

/// The loss of one host, if it harms bases although they have enough replicas to survive it.
fn vital_host(new: &Review) -> Option<Drawback> {
    if !new.target.has_level(Level::Host) {
        return None;
    }
    let confined = new.exposure.exposed(Level::Host, Harm::Dead);
    if confined > 0 && new.options.rules.replicas() > 1 {
        let bases = plural(confined, "base");
        let text = format!("{bases} would have all replicas in one host, whose loss destroys data");
        return Some(Drawback::new(Concern::DataLoss, text).with_bases(confined));
    }
    // Two replicas need both hosts for a quorum, wherever they are.
    if new.options.rules.replicas() <= 2 {
        return None;
    }
    // The text has no earlier number, so the state is compared with itself.
    let loss = new.exposure.worst_loss(&new.exposure, Level::Host, Harm::WithoutQuorum)?;
    Some(Drawback::new(Concern::QuorumLoss, loss.effect()).about(&loss))
}
