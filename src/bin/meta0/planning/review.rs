//! What a plan does to the safety of a cluster, and whether a safer plan costs nothing.

use meta0::Plan;

use super::vital_site::VitalSite;
use crate::safety::{Crowding, Losses, Transition};
use crate::text::note::Note;

/// The drawbacks of a plan that only stricter rules prevent.
pub(super) struct Review {
    pub(super) losses: Option<Losses>,
    pub(super) crowding: Option<Crowding>,
    pub(super) vital_site: Option<Note>,
}

impl Review {
    /// The error is a safer plan that costs nothing. It has fewer drawbacks, or the same and fewer
    /// vital sites. So a series of such plans ends.
    pub(super) fn new(transition: &Transition<'_>) -> Result<Self, Box<Plan>> {
        let take = |free: Option<Plan>| free.map(Box::new).map_or(Ok(()), Err);
        let losses = Losses::new(transition);
        take(losses.as_ref().and_then(Losses::free))?;
        let crowding = Crowding::new(transition);
        take(crowding.as_ref().and_then(|it| it.free.clone()))?;
        let (vital_site, free) = VitalSite::new(transition).map(|it| (it.note, it.free)).unzip();
        take(free.flatten())?;
        Ok(Self { losses, crowding, vital_site })
    }
}
