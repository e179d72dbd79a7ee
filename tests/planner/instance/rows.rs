//! Draws the mapping of an instance: an orderly start, and then some damage.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Digits, Level, PrefixMapping, Rules, Service, Topology};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};

use super::random::{self, Widths, pick};
use crate::bands::{self, Exact};
use crate::domains;
use crate::judge::{self, Caps};

/// The names of the services of one base.
pub(super) type Row = BTreeSet<String>;

pub(super) fn to_mapping(digits: Digits, rows: &[Row]) -> PrefixMapping {
    let mut mapping = PrefixMapping::new(digits);
    for (base, row) in digits.bases().zip(rows) {
        mapping.assign_services(base, row.iter().map(String::as_str)).expect("a set of names");
    }
    mapping
}

/// The state of a mapping before its damage.
#[derive(Debug, Clone, Copy)]
pub(super) enum Start {
    /// Every base is missing.
    Empty,
    /// Balanced for this topology.
    Balanced,
    /// Balanced for a topology with other services and scores.
    Older,
    /// Valid bases on random services.
    Scattered,
    /// Valid bases, most of them on a few services.
    Concentrated,
    /// All bases share a few valid rows. This leaves little room, so that moves need chains.
    Chains,
}

impl Start {
    pub(super) fn draw(rng: &mut StdRng) -> Self {
        use Start::{Balanced, Chains, Concentrated, Empty, Older, Scattered};

        pick(rng, &[Empty, Balanced, Older, Scattered, Concentrated, Chains, Chains])
    }

    pub(super) fn rows(
        self,
        rng: &mut StdRng,
        topology: &Topology,
        rules: Rules,
        digits: Digits,
    ) -> Vec<Row> {
        let bases = digits.count();
        let caps = Caps::new(topology, digits, rules);
        match self {
            Self::Empty => vec![Row::new(); bases],
            Self::Balanced => balanced_rows(rng, topology, rules, digits),
            Self::Older => {
                let older = older_topology(rng, topology);
                balanced_rows(rng, &older, rules, digits)
            }
            Self::Scattered => valid_rows(rng, bases, &caps, &[1]),
            Self::Concentrated => valid_rows(rng, bases, &caps, &[1, 5, 25]),
            Self::Chains => {
                let count: u32 = rng.random_range(1..=4);
                let patterns = valid_rows(rng, count as usize, &caps, &[1, 3]);
                (0..bases).map(|_| patterns.choose(rng).unwrap().clone()).collect()
            }
        }
    }
}

/// Removes some services, adds some others, and gives all of them a score.
fn older_topology(rng: &mut StdRng, topology: &Topology) -> Topology {
    let removal_rate = pick(rng, &[0.1, 0.3]);
    let mut services = Vec::new();
    for service in topology.services() {
        if !rng.random_bool(removal_rate) {
            services.push(service.clone().with_score(80));
        }
    }
    for number in 0..rng.random_range(0..4) {
        let location = random::location(rng, Widths::MAX, 4);
        services.push(Service::new(format!("10.99.0.{number}:6001"), location));
    }
    Topology::new(services).expect("distinct addresses and IDs")
}

/// Lists the services in the order of their locations, each as often as its share says, and deals
/// this list out to the bases in turn. If the rules can't be satisfied, the rows are random.
fn balanced_rows(rng: &mut StdRng, topology: &Topology, rules: Rules, digits: Digits) -> Vec<Row> {
    let bases = digits.count();
    let Some(shares) = bands::shares(topology, digits, rules) else {
        return valid_rows(rng, bases, &Caps::new(topology, digits, rules), &[1]);
    };
    let mut rows = vec![Row::new(); bases];
    let mut dealt = 0;
    let mut sum_of_shares = Exact::ZERO;
    for index in topology.by_location() {
        let address = topology.services()[index.index()].address();
        sum_of_shares = sum_of_shares + shares.get(address).copied().unwrap_or(Exact::ZERO);
        while Exact::whole(dealt) < sum_of_shares {
            rows[dealt % bases].insert(address.to_owned());
            dealt += 1;
        }
    }
    rows.shuffle(rng);
    rows
}

fn valid_rows(rng: &mut StdRng, count: usize, caps: &Caps<'_>, biases: &[u32]) -> Vec<Row> {
    (0..count).map(|_| valid_row(rng, caps, biases)).collect()
}

/// Tries the services in a random order, and takes each one that the rules allow.
///
/// The services get the `biases` in turn. A service with a larger bias tends to come earlier.
fn valid_row(rng: &mut StdRng, caps: &Caps<'_>, biases: &[u32]) -> Row {
    let available = domains::available(caps.topology.services());
    let mut ranked = Vec::new();
    for (service, bias) in available.into_iter().zip(biases.iter().cycle()) {
        ranked.push((rng.random_range(0..1000 * bias), service));
    }
    ranked.sort_by_key(|(rank, service)| (*rank, service.address()));

    let mut row = Vec::new();
    for (_, service) in ranked.into_iter().rev() {
        if row.len() == usize::from(caps.rules.replicas()) {
            break;
        }
        row.push(service);
        if judge::judge_services(&row, caps).is_err() {
            row.pop();
        }
    }
    row.into_iter().map(address).collect()
}

/// A change to one base.
#[derive(Debug, Clone, Copy)]
enum Damage {
    /// The base loses all replicas.
    Missing,
    /// The base loses one replica.
    Short,
    /// The base gets one more replica, on any service.
    Excess,
    /// One replica goes to a service that no topology has.
    Unknown,
    /// One replica goes to any service, which may be unavailable or too close to another replica.
    Stray,
    /// All replicas go to one domain, as far as it has services.
    Crowded,
    /// The base names one service by address and by ID.
    Twice,
}

/// Does one kind of damage to some or all rows.
pub(super) fn damage(rng: &mut StdRng, rows: &mut [Row], topology: &Topology, rules: Rules) {
    use Damage::{Crowded, Excess, Missing, Short, Stray, Twice, Unknown};

    let damage = pick(rng, &[Missing, Short, Excess, Unknown, Stray, Crowded, Twice]);
    let rate = pick(rng, &[0.1, 0.3, 1.0]);
    for row in rows {
        if rng.random_bool(rate) {
            damage.apply(rng, row, topology, rules);
        }
    }
}

impl Damage {
    fn apply(self, rng: &mut StdRng, row: &mut Row, topology: &Topology, rules: Rules) {
        let victim = row.iter().cloned().collect_vec().choose(rng).cloned();
        let any_service = topology.services().choose(rng).unwrap();
        let remove_victim = |row: &mut Row| row.retain(|name| Some(name) != victim.as_ref());
        match self {
            Self::Missing => row.clear(),
            Self::Short => remove_victim(row),
            Self::Excess => {
                row.insert(address(any_service));
            }
            Self::Unknown => {
                remove_victim(row);
                row.insert(format!("10.98.0.{}:6001", rng.random_range(0..3)));
            }
            Self::Stray => {
                remove_victim(row);
                row.insert(address(any_service));
            }
            Self::Crowded => {
                let level = pick(rng, &Level::ALL);
                let mut members = topology.services().iter().collect_vec();
                members.retain(|service| service.location().shares(any_service.location(), level));
                let chosen = members.sample(rng, rules.replicas().into());
                *row = chosen.map(|service| address(service)).collect();
            }
            Self::Twice => {
                let mut services = row.iter().filter_map(|name| domains::find(topology, name));
                if let Some(id) = services.find_map(Service::id) {
                    row.insert(id.to_owned());
                }
            }
        }
    }
}

fn address(service: &Service) -> String {
    service.address().to_owned()
}
