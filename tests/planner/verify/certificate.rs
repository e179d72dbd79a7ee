//! Compares `Plan::verify` with `tests/certificate/verify.py`, a second verifier that shares no
//! code with the crate. The two have to agree on every plan, honest or forged.

mod bound;
mod python;

use itertools::Itertools;
use meta0::operations::Freed;
use meta0::{Level, Plan, PrefixMapping, Strategy};
use serde_json::{Value, json};

pub(crate) use self::python::Cases;
use super::forged::{FORGERIES, Forger, reorder_changes};
use crate::figures;
use crate::instance::{
    Cluster, Instance, Policy, Size, first_seed, for_all, for_all_core, satisfiable,
};
use crate::notation::{self, decommissioning, digits, filled, mapping, rebalancing, topology};

/// A plan, and a word for its kind, which becomes part of the names of its files.
struct NamedPlan {
    kind: &'static str,
    plan: Plan,
}

/// Rebalances and decommissions of every kind, without those that the planner refuses.
fn named_plans(instance: &Instance, seed: u64) -> Vec<NamedPlan> {
    let mut plans = rebalances(instance);
    plans.extend(decommissions(instance, seed));
    plans
}

/// Rebalances with holds, drains, limits and further rules.
fn rebalances(instance: &Instance) -> Vec<NamedPlan> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let services = instance.some_services();
    let (held, drained) = services.split_at(services.len() / 2);
    let whole = rebalancing(*rules).tolerance(*tolerance);
    let draining = whole.clone().drain(drained);
    let holding = draining.clone().hold(held);
    let holding_bases = holding.clone().hold_bases(instance.some_bases());
    let crowded = whole.clone().hold(instance.far_services()).drain(instance.near_one());
    let spread = rules.spread(true);
    let cluster_level = rules.degradation(0).unwrap().cluster_level();

    let mut plans = Vec::new();
    for (kind, options) in [
        ("spread", whole.clone().rules(spread)),
        ("spread-held", holding_bases.clone().rules(spread)),
        ("spread-crowded", crowded.clone().rules(spread)),
        ("cluster", draining.clone().rules(cluster_level)),
        ("limited", whole.clone().max_moves(3)),
        ("limited-held", holding_bases.clone().max_moves_per_base(1)),
        ("whole", whole),
        ("drained", draining),
        ("held", holding),
        ("crowded", crowded),
        ("held-bases", holding_bases),
    ] {
        if let Ok(plan) = mapping.rebalance(topology, &options) {
            plans.push(NamedPlan { kind, plan });
        }
    }
    plans
}

/// Decommissions by each strategy, of whole services or of some bases.
fn decommissions(instance: &Instance, seed: u64) -> Vec<NamedPlan> {
    let Instance { topology, mapping, tolerance, .. } = instance;
    let leavers = instance.leavers(seed);
    let options = leavers.options(instance.rules).tolerance(*tolerance);
    let held = if seed.is_multiple_of(2) { instance.some_services() } else { Vec::new() };

    let mut plans = Vec::new();
    for (kind, strategy) in [
        ("leaving", Strategy::Optimal),
        ("leaving-fewest", Strategy::FewestBases),
        ("leaving-most", Strategy::MostAvailability),
    ] {
        let options = options.clone().strategy(strategy).hold(&held);
        if let Ok(plan) = mapping.decommission(topology, &leavers.services, &options) {
            plans.push(NamedPlan { kind, plan });
        }
    }

    let choose_first = |_: Freed<'_>| Some(0);
    if let Ok(plan) = mapping.decommission_with(topology, &leavers.services, &options, choose_first)
    {
        plans.push(NamedPlan { kind: "leaving-custom", plan });
    }
    plans
}

#[test]
#[ignore = "needs python3"]
fn both_verifiers_count_no_more_replicas_than_there_are() {
    let topology = topology("a=h.v1 b=h.v2*500");
    let mapping = filled(1, &["a"], "");
    let rules = notation::rules(1, 1).level(Level::Host);
    let options = rebalancing(rules).tolerance("1".parse().unwrap());
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!(plan.moves(), 15);

    // The band of the host ends at 32 replicas, but only 16 exist. With this number for the root, a
    // load of 32 would be cheap.
    let mut forged: Value = serde_json::from_str(&plan.to_json()).unwrap();
    forged["certificate"]["root"] = json!(1 << 20);
    let mut cases = Cases::new("tolerance");
    cases.add("root".to_owned(), &topology, &mapping, &forged.to_string());
    assert_eq!(cases.assert_verifiers_agree(), 1);
}

/// A bound of 0 is always true, but with a hold the certificate also has to bound the penalty.
#[test]
#[ignore = "needs python3"]
fn both_verifiers_refuse_a_negative_bound_of_a_limited_plan_with_a_hold() {
    let topology = topology("a=h1 b=h2 c=h3");
    let mapping = filled(1, &["a", "b", "c"], "");
    let options = rebalancing(notation::rules(2, 1)).hold(["a"]).max_moves(3);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!(plan.lower_bound(), Some(0));

    let mut forged: Value = serde_json::from_str(&plan.to_json()).unwrap();
    forged["certificate"]["service"]["b"] = json!(1_i64 << 60);
    let error = Plan::from_json(forged.to_string()).unwrap().verify(&mapping, &topology);
    let message = "the plan claims a minimum of 0 moves, but its certificate doesn't prove this";
    assert_eq!(error.unwrap_err().to_string(), message);
    let mut cases = Cases::new("negative");
    cases.add("service".to_owned(), &topology, &mapping, &forged.to_string());
    assert_eq!(cases.assert_verifiers_agree(), 0);
}

/// A host leaves one of two sites, and its replicas can't stay there without overfilling two hosts.
#[test]
#[ignore = "needs python3"]
fn both_verifiers_ignore_the_bands_of_domains_only_if_a_decommission_says_so() {
    let mut cluster = Cluster::regular(&[2, 2], 3, 1);
    cluster.policy = Policy::Spread;
    let mapping = cluster.bootstrap(digits(2), 0);
    cluster.add_host(1);
    let topology = cluster.topology();
    let options = decommissioning(cluster.rules());
    let plan = mapping.decommission(&topology, cluster.host(0), &options).unwrap();
    let held = rebalancing(cluster.rules()).hold(cluster.host(0));
    let rebalance = mapping.rebalance(&topology, &held).unwrap();

    let mut cases = Cases::new("domains");
    cases.add("honest".to_owned(), &topology, &mapping, &plan.to_json());
    for (name, plan, value) in [
        ("counted", &plan, json!(true)),
        ("number", &plan, json!(0)),
        ("rebalance", &rebalance, json!(false)),
    ] {
        let mut forged: Value = serde_json::from_str(&plan.to_json()).unwrap();
        forged["domain_bands"] = value;
        cases.add(name.to_owned(), &topology, &mapping, &forged.to_string());
    }
    assert_eq!(cases.all[0].result, Ok(()));
    assert_eq!(cases.assert_verifiers_agree(), 1);
}

/// So many services are down that the others can't satisfy the rules.
#[test]
#[ignore = "needs python3"]
fn both_verifiers_accept_plans_while_many_services_are_down() {
    let mut cases = Cases::new("away");
    for_all(200, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let topology = instance.topology.with_down_named(instance.far_services()).unwrap();
        let instance = Instance { topology, ..instance };
        if instance.is_satisfiable() {
            return;
        }
        for NamedPlan { kind, plan } in named_plans(&instance, seed) {
            let name = format!("{seed}-{kind}");
            cases.add(name, &instance.topology, &instance.mapping, &plan.to_json());
        }
    });
    let accepted = cases.assert_verifiers_agree();
    figures::coverage("accepted", accepted);
}

#[test]
#[ignore = "needs python3"]
fn both_verifiers_accept_honest_plans() {
    let mut cases = Cases::new("honest");
    for_all(
        150,
        satisfiable(Size::SMALL).mostly_default().every(2, Size::TINY),
        |instance, seed| {
            let instance = if seed % 3 == 0 { instance.with_put_locked() } else { instance };
            let Instance { topology, mapping, .. } = &instance;
            let resolved = mapping.resolve(topology);
            for NamedPlan { kind, plan } in named_plans(&instance, seed) {
                let mut add = |variant: &str, before: &PrefixMapping, plan: &Plan| {
                    cases.add(
                        format!("{seed}-{kind}-{variant}"),
                        topology,
                        before,
                        &plan.to_json(),
                    );
                };
                add("plan", mapping, &plan);

                let after = mapping.apply(&plan).unwrap();
                match seed % 3 {
                    0 => add("undo", &after, &plan.inverse()),
                    1 => add("diff", &resolved, &resolved.diff(&after, None).unwrap()),
                    _ => {
                        let half_done = mapping.apply_waves(&plan, plan.waves().len() / 2).unwrap();
                        add("rest", &half_done, &plan.rest_on(&half_done, None).unwrap().0);
                        add("back", &half_done, &plan.undo_on(&half_done, None).unwrap().0);
                    }
                }
            }
        },
    );

    // The other variants may be refused. If a base names a service twice, the file has this service
    // once, and is then another mapping than the one that the variant starts from.
    let originals = cases.all.iter().filter(|case| case.name.ends_with("-plan"));
    let refused = originals.filter(|case| case.result.is_err()).collect_vec();
    assert!(refused.is_empty(), "{refused:?}");

    let accepted = cases.assert_verifiers_agree();
    figures::coverage("accepted", accepted);
}

#[test]
#[ignore = "needs python3"]
fn both_verifiers_accept_plans_under_limits_that_loosen_the_caps() {
    let mut cases = Cases::new("loosened");
    for_all_core(2_000, satisfiable(Size::SMALL).with_max_loads(), |instance, seed| {
        let instance = instance.with_default_rules(seed);
        let instance = if seed.is_multiple_of(3) { instance.with_put_locked() } else { instance };
        for NamedPlan { kind, plan } in named_plans(&instance, seed) {
            let json = plan.to_json();
            if json.contains("bare_caps") {
                cases.add(format!("{seed}-{kind}"), &instance.topology, &instance.mapping, &json);
            }
        }
    });
    assert_eq!(cases.assert_verifiers_agree(), cases.all.len());
    figures::coverage("accepted", cases.all.len());
}

/// The number of forgeries at the start of the list that need a plan with a certificate.
const FORGERIES_OF_PROOFS: usize = 2;

fn all_forgeries() -> Vec<fn(&mut Forger)> {
    let mut forgeries = FORGERIES.iter().map(|forgery| forgery.edit).collect_vec();
    forgeries.push(reorder_changes);
    forgeries
}

#[test]
#[ignore = "needs python3"]
fn both_verifiers_refuse_the_same_forged_plans() {
    let mut cases = Cases::new("forged");
    for (index, forgery) in all_forgeries().into_iter().enumerate() {
        for_all(
            120,
            satisfiable(Size::SMALL).mostly_default().every(2, Size::TINY),
            |instance, seed| {
                let own_seed = seed.wrapping_mul(7).wrapping_add(index as u64);
                let Some(mut forger) = Forger::new(instance, own_seed) else { return };
                forgery(&mut forger);
                let Instance { topology, mapping, .. } = &forger.instance;
                cases.add(format!("{index}-{seed}"), topology, mapping, &forger.plan.to_string());
            },
        );
    }

    let accepted = cases.assert_verifiers_agree();
    figures::coverage("accepted", accepted);
    figures::coverage("refused", cases.all.len() - accepted);
}

/// These plans also have limits, other strategies, or bases that lack room.
#[test]
#[ignore = "needs python3"]
fn both_verifiers_refuse_the_same_forged_plans_of_other_kinds() {
    let mut cases = Cases::new("forged-others");
    let forgeries = all_forgeries();
    for round in 0..200_usize {
        let seed = first_seed() + 1_000 + round as u64;
        let instance = Instance::satisfiable(seed, Size::SMALL);
        let instance = if seed.is_multiple_of(3) { instance.with_put_locked() } else { instance };
        let mut plans = named_plans(&instance, seed);
        plans.retain(|named| !named.plan.is_empty());

        for (number, NamedPlan { kind, plan }) in plans.into_iter().enumerate() {
            // The forgeries that fit the plan take turns.
            let first = if plan.lower_bound().is_some() { 0 } else { FORGERIES_OF_PROOFS };
            let index = first + (round * 3 + number) % (forgeries.len() - first);
            let mut forger = Forger::of(instance.clone(), &plan, seed);
            forgeries[index](&mut forger);

            let name = format!("{seed}-{kind}-{index}");
            cases.add(name, &instance.topology, &instance.mapping, &forger.plan.to_string());
        }
    }

    let accepted = cases.assert_verifiers_agree();
    figures::coverage("accepted", accepted);
    figures::coverage("refused", cases.all.len() - accepted);
}

#[test]
#[ignore = "needs python3"]
fn the_python_verifier_exits_with_0_if_valid_1_if_refused_and_2_if_unreadable() {
    let topology = topology("a=a.v b=b.v");
    let mapping = mapping(0, ": a");
    let options = rebalancing(notation::rules(2, 1));
    let valid = mapping.rebalance(&topology, &options).unwrap().to_json();
    let wrong_count = valid.replace("\"moves\":1", "\"moves\":2");

    let mut cases = Cases::new("status");
    for (status, plan) in [(0, valid.as_str()), (1, wrong_count.as_str()), (2, "{")] {
        let name = status.to_string();
        cases.add(name.clone(), &topology, &mapping, plan);
        let output = cases.run_script(&name);
        assert_eq!(output.status.code(), Some(status), "{output:?}");

        let report_lines = String::from_utf8_lossy(&output.stdout).lines().count();
        let error_lines = String::from_utf8_lossy(&output.stderr).lines().count();
        if status == 0 {
            assert_eq!(report_lines, 3, "{output:?}");
            assert_eq!(error_lines, 0, "{output:?}");
        } else {
            assert_eq!(report_lines, 0, "{output:?}");
            assert_eq!(error_lines, 1, "{output:?}");
        }
    }
}
