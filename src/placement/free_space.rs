//! The free space of the disks as maximum loads.

use crate::cluster::{Bytes, Topology};
use crate::mapping::PrefixMapping;

impl Topology {
    /// Sets the size of a base. A disk whose [size](crate::Service::with_size) and
    /// [free space](crate::Service::with_free_space) are known can then grow until it is 95% full.
    ///
    /// This limit works like a [maximum load](crate::Service::with_max_load). A smaller maximum wins, and so does
    /// a larger one for this very service. Services on one volume share its free space.
    ///
    /// `mapping` is that of the time of the statistics. The limits stay valid for later mappings. Call this again
    /// after a size or the free space has changed.
    ///
    /// # Examples
    ///
    /// A disk of 100 GB joins, with 10 GB free. So it has room for 5 bases of 1 GB:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let disk = |n| host(n).with_size("100 GB".parse().unwrap());
    /// let larger = Topology::new((1..=4).map(disk).chain([disk(5).with_free_space(10)]))?;
    /// let moves = |cluster| mapping.rebalance(cluster, &RebalanceOptions::new(rules)).unwrap().moves();
    /// assert_eq!(moves(&larger), 9);
    /// assert_eq!(moves(&larger.with_base_size("1 GB".parse()?, &mapping)), 5);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn with_base_size(&self, size: Bytes, mapping: &PrefixMapping) -> Self {
        self.with_limits_of_disks(Some(size), &mapping.loads_on(self), mapping.num_bases())
    }

    /// The same with the size that the topology has. Without any, this only records the loads of the statistics.
    #[cfg(feature = "review")]
    pub(crate) fn with_space_for(self, mapping: &PrefixMapping) -> Self {
        if !self.has_statistics() {
            return self;
        }
        self.with_limits_of_disks(self.base_size(), &mapping.loads_on(&self), mapping.num_bases())
    }
}

impl PrefixMapping {
    /// The load of each service of a topology.
    pub(crate) fn loads_on(&self, topology: &Topology) -> Vec<u32> {
        let (mapping, places) = self.located(topology);
        let by_name = mapping.name_loads(places.iter().map(|_| false)).loads;
        let mut loads = vec![0; topology.services().len()];
        for (place, load) in places.iter().zip(by_name) {
            if let Some(service) = topology.index_at(*place) {
                loads[service.index()] = load;
            }
        }
        loads
    }
}
