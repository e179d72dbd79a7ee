//! The states of the services of one list, as a newer list has them.

use itertools::Itertools;

use super::{Topology, TopologyError};
use crate::cluster::service::Service;

impl Topology {
    /// The same topology with the scores, locks and states that the services have in `current`, such as
    /// the list of the conscience. A service without an ID gets that too. One that `current` lacks is down.
    ///
    /// A service that is up in `current`, and that this topology lacks, is a
    /// [mistake](crate::review::Mistake::UnknownServices) if it holds bases.
    ///
    /// # Errors
    ///
    /// [`TopologyError::RepeatedId`] if the two topologies give one ID to different services.
    ///
    /// # Examples
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let current = cluster.with_up("s1", false)?.without_named(["s2"])?;
    /// assert_eq!(cluster.with_states_of(&current)?, cluster.with_down_named(["s1", "s2"])?);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_states_of(&self, current: &Self) -> Result<Self, TopologyError> {
        let updated = self.with_services(self.services().iter().cloned().map(|service| {
            match current.find(service.address()) {
                Some(index) => service.with_state_of(current.at(index)),
                None if service.is_imagined() => service,
                None => service.with_up(false),
            }
        }))?;

        let up = current.services().iter().filter(|service| service.is_up());
        let unlisted = up.filter(|service| updated.find(service.address()).is_none());
        let names =
            unlisted.flat_map(|service| service.id().into_iter().chain([service.address()]));
        Ok(Self { unlisted: names.map(str::to_owned).sorted().collect(), ..updated })
    }

    /// Whether a service is known to be up, although the topology lacks it.
    #[cfg(feature = "review")]
    pub(crate) fn is_up_and_unlisted(&self, name: &str) -> bool {
        self.unlisted.binary_search_by(|unlisted| unlisted.as_str().cmp(name)).is_ok()
    }
}

impl Service {
    fn with_state_of(self, other: &Self) -> Self {
        let updated = self
            .with_up(other.is_up())
            .with_score(other.score())
            .with_put_locked(other.is_put_locked());
        match other.id() {
            Some(id) if updated.id().is_none() => updated.with_id(id),
            _ => updated,
        }
    }
}
