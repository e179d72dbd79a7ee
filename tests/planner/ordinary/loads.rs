//! The fullest service after a plan, and on the way there.

use itertools::Itertools;
use meta0::files::Setup;
use meta0::operations::ReplaceOptions;
use meta0::review::{Verdict, Wish};
use meta0::{
    DecommissionOptions, Level, Plan, PrefixMapping, RebalanceOptions, Rules, Strategy, Topology,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::cases;
use crate::instance::{Cluster, Policy};
use crate::judge::{self, Caps};
use crate::judges::fullest::Freedom;
use crate::judges::order::peak_overload;
use crate::notation::{digits, with_services};
use crate::{domains, figures};

/// A host leaves a balanced cluster. Its successor, if it has one, is in any rack.
#[derive(Debug)]
struct Departure {
    topology: Topology,
    rules: Rules,
    mapping: PrefixMapping,
    leaving: Vec<String>,
}

impl Departure {
    fn draw(seed: u64, rng: &mut StdRng) -> Self {
        let mut cluster = Cluster::draw(rng, 4, 4);
        // With few racks and many disks, the rules keep the most replicas off the successor.
        if seed.is_multiple_of(3) {
            let racks = rng.random_range(4..=6);
            cluster = Cluster::regular(&[racks], rng.random_range(2..=4), rng.random_range(2..=6));
            cluster.policy = Policy::Capped;
        }
        // With two small sites, the even caps leave a replica the fewest places in its own site.
        if seed % 6 == 1 {
            let racks = [rng.random_range(2..=3), rng.random_range(1..=3)];
            cluster = Cluster::regular(&racks, rng.random_range(2..=4), rng.random_range(1..=3));
            cluster.policy = Policy::Spread;
        }
        let mapping = cluster.bootstrap(digits(3), seed);
        let leaving = cluster.any_host(rng);
        if rng.random_bool(0.7) {
            cluster.add_any_host(rng);
        }
        Self { topology: cluster.topology(), rules: cluster.rules(), mapping, leaving }
    }

    /// Four racks have three hosts of four disks, with 256 bases on each disk.
    fn to_another_rack() -> Self {
        Self::of_first_host(Cluster::regular(&[4], 3, 4), Policy::Capped)
    }

    /// Two sites have two racks of three hosts, with 512 bases on each disk.
    fn in_one_of_two_sites() -> Self {
        Self::of_first_host(Cluster::regular(&[2, 2], 3, 2), Policy::Spread)
    }

    /// The successor of `h0` is in the next rack.
    fn of_first_host(mut cluster: Cluster, policy: Policy) -> Self {
        cluster.policy = policy;
        let mapping = cluster.bootstrap(digits(3), 0);
        cluster.add_host(1);
        let leaving = cluster.host(0);
        Self { topology: cluster.topology(), rules: cluster.rules(), mapping, leaving }
    }

    /// Whether the rules ask for equal loads on domains that differ in size.
    fn has_unequal_shares_on_purpose(&self) -> bool {
        let are_domains_equal =
            self.rules.get_level() >= Level::Host && !self.topology.has_weights();
        !self.rules.is_cluster_level() && !are_domains_equal
    }

    fn decommission(&self, rules: Rules, strategy: Strategy) -> Plan {
        let options = DecommissionOptions::new(rules).strategy(strategy);
        self.mapping.decommission(&self.topology, &self.leaving, &options).unwrap()
    }

    fn loads_after(&self, plan: &Plan) -> Vec<u64> {
        judge::loads(&self.mapping.apply(plan).unwrap(), &self.topology)
    }

    /// The highest load for a weight, in thousandths, if each service has `slack` replicas less.
    fn highest(&self, loads: &[u64], slack: u64) -> u64 {
        let services = self.topology.services().iter().zip(loads);
        let per_weight = services.map(|(service, load)| {
            1000 * load.saturating_sub(slack) / u64::from(service.weight().get())
        });
        per_weight.max().unwrap()
    }

    /// Whether a flow finds a decommission whose fullest service has over 2 % and one replica less.
    fn could_be_less_full(&self, loads: &[u64]) -> bool {
        let Self { rules, mapping, .. } = self;
        let remaining = self.remaining();
        let caps = &Caps::new(&remaining, mapping.digits(), rules.spread(true));
        let open = domains::available(remaining.services());
        let freedom = Freedom { mapping, caps, fixed: open.clone(), open, max_moves: u64::MAX };
        freedom.can_be_lower(loads, 2)
    }

    fn decommission_and_repair(&self) -> [Plan; 2] {
        let repair = self.mapping.rebalance(&self.damaged(), &RebalanceOptions::new(self.rules));
        [self.decommission(self.rules, Strategy::Optimal), repair.unwrap()]
    }

    /// Whether a service gets over 5 % and one replica fuller in a repair than any after these plans.
    fn has_peak_above(&self, plans: [&Plan; 2]) -> bool {
        let [first, second] = plans.map(|plan| self.highest(&self.loads_after(plan), 0));
        100 * self.highest(&self.peaks_of_repair(), 1) > 105 * first.max(second)
    }

    /// The topology in which the host is drained.
    fn remaining(&self) -> Topology {
        domains::drained(&self.topology, self.leaving.iter().map(String::as_str))
    }

    /// The topology in which the host is dead.
    fn damaged(&self) -> Topology {
        self.topology.with_down_named(&self.leaving).unwrap()
    }

    /// The highest load that each service gets in a repair, whose urgent copies come first.
    fn peaks_of_repair(&self) -> Vec<u64> {
        let damaged = self.damaged();
        let plan = self.mapping.rebalance(&damaged, &RebalanceOptions::new(self.rules)).unwrap();
        assert!(plan.verify(&self.mapping, &damaged).unwrap().is_minimal());
        let index = |name: Option<&str>| damaged.find(name.unwrap()).unwrap().index();
        let mut loads = judge::loads(&self.mapping, &damaged);
        let mut peaks = vec![0; loads.len()];
        for change in plan.max_per_wave(1, &self.mapping, &damaged).changes() {
            let receiver = index(change.to);
            loads[index(change.from)] -= 1;
            loads[receiver] += 1;
            peaks[receiver] = peaks[receiver].max(loads[receiver]);
        }
        peaks
    }
}

/// Small random clusters hardly ever give such a plan.
pub(crate) fn decommission_without_domain_bands() -> Plan {
    let departure = Departure::in_one_of_two_sites();
    departure.decommission(departure.rules, Strategy::Optimal)
}

#[test]
fn a_decommission_spreads_what_exceeds_the_bands() {
    let departure = Departure::to_another_rack();
    let Departure { topology, rules, mapping, .. } = &departure;
    let only = ReplaceOptions::new(RebalanceOptions::new(*rules)).only(true);
    let replacement = mapping.replace(topology, [("s0.r0.h0", "s0.r1.h12")], &only).unwrap();
    for plan in [departure.decommission(*rules, Strategy::Optimal), replacement] {
        assert_eq!(departure.loads_after(&plan).into_iter().max(), Some(279));
    }
}

/// Within the bands of the sites, four disks would take all the excess, and end with over 680 bases.
#[test]
fn a_decommission_leaves_the_bands_of_domains_to_spare_the_fullest_disks() {
    let departure = Departure::in_one_of_two_sites();
    let Departure { topology, rules, mapping, .. } = &departure;
    let only = ReplaceOptions::new(RebalanceOptions::new(*rules)).only(true);
    let replacement = mapping.replace(topology, [("s0.r0.h0", "s0.r1.h12")], &only).unwrap();
    for plan in [departure.decommission(*rules, Strategy::Optimal), replacement] {
        assert_eq!(departure.loads_after(&plan).into_iter().max(), Some(555));
        let stored = Plan::from_json(plan.to_json()).unwrap();
        assert!(stored.verify(mapping, topology).unwrap().is_minimal());

        let (done, rest) =
            stored.max_per_wave(100, mapping, topology).split_at(mapping, 3).unwrap();
        assert!(rest.verify(&mapping.apply(&done).unwrap(), topology).unwrap().is_minimal());
    }
}

/// Both rivals keep the even caps, as the default strategy prefers to.
#[test]
fn a_decommission_ends_no_fuller_than_the_greedy_strategy() {
    let mut compared = 0;
    let mut too_full = 0;
    for (seed, mut rng) in cases(500) {
        let departure = Departure::draw(seed, &mut rng);
        let Departure { topology, rules, mapping, .. } = &departure;
        let plan = departure.decommission(*rules, Strategy::Optimal);
        assert!(plan.verify(mapping, topology).unwrap().is_minimal());
        if departure.has_unequal_shares_on_purpose() {
            continue;
        }
        compared += 1;
        let loads = departure.loads_after(&plan);

        let greedy = departure.decommission(rules.spread(true), Strategy::FewestBases);
        let of_greedy = departure.highest(&departure.loads_after(&greedy), 0);
        assert!(departure.highest(&loads, 1) <= of_greedy, "seed {seed}");
        too_full += u32::from(departure.could_be_less_full(&loads));
    }
    figures::coverage("compared", compared);
    figures::quality("more than 2 % and one replica above the optimum", too_full);
}

/// Clusters on which each run asserts what the random comparisons only record.
fn fixed_departures() -> [Departure; 3] {
    let three_sites = Cluster::regular(&[2, 1, 1], 2, 2);
    [
        Departure::to_another_rack(),
        Departure::in_one_of_two_sites(),
        Departure::of_first_host(three_sites, Policy::Capped),
    ]
}

#[test]
fn a_decommission_of_fixed_clusters_ends_near_the_optimum() {
    for departure in fixed_departures() {
        let plan = departure.decommission(departure.rules, Strategy::Optimal);
        assert!(!departure.could_be_less_full(&departure.loads_after(&plan)), "{departure:?}");
    }
}

#[test]
fn a_repair_of_fixed_clusters_has_no_needless_peak() {
    for departure in fixed_departures() {
        let plans = departure.decommission_and_repair();
        assert!(!departure.has_peak_above(plans.each_ref()), "{departure:?}");
    }
}

#[test]
fn a_repair_spreads_its_urgent_copies() {
    let peak = Departure::to_another_rack().peaks_of_repair().into_iter().max();
    // No order has less than the 279 of a decommission.
    assert!(peak <= Some(279 * 102 / 100), "{peak:?}");
}

/// With the fewest copies between the sites, four disks would take all urgent copies.
#[test]
fn a_repair_copies_between_sites_to_spare_the_fullest_disks() {
    let peak = Departure::in_one_of_two_sites().peaks_of_repair().into_iter().max();
    assert!(peak <= Some(555 * 105 / 100), "{peak:?}");
}

#[test]
#[ignore = "only records figures, which `.ci/deep` compares"]
fn the_peak_of_a_repair_is_compared_with_a_decommission_and_a_rebalance() {
    let mut too_full = 0;
    let mut needlessly = 0;
    for (seed, mut rng) in cases(400) {
        let departure = Departure::draw(seed, &mut rng);
        let Departure { rules, mapping, .. } = &departure;
        let [urgent, complete] = departure.decommission_and_repair();
        if departure.has_peak_above([&urgent, &complete]) {
            too_full += 1;
            let middle = mapping.apply(&urgent).unwrap();
            let rest = middle.rebalance(&departure.damaged(), &RebalanceOptions::new(*rules));
            needlessly += u32::from(urgent.moves() + rest.unwrap().moves() <= complete.moves());
        }
    }
    figures::quality("more than 5 % and one replica higher", too_full);
    figures::quality("of these, without saving a move", needlessly);
}

#[test]
fn a_repair_waits_for_room_under_a_maximum_load() {
    let departure = Departure::to_another_rack();
    let review = |max_load: u32| {
        let damaged = departure.damaged();
        let services = damaged.services().iter().cloned();
        let limited = services.map(|service| service.with_max_load(max_load.try_into().ok()));
        let options = RebalanceOptions::new(departure.rules);
        let setup =
            Setup::new(with_services(&damaged, limited), departure.mapping.clone(), options);
        setup.review(&Wish::rebalance()).unwrap()
    };
    let peak = departure.peaks_of_repair().into_iter().max().unwrap();
    let max_load = u32::try_from(peak).unwrap();
    assert_eq!(review(max_load).verdict, Verdict::Ok);
    let tight = review(max_load - 1);
    assert_eq!(tight.verdict, Verdict::Ok);
    assert_eq!(peak_overload(&departure.mapping, &tight.plan, &tight.topology), 0);
}

#[test]
fn a_limit_relieves_the_fuller_site_first() {
    // Eight hosts have 64 bases each, and the three of the second site have 85 or 86.
    let mut cluster = Cluster::regular(&[8, 3], 1, 1);
    cluster.policy = Policy::Capped;
    let mapping = cluster.bootstrap(digits(2), 0);
    (0..9).for_each(|rack| cluster.add_host(rack));
    let topology = cluster.topology();
    let options = RebalanceOptions::new(cluster.rules()).max_moves(64);
    let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
    assert_eq!(judge::loads(&after, &topology).into_iter().max(), Some(64));
}

/// Whether a flow with as many moves leaves the fullest service over 2 % and one replica less.
fn is_limited_growth_too_full(seed: u64, mut rng: StdRng) -> bool {
    let racks = [rng.random_range(2..=4), rng.random_range(1..=3)];
    let mut cluster = Cluster::regular(&racks, 2, 1);
    cluster.policy = Policy::Capped;
    let mapping = &cluster.bootstrap(digits(2), seed);
    (0..rng.random_range(2..=8)).for_each(|_| cluster.add_any_host(&mut rng));
    let topology = cluster.topology();

    let options = RebalanceOptions::new(cluster.rules());
    let needed = mapping.rebalance(&topology, &options).unwrap().moves();
    let max_moves = rng.random_range(1..needed);
    let plan = mapping.rebalance(&topology, &options.max_moves(max_moves)).unwrap();
    let loads = judge::loads(&mapping.apply(&plan).unwrap(), &topology);

    let caps = &Caps::new(&topology, mapping.digits(), cluster.rules());
    let open = topology.services().iter().collect_vec();
    let freedom = Freedom { mapping, caps, open, fixed: vec![], max_moves: max_moves as u64 };
    freedom.can_be_lower(&loads, 2)
}

#[test]
fn a_limited_growth_of_fixed_clusters_ends_near_the_optimum() {
    for seed in 0..4 {
        assert!(!is_limited_growth_too_full(seed, StdRng::seed_from_u64(seed)), "seed {seed}");
    }
}

#[test]
#[ignore = "only records figures, which `.ci/deep` compares"]
fn a_limited_growth_of_two_sites_is_compared_with_a_flow() {
    let mut too_full = 0;
    for (seed, rng) in cases(200) {
        too_full += u32::from(is_limited_growth_too_full(seed, rng));
    }
    figures::quality("more than 2 % and one replica above the optimum", too_full);
}
