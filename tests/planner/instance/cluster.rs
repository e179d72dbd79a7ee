//! Clusters as people have them: similar racks of hosts with several disks, under the default rules
//! or those that the manual recommends.

use std::fmt::Write;

use meta0::{BootstrapOptions, Digits, Level, PrefixMapping, Rules, Topology};
use rand::RngExt;
use rand::rngs::StdRng;

use super::random::pick;
use crate::notation::{self, rules};

/// The hosts are `h0`, `h1` and so on, and the services of the first are `h0d0`, `h0d1` and so on.
#[derive(Debug, Clone)]
pub(crate) struct Cluster {
    sites: usize,
    /// The location of each rack.
    racks: Vec<String>,
    hosts: Vec<Host>,
    disks: usize,
    /// The weights that new hosts can have.
    weights: &'static [u16],
    pub(crate) policy: Policy,
}

#[derive(Debug, Clone)]
struct Host {
    rack: usize,
    weight: u16,
}

/// The rules that an operator has chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Policy {
    Default,
    /// No cap at all, and equal loads on all volumes.
    Volumes,
    /// A stated cap for the coarsest level that has several domains.
    Capped,
    /// Different hosts, and no further cap.
    Hosts,
    Spread,
    /// Every base survives the loss of a site, or of a rack if the sites are too few.
    Degradation,
    /// Five replicas, which survive the loss of two hosts.
    FiveReplicas,
}

impl Cluster {
    /// Equal racks. `racks_by_site` has their number in each site.
    pub(crate) fn regular(racks_by_site: &[usize], hosts_per_rack: usize, disks: usize) -> Self {
        let mut racks = Vec::new();
        for (site, &count) in racks_by_site.iter().enumerate() {
            racks.extend((0..count).map(|rack| format!("s{site}.r{rack}")));
        }
        let sites = racks_by_site.len();
        let policy = Policy::Default;
        let mut cluster = Self { sites, racks, hosts: Vec::new(), disks, weights: &[1], policy };
        for _ in 0..hosts_per_rack {
            cluster.grow_evenly();
        }
        cluster
    }

    /// A cluster that satisfies its rules even without one of its hosts. A third have weights. Its
    /// rules state every cap.
    pub(crate) fn draw(rng: &mut StdRng, max_hosts_per_rack: usize, max_disks: usize) -> Self {
        use Policy::{Capped, Degradation, FiveReplicas, Hosts, Spread, Volumes};

        let shapes: [&[usize]; 7] = [&[3], &[4], &[5], &[2, 1], &[2, 2], &[1, 1, 1], &[1, 1, 1, 1]];
        let shape = pick(rng, &shapes);
        let hosts_per_rack = rng.random_range(2..=max_hosts_per_rack);
        let mut cluster = Self::regular(shape, hosts_per_rack, rng.random_range(1..=max_disks));
        let others = [Volumes, Hosts, Spread, Degradation, Degradation, FiveReplicas];
        cluster.policy = if rng.random_bool(0.4) { Capped } else { pick(rng, &others) };
        if rng.random_ratio(1, 3) {
            cluster.weights = &[1, 2, 4];
        }
        for host in &mut cluster.hosts {
            host.weight = pick(rng, cluster.weights);
        }
        if rng.random_bool(0.3) {
            cluster.add_any_host(rng);
        }
        cluster
    }

    /// Gives two of three clusters the default rules.
    pub(crate) fn mostly_default(mut self, rng: &mut StdRng) -> Self {
        if rng.random_ratio(2, 3) {
            self.policy = Policy::Default;
        }
        self
    }

    pub(crate) fn add_host(&mut self, rack: usize) {
        self.hosts.push(Host { rack, weight: 1 });
    }

    pub(crate) fn add_any_host(&mut self, rng: &mut StdRng) {
        let rack = rng.random_range(0..self.racks.len());
        self.hosts.push(Host { rack, weight: pick(rng, self.weights) });
    }

    /// Adds a host to each rack.
    pub(crate) fn grow_evenly(&mut self) {
        (0..self.racks.len()).for_each(|rack| self.add_host(rack));
    }

    /// The services of a host.
    pub(crate) fn host(&self, number: usize) -> Vec<String> {
        (0..self.disks).map(|disk| format!("h{number}d{disk}")).collect()
    }

    pub(crate) fn any_host(&self, rng: &mut StdRng) -> Vec<String> {
        self.host(rng.random_range(0..self.hosts.len()))
    }

    pub(crate) fn topology(&self) -> Topology {
        let mut text = String::new();
        for (number, Host { rack, weight }) in self.hosts.iter().enumerate() {
            let rack = &self.racks[*rack];
            for (disk, name) in self.host(number).iter().enumerate() {
                write!(text, "{name}={rack}.h{number}.d{disk}*{weight} ").unwrap();
            }
        }
        if self.policy == Policy::Capped && self.sites == 2 {
            text += "@s0=2 @s1=1";
        }
        notation::topology(&text)
    }

    pub(crate) fn rules(&self) -> Rules {
        let on_hosts = rules(3, 2).cluster_level();
        match self.policy {
            Policy::Default => Rules::default(),
            Policy::Volumes => rules(3, 1),
            Policy::Capped if self.sites > 2 => on_hosts.at_most(Level::Site, 1).unwrap(),
            Policy::Capped if self.sites == 1 && self.racks.len() > 2 => {
                rules(3, 3).cluster_level()
            }
            Policy::Capped if self.sites == 1 && self.racks.len() == 2 => {
                rules(3, 2).level(Level::Rack).at_most(Level::Rack, 2).unwrap()
            }
            Policy::Capped | Policy::Hosts => on_hosts,
            Policy::Spread => on_hosts.spread(true),
            Policy::Degradation => {
                let level = if self.sites > 2 { Level::Site } else { Level::Rack };
                rules(3, 1).level(level).degradation(1).unwrap()
            }
            Policy::FiveReplicas => rules(5, 1).level(Level::Host).degradation(2).unwrap(),
        }
    }

    #[track_caller]
    pub(crate) fn bootstrap(&self, digits: Digits, seed: u64) -> PrefixMapping {
        let options = BootstrapOptions::new(self.rules()).seed(seed);
        PrefixMapping::bootstrap(&self.topology(), digits, &options).unwrap()
    }
}
