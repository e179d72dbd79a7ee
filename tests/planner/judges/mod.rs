//! Slow and simple code that judges the results of the planner.
//!
//! The judges read topologies, rules and mappings through the library's types. They compute all
//! caps, shares, loads and optima themselves. Each module builds on those above it:
//!
//! | module | answers |
//! |---|---|
//! | [`domains`] | Which services share a domain, and what is its cap? |
//! | [`default_caps`] | Which caps are in force if the rules state none? It tries all. |
//! | [`bands`] | What is the fair load of each service and domain? |
//! | [`judge`] | Is a mapping valid and balanced? Is a base worse than before? |
//! | [`oracle`] | What is the best result of a plan? It solves a textbook [`flow`]. |
//! | [`sites`] | How few copies between sites are enough? It solves a [`flow`] too. |
//! | [`fullest`] | How low can the highest load be? It solves a [`flow`] too. |
//! | [`excess`] | How far does a mapping exceed the default caps? |
//! | [`order`] | Does the worst danger end first, and do loads keep their limits on the way? |
//! | [`exhaustive`] | Is the oracle right? It tries every mapping of a tiny cluster. |

pub(crate) mod bands;
pub(crate) mod default_caps;
pub(crate) mod domains;
pub(crate) mod excess;
pub(crate) mod exhaustive;
pub(crate) mod flow;
pub(crate) mod fullest;
pub(crate) mod judge;
pub(crate) mod oracle;
pub(crate) mod order;
pub(crate) mod sites;
