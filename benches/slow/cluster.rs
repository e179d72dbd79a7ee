//! Random clusters with unequal sites, racks, hosts and weights.

use std::ops::RangeInclusive;

use itertools::Itertools;
use meta0::Level;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

/// The numbers of services. Small clusters are the slowest, so they are drawn most often.
const SIZES: [RangeInclusive<usize>; 8] =
    [3..=8, 6..=12, 9..=20, 12..=40, 30..=100, 100..=300, 300..=1_000, 1_000..=10_000];

/// A host with one service on each volume.
#[derive(Debug, Clone)]
pub(crate) struct Host {
    site: usize,
    rack: usize,
    number: usize,
    pub(crate) volumes: usize,
    weight: u16,
    pub(crate) is_up: bool,
}

impl Host {
    /// The name of the host, or of the rack or site around it.
    pub(crate) fn name(&self, level: Level) -> String {
        let Self { site, rack, number, .. } = self;
        match level {
            Level::Site => format!("s{site}"),
            Level::Rack => format!("s{site}.r{rack}"),
            Level::Host | Level::Volume => format!("s{site}.r{rack}.h{number}"),
        }
    }

    /// The location of each service.
    pub(crate) fn locations(&self) -> impl Iterator<Item = String> {
        (0..self.volumes).map(|volume| format!("{}.d{volume}", self.name(Level::Host)))
    }

    fn services(&self) -> impl Iterator<Item = Value> {
        self.locations().enumerate().map(|(volume, location)| {
            let address =
                format!("10.0.{}.{}:{}", self.number / 250, self.number % 250, 6000 + volume);
            let tags = json!({"tag.loc": location, "tag.up": self.is_up, "tag.size": self.weight});
            json!({"addr": address, "score": 50, "tags": tags})
        })
    }
}

/// The hosts of a cluster, ascending by their numbers.
#[derive(Debug, Clone)]
pub(crate) struct Cluster {
    pub(crate) hosts: Vec<Host>,
}

impl Cluster {
    pub(crate) fn draw(random: &mut StdRng) -> Self {
        let services = SIZES.choose(random).unwrap().clone();
        let mut left = random.random_range(services);
        let max_racks = left.isqrt().clamp(2, 20);
        let max_volumes = random.random_range(1..=(left / 6).clamp(1, 8));
        let max_weight = *[1, 1, 3, 10].choose(random).unwrap();
        // Each rack is listed once for each part of the hosts that it gets.
        let mut racks = Vec::new();
        for site in 0..random.random_range(1..=4) {
            for rack in 0..random.random_range(1..=max_racks) {
                racks.extend(vec![(site, rack); random.random_range(1..=3)]);
            }
        }
        let mut hosts = Vec::new();
        while left > 0 {
            let &(site, rack) = racks.choose(random).unwrap();
            let volumes = random.random_range(1..=max_volumes).min(left);
            let weight = random.random_range(1..=max_weight);
            hosts.push(Host { site, rack, number: hosts.len(), volumes, weight, is_up: true });
            left -= volumes;
        }
        Self { hosts }
    }

    pub(crate) fn services(&self) -> usize {
        self.hosts.iter().map(|host| host.volumes).sum()
    }

    /// The name of a random domain.
    pub(crate) fn any(&self, level: Level, random: &mut StdRng) -> String {
        self.hosts.choose(random).unwrap().name(level)
    }

    /// Adds a host like a random one, in the same rack, and returns it.
    pub(crate) fn add_host(&mut self, random: &mut StdRng) -> Host {
        let model = self.hosts.choose(random).unwrap();
        let host = Host { number: self.hosts.len(), is_up: true, ..model.clone() };
        self.hosts.push(host.clone());
        host
    }

    /// The list of services, as the conscience writes it.
    pub(crate) fn to_json(&self) -> String {
        format!("[{}]", self.hosts.iter().flat_map(Host::services).join(",\n"))
    }
}
