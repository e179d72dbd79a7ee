//! How many replicas of one base each domain may hold.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Digits, Level, PrefixMapping, Rules, Service, Topology};

use crate::bands::{self, BareCaps, Exact, Kept};
use crate::domains::{self, NamedCaps, count_near};
use crate::judges::excess;

/// A rule that caps the replicas of a base in a domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    Distance,
    Degradation,
    /// The caps of levels and of named domains, and the even caps of the rule `spread`.
    AtMost,
}

impl Rule {
    pub(crate) const ALL: [Self; 3] = [Self::Distance, Self::Degradation, Self::AtMost];
}

/// The cap of each domain of a topology, by each rule.
#[derive(Clone)]
pub(crate) struct Caps<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) rules: Rules,
    /// The default caps that have a price.
    pub(crate) bare: BareCaps,
    /// The least excess that the shares allow. `None` without shares.
    least_excess: Option<Exact>,
    named: NamedCaps<'a>,
    /// Empty without the rule `spread`.
    even: Vec<EvenCap<'a>>,
}

/// The share of a domain in one base, rounded up. The rule `spread` allows no more replicas there.
#[derive(Clone)]
struct EvenCap<'a> {
    level: Level,
    /// Any service of the domain.
    member: &'a Service,
    cap: usize,
}

impl<'a> Caps<'a> {
    pub(crate) fn new(topology: &'a Topology, digits: Digits, rules: Rules) -> Self {
        Self::draining(topology, digits, rules, [])
    }

    /// The caps for a plan that drains some services. The even caps follow from the shares of the
    /// other services.
    pub(crate) fn draining<'n>(
        topology: &'a Topology,
        digits: Digits,
        rules: Rules,
        drained: impl IntoIterator<Item = &'n str>,
    ) -> Self {
        Self::keeping(topology, digits, rules, drained, &Kept::default())
    }

    /// The caps for a plan that drains some services, and leaves some replicas in place.
    pub(crate) fn keeping<'n>(
        topology: &'a Topology,
        digits: Digits,
        rules: Rules,
        drained: impl IntoIterator<Item = &'n str>,
        kept: &Kept,
    ) -> Self {
        let remaining = domains::drained(topology, drained);
        let in_force = kept.in_force(&remaining, digits.count(), rules);
        let bare = kept.bare_caps(&remaining, digits.count(), rules);
        let needs_shares = rules.is_spread() || !bare.is_empty();
        let named = NamedCaps::new(topology);
        let mut caps =
            Self { topology, rules: in_force, bare, least_excess: None, named, even: Vec::new() };
        let Some(shares) =
            needs_shares.then(|| bands::shares_keeping(&remaining, digits, rules, kept)).flatten()
        else {
            return caps;
        };
        let mut least_excess = Exact::ZERO;
        let services = topology.services().iter().collect_vec();
        // Volumes need no even cap: two replicas in a volume break the minimum distance.
        for level in [Level::Site, Level::Rack, Level::Host] {
            for members in domains::group(&services, level) {
                let of_members = members.iter().filter_map(|member| shares.get(member.address()));
                let share: Exact = of_members.copied().sum();
                let cap = usize::try_from(share.over(digits.count()).ceil().max(1)).unwrap();
                if rules.is_spread() {
                    caps.even.push(EvenCap { level, member: members[0], cap });
                }
                for full in caps.bare.get(&level).copied().unwrap_or(cap)..cap {
                    least_excess = least_excess + (share - Exact::whole(full * digits.count()));
                }
            }
        }
        Self { least_excess: Some(least_excess), ..caps }
    }

    /// The caps by which a mapping is valid: with the default ones, if it has more excess than its shares need.
    pub(crate) fn judging(mut self, mapping: &PrefixMapping) -> Self {
        let excess = || Exact::whole(excess::of_mapping(mapping, self.topology, &self.bare));
        if self.least_excess.is_some_and(|least| excess() > least) {
            for (level, cap) in std::mem::take(&mut self.bare) {
                self.rules = self.rules.at_most(level, cap.try_into().unwrap()).unwrap();
            }
        }
        self
    }

    /// The cap of the domain that contains `member` at a level: the smallest of all rules.
    pub(crate) fn of(&self, level: Level, member: &Service) -> usize {
        let caps = Rule::ALL.into_iter().filter_map(|rule| self.by(rule, level, member));
        caps.min().unwrap_or(self.rules.replicas().into())
    }

    /// The cap that one rule sets for the domain that contains `member` at a level.
    pub(crate) fn by(&self, rule: Rule, level: Level, member: &Service) -> Option<usize> {
        match rule {
            Rule::Distance => domains::distance_cap(self.rules, level),
            Rule::Degradation => domains::degradation_cap(self.rules, level),
            Rule::AtMost => self.at_most(level, member),
        }
    }

    fn at_most(&self, level: Level, member: &Service) -> Option<usize> {
        let mut of_level = self.even.iter().filter(|even| even.level == level);
        let even = of_level.find(|even| even.member.location().shares(member.location(), level));
        let caps = [
            crate::notation::limiting_cap(self.rules, level).map(usize::from),
            self.named.of(level, member),
            even.map(|even| even.cap),
        ];
        let smallest = caps.into_iter().flatten().min()?;
        // A cap that admits all replicas is no rule, even for a base with too many replicas.
        (smallest < self.rules.replicas().into()).then_some(smallest)
    }

    /// Whether a base on these services exceeds a cap of this rule.
    pub(super) fn is_exceeded(&self, rule: Rule, services: &[&Service]) -> bool {
        self.is_exceeded_further(rule, &[], services)
    }

    /// Whether some domain has more replicas than a cap of this rule, and more than before.
    fn is_exceeded_further(&self, rule: Rule, before: &[&Service], after: &[&Service]) -> bool {
        Level::ALL.into_iter().cartesian_product(after).any(|(level, member)| {
            let Some(cap) = self.by(rule, level, member) else { return false };
            let allowed = cap.max(count_near(before, member, level));
            count_near(after, member, level) > allowed
        })
    }
}

/// The rules whose caps a base exceeds after a change, and by more than before.
pub(crate) fn crowded_by(
    before: &[&Service],
    after: &[&Service],
    caps: &Caps<'_>,
) -> BTreeSet<Rule> {
    Rule::ALL.into_iter().filter(|&rule| caps.is_exceeded_further(rule, before, after)).collect()
}

#[test]
fn named_and_even_caps_differ_between_domains() {
    use crate::notation::{self, digits, topology};

    let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1 d=h2.v2 e=h2.v3 f=h3.v1 @h1=1");
    let rules = notation::rules(3, 1);
    let of_hosts = |rules, drained: &[&str]| {
        let caps = Caps::draining(&topology, digits(1), rules, drained.iter().copied());
        ["a", "c", "f"].map(|name| caps.of(Level::Host, domains::find(&topology, name).unwrap()))
    };
    assert_eq!(of_hosts(rules, &[]), [1, 3, 3]);
    assert_eq!(of_hosts(rules.spread(true), &[]), [1, 2, 1]);
    assert_eq!(of_hosts(rules.spread(true), &["d", "e"]), [1, 1, 1]);
}
