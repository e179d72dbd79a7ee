//! Findings about the disks: those that are nearly full, and those that a plan fills.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use crate::cluster::{Disk, Disks, FreeSpace, Service, Topology, service_label};
use crate::mapping::PrefixMapping;
use crate::plan::Plan;
use crate::review::case::Case;
use crate::review::{Concern, Drawback, Proposal, Review, Setting};
use crate::util::{Shown, first_few, plural};

/// The maximum number of disks that a text or a proposal names.
const NAMED: usize = 3;

/// How full a nearly full disk should be after its relief, in per cent.
const RELIEVED: u8 = 90;

/// Warns of the disks that a plan takes past 95%. Without the sizes, the used space gives a bound.
pub(in crate::review) fn overfill(
    plan: &Plan,
    mapping: &PrefixMapping,
    topology: &Topology,
) -> Option<Drawback> {
    let fills = plan.overfilled(mapping, topology);
    let (fullest, load) = fills.first()?;
    let unknown = match (topology.base_size(), topology.weight_unit()) {
        (Some(_), Some(_)) => None,
        (None, Some(_)) => Some("the size of a base is unknown"),
        (Some(_), None) => Some("the sizes of the disks are unknown"),
        (None, None) => Some("the sizes of a base and of the disks are unknown"),
    };
    let verb = if unknown.is_some() { "could get up to" } else { "gets" };
    let others = match fills.len() - 1 {
        0 => String::new(),
        others => format!(", and {} over {}%", plural(others, "other"), Disk::USABLE),
    };
    let name = Shown(service_label(&fullest.service));
    let fact = format!("the disk of {name} {verb} {}% full{others}", fullest.percent);
    let warning = Drawback::new(Concern::Overfill, fact).with_bases(*load);
    let warning = warning.with_names(fills.iter().map(|(fill, _)| &fill.service));
    Some(match unknown {
        Some(unknown) => warning.because(unknown),
        None => warning,
    })
}

/// Warns of the nearly full disks that get replicas in a plan which hasn't opened them.
pub(in crate::review) fn full_receivers(plan: &Plan, topology: &Topology) -> Option<Drawback> {
    let full = plan.closed_disks(topology);
    let moves =
        plan.changes().filter_map(|change| change.to).filter(|&name| full.contains(name)).count();
    let names = first_few(full.iter().map(|name| Shown(name)), NAMED);
    let text = format!("a run leaves out {} to nearly full disks ({names})", plural(moves, "move"));
    (moves > 0).then(|| Drawback::new(Concern::Overfill, text).with_names(full))
}

impl Case<'_> {
    /// Notes the nearly full disks, with maximum loads that relieve them.
    pub(super) fn nearly_full(&self, review: &Review) -> Option<Drawback> {
        let load_of = |service: &Service| {
            review.safety.check_before.load_of(service.address()).map_or(0, |load| load.load)
        };
        let mut full: Vec<_> =
            self.topology.services().iter().filter(|disk| disk.is_nearly_full()).collect();
        // The disk of a service that has been emptied is no concern of the mapping.
        let drained = self.addresses(&self.options.drain);
        full.retain(|disk| {
            disk.is_up() && (load_of(disk) > 0 || !drained.contains(disk.address()))
        });
        let free = |service: &&Service| {
            let percent = service.free_space().map_or(0, FreeSpace::percent);
            format!("{} has {percent}% free", Shown(service.address()))
        };
        let subject = match full.len() {
            0 => return None,
            1 => "1 service is".to_owned(),
            count => format!("{} are", plural(count, "service")),
        };
        let text = format!("{subject} nearly full: {}", first_few(full.iter().map(free), NAMED));
        let note = Drawback::new(Concern::NearlyFull, text)
            .with_names(full.iter().map(|disk| disk.address()));
        let relief = if full.len() > NAMED { None } else { self.relief(review, &note.names) };
        Some(note.with_proposals(relief))
    }

    /// Whether the plan of a review is known to give a disk more than it can hold. That is no advice.
    pub(in crate::review) fn overflows(&self, review: &Review) -> bool {
        let Review { plan, topology, .. } = review;
        let is_known = topology.base_size().is_some() && topology.weight_unit().is_some();
        is_known
            && plan
                .overfilled(self.mapping, topology)
                .first()
                .is_some_and(|(fill, _)| fill.percent > 100)
    }

    /// Maximum loads for the named services, at which their disks have clearly more space. Without the size of a
    /// base, the bases count as large as they can be. `None` if the plan already goes that far.
    fn relief(&self, review: &Review, names: &[String]) -> Option<Proposal> {
        let loads = self.mapping.loads_on(&self.topology);
        let disks = Disks::new(&self.topology, &loads);
        let mut max_loads = BTreeMap::new();
        for disk in &disks.all {
            for &index in &disk.services {
                let name = self.topology.at(index).address().to_owned();
                if names.contains(&name)
                    && let Some(total) = disks.load_at(disk, RELIEVED)
                    && let Some(max_load) =
                        NonZeroU32::new((total / disk.services.len() as i128).try_into().ok()?)
                    && review.safety.check_after.load_of(&name)?.load > max_load.get().into()
                {
                    max_loads.insert(name, max_load);
                }
            }
        }
        let effect = if max_loads.len() == 1 { "relieves the disk" } else { "relieves the disks" };
        (!max_loads.is_empty())
            .then(|| Proposal::new(self.in_rebalance(Setting::Open(max_loads)), effect))
    }
}
