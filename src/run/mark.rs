//! The mark by which a namespace knows that a plan is running.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::times::MARK_LIFETIME;
use crate::mapping::hash_of_name;
use crate::util::Shown;

/// The start of the properties of meta0 that have a mark, as JSON. Release 0.11.0 has stored its mark
/// under this key itself.
pub(super) const KEY: &str = "sys.meta0.run";

/// Says that a plan is running on a namespace, or was interrupted. Prints as its plan and machine.
///
/// A run with [`RunOptions::mark`](crate::run::RunOptions::mark) stores one in meta0, renews it each
/// minute, and removes it unless bases may be half changed.
///
/// # Examples
///
/// ```
/// let mark = meta0::run::RunMark::new("/srv/plan.json", "admin1", 1_000);
/// assert_eq!(mark.to_string(), "/srv/plan.json on admin1");
/// assert!(mark.is_running(1_200) && !mark.is_running(1_400));
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunMark {
    /// The name of the plan, such as the path of its file.
    pub plan: String,
    /// The machine that carries it out.
    pub machine: String,
    /// The time of the latest renewal, in seconds since 1970.
    pub time: u64,
    /// Whether the run has ended, and may have left bases half changed.
    pub has_ended: bool,
    /// Any text that tells this plan from others with the same name and machine, such as a hash of its
    /// file. Two containers can have the same host name and the same paths.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
}

impl RunMark {
    /// The mark of a run that begins at this time, in seconds since 1970.
    #[must_use]
    pub fn new(plan: impl Into<String>, machine: impl Into<String>, time: u64) -> Self {
        Self {
            plan: plan.into(),
            machine: machine.into(),
            time,
            has_ended: false,
            fingerprint: None,
        }
    }

    /// Whether the run has not ended, and renewed its mark within five minutes of this time. If not,
    /// it was interrupted.
    #[must_use]
    pub const fn is_running(&self, now: u64) -> bool {
        !self.has_ended && self.time.abs_diff(now) <= MARK_LIFETIME.as_secs()
    }

    /// The property for the marks of this plan. No other run stores one there.
    pub(super) fn key(&self) -> String {
        let fingerprint = self.fingerprint.as_deref().unwrap_or_default();
        let hash = hash_of_name(&[&self.plan, &self.machine, fingerprint].join("\0"));
        format!("{KEY}.{hash:016x}")
    }

    /// Whether both are marks of one plan on one machine. The fingerprints count if both marks have one.
    #[must_use]
    pub fn is_same_plan(&self, other: &Self) -> bool {
        let fingerprints_agree = match (&self.fingerprint, &other.fingerprint) {
            (Some(own), Some(other)) => own == other,
            _ => true,
        };
        self.plan == other.plan && self.machine == other.machine && fingerprints_agree
    }
}

impl fmt::Display for RunMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", Shown(&self.plan), Shown(&self.machine))
    }
}
