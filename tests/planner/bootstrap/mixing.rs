//! A bootstrap mixes the services as well as chance does.
//!
//! Two services are *partners* if they share a base. The tests count the partners in a bootstrap,
//! and compare them with those in bases that are drawn at random, with the same shares.

use std::collections::BTreeMap;

use itertools::{Itertools, iproduct};
use meta0::parts::ServiceIndex;
use meta0::reports::{Ratio, Shares};
use meta0::{Digits, Level, Rules, Topology};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::bootstrap;
use super::shape::Shape;
use crate::{depth, notation};

#[test]
fn services_have_as_many_partners_as_by_chance() {
    let shapes = &Shape::ALL;
    if !depth::is_deep() {
        Clusters { services: 96, shapes, min_dists: &[1, 2], replicas: &[3], digits: &[2] }
            .assert_mixed();
        return;
    }
    for services in [96, 200, 1000] {
        Clusters { services, shapes, min_dists: &[1, 2, 3], replicas: &[2, 3, 5], digits: &[2, 3] }
            .assert_mixed();
    }
}

#[test]
fn services_have_as_many_partners_with_65536_bases() {
    let shapes = depth::pick(&[Shape::UnevenSites][..], &[Shape::Hosts, Shape::UnevenSites]);
    Clusters { services: 1000, shapes, min_dists: &[1], replicas: &[3], digits: &[4] }
        .assert_mixed();
}

/// All combinations of these settings.
struct Clusters<'a> {
    services: usize,
    shapes: &'a [Shape],
    min_dists: &'a [u8],
    replicas: &'a [u16],
    digits: &'a [u8],
}

impl Clusters<'_> {
    /// Panics unless each bootstrap has at least 90 % of the partners that chance gives.
    #[track_caller]
    fn assert_mixed(&self) {
        let mut judged = 0;
        let cases = iproduct!(self.shapes, self.min_dists, self.replicas, self.digits);
        for (shape, &min_dist, &replicas, &digits) in cases {
            let topology = shape.topology(self.services);
            let rules = notation::rules(replicas, min_dist);
            let digits = notation::digits(digits);
            let Ok(shares) = Shares::new(&topology, digits, rules) else { continue };

            let found = count_partners(self.services, &bootstrap_rows(&topology, digits, rules));
            let by_chance = count_partners(self.services, &random_rows(&topology, &shares, digits));
            assert!(
                10 * found >= 9 * by_chance,
                "{found} of {by_chance}: {} services, {shape:?}, {digits:?}, {rules}",
                self.services
            );
            judged += 1;
        }
        assert!(judged >= self.shapes.len(), "only {judged} cases have satisfiable rules");
    }
}

/// The services of one base, by their index in the topology.
type Row = Vec<usize>;

/// The number of partners of each service, summed over the services.
fn count_partners(services: usize, rows: &[Row]) -> usize {
    let mut are_partners = vec![vec![false; services]; services];
    for row in rows {
        for [&a, &b] in row.iter().array_combinations() {
            are_partners[a][b] = true;
            are_partners[b][a] = true;
        }
    }
    are_partners.iter().flatten().filter(|are_partners| **are_partners).count()
}

fn bootstrap_rows(topology: &Topology, digits: Digits, rules: Rules) -> Vec<Row> {
    let mapping = bootstrap(topology, digits, rules, 0);
    let row = |base| {
        let services = mapping.services_of(base).filter_map(|name| topology.find(name));
        services.map(ServiceIndex::index).collect()
    };
    digits.bases().map(row).collect()
}

/// The number of random bases that share one order of the services.
const BASES_PER_ORDER: u8 = 8;

/// Draws bases by systematic sampling.
///
/// The services lie along a line in a random order, each as long as its share of one base. A base
/// takes the services under points that are 1 apart, from a random start.
///
/// Shuffling takes nearly all of the time. So each order serves 8 bases, whose starts are an eighth
/// apart. This doesn't change the chance that a base has a given pair of services.
fn random_rows(topology: &Topology, shares: &Shares, digits: Digits) -> Vec<Row> {
    let lengths = shares.services().iter().map(|share| per_base(*share, digits)).collect_vec();
    let services = (0..lengths.len()).collect_vec();
    let mut tree = Tree::new(topology, &services, &Level::ALL);
    let mut rng = StdRng::seed_from_u64(1);
    let step = 1.0 / f64::from(BASES_PER_ORDER);

    let mut rows = Vec::new();
    while rows.len() < digits.count() {
        tree.shuffle(&mut rng);
        let mut point = rng.random::<f64>() * step;
        let mut end_of_service = 0.0;
        let mut under_points = Vec::new();
        tree.for_each_service(&mut |service| {
            end_of_service += lengths[service];
            while point < end_of_service {
                under_points.push(service);
                point += step;
            }
        });
        for start in 0..BASES_PER_ORDER.into() {
            let row = under_points.iter().skip(start).step_by(BASES_PER_ORDER.into());
            rows.push(row.copied().collect());
        }
    }
    rows
}

#[expect(clippy::cast_precision_loss, reason = "these numbers are small")]
fn per_base(share: Ratio, digits: Digits) -> f64 {
    let (numerator, denominator) = share.parts();
    numerator as f64 / denominator as f64 / digits.count() as f64
}

/// An order of the services in which the members of each domain are neighbours.
enum Tree {
    Domain(Vec<Self>),
    Service(usize),
}

impl Tree {
    /// The tree of one domain. Its `members` differ only at the given levels.
    fn new(topology: &Topology, members: &[usize], levels: &[Level]) -> Self {
        let Some((&level, finer)) = levels.split_first() else {
            return Self::Domain(members.iter().copied().map(Self::Service).collect());
        };
        let mut parts: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for &member in members {
            let token = topology.services()[member].location().token(level);
            parts.entry(token).or_default().push(member);
        }
        Self::Domain(parts.values().map(|part| Self::new(topology, part, finer)).collect())
    }

    /// Puts the parts of each domain in a random order.
    fn shuffle(&mut self, rng: &mut StdRng) {
        if let Self::Domain(parts) = self {
            parts.shuffle(rng);
            for part in parts {
                part.shuffle(rng);
            }
        }
    }

    fn for_each_service(&self, visit: &mut impl FnMut(usize)) {
        match self {
            Self::Domain(parts) => parts.iter().for_each(|part| part.for_each_service(visit)),
            Self::Service(service) => visit(*service),
        }
    }
}
