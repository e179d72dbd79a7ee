//! `remedies`: each works, and nothing less of its kind does.

use meta0::reports::{Addition, Remedy};
use meta0::{Level, Location, MinDist, Rules, Topology};

use crate::bands::has_room;
use crate::instance::{Instance, Size, for_all, instances};
use crate::notation::topology;

/// The cluster and the rules with a remedy.
fn with(topology: &Topology, rules: Rules, remedy: &Remedy) -> Option<(Topology, Rules)> {
    let rules = match *remedy {
        Remedy::AtMost { level, cap } => rules.at_most(level, cap).ok()?,
        Remedy::AtMostIn { ref domain, cap } => {
            let caps = topology.at_most().chain([(domain.as_str(), cap.try_into().ok()?)]);
            return Some((topology.with_at_most(caps).unwrap(), rules));
        }
        Remedy::MinDist(min_dist) => rules.min_dist(min_dist),
        Remedy::Degradation(lost) => rules.degradation(lost).ok()?,
        Remedy::Replicas(replicas) => rules.with_replicas(replicas).ok()?,
        Remedy::Services(ref additions) => {
            let locations = additions.iter().flat_map(|addition| locations(addition, rules));
            return Some((topology.imagine(locations).unwrap(), rules));
        }
        _ => panic!("another remedy"),
    };
    Some((topology.clone(), rules))
}

/// Where the services of an addition are: filled one new domain after another, each of them
/// on a host of its own.
fn locations(addition: &Addition, rules: Rules) -> impl Iterator<Item = Location> {
    let depth = addition.level.index();
    let around = addition.domain.clone().filter(|domain| domain != "-").unwrap_or_default();
    let around: Vec<String> =
        around.split('.').filter(|it| !it.is_empty()).map(str::to_owned).collect();
    assert!(around.len() <= depth);
    (0..addition.services).map(move |at| {
        let new = format!("new{}", at / usize::from(rules.cap(addition.level)));
        let mut tokens = around.clone();
        tokens.push(new);
        tokens.extend((depth + 1..4).map(|level| format!("n{level}-{at}")));
        Location::new(tokens).unwrap()
    })
}

/// One step less than a remedy, if there is one.
fn less(rules: Rules, remedy: &Remedy) -> Option<Remedy> {
    match *remedy {
        Remedy::AtMost { level, cap } => Some(Remedy::AtMost { level, cap: cap - 1 }),
        Remedy::AtMostIn { ref domain, cap } => {
            Some(Remedy::AtMostIn { domain: domain.clone(), cap: cap - 1 })
        }
        Remedy::MinDist(min_dist) => MinDist::new(min_dist.get() + 1).map(Remedy::MinDist),
        Remedy::Degradation(lost) => Some(Remedy::Degradation(lost + 1)),
        Remedy::Replicas(replicas) => Some(Remedy::Replicas(replicas + 1)),
        Remedy::Services(ref additions) => {
            let mut fewer = additions.clone();
            let last = fewer.last_mut()?;
            last.services -= 1;
            last.count = last.services.div_ceil(rules.cap(last.level).into());
            Some(Remedy::Services(fewer))
        }
        _ => None,
    }
}

#[test]
fn each_remedy_works_and_nothing_less_of_its_kind_does() {
    let mut found = 0;
    for_all(20_000, instances(Size::SMALL), |instance, _| {
        let Instance { topology, rules, .. } = instance;
        let is_kept = |(topology, rules): (Topology, Rules)| has_room(&topology, rules, 1);
        let remedies = topology.remedies(rules);
        assert_eq!(remedies.is_empty(), is_kept((topology.clone(), rules)));
        for remedy in &remedies {
            assert!(with(&topology, rules, remedy).is_some_and(is_kept), "{remedy} by {rules}");
            let less = less(rules, remedy).and_then(|less| with(&topology, rules, &less));
            assert!(!less.is_some_and(is_kept), "less than {remedy} by {rules}");
            found += 1;
        }
    });
    assert_if_deep!(found > 1_000, "{found}");
}

#[test]
fn services_are_added_where_they_change_least_and_harm_least() {
    let said =
        |cluster: &str, rules: Rules| topology(cluster).remedies(rules).last().unwrap().to_string();
    let five = Rules::new(5).unwrap();
    let hosts = "a=s1.r1.h1.v1 b=s1.r1.h2.v1 c=s2.r1.h1.v1";
    assert_eq!(said(hosts, five), "2 more volumes in s2.r1.h1");
    assert_eq!(said(hosts, five.min_dist(MinDist::HOST)), "2 more hosts in s2.r1");
    assert_eq!(
        said(hosts, five.at_most(Level::Site, 2).unwrap()),
        "1 more volume in s2.r1.h1 and 1 more site"
    );
    let two_apart = five.min_dist(MinDist::HOST).at_most(Level::Site, 2).unwrap();
    assert_eq!(
        said("a=s1.r1.h1.v1 b=s1.r1.h2.v1", two_apart),
        "2 more sites with 3 services in all"
    );
}
