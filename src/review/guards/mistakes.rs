//! Valid input that looks like a mistake. A plan for a truncated dump, or with forgotten digits, can
//! lose data.

use std::fmt;

use serde::Serialize;

use crate::cluster::{Base, Digits, Topology, generate_prefixes};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::util::{Shown, first_few, grouped, plural};

/// The number of bases or services that a message names.
const SHOWN: usize = 4;

/// A property of valid input that is probably not meant.
///
/// Prints as a sentence. Serializes as an object with `kind` and the fields of the variant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Mistake {
    /// The mapping lacks bases, as a truncated dump does. A rebalance starts them empty.
    #[non_exhaustive]
    MissingBases {
        /// The missing bases, ascending.
        bases: Vec<Base>,
        /// A smaller number of digits with which the mapping is complete, if there is one.
        complete_with: Option<Digits>,
    },
    /// The mapping fits fewer digits than it was read with. A plan would then split bases.
    #[non_exhaustive]
    FewerDigits {
        /// The digits that it fits. With 0, all bases have the same services, so it fits any.
        fits: Digits,
        /// The digits of the mapping.
        digits: Digits,
    },
    /// Most bases have another number of replicas than the rules want.
    #[non_exhaustive]
    OtherReplicas {
        /// The number that most bases have.
        replicas: usize,
        /// The number of these bases.
        bases: usize,
        /// The number of bases that aren't missing.
        all: usize,
    },
    /// More than a tenth of all replicas are on services that the topology lacks, as with a
    /// truncated list.
    #[non_exhaustive]
    UnknownServices {
        /// Their names, ascending.
        services: Vec<String>,
        /// The number of their replicas.
        replicas: usize,
        /// The number of all replicas.
        all: usize,
    },
    /// Some bases have no replica that is up. A plan starts them empty, unless they are held.
    #[non_exhaustive]
    DeadBases {
        /// The bases, ascending.
        bases: Vec<Base>,
    },
    /// A base is held, so a decommission leaves it on its services. Only a review finds this.
    #[non_exhaustive]
    HeldBase {
        /// The first such base.
        base: Base,
    },
    /// The operation ignores a setting, as a decommission does `max_moves`. Only a review finds this.
    #[non_exhaustive]
    IgnoredSetting {
        /// The name of the method that has set it.
        setting: &'static str,
    },
}

/// # Guards and what-ifs
///
/// The guide has examples of the [guards](crate::guide::guards) and the
/// [questions](crate::guide::questions).
impl PrefixMapping {
    /// Lists what looks like a mistake in the input of a plan. Call this first, and ask a person
    /// unless it is empty: the operations plan for any valid input.
    ///
    /// Unknown services that the options drain or hold are no mistake, nor are held dead bases.
    #[must_use]
    pub fn mistakes(&self, topology: &Topology, options: &RebalanceOptions) -> Vec<Mistake> {
        let missing: Vec<_> = self.missing_bases().collect();
        let missing = (!missing.is_empty()).then(|| Mistake::MissingBases {
            bases: missing,
            complete_with: self.complete_digits(),
        });
        let fits = self.coarser_digits().filter(|_| self.names().len() > 0);
        let mut held = options.get_hold_bases().to_vec();
        held.sort_unstable();
        let mut dead = self.dead_bases(topology);
        dead.retain(|base| held.binary_search(base).is_err());
        let found = [
            missing,
            fits.map(|fits| Mistake::FewerDigits { fits, digits: self.digits() }),
            self.other_replicas(options.get_rules().replicas().into()),
            self.unknown_services(topology, options),
            (!dead.is_empty()).then_some(Mistake::DeadBases { bases: dead }),
        ];
        found.into_iter().flatten().collect()
    }

    /// A smaller number of digits with which the mapping is complete, if there is one.
    fn complete_digits(&self) -> Option<Digits> {
        let present = self.iter().filter(|(_, services)| services.len() > 0);
        let present = present.map(|(base, _)| base.first_prefix());
        let mut fewer = (0..self.digits().get()).filter_map(Digits::new);
        fewer.find(|&digits| present.clone().eq(generate_prefixes(digits)))
    }

    fn other_replicas(&self, wanted: usize) -> Option<Mistake> {
        // The number of bases by their number of replicas.
        let mut counts = vec![0; self.width() + 1];
        self.rows().for_each(|row| counts[row.len()] += 1);
        let all = self.num_bases() - counts[0];
        let mut counts = counts.into_iter().enumerate().skip(1);
        let (replicas, bases) = counts.find(|&(it, bases)| it != wanted && bases * 2 > all)?;
        Some(Mistake::OtherReplicas { replicas, bases, all })
    }

    fn unknown_services(&self, topology: &Topology, options: &RebalanceOptions) -> Option<Mistake> {
        let named = || options.get_drain().iter().chain(options.get_hold());
        let is_unknown = |name: &str| topology.find(name).is_none() && named().all(|it| it != name);
        self.names().find(|name| is_unknown(name))?;
        let (mut services, mut replicas, mut all) = (Vec::new(), 0, 0);
        for (name, bases) in self.count_bases_by_service() {
            all += bases;
            if bases > 0 && is_unknown(name) {
                services.push(name.to_owned());
                replicas += bases;
            }
        }
        (replicas * 10 > all).then_some(Mistake::UnknownServices { services, replicas, all })
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |number: usize, noun| plural(number as u64, noun);
        let first = |bases: &[Base]| first_few(bases.iter().map(|it| it.first_prefix()), SHOWN);
        match self {
            Self::MissingBases { bases, complete_with } => {
                let all = bases.first().map_or(0, |base| base.digits().count());
                let [some, all] = [bases.len(), all].map(|it| grouped(it as u64));
                write!(
                    f,
                    "{some} of {all} bases are missing from the mapping ({}): ",
                    first(bases)
                )?;
                f.write_str("is it a truncated dump?")?;
                complete_with.iter().try_for_each(|digits| {
                    write!(f, " It is complete with {}", count(digits.get().into(), "digit"))
                })
            }
            Self::FewerDigits { fits, .. } if fits.get() == 0 => {
                f.write_str("all bases have the same services, so the digits can't be checked")
            }
            Self::FewerDigits { fits, digits } => {
                let fits = count(fits.get().into(), "digit");
                write!(f, "the mapping looks like one with {fits}, not {digits}")
            }
            Self::OtherReplicas { replicas, bases, all } => {
                let (bases, all) = (grouped(*bases as u64), count(*all, "base"));
                write!(f, "{bases} of {all} have {}", count(*replicas, "replica"))
            }
            Self::UnknownServices { services, replicas, all } => write!(
                f,
                "{} of {} are on {} missing from the list ({}): is it truncated, or for another \
                 namespace?",
                grouped(*replicas as u64),
                count(*all, "replica"),
                count(services.len(), "service"),
                first_few(services.iter().map(|it| Shown(it)), SHOWN)
            ),
            Self::HeldBase { base } => {
                write!(f, "base {} is held, but has to move", base.first_prefix())
            }
            Self::IgnoredSetting { setting } => {
                write!(f, "{setting} is set, but this operation ignores it")
            }
            Self::DeadBases { bases } => {
                let (some, are) =
                    (count(bases.len(), "base"), if bases.len() == 1 { "is" } else { "are" });
                write!(f, "{some} {are} dead ({}): ", first(bases))?;
                f.write_str("none of their services is up, so nothing can be copied")
            }
        }
    }
}
