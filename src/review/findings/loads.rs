//! Findings about the replicas that a plan gives to single services.

use super::losses::replicas_down;
use crate::check::{CheckReport, ServiceLoad};
use crate::cluster::{Level, Topology, service_label};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Review};
use crate::util::{Shown, grouped, plural};

/// Warns of services that a plan takes above their maximum loads. A new plan does that only on its way.
pub(in crate::review) fn peak(
    plan: &Plan,
    mapping: &PrefixMapping,
    topology: &Topology,
) -> Option<Drawback> {
    if plan.is_empty() || !topology.has_max_loads() {
        return None;
    }
    let mut peaks = Vec::new();
    for (service, loads) in
        topology.services().iter().zip(plan.service_loads(topology, &mapping.loads_on(topology)))
    {
        let max_load = service.max_load().map_or(u64::MAX, |max_load| max_load.get().into());
        if loads.peak > loads.before.max(max_load) {
            peaks.push((service.address(), loads, max_load));
        }
    }
    let &(name, loads, max_load) =
        peaks.iter().rev().max_by_key(|(_, loads, max_load)| loads.peak - max_load)?;

    let fact = format!(
        "{} holds {} while the plan runs, above its maximum of {}",
        Shown(service_label(name)),
        plural(loads.peak, "base"),
        grouped(max_load)
    );
    let is_known = plan
        .max_loads()
        .any(|(address, known)| address == name && u64::from(known.get()) <= max_load);
    let cause = if is_known {
        "it gets replicas before it gives others away"
    } else {
        "the plan wasn't made for this maximum"
    };
    let reason = match peaks.len() - 1 {
        0 => cause.to_owned(),
        others => format!("like {}, {cause}", plural(others, "further service")),
    };
    let warning = Drawback::new(Concern::Peak, fact).because(reason);
    Some(warning.with_bases(loads.peak).with_names(peaks.iter().map(|&(name, ..)| name)))
}

/// Notes the services that a limited plan leaves above their bands and their old loads. Only a move for a
/// base in danger does this by more than one replica.
pub(super) fn urgent_rise(review: &Review) -> Option<Drawback> {
    let Review { plan, safety, .. } = review;
    let frees_bases =
        |level| safety.spread_after.confined(level) < safety.spread_before.confined(level);
    let lessens_danger = replicas_down(&safety.check_after) < replicas_down(&safety.check_before)
        || Level::ALL.into_iter().any(frees_bases);
    if plan.shortfall()?.moves == 0 || !lessens_danger {
        return None;
    }
    let before =
        |load: &ServiceLoad| safety.check_before.load_of(load.name()).map_or(0, |load| load.load);
    let mut risen = Vec::new();
    for load in safety.check_after.loads() {
        let usual = load.band?.ceil.max(before(load));
        if load.load > usual + 1 {
            risen.push((load, load.load - usual));
        }
    }
    // `max_by_key` takes the last of equals.
    let &(highest, _) = risen.iter().rev().max_by_key(|(_, excess)| excess)?;
    let others = match risen.len() - 1 {
        0 => String::new(),
        others => format!(" (and {} too)", plural(others, "other")),
    };
    let fact = format!(
        "{} grows from {} to {}, above its band{others}",
        Shown(service_label(highest.name())),
        grouped(before(highest)),
        plural(highest.load, "base")
    );
    let note = Drawback::new(Concern::Peak, fact)
        .mild_if(true)
        .because("urgent repairs come first, and later plans lower this load");
    Some(note.with_bases(highest.load).with_names(risen.iter().map(|(load, _)| load.name())))
}

impl Case<'_> {
    /// The note about the fullest services. Unequal shares explain a load that rises, if they are news.
    pub(super) fn high_load(&self, review: &Review) -> Option<Drawback> {
        match self.unequal_shares(review) {
            Some(note) if !note.is_unchanged => Some(note),
            unchanged => load_rise(review).or(unchanged),
        }
    }
}

/// The loads before and after a plan.
struct Loads<'a> {
    before: &'a CheckReport,
    /// The number of services that had replicas.
    holders: usize,
    replicas_before: u128,
    /// At least as many as before, so that removals don't make a load look high.
    replicas_after: u128,
}

impl<'a> Loads<'a> {
    fn new(before: &'a CheckReport, after: &[ServiceLoad]) -> Self {
        let sum = |loads: &[ServiceLoad]| loads.iter().map(|load| u128::from(load.load)).sum();
        let replicas_before: u128 = sum(before.loads());
        Self {
            before,
            holders: before.loads().iter().filter(|load| load.load > 0).count(),
            replicas_before,
            replicas_after: replicas_before.max(sum(after)),
        }
    }

    fn before(&self, service: &ServiceLoad) -> u64 {
        self.before.load_of(service.name()).map_or(0, |load| load.load)
    }

    /// Whether a load is more than 1.5 times the mean load of this many services.
    fn is_high(&self, service: &ServiceLoad, services: usize) -> bool {
        2 * u128::from(service.load) * services as u128 > 3 * self.replicas_after
    }

    /// Whether a service's part of all replicas rises by more than half.
    fn is_raised(&self, service: &ServiceLoad) -> bool {
        let before = u128::from(self.before(service));
        let after = u128::from(service.load);
        before > 0 && 2 * after * self.replicas_before > 3 * before * self.replicas_after
    }
}

/// Services whose load rises by more than half, and to more than 1.5 times the old mean load. Both
/// limits are scaled up if the plan adds replicas.
fn load_rise(review: &Review) -> Option<Drawback> {
    let safety = &review.safety;
    let after = safety.check_after.loads();
    let loads = Loads::new(&safety.check_before, after);
    let has_risen =
        |load: &&ServiceLoad| loads.is_high(load, loads.holders) && loads.is_raised(load);
    let risen: Vec<_> = after.iter().filter(has_risen).collect();
    // `max_by_key` takes the last of equals.
    let highest = *risen.iter().rev().max_by_key(|load| load.load)?;

    let reason = reason_for_rise(review, &loads, highest).unwrap_or_default();
    let others = match risen.len() - 1 {
        0 => String::new(),
        others => format!(" (and {} too)", plural(others, "other")),
    };
    let text = format!(
        "{} grows from {} to {}{others}{reason}",
        Shown(service_label(highest.name())),
        grouped(loads.before(highest)),
        plural(highest.load, "base")
    );
    Some(Drawback::new(Concern::Load, text).with_bases(highest.load).with_names([highest.name()]))
}

/// The end of the sentence about a risen load, if its reason is known.
fn reason_for_rise(review: &Review, loads: &Loads<'_>, risen: &ServiceLoad) -> Option<String> {
    if let Some(weight) = risen.weight
        && weight > review.target.usual_weight()
        && let Some(number) = risen.unscaled_weight()
    {
        return Some(format!(", since its weight is {number}"));
    }
    // Fewer services explain only a load near the new mean.
    let available = review.target.available();
    if available < loads.holders && !loads.is_high(risen, available) {
        return Some(format!(", since only {available} of {} services are left", loads.holders));
    }
    None
}

impl CheckReport {
    /// The load of the service with this name.
    pub(crate) fn load_of(&self, name: &str) -> Option<&ServiceLoad> {
        Some(&self.loads()[self.loads().binary_search_by(|load| load.name().cmp(name)).ok()?])
    }
}
