//! The pass over the table, which finds breaches, loads, and how many domains can fail.

use super::CheckOptions;
use super::breach::{Breach, BreachKind, Breaches, BrokenRule, OverCap};
use super::plain::{PassLimits, PlainCounts};
use super::shape::{Path, SHAPE_WIDTH, ServiceCode, Shape, Shapes, by_domain};
use super::spread::CappedServices;
use super::tolerated::Tolerated;
use super::wide::WideBases;
use crate::cluster::{Base, CapRule, Level, Rules, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{DomainCaps, RuleCaps};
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

    fn list_known(self, replicas: &[Located]) -> Vec<String> {
        self.list(replicas.iter().map(|located| Peer::Known(located.service)))
    }
}

/// A replica of a base. The replicas on one service are neighbours in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Replica {
    peer: Peer,
    /// The name in the mapping. A service can have two: its address and its ID.
    name: MappingIndex,
}

/// A replica on a known service, with its location. Ordered by location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Located {
    path: Path,
    service: ServiceIndex,
}

/// The replicas of a base in one domain, with the cap of this domain.
#[derive(Debug, Clone, Copy)]
struct Crowd<'a> {
    replicas: &'a [Located],
    level: Level,
    /// The index of the domain in its level.
    domain: usize,
    cap: u16,
}

impl Crowd<'_> {
    fn is_over_cap(self) -> bool {
        self.replicas.len() > self.cap.into()
    }

    /// Whether it has more replicas than `other`, in proportion to their caps.
    fn is_fuller_than(self, other: Self) -> bool {
        self.replicas.len() * usize::from(other.cap) > other.replicas.len() * usize::from(self.cap)
    }
}

/// The results of the pass.
pub(super) struct Findings {
    pub(super) breaches: Breaches,
    pub(super) tolerated: Tolerated,
    /// The number of bases of each service, in the order of the topology.
    pub(super) loads: Vec<u64>,
    /// The names that no service has, ascending. Names without bases are left out.
    pub(super) unknown: Vec<UnknownName>,
}

/// A name in the mapping that no service has.
pub(super) struct UnknownName {
    pub(super) name: String,
    /// The number of its bases.
    pub(super) load: u64,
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
    plain: PlainCounts,
    shapes: Shapes,
    /// Recognizes plain bases if the rules want more replicas than `plain` can handle.
    wide: Option<WideBases>,
    breaches: Breaches,
    tolerated: Tolerated,
    /// The number of bases that have gone through [`Self::inspect`].
    inspected: usize,
    /// The replicas of the current base, ascending.
    replicas: Vec<Replica>,
    /// The replicas of the current base on known services, each once, in the order of location.
    known: Vec<Located>,
    /// A buffer for the number of replicas in each domain.
    sizes: Vec<usize>,
}

impl<'a> Inspection<'a> {
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &CheckOptions,
    ) -> Self {
        let places = topology.locate(mapping.boxed_names());
        let services: Vec<_> = places.into_iter().map(|place| topology.index_at(place)).collect();
        let peer = |(name, service): (MappingIndex, &Option<ServiceIndex>)| {
            service.map_or(Peer::Unknown(name), Peer::Known)
        };
        let is_wide = usize::from(options.rules.replicas()) > SHAPE_WIDTH;

        let mut inspection = Self {
            names: PeerNames { mapping, topology },
            topology,
            rules: options.rules,
            caps: Vec::new(),
            plain: PlainCounts::new(services.len()),
            codes: services.iter().map(|&service| ServiceCode::new(topology, service)).collect(),
            peers: MappingIndex::all(services.len()).zip(&services).map(peer).collect(),
            shapes: Shapes::new(),
            wide: is_wide.then(|| WideBases::new(topology, options.rules, &services)),
            breaches: Breaches::new(options.examples),
            tolerated: Tolerated::NO_BASE,
            inspected: 0,
            replicas: Vec::new(),
            known: Vec::new(),
            sizes: Vec::new(),
        };
        inspection.set_limits();
        inspection
    }

    /// Inspects all bases.
    pub(super) fn run(mut self, caps: &DomainCaps) -> Findings {
        self.caps.clone_from(&caps.by_rule);
        let has_named_caps = Level::ALL.iter().any(|&level| self.topology.has_named_caps(level));
        if has_named_caps || self.rules.is_spread() {
            // These caps differ between domains, so a shape doesn't tell whether a base keeps them.
            // They get their own pass, and the main pass must not count their breaches again.
            self.find_crowded_bases();
            self.caps.retain(|caps| caps.rule != CapRule::AtMost);
        }
        self.pass();
        self.finish()
    }

    /// Judges the caps of [`CapRule::AtMost`] for all bases.
    fn find_crowded_bases(&mut self) {
        let mut by_level = [const { Vec::new() }; 4];
        for caps in self.caps.iter().filter(|caps| caps.rule == CapRule::AtMost) {
            let smallest = &mut by_level[caps.level.index()];
            smallest.resize(caps.most.len(), u16::MAX);
            smallest.iter_mut().zip(&caps.most).for_each(|(cap, &other)| *cap = other.min(*cap));
        }
        let mapping = self.names.mapping;
        let spread = CappedServices::new(self.topology, &by_level).spread(mapping);
        for base in spread.crowded {
            self.gather(mapping.row(base.index()));
            self.judge_caps(base, CapRule::AtMost, BreachKind::Crowded, BrokenRule::Crowded);
        }
    }

    /// Visits all bases. The pass over plain bases counts most of them, and stops at each of the others.
    fn pass(&mut self) {
        let mapping = self.names.mapping;
        let replicas = self.rules.replicas();
        let mut next = 0;
        loop {
            next = self.plain.pass(mapping, next, replicas, &mut self.shapes, &self.codes);
            let Some(base) = mapping.digits().base(next) else { break };
            let row = mapping.row(next);
            if self.wide.as_mut().is_some_and(|wide| wide.is_plain(row, self.tolerated)) {
                for &name in row {
                    self.plain.add(name);
                }
            } else {
                self.inspect(base, row);
                self.inspected += 1;
            }
            next += 1;
        }

        if self.inspected < mapping.num_bases() {
            // Each base that was not examined can lose as many domains as the examined ones, but
            // not more than it has replicas beyond its quorum.
            let spare = replicas - self.rules.quorum();
            self.tolerated.lower_all(spare.into());
        }
    }

    /// Inspects a base of any kind. If its shape has been examined before, it is only counted.
    fn inspect(&mut self, base: Base, row: &[MappingIndex]) {
        let shape = Shape::from_any_row(row, &self.codes);
        if shape.is_some_and(|shape| self.shapes.count(shape)) {
            for &name in row {
                self.plain.add(name);
            }
            return;
        }

        let counts_before = self.breaches.counts();
        self.examine(base, row);
        // A base that is only counted gives no example. So the shape is remembered only once its
        // kinds of breaches have enough examples.
        if let Some(shape) = shape
            && let Some(counts) = self.breaches.counts_since(&counts_before)
        {
            self.shapes.insert(shape, counts, &mut self.breaches);
        }
    }

    /// Inspects a base rule by rule.
    fn examine(&mut self, base: Base, row: &[MappingIndex]) {
        self.gather(row);
        // All later steps count each service once.
        self.remove_duplicates(base);
        for replica in &self.replicas {
            self.plain.add(replica.name);
        }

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

        let tolerated_before = self.tolerated;
        self.lower_tolerated();
        if self.tolerated != tolerated_before {
            // Later bases have to tolerate fewer losses, so more of them can be plain.
            self.set_limits();
        }
    }

    /// Fills `replicas`, including repeated services, and `known`.
    fn gather(&mut self, row: &[MappingIndex]) {
        let replica = |&name: &MappingIndex| Replica { peer: self.peers[name.index()], name };
        self.replicas.clear();
        self.replicas.extend(row.iter().map(replica));
        self.replicas.sort_unstable();

        self.known.clear();
        for replica in &self.replicas {
            if let Peer::Known(service) = replica.peer {
                self.known.push(Located { path: Path::of(self.topology, service), service });
            }
        }
        self.known.sort_unstable();
        self.known.dedup();
    }

    /// Removes repeated services from `replicas`, and counts them as one breach.
    fn remove_duplicates(&mut self, base: Base) {
        let repeats = self.replicas.array_windows().filter(|[a, b]| a.peer == b.peer);
        if repeats.clone().next().is_none() {
            return;
        }
        self.breaches.add(BreachKind::Duplicate, || {
            let mut repeated: Vec<_> = repeats.map(|pair| pair[0].peer).collect();
            repeated.dedup();
            Breach::new(base, self.names.list(repeated), BrokenRule::Duplicate)
        });
        self.replicas.dedup_by_key(|replica| replica.peer);
    }

    /// Finds dead bases and bases without a quorum. A base without replicas is only missing.
    fn judge_quorum(&mut self, base: Base) {
        let peers = self.replicas.iter().map(|replica| replica.peer);
        let down = peers.filter(|&peer| !is_up(self.topology, peer));
        let replicas = self.replicas.len();
        let up = replicas - down.clone().count();
        let quorum = replicas / 2 + 1;
        if replicas == 0 || up >= quorum {
            return;
        }

        let breach = |rule| Breach::new(base, self.names.list(down.clone()), rule);
        if up == 0 {
            self.breaches.add(BreachKind::Dead, || breach(BrokenRule::Dead));
        }
        let rule = BrokenRule::WithoutQuorum { replicas, quorum };
        self.breaches.add(BreachKind::WithoutQuorum, || breach(rule));
    }

    /// Finds bases with too few or too many replicas.
    fn judge_count(&mut self, base: Base) {
        let wanted = self.rules.replicas();
        let (kind, rule) = match self.replicas.len() {
            0 => (BreachKind::Missing, BrokenRule::Missing),
            count if count < wanted.into() => (BreachKind::Short, BrokenRule::Short { wanted }),
            count if count > wanted.into() => (BreachKind::Excess, BrokenRule::Excess { wanted }),
            _ => return,
        };
        let peers = self.replicas.iter().map(|replica| replica.peer);
        self.breaches.add(kind, || Breach::new(base, self.names.list(peers), rule));
    }

    /// Finds replicas on unknown or unavailable services. Each of them is a breach.
    fn judge_services(&mut self, base: Base) {
        for &Replica { peer, .. } in &self.replicas {
            let (kind, rule) = match peer {
                Peer::Unknown(_) => (BreachKind::Unknown, BrokenRule::Unknown),
                Peer::Known(service) if !is_available(self.topology, service) => {
                    (BreachKind::Unavailable, BrokenRule::Unavailable)
                }
                Peer::Known(_) => continue,
            };
            self.breaches.add(kind, || Breach::new(base, self.names.list([peer]), rule));
        }
    }

    /// Finds bases with two replicas that are closer than the minimum distance.
    fn judge_distance(&mut self, base: Base) {
        let depth = |pair: &[Located]| pair[0].path.depth(pair[1].path);
        // In the order of location, the two closest replicas are neighbours. The first such pair is
        // the example. `max_by_key` takes the last of equals, so the pairs are reversed.
        let Some(closest) = self.known.windows(2).rev().max_by_key(|pair| depth(pair)) else {
            return;
        };
        let distance = u8::try_from(4 - depth(closest)).expect("at most 4");
        let min_dist = self.rules.get_min_dist();
        if distance < min_dist.get() {
            let rule = BrokenRule::TooClose { distance, min_dist };
            let breach = || Breach::new(base, self.names.list_known(closest), rule);
            self.breaches.add(BreachKind::TooClose, breach);
        }
    }

    /// Judges the caps of a rule. Counts the base once, for the domain that is fullest in
    /// proportion to its cap. Among equally full domains, it is that of the coarsest level.
    fn judge_caps(
        &mut self,
        base: Base,
        rule: CapRule,
        kind: BreachKind,
        broken: fn(OverCap) -> BrokenRule,
    ) {
        let mut fullest: Option<Crowd<'_>> = None;
        // The caps of coarser levels come first.
        for caps in self.caps.iter().filter(|caps| caps.rule == rule) {
            let level = caps.level;
            for replicas in by_domain(&self.known, level, |located| located.path) {
                let domain = self.topology.domain_at(level, replicas[0].service);
                let crowd = Crowd { replicas, level, domain, cap: caps.most[domain] };
                if crowd.is_over_cap() && fullest.is_none_or(|other| crowd.is_fuller_than(other)) {
                    fullest = Some(crowd);
                }
            }
        }

        let Some(Crowd { replicas, level, domain, cap }) = fullest else { return };
        self.breaches.add(kind, || {
            let domain = self.topology.domains(level)[domain].name().to_owned();
            let over_cap = OverCap { level, domain, cap };
            Breach::new(base, self.names.list_known(replicas), broken(over_cap))
        });
    }

    /// Lowers `tolerated` to the number of domains that the base can lose. The quorum is that of
    /// the services in the mapping. Afterwards, `known` has only services that are up.
    fn lower_tolerated(&mut self) {
        let quorum = self.replicas.len() / 2 + 1;
        self.known.retain(|located| self.topology.at(located.service).is_up());
        for level in Level::ALL {
            let domains = by_domain(&self.known, level, |located| located.path);
            self.sizes.clear();
            self.sizes.extend(domains.map(<[_]>::len));
            self.tolerated.lower(level, &mut self.sizes, quorum);
        }
    }

    /// Gives the pass over plain bases the limits that follow from `tolerated`.
    fn set_limits(&mut self) {
        let limits = PassLimits::new(self.rules, self.tolerated.0);
        self.plain.set_limits(&limits, |level, name| match self.peers[name] {
            Peer::Known(service) if is_available(self.topology, service) => {
                Some(self.topology.domain_at(level, service))
            }
            _ => None,
        });
    }

    /// Adds the breaches of the bases that were only counted, and adds up the loads of all names of
    /// a service.
    fn finish(mut self) -> Findings {
        self.shapes.finish(&mut self.breaches);
        let mut loads = vec![0; self.topology.services().len()];
        let mut unknown = Vec::new();
        for (&peer, load) in self.peers.iter().zip(self.plain.loads()) {
            match peer {
                Peer::Known(service) => loads[service.index()] += u64::from(load),
                Peer::Unknown(_) if load == 0 => {}
                Peer::Unknown(_) => {
                    let name = self.names.of(peer).to_owned();
                    unknown.push(UnknownName { name, load: load.into() });
                }
            }
        }
        Findings { breaches: self.breaches, tolerated: self.tolerated, loads, unknown }
    }
}

/// Whether a peer is up. An unknown peer counts as down.
fn is_up(topology: &Topology, peer: Peer) -> bool {
    match peer {
        Peer::Known(service) => topology.at(service).is_up(),
        Peer::Unknown(_) => false,
    }
}

fn is_available(topology: &Topology, service: ServiceIndex) -> bool {
    topology.at(service).is_available()
}
