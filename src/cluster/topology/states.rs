//! What is known of a list apart from its services: their states in a newer list, and its gaps.

use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::sources::Regrouped;
use super::{Topology, TopologyError};
use crate::cluster::service::Service;

/// The signs that a topology lacks services of its cluster, or has outdated locations.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Gaps {
    /// The names of services that are known to be up, although the topology lacks them. They ascend.
    up: Arc<[String]>,
    has_skipped_rows: bool,
    pub(super) regrouped: Option<Arc<Regrouped>>,
}

impl Topology {
    /// The same topology with the scores, locks, states and free space that the services have in `current`, such as
    /// the list of the conscience. A service without an ID gets that too. One that `current` lacks is down.
    ///
    /// A service that is up in `current`, and that this topology lacks, is a
    /// mistake (`review::Mistake::UnknownServices`) if it holds bases. A review warns if the locations of the two disagree.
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
        let gaps = Gaps { up: names.map(str::to_owned).sorted().collect(), ..self.gaps.clone() };
        let location_of =
            |service: &Service| Some(current.at(current.find(service.address())?).location());
        Ok(Self { gaps, ..updated }.compared_with(location_of, false))
    }

    /// Notes that the reader of the list has skipped a row, such as one without an address. Any service
    /// of a mapping that the topology lacks is then a mistake (`review::Mistake::UnknownServices`).
    #[must_use]
    pub const fn with_skipped_rows(mut self) -> Self {
        self.gaps.has_skipped_rows = true;
        self
    }

    #[cfg(feature = "review")]
    pub(crate) const fn has_skipped_rows(&self) -> bool {
        self.gaps.has_skipped_rows
    }

    /// Whether a service is known to be up, although the topology lacks it.
    #[cfg(feature = "review")]
    pub(crate) fn is_up_and_unlisted(&self, name: &str) -> bool {
        self.gaps.up.binary_search_by(|unlisted| unlisted.as_str().cmp(name)).is_ok()
    }
}

impl Service {
    fn with_state_of(self, other: &Self) -> Self {
        let updated = self
            .with_up(other.is_up())
            .with_score(other.score())
            .with_put_locked(other.is_put_locked())
            .with_statistic(other.free_space());
        match other.id() {
            Some(id) if updated.id().is_none() => updated.with_id(id),
            _ => updated,
        }
    }
}
