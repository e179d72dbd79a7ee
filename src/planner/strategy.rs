//! The strategies of a decommission that place one freed replica after the other, without a flow.
//!
//! A built-in strategy ranks the services once. Each replica goes to the first service that the
//! rules allow, which is then ranked again. A caller's own strategy gets a list of all allowed
//! services, which takes `O(services * replicas)` for each replica.

use super::room::FullDomains;
use super::survey::{Broken, Survey};
use super::task::Task;
use crate::cluster::{Base, Service};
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
/// use meta0::{DecommissionOptions, Level, Rules};
/// # use meta0::{Digits, PrefixMapping, Service, Topology};
/// # let service = |(name, place): (&str, &str)| Service::new(name, place.parse().unwrap());
/// # let topology = Topology::new([
/// #     ("a", "paris.r.h1.d"), ("b", "rome.r.h1.d"), ("c", "paris.r.h2.d"), ("d", "rome.r.h2.d"),
/// # ].map(service))?;
/// # let mut mapping = PrefixMapping::new(Digits::try_from(0)?);
/// # mapping.assign_services(mapping.digits().base(0).unwrap(), ["a", "b"])?;
///
/// // `a` is in Paris and leaves. `b` is in Rome and stays.
/// let same_site = |freed: Freed<'_>| {
///     assert_eq!((freed.leaving(), freed.staying()), (&["a"][..], &["b"][..]));
///     let candidates = freed.candidates();
///     assert_eq!(candidates.len(), 2);
///     let site = topology.service(topology.find(freed.leaving()[0])?)?.location().token(Level::Site);
///     candidates.iter().position(|it| it.service().location().token(Level::Site) == site)
/// };
/// let options = DecommissionOptions::new(Rules::new(2)?);
/// let plan = mapping.decommission_with(&topology, ["a"], &options, same_site)?;
/// assert_eq!(plan.changes().next().and_then(|change| change.to), Some("c"));
/// # Ok::<(), Box<dyn std::error::Error>>(())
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

    /// The services that the rules allow, ascending by address. There is at least one.
    #[must_use]
    pub const fn candidates(&self) -> &'a [Candidate<'a>] {
        self.candidates
    }
}

/// A decommission that places one freed replica after the other.
#[derive(Debug)]
pub(crate) struct Replacement<'a> {
    task: &'a Task<'a>,
    survey: Survey<'a>,
    bands: Vec<Band>,
    /// All places that may receive replicas, ascending by address.
    places: Vec<Place>,
}

impl<'a> Replacement<'a> {
    pub(crate) fn new(task: &'a Task<'a>, survey: Survey<'a>) -> Self {
        let mut places: Vec<Place> = task.caps.open().collect();
        places.sort_by_key(|&place| task.name(place.into()));
        let bands = task.shares.service_bands().collect();
        Self { task, survey, bands, places }
    }

    /// Gives each freed replica to the service with the lowest key. Ties go to the first by
    /// address. `key` gets the current load of a service and its band. The key must not fall when
    /// the load rises. Fails with a base whose allowed services have all reached their maximum loads.
    pub(crate) fn run_least(
        self,
        key: impl Fn(u64, Band) -> i64,
    ) -> Result<Vec<RawChange<TaskIndex>>, Base> {
        let Self { task, mut survey, bands, places } = self;
        let ranked = |at: usize, loads: &[u64]| {
            let place = places[at].index();
            (key(loads[place], bands[task.topology.by_location()[place].index()]), at)
        };
        let mut ranking: Vec<_> =
            (0..places.len()).map(|at| ranked(at, &survey.fixed_loads)).collect();
        ranking.retain(|&(_, at)| has_room(task, &survey, places[at]));
        ranking.sort_unstable();
        let mut full_domains = FullDomains::default();
        for Broken { base, need, .. } in std::mem::take(&mut survey.broken) {
            let index = base as usize;
            for _ in 0..need {
                survey.bases.find_full_domains(index, Place::NONE, &task.caps, &mut full_domains);
                let fits = |&(_, at): &(i64, usize)| full_domains.allows(places[at]);
                let stranded = || task.mapping.digits().base(index).expect("a base of the mapping");
                let first = ranking.iter().position(fits).ok_or_else(stranded)?;
                let (_, at) = ranking[first];
                survey.bases.replace(index, Place::NONE, places[at]);
                survey.fixed_loads[places[at].index()] += 1;
                if !has_room(task, &survey, places[at]) {
                    ranking.remove(first);
                    continue;
                }
                ranking[first] = ranked(at, &survey.fixed_loads);
                // Only this key has changed, and it can't have fallen. So one rotation restores the
                // order.
                let lower = ranking[first + 1..].partition_point(|other| *other < ranking[first]);
                ranking[first..=first + lower].rotate_left(1);
            }
        }
        Ok(task.changes(&survey.bases))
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
            let base = task.mapping.digits().base(index).expect("a base of the mapping");
            let leaving = task.names_of(index, Role::Leaving);
            let mut staying = task.names_of(index, Role::Fixed);
            for _ in 0..need {
                let (places, candidates) = self.candidates(index);
                let (leaving, candidates) = (&leaving[..], &candidates[..]);
                let freed = Freed { base, leaving, staying: &staying, candidates };
                let choice = if places.is_empty() { None } else { choose(freed) };
                let chosen = choice.and_then(|choice| places.get(choice).copied());
                let chosen = chosen.ok_or((base, places.len()))?;
                self.survey.bases.replace(index, Place::NONE, chosen);
                self.survey.fixed_loads[chosen.index()] += 1;
                staying.push(task.name(chosen.into()));
            }
        }
        Ok(task.changes(&self.survey.bases))
    }

    fn candidates(&self, base: usize) -> (Vec<Place>, Vec<Candidate<'a>>) {
        let caps = &self.task.caps;
        let topology = &self.task.topology;
        let allows = |place: &Place| self.survey.bases.allows(base, Place::NONE, *place, caps);
        let fit = self.places.iter().copied().filter(allows);
        let fit = fit.filter(|&place| has_room(self.task, &self.survey, place));
        let candidate = |place: Place| {
            let service = topology.by_location()[place.index()];
            Candidate {
                service: topology.at(service),
                bases: self.survey.fixed_loads[place.index()],
                band: self.bands[service.index()],
            }
        };
        fit.map(|place| (place, candidate(place))).unzip()
    }
}

/// Whether a service is below its maximum load.
fn has_room(task: &Task<'_>, survey: &Survey<'_>, place: Place) -> bool {
    let service = task.topology.at(task.topology.by_location()[place.index()]);
    survey.fixed_loads[place.index()] < service.limit(u64::MAX)
}
