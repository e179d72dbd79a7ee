//! Closed services: a put lock or a nearly full disk keeps new replicas away.

use std::num::NonZeroU32;

use super::Service;

impl Service {
    /// Sets the whole per cent of the volume that are free, as in OpenIO's `stat.space`.
    ///
    /// Below [`Service::LOW_SPACE`], the service is [closed](Service::is_closed), unless it has a
    /// [maximum load](Service::with_max_load).
    ///
    /// # Examples
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let moves = |percent| {
    ///     let larger = cluster.with(host(5).with_free_space(percent)).unwrap();
    ///     mapping.rebalance(&larger, &RebalanceOptions::new(rules)).unwrap().moves()
    /// };
    /// assert_eq!([moves(5), moves(4)], [9, 0]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn with_free_space(self, percent: u8) -> Self {
        Self { free_space: Some(percent).filter(|&percent| percent < Self::LOW_SPACE), ..self }
    }

    /// The [free space](Service::with_free_space), if it is low, and the service could get replicas otherwise.
    #[must_use]
    pub fn low_space(&self) -> Option<u8> {
        self.free_space.filter(|_| self.is_nearly_full() && self.is_open())
    }

    pub(super) const fn is_nearly_full(&self) -> bool {
        matches!(self.free_space, Some(..Self::LOW_SPACE))
    }

    /// Whether the service is available and has a put lock, which [closes](Service::is_closed) it.
    #[must_use]
    pub const fn is_put_locked(&self) -> bool {
        self.put_locked && self.is_available()
    }

    /// Whether the service is available, but gets no replicas. It may give some away.
    ///
    /// A put lock closes a service, and so does a nearly [full](Service::with_free_space) disk. Only a maximum
    /// load for the service or its host opens such a disk. Nothing opens a put lock.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        (self.put_locked || self.lacks_own_limit()) && self.is_available()
    }

    const fn lacks_own_limit(&self) -> bool {
        self.is_nearly_full() && (self.max_load.is_none() || self.common_max_load)
    }

    /// Whether the disk is nearly full, but a maximum load lets it get replicas.
    pub(crate) const fn is_opened(&self) -> bool {
        self.is_nearly_full() && self.is_available() && !self.is_closed()
    }

    /// Sets a maximum load that neither opens nor closes the service.
    pub(crate) fn with_common_max_load(mut self, bases: Option<NonZeroU32>) -> Self {
        let is_full = self.lacks_own_limit();
        if !is_full && bases.is_none() {
            self = self.with_space();
        }
        Self { max_load: bases, common_max_load: is_full && bases.is_some(), ..self }
    }

    /// The same service if its disk had space. It stays available.
    pub(crate) fn with_space(self) -> Self {
        let score = if self.is_available() { self.score.max(1) } else { self.score };
        Self { score, free_space: None, common_max_load: false, ..self }
    }

    /// Takes the free space from another list.
    pub(crate) fn with_free_space_of(self, other: &Self) -> Self {
        Self { free_space: other.free_space, ..self }
    }

    /// The load that limits the share of a closed service. `None` if it has its plain share.
    pub(crate) const fn closed_at(&self) -> Option<u32> {
        self.closed_at
    }

    pub(crate) fn with_closed_at(self, closed_at: Option<u32>) -> Self {
        Self { closed_at, ..self }
    }
}
