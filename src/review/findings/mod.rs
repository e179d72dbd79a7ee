//! Finds the drawbacks of a plan, and proposes settings against them.

mod caps;
mod data;
mod disks;
mod emptied;
mod holds;
mod limits;
mod loads;
mod locations;
mod losses;
mod machines;
mod new_domains;
mod outages;
mod purchase;
mod replicas;
mod shares;
mod unfinished;
mod weights;
mod worst_losses;

pub(super) use disks::{full_receivers, overfill};
pub(super) use loads::peak;
pub(super) use losses::{loss_warnings, replicas_down};
pub(super) use shares::more_even_loads;

use super::case::Case;
use super::{Concern, Drawback, Review};
use crate::cluster::Base;
use crate::plan::WithoutSteps;
use crate::util::{Shown, first_few};

impl Case<'_> {
    /// The drawbacks that decide on the verdict: all warnings, and whether problems are left.
    pub(super) fn decisive_drawbacks(
        &self,
        review: &Review,
        blocked: Vec<(Base, WithoutSteps)>,
    ) -> Vec<Drawback> {
        let mut drawbacks = self.losses(review);
        // A first mapping has no data to lose, and no run.
        if !self.wish.is_bootstrap() {
            let of_data = [
                data::empty_start(review),
                self.new_bases(review),
                self.evacuation(review),
                self.without_quorum(review),
                data::missing(review),
                self.running(review),
                self.removals(review),
                self.last_copies(review),
                self.waves(review),
            ];
            drawbacks.extend(of_data.into_iter().flatten());
        }
        let others = [
            outages::waiting(blocked),
            self.no_room(review),
            self.costly_caps(review),
            self.unfinished(review),
            overfill(&review.plan, self.mapping, &review.topology),
            peak(&review.plan, self.mapping, &review.topology),
            weights::odd_weight(review),
            self.gone(),
        ];
        drawbacks.extend(others.into_iter().flatten());
        drawbacks.extend_from_slice(self.location_warnings);
        drawbacks.sort_by_key(Drawback::rank);
        drawbacks
    }

    /// Notes the names in the rules that have no effect. A misspelled drain empties nothing.
    fn gone(&self) -> Option<Drawback> {
        let gone = &self.shared.gone;
        if gone.is_empty() {
            return None;
        }
        let names = first_few(gone.iter().map(|name| Shown(name)), 4);
        let text = format!("the rules name {names}, which the list of services lacks");
        Some(Drawback::new(Concern::Gone, text).with_names(gone).mild_if(!self.shared.has_lapsed))
    }

    /// Adds the other drawbacks to the review of this case.
    pub(super) fn with_notes(&self, mut review: Review) -> Review {
        let mut notes = Vec::from_iter(self.loose_cap(&review));
        if notes.is_empty()
            && let Some(note) = self.limits_in_the_way(&review)
        {
            review.share_reason(&note);
            notes.push(note);
        }
        notes.extend(self.nearly_full(&review));
        notes.extend(self.high_load(&review));
        notes.extend(loads::urgent_rise(&review));
        notes.extend(self.absent(&review));
        notes.extend(self.limit(&review.plan));
        notes.extend(self.balance(&review));
        notes.extend(self.empty_hosts(&review));
        notes.extend(self.refill());
        notes.extend(self.new_domains(&review));
        notes.extend(self.uneven_and_held(&review));
        review.drawbacks.extend(notes);

        // These notes come last, since they leave out the losses that other drawbacks name.
        let worst_losses = self.worst_losses(&review);
        review.drawbacks.extend(worst_losses);
        review.drawbacks.sort_by_key(Drawback::rank);
        review
    }
}
