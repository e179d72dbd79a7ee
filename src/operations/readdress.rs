//! Gives services new addresses. They keep their data, so only the names in the mapping change.

use std::collections::BTreeMap;

use thiserror::Error;

use crate::mapping::{AssignError, PrefixMapping};
use crate::plan::Plan;
use crate::util::{Limit, Shown};

impl PrefixMapping {
    /// Plans to give services new addresses, from pairs of an old and a new address.
    ///
    /// The services already have their data, so the steps (`Plan::steps`) of the plan copy nothing.
    ///
    /// # Errors
    ///
    /// [`ReaddressError`] if the mapping doesn't have an old address, if a new address is empty, or
    /// if a changed base would have an address twice.
    ///
    /// # Examples
    ///
    /// A service has moved to another network with its disk:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["10.0.0.1:6110", "10.0.0.2:6110"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::MAX)?;
    /// let plan = mapping.readdress([("10.0.0.2:6110", "10.9.0.2:6110")])?;
    /// assert_eq!(mapping.apply(&plan)?.to_json(), r#"{"0000":["10.0.0.1:6110","10.9.0.2:6110"]}"#);
    /// assert!(!plan.has_copies());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn readdress<O: Into<String>, N: Into<String>>(
        &self,
        pairs: impl IntoIterator<Item = (O, N)>,
    ) -> Result<Plan, ReaddressError> {
        let new_addresses: BTreeMap<String, String> =
            pairs.into_iter().map(|(old, new)| (old.into(), new.into())).collect();
        let uses = self.uses();
        if let Some(address) = new_addresses.keys().find(|old| !uses(old)) {
            return Err(ReaddressError::Unknown { address: address.clone() });
        }
        if let Some((old, _)) = new_addresses.iter().find(|(_, new)| new.is_empty()) {
            return Err(ReaddressError::EmptyAddress { old: old.clone() });
        }

        // Rows are read from the old mapping, so two services can swap their addresses.
        let mut after = self.clone();
        for base in self.digits().bases() {
            let is_affected = self.services_of(base).any(|name| new_addresses.contains_key(name));
            if !is_affected {
                continue;
            }
            let new_row = self.services_of(base).map(|name| match new_addresses.get(name) {
                Some(new_address) => new_address.as_str(),
                None => name,
            });
            after.assign_services(base, new_row).map_err(|error| match error {
                AssignError::Limit(_) => ReaddressError::TooMany,
                _ => ReaddressError::Taken { base: base.first_prefix().to_string() },
            })?;
        }

        let plan = self.diff(&after, None).map_err(|_| ReaddressError::TooMany)?;
        Ok(plan.without_copies())
    }
}

/// The reason why services can't get new addresses.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ReaddressError {
    /// The mapping doesn't have an old address.
    #[error("no base is on {}", Shown(address))]
    Unknown {
        /// The address.
        address: String,
    },
    /// A base would have two replicas at one address.
    #[error("base {base} would have two replicas on one address")]
    Taken {
        /// The first prefix of the base.
        base: String,
    },
    /// The mapping would have too many services.
    #[error("{}", Limit::Services)]
    TooMany,
    /// A new address is empty.
    #[error("the new address of {} is empty", Shown(old))]
    EmptyAddress {
        /// The old address.
        old: String,
    },
}
