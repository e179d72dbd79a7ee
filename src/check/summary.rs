//! The summary of a report, for programs that store or send many reports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::breach::BreachKind;
use crate::cluster::Level;

/// A [`CheckReport`] in a few numbers: the breaches, the loads outside their bands, and how many
/// domains can fail.
///
/// [`CheckReport::summary`] makes it. With serde, it is an object with its fields. Those that the
/// report also has are equal to them.
///
/// [`CheckReport`]: crate::CheckReport
/// [`CheckReport::summary`]: crate::CheckReport::summary
///
/// [`CheckReport`](crate::CheckReport) has an example.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CheckSummary {
    /// Whether the mapping is [valid and balanced](crate::CheckReport::is_clean).
    pub clean: bool,
    /// The number of [breaches](crate::CheckReport::count) of each kind, including kinds without
    /// any.
    pub breaches: BTreeMap<BreachKind, u64>,
    /// By how many replicas the loads of services
    /// [are outside their bands](crate::CheckReport::outside_band); `None` without bands.
    pub outside_band: Option<u64>,
    /// By how many replicas the loads of domains
    /// [are outside their bands](crate::CheckReport::domains_outside_band); `None` without bands.
    pub domains_outside_band: Option<u64>,
    /// For each level, how many domains [can fail](crate::CheckReport::tolerated) while every base
    /// keeps its quorum; `None` if a base has none already.
    pub tolerated: BTreeMap<Level, Option<u32>>,
}
