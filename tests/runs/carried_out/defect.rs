//! The faults of a schedule that last until the operator removes them. A fault that ends by itself
//! would hide a run that goes in circles.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::stage::{ADDRESSES, Stage};
use crate::namespace::{Damage, FOREVER, Id, Set};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Defect {
    Stopped(Id),
    Frozen(Id),
    HungDisk(Id),
    ReadOnlyVolume(Id),
    /// A service can't delete its files.
    Immutable(Id),
    FullVolume(Id),
    OrphanNode(Id),
    /// Each file of a service has a zeroed page.
    ZeroedPages(Id),
    /// All services but the master lose their files.
    WipedSlaves,
    /// The second proxy gets no flush.
    NoFlush,
    /// For 8 s, a service gets no request to leave.
    LostLeaves(Id),
    /// The proxy in the `sds.conf` of a service is dead. The run uses other proxies.
    DeadProxy(Id),
}

impl Defect {
    pub(super) fn begin(self, Stage { namespace, subjects, .. }: &mut Stage) {
        let bases = subjects.iter().map(|subject| subject.base);
        match self {
            Self::Stopped(service) => namespace.stop(ADDRESSES[service]),
            Self::Frozen(service) => namespace.freeze(service, FOREVER),
            Self::HungDisk(service) => namespace.hang_disk(service),
            Self::ReadOnlyVolume(service) => namespace.fail_disk(service),
            Self::Immutable(service) => namespace.defects.immutable.insert(service),
            Self::FullVolume(service) => namespace.defects.full.insert(service),
            Self::OrphanNode(service) => bases.for_each(|it| namespace.add_orphan(it, service)),
            Self::ZeroedPages(service) => {
                bases.for_each(|it| namespace.damage_file(it, service, Damage::Visible));
            }
            Self::WipedSlaves => bases.for_each(|base| {
                let master = namespace.master(base).map_or(namespace.row(base), Set::of);
                for slave in (namespace.row(base) - master).iter() {
                    namespace.delete_file(base, ADDRESSES[slave]);
                }
            }),
            Self::NoFlush => namespace.defects.unflushed = Some(1),
            Self::DeadProxy(service) => namespace.defects.without_proxy.insert(service),
            Self::LostLeaves(service) => {
                namespace.defects.deaf = Some((service, namespace.now() + Duration::from_secs(8)));
            }
        }
    }

    /// The operator removes the fault. Lost and damaged files are left to the program.
    pub(super) fn end(self, Stage { namespace, .. }: &mut Stage) {
        match self {
            Self::Stopped(it)
            | Self::Frozen(it)
            | Self::HungDisk(it)
            | Self::ReadOnlyVolume(it)
            | Self::OrphanNode(it) => {
                namespace.restart(it);
            }
            Self::FullVolume(service) => namespace.defects.full.remove(service),
            Self::Immutable(service) => namespace.defects.immutable.remove(service),
            Self::NoFlush => namespace.restart_proxy(1),
            Self::DeadProxy(service) => namespace.defects.without_proxy.remove(service),
            Self::ZeroedPages(_) | Self::WipedSlaves | Self::LostLeaves(_) => {}
        }
    }

    /// Whether a report names this fault, with a reason of this `kind` and this text.
    pub(super) fn is_named(self, kind: &str, text: &str) -> bool {
        let (service, kinds): (_, &[_]) = match self {
            Self::Stopped(service) => (service, &["down", "no_quorum", "unrestored"]),
            Self::Frozen(service) => (service, &["down", "no_quorum", "unrestored", "no_master"]),
            Self::HungDisk(service) => (service, &["disk_hangs"]),
            Self::ReadOnlyVolume(service) => (service, &["disk_fails"]),
            Self::Immutable(service) => (service, &["refused"]),
            Self::FullVolume(service) => (service, &["refused", "behind"]),
            Self::OrphanNode(service) => (service, &["no_master"]),
            Self::LostLeaves(service) => (service, &["failed"]),
            Self::DeadProxy(service) => (service, &["own_proxy"]),
            Self::NoFlush => return kind == "unflushed",
            Self::ZeroedPages(service) => (service, &["may_be_damaged"]),
            Self::WipedSlaves => return false,
        };
        kinds.contains(&kind) && text.contains(ADDRESSES[service])
    }
}
