//! Clusters and mappings for the check. Their bases can have more replicas, and more faults, than
//! those of `instance/`.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Level, PrefixMapping, Rules, Service, Topology};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::index::sample;

use crate::notation;

/// Up to 60 services. The one at index 7 has the address `s7`, and may have the ID `i7`.
#[derive(Debug, Clone)]
pub(super) struct Cluster {
    members: Vec<Member>,
}

#[derive(Debug, Clone)]
struct Member {
    /// From the site to the volume.
    tokens: [u8; 4],
    /// The number of tokens that its location has.
    depth: usize,
    score: i64,
    is_up: bool,
    has_id: bool,
}

/// A failure of many services at once.
#[derive(Debug, Clone, Copy)]
enum Outage {
    None,
    AllScoresZero,
    AllDown,
    FirstSiteDown,
}

pub(super) fn clusters() -> impl Strategy<Value = Cluster> {
    use Outage::{AllDown, AllScoresZero, FirstSiteDown, None};

    let outages = select(vec![None, None, None, AllScoresZero, AllDown, FirstSiteDown]);
    (vec(members(), 1..=60), outages).prop_map(|(mut members, outage)| {
        for member in &mut members {
            match outage {
                None => {}
                AllScoresZero => member.score = 0,
                AllDown => member.is_up = false,
                FirstSiteDown => member.is_up &= member.tokens[0] > 0,
            }
        }
        Cluster { members }
    })
}

/// Of nine services, one is down, one more has score 0, and four may have a short location.
fn members() -> impl Strategy<Value = Member> {
    let tokens = [0..3_u8, 0..3, 0..4, 0..3];
    (tokens, 1..=4_usize, 0..9_u8, any::<bool>()).prop_map(|(tokens, depth, roll, has_id)| Member {
        tokens,
        depth: if roll > 4 { depth } else { 4 },
        score: i64::from(roll > 1),
        is_up: roll > 0,
        has_id,
    })
}

/// A row that several bases share.
#[derive(Debug, Clone)]
pub(super) struct Pattern {
    /// The candidates for its names: see [`Cluster::name`].
    codes: Vec<u16>,
    /// The number of its replicas, minus the number that the rules want.
    surplus: isize,
}

pub(super) fn patterns() -> impl Strategy<Value = Pattern> {
    let surplus = select(vec![0, 0, 0, 0, 0, 0, 1, 2, -1, -2]);
    (vec(any::<u16>(), 20), surplus).prop_map(|(codes, surplus)| Pattern { codes, surplus })
}

impl Cluster {
    pub(super) fn topology(&self) -> Topology {
        let mut services = Vec::new();
        for (index, member) in self.members.iter().enumerate() {
            let location = member.tokens[4 - member.depth..].iter().join(".");
            let mut service = Service::new(format!("s{index}"), location.parse().unwrap())
                .with_score(member.score)
                .with_up(member.is_up);
            if member.has_id {
                service = service.with_id(format!("i{index}"));
            }
            services.push(service);
        }
        Topology::new(services).unwrap()
    }

    /// Puts each base on services at even steps, and ignores their locations.
    pub(super) fn regular_mapping(&self, rules: Rules, digits: u8) -> PrefixMapping {
        let services = self.members.len();
        let replicas = usize::from(rules.replicas());
        let step = (services / replicas).max(1);
        let mut mapping = PrefixMapping::new(notation::digits(digits));
        for base in mapping.digits().bases() {
            let indices = (0..replicas).map(|replica| (base.index() + replica * step) % services);
            let names: BTreeSet<_> = indices.map(|index| format!("s{index}")).collect();
            mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
        }
        mapping
    }

    /// Gives a base the names of these codes. An index past the last base wraps around.
    pub(super) fn assign(&self, mapping: &mut PrefixMapping, index: usize, codes: &[u16]) {
        let base = mapping.digits().base(index % mapping.num_bases()).unwrap();
        let names: BTreeSet<_> = codes.iter().map(|&code| self.name(code)).collect();
        mapping.assign_services(base, names.iter().map(String::as_str)).unwrap();
    }

    /// The codes of as many different services as the pattern wants.
    pub(super) fn codes_of(&self, pattern: &Pattern, rules: Rules) -> Vec<u16> {
        let replicas = usize::from(rules.replicas()).saturating_add_signed(pattern.surplus);
        pattern.codes.iter().copied().unique_by(|&code| self.index(code)).take(replicas).collect()
    }

    /// The address or the ID for which a random number stands.
    fn name(&self, code: u16) -> String {
        let index = self.index(code);
        let has_id = self.members.get(index).is_some_and(|member| member.has_id);
        if has_id && code > 0x8000 { format!("i{index}") } else { format!("s{index}") }
    }

    /// Three of the indices belong to no service, and give unknown names.
    fn index(&self, code: u16) -> usize {
        usize::from(code) % (self.members.len() + 3)
    }
}

/// 16 bases with 9 to 13 replicas each, at random among 30 services.
#[derive(Debug, Clone)]
pub(super) struct ManyReplicas {
    replicas: u16,
    rack_cap: u16,
    sites: usize,
    racks_per_site: usize,
    hosts_per_rack: usize,
    seed: u64,
}

prop_compose! {
    pub(super) fn many_replicas()(
        replicas in 9..14_u16,
        rack_cap in 2..9_u16,
        sites in 2..7_usize,
        racks_per_site in 1..5_usize,
        hosts_per_rack in 1..4_usize,
        seed in any::<u64>(),
    ) -> ManyReplicas {
        ManyReplicas { replicas, rack_cap, sites, racks_per_site, hosts_per_rack, seed }
    }
}

impl ManyReplicas {
    const SERVICES: usize = 30;

    /// In some cases, the first service is down.
    pub(super) fn topology(&self) -> Topology {
        let sites = self.sites;
        let racks = sites * self.racks_per_site;
        let hosts = racks * self.hosts_per_rack;
        let service = |index: usize| {
            let location =
                format!("s{}.r{}.h{}.v{index}", index % sites, index % racks, index % hosts);
            let is_up = index > 0 || self.rack_cap > 3;
            Service::new(format!("a:{index}"), location.parse().unwrap()).with_up(is_up)
        };
        Topology::new((0..Self::SERVICES).map(service)).unwrap()
    }

    pub(super) fn mapping(&self) -> PrefixMapping {
        let digits = notation::digits(1);
        let mut rng = StdRng::seed_from_u64(self.seed);
        let mut row = || {
            let indices = sample(&mut rng, Self::SERVICES, self.replicas.into());
            indices.into_iter().map(|index| format!("a:{index}"))
        };
        PrefixMapping::from_rows(digits, digits.bases().map(|base| (base, row()))).unwrap()
    }

    pub(super) fn rules(&self) -> Rules {
        notation::rules(self.replicas, 1).at_most(Level::Rack, self.rack_cap).unwrap()
    }
}
