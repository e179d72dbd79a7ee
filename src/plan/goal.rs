//! What a plan is for, what it proves, and what it leaves undone.

use super::{Origin, Plan, Shortfall};
use crate::proof::{Certificate, Goal};

/// # Goal and proof
impl Plan {
    /// The goal of the plan: the operation that made it, with its options.
    ///
    /// Every name in it is resolved: it is the address of a service, or a name that only the
    /// mapping has. `None` for a diff, an inverse, and a part of a plan.
    #[must_use]
    pub fn goal(&self) -> Option<&Goal> {
        match &self.origin {
            Origin::Goal(goal) => Some(goal),
            Origin::Diff | Origin::Undo | Origin::Part => None,
        }
    }

    /// The services that the plan drains: they lose all replicas and get none. Ascending.
    ///
    /// Each is named by its address, or as in the mapping if the topology doesn't have it.
    /// [`Plan::target`] is the cluster with these services drained.
    ///
    /// # Examples
    ///
    /// The plan names the service that the location stood for:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["host4"]))?;
    /// assert_eq!(plan.drained().collect::<Vec<_>>(), ["s4"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn drained(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        let drained: &[String] = match self.goal() {
            Some(Goal::Rebalance(options)) => options.get_drain(),
            Some(Goal::Decommission { options, .. }) => options.get_drain(),
            None => &[],
        };
        drained.iter().map(AsRef::as_ref)
    }

    /// The services that the plan holds: they keep their replicas and get no new ones. Ascending,
    /// with the same names as in [`Plan::drained`].
    pub fn held(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        let held: &[String] = match self.goal() {
            Some(Goal::Rebalance(options)) => options.get_hold(),
            Some(Goal::Decommission { options, .. }) => options.get_hold(),
            None => &[],
        };
        held.iter().map(AsRef::as_ref)
    }

    /// The problems that the plan leaves, with the reasons.
    ///
    /// `None` if nothing is left. A plan without restrictions leaves nothing. Also `None` for a
    /// plan that was read from a file: [`Verified::report`](super::Verified::report) has the check of its result.
    ///
    /// # Examples
    ///
    /// A limited drain leaves 7 of 12 replicas, which still break a rule:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["s4"]).max_moves(5))?;
    /// let left = plan.shortfall().unwrap();
    /// assert_eq!(left.report.breaches(), 7);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn shortfall(&self) -> Option<&Shortfall> {
        self.shortfall.as_deref()
    }

    /// Whether the plan is proven to have the fewest moves: their number equals the lower bound.
    ///
    /// # Examples
    ///
    /// A rebalance has a proof, and a diff with as many moves has none:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["s4"]))?;
    /// assert!(plan.is_minimal());
    /// assert!(!mapping.diff(&mapping.apply(&plan)?, None)?.is_minimal());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn is_minimal(&self) -> bool {
        self.lower_bound() == Some(self.moves())
    }

    /// A lower bound on the moves of every plan with the same goal, proven by the certificate.
    ///
    /// `None` without a certificate. If the number of moves is limited, the bound is for the
    /// complete plan.
    ///
    /// # Examples
    ///
    /// A limited plan has 5 moves, and proves that the whole drain needs 12:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["s4"]).max_moves(5))?;
    /// assert_eq!((plan.moves(), plan.lower_bound()), (5, Some(12)));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn lower_bound(&self) -> Option<usize> {
        self.proof.as_ref().map(|proof| proof.lower_bound)
    }

    /// The numbers from which anyone can recompute the lower bound.
    ///
    /// `None` for plans that don't look for the fewest moves: a diff, an inverse, a part of a plan,
    /// and a decommission with a strategy other than the optimal one.
    #[must_use]
    pub fn certificate(&self) -> Option<&Certificate> {
        self.proof.as_ref().map(|proof| &proof.certificate)
    }
}
