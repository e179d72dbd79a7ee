//! A place in the order.

/// A change at its place in the order.
#[derive(Debug, Clone, Copy)]
pub(super) struct Turn {
    pub(super) item: u32,
    /// The number of the stage in which it is taken. A move that comes forward has that of the move
    /// which needs its room.
    pub(super) stage: u32,
    /// False if a service has too many replicas after this change, or if the change is
    /// [tied](super::item::Item::is_tied) to the next one of its base.
    pub(super) may_be_last: bool,
}

impl Turn {
    pub(super) const fn item(self) -> usize {
        self.item as usize
    }
}

/// Divides turns wherever a plan may end.
pub(super) fn portions(turns: &[Turn]) -> impl Iterator<Item = &[Turn]> {
    turns.split_inclusive(|turn| turn.may_be_last)
}
