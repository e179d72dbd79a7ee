//! Whether a plan makes a cluster less safe.
//!
//! A mapping can be safer than its rules require, and a minimal plan keeps only what they require.

use std::fmt;

use serde::Serialize;

use super::undamaged::Undamaged;
use crate::check::{CheckOptions, CheckReport, Spread};
use crate::cluster::{Level, Topology};
use crate::impact::{DomainsLost, Harm, WorstOptions};
use crate::mapping::PrefixMapping;
use crate::plan::{ApplyError, Plan};
use crate::proof::RebalanceOptions;
use crate::util::{Shown, plural};

/// The maximum number of steps of a search for the worst loss. A loss that stops bases is found
/// early, and further steps only find a worse one.
pub(crate) const SEARCH_STEPS: u64 = 4_000_000;

/// The number of examples of each kind of breach in the checks.
const EXAMPLES: usize = 3;

/// The ways in which a plan makes a cluster less safe. [`Plan::safety`] finds them.
///
/// Prints as a line for each, or as `as safe as before`. Serializes as an object with its fields.
///
/// # Examples
///
/// A host joins the backup site, which then has the majority of some bases:
///
/// ```
/// use meta0::questions::Harm;
/// use meta0::{BootstrapOptions, Digits, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// let site = |n: u8| if n < 6 { "main" } else { "backup" };
/// let service = |n: u8| Service::new(format!("s{n}"), format!("{}.r.h{n}.d", site(n)).parse().unwrap());
/// let (rules, digits) = (Rules::new(3)?, Digits::try_from(2)?);
/// let mapping = PrefixMapping::bootstrap(&Topology::new((0..9).map(service))?, digits, &BootstrapOptions::new(rules))?;
///
/// let (grown, options) = (Topology::new((0..10).map(service))?, RebalanceOptions::new(rules));
/// let safety = mapping.rebalance(&grown, &options)?.safety(&mapping, &grown, &options)?;
/// assert_eq!(safety.losses[0].domains, ["backup"]);
///
/// let (rules, capped) = mapping.keep_tolerance(&grown, rules, Level::Site, Harm::WithoutQuorum)?;
/// let options = RebalanceOptions::new(rules);
/// assert!(mapping.rebalance(&capped, &options)?.safety(&mapping, &capped, &options)?.is_kept());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Safety {
    /// The losses that stop bases after the plan, and none before. The coarsest level comes first.
    pub losses: Vec<ToleranceDrop>,
    /// The losses that destroy bases after the plan, and none before, in the same order.
    pub confined: Vec<Confined>,
    /// The number of bases that are [crowded](Spread) after the plan, and more so than before.
    pub crowded: usize,
    /// The spread before the plan.
    pub spread_before: Spread,
    /// The spread after the plan.
    pub spread_after: Spread,
    /// The check before the plan, with three examples of each kind of breach. Serde leaves it out.
    #[serde(skip)]
    pub check_before: CheckReport,
    /// The same after the plan, when drained services are unavailable.
    #[serde(skip)]
    pub check_after: CheckReport,
}

/// A level at which a cluster survives fewer losses after a plan: fewer domains can fail, or the
/// loss of certain ones stops bases.
///
/// Prints as a sentence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ToleranceDrop {
    /// The level.
    pub level: Level,
    /// The number of domains that can fail before the plan, whichever they are.
    pub before: u32,
    /// The same after it. `None` if some base has no quorum even without a loss.
    pub after: Option<u32>,
    /// If both are 0, the domains whose loss stops bases only after the plan, the worst first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub domains: Vec<String>,
    /// The number of bases that the worst of these losses stops.
    pub bases: u32,
    /// Whether this is certainly the worst loss.
    #[serde(skip)]
    is_exact: bool,
}

/// A level at which bases have all their replicas in one domain after a plan, and none had before.
///
/// Prints as a sentence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Confined {
    /// The level.
    pub level: Level,
    /// If other domains had such bases before, the one that had none and has the most.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// The number of these bases.
    pub bases: u64,
}

impl Plan {
    /// Finds out whether the plan makes the cluster less safe. A plan can do this and keep all rules.
    /// [`PrefixMapping::keep_tolerance`] and [`Rules::spread`](crate::Rules::spread) prevent it.
    ///
    /// `mapping` and `topology` are those before the plan. Of the options, the rules, the tolerance
    /// and the drained services count. Services that are down count as up, since people rebalance
    /// when something is down. Takes a few passes over the table.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] if the plan was made for another mapping.
    pub fn safety(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Result<Safety, ApplyError> {
        let drained: Vec<_> = options.drain.iter().flat_map(|it| topology.select(it)).collect();
        let after = (&mapping.apply(self)?, &self.target(topology).drained(&drained));
        Ok(self.safety_between((mapping, topology), after, options))
    }

    /// Like [`Plan::safety`], if the result of the plan is known.
    pub(crate) fn safety_between(
        &self,
        (mapping, topology): (&PrefixMapping, &Topology),
        (after, target): (&PrefixMapping, &Topology),
        options: &RebalanceOptions,
    ) -> Safety {
        let rules = options.rules;
        let spread_before = mapping.spread(topology, rules);
        let is_same = self.is_empty() && target == topology;
        let spread_after =
            if is_same { spread_before.clone() } else { after.spread(target, rules) };
        let check = CheckOptions::new(rules).tolerance(options.get_tolerance()).examples(EXAMPLES);
        let (check_before, check_after) =
            (mapping.check(topology, &check), after.check(target, &check));
        let was = Undamaged::new(mapping, topology, rules, Some(&check_before));
        let is = Undamaged::new(after, target, rules, Some(&check_after));
        let spreads =
            [was.spread(Some(&spread_before), rules), is.spread(Some(&spread_after), rules)];
        let confined = |level| match spreads.each_ref().map(|spread| spread.confined(level)) {
            [_, 0] => None,
            [0, bases] => Some(Confined { level, domain: None, bases }),
            _ => {
                let (domain, bases) = was.newly_vital(&is, level, Harm::Dead).into_iter().next()?;
                Some(Confined { level, domain: Some(domain), bases: bases.into() })
            }
        };
        let confined = Level::ALL.into_iter().filter_map(confined).collect();
        let losses =
            Level::ALL.into_iter().filter_map(|it| ToleranceDrop::new(&was, &is, it)).collect();
        let crowded = if self.is_empty() || spread_after.crowded().is_empty() {
            0
        } else {
            after.bases_more_crowded_than(mapping, target, rules).len()
        };
        Safety { losses, confined, crowded, spread_before, spread_after, check_before, check_after }
    }
}

impl Safety {
    /// Whether the cluster is as safe after the plan as before.
    #[must_use]
    pub const fn is_kept(&self) -> bool {
        self.losses.is_empty() && self.confined.is_empty() && self.crowded == 0
    }
}

impl ToleranceDrop {
    fn new(was: &Undamaged<'_>, is: &Undamaged<'_>, level: Level) -> Option<Self> {
        let (before, after) = (was.check.tolerated(level)?, is.check.tolerated(level));
        if after < Some(before) {
            let all = is.topology.domains(level).len();
            let count = usize::try_from(before).map_or(all, |count| count.min(all));
            let options = WorstOptions::new(level, count).examples(1).max_steps(SEARCH_STEPS);
            let losses = is.mapping.worst_losses(&is.topology, &options);
            let bases = losses.hurt_already() + losses.worst().first().map_or(0, DomainsLost::hurt);
            let is_exact = losses.is_exact();
            return Some(Self { level, before, after, domains: Vec::new(), bases, is_exact });
        }
        let vital = (after == Some(0)).then(|| was.newly_vital(is, level, Harm::WithoutQuorum))?;
        let (bases, domains) = (vital.first()?.1, vital.into_iter().map(|it| it.0).collect());
        Some(Self { level, before, after, domains, bases, is_exact: true })
    }
}

impl fmt::Display for Safety {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let crowded = (self.crowded > 0).then(|| {
            let bases = plural(self.crowded as u64, "base");
            format!("this plan crowds {bases}: more replicas share a domain than after a bootstrap")
        });
        // One loss of each kind says enough: the others follow from it, or are less harmful.
        let losses = self.losses.first().map(ToString::to_string).into_iter();
        let lines: Vec<_> =
            losses.chain(self.confined.last().map(ToString::to_string)).chain(crowded).collect();
        f.write_str(&if lines.is_empty() {
            "as safe as before".to_owned()
        } else {
            lines.join("\n")
        })
    }
}

impl fmt::Display for ToleranceDrop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { level, before, domains, bases, is_exact, .. } = self;
        let named = domains.first().map(|name| format!("{level} {}", Shown(name)));
        let lost = named.unwrap_or_else(|| plural((*before).into(), &level.to_string()));
        let (at_least, bases) =
            (if *is_exact { "" } else { "at least " }, plural((*bases).into(), "base"));
        write!(
            f,
            "the loss of {lost} can stop {at_least}{bases} after this plan, and none before"
        )?;
        match domains.len() {
            0 | 1 => Ok(()),
            all => write!(
                f,
                "; the same holds for {}",
                plural(all as u64 - 1, &format!("more {level}"))
            ),
        }
    }
}

impl fmt::Display for Confined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { level, domain, bases } = self;
        let have = if *bases == 1 { "has" } else { "have" };
        write!(f, "{} {have} all replicas in ", plural(*bases, "base"))?;
        match domain {
            Some(name) => write!(f, "{level} {}", Shown(name))?,
            None => write!(f, "one {level}")?,
        }
        f.write_str(" after this plan, and none before: its loss destroys data")
    }
}
