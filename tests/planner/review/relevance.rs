//! The drawbacks that a short report shows include the worst harm that the recount finds.

use itertools::Itertools;
use meta0::questions::Harm;
use meta0::review::{Concern, Drawback, Relevance, Review};
use meta0::{Level, Service};

use super::claim::Claim;
use super::recount::{LEVELS, Loss, Replicas, depth_of, load};
use super::sample::{Tally, for_all_reviews};
use super::scene::{Operation, Scene};
use crate::figures;

/// The drawbacks that a short report shows.
fn shown(review: &Review) -> impl Iterator<Item = &Drawback> {
    review.drawbacks.iter().filter(|drawback| drawback.relevance != Relevance::Minor)
}

fn main_drawbacks(review: &Review) -> Vec<&Drawback> {
    shown(review).filter(|drawback| drawback.relevance == Relevance::Main).collect()
}

#[test]
fn a_review_with_warnings_has_one_of_them_as_its_only_main_drawback() {
    for_all_reviews(|_, review| {
        let main = main_drawbacks(review);
        assert!(main.len() <= 1, "{main:?}");
        if review.drawbacks.iter().any(|drawback| drawback.is_warning) {
            assert!(main[0].is_warning, "{main:?}");
        }
    });
}

#[test]
fn a_mapping_shows_the_worst_loss_that_destroys_bases() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        let is_about_mapping = matches!(scene.operation, Operation::Bootstrap | Operation::Check);
        // The loss of a domain that is down has happened, and the check reports its effect.
        let are_all_up = scene.topology.services().iter().all(Service::is_up);
        if !is_about_mapping || !are_all_up {
            return;
        }
        let state = Replicas::after(review);
        let coarsest_divided = LEVELS.into_iter().find(|&level| state.domain_count(level) > 1);
        let Some(level) = coarsest_divided else { return };
        let loss = Loss { level, harm: Harm::Dead };
        if state.worst(loss) > 0 {
            let mut claims = shown(review).filter_map(Claim::read);
            assert!(claims.any(|claim| claim.covers(loss, &state)), "{:?}", review.drawbacks);
            seen.add(scene.operation);
        }
    });
    seen.assert_has([Operation::Bootstrap, Operation::Check]);
}

#[test]
fn a_plan_shows_a_warning_if_a_loss_destroys_more_bases() {
    let mut seen = 0;
    for_all_reviews(|scene, review| {
        if scene.operation == Operation::Bootstrap {
            return;
        }
        let before = Replicas::new(&scene.mapping, &scene.topology);
        let after = Replicas::after(review);
        for loss in after.grown_since(&before).into_iter().filter(|loss| loss.harm == Harm::Dead) {
            let mut claims = shown(review).filter_map(Claim::read);
            assert!(claims.any(|claim| claim.covers(loss, &after)), "{:?}", review.drawbacks);
            seen += 1;
        }
    });
    figures::coverage("seen", seen);
}

#[test]
fn a_plan_shows_the_smallest_domain_whose_loss_it_makes_fatal() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        if scene.operation == Operation::Bootstrap {
            return;
        }
        let before = Replicas::new(&scene.mapping, &scene.topology);
        let after = Replicas::after(review);
        for loss in Loss::all().filter(|&loss| before.worst(loss) == 0 && after.worst(loss) > 0) {
            let is_as_small = |claim: &Claim| depth_of(claim.loss.level) >= depth_of(loss.level);
            let mut claims = shown(review).filter_map(Claim::read).filter(is_as_small);
            assert!(claims.any(|claim| claim.covers(loss, &after)), "{loss:?}");
            seen.add(loss.level);
        }
    });
    seen.assert_has([Level::Site, Level::Rack, Level::Host]);
}

#[test]
fn a_warning_about_a_loss_is_minor_only_if_another_loss_is_as_small_and_as_harmful() {
    let mut judged = 0;
    for_all_reviews(|_, review| {
        for hidden in Claim::read_all(&review.drawbacks) {
            if !hidden.drawback.is_warning || hidden.drawback.relevance != Relevance::Minor {
                continue;
            }
            let implies = |claim: Claim| {
                claim.drawback.is_warning
                    && claim.domains <= hidden.domains
                    && depth_of(claim.loss.level) >= depth_of(hidden.loss.level)
                    && (claim.loss.harm == hidden.loss.harm || claim.loss.harm == Harm::Dead)
                    && claim.drawback.bases >= hidden.drawback.bases
            };
            assert!(shown(review).filter_map(Claim::read).any(implies), "{hidden:?}");
            judged += 1;
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn the_main_drawback_counts_the_worst_site_unless_a_harmless_one_has_become_vital() {
    let mut seen = 0;
    for_all_reviews(|scene, review| {
        let Some(claim) = main_drawbacks(review).into_iter().find_map(Claim::read) else { return };
        // The first line has only the part of a text before its colon.
        let counts_site = claim.loss.level == Level::Site
            && claim.domains == 1
            && !claim.drawback.text.contains(": ");
        if !counts_site {
            return;
        }
        let Some(site) = claim.drawback.names.first() else { return };

        let before = Replicas::new(&scene.mapping, &scene.topology);
        let worst = Replicas::after(review).worst(claim.loss);
        // A site that was empty gets only a note. That is news unless the worst loss has grown too.
        let is_news = claim.drawback.is_warning || worst <= before.worst(claim.loss);
        let is_new = is_news && before.harmed_by(claim.loss.harm, site) == 0;
        if !is_new {
            assert_eq!(claim.drawback.bases, worst);
            seen += 1;
        }
    });
    figures::coverage("seen", seen);
}

/// Whether the options of a review drain or hold a service, by its address or by one of its
/// domains.
fn is_drained_or_held(service: &Service, review: &Review) -> bool {
    let location = service.location().to_string();
    let mut names = review.options.get_drain().iter().chain(review.options.get_hold());
    names.any(|name| name == service.address() || location.starts_with(&format!("{name}.")))
}

/// Whether a plan empties services only because their score is 0, and these are on several hosts
/// and have over a quarter of the replicas.
fn is_evacuation(scene: &Scene, review: &Review) -> bool {
    let old_load = |service: &Service| load(&scene.mapping, service.address());
    let mut locked = Vec::new();
    for service in scene.topology.services() {
        let has_score_0 = service.is_up() && service.score() == 0;
        if has_score_0 && !is_drained_or_held(service, review) && old_load(service) > 0 {
            locked.push(service);
        }
    }

    let hosts = locked.iter().map(|service| service.location().token(Level::Host)).unique().count();
    let locked_replicas: usize = locked.iter().map(|service| old_load(service)).sum();
    let all_replicas: usize = scene.mapping.iter().map(|(_, row)| row.len()).sum();
    let are_emptied = locked.iter().all(|service| load(&review.after, service.address()) == 0);
    hosts > 1 && 4 * locked_replicas > all_replicas && are_emptied
}

#[test]
fn a_complete_plan_has_a_warning_exactly_if_it_evacuates_services_with_score_0() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        let has_warning = review.find(Concern::Evacuation).is_some();
        if is_evacuation(scene, review) {
            assert!(has_warning);
            assert!(review.approved_plan().is_err());
        } else {
            // A plan that leaves work undone can begin an evacuation.
            assert!(!has_warning || review.plan.shortfall().is_some());
        }
        seen.add(has_warning);
    });
    seen.assert_has([true, false]);
}
