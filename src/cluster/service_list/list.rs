//! The result of reading a list of services.

use std::collections::BTreeMap;

use super::ServiceListError;
use crate::cluster::service::Service;

/// The services of a list, in its order, with the numbers of skipped services and of missing
/// scores.
///
/// [`Topology::new`](crate::Topology::new) takes a list as it is.
/// [`read_services`](super::read_services) has an example.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ServiceList {
    pub(super) services: Vec<Service>,
    pub(super) passed_over: usize,
    /// The number of skipped services of each type.
    pub(super) other_types: BTreeMap<String, usize>,
    pub(super) without_score: usize,
}

impl ServiceList {
    /// The services, in the order of the list.
    #[must_use]
    pub fn services(&self) -> &[Service] {
        &self.services
    }

    /// The number of skipped services, which have other types than meta1.
    #[must_use]
    pub const fn passed_over(&self) -> usize {
        self.passed_over
    }

    /// The types of the skipped services, ascending by name, with the number of services of each
    /// type.
    #[must_use]
    pub fn other_types(&self) -> impl ExactSizeIterator<Item = (&str, usize)> {
        self.other_types.iter().map(|(name, &count)| (name.as_str(), count))
    }

    /// The number of services without a score in the list. They are unavailable.
    #[must_use]
    pub const fn without_score(&self) -> usize {
        self.without_score
    }

    /// Rejects a list without any score, since every service would be unavailable.
    pub(super) fn with_scores(self) -> Result<Self, ServiceListError> {
        if !self.services.is_empty() && self.without_score == self.services.len() {
            return Err(ServiceListError::NoScores);
        }
        Ok(self)
    }
}

impl IntoIterator for ServiceList {
    type Item = Service;
    type IntoIter = std::vec::IntoIter<Service>;

    fn into_iter(self) -> Self::IntoIter {
        self.services.into_iter()
    }
}
