//! What a run does with each container.

/// What a [`Maintenance`](crate::meta2::Maintenance) does with each container. A service is named
/// by its address, its ID, or any [name](crate::input::Naming) that stands for only this service.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Operation {
    /// Move its replica off a service, and correct the indexes. A move that has begun keeps its
    /// receiver. If the service only has an old file of the container, remove the file.
    Move {
        /// The service to leave.
        from: String,
        /// The receiver. Without one, the load balancer of the namespace chooses for each container.
        to: Option<String>,
    },
    /// Make each service with a missing or stale file fetch the container.
    #[doc(alias = "Meta2Rebuilder")]
    Rebuild {
        /// Leaves out the containers that this service doesn't hold.
        service: Option<String>,
    },
    /// Add it to the index of a service that has a file of it, if the directory names that service.
    #[doc(alias("Meta2Indexer", "Meta2IndexingWorker", "index_meta2_database"))]
    Index {
        /// The service.
        service: String,
        /// Whether to remove the entry of a container that the directory doesn't give to the service.
        remove_stray: bool,
    },
}

/// The names of the services in an operation.
pub(super) struct ServiceNames<'a> {
    /// The service that the operation is about.
    pub(super) service: &'a mut String,
    pub(super) receiver: Option<&'a mut String>,
}

impl Operation {
    /// `None` if the operation is about no service.
    pub(super) const fn service_names(&mut self) -> Option<ServiceNames<'_>> {
        match self {
            Self::Move { from, to } => Some(ServiceNames { service: from, receiver: to.as_mut() }),
            Self::Rebuild { service: Some(service) } | Self::Index { service, .. } => {
                Some(ServiceNames { service, receiver: None })
            }
            Self::Rebuild { service: None } => None,
        }
    }

    pub(super) const fn is_move(&self) -> bool {
        matches!(self, Self::Move { .. })
    }
}
