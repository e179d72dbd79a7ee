//! The operation that a review is about.

use crate::cluster::{Base, InputError};
use crate::mapping::Naming;
use crate::proof::Strategy;

/// What to plan. Services are [named](Naming) as on the command line.
#[must_use]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Wish {
    /// The services that leave.
    pub(super) old: Vec<String>,
    /// Their replacements. Empty for the other operations.
    pub(super) new: Vec<String>,
    /// Whether only replicas of the old services move.
    pub(super) only: bool,
    pub(super) bases: Option<Vec<Base>>,
    pub(super) strategy: Strategy,
    pub(super) keeps_tolerance: bool,
}

impl Wish {
    /// A [rebalance](crate::PrefixMapping::rebalance).
    pub fn rebalance() -> Self {
        Self::default()
    }

    /// A [decommission](crate::PrefixMapping::decommission). Held bases stay on the services.
    pub fn decommission(services: impl IntoIterator<Item: Into<String>>) -> Self {
        Self { old: services.into_iter().map(Into::into).collect(), only: true, ..Self::default() }
    }

    /// A [replacement](crate::PrefixMapping::replace_pairs), with pairs of an old and a new name.
    /// With `only`, nothing else moves.
    pub fn replace<N: Into<String>>(pairs: impl IntoIterator<Item = [N; 2]>, only: bool) -> Self {
        let (old, new) = pairs.into_iter().map(|[old, new]| (old.into(), new.into())).unzip();
        Self { old, new, only, ..Self::default() }
    }

    /// Limits a decommission to some bases. Defaults to all.
    pub fn bases(self, bases: impl IntoIterator<Item = Base>) -> Self {
        Self { bases: self.is_decommission().then(|| bases.into_iter().collect()), ..self }
    }

    /// Sets the strategy of a decommission. Defaults to the optimal one.
    pub fn strategy(self, strategy: Strategy) -> Self {
        Self { strategy, ..self }
    }

    /// Sets whether to add [caps](crate::PrefixMapping::keep_tolerance) with which every harmless
    /// loss stays harmless. Defaults to false.
    pub fn keep_tolerance(self, keeps_tolerance: bool) -> Self {
        Self { keeps_tolerance, ..self }
    }

    pub(super) const fn is_decommission(&self) -> bool {
        self.only && self.new.is_empty()
    }

    /// The services that are to lose all replicas.
    pub(super) fn emptied(&self) -> &[String] {
        if self.bases.is_some() { &[] } else { &self.old }
    }

    /// The same wish with exact names.
    pub(super) fn resolved(&self, naming: Naming<'_>) -> Result<Self, InputError> {
        let each = |all: &[String]| all.iter().map(|it| naming.one(it)).collect::<Result<_, _>>();
        let old = naming.all("", &self.old)?;
        let old = if self.new.is_empty() { old } else { each(&self.old)? };
        Ok(Self { old, new: each(&self.new)?, ..self.clone() })
    }
}
