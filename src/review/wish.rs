//! The operation that a review is about.

use crate::cluster::{Base, InputError};
use crate::mapping::Naming;
use crate::options::Strategy;

/// What to plan. Services are [named](Naming) as on the command line.
///
/// A setting that the operation ignores is a [`Mistake`](super::Mistake) of the review.
#[must_use]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Wish {
    pub(super) operation: Operation,
    pub(super) bases: Option<Vec<Base>>,
    pub(super) strategy: Strategy,
    pub(super) skips_advice: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Operation {
    Bootstrap {
        seed: u64,
    },
    Check,
    #[default]
    Rebalance,
    Decommission {
        services: Vec<String>,
    },
    Replace {
        old: Vec<String>,
        /// The replacement of each old name.
        new: Vec<String>,
        /// Whether only replicas of the old services move.
        only: bool,
    },
}

impl Wish {
    fn of(operation: Operation) -> Self {
        Self { operation, ..Self::default() }
    }

    /// A [first mapping](crate::PrefixMapping::bootstrap), for a setup whose mapping is empty. It
    /// is the mapping after the plan.
    ///
    /// Drained, held and put-locked services get no replicas. The tolerance and the held bases
    /// apply only to later plans. Another seed changes which services have bases in common.
    pub fn bootstrap(seed: u64) -> Self {
        Self::of(Operation::Bootstrap { seed })
    }

    /// No change: the plan is empty, and the review is about the mapping as it is. Its advice is
    /// for a rebalance, or names other rules that the mapping fits. If most bases contradict the default
    /// replicas or digits, it takes theirs.
    pub fn check() -> Self {
        Self::of(Operation::Check)
    }

    /// A [rebalance](crate::PrefixMapping::rebalance).
    pub fn rebalance() -> Self {
        Self::of(Operation::Rebalance)
    }

    /// A [decommission](crate::PrefixMapping::decommission). Held bases stay on the services.
    pub fn decommission(services: impl IntoIterator<Item: Into<String>>) -> Self {
        let services = services.into_iter().map(Into::into).collect();
        Self::of(Operation::Decommission { services })
    }

    /// A [replacement](crate::PrefixMapping::replace), with pairs of an old and a new name.
    /// With `only`, nothing else moves. A new service without a weight gets that of its old one.
    pub fn replace<N: Into<String>>(pairs: impl IntoIterator<Item = [N; 2]>, only: bool) -> Self {
        let pairs = pairs.into_iter().map(|[old, new]| (old.into(), new.into()));
        let (old, new): (Vec<_>, Vec<_>) = pairs.unzip();
        if !old.is_empty() {
            return Self::of(Operation::Replace { old, new, only });
        }
        // Without pairs, the wish is a rebalance, or with `only` a decommission of no service.
        if only { Self::decommission(old) } else { Self::rebalance() }
    }

    /// Limits a decommission to some bases. Defaults to all.
    pub fn bases(self, bases: impl IntoIterator<Item = Base>) -> Self {
        Self { bases: Some(bases.into_iter().collect()), ..self }
    }

    /// Sets the strategy of a decommission. Defaults to the optimal one.
    pub fn strategy(self, strategy: Strategy) -> Self {
        Self { strategy, ..self }
    }

    /// Saves the plans that a monitor doesn't need: the review has no [advice](super::Review::advice), and no
    /// [repair](super::Review::repair). Its plan and its verdict are the same, and its drawbacks keep their
    /// [proposals](super::Drawback::proposals). A refusal still has its remedies.
    pub fn without_advice(self) -> Self {
        Self { skips_advice: true, ..self }
    }

    pub(super) const fn is_bootstrap(&self) -> bool {
        matches!(self.operation, Operation::Bootstrap { .. })
    }

    pub(super) const fn is_check(&self) -> bool {
        matches!(self.operation, Operation::Check)
    }

    pub(super) const fn is_rebalance(&self) -> bool {
        matches!(self.operation, Operation::Rebalance)
    }

    /// Whether the review is about a change of a mapping, and not about a mapping.
    pub(super) const fn has_moves(&self) -> bool {
        !self.is_bootstrap() && !self.is_check()
    }

    pub(super) const fn is_decommission(&self) -> bool {
        matches!(self.operation, Operation::Decommission { .. })
    }

    /// Whether only replicas of the leaving services move.
    pub(super) const fn moves_nothing_else(&self) -> bool {
        self.is_decommission() || matches!(self.operation, Operation::Replace { only: true, .. })
    }

    /// The services that are to lose some or all replicas.
    pub(super) fn leaving(&self) -> &[String] {
        match &self.operation {
            Operation::Decommission { services: old } | Operation::Replace { old, .. } => old,
            Operation::Bootstrap { .. } | Operation::Check | Operation::Rebalance => &[],
        }
    }

    /// The services that are to lose all replicas.
    pub(super) fn emptied(&self) -> &[String] {
        if self.bases.is_some() { &[] } else { self.leaving() }
    }

    /// The services that replace the leaving ones.
    pub(super) fn joining(&self) -> &[String] {
        match &self.operation {
            Operation::Replace { new, .. } => new,
            _ => &[],
        }
    }

    /// The names of the settings that the operation ignores.
    pub(super) fn ignored_settings(&self) -> Vec<&'static str> {
        let mut ignored = Vec::new();
        if self.is_decommission() {
            return ignored;
        }
        if self.bases.is_some() {
            ignored.push("bases");
        }
        if self.strategy != Strategy::default() {
            ignored.push("strategy");
        }
        ignored
    }

    /// The same wish with exact names, and without the settings that its operation ignores.
    pub(super) fn resolved(&self, naming: Naming<'_>) -> Result<Self, InputError> {
        let exact_names = |names: &[String]| -> Result<Vec<String>, InputError> {
            names.iter().map(|name| naming.one(name)).collect()
        };
        let operation = match &self.operation {
            Operation::Decommission { services } => {
                let operation = Operation::Decommission { services: naming.all(services)? };
                return Ok(Self { operation, ..self.clone() });
            }
            Operation::Replace { old, new, only } => {
                // `Naming::one` accepts unknown names, but an old service must be known.
                naming.all(old)?;
                Operation::Replace { old: exact_names(old)?, new: exact_names(new)?, only: *only }
            }
            other => other.clone(),
        };
        Ok(Self { skips_advice: self.skips_advice, ..Self::of(operation) })
    }
}
