//! A change of a plan, with names. The plan itself has numbers.

use std::fmt;

use serde::Serialize;

use crate::cluster::Base;
use crate::util::{Shown, padded};

/// One change of a base: a replica is moved, added or removed.
///
/// Prints as `0050: a -> b`, and serializes as `{"base": "0050", "from": "a", "to": "b"}`. The base
/// is its first 4-digit prefix. An absent service is `-` in text, and null in JSON.
/// [`PrefixMapping::diff`](crate::PrefixMapping::diff) has an example.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Change<'a> {
    /// The base.
    pub base: Base,
    /// The service that loses its replica; `None` if the base lacked a replica.
    pub from: Option<&'a str>,
    /// The service that receives a replica; `None` if an extra replica is removed.
    pub to: Option<&'a str>,
}

impl Change<'_> {
    /// Whether the change is a move: a service receives a replica. Otherwise it is a removal.
    #[must_use]
    pub const fn is_move(&self) -> bool {
        self.to.is_some()
    }
}

impl fmt::Display for Change<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { base, from, to } = self;
        let [from, to] = [from, to].map(|name| Shown(name.unwrap_or("-")));
        padded(f, format_args!("{}: {from} -> {to}", base.first_prefix()))
    }
}
