//! The check against a slow, plain one.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::reports::BreachKind;
use meta0::{
    CheckOptions, CheckReport, Digits, Level, PrefixMapping, Rules, Service, Tolerance, Topology,
};
use proptest::prelude::*;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::index::sample;

use crate::bands::Bands;
use crate::depth;
use crate::domains;

use crate::instance::{Size, for_all, instances};
use crate::judge::{Caps, Standing};
use crate::placement::share::some_rules;

/// A service as a few small numbers.
#[derive(Debug, Clone)]
struct Spot {
    tokens: [u8; 4],
    depth: usize,
    score: i64,
    is_up: bool,
    has_id: bool,
}

fn spots() -> impl Strategy<Value = Vec<Spot>> {
    let tokens = (0..3_u8, 0..3_u8, 0..4_u8, 0..3_u8);
    let spot = (tokens, 1..=4_usize, 0..9_u8, any::<bool>()).prop_map(
        |((site, rack, host, volume), depth, score, has_id)| Spot {
            tokens: [site, rack, host, volume],
            depth: if score > 4 { depth } else { 4 },
            score: i64::from(score > 1),
            is_up: score > 0,
            has_id,
        },
    );
    (prop::collection::vec(spot, 1..=60), calamities()).prop_map(|(mut spots, strike)| {
        spots.iter_mut().for_each(strike);
        spots
    })
}

/// What becomes of every service in a bad night; nothing, in most.
fn calamities() -> impl Strategy<Value = fn(&mut Spot)> {
    prop::sample::select(vec![
        (|_| {}) as fn(&mut Spot),
        |_| {},
        |_| {},
        |spot| spot.score = 0,
        |spot| spot.is_up = false,
        |spot| spot.is_up &= spot.tokens[0] > 0,
    ])
}

fn topology_of(spots: &[Spot]) -> Topology {
    let service = |(place, spot): (usize, &Spot)| {
        let location = spot.tokens[4 - spot.depth..].iter().join(".");
        let service = Service::new(format!("s{place}"), location.parse().unwrap());
        let service = service.with_score(spot.score).with_up(spot.is_up);
        if spot.has_id { service.with_id(format!("i{place}")) } else { service }
    };
    Topology::new(spots.iter().enumerate().map(service)).unwrap()
}

/// Every base on `replicas` services at even steps, then some of them on
/// anything: services, ids, and names that nobody has.
fn mapping_of(
    spots: &[Spot],
    rules: Rules,
    digits: u8,
    damage: &[(usize, Vec<u16>)],
) -> PrefixMapping {
    let digits = Digits::try_from(digits).unwrap();
    let count = spots.len();
    let mut mapping = PrefixMapping::new(digits);
    for base in digits.bases() {
        let step = (count / usize::from(rules.replicas())).max(1);
        let names: BTreeSet<_> = (0..usize::from(rules.replicas()))
            .map(|replica| format!("s{}", (base.index() + replica * step) % count))
            .collect();
        mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
    }
    for (base, codes) in damage {
        let name = |&code: &u16| {
            let place = usize::from(code) % (count + 3);
            let is_id = code > 0x8000 && spots.get(place).is_some_and(|spot| spot.has_id);
            format!("{}{place}", if is_id { "i" } else { "s" })
        };
        let names: BTreeSet<_> = codes.iter().map(name).collect();
        let base = digits.base(base % digits.count()).unwrap();
        mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
    }
    mapping
}

/// The check as its definitions read, with names for everything.
struct Naive<'a> {
    topology: &'a Topology,
    /// The breaches by the words of a report, and the first base of each.
    counts: BTreeMap<&'static str, u64>,
    first: BTreeMap<&'static str, usize>,
    loads: BTreeMap<String, u64>,
    tolerated: [Option<u32>; 4],
}

impl<'a> Naive<'a> {
    fn new(mapping: &PrefixMapping, topology: &'a Topology, rules: Rules) -> Self {
        let mut naive = Self {
            topology,
            counts: BTreeMap::new(),
            first: BTreeMap::new(),
            loads: BTreeMap::new(),
            tolerated: [Some(u32::MAX); 4],
        };
        let caps = Caps::new(topology, mapping.digits(), rules);
        for base in mapping.digits().bases() {
            naive.look_at(base.index(), mapping.services_of(base), &caps);
        }
        naive
    }

    fn service(&self, name: &str) -> Option<&'a Service> {
        let mut services = self.topology.services().iter();
        services.find(|service| service.address() == name || service.id() == Some(name))
    }

    fn look_at<'m>(&mut self, base: usize, names: impl Iterator<Item = &'m str>, caps: &Caps<'_>) {
        let names: Vec<&str> =
            names.map(|name| self.service(name).map_or(name, Service::address)).collect();
        let standing = Standing::of(names.iter().copied(), caps);
        let is_lost = standing.replicas > 0 && !standing.has_quorum();
        let lost = [("dead", is_lost && standing.up == 0), ("without_quorum", is_lost)];
        let lost = lost.into_iter().filter(|(_, is)| *is).map(|(kind, _)| (kind, 1));
        for (kind, count) in standing.breaches.into_iter().chain(lost) {
            *self.counts.entry(kind).or_default() += count as u64;
            self.first.entry(kind).or_insert(base);
        }
        let distinct: BTreeSet<&str> = names.into_iter().collect();
        for name in &distinct {
            *self.loads.entry((*name).to_owned()).or_default() += 1;
        }
        let known = distinct.iter().filter_map(|name| self.service(name));
        let alive: Vec<_> = known.filter(|service| service.is_up()).collect();
        for level in Level::ALL {
            let sizes: Vec<_> = domains::group(&alive, level).iter().map(Vec::len).collect();
            let withstands = withstands(&sizes, distinct.len() / 2 + 1);
            let least = &mut self.tolerated[level.index()];
            *least = least.zip(withstands).map(|(a, b)| a.min(b));
        }
    }
}

/// The largest `k` such that no `k` domains, of all the ways to choose them,
/// leave less than a quorum.
fn withstands(sizes: &[usize], quorum: usize) -> Option<u32> {
    let all: usize = sizes.iter().sum();
    let survives = |k: &usize| {
        sizes.iter().combinations(*k).all(|lost| all - lost.into_iter().sum::<usize>() >= quorum)
    };
    let least = (0..=sizes.len()).take_while(survives).last()?;
    Some(u32::try_from(least).unwrap())
}

/// Panics unless the check of a mapping finds what the plain one does, with this number of examples.
#[track_caller]
fn assert_agrees(topology: &Topology, mapping: PrefixMapping, rules: Rules, examples: usize) {
    let tolerance = Tolerance::default();

    let bands = Bands::new(topology, mapping.digits(), rules, tolerance);
    let naive = Naive::new(&mapping, topology, rules);
    let options = CheckOptions::new(rules).examples(examples);
    for mapping in [mapping.resolve(topology), mapping] {
        assert_same(&mapping.check(topology, &options), &naive, bands.as_ref(), examples);
    }
}

#[track_caller]
fn assert_same(
    report: &CheckReport,
    naive: &Naive<'_>,
    bands: Option<&Bands>,
    most_examples: usize,
) {
    for kind in BreachKind::ALL {
        let word = kind.to_string();
        let count = naive.counts.get(&*word).copied().unwrap_or(0);
        assert_eq!(report.count(kind), count, "{kind}");
        let first = report.examples(kind).first().map(|breach| breach.base().index());
        let wanted = naive.first.get(&*word).copied().filter(|_| most_examples > 0);
        assert_eq!(first, wanted, "{kind}");
        assert!(report.examples(kind).is_sorted_by_key(meta0::reports::Breach::base));
        assert_eq!(
            report.examples(kind).len() as u64,
            report.count(kind).min(most_examples as u64)
        );
    }
    for level in Level::ALL {
        assert_eq!(report.tolerated(level), naive.tolerated[level.index()], "{level}");
    }
    let mut loads = naive.loads.clone();
    for service in naive.topology.services() {
        loads.entry(service.address().to_owned()).or_default();
    }
    let found = report.loads().iter().map(|service| (service.name().to_owned(), service.load()));
    assert!(found.eq(loads.clone()));
    assert_eq!(report.unsatisfiable().is_some(), bands.is_none());
    match bands {
        Some(bands) => assert_same_bands(report, naive, bands, &loads),
        None => assert_no_band(report),
    }
}

#[track_caller]
fn assert_no_band(report: &CheckReport) {
    assert!(report.loads().iter().all(|load| load.band().is_none()));
    let domains = Level::ALL.into_iter().flat_map(|level| report.domain_loads(level));
    assert!(domains.into_iter().all(|load| load.band().is_none()));
    assert_eq!((report.outside_band(), report.domains_outside_band()), (None, None));
    assert!(!report.is_clean());
}

fn assert_same_bands(
    report: &CheckReport,
    naive: &Naive<'_>,
    bands: &Bands,
    loads: &BTreeMap<String, u64>,
) {
    let mut outside = 0;
    for (service, band) in naive.topology.services().iter().zip(&bands.services) {
        outside += if service.is_up() && service.score() > 0 {
            band.distance(loads[service.address()])
        } else {
            0
        };
    }
    assert_eq!(report.outside_band(), Some(outside));
    let mut outside = 0;
    for level in Level::ALL {
        let domains = naive.topology.domains(level).iter().zip(bands.domains(level));
        for ((domain, band), found) in domains.zip(report.domain_loads(level)) {
            let services =
                naive.topology.members(domain).iter().filter_map(|&at| naive.topology.service(at));
            let available = services.filter(|service| service.is_up() && service.score() > 0);
            let load = available.map(|service| loads[service.address()]).sum();
            assert_eq!((found.load(), found.band()), (load, Some(*band)));
            outside += band.distance(load);
        }
    }
    assert_eq!(report.domains_outside_band(), Some(outside));
}

/// These instances have the rule `spread`, caps of named domains and maximum loads.
#[test]
fn agrees_on_the_instances_of_the_planners() {
    for_all(1_000, instances(Size::SMALL), |instance, seed| {
        let examples = usize::try_from(seed % 3).unwrap();
        assert_agrees(&instance.topology, instance.mapping, instance.rules, examples);
    });
}

/// Names for a base, and how many more than the rules want it has.
fn row() -> impl Strategy<Value = (Vec<u16>, i32)> {
    let surplus = prop::sample::select(vec![0, 0, 0, 0, 0, 0, 1, 2, -1, -2]);
    (prop::collection::vec(any::<u16>(), 20), surplus)
}

proptest! {
    #![proptest_config(depth::config(2000))]

    #[test]
    fn agrees_with_the_plain_check(
        spots in spots(),
        rules in some_rules(10),
        digits in 0..=2_u8,
        damage in prop::collection::vec((0..256_usize, prop::collection::vec(any::<u16>(), 0..=12)), 0..20),
    ) {
        let mapping = mapping_of(&spots, rules, digits, &damage);
        assert_agrees(&topology_of(&spots), mapping, rules, 5);
    }

    /// Most of these bases are valid, and they differ in the losses that they survive.
    #[test]
    fn agrees_for_many_replicas(
        (replicas, cap) in (9..14_u16, 2..9_u16),
        sizes in [2..7_usize, 1..5_usize, 1..4_usize],
        seed: u64,
    ) {
        let [sites, racks, hosts] = [sizes[0], sizes[0] * sizes[1], sizes.iter().product()];
        let service = |n: usize| {
            let location = format!("s{}.r{}.h{}.v{n}", n % sites, n % racks, n % hosts);
            Service::new(format!("a:{n}"), location.parse().unwrap()).with_up(n > 0 || cap > 3)
        };
        let (digits, mut rng) = (Digits::new(1).unwrap(), StdRng::seed_from_u64(seed));
        let mut row = || sample(&mut rng, 30, replicas.into()).into_iter().map(|n| format!("a:{n}"));
        let mapping = PrefixMapping::from_rows(digits, digits.bases().map(|base| (base, row())));
        let rules = Rules::new(replicas).unwrap().at_most(Level::Rack, cap).unwrap();
        assert_agrees(&Topology::new((0..30).map(service)).unwrap(), mapping.unwrap(), rules, 1);
    }

    /// So the check passes some bases, counts some by their shape, and examines some.
    #[test]
    fn agrees_where_few_different_rows_occur(
        spots in spots(),
        rules in some_rules(10),
        rows in prop::collection::vec(row(), 6),
        order in prop::collection::vec(0..6_usize, 16),
        examples in 0..3_usize,
    ) {
        let names = rows.into_iter().map(|(codes, surplus)| {
            let wanted = i32::from(rules.replicas()) + surplus;
            let codes = codes.into_iter().unique_by(|code| usize::from(*code) % (spots.len() + 3));
            codes.take(usize::try_from(wanted).unwrap_or(0)).collect()
        });
        let names: Vec<Vec<u16>> = names.collect();
        let rows: Vec<_> = order.into_iter().map(|row| names[row].clone()).enumerate().collect();
        assert_agrees(&topology_of(&spots), mapping_of(&spots, rules, 1, &rows), rules, examples);
    }
}
