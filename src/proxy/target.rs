//! What a request is about: a reference, or a database.

use super::route::Query;
use crate::cluster::Base;

/// An entry of the directory, such as a container.
/// [`DirectoryRequest`](crate::DirectoryRequest) has an example.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reference {
    /// The reference with this container ID of 64 hex digits.
    Cid(String),
    /// The reference with this name in an account.
    Named {
        /// The account.
        account: String,
        /// The name.
        name: String,
    },
}

impl Reference {
    /// The reference with this name in an account.
    #[must_use]
    pub fn named(account: impl Into<String>, name: impl Into<String>) -> Self {
        Self::Named { account: account.into(), name: name.into() }
    }

    pub(super) fn add_to(&self, query: Query) -> Query {
        match self {
            Self::Cid(cid) => query.with("cid", cid),
            Self::Named { account, name } => query.with("acct", account).with("ref", name),
        }
    }
}

/// A replicated database of meta0, meta1 or meta2, and the services to ask about it.
///
/// A [`Base`] converts to its meta1 database. [`AdminRequest`](crate::AdminRequest) has an example.
#[doc(alias = "loc_params")]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Database {
    service_type: String,
    reference: Reference,
    services: Vec<String>,
}

impl Database {
    /// The database of a reference on services of a type: `meta0`, `meta1` or `meta2`. The proxy
    /// asks the services that the directory names.
    #[must_use]
    pub fn new(service_type: impl Into<String>, reference: Reference) -> Self {
        Self { service_type: service_type.into(), reference, services: Vec::new() }
    }

    /// Makes the proxy ask exactly these services, or those of the directory if there are none.
    /// The proxy reads a name with a comma as two names.
    #[doc(alias = "service_id_to_string")]
    #[must_use]
    pub fn on(self, services: impl IntoIterator<Item: Into<String>>) -> Self {
        Self { services: services.into_iter().map(Into::into).collect(), ..self }
    }

    pub(super) fn query(&self) -> Query {
        let query = Query::default().with("type", &self.service_type);
        self.reference.add_to(query).with_all("service_id", &self.services)
    }
}

impl From<Base> for Database {
    fn from(base: Base) -> Self {
        Self::new("meta1", Reference::Cid(base.cid()))
    }
}
