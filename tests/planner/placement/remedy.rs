//! `remedies` proposes changes that make unsatisfiable rules satisfiable.
//!
//! On random clusters, the test applies each remedy, and then the same remedy one step smaller. The
//! first has to work, and the second must not.

use meta0::files::Setup;
use meta0::reports::{Addition, Remedy};
use meta0::review::{Setting, Wish};
use meta0::{Level, Location, MinDist, Rules, Topology};

use crate::bands::has_room;
use crate::figures;
use crate::instance::{Instance, Size, for_all, instances};
use crate::notation::{self, filled, rebalancing, topology};

/// Whether one base has room under these rules.
fn is_satisfiable(topology: &Topology, rules: Rules) -> bool {
    has_room(topology, rules, 1)
}

/// Whether a remedy is a valid change, after which the rules can be satisfied.
fn works(remedy: &Remedy, topology: &Topology, rules: Rules) -> bool {
    let new_rules = match remedy {
        Remedy::AtMost { level, cap } => rules.at_most(*level, *cap),
        Remedy::MinDist(min_dist) => Ok(rules.min_dist(*min_dist)),
        Remedy::Degradation(lost) => rules.degradation(*lost),
        Remedy::Replicas(replicas) => rules.with_replicas(*replicas),
        Remedy::AtMostIn { domain, cap } => {
            let Ok(cap) = (*cap).try_into() else { return false };
            let caps = topology.at_most().chain([(domain.as_str(), cap)]);
            return is_satisfiable(&topology.with_at_most(caps).unwrap(), rules);
        }
        Remedy::Services(additions) => {
            let locations = additions.iter().flat_map(|addition| locations(addition, rules));
            return is_satisfiable(&topology.imagine(locations).unwrap(), rules);
        }
        _ => panic!("the test doesn't know the remedy {remedy}"),
    };
    new_rules.is_ok_and(|rules| is_satisfiable(topology, rules))
}

/// The locations of the services of an addition. They fill one new domain after another up to its
/// cap, and share no domain below it.
fn locations(addition: &Addition, rules: Rules) -> Vec<Location> {
    let depth = addition.level.index();
    let parent: Vec<&str> = match addition.domain.as_deref() {
        // `-` is the name of a domain without tokens.
        None | Some("-") => Vec::new(),
        Some(name) => name.split('.').filter(|token| !token.is_empty()).collect(),
    };
    assert!(parent.len() <= depth);

    let mut locations = Vec::new();
    for service in 0..addition.services {
        let mut tokens: Vec<String> = parent.iter().copied().map(str::to_owned).collect();
        tokens.push(format!("new{}", service / usize::from(rules.stated_cap(addition.level))));
        tokens.extend((depth + 1..Level::ALL.len()).map(|level| format!("n{level}-{service}")));
        locations.push(Location::new(tokens).unwrap());
    }
    locations
}

/// The same kind of remedy with a change that is one step smaller, if there is one.
fn one_step_smaller(remedy: &Remedy, rules: Rules) -> Option<Remedy> {
    match remedy {
        Remedy::AtMost { level, cap } => Some(Remedy::AtMost { level: *level, cap: cap - 1 }),
        Remedy::AtMostIn { domain, cap } => {
            Some(Remedy::AtMostIn { domain: domain.clone(), cap: cap - 1 })
        }
        Remedy::MinDist(min_dist) => MinDist::new(min_dist.get() + 1).map(Remedy::MinDist),
        Remedy::Degradation(lost) => Some(Remedy::Degradation(lost + 1)),
        Remedy::Replicas(replicas) => Some(Remedy::Replicas(replicas + 1)),
        Remedy::Services(additions) => {
            let mut fewer = additions.clone();
            let last = fewer.last_mut()?;
            last.services -= 1;
            last.count = last.services.div_ceil(rules.stated_cap(last.level).into());
            Some(Remedy::Services(fewer))
        }
        _ => None,
    }
}

#[test]
fn each_remedy_works_and_no_smaller_one_of_its_kind_does() {
    let mut judged = 0;
    for_all(20_000, instances(Size::SMALL), |instance, _| {
        let Instance { topology, rules, .. } = instance;
        let remedies = topology.remedies(rules);
        assert_eq!(remedies.is_empty(), is_satisfiable(&topology, rules));

        for remedy in &remedies {
            assert!(works(remedy, &topology, rules), "{remedy} by {rules}");
            if let Some(smaller) = one_step_smaller(remedy, rules) {
                assert!(!works(&smaller, &topology, rules), "less than {remedy} by {rules}");
            }
            judged += 1;
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn services_are_added_where_they_change_least_and_harm_least() {
    let last_remedy =
        |cluster: &str, rules: Rules| topology(cluster).remedies(rules).last().unwrap().to_string();
    let five_replicas = notation::rules(5, 1);
    let one_per_host = five_replicas.min_dist(MinDist::HOST);

    let two_sites = "a=s1.r1.h1.v1 b=s1.r1.h2.v1 c=s2.r1.h1.v1";
    assert_eq!(last_remedy(two_sites, five_replicas), "2 more volumes in s2.r1.h1");
    assert_eq!(last_remedy(two_sites, one_per_host), "2 more hosts in s2.r1");
    assert_eq!(
        last_remedy(two_sites, five_replicas.at_most(Level::Site, 2).unwrap()),
        "1 more volume in s2.r1.h1 and 1 more site"
    );

    let one_site = "a=s1.r1.h1.v1 b=s1.r1.h2.v1";
    assert_eq!(
        last_remedy(one_site, one_per_host.at_most(Level::Site, 2).unwrap()),
        "2 more sites with 3 services in all"
    );
}

/// A site may hold two replicas of a base. But only one lacks room, so one host is enough.
#[test]
fn a_new_site_is_no_larger_than_the_replicas_that_lack_room() {
    let cluster = topology("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h3.v!down");
    let options = rebalancing(notation::rules(3, 1).at_most(Level::Site, 2).unwrap());
    let setup = Setup::new(cluster, filled(1, &["a", "b", "c"], ""), options);
    let refusal = setup.review(&Wish::rebalance()).unwrap_err();

    let settings = refusal.remedies().into_iter().flat_map(|remedy| &remedy.proposal.settings);
    let additions = settings.flat_map(|setting| match setting {
        Setting::Add(additions) => additions.as_slice(),
        _ => &[],
    });
    let bought: Vec<_> = additions.map(|addition| (addition.level, addition.services)).collect();
    assert_eq!(bought, [(Level::Site, 1)]);
}
