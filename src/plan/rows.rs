//! The rows of the bases that a plan changes, followed through its waves.

use std::fmt::Write;

use serde_json::Value;

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::plan::Plan;
use crate::util::{PlanName, distinct_sorted};

/// The rows of the bases that a plan changes. They begin as in the mapping.
#[derive(Debug, Clone)]
pub(super) struct Rows {
    /// The names of the mapping and of the plan, ascending.
    pub(super) names: Vec<String>,
    /// The place of each name of the plan in `names`.
    places: Vec<usize>,
    /// The bases that change, ascending, with their rows. A row has places in `names`, ascending.
    by_base: Vec<(u16, Vec<usize>)>,
}

impl Rows {
    pub(super) fn new(plan: &Plan, mapping: &PrefixMapping) -> Self {
        let names = distinct_sorted(mapping.names().chain(plan.names.iter().map(|it| &**it)));
        let place = |name: &str| names.partition_point(|other| *other < name);
        let of_mapping: Vec<_> = mapping.names().map(place).collect();
        let row = |base: Base| {
            let names = mapping.row(base.index()).iter();
            let row = names.map(|name| of_mapping[name.index()]).collect();
            (base.number(), row)
        };
        Self {
            places: plan.names.iter().map(|name| place(name)).collect(),
            by_base: plan.changed_bases().map(row).collect(),
            names: names.into_iter().map(str::to_owned).collect(),
        }
    }

    /// The position of a base among those that the plan changes.
    pub(super) fn position(&self, base: u16) -> usize {
        self.by_base.partition_point(|(other, _)| *other < base)
    }

    /// The row of the base at a position. A service that the mapping names twice for a base is in
    /// its row twice, until one of the two is removed.
    pub(super) fn row(&self, position: usize) -> &[usize] {
        &self.by_base[position].1
    }

    /// Applies a change to the base at a position.
    pub(super) fn change(&mut self, position: usize, change: RawChange<PlanName>) {
        let row = &mut self.by_base[position].1;
        let place = |name: PlanName| self.places.get(name.index());
        if let Some(from) = place(change.from)
            && let Ok(at) = row.binary_search(from)
        {
            row.remove(at);
        }
        if let Some(to) = place(change.to) {
            row.insert(row.partition_point(|other| other < to), *to);
        }
    }
}

/// Names as JSON strings.
pub(super) fn quoted(names: &[String]) -> Vec<String> {
    names.iter().map(|name| Value::from(name.as_str()).to_string()).collect()
}

/// A JSON object of bases for meta0 to merge, on one line, since meta0 rejects newlines.
#[derive(Debug, Default)]
pub(super) struct Object(String);

impl Object {
    /// Adds a base, which is greater than all earlier ones and has at least one service.
    pub(super) fn push(&mut self, base: Base, row: &[usize], quoted: &[String]) {
        for prefix in base.prefixes() {
            let separator = if self.0.is_empty() { '{' } else { ',' };
            write!(self.0, "{separator}\"{prefix}\":").expect("a string takes whatever is written");
            let mut separator = '[';
            for same in row.chunk_by(|a, b| a == b) {
                self.0.push(separator);
                self.0.push_str(&quoted[same[0]]);
                separator = ',';
            }
            self.0.push(']');
        }
    }

    /// Returns the text; `None` if there is no base.
    pub(super) fn close(mut self) -> Option<String> {
        if self.0.is_empty() {
            return None;
        }
        self.0.push('}');
        Some(self.0)
    }
}
