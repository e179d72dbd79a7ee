//! The senders of copies: the service that leaves, or else evenly the peers in the site of the receiver.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::proxy::{Step, StepKind};
use meta0::{Level, Plan, PrefixMapping, RebalanceOptions, Service, Topology};
use serde_json::Value;

use crate::domains;
use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{filled, topology};

const SITES: &str = "a1=a.r.h1.v a2=a.r.h2.v a3=a.r.h3.v b1=b.r.h1.v";

/// The sender and the receiver of a copy.
fn ends(step: &Step) -> [String; 2] {
    let body: Value = serde_json::from_str(step.body().unwrap()).unwrap();
    ["from", "to"].map(|key| body[key].as_str().unwrap().to_owned())
}

fn copies(plan: &Plan, mapping: &PrefixMapping, cluster: &Topology) -> Vec<Step> {
    let steps = plan.steps(mapping, cluster, "NS").unwrap();
    steps.filter(|step| step.kind() == StepKind::Copy).collect()
}

/// A mapping, and the plan that moves all its bases from a dead service to `a3`.
fn exchange() -> (PrefixMapping, Plan) {
    let before = filled(1, &["a1", "a2", "b1", "dead"], "");
    let plan = before.diff(&filled(1, &["a1", "a2", "a3", "b1"], "")).unwrap();
    (before, plan)
}

#[test]
fn a_copy_comes_from_the_service_that_leaves_or_else_from_the_site_of_its_receiver() {
    let (mut near, mut far) = (0, 0);
    for_all(200, satisfiable(Size::SMALL), |instance, _| {
        let cluster = &instance.topology;
        let before = instance.mapping.resolve(cluster);
        let plan = before.rebalance(cluster, &RebalanceOptions::new(instance.rules)).unwrap();
        let service = |name: &str| cluster.services().iter().find(|it| it.address() == name);
        let site = |name: &str| service(name).unwrap().location().token(Level::Site);
        let (copies, stopped) =
            (copies(&plan, &before, cluster), before.bases_without_quorum(cluster));
        let mut crossing = 0;
        let is_up = |name: &str| service(name).is_some_and(Service::is_up);
        for base in plan.changed_bases().filter(|&base| before.services_of(base).any(is_up)) {
            let mut row = before.services_of(base).collect_vec();
            for change in plan.changes().filter(|change| change.base == base) {
                let up = row.iter().filter(|name| is_up(name));
                let sites: BTreeSet<_> = up.map(|name| site(name)).collect();
                if let Some(to) = change.to.filter(|_| !sites.is_empty()) {
                    let leaver = change.from.filter(|name| is_up(name));
                    let is_near =
                        leaver.map_or(sites.contains(&site(to)), |it| site(it) == site(to));
                    crossing += usize::from(!is_near);
                    // A base without a quorum is copied from the survivor that stays longest.
                    let own =
                        copies.iter().filter(|it| it.base() == base && !stopped.contains(&base));
                    for [sender, _] in own.map(ends).filter(|[_, receiver]| receiver == to) {
                        assert_eq!(site(&sender) == site(to), is_near, "{change} from {sender}");
                        assert!(leaver.is_none_or(|it| it == sender), "{change} from {sender}");
                        *if is_near { &mut near } else { &mut far } += 1;
                    }
                }
                if let Some(at) = row.iter().position(|&name| Some(name) == change.from) {
                    row.remove(at);
                }
                row.extend(change.to);
            }
        }
        assert_eq!(plan.cross_site_copies(&before, cluster), crossing);
    });
    assert_if_deep!(near > 100 && far > 100, "{near} and {far}");
}

#[test]
fn a_replica_that_can_send_a_local_copy_does_not_leave_first() {
    for_all(4_000, satisfiable(Size::SMALL), |instance, _| {
        let cluster = &instance.topology;
        let before = instance.mapping.resolve(cluster);
        let plan = before.rebalance(cluster, &RebalanceOptions::new(instance.rules)).unwrap();
        let after = before.apply(&plan).unwrap();
        let new_sites = |base| {
            let [was, is] = [&before, &after].map(|mapping| -> BTreeSet<_> {
                let services =
                    mapping.services_of(base).filter_map(|it| domains::find(cluster, it));
                services
                    .filter(|it| it.is_up())
                    .map(|it| it.location().token(Level::Site))
                    .collect()
            });
            if was.is_empty() { 0 } else { is.difference(&was).count() }
        };
        let unavoidable: usize = before.digits().bases().map(new_sites).sum();
        let site = |name| {
            domains::find(cluster, name)
                .filter(|it| it.is_up())
                .map(|it| it.location().token(Level::Site))
        };
        let mut without_local_peer = 0;
        for base in
            plan.changed_bases().filter(|&it| before.services_of(it).any(|it| site(it).is_some()))
        {
            let mut sites = before.services_of(base).filter_map(site).collect_vec();
            for change in plan.changes().filter(|change| change.base == base) {
                let [from, to] = [change.from, change.to].map(|name| site(name?));
                without_local_peer += usize::from(to.is_some_and(|it| !sites.contains(&it)));
                sites.iter().position(|it| Some(*it) == from).map(|at| sites.remove(at));
                sites.extend(to);
            }
        }
        assert_eq!(without_local_peer, unavoidable);
    });
}

#[test]
fn the_peers_in_the_site_share_the_sending_and_keep_the_limit_of_a_wave() {
    let ((before, plan), cluster) = (exchange(), topology(SITES));
    let plan = plan.max_per_live_service(2, &before, &cluster);
    let copies = copies(&plan, &before, &cluster);
    let sent = copies.iter().map(|step| ends(step)[0].clone()).counts();
    assert_eq!((sent.len(), sent["a1"], sent["a2"]), (2, 8, 8));
    let in_waves = copies.iter().map(|step| (step.wave(), ends(step)[0].clone())).counts();
    assert!(in_waves.values().all(|&count| count <= 2), "{in_waves:?}");
}

#[test]
fn steps_that_were_made_without_sites_verify() {
    let ((before, plan), cluster) = (exchange(), topology(SITES));
    let one_site = topology("a1=h1.v a2=h2.v a3=h3.v b1=h4.v");
    assert_ne!(copies(&plan, &before, &one_site), copies(&plan, &before, &cluster));
    for made_for in [&one_site, &cluster] {
        let mut file = Vec::new();
        plan.write_json_with_steps(&mut file, plan.steps(&before, made_for, "NS").unwrap())
            .unwrap();
        assert!(plan.verify_steps(&file, &before, &cluster).unwrap() > 0);
        let text = String::from_utf8(file).unwrap();
        let forged = text.replacen(r#"\"from\":\"a1\""#, r#"\"from\":\"b1\""#, 1);
        assert!(plan.verify_steps(forged, &before, &cluster).is_err());
    }
}
