//! The JSON objects that bring a plan to meta0.
//!
//! meta0 merges an object into its table, prefix by prefix. So the object of a plan has only the
//! bases that the plan changes. Concurrent changes of other bases are kept, and an empty plan
//! writes nothing.

use std::fmt;

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::{ApplyError, Plan};
use crate::util::{Brief, BriefText, debug_struct};

/// A JSON object for meta0 to merge, and the bases that no object can express.
///
/// meta0 keeps the services of a base that gets an empty list. So an object can't remove the last
/// replica of a base. [`unsaid`](Partial::unsaid) lists these bases.
///
/// **An upload copies no data.** A service that it adds to a base starts without the file of this base,
/// and writes can be lost. To change a namespace that is in use, carry the plan out with the module `run`.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Partial {
    json: Option<String>,
    unsaid: Vec<Base>,
}

impl fmt::Debug for Partial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Partial {
            json: json.as_deref().map(BriefText), unsaid: Brief(unsaid),
        }}
    }
}

impl Partial {
    /// The object; `None` if there is nothing to write.
    #[must_use]
    pub fn json(&self) -> Option<&str> {
        self.json.as_deref()
    }

    /// Returns the object; `None` if there is nothing to write.
    #[must_use]
    pub fn into_json(self) -> Option<String> {
        self.json
    }

    /// The bases that should have no replica; ascending. After the merge they still have their old
    /// ones.
    #[must_use]
    pub fn unsaid(&self) -> &[Base] {
        &self.unsaid
    }
}

/// # Objects for `meta0_force`
impl Plan {
    /// Returns the object that writes the plan to meta0: the changed bases with their new services.
    ///
    /// **An upload copies no data.** A service that it adds to a base starts without the file of this base,
    /// and writes can be lost. To change a namespace that is in use, carry the plan out with the module `run`.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    ///
    /// # Examples
    ///
    /// The object leaves out the base that stays as it is:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["a"], "0001": ["b"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["a"], "0001": ["c"]}"#, Digits::MAX)?;
    /// assert_eq!(old.diff(&new, None)?.partial(&old)?.json(), Some(r#"{"0001":["c"]}"#));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn partial(&self, mapping: &PrefixMapping) -> Result<Partial, ApplyError> {
        let after = mapping.apply(self)?;
        Ok(partial(&after, self.changed_bases()))
    }
}

/// The object for some bases of a mapping. Bases without services are listed separately.
fn partial(mapping: &PrefixMapping, bases: impl Iterator<Item = Base>) -> Partial {
    let has_services = |&base: &Base| mapping.services_of(base).len() > 0;
    let (written, unsaid): (Vec<_>, _) = bases.partition(has_services);
    let json = if written.is_empty() { None } else { Some(mapping.to_json_of(written)) };
    Partial { json, unsaid }
}
