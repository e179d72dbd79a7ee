//! What a plan with restrictions leaves undone, and why.

use std::fmt;

use serde::Serialize;

use crate::check::CheckReport;
use crate::cluster::Base;
use crate::proof::Budget;
use crate::util::{Shown, first_few, plural};

/// The maximum number of held services that the text names.
const SHOWN: usize = 3;

/// The problems that a plan leaves because of its restrictions.
///
/// Prints as one line, with the reasons. Serializes as an object with the keys `report`, `held`,
/// `held_bases`, `moves` and `budget`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Shortfall {
    pub(crate) report: CheckReport,
    pub(crate) held: Vec<String>,
    pub(crate) held_bases: Vec<Base>,
    pub(crate) moves: usize,
    pub(crate) budget: Option<Budget>,
}

impl Shortfall {
    /// The check of the mapping after the plan: broken rules, and loads outside their bands.
    #[must_use]
    pub const fn report(&self) -> &CheckReport {
        &self.report
    }

    /// The held services, by address, or as in the mapping if the topology doesn't have them;
    /// ascending.
    #[must_use]
    pub fn held(&self) -> &[String] {
        &self.held
    }

    /// The held bases; ascending.
    #[must_use]
    pub fn held_bases(&self) -> &[Base] {
        &self.held_bases
    }

    /// The number of moves of the complete plan, minus those of this plan. It is 0 without limits
    /// on moves.
    #[must_use]
    pub const fn moves(&self) -> usize {
        self.moves
    }

    /// A comparison with all other plans that have as many moves.
    ///
    /// `None` without a maximum number of moves for the whole plan. Also `None` if services or bases
    /// are held and the maximum allows the complete plan.
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
    /// # let service = |n: u8| Service::new(format!("s{n}"), format!("host{n}.d0").parse().unwrap());
    /// # let cluster = Topology::new((1..=6).map(service))?;
    /// # let (rules, digits) = (Rules::new(3)?, Digits::try_from(2)?);
    /// # let mapping = PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules))?;
    /// // One of 6 hosts is drained. So 128 bases need another one, but only 50 moves are allowed.
    /// let options = RebalanceOptions::new(rules).drain(["s1"]).max_moves(50);
    /// let plan = mapping.rebalance(&cluster, &options)?;
    /// assert_eq!((plan.moves(), plan.lower_bound()), (50, Some(128)));
    ///
    /// let shortfall = plan.shortfall().ok_or("all is done")?;
    /// assert_eq!((shortfall.moves(), shortfall.report().breaches()), (78, 78));
    /// assert!(shortfall.to_string().ends_with("; at least 78 more moves are needed"));
    /// let budget = shortfall.budget().ok_or("moves are limited")?;
    /// assert_eq!((budget.to_mend_before(), budget.to_mend()), (128, 78));
    /// assert!(budget.is_best());
    /// assert_eq!(
    ///     budget.to_string(),
    ///     "50 moves repair 50 of 128 invalid bases, leave 78 of 128 replicas misplaced; no plan \
    ///      does more; the next improvement takes 1 move"
    /// );
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn budget(&self) -> Option<&Budget> {
        self.budget.as_ref()
    }

    fn reasons(&self) -> Vec<String> {
        let names = first_few(self.held.iter().map(|name| Shown(name)), SHOWN);
        let are = |count: usize| if count == 1 { "is" } else { "are" };
        let count = |count: usize, noun| format!("{} {}", plural(count as u64, noun), are(count));
        let reasons = [
            (
                self.held.len(),
                format!("{} held or put-locked ({names})", count(self.held.len(), "service")),
            ),
            (self.held_bases.len(), count(self.held_bases.len(), "base") + " held"),
            (self.moves, format!("at least {} needed", count(self.moves, "more move"))),
        ];
        reasons.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text).collect()
    }
}

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "left: {}", self.report.faults())?;
        let reasons = self.reasons();
        if reasons.is_empty() { Ok(()) } else { write!(f, "; {}", reasons.join("; ")) }
    }
}
