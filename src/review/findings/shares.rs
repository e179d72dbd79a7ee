//! Fair shares that give some services far more load than others.

use super::purchase::best_purchase_first;
use crate::check::highest::FullDomain;
use crate::check::{CheckReport, HighestLoad, ServiceLoad, UsableSpace};
use crate::cluster::{Digits, Level, Ratio, Service, ServiceIndex, Topology};
use crate::placement::{self, RulesInForce, Shares};
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::Shown;

/// The minimum ratio of two loads that is a drawback.
const NOTABLE: Ratio = Ratio::whole(2);

/// The same if the sizes of the disks are known. Whoever gives sizes expects the loads to follow them.
const NOTABLE_WITH_SIZES: Ratio = Ratio::new(5, 4);

/// Other rules are worth a hint if they gain more than this many percent of usable space.
const MIN_GAIN: u16 = 5;

/// Shares are compared as whole numbers, in this many parts of a replica.
const PARTS: u16 = u16::MAX;

/// How far the fair shares of some rules are from loads by weight.
struct Imbalance {
    shares: Shares,
    /// Of the shares.
    highest: HighestLoad,
    space: UsableSpace,
    /// Like `highest`, without the shares that are low only because of a maximum load.
    unintended: HighestLoad,
}

fn percent(ratio: Ratio) -> u64 {
    ratio.times(200).floor().div_ceil(2)
}

impl Imbalance {
    fn new(cluster: &Topology, digits: Digits, rules: RulesInForce) -> Option<Self> {
        let shares = Shares::under(cluster, digits, rules).ok()?;
        let share = |service: ServiceIndex| shares.services()[service.index()];
        let open = cluster.by_location().iter().filter(|&&at| cluster.at(at).is_available());
        let loads = open.map(|&service| (service, share(service).times(PARTS).floor()));
        let highest = HighestLoad::new(cluster, loads.clone(), 0)?;
        let bases = digits.count() as u64 * u64::from(PARTS);
        let space = UsableSpace::new(cluster, bases, loads.clone())?;
        let is_intended = |service| {
            share(service) == Ratio::whole(cluster.at(service).limit(u64::MAX))
                && highest.services.binary_search(&service).is_err()
        };
        let unintended =
            HighestLoad::new(cluster, loads.filter(|&(service, _)| !is_intended(service)), 0)?;

        Some(Self { shares, highest, space, unintended })
    }

    fn has_clearly_more_space(&self, other: &Self) -> bool {
        self.space.percent.times(100) > other.space.percent.times(100 + MIN_GAIN)
    }

    fn is_due_to_max_loads(&self, cluster: &Topology, digits: Digits, rules: RulesInForce) -> bool {
        let unlimited = cluster.without_max_loads();
        Self::new(&unlimited, digits, rules).is_some_and(|other| other.has_clearly_more_space(self))
    }

    /// What these shares promise, if they are clearly more even than the `old` ones.
    fn improvement_on(&self, old: &Self, has_weights: bool, space: UsableSpace) -> Option<String> {
        let is_larger = self.has_clearly_more_space(old);
        let becomes_even = old.unintended.place.is_some() && self.unintended.place.is_none();
        (is_larger || becomes_even).then(|| match self.unintended.place {
            None if has_weights => "gives each service a load by its weight".to_owned(),
            None => "gives all services the same load".to_owned(),
            // With sizes, this advice ends with its room.
            _ if space.has_sizes => "evens out the loads".to_owned(),
            _ => format!("makes {}{}", space.room_text(), space.assumption()),
        })
    }

    /// Whether a mapping has these shares as its loads, and fills up where they do. Holds, put locks
    /// and a tolerance give it other loads, and rounding can make a small disk the fullest.
    fn is_reached_by(&self, check: &CheckReport, cluster: &Topology) -> bool {
        let has_share = |load: &ServiceLoad| {
            load.service.is_some_and(|at| self.shares.service_band(at).distance(load.load) == 0)
        };
        let fullest = check.highest_load(cluster).map(|highest| highest.service);
        check.loads().iter().all(has_share)
            && fullest.is_some_and(|service| self.highest.services.contains(&service))
    }

    /// The parts of the fullest services: `33% of the replicas to 6% of the space`.
    fn parts(&self, cluster: &Topology, all_replicas: u64) -> String {
        let weight = |service: &Service| u64::from(service.weight().get());
        let fullest = self.highest.services.iter();
        let of_fullest = fullest.clone().map(|&service| weight(cluster.at(service))).sum();
        let available = cluster.services().iter().filter(|service| service.is_available());
        let space = Ratio::new(of_fullest, available.map(weight).sum());

        let shares =
            fullest.map(|service| self.shares.services()[service.index()].times(PARTS).floor());
        let replicas = Ratio::new(shares.sum(), all_replicas * u64::from(PARTS));
        let [replicas, space] = [replicas, space].map(|part| {
            let decimals = if part < Ratio::new(1, 100) { 2 } else { 0 };
            part.times(100).to_decimal(decimals)
        });
        let whole = if cluster.has_sizes() { "space" } else { "services" };
        format!("{replicas}% of the replicas to {space}% of the {whole}")
    }
}

impl HighestLoad {
    /// Whether a review would mention such a difference between the loads of this cluster.
    #[must_use]
    pub fn is_notable(&self, topology: &Topology) -> bool {
        let notable = if topology.has_sizes() { NOTABLE_WITH_SIZES } else { NOTABLE };
        self.place.is_some() && percent(self.ratio) >= percent(notable)
    }
}

/// What the rules of the `new` review promise, if their shares are clearly more even.
pub(in crate::review) fn more_even_loads(old: &Review, new: &Review) -> Option<String> {
    let digits = old.plan.digits();
    let old_imbalance = Imbalance::new(&old.target, digits, old.rules())?;
    let new_imbalance = Imbalance::new(&new.target, digits, new.rules())?;
    let space = new.safety.check_after.usable_space(&new.target)?;
    new_imbalance.improvement_on(&old_imbalance, new.target.has_weights(), space)
}

/// The usable space at the fair shares of some rules.
pub(super) fn fair_space(
    cluster: &Topology,
    digits: Digits,
    rules: RulesInForce,
) -> Option<UsableSpace> {
    Some(Imbalance::new(cluster, digits, rules)?.space)
}

/// The domains that fill up first at the fair shares of some rules.
pub(super) fn fullest_place(
    cluster: &Topology,
    digits: Digits,
    rules: RulesInForce,
) -> Option<String> {
    Imbalance::new(cluster, digits, rules)?.highest.place
}

impl Case<'_> {
    /// The note about unequal shares after a plan.
    pub(super) fn unequal_shares(&self, review: &Review) -> Option<Drawback> {
        let check = &review.safety.check_after;
        let mut note = Drawback::of_shares(&review.target, self.mapping.digits(), check)?;
        // Other rules change nothing until a rebalance applies them.
        if self.wish.is_check() {
            for proposal in &mut note.proposals {
                proposal.settings.splice(..0, self.as_rebalance());
            }
        }
        Some(note.unchanged_if(!self.is_about_shares(review)))
    }

    /// Whether unequal shares are news. With sizes, each report has the room for data, so it also says
    /// where to buy, unless a check has problems. Without sizes, the mapping has no problem, and any
    /// plan has caused these shares or tries a purchase.
    fn is_about_shares(&self, review: &Review) -> bool {
        if !self.wish.has_moves() {
            return review.is_clean();
        }
        let is_purchase = self.topology.services().iter().any(Service::is_imagined);
        self.topology.has_sizes()
            || (review.is_clean() && (is_purchase || makes_loads_unequal(review)))
    }
}

/// Whether the loads of services differ clearly more after a plan than before it.
fn makes_loads_unequal(review: &Review) -> bool {
    let ratio = |check: &CheckReport| Some(check.highest_load(&review.target)?.ratio);
    match (ratio(&review.safety.check_before), ratio(&review.safety.check_after)) {
        (Some(before), Some(after)) => after.times(4) >= before.times(5),
        _ => true,
    }
}

impl Drawback {
    /// The note about unequal shares, which needs no plan. It names the domains that fill up first,
    /// and the rule that causes this. Drained services must be unavailable in the topology and the check.
    ///
    /// Its proposal is not planned. A review has the same note, with advice.
    #[must_use]
    pub fn of_shares(cluster: &Topology, digits: Digits, check: &CheckReport) -> Option<Self> {
        let rules = check.rules();
        let current = Imbalance::new(cluster, digits, rules)?;
        if !current.unintended.is_notable(cluster) {
            return None;
        }

        // Either domains of different sizes get equal loads, or a cap limits a large domain. The shares
        // for the whole cluster show which, since only the caps affect them.
        let level = rules.to_rules().get_level();
        let by_weight = rules.by_weight();
        let best = Imbalance::new(cluster, digits, by_weight)?;
        let promise = best.improvement_on(&current, cluster.has_weights(), best.space);
        let full = full_domain(cluster, digits, by_weight, &best.shares, best.unintended.lowest);
        let parts = current.parts(cluster, digits.count() as u64 * u64::from(rules.replicas()));
        let cause = match (&promise, full) {
            (Some(_), _) => format!("equal loads on all {level}s give {parts}"),
            (None, _) if current.is_due_to_max_loads(cluster, digits, rules) => {
                format!("the maximum loads give {parts}")
            }
            (None, Some(full)) => format!("{full}, so it can take no more"),
            (None, None) => format!("the rules give {parts}"),
        };
        // Loads are whole numbers, so their figure differs a little from that of the shares.
        let (space, when) = match check.usable_space(cluster) {
            Some(space) if current.is_reached_by(check, cluster) => (space, ""),
            _ => (current.space, "with fair loads, "),
        };
        let unusable = space.unusable_text();
        let unusable = unusable.map_or_default(|text| format!(", so {text}{}", space.assumption()));

        let highest = &current.highest;
        let domains = best_purchase_first(&highest.domains, cluster, digits, rules);
        let place = FullDomain::listed(&domains)?;
        let fills = if domains.len() == 1 { "fills" } else { "fill" };
        let fact = format!("{when}{place} {fills} up first{unusable}");
        let names = [highest.service, current.unintended.lowest]
            .map(|service| cluster.at(service).address());

        let mut settings = vec![Setting::ClusterLevel];
        if rules.to_rules().cluster_level().stated_cap(level) > rules.cap(level) {
            settings.push(Setting::level_caps([(level, Some(rules.cap(level)))]));
        }
        let note = Self::new(Concern::Load, fact).because(cause).with_names(names);
        Some(note.with_proposals(promise.map(|promise| Proposal::new(settings, promise))))
    }
}

/// The words for the domain whose cap keeps a service from getting a larger share.
fn full_domain(
    cluster: &Topology,
    digits: Digits,
    rules: RulesInForce,
    shares: &Shares,
    service: ServiceIndex,
) -> Option<String> {
    Level::ALL.into_iter().find_map(|level| {
        let domain = cluster.domain_of(level, service)?;
        let cap = cluster.caps(rules.to_rules(), level)(domain).min(rules.bare_cap(level));
        let capacity = Ratio::whole(digits.count() as u64 * u64::from(cap));
        if cap >= rules.replicas() || shares.domains(level)[domain] < capacity {
            return None;
        }
        let name = cluster.domains(level)[domain].name().to_owned();
        let key =
            if cap < rules.bare_cap(level) { Shown(&name).to_string() } else { level.to_string() };
        let full = placement::FullDomain { level, name, cap }.sentence();
        Some(format!("{full} (the cap {key}={cap})"))
    })
}

impl Ratio {
    /// The product with a whole number.
    pub(crate) fn times(self, factor: u16) -> Self {
        let (numerator, denominator) = self.parts();
        Self::wide(numerator * u128::from(factor), denominator).reduced()
    }
}
