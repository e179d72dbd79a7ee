//! The kinds of risks that a person should know before a run goes on.

/// The subject of a [risk of a preview](super::Preview::risks), or of a
/// [warning about a workload](crate::meta2::Workload::warnings).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Risk {
    /// An audit has found files that are damaged, missing or not seen.
    Audit,
    /// Bases have no quorum, so only a restore changes them.
    Restored,
    /// Dead bases start empty.
    StartingEmpty,
    /// Bases return to their old copies.
    Returning,
    /// A single replica moves on OpenIO 4.
    Single,
    /// The only file of a database has to be copied, which destroys it if it is damaged.
    OnlyFile,
    /// Bases can't change with the services that are up.
    Blocked,
    /// Somebody else may have changed some bases.
    Foreign,
    /// Receivers are drained, held or locked.
    ClosedReceivers,
    /// The disks of receivers are nearly full.
    FullReceivers,
    /// Services are down.
    Down,
    /// Disks are failing.
    Failing,
    /// Services hang.
    Hanging,
    /// A meta0 service is out of date.
    StaleMeta0,
    /// A meta0 service is down.
    DownMeta0,
    /// The meta0 services can't be compared.
    Meta0Failure,
    /// The namespace has the mark of a run.
    Mark,
    /// The conscience doesn't list the meta2 service.
    Service,
    /// The service to empty still gets new containers.
    Source,
    /// The receiver of containers is locked, or shares its host.
    Receiver,
    /// A replica of the index can't be listed.
    Index,
}

impl Risk {
    /// The name in JSON reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Audit => "audit",
            Self::Restored => "restored",
            Self::StartingEmpty => "starting_empty",
            Self::Returning => "returning",
            Self::Single => "single",
            Self::OnlyFile => "only_file",
            Self::Blocked => "blocked",
            Self::Foreign => "foreign",
            Self::ClosedReceivers => "closed_receivers",
            Self::FullReceivers => "full_receivers",
            Self::Down => "down",
            Self::Failing => "failing",
            Self::Hanging => "hanging",
            Self::StaleMeta0 => "stale_meta0",
            Self::DownMeta0 => "down_meta0",
            Self::Meta0Failure => "meta0_failure",
            Self::Mark => "mark",
            Self::Service => "service",
            Self::Source => "source",
            Self::Receiver => "receiver",
            Self::Index => "index",
        }
    }
}
