//! A series of limited plans ends, and a night that makes a loss fatal has a warning.
//!
//! The address of each service is its location, so a mapping alone shows what a loss does.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::files::Setup;
use meta0::review::{Concern, Review, Wish};
use meta0::{BootstrapOptions, PrefixMapping, RebalanceOptions, Service, Topology};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use super::rebalanced;
use crate::instance::{rare_seeds, seeds};
use crate::notation::{self, digits, rebalancing};
use crate::{depth, figures};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    Growth,
    Drain,
    Weights,
    /// A growth and a drain together.
    Renewal,
}

impl Change {
    const ALL: [Self; 4] = [Self::Growth, Self::Drain, Self::Weights, Self::Renewal];
}

/// The loss of a domain that stops or destroys at least one base.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FatalLoss {
    domain: String,
    destroys: bool,
}

fn fatal_losses(mapping: &PrefixMapping) -> BTreeSet<FatalLoss> {
    harmed_bases(mapping).into_keys().collect()
}

/// The number of bases that each fatal loss harms.
fn harmed_bases(mapping: &PrefixMapping) -> BTreeMap<FatalLoss, usize> {
    let mut losses = BTreeMap::new();
    for (_, row) in mapping {
        let replicas = row.len();
        let domains = row.flat_map(|name| name.match_indices('.').map(|(end, _)| &name[..end]));
        for (lost, domain) in domains.sorted().dedup_with_count() {
            let loss = |destroys| FatalLoss { domain: domain.to_owned(), destroys };
            if replicas - lost <= replicas / 2 {
                *losses.entry(loss(false)).or_default() += 1;
            }
            if lost == replicas {
                *losses.entry(loss(true)).or_default() += 1;
            }
        }
    }
    losses
}

fn worst_loss(mapping: &PrefixMapping) -> usize {
    harmed_bases(mapping).into_values().max().unwrap_or(0)
}

fn service(host: &str, weight: u16) -> Service {
    let location = format!("{host}.v");
    Service::new(&*location, location.parse().unwrap()).with_weight(weight.try_into().unwrap())
}

/// A bootstrapped mapping, and a change of its cluster.
struct Case {
    mapping: PrefixMapping,
    topology: Topology,
    options: RebalanceOptions,
    nights: usize,
    /// For the message of a failure.
    name: String,
}

impl Case {
    /// Reads racks and their hosts, such as `s0.r0: h0 -h1 h2*3 new0 | s0.r1: h0`. `-` drains a host,
    /// `*` gives it another weight than 2, and `new` hosts have joined since the bootstrap.
    fn new(replicas: u16, nights: usize, racks: &str) -> Self {
        let mut old = Vec::new();
        let mut services = Vec::new();
        let mut drained = Vec::new();
        for (rack, hosts) in racks.split(" | ").map(|rack| rack.split_once(": ").unwrap()) {
            for word in hosts.split(' ') {
                let (name, weight) = word.split_once('*').unwrap_or((word, "2"));
                let host = format!("{rack}.{}", name.trim_start_matches('-'));
                services.push(service(&host, weight.parse().unwrap()));
                if !name.starts_with("new") {
                    old.push(service(&host, 1));
                }
                if name.starts_with('-') {
                    drained.push(host);
                }
            }
        }

        let rules = notation::rules(replicas, 2).cluster_level();
        let old = Topology::new(old).unwrap();
        Self {
            mapping: PrefixMapping::bootstrap(&old, digits(2), &BootstrapOptions::new(rules))
                .unwrap(),
            topology: Topology::new(services).unwrap(),
            options: rebalancing(rules).drain(drained),
            nights,
            name: format!("Case::new({replicas}, {nights}, {racks:?})"),
        }
    }

    fn draw(change: Change, seed: u64) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let sites = rng.random_range(1..=4);
        let racks = rng.random_range(4..=7);
        let max_weight = if change == Change::Weights { 4 } else { 2 };
        let mut hosts = Vec::new();
        for rack in 0..racks {
            for host in 0..rng.random_range(2..=4) {
                hosts.push((rack, format!("h{host}*{}", rng.random_range(2..=max_weight))));
            }
        }
        if matches!(change, Change::Drain | Change::Renewal) {
            hosts.shuffle(rng);
            for (_, host) in &mut hosts[..rng.random_range(1..=3)] {
                host.insert(0, '-');
            }
        }
        if matches!(change, Change::Growth | Change::Renewal) {
            for host in 0..rng.random_range(1..=5) {
                hosts.push((rng.random_range(0..racks), format!("new{host}")));
            }
        }

        let hosts = hosts.into_iter().into_group_map();
        let show = |rack| format!("s{}.r{rack}: {}", rack % sites, hosts[&rack].join(" "));
        let replicas = *[3, 3, 5].choose(rng).unwrap();
        Self::new(replicas, rng.random_range(2..=8), &(0..racks).map(show).join(" | "))
    }

    /// Plans the change at once, and in a series.
    fn play(self) -> Series {
        let Self { topology, options, nights, name, .. } = &self;
        let mut mapping = self.mapping.clone();
        let complete = mapping.rebalance(topology, options).unwrap();
        let end = mapping.apply(&complete).unwrap();
        let mut accepted = fatal_losses(&mapping);
        accepted.extend(fatal_losses(&end));
        let spread = end.spread(&complete.target(topology), options.get_rules());

        let nightly = options.clone().max_moves((complete.moves() / nights).max(3));
        let mut moves = 0;
        let mut is_as_safe = true;
        let mut fatal_nights = 0;
        for _ in 0..4 * nights {
            let plan = mapping.rebalance(topology, &nightly).unwrap();
            let after = mapping.apply(&plan).unwrap();
            if makes_a_level_fatal(&mapping, &after) {
                self.assert_warns_or_avoids_it(&mapping, &nightly);
                fatal_nights += 1;
            }
            mapping = after;
            moves += plan.moves();
            is_as_safe &= fatal_losses(&mapping).is_subset(&accepted);
            if plan.shortfall().is_none() {
                let has_to_crowd = !spread.crowded().is_empty();
                assert_eq!(moves, complete.moves(), "{name}");
                return Series { is_as_safe, has_to_crowd, fatal_nights };
            }
        }
        panic!("{name}: the series doesn't end");
    }

    fn review(&self, mapping: &PrefixMapping, options: &RebalanceOptions) -> Review {
        let setup = Setup::new(self.topology.clone(), mapping.clone(), options.clone());
        setup.review(&Wish::rebalance()).unwrap()
    }

    fn assert_warns_or_avoids_it(&self, mapping: &PrefixMapping, nightly: &RebalanceOptions) {
        let review = self.review(mapping, nightly);
        let warns = |concern| review.find(concern).is_some_and(|drawback| drawback.is_warning);
        let is_avoided = !makes_a_level_fatal(mapping, &review.after);
        assert!(
            is_avoided || warns(Concern::QuorumLoss) || warns(Concern::DataLoss),
            "{}",
            self.name
        );
    }

    /// Takes the next step each night. Panics if a program would have to ask a person after the first
    /// night, unless the loose caps let this night make a level fatal. `None` if the change is not approved.
    fn follow_the_guide(&self) -> Option<GuidedSeries> {
        let name = &self.name;
        let complete = self.review(&self.mapping, &self.options);
        let approved = complete.approved_plan().ok()?;
        let nightly = self.options.clone().max_moves((approved.moves() / self.nights).max(3));

        let mut mapping = self.mapping.clone();
        let mut warned = Vec::new();
        let mut fatal_nights = 0;
        for _ in 0..4 * self.nights {
            let review = self.review(&mapping, &nightly);
            assert!(review.mistakes.is_empty(), "{name}: {review:?}");
            for warning in review.drawbacks.iter().filter(|drawback| drawback.is_warning) {
                if matches!(warning.concern, Concern::QuorumLoss | Concern::DataLoss)
                    && makes_a_level_fatal(&mapping, &review.after)
                {
                    fatal_nights += 1;
                    continue;
                }
                assert_eq!(warning.concern, Concern::LargerLoss, "{name}: {review:?}");
                warned.push(mapping.clone());
            }
            if review.plan.shortfall().is_none() {
                // The share of a domain can be rounded up or down.
                let ends_as_safe = worst_loss(&review.after) <= worst_loss(&complete.after) + 1;
                return Some(GuidedSeries { warned, fatal_nights, ends_as_safe });
            }
            mapping = review.after.clone();
        }
        panic!("{name}: the series doesn't end");
    }
}

/// A series whose complete plan is approved.
struct GuidedSeries {
    /// The mappings before the nights that warn of a larger loss.
    warned: Vec<PrefixMapping>,
    /// The number of nights that make a level fatal, and warn of it.
    fatal_nights: usize,
    /// Whether its worst loss ends as low as that of the approved plan.
    ends_as_safe: bool,
}

/// A series, compared with the complete plan.
#[derive(Debug)]
struct Series {
    /// Whether no state has a fatal loss that both ends of the complete plan lack.
    is_as_safe: bool,
    /// Whether the complete plan leaves bases crowded.
    has_to_crowd: bool,
    /// The number of nights that make a level fatal.
    fatal_nights: usize,
}

/// Without caps, the spread of a series is a preference.
#[test]
fn each_series_ends_and_a_night_that_makes_a_level_fatal_warns() {
    let mut fatal_nights = 0;
    for change in Change::ALL {
        let mut less_safe = 0;
        for seed in seeds(depth::pick(2, 400)) {
            let series = Case::draw(change, seed).play();
            less_safe += usize::from(!series.is_as_safe);
            fatal_nights += series.fatal_nights;
        }
        figures::quality(&format!("{change:?}, less safe"), less_safe);
    }
    figures::coverage("nights with a new fatal loss", fatal_nights);
}

fn makes_a_level_fatal(before: &PrefixMapping, after: &PrefixMapping) -> bool {
    !fatal_levels(after).is_subset(&fatal_levels(before))
}

/// The depth of each domain whose loss is fatal, and whether the loss destroys data.
fn fatal_levels(mapping: &PrefixMapping) -> BTreeSet<(usize, bool)> {
    fatal_losses(mapping)
        .iter()
        .map(|loss| (loss.domain.matches('.').count(), loss.destroys))
        .collect()
}

#[test]
fn a_program_that_follows_the_guide_finishes_each_approved_change() {
    let mut warnings = 0;
    let mut fatal_nights = 0;
    let mut less_safe = Vec::new();
    for change in [Change::Growth, Change::Drain, Change::Weights] {
        for seed in seeds(depth::pick(2, 300)).chain(rare_seeds(&[33])) {
            let Some(series) = Case::draw(change, seed).follow_the_guide() else { continue };
            warnings += series.warned.len();
            fatal_nights += series.fatal_nights;
            less_safe.extend((!series.ends_as_safe).then_some((change, seed)));
        }
    }
    figures::quality("less safe than the approved plan", less_safe.len());
    figures::quality("warnings", warnings);
    figures::quality("nights that make a level fatal", fatal_nights);
}

#[test]
fn the_spare_moves_of_a_night_do_not_spoil_a_drain() {
    let cases = [
        Case::new(
            5,
            4,
            "s0.r0: h0 -h1 | s0.r2: h0 h1 | s0.r4: h0 h1 | s1.r1: h0 h1 h2 | s1.r3: h0 h1 -h2 | \
         s1.r5: h0 h1 h2",
        ),
        Case::new(
            3,
            6,
            "s0.r0: h0 h1 | s0.r2: -h0 h1 h2 h3 | s0.r4: h0 h1 -h2 h3 | s1.r1: -h0 h1 h2 | \
         s1.r3: h0 h1 h2 | s1.r5: h0 h1",
        ),
        Case::new(
            3,
            7,
            "s0.r0: h0 h1 h2 h3 | s0.r2: -h0 h1 | s0.r4: h0 h1 | s0.r6: h0 -h1 | s1.r1: h0 h1 h2 | \
         s1.r3: h0 h1 -h2 h3 | s1.r5: h0 h1",
        ),
    ];
    for (number, case) in cases.into_iter().enumerate() {
        assert!(case.play().is_as_safe, "case {number}");
    }
}

/// Each base leaves one service in each site. At the end, few bases have their majority in `a`.
#[test]
fn a_partial_repair_replaces_the_service_of_the_same_site() {
    let hosts = ["a.r.h1", "a.r.h2", "a.r.h3", "b.r.h1", "b.r.h2", "b.r.h3", "b.r.h4"];
    let topology = Topology::new(hosts.map(|host| service(host, 1))).unwrap();
    let rules = notation::rules(3, 2).cluster_level();
    let options = rebalancing(rules).drain(["a.r.h1", "b.r.h1"]);
    let rows = ["h2", "h3", "h4"]
        .map(|host| ["a.r.h1.v".to_owned(), "b.r.h1.v".to_owned(), format!("b.r.{host}.v")]);
    let mapping =
        PrefixMapping::from_rows(digits(2), digits(2).bases().zip(rows.iter().cycle())).unwrap();

    let depending_on_a = |options: &RebalanceOptions| {
        let after = rebalanced(&mapping, &topology, options);
        let in_a = after.iter().map(|(_, row)| row.filter(|name| name.starts_with('a')).count());
        in_a.filter(|&replicas| replicas > 1).count()
    };
    let at_the_end = depending_on_a(&options);
    let halfway = depending_on_a(&options.max_moves_per_base(1));
    assert!(halfway <= at_the_end, "{halfway}, {at_the_end}");
}

/// If every minimal plan crowds some bases, the first night makes these moves. But they can be too
/// many, or less urgent than other repairs. A later night then chooses their domains anew.
#[test]
fn a_series_can_crowd_other_domains_than_the_complete_plan() {
    let series = Case::new(
        3,
        4,
        "s0.r0: h0 h1 h2 | s0.r3: h0 h1 h2 h3 | s1.r1: h0 h1 | s1.r4: h0 h1 | s2.r2: h0 -h1",
    )
    .play();
    assert!(series.has_to_crowd && !series.is_as_safe);
}
