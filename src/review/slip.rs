//! The ways in which locations can be wrong.

use std::collections::BTreeSet;

use crate::cluster::{Level, Location};

/// A likely mistake in the locations of a cluster. Machines are told apart by their IP addresses.
/// Loopback addresses don't count: a sandbox has several hosts on one machine.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Slip {
    /// These locations of planned services lack a part.
    LackingPart(BTreeSet<Location>),
    /// Planned services are drained.
    AddedAndDrained,
    /// Domains of this level differ only in their spelling. The drawback names them.
    TwoSpellings(Level),
    /// One machine is in several hosts.
    SplitMachine,
    /// Several machines have the same location.
    SharedVolume,
    /// Locations such as this one end with the host.
    NoVolume(Location),
    /// Some locations lack this level, and others have it.
    NoLevel(Level),
    /// Domains of this level have a [placeholder](crate::input::Placeholder) as their name. The drawback
    /// names them.
    Placeholder(Level),
    /// The list groups the services at this level in another way than the rules or the namespace. The drawback
    /// names a service.
    Outdated(Level),
    /// A site with one host has almost the name of a large site.
    MisspelledSite {
        /// The site with one host.
        small: String,
        /// The site that is likely meant.
        large: String,
    },
}
