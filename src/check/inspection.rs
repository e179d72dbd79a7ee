//! The pass over the table, which finds breaches, loads, and how many domains can fail.

use super::CheckOptions;
use super::breach::{Breach, BreachKind, Breaches, BrokenRule, OverCap};
use super::plain::{PassLimits, Tally, WideBases};
use super::shape::{Path, SHAPE_WIDTH, ServiceCode, Shape, Shapes, by_domain};
use super::spread::CappedServices;
use super::tolerated::Tolerated;
use crate::cluster::{Base, CapRule, Level, Rules, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{DomainCaps, RuleCaps, Shares};
use crate::util::MappingIndex;

/// The service that a name in the mapping stands for. Known services come first, ascending by
/// address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Peer {
    Known(ServiceIndex),
    /// No service of the topology has this name.
    Unknown(MappingIndex),
}

/// The names of services in breaches: the address of a known one, and the name in the mapping of an
/// unknown one.
#[derive(Debug, Clone, Copy)]
struct PeerNames<'a> {
    mapping: &'a PrefixMapping,
    topology: &'a Topology,
}

impl<'a> PeerNames<'a> {
    fn of(self, peer: Peer) -> &'a str {
        match peer {
            Peer::Known(service) => self.topology.services()[service.index()].address(),
            Peer::Unknown(name) => &self.mapping.boxed_names()[name.index()],
        }
    }

    fn list(self, peers: impl IntoIterator<Item = Peer>) -> Vec<String> {
        peers.into_iter().map(|peer| self.of(peer).to_owned()).collect()
    }

    /// The name of the domain of a level that has these replicas, and their services.
    fn describe(self, replicas: &[Located], level: Level) -> (String, Vec<String>) {
        let domain = self.topology.domain_at(level, replicas[0].service);
        let domain = self.topology.domains(level)[domain].name().to_owned();
        (domain, self.list(replicas.iter().map(|located| Peer::Known(located.service))))
    }
}

/// A replica on a known service, with its location. Ordered by location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Located {
    path: Path,
    service: ServiceIndex,
}

/// The results of the pass.
pub(super) struct Findings {
    pub(super) breaches: Breaches,
    pub(super) tolerated: Tolerated,
    /// The number of bases of each service, in the order of the topology.
    pub(super) loads: Vec<u64>,
    /// The names that no service has, ascending, with the number of their bases. Names without
    /// bases are left out.
    pub(super) unknown: Vec<(String, u64)>,
}

/// The state of the pass.
pub(super) struct Inspection<'a> {
    names: PeerNames<'a>,
    topology: &'a Topology,
    rules: Rules,
    /// The caps to judge.
    caps: Vec<RuleCaps>,
    /// The peer of each name.
    peers: Vec<Peer>,
    /// The code of each name.
    codes: Vec<ServiceCode>,
    tally: Tally,
    shapes: Shapes,
    /// `None` if valid bases have a shape.
    wide: Option<WideBases>,
    breaches: Breaches,
    tolerated: Tolerated,
    looked_at: usize,
    /// The replicas of the current base, each service once.
    replicas: Vec<(Peer, MappingIndex)>,
    /// The replicas of the current base on known services, in the order of location.
    known: Vec<Located>,
    sizes: Vec<usize>,
}

impl<'a> Inspection<'a> {
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &CheckOptions,
    ) -> Self {
        let places = topology.locate(mapping.boxed_names());
        let found: Vec<_> = places.into_iter().map(|place| topology.index_at(place)).collect();
        let peer = |(name, found): (MappingIndex, &Option<ServiceIndex>)| {
            found.map_or(Peer::Unknown(name), Peer::Known)
        };
        let mut inspection = Self {
            names: PeerNames { mapping, topology },
            topology,
            rules: options.rules,
            caps: Vec::new(),
            tally: Tally::new(found.len()),
            codes: found.iter().map(|&found| ServiceCode::new(topology, found)).collect(),
            peers: MappingIndex::all(found.len()).zip(&found).map(peer).collect(),
            shapes: Shapes::new(),
            wide: (usize::from(options.rules.replicas()) > SHAPE_WIDTH)
                .then(|| WideBases::new(topology, options.rules, &found)),
            breaches: Breaches::new(options.examples),
            tolerated: Tolerated::NO_BASE,
            looked_at: 0,
            replicas: Vec::new(),
            known: Vec::new(),
            sizes: Vec::new(),
        };
        inspection.set_limits();
        inspection
    }

    /// `shares` is `None` if the rules can't be satisfied.
    pub(super) fn run(mut self, shares: Option<&Shares>) -> Findings {
        self.caps = DomainCaps::new(self.topology, self.rules, shares).by_rule;
        let has_named_caps = Level::ALL.iter().any(|&level| self.topology.has_named_caps(level));
        if has_named_caps || self.rules.is_spread() && shares.is_some() {
            // These caps differ between domains, so a shape doesn't tell whether a base keeps them.
            let (mapping, mut by_level) = (self.names.mapping, [const { Vec::new() }; 4]);
            for caps in self.caps.iter().filter(|caps| caps.rule == CapRule::AtMost) {
                by_level[caps.level.index()].clone_from(&caps.most);
            }
            for base in CappedServices::new(self.topology, &by_level).spread(mapping).crowded {
                self.gather(mapping.row(base.index()));
                self.judge_caps(base, CapRule::AtMost, BreachKind::Crowded, BrokenRule::Crowded);
            }
            self.caps.retain(|caps| caps.rule != CapRule::AtMost);
        }
        self.pass();
        self.finish()
    }

    fn pass(&mut self) {
        let mapping = self.names.mapping;
        let replicas = self.rules.replicas();
        let mut next = 0;
        loop {
            next = self.tally.pass(mapping, next, replicas, &mut self.shapes, &self.codes);
            let Some(base) = mapping.digits().base(next) else { break };
            let row = mapping.row(next);
            if self.wide.as_mut().is_some_and(|wide| wide.is_plain(row, self.tolerated)) {
                for &name in row {
                    self.tally.add(name);
                }
            } else {
                self.look_at(base, row);
                self.looked_at += 1;
            }
            next += 1;
        }
        if self.looked_at < mapping.num_bases() {
            // Each base that was not examined can lose as many domains as the examined ones, but
            // not more than it has replicas beyond its quorum.
            self.tolerated.lower_all((replicas - self.rules.quorum()).into());
        }
    }

    /// Inspects a base of any kind. If its shape has been examined before, it is only counted.
    fn look_at(&mut self, base: Base, row: &[MappingIndex]) {
        let shape = Shape::from_any_row(row, &self.codes);
        if shape.is_some_and(|shape| self.shapes.count(shape)) {
            for &name in row {
                self.tally.add(name);
            }
            return;
        }
        let before = self.breaches.counts();
        self.examine(base, row);
        if let Some(shape) = shape
            && let Some(counts) = self.breaches.counts_since(&before)
        {
            self.shapes.insert(shape, counts, &mut self.breaches);
        }
    }

    /// Inspects a base rule by rule.
    fn examine(&mut self, base: Base, row: &[MappingIndex]) {
        self.gather(row);
        self.judge_names(base);
        self.judge_quorum(base);
        self.judge_count(base);
        self.judge_services(base);
        for rule in CapRule::ALL {
            match rule {
                CapRule::MinDist => self.judge_distance(base),
                CapRule::Degradation => {
                    self.judge_caps(base, rule, BreachKind::Degradation, BrokenRule::Degradation);
                }
                CapRule::AtMost => {
                    self.judge_caps(base, rule, BreachKind::Crowded, BrokenRule::Crowded);
                }
            }
        }
        let before = self.tolerated;
        self.lose_domains();
        if self.tolerated != before {
            self.set_limits();
        }
    }

    /// Fills `replicas`, including repeated services, and `known`.
    fn gather(&mut self, row: &[MappingIndex]) {
        self.replicas.clear();
        self.replicas.extend(row.iter().map(|&name| (self.peers[name.index()], name)));
        self.replicas.sort_unstable();
        self.known.clear();
        self.known.extend(self.replicas.iter().filter_map(|&(peer, _)| match peer {
            Peer::Known(service) => {
                Some(Located { path: Path::of(self.topology, service), service })
            }
            Peer::Unknown(_) => None,
        }));
        self.known.sort_unstable();
        self.known.dedup();
    }

    /// Counts the base for each of its services, and removes repeated services from `replicas`.
    fn judge_names(&mut self, base: Base) {
        let names = self.names;
        let is_repeat = |pair: &&[(Peer, MappingIndex)]| pair[0].0 == pair[1].0;
        if self.replicas.windows(2).any(|pair| is_repeat(&pair)) {
            self.breaches.add(BreachKind::Duplicate, || {
                let mut twice: Vec<_> =
                    self.replicas.windows(2).filter(is_repeat).map(|pair| pair[0].0).collect();
                twice.dedup();
                Breach::new(base, names.list(twice), BrokenRule::Duplicate)
            });
            self.replicas.dedup_by_key(|replica| replica.0);
        }
        for &(_, name) in &self.replicas {
            self.tally.add(name);
        }
    }

    /// Finds dead bases and bases without a quorum. A base without replicas is only missing.
    fn judge_quorum(&mut self, base: Base) {
        let (names, topology) = (self.names, self.topology);
        let down = || {
            let peers = self.replicas.iter().map(|replica| replica.0);
            peers.filter(
                |peer| !matches!(peer, Peer::Known(service) if topology.at(*service).is_up()),
            )
        };
        let (replicas, lost) = (self.replicas.len(), down().count());
        let quorum = replicas / 2 + 1;
        if replicas == 0 || replicas - lost >= quorum {
            return;
        }
        if lost == replicas {
            let dead = || Breach::new(base, names.list(down()), BrokenRule::Dead);
            self.breaches.add(BreachKind::Dead, dead);
        }
        let rule = BrokenRule::WithoutQuorum { replicas, quorum };
        let breach = || Breach::new(base, names.list(down()), rule);
        self.breaches.add(BreachKind::WithoutQuorum, breach);
    }

    fn judge_count(&mut self, base: Base) {
        let wanted = self.rules.replicas();
        let (kind, rule) = match self.replicas.len() {
            0 => (BreachKind::Missing, BrokenRule::Missing),
            count if count < wanted.into() => (BreachKind::Short, BrokenRule::Short { wanted }),
            count if count > wanted.into() => (BreachKind::Excess, BrokenRule::Excess { wanted }),
            _ => return,
        };
        let names = self.names;
        let peers = self.replicas.iter().map(|replica| replica.0);
        self.breaches.add(kind, || Breach::new(base, names.list(peers), rule));
    }

    fn judge_services(&mut self, base: Base) {
        let names = self.names;
        for &(peer, _) in &self.replicas {
            let (kind, rule) = match peer {
                Peer::Unknown(_) => (BreachKind::Unknown, BrokenRule::Unknown),
                Peer::Known(service) if !is_available(self.topology, service) => {
                    (BreachKind::Unavailable, BrokenRule::Unavailable)
                }
                Peer::Known(_) => continue,
            };
            self.breaches.add(kind, || Breach::new(base, names.list([peer]), rule));
        }
    }

    fn judge_distance(&mut self, base: Base) {
        let depth = |pair: &[Located]| pair[0].path.depth(pair[1].path);
        let min_dist = self.rules.get_min_dist();
        // In the order of location, the two closest replicas are neighbours. The first such pair is
        // the example.
        let Some(closest) = self.known.windows(2).rev().max_by_key(|pair| depth(pair)) else {
            return;
        };
        let distance = u8::try_from(4 - depth(closest)).expect("at most 4");
        if distance < min_dist.get() {
            let names = self.names;
            let peers = closest.iter().map(|located| Peer::Known(located.service));
            let rule = BrokenRule::TooClose { distance, min_dist };
            self.breaches.add(BreachKind::TooClose, || Breach::new(base, names.list(peers), rule));
        }
    }

    /// Judges the caps of a rule. Counts the base once, for the domain that is fullest in proportion to
    /// its cap. Among equally full domains, it is that of the coarsest level.
    fn judge_caps(
        &mut self,
        base: Base,
        rule: CapRule,
        kind: BreachKind,
        broken: fn(OverCap) -> BrokenRule,
    ) {
        let mut worst: Option<(&[Located], Level, u16)> = None;
        let caps = self.caps.iter().filter(|caps| caps.rule == rule);
        let crowds = caps.flat_map(|caps| {
            by_domain(&self.known, caps.level, |it| it.path).map(move |crowd| (crowd, caps))
        });
        for (crowd, &RuleCaps { level, ref most, .. }) in crowds {
            let cap = most[self.topology.domain_at(level, crowd[0].service)];
            let is_fuller = |&(other, _, other_cap): &(&[Located], Level, u16)| {
                crowd.len() * usize::from(other_cap) > other.len() * usize::from(cap)
            };
            if crowd.len() > cap.into() && worst.as_ref().is_none_or(is_fuller) {
                worst = Some((crowd, level, cap));
            }
        }
        let Some((crowd, level, cap)) = worst else { return };
        self.breaches.add(kind, || {
            let (domain, services) = self.names.describe(crowd, level);
            Breach::new(base, services, broken(OverCap { level, domain, cap }))
        });
    }

    /// Lowers `tolerated` to the number of domains that the base can lose. The quorum is that of
    /// the services in the mapping. Afterwards, `known` has only services that are up.
    fn lose_domains(&mut self) {
        let quorum = self.replicas.len() / 2 + 1;
        self.known.retain(|located| self.topology.at(located.service).is_up());
        for level in Level::ALL {
            self.sizes.clear();
            self.sizes
                .extend(by_domain(&self.known, level, |located| located.path).map(<[_]>::len));
            self.tolerated.lower(level, &mut self.sizes, quorum);
        }
    }

    fn set_limits(&mut self) {
        let limits = PassLimits::new(self.rules, self.tolerated.0);
        self.tally.set_limits(&limits, |level, name| match self.peers[name] {
            Peer::Known(service) if is_available(self.topology, service) => {
                Some(self.topology.domain_at(level, service))
            }
            _ => None,
        });
    }

    /// Adds up the loads of all names of a service.
    fn finish(mut self) -> Findings {
        self.shapes.finish(&mut self.breaches);
        let mut loads = vec![0; self.topology.services().len()];
        let mut unknown = Vec::new();
        for (&peer, load) in self.peers.iter().zip(self.tally.loads()) {
            match peer {
                Peer::Known(service) => loads[service.index()] += u64::from(load),
                Peer::Unknown(_) if load == 0 => {}
                Peer::Unknown(_) => unknown.push((self.names.of(peer).to_owned(), load.into())),
            }
        }
        Findings { breaches: self.breaches, tolerated: self.tolerated, loads, unknown }
    }
}

fn is_available(topology: &Topology, service: ServiceIndex) -> bool {
    topology.at(service).is_available()
}
