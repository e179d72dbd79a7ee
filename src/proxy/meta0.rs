//! The requests for the mapping of a namespace, and for the services that it can name.

use super::route::{Form, Query, Route};
use crate::cluster::{Digits, MissingLocation};
use crate::mapping::PrefixMapping;

/// A request for the mapping or the meta1 services. Send it as a [`Request`](crate::proxy::Request).
///
/// # Examples
///
/// ```
/// use meta0::proxy::{Answer, Meta0Request, Request};
/// use meta0::{MissingLocation, Topology};
///
/// let request = Request::from(Meta0Request::Services { without_location: MissingLocation::Refuse });
/// assert_eq!(request.path("OPENIO"), "/v3.0/OPENIO/conscience/list?type=meta1");
///
/// let body = br#"[{"addr": "10.0.0.1:6001", "score": 80, "tags": {"tag.loc": "r1.h1.d1"}}]"#;
/// let Answer::Services(services) = request.answer(200, body) else { panic!("services") };
/// assert_eq!(Topology::new(services)?.available(), 1);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[doc(alias = "Meta0Client")]
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Meta0Request {
    /// Read the mapping: [`Mapping`](crate::proxy::Answer::Mapping). A new namespace lacks all bases.
    #[doc(alias = "load_meta0")]
    List {
        /// The digits of the namespace.
        digits: Digits,
    },
    /// Upload a mapping: [`Done`](crate::proxy::Answer::Done). This copies no data, so use
    /// [`Run`](crate::run::Run) for bases that are in use.
    Force {
        /// The bases to change. Those that it lacks stay as they are.
        mapping: PrefixMapping,
    },
    /// Read the meta1 services from the conscience: [`Services`](crate::proxy::Answer::Services).
    #[doc(alias("conscience", "reset"))]
    Services {
        /// What to do with a service that has no location.
        without_location: MissingLocation,
    },
    /// Like [`Services`](Self::Services), with statistics such as `stat.space` among the tags of
    /// the body. A proxy can't answer this from its cache.
    ServicesWithStats {
        /// What to do with a service that has no location.
        without_location: MissingLocation,
    },
}

impl Meta0Request {
    pub(super) const fn route(&self) -> Route {
        match *self {
            Self::List { digits } => Route::get("admin/meta0_list", Form::Mapping(digits)),
            Self::Force { .. } => Route::post("admin/meta0_force", Form::Done),
            Self::Services { without_location } | Self::ServicesWithStats { without_location } => {
                Route::get("conscience/list", Form::Services(without_location))
            }
        }
    }

    pub(super) fn query(&self) -> Query {
        match self {
            Self::List { .. } | Self::Force { .. } => Query::default(),
            Self::Services { .. } => Query::default().with("type", "meta1"),
            Self::ServicesWithStats { .. } => {
                Query::default().with("type", "meta1").flag("full", true)
            }
        }
    }

    pub(super) fn body(&self) -> Option<String> {
        match self {
            Self::Force { mapping } => Some(mapping.to_json()),
            Self::List { .. } | Self::Services { .. } | Self::ServicesWithStats { .. } => None,
        }
    }
}
