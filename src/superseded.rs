//! The methods of earlier releases that better ones have replaced. They are in a module of their
//! own, so that they come last in the documentation.

use crate::cluster::Base;
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::plan::{ApplyError, Partial, Plan, RestError};
use crate::planner::RebalanceError;

/// # Superseded
impl Plan {
    /// Like [`Plan::rest_on`], but fails if somebody else has changed the mapping.
    ///
    /// This method doesn't know the services, and keeps changes that they no
    /// longer allow.
    ///
    /// A limited plan can take replicas from a service above its maximum load, and give it others.
    /// If the rest raises that load above the maximum, [`Plan::verify`] rejects it, although the
    /// whole plan is sound.
    ///
    /// Takes as long as [`Plan::progress`].
    ///
    /// # Errors
    ///
    /// [`RestError`] when the mapping has other digits than the plan, or has changes that the plan
    /// doesn't have.
    #[deprecated(since = "0.10.0", note = "use `rest_on`")]
    pub fn rest_from(&self, now: &PrefixMapping) -> Result<Self, RestError> {
        self.exact_rest(now)
    }

    /// Like [`Plan::undo_on`], but fails if somebody else has changed the mapping.
    ///
    /// This method doesn't know the services.
    ///
    /// Takes as long as [`Plan::progress`].
    ///
    /// # Errors
    ///
    /// [`RestError`] when the mapping has other digits than the plan, or has changes that the plan
    /// doesn't have.
    #[deprecated(since = "0.10.0", note = "use `undo_on`")]
    pub fn undo_from(&self, now: &PrefixMapping) -> Result<Self, RestError> {
        self.exact_undo(now)
    }

    /// [`Plan::own_rest`] without locations.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    #[deprecated(
        since = "0.10.0",
        note = "use `rest_on`, or `own_rest` if the services are unknown"
    )]
    pub fn rest_around(&self, now: &PrefixMapping) -> Result<(Self, Vec<Base>), RestError> {
        self.own_rest(now, None)
    }

    /// [`Plan::own_undo`] without locations.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    #[deprecated(
        since = "0.10.0",
        note = "use `undo_on`, or `own_undo` if the services are unknown"
    )]
    pub fn undo_around(&self, now: &PrefixMapping) -> Result<(Self, Vec<Base>), RestError> {
        self.own_undo(now, None)
    }

    /// Returns the same changes in waves with at most `most` changes to and from each service.
    ///
    /// This method takes all services to be up.
    ///
    /// If each base has one change, there are at most twice as many waves as necessary, since a
    /// change skips only waves that are full for one of its two services.
    ///
    /// Besides the plan, allocates at most 64 bytes per change, 100 per service, and 4 KiB.
    #[deprecated(since = "0.10.0", note = "use `max_per_live_service`")]
    pub fn max_per_service(self, most: usize) -> Self {
        self.max_per_leaving_service(most)
    }

    /// Returns only the JSON of [`Plan::partial`].
    ///
    /// Prefer `partial`, which also names the bases that no object can express.
    ///
    /// Besides the text, allocates at most 4 bytes per replica, 100 per service, and 4 KiB.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    #[deprecated(since = "0.10.0", note = "use `partial`")]
    pub fn partial_json(&self, mapping: &PrefixMapping) -> Result<Option<String>, ApplyError> {
        self.partial(mapping).map(Partial::into_json)
    }

    /// Returns the object of [`Plan::rollback`], without the bases that no object can express.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    #[deprecated(since = "0.10.0", note = "use `rollback`")]
    pub fn rollback_json(&self, mapping: &PrefixMapping) -> Result<Option<String>, ApplyError> {
        self.rollback(mapping).map(Partial::into_json)
    }

    /// Returns the object of one wave, counted from 0: its bases with their services after the
    /// wave. All earlier waves are done.
    ///
    /// `None` if there is nothing to write, or no such wave. For several waves, use
    /// [`Plan::wave_partials`], which takes less time than two calls of this method.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping. `mapping` is the one before the
    /// first wave.
    #[deprecated(since = "0.10.0", note = "use `wave_partials`")]
    pub fn wave_json(
        &self,
        mapping: &PrefixMapping,
        wave: usize,
    ) -> Result<Option<String>, ApplyError> {
        let after = mapping.apply_waves(self, wave.saturating_add(1))?;
        Ok(self.object_of_wave(&after, wave))
    }

    /// Returns the object that undoes [`Plan::wave_json`]: the bases of the wave with their
    /// services before it. All earlier waves are done.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping. `mapping` is the one before the
    /// first wave.
    #[deprecated(since = "0.10.0", note = "use `wave_partials`")]
    pub fn wave_rollback_json(
        &self,
        mapping: &PrefixMapping,
        wave: usize,
    ) -> Result<Option<String>, ApplyError> {
        let before = mapping.apply_waves(self, wave)?;
        Ok(self.object_of_wave(&before, wave))
    }
}

/// # Superseded
impl Setup {
    /// The plan of a [review](Setup::review) of a rebalance, whatever its verdict is.
    ///
    /// Prefer `review`, which also says whether the plan is safe to carry out.
    ///
    /// # Errors
    ///
    /// Those of [`PrefixMapping::rebalance`].
    #[deprecated(since = "0.10.0", note = "use `review` with `Wish::rebalance`")]
    pub fn rebalance(&self) -> Result<Plan, RebalanceError> {
        Ok(self.rebalanced()?.plan)
    }
}
