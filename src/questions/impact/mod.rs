//! The effects of losses: the bases that a loss hurts, the worst losses, and rolling restarts.
//!
//! # The problem
//!
//! Services can fail together, as those of a host or a rack do, or stop for a while, as at a
//! reboot. A base works while more than half of its services in the mapping are up, as in the
//! [check](crate::check). Operators have three questions: what happens if [these services](loss)
//! fail, which loss would be [the worst](worst), and which services can
//! [restart together](restart)?
//!
//! # The method
//!
//! Two numbers describe the effect of a loss of domains. A base can *spare* the replicas that are
//! up beyond its quorum. A domain holds some of its replicas. The base is hurt if the lost domains
//! hold more of its replicas than it can spare. The [exposure](exposure) lists these numbers by
//! base and by domain. It is made in one pass over the table, and the rest is counting:
//!
//! - **One or two domains**: [`ranked`] compares all losses.
//! - **Three or more domains**: finding the worst loss is hard. If bases are well spread, it is found
//!   by [counting](cores). Otherwise, a [search](search) finds a bad loss, and a limit on how much
//!   worse others can be.
//! - **A restart**: domains that hurt no base together can share a round. The [schedule](schedule)
//!   fills one round after another.
//!
//! The loss of given services needs no search: the check judges the mapping with these services
//! down, and the planner computes how the others take over. Nothing here makes plans, so an answer
//! and a plan can't disagree.

mod cores;
mod exposure;
mod harm;
mod loss;
mod pairs;
mod ranked;
mod restart;
mod schedule;
mod search;
mod worst;

pub use harm::Harm;
pub use loss::{Loss, LossOptions, WeakenedBase};
pub use restart::RollingRestart;
pub use worst::{DomainsLost, WorstLosses, WorstOptions};
