//! The strategies of a decommission that place one freed replica after the other, without a flow.
//!
//! A built-in strategy ranks the services once. Each replica goes to the first service that the
//! rules allow, which is then ranked again. A caller's own strategy gets a list of all allowed
//! services, which takes `O(services * replicas)` for each replica.

use itertools::Itertools;

use super::room::FullDomains;
use super::survey::{Broken, Survey};
use super::task::Task;
use crate::cluster::{Base, Service, ServiceIndex};
use crate::mapping::RawChange;
use crate::placement::Band;
use crate::proof::Role;
use crate::util::{Place, TaskIndex};

/// A service that can take a freed replica.
#[derive(Debug, Clone, Copy)]
pub struct Candidate<'a> {
    service: &'a Service,
    bases: u64,
    band: Band,
}

impl<'a> Candidate<'a> {
    /// The service.
    #[must_use]
    pub const fn service(&self) -> &'a Service {
        self.service
    }

    /// The number of bases on the service. Replicas that were placed before count too.
    #[must_use]
    pub const fn bases(&self) -> u64 {
        self.bases
    }

    /// The band for the number of bases on the service.
    #[must_use]
    pub const fn band(&self) -> Band {
        self.band
    }
}

/// A freed replica of a decommission, and the services that can take it. The closure of
/// [`decommission_with`] chooses one of them.
///
/// # Examples
///
/// This strategy replaces each replica within its site:
///
/// ```
/// use meta0::operations::Freed;
/// use meta0::{DecommissionOptions, Digits, Level, PrefixMapping, Rules, Service, Topology};
///
/// let service = |(name, place): (&str, &str)| Service::new(name, place.parse().unwrap());
/// let places = [("a", "paris.r.h1.d"), ("b", "rome.r.h1.d"), ("c", "paris.r.h2.d"), ("d", "rome.r.h2.d")];
/// let topology = Topology::new(places.map(service))?;
/// let mapping = PrefixMapping::from_json(r#"{"0000": ["a", "b"]}"#, Digits::try_from(0)?)?;
///
/// // `a` is in Paris and leaves. `b` is in Rome and stays.
/// let same_site = |freed: Freed<'_>| {
///     assert_eq!((freed.leaving(), freed.staying()), (&["a"][..], &["b"][..]));
///     let candidates = freed.candidates();
///     assert_eq!(candidates.len(), 2);
///     let site = topology.service(topology.find(freed.leaving()[0])?)?.location().token(Level::Site);
///     candidates.iter().position(|candidate| candidate.service().location().token(Level::Site) == site)
/// };
/// // The default caps would leave no choice.
/// let rules = Rules::new(2)?.at_most(Level::Site, 2)?.at_most(Level::Rack, 2)?;
/// let options = DecommissionOptions::new(rules);
/// let plan = mapping.decommission_with(&topology, ["a"], &options, same_site)?;
/// assert_eq!(plan.changes().next().and_then(|change| change.to), Some("c"));
/// # Ok::<(), meta0::AnyError>(())
/// ```
///
/// [`decommission_with`]: crate::PrefixMapping::decommission_with
#[derive(Debug, Clone, Copy)]
pub struct Freed<'a> {
    base: Base,
    leaving: &'a [&'a str],
    staying: &'a [&'a str],
    candidates: &'a [Candidate<'a>],
}

impl<'a> Freed<'a> {
    /// The base.
    #[must_use]
    pub const fn base(&self) -> Base {
        self.base
    }

    /// The services that lose a replica of the base, ascending.
    ///
    /// They are the service of the freed replica, and others if the base loses several replicas.
    /// Each is named by its address, or as in the mapping if the topology doesn't have it.
    #[must_use]
    pub const fn leaving(&self) -> &'a [&'a str] {
        self.leaving
    }

    /// The services that keep a replica of the base, ascending. After them come the services that
    /// took earlier freed replicas of the base, in that order. They are named as in
    /// [`Freed::leaving`].
    #[must_use]
    pub const fn staying(&self) -> &'a [&'a str] {
        self.staying
    }

    /// The services that the rules allow, ascending by address. There is at least one. If some keep the
    /// [bare caps](crate::RulesInForce::bare_cap), only these are candidates.
    #[must_use]
    pub const fn candidates(&self) -> &'a [Candidate<'a>] {
        self.candidates
    }
}

/// A decommission that places one freed replica after the other.
#[derive(Debug)]
pub(crate) struct Replacement<'a> {
    task: &'a Task<'a>,
    /// All replicas that stay count as fixed, and so does each freed replica once it is placed. So
    /// the fixed loads are the current loads.
    survey: Survey<'a>,
    /// The band of each service, by service index.
    bands: Vec<Band>,
    /// All places that may receive replicas, ascending by address.
    places: Vec<Place>,
}

/// The position of a service in the ranking of a built-in strategy. The lowest rank wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    key: i64,
    /// The index of the service in [`Replacement::places`], so that ties go to the first address.
    index: usize,
}

impl<'a> Replacement<'a> {
    pub(crate) fn new(task: &'a Task<'a>, survey: Survey<'a>) -> Self {
        let mut places: Vec<Place> = task.caps.open().collect();
        places.sort_by_key(|&place| task.name(place.into()));
        let bands = task.bounds.shares.service_bands().collect();
        Self { task, survey, bands, places }
    }

    /// Gives each freed replica to the service with the lowest key. Ties go to the first by
    /// address. `key` gets the current load of a service and its band. The key must not fall when
    /// the load rises. Fails with a base whose allowed services have all reached their maximum
    /// loads.
    pub(crate) fn run_least(
        mut self,
        key: impl Fn(u64, Band) -> i64,
    ) -> Result<Vec<RawChange<TaskIndex>>, Base> {
        let mut ranking: Vec<Rank> =
            (0..self.places.len()).map(|index| self.rank(index, &key)).collect();
        ranking.retain(|rank| self.has_room(self.places[rank.index]));
        ranking.sort_unstable();

        let task = self.task;
        let highest_price = (task.caps.prices.len() * self.survey.bases.width).cast_signed();
        let mut full_domains = FullDomains::default();
        for Broken { base, need, .. } in std::mem::take(&mut self.survey.broken) {
            let base = base as usize;
            for _ in 0..need {
                let first_within = |price| {
                    let (bases, caps) = (&self.survey.bases, &task.caps);
                    bases.find_full_domains(base, Place::NONE, caps, &mut full_domains);
                    bases.close_dearer_domains(base, (Place::NONE, price), caps, &mut full_domains);
                    ranking.iter().position(|rank| full_domains.allows(self.places[rank.index]))
                };
                let Some(position) = (0..=highest_price).find_map(first_within) else {
                    return Err(self.base_at(base));
                };
                let index = ranking[position].index;
                let place = self.places[index];
                self.add_replica(base, place);

                if self.has_room(place) {
                    // Only this key changes, and it can't fall.
                    ranking[position] = self.rank(index, &key);
                    sort_first(&mut ranking[position..]);
                } else {
                    ranking.remove(position);
                }
            }
        }
        Ok(self.task.changes(&self.survey.bases))
    }

    /// The current rank of the service with this index in `places`.
    #[inline]
    fn rank(&self, index: usize, key: impl Fn(u64, Band) -> i64) -> Rank {
        let place = self.places[index];
        let band = self.bands[self.service_at(place).index()];
        Rank { key: key(self.load(place), band), index }
    }

    /// Lets `choose` place each freed replica. If it places none, fails with the base and the
    /// number of candidates.
    pub(crate) fn run(
        mut self,
        choose: &mut impl FnMut(Freed<'_>) -> Option<usize>,
    ) -> Result<Vec<RawChange<TaskIndex>>, (Base, usize)> {
        let task = self.task;
        for Broken { base, need, .. } in std::mem::take(&mut self.survey.broken) {
            let index = base as usize;
            let base = self.base_at(index);
            let leaving = task.names_of(index, Role::Leaving);
            let mut staying = task.names_of(index, Role::Fixed);
            for _ in 0..need {
                // The closure can rely on at least one candidate.
                let (places, candidates) = self.candidates(index);
                if places.is_empty() {
                    return Err((base, 0));
                }
                let freed =
                    Freed { base, leaving: &leaving, staying: &staying, candidates: &candidates };
                let Some(&chosen) = choose(freed).and_then(|choice| places.get(choice)) else {
                    return Err((base, candidates.len()));
                };
                self.add_replica(index, chosen);
                staying.push(task.name(chosen.into()));
            }
        }
        Ok(task.changes(&self.survey.bases))
    }

    /// The services that can take a replica of a base: their places, and what a closure sees of
    /// them.
    fn candidates(&self, base: usize) -> (Vec<Place>, Vec<Candidate<'a>>) {
        let Task { caps, topology, .. } = self.task;
        let row = self.survey.bases.without(base, Place::NONE);
        let allowed = self
            .places
            .iter()
            .copied()
            .filter(|&place| caps.allows(&row, place) && self.has_room(place));
        let places = allowed
            .min_set_by_key(|&place| caps.price(self.survey.bases.row(base), Place::NONE, place));
        let candidate = |&place: &Place| {
            let service = self.service_at(place);
            Candidate {
                service: topology.at(service),
                bases: self.load(place),
                band: self.bands[service.index()],
            }
        };
        let candidates = places.iter().map(candidate).collect();
        (places, candidates)
    }

    #[inline]
    fn add_replica(&mut self, base: usize, place: Place) {
        self.survey.bases.replace(base, Place::NONE, place);
        self.survey.fixed_loads[place.index()] += 1;
    }

    /// Whether a service is below its maximum load.
    fn has_room(&self, place: Place) -> bool {
        let service = self.task.topology.at(self.service_at(place));
        self.load(place) < service.limit(u64::MAX)
    }

    fn load(&self, place: Place) -> u64 {
        self.survey.fixed_loads[place.index()]
    }

    fn service_at(&self, place: Place) -> ServiceIndex {
        self.task.topology.by_location()[place.index()]
    }

    fn base_at(&self, index: usize) -> Base {
        self.task.mapping.digits().base(index).expect("a base of the mapping")
    }
}

/// Moves the first rank to its position among the others, which ascend.
#[inline]
fn sort_first(ranking: &mut [Rank]) {
    let first = ranking[0];
    let lower = ranking[1..].partition_point(|&other| other < first);
    ranking[..=lower].rotate_left(1);
}
