//! `lose` hurts the bases of the recount, and has the plan of a rebalance without the lost
//! services.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::questions::{Harm, Loss, LossOptions};
use meta0::{CheckOptions, CheckReport, Level, Plan, PrefixMapping, Topology};

use super::hurt_bases;
use crate::figures;
use crate::instance::{Instance, Size, for_all, instances};
use crate::judge;
use crate::notation::rebalancing;

#[test]
fn a_loss_agrees_with_a_recount_and_with_a_rebalance() {
    let mut planned = 0;
    for_all(300, instances(Size::SMALL).with_rare(&[14]), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let names = instance.some_services();
        let services = names.iter().map(|name| topology.find(name).unwrap()).collect_vec();
        let options = LossOptions::new(*rules).tolerance(*tolerance);
        let loss = mapping.lose(topology, &services, &options).unwrap();
        assert_hurts_the_bases_of_the_recount(&loss, &instance, &names);

        let resolved = mapping.resolve(topology);
        let remaining = topology.without(&services);
        assert_is_as_if_unlisted(&loss, &instance, &resolved, &remaining);
        planned += usize::from(loss.plan().is_some());

        let temporary_loss = resolved.lose(topology, &services, &options.temporary()).unwrap();
        assert!(temporary_loss.plan().is_none());
    });
    figures::coverage("planned", planned);
}

/// The loss lists the bases that are hurt after it, and were not before.
fn assert_hurts_the_bases_of_the_recount(loss: &Loss, instance: &Instance, down: &[&str]) {
    let Instance { topology, mapping, .. } = instance;
    for harm in [Harm::WithoutQuorum, Harm::Dead] {
        let before = hurt_bases(mapping, topology, &[], harm);
        let after = hurt_bases(mapping, topology, down, harm);
        let listed = loss.bases.iter().filter(|weakened| weakened.is_hurt(harm));
        let listed: BTreeSet<_> = listed.map(|weakened| weakened.base).collect();
        assert_eq!(listed, &after - &before, "{harm}");
        assert_eq!(loss.hurt(harm), listed.len());
    }
}

/// The check during the loss, and its plan, are those of a topology that lacks the lost services.
fn assert_is_as_if_unlisted(
    loss: &Loss,
    instance: &Instance,
    mapping: &PrefixMapping,
    remaining: &Topology,
) {
    let Instance { rules, tolerance, .. } = instance;
    let report = mapping.check(remaining, &CheckOptions::new(*rules).tolerance(*tolerance));
    for level in Level::ALL {
        assert_eq!(loss.meanwhile.tolerated(level), report.tolerated(level), "{level}");
    }

    // The repair gives up no data.
    let options = rebalancing(*rules)
        .tolerance(*tolerance)
        .dead(meta0::DeadBases::Leave)
        .hold_bases(mapping.missing_bases());
    if let Ok(plan) = mapping.rebalance(remaining, &options) {
        // Such repairs can leave out other bases, which need other numbers of moves.
        if judge::lacks_room(&plan) {
            return assert!(loss.plan().is_some_and(judge::lacks_room));
        }
        assert_eq!(loss.plan().map(Plan::moves), Some(plan.moves()));
        assert_eq!(loss.after().map(CheckReport::is_clean), Some(plan.shortfall().is_none()));
    } else {
        assert!(loss.plan().is_none());
        assert!(loss.after().is_none());
    }
}
