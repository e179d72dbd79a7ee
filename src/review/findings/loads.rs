//! Notes about the replicas that a plan gives to single services and hosts.

use std::collections::BTreeSet;

use crate::check::{BreachKind, ServiceLoad};
use crate::cluster::Level;
use crate::impact::WorstOptions;
use crate::mapping::PrefixMapping;
use crate::operations::BootstrapOptions;
use crate::placement::Shares;
use crate::review::guards::SEARCH_STEPS;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, grouped, plural};

/// If more hosts than this receive replicas, no pair stands out, and a search isn't worth its time.
const MAX_RECEIVERS: usize = 8;

/// A host that gets far more bases in common with another than any two hosts of a bootstrap have.
pub(super) fn pair(review: &Review) -> Option<Drawback> {
    let Review { plan, after, target, safety, options, .. } = review;
    // Otherwise, the bases that two hosts stop are not those that they have in common.
    let check = &safety.check_after;
    if check.tolerated(Level::Host) != Some(1)
        || check.count(BreachKind::Short) > 0
        || plan.moves() == 0
    {
        return None;
    }
    let hosts = target.domains(Level::Host);
    let mut receivers = BTreeSet::new();
    for service in plan.changes().filter_map(|change| target.find(change.to?)) {
        receivers.insert(hosts[target.domain_at(Level::Host, service)].name());
        if receivers.len() > MAX_RECEIVERS {
            return None;
        }
    }
    let search = WorstOptions::new(Level::Host, 2).examples(1).max_steps(SEARCH_STEPS);
    let worst =
        |mapping: &PrefixMapping| mapping.worst_losses(target, &search).worst().first().cloned();
    let pair = worst(after)?;
    if !pair.domains().any(|host| receivers.contains(host)) {
        return None;
    }
    let options = BootstrapOptions::new(options.rules);
    let fresh = PrefixMapping::bootstrap(target, plan.digits(), &options).ok()?;
    let bases = u64::from(pair.hurt());
    let usual = u64::from(worst(&fresh)?.hurt());
    // Among few bases, chance alone makes a difference of some times the square root.
    if bases <= usual + (usual / 2).max(3 * usual.isqrt() + 3) {
        return None;
    }
    let names: Vec<_> = pair.domains().collect();
    let text = format!(
        "the loss of both {} would stop {} (at most {} after a bootstrap)",
        Shown(&names.join(" and ")),
        plural(bases, "base"),
        grouped(usual)
    );
    Some(Drawback::note(Concern::Pair, text).with_bases(bases).with_names(names))
}

/// The loads before and after a plan.
struct Loads<'a> {
    before: &'a [ServiceLoad],
    /// The number of services that had replicas.
    holders: usize,
    replicas_before: u128,
    /// At least as many as before, so that removals don't make a load look high.
    replicas_after: u128,
}

impl<'a> Loads<'a> {
    fn new(before: &'a [ServiceLoad], after: &[ServiceLoad]) -> Self {
        let sum = |loads: &[ServiceLoad]| loads.iter().map(|load| u128::from(load.load())).sum();
        let replicas_before: u128 = sum(before);
        Self {
            before,
            holders: before.iter().filter(|load| load.load() > 0).count(),
            replicas_before,
            replicas_after: replicas_before.max(sum(after)),
        }
    }

    fn before(&self, service: &ServiceLoad) -> u64 {
        let place = self.before.binary_search_by(|other| other.name().cmp(service.name()));
        place.map_or(0, |place| self.before[place].load())
    }

    /// Whether a load is more than 1.5 times the mean load of this many services.
    fn is_high(&self, service: &ServiceLoad, services: usize) -> bool {
        2 * u128::from(service.load()) * services as u128 > 3 * self.replicas_after
    }

    /// Whether a service's part of all replicas rises by more than half.
    fn is_raised(&self, service: &ServiceLoad) -> bool {
        let before = u128::from(self.before(service));
        let after = u128::from(service.load());
        before > 0 && 2 * after * self.replicas_before > 3 * before * self.replicas_after
    }
}

/// Services whose load rises by more than half, and to more than 1.5 times the old mean load. Both
/// limits are scaled up if the plan adds replicas.
pub(super) fn load_rise(review: &Review) -> Option<Drawback> {
    let Review { safety, target, .. } = review;
    let after = safety.check_after.loads();
    let loads = Loads::new(safety.check_before.loads(), after);
    let has_risen =
        |load: &&ServiceLoad| loads.is_high(load, loads.holders) && loads.is_raised(load);
    let risen: Vec<_> = after.iter().filter(has_risen).collect();
    let most = *risen.iter().rev().max_by_key(|load| load.load())?;
    let small_domain = small_domain(review, most);
    let available = target.available();
    let reason = match (most.weight(), &small_domain) {
        (Some(weight), _) if weight > target.usual_weight() => {
            format!(", since its weight is {weight}")
        }
        (_, Some(reason)) => reason.clone(),
        // Fewer services explain only a load near the new mean.
        _ if available < loads.holders && !loads.is_high(most, available) => {
            format!(", since only {available} of {} services are left", loads.holders)
        }
        _ => String::new(),
    };
    let others = match risen.len() - 1 {
        0 => String::new(),
        others => format!(" (and {} too)", plural(others as u64, "other")),
    };
    let text = format!(
        "{} grows from {} to {}{others}{reason}",
        Shown(most.name()),
        grouped(loads.before(most)),
        plural(most.load(), "base")
    );
    let effect = "divides the load among all services";
    let by_service = Proposal::new([Setting::Level(Some(Level::Volume))], effect);
    let note =
        Drawback::note(Concern::Load, text).with_bases(most.load()).with_names([most.name()]);
    Some(note.with_proposals(small_domain.map(|_| by_service)))
}

/// The reason for a high load, if domains get equal loads and that of the service is small.
fn small_domain(review: &Review, load: &ServiceLoad) -> Option<String> {
    let Review { plan, target, options, .. } = review;
    let service = load.service()?;
    let rules = options.rules;
    let level = rules.get_level();
    let by_volume = rules.level(Level::Volume);
    // The level of volumes is no help if it is in effect already, or if it would weaken a cap.
    let is_in_effect = level == Level::Volume || rules.is_cluster_level();
    let weakens = by_volume.cap(level) > rules.cap(level);
    if is_in_effect || weakens || load.weight() > Some(target.usual_weight()) {
        return None;
    }
    let shares = Shares::new(target, plan.digits(), by_volume).ok()?;
    if shares.service_band(service).ceil >= load.load() {
        return None;
    }
    let domain = &target.domains(level)[target.domain_at(level, service)];
    let members = target.members(domain).iter();
    let available = members.filter(|&&member| target.at(member).is_available()).count();
    Some(format!(", since its {level} has only {}", plural(available as u64, "available service")))
}
