//! The methods of earlier releases that better ones have replaced. They are in a module of their
//! own, so that they come last in the documentation.

use crate::mapping::PrefixMapping;
use crate::plan::{ApplyError, Partial, Plan};

/// # Superseded
impl Plan {
    /// Returns only the JSON of [`Plan::partial`].
    ///
    /// Prefer `partial`, which also names the bases that no object can express.
    ///
    /// Besides the text, allocates at most 4 bytes per replica, 100 per service, and 4 KiB.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn partial_json(&self, mapping: &PrefixMapping) -> Result<Option<String>, ApplyError> {
        self.partial(mapping).map(Partial::into_json)
    }

    /// Returns the object of [`Plan::rollback`], without the bases that no object can express.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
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
    pub fn wave_rollback_json(
        &self,
        mapping: &PrefixMapping,
        wave: usize,
    ) -> Result<Option<String>, ApplyError> {
        let before = mapping.apply_waves(self, wave)?;
        Ok(self.object_of_wave(&before, wave))
    }
}
