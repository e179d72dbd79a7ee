//! The rules, as caps on the places of one base.
//!
//! In location order, the services of each domain are an interval of places, at every level. So all
//! caps have the same form: a maximum number of replicas in each interval of a level.
//!
//! There are two lists of caps. The solver uses those that bind: caps that follow from those of a
//! coarser level are left out, so the others increase with the size of the domains. The order of
//! changes uses the caps of each rule separately, since a base that breaks one rule may still keep
//! another.

use std::cmp::Reverse;

use crate::nouns::{Cap, CapRule, Level, Rules, Topology};
use crate::util::{Id, Place};

/// The domains of one level, as intervals of places, with their cap.
#[derive(Debug, Clone)]
pub(crate) struct Tier {
    /// The maximum number of replicas of a base in each domain.
    pub(crate) cap: usize,
    /// The domain of each place: its first place, which identifies it, and the place after its
    /// last.
    intervals: Vec<(Place, u16)>,
}

impl Tier {
    fn new(topology: &Topology, level: Level, cap: u16) -> Self {
        let places = topology.services().len();
        let mut intervals = Vec::with_capacity(places);
        for domain in topology.domains(level) {
            let members = domain.members();
            let end = u16::try_from(members.end).expect("at most 65,535 places");
            intervals.resize(members.end, (Place::new(members.start), end));
        }
        Self { cap: cap.into(), intervals }
    }

    /// The first place of the domain around a place, which identifies the domain. `None` if there
    /// is no service at the place.
    #[inline]
    pub(crate) fn domain(&self, place: Place) -> Option<Place> {
        self.intervals.get(place.index()).map(|&(first, _)| first)
    }

    /// The interval of the domain around a place: its first place, and the one after its last.
    #[inline]
    pub(crate) fn interval(&self, place: Place) -> (Place, u16) {
        self.intervals[place.index()]
    }

    /// The number of these places in the domain around another.
    #[inline]
    pub(crate) fn count(&self, places: impl Iterator<Item = Place>, around: Place) -> usize {
        let domain = self.domain(around);
        places.filter(|&place| self.domain(place) == domain).count()
    }

    /// Whether none of these places is in the domain around another.
    #[inline]
    fn is_apart(&self, mut places: impl Iterator<Item = Place>, around: Place) -> bool {
        let domain = self.domain(around);
        places.all(|place| self.domain(place) != domain)
    }
}

/// The caps of the rules on the services of one base, by place.
#[derive(Debug, Clone)]
pub(crate) struct Caps {
    /// The caps that bind, finest domains first. They ascend from 1.
    pub(crate) tiers: Vec<Tier>,
    /// The caps of every rule, finest domains first.
    pub(crate) by_rule: Vec<(CapRule, Tier)>,
    /// Whether each service may receive replicas.
    pub(crate) open_flags: Vec<bool>,
    /// Whether each service is up.
    up: Vec<bool>,
}

impl Caps {
    /// The caps of these rules. `open_flags` tells for each place whether it may receive replicas.
    pub(crate) fn new(topology: &Topology, rules: Rules, open_flags: Vec<bool>) -> Self {
        let tier = |(level, cap)| Tier::new(topology, level, cap);
        let tiers = rules.binding_caps().into_iter().map(tier).collect();
        let mut caps: Vec<_> = rules.caps().collect();
        caps.sort_by_key(|cap| Reverse(cap.level));
        let by_rule = |cap: Cap| (cap.rule, Tier::new(topology, cap.level, cap.most));
        let by_rule = caps.into_iter().map(by_rule).collect();
        let services = topology.by_location().iter();
        let up = services.map(|service| topology.services()[service.index()].is_up()).collect();
        Self { tiers, by_rule, open_flags, up }
    }

    /// Whether an ID is a service that is up. False for a name that no service has.
    pub(crate) fn is_up(&self, id: Id) -> bool {
        self.up.get(id.index()).copied().unwrap_or(false)
    }

    /// The number of places.
    pub(crate) const fn places(&self) -> usize {
        self.open_flags.len()
    }

    /// The coarsest domains that can have at most one replica of a base.
    #[inline]
    pub(crate) fn exclusive(&self) -> &Tier {
        &self.tiers[0]
    }

    /// The caps that bind beyond [`Caps::exclusive`].
    #[inline]
    pub(crate) fn wider(&self) -> &[Tier] {
        &self.tiers[1..]
    }

    /// Whether a service may receive replicas.
    #[inline]
    pub(crate) fn is_open(&self, place: Place) -> bool {
        self.open_flags[place.index()]
    }

    /// The places that may receive replicas, ascending.
    pub(crate) fn open(&self) -> impl Iterator<Item = Place> + Clone {
        Place::all(self.places()).filter(|&place| self.is_open(place))
    }

    /// Whether a base with replicas at `others` may have one more at `place`.
    #[inline]
    pub(crate) fn lets(
        &self,
        others: &(impl Iterator<Item = Place> + Clone),
        place: Place,
    ) -> bool {
        // Usually there is one tier, and the first replica in the same domain decides.
        let Some((exclusive, wider)) = self.tiers.split_first() else { return true };
        exclusive.cap > 0
            && exclusive.is_apart(others.clone(), place)
            && wider.iter().all(|tier| tier.count(others.clone(), place) < tier.cap)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::planner::tests::cluster;

    /// 12 services: 2 sites of 2 racks of 3 hosts.
    pub(in crate::planner) fn twelve() -> Topology {
        cluster((0..12).map(|n| format!("s{}.r{}.h{}.v", n / 6, n / 3 % 2, n % 3)))
    }

    pub(in crate::planner) fn caps_of(rules: Rules) -> Caps {
        Caps::new(&twelve(), rules, vec![true; 12])
    }

    #[test]
    fn a_cap_that_a_coarser_one_implies_is_no_tier() {
        let caps = |rules: Rules| -> Vec<usize> {
            caps_of(rules).tiers.iter().map(|tier| tier.cap).collect()
        };
        let rules = Rules::new(5).unwrap();
        assert_eq!(caps(rules), [1]);
        assert_eq!(
            caps(rules.at_most(Level::Site, 3).unwrap().at_most(Level::Rack, 3).unwrap()),
            [1, 3]
        );
        assert_eq!(
            caps(rules.at_most(Level::Site, 3).unwrap().at_most(Level::Rack, 2).unwrap()),
            [1, 2, 3]
        );
        assert_eq!(
            caps(rules.at_most(Level::Site, 1).unwrap().at_most(Level::Host, 2).unwrap()),
            [1]
        );
        assert_eq!(caps(rules.at_most(Level::Site, 5).unwrap()), [1]);
        assert_eq!(caps(Rules::new(1).unwrap()), [1]);
    }
}
