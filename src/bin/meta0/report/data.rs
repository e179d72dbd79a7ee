//! The lines of a report that count bytes: the size of a base, the moved data, and the fullest disk.

use meta0::input::Bytes;
use meta0::plans::{DiskUse, Fill, Transfer};
use meta0::{Plan, Topology};
use serde::Serialize;

use crate::input::Placement;
use crate::report::Fact;
use crate::text::words::{escaped, service_label};

/// Serializes with the keys of a report, for a flattened field.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Data {
    #[serde(skip_serializing_if = "Option::is_none")]
    base_size: Option<Bytes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer: Option<Transfer>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) fullest_disk: Option<DiskUse>,
    #[serde(skip)]
    has_changes: bool,
}

impl Data {
    /// The figures of a plan for this placement.
    pub(crate) fn new(plan: &Plan, (mapping, cluster): Placement<'_>) -> Self {
        let base_size = cluster.base_size();
        Self {
            base_size,
            transfer: base_size.and_then(|size| plan.transfer(size, Some(cluster))),
            fullest_disk: plan.disk_use(mapping, cluster),
            has_changes: !plan.is_empty(),
        }
    }

    /// The figures of a first mapping, which has no data to move.
    pub(crate) const fn of_cluster(cluster: &Topology) -> Self {
        Self {
            base_size: cluster.base_size(),
            transfer: None,
            fullest_disk: None,
            has_changes: false,
        }
    }

    /// `source` says where the size of a base is from.
    pub(super) fn facts(&self, source: &str) -> Vec<Fact> {
        let mut facts =
            Fact::list("bases", self.base_size.map(|size| format!("{size} each, {source}")));
        facts.extend(Fact::list("moves", self.transfer.as_ref().map(transfer_text)));
        facts.extend(Fact::list(
            "disks",
            self.fullest_disk.as_ref().map(|disks| self.disks_text(disks)),
        ));
        facts
    }

    fn disks_text(&self, DiskUse { before, worst, after, is_exact, .. }: &DiskUse) -> String {
        let name = |fill: &Fill| escaped(service_label(&fill.service));
        let now = before.percent;
        if !self.has_changes {
            format!("the fullest is {now}% full ({})", name(before))
        } else if *is_exact {
            let (at_worst, at_end) = (worst.percent, after.percent);
            format!(
                "the fullest: {now}% before, {at_worst}% at worst ({}), {at_end}% after",
                name(worst)
            )
        } else {
            format!(
                "the fullest: {now}% before, at most {}% during the plan ({})",
                worst.percent,
                name(worst)
            )
        }
    }
}

/// `765 GB; host h2 receives the most, 171 GB`.
pub(crate) fn transfer_text(Transfer { bytes, host, host_bytes, .. }: &Transfer) -> String {
    format!("{bytes}; host {} receives the most, {host_bytes}", escaped(host))
}
