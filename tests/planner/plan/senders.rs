//! Tests which service sends each copy, by reading the steps of plans.
//!
//! The sender is the service that the replica leaves. If this service is down, the peers in the
//! site of the receiver share the sending.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::proxy::{Step, StepKind};
use meta0::{Base, Change, Level, Plan, PrefixMapping, Topology};
use serde_json::Value;

use super::is_up;
use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{filled, rebalancing, topology};
use crate::{domains, figures};

/// The facts of a step that copies a base.
pub(super) struct CopyStep {
    base: Base,
    pub(super) wave: usize,
    pub(super) sender: String,
    receiver: String,
}

impl CopyStep {
    fn of(step: &Step) -> Self {
        let body: Value = serde_json::from_str(step.body().unwrap()).unwrap();
        Self {
            base: step.base(),
            wave: step.wave(),
            sender: body["from"].as_str().unwrap().to_owned(),
            receiver: body["to"].as_str().unwrap().to_owned(),
        }
    }
}

fn copy_steps(plan: &Plan, before: &PrefixMapping, cluster: &Topology) -> Vec<Step> {
    let steps = plan.steps(before, cluster, "NS").unwrap();
    steps.filter(|step| step.kind() == StepKind::Copy).collect()
}

pub(super) fn copies(plan: &Plan, before: &PrefixMapping, cluster: &Topology) -> Vec<CopyStep> {
    copy_steps(plan, before, cluster).iter().map(CopyStep::of).collect()
}

/// The token of a site. Locations that have no such token are in the site `None`.
type Site<'a> = Option<&'a str>;

#[track_caller]
fn site<'a>(cluster: &'a Topology, name: &str) -> Site<'a> {
    domains::find(cluster, name).unwrap().location().token(Level::Site)
}

/// The sites in which at least one of these services is up.
fn live_sites<'a, 'n>(
    cluster: &'a Topology,
    names: impl Iterator<Item = &'n str>,
) -> BTreeSet<Site<'a>> {
    names.filter(|name| is_up(cluster, name)).map(|name| site(cluster, name)).collect()
}

/// A change, with the sites in which its base has a replica up just before the change.
struct ChangeWithSites<'a> {
    change: Change<'a>,
    live_sites: BTreeSet<Site<'a>>,
}

/// Replays the changes of the bases that have a replica up before the plan.
fn replay<'a>(
    plan: &'a Plan,
    before: &'a PrefixMapping,
    cluster: &'a Topology,
) -> Vec<ChangeWithSites<'a>> {
    let mut replayed = Vec::new();
    for base in plan.changed_bases() {
        let mut row = before.services_of(base).collect_vec();
        if !row.iter().any(|name| is_up(cluster, name)) {
            continue;
        }
        for change in plan.changes().filter(|change| change.base == base) {
            let live_sites = live_sites(cluster, row.iter().copied());
            replayed.push(ChangeWithSites { change, live_sites });
            if let Some(position) = row.iter().position(|&name| Some(name) == change.from) {
                row.remove(position);
            }
            row.extend(change.to);
        }
    }
    replayed
}

#[test]
fn a_copy_comes_from_the_service_that_leaves_or_else_from_the_site_of_its_receiver() {
    let mut local_copies = 0;
    let mut remote_copies = 0;
    for_all(200, satisfiable(Size::SMALL).mostly_default().with_rare(&[12]), |instance, _| {
        let cluster = &instance.topology;
        let before = instance.mapping.resolve(cluster);
        let plan = before.rebalance(cluster, &rebalancing(instance.rules)).unwrap();

        // A base without a quorum is copied from the survivor that stays longest.
        let without_quorum = before.bases_without_quorum(cluster);
        let mut copies = copies(&plan, &before, cluster);
        copies.retain(|copy| !without_quorum.contains(&copy.base));

        let mut cross_site_copies = 0;
        for ChangeWithSites { change, live_sites } in replay(&plan, &before, cluster) {
            let Some(receiver) = change.to else { continue };
            if live_sites.is_empty() {
                continue;
            }
            let receiver_site = site(cluster, receiver);
            let live_leaver = change.from.filter(|name| is_up(cluster, name));
            let is_local = match live_leaver {
                Some(leaver) => site(cluster, leaver) == receiver_site,
                None => live_sites.contains(&receiver_site),
            };
            cross_site_copies += usize::from(!is_local);

            let is_its_copy =
                |copy: &&CopyStep| copy.base == change.base && copy.receiver == receiver;
            for CopyStep { sender, .. } in copies.iter().filter(is_its_copy) {
                let context = format!("{change} is sent by {sender}");
                assert_eq!(site(cluster, sender) == receiver_site, is_local, "{context}");
                assert!(live_leaver.is_none_or(|leaver| leaver == sender), "{context}");
                if is_local {
                    local_copies += 1;
                } else {
                    remote_copies += 1;
                }
            }
        }
        if cluster.traffic_level() == Level::Site {
            assert_eq!(plan.crossing_copies(&before, cluster), cross_site_copies);
        }
    });
    figures::coverage("local copies", local_copies);
    figures::coverage("remote copies", remote_copies);
}

/// Only the first copy of a base into a new site may lack a peer in this site.
#[test]
fn a_replica_that_can_send_a_local_copy_does_not_leave_first() {
    for_all(4_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let cluster = &instance.topology;
        let before = instance.mapping.resolve(cluster);
        let plan = before.rebalance(cluster, &rebalancing(instance.rules)).unwrap();
        let after = before.apply(&plan).unwrap();

        let mut new_sites = 0;
        for base in before.digits().bases() {
            let sites_before = live_sites(cluster, before.services_of(base));
            let sites_after = live_sites(cluster, after.services_of(base));
            if !sites_before.is_empty() {
                new_sites += sites_after.difference(&sites_before).count();
            }
        }

        let mut copies_without_local_peer = 0;
        for ChangeWithSites { change, live_sites } in replay(&plan, &before, cluster) {
            let Some(receiver) = change.to else { continue };
            if is_up(cluster, receiver) && !live_sites.contains(&site(cluster, receiver)) {
                copies_without_local_peer += 1;
            }
        }
        assert_eq!(copies_without_local_peer, new_sites);
    });
}

/// Three services in the site `a`, and one in the site `b`.
const TWO_SITES: &str = "a1=a.r.h1.v a2=a.r.h2.v a3=a.r.h3.v b1=b.r.h1.v";

#[test]
fn the_peers_in_the_site_share_the_sending_and_keep_the_limit_of_a_wave() {
    let cluster = topology(TWO_SITES);
    let before = filled(1, &["a1", "a2", "b1", "dead"], "");
    let plan = before.diff(&filled(1, &["a1", "a2", "a3", "b1"], ""), None).unwrap();
    let plan = plan.max_per_live_service(2, &before, &cluster);
    let copies = copies(&plan, &before, &cluster);

    let sent = copies.iter().map(|copy| copy.sender.as_str()).counts();
    assert_eq!(sent.len(), 2);
    assert_eq!(sent["a1"], 8);
    assert_eq!(sent["a2"], 8);

    let sent_per_wave = copies.iter().map(|copy| (copy.wave, &copy.sender)).counts();
    assert!(sent_per_wave.values().all(|&count| count <= 2), "{sent_per_wave:?}");
}
