//! `worst_losses` and `count_harmful_losses` agree with a recount of every possible loss.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use itertools::{Itertools, iproduct};
use meta0::questions::{DomainsLost, Harm, WorstLosses, WorstOptions};
use meta0::{BootstrapOptions, Level, PrefixMapping, Topology};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;

use super::hurt_bases;
use crate::depth;
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{self, digits, topology};

/// The number of best losses, and of worst losses, that an answer lists.
const EXAMPLES: usize = 4;

/// The loss of some domains.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Loss {
    domains: Vec<String>,
    /// The number of bases that it hurts, without those that are hurt already.
    hurt: u32,
}

fn as_losses(listed: &[DomainsLost]) -> Vec<Loss> {
    let loss = |lost: &DomainsLost| Loss {
        domains: lost.domains().map(str::to_owned).collect(),
        hurt: lost.hurt(),
    };
    listed.iter().map(loss).collect()
}

/// Recounts each way to lose `count` domains of a level, in the order of their locations.
fn every_loss(
    mapping: &PrefixMapping,
    topology: &Topology,
    level: Level,
    count: usize,
    harm: Harm,
) -> Vec<Loss> {
    let hurt_already = hurt_bases(mapping, topology, &[], harm).len();
    let mut losses = Vec::new();
    for domains in topology.domains(level).iter().combinations(count) {
        let members = domains.iter().flat_map(|domain| topology.members(domain));
        let down = members.map(|&index| topology.service(index).unwrap().address()).collect_vec();
        let hurt = hurt_bases(mapping, topology, &down, harm).len() - hurt_already;
        losses.push(Loss {
            domains: domains.iter().map(|domain| domain.name().to_owned()).collect(),
            hurt: u32::try_from(hurt).unwrap(),
        });
    }
    losses
}

/// The services `s0`, `s1`, … on hosts of their own, each on a volume with this name.
fn hosts(count: usize, volume: &str) -> Topology {
    topology(&(0..count).map(|host| format!("s{host}=h{host}.{volume}")).join(" "))
}

#[test]
fn the_worst_losses_are_those_of_the_recount() {
    for_all(400, instances(Size::SMALL).every(16, Size::MIDDLE), |instance, seed| {
        let level = Level::ALL[usize::try_from(seed % 4).unwrap()];
        let harm = if seed % 3 == 0 { Harm::Dead } else { Harm::WithoutQuorum };
        let max_count = if instance.topology.domains(level).len() <= 8 { 4 } else { 2 };
        for count in 0..=max_count {
            assert_agrees_with_recount(&instance, level, count, harm);
        }
    });
}

fn assert_agrees_with_recount(instance: &Instance, level: Level, count: usize, harm: Harm) {
    let Instance { topology, mapping, .. } = instance;
    let all_losses = every_loss(mapping, topology, level, count, harm);
    let options = WorstOptions::new(level, count).harm(harm).examples(EXAMPLES);
    let answer = mapping.worst_losses(topology, &options);

    let most_hurt = all_losses.iter().map(|loss| loss.hurt).max();
    assert_eq!(answer.worst().first().map(DomainsLost::hurt), most_hurt, "{answer:?}");
    assert_eq!(answer.at_most(), most_hurt.unwrap_or(0));
    let hurt_already = hurt_bases(mapping, topology, &[], harm).len();
    assert_eq!(answer.hurt_already() as usize, hurt_already);

    // The library counts the harmful losses of at most three domains.
    let harmful = all_losses.iter().filter(|loss| loss.hurt > 0).count() as u64;
    let expected = if count <= 3 { Some(harmful) } else { None };
    assert_eq!(mapping.count_harmful_losses(topology, &options), expected);

    // It ranks all losses only for one or two domains.
    if (1..=2).contains(&count) {
        assert_has_distribution(&answer, &all_losses);
        assert_lists_best_and_worst(&answer, all_losses);
    } else {
        for loss in as_losses(answer.worst()) {
            assert!(all_losses.contains(&loss), "{loss:?}");
        }
    }
}

/// For each number of hurt bases, the answer has the number of losses that hurt so many.
fn assert_has_distribution(answer: &WorstLosses, all_losses: &[Loss]) {
    let mut distribution: BTreeMap<u32, u64> = BTreeMap::new();
    for loss in all_losses {
        *distribution.entry(loss.hurt).or_default() += 1;
    }
    assert_eq!(answer.distribution(), distribution.into_iter().collect_vec());
}

/// The answer lists the best and the worst losses. Equal ones are in the order of their locations.
fn assert_lists_best_and_worst(answer: &WorstLosses, mut all_losses: Vec<Loss>) {
    let listed = EXAMPLES.min(all_losses.len());
    all_losses.sort_by_key(|loss| loss.hurt);
    assert_eq!(as_losses(answer.best()), all_losses[..listed], "{answer:?}");
    all_losses.sort_by_key(|loss| Reverse(loss.hurt));
    assert_eq!(as_losses(answer.worst()), all_losses[..listed], "{answer:?}");
}

/// In a new mapping, all services are up and the bases are evenly spread. So no domain stands out
/// that could guide the search.
#[test]
fn the_worst_losses_of_a_new_mapping_are_those_of_the_recount() {
    for (host_count, replicas) in
        [(7, 3), (8, 3), (9, 4), (8, 5)].into_iter().step_by(depth::pick(3, 1))
    {
        let topology = hosts(host_count, "d");
        let options = BootstrapOptions::new(notation::rules(replicas, 1));
        let mapping = PrefixMapping::bootstrap(&topology, digits(2), &options).unwrap();
        for (harm, count) in iproduct!([Harm::WithoutQuorum, Harm::Dead], 1..=5) {
            let all_losses = every_loss(&mapping, &topology, Level::Host, count, harm);
            let most_hurt = all_losses.iter().map(|loss| loss.hurt).max().unwrap();

            let options = WorstOptions::new(Level::Host, count).harm(harm);
            let answer = mapping.worst_losses(&topology, &options);
            assert!(answer.is_exact(), "{answer}");
            assert_eq!(answer.at_most(), most_hurt, "{answer}");
        }
    }
}

const HOSTS: usize = 12;

/// The three hosts of each of 16 or 256 bases.
fn rows() -> impl Strategy<Value = Vec<Vec<usize>>> {
    let row = || subsequence((0..HOSTS).collect_vec(), 3);
    prop_oneof![vec(row(), 16), vec(row(), 256)]
}

/// The number of rows that lose two or three of their three hosts.
fn count_stopped(rows: &[Vec<usize>], lost: &[usize]) -> usize {
    let lost_in = |row: &[usize]| row.iter().filter(|host| lost.contains(host)).count();
    rows.iter().filter(|row| lost_in(row) > 1).count()
}

proptest! {
    #![proptest_config(depth::config(120))]

    /// In a random mapping, the first losses that the search tries are seldom the worst. So a bound
    /// that is too low would hide the worst loss.
    #[test]
    fn the_search_skips_no_loss_that_is_worse(rows in rows(), count in 4..=5_usize) {
        let names: Vec<_> = (0..HOSTS).map(|host| format!("h{host}")).collect();
        let cluster = topology(&names.iter().map(|name| format!("{name}={name}.v")).join(" "));
        let digits = digits(if rows.len() > 16 { 2 } else { 1 });
        let services = rows.iter().map(|row| row.iter().map(|&host| names[host].as_str()));
        let mapping = PrefixMapping::from_rows(digits, digits.bases().zip(services)).unwrap();

        let all_losses = (0..HOSTS).combinations(count);
        let most_stopped = all_losses.map(|lost| count_stopped(&rows, &lost)).max().unwrap();
        let answer = mapping.worst_losses(&cluster, &WorstOptions::new(Level::Host, count));
        prop_assert_eq!(answer.at_most() as usize, most_stopped);
        prop_assert!(answer.is_exact());
    }
}

#[test]
fn more_steps_find_a_worse_loss_within_the_same_bound() {
    let topology = hosts(40, "v");
    let options = BootstrapOptions::new(notation::rules(7, 2));
    let mapping = PrefixMapping::bootstrap(&topology, digits(2), &options).unwrap();
    let search = |steps| {
        let options = WorstOptions::new(Level::Host, 6).max_steps(steps);
        mapping.worst_losses(&topology, &options)
    };
    let short = search(1_000);
    let long = search(1_000_000);

    let found_by_short = short.worst()[0].hurt();
    let found_by_long = long.worst()[0].hurt();
    assert!(0 < found_by_short, "{short}");
    assert!(found_by_short < found_by_long, "{short}\n{long}");
    assert!(found_by_long <= long.at_most(), "{long}");
    assert!(long.at_most() <= short.at_most(), "{short}\n{long}");
}

#[test]
fn more_domains_than_there_are_cannot_be_lost() {
    let cluster = topology("a=h1 b=h2 c=h3");
    let rows = digits(1).bases().map(|base| (base, ["a", "b"]));
    let mapping = PrefixMapping::from_rows(digits(1), rows).unwrap();
    for count in [4, usize::MAX] {
        let answer = mapping.worst_losses(&cluster, &WorstOptions::new(Level::Host, count));
        assert_eq!(answer.worst(), []);
        assert_eq!(answer.at_most(), 0);
    }
}

#[test]
fn a_search_without_steps_finds_a_harmful_loss_exactly_if_its_bound_is_above_0() {
    for_all(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let harm = if seed % 2 == 0 { Harm::Dead } else { Harm::WithoutQuorum };
        let options = BootstrapOptions::new(*rules);
        let new_mapping = PrefixMapping::bootstrap(topology, mapping.digits(), &options).unwrap();

        for (mapping, count) in [(mapping, 3), (&new_mapping, 4)] {
            let options = WorstOptions::new(Level::Volume, count).harm(harm).max_steps(0);
            let answer = mapping.worst_losses(topology, &options);
            assert_eq!(answer.at_most() > 0, answer.worst().iter().any(|loss| loss.hurt() > 0));
        }
    });
}
