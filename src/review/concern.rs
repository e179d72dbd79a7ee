//! The kinds of drawbacks, and their order.

use serde::{Serialize, Serializer};

/// A kind of [`Drawback`](super::Drawback). The worst sorts first. Serializes as its
/// [name](Concern::name).
///
/// Some kinds [can stop a step](Concern::can_stop_step) of a controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Concern {
    /// Dead bases start empty, without their data.
    EmptyStart,
    /// Bases that the mapping lacks start empty.
    NewBases,
    /// Bases are restored from replicas that may lack the latest writes.
    LastCopies,
    /// A loss destroys bases after the plan, and none before. If the loss of another domain of its level did,
    /// this is a warning as for [`Concern::LargerDataLoss`].
    DataLoss,
    /// A loss destroys more bases after the plan than before. This is a warning unless these bases only
    /// shift between domains, and the worst loss of the level doesn't grow.
    LargerDataLoss,
    /// The plan empties much of the cluster, only because services that are up have the score 0.
    Evacuation,
    /// A loss stops bases after the plan, and none before. If the loss of another domain of its level did,
    /// this is a warning as for [`Concern::LargerLoss`].
    QuorumLoss,
    /// A loss stops more bases after the plan than before. This is a warning if the worst loss of its level
    /// stops more than twice as many. With two racks or sites, each base depends on one of them, so the number follows the loads.
    LargerLoss,
    /// A run can't change some bases until a peer is up again.
    Waiting,
    /// Bases have too few replicas up to be changed.
    WithoutQuorum,
    /// Replicas are missing, and the cluster has room only for their repair, or for a part of it.
    NoRoom,
    /// A disk gets more than 95% full, or can if the size of a base is unknown.
    Overfill,
    /// Bases are missing after the plan.
    Missing,
    /// Another plan is running or was interrupted, or the mapping looks like it.
    Running,
    /// The plan removes replicas. This is a warning unless their number is stated, or a run has left them.
    Removals,
    /// A rebalance empties a site or rack that is down, and may return.
    Absent,
    /// The cluster survives less between two waves than before and after the plan.
    Waves,
    /// Default caps of sites or racks cost more than half of the room for data, and the plan is a
    /// bootstrap or lowers the room.
    Room,
    /// The rules have [sizes](crate::files::RulesFile::size), but none for a service that can get replicas.
    /// It counts with the size of most others.
    NoSize,
    /// Sizes without units differ by a factor of 100, or a weight is blank, or so far from the others that the
    /// plan leaves a service nearly empty. In the last case, for
    /// an empty service of the list, this is a warning only if the plan gives it its first replicas,
    /// and no replica is down.
    OddWeight,
    /// Locations look like a slip: [`Drawback::slip`](super::Drawback::slip) has the kind. The guess
    /// that a site is misspelled is only a note once this site holds bases.
    Location,
    /// A stated cap is looser than the default, or limits leave too little room for the default. So a loss
    /// harms bases.
    LooseCap,
    /// A loss destroys bases, and no other drawback names it.
    DataAtRisk,
    /// The worst loss of one domain, if no other drawback names it.
    WorstLoss,
    /// The limits on moves allow no move.
    Limit,
    /// Problems are left, or there is no plan.
    Unfinished,
    /// Disks are nearly full now.
    NearlyFull,
    /// A check finds invalid bases, since new domains have tightened a default cap.
    NewDomain,
    /// Some services are far fuller than the others: their fair shares are higher, or the plan raises
    /// their loads.
    Load,
    /// A replacement has moves that only serve the balance.
    Balance,
    /// A decommission fills a host without any replica, which an earlier one may have emptied.
    EmptyHost,
    /// The next plan fills emptied services again, unless they are drained.
    Refill,
    /// The rules or the options have [names that match no service](crate::files::Setup::gone). This is a
    /// warning if a hold or a maximum load has [lapsed](crate::files::Setup::lapsed).
    Gone,
    /// A service is too full on the way. This is a warning if it exceeds its maximum load while the plan
    /// runs. It is a note if a limited plan leaves it above its band, to help bases in danger.
    Peak,
    /// A check finds uneven loads on held services.
    Hold,
}

/// What a warning keeps from being carried out without a person. Each kind also blocks the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Blocks {
    /// The concern is never a warning.
    Nothing,
    /// The approval of the plan. A controller takes its step.
    Plan,
    /// A step that makes no progress, although there is work to do.
    StalledStep,
    /// Any step but the repair of replicas that are down.
    Step,
    /// Even a plan that only repairs.
    Repair,
}

impl Concern {
    #[rustfmt::skip]
    pub(super) const fn blocks(self) -> Blocks {
        match self {
            Self::EmptyStart | Self::NewBases | Self::LastCopies | Self::Running => Blocks::Repair,
            Self::DataLoss | Self::LargerDataLoss | Self::QuorumLoss | Self::LargerLoss | Self::Waves
            | Self::Evacuation | Self::Waiting | Self::WithoutQuorum | Self::Missing | Self::Removals
            | Self::Room | Self::NoSize | Self::OddWeight | Self::Location | Self::Peak | Self::Gone
            | Self::Overfill => Blocks::Step,
            Self::Unfinished => Blocks::StalledStep,
            Self::NoRoom => Blocks::Plan,
            Self::Absent | Self::LooseCap | Self::DataAtRisk | Self::WorstLoss | Self::Limit
            | Self::NewDomain | Self::Load | Self::Balance | Self::EmptyHost | Self::Refill | Self::Hold
            | Self::NearlyFull => Blocks::Nothing,
        }
    }

    /// Whether this kind can stop the [next step](super::Review::next_step), which is then the
    /// [repair](super::Review::repair) of replicas that are down. A note stops none, unless it is
    /// [`Concern::Unfinished`].
    #[must_use]
    pub fn can_stop_step(self) -> bool {
        self.blocks() > Blocks::Plan
    }

    /// The name in JSON reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::EmptyStart => "dead",
            Self::NewBases => "new_bases",
            Self::LastCopies => "last_copies",
            Self::DataLoss => "data_loss",
            Self::LargerDataLoss => "larger_data_loss",
            Self::Evacuation => "evacuation",
            Self::QuorumLoss => "quorum_loss",
            Self::LargerLoss => "larger_loss",
            Self::Waiting => "waiting",
            Self::WithoutQuorum => "without_quorum",
            Self::NoRoom => "no_room",
            Self::Overfill => "overfill",
            Self::Missing => "missing",
            Self::Running => "running",
            Self::Removals => "removals",
            Self::Absent => "absent",
            Self::Waves => "waves",
            Self::Room => "room",
            Self::NoSize => "no_size",
            Self::OddWeight => "odd_weight",
            Self::Location => "location",
            Self::LooseCap => "loose_cap",
            Self::DataAtRisk => "data_at_risk",
            Self::WorstLoss => "worst_loss",
            Self::Limit => "limit",
            Self::Unfinished => "unfinished",
            Self::NearlyFull => "space",
            Self::NewDomain => "new_domain",
            Self::Load => "load",
            Self::Balance => "balance",
            Self::EmptyHost => "empty_host",
            Self::Refill => "drain",
            Self::Gone => "gone",
            Self::Peak => "peak",
            Self::Hold => "hold",
        }
    }

    /// Whether this is a loss, an evacuation or a delay. These are the worst
    /// [warnings](super::Drawback::is_warning).
    #[must_use]
    pub fn is_grave(self) -> bool {
        self <= Self::Waiting
    }

    /// Whether this is a result of the comparison of two states.
    pub(super) const fn is_loss(self) -> bool {
        matches!(self, Self::DataLoss | Self::LargerDataLoss | Self::QuorumLoss | Self::LargerLoss)
    }
}

impl Serialize for Concern {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
