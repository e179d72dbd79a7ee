//! What keeps new replicas away from a service: a put lock, or too little free space.

use std::num::NonZeroU32;

use super::{FreeSpace, Service};

impl Service {
    /// Sets the whole per cent of the volume that are free, as in OpenIO's `stat.space`.
    ///
    /// Below [`Service::LOW_SPACE`], the service is [closed](Service::is_closed), unless it has a
    /// [maximum load](Service::with_max_load). With the [size of a base](crate::Topology::with_base_size), the free
    /// space also limits its load.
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
        self.with_statistic(Some(FreeSpace::whole(percent)))
    }

    pub(crate) fn with_statistic(self, free_space: Option<FreeSpace>) -> Self {
        Self { free_space, measured_load: None, ..self }
    }

    pub(crate) const fn free_space(&self) -> Option<FreeSpace> {
        self.free_space
    }

    /// The [free space](Service::with_free_space), if it is low, and the service could get replicas otherwise.
    #[must_use]
    pub fn low_space(&self) -> Option<u8> {
        self.free_space.filter(|_| self.is_nearly_full() && self.is_open()).map(FreeSpace::percent)
    }

    pub(crate) const fn is_nearly_full(&self) -> bool {
        matches!(self.free_space, Some(free) if free.percent() < Self::LOW_SPACE)
    }

    /// The load at the time of the statistic, if it is known.
    pub(crate) const fn measured_load(&self) -> Option<u32> {
        self.measured_load
    }

    /// Records the load of a statistic that has none.
    pub(crate) fn set_measured_load(&mut self, load: u32) {
        self.measured_load = self.free_space.map(|_| self.measured_load.unwrap_or(load));
    }

    pub(crate) fn set_disk_limit(&mut self, limit: Option<u32>) {
        self.disk_limit = limit;
        // A planned service only inherits its maximum.
        self.common_max_load |= limit.is_some() && self.max_load.is_some() && self.is_imagined();
    }

    /// The load at which its disk is full, unless its own maximum replaces that.
    pub(crate) fn disk_limit(&self) -> Option<NonZeroU32> {
        NonZeroU32::new(self.disk_limit.filter(|_| !self.has_own_max_load())?)
    }

    /// The smaller of the stated maximum load and the limit of the disk.
    #[inline]
    pub(crate) fn maximum(&self) -> Option<NonZeroU32> {
        if self.disk_limit.is_none() {
            return self.max_load;
        }
        self.max_load.into_iter().chain(self.disk_limit()).min()
    }

    /// The same service, in which a limit of the disk rises to `least`. `None` ends it.
    pub(crate) fn with_disk_limit_raised(mut self, least: Option<NonZeroU32>) -> Self {
        if let Some(limit @ 1..) = self.disk_limit {
            self.disk_limit = least.map(|least| limit.max(least.get()));
        }
        self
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
        (self.is_nearly_full() || matches!(self.disk_limit, Some(0))) && !self.has_own_max_load()
    }

    const fn has_own_max_load(&self) -> bool {
        self.max_load.is_some() && !self.common_max_load
    }

    /// Whether the disk is nearly full, but a maximum load lets it get replicas.
    pub(crate) const fn is_opened(&self) -> bool {
        self.is_nearly_full() && self.is_available() && !self.is_closed()
    }

    /// Sets a maximum load that neither opens nor closes the service.
    pub(crate) fn with_common_max_load(mut self, bases: Option<NonZeroU32>) -> Self {
        let is_common = !self.has_own_max_load();
        if !is_common && bases.is_none() {
            if self.is_available() {
                self.score = self.score.max(1);
            }
            self = self.with_space();
        }
        let has_statistic = self.free_space.is_some() || self.disk_limit.is_some();
        Self {
            max_load: bases,
            common_max_load: is_common && has_statistic && bases.is_some(),
            ..self
        }
    }

    /// The same service if its disk had space. With the score 0, it is then unavailable.
    pub(crate) fn with_space(mut self) -> Self {
        self.disk_limit = None;
        if self.is_nearly_full() && self.is_available() { self.with_statistic(None) } else { self }
    }

    /// The load that limits the share of a closed service. `None` if it has its plain share.
    pub(crate) const fn closed_at(&self) -> Option<u32> {
        self.closed_at
    }

    pub(crate) fn with_closed_at(self, closed_at: Option<u32>) -> Self {
        Self { closed_at, ..self }
    }
}
