//! The steps of a plan: the order of the requests that change a base.

use itertools::Itertools;
use meta0::plans::WithoutSteps;
use meta0::proxy::{Step, StepKind};
use meta0::{Plan, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
use serde_json::{Value, json};

use crate::depth;
use crate::notation::{filled, mapping, topology};

/// A cluster of `a` to `f`, which are up but for those that are named.
fn cluster(down: &str) -> Topology {
    let all = topology("a=h1 b=h2 c=h3 d=h4 e=h5 f=h6 [::1]:6001=h7");
    let down = down.split_whitespace();
    down.fold(all, |all, name| all.with_up(name, false).unwrap())
}

fn steps(plan: &Plan, mapping: &PrefixMapping, topology: &Topology) -> Vec<Step> {
    plan.steps(mapping, topology, "NS").unwrap().collect()
}

fn of_kind(steps: &[Step], kind: StepKind) -> impl Iterator<Item = &Step> {
    steps.iter().filter(move |step| step.kind() == kind)
}

/// The rows in the body of a link.
fn rows(link: &Step) -> PrefixMapping {
    PrefixMapping::from_json(link.body().unwrap(), link.base().digits()).unwrap()
}

/// The steps that change peers, files or rows, in words.
fn changes(plan: &Plan, mapping: &PrefixMapping, topology: &Topology) -> String {
    let words = |step: &Step| {
        let body: Value = serde_json::from_str(step.body().unwrap_or("null")).unwrap();
        Some(match step.kind() {
            StepKind::SetPeers => format!("peers {}", body["system"]["sys.peers"].as_str()?),
            StepKind::Copy => {
                format!("copy {} to {}", body["from"].as_str()?, body["to"].as_str()?)
            }
            StepKind::Link => format!("link {}", rows(step).services_of(step.base()).join(",")),
            kind @ (StepKind::Remove | StepKind::Vacuum) => {
                format!("{kind} {}", step.query()?.split(['=', '&']).nth(5)?)
            }
            _ => return None,
        })
    };
    steps(plan, mapping, topology).iter().filter_map(words).join("; ")
}

/// A mapping that has base `00AF` on some services, and the plan that takes it to others.
fn one_base(old: &str, new: &str) -> (Plan, PrefixMapping) {
    let [old, new] = [old, new].map(|row| match row {
        "" => mapping(4, ""),
        row => mapping(4, &format!("00AF: {row}")),
    });
    (old.diff(&new, None).unwrap(), old)
}

/// The changes of one base while some services are down.
fn from_to(old: &str, new: &str, down: &str) -> String {
    let (digits, base) = depth::pick((2, "AF"), (4, "00AF"));
    let [old, new] = [old, new].map(|row| mapping(digits, &format!("{base}: {row}")));
    changes(&old.diff(&new, None).unwrap(), &old, &cluster(down))
}

#[test]
fn a_move_adds_a_peer_before_it_drops_one() {
    assert_eq!(
        from_to("c b a", "b c d", ""),
        "copy a to d; peers a,b,c,d; link a,b,c,d; peers b,c,d; link b,c,d; remove a"
    );
    // A single peer takes writes without an election, so its link comes first.
    assert_eq!(
        from_to("a", "b", ""),
        "copy a to b; vacuum a; peers a,b; link a,b; link b; peers b; vacuum b; remove a"
    );
}

#[test]
fn an_addition_or_a_removal_needs_one_link() {
    assert_eq!(from_to("b c", "a b c", ""), "copy b to a; peers a,b,c; link a,b,c");
    assert_eq!(from_to("a b c", "a c", ""), "peers a,c; link a,c; remove b");
}

#[test]
fn a_service_that_is_down_neither_sends_nor_loses_a_copy() {
    assert_eq!(
        from_to("a b c", "b c d", "a"),
        "copy b to d; peers a,b,c,d; link a,b,c,d; peers b,c,d; link b,c,d"
    );
    // An unavailable service is still up, and a service in no list is down.
    let (plan, old) = one_base("a b c", "b c d");
    let drained = cluster("").with_score("a", 0).unwrap();
    assert_eq!(changes(&plan, &old, &drained), from_to("a b c", "b c d", ""));
    let unlisted = drained.without(&drained.select("a"));
    assert_eq!(changes(&plan, &old, &unlisted), from_to("a b c", "b c d", "a"));
}

#[test]
fn a_base_without_a_quorum_is_linked_before_it_gets_its_peers() {
    assert_eq!(from_to("a b c", "b c d", "a b"), "copy c to d; link b,c,d; peers b,c,d");
}

#[test]
fn a_dead_base_starts_empty_with_all_its_services_at_once() {
    assert_eq!(from_to("a b", "c d", "a b"), "link c,d; peers c,d");
}

#[test]
fn a_new_address_needs_no_copy() {
    let old = mapping(4, "00AF: x b c");
    for (pairs, down, expected) in [
        (&[("x", "a")][..], "c", "link a,b,c; peers a,b,c"),
        (&[("x", "a")], "a", "link a,b,c; peers a,b,c"),
        (&[("x", "a"), ("b", "d"), ("c", "e")], "b c e", "link a,d,e; peers a,d,e"),
        // Too few are up to tell the base about the new address.
        (&[("x", "a")], "b c", ""),
    ] {
        let (plan, today) = (old.readdress(pairs.iter().copied()).unwrap(), cluster(down));
        assert_eq!(changes(&plan, &old, &today), expected, "{pairs:?}, {down} down");
        let without = plan.bases_without_steps(&old, &today).unwrap();
        assert_eq!(without.is_empty(), !expected.is_empty());
    }
}

#[test]
fn a_base_that_cant_reach_its_last_services_has_no_steps() {
    let down = |service: &str| WithoutSteps::Down { service: service.to_owned() };
    for (old, new, stopped, reason) in [
        ("a b c d e", "b c d e f", "a b c d", WithoutSteps::NoElection),
        // The replica that stays may have the data.
        ("x y c", "a b c", "c", WithoutSteps::NoElection),
        // Without `b`, only one of two replicas would be up.
        ("a b c", "a c", "c", WithoutSteps::NoElection),
        ("a", "", "", WithoutSteps::LastReplica),
        ("a b c", "", "", WithoutSteps::LastReplica),
        ("a b", "b c", "c", down("c")),
        ("a b", "b x", "", down("x")),
        ("a b c", "c d e", "e", down("e")),
    ] {
        let ((plan, old), today) = (one_base(old, new), cluster(stopped));
        assert_eq!(steps(&plan, &old, &today), []);
        let base = old.digits().base(0xAF).unwrap();
        assert_eq!(plan.bases_without_steps(&old, &today).unwrap(), [(base, reason)]);
    }
}

#[test]
fn missing_bases_are_linked_together() {
    let old = mapping(1, "0: a b");
    let new = mapping(1, "0: b c | 1: a b | 2: b c | 3: a b");
    let plan = old.diff(&new, None).unwrap().max_per_wave(1, &old, &cluster(""));
    assert!(plan.waves().len() > 2);
    let steps = steps(&plan, &old, &cluster(""));
    let first = of_kind(&steps, StepKind::Link).next().unwrap();
    assert_eq!(rows(first), mapping(1, "1: a b | 2: b c | 3: a b"));
}

#[test]
fn a_service_under_two_names_keeps_its_copy() {
    let topology = topology("a#id=h1 b=h2 c=h3");
    let twice = mapping(4, "00AF: a b id").resolve(&topology);
    let folded = twice.diff(&mapping(4, "00AF: a b"), None).unwrap();
    assert_eq!(folded.removals(), 1);
    assert_eq!(changes(&folded, &twice, &topology), "");

    let moved = twice.diff(&mapping(4, "00AF: a b c"), None).unwrap();
    assert_eq!((moved.moves(), moved.removals()), (1, 0));
    assert_eq!(changes(&moved, &twice, &topology), "copy a to c; peers a,b,c; link a,b,c");
}

#[test]
fn services_go_by_their_address() {
    let topology = topology("a#ida=h1 b#idb=h2 c#idc=h3");
    let old = mapping(0, ": ida idb dead");
    let plan = old.rebalance(&topology, &RebalanceOptions::new(Rules::default())).unwrap();
    assert_eq!(
        changes(&plan, &old, &topology),
        "copy a to c; peers a,b,c,dead; link a,b,c,dead; peers a,b,c; link a,b,c"
    );
}

#[test]
fn the_bases_of_a_wave_share_their_links() {
    let old = mapping(1, "0: a b c | 1: a b c | 2: a b c");
    let new = mapping(1, "0: d e f | 1: a d e | 2: a b d");
    let plan = old.diff(&new, None).unwrap();
    let steps = steps(&plan, &old, &cluster(""));
    assert!(steps.iter().map(Step::wave).is_sorted());
    assert_eq!(of_kind(&steps, StepKind::Copy).count(), plan.moves());
    let links = of_kind(&steps, StepKind::Link).collect_vec();
    assert!(links.len() <= 2 * plan.waves().len(), "{}", links.len());
    let first_wave = plan.waves().next().unwrap().changes().map(|change| change.base);
    assert_eq!(links[0].bases(), first_wave.collect_vec());
}

#[test]
fn strange_names_are_encoded() {
    let strange = ["é&b=%", "\"x\\y\""].map(|name| Service::new(name, "h8".parse().unwrap()));
    let cluster = strange.into_iter().fold(cluster(""), |all, it| all.with(it).unwrap());
    let (plan, old) = one_base("[::1]:6001 é&b=% \"x\\y\"", "\"x\\y\"");
    let steps: Vec<_> = plan.steps(&old, &cluster, "a/b ?").unwrap().collect();
    let mut of_base = steps.iter().filter(|step| step.query().is_some());
    assert!(of_base.all(|step| step.route().starts_with("/v3.0/a%2Fb%20%3F/")));
    let named =
        |kind| of_kind(&steps, kind).filter_map(|it| it.query()?.split('&').nth(2)).collect_vec();
    let (first, second) = ("service_id=%5B::1%5D:6001", "service_id=%C3%A9%26b%3D%25");
    // The second service keeps its file.
    assert_eq!(named(StepKind::Remove), [first]);
    assert!(named(StepKind::GetProperties).contains(&second));
    let link = of_kind(&steps, StepKind::Link).last().unwrap();
    assert_eq!(link.body(), Some(r#"{"00AF":["\"x\\y\""]}"#));
}

#[test]
fn routes_have_no_dot_segments() {
    let (plan, old) = one_base("a b c", "b c d");
    for namespace in ["..", "."] {
        let steps = plan.steps(&old, &cluster(""), namespace).unwrap().collect_vec();
        let segments = steps.iter().flat_map(|step| step.route().split('/')).collect_vec();
        assert!(segments.contains(&"copy") && !segments.contains(&namespace));
    }
}

#[test]
fn an_empty_plan_has_no_steps_and_another_mapping_is_refused() {
    let cluster = cluster("");
    let old = mapping(1, "0: a b");
    assert_eq!(old.diff(&old, None).unwrap().steps(&old, &cluster, "NS").unwrap().count(), 0);
    let plan = old.diff(&mapping(1, "0: a c"), None).unwrap();
    assert!(plan.steps(&mapping(1, "0: a c"), &cluster, "NS").is_err());
    assert!(plan.steps(&mapping(0, ": a b"), &cluster, "NS").is_err());
}

#[test]
fn reasons_are_written_as_json() {
    let down = WithoutSteps::Down { service: "a".to_owned() };
    assert_eq!(json!(down), json!({"down": {"service": "a"}}));
    assert_eq!(json!(WithoutSteps::NoElection), json!("no_election"));
    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    let options = RebalanceOptions::new(Rules::new(3).unwrap()).max_moves(2);
    let plan = filled(1, &["a", "b", "c"], "").rebalance(&cluster, &options).unwrap();
    let left = json!(plan.shortfall().unwrap());
    assert_eq!(left["moves"], 10);
}
