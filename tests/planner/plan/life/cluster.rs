//! A cluster, and what can happen to it. Each host has one service, whose address is its location.

use itertools::Itertools;
use meta0::{Level, RebalanceOptions, Topology};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::notation::{self, rebalancing, topology};

/// A number of a rack or a host wraps around.
#[derive(Debug, Clone)]
pub(super) enum Incident {
    /// A host joins this rack.
    Join(usize),
    Death(usize),
    Drain(usize),
    Weight(usize, u16),
    /// From 3 to 5, or back.
    Replicas,
}

pub(super) fn incidents() -> impl Strategy<Value = Incident> {
    prop_oneof![
        2 => (0..9_usize).prop_map(Incident::Join),
        2 => (0..40_usize).prop_map(Incident::Death),
        2 => (0..40_usize).prop_map(Incident::Drain),
        1 => (0..40_usize, 1..5_u16).prop_map(|(host, weight)| Incident::Weight(host, weight)),
        1 => Just(Incident::Replicas),
    ]
}

pub(super) fn clusters() -> impl Strategy<Value = Cluster> {
    (1..=3_usize, vec(2..=4_usize, 4..=9), prop_oneof![3 => Just(3), 1 => Just(5)], any::<bool>())
        .prop_map(|(sites, racks, replicas, has_caps)| {
            Cluster::new(sites, &racks, replicas, has_caps)
        })
}

#[derive(Debug, Clone)]
pub(super) struct Cluster {
    sites: usize,
    racks: usize,
    /// The service of each host.
    names: Vec<String>,
    weights: Vec<u16>,
    dead: Vec<String>,
    drained: Vec<String>,
    replicas: u16,
    /// Whether it has the caps that the manual recommends.
    has_caps: bool,
}

impl Cluster {
    /// `racks` has the number of hosts in each rack. The sites get the racks in turn.
    pub(super) fn new(sites: usize, racks: &[usize], replicas: u16, has_caps: bool) -> Self {
        let mut cluster = Self {
            sites,
            racks: racks.len(),
            names: Vec::new(),
            weights: Vec::new(),
            dead: Vec::new(),
            drained: Vec::new(),
            replicas,
            has_caps,
        };
        for (rack, &hosts) in racks.iter().enumerate() {
            (0..hosts).for_each(|_| cluster.suffer(&Incident::Join(rack)));
        }
        cluster
    }

    pub(super) fn suffer(&mut self, incident: &Incident) {
        let hosts = self.names.len();
        match *incident {
            Incident::Join(rack) => {
                let rack = rack % self.racks;
                self.names.push(format!("s{}.r{rack}.h{hosts}.v", rack % self.sites));
                self.weights.push(2);
            }
            Incident::Death(host) => self.dead.push(self.names[host % hosts].clone()),
            Incident::Drain(host) => self.drained.push(self.names[host % hosts].clone()),
            Incident::Weight(host, weight) => self.weights[host % hosts] = weight,
            Incident::Replicas => self.replicas = if self.replicas == 3 { 5 } else { 3 },
        }
    }

    pub(super) fn topology(&self) -> Topology {
        let hosts = self.names.iter().zip(&self.weights);
        let mut words = hosts.map(|(name, weight)| format!("{name}={name}*{weight}")).collect_vec();
        if self.has_caps && self.sites == 2 {
            words.push(format!("@s0={} @s1={}", self.replicas / 2 + 1, self.replicas / 2));
        }
        topology(&words.join(" ")).with_down_named(&self.dead).unwrap()
    }

    pub(super) fn options(&self) -> RebalanceOptions {
        let mut rules = notation::rules(self.replicas, 2).cluster_level();
        if self.has_caps && self.sites != 2 {
            let level = if self.sites == 1 { Level::Rack } else { Level::Site };
            rules = rules.at_most(level, self.replicas / 2).unwrap();
        }
        rebalancing(rules).drain(&self.drained)
    }
}
