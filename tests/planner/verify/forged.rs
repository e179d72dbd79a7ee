//! Tests `Plan::verify` on forged plans: the JSON of a valid plan, with one thing edited.
//!
//! Some edits happen to give another valid plan. So a forged plan may be accepted, but its claims
//! then have to agree with a new plan for the same goal.

mod forger;
mod forgeries;

use meta0::plans::Verified;
use meta0::proof::Goal;
use meta0::{
    CheckOptions, CheckReport, DeadBases, DecommissionError, Level, Plan, PrefixMapping, Rules,
    Topology,
};

pub(crate) use self::forger::Forger;
pub(crate) use self::forgeries::{FORGERIES, reorder_changes};
use self::forgeries::{Forgery, append_exchange};
use crate::bands::{Bands, Distance, Kept};
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{assert_valid_and_balanced, loads};
use crate::notation::{mapping, rebalancing, topology, with_services};
use crate::{domains, figures};

#[test]
fn no_false_claim_is_verified() {
    for Forgery { name, edit, may_be_valid } in FORGERIES {
        let Tally { forged, accepted } = forge_and_verify(edit);
        let context = format!("{name}: {accepted} of {forged} plans are accepted");
        assert!(may_be_valid || accepted == 0, "{context}");
        figures::coverage(&format!("{name}, refused"), forged - accepted);
    }
}

/// In another order, the changes of a base lead to the same end through other states. Only some of
/// these states are safe.
#[test]
fn changes_in_another_order_are_sometimes_accepted_and_sometimes_refused() {
    let Tally { forged, accepted } = forge_and_verify(reorder_changes);
    figures::coverage("accepted", accepted);
    figures::coverage("refused", forged - accepted);
}

#[derive(Default)]
struct Tally {
    /// The number of plans that the forgery has changed.
    forged: usize,
    /// The number of these plans that verify.
    accepted: usize,
}

/// Forges random plans in one way, and panics if a plan with a false claim is accepted.
fn forge_and_verify(edit: fn(&mut Forger)) -> Tally {
    let mut tally = Tally::default();
    for_all(
        2_000,
        satisfiable(Size::SMALL).mostly_default().every(2, Size::TINY).with_rare(&[35]),
        |instance, seed| {
            let Some(mut forger) = Forger::new(instance, seed) else { return };
            let original = forger.plan.clone();
            edit(&mut forger);
            if forger.plan == original {
                return;
            }

            tally.forged += 1;
            if let Some((plan, verified)) = forger.verify() {
                assert_claims_are_true(&forger.instance, &plan, &verified);
                tally.accepted += 1;
            }
        },
    );
    tally
}

/// How the held services count in the shares that a plan is made for.
#[derive(Debug, PartialEq)]
struct ShareKind {
    counts_held: bool,
    is_capped: bool,
}

impl ShareKind {
    fn of(plan: &Plan) -> Self {
        let json = plan.to_json();
        Self {
            counts_held: json.contains("\"counts_held\""),
            is_capped: json.contains("\"capped_shares\""),
        }
    }
}

#[test]
fn a_plan_with_another_level_is_verified_with_the_kind_of_shares_that_it_states() {
    let topology = topology(
        "a=s0.r0.h0.v0 b=s0.r0.h0.v1 c=s0.r0.h1.v1 d=s0.r1.h0.v1 e=s1.r0.h0.v0 f=s1.r0.h1.v2",
    );
    let mapping = mapping(1, "");
    let plan_for = |level| {
        let rules = Rules::default().level(level).at_most(Level::Site, 3).unwrap();
        let rules = rules.at_most(Level::Rack, 3).unwrap().at_most(Level::Host, 1).unwrap();
        mapping.rebalance(&topology, &rebalancing(rules).hold(["a"])).unwrap()
    };
    let mut json = serde_json::to_value(plan_for(Level::Host)).unwrap();
    json["level"] = "volume".into();
    let forged = Plan::from_json(json.to_string()).unwrap();

    assert!(forged.verify(&mapping, &topology).unwrap().is_minimal());
    assert_eq!(ShareKind::of(&forged), ShareKind { counts_held: true, is_capped: false });
    assert!(ShareKind::of(&plan_for(Level::Volume)).is_capped);
}

/// Compares the result of a verification with a new plan for the same goal.
#[track_caller]
fn assert_claims_are_true(instance: &Instance, plan: &Plan, verified: &Verified) {
    let Instance { topology, mapping, .. } = instance;
    let after = mapping.apply(plan).unwrap();
    assert_eq!(after.digest(), plan.digest_afterwards());
    assert_eq!(verified.moves(), plan.changes().filter(|change| change.to.is_some()).count());

    let goal = plan.goal().unwrap();
    let Some(best_plan) = plan_without_limits(instance, goal) else { return };
    // After an edit of its goal, a plan can have other shares than a new one, as stored plans do.
    let has_same_shares =
        ShareKind::of(plan) == ShareKind::of(&best_plan) && plan.rules() == best_plan.rules();
    if let Some(bound) = verified.lower_bound().filter(|_| has_same_shares) {
        assert!(bound <= best_plan.moves(), "{bound} is above {}", best_plan.moves());
    }
    if has_limit_on_moves(goal) || !verified.is_minimal() {
        return;
    }

    let drained = domains::drained(topology, plan.drained());
    if !goal.may_miss_bands() && Kept::claims(plan).short.is_empty() {
        assert_valid_and_balanced(&after, &drained, goal.rules(), goal.tolerance());
    }
    let report = check(&after, &drained, goal);
    // The rules of a goal leave a loosened level at its default, and a check knows no holds.
    if Some(report.rules()) == plan.rules() {
        assert_eq!(verified.report(), Some(&report));
    }
    if !has_same_shares {
        return;
    }

    assert_eq!(plan.moves(), best_plan.moves());
    let best_after = mapping.apply(&best_plan).unwrap();
    let best_report = check(&best_after, &drained, goal);
    // A plan may keep or remove a duplicate of a held replica. So only valid results are compared.
    if !report.is_valid() || !best_report.is_valid() {
        return;
    }
    let [own, best] = if ShareKind::of(plan).counts_held {
        let kept = Kept::of(plan, mapping, topology, instance.rules);
        let bands =
            Bands::keeping(&drained, mapping.digits(), goal.rules(), goal.tolerance(), &kept)
                .unwrap();
        [after, best_after].map(|mapping| bands.distance(&loads(&mapping, &drained)))
    } else {
        [report, best_report].map(|report| Distance {
            services: report.outside_band().unwrap_or(0),
            domains: report.domains_outside_band().unwrap_or(0),
        })
    };
    assert_none_is_nearer(plan, own, best);
    assert_none_is_nearer(&best_plan, best, own);
}

/// Panics if `other` is nearer than `own` to the bands that the proof of the plan counts.
#[track_caller]
fn assert_none_is_nearer(plan: &Plan, own: Distance, other: Distance) {
    assert!(own.services <= other.services, "{own:?}, {other:?}");
    let ignores_domains = plan.to_json().contains("\"domain_bands\"");
    assert!(ignores_domains || own.domains <= other.domains, "{own:?}, {other:?}");
}

/// The planner's plan for a goal, without the limits on moves.
///
/// `None` for a decommission that names a base which no leaving service holds. The planner refuses
/// such a base, but a plan with this base in its list just has nothing to do for it.
#[track_caller]
fn plan_without_limits(instance: &Instance, goal: &Goal) -> Option<Plan> {
    let Instance { topology, mapping, .. } = instance;
    match goal {
        Goal::Rebalance(options) => {
            let unlimited = rebalancing(options.get_rules())
                .tolerance(options.get_tolerance())
                .drain(options.get_drain())
                .hold(options.get_hold())
                .hold_bases(options.get_hold_bases().iter().copied());
            Some(mapping.rebalance(topology, &unlimited).unwrap())
        }
        Goal::Decommission { services, options } => {
            let options = options.clone().dead(DeadBases::Recreate);
            match mapping.decommission(topology, services, &options) {
                Err(DecommissionError::NotHeld { .. }) => None,
                result => Some(result.unwrap()),
            }
        }
        _ => unreachable!("the forger makes only rebalances and decommissions"),
    }
}

fn has_limit_on_moves(goal: &Goal) -> bool {
    let Goal::Rebalance(options) = goal else { return false };
    options.get_max_moves().is_some() || options.get_max_moves_per_base().is_some()
}

/// Checks a mapping against the rules and the tolerance of a goal.
fn check(mapping: &PrefixMapping, topology: &Topology, goal: &Goal) -> CheckReport {
    mapping.check(topology, &CheckOptions::new(goal.rules()).tolerance(goal.tolerance()))
}

/// Many of these plans end valid and balanced, so that only their number of moves is wrong.
#[test]
fn a_plan_with_two_unnecessary_moves_is_refused() {
    let mut refused = 0;
    let mut with_clean_end = 0;
    for_all(
        8_000,
        satisfiable(Size::SMALL).mostly_default().every(2, Size::TINY),
        |instance, seed| {
            let Some(mut forger) = Forger::new(instance, seed) else { return };
            if append_exchange(&mut forger).is_none() {
                return;
            }
            let Ok(plan) = serde_json::from_value::<Plan>(forger.plan.clone()) else { return };

            let after = forger.instance.mapping.apply(&plan).unwrap();
            let drained = domains::drained(&forger.instance.topology, plan.drained());
            if check(&after, &drained, plan.goal().unwrap()).is_clean() {
                with_clean_end += 1;
            }

            assert!(forger.verify().is_none());
            refused += 1;
        },
    );
    figures::coverage("refused", refused);
    figures::coverage("with clean end", with_clean_end);
}

/// The plan is made for a topology in which an unknown name of the mapping is a service ID.
#[test]
fn a_plan_that_takes_an_unknown_name_for_a_service_id_is_refused() {
    let mut refused = 0;
    for_all(3_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let Some(unknown_name) = mapping.names().find(|name| topology.find(name).is_none()) else {
            return;
        };
        let first = &topology.services()[0];
        let mut services = topology.services().to_vec();
        services[0] = first.clone().with_id(unknown_name);
        let with_false_id = with_services(topology, services);

        let options = rebalancing(*rules).tolerance(*tolerance);
        let plan = mapping.rebalance(&with_false_id, &options).unwrap();
        let uses_true_id = mapping.names().any(|name| first.id() == Some(name));
        if uses_true_id {
            return;
        }

        let plan = Plan::from_json(plan.to_json()).unwrap();
        assert!(plan.verify(mapping, &with_false_id).unwrap().is_minimal());
        assert!(plan.verify(mapping, topology).is_err());
        refused += 1;
    });
    figures::coverage("refused", refused);
}
