//! What is wrong with a plan, and what may help.

use std::fmt;

use serde::{Serialize, Serializer};

use super::setting::Setting;
use crate::cluster::{Base, Level};
use crate::util::{first_few, plural};

/// A kind of [`Drawback`]. The worst sorts first. Serializes as its [name](Concern::name).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Concern {
    /// Dead bases start empty, without their data.
    EmptyStart,
    /// A loss destroys bases after the plan, and none before.
    DataLoss,
    /// A loss stops bases after the plan, and none before.
    QuorumLoss,
    /// A run can't change some bases until a peer is up again.
    Waiting,
    /// Bases have too few replicas up to be changed.
    WithoutQuorum,
    /// Bases are missing after the plan.
    Missing,
    /// The plan removes replicas.
    Removals,
    /// Bases are restored from replicas that may lack the latest writes.
    LastCopies,
    /// The plan crowds bases.
    Crowding,
    /// A rebalance empties a site or rack that is down, and may return.
    Absent,
    /// The cluster survives less between two waves than before and after the plan.
    Waves,
    /// The rules let the loss of one host harm bases.
    VitalHost,
    /// The loss of a site stops bases, and a few more moves would prevent this.
    VitalSite,
    /// The limits on moves allow no move.
    Limit,
    /// Problems are left, or there is no plan.
    Unfinished,
    /// The load of a service rises far above the usual one.
    Load,
    /// The fair shares of services differ widely.
    Unequal,
    /// The fair shares don't follow the weights.
    Weight,
    /// Two hosts get many bases in common.
    Pair,
    /// A replacement has moves that only serve the balance.
    Balance,
    /// The next rebalance fills emptied services again, unless they are drained.
    Refill,
}

impl Concern {
    /// The name in JSON reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::EmptyStart => "dead",
            Self::DataLoss => "data_loss",
            Self::QuorumLoss => "quorum_loss",
            Self::Waiting => "waiting",
            Self::WithoutQuorum => "without_quorum",
            Self::Missing => "missing",
            Self::Removals => "removals",
            Self::LastCopies => "last_copies",
            Self::Crowding => "crowding",
            Self::Absent => "absent",
            Self::Waves => "waves",
            Self::VitalHost => "vital_host",
            Self::VitalSite => "vital_site",
            Self::Limit => "limit",
            Self::Unfinished => "unfinished",
            Self::Load => "load",
            Self::Unequal => "unequal",
            Self::Weight => "weight",
            Self::Pair => "pair",
            Self::Balance => "balance",
            Self::Refill => "drain",
        }
    }

    /// Whether this is a loss or a delay that the first line of a report has to name.
    #[must_use]
    pub fn is_grave(self) -> bool {
        self <= Self::Waiting
    }
}

impl Serialize for Concern {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// A fact that speaks against a plan. Prints as its text. Serializes as an object with its fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Drawback {
    /// The kind.
    pub concern: Concern,
    /// The number of bases that it affects; 0 if they aren't counted.
    pub bases: u64,
    /// The services or domains that it is about.
    pub names: Vec<String>,
    /// The fact, as a sentence.
    pub text: String,
    /// Why the first proposal for a loss doesn't prevent it, as a sentence.
    pub obstacle: Option<String>,
    /// What may help, the best first. A review plans these, and keeps none here. Serde skips them.
    #[serde(skip)]
    pub proposals: Vec<Proposal>,
}

/// Settings, and what they promise.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Proposal {
    /// The settings, which apply together.
    pub settings: Vec<Setting>,
    /// The promise, as the rest of a sentence about the settings.
    pub effect: String,
    /// For losses, the coarsest level for which the promise holds.
    pub level: Level,
}

impl Proposal {
    pub(super) fn new(settings: impl Into<Vec<Setting>>, effect: &str) -> Self {
        Self { settings: settings.into(), effect: effect.into(), level: Level::Site }
    }
}

impl Drawback {
    pub(super) const fn new(concern: Concern, text: String) -> Self {
        Self { concern, bases: 0, names: Vec::new(), text, obstacle: None, proposals: Vec::new() }
    }

    /// A drawback of some bases, if there are any. `text` gets their number and the first ones.
    pub(super) fn of_bases(
        concern: Concern,
        bases: impl IntoIterator<Item = Base>,
        text: impl FnOnce(String) -> String,
    ) -> Option<Self> {
        let prefixes: Vec<_> = bases.into_iter().map(Base::first_prefix).collect();
        let bases = prefixes.len() as u64;
        let some = format!("{} ({})", plural(bases, "base"), first_few(prefixes.iter(), 4));
        (bases > 0).then(|| Self { bases, ..Self::new(concern, text(some)) })
    }

    /// Adds alternatives with the same promise.
    pub(super) fn propose(
        mut self,
        all: impl IntoIterator<Item: Into<Vec<Setting>>>,
        effect: &str,
    ) -> Self {
        self.proposals.extend(all.into_iter().map(|it| Proposal::new(it, effect)));
        self
    }
}

impl fmt::Display for Drawback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
