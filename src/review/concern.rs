//! The kinds of drawbacks, and their order.

use serde::{Serialize, Serializer};

/// A kind of [`Drawback`](super::Drawback). The worst sorts first. Serializes as its
/// [name](Concern::name).
///
/// Each kind says whether it can stop [`Review::next_step`](super::Review::next_step). The step is then
/// the [repair](super::Review::repair) of replicas that are down.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Concern {
    /// Dead bases start empty, without their data.
    ///
    /// **Stops a step.**
    EmptyStart,
    /// Bases that the mapping lacks start empty.
    ///
    /// **Stops a step.**
    NewBases,
    /// Bases are restored from replicas that may lack the latest writes.
    ///
    /// **Stops a step.**
    LastCopies,
    /// A loss destroys bases after the plan, and none before. If the loss of another domain of its level did,
    /// this is a warning as for [`Concern::LargerDataLoss`].
    ///
    /// **Stops a step if it is a warning.**
    DataLoss,
    /// A loss destroys more bases after the plan than before. This is a warning unless these bases only
    /// shift between domains, and the worst loss of the level doesn't grow.
    ///
    /// **Stops a step if it is a warning.**
    LargerDataLoss,
    /// The plan empties much of the cluster, only because services that are up have the score 0.
    ///
    /// **Stops a step.**
    Evacuation,
    /// A loss stops bases after the plan, and none before. If the loss of another domain of its level did,
    /// this is a warning as for [`Concern::LargerLoss`].
    ///
    /// **Stops a step if it is a warning.**
    QuorumLoss,
    /// A loss stops more bases after the plan than before. This is a warning if the worst loss of its level
    /// stops more than twice as many. With two racks or sites, each base depends on one of them, so the number follows the loads.
    ///
    /// **Stops a step if it is a warning.**
    LargerLoss,
    /// A run can't change some bases until a peer is up again.
    ///
    /// **Stops a step.**
    Waiting,
    /// Bases have too few replicas up to be changed.
    ///
    /// **Stops a step.**
    WithoutQuorum,
    /// Replicas are down, and the maximum loads leave room only for their repair, or for a part of it.
    ///
    /// Never stops a step, but is an [objection](super::Review::objection).
    NoRoom,
    /// Bases are missing after the plan.
    ///
    /// **Stops a step.**
    Missing,
    /// Another plan is running or was interrupted, or the mapping looks like it.
    ///
    /// **Stops a step.** A run that is under way stops the repair too.
    Running,
    /// The plan removes replicas.
    ///
    /// **Stops a step if it is a warning.**
    Removals,
    /// A rebalance empties a site or rack that is down, and may return.
    ///
    /// Never stops a step.
    Absent,
    /// The cluster survives less between two waves than before and after the plan.
    ///
    /// **Stops a step.**
    Waves,
    /// Default caps of sites or racks cost more than half of the room for data, and the plan is a
    /// bootstrap or lowers the room.
    ///
    /// **Stops a step.**
    Room,
    /// The rules have [sizes](crate::files::RulesFile::size), but none for a service that can get replicas.
    /// It counts with the size of most others.
    ///
    /// **Stops a step.**
    NoSize,
    /// Sizes without units differ by a factor of 100, or a weight is blank, or so far from the others that the
    /// plan leaves a service nearly empty. In the last case, for
    /// an empty service of the list, this is a warning only if the plan gives it its first replicas,
    /// and no replica is down.
    ///
    /// **Stops a step if it is a warning.**
    OddWeight,
    /// Locations look like a slip: [`Drawback::slip`](super::Drawback::slip) has the kind. The guess
    /// that a site is misspelled is only a note once this site holds bases.
    ///
    /// **Stops a step if it is a warning.**
    Location,
    /// A stated cap is looser than the default, or limits leave too little room for the default. So a loss
    /// harms bases.
    ///
    /// Never stops a step.
    LooseCap,
    /// A loss destroys bases, and no other drawback names it.
    ///
    /// Never stops a step.
    DataAtRisk,
    /// The worst loss of one domain, if no other drawback names it.
    ///
    /// Never stops a step.
    WorstLoss,
    /// The limits on moves allow no move.
    ///
    /// Never stops a step.
    Limit,
    /// Problems are left, or there is no plan.
    ///
    /// **Stops a step** that [makes no progress](super::Review::objection).
    Unfinished,
    /// A check finds invalid bases, since new domains have tightened a default cap.
    ///
    /// Never stops a step.
    NewDomain,
    /// Some services are far fuller than the others: their fair shares are higher, or the plan raises
    /// their loads.
    ///
    /// Never stops a step.
    Load,
    /// A replacement has moves that only serve the balance.
    ///
    /// Never stops a step.
    Balance,
    /// A decommission fills a host without any replica, which an earlier one may have emptied.
    ///
    /// Never stops a step.
    EmptyHost,
    /// The next plan fills emptied services again, unless they are drained.
    ///
    /// Never stops a step.
    Refill,
    /// The rules file has names that match no service: [`Setup::gone`](crate::files::Setup::gone).
    ///
    /// Never stops a step.
    Gone,
    /// A service is too full on the way. This is a warning if it exceeds its maximum load while the plan
    /// runs. It is a note if a limited plan leaves it above its band, to help bases in danger.
    ///
    /// **Stops a step if it is a warning.**
    Peak,
    /// Put locks keep services above the bands that they would have without the locks. This is a
    /// warning only for a check, and for a rebalance that changes nothing.
    ///
    /// **Stops a step if it is a warning**, unless the mapping is valid and balanced.
    Lock,
    /// A check finds uneven loads on held services.
    ///
    /// Never stops a step.
    Hold,
}

impl Concern {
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
            Self::NewDomain => "new_domain",
            Self::Load => "load",
            Self::Balance => "balance",
            Self::EmptyHost => "empty_host",
            Self::Refill => "drain",
            Self::Gone => "gone",
            Self::Peak => "peak",
            Self::Lock => "lock",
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
