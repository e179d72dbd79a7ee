//! The room for data before and after a change. This file decides whether a report prints it.

use meta0::reports::UsableSpace;
use meta0::{Service, Topology};
use serde::Serialize;

/// Serializes with the keys of a plan's report.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct RoomChange {
    /// `None` for a first mapping.
    #[serde(skip_serializing_if = "Option::is_none")]
    space_before: Option<UsableSpace>,
    space_after: UsableSpace,
    /// Whether planned services join. Whoever tries a purchase also wants to know if it gains nothing.
    #[serde(skip)]
    is_purchase: bool,
}

/// Where a report can have the room.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Mention {
    /// Below the first line, with the usable space.
    Head,
    /// As the price of a hint that has another purpose.
    Price,
}

impl RoomChange {
    /// `cluster` has the services after the change. `None` if it has no replica.
    pub(crate) fn new(
        before: Option<UsableSpace>,
        after: Option<UsableSpace>,
        cluster: &Topology,
    ) -> Option<Self> {
        let is_purchase = cluster.services().iter().any(Service::is_imagined);
        Some(Self { space_before: before, space_after: after?, is_purchase })
    }

    /// The line for the head of a report, with its newline.
    pub(crate) fn line(self) -> Option<String> {
        Some(self.text(Mention::Head)? + "\n")
    }

    /// The words for the room, if it belongs in this place.
    pub(crate) fn text(self, mention: Mention) -> Option<String> {
        let Self { space_before: before, space_after: after, is_purchase } = self;

        match mention {
            Mention::Head => {
                let is_news = before != Some(after) || is_purchase;
                (after.has_sizes && is_news).then(|| after.summary(before.as_ref()))
            }
            Mention::Price => {
                let before = before?;
                let is_loss = after.room < before.room && after.room_size() != before.room_size();
                // The usable space counts each replica, so a hint leaves it out.
                let room = after.room_since(Some(&before));
                let assumption = if after.has_sizes { "" } else { " if all disks are equal" };
                is_loss.then(|| format!("{room}{assumption}"))
            }
        }
    }
}
