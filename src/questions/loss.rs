//! The loss of given services: the bases that it hurts, and how the other services take over.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use crate::check::{CheckOptions, CheckReport};
use crate::cluster::{Base, Rules, ServiceIndex, Tolerance, Topology, short_names};
use crate::impact::Harm;
use crate::mapping::{PrefixMapping, distinct};
use crate::options::{DeadBases, RebalanceOptions};
use crate::plan::Plan;
use crate::planner::RebalanceError;
use crate::questions::comparison::Outlook;
use crate::review::Review;
use crate::util::{Brief, debug_struct, padded, plural, serialize_object};

/// The options of [`PrefixMapping::lose`].
///
/// With serde, they are an object with the keys `rules`, `tolerance`, `hold`, `hold_bases` and `temporary`.
/// An absent key has its default, and an unknown key is an error.
#[must_use]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LossOptions {
    rules: Rules,
    tolerance: Tolerance,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    hold: Vec<String>,
    #[serde(with = "short_names")]
    hold_bases: Vec<Base>,
    #[serde(rename = "temporary")]
    is_temporary: bool,
}

impl LossOptions {
    /// Options for a permanent loss, after which the other services take over according to these
    /// rules.
    pub const fn new(rules: Rules) -> Self {
        Self {
            rules,
            tolerance: Tolerance::ZERO,
            hold: Vec::new(),
            hold_bases: Vec::new(),
            is_temporary: false,
        }
    }

    /// Sets how far a load can be outside its share, as a part of the share. The default is 0.
    pub const fn tolerance(mut self, tolerance: Tolerance) -> Self {
        self.tolerance = tolerance;
        self
    }

    /// Adds services that keep their replicas and get no new ones, as with [`RebalanceOptions::hold`]. The
    /// default is none.
    pub fn hold(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.hold.extend(services.into_iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// Adds bases that keep their services when others take over, as with
    /// [`RebalanceOptions::hold_bases`]. The default is none.
    pub fn hold_bases(mut self, bases: impl IntoIterator<Item = Base>) -> Self {
        self.hold_bases.extend(bases);
        self
    }

    /// Makes the loss temporary: the services return with all their replicas, as after a reboot. So
    /// nothing is planned.
    pub const fn temporary(mut self) -> Self {
        self.is_temporary = true;
        self
    }
}

/// A base that a loss takes replicas from.
///
/// Prints as `base 0A00 has 1 of 3 replicas left`. Serializes as an object with `base` (its 4-digit
/// prefix), `replicas`, `before` and `left`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct WeakenedBase {
    /// The base.
    pub base: Base,
    /// The number of services that the mapping names for the base.
    pub replicas: u16,
    /// The number of these services that were up before the loss.
    pub before: u16,
    /// The number of these services that are up after the loss.
    pub left: u16,
}

impl WeakenedBase {
    /// Whether the loss does this harm to the base. False if the base had it before.
    #[must_use]
    pub const fn is_hurt(self, harm: Harm) -> bool {
        let needed = harm.needed(self.replicas);
        self.left < needed && self.before >= needed
    }
}

impl fmt::Display for WeakenedBase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { base, replicas, left, .. } = self;
        let plural = if *replicas == 1 { "" } else { "s" };
        let base = base.first_prefix();
        padded(f, format_args!("base {base} has {left} of {replicas} replica{plural} left"))
    }
}

/// The effects of the loss of some services.
///
/// Made by [`PrefixMapping::lose`]. Prints as a short text. Serde leaves out the plan. It writes an
/// object:
///
/// | key | value |
/// |---|---|
/// | `lost` | the addresses of the services |
/// | `without_quorum`, `dead` | the number of bases that the loss [hurts](Self::hurt) |
/// | `short` | the number of bases that lack 1 replica, 2 replicas, and so on |
/// | `bases` | the bases that lose replicas |
/// | `before`, `meanwhile`, `after` | checks before and after the loss, and after the plan |
///
/// The plan is not in this object. It has its own format.
///
/// # Examples
///
/// ```
/// use meta0::questions::{Harm, LossOptions};
/// use meta0::{BootstrapOptions, Digits, Level, PrefixMapping, Rules, Service, Topology};
///
/// let service = |n: u8| Service::new(format!("s{n}"), format!("host{}.disk{n}", n / 2).parse().unwrap());
/// let topology = Topology::new((0..10).map(service))?;
/// let rules = Rules::new(3)?.min_dist("2".parse()?);
/// let digits = Digits::try_from(2)?;
/// let mapping = PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules))?;
///
/// let loss = mapping.lose(&topology, &topology.select_all(["host1"])?, &LossOptions::new(rules))?;
/// assert!(loss.services().eq(["s2", "s3"]));
/// // No base has two replicas on one host: all keep their quorum.
/// assert_eq!((loss.hurt(Harm::WithoutQuorum), loss.meanwhile.tolerated(Level::Host)), (0, Some(0)));
/// // Each base that lacks a replica gets one elsewhere, and is as safe as before.
/// let moves = loss.plan().map(|plan| plan.moves());
/// assert_eq!(moves, Some(loss.bases.len()));
/// assert_eq!(loss.after().and_then(|after| after.tolerated(Level::Host)), Some(1));
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Loss {
    services: Vec<String>,
    /// The number of replicas that the rules want.
    wanted: u16,
    /// The bases that lose replicas, ascending.
    pub bases: Vec<WeakenedBase>,
    /// The check of the mapping before the loss.
    pub before: CheckReport,
    /// The check of the same mapping after the loss, before any repair.
    ///
    /// It shows how many more domains can fail. If the other services can't satisfy the rules, it
    /// has the proof.
    pub meanwhile: CheckReport,
    takeover: Option<Outlook>,
}

impl fmt::Debug for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Loss {
            services: Brief(services), wanted, bases: Brief(bases), before, meanwhile, takeover,
        }}
    }
}

impl Loss {
    /// The addresses of the lost services, ascending.
    pub fn services(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        self.services.iter().map(String::as_str)
    }

    /// The number of bases to which the loss does this harm.
    ///
    /// Bases that had it before don't count. Dead bases are also without a quorum.
    #[must_use]
    pub fn hurt(&self, harm: Harm) -> usize {
        self.bases.iter().filter(|base| base.is_hurt(harm)).count()
    }

    /// For each number of missing replicas, the number of bases that lack so many.
    ///
    /// Only bases that lose replicas count. They are compared with the number of replicas that the
    /// rules want.
    #[must_use]
    pub fn short(&self) -> BTreeMap<u16, usize> {
        let mut short = BTreeMap::new();
        for base in &self.bases {
            let lacking = self.wanted.saturating_sub(base.left);
            if lacking > 0 {
                *short.entry(lacking).or_default() += 1;
            }
        }
        short
    }

    /// The plan with which the other services take over: a rebalance without the lost services.
    ///
    /// `None` if the loss is temporary, or if there is no [plan](PrefixMapping::rebalance) for the other services.
    #[must_use]
    pub fn plan(&self) -> Option<&Plan> {
        self.takeover.as_ref().map(|outlook| &outlook.plan)
    }

    /// The same loss with the repair of the command line: the review of a rebalance in which the lost
    /// services are down.
    #[must_use]
    pub fn repaired_by(self, review: &Review) -> Self {
        Self { takeover: Some(Outlook::reviewed(review)), ..self }
    }

    /// The check of the mapping after the plan.
    #[must_use]
    pub fn after(&self) -> Option<&CheckReport> {
        self.takeover.as_ref().map(|outlook| &outlook.report)
    }
}

impl Serialize for Loss {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            lost: self.services,
            without_quorum: self.hurt(Harm::WithoutQuorum),
            dead: self.hurt(Harm::Dead),
            short: self.short(),
            bases: self.bases,
            before: self.before,
            meanwhile: self.meanwhile,
            after: self.after(),
        })
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let services = plural(self.services.len(), "service");
        let bases = plural(self.bases.len(), "base");
        let lose = if self.bases.len() == 1 { "loses" } else { "lose" };
        write!(f, "{services} lost: {bases} {lose} replicas, ")?;

        let without_quorum = self.hurt(Harm::WithoutQuorum);
        let dead = self.hurt(Harm::Dead);
        write!(f, "{without_quorum} their quorum, {dead} all replicas")?;

        if let Some(plan) = self.plan() {
            write!(f, "; repaired by {plan}")?;
        }
        Ok(())
    }
}

impl PrefixMapping {
    /// Finds the effects of a loss of services: the bases that it hurts, how many more domains can
    /// fail, and how the other services take over.
    ///
    /// The plan is that of [`PrefixMapping::rebalance`] on the topology with the services
    /// [down](Topology::with_down).
    ///
    /// Indices of another topology are ignored if they are out of range here.
    ///
    /// # Errors
    ///
    /// [`RebalanceError`] if the rules can be satisfied and there is still no plan, for example
    /// because they want more replicas than a mapping has room for. Rules that the other services
    /// can't satisfy are not an error: [`Loss::meanwhile`] has the proof.
    ///
    /// # Examples
    ///
    /// The loss of a host stops no base, and its repair copies 12 replicas:
    ///
    /// ```
    /// use meta0::questions::{Harm, LossOptions};
    #[doc = crate::util::example!(mapping)]
    ///
    /// let loss = mapping.lose(&cluster, &cluster.select("host4"), &LossOptions::new(rules))?;
    /// assert_eq!(loss.hurt(Harm::WithoutQuorum), 0);
    /// assert_eq!(loss.plan().map(Plan::moves), Some(12));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "simulate")]
    #[expect(clippy::missing_panics_doc, reason = "a plan applies to its own mapping")]
    pub fn lose(
        &self,
        topology: &Topology,
        services: &[ServiceIndex],
        options: &LossOptions,
    ) -> Result<Loss, RebalanceError> {
        let LossOptions { rules, tolerance, is_temporary, .. } = *options;
        let rules = self.rules_of_plan(rules)?;
        let (mapping, places) = self.located(topology);
        let degraded = topology.with_down(services);
        let check_options = CheckOptions::new(rules).tolerance(tolerance);
        let meanwhile = mapping.check(&degraded, &check_options);

        let takeover = if is_temporary {
            None
        } else {
            let held_bases = options.hold_bases.iter().copied().chain(mapping.missing_bases());
            let repair = RebalanceOptions::new(rules)
                .tolerance(tolerance)
                .hold(&options.hold)
                .hold_bases(held_bases)
                .dead(DeadBases::Leave);
            let outlook = |plan| {
                let after = mapping.apply(&plan).expect("the plan is for this mapping");
                Outlook::new(plan, &after, &degraded, &repair)
            };
            match mapping.rebalance(&degraded, &repair) {
                Err(_) if meanwhile.unsatisfiable().is_some() => None,
                plan => Some(outlook(plan?)),
            }
        };

        Ok(Loss {
            services: lost_addresses(topology, &degraded),
            wanted: rules.replicas(),
            bases: weakened_bases(&mapping, &topology.are_up(&places), &degraded.are_up(&places)),
            before: mapping.check(topology, &check_options),
            meanwhile,
            takeover,
        })
    }
}

/// The addresses of the services that are up before a loss, and down after it.
fn lost_addresses(before: &Topology, after: &Topology) -> Vec<String> {
    let mut addresses = Vec::new();
    for (old, new) in before.services().iter().zip(after.services()) {
        if old.is_up() && !new.is_up() {
            addresses.push(old.address().to_owned());
        }
    }
    addresses
}

/// The bases that have fewer replicas up after the loss. `was_up` and `is_up` have the state of
/// each name of the mapping before and after it.
fn weakened_bases(mapping: &PrefixMapping, was_up: &[bool], is_up: &[bool]) -> Vec<WeakenedBase> {
    let narrow = |count: usize| u16::try_from(count).expect("at most 65,535 services");
    let mut bases = Vec::new();
    for (base, row) in mapping.digits().bases().zip(mapping.rows()) {
        let count_up = |up: &[bool]| narrow(distinct(row).filter(|name| up[name.index()]).count());
        let before = count_up(was_up);
        let left = count_up(is_up);
        if left < before {
            let replicas = narrow(distinct(row).count());
            bases.push(WeakenedBase { base, replicas, before, left });
        }
    }
    bases
}
