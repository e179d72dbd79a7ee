//! A plan avoids crowded bases if this takes no further move. With the rule `spread`, it also
//! spends moves on them.
//!
//! [`even_caps`] finds the crowded bases of random [`cases`], and the [`oracle`] finds the best
//! result that has none.

mod aged;
mod cases;
mod even_caps;

use itertools::Itertools;
use meta0::reports::{Breach, BreachKind, Shares};
use meta0::{
    BootstrapOptions, CheckOptions, Level, Plan, PrefixMapping, RebalanceOptions, Rules, Tolerance,
    Topology,
};
use proptest::prelude::*;

use self::cases::{Case, cases};
use self::even_caps::{Domain, EvenCaps};
use crate::bands::{self, Exact};
use crate::notation::{digits, rebalancing};
use crate::oracle::{self, Least, Restrictions};
use crate::{depth, judge};

/// A plan and its result.
struct Planned {
    plan: Plan,
    after: PrefixMapping,
}

impl Case {
    fn options(&self, rules: Rules) -> RebalanceOptions {
        rebalancing(rules).tolerance(self.tolerance).hold(&self.held)
    }

    /// Plans a rebalance. Panics unless the file of the plan has these rules and a valid proof.
    fn plan(&self, rules: Rules) -> Planned {
        let plan = self.mapping.rebalance(&self.topology, &self.options(rules)).unwrap();

        let read = Plan::from_json(plan.to_json()).unwrap();
        read.verify(&self.mapping, &self.topology).unwrap();
        assert!(read.is_minimal());
        assert_eq!(read.goal().unwrap().rules(), rules);

        let after = self.mapping.apply(&plan).unwrap();
        Planned { plan, after }
    }

    fn even_caps(&self) -> EvenCaps<'_> {
        EvenCaps::keeping(&self.topology, self.mapping.digits(), self.rules, &self.kept())
    }

    fn kept(&self) -> bands::Kept {
        bands::Kept::held(&self.mapping, &self.topology, (self.rules, self.tolerance), &self.held)
    }

    /// Reports take the even caps from the mapping after the plan.
    fn assert_crowding_is_reported(&self, Planned { plan, after }: &Planned) {
        let Self { topology, mapping, rules, tolerance, held } = self;
        let kept = bands::Kept::held(after, topology, (*rules, *tolerance), held);
        let even = EvenCaps::keeping(topology, mapping.digits(), *rules, &kept);
        let safety = plan.safety(mapping, topology, &self.options(*rules)).unwrap();
        assert_eq!(safety.spread_after.crowded(), even.crowded(after));
    }

    /// The best result in which no base is crowded. `None` if some base has no room then.
    fn best_without_crowding(&self) -> Option<Least> {
        let even = self.even_caps();
        self.best_within(&|level, index, _| even.cap(Domain { level, index }))
    }

    /// The best result in which no base gets more crowded. `None` if some base has no room then.
    fn best_without_more_crowding(&self) -> Option<Least> {
        let even = self.even_caps();
        self.best_within(&|level, index, old_count| {
            even.cap(Domain { level, index }).max(old_count)
        })
    }

    /// `cap` gets the level and the index of a domain, and the number of replicas that the base had
    /// there.
    fn best_within(&self, cap: &dyn Fn(Level, usize, usize) -> usize) -> Option<Least> {
        let Self { mapping, topology, rules, tolerance, held } = self;
        let held = held.iter().map(String::as_str).collect_vec();
        let restrictions = Restrictions { held: &held, ..Restrictions::default() };
        let best = oracle::least_within(mapping, topology, *rules, *tolerance, restrictions, cap)?;
        if judge::count_invalid(&best.mapping, topology, *rules) > 0 {
            return None;
        }
        Some(best)
    }

    /// Whether a result of the oracle has as many moves as a plan, and loads that are as even.
    fn is_as_good(&self, best: &Least, planned: &Planned) -> bool {
        let Planned { plan, after } = planned;
        let distance = judge::distance_keeping(
            after,
            &self.topology,
            self.rules,
            self.tolerance,
            &self.kept(),
        );
        best.distance == distance && best.moves == plan.moves() as u64
    }
}

/// Panics unless the library and the judge compute the same share for each service.
fn assert_shares_are_fair(topology: &Topology, rules: Rules) {
    let expected = bands::shares(topology, digits(1), rules).unwrap();
    let shares = Shares::new(topology, digits(1), rules).unwrap();
    for (service, share) in topology.services().iter().zip(shares.services()) {
        let (numerator, denominator) = share.parts();
        let share = Exact::new(numerator.try_into().unwrap(), denominator.try_into().unwrap());
        assert_eq!(share, expected.get(service.address()).copied().unwrap_or(Exact::ZERO));
    }
}

proptest! {
    #![proptest_config(depth::config(2500))]

    #[test]
    fn no_base_gets_more_crowded_if_a_plan_with_as_few_moves_avoids_it(case in cases(1)) {
        let Case { mapping, rules, .. } = &case;
        let planned = case.plan(*rules);
        let more_crowded = case.even_caps().more_crowded(mapping, &planned.after);
        case.assert_crowding_is_reported(&planned);

        let best = case.best_without_more_crowding();
        if best.is_some_and(|best| case.is_as_good(&best, &planned)) {
            prop_assert_eq!(more_crowded, []);
        }
    }

    #[test]
    fn no_base_stays_crowded_if_a_plan_with_as_few_moves_avoids_it(case in cases(0)) {
        let planned = case.plan(case.rules);
        let best = case.best_without_crowding().unwrap();
        if case.is_as_good(&best, &planned) {
            prop_assert_eq!(case.even_caps().crowded(&planned.after), []);
        }
    }

    #[test]
    fn the_rule_repairs_crowded_bases_with_the_fewest_moves(case in cases(1)) {
        let rules = case.rules.spread(true);
        let planned = case.plan(rules);
        let even = case.even_caps();
        if case.held.is_empty() {
            prop_assert_eq!(even.crowded(&planned.after), []);
            let check = CheckOptions::new(rules).tolerance(case.tolerance);
            prop_assert!(planned.after.check(&case.topology, &check).is_clean());
        }

        if let Some(best) = case.best_without_crowding() {
            prop_assert!(case.is_as_good(&best, &planned));
        }

        for waves in 0..=planned.plan.waves().len() {
            let between = case.mapping.apply_waves(&planned.plan, waves).unwrap();
            prop_assert_eq!(even.more_crowded(&case.mapping, &between), []);
        }
    }

    #[test]
    fn a_limited_plan_keeps_the_rule(case in cases(0), max_moves in 0..20_usize) {
        let Case { topology, mapping, rules, .. } = &case;
        let options = case.options(rules.spread(true)).max_moves(max_moves);
        let plan = mapping.rebalance(topology, &options).unwrap();
        prop_assert!(plan.verify(mapping, topology).is_ok());

        let after = mapping.apply(&plan).unwrap();
        prop_assert_eq!(case.even_caps().more_crowded(mapping, &after), []);
    }

    #[test]
    fn crowded_and_confined_bases_are_counted_as_defined(case in cases(0)) {
        let Case { topology, mapping, rules, .. } = &case;
        let even = case.even_caps();
        let spread = mapping.spread(topology, *rules);
        prop_assert_eq!(spread.crowded(), even.crowded(mapping));
        for level in Level::ALL {
            prop_assert_eq!(spread.confined(level), even.count_confined(mapping, level) as u64);
        }

        let check = CheckOptions::new(rules.spread(true)).examples(16);
        let report = mapping.check(topology, &check);
        let reported = report.examples(BreachKind::Crowded).iter().map(Breach::base).collect_vec();
        // Two replicas in a volume break the minimum distance instead.
        prop_assert_eq!(reported, even.ignoring_volumes().crowded(mapping));
    }

    #[test]
    fn a_bootstrap_has_the_fair_shares_and_no_crowded_base(case in cases(0)) {
        let Case { topology, rules, .. } = &case;
        assert_shares_are_fair(topology, *rules);

        let options = BootstrapOptions::new(*rules);
        let mapping = PrefixMapping::bootstrap(topology, digits(1), &options).unwrap();
        judge::assert_valid_and_balanced(&mapping, topology, *rules, Tolerance::ZERO);
        prop_assert_eq!(case.even_caps().crowded(&mapping), []);
    }
}
