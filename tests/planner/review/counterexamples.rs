//! Small forms of rare cases, so that a quick run meets them too.

use meta0::questions::Harm;
use meta0::review::{Concern, Wish};
use meta0::{Level, PrefixMapping};

use super::advice::followed;
use super::claim::Claim;
use super::recount::{Loss, Replicas};
use super::scene::{Operation, Scene};
use crate::notation::{digits, filled, topology};

/// The scene of a bootstrap. The other scenes take their defaults from it.
fn bootstrap(cluster: &str, rules: &str) -> Scene {
    Scene {
        seed: 0,
        topology: topology(cluster),
        mapping: PrefixMapping::new(digits(1)),
        rules: serde_json::from_str(rules).unwrap(),
        max_moves: None,
        max_moves_per_base: None,
        recreates_dead_bases: false,
        operation: Operation::Bootstrap,
        wish: Wish::bootstrap(0),
    }
}

#[test]
fn the_data_loss_of_a_host_does_not_hide_the_larger_one_of_its_rack() {
    let cluster = "a1=dc.r1.h1.v1 a2=dc.r1.h1.v2 a3=dc.r1.h1.v3 b=dc.r1.h2.v c=dc.r2.h3.v";
    let scene = Scene {
        mapping: filled(1, &["a1", "c"], ""),
        operation: Operation::Rebalance,
        wish: Wish::rebalance(),
        ..bootstrap(cluster, r#"{"digits": 1, "replicas": 2, "drained": ["c"]}"#)
    };
    let review = scene.review().unwrap();
    let after = Replicas::after(&review);
    let loss = Loss { level: Level::Rack, harm: Harm::Dead };
    assert_eq!(after.worst(loss), 16);
    let claims = Claim::read_all(&review.drawbacks);
    assert!(claims.iter().any(|claim| claim.covers(loss, &after)), "{claims:#?}");
}

#[test]
fn a_risk_names_the_loss_of_one_site_although_two_sites_could_fail_before() {
    let cluster = "a=a.r.h.v b=b.r.h.v c=c.r.h.v d=d.r.h.v \
        e1=e.r1.h.v e2=e.r2.h.v e3=e.r3.h.v e4=e.r4.h.v";
    let scene = bootstrap(
        cluster,
        r#"{"digits": 1, "replicas": 5, "level": "site", "at_most": {"site": 5}}"#,
    );
    let review = scene.review().unwrap();
    let advice = review.advice.iter().find(|advice| advice.concern == Concern::Load).unwrap();
    let with = Replicas::after(&advice.review);
    let claims = Claim::read_all(&advice.risks);
    for loss in with.grown_since(&Replicas::after(&review)) {
        assert!(claims.iter().any(|claim| claim.covers(loss, &with)), "{loss:?}: {claims:#?}");
    }
}

#[test]
fn a_remedy_that_puts_all_replicas_on_one_host_has_a_risk() {
    let rules = r#"{"digits": 1, "replicas": 3, "held": ["b"]}"#;
    let refusal = bootstrap("a=dc.r.h1.v b=dc.r.h2.v!locked", rules).review().unwrap_err();
    let loss = Loss { level: Level::Host, harm: Harm::Dead };
    assert!(!refusal.remedies().is_empty());
    for remedy in refusal.remedies() {
        let is_safe = Replicas::after(&remedy.review).worst(loss) == 0;
        assert!(is_safe || !remedy.risks.is_empty(), "{:?}", remedy.proposal);
    }
}

#[test]
fn followed_advice_for_a_replacement_keeps_the_inherited_weight() {
    let cluster = "a=dc.r.h1.v1*4 new=dc.r.h1.v2 b=dc.r.h2.v*3 old=dc.r.h3.v*2";
    let scene = Scene {
        mapping: filled(1, &["a", "old"], ""),
        operation: Operation::Replace,
        wish: Wish::replace([["old", "new"]], true),
        ..bootstrap(cluster, r#"{"digits": 1, "replicas": 2, "min_dist": 2}"#)
    };
    let review = scene.review().unwrap();
    let advice = review.advice.iter().find(|advice| advice.concern == Concern::Unfinished).unwrap();
    let next = followed(&scene, advice).unwrap().review().unwrap();
    assert_eq!(next.plan.moves(), advice.review.plan.moves(), "{:?}", advice.proposal);
    assert_eq!(next.after, advice.review.after);
}

#[test]
fn a_risk_names_a_host_that_stops_as_many_bases_as_its_larger_rack() {
    let cluster = "a=dc.r1.h1.v!down b=dc.r2.h2.v!locked \
        c1=dc.r2.h3.v1 c2=dc.r2.h3.v2 c3=dc.r2.h3.v3 d=dc.r3.h4.v";
    let rules = r#"{"digits": 1, "replicas": 3, "at_most": {"rack": 3, "host": 3}}"#;
    let scene = Scene {
        mapping: filled(1, &["a", "c1", "d"], "0: b c1 c2"),
        operation: Operation::Check,
        wish: Wish::check(),
        ..bootstrap(cluster, rules)
    };
    let review = scene.review().unwrap();
    let advice = review.advice.iter().find(|advice| advice.concern == Concern::Unfinished).unwrap();
    let loss = Loss { level: Level::Host, harm: Harm::WithoutQuorum };
    assert_eq!(Replicas::after(&review).worst(loss), 1);
    assert_eq!(Replicas::after(&advice.review).worst(loss), 16);
    let claims = Claim::read_all(&advice.risks);
    assert!(claims.iter().any(|claim| claim.loss == loss), "{claims:#?}");
}

#[test]
fn advice_has_a_risk_if_it_restores_more_bases_than_the_plan() {
    let cluster = "a=h1.v!down b=h2.v!down c=h3.v!down d=h4.v e=h5.v f=h6.v";
    let scene = Scene {
        mapping: filled(1, &["d", "e", "f"], "0: a b d | 1: b c e"),
        operation: Operation::Decommission,
        wish: Wish::decommission(["a"]),
        ..bootstrap(cluster, r#"{"digits": 1}"#)
    };
    let review = scene.review().unwrap();
    assert_eq!(review.find(Concern::LastCopies).unwrap().bases, 1);

    let advice = review.advice.iter().find(|advice| advice.concern == Concern::Unfinished).unwrap();
    let risk = advice.risks.iter().find(|risk| risk.concern == Concern::LastCopies);
    assert_eq!(risk.map(|risk| risk.bases), Some(2));
}
