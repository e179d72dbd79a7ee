//! Tells the answer to a successful request from a failure, and gives its data.

use std::collections::BTreeMap;

use super::answer::{Answer, PeerAnswer};
use super::directory::LinkedService;
use crate::cluster::ServiceList;
use crate::mapping::PrefixMapping;

/// The failure of a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct AnswerError(Box<Answer>);

impl AnswerError {
    /// The status of an [`Answer::Error`]. `None` if there was no answer, or an unreadable one.
    #[must_use]
    pub fn status(&self) -> Option<u16> {
        self.0.error()
    }

    /// The answer: [`Answer::Error`], [`Answer::Unreadable`] or [`Answer::None`].
    #[must_use]
    pub fn answer(&self) -> &Answer {
        &self.0
    }
}

impl Answer {
    /// Turns a failure into an error, and returns any other answer.
    ///
    /// A proxy reports success for a forwarded request even if services have failed. So also check
    /// the status of its [peers](Answer::peers), and the values of [`Answer::Accepted`].
    ///
    /// # Errors
    ///
    /// [`AnswerError`] for [`Answer::Error`], [`Answer::Unreadable`] and [`Answer::None`].
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::proxy::{AdminRequest, Request};
    ///
    /// let request = Request::from(AdminRequest::ProxyGetLiveConfig);
    /// let answer = request.answer(200, br#"{"ns.meta1_digits": "2"}"#).into_result()?;
    /// assert_eq!(answer.properties().unwrap()["ns.meta1_digits"], "2");
    ///
    /// let busy = request.answer(503, br#"{"status": 503, "message": "busy"}"#);
    /// assert_eq!(busy.into_result().unwrap_err().status(), Some(503));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn into_result(self) -> Result<Self, AnswerError> {
        match self {
            Self::Error { .. } | Self::Unreadable { .. } | Self::None { .. } => {
                Err(AnswerError(Box::new(self)))
            }
            _ => Ok(self),
        }
    }

    /// The answer of each service, from [`Answer::Peers`], [`Answer::Roles`] or [`Answer::Details`].
    #[must_use]
    pub const fn peers(&self) -> Option<&BTreeMap<String, PeerAnswer>> {
        match self {
            Self::Peers(peers) | Self::Roles { peers, .. } | Self::Details { peers, .. } => {
                Some(peers)
            }
            _ => None,
        }
    }

    /// The masters of [`Answer::Roles`], ascending.
    #[must_use]
    pub fn masters(&self) -> Option<&[String]> {
        if let Self::Roles { masters, .. } = self { Some(masters) } else { None }
    }

    /// The content of [`Answer::Properties`] or [`Answer::ReferenceProperties`], or the user
    /// properties of [`Answer::DatabaseProperties`].
    #[must_use]
    pub const fn properties(&self) -> Option<&BTreeMap<String, String>> {
        match self {
            Self::Properties(properties)
            | Self::ReferenceProperties { properties, .. }
            | Self::DatabaseProperties { user: properties, .. } => Some(properties),
            _ => None,
        }
    }

    /// The services that are linked to a reference, from [`Answer::Linked`] or [`Answer::Reference`].
    #[must_use]
    pub fn linked(&self) -> Option<&[LinkedService]> {
        match self {
            Self::Linked(linked) | Self::Reference { linked, .. } => Some(linked),
            _ => None,
        }
    }

    /// The mapping of [`Answer::Mapping`].
    #[must_use]
    pub fn into_mapping(self) -> Option<PrefixMapping> {
        if let Self::Mapping(mapping) = self { Some(mapping) } else { None }
    }

    /// The list of [`Answer::Services`].
    #[must_use]
    pub fn into_services(self) -> Option<ServiceList> {
        if let Self::Services(services) = self { Some(services) } else { None }
    }
}
