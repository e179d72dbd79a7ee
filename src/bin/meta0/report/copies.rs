//! The copies of a plan that cross sites.

use std::fmt;

use meta0::{Level, Plan};
use serde::Serialize;

use crate::input::Placement;
use crate::text::words::{agree, grouped};

/// Prints as a sentence. Serializes as the key `cross_site_copies`, for a flattened field.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct Copies {
    #[serde(rename = "cross_site_copies")]
    crossing: usize,
    #[serde(skip)]
    total: usize,
}

impl Copies {
    /// Counts the copies of a plan for this placement. `None` if the cluster has one site.
    pub(crate) fn new(plan: &Plan, (mapping, cluster): Placement<'_>) -> Option<Self> {
        if cluster.domains(Level::Site).len() <= 1 {
            return None;
        }
        Some(Self {
            crossing: plan.cross_site_copies(mapping, cluster),
            total: if plan.has_copies() { plan.moves() } else { 0 },
        })
    }

    /// Whether the plan copies anything.
    pub(crate) const fn are_any(&self) -> bool {
        self.total > 0
    }
}

impl fmt::Display for Copies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total = agree(self.total, "copy", "copies");
        let verb = if self.crossing == 1 { "crosses" } else { "cross" };
        let crossing = grouped(self.crossing);
        write!(f, "{crossing} of {total} {verb} sites; each copy is transferred twice")
    }
}
