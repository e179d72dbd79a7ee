//! What losses do, against a plain recount of every base.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::questions::{DomainsLost, Harm, LossOptions, WorstOptions};
use meta0::{
    BootstrapOptions, CheckOptions, CheckReport, Digits, Level, Plan, PrefixMapping,
    RebalanceOptions, Rules, Service, Topology,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;

use crate::depth;
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{digits, topology};

/// The bases that are hurt when some services are down, as the definition reads.
fn hurt(
    mapping: &PrefixMapping,
    topology: &Topology,
    down: &[&str],
    harm: Harm,
) -> BTreeSet<usize> {
    let is_hurt = |names: BTreeSet<&str>| {
        let is_up = |name: &&&str| {
            let service = topology.services().iter().find(|service| service.address() == **name);
            service.is_some_and(|service| service.is_up() && !down.contains(&service.address()))
        };
        let up = names.iter().filter(is_up).count();
        match harm {
            Harm::WithoutQuorum => !names.is_empty() && up < names.len() / 2 + 1,
            Harm::Dead => !names.is_empty() && up == 0,
        }
    };
    let mapping = mapping.resolve(topology);
    let bases = mapping.iter().filter(|(_, names)| is_hurt(names.clone().collect()));
    bases.map(|(base, _)| base.index()).collect()
}

/// How many bases each way to lose some domains hurts, beyond those that are hurt already.
fn every_loss(
    (topology, mapping): (&Topology, &PrefixMapping),
    level: Level,
    count: usize,
    harm: Harm,
) -> Vec<(u32, Vec<String>)> {
    let already = hurt(mapping, topology, &[], harm).len();
    let losses = topology.domains(level).iter().combinations(count).map(|domains| {
        let members = domains.iter().flat_map(|domain| topology.members(domain));
        let down: Vec<_> = members.map(|&at| topology.service(at).unwrap().address()).collect();
        let more = hurt(mapping, topology, &down, harm).len() - already;
        (
            u32::try_from(more).unwrap(),
            domains.into_iter().map(|domain| domain.name().to_owned()).collect(),
        )
    });
    losses.collect()
}

fn assert_as_plain(instance: &Instance, level: Level, count: usize, harm: Harm) {
    let mut plain = every_loss((&instance.topology, &instance.mapping), level, count, harm);
    let options = WorstOptions::new(level, count).harm(harm).examples(4);
    let losses = instance.mapping.worst_losses(&instance.topology, &options);
    let most = plain.iter().map(|(hurt, _)| *hurt).max();
    assert_eq!(losses.worst().first().map(DomainsLost::hurt), most, "{losses:?}");
    assert_eq!(losses.at_most(), most.unwrap_or(0));
    let already = hurt(&instance.mapping, &instance.topology, &[], harm).len();
    assert_eq!(losses.hurt_already() as usize, already);
    let harmful = plain.iter().filter(|(hurt, _)| *hurt > 0).count() as u64;
    let counted = instance.mapping.count_harmful_losses(&instance.topology, &options);
    assert_eq!(counted, (count <= 3).then_some(harmful));
    if !(1..=2).contains(&count) {
        let named =
            losses.worst().iter().map(|it| (it.hurt(), it.domains().map(str::to_owned).collect()));
        return assert!(named.into_iter().all(|worst| plain.contains(&worst)));
    }
    let distribution: BTreeMap<u32, u64> = plain
        .iter()
        .map(|(hurt, _)| *hurt)
        .counts()
        .into_iter()
        .map(|(hurt, ways)| (hurt, ways as u64))
        .collect();
    assert!(losses.distribution().iter().copied().eq(distribution));
    for (found, sign) in [(losses.best(), 1), (losses.worst(), -1)] {
        plain.sort_by_key(|(hurt, _)| sign * i64::from(*hurt));
        let found =
            found.iter().map(|it| (it.hurt(), it.domains().map(str::to_owned).collect_vec()));
        assert!(found.eq(plain.iter().take(4).cloned()), "{losses:?}");
    }
}

#[test]
fn the_worst_losses_are_those_of_all() {
    for_all(400, instances(Size::SMALL).every(16, Size::MIDDLE), |instance, seed| {
        let level = Level::ALL[usize::try_from(seed % 4).unwrap()];
        let harm = if seed % 3 == 0 { Harm::Dead } else { Harm::WithoutQuorum };
        let is_small = instance.topology.domains(level).len() <= 8;
        for count in 0..=if is_small { 4 } else { 2 } {
            assert_as_plain(&instance, level, count, harm);
        }
    });
}

/// Bases that are well spread and all up, as a search has nothing to go by there.
#[test]
fn the_worst_losses_of_a_new_mapping_are_those_of_all() {
    for (hosts, replicas) in [(7, 3), (8, 3), (9, 4), (8, 5)] {
        let service =
            |host| Service::new(format!("s{host}"), format!("h{host}.d").parse().unwrap());
        let topology = Topology::new((0..hosts).map(service)).unwrap();
        let options = BootstrapOptions::new(Rules::new(replicas).unwrap());
        let digits = Digits::try_from(2).unwrap();
        let mapping = PrefixMapping::bootstrap(&topology, digits, &options).unwrap();
        for (harm, count) in [Harm::WithoutQuorum, Harm::Dead].into_iter().cartesian_product(1..=5)
        {
            let worst = every_loss((&topology, &mapping), Level::Host, count, harm);
            let worst = worst.into_iter().map(|(hurt, _)| hurt).max().unwrap();
            let options = WorstOptions::new(Level::Host, count).harm(harm);
            let found = mapping.worst_losses(&topology, &options);
            assert!(found.is_exact() && found.at_most() == worst, "{found} {worst}");
        }
    }
}

/// The addresses of the services that restart with some domains.
fn members<'a>(
    topology: &'a Topology,
    level: Level,
    services: &[&'a str],
    domains: &[&str],
) -> Vec<&'a str> {
    let is_in = |name: &&str| {
        let place = topology.domain_of(level, topology.find(name).unwrap()).unwrap();
        domains.contains(&topology.domains(level)[place].name())
    };
    services.iter().copied().filter(is_in).collect()
}

/// The fewest rounds that there can be: every set of domains is tried for a round.
fn fewest_rounds(domains: &[&str], may_be_down: impl Fn(&[&str]) -> bool) -> usize {
    let set = |mask: usize| {
        let is_in = |(place, _): &(usize, &&str)| mask >> place & 1 == 1;
        domains.iter().enumerate().filter(is_in).map(|(_, name)| *name).collect_vec()
    };
    let all = 1 << domains.len();
    let may: Vec<bool> = (0..all).map(|mask| may_be_down(&set(mask))).collect();
    let mut fewest = vec![0; all];
    for mask in 1..all {
        let rounds = (1..=mask).filter(|round| round & !mask == 0 && may[*round]);
        fewest[mask] = rounds.map(|round| fewest[mask & !round] + 1).min().unwrap();
    }
    fewest[all - 1]
}

#[test]
fn every_round_of_a_restart_keeps_every_quorum() {
    let mut gaps = 0;
    for_all(400, instances(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, .. } = &instance;
        let level = [Level::Host, Level::Volume, Level::Rack][usize::try_from(seed % 3).unwrap()];
        let services = if seed % 4 == 0 {
            instance.some_services()
        } else {
            topology.services().iter().map(Service::address).collect()
        };
        let found = services.iter().map(|name| topology.find(name).unwrap()).collect_vec();
        let restart = mapping.rolling_restart(topology, &found, level);

        let down = |domains: &[&str]| members(topology, level, &services, domains);
        let count = |down: &[&str]| hurt(mapping, topology, down, Harm::WithoutQuorum).len();
        let now = count(&[]);
        let rounds = restart.rounds().map(Itertools::collect_vec).collect_vec();
        for round in &rounds {
            assert!(!round.is_empty());
            assert_eq!(count(&down(round)), now, "{restart}");
        }
        for lost in restart.never() {
            let more = count(&down(&lost.domains().collect_vec())) - now;
            assert_eq!(u32::try_from(more).unwrap(), lost.hurt());
            assert!(more > 0);
        }
        // Each domain has its turn, or can't have one.
        let scheduled = rounds.concat();
        let never = restart.never().iter().flat_map(DomainsLost::domains);
        let all = services.iter().map(|name| {
            let place = topology.domain_of(level, topology.find(name).unwrap()).unwrap();
            topology.domains(level)[place].name()
        });
        assert!(scheduled.iter().copied().chain(never).sorted().eq(all.sorted().dedup()));
        assert!(restart.at_least() <= rounds.len());
        if scheduled.len() <= 7 {
            let fewest = fewest_rounds(&scheduled, |domains| count(&down(domains)) == now);
            assert!(restart.at_least() <= fewest && fewest <= rounds.len(), "{fewest}: {restart}");
            gaps += rounds.len() - fewest;
        }
    });
    assert!(gaps < 10, "{gaps} rounds too many");
}
#[test]
fn a_loss_is_what_a_recount_and_a_rebalance_say() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let names = instance.some_services();
        let services = names.iter().map(|name| topology.find(name).unwrap()).collect_vec();
        let options = LossOptions::new(*rules).tolerance(*tolerance);
        let loss = mapping.lose(topology, &services, &options).unwrap();

        for harm in [Harm::WithoutQuorum, Harm::Dead] {
            let before = hurt(mapping, topology, &[], harm);
            let after = hurt(mapping, topology, &names, harm);
            let by_loss = loss.bases().iter().filter(|base| base.is_hurt(harm));
            let by_loss: BTreeSet<_> = by_loss.map(|base| base.base().index()).collect();
            assert_eq!(by_loss, &after - &before, "{harm}");
            assert_eq!(loss.hurt(harm), by_loss.len());
        }
        // As if they had never been listed.
        let (mapping, rest) = (&mapping.resolve(topology), topology.without(&services));
        let judge = |mapping: &PrefixMapping| {
            mapping.check(&rest, &CheckOptions::new(*rules).tolerance(*tolerance))
        };
        let tolerated = |report: &CheckReport| Level::ALL.map(|level| report.tolerated(level));
        assert_eq!(tolerated(loss.meanwhile()), tolerated(&judge(mapping)));
        let plan = mapping.rebalance(&rest, &RebalanceOptions::new(*rules).tolerance(*tolerance));
        assert_eq!(loss.plan().map(Plan::moves), plan.as_ref().ok().map(Plan::moves));
        let is_clean = loss.after().map(CheckReport::is_clean);
        assert_eq!(is_clean, plan.is_ok().then_some(true));
        assert!(mapping.lose(topology, &services, &options.temporary()).unwrap().plan().is_none());
    });
}

const HOSTS: usize = 12;

/// The hosts of each of 16 or 256 bases.
fn rows() -> impl Strategy<Value = Vec<Vec<usize>>> {
    let row = || subsequence((0..HOSTS).collect_vec(), 3);
    prop_oneof![vec(row(), 16), vec(row(), 256)]
}

proptest! {
    #![proptest_config(depth::config(120))]

    /// In a random mapping, the first losses that the search tries are seldom the worst. So a bound that
    /// is too low would hide it.
    #[test]
    fn the_search_skips_no_loss_that_is_worse(rows in rows(), count in 4..=5_usize) {
        let names: Vec<_> = (0..HOSTS).map(|host| format!("h{host}")).collect();
        let cluster = topology(&names.iter().map(|name| format!("{name}={name}.v")).join(" "));
        let digits = digits(1 + u8::from(rows.len() > 16));
        let services = rows.iter().map(|row| row.iter().map(|&host| names[host].as_str()));
        let mapping = PrefixMapping::from_rows(digits, digits.bases().zip(services)).unwrap();
        let stopped = |lost: Vec<usize>| {
            rows.iter().filter(|row| row.iter().filter(|it| lost.contains(it)).count() > 1).count()
        };
        let worst = (0..HOSTS).combinations(count).map(stopped).max().unwrap();
        let found = mapping.worst_losses(&cluster, &WorstOptions::new(Level::Host, count));
        prop_assert_eq!((found.at_most() as usize, found.is_exact()), (worst, true));
    }
}

#[test]
fn more_steps_find_a_worse_loss_within_the_same_bound() {
    let places = (0..40).map(|n| format!("s{n}=h{n}.v")).join(" ");
    let topology = topology(&places);
    let rules = Rules::new(7).unwrap().min_dist("2".parse().unwrap());
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&topology, digits(2), &options).unwrap();
    let worst = |steps| {
        let options = WorstOptions::new(Level::Host, 6).max_steps(steps);
        let worst = mapping.worst_losses(&topology, &options);
        (worst.worst()[0].hurt(), worst.at_most())
    };
    let [few, many] = [worst(1_000), worst(1_000_000)];
    assert!(
        0 < few.0 && few.0 < many.0 && many.0 <= many.1 && many.1 <= few.1,
        "{few:?}, {many:?}"
    );
}

#[test]
fn more_domains_than_there_are_cannot_be_lost() {
    let cluster = topology("a=h1 b=h2 c=h3");
    let mapping =
        PrefixMapping::from_rows(digits(1), digits(1).bases().map(|base| (base, ["a", "b"])));
    let mapping = mapping.unwrap();
    for count in [4, usize::MAX] {
        let losses = mapping.worst_losses(&cluster, &WorstOptions::new(Level::Host, count));
        assert_eq!((losses.worst().len(), losses.at_most()), (0, 0));
    }
}

#[test]
fn a_search_without_steps_still_knows_whether_a_loss_hurts() {
    for_all(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let harm = if seed % 2 == 0 { Harm::Dead } else { Harm::WithoutQuorum };
        let options = BootstrapOptions::new(instance.rules);
        let fresh =
            PrefixMapping::bootstrap(&instance.topology, instance.mapping.digits(), &options);
        for (mapping, count) in [(&instance.mapping, 3), (&fresh.unwrap(), 4)] {
            let options = WorstOptions::new(Level::Volume, count).harm(harm).max_steps(0);
            let losses = mapping.worst_losses(&instance.topology, &options);
            assert_eq!(losses.at_most() > 0, losses.worst().iter().any(|it| it.hurt() > 0));
        }
    });
}
