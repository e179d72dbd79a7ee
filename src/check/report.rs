//! The report of a check, and its summary.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use super::breach::{Breach, BreachKind, Breaches};
use super::inspection::{Findings, UnknownName};
use super::load::{DomainLoad, ServiceLoad, add_disk_use};
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::placement::{Band, RulesInForce, Shares, Unsatisfiable};
use crate::util::{Brief, debug_struct, each_brief, plural, serialize_object};

/// The result of [`PrefixMapping::check`](crate::PrefixMapping::check).
///
/// If no mapping on the topology can satisfy the rules, there are no fair shares. The report then
/// has a proof ([`CheckReport::unsatisfiable`]) and no bands. It is complete otherwise.
///
/// Prints as a short text: a line for each kind of breach that occurs, with its examples, then the
/// loads, then how many domains can fail.
///
/// Serializes as an object that grows with the cluster, unlike [`CheckReport::summary`]. Its main
/// keys are:
///
/// - `breaches`, `examples`: for each kind of problem, their number and some of them.
/// - `outside_band`, `domains_outside_band`: by how many replicas all services, or domains, are
///   outside their bands; null without bands.
/// - `tolerated`: for each level, how many domains can fail while every base keeps its quorum; null
///   if some base has none.
/// - `services`, `domains`: each with its `load` and its band, `floor` to `ceil`; services also
///   with `max_load`, and `weight` if these differ. In reports of the program, except in a round,
///   a drained service has the `score` of the list, and `drained`. The load of a domain excludes
///   `unavailable` services.
/// - `unsatisfiable`: why the rules can't be satisfied, or null. If maximum loads are the cause,
///   its `max_load` is the smallest that works.
///
/// The kinds of problems are:
///
/// - `dead`: no replica of the base is up.
/// - `without_quorum`: too few replicas are up; includes dead bases.
/// - `missing`, `short`, `excess`: the base has no replica, too few or too many.
/// - `duplicate`: the base names one service by address and by ID.
/// - `unknown`: the service of a replica is not in the list.
/// - `unavailable`: the service is down, is drained or has score 0.
/// - `too_close`: two replicas are closer than `min_dist`.
/// - `degradation`, `crowded`: a domain has more replicas of the base than `degradation` allows; or
///   than a default cap, `at_most` or `spread` allows.
///
/// # Examples
///
/// ```
/// use meta0::reports::BreachKind;
/// use meta0::{CheckOptions, Digits, Level, PrefixMapping, Rules, Service, Topology};
///
/// let topology = Topology::new([
///     Service::new("a", "h1.d1".parse()?),
///     Service::new("b", "h2.d1".parse()?),
/// ])?;
/// let mut mapping = PrefixMapping::new(Digits::try_from(0)?);
/// mapping.assign_services(mapping.digits().base(0).unwrap(), ["a", "dead"])?;
///
/// let options = CheckOptions::new(Rules::new(2)?).examples(1);
/// let report = mapping.check(&topology, &options);
/// assert_eq!(
///     report.to_string(),
///     "without_quorum: 1 base\n  base 0000 has 1 of 2 replicas up and needs 2: dead is not up\n\
///      unknown: 1 replica\n  base 0000 is on dead, which is not in the list of services\n\
///      replicas outside bands: 1 on services, 4 on domains\n\
///      tolerated: no loss, since bases have no quorum"
/// );
/// let loads: Vec<_> = report.loads().iter().map(ToString::to_string).collect();
/// assert_eq!(loads, ["a: 1, expected 1", "b: 0, expected 1", "dead: 1, expected 0"]);
/// assert_eq!(report.domain_loads(Level::Host)[1].name(), "h2");
/// let summary = report.summary();
/// assert_eq!((summary.clean, summary.outside_band), (false, Some(1)));
/// assert_eq!(summary.breaches[&BreachKind::Unknown], 1);
/// assert_eq!(summary.tolerated[&Level::Host], None);
///
/// let json = serde_json::to_value(&report)?;
/// assert_eq!(json["breaches"]["unknown"], 1);
/// assert_eq!(json["examples"]["unknown"][0]["services"][0], "dead");
/// assert_eq!(json["services"][1]["location"], "h2.d1");
/// assert_eq!(json["domains"]["host"][1]["floor"], 1);
///
/// // With one service, no mapping can satisfy the rules. The report says why.
/// let report = mapping.check(&topology.without_named(["h2"])?, &options);
/// let proof = report.unsatisfiable().unwrap();
/// assert_eq!((proof.wanted, proof.capacity), (2, 1));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct CheckReport {
    rules: RulesInForce,
    /// The number of bases, with the missing ones.
    pub(super) bases: u64,
    pub(super) above_bare_caps: u64,
    breaches: Breaches,
    tolerated: [Option<u32>; 4],
    // Plans and reviews keep copies of reports, which share these large parts.
    loads: Arc<Vec<ServiceLoad>>,
    outside_band: Option<u64>,
    domain_loads: Arc<[Vec<DomainLoad>; 4]>,
    domains_outside_band: Option<u64>,
    unsatisfiable: Option<Unsatisfiable>,
}

impl fmt::Debug for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => CheckReport {
            rules, bases, above_bare_caps, breaches, tolerated, loads: Brief(loads.iter()), outside_band,
            domain_loads: each_brief(domain_loads), domains_outside_band, unsatisfiable,
        }}
    }
}

impl CheckReport {
    pub(super) fn new(
        topology: &Topology,
        rules: RulesInForce,
        bases: u64,
        shares: Result<Shares, Unsatisfiable>,
        findings: Findings,
    ) -> Self {
        let Findings { breaches, tolerated, loads, unknown } = findings;
        let bands = shares.as_ref().ok();
        let domain_loads = Level::ALL.map(|level| load_domains(topology, bands, level, &loads));
        let mut service_loads = load_services(topology, bands, &loads, unknown);
        add_disk_use(&mut service_loads, topology, &loads);

        // Without bands, both sums are `None` even if they have no terms.
        let mut outside_band = None;
        let mut domains_outside_band = None;
        if bands.is_some() {
            let available = service_loads.iter().filter(|load| load.is_available());
            outside_band = available.map(ServiceLoad::outside_band).sum();
            let domains = domain_loads.iter().flatten();
            domains_outside_band = domains.map(DomainLoad::outside_band).sum();
        }

        Self {
            rules,
            bases,
            above_bare_caps: 0,
            breaches,
            tolerated: tolerated.0,
            loads: Arc::new(service_loads),
            outside_band,
            domain_loads: Arc::new(domain_loads),
            domains_outside_band,
            unsatisfiable: shares.err(),
        }
    }

    /// The rules that were in force: those of the options, with the default caps.
    ///
    /// # Examples
    ///
    /// Four hosts allow a different one for each replica:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&cluster, &CheckOptions::new(rules));
    /// assert_eq!(report.rules().cap(Level::Host), 1);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn rules(&self) -> RulesInForce {
        self.rules
    }

    /// Whether the mapping is valid and balanced: no base breaks a rule, and the load of every
    /// service and domain is in its band.
    ///
    /// This is false if the rules [can't be satisfied](Self::unsatisfiable).
    ///
    /// # Examples
    ///
    /// A new, empty host makes the loads uneven:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = CheckOptions::new(rules);
    /// assert!(mapping.check(&cluster, &options).is_clean());
    /// assert!(!mapping.check(&cluster.with(host(5))?, &options).is_clean());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.is_valid() && self.outside_band == Some(0) && self.domains_outside_band == Some(0)
    }

    /// The proof that no mapping on this topology can satisfy the rules, if there is one.
    ///
    /// For example, a site is gone, or all scores are 0. There are no bands then.
    ///
    /// # Examples
    ///
    /// Two hosts are left for three replicas:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&cluster.with_down_named(["s3", "s4"])?, &CheckOptions::new(rules));
    /// let proof = report.unsatisfiable().unwrap();
    /// assert_eq!((proof.wanted, proof.capacity), (3, 2));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn unsatisfiable(&self) -> Option<&Unsatisfiable> {
        self.unsatisfiable.as_ref()
    }

    /// The number of [dead](BreachKind::Dead) bases: they have replicas, but none on a service that
    /// is up.
    ///
    /// # Examples
    ///
    /// If only `s4` is up, the 4 bases that it lacks are dead:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let only_s4 = cluster.with_down_named(["s1", "s2", "s3"])?;
    /// assert_eq!(mapping.check(&only_s4, &CheckOptions::new(rules)).dead(), 4);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn dead(&self) -> u64 {
        self.count(BreachKind::Dead)
    }

    /// The number of bases [without a quorum](BreachKind::WithoutQuorum), including dead bases.
    ///
    /// # Examples
    ///
    /// Two hosts are down, which have 8 bases in common:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&cluster.with_down_named(["s3", "s4"])?, &CheckOptions::new(rules));
    /// assert_eq!(report.without_quorum(), 8);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn without_quorum(&self) -> u64 {
        self.count(BreachKind::WithoutQuorum)
    }

    /// Whether no base breaks a rule.
    ///
    /// # Examples
    ///
    /// An empty host breaks no rule, but a replica on a host that is down does:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let options = CheckOptions::new(rules);
    /// assert!(mapping.check(&cluster.with(host(5))?, &options).is_valid());
    /// assert!(!mapping.check(&cluster.with_down_named(["s4"])?, &options).is_valid());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.breaches.is_empty()
    }

    /// The number of bases with this kind of breach. For some kinds, it is
    /// [the number of replicas](BreachKind::is_per_replica).
    ///
    /// # Examples
    ///
    /// The list of services lacks `s4`, so its 12 replicas are unknown:
    ///
    /// ```
    /// use meta0::reports::BreachKind;
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&cluster.without_named(["s4"])?, &CheckOptions::new(rules));
    /// assert_eq!(report.count(BreachKind::Unknown), 12);
    /// assert_eq!(report.count(BreachKind::Short), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn count(&self, kind: BreachKind) -> u64 {
        self.breaches.count(kind)
    }

    /// The problems in numbers: `2 problems and 1 replica outside its band`.
    pub(crate) fn faults(&self) -> String {
        let mut faults = Vec::new();
        if self.breaches() > 0 {
            faults.push(plural(self.breaches(), "problem"));
        }

        // The loads of domains count only if every service is in its band.
        let outside = match self.outside_band {
            Some(0) | None => self.domains_outside_band.unwrap_or(0),
            Some(outside) => outside,
        };
        if outside > 0 {
            let bands = if outside == 1 { "its band" } else { "their bands" };
            faults.push(format!("{} outside {bands}", plural(outside, "replica")));
        }
        faults.join(" and ")
    }

    /// The number of bases that exceed a [bare cap](RulesInForce::bare_cap), because maximum loads or closed
    /// services leave too little room. They can be valid, but are less safe than the cluster allows. A stated
    /// cap has no tighter bare cap.
    ///
    /// # Examples
    ///
    /// The two hosts of `rack3` can take only 14 of 16 bases:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let limited = Topology::new(cluster.services().iter().cloned().map(|service| match service.address() {
    ///     "s5" | "s6" => service.with_max_load(7.try_into().ok()),
    ///     _ => service,
    /// }))?;
    /// let mapping = PrefixMapping::bootstrap(&limited, Digits::try_from(1)?, &BootstrapOptions::default())?;
    /// let report = mapping.check(&limited, &CheckOptions::default());
    /// assert_eq!((report.is_clean(), report.above_bare_caps()), (true, 2));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn above_bare_caps(&self) -> u64 {
        self.above_bare_caps
    }

    /// The number of breaches of all kinds.
    #[must_use]
    pub fn breaches(&self) -> u64 {
        BreachKind::ALL.iter().map(|&kind| self.count(kind)).sum()
    }

    /// The first breaches of a kind, ascending by base.
    ///
    /// [`CheckOptions::examples`](crate::CheckOptions::examples) sets their maximum number.
    ///
    /// # Examples
    ///
    /// A breach names its base, and prints as a sentence:
    ///
    /// ```
    /// use meta0::reports::BreachKind;
    #[doc = crate::util::example!(hosts)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2"]}"#, Digits::try_from(0)?)?;
    /// let report = mapping.check(&cluster, &CheckOptions::new(Rules::new(3)?));
    /// let breach = &report.examples(BreachKind::Short)[0];
    /// assert_eq!(breach.to_string(), "base 0000 has 2 of 3 replicas, on s1 and s2");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn examples(&self, kind: BreachKind) -> &[Breach] {
        self.breaches.examples(kind)
    }

    /// By how many replicas the loads of available services are outside their bands, in total.
    ///
    /// Replicas on other services count as breaches instead. `None` if the rules
    /// [can't be satisfied](Self::unsatisfiable), since there are no bands then.
    ///
    /// # Examples
    ///
    /// Six hosts have a share of 8. The four old ones are 4 above it, and the two new ones 8 below:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&Topology::new((1..=6).map(host))?, &CheckOptions::new(rules));
    /// assert_eq!(report.outside_band(), Some(4 * 4 + 2 * 8));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn outside_band(&self) -> Option<u64> {
        self.outside_band
    }

    /// By how many replicas the loads of domains are outside their bands, in total for all levels.
    ///
    /// `None` if the rules [can't be satisfied](Self::unsatisfiable).
    #[must_use]
    pub const fn domains_outside_band(&self) -> Option<u64> {
        self.domains_outside_band
    }

    /// The number of domains of a level that can fail, whichever they are, while every base keeps
    /// its quorum.
    ///
    /// A base with `n` services in the mapping needs `n / 2 + 1` of them up, whatever number of
    /// replicas the rules want. `None` if a base is missing, or already
    /// [without a quorum](Self::without_quorum).
    ///
    /// # Examples
    ///
    /// A base with two of its three replicas in `rack1` survives the loss of any host, but not of
    /// any rack:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let report = mapping.check(&cluster, &CheckOptions::new(Rules::new(3)?));
    /// assert_eq!(report.tolerated(Level::Host), Some(1));
    /// assert_eq!(report.tolerated(Level::Rack), Some(0));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub const fn tolerated(&self, level: Level) -> Option<u32> {
        self.tolerated[level.index()]
    }

    /// The load of every service of the topology, and of every name that only the mapping has,
    /// ascending by name.
    ///
    /// # Examples
    ///
    /// A fifth host is empty, and its share of 9.6 gives it a band from 9 to 10:
    ///
    /// ```
    /// use meta0::reports::Band;
    #[doc = crate::util::example!(mapping)]
    ///
    /// let report = mapping.check(&cluster.with(host(5))?, &CheckOptions::new(rules));
    /// let last = &report.loads()[4];
    /// assert_eq!((last.name(), last.load), ("s5", 0));
    /// assert_eq!(last.band, Some(Band { floor: 9, ceil: 10 }));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn loads(&self) -> &[ServiceLoad] {
        &self.loads
    }

    /// The load of every domain of a level, in the order of [`Topology::domains`].
    ///
    /// # Examples
    ///
    /// A base has two replicas in the first rack, and one in the second:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let report = mapping.check(&cluster, &CheckOptions::new(Rules::new(3)?));
    /// let racks = report.domain_loads(Level::Rack).iter();
    /// let loads: Vec<_> = racks.map(|rack| (rack.name(), rack.load)).collect();
    /// assert_eq!(loads, [("rack1", 2), ("rack2", 1), ("rack3", 0)]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn domain_loads(&self, level: Level) -> &[DomainLoad] {
        &self.domain_loads[level.index()]
    }

    /// The report in a few numbers, without services, domains and examples.
    ///
    /// As JSON, it takes a few hundred bytes, whatever the size of the cluster.
    #[must_use]
    pub fn summary(&self) -> CheckSummary {
        CheckSummary {
            clean: self.is_clean(),
            breaches: BTreeMap::from(BreachKind::ALL.map(|kind| (kind, self.count(kind)))),
            outside_band: self.outside_band(),
            domains_outside_band: self.domains_outside_band(),
            tolerated: BTreeMap::from(Level::ALL.map(|level| (level, self.tolerated(level)))),
        }
    }

    /// Writes the number of breaches of a kind, and a line for each example.
    fn fmt_breaches(&self, kind: BreachKind, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.count(kind);
        let unit = if kind.is_per_replica() { "replica" } else { "base" };
        writeln!(f, "{kind}: {}", plural(count, unit))?;

        let examples = self.examples(kind);
        for example in examples {
            writeln!(f, "  {example}")?;
        }
        let omitted = count - examples.len() as u64;
        if omitted > 0 && !examples.is_empty() {
            writeln!(f, "  and {omitted} more")?;
        }
        Ok(())
    }

    /// Writes how many domains of each level can fail.
    fn fmt_tolerated(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("tolerated: ")?;
        for level in Level::ALL {
            // A base without a quorum makes all levels `None`, so this returns at the first one.
            let Some(count) = self.tolerated(level) else {
                return f.write_str(match self.without_quorum() {
                    0 => "no loss, since bases are missing",
                    _ => "no loss, since bases have no quorum",
                });
            };
            let comma = if level == Level::Site { "" } else { ", " };
            write!(f, "{comma}{level} {count}")?;
        }
        Ok(())
    }
}

/// The loads of all services and unknown names, ascending by name. `loads` is by service.
fn load_services(
    topology: &Topology,
    shares: Option<&Shares>,
    loads: &[u64],
    unknown: Vec<UnknownName>,
) -> Vec<ServiceLoad> {
    let mut service_loads = Vec::with_capacity(loads.len() + unknown.len());
    let has_weights = topology.has_weights();
    for (index, (service, &load)) in topology.services().iter().zip(loads).enumerate() {
        let index = ServiceIndex::new(index);
        let band = shares.map(|shares| shares.service_band(index));
        let known = ServiceLoad::known(index, service, load, band);
        service_loads.push(if has_weights { known.with_weight_of(service) } else { known });
    }

    // An unknown name should hold no base.
    let zero_band = shares.map(|_| Band::default());
    for UnknownName { name, load } in unknown {
        service_loads.push(ServiceLoad::unknown(name, load, zero_band));
    }

    service_loads.sort_by(|a, b| a.name.cmp(&b.name));
    service_loads
}

/// The loads of the domains of a level. `loads` is by service.
fn load_domains(
    topology: &Topology,
    shares: Option<&Shares>,
    level: Level,
    loads: &[u64],
) -> Vec<DomainLoad> {
    let mut bands = shares.map(|shares| shares.domain_bands(level));
    let without_load = |domain| {
        let band = bands.as_mut().and_then(Iterator::next);
        DomainLoad::new(domain, band)
    };
    let mut domain_loads: Vec<_> = topology.domains(level).iter().map(without_load).collect();

    for (index, (service, &load)) in topology.services().iter().zip(loads).enumerate() {
        let domain = topology.domain_at(level, ServiceIndex::new(index));
        domain_loads[domain].add(service, load);
    }
    domain_loads
}

impl Serialize for CheckReport {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let summary = self.summary();
        let mut examples = BTreeMap::from(BreachKind::ALL.map(|kind| (kind, self.examples(kind))));
        examples.retain(|_, breaches| !breaches.is_empty());
        let domains = Level::ALL.map(|level| (level, self.domain_loads(level)));
        serialize_object!(serializer, {
            breaches: summary.breaches,
            examples: examples,
            unsatisfiable: self.unsatisfiable,
            outside_band: summary.outside_band,
            domains_outside_band: summary.domains_outside_band,
            tolerated: summary.tolerated,
            services: self.loads(),
            domains: BTreeMap::from(domains),
        })
    }
}

impl fmt::Display for CheckReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for kind in BreachKind::ALL.into_iter().filter(|&kind| self.count(kind) > 0) {
            self.fmt_breaches(kind, f)?;
        }
        if self.is_valid() {
            writeln!(f, "every base is valid")?;
        }
        if let Some(proof) = &self.unsatisfiable {
            writeln!(f, "the rules can't be satisfied: {proof}")?;
        }
        if let (Some(services), Some(domains)) = (self.outside_band, self.domains_outside_band) {
            writeln!(f, "replicas outside bands: {services} on services, {domains} on domains")?;
        }
        self.fmt_tolerated(f)
    }
}

/// A [`CheckReport`] in a few numbers: the breaches, the loads outside their bands, and how many
/// domains can fail.
///
/// [`CheckReport::summary`] makes it. With serde, it is an object with its fields. Those that the
/// report also has are equal to them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CheckSummary {
    /// Whether the mapping is [valid and balanced](crate::CheckReport::is_clean).
    pub clean: bool,
    /// The number of [breaches](crate::CheckReport::count) of each kind, including kinds without
    /// any.
    pub breaches: BTreeMap<BreachKind, u64>,
    /// By how many replicas the loads of services
    /// [are outside their bands](crate::CheckReport::outside_band); `None` without bands.
    pub outside_band: Option<u64>,
    /// By how many replicas the loads of domains
    /// [are outside their bands](crate::CheckReport::domains_outside_band); `None` without bands.
    pub domains_outside_band: Option<u64>,
    /// For each level, how many domains [can fail](crate::CheckReport::tolerated) while every base
    /// keeps its quorum; `None` if a base has none already.
    pub tolerated: BTreeMap<Level, Option<u32>>,
}
