//! Which services send the copies of a plan.
//!
//! The old service sends its replica if it is up. Otherwise, one of those that stay does. Bases
//! choose different ones, so that no service sends all copies after a host has failed.

use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::nouns::{Base, Topology};
use crate::plan::Plan;
use crate::util::{PlanName, distinct_sorted};

/// Puts the services that can send a base in the order in which they are tried. They ascend before.
pub(crate) fn spread<T>(stay: &mut [T], base: Base) {
    if !stay.is_empty() {
        stay.rotate_left(base.index() % stay.len());
    }
}

/// The services that send, by change.
pub(super) struct Senders {
    /// The number of the sender of each change. `None` if no service that is up sends anything.
    pub(super) of_changes: Vec<Option<u32>>,
    /// The number of services that can send.
    pub(super) count: usize,
}

impl Senders {
    /// The old service of each change.
    pub(super) fn old(plan: &Plan, changes: &[RawChange<PlanName>]) -> Self {
        let from = |change: &RawChange<PlanName>| number(change.from.index(), plan.names.len());
        Self { of_changes: changes.iter().map(from).collect(), count: plan.names.len() }
    }

    /// The services that send while some are down. The changes of a base must be adjacent.
    pub(super) fn live(
        plan: &Plan,
        changes: &[RawChange<PlanName>],
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Self {
        let mapping = &*mapping.renamed(&plan.aliases);
        let names = distinct_sorted(mapping.names().chain(plan.names.iter().map(|it| &**it)));
        let is_up = |name: &&str| topology.find(name).is_some_and(|it| topology.at(it).is_up());
        let is_up: Vec<bool> = names.iter().map(is_up).collect();
        let place = |name: &str| names.partition_point(|other| *other < name);
        let of_mapping: Vec<_> = mapping.names().map(place).collect();
        let of_plan: Vec<_> = plan.names.iter().map(|name| place(name)).collect();
        let (mut of_changes, mut row) = (Vec::with_capacity(changes.len()), Vec::new());
        for same in changes.chunk_by(|a, b| a.base == b.base) {
            let base = plan.base(same[0].base);
            row.clear();
            if mapping.digits() == plan.digits {
                row.extend(mapping.row(base.index()).iter().map(|name| of_mapping[name.index()]));
            }
            for change in same {
                let from = of_plan.get(change.from.index());
                row.retain(|name| Some(name) != from);
                let mut stay = distinct_sorted(row.iter().filter(|name| is_up[**name]));
                spread(&mut stay, base);
                let is_copied = change.to.is_some() && plan.has_copies;
                let other = stay.first().copied().filter(|_| is_copied);
                let sender = from.filter(|from| is_up[**from]).or(other);
                of_changes.push(sender.and_then(|&sender| number(sender, names.len())));
                row.extend(of_plan.get(change.to.index()));
            }
        }
        Self { of_changes, count: names.len() }
    }
}

fn number(place: usize, count: usize) -> Option<u32> {
    u32::try_from(place).ok().filter(|_| place < count)
}
