//! Valid input that looks like a mistake. A plan for a truncated dump, or with forgotten digits,
//! can lose data.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use crate::cluster::{Base, Digits, InputError, Prefix, Service, Topology};
use crate::mapping::PrefixMapping;
use crate::options::{DeadBases, MissingBases, RebalanceOptions};
use crate::util::{Brief, Shown, debug_struct, first_few, grouped, plural};

/// The number of bases or services that a message names.
const SHOWN: usize = 4;

/// A property of valid input that is probably not meant.
///
/// Prints as a sentence. Serializes as an object with `kind` and the fields of the variant.
#[derive(Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Mistake {
    /// The mapping lacks bases, as a truncated dump does. [`RebalanceOptions::missing`] says what to do.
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
    /// The mapping fits fewer digits, except for at most one in a hundred of its prefixes. A plan would
    /// split bases.
    #[non_exhaustive]
    StrayPrefixes {
        /// The digits that the other prefixes fit.
        fits: Digits,
        /// The digits of the mapping.
        digits: Digits,
        /// The prefixes with other services than most of their base, ascending.
        prefixes: Vec<Prefix>,
    },
    /// Most bases have one other number of replicas than the rules want, or any larger numbers.
    #[non_exhaustive]
    OtherReplicas {
        /// The most frequent of these numbers; the largest, if several are as frequent.
        replicas: usize,
        /// The number of these bases.
        bases: usize,
        /// The number of bases that aren't missing.
        all: usize,
    },
    /// More than a tenth of all replicas are on services that the topology lacks, as with a
    /// truncated list. One replica is enough if its service [is up](Topology::with_states_of), or
    /// if the list has [skipped rows](Topology::with_skipped_rows).
    #[non_exhaustive]
    UnknownServices {
        /// Their names, ascending.
        services: Vec<String>,
        /// The number of their replicas.
        replicas: usize,
        /// The number of all replicas.
        all: usize,
        /// Whether one of these services is known to be up.
        is_one_up: bool,
        /// Whether rows of the list were skipped.
        has_skipped_rows: bool,
    },
    /// The list has sizes, but none for some services that can get replicas. They count with the size of
    /// most others.
    #[non_exhaustive]
    NoSize {
        /// Their addresses, ascending.
        services: Vec<String>,
        /// The place of the first one's size in the list, and what is there.
        cause: String,
        /// How to write it, if it is nearly right.
        remedy: Option<String>,
    },
    /// The rules have [locations](crate::files::RulesFile::location), but none for some services that can get
    /// replicas, and whose listed ones lack levels. The plan holds them. Only a review finds this.
    #[non_exhaustive]
    NoLocation {
        /// Their addresses, ascending.
        services: Vec<String>,
    },
    /// Some bases have no replica that is up. [`RebalanceOptions::dead`] says what to do.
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
    /// The operation ignores a setting, as a decommission does `max_moves`. Only a review finds
    /// this.
    #[non_exhaustive]
    IgnoredSetting {
        /// The name of the method that has set it.
        setting: &'static str,
    },
}

impl fmt::Debug for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MissingBases { bases, complete_with } => {
                debug_struct!(f, MissingBases { bases: Brief(bases), complete_with })
            }
            Self::FewerDigits { fits, digits } => debug_struct!(f, FewerDigits { fits, digits }),
            Self::OtherReplicas { replicas, bases, all } => {
                debug_struct!(f, OtherReplicas { replicas, bases, all })
            }
            Self::StrayPrefixes { fits, digits, prefixes } => {
                debug_struct!(f, StrayPrefixes { fits, digits, prefixes: Brief(prefixes) })
            }
            Self::UnknownServices { services, replicas, all, is_one_up, has_skipped_rows } => {
                debug_struct!(
                    f,
                    UnknownServices {
                        services: Brief(services),
                        replicas,
                        all,
                        is_one_up,
                        has_skipped_rows
                    }
                )
            }
            Self::NoSize { services, cause, remedy } => {
                debug_struct!(f, NoSize { services: Brief(services), cause, remedy })
            }
            Self::NoLocation { services } => {
                debug_struct!(f, NoLocation { services: Brief(services) })
            }
            Self::DeadBases { bases } => debug_struct!(f, DeadBases { bases: Brief(bases) }),
            Self::HeldBase { base } => debug_struct!(f, HeldBase { base }),
            Self::IgnoredSetting { setting } => debug_struct!(f, IgnoredSetting { setting }),
        }
    }
}

/// # Guards
///
/// The guide has [examples](crate::guide::guards).
impl PrefixMapping {
    /// Lists what looks like a mistake in the input of a plan. Call this first, and ask a person
    /// unless it is empty: the operations refuse only to give up data.
    ///
    /// Unknown services that the options drain or hold are no mistake, nor are held dead bases, or
    /// dead and missing bases for which an option says what to do. Drained and held services need no size.
    ///
    /// # Examples
    ///
    /// The rules ask for 2 replicas, but all 16 bases have 3:
    ///
    /// ```
    /// use meta0::review::Mistake;
    #[doc = crate::util::example!(mapping)]
    ///
    /// assert_eq!(mapping.mistakes(&cluster, &RebalanceOptions::new(rules)), []);
    /// let mistakes = mapping.mistakes(&cluster, &RebalanceOptions::new(Rules::new(2)?));
    /// assert!(matches!(mistakes[..], [Mistake::OtherReplicas { replicas: 3, bases: 16, .. }]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn mistakes(&self, topology: &Topology, options: &RebalanceOptions) -> Vec<Mistake> {
        let other = self.other_replicas(self.implied_rules(options.rules).replicas().into());
        let found = [
            self.missing_bases_mistake(options),
            self.fewer_digits_mistake().or_else(|| self.stray_prefixes_mistake()),
            other.map(|[replicas, bases, all]| Mistake::OtherReplicas { replicas, bases, all }),
            self.unknown_services_mistake(topology, options),
            self.dead_bases_mistake(topology, options),
            Mistake::of_sizes(topology, options),
        ];
        found.into_iter().flatten().collect()
    }

    fn missing_bases_mistake(&self, options: &RebalanceOptions) -> Option<Mistake> {
        let bases: Vec<_> = self.missing_bases().collect();
        if bases.is_empty() || options.missing != MissingBases::Refuse {
            return None;
        }
        Some(Mistake::MissingBases { bases, complete_with: self.complete_digits() })
    }

    fn fewer_digits_mistake(&self) -> Option<Mistake> {
        // An empty mapping fits any digits.
        if self.names().len() == 0 {
            return None;
        }
        let fits = self.coarser_digits()?;
        Some(Mistake::FewerDigits { fits, digits: self.digits() })
    }

    fn stray_prefixes_mistake(&self) -> Option<Mistake> {
        let (fits, strays) = self.digits_despite_strays()?;
        let prefixes = strays.into_iter().flat_map(Base::prefixes).collect();
        Some(Mistake::StrayPrefixes { fits, digits: self.digits(), prefixes })
    }

    fn unknown_services_mistake(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Option<Mistake> {
        let named = options.get_drain().iter().chain(options.get_hold());
        let named: BTreeSet<_> = named.map(String::as_str).collect();
        let is_unknown = |name: &str| topology.find(name).is_none() && !named.contains(name);
        // The usual input needs no pass over the table.
        if !self.names().any(is_unknown) {
            return None;
        }

        let mut services = Vec::new();
        let mut replicas = 0;
        let mut all = 0;
        for (name, load) in self.count_bases_by_service() {
            all += load;
            if load > 0 && is_unknown(name) {
                services.push(name.to_owned());
                replicas += load;
            }
        }
        let is_one_up = services.iter().any(|name| topology.is_up_and_unlisted(name));
        let has_skipped_rows = topology.has_skipped_rows() && !services.is_empty();
        let is_suspicious = is_one_up || has_skipped_rows || replicas * 10 > all;
        is_suspicious.then_some(Mistake::UnknownServices {
            services,
            replicas,
            all,
            is_one_up,
            has_skipped_rows,
        })
    }

    fn dead_bases_mistake(
        &self,
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Option<Mistake> {
        if options.dead != DeadBases::Refuse {
            return None;
        }
        let held = options.asked_holds();
        let mut bases = self.dead_bases(topology);
        bases.retain(|base| !held.contains(base));
        (!bases.is_empty()).then_some(Mistake::DeadBases { bases })
    }
}

/// The services that can get replicas and have no size in their list, each with the reason.
pub(crate) fn without_size<'a>(
    topology: &'a Topology,
    options: &RebalanceOptions,
) -> Vec<(&'a Service, InputError)> {
    let errors =
        topology.numbered().filter_map(|(index, service)| Some((index, service.size_error()?)));
    let mut errors: BTreeMap<_, _> = errors.collect();
    if !errors.is_empty() {
        for name in options.get_drain().iter().chain(options.get_hold()) {
            topology.select(name).iter().for_each(|closed| _ = errors.remove(closed));
        }
    }
    errors.into_iter().map(|(index, error)| (topology.at(index), error)).collect()
}

impl Mistake {
    pub(in crate::review) fn of_sizes(
        topology: &Topology,
        options: &RebalanceOptions,
    ) -> Option<Self> {
        let lacking = without_size(topology, options);
        let (_, first) = lacking.first()?;
        let services = lacking.iter().map(|(service, _)| service.address().to_owned()).collect();
        Some(Self::NoSize { services, cause: first.reason.clone(), remedy: first.hint.clone() })
    }

    /// What looks wrong: the first part of the message.
    #[must_use]
    pub fn fact(&self) -> String {
        match self {
            Self::MissingBases { bases, .. } => {
                let missing = grouped(bases.len());
                let all = grouped(bases.first().map_or(0, |base| base.digits().count()));
                format!(
                    "{missing} of {all} bases are missing from the mapping ({})",
                    first_bases(bases)
                )
            }
            Self::FewerDigits { fits, .. } if fits.get() == 0 => {
                "all bases have the same services, so the digits can't be checked".to_owned()
            }
            Self::FewerDigits { fits, digits } => {
                let fits = plural(fits.get(), "digit");
                format!("the mapping looks like one with {fits}, not {digits}")
            }
            Self::OtherReplicas { replicas, bases, all } => {
                let all = plural(*all, "base");
                format!("{} of {all} have {}", grouped(*bases), plural(*replicas, "replica"))
            }
            Self::StrayPrefixes { fits, prefixes, .. } => format!(
                "the mapping looks like one with {}, except for {} ({})",
                plural(fits.get(), "digit"),
                if prefixes.len() == 1 {
                    "1 prefix".to_owned()
                } else {
                    format!("{} prefixes", grouped(prefixes.len()))
                },
                first_few(prefixes.iter(), SHOWN)
            ),
            Self::NoSize { services, .. } => format!(
                "the list has no size for {} ({})",
                plural(services.len(), "service"),
                first_few(services.iter().map(|name| Shown(name)), SHOWN)
            ),
            Self::NoLocation { services } => format!(
                "the rules have no location for {} ({})",
                plural(services.len(), "service"),
                first_few(services.iter().map(|name| Shown(name)), SHOWN)
            ),
            Self::UnknownServices { services, replicas, all, .. } => format!(
                "{} of {} are on {} missing from the list ({})",
                grouped(*replicas),
                plural(*all, "replica"),
                plural(services.len(), "service"),
                first_few(services.iter().map(|name| Shown(name)), SHOWN)
            ),
            Self::HeldBase { base } => {
                format!("base {} is held, but has to move", base.first_prefix())
            }
            Self::IgnoredSetting { setting } => {
                format!("{setting} is set, but this operation ignores it")
            }
            Self::DeadBases { bases } => {
                let are = if bases.len() == 1 { "is" } else { "are" };
                format!("{} {are} dead ({})", plural(bases.len(), "base"), first_bases(bases))
            }
        }
    }

    /// The likely cause: the rest of the message, if it has more than the [fact](Self::fact).
    #[must_use]
    pub fn reason(&self) -> Option<String> {
        Some(match self {
            Self::MissingBases { complete_with: Some(digits), .. } => {
                format!(
                    "is it a truncated dump? It is complete with {}",
                    plural(digits.get(), "digit")
                )
            }
            Self::MissingBases { .. } => "is it a truncated dump?".to_owned(),
            Self::NoLocation { .. } => {
                "the list lacks levels that all stored locations have".to_owned()
            }
            Self::NoSize { cause, .. } => Shown(cause).to_string(),
            Self::UnknownServices { is_one_up: true, .. } => "one of them is up".to_owned(),
            Self::UnknownServices { has_skipped_rows: true, .. } => {
                "are they in a row that is skipped?".to_owned()
            }
            Self::UnknownServices { .. } => "is it truncated, or for another namespace?".to_owned(),
            Self::DeadBases { .. } => {
                "none of their services is up, so nothing can be copied".to_owned()
            }
            _ => return None,
        })
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.reason() {
            Some(reason) => write!(f, "{}: {reason}", self.fact()),
            None => f.write_str(&self.fact()),
        }
    }
}

/// The first few bases, for a message.
fn first_bases(bases: &[Base]) -> String {
    first_few(bases.iter().map(|base| base.first_prefix()), SHOWN)
}
