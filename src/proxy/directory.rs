//! The requests about references: their properties, and the services that are linked to them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::route::{Form, Query, Reference, Route};

/// A request about a [`Reference`]. Send it as a [`Request`](crate::proxy::Request).
///
/// Each variant names its [`Answer`](crate::proxy::Answer), unless that is `Done`. A missing reference is
/// the error 406.
///
/// # Examples
///
/// ```
/// use meta0::proxy::{Answer, DirectoryRequest, Reference, Request};
///
/// let reference = Reference::named("shop", "cats & dogs");
/// let service_type = "meta2".to_owned();
/// let request = Request::from(DirectoryRequest::Renew { reference, service_type });
/// assert_eq!(
///     request.path("OPENIO"),
///     "/v3.0/OPENIO/reference/renew?acct=shop&ref=cats%20%26%20dogs&type=meta2"
/// );
///
/// let body = br#"[{"seq": 2, "type": "meta2", "host": "10.0.0.1:6120", "args": ""}]"#;
/// let Answer::Linked(services) = request.answer(200, body) else { panic!("services") };
/// assert_eq!(services[0].host, "10.0.0.1:6120");
/// ```
#[doc(alias = "DirectoryClient")]
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum DirectoryRequest {
    /// Create a reference: [`Created`](crate::proxy::Answer::Created).
    Create {
        /// Its account.
        account: String,
        /// Its name.
        name: String,
        /// Its first properties.
        properties: BTreeMap<String, String>,
    },
    /// Read the services of a reference: [`Reference`](crate::proxy::Answer::Reference).
    #[doc(alias = "show")]
    List {
        /// The reference.
        reference: Reference,
        /// The type of the linked services to list. `None` lists all.
        service_type: Option<String>,
    },
    /// Ask whether a reference exists: [`Exists`](crate::proxy::Answer::Exists).
    Has(Reference),
    /// Delete a reference.
    #[doc(alias = "destroy")]
    Delete {
        /// The reference.
        reference: Reference,
        /// Whether to delete it even if it is in use.
        force: bool,
    },
    /// Read properties: [`ReferenceProperties`](crate::proxy::Answer::ReferenceProperties).
    #[doc(alias = "get_properties")]
    GetProperties {
        /// The reference.
        reference: Reference,
        /// The keys to read. If there are none, the answer has all.
        keys: Vec<String>,
    },
    /// Store properties.
    #[doc(alias = "set_properties")]
    SetProperties {
        /// The reference.
        reference: Reference,
        /// The new values.
        properties: BTreeMap<String, String>,
        /// Whether to delete all properties first.
        flush: bool,
    },
    /// Delete properties.
    #[doc(alias = "del_properties")]
    DelProperties {
        /// The reference.
        reference: Reference,
        /// The keys to delete. **If there are none, all properties are deleted.**
        keys: Vec<String>,
    },
    /// Make meta1 choose services for a reference, unless it has some:
    /// [`Linked`](crate::proxy::Answer::Linked).
    Link {
        /// The reference.
        reference: Reference,
        /// The type of the services, such as `meta2`.
        service_type: String,
        /// Whether to create the reference if it is missing.
        autocreate: bool,
    },
    /// Remove the links to all services of a type.
    Unlink {
        /// The reference.
        reference: Reference,
        /// The type of the services, such as `meta2`.
        service_type: String,
    },
    /// Make meta1 choose services again: [`Linked`](crate::proxy::Answer::Linked).
    Renew {
        /// The reference.
        reference: Reference,
        /// The type of the services, such as `meta2`.
        service_type: String,
    },
    /// Link the services that you name.
    Force {
        /// The reference.
        reference: Reference,
        /// The services, with commas between their addresses.
        services: LinkedService,
        /// Whether to replace a link with the same number. Otherwise that is the error 455.
        replace: bool,
        /// Whether to create the reference if it is missing.
        autocreate: bool,
    },
}

/// A service that is linked to a reference.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedService {
    /// The number of the link. The replicas of one database share it.
    pub seq: i64,
    /// The type of the service, such as `meta2`.
    #[serde(rename = "type")]
    pub service_type: String,
    /// Its address or its ID.
    pub host: String,
    /// A text that the directory stores with the link. It is usually empty.
    #[serde(default)]
    pub args: String,
}

impl DirectoryRequest {
    pub(super) const fn route(&self) -> Route {
        match self {
            Self::Create { .. } => Route::post("reference/create", Form::Created),
            Self::List { .. } => Route::get("reference/show", Form::Reference),
            // Proxies have no route `reference/has`.
            Self::Has(_) => Route::get("reference/show", Form::Exists),
            Self::Delete { .. } => Route::post("reference/destroy", Form::Done),
            Self::GetProperties { .. } => {
                Route::post("reference/get_properties", Form::ReferenceProperties)
            }
            Self::SetProperties { .. } => Route::post("reference/set_properties", Form::Done),
            Self::DelProperties { .. } => Route::post("reference/del_properties", Form::Done),
            Self::Link { .. } => Route::post("reference/link", Form::Linked),
            Self::Unlink { .. } => Route::post("reference/unlink", Form::Done),
            Self::Renew { .. } => Route::post("reference/renew", Form::Linked),
            Self::Force { .. } => Route::post("reference/force", Form::Done),
        }
    }

    pub(super) fn query(&self) -> Query {
        let of = |reference: &Reference| reference.add_to(Query::default());
        match self {
            Self::Create { account, name, .. } => of(&Reference::named(account, name)),
            Self::List { reference, service_type } => {
                of(reference).with_all("type", service_type.as_slice())
            }
            Self::Has(reference)
            | Self::GetProperties { reference, .. }
            | Self::DelProperties { reference, .. } => of(reference),
            Self::Delete { reference, force } => of(reference).flag("force", *force),
            Self::SetProperties { reference, flush, .. } => of(reference).flag("flush", *flush),
            Self::Link { reference, service_type, autocreate } => {
                of(reference).with("type", service_type).flag("autocreate", *autocreate)
            }
            Self::Unlink { reference, service_type } | Self::Renew { reference, service_type } => {
                of(reference).with("type", service_type)
            }
            Self::Force { reference, services, replace, autocreate } => of(reference)
                .with("type", &services.service_type)
                .flag("replace", *replace)
                .flag("autocreate", *autocreate),
        }
    }

    pub(super) fn body(&self) -> Option<Value> {
        Some(match self {
            Self::Create { properties, .. } | Self::SetProperties { properties, .. } => {
                json!({"properties": properties})
            }
            Self::GetProperties { keys, .. } | Self::DelProperties { keys, .. } => json!(keys),
            Self::Force { services, .. } => json!(services),
            _ => return None,
        })
    }
}
