//! Decommission: takes bases off services and moves nothing else.
//!
//! [`Strategy::Optimal`] solves the flow of a rebalance in which all other replicas are fixed. The
//! other strategies place one replica after another.

use std::collections::BTreeMap;
use std::fmt;

use thiserror::Error;

use crate::cluster::{Base, Digits, Topology};
use crate::mapping::PrefixMapping;
use crate::options::{DecommissionOptions, Strategy};
use crate::placement::{Band, Unsatisfiable};
use crate::plan::Plan;
use crate::planner::{Broken, Freed, RebalanceError, Replacement, Role, Solution, Survey, Task};
use crate::proof::Goal;
use crate::util::{Brief, MappingIndex, Shown, debug_struct, plural};

impl PrefixMapping {
    /// Plans to take bases off some services, and moves nothing else.
    ///
    /// Name the services by address, by ID, by location (`paris.rack1`), or as the mapping does.
    /// They get no replicas. Each freed replica goes where its base keeps all caps. The default
    /// [`Strategy`] brings the loads of services nearest to their bands, with a
    /// [proof](Plan::certificate). It spreads the replicas above these bands evenly.
    ///
    /// Other replicas stay, even on unavailable services. So a host can be emptied while another
    /// site is down, and bases can remain invalid.
    ///
    /// # Errors
    ///
    /// [`DecommissionError`], with bases and reasons, if no service can take a freed replica. Also
    /// if the remaining services can't satisfy the rules, or if a name is unknown or ambiguous.
    /// And if [dead bases](DecommissionOptions::dead) would start empty, until an option says what to do.
    ///
    /// # Examples
    ///
    /// The 12 replicas of a host move, and its service is empty afterwards:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.decommission(&cluster, ["host4"], &DecommissionOptions::new(rules))?;
    /// assert_eq!(plan.moves(), 12);
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s4").count(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "evacuate")]
    pub fn decommission(
        &self,
        topology: &Topology,
        services: impl IntoIterator<Item: AsRef<str>>,
        options: &DecommissionOptions,
    ) -> Result<Plan, DecommissionError> {
        let solve = |task: &Task<'_>, survey: Survey<'_>| match options.strategy {
            Strategy::Optimal => Ok(task.solve_decommission(survey)),
            Strategy::FewestBases => place_greedily(task, survey, |load, _| load.cast_signed()),
            Strategy::MostAvailability => place_greedily(task, survey, load_above_band),
        };
        self.plan_decommission(topology, services, options, solve)
    }

    /// Like [`PrefixMapping::decommission`], but a closure chooses the new service of each freed
    /// replica.
    ///
    /// `choose` gets each [`Freed`] replica, in ascending order of bases, and returns an index into
    /// [`Freed::candidates`]. The [`Strategy`] of the options has no effect.
    ///
    /// See also the guide (`guide::strategy`).
    ///
    /// # Errors
    ///
    /// Those of `decommission`, and [`DecommissionError::Declined`] if `choose` returns `None` or
    /// an index beyond the candidates.
    ///
    /// # Examples
    ///
    /// Of two new hosts, the closure always chooses the last one:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let six_hosts = Topology::new((1..=6).map(host))?;
    /// let options = DecommissionOptions::new(rules);
    /// let plan = mapping
    ///     .decommission_with(&six_hosts, ["s4"], &options, |freed| Some(freed.candidates().len() - 1))?;
    /// assert_eq!(mapping.apply(&plan)?.managed_bases("s6").count(), 12);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn decommission_with(
        &self,
        topology: &Topology,
        services: impl IntoIterator<Item: AsRef<str>>,
        options: &DecommissionOptions,
        mut choose: impl FnMut(Freed<'_>) -> Option<usize>,
    ) -> Result<Plan, DecommissionError> {
        let solve =
            |task: &Task<'_>, survey: Survey<'_>| place_by_choice(task, survey, &mut choose);
        self.plan_decommission(topology, services, options, solve)
    }

    /// The decommission of services that are down, as far as there is room. Returns the bases that stay short too.
    #[cfg(feature = "review")]
    pub(crate) fn decommission_within_room(
        &self,
        topology: &Topology,
        services: &[String],
        options: &DecommissionOptions,
    ) -> Option<(Plan, Vec<Base>)> {
        let plan = match self.decommission(topology, services, options) {
            Ok(plan) => plan,
            Err(DecommissionError::NowhereToGo { .. }) => {
                let goal =
                    Goal::Decommission { services: services.to_vec(), options: options.clone() };
                Task::repair(self, topology, &goal, None)?.repair_plan()
            }
            Err(_) => return None,
        };
        let without_room = plan.shortfall().map_or_default(|left| left.without_room.clone());
        Some((plan, without_room))
    }

    /// Checks that a decommission is possible, lets `solve` place the freed replicas, and makes the
    /// plan.
    pub(crate) fn plan_decommission(
        &self,
        topology: &Topology,
        services: impl IntoIterator<Item: AsRef<str>>,
        options: &DecommissionOptions,
        solve: impl FnOnce(&Task<'_>, Survey<'_>) -> Result<Solution, DecommissionError>,
    ) -> Result<Plan, DecommissionError> {
        let services = services.into_iter().map(|name| name.as_ref().to_owned()).collect();
        let rules = self.rules_of_plan(options.rules).map_err(DecommissionError::from_rebalance)?;
        let options = &DecommissionOptions { rules, ..options.clone() };
        let goal = Goal::Decommission { services, options: options.clone() };
        let task = self.decommission_task(topology, &goal, options)?;
        if task.lack_of_room.is_some() {
            return task
                .keeping_data(task.repair_plan())
                .map_err(DecommissionError::from_rebalance);
        }
        let survey = survey_freed(&task, options)?;
        let solution = solve(&task, survey)?;
        // Only the optimal strategy yields a certificate.
        let proof = solution.complete.is_some().then(|| task.prove(&solution));
        task.keeping_data(task.plan(solution.changes, proof))
            .map_err(DecommissionError::from_rebalance)
    }

    /// Resolves the names of a decommission. Fails if the remaining services can't satisfy the
    /// rules.
    fn decommission_task<'a>(
        &'a self,
        topology: &'a Topology,
        goal: &Goal,
        options: &DecommissionOptions,
    ) -> Result<Task<'a>, DecommissionError> {
        let error = match Task::repairing(self, topology, goal) {
            Ok(task) => return Ok(task),
            Err(error) => DecommissionError::from_rebalance(error),
        };

        // An error that names a sufficient maximum load would mislead if the decommission fails
        // even with this maximum. The other failure is then reported instead.
        if let DecommissionError::Unsatisfiable(proof) = &error
            && let Some(needed_max_load) = proof.max_load
        {
            let raised = topology.with_max_loads_raised(needed_max_load);
            if let Ok(task) = Task::new(self, &raised, goal) {
                survey_freed(&task, options)?;
            }
        }
        Err(error)
    }
}

impl Task<'_> {
    /// The plan of a decommission that lacks room, and only replaces replicas that are down.
    fn repair_plan(&self) -> Plan {
        let solution = self.solve_decommission(self.survey());
        let proof = self.prove(&solution);
        self.with_shortfall(self.plan(solution.changes, Some(proof)), 0)
    }
}

/// Lets `choose` place one freed replica after another.
fn place_by_choice(
    task: &Task<'_>,
    survey: Survey<'_>,
    choose: &mut impl FnMut(Freed<'_>) -> Option<usize>,
) -> Result<Solution, DecommissionError> {
    match Replacement::new(task, survey).run(choose) {
        Ok(changes) => Ok(Solution::from(changes)),
        // Without any candidate, `choose` was not asked.
        Err((base, 0)) => Err(DecommissionError::Stranded { base }),
        Err((base, candidates)) => Err(DecommissionError::Declined { base, candidates }),
    }
}

/// Gives each freed replica to the allowed service with the lowest rank. `rank` gets the load and
/// the band of a service.
fn place_greedily(
    task: &Task<'_>,
    survey: Survey<'_>,
    rank: impl Fn(u64, Band) -> i64,
) -> Result<Solution, DecommissionError> {
    match Replacement::new(task, survey).run_least(rank) {
        Ok(changes) => Ok(Solution::from(changes)),
        Err(base) => Err(DecommissionError::Stranded { base }),
    }
}

/// How far a load is above the upper end of its band. Negative if the service has room.
const fn load_above_band(load: u64, band: Band) -> i64 {
    load.cast_signed().saturating_sub_unsigned(band.ceil)
}

/// Surveys the mapping. Fails unless each named base frees a replica, and the caps leave each freed
/// replica a place.
fn survey_freed<'a>(
    task: &'a Task<'_>,
    options: &DecommissionOptions,
) -> Result<Survey<'a>, DecommissionError> {
    let is_leaving = |&name: &MappingIndex| task.roles.role(task.ids.id(name)) == Role::Leaving;
    for &base in options.get_bases().unwrap_or_default() {
        let frees_replica = task.mapping.row(base.index()).iter().any(is_leaving);
        if !frees_replica {
            return Err(DecommissionError::NotHeld { base });
        }
    }

    let survey = task.survey();
    if survey.broken.iter().any(|broken| broken.stuck > 0) {
        return Err(DecommissionError::NowhereToGo { stuck: stuck_groups(task, &survey) });
    }
    Ok(survey)
}

/// Why freed replicas of a base have no place. The groups of an error are in the order of this
/// type.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct StuckReason<'a> {
    /// The number of freed replicas without a place.
    unplaced: u16,
    /// The number of freed replicas for which the rules leave room.
    room: u16,
    /// The services that keep a replica of the base, ascending.
    staying: Vec<&'a str>,
}

/// The bases with a freed replica that no service can take, grouped by reason.
fn stuck_groups(task: &Task<'_>, survey: &Survey<'_>) -> Vec<Stuck> {
    let mut bases_by_reason: BTreeMap<StuckReason<'_>, Vec<Base>> = BTreeMap::new();
    for &Broken { base, need, stuck } in &survey.broken {
        if stuck == 0 {
            continue;
        }
        let index = base as usize;
        let staying = task.names_of(index, Role::Fixed);
        let reason = StuckReason { unplaced: stuck, room: need, staying };
        let base = task.mapping.digits().base(index).expect("a base of the mapping");
        bases_by_reason.entry(reason).or_default().push(base);
    }

    let groups = bases_by_reason.into_iter().map(|(reason, bases)| Stuck {
        freed: reason.unplaced + reason.room,
        room: reason.room,
        staying: reason.staying.into_iter().map(str::to_owned).collect(),
        bases,
    });
    groups.collect()
}

/// Bases with freed replicas that no service can take, all for the same reason.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stuck {
    /// The number of freed replicas of each base.
    pub freed: u16,
    /// The number of freed replicas for which the rules leave room.
    pub room: u16,
    /// The services that keep a replica of each of these bases, in ascending order. All other
    /// services are too close to them or in domains that they fill.
    pub staying: Vec<String>,
    /// The bases, in ascending order.
    pub bases: Vec<Base>,
}

impl fmt::Debug for Stuck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Stuck { freed, room, staying, bases: Brief(bases) } }
    }
}

/// The reason why there is no plan.
///
/// # Examples
///
/// The cluster can satisfy the rules, but this base can't leave `a`:
///
/// ```
/// use meta0::{
///     DecommissionError, DecommissionOptions, Digits, MinDist, PrefixMapping, Rules, Service,
///     Topology,
/// };
///
/// let topology = Topology::new([
///     Service::new("a", "h1.d1".parse()?),
///     Service::new("b", "h2.d1".parse()?),
///     Service::new("c", "h2.d2".parse()?),
/// ])?;
/// let mut mapping = PrefixMapping::new(Digits::try_from(1)?);
/// let base = mapping.digits().base(10).unwrap();
/// mapping.assign_services(base, ["a", "b"])?;
///
/// // `c` is on the same host as `b`, which stays.
/// let options = DecommissionOptions::new(Rules::new(2)?.min_dist(MinDist::HOST)).bases([base]);
/// let refused = mapping.decommission(&topology, ["a"], &options).unwrap_err();
/// let DecommissionError::NowhereToGo { stuck } = &refused else { return Err(refused.into()) };
/// assert_eq!((stuck[0].freed, stuck[0].room, &stuck[0].bases[..]), (1, 0, &[base][..]));
/// assert_eq!(stuck[0].staying, ["b"]);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DecommissionError {
    /// The remaining services can't satisfy the rules. The field has the proof.
    #[error(transparent)]
    Unsatisfiable(Unsatisfiable),
    /// No service can take some of the freed replicas.
    #[error(fmt = write_stuck)]
    NowhereToGo {
        /// The bases, grouped by reason.
        stuck: Vec<Stuck>,
    },
    /// The closure chose none of the services that the rules allow.
    #[error(
        "the strategy chose none of {} for base {}",
        plural(*candidates, "service"), base.first_prefix()
    )]
    Declined {
        /// The base of the freed replica.
        base: Base,
        /// The number of services to choose from.
        candidates: usize,
    },
    /// A service is neither in the topology nor in the mapping.
    #[error("{}", RebalanceError::UnknownService { service: service.clone() })]
    UnknownService {
        /// The name, as the caller gave it.
        service: String,
    },
    /// A name has two meanings: a service, or a name that only the mapping has, and a location of
    /// other services.
    #[error("{}", RebalanceError::AmbiguousService {
        service: service.clone(), address: address.clone(), located: *located
    })]
    AmbiguousService {
        /// The name.
        service: String,
        /// The address of the service with this address or ID; `None` if only the mapping has the
        /// name.
        address: Option<String>,
        /// The number of services at the location.
        located: usize,
    },
    /// None of the services holds this base.
    #[error("base {} is on none of the services to decommission", base.first_prefix())]
    NotHeld {
        /// The base.
        base: Base,
    },
    /// A base has another number of digits than the mapping.
    #[error("{}", RebalanceError::OtherDigits { base: *base, digits: *digits })]
    OtherDigits {
        /// The base.
        base: Base,
        /// The digits of the mapping.
        digits: Digits,
    },
    /// The mapping and the topology together have too many names.
    #[error("{}", RebalanceError::TooManyNames { count: *count })]
    TooManyNames {
        /// The number of names.
        count: usize,
    },
    /// The strategy has filled all services that a base could get to their maximum loads.
    /// [`Strategy::Optimal`] finds a plan.
    #[error(
        "the strategy leaves no service below its maximum load for base {}: use the optimal one",
        base.first_prefix()
    )]
    Stranded {
        /// The base of the freed replica.
        base: Base,
    },
    /// The plan would start dead bases empty. [`DecommissionOptions::dead`] says what to do.
    #[error("{}", RebalanceError::DeadBases { count: *count, first: *first })]
    DeadBases {
        /// The number of these bases.
        count: usize,
        /// The first of them.
        first: Base,
    },
    /// See [`RebalanceError::OtherReplicas`].
    #[error("{}", RebalanceError::OtherReplicas { replicas: *replicas })]
    OtherReplicas {
        /// The most frequent number.
        replicas: usize,
    },
}

impl fmt::Debug for DecommissionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unsatisfiable(proof) => f.debug_tuple("Unsatisfiable").field(proof).finish(),
            Self::NowhereToGo { stuck } => debug_struct!(f, NowhereToGo { stuck: Brief(stuck) }),
            Self::Declined { base, candidates } => debug_struct!(f, Declined { base, candidates }),
            Self::UnknownService { service } => debug_struct!(f, UnknownService { service }),
            Self::AmbiguousService { service, address, located } => {
                debug_struct!(f, AmbiguousService { service, address, located })
            }
            Self::NotHeld { base } => debug_struct!(f, NotHeld { base }),
            Self::OtherDigits { base, digits } => debug_struct!(f, OtherDigits { base, digits }),
            Self::TooManyNames { count } => debug_struct!(f, TooManyNames { count }),
            Self::OtherReplicas { replicas } => debug_struct!(f, OtherReplicas { replicas }),
            Self::Stranded { base } => debug_struct!(f, Stranded { base }),
            Self::DeadBases { count, first } => debug_struct!(f, DeadBases { count, first }),
        }
    }
}

impl DecommissionError {
    /// Converts an error of the planner, which reports all errors as those of a rebalance.
    pub(super) fn from_rebalance(error: RebalanceError) -> Self {
        match error {
            RebalanceError::Unsatisfiable(proof) => Self::Unsatisfiable(proof),
            RebalanceError::UnknownService { service } => Self::UnknownService { service },
            RebalanceError::AmbiguousService { service, address, located } => {
                Self::AmbiguousService { service, address, located }
            }
            RebalanceError::OtherDigits { base, digits } => Self::OtherDigits { base, digits },
            RebalanceError::TooManyNames { count } => Self::TooManyNames { count },
            RebalanceError::DeadBases { count, first } => Self::DeadBases { count, first },
            RebalanceError::OtherReplicas { replicas } => Self::OtherReplicas { replicas },
            RebalanceError::MissingBases { .. } => unreachable!("a missing base frees no replica"),
            RebalanceError::HeldAndDrained { .. } => {
                unreachable!("a decommission doesn't hold the services that it drains")
            }
        }
    }
}

/// The maximum number of groups in a message, and of bases in each group.
const MAX_SHOWN: usize = 4;

/// Writes the message of [`DecommissionError::NowhereToGo`].
fn write_stuck(groups: &[Stuck], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let num_bases: usize = groups.iter().map(|group| group.bases.len()).sum();
    write!(f, "no service can take the replicas of {}", plural(num_bases, "base"))?;
    for group in groups.iter().take(MAX_SHOWN) {
        write_group(group, f)?;
    }
    if groups.len() > MAX_SHOWN {
        write!(f, "; and {} more groups of bases", groups.len() - MAX_SHOWN)?;
    }
    Ok(())
}

/// Writes a group such as `; 2 (0A00, 0B00): 1 to move, room for 0, since the base stays on b`.
fn write_group(group: &Stuck, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let Stuck { freed, room, staying, bases } = group;
    let prefixes: Vec<_> =
        bases.iter().take(MAX_SHOWN).map(|base| base.first_prefix().to_string()).collect();
    let ellipsis = if bases.len() > MAX_SHOWN { ", …" } else { "" };
    write!(f, "; {} ({}{ellipsis}): ", bases.len(), prefixes.join(", "))?;
    write!(f, "{freed} to move, room for {room}")?;
    if !staying.is_empty() {
        write!(f, ", since the base stays on {}", Shown(&staying.join(", ")))?;
    }
    Ok(())
}
