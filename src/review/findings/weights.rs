//! The findings about a weight that is a guess, or looks like a slip.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::losses::replicas_down;
use crate::cluster::{Service, Size, Topology, WeightOrigin, service_label};
use crate::review::{Concern, Drawback, Review};
use crate::util::{Shown, first_few, grouped, plural};

/// A weight is far from the next one at this factor, as after a lost digit.
const FAR: u32 = 10;

/// The same for a service that has no replicas to lose. No real disks differ this much.
const VERY_FAR: u32 = 100;

/// A service is nearly empty if its load is this many times lower than before.
const EMPTIER: u64 = 5;

pub(super) fn odd_weight(review: &Review) -> Option<Drawback> {
    let cluster = &review.target;
    let held =
        BTreeSet::from_iter(review.options.get_hold().iter().flat_map(|name| cluster.select(name)));
    let is_open = |service: &Service| {
        service.is_open()
            && (held.is_empty()
                || cluster.find(service.address()).is_none_or(|index| !held.contains(&index)))
    };
    if let Some(drawback) = guessed_sizes(cluster, is_open) {
        return Some(drawback);
    }
    if !cluster.has_weights() {
        return None;
    }
    if let Some((text, services)) = cluster.mixed_units(is_open) {
        let names = services.map(Service::address);
        return Some(Drawback::new(Concern::OddWeight, text).with_names(names));
    }
    blank_weights(cluster).or_else(|| nearly_empty(review))
}

/// The services that can get replicas, and have no size in the rules.
fn guessed_sizes(cluster: &Topology, is_open: impl Fn(&Service) -> bool) -> Option<Drawback> {
    let is_guessed =
        |service: &&Service| *service.weight_origin() == WeightOrigin::NoSize && is_open(service);
    let guessed: Vec<_> = cluster.services().iter().filter(is_guessed).collect();
    let usual = Size { number: guessed.first()?.unscaled_weight(), unit: cluster.weight_unit() };
    let names = guessed.iter().map(|service| service.address());
    let text = format!(
        "the rules have no size for {} ({}), so {} as {usual}",
        plural(guessed.len(), "service"),
        first_few(names.clone().map(Shown), 3),
        if guessed.len() == 1 { "it counts" } else { "each counts" },
    );
    Some(Drawback::new(Concern::NoSize, text).with_names(names))
}

/// The blank weights of a list, unless it only marks a few larger services.
fn blank_weights(cluster: &Topology) -> Option<Drawback> {
    let (blank, others): (Vec<_>, Vec<_>) = cluster
        .services()
        .iter()
        .partition(|service| *service.weight_origin() == WeightOrigin::Blank);
    let default = weight(blank.first()?);
    let next = others.iter().copied().map(weight).filter(|&other| other != default).min()?;
    if blank.len() > others.len() && next <= FAR * default {
        return None;
    }
    let names = blank.iter().map(|service| service.address());
    let text = format!(
        "{} {} a blank weight, which counts as 1: {}",
        plural(blank.len(), "service"),
        if blank.len() == 1 { "has" } else { "have" },
        first_few(names.clone().map(Shown), 3)
    );
    Some(Drawback::new(Concern::OddWeight, text).with_names(names))
}

/// A service that gets few replicas because of its weight.
struct NearlyEmpty<'a> {
    service: &'a Service,
    /// Its load in words.
    effect: String,
    is_warning: bool,
}

/// A service below the widest gap between weights, if the plan leaves it nearly empty. Its band
/// decides, so the first of several limited plans has the finding too.
fn nearly_empty(review: &Review) -> Option<Drawback> {
    let Review { target, safety, wish, .. } = review;
    let available = target.services().iter().filter(|service| service.is_available());
    let by_weight: Vec<_> = available.sorted_by_key(|service| service.weight()).collect();
    let gap_at = |place: &usize| weight(by_weight[*place]) / weight(by_weight[place - 1]);
    let place = (1..by_weight.len()).max_by_key(gap_at).filter(|place| gap_at(place) >= FAR)?;
    let (small, large) = by_weight.split_at(place);

    let is_very_far = gap_at(&place) >= VERY_FAR;
    let mean = (review.plan.digits().count() / by_weight.len()) as u64;
    let is_outage = replicas_down(&safety.check_before) > 0;

    let findings = small.iter().filter_map(|&service| {
        let after = safety.check_after.load_of(service.address())?;
        let before = safety.check_before.load_of(service.address())?.load;
        let share = after.band?.ceil;
        if share >= service.limit(u64::MAX) {
            return None;
        }
        if after.load < before && EMPTIER * after.band?.floor <= before && share + 1 < before {
            let effect = format!("at most {} of {}", grouped(share), plural(before, "base"));
            return Some(NearlyEmpty { service, effect, is_warning: true });
        }
        if before > 0 || !is_very_far || share > mean.max(1) {
            return None;
        }
        // A listed service can stay empty for long. A warning would stop each repair and each night.
        let is_warning =
            wish.is_bootstrap() || service.is_imagined() || (after.load > 0 && !is_outage);
        let effect = format!("at most {}", plural(share, "base"));
        Some(NearlyEmpty { service, effect, is_warning })
    });
    let NearlyEmpty { service, effect, is_warning } =
        findings.min_by_key(|finding| !finding.is_warning)?;

    // The slip is likelier on the side with fewer services.
    let odd = if small.len() <= large.len() { small } else { large };
    let [name, other] = [service, large[0]].map(|service| Shown(service_label(service.address())));
    let [low, high] = [service, large[0]].map(Service::unscaled_weight);
    let fact = format!("the weight {low} leaves {name} {effect}");
    let reason = format!("{other} has the weight {high}");
    let drawback = Drawback::new(Concern::OddWeight, fact).mild_if(!is_warning);
    Some(drawback.because(reason).with_names(odd.iter().map(|service| service.address())))
}

fn weight(service: &Service) -> u32 {
    service.weight().get().into()
}
