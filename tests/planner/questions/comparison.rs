//! A comparison has the plans of two reviews, and a valid mapping survives the losses that
//! its rules guarantee.

use meta0::files::Setup;
use meta0::review::Wish;
use meta0::{BootstrapOptions, CheckOptions, Level, MinDist, PrefixMapping};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{self, digits, rebalancing, topology};
use crate::{figures, judge};

#[test]
fn a_comparison_has_the_plans_of_both_rules() {
    let mut compared = 0;
    let mut refused = 0;
    for_all(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let new_rules = Instance::any(seed + 1, Size::SMALL).rules;
        let old_options = rebalancing(*rules).drain(instance.some_services());
        let new_options = rebalancing(new_rules).tolerance(*tolerance);
        let setup = |options| Setup::new(topology.clone(), mapping.clone(), options);
        let old = setup(old_options);
        let Ok(review) = setup(new_options).review(&Wish::rebalance()) else { return };
        let comparison = old.compare(&review).unwrap();
        assert_eq!(comparison.to.plan, review.plan);
        let old_plan = old.review(&Wish::rebalance()).ok().map(|review| review.plan);
        assert_eq!(comparison.from.map(|outlook| outlook.plan), old_plan);
        refused += usize::from(old_plan.is_none());

        // A review leaves out the bases that OpenIO can't move, and a repair those without room.
        if !review.options.get_hold_bases().is_empty() || judge::lacks_room(&review.plan) {
            return;
        }
        judge::assert_valid_and_balanced(&review.after, topology, new_rules, *tolerance);
        assert!(comparison.to.report.is_clean());
        if let Some(anew) = comparison.anew {
            assert!(anew.report.is_clean());
            assert!(anew.plan.moves() >= review.plan.moves());
        }
        compared += 1;
    });
    figures::coverage("compared", compared);
    figures::coverage("refused", refused);
}

#[test]
fn a_valid_mapping_survives_at_least_the_losses_that_its_rules_guarantee() {
    let mut exact = 0;
    let mut more = 0;
    for_all(3_000, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let plan = mapping.rebalance(topology, &rebalancing(*rules)).unwrap();
        let after = mapping.apply(&plan).unwrap();
        let report = after.check(topology, &CheckOptions::new(*rules));
        for level in Level::ALL {
            let guaranteed = u32::from(report.rules().tolerated(level));
            let survived = report.tolerated(level).unwrap();
            assert!(guaranteed <= survived, "{guaranteed} {level}s, not {survived}");
            if guaranteed == survived { exact += 1 } else { more += 1 }
        }
    });
    figures::coverage("exact", exact);
    figures::coverage("with more", more);
}

#[test]
fn replicas_in_different_racks_survive_the_loss_of_a_rack() {
    let topology = topology("a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r2.h4.v e=r3.h5.v f=r3.h6.v");
    let rules = notation::rules(3, 2);
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&topology, digits(1), &options).unwrap();

    let setup = |rules| Setup::new(topology.clone(), mapping.clone(), rebalancing(rules));
    let racks_apart = setup(rules.min_dist(MinDist::RACK)).review(&Wish::rebalance()).unwrap();
    let comparison = setup(rules).compare(&racks_apart).unwrap();

    // The levels are site, rack, host and volume.
    let [old_rules, new_rules] = comparison.rules();
    assert_eq!(Level::ALL.map(|level| old_rules.tolerated(level)), [0, 0, 1, 1]);
    assert_eq!(Level::ALL.map(|level| new_rules.tolerated(level)), [0, 1, 1, 1]);
    assert_eq!(comparison.to_string(), "no changes; survives the loss of 1 rack instead of 0");
}
