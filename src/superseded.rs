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
    /// Prefer `rest_on`: this method doesn't know the services, and keeps changes that they no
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
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
    ///
    /// let cluster = |hosts: u8| {
    ///     let service = |n| Service::new(format!("s{n}"), format!("host{n}.d0").parse().unwrap());
    ///     Topology::new((1..=hosts).map(service))
    /// };
    /// let rules = Rules::new(3)?;
    /// let digits = Digits::try_from(2)?;
    /// let mapping = PrefixMapping::bootstrap(&cluster(9)?, digits, &BootstrapOptions::new(rules))?;
    /// let plan = mapping.rebalance(&cluster(12)?, &RebalanceOptions::new(rules))?.max_per_service(10);
    ///
    /// // Two waves later, another process continues from the current mapping.
    /// let now = mapping.apply_waves(&plan, 2)?;
    /// let rest = plan.rest_from(&now)?;
    /// assert!(rest.verify(&now, &cluster(12)?)?.is_minimal());
    /// assert_eq!(now.apply(&rest)?, mapping.apply(&plan)?);
    /// assert_eq!(now.apply(&plan.undo_from(&now)?)?, mapping);
    ///
    /// // The same two parts, before anything is done.
    /// let (first, second) = plan.split_at(&mapping, 2)?;
    /// assert_eq!((mapping.apply(&first)?, second), (now, rest));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn rest_from(&self, now: &PrefixMapping) -> Result<Self, RestError> {
        self.exact_rest(now)
    }

    /// Like [`Plan::undo_on`], but fails if somebody else has changed the mapping.
    ///
    /// Prefer `undo_on`: this method doesn't know the services.
    ///
    /// Takes as long as [`Plan::progress`].
    ///
    /// # Errors
    ///
    /// [`RestError`] when the mapping has other digits than the plan, or has changes that the plan
    /// doesn't have.
    pub fn undo_from(&self, now: &PrefixMapping) -> Result<Self, RestError> {
        self.exact_undo(now)
    }

    /// [`Plan::own_rest`] without locations.
    ///
    /// Prefer `rest_on` if you know the services.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    pub fn rest_around(&self, now: &PrefixMapping) -> Result<(Self, Vec<Base>), RestError> {
        self.own_rest(now, None)
    }

    /// [`Plan::own_undo`] without locations.
    ///
    /// Prefer `undo_on` if you know the services.
    ///
    /// # Errors
    ///
    /// [`RestError::OtherDigits`].
    pub fn undo_around(&self, now: &PrefixMapping) -> Result<(Self, Vec<Base>), RestError> {
        self.own_undo(now, None)
    }

    /// Returns the same changes in waves with at most `most` changes to and from each service.
    ///
    /// Prefer [`Plan::max_per_live_service`] if you know the services: this method takes them all
    /// to be up.
    ///
    /// If each base has one change, there are at most twice as many waves as necessary, since a
    /// change skips only waves that are full for one of its two services.
    ///
    /// Takes `O(changes * log(changes))`, unless `most` is much smaller than the number of changes
    /// of one service. Then there are many full waves to skip, 64 at a time. Besides the plan,
    /// allocates at most 64 bytes per change, 100 per service, and 4 KiB.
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

/// # Superseded
impl Setup {
    /// The plan of a [review](Setup::review) of a rebalance, whatever its verdict is.
    ///
    /// Prefer `review`, which also says whether the plan is safe to carry out.
    ///
    /// # Errors
    ///
    /// Those of [`PrefixMapping::rebalance`].
    pub fn rebalance(&self) -> Result<Plan, RebalanceError> {
        Ok(self.rebalanced()?.plan)
    }
}
