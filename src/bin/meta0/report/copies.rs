//! The copies of a plan that cross the largest domains, and its other transfers.

use std::collections::BTreeMap;
use std::fmt;

use meta0::{Change, Level, Plan, Service};
use serde::Serialize;

use crate::input::Placement;
use crate::text::words::{agree, grouped};

/// Prints as a sentence. Serializes as the key `cross_site_copies`, for a flattened field.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Copies {
    /// `None` if the cluster has one site.
    #[serde(rename = "cross_site_copies", skip_serializing_if = "Option::is_none")]
    crossing_sites: Option<usize>,
    #[serde(skip)]
    level: Level,
    /// The number of copies between the domains of `level`.
    #[serde(skip)]
    crossing: usize,
    #[serde(skip)]
    total: usize,
    /// The number of removals before which a run checks a remaining file, by a fetch.
    #[serde(skip)]
    checks: usize,
}

impl Copies {
    /// Counts the copies of a plan for this placement. `None` if the cluster has one site, and the
    /// count can't be otherwise: it has one host, or one service in each domain.
    pub(crate) fn new(plan: &Plan, (mapping, cluster): Placement<'_>) -> Option<Self> {
        let level = cluster.traffic_level();
        let has_sites = cluster.domains(Level::Site).len() > 1;
        if !has_sites && !(2..cluster.services().len()).contains(&cluster.domains(level).len()) {
            return None;
        }
        let crossing = plan.crossing_copies(mapping, cluster);
        Some(Self {
            crossing_sites: has_sites.then_some(crossing),
            level,
            crossing,
            total: if plan.has_copies() { plan.moves() } else { 0 },
            checks: checked_removals(plan, (mapping, cluster)),
        })
    }

    /// Whether the plan transfers anything.
    pub(crate) const fn are_any(&self) -> bool {
        self.total > 0 || self.checks > 0
    }
}

/// The number of removals of a service that is up, which leave at least two replicas.
fn checked_removals(plan: &Plan, (mapping, cluster): Placement<'_>) -> usize {
    if plan.removals() == 0 || !plan.has_copies() {
        return 0;
    }
    let mut sizes = BTreeMap::new();
    let mut checks = 0;
    for Change { base, from, to } in plan.changes() {
        let size = sizes.entry(base).or_insert_with(|| mapping.services_of(base).len());
        match (from, to) {
            (Some(leaver), None) => {
                let service = cluster.find(leaver).and_then(|index| cluster.service(index));
                let is_up = service.is_some_and(Service::is_up);
                checks += usize::from(is_up && *size > 2);
                *size = size.saturating_sub(1);
            }
            (None, _) => *size += 1,
            (Some(_), Some(_)) => {}
        }
    }
    checks
}

impl fmt::Display for Copies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let level = self.level;
        let mut parts = Vec::new();
        if self.total > 0 {
            let total = agree(self.total, "copy", "copies");
            let verb = if self.crossing == 1 { "crosses" } else { "cross" };
            let crossing = grouped(self.crossing);
            parts.push(format!(
                "{crossing} of {total} {verb} {level}s; each copy sends its base at least twice"
            ));
        }
        if self.checks > 0 {
            let removals = agree(self.checks, "removal takes", "removals each take");
            parts.push(format!("{removals} 1 transfer or more, from any {level}"));
        }
        f.write_str(&parts.join("; "))
    }
}
