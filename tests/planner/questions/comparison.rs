//! `compare_rules`: the answer is that of the plans, and what rules make sure of is so.

use meta0::{
    BootstrapOptions, Level, MinDist, PrefixMapping, RebalanceError, RebalanceOptions, Rules,
};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{digits, topology};

#[test]
fn an_answer_is_what_the_plans_are() {
    let (mut compared, mut refused) = (0, 0);
    for_all(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, .. } = &instance;
        let other = Instance::any(seed + 1, Size::SMALL).rules;
        let from = RebalanceOptions::new(instance.rules).drain(instance.some_services());
        let to = RebalanceOptions::new(other).tolerance(instance.tolerance);
        let plan = mapping.rebalance(topology, &to);
        let comparison = match mapping.compare_rules(topology, &from, &to) {
            Ok(comparison) => comparison,
            Err(error) => {
                assert_eq!(Err(error), plan);
                refused += 1;
                return;
            }
        };
        let plan = plan.unwrap();
        assert_eq!(comparison.to().plan(), &plan);
        let after = mapping.apply(&plan).unwrap();
        judge::assert_valid_and_balanced(&after, topology, other, instance.tolerance);
        assert!(comparison.to().report().is_clean());
        match (comparison.from(), mapping.rebalance(topology, &from)) {
            (Some(old), Ok(plan)) => assert_eq!(old.plan(), &plan),
            (None, Err(RebalanceError::Unsatisfiable(_))) => {}
            other => panic!("{other:?}"),
        }
        if let Some(anew) = comparison.anew() {
            assert!(anew.report().is_clean() && anew.plan().moves() >= plan.moves());
        }
        compared += 1;
    });
    assert_if_deep!(compared > 500 && refused > 100, "{compared} compared, {refused} refused");
}

#[test]
fn what_rules_make_sure_of_every_valid_mapping_has() {
    let (mut exact, mut more) = (0, 0);
    for_all(3_000, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let plan = mapping.rebalance(topology, &RebalanceOptions::new(*rules)).unwrap();
        let after = mapping.apply(&plan).unwrap();
        let report = after.check(topology, &meta0::CheckOptions::new(*rules));
        for level in Level::ALL {
            let (sure, found) =
                (u32::from(rules.tolerated(level)), report.tolerated(level).unwrap());
            assert!(sure <= found, "{sure} {level}s, not {found}");
            if sure == found { exact += 1 } else { more += 1 }
        }
    });
    assert_if_deep!(exact > 5_000 && more > 500, "{exact} exact, {more} with more");
}

#[test]
fn racks_apart_buy_the_loss_of_a_rack() {
    let topology = topology("a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r2.h4.v e=r3.h5.v f=r3.h6.v");
    let rules = Rules::new(3).unwrap().min_dist(MinDist::HOST);
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&topology, digits(1), &options).unwrap();
    let [from, to] = [rules, rules.min_dist(MinDist::RACK)].map(RebalanceOptions::new);
    let comparison = mapping.compare_rules(&topology, &from, &to).unwrap();
    assert_eq!(
        Level::ALL.map(|level| comparison.rules().map(|rules| rules.tolerated(level))),
        [[0, 0], [0, 1], [1, 1], [1, 1]]
    );
    assert_eq!(comparison.to_string(), "no changes; survives the loss of 1 rack instead of 0");
}
